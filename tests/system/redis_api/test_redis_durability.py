"""test_redis_durability.py - WAIT, SAVE and related commands."""
from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from redis_txn.test_scripts import fails, same
from resp import Resp


@test
def wait_and_save_report_what_is_on_disk():
    """Breaks if a durability command blocks forever, or reports more replicas
    than a majority has, or a file that does not exist."""
    r = Resp(shared_cluster().nodes[1].redis_port)
    same(r.pipeline([("SET", "durable", 1), ("WAIT", 1, 0), ("WAIT", 2, 0),
                     ("WAITAOF", 1, 1, 0), ("ROLE",), ("DEL", "durable")]),
         ["OK", 1, 1, [1, 1], [b"master", 0, []], 1])
    same(r.pipeline([("MULTI",), ("WAIT", 1, 0), ("EXEC",)])[2], [1])
    for save in "SAVE", "BGSAVE", "BGSAVE SCHEDULE", "BGREWRITEAOF":
        fails(r.ask(*save.split()), "coatcheck backup")
    same(r.ask("LASTSAVE"), 0)
    expect(b"rdb_last_save_time:0\r" in r.ask("INFO", "persistence"), "INFO")
    fails(r.ask("WAIT", "one", 0), "not an integer")
    fails(r.ask("WAITAOF", 1, 1, -1), "timeout is negative")
    r.close()


@test(full=True)
def wait_counts_no_replica_where_there_is_none():
    """Breaks if WAIT ignores the cluster's number of replicas."""
    with Cluster(nodes=1, groups=1) as c:
        same(Resp(c.nodes[1].redis_port).ask("WAIT", 1, 0), 0)


@test
def a_node_is_loading_until_it_has_served():
    """Breaks if a health check starts an application too early, or restarts a
    node during a later outage."""
    def says(node):
        r = Resp(node.redis_port, node.host)
        ping, info = r.pipeline([("PING",), ("INFO", "persistence")])
        r.close()
        return ping.split()[0], b"\nloading:1" in info

    with Cluster(nodes=2, groups=1, replicas=2) as c:
        first, second = c.nodes.values()
        wait_until(lambda: says(first) == ("PONG", False), 30, "it serves")
        second.kill()
        wait_until(lambda: c.cli("--timeout=1s", "get", "k").code > 1, 30,
                   "it has no majority")
        same(says(first), ("PONG", False))
        first.kill()
        first.start().wait_ready()
        same(says(first), ("LOADING", True))
        second.start().wait_ready()
        wait_until(lambda: says(first) == ("PONG", False), 30, "it serves")
