#!/usr/bin/env bash
# check.sh ENDPOINTS REDIS_PORT [copy]: check everything that write.sh stored.
# Prints each difference and a count, and exits 1 if there is any. `copy`: the
# cluster was filled from the backup or the dump, which predate the user and
# the last writes.
set -u
endpoints=$1 redis=$2 copy=${3-} bad=0 login=()
if [ -z "$copy" ]; then
    export COATCHECK_USER=admin COATCHECK_PASSWORD=sample-password
    login=(--no-auth-warning --user admin --pass "$COATCHECK_PASSWORD")
fi
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@" | paste -sd ' '; }
is() { # NAME ACTUAL EXPECTED
    [ "$2" = "$3" ] && return
    echo "$1 is '$2' instead of '$3'"
    bad=$((bad + 1))
}

is "the data of release 2" "$("$(dirname "$0")/../2/check.sh" "$@")" "0 wrong"
is "the cache" "$(r -n 2 mget cached:1 cached:500)" "v1 v500"
is "its policy" "$(coatcheck -e "$endpoints" keyspace list | grep db2 |
    grep -o oldest)" oldest
is "the consumer group" "$(r xpending jobs workers)" "698 3-1 700-1 one 698"
is "the HyperLogLog" "$(r pfcount visitors)" 2006
is "the number of fields" "$(r hlen fields)" 1999
is "their expiry" "$(r hexpiretime fields fields 4 f1 f2 f7 f2000)" \
    "4070908800 -1 -2 4070908800"
is "the place" "$(r geosearch places fromlonlat 16 48 byradius 100 km)" wien
is "the transactions' result" "$(r mget left:0 right:0 left:9 right:9)" \
    "30 -30 30 -30"
is "the function's result" "$(r fcall field 1 fields f9)" v9
[ -n "$copy" ] || for list in tail:a tail:b; do
    is "$list" "$(r lrange "$list" 0 -1)" "$(seq -s ' ' 50)"
done
echo "$bad wrong"
[ "$bad" = 0 ]
