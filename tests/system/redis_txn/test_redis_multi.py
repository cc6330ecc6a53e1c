"""test_redis_multi.py - MULTI ... EXEC is atomic and executed once, and WATCH
loses no update, among clients of several nodes and while leaders die."""
import socket
import struct
import threading
import time

from cluster import Cluster, expect, wait_until
from harness import test
from resp import Resp


class Clients:
    """Threads that each repeat `step(connection)` in database 1. A step
    returns the number of transactions that it executed."""

    def __init__(self, nodes, steps):
        self.done = {step: 0 for step in steps}
        self.failure = None
        self.stopping = False
        self.lock = threading.Lock()
        self.threads = [threading.Thread(target=self._run, args=(n, step))
                        for n in nodes for step in steps]
        for t in self.threads:
            t.start()

    def _run(self, node, step):
        try:
            r = connect(node)
            while not self.stopping:
                count = step(r)
                with self.lock:
                    self.done[step] += count
            r.close()
        except BaseException as e:  # re-raised by stop()
            self.failure = e

    def wait_more(self, count):
        goals = {step: n + count for step, n in self.done.items()}
        wait_until(lambda: self.failure or
                   all(self.done[step] >= n for step, n in goals.items()),
                   90, f"{count} more transactions of each kind")

    def stop(self):
        self.stopping = True
        for t in self.threads:
            t.join()
        if self.failure:
            raise self.failure


def connect(node):
    r = Resp(node.redis_port)
    expect(r.ask("SELECT", 1) == "OK", "SELECT")
    return r


def transaction(*commands):
    return [("MULTI",), *commands, ("EXEC",)]


def transfer(r):
    """Pipelines four transfers. The last also has a command without keys."""
    move = ("DECR", "from"), ("HINCRBY", "to", "sum", 1), ("RPUSH", "log", "x")
    replies = r.pipeline(transaction(*move) * 3 + transaction(*move, ("PING",)))
    results = replies[4:15:5] + [replies[-1]]
    for got in results:
        expect(isinstance(got, list) and -got[0] == got[1] == got[2],
               f"a transfer sees {got}")
    lengths = [got[2] for got in results]
    expect(lengths == sorted(lengths), f"out of their order: {lengths}")
    return len(results)


def totals(r):
    got = r.pipeline(transaction(("GET", "from"), ("HGET", "to", "sum"),
                                 ("LLEN", "log")))[-1]
    expect(isinstance(got, list), f"reads end with {got}")
    return -int(got[0] or 0), int(got[1] or 0), got[2]


def audit(r):
    sums = totals(r)
    expect(len(set(sums)) == 1, f"half of a transfer: {sums}")
    return 1


def count_by_watching(r):
    watched, value = r.pipeline([("WATCH", "n"), ("GET", "n")])
    expect(watched == "OK", f"WATCH: {watched}")
    got = r.pipeline(transaction(("SET", "n", int(value or 0) + 1)))[-1]
    expect(got in (None, ["OK"]), f"EXEC: {got}")
    return got is not None


STEPS = (transfer, audit, count_by_watching)


def check(node, clients):
    r = connect(node)
    print("   ", *(f"{step.__name__}: {n}" for step, n in clients.done.items()))
    expect(totals(r) == (clients.done[transfer],) * 3,
           f"transfers have left {totals(r)}")
    expect(int(r.ask("GET", "n")) == clients.done[count_by_watching],
           "an update is lost, or was made twice")
    r.close()


@test(full=True)
def redis_transactions_of_all_nodes_are_atomic():
    """Breaks if a client sees half of a transaction, or if two conflicting
    transactions that watch the same key both commit."""
    with Cluster(groups=2) as c:
        clients = Clients(c.nodes.values(), STEPS)
        try:
            clients.wait_more(150)
        finally:
            clients.stop()
        check(c.nodes[1], clients)


@test
def redis_transactions_are_executed_once_when_leaders_die():
    """Breaks if an EXEC whose leader died returns an error, runs twice, or is
    reported as aborted because of its own write to a watched key."""
    with Cluster(groups=1) as c:
        for asleep in (False, True):
            leader = c.wait_leader(1)
            door = c.nodes[leader % 3 + 1]
            r = connect(door)
            expect(r.ask("FLUSHDB") == "OK", "FLUSHDB")
            r.close()
            clients = Clients([door, door], STEPS)
            try:
                clients.wait_more(30)
                with c.without(leader, asleep):
                    clients.wait_more(30)
            finally:
                clients.stop()
            check(door, clients)


def segments_received(r):
    """The connection's tcpi_data_segs_in."""
    info = r.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 160)
    return struct.unpack_from("I", info, 152)[0]


@test
def a_transaction_is_answered_in_one_send():
    """Breaks if OK and QUEUED leave before the result, except at a tick."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("SET", "n", 0)
        before, began = segments_received(r), time.monotonic()
        for _ in range(20):
            r.pipeline(transaction(("INCR", "n"), ("EXPIRE", "n", 600)))
            r.pipeline(transaction(("INCR", "n"), ("PING",)))
        sends = segments_received(r) - before
        ticks = 2 + (time.monotonic() - began) / 0.1
        expect(40 <= sends <= 40 + ticks, f"{sends} sends for 40 transactions")
        expect(r.ask("GET", "n") == b"40", "each was executed")
