"""test_following.py - leaders move to the node that their clients use, or
Sentinel sends the clients to them."""
import contextlib

from cluster import Cluster, expect, wait_until
from harness import test
from redis_apps.test_sentinel import (LOOK_UP, REBALANCE, agree, ask, connect,
                                      masters, spread)


@test(full=True)
def leaders_follow_the_sentinel_master():
    """Breaks if Redis requests do not count for their node, if leaders stay
    with a failed master, or if the setting does not spread them again."""
    def leaders():
        return sorted(n for (group, n), r in c.replicas_seen().items()
                      if group and r["role"] == "leader")

    def gather(n):
        def gathered():
            r.pipeline([("SET", f"key{i}", i) for i in range(30)])
            r.pipeline([("MULTI",), ("INCR", "a"), ("INCR", "b"), ("EXEC",)])
            return leaders() == [n] * 6 and all(
                home == n for group, home in c.homes().items() if group)
        with contextlib.closing(connect(c, n, "redis_port")) as r:
            wait_until(gathered, 120, f"node {n} leads all groups")

    with Cluster(sentinel=True) as c:
        first = spread(c)[0]
        gather(first)
        said = c.cli("plan").err
        expect("6 of 6 leaders follow their clients" in said, said)
        c.nodes[first].kill()
        second = wait_until(
            lambda: (n := masters(c, first % 3 + 1)[0]) != first and n, 60,
            "a new master")
        gather(second)
        c.nodes[first].start().wait_ready()
        said = c.cli("follow-clients", "off").text
        expect("do not follow" in said, said)
        wait_until(lambda: leaders() == [1, 1, 2, 2, 3, 3], 60, "even leaders")


@test(ci=True)
def a_rebalance_leaves_the_only_name_with_the_leaders():
    """Breaks if it sends the clients away from the node that leads all, where
    the clients of a name are not spread."""
    with Cluster(groups=2, sentinel=True,
                 options=["--redis-sentinel-spread=off"]) as c:
        port = wait_until(lambda: ask(c, 1, *LOOK_UP, "mymaster"), 30, "a name")
        n = next(n for n, node in c.nodes.items()
                 if node.redis_port != int(port[1]))
        expect(c.cli("pause").code == 0, "pause")  # else leaders spread again
        for group in 1, 2:
            done = c.cli("leader", "transfer", str(group), str(n))
            expect(done.code == 0, done.err)
        wait_until(lambda: ask(c, 1, *REBALANCE) == 0 and
                   int(ask(c, 1, *LOOK_UP, "mymaster")[1]) ==
                   c.nodes[n].redis_port, 30, "the name is at the leader")


@test(full=True)
def names_go_to_a_leader_that_does_not_follow():
    """Breaks if one group's clients are forwarded for good, or if the move
    closes their connections."""
    with Cluster(groups=1, sentinel=True) as c:
        first = c.wait_home(1)
        wait_until(lambda: ask(c, 1, *REBALANCE) == 0, 30, "a rebalance")
        agree(c, c.nodes, on=[first])
        client, second = connect(c, first, "redis_port"), first % 3 + 1
        done = c.cli("leader", "transfer", "1", str(second))
        expect(done.code == 0, done.err)
        agree(c, c.nodes, on=[second])
        expect(client.ask("SET", "k", "v") == "OK", "the old master serves")
