"""test_whole_transactions.py - watches and keyspace notifications show a
transaction across groups as one group would."""
import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from history.test_document_changes import lines
from history.test_streams import cursor_now, redis
from http_api.event_stream import EventStream
from http_api.test_http_keys import same
from http_client import API
from resp import Resp


def order(i):
    return [f"shop/{name}/{i}" for name in ("order", "invoice", "label")]


def write(keys):
    return "MSET", "hidden", "x", *(word for k in keys for word in (k, "v"))


def between_marks(events):
    units = [[]]
    for e in events:
        units[-1].append(e["key"])
        if e.get("last"):
            units.append([])
    same(units.pop(), [])
    return units


@test
def a_watch_delivers_each_transaction_whole():
    """Breaks if a group's part has a mark of its own or comes out of order, or
    if a cursor within a transaction loses its rest or its mark."""
    orders = [order(i) for i in range(20)]
    with Cluster(1, 4, options=API) as c:
        with EventStream(c.nodes[1], "prefix=shop/&transactions=true") as s:
            same(s.next(skip=("progress",))[0], "ready")
            cursor = s.last_id
            for keys in orders:  # a pipeline would commit as one transaction
                redis(c, write(keys))
            events = [s.next()[1] for _ in range(60)]
        same(between_marks(events), orders)
        expect(len({e["group"] for e in events}) == 4, events)
        watch = ("watch", "shop/*", "--transactions", "--cursor")
        events = lines(c, *watch, cursor, "-n", "58")
        events += lines(c, *watch, events[-1]["cursor"], "-n", "2")
        same(between_marks(events), orders)


@test
def a_cursor_between_two_parts_gets_the_rest():
    """Breaks if a watch waits for a part that precedes its cursor."""
    keys = [f"k{i}" for i in range(12)]
    with Cluster(1, 2, options=API) as c:
        cursor = cursor_now(c, "prefix=k")
        redis(c, write(keys))
        for key in keys:
            redis(c, ("SET", key, "w"))
        plain = lines(c, "watch", "k*", "--cursor", cursor, "-n", "24")
        first = [e for e in plain if e["group"] == plain[0]["group"]]
        same(first, plain[:len(first)])
        rest = [k for k in keys if k not in {e["key"] for e in first}]
        events = lines(c, "watch", "k*", "--transactions", "--cursor",
                       first[-1]["cursor"], "-n", str(2 * len(rest)))
        same(between_marks(events), [rest, *([k] for k in rest)])


@test
def a_watch_opens_beside_a_slow_transaction():
    """Breaks if the wait for its locks, 5 seconds, counts as a timeout."""
    endless = ("redis.call('mset', KEYS[1], 1, KEYS[2], 1) "
               "redis.log(redis.LOG_WARNING, 'locked') while true do end")
    with Cluster(1, 2) as c, ThreadPoolExecutor() as pool, \
            contextlib.closing(Resp(c.nodes[1].redis_port)) as slow:
        slow.send("EVAL", endless, 2, "{a}n", "{b}n", "v" * 300_000)
        wait_until(lambda: "script_says" in c.nodes[1].said(), 30, "locks")
        watch = pool.submit(c.cli, "--timeout", "3000", "watch", "k*",
                            "--transactions", "-n", "1")
        wait_until(lambda: redis(c, ("SET", "k", "v")) and watch.done(), 60,
                   "the watch ends")
        expect(watch.result().code == 0, watch.result().err)


@test
def notifications_of_a_transaction_keep_their_order():
    """Breaks if rename_to precedes its rename_from, or follows another one."""
    pairs = [(f"draft:{i}", f"article:{7 * i}") for i in range(40)]
    with Cluster(1, 4) as c, \
            contextlib.closing(Resp(c.nodes[1].redis_port)) as s:
        redis(c, *(("SET", old, "text") for old, _ in pairs),
              ("CONFIG", "SET", "notify-keyspace-events", "Eg"))
        s.ask("PSUBSCRIBE", "__keyevent@0__:rename_*")
        redis(c, *(("RENAME", *pair) for pair in pairs))
        keys = [s.read()[3].decode() for _ in range(2 * len(pairs))]
        same(sorted(zip(keys[::2], keys[1::2])), sorted(pairs))


class Subscriber:
    def __init__(self, port):
        self.keys, self.closed, self.connection = [], False, Resp(port)
        self.connection.ask("SUBSCRIBE", "__keyevent@0__:set")
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        with contextlib.suppress(OSError):
            while True:
                self.keys.append(self.connection.read()[2].decode())
        self.closed = True


def set_and_hear(c, prefix, subscribers):
    """Returns the keys that were set, and those that were reported."""
    keys = sorted(f"{prefix}{i}" for i in range(30))

    def heard():
        return sorted(k for s in subscribers for k in s.keys if k in keys)
    redis(c, *(("SET", key, "x") for key in keys))
    wait_until(lambda: set(heard()) == set(keys), 30, "all keys are reported")
    return keys, heard()


def three_masters(c):
    c.wait_homes()
    redis(c, ("CONFIG", "SET", "notify-keyspace-events", "E$"))
    return [Subscriber(node.cluster_port) for node in c.nodes.values()]


@test
def the_cluster_ports_report_each_event_once():
    """Breaks if each master reports all keys, or the ordinary port a share."""
    with Cluster(groups=3) as c:
        masters = three_masters(c)
        ordinary = Subscriber(c.nodes[1].redis_port)
        keys, heard = set_and_hear(c, "a", masters)
        same(heard, keys)
        expect(all(s.keys for s in masters), "a master reports nothing")
        wait_until(lambda: sorted(ordinary.keys) == keys, 30, "all at one port")


@test(ci=True)
def a_new_master_loses_no_event_in_silence():
    """Breaks if a former master stops reporting at once, or if a client that
    cannot know the new master stays connected."""
    with Cluster(groups=3) as c:
        c.wait_homes()
        ask(c, "node", "drain", "3", "--wait")
        redis(c, ("CONFIG", "SET", "notify-keyspace-events", "E$"))
        masters = [Subscriber(c.nodes[i].cluster_port) for i in (1, 2)]
        set_and_hear(c, "a", masters)
        ask(c, "leader", "transfer", "1", str(3 - c.wait_leader(1)),
            "--wait")
        set_and_hear(c, "b", masters)
        expect(not any(s.closed for s in masters), "a known master suffices")
        c.nodes[3].stop()
        c.nodes[3].start().wait_ready()
        wait_until(lambda: all(s.closed for s in masters), 60,
                   "the subscribers are disconnected")
