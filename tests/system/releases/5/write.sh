#!/usr/bin/env bash
# write.sh ENDPOINTS REDIS_PORT FOLDER: what the fifth release (feature level
# 8) had stored when killed.tar.xz was made, in addition to ../4/write.sh.
# FOLDER gets the backup, the dump, the archive and a change stream's cursor.
# That release's coatcheck is on the PATH.
set -eu
endpoints=$1 redis=$2 login=()
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@" >/dev/null; }

coatcheck -e "$endpoints" keyspace create db5 --keys-max 100000 --evict unused
for i in $(seq 300); do echo "SET page:$i p$i"; done | r -n 5
r json.set profile '$' \
    '{"name":"Zoë","price":1.50,"tags":["a"],"big":12345678901234567890}'
r json.arrappend profile '$.tags' '"b"'
echo "[$(seq -s, 60000)]" | r -x json.set numbers '$'
r json.numincrby numbers '$[59999]' 5
r bf.reserve seen 0.001 2000
seq -f "BF.ADD seen item%g" 5000 | r
for i in $(seq 200); do
    echo "SADD wide $(seq -s' ' $((i * 100)) $((i * 100 + 99)))"
done | r
"$(dirname "$0")/../4/write.sh" "$@"

# Last, so that the logs of the killed nodes end with this release's commands.
login=(--no-auth-warning --user admin --pass sample-password)
r acl setuser reader on '>reader-password' '~*' +@all resetchannels '&news:*'
r json.set late '$' '{"n":0}'
for i in $(seq 20); do
    printf '%s\n' 'JSON.NUMINCRBY late $.n 2' "INCREX late:count" \
        "BF.ADD late:seen $i" "INCRBYFLOAT late:float 0.1"
done | r
r rename wide wide:renamed
