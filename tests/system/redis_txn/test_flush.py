"""test_flush.py - FLUSHDB of many keys, on real stores."""
import itertools
import json
import select

from cluster import Cluster, expect, program, wait_until
from harness import test
from native_api.test_library import running
from redis_api.test_long_members import far_from_a
from resp import Error, Resp

KEYS = 20_000


def fill(r, value="v"):
    replies = r.pipeline([
        ("MSET", *(w for j in range(i, i + 500) for w in (f"k{j}", value)))
        for i in range(0, KEYS, 500)])
    expect(set(replies) == {"OK"}, f"{replies}")


def scan(r):
    """Uses short pages, which the event loop reads itself."""
    cursor, keys = r.ask("SCAN", 0)
    while cursor != b"0":
        cursor, page = r.ask("SCAN", cursor)
        keys += page
    return keys


@test
def flushed_keys_stay_gone():
    """Breaks if a cache, or an iterator that ignores the range deletions in a
    store's files, returns a deleted key."""
    with Cluster(nodes=1, groups=2) as c:
        node = c.nodes[1]

        def restart():
            node.stop()
            node.start()
            node.wait_ready()
            c.wait_healthy()
            return Resp(node.redis_port)

        fill(Resp(node.redis_port))
        r = restart()
        expect(r.ask("GET", "k1") == b"v" and len(scan(r)) == KEYS, "before")
        r.pipeline([("MULTI",), ("FLUSHDB",), ("SET", "k2", "new"), ("EXEC",)])
        for again in False, True:
            r = restart() if again else r
            for _ in range(3):
                got = r.ask("MGET", "k1", "k2"), scan(r), r.ask("DBSIZE")
                expect(got == ([None, b"new"], [b"k2"], 1), f"{got}"[:200])


@test
def quotas_and_tracking_follow_a_flush():
    with Cluster(nodes=1, groups=2) as c:
        c.cli("keyspace", "create", "db1", "--keys-max", str(KEYS))
        r, reader = (Resp(c.nodes[1].redis_port) for _ in range(2))
        r.ask("SELECT", 1)
        fill(r)
        expect("OOM" in r.ask("SET", "more", 1), "the quota is not reached")
        reader.pipeline([("HELLO", 3), ("SELECT", 1),
                         ("CLIENT", "TRACKING", "ON"), ("GET", "k1")])
        got = r.pipeline([("MULTI",), ("FLUSHDB",), ("SET", "k0", 1),
                          ("SET", "k1", 1), ("EXEC",)])[-1]
        expect(got == ["OK"] * 3, f"{got}")
        expect(b"invalidate" in reader.read(), "no invalidation")
        wait_until(lambda: r.ask("SET", "k2", 1) == "OK", 10, "room")
        fill(r)
        expect("OOM" in r.ask("SET", "more", 1), "the quota is lost")


@test
def a_watch_gets_the_flushed_keys_with_their_values() -> None:
    """Breaks if the pinned view loses keys, or shows later writes."""
    with Cluster(nodes=1, groups=1) as c:
        r = Resp(c.nodes[1].redis_port)
        fill(r)
        r.pipeline([("RPUSH", "k10-list", "x"), ("SET", "k10-paged", "a"),
                    ("SETRANGE", "k10-paged", 99_999, "z")])
        with running(*c.prefix, program("coatcheck"), "-e", c.endpoints,
                     "watch", "k10*", "--previous") as watch:
            def has_begun() -> bool:
                r.ask("SET", "k10", "v")
                return bool(select.select([watch.stdout], [], [], 0.05)[0])

            wait_until(has_begun, 10, "the watch")
            before = {k.decode() for k in r.ask("KEYS", "k10*")}
            r.pipeline([("FLUSHDB",), ("SET", "k100", "new")])
            rows = (line.rstrip("\n").split("\t") for line in watch.stdout)
            rows = itertools.dropwhile(lambda row: row[0] == "put", rows)
            *deleted, last = itertools.islice(rows, len(before) + 1)
        expect([row[:2] for row in deleted]
               == [["delete", k] for k in sorted(before)], "the keys")
        expect(last[:2] == ["put", "k100"], f"{last}")
        old = {row[1]: row[-1] for row in deleted}
        expect(old["k100"] == "v" and old["k10-list"] == "\\...", "old values")
        expect(old["k10-paged"][0] + old["k10-paged"][-1] == "az", "pages")
        expect(c.nodes[1].stop() == 0, "a stop while the view is pinned")


FLUSH_THEN = """redis.call('flushdb')
for _, w in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(w)) end"""
BITS = [str(2 ** 32 - 1 - i * 100_000_007) for i in range(40)]
LONG = [f"{i:02000}" for i in range(150)]  # more than a log entry holds
# Commands that make a value under the key None, and commands that read it.
VALUES = [
    ([("SETBIT", None, BITS[0], "0")], [("STRLEN",), ("BITCOUNT",)]),
    ([("SETBIT", None, at, "1") for at in BITS]
     + [("SETRANGE", None, "4000", "".join(LONG))],
     [("STRLEN",), ("BITCOUNT",), ("GETRANGE", 0, 310_000)]
     + [("GETBIT", at) for at in BITS]),
    ([("SETRANGE", None, "400000", "x")], [("GET",)]),
    ([("HSET", None, *LONG)], [("HMGET", *LONG)]),
    ([("RPUSH", None, *LONG)], [("LRANGE", 0, -1)]),
    ([("SADD", None, *LONG)], [("SMISMEMBER", *LONG)]),
    ([("ZADD", None, "1", x) for x in LONG], [("ZRANGE", 0, -1)]),
    ([("XADD", None, "1-1", *LONG)], [("XRANGE", "-", "+")]),
    ([("JSON.SET", None, "$", json.dumps(LONG))], [("JSON.GET",)]),
    ([("BF.RESERVE", None, "0.01", "300000"), ("BF.MADD", None, *BITS)],
     [("BF.MEXISTS", "none", *BITS)]),
]


@test
def a_value_made_after_a_flush_reaches_another_group():
    """Breaks if a type can cross groups only as staged pages, which the flush
    would delete."""
    with Cluster(nodes=1, groups=2) as c:
        r, far = Resp(c.nodes[1].redis_port), far_from_a(c, "far")
        for writes, reads in VALUES:
            def state(key):
                return r.pipeline([(name, key, *rest) for name, *rest in
                                   [("PEXPIRETIME",), *reads]])

            make = [(name, "{a}", *rest) for name, _, *rest in writes]
            make.append(("PEXPIREAT", "{a}", "9000000000000"))
            r.pipeline([("FLUSHDB",), *make])
            want = state("{a}")
            expect(not any(isinstance(x, Error) for x in want), writes[0][0])
            for moves, keys in (
                    ([("RENAME", "{a}", far)], [far]),
                    ([("COPY", "{a}", far), ("COPY", "{a}", "{a}2")],
                     ["{a}", "{a}2", far])):
                steps = make + moves
                for request in ([("MULTI",), ("FLUSHDB",), *steps, ("EXEC",)],
                                [("EVAL", FLUSH_THEN, 0, json.dumps(steps))]):
                    got = r.pipeline(request)[-1]
                    what = f"{request[0][0]} {make[0][0]} {moves[0][0]}"
                    expect(not isinstance(got, Error), f"{what}: {got}")
                    expect(sorted(scan(r)) == sorted(k.encode() for k in keys)
                           and all(state(k) == want for k in keys), what)
