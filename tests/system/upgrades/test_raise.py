"""test_raise.py - a cluster below feature level 10 raises its own level before
it serves, and no user gains a right by that."""
import os
import re

from backups.test_backup import WAITING
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from paths import SYSTEM_TESTS
from scrape import fetch
from standby.regions import standby_of, start_agent, wait_caught_up
from upgrades.interrupted import (CHANNELS, RIGHTS, Interrupted, connect,
                                  expect_content, rights_of)
from upgrades.test_mixed_releases import (SEVENTH, build_release, change,
                                          release_path)
from upgrades.test_releases import ADMIN, unpack

LOGIN = "admin", "sample-password"
# The first writes and entries after a start are the election, the new rules and
# the level.
CRASHES = ["MAP_BEFORE=crash", "MAP_AFTER=crash",
           *(f"{point}=crash@{count}" for count in (1, 2, 3, 4) for point in
             ("WAL_WRITE_HALF", "WAL_SYNC_AFTER", "FILE_RENAMED"))]


def with_users():
    return Interrupted("rules", ADMIN, groups=1)


def expect_no_new_right(c, number):
    for user, (_, had) in RIGHTS.items():
        gained = rights_of(c, number, user, CHANNELS) - had
        expect(not gained, f"{user} gains {gained} at node {number}")


def expect_whole(c, numbers=(1, 2, 3), tags="ab"):
    """The nodes serve the keys and rights of the sample `rules`."""
    for number in numbers:
        def same_rights():
            expect_no_new_right(c, number)
            return all(rights_of(c, number, user) == had
                       for user, (_, had) in RIGHTS.items())
        wait_until(same_rights, 15, f"all rights at node {number}")
    with connect(c, numbers[0], *LOGIN) as r:
        expect_content(r, tags)


def wait_for(c, node, reason):
    """The node says that it waits, and serves nothing meanwhile."""
    wait_until(lambda: any("level_raise_waits" in line and reason in line
                           for line in node.said().splitlines()), 30,
               f"the log says that it waits for {reason}")

    def says_why():
        code, text = fetch(node, "/readyz", c.socket())
        expect(code == 503, f"/readyz: {code} {text}")
        return "the cluster has feature level 8" in text and reason in text
    wait_until(says_why, 30, "/readyz says so too")
    done = c.cli("--timeout", "500", "get", "--stale", "a:0",
                 endpoint=node.number)
    expect(done.code == 3, f"a stale read: {done.code} {done.text}{done.err}")


@test(ci=True)
def no_user_gains_a_right():
    """Breaks if patterns of level 8 grant their channels at any time, if a
    minority serves, or if a node that was drained for the stop stays so."""
    with with_users() as c:
        wait_for(c, c.nodes[1].start().wait_ready(), "a majority")
        expect_no_new_right(c, 1)
        for number in 2, 3:
            c.nodes[number].start().wait_ready()
            expect_no_new_right(c, number)
        c.wait_healthy()
        c.expect_raised()
        expect_whole(c)
        expect("level_raised from=8 to=10" in c.nodes[1].said(), "not logged")
        wait_until(lambda: "drain" not in ask(c, "node", "list"), 30,
                   "node 3 is no longer drained")
        ask(c, "upgrade")
        c.kill_all_and_start()
        c.wait_healthy()
        expect_whole(c)


@test(ci=True)
def a_node_that_missed_the_raise_gives_no_new_right():
    """Breaks if it applies its old rules at the new level."""
    with with_users() as c:
        for number in 1, 2:
            c.nodes[number].start().wait_ready()
        expect_whole(c, (1, 2))
        c.nodes[3].start().wait_ready()
        expect_whole(c, (3,))


@test(ci=True)
def the_last_node_of_an_old_cluster_is_recovered():
    """Breaks if `recover` waits for the raise, which waits for a majority."""
    with with_users() as c:
        wait_for(c, c.nodes[1].start().wait_ready(), "coatcheck recover")
        ask(c, "recover", "--lost", "2,3", "--force", endpoint=1)
        expect_whole(c, (1,))
        c.set("new", b"1", endpoint=1)


def crash_during_the_raise(crash):
    with with_users() as c:
        nodes = c.nodes.values()
        for node in nodes:
            node.environment = c.clock | {"COAT_FAILPOINT": crash}
            node.start()
            node.environment = c.clock
        wait_until(lambda: any(not node.running() for node in nodes) or
                   all("level_raised" in node.said() for node in nodes), 30,
                   f"{crash}: a crash, or the raise")
        c.kill_all_and_start()
        c.wait_healthy()
        c.expect_raised()
        expect_whole(c)


@test(full=True)
def kills_during_the_raise_lose_nothing():
    """Breaks if a start between two steps of the raise is stuck, or has the new
    level with the old rules."""
    for crash in CRASHES:
        crash_during_the_raise(crash)


@test(ci=True)
def a_restore_names_the_users_whose_patterns_may_gain():
    """A backup of level 8 looks like one of level 9. Breaks if its restore is
    silent about that, or its advice does not bring back the old rights."""
    folder = os.path.join(SYSTEM_TESTS, "releases", "interrupted")
    for name, tags in ("base", "a"), ("increment", "ab"):
        with Cluster(1, 1, start=False, init=WAITING) as c:
            unpack(c, folder, "rules.tar.xz")
            c.start()
            done = c.cli("restore", os.path.join(c.folder, name))
            expect(done.code == 0, done.err)
            with connect(c, 1, *LOGIN) as r:
                for advice in re.findall(r"run (ACL SETUSER .*)", done.err):
                    expect(r.ask(*advice.split()) == "OK", advice)
            expect_whole(c, (1,), tags)


@test(ci=True)
def a_standby_marks_the_users_of_an_older_primary_again():
    """Breaks if the primary's next catalog undoes what the raise did to the
    standby's users, or if a primary of this release cannot remove the mark.
    Release 7 stands in for level 8, whose log files look the same."""
    def set_user(*rules):
        with connect(east, 1, *LOGIN) as r:
            expect(r.ask("ACL", "SETUSER", "app", *rules) == "OK", rules)

    def subscribes(reads):
        """First waits for the change that gave or took the right to read."""
        wait_until(lambda: ("get" in rights_of(west, 1, "app")) == reads, 30,
                   "the standby has the user's new rules")
        return "subscribe news" in rights_of(west, 1, "app")

    build_release(7)
    login = {"COATCHECK_USER": LOGIN[0], "COATCHECK_PASSWORD": LOGIN[1]}
    with Cluster(1, 1, start=False) as east:
        east.nodes[1].daemon = SEVENTH
        east.start()
        ask(east, "user", "add", LOGIN[0], "--role", "admin",
            "--new-password-file", "-", stdin=LOGIN[1].encode())
        east.prefix = ["env", *map("=".join, login.items())]
        set_user("on", ">sesame", "+@all", "&news:*",
                 "&[]patterns-only-restrict")
        ask(east, "archive", "start", "--every", "100ms")
        with start_agent(east, cli=release_path(7, "cli")) as east.agent, \
                standby_of(east, (1, 1), environment=login) as west:
            west.prefix = east.prefix
            wait_caught_up(east, west)
            set_user("resetchannels", "&news:*", "~a:*")
            expect(not subscribes(reads=True), "the user gains a channel")

            east.agent.stop()
            change(east, 1, "coatcheckd")
            with start_agent(east):
                set_user("resetkeys", "~b:*")
                expect(subscribes(reads=False), "the mark stays")


def start_beside_release_7(c):
    """Only node 1 runs this release. Release 7 does not work with libfaketime,
    so all have today's date."""
    for number, node in c.nodes.items():
        node.environment = {}
        node.daemon = "coatcheckd" if number == 1 else SEVENTH
    for number in 3, 2, 1:
        c.nodes[number].start().wait_ready()


@test(ci=True)
def one_new_node_raises_a_cluster_of_release_7():
    """Breaks if a rolling upgrade stalls because `upgrade` was forgotten under
    release 7, or if the node cannot go back to that."""
    build_release(7)
    with Interrupted("move", groups=4) as c:
        start_beside_release_7(c)
        c.wait_healthy()
        for daemon in "coatcheckd", SEVENTH:
            change(c, 1, daemon)
            ask(c, "scan", "--snapshot", "none", endpoint=2)  # needs level 10
            with connect(c) as r:
                expect_content(r, "abcd")


@test(full=True)
def release_7_is_not_raised_if_its_users_would_gain():
    """Breaks if nodes of release 7 get level 10 with the patterns of level 8,
    or if restarting them is not enough."""
    build_release(7)
    with with_users() as c:
        start_beside_release_7(c)
        wait_until(lambda: "all nodes to run this" in c.nodes[1].said(), 30,
                   "node 1 waits for the others")
        expect_no_new_right(c, 1)
        expect_whole(c, (2, 3))
        for number in 2, 3:
            node = c.nodes[number]
            node.kill()
            node.daemon = "coatcheckd"
            node.start().wait_ready()
        c.wait_healthy()
        expect_whole(c)
