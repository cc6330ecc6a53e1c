"""test_older_readers.py - earlier releases read each backup, dump and archive
whole, or refuse it before they write anything."""
import contextlib
import itertools
import json
import os
import random
from unittest import mock

import tools
from backups.test_backup import WAITING
from backups.test_documents import noise
from cluster import Cluster, expect, program
from harness import test
from history.agents import ask
from history.test_moments import check_contents, contents
from history.writers import WORKLOADS
from membership.test_collections_life import all_done, redis_at
from standby.regions import (expect_equal, role_of, start_agent,
                             wait_caught_up)
from upgrades.test_mixed_releases import build_release, release_path
from upgrades.test_standby_upgrade import (ask_cli, not_upgraded, replace_agent,
                                           run_cli)

LONG = "x" * ((16 << 20) + 1)
LEVEL_8 = [("JSON.SET", "z:small", "$", "[1]"), ("BF.ADD", "z:filter", 1)]
DOCUMENT = ("JSON.SET", "z:document", "$", noise(90))
# Their keys sort last, so a `load` that stops there has written the others.
LEVEL_9 = {
    "document": DOCUMENT,
    "layers": ("BF.INSERT", "z:layers", "CAPACITY", 15, "EXPANSION", 1, "ITEMS",
               *range(600)),
    "bitmap": ("SETBIT", "z:bitmap", 2 ** 27 + 8, 1),
    "string": ("SET", "z:string", LONG),
    "element": ("RPUSH", "z:element", LONG)}
BACKUPS = "full", "incremental", "remote"
ARCHIVES = "log", "base"
DUMPS = "dump", "rdb"


def daemon_of(release):
    build_release(release)
    return f"coatcheckd of release {release}"


def cli_of(release):
    return release_path(release, "cli") if release else program("coatcheck")


@contextlib.contextmanager
def cluster_of(release, *init):
    """Yields a cluster of that release, or for None, of this one. Release 4's
    command line is tried with nodes of release 5."""
    with Cluster(1, 2, start=False, init=list(init)) as c:
        if release:
            c.nodes[1].daemon = daemon_of(max(release, 5))
        c.start()
        if release in (None, 6, 7):
            ask(c, "value-limit", "32M")
        yield c


@contextlib.contextmanager
def at_level_of(release):
    with not_upgraded(release, daemon_of(release)) as c:
        ask(c, "value-limit", "32M")
        yield c


def at_level_9():
    return at_level_of(6)


def fill(c):
    """Runs each workload of the archive's tests. A form that one of them stores
    without a mark thus reaches the older readers."""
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


def verb(form):
    return "load" if form in DUMPS else "restore"


def init_for(form):
    return () if form in DUMPS else WAITING


def reads(release, at, forms, want, cli=None):
    for form in forms:
        with cluster_of(release, *init_for(form)) as c:
            ask_cli(cli or cli_of(release), c, verb(form), at[form])
            check_contents(c, want)


def refuses(release, at, forms, words="", cli=None):
    """`forms` are all dumps, or none is."""
    cli = cli or cli_of(release)
    with cluster_of(release, *init_for(forms[0])) as c:
        for form in forms:
            done = run_cli(cli, c, verb(form), at[form])
            expect(done.code and words in done.err,
                   f"release {release}, {form}: {done.code} {done.err}")
        if forms[0] in DUMPS:
            expect(redis_at(c).ask("DBSIZE") == 0, "a key was written")
            return
        # A cluster that has begun one restore accepts no other.
        with cluster_of(release) as empty:
            ask_cli(cli, empty, "backup", f"{c.folder}/empty")
        ask_cli(cli, c, "restore", f"{c.folder}/empty")


@test(ci=True)
def a_backup_is_restored_only_into_the_level_of_its_cluster():
    """Breaks if a backup from before `upgrade` cannot go back to release 7's
    nodes, or if one from after it can."""
    with at_level_of(7) as c, cluster_of(7, *WAITING) as old:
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
def release_5_refuses_each_form_of_level_9():
    """Breaks if it stores a value that it calls damaged, or stops halfway."""
    for name, command in LEVEL_9.items():
        with at_level_9() as c, copies(c, [command]) as at:
            refuses(5, at, BACKUPS)
            refuses(5, at, ARCHIVES, "newer release")
            if name == "document":  # a dump has only its text
                reads(5, at, DUMPS, contents(c))
                continue
            refuses(5, at, DUMPS)
            refuses(5, at, ["dump"], "needs feature level 9", cli_of(None))
            refuses(5, at, ["rdb"], "nothing was written", cli_of(None))


@test(full=True)
def release_5_refuses_the_policy_volatile_lru_and_range_flushes():
    """Breaks if it stops halfway, or keeps flushed keys."""
    with at_level_9() as c:
        ask(c, "keyspace", "create", "z", "--keys-max", "9", "--evict",
            "volatile-lru")
        with copies(c, [("SELECT", 1), *(("SET", n, n) for n in range(3000)),
                        ("FLUSHDB",)]) as at:
            refuses(5, at, BACKUPS)
            refuses(5, at, ["dump"])
            refuses(5, at, ["log"], "newer release")


@test(full=True)
def a_cluster_that_was_not_upgraded_goes_back_through_every_copy():
    """Breaks if a mark keeps a release from the data of its own level."""
    with not_upgraded(5, daemon_of(5)) as c:
        fill(c)
        with copies(c, [*LEVEL_8, DOCUMENT]) as at:
            reads(5, at, at, contents(c))
            refuses(4, at, ARCHIVES, "newer release")
    with at_level_9() as c:
        fill(c)
        with copies(c, [*LEVEL_8, *LEVEL_9.values()]) as at:
            reads(6, at, at, contents(c))
            # The marks of a base must not hide the values that follow them.
            ask(c, "backup", f"{c.folder}/next", "--base", at["full"])
            reads(6, {"next": f"{c.folder}/next"}, ["next"], contents(c))


@test(full=True)
def release_7_reads_every_copy_until_the_upgrade():
    """Breaks if anything that this release writes at level 10 is closed to it;
    or if it later accepts a backup, or is refused an archive or a dump."""
    commands = [*LEVEL_8, *LEVEL_9.values()]
    with at_level_of(7) as c:
        fill(c)
        ask(c, "keyspace", "alter", "default", "--stream", "1h",
            "--stream-with", "documents,previous")
        with copies(c, commands) as at:
            # An RDB file has no settings of keyspaces.
            reads(7, at, (*BACKUPS, *ARCHIVES, "dump"), contents(c))
    with cluster_of(None) as c, copies(c, commands) as at:
        refuses(7, at, BACKUPS, "use a newer coatcheck")
        reads(7, at, ARCHIVES + DUMPS, contents(c))


@test(full=True)
def after_the_upgrade_older_releases_refuse_only_backups_and_new_forms():
    """Breaks if they accept a backup, or are refused an archive or a dump whose
    content they know."""
    with cluster_of(None) as c:
        fill(c)
        with copies(c, []) as at:
            for release in 4, 5, 6:
                refuses(release, at, BACKUPS, "use a newer coatcheck")
                reads(release, at, ARCHIVES + DUMPS, contents(c))
    with cluster_of(None) as c, copies(c, list(LEVEL_9.values())) as at:
        refuses(5, at, ARCHIVES, "newer release")
        reads(6, at, ARCHIVES + DUMPS, contents(c))
        reads(None, at, at, contents(c))


@test(full=True)
def unmarked_backups_are_checked_by_their_records():
    """Breaks if an older command line cannot back up this release, or if a
    restore of its backup into a lower level begins."""
    with cluster_of(None) as c:
        all_done(redis_at(c), [DOCUMENT])
        for release in 5, 6:
            at = {form: f"{c.folder}/{form}{release}" for form in BACKUPS[:2]}
            ask_cli(cli_of(release), c, "backup", at["full"])
            ask_cli(cli_of(release), c, "backup", at["incremental"], "--base",
                    at["full"])
            refuses(5, at, list(at), "needs feature level 9", cli_of(None))
            reads(6, at, at, contents(c), cli_of(None))


@test(full=True)
def an_increment_is_marked_although_its_base_is_not():
    """Breaks if release 5 restores a document of level 9 from the base."""
    with at_level_9() as c:
        all_done(redis_at(c), [DOCUMENT])
        at = {form: f"{c.folder}/{form}" for form in BACKUPS[:2]}
        ask_cli(cli_of(6), c, "backup", at["full"])
        ask(c, "backup", at["incremental"], "--base", at["full"])
        refuses(5, at, ["incremental"])
        reads(6, at, ["incremental"], contents(c))


@contextlib.contextmanager
def followed_by(release):
    """Yields a primary of this release, and a standby of that one."""
    with cluster_of(None) as east, cluster_of(release, "--standby") as west:
        ask(east, "archive", "start", "--every", "100ms")
        with start_agent(east) as east.agent, \
                start_agent(west, path=east.agent.path,
                            cli=cli_of(release)) as west.agent:
            try:
                wait_caught_up(east, west)
                yield east, west
            finally:
                east.agent.kill()


@test(full=True)
def a_standby_of_release_5_stops_before_an_indexed_document():
    """Breaks if it stores one, or a part of its transaction."""
    with followed_by(5) as (east, west):
        all_done(redis_at(east), LEVEL_8)
        expect_equal(east, west)
        all_done(redis_at(east),
                 [("MULTI",), ("SET", "a", 1), DOCUMENT, ("EXEC",)])
        west.agent.wait(lambda: "newer release" in json.dumps(role_of(west)),
                        "the standby asks for its upgrade")
        expect(redis_at(west).ask("EXISTS", "a", DOCUMENT[1]) == 0, "a part")


def agents_work(release):
    with followed_by(release) as (east, west):
        fill(east)
        all_done(redis_at(east), [*LEVEL_8, *LEVEL_9.values()])
        expect_equal(east, west)
        replace_agent(east, cli_of(release))
        all_done(redis_at(east), [("JSON.SET", DOCUMENT[1], "$.n", 1)])
        expect_equal(east, west)
        expect(len(east.agent.timelines()) == 1, east.agent.said())


@test(full=True)
def the_agents_of_release_6_work_beside_the_newest_level():
    """Breaks if a mark stops its standby, or its agent as a spare."""
    agents_work(6)


@test(full=True)
def the_agents_of_release_7_work_beside_the_newest_level():
    """Breaks as for release 6."""
    agents_work(7)
