"""test_removals.py - requests that only remove data work on a full disk and
over a quota, whatever their size. Those that add data are refused."""
import os
import shutil

from backups.test_backup import ask
from capacity.test_disk_full import MIB, fill, small_disk
from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from redis_txn.test_scripts import fails, same
from spread import Placement, connect

# Enough data that a request is split across several log entries.
NAMES = [f"{i:02000}" for i in range(300)]
# Enough stream IDs that a request is split across several log entries.
IDS = [f"{10**18 + i}-{10**18}" for i in range(12_000)]
CALL = """redis.call('exists', KEYS[1])
return redis.call(unpack(ARGV, 1, math.min(#ARGV, 5000)))"""


def removals(key):
    """Pairs of a command that makes keys, and one that removes them again."""
    pairs = [word for name in NAMES for word in (name, 1)]
    value = "v" * 600_000
    for name, prefix in (("DEL", key), ("UNLINK", key.strip("{"))):
        keys = [prefix + n for n in NAMES]
        yield ("MSET", *(w for k in keys for w in (k, 1))), (name, *keys)
    for i, (make, remove) in enumerate((
            (("HSET", *pairs), ("HDEL", *NAMES)),
            (("HSET", *pairs), ("HGETDEL", "FIELDS", len(NAMES), *NAMES)),
            (("SADD", *NAMES), ("SREM", *NAMES)),
            (("SADD", *NAMES), ("SPOP", len(NAMES))),
            (("ZADD", *pairs[::-1]), ("ZREM", *NAMES)),
            (("ZADD", *pairs[::-1]), ("ZREMRANGEBYRANK", 0, -1)),
            (("RPUSH", value), ("LREM", 0, value)),
            (("RPUSH", *NAMES), ("LTRIM", 1, 0)),
            (("RPUSH", *NAMES), ("LPOP", len(NAMES))),
            (("SET", value), ("DELIFEQ", value)),
            (("SET", value), ("DELEX", "IFEQ", value)),
            (("XADD", IDS[0], "f", 1), ("XDEL", *IDS)),
            (("XADD", IDS[0], "f", 1), ("XTRIM", "MAXLEN", 0)))):
        yield [(name, f"{key}{i}", *rest) for name, *rest in (make, remove)]


def alone(r, command, _):
    return r.ask(*command)


def in_multi(r, command, other):
    return r.pipeline([("MULTI",), ("DEL", other), command, ("EXEC",)])[-1]


def in_script(r, command, other):
    return r.ask("EVAL", CALL, 1, other, *command)


def cases(c):
    """Returns (way, other, make, remove) tuples. The command `make` creates
    data that `remove` deletes. `way` sends a command alone, in a MULTI or in a
    script. `other` is a second key, in the same group or another."""
    here, there = Placement(c).apart("here", "there")
    ways = ((alone, here), (in_multi, here), (in_multi, there),
            (in_script, here), (in_script, there))
    return [(way, other, make, remove) for i, (way, other) in enumerate(ways)
            for make, remove in removals(f"{{{here}}}{i}:")]


def redis_removes(c, todo):
    clients = [connect(node, 0) for node in c.nodes.values()]
    for i, (way, other, (name, key, *rest), _) in enumerate(todo):
        r = clients[i % len(clients)]
        fails(way(r, (name, key + "new", *rest), other), "OOM")
    for i, (way, other, make, remove) in enumerate(todo):
        r = clients[i % len(clients)]
        count = ("XLEN" if make[0] == "XADD" else "EXISTS", remove[1])
        same(r.ask(*count), 1)
        reply = way(r, remove, other)
        expect(r.ask(*count) == 0,
               f"{remove[0]} {way.__name__} with {other}: {reply!r:.200}")


def others_remove(c):
    r = connect(c.nodes[1], 0)
    before = r.ask("DBSIZE")
    for prefix in ("{txn}", "txn"):
        lines = "\n".join(f"then del {prefix}{n * 3}" for n in NAMES[:100])
        done = c.cli("txn", "-", stdin=lines.encode())
        expect(done.code == 0, done.err)
    ask(c, "del", "--prefix", "range")
    with Http(c.nodes[2]) as http:
        keys = [f"http{n * 3}" for n in NAMES[:100]]
        same(http.request("DELETE", "/v1/kv/single").status, 204)
        same(http.request("POST", "/redis", ["DEL", *keys]).json(),
             {"result": 100})
    same(before - r.ask("DBSIZE"), 401)
    same(r.pipeline([("FLUSHDB",), ("DBSIZE",)]), ["OK", 0])
    same(r.pipeline([("FLUSHALL",), ("SELECT", 1), ("DBSIZE",)]),
         ["OK", "OK", 0])
    ask(c, "keyspace", "drop", "spare")


def wait_refused(r, key):
    wait_until(lambda: str(r.ask("APPEND", key, 1)).startswith("OOM"), 30,
               "writes are refused")


def check_removals(restrict):
    with Cluster(groups=3, options=API) as c:
        r, todo = connect(c.nodes[1], 0), cases(c)
        for _, _, make, _ in todo:
            r.ask(*make)
        r.pipeline([("SET", prefix + n * 3, 1) for n in NAMES[:100]
                    for prefix in ("{txn}", "txn", "range", "http")])
        r.pipeline([("SET", "single", 1), ("SELECT", 1),
                    *(("SET", f"{i:065535}", 1) for i in range(130))])
        ask(c, "keyspace", "create", "spare")
        ask(c, "-k", "spare", "set", "k", "1")
        restrict(c)
        r = connect(c.nodes[1], 0)
        for key in Placement(c).apart("a", "b", "c"):
            wait_refused(r, key)
        redis_removes(c, todo)
        others_remove(c)


def reserve_the_whole_disk(c):
    reserve = str(2 * shutil.disk_usage(c.folder).total >> 20)
    for node in c.nodes.values():
        node.stop()
        node.extra += ["--disk-reserve-mib", reserve]
    for node in c.nodes.values():
        node.start().wait_ready()


@test(full=True)
def every_removal_works_on_a_full_disk():
    """Breaks if a removal counts as adding data when it is a native
    transaction, is sent in parts, or is staged by a coordinator."""
    check_removals(reserve_the_whole_disk)


@test(full=True)
def every_removal_works_over_a_quota():
    """Breaks if a keyspace whose limits were lowered cannot be emptied."""
    check_removals(lambda c: ask(c, "keyspace", "alter", "default",
                                 "--keys-max", "1", "--bytes-max", "1"))


@test(full=True)
def large_deletes_work_without_a_free_byte():
    """Breaks if large deletes need more space than the log has reserved."""
    keys = [f"session:{i:032}" for i in range(60_000)]
    with Cluster(nodes=1, groups=3, start=False,
                 options=("--unsafe-disk", "--segment-mib", "32",
                          "--disk-reserve-mib", "48")) as c, \
            small_disk(c, 1, 480 * MIB) as node:
        c.start()
        r = connect(node, 0)
        same(r.ask("MSET", *(word for key in keys for word in (key, 1))), "OK")
        same(r.ask("SADD", "set", *keys), len(keys))
        fill(os.path.join(node.data, "filler"))
        wait_refused(r, "more")
        same(r.ask("DEL", *keys[:50_000]), 50_000)
        same(r.ask("SREM", "set", *keys), len(keys))
        same(r.pipeline([("FLUSHDB",), ("DBSIZE",)]), ["OK", 0])
