"""test_older_readers.py - the last release reads each backup, dump and archive
whole, or refuses it before it writes anything."""
import contextlib
import itertools
import json
import os
import random
from unittest import mock

import tools
from backups.test_backup import WAITING
from backups.test_documents import noise
from cluster import Cluster, expect
from harness import test
from history.agents import ask
from history.test_moments import check_contents, contents
from history.writers import WORKLOADS
from membership.test_collections_life import all_done, redis_at
from standby.regions import expect_equal, start_agent, wait_caught_up
from upgrades.test_mixed_releases import SEVENTH, build_release, release_path
from upgrades.test_standby_upgrade import ask_cli, replace_agent, run_cli

LONG = "x" * ((16 << 20) + 1)
DOCUMENT = ("JSON.SET", "z:document", "$", noise(90))
# Their keys sort last, so a `load` that stops there has written the others.
FORMS = [
    DOCUMENT, ("JSON.SET", "z:small", "$", "[1]"), ("BF.ADD", "z:filter", 1),
    ("BF.INSERT", "z:layers", "CAPACITY", 15, "EXPANSION", 1, "ITEMS",
     *range(600)),
    ("SETBIT", "z:bitmap", 2 ** 27 + 8, 1), ("SET", "z:string", LONG),
    ("RPUSH", "z:element", LONG)]
BACKUPS = "full", "incremental", "remote"
ARCHIVES = "log", "base"
DUMPS = "dump", "rdb"


@contextlib.contextmanager
def cluster_of(daemon, *init):
    build_release(7)
    with Cluster(1, 2, start=False, init=list(init)) as c:
        c.nodes[1].daemon = daemon
        c.start()
        ask(c, "value-limit", "32M")
        yield c


@contextlib.contextmanager
def not_upgraded():
    """Yields a cluster of this release at the level of the last one."""
    with cluster_of(SEVENTH) as c:
        c.nodes[1].daemon = "coatcheckd"
        c.kill_all_and_start()
        for group in range(3):
            c.wait_leader(group)
        yield c


def fill(c):
    """Runs each workload of the archive's tests. A form that one of them stores
    without a mark thus reaches the older reader."""
    for n, workload in enumerate(WORKLOADS):
        steps = workload(random.Random(n), f"w{n}:")
        all_done(redis_at(c),
                 list(itertools.chain(*itertools.islice(steps, 10))))


@contextlib.contextmanager
def copies(c, commands):
    """Runs the commands, and yields the path of each kind of copy. Their result
    is only in the increment of `incremental`, and in the log of `log`."""
    tools.need("rclone")
    at = {form: f"{c.folder}/{form}" for form in BACKUPS + ARCHIVES + DUMPS}
    at["remote"] = "far:backup"
    with open(f"{c.folder}/rclone.conf", "w") as config:
        config.write(f"[far]\ntype = alias\nremote = {c.folder}\n")
    c.set("a", b"the first key")
    ask(c, "backup", f"{c.folder}/before")
    ask(c, "archive", "start", "--every", "100ms")
    with start_agent(c, path=at["log"]) as agent:
        agent.wait_restorable()
        all_done(redis_at(c), commands)
        agent.wait_shipped()
        agent.stop()
    with start_agent(c, "--new-archive", path=at["base"]) as agent:
        agent.wait_restorable()
        agent.stop()
    with mock.patch.dict(os.environ, RCLONE_CONFIG=config.name):
        ask(c, "backup", at["full"], "--consistent")
        ask(c, "backup", at["incremental"], "--no-consistent", "--base",
            f"{c.folder}/before")
        ask(c, "backup", at["remote"])
        ask(c, "dump", "--all-keyspaces", at["dump"])
        ask(c, "dump", "--rdb", "redis-8.2", "--skip-unsupported", at["rdb"])
        yield at


def release_7_reads(at, forms, want):
    for form in forms:
        verb, init = ("load", ()) if form in DUMPS else ("restore", WAITING)
        with cluster_of(SEVENTH, *init) as c:
            ask_cli(release_path(7, "cli"), c, verb, at[form])
            check_contents(c, want)


def release_7_refuses_backups(at):
    cli = release_path(7, "cli")
    with cluster_of(SEVENTH, *WAITING) as c:
        for form in BACKUPS:
            done = run_cli(cli, c, "restore", at[form])
            expect(done.code and "use a newer coatcheck" in done.err,
                   f"{form}: {done.code} {done.err}")
        # A cluster that has begun one restore accepts no other.
        with cluster_of(SEVENTH) as empty:
            ask_cli(cli, empty, "backup", f"{c.folder}/empty")
        ask_cli(cli, c, "restore", f"{c.folder}/empty")


@test(ci=True)
def a_backup_is_restored_only_into_the_level_of_its_cluster():
    """Breaks if a backup from before `upgrade` cannot go back to release 7's
    nodes, or if one from after it can."""
    with not_upgraded() as c, cluster_of(SEVENTH, *WAITING) as old:
        all_done(redis_at(c), [DOCUMENT])
        ask(c, "backup", f"{c.folder}/before")
        level = json.loads(ask(c, "-o", "json", "upgrade"))["level"]
        ask(c, "backup", f"{c.folder}/after")
        done = old.cli("restore", f"{c.folder}/after")
        expect(done.code == 4 and f"needs feature level {level}" in done.err,
               done.err)
        ask(old, "restore", f"{c.folder}/before")
        check_contents(old, contents(c))


@test(full=True)
def release_7_reads_every_copy_until_the_upgrade():
    """Breaks if anything that this release writes at level 10 is closed to it;
    or if it later accepts a backup, or is refused an archive or a dump."""
    with not_upgraded() as c:
        fill(c)
        ask(c, "keyspace", "alter", "default", "--stream", "1h",
            "--stream-with", "documents,previous")
        with copies(c, FORMS) as at:
            # An RDB file has no settings of keyspaces.
            release_7_reads(at, (*BACKUPS, *ARCHIVES, "dump"), contents(c))
    with cluster_of("coatcheckd") as c, copies(c, FORMS) as at:
        release_7_refuses_backups(at)
        release_7_reads(at, ARCHIVES + DUMPS, contents(c))


@test(full=True)
def the_agents_of_release_7_work_beside_the_newest_level():
    """Breaks if its standby stops, or its agent as a spare."""
    cli = release_path(7, "cli")
    with cluster_of("coatcheckd") as east, \
            cluster_of(SEVENTH, "--standby") as west:
        ask(east, "archive", "start", "--every", "100ms")
        with start_agent(east) as east.agent, \
                start_agent(west, path=east.agent.path, cli=cli) as west.agent:
            wait_caught_up(east, west)
            fill(east)
            all_done(redis_at(east), FORMS)
            expect_equal(east, west)
            replace_agent(east, cli)
            with east.agent:
                all_done(redis_at(east), [("JSON.SET", DOCUMENT[1], "$.n", 1)])
                expect_equal(east, west)
                expect(len(east.agent.timelines()) == 1, east.agent.said())
