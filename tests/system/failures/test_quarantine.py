"""test_quarantine.py - the way out of each quarantine that the cluster cannot
repair by itself, as the messages and the manual describe it."""
import glob
import json
import os
import re
import shutil
import struct

from cluster import Cluster, expect, wait_until
from failures.test_recover import damage_store, report_of, wait_in_step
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
    return glob.glob(os.path.join(node.data, pattern), recursive=True)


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


def wait_status(c, text):
    wait_until(lambda: text in c.cli("status").text, 20, f"status says {text}")


def wait_kept(node, text):
    def has(path):
        with open(path, "rb") as f:
            return text in f.read(1 << 22)
    wait_until(lambda: any(map(has, files(node, "*/*.damaged-*/**/*.seg"))),
               10, f"a segment with {text} is kept")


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

        # The flush that follows a recovery must not save the next writes.
        wait_until(lambda: int(c.replicas_seen()[1, 1]["flushed_index"]) > 1,
                   30, "the recovered store is flushed")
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


def reseal(node, name, change):
    """Changes a small file of group 1, and keeps its checksum valid."""
    with open(f"{node.data}/groups/1/{name}", "r+b") as f:
        old = f.read()
        body = change(old[12:])
        f.seek(8)
        f.write(struct.pack("<I", crc32c(old[:8] + body)) + body)


def mark_as_differing(node):
    reseal(node, "replica", lambda old: old[:16] + struct.pack("<Q", 1))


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


def damage_a_block(c):
    """Fills node 1's store. Returns all keys, and the unreadable ones."""
    node, keys = c.nodes[1], [f"k{i:02}" for i in range(40)]
    for key in keys:
        c.set(key, os.urandom(3000))
    damage_store(node)
    c.wait_leader(1)
    bad = []
    for key in keys:
        if c.cli("get", key).code:
            bad.append(key)
        expect("replica_stopped" not in node.said(), "a read stops it")
    expect(0 < len(bad) < 10, f"unreadable: {bad}")
    return keys, bad


@test(full=True)
def a_damaged_block_of_the_only_store_costs_only_its_keys():
    """Breaks if reading or changing such a key takes all others away."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        keys, bad = damage_a_block(c)
        c.cli("--timeout", "1000", "run", "APPEND", bad[0], "x")
        entry = wait_until(lambda: re.search(
            r"entry (\d+) \(see --skip-entry", c.cli("status").text), 30,
            "status names the entry")[1]
        expect(node.stop() == 0, "it stops")
        node.extra = [*node.extra, "--skip-entry", f"1:{entry}"]
        node.start().wait_ready()
        expect(all(c.get(key) for key in keys if key not in bad), "the others")
        c.set("new", b"1")


@test(full=True)
def the_only_store_outlives_a_compaction_of_its_damaged_block():
    """Breaks if writes stop it, or if its other keys cannot be copied out. This
    build flushes often, so more tables accumulate than normally stall it."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        node.daemon = "coatcheckd_failpoints"
        keys, bad = damage_a_block(c)
        for count in (100, 10):
            for i in range(count):
                c.set(f"z{i}", bytes(600_000))
            expect("compactions_disabled" in node.said(), "one has failed")
            c.kill_all_and_start()
        wait_status(c, "damaged block")
        before = next(k for k in reversed(keys)
                      if not c.cli("count", "--to", k).code)
        after = next(k for k in keys if not c.cli("count", "--from", k).code)
        dump = os.path.join(c.folder, "dump")
        with Cluster(nodes=1, groups=1) as new:
            for part in (("--to", before), ("--from", after, "--to", "z")):
                ask(c, "dump", dump, *part)
                ask(new, "load", dump)
            for key in keys[keys.index(before):keys.index(after)]:
                if not (done := c.cli("-o", "raw", "get", key)).code:
                    new.set(key, done.out)
            saved = ask(new, "scan", "--keys").split()
        expect(set(keys) - set(saved) == set(bad), f"{saved} without {bad}")


@test(full=True)
def reading_a_copied_block_does_not_cost_the_majority():
    """Breaks if a client's retries quarantine one leader after another."""
    with Cluster(groups=1) as c:
        keys = [f"k{i:02}" for i in range(40)]
        for key in keys:
            c.set(key, os.urandom(3000) + f"{key}!".encode())
        wait_in_step(c)
        for node in c.nodes.values():
            expect(node.stop() == 0, "it stops")
            damage(node, b"k20!", "groups/1/store-*/*.sst")
        c.kill_all_and_start()
        c.wait_leader(1)
        expect(c.cli("--timeout", "6000", "get", "k20").code, "it is damaged")
        expect(c.get("k05"), "the others are served")
        c.set("new", b"1")


@test(full=True)
def the_log_of_an_unusable_store_is_kept():
    """Breaks if a recovery discards the only copy of acknowledged writes."""
    for name, reason in (("MANIFEST-*", "cannot be opened"),
                         ("*.sst", "records are missing or damaged")):
        with Cluster(nodes=1, groups=2) as c:
            node = c.nodes[1]
            write(c, range(20))
            node.kill()
            for path in files(node, f"groups/1/store-0/{name}"):
                with open(path, "r+b") as f:
                    os.pwrite(f.fileno(), bytes([f.read(11)[10] ^ 1]), 10)
            node.start().wait_ready()
            wait_status(c, reason)
            expect("group 1 is gone" in recover(c), "the loss is told")
            for i in range(20):
                wait_kept(node, b"value %02d" % i)
            write(c, range(20))
            must_have(c, range(20))


@test(full=True)
def the_log_of_a_replica_that_is_passed_over_is_kept():
    """Breaks if only a start preserves a quarantined replica's entries."""
    with Cluster(groups=1) as c:
        for i in range(40):
            c.set(f"k{i}", os.urandom(3000))
        ask(c, "pause")
        wait_in_step(c)
        damage_store(c.nodes[1])
        c.set("new", b"not flushed")
        wait_in_step(c)
        wait_until(lambda: c.cli("--timeout", "1000", "scan", "--stale",
                                 endpoint=1) and
                   "replica_stopped" in c.nodes[1].said(), 30, "it stops")
        c.nodes.pop(3).kill()
        wait_until(lambda: not c.cli("recover", "--force", "--lost", "3",
                                     "--prefer", "sound").code, 20,
                   "the group is known to have no leader")
        wait_kept(c.nodes[1], b"not flushed")


def copy_over(source, target):
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target)


@test(full=True)
def a_store_that_is_older_than_its_log_continues():
    """Breaks if a store from before a reset of the log has no way out, or if
    the entries that do not continue it are discarded."""
    for install, reason in ((0, "gap between"), (1, "older than its log")):
        with Cluster(nodes=1, groups=1) as c:
            node = c.nodes[1]
            store, old = f"{node.data}/groups/1/store-0", f"{c.folder}/old"
            write(c, range(3))
            expect(node.stop() == 0, "it stops")
            copy_over(store, old)
            node.start().wait_ready()
            write(c, [3])
            expect(node.stop() == 0, "it stops")
            mark_as_differing(node)
            node.start().wait_ready()
            recover(c)  # resets the log, as a snapshot does
            write(c, [4])
            issued = version(c, "k4")
            expect(node.stop() == 0, "it stops")
            for path in files(node, "groups/*.damaged-*"):
                shutil.rmtree(path)
            copy_over(old, store)
            if install:
                reseal(node, "CURRENT", lambda body: b"\1" + body[1:])
            node.start().wait_ready()
            wait_status(c, reason)
            recover(c)
            write(c, [5])
            expect(version(c, "k5") > issued, "versions rise")
            c.kill_all_and_start()
            keys = ask(c, "scan", "--keys").split()
            expect({"k0", "k1", "k2", "k5"} <= set(keys), f"it has {keys}")
            wait_kept(node, b"value 04")


@test(full=True)
def a_store_that_contradicts_its_log_continues():
    """Breaks if a log with other terms has no way out, or is applied."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        expect(node.stop() == 0, "it stops")
        copy_over(node.data, f"{c.folder}/start")
        node.start().wait_ready()
        write(c, range(10, 30))
        node.kill()
        os.rename(f"{node.data}/wal", f"{node.data}.wal")
        copy_over(f"{c.folder}/start", node.data)
        for i in range(2):
            node.start().wait_ready()
            write(c, [i])
            expect(node.stop() == 0, "it stops")
        bring_back_an_old_log(node)
        node.start().wait_ready()
        wait_status(c, "contradict each other")
        recover(c)
        write(c, [2])
        c.kill_all_and_start()
        must_have(c, range(3))


@test(full=True)
def a_log_that_becomes_unreadable_is_salvaged_by_a_restart():
    """Breaks if its group is given up, or if the advice does not work."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        node.daemon = "coatcheckd_failpoints"
        node.environment = {"COAT_FAILPOINT": "apply_before=error@30+"}
        c.kill_all_and_start()
        c.wait_leader(1)
        for last in range(30):
            c.cli("--timeout", "3000", "set", f"k{last}", f"value {last:02}")
            if "replica_stopped" in node.said():
                break
        damage(node, b"value %02d" % last)  # which each reopening reads
        wait_status(c, "its log cannot be read")
        done = c.cli("recover", "--force")
        expect(done.code and "restart that node" in done.err, done.err)
        node.environment = {}
        expect(node.stop() == 0, "it stops")
        node.start().wait_ready()
        recover(c)
        must_have(c, range(last))


@test(full=True)
def an_outdated_map_costs_only_a_restart():
    """Breaks if a replica that the saved map lacks is deleted or stays out."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        old = shutil.copy(f"{node.data}/map", c.folder)
        ask(c, "group", "add", "--wait")
        write(c, range(20))
        expect(node.stop() == 0, "it stops")
        for name in ("map", "copies/map"):
            shutil.copy(old, f"{node.data}/{name}")
        node.start().wait_ready()
        wait_status(c, "out of date: restart the node")
        expect(node.stop() == 0, "it stops")
        node.start().wait_ready()
        must_have(c, range(20))


@test(full=True)
def a_replica_starts_once_the_open_file_limit_is_raised():
    """Breaks if a replica that was refused stays out of service."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        write(c, range(20))
        node.prefix = ["prlimit", "--nofile=320"]  # enough for one more
        c.kill_all_and_start()
        ask(c, "group", "add", "2")
        wait_status(c, "open files is too low")
        expect(node.stop() == 0, "it stops")
        node.prefix = []
        node.start().wait_ready()
        wait_rebuilt(c)
        must_have(c, range(20))
