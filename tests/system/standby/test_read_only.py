"""What a read-only cluster refuses and serves: docs/reference/standby.md."""
import concurrent.futures

from cluster import expect, wait_until
from harness import test
from history.agents import ask
from redis_grammar import CONDITIONAL, CONSUMING, NEWER, PATTERNS, Grammar
from resp import Error, Resp
from standby.regions import expect_equal, regions, wait_caught_up

CALL = "return redis.pcall(unpack(ARGV))"
# Their replies depend on the time or on chance.
VARYING = ("TTL", "RAND", "XINFO", "XPENDING")


def redis(c):
    return Resp(c.nodes[1].redis_port)


def switch(old, new):
    ask(new, "standby", "switch", "--from", old.endpoints)


@test(full=True)
def every_command_reads_like_the_primary_or_is_refused():
    """Scripts take the writes past the frontend's own check."""
    grammar = Grammar(1, PATTERNS + NEWER + CONSUMING + CONDITIONAL)
    with regions(west=(3, 3)) as (east, west):
        e, w = redis(east), redis(west)
        writes = {row[0].decode().upper() for row in e.ask("COMMAND")
                  if "write" in row[2]} | {"XGROUP"}
        for _ in range(4):
            e.pipeline([grammar.command() for _ in range(500)])
            wait_caught_up(east, west)
            commands = [grammar.command() for _ in range(400)]
            for prefix in [], ["EVAL", CALL, 0], ["COAT.ONCE", "id"]:
                replies = w.pipeline([prefix + c for c in commands])
                for c, got in zip(commands, replies):
                    if c[0] in writes:
                        ok = isinstance(got, Error) and \
                            got.startswith(("READONLY", "ERR"))
                    else:
                        ok = any(name in c[0] for name in VARYING) or \
                            got == e.ask(*prefix, *c)
                    expect(ok, f"{prefix + c!s:.200}: {got!s:.200}")
            expect_equal(east, west)


@test(full=True)
def a_flush_during_a_switch_is_whole_or_absent():
    keys = 100_000
    with regions() as (east, west), \
            concurrent.futures.ThreadPoolExecutor() as pool:
        e = redis(east)
        e.pipeline([("MSET", *(f"{{{i}}}{j // 2}" for j in range(2000)))
                    for i in range(keys // 1000)])
        wait_caught_up(east, west)
        flush = pool.submit(redis(east).ask, "FLUSHALL")
        switch(east, west)
        reply, left = flush.result(), redis(west).ask("DBSIZE")
        outcomes = {"OK": [0], "UNKNOWN": [0, keys], "READONLY": [keys]}
        expect(left in outcomes.get(reply.split()[0], []),
               f"{reply} with {left} keys left")
        expect_equal(west, east)


@test(full=True)
def quotas_and_eviction_carry_over_to_the_new_primary():
    with regions() as (east, west):
        ask(east, "keyspace", "create", "db1", "--keys-max", "3")
        ask(east, "keyspace", "create", "db2", "--keys-max", "3",
            "--evict", "oldest")
        for old, new in (east, west), (west, east):
            for db in 1, 2:
                redis(old).pipeline([("SELECT", db), ("FLUSHDB",),
                                     *(("SET", key, 1) for key in "abc")])
            switch(old, new)
            r = redis(new)
            got = r.pipeline([("SELECT", 1), ("SET", "d", 1), ("DBSIZE",),
                              ("SELECT", 2), ("SET", "d", 1)])
            expect("OOM" in got[1] and got[2:] == [3, "OK", "OK"], f"{got}")
            wait_until(lambda: r.ask("DBSIZE") <= 3, 30, "an eviction")
            expect(r.ask("EXISTS", "d"), "the newest key was evicted")
            expect_equal(new, old)
