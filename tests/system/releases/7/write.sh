#!/usr/bin/env bash
# write.sh ENDPOINTS REDIS_PORT FOLDER: what the seventh release (feature level
# 10) had stored when killed.tar.xz was made, in addition to ../6/write.sh.
# That release's coatcheck is on the PATH.
set -eu
endpoints=$1 redis=$2 login=()
c() { coatcheck -e "$endpoints" "$@" >/dev/null; }
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@" >/dev/null; }

c keyspace create baskets --stream 365d --stream-with documents,previous
c -k baskets run json.set basket:1 '$' '{"state":"open"}'
timeout -s INT 3 coatcheck -e "$endpoints" -k baskets watch 2>&1 |
    tail -n 1 | awk '{print $NF}' >"$3/cursor-baskets"
c -k baskets run json.set basket:1 '$.state' '"paid"'
for day in $(seq 12); do r setbit "day:$day" $((day * 700001)) 1; done
echo "BITOP OR month $(seq -s' ' -f day:%g 12)" | r
for i in $(seq 40); do
    echo "PFADD guests $(seq -s' ' $((i * 500)) $((i * 500 + 499)))"
done | r
"$(dirname "$0")/../6/write.sh" "$@"

# Last, so that the logs of the killed nodes end with this release's commands.
export COATCHECK_USER=admin COATCHECK_PASSWORD=sample-password
login=(--no-auth-warning --user admin --pass sample-password)
c lock nightly --ttl 24h --owner sample
echo "MSET $(seq -s' ' -f 'bulk:%g v' 6000)" | r
echo "DEL $(seq -s' ' -f bulk:%g 3000)" | r
r bitop xor month:again month day:1
r eval "for i=3001,3100 do redis.call('expireat','bulk:'..i,4070908800) end" 0
