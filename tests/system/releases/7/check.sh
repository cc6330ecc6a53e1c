#!/usr/bin/env bash
# check.sh ENDPOINTS REDIS_PORT [copy|archive]: check everything that write.sh
# stored, like ../6/check.sh. test_releases.py checks the change streams.
set -u
endpoints=$1 redis=$2 from=${3-} bad=0 login=()
if [ "$from" != copy ]; then
    export COATCHECK_USER=admin COATCHECK_PASSWORD=sample-password
    login=(--no-auth-warning --user admin --pass sample-password)
fi
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@"; }
is() { # NAME ACTUAL EXPECTED
    [ "$2" = "$3" ] && return
    echo "$1 is '$2' instead of '$3'"
    bad=$((bad + 1))
}

is "the data of release 6" "$("$(dirname "$0")/../6/check.sh" \
    "$endpoints" "$redis" "$from")" "0 wrong"
is "the paid basket" "$(coatcheck -e "$endpoints" -k baskets \
    run json.get basket:1 | grep -c paid)" 1
is "the combined bitmap" "$(r bitcount month) $(r getbit month 8400012)" "12 1"
is "the HyperLogLog's estimate" \
    "$(r pfcount guests | awk '{print ($1 > 19500 && $1 < 20500)}')" 1
if [ -z "$from" ]; then
    is "the keys left by DEL" "$(r exists bulk:3000 bulk:3001 bulk:6000)" 2
    is "the script's deadline" "$(r expiretime bulk:3100)" 4070908800
    is "the last bitmap" "$(r bitcount month:again)" 11
fi
echo "$bad wrong"
[ "$bad" = 0 ]
