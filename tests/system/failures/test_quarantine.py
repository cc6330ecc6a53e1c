"""test_quarantine.py - the way out of each quarantine that the cluster cannot
repair by itself, as the messages and the manual describe it."""
import glob
import json
import os
import re
import shutil
import struct

from cluster import Cluster, expect, wait_until
from failures.test_damage import flip_bytes_in_tables
from failures.test_recover import report_of, wait_in_step
from harness import test
from membership.test_moves import ask
from wire import crc32c


def write(c, numbers):
    for i in numbers:
        c.set(f"k{i}", b"value %02d" % i)


def must_have(c, numbers):
    keys = ask(c, "scan", "--keys", "--prefix", "k").split()
    expect(set(keys) == {f"k{i}" for i in numbers}, f"the keys are {keys}")


def version(c, key):
    return int(json.loads(ask(c, "-o", "json", "get", key))["version"])


def files(node, pattern):
    return glob.glob(os.path.join(node.data, pattern))


def damage(node, text, pattern="wal/*.seg"):
    """Flips a bit in the first `text` of each file."""
    found = False
    for path in files(node, pattern):
        with open(path, "r+b") as f:
            if (at := f.read(1 << 22).find(text)) >= 0:
                found = os.pwrite(f.fileno(), bytes([text[0] ^ 1]), at)
    expect(found, f"{text} is not in {pattern}")


def kill_and_damage(c, *texts):
    """Damages one text in each node's log, and starts all nodes again."""
    wait_in_step(c)
    for node in c.nodes.values():
        node.kill()
    for node, text in zip(c.nodes.values(), texts):
        damage(node, text)
    c.kill_all_and_start()


def recover(c, *more):
    done = c.cli("recover", "--force", *more, seconds=150)
    expect(done.code == 0, done.text + done.err)
    return done.text


def wait_rebuilt(c):
    wait_until(lambda: (s := c.status()) and s["healthy"] and all(
        g["replicas"] == len(c.nodes) for g in s["groups"]), 120,
        "every group has its replicas again")


@test
def a_single_node_continues_from_the_start_of_its_log():
    """Breaks if a flipped bit costs the writes before it, if later damage is
    accepted without the operator, or if a version is issued twice."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        write(c, range(6))
        kill_and_damage(c, b"value 03")
        expect("coatcheck recover" in c.cli("status").text, "the advice")
        g = report_of(c)
        expect(g["store"] == "sound" and int(g["entries_lost"]) >= 3 and
               int(g["missing_after_ms"]), f"the loss is told before: {g}")
        recover(c)
        must_have(c, range(3))
        expect(files(node, "groups/1.damaged-*/*.seg"), "the log is kept")
        expect("(critical)" not in ask(c, "status"), "no alarm remains")

        write(c, range(10, 14))
        issued = version(c, "k13")
        kill_and_damage(c, b"value 11")
        recover(c)
        write(c, [20])
        expect(version(c, "k20") > issued, "versions rise")
        c.kill_all_and_start()
        must_have(c, [0, 1, 2, 10, 20])


@test(ci=True)
def three_damaged_logs_continue_from_the_longest():
    """Breaks if a group is dropped although its stores are intact, or if the
    other replicas' files are deleted."""
    with Cluster(groups=1, options=["--threads", "2"]) as c:
        ask(c, "keyspace", "create", "created-late")
        write(c, range(8))
        wait_in_step(c)
        for node in c.nodes.values():
            damage(node, b"created-late")
        kill_and_damage(c, b"value 02", b"value 05", b"value 03")
        expect("the meta group has lost" in recover(c), "it is damaged too")
        must_have(c, range(5))
        ask(c, "--keyspace", "created-late", "set", "key", "1")
        wait_rebuilt(c)
        expect(files(c.nodes[1], "groups/1.damaged-*/CURRENT"), "it is kept")


@test(full=True)
def two_damaged_logs_of_three_cost_nothing():
    """Breaks if the intact replica can go on only by giving up nodes."""
    with Cluster(groups=1) as c:
        write(c, range(8))
        kill_and_damage(c, b"value 02", b"value 05")
        recover(c)
        must_have(c, range(8))
        wait_rebuilt(c)


@test(full=True)
def a_lost_node_does_not_cost_the_quarantined_replicas():
    """Breaks if their group is dropped as gone."""
    with Cluster(groups=2) as c:
        write(c, range(20))
        c.wait_healthy()
        c.nodes.pop(3).kill()
        write(c, range(20, 24))
        kill_and_damage(c, b"value 20", b"value 20")
        recover(c, "--lost", "3")
        expect(all(c.get(f"k{i}") for i in range(20)), "the earlier keys")


@test(full=True)
def a_crash_during_the_recovery_loses_no_more():
    """Breaks if the salvage depends on the old segments, or if a node that has
    begun to rewrite its log cannot finish."""
    for point in ("replica_id_before", "replica_id_written"):
        with Cluster(nodes=1, groups=1) as c:
            node = c.nodes[1]
            write(c, range(6))
            kill_and_damage(c, b"value 03")
            damage(node, b"value 00")
            node.daemon = "coatcheckd_failpoints"
            node.environment = {"COAT_FAILPOINT": f"{point}=crash"}
            c.kill_all_and_start()
            c.wait_leader(0)
            c.cli("--timeout", "4000", "recover", "--force")
            wait_until(lambda: not node.running(), 30, "it crashes")
            node.environment = {}
            node.start().wait_ready()
            recover(c)
            must_have(c, range(3))


def lose_log(node):
    shutil.rmtree(f"{node.data}/wal")
    node.start()
    wait_until(lambda: not node.running(), 30, "it refuses to start")
    expect("an empty file ID" in node.said(), "the advice")
    open(f"{node.data}/wal/ID", "wb").close()


def truncate_log(node):
    for path in files(node, "wal/*.seg"):
        os.truncate(path, 4096)


def mark_as_differing(node):
    with open(f"{node.data}/groups/1/replica", "r+b") as f:
        old = f.read()
        body = old[12:28] + struct.pack("<Q", 1)
        f.seek(8)
        f.write(struct.pack("<I", crc32c(old[:8] + body)) + body)


def bring_back_an_old_log(node):
    shutil.rmtree(f"{node.data}/wal")
    os.rename(f"{node.data}.wal", f"{node.data}/wal")


@test(full=True)
def an_intact_store_is_enough():
    """Breaks if any of these causes of quarantine has no way out, or comes back
    at the next start."""
    for harm in (lose_log, truncate_log, mark_as_differing,
                 bring_back_an_old_log):
        with Cluster(nodes=1, groups=1) as c:
            node = c.nodes[1]
            expect(node.stop() == 0, "it stops")
            shutil.copytree(f"{node.data}/wal", f"{node.data}.wal")
            node.start().wait_ready()
            write(c, range(3))
            expect(node.stop() == 0, "it stops")
            harm(node)
            node.start().wait_ready()
            recover(c)
            write(c, [3])
            c.kill_all_and_start()
            must_have(c, range(4))


@test(full=True)
def a_store_that_cannot_be_opened_costs_only_itself():
    """Breaks if the file that names a store costs the store, or a store costs
    the other groups' keys or is deleted."""
    with Cluster(nodes=1, groups=2) as c:
        node = c.nodes[1]

        def restart_with(text, pattern):
            expect(node.stop() == 0, "it stops")
            damage(node, text, pattern)
            node.start().wait_ready()
        write(c, range(20))
        restart_with(b"store", "groups/1/CURRENT")
        must_have(c, range(20))
        restart_with(b"leveldb", "groups/1/store-0/MANIFEST-*")
        expect("group 1 is gone" in recover(c), "the loss is told")
        wait_until(lambda: files(node, "groups/1.damaged-*/store-0/*.sst"), 30,
                   "its files are kept")
        expect(0 < int(ask(c, "count", "--prefix", "k")) < 20, "the others")
        write(c, range(20))
        restart_with(b"leveldb", "groups/0/store-0/MANIFEST-*")
        expect("coatcheck dump" in c.cli("recover", "--force").err, "advice")
        dump = os.path.join(c.folder, "dump")
        ask(c, "dump", dump)
        with Cluster(nodes=1, groups=1) as new:
            ask(new, "load", dump)
            must_have(new, range(20))


@test(full=True)
def a_damaged_block_of_the_only_store_costs_only_its_keys():
    """Breaks if reading or changing such a key takes all others away."""
    with Cluster(nodes=1, groups=1) as c:
        node, keys = c.nodes[1], [f"k{i}" for i in range(40)]
        for key in keys:
            c.set(key, os.urandom(3000))
        expect(node.stop() == 0, "it stops")
        flip_bytes_in_tables(node, most=1)
        node.start().wait_ready()
        c.wait_leader(1)
        bad = []
        for key in keys:
            if c.cli("get", key).code:
                bad.append(key)
            expect("replica_stopped" not in node.said(), "a read stops it")
        expect(0 < len(bad) < 10, f"unreadable: {bad}")
        c.cli("--timeout", "1000", "run", "APPEND", bad[0], "x")
        entry = wait_until(lambda: re.search(
            r"entry (\d+) \(see --skip-entry", c.cli("status").text), 30,
            "status names the entry")[1]
        expect(node.stop() == 0, "it stops")
        node.extra = [*node.extra, "--skip-entry", f"1:{entry}"]
        node.start().wait_ready()
        expect(all(c.get(key) for key in keys if key not in bad), "the others")
        c.set("new", b"1")
