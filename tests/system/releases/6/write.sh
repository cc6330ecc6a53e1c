#!/usr/bin/env bash
# write.sh ENDPOINTS REDIS_PORT FOLDER: what the sixth release (feature level
# 9) had stored when killed.tar.xz was made, in addition to ../5/write.sh.
# That release's coatcheck is on the PATH.
set -eu
endpoints=$1 redis=$2 login=()
r() { redis-cli -h 127.0.0.1 -p "$redis" "${login[@]}" "$@" >/dev/null; }

coatcheck -e "$endpoints" value-limit 32M
coatcheck -e "$endpoints" keyspace create db6 --keys-max 100000 \
    --evict volatile-lru
for i in $(seq 200); do echo "SET view:$i v$i EXAT 4070908800"; done | r -n 6
r -n 6 rpush todo a b c
seq -f "SET gone:%g x" 500 | r -n 7
printf '%s\n' "HSET gone:hash a 1" FLUSHDB "SET kept yes" | r -n 7
head -c 20000000 /dev/zero | tr '\0' p | r -x set package
r setbit sparse 4000000000 1
r setbit sparse 77 1
for i in $(seq 100); do
    echo "SADD part:$((i % 2)) $(seq -s' ' $((i * 200)) $((i * 200 + 199)))"
done | r
r sunionstore whole part:0 part:1
"$(dirname "$0")/../5/write.sh" "$@"

# Last, so that the logs of the killed nodes end with this release's commands.
login=(--no-auth-warning --user admin --pass sample-password)
r acl setuser listener on '>listener-password' '~motd' +@all resetchannels \
    '&alerts:*'
seq -f "SET again:%g x" 50 | r -n 8
printf '%s\n' MULTI FLUSHDB "SET after flush" EXEC | r -n 8
r json.set profile:log '$' '[]'
r set motd hello
r copy whole whole:copy
seq -f 'JSON.ARRAPPEND profile:log $ %g' 10 | r
