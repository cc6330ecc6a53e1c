"""test_redis_limits.py - the largest transactions and scripts, within one group
and across groups, and what happens beyond them."""
import collections
import contextlib
import re

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from redis_txn.test_scripts import same
from resp import Error
from spread import Placement, connect

ONE_GROUP, SPREAD = 1, 0  # databases
MIB = 1 << 20
ALONE = "on a busy machine leaders lose their terms, and scripts are too slow"
REFUSAL = r"ERR .*(not executed|nothing was|at most)"

# A transaction's size: the number of SETs, and the bytes of each value.
Size = collections.namedtuple("Size", "commands bytes")
WITHIN_A_GROUP = (Size(500_000, 8), Size(128, MIB))
ACROSS_GROUPS = (Size(100_000, 8), Size(64, MIB))
FAR_BEYOND = (Size(5_000_000, 8), Size(1024, MIB))

WRITE = """local rest = ('v'):rep(ARGV[3] - 8)
for i = 1, tonumber(ARGV[2]) do
    redis.call('set', ARGV[1] .. i, ('%08d'):format(i) .. rest)
end
return redis.status_reply('OK')"""


def value(i, size):
    return b"%08d" % i + b"v" * (size.bytes - 8)


def by_script(r, prefix, size):
    """Writes the keys with a script. Returns "OK" or the error."""
    return r.ask("EVAL", WRITE, 0, prefix, *size)


def by_multi(r, prefix, size):
    """Writes the keys with MULTI. Returns "OK" or the first error."""
    same(r.ask("MULTI"), "OK")
    numbers = range(1, size.commands + 1)
    at_once = min(10_000, 8 * MIB // size.bytes)
    for at in range(0, size.commands, at_once):
        for reply in r.pipeline([("SET", f"{prefix}{i}", value(i, size))
                                 for i in numbers[at:at + at_once]]):
            if reply != "QUEUED":
                expect(isinstance(r.ask("EXEC"), Error), f"EXEC after {reply}")
                return reply
    replies = r.ask("EXEC")
    if isinstance(replies, Error):
        return replies
    same(replies, ["OK"] * size.commands)
    return "OK"


def terms(c):
    seen = wait_until(c.replicas_seen, 30, "the nodes report their replicas")
    return {replica: state["term"] for replica, state in seen.items()}


@contextlib.contextmanager
def calm_cluster(database):
    """Yields connections to two nodes, and checks that no Raft term
    changes. Leaders do not follow the writer, since that changes terms too."""
    with Cluster(groups=3, options=("--memory-mib", "4096")) as c:
        same(c.cli("follow-clients", "off").code, 0)
        writer, reader = (connect(c.nodes[n], database, seconds=240)
                          for n in (1, 2))
        same(writer.ask("SET", "first", 1), "OK")
        c.wait_homes()
        before = terms(c)
        yield writer, reader
        same(writer.ask("INCR", "first"), 2)
        c.wait_healthy()
        same(terms(c), before)


def attempts(writer, reader, sizes):
    """Write each size in both ways, and yield whether it was executed. It must
    be executed whole, or refused with a clear error and no change."""
    for size in sizes:
        for write in (by_script, by_multi):
            prefix = f"{write.__name__}:{size.commands}:"
            keys = reader.ask("DBSIZE")
            reply = write(writer, prefix, size)
            executed = reply == "OK"
            what = f"{write.__name__}, {size}: {reply}"
            expect(executed or re.match(REFUSAL, reply), what)
            same((what, reader.ask("DBSIZE") - keys),
                 (what, size.commands if executed else 0))
            for i in (*range(1, size.commands, size.commands // 16),
                      size.commands):
                same(reader.ask("GET", f"{prefix}{i}"),
                     value(i, size) if executed else None)
            yield executed, what


@test(full=True, alone=ALONE)
def the_largest_transactions_within_a_group_are_executed():
    """Breaks if a script or MULTI does not take 500,000 commands and keys, or
    128 MiB, or if a leader loses its term while it works on one."""
    with calm_cluster(ONE_GROUP) as both:
        for executed, what in attempts(*both, WITHIN_A_GROUP):
            expect(executed, what)


@test(full=True, alone=ALONE)
def the_largest_transactions_across_groups_are_executed():
    """Breaks if 100,000 commands or 64 MiB are refused across groups, or if a
    larger transaction is executed in part."""
    with calm_cluster(SPREAD) as both:
        for executed, what in attempts(*both, ACROSS_GROUPS):
            expect(executed, what)
        for _, what in attempts(*both, WITHIN_A_GROUP):
            print(f"    {what}")


@test(full=True, alone=ALONE)
def the_most_commands_and_elements_cause_no_election():
    """Breaks if one turn of an event loop does all the work of a MULTI."""
    with calm_cluster(SPREAD) as (writer, reader):
        same(by_multi(writer, "most:", Size(1 << 20, 8)), "OK")
        adds = [("SADD", "set", *range(at, at + 2000))
                for at in range(0, 1_000_000, 2000)]
        same(writer.pipeline([("MULTI",), *adds, ("EXEC",)])[-1], [2000] * 500)
        same(reader.ask("SCARD", "set"), 1_000_000)


@test(full=True, alone=ALONE)
def transactions_far_beyond_the_limits_are_refused():
    """Breaks if an oversized transaction changes anything, fails with a
    retryable or ambiguous error, or causes an election."""
    for database in (ONE_GROUP, SPREAD):
        with calm_cluster(database) as both:
            for executed, what in attempts(*both, FAR_BEYOND):
                expect(not executed, what)


# Moves due jobs as Laravel does, with one worker notification per job.
MOVE_DUE = """local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
redis.call('zremrangebyscore', KEYS[1], '-inf', ARGV[1])
for first = 1, #due, 250 do
    local last = math.min(#due, first + 249)
    redis.call('rpush', KEYS[2], unpack(due, first, last))
end
for _ = 1, #due do redis.call('rpush', KEYS[3], 1) end
return #due"""


def move_backlog(count, size):
    c = shared_cluster()
    keys = delayed, ready, notify = Placement(c).apart("delayed", "ready",
                                                       "notify")
    jobs = [(b"%d" % i).ljust(size) for i in range(count)]
    for database in (ONE_GROUP, SPREAD):
        r = connect(c.nodes[1], database)
        same(r.ask("FLUSHDB"), "OK")
        for at in range(0, count, 500):
            same(r.ask("ZADD", delayed, *(word for i in range(at, at + 500)
                                          for word in (i, jobs[i]))), 500)
        same(r.ask("EVAL", MOVE_DUE, 3, *keys, count), count)
        same(r.ask("LRANGE", ready, 0, -1), jobs)
        same(r.pipeline([("LLEN", notify), ("DEL", *keys)]), [count, 2])
        r.close()


@test
def a_backlog_of_many_delayed_jobs_reaches_its_queue():
    """Breaks if the script that moves 17,000 due jobs is refused. It would be
    refused every time, and no job would run."""
    move_backlog(17_000, 20)


@test(full=True, alone=ALONE)
def a_backlog_of_large_delayed_jobs_reaches_its_queue():
    """Breaks if the script that moves 9,000 jobs, 19 MiB in all, is
    refused."""
    move_backlog(9000, 2200)
