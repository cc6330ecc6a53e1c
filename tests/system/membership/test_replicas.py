"""test_replicas.py - replicas move between running nodes under load, while the
source and target nodes are killed."""
import os

from cluster import Cluster, Hammer, expect, wait_until
from harness import test


def placed(c, group):
    """Returns the nodes that have a voter of `group`."""
    return {n for (g, n), r in c.replicas_seen().items()
            if g == group and r["role"] in ("leader", "follower", "candidate")}


def data_of(c, group, node):
    return os.path.join(c.nodes[node].data, "groups", str(group))


def move(c, group, start, end):
    done = c.cli("replica", "move", str(group), str(start), str(end))
    expect(done.code == 0, f"replica move: {done.code} {done.text}{done.err}")


def moved(c, group, start, end):
    """Waits until the replica votes on `end` and its data is gone from
    `start`."""
    wait_until(lambda: end in placed(c, group) and
               start not in placed(c, group), 90,
               f"group {group} has gone from node {start} to node {end}")
    wait_until(lambda: not os.path.exists(data_of(c, group, start)), 30,
               f"node {start} has removed what it had of group {group}")


@test
def a_replica_moves_to_another_node_and_back_under_load():
    """Breaks if a replica cannot move under load, if the source keeps its
    data, or if a replica that moves back uses old data."""
    with Cluster(nodes=4, groups=3, replicas=3) as c:
        done = c.cli("pause")
        expect(done.code == 0, f"pause: {done.code} {done.err}")
        hammer = Hammer(c, keys=10**8, concurrency=16)
        hammer.wait_acknowledged(2000)
        start = sorted(placed(c, 1))[0]
        end = ({1, 2, 3, 4} - placed(c, 1)).pop()
        move(c, 1, start, end)
        moved(c, 1, start, end)
        move(c, 1, end, start)
        moved(c, 1, end, start)
        hammer.interrupt()
        hammer.verify()


@test(full=True)
def a_move_goes_on_after_both_ends_were_killed():
    """Breaks if a partly created replica is lost, or votes without data that
    it has acknowledged."""
    with Cluster(nodes=4, groups=3, replicas=3) as c:
        hammer = Hammer(c, keys=10**8, concurrency=16)
        hammer.wait_acknowledged(2000)
        start = sorted(placed(c, 1))[0]
        end = ({1, 2, 3, 4} - placed(c, 1)).pop()
        move(c, 1, start, end)
        for node in (end, start):
            c.nodes[node].kill()
            c.nodes[node].start()
        for node in (end, start):
            c.nodes[node].wait_ready()
        moved(c, 1, start, end)
        hammer.interrupt()
        hammer.verify()
