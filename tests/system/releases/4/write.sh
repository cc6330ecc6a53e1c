#!/usr/bin/env bash
# write.sh ENDPOINTS REDIS_PORT FOLDER: what the fourth release (feature level
# 7) had stored when killed.tar.xz was made, in addition to ../3/write.sh.
# FOLDER gets the backup, the dump, the archive and a change stream's cursor.
# That release's coatcheck is on the PATH.
set -eu
endpoints=$1 redis=$2 folder=$3
cc=(coatcheck -e "$endpoints")
r() { redis-cli -h 127.0.0.1 -p "$redis" "$@" >/dev/null; }

commands() {
    pad=$(head -c 9000 /dev/zero | tr '\0' j)
    for i in $(seq 30); do echo "ZADD long 1 $pad$((i * 7 % 31 + 10))"; done
    for i in $(seq 200); do echo "SETBIT active $((i * 40009)) 1"; done
    echo "SETRANGE active 500000 middle"
}

"${cc[@]}" archive start
"${cc[@]}" archive run "$folder/archive" &
agent=$!
sleep 12 # for the first base, so that the data goes to the archive's log

"${cc[@]}" keyspace create orders --stream 365d
timeout -s INT 2 "${cc[@]}" -k orders watch 2>&1 | tail -n 1 |
    awk '{print $NF}' >"$folder/cursor"
for i in $(seq 40); do "${cc[@]}" -k orders set "order:$i" "$i"; done
commands | r
"$(dirname "$0")/../3/write.sh" "$@"

export COATCHECK_USER=admin COATCHECK_PASSWORD=sample-password
r --no-auth-warning --user admin --pass "$COATCHECK_PASSWORD" \
    acl setuser shop on '>shop-password' '~*' +@all -@dangerous
"${cc[@]}" user limit shop --requests 2345

# The first agent has no login. A second one archives the rest.
kill $agent || true
wait $agent || true
timeout 25 "${cc[@]}" archive run "$folder/archive" || true
