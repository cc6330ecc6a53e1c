#!/usr/bin/env bash
# check.sh ENDPOINTS REDIS_PORT [copy]: check everything that write.sh stored,
# except the change stream, which test_releases.py reads. Prints each difference
# and a count, and exits 1 if there is any. `copy`: the cluster was filled from
# the backup or the dump, which predate the users. The archive has the users.
set -u
endpoints=$1 redis=$2 copy=${3-} bad=0 login=()
if [ -z "$copy" ]; then
    export COATCHECK_USER=admin COATCHECK_PASSWORD=sample-password
    login=(--no-auth-warning --user admin --pass "$COATCHECK_PASSWORD")
fi
cc() { coatcheck -e "$endpoints" --timeout 30000 "$@"; }
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@"; }
is() { # NAME ACTUAL EXPECTED
    [ "$2" = "$3" ] && return
    echo "$1 is '$2' instead of '$3'"
    bad=$((bad + 1))
}

is "the data of release 3" "$("$(dirname "$0")/../3/check.sh" "$@")" "0 wrong"
pad=$(head -c 9000 /dev/zero | tr '\0' j)
is "the sum of the long members" "$(r zrange long 0 -1 | md5sum)" \
    "$(seq -f "$pad%g" 11 40 | md5sum)"
is "the bitmap's length" "$(r strlen active)" 1000226
is "its number of bits" "$(r bitcount active)" 223
is "its last bit" "$(r getbit active 8001800)" 1
is "its middle" "$(r getrange active 500000 500005)" middle
is "the number of orders" "$(cc -k orders count order:)" 40
if [ -z "$copy" ]; then
    is "the limit" "$(cc -o json user show shop | grep -ow 2345)" 2345
    login=(--no-auth-warning --user shop --pass shop-password)
    is "the reply to a denied command" "$(r keys none | head -c 6)" NOPERM
fi
echo "$bad wrong"
[ "$bad" = 0 ]
