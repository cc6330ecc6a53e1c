"""test_message_changes.py - planned changes lose no message to a subscriber
that stays connected."""
import contextlib
import itertools
import threading
import time

from cluster import Cluster, expect, wait_until
from failures.test_recover import joins
from harness import test
from history.agents import ask
from redis_api.test_redis_messages import listener
from resp import Error, Resp

SCRIPT = """for _, key in ipairs(KEYS) do redis.call('incr', key) end
            redis.call('publish', 'news', ARGV[1])"""
WAYS = {
    "publish": lambda m: [("PUBLISH", "news", m)],
    "spublish": lambda m: [("SPUBLISH", "news", m)],
    "script": lambda m: [("EVAL", SCRIPT, 1, m, m)],
    "across": lambda m: [("EVAL", SCRIPT, 3, "a", "b", "c", m)],
    "multi": lambda m: [("MULTI",), ("INCR", m), ("PUBLISH", "news", m),
                        ("EXEC",)],
    "notification": lambda m: [("SET", m, 1)]}


class Traffic:
    """Publishes in every way, and checks that a subscriber on `node` gets each
    message that was acknowledged."""

    def __init__(self, node, pause):
        self.sent, self.heard, self.threads = [], set(), []
        self.numbers, self.pause = itertools.count(), pause
        self.done = threading.Event()
        self.subscriber = Resp(node.redis_port)
        self.subscriber.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        self.subscriber.pipeline([("SUBSCRIBE", "news"), ("SSUBSCRIBE", "news"),
                                  ("SUBSCRIBE", "__keyevent@0__:set")])
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        with contextlib.suppress(OSError):
            while True:
                self.heard.add(self.subscriber.read()[2].decode())

    def _publish(self, node, way):
        while not self.done.wait(0.01):
            with (contextlib.suppress(OSError),
                  contextlib.closing(Resp(node.redis_port)) as r):
                while not self.done.wait(self.pause):
                    message = f"{way}:{node.number}:{next(self.numbers)}"
                    got = r.pipeline(WAYS[way](message))[-1]
                    if not isinstance(got, Error):
                        self.sent.append(message)

    def publish_at(self, node):
        for way in WAYS:
            self.threads.append(
                threading.Thread(target=self._publish, args=(node, way)))
            self.threads[-1].start()

    def check(self, when):
        wanted = len(self.sent) + 20
        wait_until(lambda: len(self.sent) > wanted, 60, "more messages")
        lost, end = set(self.sent), time.monotonic() + 20
        while lost and time.monotonic() < end:
            time.sleep(0.02)
            lost -= self.heard
        expect(not lost, f"{when}: lost {len(lost)}: {sorted(lost)[:20]}")

    def close(self):
        self.done.set()
        for thread in self.threads:
            thread.join()


def first_subscriber_hears(node, other):
    """Subscribes as soon as `node` accepts that."""
    s, r = Resp(node.redis_port), Resp(other.redis_port)
    wait_until(lambda: not isinstance(s.ask("SUBSCRIBE", "first"), Error), 60,
               "SUBSCRIBE is accepted")
    r.ask("PUBLISH", "first", "hello")
    expect(s.read()[2] == b"hello", "the first message")
    s.close()
    r.close()


def restart(c, traffic, number):
    expect(c.nodes[number].stop() == 0, "the node stops")
    c.nodes[number].start().wait_ready()
    first_subscriber_hears(c.nodes[number], c.nodes[2])
    c.wait_healthy()
    traffic.check("restart")


@test(ci=True, plain="its clients connect while the node starts")
def a_restart_loses_no_message():
    """Breaks if a node acknowledges messages before its links are up."""
    with (Cluster(groups=3) as c,
          contextlib.closing(Traffic(c.nodes[2], 0.02)) as traffic):
        traffic.publish_at(c.nodes[1])
        restart(c, traffic, 1)


@test(full=True, plain="its clients connect while the nodes start")
def no_planned_change_loses_a_message():
    """Breaks if a leader stops before it has sent its scripts' messages, or if
    a node that joins or is removed publishes without its links."""
    with (Cluster(groups=3) as c,
          contextlib.closing(Traffic(c.nodes[2], 0.002)) as traffic):
        for node in c.nodes.values():
            traffic.publish_at(node)
        for number in 1, 3:
            c.wait_homes()
            restart(c, traffic, number)
            ask(c, "node", "drain", str(number), "--wait")
            restart(c, traffic, number)
        for new, old in (4, 3), (5, 1):
            traffic.publish_at(joins(c, new))
            first_subscriber_hears(c.nodes[new], c.nodes[2])
            traffic.check("join")
            ask(c, "node", "remove", str(old), "--wait")
            wait_until(lambda: not c.nodes[old].running(), 60, "it ends")
            del c.nodes[old]
            traffic.check("removal")


@test(full=True)
def a_node_publishes_until_it_learns_of_its_removal():
    """Breaks if the other nodes close all links to a removed node at once."""
    with Cluster(4, groups=1) as c:
        s = listener(c.nodes[2], "SUBSCRIBE", "news")
        r = Resp(c.nodes[4].redis_port)
        r.ask("PUBLISH", "other", "")
        c.nodes[4].pause()
        r.send("PUBLISH", "news", "last")
        done = c.cli("node", "remove", "4", endpoint=1)
        expect(done.code == 0, done.err)
        wait_until(lambda: "the node was removed" in c.nodes[2].said(), 60,
                   "node 2 disconnects it")
        c.nodes[4].resume()
        expect(r.read() in (0, 1), "PUBLISH is acknowledged")
        expect(s.read()[2] == b"last", "the message")
        wait_until(lambda: not c.nodes[4].running(), 60, "node 4 ends")
