"""test_history_space.py - stored changes neither fill a disk nor stop writes,
and their state is visible."""
import os
import time
from contextlib import closing

from capacity.test_disk_full import taken
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import Agent, ask
from http_api.test_console import browse, console_cluster
from monitoring.test_alarms import wait_off, wait_on
from resp import Resp
from scrape import metric

LIVE_MIB = 2


def try_overwrite(r):
    """Returns False if a slow disk made the node refuse a write as busy."""
    replies = set(map(str, r.pipeline([("SET", f"k{k}", os.urandom(4096))
                                       for k in range(256 * LIVE_MIB)])))
    expect(replies <= {"OK", "LOADING not executed: busy, try again later",
                       "LOADING not executed: an earlier write of this "
                       "pipeline failed"}, str(replies))
    return replies == {"OK"}


def overwrite(c, mib):
    """Rewrites LIVE_MIB with incompressible values, at most ten times a second.
    Returns the largest size of a node's stores, in MiB."""
    peak = 0
    with closing(Resp(c.nodes[1].redis_port)) as r:
        for i in range(mib // LIVE_MIB):
            wait_until(lambda: try_overwrite(r), 30,
                       f"the writes after {i * LIVE_MIB} MiB")
            peak = max(peak, stores_mib(c))
            time.sleep(0.1)
    return peak


def stores_mib(c):
    return max(taken(os.path.join(n.data, "groups")) for n in c.nodes.values())


def wait_stores_below(c, mib):
    wait_until(lambda: stores_mib(c) < mib, 120, f"stores below {mib} MiB")


def set_stream(c, retention):
    ask(c, "keyspace", "alter", "default", "--stream", retention)


@test
def status_shows_the_archive_and_why_a_group_stays():
    """Breaks if a removal hangs without a reason, or tears the archive."""
    with Cluster(1, 2) as c:
        expect(c.status()["archive"] is None, "the archive is off")
        set_stream(c, "1h")
        ask(c, "archive", "start", "--every", "100ms")
        expect("nothing is restorable yet" in ask(c, "status"), "no window")
        with Agent(c) as agent:
            agent.wait(lambda: "restorable from" in ask(c, "status"), "window")
            agent.stop()
            for i in range(8):
                c.set(f"k{i}", b"unarchived")
            for text in (ask(c, "group", "remove", "2", "--wait"),
                         ask(c, "status")):
                expect("`coatcheck group remove 2 --linger 0`" in text and
                       "`coatcheck archive stop --force`" in text, text)
            ask(c, "group", "remove", "2", "--linger", "0")
            agent.start()
            agent.wait(lambda: len(c.status()["groups"]) == 2, "the removal")
            agent.check_restore()
            expect(len(agent.timelines()) == 1, agent.said())


@test(full=True)
def a_dead_agent_and_an_unread_stream_stay_within_the_limit():
    """Breaks if the stores grow with the writes, if the loss goes unreported,
    or if the archive does not recover."""
    with Cluster(1, 1, options=("--history-mib", "32")) as c:
        node = c.nodes[1]
        set_stream(c, "1h")
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait(lambda: "restorable from" in ask(c, "status"), "window")
            agent.kill()
            peak = overwrite(c, 500)  # stored twice
            expect(peak < 500, f"the stores grew to {peak} MiB")
            wait_stores_below(c, 50)
            wait_on(c, node, "archive_gap", "group 1")
            wait_on(c, node, "stream_shortened", "keyspace default")
            wait_on(c, node, "archive_behind", "no agent")
            agent.start()
            wait_off(node, "archive_gap", "archive_behind")
            agent.check_restore()


@test(full=True)
def stored_changes_give_way_before_the_disk_is_full():
    """The limit is useless here, so only the disk's state can cause trims."""
    options = ("--history-mib", "100000", "--disk-quota-mib", "1200")
    with Cluster(1, 1, options=options) as c:
        set_stream(c, "1h")
        ask(c, "archive", "start", "--every", "100ms")
        overwrite(c, 800)  # stored twice; log and reserve take 700 MiB
        wait_on(c, c.nodes[1], "stream_shortened", "keyspace default")


@test(full=True)
def event_loops_share_the_limit():
    """Breaks if each loop takes the whole limit, or only the first trims."""
    with Cluster(1, 4, options=("--history-mib", "16", "--threads", "2")) as c:
        set_stream(c, "1h")
        overwrite(c, 60)
        wait_until(lambda: 8 << 20 < metric(
            c.nodes[1], "coatcheck_history_bytes", kind="streams") <= 16 << 20,
            30, "the trims")
        wait_stores_below(c, 32)


@test(full=True)
def idle_replicas_free_the_space_of_expired_changes():
    """Breaks if space returns only with more writes, or only on the leader, or
    if a restart forgets what was trimmed."""
    with Cluster(3, 1) as c:
        set_stream(c, "1h")
        ask(c, "archive", "start", "--every", "100ms")
        overwrite(c, 50)
        wait_until(lambda: stores_mib(c) > 40, 30, "the changes are in files")
        ask(c, "archive", "stop")
        set_stream(c, "1s")
        node = c.nodes[3]
        wait_until(lambda: not metric(node, "coatcheck_history_bytes",
                                      kind="streams"), 30, "the trim")
        node.stop()
        node.start()
        wait_stores_below(c, 4 * LIVE_MIB)


@test(full=True)
def console_shows_the_restorable_window():
    with console_cluster(nodes=1, groups=2) as c:
        ask(c, "archive", "start")
        with Agent(c):
            browse("archive.mjs", c)
