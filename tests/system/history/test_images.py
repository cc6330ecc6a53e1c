"""test_images.py - renamed large values and cached replies in an archive."""
from contextlib import closing

from backups.test_backup import WAITING
from cluster import Cluster, expect
from harness import test
from history.agents import Agent, ask
from http_api.test_http_idempotency import send
from http_client import API
from resp import Resp


@test
def renames_keep_their_order_while_archiving():
    with Cluster(nodes=1, groups=1, options=API) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent, closing(Resp(c.nodes[1].redis_port)) as r:
            agent.wait_said("base_finished")
            r.ask("RPUSH", "a", *(f"{i:0100}" for i in range(500)))
            r.ask("SETBIT", "bits", "8000000", "1")
            script = "return redis.call('rename', KEYS[1], KEYS[2])"
            replies = r.pipeline([
                ("RENAME", "a", "b"), ("RPUSH", "b", "x"), ("RPUSH", "a", "x"),
                ("MULTI",), ("RENAMENX", "b", "c"), ("EXEC",),
                ("RPUSH", "c", "x"),
                ("EVAL", script, "2", "c", "d"), ("RPUSH", "d", "x"),
                ("RENAME", "bits", "moved"), ("BITCOUNT", "moved")])
            expect(replies == ["OK", 501, 1, "OK", "QUEUED", [1], 502,
                               "OK", 503, "OK", 1], replies)
            ask(c, "run", "RENAME", "d", "e")
            ask(c, "run", "EVAL", script, "2", "e", "f")
            send(c.nodes[1], "k" * 20, "POST", "/redis", '["RENAME","f","g"]')
            expect(r.ask("LLEN", "g") == 503, "native and HTTP renames")


@test(ci=True)
def a_collection_above_the_transaction_size_is_renamed_and_archived():
    """Breaks if RENAME or COPY is limited to a transaction's 16 MiB, or if a
    restore lacks pages that were staged before the commit."""
    script = "return redis.call('rename', KEYS[1], KEYS[2])"
    fields = {str(i): f"{i:08}" * 500 for i in range(5000)}

    def holds_all(cluster, key):
        with closing(Resp(cluster.nodes[1].redis_port)) as reader:
            values = reader.pipeline([("HGET", key, f) for f in fields])
        return values == [value.encode() for value in fields.values()]

    with Cluster(1, 2, options=["--memory-mib", "128", *API]) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent, closing(Resp(c.nodes[1].redis_port)) as r:
            agent.wait_restorable()
            r.pipeline([("HSET", "a", *item) for item in fields.items()])
            replies = r.pipeline([
                ("MULTI",), ("RENAME", "a", "b"), ("EXPIRE", "b", 999),
                ("EXEC",), ("EVAL", script, "2", "b", "c"),
                ("COPY", "c", "a"), ("EXISTS", "b"), ("PERSIST", "c")])
            expect(replies[3:] == [["OK", 1], "OK", 1, 0, 1], replies)
            agent.wait_shipped()
        with Cluster(1, 3, init=WAITING, options=API) as new:
            ask(new, "restore", agent.path)
            expect(holds_all(new, "a") and holds_all(new, "c"), "all fields")


@test
def a_retry_after_a_restore_gets_its_cached_reply():
    """Breaks if a write from after the base runs again."""
    def increment(cluster, name):
        return send(cluster.nodes[1], name * 20, "POST", "/v1/kv/n?incr=1")

    with Cluster(1, 2, options=API) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            first = increment(c, "a")
            ask(c, "set", "native", "client")
            agent.wait_shipped()
        with Cluster(1, 3, init=WAITING, options=API) as new:
            ask(new, "restore", agent.path)
            again = increment(new, "a")
            expect(again == first, f"{first}, and then {again}")
            increment(new, "b")
            expect(ask(new, "get", "n").strip() == "2", "two increments")


@test(full=True)
def the_largest_keys_values_and_replies_are_archived():
    largest = "v" * (16 << 20)
    with Cluster(nodes=1, groups=1) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent, closing(Resp(c.nodes[1].redis_port)) as r:
            agent.wait_restorable()
            for letter in "ab":
                key = "{t}".ljust(65535, letter)
                expect(r.ask("SET", key, largest) == "OK", "the largest record")
            r.ask("SET", "medium", "v" * 900_000)
            r.ask("SET", "large", largest)
            agent.wait_shipped()
            # One entry caches both replies in one record.
            replies = r.pipeline([("GETDEL", "medium"), ("GETDEL", "large")])
            expect([len(x) for x in replies] == [900_000, len(largest)],
                   "both values")
            agent.check_restore()
