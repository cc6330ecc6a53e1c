"""test_keyspace_limits.py - a keyspace's limits and its line in INFO do not
depend on how its keys are spread over groups."""
import re

from backups.test_backup import ask
from capacity.test_eviction import connect, write
from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http


def is_refused(reply):
    return str(reply).startswith("OOM")


def refill(c, r, h):
    """Deletes keys of a full keyspace, and adds as many on each port."""
    writers = [
        (1, lambda k: r.ask("SET", k[0], "v") == "OK"),
        (3, lambda k: r.ask("MSET", k[0], "v", k[1], "v", k[2], "v") == "OK"),
        (1, lambda k: r.ask("EVAL", "return redis.call('sadd', KEYS[1], 1)", 1,
                            k[0]) == 1),
        (1, lambda k: c.cli("-k", "db1", "set", k[0], "v").code == 0),
        (1, lambda k: h.request("PUT", f"/v1/kv/{k[0]}?keyspace=db1",
                                b"v").status == 204)]
    oldest = 0
    for n, adds in writers * 3:
        new = [f"session:{oldest + 10 + i}" for i in range(n)]
        expect(not adds(new), f"{new} exceed the limit")
        old = [f"session:{oldest + i}" for i in range(n)]
        expect(r.ask("DEL", *old) == n, f"DEL {old}")
        expect(adds(new), f"{new} fit")
        oldest += n
    expect(r.ask("DBSIZE") == 10, "it is full again")


@test
def limits_refuse_only_what_does_not_fit():
    """Breaks if room that one group has freed is missing in another, or a write
    across groups that alone exceeds a cache's limit evicts its keys."""
    with Cluster(1, 6, options=(*API, "--threads", "2")) as c, \
            Http(c.nodes[1]) as h:
        ask(c, "keyspace", "create", "db1", "--keys-max", "10")
        r = connect(c, 1)
        for i in range(10):
            expect(r.ask("SET", f"session:{i}", "v") == "OK", f"key {i}")
        refill(c, r, h)

        ask(c, "keyspace", "create", "db2", "--bytes-max", "100K", "--evict",
            "unused")
        r = connect(c, 2)
        write(r, "entry", 50)
        pairs = [(f"report{i}", "x" * 30000) for i in range(12)]
        expect(is_refused(r.ask("MSET", *sum(pairs, ()))), "MSET")
        replies = r.pipeline([("MULTI",), *(("SET", *p) for p in pairs),
                              ("EXEC",)])
        expect(is_refused(replies[-1]), f"EXEC: {replies[-1]}")
        expect(r.ask("DBSIZE") == 50, "the entries stay")


def listed(r):
    info = r.ask("INFO", "keyspace").decode()
    return {int(n): int(keys)
            for n, keys in re.findall(r"db(\d+):keys=(\d+)", info)}


@test
def info_counts_small_databases_exactly():
    """Breaks if a large database hides small ones, also after a restart, or
    stays an estimate when it has shrunk."""
    with Cluster(1, 1) as c:
        r = connect(c)
        write(r, "page", 9000)
        small = {n: n for n in range(1, 8)}
        for n in small:
            write(connect(c, n), "k", n)
        expect(small.items() < listed(r).items(), listed(r))
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        r = connect(c)
        expect(r.ask("DBSIZE") == 9000, "DBSIZE")
        expect(small.items() < listed(r).items(), listed(r))
        for first in range(3, 9000, 1000):
            r.ask("DEL", *(f"page{i}" for i in range(first, first + 1000)))
        expect(0 in listed(r), "database 0 still has keys")
        wait_until(lambda: listed(r) == {0: 3, **small}, 10, "an exact count")
        expect(r.ask("FLUSHDB") == "OK" and listed(r) == small, listed(r))
