"""test_threads.py - everything that threads share, for a daemon built with a
sanitizer: tests/run --long runs this with the thread sanitizer. With any other
build it is a test of load and of stopping."""
import os
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, Hammer, expect, wait_until
from harness import test
from recorder import Recorder
from resp import Error, Resp

MANY = 10**8
# A daemon exits without closing its stores, so it does not join their threads.
TSAN_STRICT = "exitcode=66 report_thread_leaks=0"
# RocksDB is not instrumented: its reference counts would look like races.
TSAN_OPTIONS = f"{TSAN_STRICT} ignore_noninstrumented_modules=1"


def stop_cleanly(c):
    codes = [node.stop(seconds=120) for node in c.nodes.values()]
    expect(not c.complaints(), c.complaints())
    expect(codes == [0, 0, 0], f"nodes stopped with {codes}")


@test(full=True)
def threads_share_nothing_unseen_under_load_and_at_a_stop():
    """Breaks if loops, the disk thread, workers or RocksDB's own threads touch
    the same memory without order. Large values bring workers in (reads that
    miss the cache, flushes), a restart snapshots of the log."""
    os.environ.setdefault("TSAN_OPTIONS", TSAN_STRICT)
    with Cluster(groups=4, options=("--threads", "2", "--cache-mib", "1",
                                    "--segment-mib", "32")) as c:
        with Recorder(c, timeout=10000) as r:
            hammer = Hammer(c, keys=MANY, concurrency=8, value_size=4000)
            hammer.wait_acknowledged(2000)
            r.wait_more(lines=200)
            c.nodes[2].kill()
            r.wait_more(lines=200)
            c.nodes[2].start().wait_ready()
            hammer.wait_acknowledged(hammer.acknowledged() + 1000)
            hammer.interrupt()
            c.wait_healthy()
        hammer.verify()
        stop_cleanly(c)


SIZE, STEP, ROUNDS = 6000, 1000, 20  # of a sorted set: 5 MB, and 18 go through
RANK = ("local n = redis.call('zcard', KEYS[1]) "
        "redis.call('zadd', KEYS[1], n, string.rep('m', 200) .. n) return n")


class Patient:
    """Asks until it has a whole reply that is no error: under a sanitizer
    leaders come and go."""

    def __init__(self, node):
        self.r = Resp(node.redis_port)

    def ask(self, *words):
        got = []

        def answered():
            try:
                got[:] = [self.r.ask(*words)]
            except ConnectionError:  # a long reply has lost its view
                self.r = Resp(self.r.port)
                return False
            return not isinstance(got[0], Error)
        wait_until(answered, 60, f"an answer to {words[0]}")
        return got[0]


def slide(p, begin=SIZE, end=SIZE + ROUNDS * STEP):
    """These numbers come, and the oldest ones go."""
    for first in range(begin, end, STEP):
        p.ask("ZADD", "z", *(word for i in range(first, first + STEP)
                             for word in (i, b"%0900d" % i)))
        p.ask("ZREMRANGEBYRANK", "z", 0, -SIZE - 1)


def read(p):
    for _ in range(ROUNDS // 2):
        got = [int(e) for e in p.ask("ZRANGE", "z", 0, -1)]
        expect(len(got) in (SIZE, SIZE + STEP) and
               got == list(range(got[0], got[0] + len(got))), "of one moment")


def rank(p):
    return [p.ask("EVAL", RANK, 1, "{z}ranks") for _ in range(10 * ROUNDS)]


@test(long=True)
def threads_share_no_page_of_a_collection_unseen():
    """Breaks if loops, flushes, the workers of long replies or the threads of
    scripts touch the same pages without order."""
    os.environ["TSAN_OPTIONS"] = TSAN_OPTIONS
    options = ("--threads", "2", "--memory-mib", "64")
    with Cluster(groups=2, options=options) as c, ThreadPoolExecutor(5) as pool:
        slide(Patient(c.nodes[1]), 0, SIZE)
        jobs = [pool.submit(job, Patient(c.nodes[1 + i % 3]))
                for i, job in enumerate((rank, rank, slide, read, read))]
        one, other, *_ = [job.result() for job in jobs]
        expect(len(set(one + other)) == 20 * ROUNDS,
               "each script has seen all before it")
        stop_cleanly(c)
