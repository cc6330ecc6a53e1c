"""test_standby_upgrade.py - a primary, its archive and its standby go from
release 4 to this one."""
import contextlib
import subprocess

from cluster import Cluster, Hammer, expect
from harness import test
from history.agents import ask
from standby.regions import expect_equal, role_of, start_agent, wait_caught_up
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
