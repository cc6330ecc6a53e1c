"""test_disk_errors.py - a disk that fails without changing a byte costs no
data. programs/failing_disk.c makes the errors."""
import itertools
import os
import shutil

from cluster import Cluster, expect, program, wait_until
from failures.test_quarantine import (damage, files, must_have, recover,
                                      wait_rebuilt, wait_status, write)
from failures.test_recover import wait_in_step
from harness import test


def failing(node, calls, path="", nth=None):
    """Sets the errors of the node's next start. They last until the returned
    file is removed."""
    flag = os.path.join(node.folder, "failing")
    open(flag, "w").close()
    node.environment = {
        "LD_PRELOAD": program("libfailing_disk.so"),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") +
        ":verify_asan_link_order=0",
        "FAILING_PATH": os.path.join(os.path.realpath(node.data), path),
        "FAILING_CALLS": calls, "FAILING_FLAG": flag,
        **({"FAILING_NTH": str(nth)} if nth else {})}
    return flag


def written(c):
    """Stops the only node, with some keys in its store."""
    write(c, range(3))
    expect(c.nodes[1].stop() == 0, "it stops")
    return c.nodes[1]


@test
def a_store_that_cannot_be_synced_is_retried_and_not_given_up():
    """Breaks if a disk error at a start quarantines a store, or if `recover`
    calls it gone or drops it."""
    with Cluster(nodes=1, groups=2) as c:
        node = written(c)
        flag = failing(node, "sync", "groups/1/store-0/MANIFEST")
        node.start().wait_ready()
        wait_status(c, "the disk fails")
        said = c.cli("recover").text
        expect("may be intact" in said and "is gone" not in said and
               "are lost" not in said, said)
        done = c.cli("recover", "--force")
        expect(done.code and "may have its data" in done.err, done.err)
        os.remove(flag)
        c.wait_healthy()
        must_have(c, range(3))


def fail_each_call(calls):
    with Cluster(nodes=1, groups=1) as c:
        node = written(c)
        saved = shutil.copytree(node.data, os.path.join(c.folder, "saved"))

        def serves():
            expect(" mode=2 " not in node.said(), node.said())  # quarantined
            return not node.running() or c.cli(
                "--timeout", "300", "get", "k0").code == 0

        for nth in itertools.count(1):
            shutil.rmtree(node.data)
            shutil.copytree(saved, node.data)
            flag = failing(node, calls, nth=nth)
            node.start()
            wait_until(lambda: not node.running() or
                       "node_ready" in node.said(), 60, "the start ends")
            wait_until(serves, 30, f"it serves or exits after call {nth}")
            os.remove(flag)
            said = node.said()
            if not node.running():  # as its service manager would
                node.start().wait_ready()
            c.wait_healthy()
            must_have(c, range(3))
            expect("_lost" not in said and "damage" not in said, said)
            node.kill()
            if "failing_disk:" not in said:
                break
        expect(nth > 5, "calls were made to fail")


@test(full=True)
def no_failed_sync_or_write_of_a_start_costs_data():
    """Breaks if any of them, failing once, is taken for damage."""
    fail_each_call("sync write")


@test(full=True)
def no_failed_read_of_a_start_costs_data():
    """Breaks if any of them, failing once, is taken for damage."""
    fail_each_call("read")


@test(full=True)
def no_failed_open_of_a_start_costs_data():
    """Breaks if any of them, failing once, is taken for damage."""
    fail_each_call("open")


@test(full=True)
def a_store_that_never_opens_is_replaced():
    """Breaks if a lasting error leaves its group short of a replica."""
    with Cluster(nodes=3, groups=1) as c:
        node = c.nodes[3]
        write(c, range(3))
        expect(node.stop() == 0, "it stops")
        failing(node, "read", "groups/1/store-0/")
        node.start().wait_ready()
        wait_status(c, "the disk fails")
        write(c, range(6))
        wait_until(lambda: "replica_comes" in node.said(), 120, "a new replica")
        wait_rebuilt(c)
        must_have(c, range(6))


@test(full=True)
def the_only_store_can_be_given_up_as_recover_advises():
    """Breaks if a lasting error keeps a group's slots out of service."""
    with Cluster(nodes=1, groups=2) as c:
        node = written(c)
        failing(node, "read", "groups/1/store-0/")
        node.start().wait_ready()
        expect("move the group's folder" in c.cli("recover", "--force").err,
               "advice")
        expect(node.stop() == 0, "it stops")
        shutil.move(f"{node.data}/groups/1", c.folder)
        node.start().wait_ready()
        expect("group 1 is gone" in recover(c), "the loss is told")
        write(c, range(20))
        must_have(c, range(20))


@test(full=True)
def recover_reopens_a_quarantined_store():
    """Breaks if --force drops a store that has read back wrong only once."""
    with Cluster(nodes=1, groups=2) as c:
        node = written(c)
        manifest, = files(node, "groups/1/store-0/MANIFEST-*")
        sound = shutil.copy(manifest, c.folder)
        damage(node, b"leveldb", "groups/1/store-0/MANIFEST-*")
        node.start().wait_ready()
        expect("group 1 is gone" in c.cli("recover").text, "while it is wrong")
        shutil.copy(sound, manifest)
        done = c.cli("recover", "--force")
        expect("nothing to do" in done.err, done.text + done.err)
        must_have(c, range(3))


@test(full=True)
def failed_reads_of_running_stores_cost_no_replica():
    """Breaks if an error on all nodes at once quarantines their stores."""
    with Cluster(nodes=3, groups=1) as c:
        c.set("large", os.urandom(100000))  # no start reads it
        wait_in_step(c)
        flags = []
        for node in c.nodes.values():
            expect(node.stop() == 0, "it stops")
        for node in c.nodes.values():
            flags.append(failing(node, "read", "groups/1/store-0/"))
            os.remove(flags[-1])
            node.start().wait_ready()
        c.wait_healthy()
        for flag in flags:
            open(flag, "w").close()
        expect(c.cli("--timeout", "3000", "get", "large").code, "it fails")
        wait_status(c, "cannot be read")
        for flag in flags:
            os.remove(flag)
        c.wait_healthy()
        expect(len(c.get("large")) == 100000, "the value is read again")
        for node in c.nodes.values():
            expect(" mode=2 " not in node.said(), node.said())
