"""test_cluster_clients.py - what Redis Cluster clients send to every node."""
from cluster import Cluster, expect, wait_until
from harness import test
from real_servers import VALKEY_9, RealRedis
from redis_api.test_redis_scan import (act_like_cluster_clients, each_sees_all,
                                       each_sees_a_share, estimate, fill)
from redis_txn.test_functions import library
from redis_txn.test_scripts import fails, same
from resp import Error, Resp
from security.test_users import guarded, redis_as

SHOP = library("shop", visit="return 1")
SHA = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"  # of "return 1"
# Arguments for the commands that need some, or else change nothing.
ARGUMENTS = {
    "acl|deluser": ("nobody",), "acl|setuser": ("web", "on", "~a*", "+@read"),
    "client|setinfo": ("LIB-NAME", "x"), "client|setname": ("x",),
    "commandlog|get": (1, "slow"), "commandlog|len": ("slow",),
    "commandlog|reset": ("slow",),
    "config|set": ("notify-keyspace-events", "Kg"),
    "function|delete": ("shop",), "function|load": (SHOP,), "keys": ("*",),
    "latency|history": ("command",), "script|exists": (SHA,),
    "script|load": ("return 1",), "wait": (0, 0), "waitaof": (0, 0, 0)}


def in_turn(nodes, *words):
    return [r.ask(*words) for r in nodes]


def at_once(nodes, *words):
    for r in nodes:
        r.send(*words)
    return [r.read() for r in nodes]


def entries(r):
    """Returns the entries of COMMAND by name, including the subcommands."""
    return {e[0].decode(): e for command in r.ask("COMMAND")
            for e in (command, *command[9])}


def libraries_change_at_each(masters, send):
    dump = None
    for words, reply in ((("LOAD", SHOP), b"shop"), (("DELETE", "shop"), "OK"),
                         (("RESTORE",), "OK"), (("DELETE", "shop"), "OK")):
        if words == ("RESTORE",):
            words += (dump,)
        same(send(masters, "FUNCTION", *words), [reply] * len(masters))
        same(len(masters[0].ask("FUNCTION", "LIST")), int(words[0] != "DELETE"))
        dump = dump or masters[0].ask("FUNCTION", "DUMP")


def conflicts_are_refused(plain, masters):
    same(plain.ask("FUNCTION", "LOAD", library("shop", visit="return 2")),
         b"shop")
    other = plain.ask("FUNCTION", "DUMP")
    same(plain.ask("FUNCTION", "LOAD", "REPLACE", SHOP), b"shop")
    for r in masters:
        for words in (("LOAD", SHOP + " "), ("RESTORE", other),
                      ("LOAD", library("copy", visit="return 1"))):
            fails(r.ask("FUNCTION", *words), "already exists")
        same(r.ask("FCALL", "visit", 0), 1)
    fails(plain.ask("FUNCTION", "LOAD", SHOP), "Library 'shop' already exists")
    fails(plain.ask("FUNCTION", "RESTORE", plain.ask("FUNCTION", "DUMP")),
          "Library shop already exists")
    same(plain.ask("FUNCTION", "DELETE", "shop"), "OK")
    fails(plain.ask("FUNCTION", "DELETE", "shop"), "Library not found")


@test(plain="it has users of its own")
def every_node_accepts_what_clients_send_to_all():
    """Breaks if a change fails at the second node because the first has made
    it for the whole cluster, or if a real conflict goes unnoticed."""
    with guarded(nodes=3) as c:
        plain = redis_as(c.nodes[1], "root")
        masters = [Resp(n.cluster_port) for n in c.nodes.values()]
        same(in_turn(masters, "AUTH", "root", "sesame"), ["OK"] * 3)
        conflicts_are_refused(plain, masters)
        for send in in_turn, at_once:
            libraries_change_at_each(masters, send)
            for rule in ">secret", "<secret":
                same(send(masters, "ACL", "SETUSER", "web", rule), ["OK"] * 3)
            fails(plain.ask("ACL", "SETUSER", "web", "<secret"), "not exist")
            same(sum(send(masters, "ACL", "DELUSER", "web")), 1)
        arguments = {**ARGUMENTS,
                     "function|restore": (plain.ask("FUNCTION", "DUMP"),)}
        sent = [name for name, entry in entries(plain).items()
                if any(":all_" in str(tip) and "request" in str(tip)
                       for tip in entry[7])]
        expect(set(arguments) < set(sent), f"only {sent} go to all nodes")
        for name in sent:
            for got in at_once(masters, *name.split("|"),
                               *arguments.get(name, ())):
                expect(not isinstance(got, Error) or
                       (name.endswith("|kill") and "NOTBUSY" in got),
                       f"{name}: {got}")


@test(full=True)
def command_has_the_tips_and_subcommands_of_valkey():
    """Breaks if a client that follows COMMAND asks too few nodes, combines
    their replies wrongly, or misses a subcommand's key."""
    with RealRedis(VALKEY_9) as real, Cluster(nodes=1, groups=1) as c:
        r = Resp(c.nodes[1].redis_port)
        ours, theirs = entries(r), entries(Resp(real.port))
        theirs["acl|deluser"][7][1] = b"response_policy:agg_sum"
        expect("function|load" in ours and "acl|save" not in ours, list(ours))
        for name, entry in ours.items():
            same(r.ask("COMMAND", "INFO", name.upper()), [entry])
            if name not in theirs:
                continue
            same((name, sorted(entry[7])), (name, sorted(theirs[name][7])))
            if "|" in name:
                same((name, entry[3:6], "write" in entry[2]),
                     (name, theirs[name][3:6], "write" in theirs[name][2]))
        same(r.ask("COMMAND", "INFO", "acl|save", "acl|", "|", "get|x", ""),
             [None] * 5)


def fill_database(nodes):
    keys = [b"order:%03d" % i for i in range(100)]
    same(in_turn(nodes, "SELECT", 11), ["OK"] * len(nodes))
    same(nodes[0].ask("FLUSHDB"), "OK")
    same(nodes[0].ask("MSET", *[w for k in keys for w in (k, 1)]), "OK")
    return keys


@test
def cluster_clients_count_each_key_of_another_database_once():
    """Breaks if every master reports a database that is in one group."""
    # Not the shared cluster: INFO is exact only in groups that stayed small.
    with Cluster(groups=3) as c:
        plain = [Resp(n.redis_port) for n in c.nodes.values()]
        masters = [Resp(n.cluster_port) for n in c.nodes.values()]
        keys = fill_database(plain + masters)
        act_like_cluster_clients(plain)
        each_sees_all(plain, keys)
        each_sees_a_share(c, masters, keys)
        wait_until(lambda: str(in_turn(masters, "INFO", "keyspace")).count(
            "db11:keys=100,") == 1, 30, "one master counts the keys")
        infos = in_turn(masters, "INFO", "cluster")
        expect(all(b"cluster_enabled:1" in text for text in infos), infos)
        expect(set(in_turn(masters, "RANDOMKEY")) <= set(keys), "RANDOMKEY")
        same(at_once(masters, "FLUSHDB"), ["OK"] * 3)
        same(in_turn(plain + masters, "DBSIZE"), [0] * 6)


def shards(port):
    """The ports of each shard in CLUSTER SLOTS, the master's first."""
    return {tuple(node[1] for node in nodes)
            for _, _, *nodes in Resp(port).ask("CLUSTER", "SLOTS")}


@test
def every_shard_has_a_replica_that_lists_its_keys():
    """Breaks if slots have no replica where every node leads a group, or if a
    client that lists or counts at replicas misses keys or gets them twice."""
    def complete():
        found = shards(c.nodes[1].cluster_port)
        return len(found) == 3 and all(len(s) == 2 for s in found) and found

    with Cluster(groups=3, sentinel=True) as c:
        c.wait_homes()
        _, keys = fill(c, 200)
        ports = wait_until(complete, 30, "each master has a replica")
        masters, replicas = ([Resp(p) for p in side] for side in zip(*ports))
        each_sees_a_share(c, replicas, keys)
        same([sorted(r.ask("KEYS", "*")) for r in replicas],
             [sorted(r.ask("KEYS", "*")) for r in masters])
        wait_until(lambda: list(map(estimate, replicas)) ==
                   in_turn(masters, "DBSIZE"), 30, "INFO counts the same keys")
        same([got[0] for got in in_turn(masters + replicas, "ROLE")],
             [b"master"] * 3 + [b"slave"] * 3)
        listener = Resp(replicas[0].port)
        listener.ask("SUBSCRIBE", "news")
        same(sum(got[1] for got in
                 in_turn(masters + replicas, "PUBSUB", "NUMSUB", "news")), 1)


@test
def without_cluster_ports_every_connection_lists_all_keys():
    """Breaks if a name, READONLY or CLUSTER SLOTS hides keys, or if cluster
    clients get them from several masters."""
    with Cluster(groups=3, start=False, options=["--redis-mode=cluster"]) as c:
        for node in c.nodes.values():
            node.has_cluster_port = False
        c.start()
        nodes, keys = fill(c, 200)
        act_like_cluster_clients(nodes)
        each_sees_all(nodes, keys)
        same([len(shards(r.port)) for r in nodes], [1] * 3)
