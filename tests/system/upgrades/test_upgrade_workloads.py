"""test_upgrade_workloads.py - rolling upgrades from the last release, while
clients run transactions on all data types."""
import random
from urllib.parse import quote

from cluster import Cluster, expect
from harness import test
from history.agents import Agent, ask
from history.test_moments import (check_all_steps, check_contents, contents,
                                  wait_steps)
from history.test_streams import cursor_now, set_stream
from history.writers import writing
from http_api.event_stream import EventStream
from http_client import API
from upgrades.test_mixed_releases import SEVENTH, build_release, change


def roll(c, daemon, writers):
    for number in c.nodes:
        ask(c, "node", "drain", str(number), "--wait")
        change(c, number, daemon)
        wait_steps(writers, 20)


def check_replicas(c):
    """Reads all data from each node in turn, by draining the others."""
    want = contents(c)
    for number in c.nodes:
        ask(c, "node", "undrain", str(number))
        for other in c.nodes.keys() - {number}:
            ask(c, "node", "drain", str(other), "--wait")
        check_contents(c, want)


def check_stream(c, query, cursor):
    """The stream must have a counter's next 40 values, in order."""
    with EventStream(c.nodes[1], query, last_id=cursor) as events:
        counts = [int(events.next()[1]["value"]) for _ in range(40)]
    expect(counts == list(range(counts[0], counts[0] + 40)), counts)


def start_history(c, query):
    """Starts a change stream and an archive. Returns the stream's cursor."""
    set_stream(c, "1h")
    ask(c, "archive", "start")
    cursor = cursor_now(c, query)
    with Agent(c) as agent:
        agent.wait_restorable()
    return cursor


@test(full=True)
def transactions_and_streams_survive_an_upgrade_from_the_seventh_release():
    """Breaks if replicas of two releases differ, if a step is lost or repeated,
    or if a change stream or an archive does not continue."""
    build_release(7)
    with Cluster(groups=3, start=False, options=API) as c:
        for node in c.nodes.values():
            node.daemon = SEVENTH
        c.start()
        with writing(c, random.getrandbits(32)) as writers:
            wait_steps(writers, 50)
            query = "prefix=" + quote(writers[0].counter)
            cursor = start_history(c, query)
            for daemon in "coatcheckd", SEVENTH, "coatcheckd":
                roll(c, daemon, writers)
            ask(c, "upgrade")
            roll(c, "coatcheckd", writers)
        check_stream(c, query, cursor)
        check_all_steps(c, writers, stream="1h")
        with Agent(c) as agent:
            agent.check_restore()
        check_replicas(c)
