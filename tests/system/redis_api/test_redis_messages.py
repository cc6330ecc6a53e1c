"""test_redis_messages.py - PUBLISH and keyspace notifications across the nodes
of a cluster."""
import json
import threading

from cluster import Cluster, expect, wait_until
from harness import test
from http_api.event_stream import EventStream
from membership.test_moves import ask
from redis_api.test_redis_tracking import KEYS, Cache
from resp import Resp

LOOPS = ("--threads", "2")


def listener(node, *command):
    r = Resp(node.redis_port)
    expect(r.ask(*command)[2] == 1, f"{command}")
    return r


def counts(r, command, expected):
    """Waits for a subscriber count. A slow node may be missing from one count,
    although it still gets every message."""
    wait_until(lambda: r.ask(*command) == expected, 60,
               f"{command} is {expected}")


@test
def messages_come_to_all_nodes_in_order_and_a_slow_listener_is_cut_off():
    """Breaks if a message is lost, duplicated or reordered between nodes or
    event loops, or if a stalled subscriber or a paused node delays the
    others."""
    with Cluster(groups=1, options=LOOPS) as c:
        doors = [Resp(n.redis_port) for n in c.nodes.values()]
        listeners = [listener(n, "SUBSCRIBE", "news")
                     for n in c.nodes.values() for _ in range(3)]
        for r in doors:
            counts(r, ("PUBSUB", "NUMSUB", "news"), [b"news", 9])
        publishers = [threading.Thread(target=r.pipeline, args=(
            [("PUBLISH", "news", f"{who} {i}") for i in range(500)],))
            for who, r in enumerate(doors)]
        for p in publishers:
            p.start()
        for r in listeners:
            heard = [r.read()[2].split() for _ in range(1500)]
            for who in (b"0", b"1", b"2"):
                expect([int(i) for w, i in heard if w == who] ==
                       list(range(500)), "each once, in order")
        for p in publishers:
            p.join()
        counts(Resp(c.nodes[3].cluster_port), ("PUBSUB", "NUMSUB", "news"),
               [b"news", 3])

        large = b"x" * (12 << 20)  # six of these exceed a peer link's buffer
        r = listener(c.nodes[2], "SUBSCRIBE", "other")
        crowd = [Resp(c.nodes[1].redis_port) for _ in range(6)]
        for p in crowd:
            p.send("PUBLISH", "nobody", large)
            p.send("PUBLISH", "other", "behind it")
        expect(all(r.read()[2] == b"behind it" for _ in crowd), "none is lost")

        slow = listener(c.nodes[2], "SSUBSCRIBE", "large")
        quick = listener(c.nodes[2], "SSUBSCRIBE", "large")
        counts(doors[0], ("SPUBLISH", "large", ""), 2)
        large = b"x" * (4 << 20)
        while "redis_client_cut_off" not in c.nodes[2].said():
            doors[0].ask("SPUBLISH", "large", large)
            while quick.read()[2] != large:
                pass
        counts(doors[0], ("SPUBLISH", "large", ""), 1)
        slow.close()

        with c.without(3, asleep=True):
            counts(doors[0], ("PUBLISH", "news", "asleep"), 6)
        expect(listeners[-1].read()[2] == b"asleep", "it comes late")
        counts(doors[0], ("PUBLISH", "news", "awake"), 9)


class Stepping(threading.Thread):
    """Repeatedly runs the commands of STEPS on each of KEYS."""
    KEYS = [f"key{i}" for i in range(6)]
    STEPS = (("SET", "1"), ("INCRBY", "1"), ("APPEND", "0"), ("DEL",))

    def __init__(self, node):
        super().__init__(daemon=True)
        self.r = Resp(node.redis_port)
        self.steps = 0
        self.errors = []
        self.stopping = False
        self.start()

    def run(self):
        while not self.stopping:
            name, *more = self.STEPS[self.steps % 4]
            replies = self.r.pipeline([(name, k, *more) for k in self.KEYS])
            self.errors += [x for x in replies if x not in ("OK", 1, 2)]
            self.steps += 1

    def goes_on(self):
        goal = self.steps + 8
        wait_until(lambda: self.steps >= goal, 60, "more writes")


@test(full=True)
def notifications_come_once_and_in_order_while_leaders_die_and_slots_move():
    """Breaks if a leader change or slot move loses or duplicates a key event,
    or if CONFIG SET applies only to the node that received it."""
    with Cluster(groups=3, options=LOOPS) as c:
        expect(Resp(c.nodes[2].redis_port).ask(
            "CONFIG", "SET", "notify-keyspace-events", "KA") == "OK", "CONFIG")
        r = listener(c.nodes[1], "PSUBSCRIBE", "__keyspace@0__:*")
        writer = Stepping(c.nodes[1])
        writer.goes_on()
        for number, asleep in ((2, False), (3, True)):
            with c.without(number, asleep):
                writer.goes_on()
        for source, target in ((1, 2), (2, 3)):
            ask(c, "move", "slots", f"group={source}", "--to", str(target),
                "--wait=3m")
            writer.goes_on()
        writer.stopping = True
        writer.join()
        expect(not writer.errors, writer.errors)
        heard = dict.fromkeys(writer.KEYS, 0)
        for _ in range(writer.steps * len(heard)):
            *_, channel, deed = r.read()
            key = channel.decode().split(":")[1]
            expect(deed.decode().upper() == writer.STEPS[heard[key] % 4][0],
                   f"{key}: {deed} as number {heard[key]}")
            heard[key] += 1
        expect(set(heard.values()) == {writer.steps}, heard)
        print(f"    {sum(heard.values())} notifications")


def remove_group(c, group, linger):
    """Removes a group through node 1, and waits until it has left the map."""
    done = c.cli("group", "remove", str(group), "--linger", linger, endpoint=1)
    expect(done.code == 0, done.err)
    wait_until(lambda: group not in [int(g["group"]) for g in json.loads(
        c.cli("-o", "json", "map", endpoint=1).text)["groups"]], 60,
        f"group {group} is gone")
    c.groups -= 1


@test(ci=True)
def a_gap_disconnects_the_subscribers_of_notifications_only():
    """Breaks if a subscriber stays connected although it has missed events, or
    if the gap disconnects other subscribers, or the next one."""
    with Cluster(1, 1, options=LOOPS) as c:
        node = c.nodes[1]
        writer = Resp(node.redis_port)
        writer.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        events = listener(node, "SUBSCRIBE", "__keyevent@0__:set")
        news = listener(node, "SUBSCRIBE", "news")
        # One write with more key names than a group reports.
        pairs = [x for i in range(300) for x in (f"{i}" + "k" * 30000, 1)]
        reply = writer.ask("MSET", *pairs)
        expect(reply == "OK", reply)
        events.file.read()  # times out unless the node disconnects it
        events = listener(node, "SUBSCRIBE", "__keyevent@0__:set")
        writer.pipeline([("SET", "k", 1), ("PUBLISH", "news", "hello")])
        expect(events.read()[2] == b"k" and news.read()[2] == b"hello",
               "both get what follows")


@test(full=True)
def no_client_of_a_paused_node_silently_misses_a_removed_group():
    """Breaks if a subscriber, cache, watch, WATCH or blocked client on a
    paused node silently misses the changes of a removed group. Also breaks if
    a node that received all changes reports a gap."""
    with Cluster(groups=2, options=("--http-api",)) as c:
        paused, writer = c.nodes[3], Resp(c.nodes[1].redis_port)
        c.wait_homes()
        writer.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        awake, late = (listener(n, "SUBSCRIBE", "__keyevent@0__:set")
                       for n in (c.nodes[1], paused))
        cache = Cache(paused)
        cache.fill(KEYS)
        pops, reads, watchers = ([Resp(paused.redis_port) for _ in range(8)]
                                 for _ in range(3))
        for i in range(8):
            pops[i].send("BLPOP", f"list{i}", 0)
            reads[i].send("XREAD", "BLOCK", 0, "STREAMS", f"stream{i}", 0)
            watchers[i].ask("WATCH", f"brief{i}")
        wait_until(lambda: b"blocked_clients:16" in
                   watchers[0].ask("INFO", "clients"), 30, "all are blocked")

        with EventStream(paused, "prefix=cached:") as watch:
            with c.without(3, asleep=True):
                for key in KEYS:
                    expect(writer.ask("SET", key, 1) == "OK", "SET")
                for i in range(8):
                    writer.pipeline([("RPUSH", f"list{i}", "x"),
                                     ("XADD", f"stream{i}", "1-1", "f", "x"),
                                     ("INCR", f"brief{i}"),
                                     ("DEL", f"brief{i}")])
                remove_group(c, 2, "5s")
            for _ in KEYS:  # hangs if an event is skipped silently
                name, data = watch.next()
                if name != "put":
                    expect("COMPACTED" in str(data), f"{name}: {data}")
                    break

        writer.ask("SET", "end", 1)
        heard = list(iter(lambda: awake.read()[2], b"end"))
        expect(len(heard) == len(KEYS), f"{len(heard)} events")
        late.file.read()  # times out unless the node disconnects it
        for node in c.nodes[1], paused:
            gaps = node.said().count("notifications_missing")
            expect(gaps == (node is paused), f"node {node.number}: {gaps} gaps")
        wait_until(lambda: cache.holds(dict.fromkeys(KEYS, b"1")), 30,
                   "the cache is up to date")
        for i in range(8):
            expect(pops[i].read()[1] == b"x", "BLPOP")
            expect(reads[i].read()[0][1] == [[b"1-1", [b"f", b"x"]]], "XREAD")
            said = watchers[i].pipeline([("MULTI",), ("INCR", "n"), ("EXEC",)])
            expect(said[2] is None, f"WATCH: {said}")
