"""test_pinned_views.py - reads that wait while memtables are flushed."""
import contextlib
import os
import select

import cgroups
from capacity.test_large_results import LIMIT_MIB, fits, must, small_node
from capacity.test_long_replies import N, fill
from cluster import expect
from harness import test
from resp import Resp

LENGTH, HERD, ROUNDS = 500_000, 600, 48
SEARCH = "LPOS", "list", "new", "COUNT", 0


@test(full=True)
def queued_reads_pin_little_memory_and_keep_their_order():
    """Would break: each waiting read pins the memtables of its time; or one
    that takes its view late sees more than its connection's next read, or sees
    its connection's later write."""
    # An ordered connection would have only one request in flight.
    with small_node(cgroups.mock_limit(LIMIT_MIB), groups=1,
                    options=("--redis-ordered", "off")) as c, \
            contextlib.ExitStack() as connections:
        def connect():
            return connections.enter_context(contextlib.closing(
                Resp(c.nodes[1].redis_port, seconds=600)))

        def join_queue(n):
            clients = [connect() for _ in range(n)]
            for r in clients:
                r.send(*SEARCH)
            return clients

        for length in range(5000, LENGTH + 1, 5000):
            must(c, length, ("RPUSH", "list", *["old"] * 5000))
        writer, page = connect(), os.urandom(200_000)
        readers, others = [], []
        with fits(c, "a herd of reads beside writes"):
            herd = join_queue(HERD)
            for _ in range(ROUNDS):
                readers += join_queue(1)
                readers[-1].send("LLEN", "list")
                readers[-1].send("RPUSH", "list", "new")
                others += join_queue(6)  # the newest go first
                for _ in range(10):
                    expect(writer.ask("RPUSH", "list", "new") > 0, "a push")
                replies = writer.pipeline(
                    [("SET", f"page{i}", page) for i in range(40)])
                expect(replies == ["OK"] * 40, replies)
        for r in herd:  # their reads are canceled
            r.close()
        for r in readers:
            found, length, pushed = r.read(), r.read(), r.read()
            expect(isinstance(found, list), found)
            expect(LENGTH + len(found) <= length < pushed,
                   (len(found), length, pushed))
        for r in others:
            expect(isinstance(reply := r.read(), list), reply)


@test(full=True, plain="it selects on the sockets")
def long_replies_wait_while_views_are_scarce():
    """Would break: each slow reader pins the memtables of its time; or a reply
    that has waited fails, or never begins."""
    with small_node(cgroups.mock_limit(LIMIT_MIB), groups=1) as c, \
            contextlib.ExitStack() as connections:
        writer, *readers = (connections.enter_context(contextlib.closing(
            Resp(c.nodes[1].redis_port))) for _ in range(6))
        whole = b"*%d\r\n" % N + b"".join(
            b"$1000\r\n%s\r\n" % e for e in fill(writer))
        page = os.urandom(200_000)
        for r in readers:
            r.send("LRANGE", "l", 0, -1)
            for _ in range(4):
                replies = writer.pipeline(
                    [("SET", f"page{i}", page) for i in range(40)])
                expect(replies == ["OK"] * 40, replies)
        waiting = {r.socket: r for r in readers}
        begun = len(select.select(waiting, [], [], 0)[0])
        expect(0 < begun < len(readers), f"{begun} replies have begun")
        while waiting:
            for s in select.select(waiting, [], [], 60)[0] or [None]:
                expect(s, "a reply does not begin")
                expect(waiting.pop(s).file.read(len(whole)) == whole, "a reply")
