"""test_json.py - JSON documents work wherever a hash does."""
import json

from backups.test_backup import ask
from cluster import Cluster, expect, wait_until
from harness import test
from redis_api.test_redis_replies import in_multi, same
from resp import Error, Resp
from security.test_users import guarded, redis_as

KEYS = [f"doc{i}" for i in range(12)]
LARGE = json.dumps({"pad": list(range(5000)), "n": 0})


def refused(reply, text):
    expect(isinstance(reply, Error) and text in reply, f"{reply!r:.200}")


@test(ci=True)
def documents_change_atomically_across_groups():
    with Cluster(3, 3) as c:
        r = Resp(c.nodes[1].redis_port)
        same(r.ask("JSON.MSET", *(w for k in KEYS for w in (k, "$", LARGE))),
             "OK")
        r.ask("EXPIRE", KEYS[0], 9000)
        edits = [w for k in KEYS for w in (k, "$.n", 5)]
        refused(r.ask("JSON.MSET", *edits, "none", "$.n", 1), "at the root")
        same(r.pipeline([("MULTI",), *(("JSON.NUMINCRBY", k, "n", 1)
                                       for k in KEYS), ("EXEC",)])[-1],
             [b"1"] * len(KEYS))
        same(r.ask("JSON.MSET", *edits), "OK")
        r.ask("EVAL", "for _, k in ipairs(KEYS) do "
              "redis.call('json.nummultby', k, 'n', 2) end", len(KEYS), *KEYS)
        for key in KEYS:
            same(r.ask("RENAME", key, key + "x"), "OK")
        c.nodes[1].kill()
        r = Resp(c.nodes[2].redis_port)
        same(r.ask("JSON.MGET", *(k + "x" for k in KEYS), "n"),
             [b"10"] * len(KEYS))
        same(r.ask("JSON.SET", "doc0x", "$", 1), "OK")
        expect(r.ask("TTL", "doc0x") > 0, "the TTL is kept")

        def read_stale():
            return c.cli("get", "--stale", "doc0x", endpoint=2).text.strip()

        r.ask("JSON.SET", "doc0x", "$", 1)  # tells node 2 of the first commit
        c.nodes[3].kill()
        wait_until(lambda: read_stale() == "1", 30, "a read without a majority")


@test(ci=True)
def documents_have_the_shapes_of_resp3_and_send_events():
    with Cluster(1, 1) as c:
        r, other, listener = (Resp(c.nodes[1].redis_port) for _ in range(3))
        r.ask("CONFIG", "SET", "notify-keyspace-events", "Kd")
        listener.ask("SUBSCRIBE", "__keyspace@0__:k")
        r.ask("HELLO", 3)
        r.ask("JSON.SET", "k", "$", '[1,"x"]')
        same(r.ask("JSON.NUMINCRBY", "k", "$.*", 1), [2, None])
        same(in_multi(r, "JSON.TYPE", "k", "$.*"), [[[b"integer", b"string"]]])
        same(r.ask("JSON.TYPE", "none"), [None])
        script = "redis.setresp(ARGV[1]) return redis.call('json.type', 'k')"
        same([r.ask("EVAL", script, 0, n) for n in (2, 3)],
             [b"array", [b"array"]])
        r.ask("WATCH", "k")
        other.ask("JSON.ARRPOP", "k")
        same(in_multi(r, "JSON.CLEAR", "k"), None)
        r.pipeline([("CLIENT", "TRACKING", "ON"), ("JSON.GET", "k")])
        other.ask("JSON.DEL", "k")
        same(r.read(), [b"invalidate", [b"k"]])
        same([listener.read()[2] for _ in range(4)],
             b"json.set json.numincrby json.arrpop json.del".split())


@test(ci=True)
def documents_expire_count_and_are_evicted():
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        ask(c, "keyspace", "create", "db1", "--together",
            "--bytes-max", "30000", "--default-ttl", "1h")
        ask(c, "keyspace", "create", "db2", "--together", "--keys-max", "4",
            "--evict", "oldest")
        same(r.pipeline([("SELECT", 5), ("JSON.GET", "k")]), ["OK", None])
        r.ask("SELECT", 1)
        same(r.ask("JSON.SET", "k", "$", LARGE), "OK")
        expect(r.ask("TTL", "k") > 0, "the default TTL applies")
        refused(r.ask("JSON.SET", "k", "more", LARGE), "OOM")
        same(r.ask("JSON.DEL", "k", "pad"), 1)
        same(r.ask("JSON.SET", "k", "more", LARGE), "OK")
        r.ask("BF.ADD", "filter", 1)
        r.ask("BF.LOADCHUNK", "filter", *r.ask("BF.SCANDUMP", "filter", 0))
        expect(r.ask("TTL", "filter") > 0, "also to a filter that is replaced")
        r.ask("PEXPIRE", "k", 1)
        wait_until(lambda: r.ask("JSON.GET", "k") is None, 30, "it expires")
        r.ask("SELECT", 2)
        for key in KEYS:
            same(r.ask("JSON.SET", key, "$", LARGE), "OK")
        wait_until(lambda: r.ask("DBSIZE") <= 4, 30, "documents are evicted")


@test(ci=True, plain="it makes its own users")
def a_writer_cannot_read_documents_through_filters():
    with guarded(nodes=1) as c:
        r = redis_as(c.nodes[1], "root")
        same(r.ask("ACL", "SETUSER", "app", "on", ">sesame", "%W~k*", "+@json"),
             "OK")
        same(r.ask("AUTH", "app", "sesame"), "OK")
        same(r.ask("JSON.MSET", "k?", "$", '"?"', "k", "$", "[1]"), "OK")
        for line in ("JSON.GET k; JSON.ARRPOP k; JSON.NUMINCRBY k [0] 0; "
                     "JSON.DEL k $[?@>0]; JSON.MSET k2 $ 1 k $[?@>0] 1; "
                     "JSON.DEBUG MEMORY k; JSON.SET x $ 1; HSET k3 f v"
                     ).split("; "):
            refused(r.ask(*line.split()), "NOPERM")


@test(ci=True)
def the_work_on_documents_is_bounded_per_request():
    """Breaks if many paths in one request escape the limit of a single one, or
    if the limit refuses a long pipeline."""
    costly = ("JSON.DEL", "k", "$..*..*..none")
    with Cluster(1, 3) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("JSON.SET", "k", "$", "[" * 60 + "]" * 60)
        for name in "JSON.GET", "JSON.DEL":
            refused(r.ask(name, "k", "$" + "..*" * 9), "narrower path")
        same(r.ask("JSON.GET", "k", "$..*..*..*..none"), b"[]")
        refused(r.ask("JSON.DEL", "k", "$..*..*..*..none"), "narrower path")
        same(r.pipeline([costly] * 100), [0] * 100)
        for keys in ["k"], ["k", *KEYS]:
            refused(r.pipeline([("MULTI",), *[costly] * 1000, ("DEL", *keys),
                                ("EXEC",)])[-1], "too much")
        refused(r.ask("EVAL", "for i = 1, 1000 do redis.pcall(unpack(ARGV)) "
                      "end", 1, "k", *costly), "too much")
        same(r.ask("EXISTS", "k"), 1)


@test(ci=True)
def a_transaction_makes_ten_thousand_edits():
    """Breaks if an edit counts as work on the whole document."""
    event = json.dumps({"text": "x" * 90})
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("JSON.SET", "k", "$", '{"events":[]}')
        same(r.pipeline([("MULTI",),
                         *[("JSON.ARRAPPEND", "k", "events", event)] * 10_000,
                         ("EXEC",)])[-1], list(range(1, 10_001)))
