"""test_redis_scan.py - SCAN, KEYS and DBSIZE across a cluster. Cursors work on
every node, and Redis Cluster clients count each key once."""
import contextlib
import os
import re
import subprocess

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from membership.test_moves import ask
from resp import Resp, tool_options
from scrape import metric


def fill(c, n):
    """Replaces all data with `n` keys. Returns a connection per node, and the
    keys."""
    nodes = [Resp(node.redis_port) for node in c.nodes.values()]
    expect(nodes[0].ask("FLUSHALL") == "OK", "FLUSHALL")
    keys = [f"scan:{i:05}".encode() for i in range(n)]
    expect(nodes[0].ask("MSET", *[w for k in keys for w in (k, "v")]) == "OK",
           "MSET")
    return nodes, keys


def scan(nodes, count, cursor=0):
    """Returns all keys of a SCAN that sends each request to the next of
    `nodes`."""
    got, pages = [], 0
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


@test(ci=True)
def scan_pages_grow_with_the_groups():
    """Breaks if a page asks many groups for a few keys each."""
    with Cluster(nodes=1, groups=16) as c:
        (r,), keys = fill(c, 3000)
        for count, least in (((), 250), (("COUNT", 200), 220)):
            page = r.ask("SCAN", 0, *count)[1]
            expect(least < len(page) < 600, f"{count}: {len(page)} keys")
        expect(sorted(scan([r], 200)) == keys, "each key once")


def act_like_cluster_clients(nodes):
    asks = (("CLUSTER", "SLOTS"), ("READONLY",),
            ("CLIENT", "SETNAME", "cluster-backup"))
    for r, words in zip(nodes, asks):
        r.ask(*words)


def each_sees_all(nodes, keys):
    for r in nodes:
        expect(r.ask("DBSIZE") == len(keys), "DBSIZE counts everything")
        expect(sorted(r.ask("KEYS", "*")) == keys, "KEYS lists everything")
        expect(sorted(scan([r], 200)) == keys, "SCAN lists everything")


def terms(c):
    return {key: r["term"] for key, r in c.replicas_seen().items()}


def list_shares(nodes):
    """Asks the connections themselves, as each event loop has its own timer."""
    return all(b"listing:all" not in r.ask("INFO", "cluster") for r in nodes)


def all_list_shares(c):
    loops = int(os.environ["COATCHECKD_THREADS"])
    return list_shares([Resp(node.cluster_port) for node in c.nodes.values()
                        for _ in range(loops)])


@contextlib.contextmanager
def stable_cluster():
    """The shared cluster or, if that lists all keys after a recent election, a
    new one, which is quicker than waiting."""
    c = shared_cluster()
    c.wait_homes()
    with contextlib.nullcontext(c) if all_list_shares(c) else Cluster() as c:
        yield c


def wait_stable(c, nodes=None):
    """Waits until the shares do not overlap, on these connections or on new
    ones. Returns the terms for which that holds."""
    def stable():
        before = terms(c)
        c.wait_homes()
        return ((list_shares(nodes) if nodes else all_list_shares(c)) and
                terms(c) == before and before)
    return wait_until(stable, 90, "nodes list their shares")


def each_sees_a_share(c, nodes, keys):
    """No key is ever missed. Only an election during the check excuses a
    duplicate."""
    before = wait_stable(c, nodes)
    sizes = [r.ask("DBSIZE") for r in nodes]
    listed = sorted(k for r in nodes for k in r.ask("KEYS", "*"))
    scanned = sorted(k for r in nodes for k in scan([r], 50))
    expect(set(listed) == set(keys), "KEYS of all nodes are all keys")
    expect(set(scanned) == set(keys), "SCANs of all nodes are all keys")
    if terms(c) == before:
        expect(sum(sizes) == len(keys), f"DBSIZE: {sizes}")
        expect(listed == scanned == keys, "each key once")


def estimate(r):
    found = re.search(rb"db0:keys=(\d+)", r.ask("INFO", "keyspace"))
    return int(found[1]) if found else 0


@test
def clients_of_redis_cluster_count_each_key_once():
    """Breaks if cluster clients, which sum over all masters, count keys twice,
    or if ordinary clients see only some keys."""
    with stable_cluster() as c:
        c.wait_homes()
        nodes, keys = fill(c, 600)
        act_like_cluster_clients(nodes)
        each_sees_all(nodes, keys)
        slots = Resp(c.nodes[1].seed_port).ask("CLUSTER", "SLOTS")
        ports = {owner[1] for _, _, *owners in slots for owner in owners}
        expect(ports == {n.cluster_port for n in c.nodes.values()}, f"{ports}")
        shares = [Resp(port) for port in ports]
        each_sees_a_share(c, shares, keys)
        out = subprocess.run(
            ["redis-cli", *tool_options(shares[0].port), "--cluster", "info",
             f"127.0.0.1:{shares[0].port}"],
            capture_output=True, timeout=60, check=True).stdout
        expect(re.search(rb"\[OK\] 600 keys in \d masters", out), out)
        expect(nodes[0].ask("FLUSHALL") == "OK", "FLUSHALL")
        for r in nodes + shares:
            r.close()


def a_tag_is_in_one_share(c, masters):
    """Each node reads one group, and one node lists the keys."""
    def reads():
        return sum(metric(node, "coatcheck_reads_total")
                   for node in c.nodes.values())

    c.set("{a}1", b"1")
    before, count = wait_stable(c, masters), -reads()
    for _ in range(10):
        lists = [[k for r in masters for k in r.ask("KEYS", "{a}*")],
                 [k for r in masters
                  for k in r.ask("SCAN", 0, "MATCH", "{a}*")[1]]]
        expect(all(lists), f"the key is missed: {lists}")
    count += reads()
    if terms(c) == before:
        expect(lists == [[b"{a}1"]] * 2 and count < 100, (lists, count))


def misses_nothing(c, keys, masters, *change):
    """Runs a command after a page of the last master's scan."""
    *others, last = masters
    seen = [k for r in others for k in scan([r], 50)]
    cursor, page = last.ask("SCAN", 0, "COUNT", 5)
    ask(c, *change)
    if "undrain" in change:
        c.wait_homes()
    for rest in (page + scan([last], 50, cursor), scan([last], 50),
                 last.ask("KEYS", "*")):
        missed = set(keys) - {*seen, *rest}
        expect(not missed, f"{len(missed)} keys are missed after {change}")


@test(ci=True)
def cluster_clients_miss_no_key_while_leaders_move():
    """Breaks if keys escape to a node that the client has already scanned, or
    that its slot map lacks."""
    with Cluster(options=["--threads=2"]) as c:
        c.wait_homes()
        nodes, keys = fill(c, 600)
        masters = [Resp(n.cluster_port) for n in c.nodes.values()]
        each_sees_a_share(c, masters, keys)
        a_tag_is_in_one_share(c, masters)
        misses_nothing(c, keys, masters, "node", "drain", "3", "--wait")
        misses_nothing(c, keys, masters[:2], "node", "undrain", "3")
        masters[2].ask("FLUSHDB")
        expect(nodes[0].ask("DBSIZE") == 0, "one node flushes all keys")


@test(ci=True)
def cluster_clients_miss_no_key_while_slots_move():
    """Breaks if a scan goes on in a share that has lost slots."""
    with Cluster(groups=3) as c:
        c.wait_homes()
        _, keys = fill(c, 600)
        masters = [Resp(c.nodes[c.homes()[g]].cluster_port) for g in (1, 2, 3)]
        misses_nothing(c, keys, masters,
                       "move", "slots", "group=3", "--to", "1", "--wait")


@test(full=True)
def cluster_ports_are_advertised_once_all_nodes_have_one():
    """Breaks if a node that gets the setting does not advertise it, or if the
    slot map mixes ports that list shares with ports that list everything."""
    def ports():
        slots = Resp(c.nodes[1].cluster_port).ask("CLUSTER", "SLOTS")
        return {master[1] for _, _, master, *_ in slots}

    with Cluster(groups=3, start=False) as c:
        third = c.nodes[3]
        third.has_cluster_port = False
        c.start()
        port, = ports()
        expect(port in [n.redis_port for n in c.nodes.values()], port)
        third.has_cluster_port = True
        expect(third.stop() == 0, "it stops")
        third.start().wait_ready()
        wanted = {n.cluster_port for n in c.nodes.values()}
        wait_until(lambda: ports() == wanted, 30, "they are advertised")


@test(full=True)
def info_counts_the_keys_of_groups_on_other_nodes():
    """Breaks if a node without a replica of every group reports a part of the
    keys on its ordinary port, or a key twice."""
    with Cluster(groups=3, replicas=2, options=("--threads", "2"),
                 sentinel=True) as c:
        nodes, _ = fill(c, 600)
        shares = [Resp(n.cluster_port) for n in c.nodes.values()]
        replicas = [Resp(n.cluster_replica_port) for n in c.nodes.values()]
        wait_until(lambda: [estimate(r) for r in nodes] == [600] * 3 and
                   sum(map(estimate, shares)) == 600 and
                   sum(map(estimate, replicas)) == 600, 30, "600 keys")
