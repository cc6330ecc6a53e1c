"""test_redis_streams.py - blocked consumers of a stream's group."""
from cluster import Cluster, expect, wait_until
from harness import test
from resp import Error, Resp
from test_backup import ask
from test_redis_blocking import blocked

WORKERS = 30


def waits(port, name):
    r = Resp(port)
    r.ask("SELECT", 1)
    r.send("XREADGROUP", "GROUP", "g", name, "COUNT", 1, "BLOCK", 0, "STREAMS",
           "s", ">")
    return r


def is_error(reply, code):
    expect(isinstance(reply, Error) and reply.startswith(code), f"{reply}")


@test
def blocked_consumers_share_a_burst_and_hear_of_failures():
    """Breaks if a worker sleeps beside an entry, in a keyspace that is too full
    to record the delivery, or in one that was dropped."""
    with Cluster(1, 2) as c:
        port = c.nodes[1].redis_port
        ask(c, "keyspace", "create", "db1", "--together", "--bytes-max", "8K")
        r = Resp(port)
        r.pipeline([["SELECT", 1], ["XGROUP", "CREATE", "s", "g", 0,
                                    "MKSTREAM"]])
        workers = [waits(port, i) for i in range(WORKERS)]
        wait_until(lambda: blocked(r) == WORKERS, 30, "all wait")
        r.pipeline([["MULTI"], *[["XADD", "s", i + 1, "f", "v"]
                                 for i in range(WORKERS)], ["EXEC"]])
        ids = {w.read()[0][1][0][0] for w in workers}
        expect(len(ids) == WORKERS, f"one entry for each: {ids}")
        wait_until(lambda: r.ask("XPENDING", "s", "g", "IDLE", 50, "-", "+", 1),
                   30, "entries grow idle while nothing is written")

        worker = waits(port, 0)
        wait_until(lambda: blocked(r) == 1, 30, "one waits")
        for size in 1000, 100, 10:  # leaves room for one entry only
            while r.ask("SET", "spare", "x" * 30) == "OK" and \
                    not isinstance(r.ask("APPEND", "fill", "x" * size), Error):
                pass
        r.pipeline([["DEL", "spare"], ["XADD", "s", 99, "f", "v"]])
        is_error(worker.read(), "OOM")
        r.ask("DEL", "fill")
        expect(waits(port, 0).read()[0][1][0][0] == b"99-0", "it is not lost")

        worker = waits(port, 0)
        wait_until(lambda: blocked(r) == 1, 30, "one waits")
        ask(c, "keyspace", "drop", "db1")
        is_error(worker.read(), "NOGROUP")
