"""test_long_members.py - members of sorted sets above 4 KiB."""
import re

from backups.test_backup import WAITING, ask
from backups.test_rdb import load, save
from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from membership.test_collections_life import all_done, redis_at
from membership.test_moves import over
from real_servers import REDIS_7, RealRedis
from redis_api.test_redis_types import ONE_GROUP, SPREAD, batch, compare
from redis_grammar import PATTERNS, Grammar, dump_payload
from resp import Error, Resp
from spread import Placement
from upgrades.test_mixed_releases import (THIRD, build_release, change,
                                          release_path)
from upgrades.test_releases import count_trees
from upgrades.test_standby_upgrade import ask_cli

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
            got = redis_at(other).pipeline([
                ["SELECT", 3], ["ZADD", "z", 0, job(1), 1, "stays"],
                ["ZADD", "z", 0, job(2)], ["ZREMRANGEBYRANK", "z", 0, 0],
                ["ZADD", "z", 0, job(2)]])
            expect(isinstance(got[2], Error) and got[3:] == [1, 1], got)


def start_at_level_6(c):
    build_release(3)
    c.nodes[1].daemon = THIRD
    c.start()


def restart_in_this_release(c):
    c.nodes[1].daemon = "coatcheckd"
    c.kill_all_and_start()
    c.wait_healthy()


@test(full=True)
def long_members_wait_for_level_7():
    """Breaks if a command that release 3 refused takes effect in a replay, or
    if a refusal below level 7 loses a job or does not name the remedy."""
    value = b"\1\x53\x88" + job(1) + bytes(8)
    rdb = b"REDIS0009\xfe\0\0\1s\1v\5\1z" + value + b"\xff" + bytes(8)
    adding = [["ZADD", "{a}1", 1, job(1)], ["ZUNIONSTORE", "{a}2", 1, "{a}set"],
              ["RESTORE", "{a}3", 0, dump_payload(b"\5" + value)]]
    with Cluster(1, 2, start=False) as c:
        start_at_level_6(c)
        adding.append(["ZUNIONSTORE", far_from_a(c, "union"), 1, "{a}set"])
        scripts = [["EVAL", RESERVE, 2, "{a}ready", to]
                   for to in ("{a}taken", far_from_a(c, "taken"))]
        redis_at(c).pipeline([["SADD", "{a}set", job(1)],
                          ["RPUSH", "{a}ready", job(1), job(2)], *adding])
        restart_in_this_release(c)
        r = redis_at(c)
        multi = [["MULTI"], ["LPOP", "{a}ready"], adding[0], ["EXEC"]]
        for got in [*r.pipeline(adding + scripts), r.pipeline(multi)[-1],
                    r.pipeline([["MULTI"], scripts[0], ["EXEC"]])[-1],
                    c.cli("run", *map(str, adding[1])).err]:
            expect("coatcheck upgrade" in got, repr(got)[:300])
        load(c, "-", stdin=rdb, code=4, says="coatcheck upgrade")
        ask(c, "upgrade")
        restart_in_this_release(c)
        r = redis_at(c)
        expect(r.pipeline([["DBSIZE"], ["LLEN", "{a}ready"]]) == [2, 2],
               "nothing was written")
        all_done(r, adding + scripts)
        # Today's backup would be refused for its level alone.
        ask_cli(release_path(6, "cli"), c, "backup", f"{c.folder}/backup")
        with Cluster(1, 1, start=False, init=WAITING) as old:
            start_at_level_6(old)
            restart_in_this_release(old)
            done = old.cli("restore", f"{c.folder}/backup")
            expect(done.code and "above 4 KiB" in done.err, done.err)
            ask(old, "upgrade")
            ask(old, "restore", f"{c.folder}/backup")
            holds(redis_at(old), "{a}1", [job(1)])


class MostlyShortNames(LongNames):
    def name(self):
        size = self.r.choice([1, 255, 256, 257, 4096] * 20 + [4097])
        return job(self.r.randrange(40), size).decode()


def have_equal_pages(c):
    """Returns whether all replicas have the same pages. They may differ
    briefly while deleted trees are being removed."""
    for node in c.nodes.values():
        expect(node.stop() == 0, "the node stops")
        with open(node.log) as log:
            expect("replica_differs" not in log.read(), "a replica diverged")
    trees = {count_trees(node) for node in c.nodes.values()}
    if len(trees) > 1:
        for node in c.nodes.values():
            node.start().wait_ready()
        c.wait_healthy()
    return len(trees) == 1 and min(trees).pages


@test(full=True)
def replicas_of_release_3_have_the_same_pages():
    """Breaks if short members are stored differently, or if a long one that a
    leader or coordinator of either release refused reaches a replica."""
    patterns = [p for p in PATTERNS if re.match("Z|SADD|COPY", p)]
    grammar = MostlyShortNames(1, patterns + 9 * ["ZADD zset level"])
    build_release(3)
    with Cluster(3, 2, start=False) as c:
        c.nodes[1].daemon = THIRD
        c.start()
        for daemon in THIRD, "coatcheckd":
            for n in c.nodes:
                r = redis_at(c, n)
                for _ in range(30):
                    r.pipeline(batch(grammar)[1])
                all_done(r, [["ZADD", f"kept{i % 9}", 0, job(i * n, 300)]
                             for i in range(300)])
            change(c, 2, daemon)
            change(c, 1, "coatcheckd" if daemon == THIRD else THIRD)
        wait_until(lambda: have_equal_pages(c), 30, "equal pages")
