"""test_redis_conditions.py - INCREX, DELEX, DIGEST and SET's conditions."""
from backups.test_backup import ask
from cluster import Cluster, expect
from harness import test
from real_servers import RealRedis
from redis_api.test_redis_replies import compare_empty_keys, in_multi, same
from redis_api.test_redis_types import ONE_GROUP, SPREAD, compare
from redis_grammar import CONDITIONAL, Grammar
from resp import Resp

REDIS_8_8 = "redis-server=8.8"


@test(ci=True)
def counters_and_conditions_are_answered_as_redis_8_8_does():
    """Breaks if a reply, an error's text, a value or an expiry differs."""
    compare(SPREAD, [1, 2], 150, REDIS_8_8, CONDITIONAL)
    compare(ONE_GROUP, [3], 100, REDIS_8_8, CONDITIONAL)
    compare_empty_keys(100, REDIS_8_8, CONDITIONAL)


def notifications(port):
    r, listener, grammar = Resp(port), Resp(port), Grammar(1, CONDITIONAL)
    r.ask("CONFIG", "SET", "notify-keyspace-events", "KA")
    listener.ask("PSUBSCRIBE", "__keyspace@0__:*")
    for _ in range(600):
        r.ask(*grammar.command())
    r.ask("SET", "end", 1)
    return list(iter(lambda: listener.read()[2:],
                     [b"__keyspace@0__:end", b"set"]))


def other_replies(port):
    """Uses COMMAND, RESP3 in a script, tracking, and large values, both flat
    and in pages."""
    r, other, large = Resp(port), Resp(port), b"0123456789" * 300_000
    got = [(row[:6], set(row[6])) for row in
           r.ask("COMMAND", "INFO", "increx", "delex", "digest")]
    got.append(r.ask("EVAL", "redis.setresp(3) return 4 * "
                     "redis.call('increx', 'f', 'byfloat', 1.5)[1].double", 0))
    for more in ("STRLEN", "big"), ("SETRANGE", "big", 5_000_000, "x"):
        got += r.pipeline([("SET", "big", large, "IFNE", large), more,
                           ("DIGEST", "big")])
        got += r.pipeline([("SET", "big", large, "IFDNE", got[-1]),
                           ("INCREX", "big"), ("INCREX", "big", "BYFLOAT", 1),
                           ("DELEX", "big", "IFDEQ", got[-1])])
    r.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON")])
    for words in ("INCREX", "t"), ("SET", "t", 5, "IFNE", 5), ("DELEX", "t"):
        got += r.ask("DIGEST", "t"), other.ask(*words), r.read()
    return got


@test(ci=True)
def counters_and_conditions_have_the_effects_of_redis_8_8():
    """Breaks if a notification, an invalidation or a large value's digest
    differs, or if a full keyspace takes a counter or keeps a lock."""
    with Cluster(1, 1) as c, RealRedis(REDIS_8_8) as real:
        port = c.nodes[1].redis_port
        for observe in notifications, other_replies:
            for pair in zip(observe(port), observe(real.port), strict=True):
                same(*pair)
        ask(c, "keyspace", "create", "db1", "--together", "--keys-max", "1")
        r = Resp(port)
        r.ask("SELECT", 1)
        same(r.ask("INCREX", "a"), [1, 1])
        for words in ("INCREX", "b"), ("SET", "b", 1, "IFNE", 1):
            expect(r.ask(*words).startswith("OOM"), f"{words} is refused")
        same(in_multi(r, "DELEX", "a", "IFEQ", 1), [1])
