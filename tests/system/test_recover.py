"""test_recover.py - two of three machines are lost for ever: the last one goes
on, and others join it. Or a group is, with all its replicas."""
import json
import os
import shutil

import cluster
from cluster import Cluster, Node, expect, wait_until
from harness import test
from test_moves import ask, copying, fill, over, slots_of


def recover(c, *more, code=0, words=""):
    done = c.cli("recover", "--lost", "2,3", *more, endpoint=1, seconds=150)
    said = done.text + done.err
    expect(done.code == code and words in said,
           f"recover {more}: {done.code}, not {code} with '{words}': {said}")
    return done.text


def joins(c, number):
    """A blank node is let in, as `number` for this test."""
    n = Node(c.folder, number, cluster.free_base_port(1) + 10 - 10 * number)
    n.extra = ["--join", c.nodes[1].endpoint]
    c.nodes[number] = n
    n.start().wait_ready()
    return n


@test
def the_last_of_three_goes_on():
    """Whoever has lost two of three machines would have lost all that is on the
    third, too."""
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

        # Whoever does it gives up on the way, and the last node falls.
        c.cli("--timeout", "100", "recover", "--lost", "2,3", "--force",
              endpoint=1)
        c.nodes[1].kill()
        c.nodes[1].start().wait_ready()

        def goes_on():
            return c.cli("recover", "--lost", "2,3", "--force", endpoint=1,
                         seconds=150).code == 0
        wait_until(goes_on, 120, "the groups go on")
        recover(c, "--force")  # again: nothing is left to do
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


@test
def the_last_of_three_goes_on_a_second_time():
    """Breaks if a node that has run since the first recovery takes its data for
    an earlier replica's at the second one, and removes the last copy."""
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
        # The cluster's numbers for them have leapt.
        ids = [int(n["node"]) for n in c.status(endpoint=1)["nodes"]
               if n["reachable"] and int(n["node"]) != 1]
        c.nodes = {1: c.nodes[1], **dict(zip(ids, joined, strict=True))}
        lose(*ids)
        for i in range(10):
            expect(c.get(f"key {i}", endpoint=1) == b"%d" % i, f"key {i}")
        c.set("new", b"1", endpoint=1)


@test
def slots_of_a_group_that_is_gone_are_served_again():
    """Breaks if its slots never serve, or a move from it never ends; or if the
    operator is not told before that old keys go. The meta group lives."""
    with Cluster(nodes=3, groups=3, replicas=1) as c:
        keys = [f"k{i}" for i in range(200)]
        ask(c, "mset", *[word for key in keys for word in (key, "v")])
        fill(c, keys=300)
        base, later = (os.path.join(c.folder, n) for n in ("base", "later"))
        ask(c, "backup", base)
        gone = next(g for g in (1, 2, 3) if c.wait_leader(g) == 3)
        heir = gone % 3 + 1
        ask(c, "move-rate", "64K")
        had = slots_of(c, gone)
        rows = json.loads(ask(c, "-o", "json", "map"))["slots"]
        its = [f"{r['first']}-{r['last']}" for r in rows
               if int(r["group"]) == gone]
        ask(c, "move", "slots", ",".join(its[20:]), "--to", str(heir))
        partly = copying(c)["slots"]
        c.nodes[3].kill()
        shutil.rmtree(c.nodes.pop(3).data)
        wait_until(lambda: f"group {gone} has no leader" in
                   ask(c, "move", "list"), 60, "the move says why it waits")

        def told():
            done = c.cli("recover", "--lost", "3")
            return done.code == 0 and done.text
        text = wait_until(told, 60, "what is missing is told")
        for words in ("the meta group has its majority",
                      f"group {gone} is gone", "takes it out of the cluster",
                      f"{partly} slots: only a part of a move's copy is left",
                      f"{had - partly} slots: no group that is left has"):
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


@test
def a_seal_counts_when_it_is_on_every_disk():
    """Breaks if the recovery goes on while a node has the seal only in memory:
    started again, its replicas would take part as if nothing had been."""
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
            return "still under way" in done.err
        wait_until(waits, 60, "it waits for the map to be saved")
        wait_until(lambda: "cannot save the cluster map" in
                   c.cli("status").text, 60, "status says why")
        groups = json.loads(ask(c, "-o", "json", "group", "list"))
        expect(len(groups) == 3, f"no group has gone yet: {groups}")
        node.kill()
        node.environment = {}
        node.start().wait_ready()
        wait_until(lambda: force("30000").code == 0, 120, "it goes on")
