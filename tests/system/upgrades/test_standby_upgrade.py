"""test_standby_upgrade.py - a primary, its archive and its standby go from
release 4 or 5 to this one."""
import contextlib
import itertools
import json
import os
import random
import subprocess
import time

from backups.test_backup import WAITING
from backups.test_documents import BLOOM_FILE, holds, values, write_values
from cluster import Cluster, Hammer, Result, expect, program
from harness import test
from history.agents import ask
from history.test_moments import (advance, check_all_steps, check_contents,
                                  check_times, contents, wait_steps)
from history.test_undo import use_scratch
from history.writers import WORKLOADS, text, writing
from membership.test_collections_life import all_done, redis_at
from standby.regions import (expect_equal, primary, role_of, start_agent,
                             wait_caught_up)
from upgrades.test_mixed_releases import (FIFTH, FOURTH, MANY, UNUSED,
                                          build_release, change, release_path)


def run_cli(cli, c, *arguments):
    """Runs the command line of an earlier release."""
    return Result(subprocess.run(
        [*c.prefix, cli, "--timeout", "60000", "-e", c.endpoints, *arguments],
        stdin=subprocess.DEVNULL, capture_output=True, timeout=300))


def ask_cli(cli, c, *arguments):
    done = run_cli(cli, c, *arguments)
    expect(done.code == 0, f"{arguments}: {done.code} {done.text}{done.err}")


def replace_agent(c, cli=None):
    """Restarts the agent with another command line, by default today's."""
    c.agent.stop()
    c.agent = start_agent(c, path=c.agent.path, cli=cli)


def install(c, daemon):
    """An earlier release takes seconds to end its drain, so only nodes that
    restart with this one are drained."""
    for number in c.nodes:
        if len(c.nodes) > 1 and daemon == "coatcheckd":
            ask(c, "node", "drain", str(number), "--wait")
        change(c, number, daemon)


@contextlib.contextmanager
def regions_of(daemon, cli, nodes, prepare=lambda node: None):
    """Yields a primary and a loaded standby, with the daemons and agents of an
    earlier release."""
    with Cluster(nodes, 2, start=False) as east, \
            Cluster(nodes, 3, start=False, init=["--standby"]) as west, \
            contextlib.ExitStack() as stack:
        for c in east, west:
            for node in c.nodes.values():
                node.daemon = daemon
                prepare(node)
            c.start()
            c.agent = start_agent(c, path=east.folder + "/archive", cli=cli)
            stack.callback(lambda c=c: c.agent.kill())
        ask(east, "archive", "start", "--every", "100ms")
        wait_caught_up(east, west)
        yield east, west


@test(full=True)
def a_primary_and_its_standby_are_upgraded_from_release_4():
    """Breaks if the releases cannot mix, if either cluster cannot go back
    before `upgrade`, or if the archive does not continue."""
    build_release(4)
    old_cli = release_path(4, "cli")
    with regions_of(FOURTH, old_cli, 3) as (east, west):
        hammer = Hammer(east, keys=MANY, concurrency=1)
        for (daemon, cli), c in itertools.product(
                (("coatcheckd", None), (FOURTH, old_cli), ("coatcheckd", None)),
                (west, east)):
            replace_agent(c, cli)
            install(c, daemon)
            wait_caught_up(east, west)
        expect(east.cli("archive", "start", "--startup-wait", "on").code == 4,
               "level 7 accepts a startup wait")
        for c in west, east:
            ask(c, "upgrade")
        east.agent.wait(lambda: role_of(east)["has_standby"], "it is announced")
        hammer.interrupt()
        hammer.verify()
        expect(len(east.agent.timelines()) == 1, east.agent.said())
        ask_cli(old_cli, west, "standby", "switch", "--from", east.endpoints)
        expect_equal(west, east)
        west.agent.check_restore()


def documents(rng, tag):
    """Edits a large JSON document, and fills a Bloom filter of many pages.
    Level 9 stores the one and archives the other in a new form."""
    document, bloom = tag + "document", tag + "bloom"
    yield [("JSON.SET", document, "$", json.dumps(
                {"count": 0, "rows": [text(rng, 100) for _ in range(300)]})),
           ("BF.RESERVE", bloom, 0.001, 50000)]
    while True:
        yield [("JSON.NUMINCRBY", document, "$.count", 1),
               ("JSON.SET", document, f"$.rows[{rng.randrange(300)}]",
                json.dumps(text(rng, rng.randrange(200)))),
               ("BF.ADD", bloom, text(rng, 8))]


def check_moment(agent, writers, moment, other_keys=()):
    """The first timeline must restore the writers' state at `moment`."""
    with Cluster(1, 2, init=WAITING) as c, Cluster(1, 1) as reference:
        done = json.loads(ask(
            c, "-o", "json", "restore", agent.path, "--at", str(moment),
            "--timeline", os.path.basename(agent.timelines()[0])))
        counts = {w: w.count_in(redis_at(c)) for w in writers}
        check_times(counts, int(done["time_ms"]) / 1000)
        expect(moment - int(done["time_ms"]) < 5000, f"too early: {done}")
        redis_at(c).ask("DEL", "caught-up", *other_keys)
        advance(reference, counts)
        check_contents(c, contents(reference))


@test(full=True)
def a_primary_and_its_standby_are_upgraded_from_release_5_and_switched():
    """Breaks if the guide's procedure or the switch after it loses or repeats a
    step, or if a base of release 5 and the log do not restore level 9."""
    build_release(5)
    with regions_of(FIFTH, release_path(5, "cli"), 3) as (east, west):
        with writing(east, random.getrandbits(32), pause=0.1,
                     workloads=(*WORKLOADS, documents)) as writers:
            def go_on():
                wait_steps(writers, 10)
                wait_caught_up(east, west)

            go_on()
            bases = east.agent.files("*/*.ok")
            for c in west, east:
                install(c, "coatcheckd")
                go_on()
                replace_agent(c)
                go_on()
            for c in west, east:
                done = json.loads(ask(c, "-o", "json", "upgrade"))
                expect(done["changed"] and done["level"] > 8, done)
                go_on()
            go_on()
            moment = int(time.time() * 1000)
            go_on()
            expect(len(east.agent.timelines()) == 1 and
                   east.agent.files("*/*.ok") == bases, east.agent.said())
            for w in writers:
                w.ports += [node.redis_port for node in west.nodes.values()]
            ask(west, "standby", "switch", "--from", east.endpoints)
            wait_steps(writers, 10)
        expect(not any(w.missing for w in writers), "a read lacked a step")
        expect_equal(west, east)
        west.agent.check_restore()
        ask(west, "del", "caught-up")
        check_all_steps(west, writers)
        check_moment(east.agent, writers, moment)


def flush_and_edit(c, steps):
    """Flushes many keys of database 1, and runs some steps in database 0."""
    r = redis_at(c)
    all_done(r, [*itertools.chain(*itertools.islice(steps, 20)), ("SELECT", 1),
                 *(("SET", n, n) for n in range(3000))])
    all_done(r, [("FLUSHDB",), ("SET", "after", random.random())])
    r.close()


def restores(cli, c):
    """Checks that `cli` restores the idle cluster `c` from its archive."""
    c.agent.wait_restorable()
    with Cluster(1, 2, init=WAITING) as new:
        ask_cli(cli, new, "restore", c.agent.path, "--at", "latest")
        check_contents(new, contents(c))


@test(full=True)
def the_agents_of_release_5_work_at_level_9_until_a_new_one_has_run():
    """Breaks if they stop or lose a change before then. After it, they must ask
    for their upgrade, and new agents must continue without a gap."""
    build_release(5)
    old_cli = release_path(5, "cli")
    steps = documents(random.Random(1), "")
    with regions_of(FIFTH, old_cli, 1) as (east, west):
        flush_and_edit(east, steps)
        for c in west, east:
            install(c, "coatcheckd")
            ask(c, "upgrade")
        for _ in range(2):
            wait_caught_up(east, west)
            flush_and_edit(east, steps)
        expect_equal(east, west)
        # The new primary's agent takes a base of what level 9 has stored.
        ask_cli(old_cli, west, "standby", "switch", "--from", east.endpoints)
        flush_and_edit(west, steps)
        expect_equal(west, east)
        for cli in old_cli, program("coatcheck"):
            restores(cli, west)

        replace_agent(west)
        for _ in range(2):
            wait_caught_up(west, east)
        flush_and_edit(west, steps)
        east.agent.wait_said("is from a newer release: upgrade the standby")
        west.agent.wait_shipped()
        with Cluster(1, 2, init=WAITING) as new:
            done = run_cli(old_cli, new, "restore", west.agent.path)
            expect(done.code and "newer release" in done.err, done.err)
        replace_agent(east)
        expect_equal(west, east)

        replace_agent(west, old_cli)
        flush_and_edit(west, steps)
        west.agent.wait_said("this agent is too old for feature level 9")
        replace_agent(west)
        expect_equal(west, east)
        expect(len(west.agent.timelines()) == 2, west.agent.said())
        restores(program("coatcheck"), west)


@test(full=True)
def release_4_restores_the_policy_unused_as_oldest():
    """Breaks if that policy makes an archive unreadable for release 4."""
    build_release(4)
    with Cluster(1, 1) as c, \
            Cluster(1, 1, start=False, init=["--for-restore"]) as old:
        ask(c, *UNUSED)
        ask(c, "-k", "lru", "set", "k", "kept")
        ask(c, "archive", "start")
        with start_agent(c) as agent:
            agent.wait_restorable()
        old.nodes[1].daemon = FOURTH
        old.start()
        restore = ("restore", agent.path, "--at", "latest")
        done = old.cli(*restore)
        expect(done.code == 4 and "feature level 8" in done.err, done.err)
        ask_cli(release_path(4, "cli"), old, *restore)
        dump = ask(old, "dump", "--all-keyspaces", "-")
        expect('"evict":"oldest"' in dump and "kept" in dump, dump)


@contextlib.contextmanager
def not_upgraded(release, daemon, *init):
    """Yields a cluster of this release at the level of an earlier one."""
    build_release(release)
    with Cluster(1, 2, start=False, init=list(init)) as c:
        c.nodes[1].daemon = daemon
        c.start()
        c.nodes[1].daemon = "coatcheckd"
        c.kill_all_and_start()
        for group in range(3):
            c.wait_leader(group)
        yield c


def at_level_7(*init):
    return not_upgraded(4, FOURTH, *init)


@contextlib.contextmanager
def primary_at_level_8(before=lambda c: None):
    """At level 9, its large documents would need that level."""
    with not_upgraded(5, FIFTH) as c:
        before(c)
        ask(c, "archive", "start", "--every", "100ms")
        with start_agent(c) as c.agent:
            yield c


def needs_level_8(c, *command):
    done = c.cli(*command)
    expect(done.code == 4 and "need feature level 8" in done.err,
           f"{command}: {done.code} {done.err}")


@test(full=True)
def documents_are_not_copied_into_level_7():
    """Breaks if a restore or a load stores a value that release 4 cannot read,
    or changes anything before it is refused."""
    with primary_at_level_8() as c, at_level_7("--for-restore") as old:
        plain, backup, dump = (f"{c.folder}/{name}" for name in "abc")
        c.set("k:expiring:empty", b"the first key")
        ask(c, "backup", plain)
        c.agent.wait_restorable()
        ask(c, "del", "k:expiring:empty")
        write_values(redis_at(c), "k")
        want = values(redis_at(c))
        ask(c, "backup", backup + "-base")
        ask(c, "backup", backup, "--base", backup + "-base")
        ask(c, "dump", dump)
        c.agent.wait_shipped()
        for source in backup, backup + "-base", c.agent.path:
            needs_level_8(old, "restore", source)
        ask(old, "restore", plain)
        use_scratch(old)
        before = ask(old, "dump", "--all-keyspaces", "-")
        only = "restore", backup, "--only", "default", "--into", "new"
        for command in only, ("load", dump), ("load", BLOOM_FILE):
            needs_level_8(old, *command)
        # These would reach their groups through the coordinator, by ASSIGN.
        got = redis_at(old).pipeline([
            ("JSON.MSET", "a", "$", 1, "b", "$", 2),
            ("RESTORE", "a", 0, want[b"k:lasting:paged"][1])])
        expect(all("upgrade" in reply for reply in got), got)
        expect(ask(old, "dump", "--all-keyspaces", "-") == before, "a change")
        ask(old, "upgrade")
        ask(old, *only)
        # Release 4's tool does not look at types, so the nodes must refuse.
        with at_level_7("--for-restore") as other:
            restore = release_path(4, "cli"), other, "restore", backup
            done = run_cli(*restore)
            expect("need feature level 8" in done.err, done.err)
            ask(other, "upgrade")
            ask_cli(*restore)
            holds(other, want, "the upgrade")


@test(full=True)
def a_standby_at_level_7_waits_before_the_first_document():
    """Breaks if it stores one, applies a part of its transaction, or does not
    continue after the upgrade."""
    def waits(c):
        c.agent.wait(lambda: "need feature level 8" in str(role_of(c)),
                     "the standby names the level")

    def continues(c):
        ask(c, "upgrade")
        expect_equal(east, c)

    with primary() as east, at_level_7("--standby") as west:
        with start_agent(west, path=east.agent.path) as west.agent:
            wait_caught_up(east, west)
            redis_at(east).pipeline([
                ("MULTI",), *(("SET", n, n) for n in range(20)),
                ("JSON.SET", "document", "$", 1), ("EXEC",)])
            waits(west)
            expect(redis_at(west).ask("DBSIZE") == 1, "a part was applied")
            west.agent.stop()
        with start_agent(west, path=east.agent.path, name="old",
                         cli=release_path(4, "cli")) as west.agent:
            west.agent.wait_said("is from a newer release")
        with start_agent(west, path=east.agent.path) as west.agent:
            continues(west)
    with primary_at_level_8(
            lambda c: write_values(redis_at(c), "in the base")) as east, \
            at_level_7("--standby") as west, \
            start_agent(west, path=east.agent.path) as west.agent:
        waits(west)
        continues(west)
