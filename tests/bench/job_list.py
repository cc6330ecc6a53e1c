"""job_list.py - the workloads of jobs.py and their data.

The commands are those that common libraries send. Short lifetimes stand for
long ones, so that keys expire as fast as they are made."""
import hashlib
import random
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from resp import encode

USERS, CARTS, SERIES, POINTS, PARTS = 100_000, 30_000, 500, 50, 3
SCRIPTS = {
    "FIXED": """local n = redis.call('incr', KEYS[1])
        if n == 1 then redis.call('pexpire', KEYS[1], ARGV[1]) end
        return n""",
    "BUCKET": """local t = redis.call('time')
        local now = t[1] * 1000 + math.floor(t[2] / 1000)
        local b = redis.call('hmget', KEYS[1], 'tokens', 'at')
        local left = math.min(100, (tonumber(b[1]) or 100) +
                                   (now - (tonumber(b[2]) or now)) / 10)
        redis.call('hset', KEYS[1], 'tokens', math.max(left - 1, 0), 'at', now)
        redis.call('pexpire', KEYS[1], 1000)
        return left >= 1""",
    "RELEASE": """if redis.call('get', KEYS[1]) == ARGV[1] then
            return redis.call('del', KEYS[1]) end
        return redis.error_reply('lock lost')""",
    "ADD": """local id = redis.call('incr', KEYS[1])
        redis.call('hset', ARGV[1] .. id, 'data', ARGV[2])
        redis.call('lpush', KEYS[2], id)
        redis.call('xadd', KEYS[3], 'maxlen', '~', 10000, '*',
                   'event', 'added', 'id', id)
        return id""",
    "WORK": """local done = redis.call('rpop', KEYS[2])
        if done then
            redis.call('del', ARGV[1] .. done, ARGV[1] .. done .. ':lock') end
        local id = redis.call('rpoplpush', KEYS[1], KEYS[2])
        redis.call('set', ARGV[1] .. id .. ':lock', ARGV[2], 'px', 30000)
        redis.call('xadd', KEYS[3], 'maxlen', '~', 10000, '*',
                   'event', 'active', 'id', id)
        return redis.call('hgetall', ARGV[1] .. id)""",
}


class Job(NamedTuple):
    """Each step is a round trip. One with "?" runs only after a miss. #N is a
    value of N bytes, and job_load.c explains the fields with @."""
    steps: list[str]
    clients: int = 50
    depth: int = 1  # callers that share a connection, as in ioredis or Lettuce
    keys: int = USERS
    expires: bool = False  # its keys live for a second
    ordered: bool = False  # as in standalone mode
    aged: bool = False  # runs after AGING
    prefix: str = ""  # Coatcheck gets an HTTP scan instead of the steps


LATEST = Job([f"zrange series:@R +inf -inf byscore rev limit 0 {POINTS} "
              "withscores"], 16, keys=SERIES)
LIMITER = Job(["evalsha FIXED 1 rate:@U 1000"], expires=True)
PAGES = Job(["set page:@R #4096 ex 3600"], 4, 16, 5000)
JOBS = {
    "get": Job(["get sess:@K"]),
    "series-scan": LATEST._replace(prefix="ts:@R:"),
    "series-tagged": LATEST._replace(prefix="ts:%7B@R%7D:"),
    "set": Job(["set plain:@R #128"]),
    "session-touch": Job(["get sess:@K", "expire sess:@K 86400"]),
    "session-save": Job(["get sess:@K", "set sess:@K #300 ex 86400"]),
    "cache-aside": Job(["get cache:@K", "?set cache:@K #1000 ex 1"],
                       expires=True),
    "counter": Job(["multi; incrby hits:@S:@K 1; expire hits:@S:@K 1; exec"],
                   expires=True),
    "limit-script": LIMITER,
    "limit-bucket": Job(["evalsha BUCKET 1 bucket:@K"], expires=True),
    "limit-sliding": Job(["multi; zremrangebyscore win:@K 0 @W; "
                          "zadd win:@K @T @U; zcard win:@K; "
                          "pexpire win:@K 1000; exec"], expires=True),
    "limit-shared": LIMITER._replace(clients=8, depth=16),
    "lock": Job(["set lock:@U @R nx px 30000", "evalsha RELEASE 1 lock:@U @R"]),
    "leaderboard": Job(["zincrby board @R user:@K; zrevrank board user:@K"]),
    "cart": Job(["multi; hincrby cart:@K sku:1 1; expire cart:@K 86400; exec",
                 "hgetall cart:@K"], keys=CARTS),
    "queue-list": Job(["multi; sadd queues default; lpush queue:default #300; "
                       "exec", "brpop queue:default 2"]),
    "queue-script": Job([
        "evalsha ADD 3 {q}id {q}wait {q}events {q}job: #300",
        "evalsha WORK 3 {q}wait {q}active {q}events {q}job: @U"]),
    "cache-fill": Job(["set fill:@U #128 ex 3600"], 8, 16),
    "pages": PAGES,
    "pages-ordered": PAGES._replace(ordered=True),
    "limit-aged": LIMITER._replace(aged=True),
}
# One busy key fills eight log segments, as it would in some minutes.
AGING, AGING_ROUNDS = Job(["set report #8000"], 2, 50), 1400

rng = random.Random(1)


def value(size: int) -> str:
    return rng.randbytes(size // 4).hex().ljust(size, "x")


def widen_fields(text: str, caller: int = 0) -> str:
    return re.sub("@[A-Z]", lambda m: m[0] + chr(65 + caller) + "." * 10, text)


def argument(word: str) -> str:
    if word in SCRIPTS:
        return hashlib.sha1(SCRIPTS[word].encode()).hexdigest()
    return value(int(word[1:])) if word[0] == "#" else word


def script(job: Job, http: bool, waits: bool) -> bytes:
    """The input of job_load. With `waits`, a round trip that writes also waits
    until the primary and one replica have synced."""
    if http:
        text = (f"GET /v1/kv?prefix={widen_fields(job.prefix)}&reverse=1&"
                f"limit={POINTS} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
        return f"h {POINTS} {len(text)}\n{text}".encode()
    out = b""
    for step in job.steps:
        each = [encode(map(argument, widen_fields(command, caller).split()))
                for caller in range(job.depth)
                for command in step.lstrip("?").split(";")]
        if waits and not step.startswith(("get ", "hgetall ", "zrange ")):
            each.append(encode(["waitaof", 1, 1, 0]))
        out += b"%s %d %d\n%s" % (b"?" if step[0] == "?" else b"r", len(each),
                                  sum(map(len, each)), b"".join(each))
    return out


def data(part: int, http: bool, deadlines_ms: Sequence[int]) -> Iterator[str]:
    """The commands that load one of the PARTS of the data."""
    for i in range(part, USERS, PARTS):
        yield f"set sess:{i:013} {value(300)} ex 86400"
    for i in range(part, CARTS, PARTS):
        yield f"hset cart:{i:013} sku:1 1 sku:2 3 sku:3 1 sku:4 2"
    for i in range(part * 100, USERS, PARTS * 100):
        yield "zadd board " + " ".join(
            f"{rng.randrange(10**7)} user:{i + j:013}" for j in range(100))
    for i in range(part, len(deadlines_ms), PARTS):
        yield (f"set cache:{rng.randrange(USERS):013}:{i} {value(100)} "
               f"pxat {deadlines_ms[i]}")
    for t in range(part * 20, part * 20 + 20):
        for s in range(SERIES):
            if http:
                yield f"set ts:{s:013}:{t:06} {value(32)}"
                yield f"set ts:{{{s:013}}}:{t:06} {value(32)}"
            else:
                yield f"zadd series:{s:013} {t} {value(32)}"
