"""test_recover.py - `coatcheck recover` after the permanent loss of a
majority, or of all replicas of a group."""
import contextlib
import glob
import json
import os
import shutil

import cluster
from cluster import Cluster, Hammer, Node, expect, wait_until
from failures.test_damage import flip_bytes_in_tables
from harness import test
from membership.test_moves import ask, copying, fill, over, slots_of


def recover(c, *more, code=0, words=""):
    done = c.cli("recover", "--lost", "2,3", *more, endpoint=1, seconds=150)
    said = done.text + done.err
    expect(done.code == code and words in said,
           f"recover {more}: {done.code}, not {code} with '{words}': {said}")
    return done.text


def joins(c, number):
    """Starts a new node that joins the cluster, as c.nodes[number]."""
    n = Node(c.folder, number, cluster.free_base_port(1) + 10 - 10 * number)
    n.extra = ["--join", c.nodes[1].endpoint]
    c.nodes[number] = n
    n.start().wait_ready()
    return n


@test(full=True)
def the_last_of_three_goes_on():
    """Breaks if losing two of three nodes also loses the data on the third."""
    with Cluster(nodes=3, groups=3) as c:
        for i in range(30):
            c.set(f"key {i}", b"%d" % i)
        recover(c, code=4, words="is not lost: it answers")
        for number in (2, 3):
            c.nodes[number].kill()
            shutil.rmtree(c.nodes.pop(number).data)

        def told():
            done = c.cli("-o", "json", "recover", "--lost", "2,3", endpoint=1)
            return done.code == 0 and json.loads(done.text)
        report = wait_until(told, 60, "what may be missing is told")
        expect({g["state"] for g in report["groups"]} == {"lost"} and
               not report["changed"], f"all groups have lost most: {report}")

        # Interrupt the recovery, and crash the surviving node.
        c.cli("--timeout", "100", "recover", "--lost", "2,3", "--force",
              endpoint=1)
        c.nodes[1].kill()
        c.nodes[1].start().wait_ready()

        def goes_on():
            return c.cli("recover", "--lost", "2,3", "--force", endpoint=1,
                         seconds=150).code == 0
        wait_until(goes_on, 120, "the groups go on")
        recover(c, "--force")  # repeating it is harmless
        for i in range(30):
            expect(c.get(f"key {i}", endpoint=1) == b"%d" % i, f"key {i}")
        c.set("new", b"1", endpoint=1)
        c.nodes[1].kill()
        c.nodes[1].start().wait_ready()
        first, second = joins(c, 4), joins(c, 5)

        def whole():
            status = c.status(endpoint=1)
            return status and status["healthy"] and all(
                g["replicas"] == 3 for g in status["groups"])
        wait_until(whole, 120, "three replicas of each group again")
        c.set("newer", b"2", endpoint=first.endpoint)
        expect(c.get("newer", endpoint=second.endpoint) == b"2" and
               c.get("new", endpoint=second.endpoint) == b"1",
               "reads and writes go on")


@test(ci=True)
def the_last_of_three_goes_on_a_second_time():
    """Breaks if, in a second recovery without a restart, the survivor mistakes
    its data for an obsolete replica and deletes the last copy."""
    def lose(*numbers):
        for number in numbers:
            c.nodes[number].kill()
            shutil.rmtree(c.nodes.pop(number).data)

        def goes_on():
            done = c.cli("--timeout", "10000", "recover", "--lost",
                         ",".join(map(str, numbers)), "--force", endpoint=1)
            expect("replica_goes" not in c.nodes[1].said(),
                   "the last node gives up a replica")
            return done.code == 0
        wait_until(goes_on, 120, f"the groups go on without {numbers}")

    def whole():
        status = c.status(endpoint=1)
        return status and status["healthy"] and all(
            g["replicas"] == 3 for g in status["groups"]) and all(
            r["role"] in ("leader", "follower")
            for r in c.replicas_seen().values())

    with Cluster(nodes=3, groups=1) as c:
        for i in range(10):
            c.set(f"key {i}", b"%d" % i)
        c.wait_healthy()
        lose(2, 3)
        joined = [joins(c, 4), joins(c, 5)]
        wait_until(whole, 120, "three replicas of each group again")
        # A recovery skips node ids, so look up the new nodes' ids.
        ids = [int(n["node"]) for n in c.status(endpoint=1)["nodes"]
               if n["reachable"] and int(n["node"]) != 1]
        c.nodes = {1: c.nodes[1], **dict(zip(ids, joined, strict=True))}
        lose(*ids)
        for i in range(10):
            expect(c.get(f"key {i}", endpoint=1) == b"%d" % i, f"key {i}")
        c.set("new", b"1", endpoint=1)


@test(full=True)
def slots_of_a_group_that_is_gone_are_served_again():
    """Breaks if a lost group's slots are never served again, if a move from it
    never ends, or if the operator is not warned of the data loss. The meta
    group survives in this test."""
    with Cluster(nodes=3, groups=3, replicas=1) as c:
        keys = [f"k{i}" for i in range(200)]
        ask(c, "mset", "--per-key", *[w for key in keys for w in (key, "v")])
        fill(c, keys=300)
        base, later = (os.path.join(c.folder, n) for n in ("base", "later"))
        ask(c, "backup", base)
        gone = next(g for g in (1, 2, 3) if c.wait_leader(g) == 3)
        heir = gone % 3 + 1
        ask(c, "move-rate", "64K")
        had = slots_of(c, gone)
        rows = json.loads(ask(c, "-o", "json", "map"))["slots"]
        its = next(r for r in rows if int(r["group"]) == gone)
        ask(c, "move", "slots", f"{int(its['first']) + 30}-{its['last']}",
            "--to", str(heir))
        partly = copying(c)["slots"]
        c.nodes[3].kill()
        shutil.rmtree(c.nodes.pop(3).data)
        wait_until(lambda: f"group {gone} has no known leader" in
                   ask(c, "move", "list"), 60, "the move says why it waits")

        def told():
            done = c.cli("recover", "--lost", "3")
            return done.code == 0 and done.text
        text = wait_until(told, 60, "what is missing is told")
        for words in ("the meta group has its majority",
                      f"group {gone} is gone", "removes it from the cluster",
                      f"{partly} slots: only part of the copy made by a move",
                      f"{had - partly} slots: no surviving group has"):
            expect(words in text, f"'{words}' is not in: {text}")
        wait_until(lambda: c.cli("recover", "--lost", "3", "--force",
                                 seconds=150).code == 0, 120, "it goes on")
        groups = json.loads(ask(c, "-o", "json", "group", "list"))
        expect({g["group"] for g in groups} == {1, 2, 3} - {gone} and over(c),
               f"the group and its move have gone: {groups}")
        left = ask(c, "scan", "--keys", "--prefix", "k").split()
        expect(100 < len(left) and set(left) <= set(keys), f"left: {left}")
        ask(c, "mset", *[word for key in keys for word in (key, "new")])
        expect(int(ask(c, "count", "--prefix", "k")) == len(keys), "all serve")
        done = c.cli("backup", later, "--base", base)
        expect(done.code == 4 and "before groups were recovered" in done.err,
               f"keys may have gone back since the base: {done.err}")
        ask(c, "backup", later)


@test(full=True)
def a_seal_counts_when_it_is_on_every_disk():
    """Breaks if the recovery proceeds before every node has persisted that the
    affected groups are sealed (stopped). A restart would reactivate them."""
    with Cluster(nodes=3, groups=3, replicas=1) as c:
        c.nodes[3].kill()
        shutil.rmtree(c.nodes.pop(3).data)
        node = c.nodes[2]
        node.kill()
        node.daemon = "coatcheckd_failpoints"
        node.environment = {"COAT_FAILPOINT": "map_before=error@1+"}
        node.start().wait_ready()

        def force(ms):
            return c.cli("--timeout", ms, "recover", "--lost", "3", "--force",
                         seconds=150)

        def waits():
            done = force("1000")
            expect(done.code != 0, "it went on without node 2's disk")
            return "still in progress" in done.err
        wait_until(waits, 60, "it waits for the map to be saved")
        wait_until(lambda: "cannot save the cluster map" in
                   c.cli("status").text, 60, "status says why")
        groups = json.loads(ask(c, "-o", "json", "group", "list"))
        expect(len(groups) == 3, f"no group has gone yet: {groups}")
        node.kill()
        node.environment = {}
        node.start().wait_ready()
        wait_until(lambda: force("30000").code == 0, 120, "it goes on")


def damage_store(node):
    expect(node.stop() == 0, "it stops")
    flip_bytes_in_tables(node, most=1)
    node.start().wait_ready()


def report_of(c, *args, group=1):
    """Waits for the report of `recover`, and returns the part about
    `group`."""
    def told():
        done = c.cli("-o", "json", "recover", *args, endpoint=1)
        return done.code == 0 and json.loads(done.text)["groups"][group]
    return wait_until(told, 60, "what is left is told")


def wait_in_step(c):
    def in_step(group):
        rows = [r for (g, _), r in c.replicas_seen().items() if g == group]
        return len(rows) == len(c.nodes) and len(
            {r[index] for r in rows
             for index in ("last_index", "applied_index")}) == 1
    wait_until(lambda: in_step(0) and in_step(1), 60,
               "all replicas have applied everything")


@contextlib.contextmanager
def missed_by_node_2(c):
    """Keeps node 2 down during the block, and then kills nodes 3, 4 and 5."""
    wait_in_step(c)
    expect(c.nodes[2].stop() == 0, "the sound one stops")
    behind = c.nodes.pop(2)
    yield
    wait_in_step(c)
    for number in (3, 4, 5):
        c.nodes.pop(number).kill()
    expect(c.nodes[1].stop() == 0, "no leader is left to tell it")
    c.nodes[2] = behind
    for node in c.nodes.values():
        node.start().wait_ready()


def go_on_preferring(c, *words):
    def goes_on():
        done = c.cli("recover", "--lost", "3,4,5", "--force", "--prefer",
                     *words, seconds=150)
        return done.code == 0
    wait_until(goes_on, 120, "it goes on")


@test
def a_sound_store_is_not_given_up_for_a_damaged_one():
    """Breaks if only the logs are compared, so that the last intact copy is
    deleted."""
    lost = ("--lost", "3,4,5")
    with Cluster(nodes=5, groups=1, replicas=5) as c:
        hammer = Hammer(c, keys=3000)
        hammer.wait()
        with missed_by_node_2(c):
            c.set("latest", b"1")
        damage_store(c.nodes[1])

        g = report_of(c, *lost)
        expect((g["node"], g["store"], g["ahead"]["node"]) ==
               (2, "sound", 1), f"the sound one would go on: {g}")
        g = report_of(c, *lost, "--prefer", "latest")
        expect((g["node"], g["store"]) == (1, "damaged"), f"or not: {g}")
        text = ask(c, "recover", *lost)
        expect("but its store is damaged\n  node 2 is used with" in text, text)
        wait_until(lambda: "then add --prefer" in c.cli(
            "recover", *lost, "--force").err, 30, "the operator has to choose")
        # An interrupted recovery keeps its choice when resumed with --no-read.
        c.cli("--timeout", "100", "recover", *lost, "--force", "--prefer",
              "sound")
        go_on_preferring(c, "sound", "--no-read")
        hammer.verify()
        expect(c.get("latest") is None, "what only the other had is missing")


@test
def prefer_latest_keeps_the_latest_writes():
    """Breaks if `recover` forgets --prefer after it has stopped the groups."""
    with Cluster(nodes=5, groups=1, replicas=5) as c:
        Hammer(c, keys=3000).wait()
        with missed_by_node_2(c):
            c.set("latest", b"1")
        damage_store(c.nodes[1])
        go_on_preferring(c, "latest")
        expect(c.get("latest") == b"1", "what only the damaged one had")


@test(full=True)
def the_meta_group_goes_on_with_an_older_sound_store():
    """Breaks if a node with a newer map does not follow the chosen
    survivor."""
    with Cluster(nodes=5, groups=1, replicas=5) as c:
        with missed_by_node_2(c):
            ask(c, "keyspace", "create", "late")
            ask(c, "--keyspace", "late", "set", "key", "1")
        # Damage the store while the node runs, because startup would read all
        # of such a small store.
        flip_bytes_in_tables(c.nodes[1], group=0)
        g = report_of(c, "--lost", "3,4,5", group=0)
        expect((g["node"], g["ahead"]["node"]) == (2, 1), f"the heir: {g}")
        go_on_preferring(c, "sound")
        ask(c, "keyspace", "create", "new")
        expect(c.cli("--keyspace", "new", "get", "key").code == 1,
               "no id is given twice")
        expect(ask(c, "--keyspace", "late", "get", "key").strip() == "1",
               "the latest map counts")


@test
def damage_of_the_last_store_is_told_before():
    """Breaks if `recover` reports a damaged store as intact, or if its check
    stops the replica."""
    with Cluster(nodes=3, groups=1, options=["--threads", "2"]) as c:
        Hammer(c, keys=3000).wait()
        wait_in_step(c)
        for number in (2, 3):
            c.nodes.pop(number).kill()
        expect(report_of(c, "--lost", "2,3")["store"] == "sound", "whole yet")
        wait_until(lambda: not glob.glob(f"{c.nodes[1].data}/groups/*/send-*"),
                   30, "the checkpoints are gone")
        damage_store(c.nodes[1])
        expect(report_of(c, "--lost", "2,3")["store"] == "damaged", "no more")
        recover(c, "--force", words="the store of node 1 is damaged")
        c.set("new", b"1")
