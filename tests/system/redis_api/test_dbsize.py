"""test_dbsize.py - DBSIZE of databases that are too large to be walked."""
import time

from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_collections_life import all_done
from membership.test_moves import ask, over
from resp import Resp

KEYS = 6000


def fill(r: Resp) -> None:
    pairs = [w for i in range(KEYS) for w in (f"k{i}", "v")]
    expect(r.ask("MSET", *pairs) == "OK", "MSET")


def has(r: Resp, keys: int) -> None:
    got = r.ask("DBSIZE")
    expect(got == keys, f"DBSIZE is {got}, not {keys}")


def expire_at_once(r: Resp, n: int) -> None:
    """Adds `n` strings and hashes that expire together, and waits for that."""
    at = int(time.time() * 1000) + 1000
    all_done(r, [["SET", f"s{i}", "v", "PXAT", at] for i in range(n)] +
             [["HSETEX", f"h{i}", "PXAT", at, "FIELDS", 1, "f", 1]
              for i in range(n)] +
             [["PEXPIREAT", "h0", at], ["SET", "k0", "v", "PXAT", at],
              ["SET", "k0", "outlives its deadline"]])
    while r.ask("EXISTS", *[f"s{i}" for i in range(20)]):
        time.sleep(0.002)


@test(full=True)
def dbsize_is_exact_through_expiry_moves_and_restarts() -> None:
    """Breaks if DBSIZE counts keys that have expired but are not swept, keys of
    slots that a group does not own, or keys that were flushed."""
    with Cluster(nodes=1, groups=2) as c:
        node = c.nodes[1]
        r = Resp(node.redis_port)
        fill(r)
        has(r, KEYS)
        for n in 400, 4000:  # so many are walked instead
            expire_at_once(r, n)
            has(r, KEYS)

        size = KEYS
        ask(c, "move", "slots", "group=1", "--to", "2")
        while not over(c):
            for _ in range(20):
                size += r.ask("SETNX", f"new{size}", "v")
                has(r, size)
        expect(int(ask(c, "count")) == size, "the native count")

        node.kill()
        node.start().wait_ready()
        c.wait_healthy()
        r = Resp(node.redis_port)
        has(r, size)
        for _ in range(2):
            expect(r.ask("FLUSHDB") == "OK", "FLUSHDB")
            has(r, 0)
            fill(r)
            has(r, KEYS)


@test(full=True)
def concurrent_callers_of_dbsize_share_a_pass() -> None:
    """Breaks if each caller takes a worker, or gets a count from before its own
    write."""
    with Cluster(1, 1, start=False) as c:
        node = c.nodes[1]
        node.daemon = "coatcheckd_failpoints"
        node.environment = {"COAT_FAILPOINT": "scan_read=delay:300@1+"}
        c.start()
        callers = [Resp(node.redis_port) for _ in range(30)]
        fill(callers[0])
        for i, r in enumerate(callers):
            r.ask("SET", f"new{i}", "v")
            r.send("DBSIZE")
        for i, r in enumerate(callers):
            expect(KEYS + i < r.read() <= KEYS + len(callers), "a stale count")
        wait_until(lambda: "SCAN_READ" in node.said(), 10, "a pass is logged")
        passes = node.said().count("SCAN_READ")
        expect(passes < len(callers) / 2, f"{passes} passes")
