"""test_interrupted.py - what an old release was doing when all its nodes were
killed finishes, or is undone, under this one."""
import contextlib

from cluster import expect, wait_until
from harness import test
from history.agents import ask
from membership.test_growth import map_of, slots_by_group
from membership.test_moves import over
from resp import Error
from standby.regions import role_of, start_agent
from upgrades.interrupted import ACCOUNTS, Interrupted, connect, expect_content
from upgrades.test_mixed_releases import compose_mode


@contextlib.contextmanager
def opened(sample, **how):
    with Interrupted(sample, **how) as c:
        c.start_all()
        c.expect_raised()
        with connect(c) as r:
            yield c, r


def agent_of(c):
    return start_agent(c, environment=c.clock)


@test(ci=True)
def a_slot_move_of_level_7_finishes():
    """Breaks if it loses or doubles a key, if this planner undoes the moves of
    release 4 or adds others, or if its scattered slots cannot be compacted."""
    with opened("move", groups=4) as (c, r):
        before = slots_by_group(c)
        expect(before[4] < 4096, f"the sample has finished: {before}")
        expect_content(r, "abcd")
        ask(c, "move-rate", "64M")
        wait_until(lambda: slots_by_group(c)[4] >= 4096 and over(c), 60,
                   "the new group has its share")
        gains = slots_by_group(c) - before
        expect(gains == {4: 4096 - before[4]}, gains)
        expect_content(r, "abcd")
        ask(c, "rebalance", "--compact", "--wait")
        expect(len(map_of(c)["slots"]) == 4, "one range per group")
        expect_content(r, "abcd")


@test(ci=True)
def transactions_of_level_8_commit_or_abort_whole():
    """Breaks if a decided transaction misses a group, or if an undecided one
    writes or keeps its locks."""
    with opened("transaction", groups=3, replicas=1) as (_, r):
        got = r.pipeline([("GET", key) for key in ACCOUNTS])
        expect(got == [b"101"] * len(ACCOUNTS), f"the accounts: {got}")
        got = r.pipeline([("MULTI",), *(("INCR", key) for key in ACCOUNTS),
                          ("EXEC",)])[-1]
        expect(got == [102] * len(ACCOUNTS), f"a new transaction: {got}")
        expect_content(r, "a", len(ACCOUNTS))


@test(ci=True)
def a_restore_of_level_8_is_resumed():
    """Breaks if half a restore is served, or cannot be finished."""
    with opened("restore", groups=3) as (c, r):
        done = c.cli("--timeout", "300", "get", "a:0")
        expect(done.code > 1, f"before the end: {done.code} {done.err}")
        ask(c, "restore", f"{c.folder}/backup")
        expect_content(r, "a")


def expect_primary(c):
    c.agent.wait(lambda: not c.cli("set", "new", "1").code, "it takes writes")
    with connect(c) as r:
        expect_content(r, "ab", other_keys=2)
    c.agent.wait_restorable()


@test(ci=True)
def a_promotion_of_level_8_finishes():
    """Breaks if it needs a command, or lacks writes of the old primary."""
    with opened("promotion", groups=3) as (c, _), agent_of(c) as c.agent:
        expect_primary(c)


@test(ci=True)
def a_standby_of_level_9_follows_and_is_promoted():
    """Breaks if a standby cannot raise its level, or loses its place in the
    archive or its role by that."""
    with opened("standby", groups=3) as (c, r):
        expect(role_of(c)["role"] == "standby", role_of(c))
        expect("READONLY" in r.ask("SET", "new", 1), "it takes writes")
        expect_content(r, "a", other_keys=1)
        with agent_of(c) as c.agent:
            c.agent.wait(lambda: r.ask("EXISTS", "b:list:7"), "it follows")
            ask(c, "standby", "promote", "--force", "--even-if-alive")
            expect_primary(c)


@test(full=True)
def refusals_of_level_6_are_replayed():
    """Breaks if a logged command that release 3 refused takes effect, or if
    the command is still refused."""
    with opened("refusals", nodes=1, groups=1) as (_, r):
        got = r.pipeline([("LLEN", "list"), ("EXISTS", "long", "union"),
                          ("GET", "score"), ("XPENDING", "jobs", "g")])
        expect(got == [80000, 0, b"19.989999999999998",
                       [100, b"1-0", b"100-0", [[b"ann", b"100"]]]], got)
        for words in (("LTRIM", "list", 70000, -1),
                      ("XAUTOCLAIM", "jobs", "g", "bob", 0, 0),
                      ("ZUNIONSTORE", "union", 1, "set")):
            expect(not isinstance(r.ask(*words), Error), words[0])


@test(full=True)
def the_compose_file_keeps_the_mode_of_old_data():
    """Breaks if its clients meet another kind of Redis after the upgrade."""
    for sample, mode in ("restore", "cluster"), ("standby", "standalone"):
        with Interrupted(sample, groups=3) as c:
            for node in c.nodes.values():
                node.environment = c.clock | {
                    "COATCHECKD_REDIS_MODE": compose_mode()}
            c.start_all()
            with connect(c) as r:
                said = r.ask("INFO", "server")
            expect(f"redis_mode:{mode}".encode() in said, f"{sample}: {said}")
