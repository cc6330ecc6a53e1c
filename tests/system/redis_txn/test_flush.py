"""test_flush.py - FLUSHDB of many keys, on real stores."""
from cluster import Cluster, expect, wait_until
from harness import test
from resp import Resp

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
