"""test_following.py - leaders move to the node that their clients use, or
Sentinel sends the clients to them."""
import binascii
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


@test(full=True)
def leaders_spread_when_only_a_cluster_client_remains():
    """Breaks if a cluster client that reads the slot map at another node
    counts as stationary on a port that it shares with plain clients."""
    def homes():
        return {home for group, home in c.homes().items() if group}

    def gathered():
        plain.pipeline([("GET", key) for key in keys])
        return homes() == {1}

    def spread_again():
        ranges = seed.ask("CLUSTER", "SLOTS")
        for key in keys:
            slot = binascii.crc_hqx(key.encode(), 0) % 16384
            port = next(r[2][1] for r in ranges if r[0] <= slot <= r[1])
            masters_by_port[port].ask("GET", key)
        return homes() == {1, 2, 3}

    keys = [f"key{i}" for i in range(60)]
    with Cluster(start=False) as c, contextlib.ExitStack() as stack:
        for node in c.nodes.values():
            node.has_cluster_port = False
        c.start()
        plain, seed, *others = (
            stack.enter_context(contextlib.closing(connect(c, n, "redis_port")))
            for n in (1, 2, 1, 2, 3))
        masters_by_port = {c.nodes[n].redis_port: others[n - 1]
                           for n in c.nodes}
        wait_until(gathered, 120, "node 1 leads all groups")
        c.wait_homes()
        wait_until(spread_again, 120, "all nodes lead")


@test(ci=True)
def a_rebalance_leaves_the_only_name_with_the_leaders():
    """Breaks if it sends the clients away from the node that leads all."""
    with Cluster(groups=2, sentinel=True) as c:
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
