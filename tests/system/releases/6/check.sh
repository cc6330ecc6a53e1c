#!/usr/bin/env bash
# check.sh ENDPOINTS REDIS_PORT [copy|archive]: check everything that write.sh
# stored, like ../5/check.sh.
set -u
endpoints=$1 redis=$2 from=${3-} bad=0 login=()
[ "$from" = copy ] ||
    login=(--no-auth-warning --user admin --pass sample-password)
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@"; }
is() { # NAME ACTUAL EXPECTED
    [ "$2" = "$3" ] && return
    echo "$1 is '$2' instead of '$3'"
    bad=$((bad + 1))
}

is "the data of release 5" "$(FLOAT=2 "$(dirname "$0")/../5/check.sh" \
    "$endpoints" "$redis" "$from")" "0 wrong"
is "the cache's size" "$(r -n 6 dbsize)" 201
is "its last view" "$(r -n 6 get view:200)" v200
is "its list" "$(r -n 6 llen todo)" 3
is "its policy" "$(r -n 6 config get maxmemory-policy | tail -n 1)" volatile-lru
is "the flushed database" "$(r -n 7 keys '*')" kept
is "the large value's length" "$(r strlen package)" 20000000
is "its end" "$(r getrange package -3 -1)" ppp
is "the sparse bitmap's length" "$(r strlen sparse)" 500000001
is "its count" "$(r bitcount sparse)" 2
is "its last bit" "$(r getbit sparse 4000000000)" 1
is "the union" "$(r scard whole) $(r sismember whole 20199)" "20000 1"
if [ -z "$from" ]; then
    is "the database flushed in MULTI" "$(r -n 8 keys '*')" after
    is "the copied set" "$(r scard whole:copy)" 20000
    is "the edited document" "$(r json.get profile:log)" "[$(seq -s, 10)]"
    login=(--no-auth-warning --user listener --pass listener-password)
    is "the exact key" "$(r get motd)" hello
    is "a denied key" "$(r get whole | head -c 6)" NOPERM
    is "a granted PUBLISH" "$(r publish alerts:1 x)" 0
fi
echo "$bad wrong"
[ "$bad" = 0 ]
