"""migrate.py compare|copy FROM_URL TO_URL - the keys of one database.

compare  names the keys that differ in their type or value, in having a TTL,
         or in the position or number of pending entries of a consumer group.
copy     writes each key with DUMP and RESTORE, and names those that fail.
         A hash whose payload the target refuses is copied field by field.

Exits with 1 if it names a key. Stop all writers first."""
import itertools
import re
import sys

import redis

READ = {
    b"none": lambda r, key: r.exists(key),
    b"string": lambda r, key: r.get(key),
    b"hash": lambda r, key: r.hgetall(key),
    b"list": lambda r, key: r.lrange(key, 0, -1),
    b"set": lambda r, key: r.smembers(key),
    b"zset": lambda r, key: r.zrange(key, 0, -1, withscores=True),
    # Not as dictionaries: an entry can have a field twice.
    b"stream": lambda r, key: r.execute_command("xrange", key, "-", "+"),
}


def connect(url):
    r = redis.Redis.from_url(url)
    r.set_response_callback("xrange", lambda reply: reply)
    return r


def batches(r):
    keys = r.scan_iter(count=1000)
    while batch := list(itertools.islice(keys, 100)):
        yield batch


def each(r, command, *lists):
    """Run command(r, ...) for each row of the lists, in one pipeline."""
    pipeline = r.pipeline(transaction=False)
    for arguments in zip(*lists):
        command(pipeline, *arguments)
    return pipeline.execute(raise_on_error=False)


def contents(r, keys):
    types = each(r, redis.Redis.type, keys)
    values = each(r, lambda p, key, kind: READ.get(kind, READ[b"none"])(p, key),
                  keys, types)
    ttls = each(r, redis.Redis.pttl, keys)
    for key, kind, value, ttl in zip(keys, types, values, ttls):
        if isinstance(value, bytes) and value.startswith(b"HYLL"):
            value = value[:8] + value[16:]  # without the cached count
        if kind == b"stream":
            value = value, [(g["name"], g["last-delivered-id"], g["pending"])
                            for g in r.xinfo_groups(key)]
        yield kind, value, ttl >= 0


def compare(source, target):
    for keys in batches(source):
        for key, a, b in zip(keys, contents(source, keys),
                             contents(target, keys)):
            if a != b:
                yield key, "is missing" if b[0] == b"none" else "differs"
    for keys in batches(target):
        for key, found in zip(keys, each(source, redis.Redis.exists, keys)):
            if found != 1:
                yield key, "is only in the target"


def copy_fields(source, target, key, ttl):
    """Valkey has field TTLs, but not Redis' payload format for them."""
    target.delete(key)
    pairs = source.hscan_iter(key, count=1000)
    while batch := dict(itertools.islice(pairs, 1000)):
        deadlines = source.execute_command("HPEXPIRETIME", key, "FIELDS",
                                           len(batch), *batch)
        pipeline = target.pipeline()  # no field is left without its TTL
        for (field, value), deadline in zip(batch.items(), deadlines):
            if deadline != -2:  # it has not expired
                pipeline.hset(key, field, value)
            if deadline >= 0:
                pipeline.execute_command("HPEXPIREAT", key, deadline, "FIELDS",
                                         1, field)
        pipeline.execute()
    if ttl:
        target.pexpire(key, ttl)


def copy(source, target):
    for keys in batches(source):
        rows = []
        for key, payload, ttl in zip(keys, each(source, redis.Redis.dump, keys),
                                     each(source, redis.Redis.pttl, keys)):
            if isinstance(payload, Exception):
                yield key, f"was not read: {payload}"
            elif payload and ttl not in (0, -2):  # it has not expired
                rows.append((key, max(ttl, 0), payload))
        replies = each(target, lambda p, row: p.restore(*row, replace=True),
                       rows)
        for (key, ttl, _), reply in zip(rows, replies):
            if isinstance(reply, Exception) and source.type(key) == b"hash" \
                    and re.search("payload version|Bad data", str(reply)):
                try:
                    reply = copy_fields(source, target, key, ttl)
                except redis.ResponseError as error:
                    target.delete(key)  # rather than leave a part of it
                    reply = error
            if isinstance(reply, Exception):
                yield key, f"was not written: {reply}"


actions = {"compare": compare, "copy": copy}
if len(sys.argv) != 4 or sys.argv[1] not in actions:
    sys.exit(__doc__)
problems = 0
for name, problem in actions[sys.argv[1]](*map(connect, sys.argv[2:])):
    print(repr(name)[1:], problem)
    problems += 1
print("problems:", problems)
sys.exit(problems > 0)
