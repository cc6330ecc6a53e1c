"""test_redis_scan.py - SCAN, KEYS and DBSIZE at the Redis door of a whole
cluster: cursors hold everywhere, clients of Redis Cluster count once."""
import re
import subprocess

from cluster import expect
from harness import shared_cluster, test
from resp import Resp, tool_options


def fill(c, n):
    """A connection to each node; the keys there are."""
    nodes = [Resp(node.redis_port) for node in c.nodes.values()]
    expect(nodes[0].ask("FLUSHALL") == "OK", "FLUSHALL")
    keys = [f"scan:{i:05}".encode() for i in range(n)]
    expect(nodes[0].ask("MSET", *[w for k in keys for w in (k, "v")]) == "OK",
           "MSET")
    return nodes, keys


def scan(nodes, count):
    """All that SCAN gives, each page from the next one of `nodes`."""
    cursor, got, pages = b"0", [], 0
    while True:
        cursor, page = nodes[pages % len(nodes)].ask("SCAN", cursor, "COUNT",
                                                     count)
        got += page
        pages += 1
        expect(pages < 10000, "the scan does not end")
        if cursor == b"0":
            return got


@test
def a_scan_goes_on_at_any_node():
    """Breaks if a cursor is good on one node only, as behind a balancer."""
    nodes, keys = fill(shared_cluster(), 3000)
    expect(sorted(scan(nodes[:1], 100)) == keys, "each key once, at one node")
    for count in (10, 500):
        got = scan(nodes, count)
        expect(set(got) == set(keys), "a key is missing")
        expect(len(got) < 1.2 * len(keys), f"{len(got)} for {len(keys)} keys")
    for r in nodes:
        r.close()


@test(full=True)
def a_cursor_holds_whatever_others_scan():
    """Breaks if scans of other clients make a node forget a cursor."""
    nodes, keys = fill(shared_cluster(), 3000)
    cursor, got = nodes[0].ask("SCAN", 0, "COUNT", 200)
    other = Resp(nodes[0].socket.getpeername()[1])
    for _ in range(15):
        scan([other], 10)
    while cursor != b"0":
        cursor, page = nodes[0].ask("SCAN", cursor, "COUNT", 200)
        got += page
    expect(sorted(got) == keys, "each key once")
    for r in [*nodes, other]:
        r.close()


@test
def clients_of_redis_cluster_count_each_key_once():
    """Breaks if those who ask every master and add up get multiples, or others
    a part."""
    nodes, keys = fill(shared_cluster(), 600)
    for r in nodes:
        expect(r.ask("DBSIZE") == 600, "a plain client counts everything")
        expect(sorted(r.ask("KEYS", "*")) == keys, "... and sees it")
    asks = (("CLUSTER", "SLOTS"), ("CLUSTER", "NODES"),
            ("CLIENT", "SETNAME", "cluster-backup"))
    for r, words in zip(nodes, asks):
        r.ask(*words)
    sizes = [r.ask("DBSIZE") for r in nodes]
    expect(sum(sizes) == 600 and all(sizes), f"DBSIZE: {sizes}")
    expect(sorted(k for r in nodes for k in r.ask("KEYS", "*")) == keys,
           "KEYS of all nodes are all keys")
    expect(sorted(k for r in nodes for k in scan([r], 50)) == keys,
           "SCANs of all nodes are all keys")
    for r, size in zip(nodes, sizes):
        expect(re.search(rb"db0:keys=\d+", r.ask("INFO", "keyspace")),
               "INFO estimates")
        r.ask("RESET")
        r.log_in()
        expect(r.ask("DBSIZE") == 600, "a connection can be plain again")
    out = subprocess.run(
        ["redis-cli", *tool_options(nodes[0].port), "--cluster", "info",
         f"127.0.0.1:{nodes[0].port}"],
        capture_output=True, timeout=60, check=True).stdout
    expect(b"[OK] 600 keys in 3 masters." in out, out)
    expect(nodes[0].ask("FLUSHALL") == "OK", "FLUSHALL")
    for r in nodes:
        r.close()
