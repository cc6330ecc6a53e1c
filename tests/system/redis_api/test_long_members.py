"""test_long_members.py - members of sorted sets above 4 KiB."""
import re

from backups.test_backup import WAITING, ask
from backups.test_rdb import load, save
from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from membership.test_collections_life import all_done, redis_at
from membership.test_moves import over
from real_servers import REDIS_7, RealRedis
from redis_api.test_redis_types import ONE_GROUP, SPREAD, compare
from redis_grammar import PATTERNS, Grammar
from resp import Error, Resp
from spread import Placement

VOTERS = "leader", "follower"
RESERVE = """local job = redis.call('LPOP', KEYS[1])
redis.call('ZADD', KEYS[2], 1, job) return job"""


def job(number, size=5000):
    """Returns a job of `size` bytes; jobs differ only in their last bytes."""
    return b"%0*d" % (size, number)


def holds(r, key, members):
    expect(r.ask("ZRANGE", key, 0, -1) == members, f"the members of {key}")


def far_from_a(c, prefix):
    """A key in another group than the hash tag {a}."""
    keys = Placement(c)
    other = next(g for g in keys.groups if g != keys.group_of("a"))
    return keys.key_in(other, prefix)


class LongNames(Grammar):
    def name(self):
        size = self.r.choice([1, 256, 257, 4096, 4097, 4097, 9000])
        return job(self.r.randrange(40), size).decode()

    def _many(self):
        return self.r.choice([1, 1, 2, 5, 60])


@test
def a_job_of_a_megabyte_is_reserved():
    """Breaks if a script loses a job between a list and a sorted set, within a
    group or across groups."""
    c = shared_cluster()
    r, ready, large = redis_at(c), "{a}ready", job(1, 1 << 20)
    for reserved in "{a}taken", far_from_a(c, "taken"):
        got = r.pipeline([["RPUSH", ready, large],
                          ["EVAL", RESERVE, 2, ready, reserved],
                          ["ZADD", reserved, 0, job(2)],
                          ["ZRANK", reserved, large],
                          ["ZREM", reserved, large, job(2)]])
        expect(got == [1, large, 1, 1, 2], [repr(x)[:200] for x in got])
    r.close()


@test(full=True)
def a_blocking_pop_of_too_much_keeps_the_jobs():
    """Breaks if an oversized pop loses jobs, or its error cites the limits of
    native transactions."""
    with Cluster(1, 2) as c:
        r = redis_at(c)
        all_done(r, [["ZADD", "a", i, job(i, 9 << 20)] for i in range(2)])
        for keys in ["a"], [far_from_a(c, "empty"), "a"]:
            got = r.ask("BZMPOP", 0, len(keys), *keys, "MIN", "COUNT", 2)
            expect("split it into smaller commands" in got, repr(got)[:200])
        for i in range(2):
            expect(r.ask("BZPOPMIN", "a", 1)[1] == job(i, 9 << 20), f"job {i}")


@test(full=True)
def long_members_are_answered_as_a_real_redis_does():
    """Breaks if a command orders, finds or copies long members differently."""
    patterns = [p for p in PATTERNS if re.match("B?Z|SADD|COPY|RENAME", p)]
    patterns += 4 * ["ZADD zset scored", "ZADD zset level", "ZADD lex level"]
    patterns += ["SORT zset ALPHA [DESC]", "SORT lex BY nosort LIMIT 1 count",
                 "GEOADD PLACES (1|2) 2 name",
                 "GEOSEARCHSTORE zset PLACES FROMLONLAT 1 2 BYRADIUS 9 KM"]
    for database, seeds in (SPREAD, [1, 2]), (ONE_GROUP, [3]):
        compare(database, seeds, 120, REDIS_7, patterns, LongNames)


@test(full=True)
def long_members_survive_every_kind_of_copy():
    """Breaks if an RDB file, DUMP, a slot move, a restart, a new replica, a
    backup or a dump loses a long member, or if quotas miscount it."""
    jobs = sorted([*map(job, range(300)), job(1, 1 << 20), b"short"])
    largest = job(1, (16 << 20) - 1024)

    def has_all(c):
        for key, members in ("a", jobs), ("b", jobs), ("c", [largest]):
            holds(redis_at(c), key, members)

    with RealRedis() as real, Cluster(3, 2, replicas=1) as c:
        theirs, r = Resp(real.port), redis_at(c)
        all_done(theirs, [["ZADD", "a", 1, member] for member in jobs])
        all_done(theirs, [["ZADD", "c", 1, largest]])
        load(c, save(real))
        all_done(r, [["RESTORE", "b", 0, theirs.ask("DUMP", "a")]])
        all_done(theirs, [["RESTORE", "b", 0, r.ask("DUMP", "b")]])
        holds(theirs, "b", jobs)
        for source, target in "12", "21":
            ask(c, "move", "slots", f"group={source}", "--to", target)
            wait_until(lambda: over(c), 60, "the slots have moved")
        holder = c.wait_leader(1)
        ask(c, "group", "replicas", "1", "3")
        wait_until(lambda: all(
            c.replicas_seen().get((1, n), {}).get("role") in VOTERS
            for n in c.nodes), 60, "three voters")
        c.wait_healthy()
        c.nodes[holder].kill()
        c.wait_leader(1, other_than=holder)
        holds(redis_at(c, holder % 3 + 1), "a", jobs)
        c.nodes[holder].start().wait_ready()
        c.wait_healthy()
        has_all(c)
        ask(c, "backup", f"{c.folder}/backup")
        ask(c, "dump", f"{c.folder}/dump")
        with Cluster(1, 1, init=WAITING) as other:
            ask(other, "restore", f"{c.folder}/backup")
            has_all(other)
            all_done(redis_at(other), [["FLUSHALL"]])
            load(other, f"{c.folder}/dump")
            has_all(other)
            ask(other, "keyspace", "create", "db3", "--bytes-max", "8K")
            r = redis_at(other)
            got = [r.ask(*words) for words in (
                ["SELECT", 3], ["ZADD", "z", 0, job(1), 1, "stays"],
                ["ZADD", "z", 0, job(2)], ["ZREMRANGEBYRANK", "z", 0, 0],
                ["ZADD", "z", 0, job(2)])]
            expect(isinstance(got[2], Error) and got[3:] == [1, 1], got)
