#!/usr/bin/env bash
# check.sh ENDPOINTS REDIS_PORT [copy|archive]: check everything that write.sh
# stored, like ../4/check.sh. `copy`: the cluster was filled from the backup or
# the dump. `archive`: from the archive. Neither has the last writes.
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

is "the data of release 4" "$("$(dirname "$0")/../4/check.sh" \
    "$endpoints" "$redis" "${from/archive/}")" "0 wrong"
is "the cache's size" "$(r -n 5 dbsize)" 300
is "its last page" "$(r -n 5 get page:300)" p300
is "its policy" "$(r -n 5 config get maxmemory-policy | tail -n 1)" allkeys-lru
is "the document" "$(r json.get profile)" \
    '{"name":"Zoë","price":1.50,"tags":["a","b"],"big":12345678901234567890}'
is "the large document's length" "$(r json.arrlen numbers '$')" 60000
is "its end" "$(r json.get numbers '$[-2:]')" "[59999,60005]"
is "the filter's items" "$(r bf.mexists seen item{1..5000} | grep -cx 1)" 5000
is "its number of layers" "$(r bf.info seen filters)" 2
if [ -z "$from" ]; then
    is "the renamed set" "$(r scard wide:renamed) $(r exists wide)" "20000 0"
    is "the last document" "$(r json.get late)" '{"n":40}'
    is "the last count" "$(r get late:count)" 20
    is "the last item" "$(r bf.exists late:seen 20)" 1
    is "the sum" "$(r get late:float)" "${FLOAT-2.0000000000000004}"
    login=(--no-auth-warning --user reader --pass reader-password)
    is "a denied PUBLISH" "$(r publish payroll x | head -c 6)" NOPERM
else
    is "the set" "$(r scard wide)" 20000
fi
echo "$bad wrong"
[ "$bad" = 0 ]
