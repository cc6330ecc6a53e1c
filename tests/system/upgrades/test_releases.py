"""test_releases.py - what released versions have stored opens whole.

Each folder of releases/ holds data as killed nodes left it (killed.tar.xz), how
it was written (write.sh) and what must be in it (check.sh).

The samples hold deadlines and a change stream that expire. The daemons
therefore run at the date of their sample, by libfaketime. A cluster below
feature level 10 raises itself to that."""
import collections
import glob
import json
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import time

from cluster import Cluster, expect, program, wait_until
from failures.test_machines import faketime_library
from harness import test
from history.agents import ask
from history.test_streams import by_cli
from namespaces import NetCluster
from paths import SYSTEM_TESTS

BASE_PORT = 18800
SAMPLE_AGE_SECONDS = 3600
# From release 2 on.
ADMIN = ("COATCHECK_USER=admin", "COATCHECK_PASSWORD=sample-password")
# Of collections-level-5.
USER, PASSWORD = "root", "of the stored data"
LIVING_TREES = 28

Trees = collections.namedtuple("Trees", "trees dead pages digest")


def count_trees(node):
    """What the store of group 1 has of trees; the node does not run. Of a copy,
    as opening a store writes to it."""
    store, = glob.glob(os.path.join(node.data, "groups", "1", "store-*"))
    with tempfile.TemporaryDirectory(dir=node.folder) as folder:
        copy = shutil.copytree(store, os.path.join(folder, "store"))
        return Trees(*map(int, subprocess.check_output(
            [program("count_trees"), copy]).split()))


def run_script(c, folder, name, *arguments, when=""):
    """write.sh or check.sh, which has to succeed."""
    tools = os.path.dirname(program("coatcheck"))
    done = subprocess.run(
        [*c.prefix, os.path.join(folder, name), c.endpoints,
         str(c.nodes[1].redis_port), *arguments],
        capture_output=True, text=True, timeout=120,
        env={**os.environ, "PATH": f"{tools}:{os.environ['PATH']}"})
    expect(done.returncode == 0,
           f"{name} {when}: {done.stdout[-800:]}{done.stderr[-800:]}")


def unpack(c, release, name):
    """Extracts a sample into the cluster's folder, and sets the nodes' clocks
    to shortly after it was written. Returns the variables that set a clock."""
    with tarfile.open(os.path.join(release, name)) as archive:
        archive.extractall(c.folder)
        written = max(member.mtime for member in archive)
    clock = {
        "LD_PRELOAD": f"{faketime_library()} {os.getenv('LD_PRELOAD', '')}",
        "FAKETIME": f"{written + SAMPLE_AGE_SECONDS - time.time():+.0f}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_FORCE_MONOTONIC_FIX": "0"}  # or timed waits spin
    for node in c.nodes.values():
        # libfaketime does not work with the usual daemon's allocator.
        node.daemon = "coatcheckd_failpoints"
        node.environment = clock
    return clock


def none_is_atomic(c):
    """Keyspaces from before feature level 6 keep working key by key."""
    listed = c.cli("keyspace", "list").text
    expect("per-key" in listed and "atomic" not in listed, listed)


def advertised(c):
    """The ports in CLUSTER NODES of release 2's cluster."""
    said = subprocess.check_output(
        [*c.prefix, "redis-cli", "-h", "127.0.0.1",
         "-p", str(c.nodes[1].redis_port), "--no-auth-warning",
         "--user", "admin", "-a", "sample-password", "cluster", "nodes"],
        text=True, timeout=60)
    return set(map(int, re.findall(r":(\d+)@", said)))


def read_last_entry(c):
    """What XREAD with + says: alone, blocking, in MULTI, in a script, and in
    MULTI beside a script."""
    read, script = "xread streams stream +", "eval 'return 1' 0"
    return [subprocess.check_output(
        [*c.prefix, "redis-cli", "-h", "127.0.0.1", "-p",
         str(c.nodes[1].redis_port), "--no-auth-warning", "--user", "admin",
         "-a", "sample-password"], input=lines, text=True, timeout=60)
        for lines in (
            read, "xread block 0 streams stream +", f"multi\n{read}\nexec",
            f"eval 'return redis.call(unpack(ARGV))' 1 stream {read}",
            f"multi\n{read}\n{script}\nexec")]


class Released(NetCluster):
    """Three nodes on the data of a release. Their addresses are in it, so they
    get a loopback of their own."""
    sample_port = BASE_PORT
    sample = "killed.tar.xz"

    def __init__(self, release, login=(), **how):
        self.release = os.path.join(SYSTEM_TESTS, "releases", release)
        self.login = login
        faketime_library()  # skip before there is a folder to keep
        super().__init__(**how)

    def _wire(self):
        for number, node in self.nodes.items():
            node.prefix = self.inside
            node.move(self.sample_port + 10 * number)
        self.prefix = [*self.prefix, "env", *self.login]

    def unpack(self):
        self.clock = unpack(self, self.release, self.sample)
        for number, node in self.nodes.items():
            os.rmdir(node.data)
            os.rename(os.path.join(self.folder, "run", f"n{number}", "data"),
                      node.data)

    def start(self):
        self.unpack()
        self.start_all()
        self.expect_raised()

    def start_all(self):
        for node in self.nodes.values():
            node.start()
        for node in self.nodes.values():
            node.wait_ready()
        self.wait_healthy()

    def expect_raised(self):
        """It serves, but the last step of an upgrade is the operator's."""
        def dry_run():
            done = self.cli("-o", "json", "upgrade", "--dry-run")
            return not done.code and json.loads(done.text)
        said = wait_until(dry_run, 30, "the cluster can be upgraded")
        expect(said["changes"], f"it has the newest level: {said}")

    def stop_in_turn(self):
        for node in self.nodes.values():
            expect(node.stop() == 0, f"node {node.number} stops")

    def check(self, when):
        """Everything is there, asked through the release's own check."""
        run_script(self, self.release, "check.sh", when=when)


@test(ci=True)
def data_of_release_1_opens_whole():
    """Breaks if a change of the log's, the stores' or the map's format leaves
    behind what users have; or if it is read once and written back wrong."""
    with Released("1") as c:
        c.check("at the first start")
        c.kill_all_and_start()
        c.wait_healthy()
        c.check("after all were killed")
        c.stop_in_turn()
        c.start_all()
        c.check("after all were stopped")
        done = c.cli("upgrade")
        expect(done.code == 0, f"upgrade: {done.code} {done.err}")
        c.check("after upgrade")
        c.kill_all_and_start()
        c.wait_healthy()
        c.check("after upgrade, when all were killed")


@test(ci=True)
def data_of_release_2_opens_whole():
    """Breaks as for release 1, also for collections, scripts, settings, users
    and a group that was added later."""
    with Released("2", ADMIN, groups=7) as c:
        c.check("at the first start")
        none_is_atomic(c)
        wait_until(lambda: advertised(c) == {n.cluster_port for n in
                                             c.nodes.values()},
                   30, "the cluster ports are advertised")
        wait_until(lambda: all("3000-1" in s for s in read_last_entry(c)), 30,
                   "XREAD with + works")
        ask(c, "upgrade")
        c.kill_all_and_start()
        c.wait_healthy()
        c.check("after upgrade, when all were killed")


@test(ci=True)
def data_of_release_3_opens_whole():
    """Breaks as for release 2, also for consumer groups, field deadlines,
    functions, eviction, leases and logged transactions across groups."""
    with Released("3", ADMIN, groups=7) as c:
        c.check("at the first start")
        done = c.cli("upgrade")
        expect(done.code == 0, f"upgrade: {done.code} {done.err}")
        c.kill_all_and_start()
        c.wait_healthy()
        c.check("after upgrade, when all were killed")


def stream_is_whole(c):
    """Checks the sample's change stream. Groups deliver in any order."""
    with open(os.path.join(c.release, "cursor")) as cursor:
        events, _ = by_cli(c, cursor.read().strip(), 40, "-k", "orders")
    got = {event["key"]: event["value"] for event in events}
    expect(got == {f"order:{i}": str(i) for i in range(1, 41)}, events)


def both_streams_are_whole(c):
    """Also checks the stream that keeps documents and previous values."""
    stream_is_whole(c)
    with open(os.path.join(c.release, "cursor-baskets")) as cursor:
        said = ask(c, "-o", "json", "-k", "baskets", "watch", "--documents",
                   "--previous", "--cursor", cursor.read().strip(), "-n", "1")
    expect("paid" in said and "open" in said, said)


def opens_with_its_stream(release, check_streams=stream_is_whole):
    with Released(release, ADMIN, groups=7) as c:
        c.check("at the first start")
        check_streams(c)
        ask(c, "upgrade")
        c.kill_all_and_start()
        c.wait_healthy()
        c.check("after upgrade, when all were killed")
        check_streams(c)


@test(ci=True)
def data_of_release_4_opens_whole():
    """Breaks as for release 3, also for long members, paged strings, command
    rules, limits, and a change stream with a cursor of that release."""
    opens_with_its_stream("4")


@test(ci=True)
def data_of_release_5_opens_whole():
    """Breaks as for release 4, also for documents, filters and channel rules;
    or if a logged INCRBYFLOAT is replayed with another arithmetic."""
    opens_with_its_stream("5")


@test(ci=True)
def data_of_release_6_opens_whole():
    """Breaks as for release 5, also for large values, sparse bitmaps, indexed
    documents, flushes and exact keys."""
    opens_with_its_stream("6")


@test
def data_of_release_7_opens_whole():
    """Breaks as for release 6, also for a stream of documents, and for a lock
    and large transactions in the logs."""
    opens_with_its_stream("7", both_streams_are_whole)


def copy_is_whole(number, command, name, **how):
    """Fills a new cluster from a backup, dump or archive, and checks it."""
    release = os.path.join(SYSTEM_TESTS, "releases", str(number))
    with Cluster(nodes=1, groups=2, start=False, **how) as c:
        clock = unpack(c, release, "copies.tar.xz")
        c.start()
        if number >= 6 and command == "load":  # a restore raises it
            ask(c, "value-limit", "32M")
        # The command compares deadlines with its own clock.
        c.prefix = ["env", *map("=".join, clock.items())]
        ask(c, command, os.path.join(c.folder, name))
        c.prefix = []
        source = "copy" if name != "archive" else name if number > 4 else ""
        run_script(c, release, "check.sh", source, when=f"after {command}")
        if number == 2:
            none_is_atomic(c)


@test(ci=True)
def a_backup_of_release_2_is_restored_whole():
    """Breaks if backups that users keep can no longer be restored."""
    copy_is_whole(2, "restore", "backup", init=("--for-restore",))


@test(ci=True)
def a_dump_of_release_2_is_loaded_whole():
    """Breaks if dumps that users keep can no longer be loaded."""
    copy_is_whole(2, "load", "dump.jsonl")


@test(full=True)
def a_backup_of_release_3_is_restored_whole():
    """Breaks if backups that users keep can no longer be restored."""
    copy_is_whole(3, "restore", "backup", init=("--for-restore",))


@test(full=True)
def a_dump_of_release_3_is_loaded_whole():
    """Breaks if dumps that users keep can no longer be loaded."""
    copy_is_whole(3, "load", "dump.jsonl")


@test(full=True)
def a_backup_of_release_4_is_restored_whole():
    """Breaks if backups that users keep can no longer be restored."""
    copy_is_whole(4, "restore", "backup", init=("--for-restore",))


@test(full=True)
def a_dump_of_release_4_is_loaded_whole():
    """Breaks if dumps that users keep can no longer be loaded."""
    copy_is_whole(4, "load", "dump.jsonl")


@test(ci=True)
def an_archive_of_release_4_is_restored_whole():
    """Breaks if archives that users keep can no longer be restored, with their
    users, scripts and settings."""
    copy_is_whole(4, "restore", "archive", init=("--for-restore",))


@test(full=True)
def a_backup_of_release_5_is_restored_whole():
    """Breaks if backups that users keep can no longer be restored."""
    copy_is_whole(5, "restore", "backup", init=("--for-restore",))


@test(full=True)
def a_dump_of_release_5_is_loaded_whole():
    """Breaks if dumps that users keep can no longer be loaded."""
    copy_is_whole(5, "load", "dump.jsonl")


@test(full=True)
def an_archive_of_release_5_is_restored_whole():
    """Breaks if archives that users keep can no longer be restored, with their
    users, scripts and settings."""
    copy_is_whole(5, "restore", "archive", init=("--for-restore",))


@test(full=True)
def a_backup_of_release_6_is_restored_whole():
    """Breaks if backups that users keep can no longer be restored."""
    copy_is_whole(6, "restore", "backup", init=("--for-restore",))


@test(full=True)
def a_dump_of_release_6_is_loaded_whole():
    """Breaks if dumps that users keep can no longer be loaded."""
    copy_is_whole(6, "load", "dump.jsonl")


@test(full=True)
def an_archive_of_release_6_is_restored_whole():
    """Breaks if archives that users keep can no longer be restored, with their
    users, scripts and settings."""
    copy_is_whole(6, "restore", "archive", init=("--for-restore",))


@test(ci=True)
def a_backup_of_release_7_is_restored_whole():
    """Breaks if backups that users keep can no longer be restored."""
    copy_is_whole(7, "restore", "backup", init=("--for-restore",))


@test(ci=True)
def a_dump_of_release_7_is_loaded_whole():
    """Breaks if dumps that users keep can no longer be loaded."""
    copy_is_whole(7, "load", "dump.jsonl")


@test(ci=True)
def an_archive_of_release_7_is_restored_whole():
    """Breaks if archives that users keep can no longer be restored, with their
    users, scripts and settings."""
    copy_is_whole(7, "restore", "archive", init=("--for-restore",))


@test(full=True)
def collections_of_level_5_open_whole():
    """Breaks if pages, hashes of names or logged calls are read otherwise than
    they were written; if a log makes other pages than it did; or if the dead
    trees of that time stay."""
    login = (f"COATCHECK_USER={USER}", f"COATCHECK_PASSWORD={PASSWORD}")
    with Released("collections-level-5", login, groups=1) as c:
        c.check("at the first start")

        def only_the_living_stay():
            c.wait_healthy()
            c.stop_in_turn()
            found = [count_trees(node) for node in c.nodes.values()]
            c.start_all()
            return all(f[:2] == (LIVING_TREES, 0) for f in found) and found
        found = wait_until(only_the_living_stay, 15, "the dead trees are gone")
        expect(len(set(found)) == 1, f"replicas have the same pages: {found}")
        c.check("after all were stopped")
