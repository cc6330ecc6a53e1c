"""test_standby_upgrade.py - a primary, its archive and its standby go from
release 7 to this one."""
import contextlib
import itertools
import json
import os
import random
import subprocess
import time

from backups.test_backup import WAITING
from cluster import Cluster, Result, expect
from harness import test
from history.agents import ask
from history.test_moments import (advance, check_all_steps, check_contents,
                                  check_times, contents, wait_steps)
from history.writers import WORKLOADS, text, writing
from membership.test_collections_life import redis_at
from standby.regions import expect_equal, start_agent, wait_caught_up
from upgrades.test_mixed_releases import (SEVENTH, build_release, change,
                                          release_path)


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


def documents(rng, tag):
    """Edits a large JSON document, and fills a Bloom filter of many pages."""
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
def a_primary_and_its_standby_are_upgraded_from_release_7_and_switched():
    """Breaks if either cluster cannot go back before `upgrade`, if the guide's
    procedure or the switch after it loses or repeats a step, or if the archive
    does not continue."""
    build_release(7)
    old_cli = release_path(7, "cli")
    with regions_of(SEVENTH, old_cli, 3) as (east, west):
        with writing(east, random.getrandbits(32), pause=0.1,
                     workloads=(*WORKLOADS, documents)) as writers:
            def go_on():
                wait_steps(writers, 10)
                wait_caught_up(east, west)

            go_on()
            bases = east.agent.files("*/*.ok")
            new = "coatcheckd", None
            for (daemon, cli), c in itertools.product(
                    (new, (SEVENTH, old_cli), new), (west, east)):
                install(c, daemon)
                go_on()
                replace_agent(c, cli)
                go_on()
            for c in west, east:
                done = json.loads(ask(c, "-o", "json", "upgrade"))
                expect(done["changed"] and done["level"] > 10, done)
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


def restores(cli, c):
    """Checks that `cli` restores the idle cluster `c` from its archive."""
    c.agent.wait_restorable()
    with Cluster(1, 2, init=WAITING) as new:
        ask_cli(cli, new, "restore", c.agent.path, "--at", "latest")
        check_contents(new, contents(c))
