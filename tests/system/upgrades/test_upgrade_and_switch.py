"""test_upgrade_and_switch.py - applications stay connected while a primary and
its standby go from release 7 to this one, and then exchange their roles:
docs/how-to/upgrade.md and region-loss.md."""
import collections
import contextlib
import json
import pathlib
import random
import time
import types

from applications import SETUPS, Writer, example, running
from cluster import expect, program, wait_until
from harness import test
from history.agents import ask
from history.test_moments import check_all_steps, wait_steps
from history.writers import writing
from library import Library
from membership.test_collections_life import redis_at
from paths import SYSTEM_TESTS
from redis_api.test_redis import node_modules
from resp import Resp
from standby.regions import expect_equal, wait_caught_up
from standby.test_applications import PLAIN, switch
from upgrades.test_mixed_releases import (SEVENTH, build_release, change,
                                          release_path)
from upgrades.test_older_readers import fill
from upgrades.test_standby_upgrade import (check_moment, regions_of,
                                           replace_agent, restores)


def open_all_ports(node):
    """The harness gives these ports to no daemon of an earlier release."""
    node.has_cluster_port = False
    node.extra += [
        "--redis-cluster-listen", f"{node.host}:{node.cluster_port}",
        "--redis-sentinel-listen", f"{node.host}:{node.sentinel_port}"]


def sentinel_clients(east, west):
    """They list sentinels of both clusters."""
    both = types.SimpleNamespace(has_user=False, nodes={
        1: west.nodes[1], 2: east.nodes[1], 3: east.nodes[2]})
    return [Writer(east, name, driver, example(both, name)) for name, driver in
            (("redis-py", "failover.py"), ("ioredis", "failover.js"))]


def cluster_clients(c, region):
    python = "".join(example(c, heading, SETUPS)
                     for heading in ("Python", "redis-py cluster"))
    return [Writer(c, f"redis-py-cluster-{region}", "failover.py", python),
            Writer(c, f"ioredis-cluster-{region}", "failover.js",
                   example(c, "Cluster clients"))]


def raise_level(c):
    ask(c, "upgrade", "--dry-run")
    done = json.loads(ask(c, "-o", "json", "upgrade"))
    expect(done["changed"] and done["level"] > 10, f"upgrade: {done}")


def upgrade(east, west, go_on):
    """Follows the guides, and calls go_on(when) after each step."""
    for c in west, east:
        for number in c.nodes:
            ask(c, "node", "drain", str(number), "--wait")
            change(c, number, "coatcheckd")
            ask(c, "status", "--wait=1m")
            go_on(f"after the restart of node {number}")
        replace_agent(c)
        go_on("with a new agent")
    moved = Resp(east.nodes[1].sentinel_port).ask("SENTINEL", "REBALANCE")
    expect(isinstance(moved, int), f"SENTINEL REBALANCE: {moved}")
    for c in west, east:
        raise_level(c)
        go_on("at the new level")


def repeated(client):
    numbers = redis_at(client.c).ask("LRANGE", client.name, 0, -1)
    return [n for n, count in collections.Counter(numbers).items() if count > 1]


@test(full=True, plain=PLAIN)
def redis_clients_outlast_an_upgrade_from_release_7_and_a_switch():
    """Breaks if a cluster or Sentinel client stops writing, if a write is lost
    or a transaction repeated, or if the archive does not continue."""
    def go_on(when):
        wait_steps(writers, 3)
        for client in clients:
            client.wait_for_progress(when)

    node_modules()
    build_release(7)
    with regions_of(SEVENTH, release_path(7, "cli"), 3,
                    open_all_ports) as (east, west):
        following = sentinel_clients(east, west)
        staying = cluster_clients(east, "east")
        restarted = cluster_clients(west, "west")
        with writing(east, random.getrandbits(32), pause=0.2) as writers, \
                contextlib.ExitStack() as processes:
            clients = following + staying
            for client in clients:
                client.start(processes)
            go_on("at first")
            east.agent.wait_restorable()
            bases = east.agent.files("*/*.ok")
            upgrade(east, west, go_on)
            wait_caught_up(east, west)
            moment = int(time.time() * 1000)
            wait_caught_up(east, west)
            expect(len(east.agent.timelines()) == 1 and
                   east.agent.files("*/*.ok") == bases, east.agent.said())

            for w in writers:
                w.ports += [node.redis_port for node in west.nodes.values()]
            switch(east, west)
            # Cluster clients need a restart. The old ones keep trying, so that
            # a write that the east still acknowledges shows as lost.
            for client in restarted:
                client.start(processes)
            clients = following + restarted
            go_on("after the switch")
        expect(not any(w.missing for w in writers), "a read lacked a step")
        expect_equal(west, east)
        west.agent.check_restore()
        clients += staying
        for client in clients:
            client.c = west
            client.check()
        # Only redis-py's Sentinel client never resends a command.
        expect(not repeated(following[0]), "a write was applied twice")
        lists = [client.name for client in clients]
        redis_at(west).ask("DEL", "caught-up", *lists)
        check_all_steps(west, writers)
        check_moment(east.agent, writers, moment, lists)


def compile_pipeline(library, folder):
    """An installed header is not below client/."""
    source = pathlib.Path(folder, "pipeline.c")
    source.write_text(pathlib.Path(SYSTEM_TESTS, "programs/pipeline.c")
                      .read_text().replace("client/coatcheck.h", "coatcheck.h"))
    library.compile(source, source.with_suffix(""))
    return source.with_suffix("")


@test(full=True, plain=PLAIN)
def the_library_and_agents_of_release_7_outlast_an_upgrade_and_a_switch():
    """Breaks if that library loses, repeats or reorders an increment, or if
    those agents cannot archive, follow or change direction at the new level."""
    def counter(c):
        with contextlib.closing(redis_at(c)) as r:
            return int(r.ask("GET", "n") or 0)

    def go_on(c):
        def advanced():
            expect(client.poll() is None, log.read_text())
            return counter(c) > goal
        goal = counter(c) + 50
        wait_until(advanced, 30, "the program writes")

    build_release(7)
    library = Library(release_path(7, "library"))
    old_cli = release_path(7, "cli")
    with regions_of(SEVENTH, old_cli, 1) as (east, west):
        log = pathlib.Path(east.folder, "pipeline.log")
        with running([compile_pipeline(library, east.folder),
                      f"{east.endpoints},{west.endpoints}", "n"], log,
                     env=library.environment) as client:
            go_on(east)
            for c in west, east:
                change(c, 1, "coatcheckd")
                go_on(east)
            for c in west, east:
                raise_level(c)
                go_on(east)
            wait_caught_up(east, west)
            switch(east, west)
            go_on(west)
            client.terminate()
            expect(client.wait(60) == 0, log.read_text())
        expect(log.read_text().startswith(f"{counter(west)} INCR"),
               f"the counter is {counter(west)}: {log.read_text()}")
        fill(west)
        expect_equal(west, east)
        for cli in old_cli, program("coatcheck"):
            restores(cli, west)
