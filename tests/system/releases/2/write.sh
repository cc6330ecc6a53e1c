#!/usr/bin/env bash
# write.sh ENDPOINTS REDIS_PORT FOLDER: what the second release (feature level
# 5) had stored when killed.tar.xz was made, on top of ../1/write.sh. FOLDER
# gets the backup and the dump of copies.tar.xz, made before the user exists.
# coatcheck and redis-cli of that time are on the PATH.
set -eu
endpoints=$1 redis=$2 folder=$3
cc() { coatcheck -e "$endpoints" "$@"; }
r() { redis-cli -p "$redis" "$@"; }

collections() {
    for i in $(seq 1 3000); do
        echo "HSET hash f$i v$i"
        echo "ZADD board $((i * 7 % 1000)).5 m$i"
        echo "RPUSH list e$i"
        echo "SADD set s$i"
        echo "XADD stream $i-1 n $i"
    done
    echo "HSET small a 1 b 2"
    echo "EXPIREAT small 4070908800"
    echo "SETBIT bits 1000 1"
    echo "LTRIM list 100 -1"
    echo "XDEL stream 5-1"
}

"$(dirname "$0")/../1/write.sh" "$endpoints" "$redis"
for db in 0 1; do collections | r -n $db >/dev/null; done
r script load "return redis.call('hget', KEYS[1], 'f7')"
r config set notify-keyspace-events Ex
cc group add --wait
cc backup "$folder/backup"
cc dump --all-keyspaces "$folder/dump.jsonl"
echo sample-password | cc user add admin --role admin --new-password-file -
