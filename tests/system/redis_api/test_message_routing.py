"""test_message_routing.py - messages and invalidations go only to nodes that
need them, and none is lost."""
import itertools

from cluster import Cluster, expect, wait_until
from failures.test_recover import joins
from harness import test
from redis_api.test_redis_messages import counts, listener
from redis_api.test_redis_tracking import Cache, race
from resp import Resp
from scrape import metric

LOOPS = ("--threads", "3")
SCRIPT = "redis.call('set', KEYS[1], 1) redis.call(ARGV[1], KEYS[1], ARGV[2])"
WAYS = (("SUBSCRIBE", "", "PUBLISH"), ("PSUBSCRIBE", "*", "PUBLISH"),
        ("SSUBSCRIBE", "", "SPUBLISH"))
NUMBERS = itertools.count()


def received(node, action):
    """Returns the bytes that the node receives from peers during `action`."""
    before = metric(node, "coatcheck_received_bytes_total", door="peer")
    action()
    return metric(node, "coatcheck_received_bytes_total", door="peer") - before


def wait_skipped(r, node, channel="nobody"):
    batch = [("PUBLISH", channel, "x" * 20000), ("PUBLISH", "kept", "")] * 20
    wait_until(lambda: received(node, lambda: r.pipeline(batch)) < 100000, 30,
               f"{channel} skips node {node.number}")


def new_channels_work(r, node, meanwhile=lambda: None):
    """Subscribes in each way, and publishes at once."""
    for subscribe, suffix, publish in WAYS:
        channel = f"room:{next(NUMBERS)}:"
        s = listener(node, subscribe, channel + suffix)
        r.send(publish, channel, 0)
        meanwhile()
        r.read()
        expect(s.read()[-1] == b"0", subscribe)
        r.ask("EVAL", SCRIPT, 1, channel, publish, 1)
        expect(s.read()[-1] == b"1", "from a script")
        r.pipeline([("MULTI",), ("DEL", channel), (publish, channel, 2),
                    ("EXEC",)])
        expect(s.read()[-1] == b"2", "from a transaction")
        s.close()


@test(ci=True)
def messages_skip_nodes_but_no_subscriber():
    """Breaks if a node gets the messages of channels without subscribers
    there, or if a publisher relies on an outdated copy of them."""
    with Cluster(groups=1, options=LOOPS) as c:
        r, node = Resp(c.nodes[1].redis_port), c.nodes[2]
        s = listener(node, "SUBSCRIBE", "kept")
        wait_skipped(r, node)
        for _ in range(10):
            new_channels_work(r, node)
        counts(r, ("PUBLISH", "kept", ""), 1)
        wait_skipped(r, node, f"room:{next(NUMBERS) - 3}:")
        s.close()
        c.nodes[1].pause()
        new_channels_work(r, node, c.nodes[1].resume)


@test(full=True)
def many_channels_are_routed_after_restarts_and_joins():
    """Breaks if many channels make a node get everything, or if a node that
    starts misses existing subscriptions or publishers."""
    with Cluster(groups=1, options=LOOPS) as c:
        r, node = Resp(c.nodes[1].redis_port), c.nodes[2]
        wait_skipped(r, node)
        with c.without(2, asleep=False):
            pass
        new_channels_work(r, node)
        s = Resp(node.redis_port)
        for first in range(0, 100000, 5000):
            s.pipeline([("SUBSCRIBE", first + i) for i in range(5000)])
        with c.without(3, asleep=False):
            pass
        for source in c.nodes[1], c.nodes[3], joins(c, 4):
            r = Resp(source.redis_port)
            counts(r, ("PUBSUB", "NUMSUB", 7), [b"7", 1])
            for _ in range(2):
                channels = range(0, 100000, 97)
                r.pipeline([("PUBLISH", i, "") for i in channels])
                expect(all(int(s.read()[1]) == i for i in channels), "in order")
                wait_skipped(r, node)
        new_channels_work(Resp(c.nodes[1].redis_port), c.nodes[4])


def copies_of_keys(c, node, caches):
    """Writes long keys, and returns how often the node has received them."""
    r = Resp(c.nodes[c.wait_leader(1)].redis_port)
    keys = [b"other:%0500d" % i for i in range(1000)]

    def write():
        r.pipeline([("SET", key, "") for key in keys])
        value = b"%d" % next(NUMBERS)
        r.ask("SET", "cached:last", value)
        wait_until(lambda: all(x.holds({b"cached:last": value})
                               for x in caches), 30, "the last change")
    return received(node, write) / len(b"".join(keys))


@test(ci=True)
def a_changed_key_reaches_a_node_at_most_once():
    """Breaks if each loop fetches the changes, if keys unlike the tracked ones
    are sent, or if a filter hides the changes of a new prefix."""
    with Cluster(groups=1, replicas=1, options=LOOPS) as c:
        node = c.nodes[c.wait_leader(1) % 3 + 1]
        caches = [Cache(node) for _ in range(8)]
        caches.append(Cache(node, "BCAST", "PREFIX", "cached:"))
        copies = copies_of_keys(c, node, caches)
        expect(copies < 1.9, f"{copies} copies")
        wait_until(lambda: copies_of_keys(c, node, caches) < 0.3, 60,
                   "other keys are filtered out")
        r = Resp(node.redis_port)
        race(caches, [r])
        for cache, letter in zip(caches[:-1] * 3, "abdefghijklmnpqrstuvwxyz"):
            key = letter.encode()
            cache.fill([key])
            r.ask("SET", key, 1)
            wait_until(lambda: cache.holds({key: b"1"}), 30, f"{key}")
            r.ask("SET", key, 2)
            cache.drops(key, "a write")
