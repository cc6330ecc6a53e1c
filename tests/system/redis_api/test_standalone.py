"""test_standalone.py - with `redis-mode: standalone`, the ordinary port looks
like one server. test_pipeline_order.py tests the order of its pipelines."""
from cluster import Cluster, expect, wait_until
from harness import test
from http_api.test_http_redis import run, same
from http_client import API, Http
from real_servers import VALKEY_9, RealRedis
from redis_api.test_redis_scan import (
    act_like_cluster_clients, each_sees_a_share, each_sees_all, fill)
from resp import Resp

STANDALONE = ("--redis-mode", "standalone")
# Redis Cluster answers these differently from a single server.
TELLTALE = [line.split() for line in (
    "CLUSTER INFO,CLUSTER SLOTS,CLUSTER SHARDS,CLUSTER NODES,CLUSTER MYID,"
    "CLUSTER HELP,CLUSTER COUNTKEYSINSLOT 1,CLUSTER,ASKING,INFO cluster,ROLE,"
    "CONFIG GET cluster-enabled,CONFIG GET databases,SENTINEL MASTERS,"
    "MSET a 1 b 2 c 3,MGET a b c,RENAME c d,WATCH a b,MULTI,INCR a,INCR b,"
    "CLUSTER SLOTS,EXEC,RPUSH l x,BLPOP k l 0,CLIENT SETNAME cluster,DBSIZE,"
    "SELECT 3,SET a 1,DBSIZE,RESET,CLUSTER SLOTS,SPUBLISH a x,"
    "PUBSUB SHARDNUMSUB a b").split(",")] + [
    ["EVAL", "#!lua flags=no-cluster\nreturn redis.call('MGET', 'a', 'b')", 0],
    ["EVAL", "return redis.call('INFO', 'cluster')", 0],
    ["EVAL", "return redis.pcall('CLUSTER', 'SLOTS')", 0],
    ["FUNCTION", "LOAD", "#!lua name=l\nredis.register_function{function_name="
     "'f', callback=function(keys) return keys end, flags={'no-cluster'}}"],
    ["FCALL", "f", 2, "a", "b"]]


def mode(port):
    r = Resp(port)
    said = r.ask("HELLO", 3)[b"mode"]
    expect(b"redis_mode:%s\r" % said in r.ask("INFO"), "INFO and HELLO differ")
    return said.decode()


def compare(node, real, commands):
    ours, theirs = Resp(node.redis_port), Resp(real.port)
    for command in *commands, ("SSUBSCRIBE", "a", "b"):
        same((command, ours.ask(*command)), (command, theirs.ask(*command)))
    same(ours.read(), theirs.read())  # the reply for the second channel


@test
def a_standalone_node_answers_as_one_redis_server():
    """Breaks if a library can detect a cluster at the ordinary port, or no
    longer finds one at the cluster port."""
    with Cluster(1, 2, options=STANDALONE) as c, RealRedis() as real:
        node = c.nodes[1]
        compare(node, real, TELLTALE)
        same(mode(node.redis_port), "standalone")
        same(mode(node.cluster_port), "cluster")
        (_, _, owner), = Resp(node.cluster_port).ask("CLUSTER", "SLOTS")
        same(owner[1], node.cluster_port)


@test(full=True)
def a_standalone_node_accepts_what_valkey_does():
    """Breaks if a client for Valkey gets an error while it connects."""
    with RealRedis(VALKEY_9) as real, Cluster(1, 2, options=STANDALONE) as c:
        compare(c.nodes[1], real, [
            ["READONLY"], ["READWRITE"], ["CLUSTER", "KEYSLOT", "a"],
            ["CLIENT", "CAPA", "redirect"], *TELLTALE])


@test(full=True)
def the_mode_changes_node_by_node():
    """Breaks if nodes of both modes cannot serve one cluster, or if the mode
    reaches the cluster port or the Sentinel port."""
    with Cluster(groups=3, options=(*API, "--redis-mode=cluster"),
                 sentinel=True) as c:
        for node in c.nodes.values():
            same(mode(node.redis_port), "cluster")
            node.stop()
            node.extra = [*API, *STANDALONE]
            node.start().wait_ready()
            c.wait_healthy()
            c.wait_homes()
            clients, keys = fill(c, 200)
            act_like_cluster_clients(clients)
            each_sees_all(clients, keys)
            each_sees_a_share(
                c, [Resp(n.cluster_port) for n in c.nodes.values()], keys)
            same(mode(node.redis_port), "standalone")
            same(mode(node.sentinel_port), "sentinel")
            with Http(node) as h:
                same(run(h, "DBSIZE"), len(keys))
        sentinel = Resp(node.sentinel_port)

        def master():
            said = sentinel.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "a")
            return isinstance(said, list) and int(said[1])
        same(mode(wait_until(master, 30, "a master is named")), "standalone")


@test(full=True)
def standalone_nodes_need_no_cluster_port():
    """Breaks if READONLY or a client name hides keys, channels or clients."""
    with Cluster(groups=3, options=STANDALONE, start=False) as c:
        for node in c.nodes.values():
            node.has_cluster_port = False
        c.start()
        clients, keys = fill(c, 200)
        act_like_cluster_clients(clients)
        each_sees_all(clients, keys)
        clients[2].ask("SSUBSCRIBE", "news")
        wait_until(lambda: clients[1].ask("PUBSUB", "SHARDCHANNELS") and
                   b"ssub=1" in clients[1].ask("CLIENT", "LIST"), 30,
                   "node 2 reports the subscriber at node 3")
