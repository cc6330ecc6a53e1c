"""test_redis_order.py - Redis' ordering guarantees for messages published in
transactions, for WATCH, and for pipelined reads."""
import contextlib
import statistics
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from redis_api.test_redis_messages import listener
from redis_txn.test_redis_multi import transaction
from redis_txn.test_scripts import same
from resp import encode
from spread import Placement, connect

DATABASES = (1, 0)


def publish_in_turns(c, database):
    """Checks that messages arrive in commit order. In each turn, a client at
    each node publishes in a transaction; none, one or all span two groups."""
    log, other = Placement(c).apart("prices", "other")
    writers = [connect(node, database) for node in c.nodes.values()]
    listeners = [listener(node, "SUBSCRIBE", "news")
                 for node in c.nodes.values()]
    same(writers[0].ask("FLUSHDB"), "OK")
    receivers = []
    for turn in range(60):
        across, committed, sent = (0, 1, 3)[turn % 3], {}, []
        for i, w in enumerate(writers):
            price = b"%d.%d" % (turn, i)
            commands = transaction(
                ("RPUSH", log, price), ("PUBLISH", "news", price),
                *[("SET", other, price)] * (i < across))
            w.socket.sendall(b"".join(map(encode, commands)))
            sent.append((w, price, commands))
        for w, price, commands in sent:
            replies = [w.read() for _ in commands][-1]
            expect(isinstance(replies, list), f"EXEC: {replies}")
            committed[replies[0]] = price
            receivers.append(replies[1])
        order = [committed[n] for n in sorted(committed)]
        for r in listeners:
            heard = [r.read()[2] for _ in writers]
            expect(heard == order, f"database {database}, {across} across "
                   f"groups: committed as {order}, heard as {heard}")
    # Check the median: PUBLISH may not count the subscriber of a slow node,
    # which still gets every message.
    same((statistics.median(receivers), max(receivers)), (3, 3))
    writers[0].pipeline([("FLUSHDB",), ("PUBLISH", "news", "end")])
    same([r.read()[2] for r in listeners], [b"end"] * 3)
    for r in writers + listeners:
        r.close()


@test
def messages_of_transactions_arrive_in_commit_order():
    """Breaks if a listener can end on a stale value, if a message is lost or
    doubled, or if PUBLISH in MULTI does not count its receivers."""
    for database in DATABASES:
        publish_in_turns(shared_cluster(), database)


@test
def watch_notices_a_key_that_came_and_went():
    """Breaks if EXEC succeeds after the watched key was created and deleted,
    or fails because another key was."""
    c = shared_cluster()
    lock, data, spare = Placement(c).apart("lock", "data", "spare")
    beside = f"{{{lock}}}beside"  # in the slot of the lock
    for database in DATABASES:
        r, other = (connect(c.nodes[n], database) for n in (1, 2))
        same(r.pipeline([("FLUSHDB",), ("SET", data, 0)]), ["OK", "OK"])
        for noticed, meanwhile in (
                (True, [("SET", lock, 1), ("DEL", lock)]),
                (True, [("RPUSH", lock, 1), ("LPOP", lock)]),
                (True, [("SET", lock, 1), ("RENAME", lock, spare)]),
                (True, [("SET", lock, 1, "PX", 1)]),
                (True, transaction(("SET", lock, 1), ("DEL", lock))),
                (False, [("DEL", lock)]),
                (False, [("SET", spare, 1), ("DEL", spare)]),
                (False, [("SET", beside, 1), ("DEL", beside)])):
            for command in (("SET", data, 1), ("DEL", beside), ("GET", data)):
                same(r.ask("WATCH", lock), "OK")
                other.pipeline(meanwhile)
                wait_until(lambda: other.ask("EXISTS", lock) == 0, 10,
                           "the key is gone")
                reply = r.pipeline(transaction(command))[-1]
                expect(reply is None if noticed else isinstance(reply, list),
                       f"database {database}: {command} after {meanwhile}: "
                       f"{reply}")
        same(r.ask("FLUSHDB"), "OK")
        r.close()
        other.close()


class Counting(threading.Thread):
    """During the `with` block, increments a field of a hash that also has a
    value of `size` bytes."""
    KEY = "counting"

    def __init__(self, node, database, size):
        super().__init__(daemon=True)
        self.r = connect(node, database)
        self.n, self.wrong, self.stopping = 0, None, False
        same(self.r.ask("HSET", self.KEY, "n", 0, "value", b"v" * size), 2)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping = True
        self.join()
        same(self.wrong, None)
        self.r.ask("DEL", self.KEY)
        self.r.close()

    def run(self):
        while not self.stopping and self.wrong is None:
            reply = self.r.ask("HINCRBY", self.KEY, "n", 1)
            self.n += 1
            if reply != self.n:
                self.wrong = reply

    def wait_more(self):
        goal = self.n + 2
        wait_until(lambda: self.n >= goal or not self.is_alive(), 60,
                   "the key is written")
        same(self.wrong, None)


def read_forward(r, pause=None):
    """Checks that pipelined reads of the counter never decrease. Short replies
    first make the node fetch many values concurrently, so that large ones then
    overflow its buffer. Calls `pause`, if given, before every 16th reply."""
    number = ("HMGET", Counting.KEY, "n")
    expect(all(isinstance(reply, list) for reply in r.pipeline([number] * 64)),
           "the key is read")
    reads = [(*number, "value"), number] * 64
    r.socket.sendall(b"".join(map(encode, reads)))
    numbers = []
    for i in range(len(reads)):
        if pause and i % 16 == 0:
            pause()
        reply = r.read()
        expect(isinstance(reply, list), f"a read: {reply}")
        numbers.append(int(reply[0]))
    back = [(i, a, b) for i, (a, b) in enumerate(zip(numbers, numbers[1:]))
            if a > b]
    expect(not back, f"(reply, its number, the next one): {back[:5]}")


@test(ci=True)
def pipelined_reads_of_one_key_never_go_backwards():
    """Breaks if a read sees an older value than the read before it, also when
    that one is held back because the client takes its replies slowly."""
    c = shared_cluster()
    for database in DATABASES:
        readers = [connect(node, database) for node in c.nodes.values()]
        with Counting(c.nodes[1], database, 8):
            for r in readers * 5:
                read_forward(r)
        with Counting(c.nodes[1], database, 1 << 20) as writer:
            for r in readers:
                read_forward(r, writer.wait_more)
        for r in readers:
            r.close()


@test(full=True)
def pipelined_reads_never_go_backwards_while_leaders_change():
    """Breaks if a read that is sent again sees a newer value than a later read
    that the previous leader has answered."""
    with Cluster(groups=1) as c:
        for database in DATABASES:
            leader = c.nodes[c.wait_home(1)]
            node = c.nodes[leader.number % 3 + 1]
            with Counting(node, database, 1 << 20) as writer, \
                    contextlib.closing(connect(node, database)) as r:
                start = writer.n

                def kill_once():
                    writer.wait_more()
                    if leader.running() and writer.n > start + 4:
                        leader.kill()
                while leader.running():
                    read_forward(r, kill_once)
            leader.start().wait_ready()
            c.wait_healthy()


@test(ci=True)
def a_pipeline_keeps_its_order_while_a_move_separates_its_keys():
    """Breaks if a group refuses an LMOVE because one key has moved, and the
    next command on that key overtakes it."""
    with Cluster(3, 2) as c, ThreadPoolExecutor() as pool:
        r = connect(c.nodes[1], 0)
        slots = {key: str(r.ask("CLUSTER", "KEYSLOT", key)) for key in "ab"}

        def move_around():
            for key, group in ["a1", "b1", *["b2", "b1", "a2", "a1"] * 2]:
                done = c.cli("move", "slots", slots[key], "--to", group,
                             "--wait")
                expect(not done.code, done.err)

        moving = pool.submit(move_around)
        while not moving.done():
            same(r.pipeline([("RPUSH", "a", "x"),
                             ("LMOVE", "a", "b", "LEFT", "LEFT"),
                             ("LPOP", "b")] * 4), [1, b"x", b"x"] * 4)
        moving.result()
