"""test_pinned_views.py - reads that wait while memtables are flushed."""
import contextlib
import os

import cgroups
from capacity.test_large_results import LIMIT_MIB, fits, must, small_node
from cluster import expect
from harness import test
from resp import Resp

MEMBERS, HERD, ROUNDS = 50_000, 600, 48


def fill(c, key, members):
    for first in range(0, len(members), 5000):
        part = members[first:first + 5000]
        must(c, len(part), ("SADD", key, *part))


@test(full=True)
def queued_reads_pin_little_memory_and_keep_their_order():
    """Would break: each waiting read pins the memtables of its time; or one
    that takes its view late sees more than its connection's next read, or sees
    its connection's later write."""
    with small_node(cgroups.mock_limit(LIMIT_MIB), groups=1) as c, \
            contextlib.ExitStack() as connections:
        def connect():
            return connections.enter_context(contextlib.closing(
                Resp(c.nodes[1].redis_port, seconds=600)))

        fill(c, "a", [f"a{i}" for i in range(MEMBERS)])
        fill(c, "b", [f"b{i}" for i in range(MEMBERS)] +
             [f"{who}{i}" for who in ("own", "new") for i in range(1000)])
        writer, page, readers = connect(), os.urandom(200_000), []
        herd = [connect() for _ in range(HERD)]
        with fits(c, "a herd of reads beside writes"):
            for r in herd:
                r.send("SINTERCARD", 2, "a", "b")
            for n in range(ROUNDS):
                readers.append(r := connect())
                r.send("SINTER", "a", "b")
                r.send("SCARD", "a")
                r.send("SADD", "a", f"own{n}")
                replies = writer.pipeline(
                    [("SET", f"page{i}", page) for i in range(40)] +
                    [("SADD", "a", f"new{n}")])
                expect(replies == ["OK"] * 40 + [1], replies)
                for _ in range(3):  # these keep the queue long
                    herd.append(r := connect())
                    r.send("SINTERCARD", 2, "a", "b")
            for r in herd[:HERD]:  # their reads are canceled
                r.close()
            for n, r in enumerate(readers):
                common, size, added = r.read(), r.read(), r.read()
                expect(isinstance(common, list) and added == 1, common)
                expect(MEMBERS + len(common) <= size, (len(common), size))
                expect(b"own%d" % n not in common, f"read {n} saw its write")
            for r in herd[HERD:]:
                expect(isinstance(reply := r.read(), int), reply)
