"""test_following.py - leaders move to the node that their clients use."""
import contextlib

from cluster import Cluster, expect, wait_until
from harness import test
from redis_apps.test_sentinel import connect, masters, spread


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
