"""test_standby_upgrade.py - a primary, its archive and its standby go from
release 4 to this one."""
import contextlib
import subprocess

from backups.test_documents import BLOOM_FILE, holds, values, write_values
from cluster import Cluster, Hammer, expect
from harness import test
from history.agents import ask
from history.test_undo import use_scratch
from membership.test_collections_life import redis_at
from standby.regions import (expect_equal, primary, role_of, start_agent,
                             wait_caught_up)
from upgrades.test_mixed_releases import (FOURTH, MANY, UNUSED, build_release,
                                          change, release_path)


@test(full=True)
def a_primary_and_its_standby_are_upgraded_as_the_guide_says():
    """Breaks if the releases cannot mix, if either cluster cannot go back
    before `upgrade`, or if the archive does not continue."""
    def run_agent(c, cli):
        c.agent = stack.enter_context(start_agent(c, path=path, cli=cli))

    def install(c, daemon, cli):
        c.agent.stop()
        run_agent(c, cli)
        for number in c.nodes:
            change(c, number, daemon)
        wait_caught_up(east, west)

    build_release(4)
    old_cli = release_path(4, "cli")
    with Cluster(3, 2, start=False) as east, \
            Cluster(3, 3, start=False, init=["--standby"]) as west, \
            contextlib.ExitStack() as stack:
        path = east.folder + "/archive"
        for c in east, west:
            for node in c.nodes.values():
                node.daemon = FOURTH
            c.start()
            run_agent(c, old_cli)
        ask(east, "archive", "start")
        wait_caught_up(east, west)
        hammer = Hammer(east, keys=MANY, concurrency=1)
        for release in (("coatcheckd", None), (FOURTH, old_cli),
                        ("coatcheckd", None)):
            for c in west, east:
                install(c, *release)
        expect(east.cli("archive", "start", "--startup-wait", "on").code == 4,
               "level 7 accepts a startup wait")
        for c in west, east:
            ask(c, "upgrade")
        east.agent.wait(lambda: role_of(east)["has_standby"], "it is announced")
        hammer.interrupt()
        hammer.verify()
        expect(len(east.agent.timelines()) == 1, east.agent.said())
        subprocess.run([*west.prefix, old_cli, "-e", west.endpoints, "standby",
                        "switch", "--from", east.endpoints], check=True,
                       stdout=subprocess.DEVNULL, timeout=120)
        expect_equal(west, east)
        west.agent.check_restore()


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
        subprocess.run([*old.prefix, release_path(4, "cli"), "-e",
                        old.endpoints, *restore], check=True,
                       stdout=subprocess.DEVNULL, timeout=120)
        dump = ask(old, "dump", "--all-keyspaces", "-")
        expect('"evict":"oldest"' in dump and "kept" in dump, dump)


@contextlib.contextmanager
def at_level_7(*init):
    """Yields a cluster of this release that has not been upgraded."""
    build_release(4)
    with Cluster(1, 2, start=False, init=list(init)) as c:
        c.nodes[1].daemon = FOURTH
        c.start()
        c.nodes[1].daemon = "coatcheckd"
        c.kill_all_and_start()
        for group in range(3):
            c.wait_leader(group)
        yield c


def needs_level_8(c, *command):
    done = c.cli(*command)
    expect(done.code == 4 and "need feature level 8" in done.err,
           f"{command}: {done.code} {done.err}")


@test(full=True)
def documents_are_not_copied_into_level_7():
    """Breaks if a restore or a load stores a value that release 4 cannot read,
    or changes anything before it is refused."""
    with primary() as c, at_level_7("--for-restore") as old:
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
            restore = [*other.prefix, release_path(4, "cli"), "-e",
                       other.endpoints, "restore", c.agent.path]
            done = subprocess.run(restore, capture_output=True, timeout=120)
            expect(b"need feature level 8" in done.stderr, done.stderr)
            ask(other, "upgrade")
            done = subprocess.run(restore, capture_output=True, timeout=120)
            expect(not done.returncode, done.stderr)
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
            west.agent.wait_said("does not accept the changes")
            continues(west)
    with Cluster(1, 1) as east, at_level_7("--standby") as west:
        write_values(redis_at(east), "in the base")
        ask(east, "archive", "start", "--every", "100ms")
        with start_agent(east) as east.agent, \
                start_agent(west, path=east.agent.path) as west.agent:
            waits(west)
            continues(west)
