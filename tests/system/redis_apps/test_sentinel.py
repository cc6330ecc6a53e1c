"""test_sentinel.py - the Sentinel port, at the level of the protocol."""
import contextlib
import os
import socket
import ssl
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import STABLE_LEADERS, Cluster, expect, wait_until
from deployment.kubernetes import ROOT
from harness import test
from monitoring.test_alarms import slow_syncs, wait_not_leading
from namespaces import NetCluster
from resp import Error, Resp, encode

NAMES = [f"app{i}" for i in range(12)]
LOOK_UP = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME")
REBALANCE = ("SENTINEL", "REBALANCE")
CLOSED = (ConnectionError, ssl.SSLError)
DISCOVERY = """auth client echo hello info ping psubscribe punsubscribe quit
    reset role sentinel subscribe unsubscribe""".split()


def connect(c, n, port="sentinel_port"):
    node = c.nodes[n]
    return Resp(getattr(node, port), node.host, over=c.socket())


def ask(c, n, *words):
    """Returns None if the sentinel closes the connection."""
    with contextlib.suppress(*CLOSED), contextlib.closing(connect(c, n)) as r:
        return r.ask(*words)
    return None


def masters(c, n):
    """The node that sentinel n names for each of NAMES, or None."""
    numbers = {node.redis_port: k for k, node in c.nodes.items()}
    with contextlib.suppress(*CLOSED), contextlib.closing(connect(c, n)) as r:
        return [address and numbers[int(address[1])] for address in
                r.pipeline([(*LOOK_UP, name) for name in NAMES])]
    return [None] * len(NAMES)


def agree(c, sentinels, on=None):
    """Waits until all `sentinels` agree, and name exactly the nodes in `on`,
    or any nodes."""
    def same():
        first, *rest = [masters(c, n) for n in sentinels]
        named = set(first) == set(on) if on else None not in first
        return named and all(m == first for m in rest) and first
    return wait_until(same, 90, f"sentinels {sentinels} agree on nodes {on}")


def spread(c):
    """Also gives names to the nodes that started last."""
    def rebalanced():
        ask(c, 1, *REBALANCE)
        return set(masters(c, 1)) == set(c.nodes)
    # A sentinel assigns names that are new to it, which can undo a rebalance.
    agree(c, c.nodes)
    wait_until(rebalanced, 90, "names spread")
    return agree(c, c.nodes, on=c.nodes)


def established(c):
    wait_until(lambda: all("state=established" in node.said()
                           for node in c.nodes.values()), 90, "all are named")
    return spread(c)


def subscribe(c, n):
    r = connect(c, n)
    got = r.ask("SUBSCRIBE", "+switch-master")
    expect(got == [b"subscribe", b"+switch-master", 1], f"{got}")
    return r


def wait_switch(c, subscriber, name, old, restarted=False):
    """Reads events until `name` leaves node `old`. Returns the new node. The
    first event of a `restarted` sentinel has that node as its source too."""
    numbers = {(node.host, str(node.redis_port)): n
               for n, node in c.nodes.items()}
    while True:
        said, *at = subscriber.read()[-1].decode().split(" ")
        source, target = numbers[tuple(at[:2])], numbers[tuple(at[2:])]
        if said == name and target != old and \
                (source == old or restarted and source == target):
            return target


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


@test
def sentinels_announce_the_successor_of_a_killed_node():
    """Breaks if sentinels disagree, or know only the names that they were
    asked for themselves."""
    with Cluster(groups=2, sentinel=True) as c:
        name = NAMES[spread(c).index(1)]
        wait_until(lambda: all((got := ask(c, n, "ROLE")) and
                               name.encode() in got[1]
                               for n in (2, 3)), 30, "all know the name")
        wait_until(lambda: {int(fields(s)[b"port"]) for s in
                            ask(c, 1, "SENTINEL", "SENTINELS", name) or ()} ==
                   {c.nodes[n].sentinel_port for n in (2, 3)}, 30, "the others")
        plain, by_pattern = subscribe(c, 2), connect(c, 3)
        by_pattern.pipeline([("HELLO", 3), ("PSUBSCRIBE", "[-+]sdown")])
        c.nodes[1].kill()
        new = wait_switch(c, plain, name, 1)
        down = f"master {name} 127.0.0.1 {c.nodes[1].redis_port}".encode()
        wait_until(lambda: by_pattern.read() ==
                   [b"pmessage", b"[-+]sdown", b"+sdown", down], 30, "+sdown")
        agree(c, (2, 3), on=(2, 3))
        expect(connect(c, new, "redis_port").ask("ROLE")[0] == b"master",
               "clients accept the new node")
        flags = [fields(s)[b"flags"] for s in
                 ask(c, 2, "SENTINEL", "SENTINELS", name)]
        expect(flags == [b"s_down,sentinel,disconnected", b"sentinel"], flags)


@test(ci=True)
def sentinels_spread_the_clients_of_one_name():
    """Breaks if all clients get one node, if a client's answers and events
    disagree, or if a returning node takes clients without a rebalance."""
    def clients_of(n):
        sockets = [socket.socket() for _ in range(24)]
        for i, s in enumerate(sockets):
            s.bind((f"127.0.0.{i + 1}", 0))
        return [Resp(c.nodes[n].sentinel_port, "127.0.0.1", over=s)
                for s in sockets]

    def answers(n):
        with contextlib.suppress(*CLOSED):
            got = [r.ask(*LOOK_UP, "mymaster") for r in clients_of(n)]
            return [address and numbers[int(address[1])] for address in got]
        return []

    def agreed(nodes, on):
        first, *rest = map(answers, nodes)
        return set(first) == set(on) and all(m == first for m in rest) and first

    def rebalanced():
        return ask(c, 2, *REBALANCE) == 0 and agreed(c.nodes, on=c.nodes)

    with Cluster(groups=2, sentinel=True) as c:
        numbers = {node.redis_port: k for k, node in c.nodes.items()}
        before = wait_until(rebalanced, 90, "clients spread")
        subscribers = clients_of(2)
        for r, n in zip(subscribers, before):
            port = b"%d" % c.nodes[n].redis_port
            expect(fields(r.ask("SENTINEL", "MASTERS")[0])[b"port"] == port and
                   b":%s," % port in r.ask("INFO"), "all replies agree")
            r.ask("SUBSCRIBE", "+switch-master")
        c.nodes[1].kill()
        after = wait_until(lambda: agreed((2, 3), on=(2, 3)), 90, "a failover")
        for r, old, new in zip(subscribers, before, after):
            told = wait_switch(c, r, "mymaster", 1) if old == 1 else old
            expect(told == new, f"node {told} by events, {new} by a lookup")
        c.nodes[1].start().wait_ready()
        wait_until(lambda: answers(1) == after, 90, "node 1 learns the moves")
        wait_until(lambda: rebalanced() == before, 90, "clients return")


@test
def one_groups_clients_get_its_leader_and_readers_get_replicas():
    """Breaks if clients are forwarded, if a reader rejects a replica's role or
    misses its failure, or if others stop finding a master at every node."""
    def replicas():
        return {numbers[int(fields(row)[b"port"])] for row in
                ask(c, leader, "SENTINEL", "REPLICAS", "mymaster")}

    with Cluster(groups=1, sentinel=True, options=STABLE_LEADERS) as c:
        numbers = {node.replica_port: k for k, node in c.nodes.items()}
        leader = c.wait_home(1)
        first, second = set(c.nodes) - {leader}
        c.set("price", b"90")
        wait_until(lambda: ask(c, 1, *REBALANCE) == 0, 30, "a rebalance")
        agree(c, c.nodes, on=[leader])
        wait_until(lambda: replicas() == {first, second}, 30, "both are listed")
        for n in first, second:
            r = connect(c, n, "replica_port")
            got = r.pipeline([("ROLE",), ("ROLE",), ("INFO",), ("KEYS", "*")])
            expect(got[0][0] == got[1][0] == b"slave" and
                   b"role:slave" in got[2] and got[3] == [b"price"], got)
            expect(r.ask("HELLO", 3)[b"role"] == b"replica", "HELLO")
            expect(roles(c, n) == (b"master", b"role:master", b"master"),
                   "the ordinary port stays a master")
        r = connect(c, leader)
        r.ask("SUBSCRIBE", "+sdown")
        c.nodes[first].kill()
        event = f" {c.nodes[first].replica_port} @ mymaster ".encode()
        wait_until(lambda: event in r.read()[-1], 30, "+sdown of a replica")
        expect(replicas() == {second}, "only the living node is listed")


@test
def the_sentinel_port_serves_only_discovery():
    """Breaks if a reply loses what clients read, if data is served there, or
    if PUBLISH can send applications to another address."""
    with Cluster(nodes=1, groups=1, sentinel=True, options=(
            "--advertise-redis", "[::1]:6379",
            "--redis-sentinel-names", "jobs, cache")) as c:
        r = connect(c, 1)
        got = wait_until(lambda: r.ask(*LOOK_UP, "jobs"), 30, "an answer")
        expect(got == [b"::1", b"6379"], f"{got}")
        expect(r.ask("HELLO", 3)[b"mode"] == b"sentinel", "HELLO")
        got = r.ask("SENTINEL", "MASTERS")
        expect([(m[b"name"], m[b"flags"]) for m in got] ==
               [(b"jobs", b"master"), (b"cache", b"master")], f"{got}")
        expect(r.ask("SENTINEL", "MASTER", "jobs") == got[0], "MASTER")
        expect(r.ask("SENTINEL", "MYID") == got[0][b"runid"], "MYID")
        expect(r.ask("SENTINEL", "REPLICAS", "jobs") == [], "REPLICAS")
        expect(r.ask("CLIENT", "TRACKING", "ON", "OPTIN") == "OK", "TRACKING")
        got = r.ask("INFO")
        expect(b"redis_mode:sentinel" in got and b"master1:name=cache," in got,
               f"{got}")
        for words, why in (
                (("SET", "k", "v"), "Sentinel port"),
                (("MULTI",), "Sentinel port"),
                (("CLIENT", "KILL", "ID", 1), "Sentinel port"),
                (("PUBLISH", "+switch-master", "x"), "Sentinel port"),
                (("SUBSCRIBE", *range(65)), "64 subscriptions"),
                (("SENTINEL", "FAILOVER", "jobs"), "node drain"),
                (LOOK_UP, "wrong number"),
                ((*LOOK_UP, "a b"), "master name"),
                ((*LOOK_UP, "a" * 129), "master name")):
            got = r.ask(*words)
            expect(isinstance(got, Error) and why in got, f"{words}: {got}")
        expect(all(r.pipeline([(*LOOK_UP, f"z{i}") for i in range(600)])),
               "every name has a master")
        expect(len(r.ask("SENTINEL", "MASTERS")) == 2 + 256, "a bounded list")
        r.ask("SUBSCRIBE", "+switch-master")
        got = connect(c, 1, "redis_port").ask("PUBLISH", "+switch-master", "x")
        expect(got == 0, f"PUBLISH reached {got}")


@test
def sentinel_discovery_needs_a_login_unless_it_is_open():
    """Breaks if the Sentinel port skips TLS or logins, or if open discovery
    also exposes anything else."""
    with Cluster(nodes=1, groups=1, sentinel=True, secure=True) as c:
        node, password = c.nodes[1], "a long enough password"
        done = c.cli("user", "add", "root", "--role", "admin",
                     "--new-password-file", "-", stdin=password.encode())
        expect(done.code == 0, done.err)
        wait_until(lambda: "NOAUTH" in (ask(c, 1, "ROLE") or ""), 30,
                   "it has users")
        r = connect(c, 1)
        for words in ((*LOOK_UP, "a"), ("SUBSCRIBE", "a"), ("HELLO", 3)):
            expect("NOAUTH" in r.ask(*words), f"{words}")
        data = connect(c, 1, "redis_port")
        got = data.pipeline([("AUTH", "root", password),
                             ("ACL", "SETUSER", "app", "on", f">{password}")])
        expect(got == ["OK", "OK"], f"{got}")
        expect(r.ask("AUTH", "app", password) == "OK", "a user without rights")
        address = [b"127.0.0.1", b"%d" % node.redis_port]
        wait_until(lambda: r.ask(*LOOK_UP, "a") == address, 30, "an answer")
        expect("NOPERM" in r.ask(*REBALANCE), "it may not move names")
        expect(r.ask("SUBSCRIBE", "+switch-master")[2] == 1, "it subscribes")

        expect(node.stop() == 0, "it stops")
        node.extra.append("--redis-sentinel-open")
        node.start().wait_ready()
        r = connect(c, 1)
        expect(r.ask("HELLO", 3)[b"proto"] == 3, "HELLO without a login")
        wait_until(lambda: r.ask(*LOOK_UP, "a") == address, 30, "an answer")
        subscribe(c, 1)
        expect("NOAUTH" in r.ask(*REBALANCE), "moving names is not open")
        expect("WRONGPASS" in r.ask("AUTH", "app", "wrong"), "still checked")
        data = connect(c, 1, "redis_port")
        wait_until(lambda: data.ask("AUTH", "root", password) == "OK", 30,
                   "a login")
        commands = {name.decode() for name in data.ask("COMMAND", "LIST")}
        expect("get" in commands, f"{commands}")
        for name in commands:
            if name.split("|")[0] not in DISCOVERY:
                got = r.ask(*name.split("|"), "k")
                expect("unknown command" in got, f"{name}: {got}")
        for words in (("LIST",), ("KILL", "USER", "root"), ("UNBLOCK", 1)):
            expect("Sentinel port" in r.ask("CLIENT", *words), f"{words}")
        r.ask("PSUBSCRIBE", "*")
        got = data.ask("CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT",
                       r.ask("CLIENT", "ID"))
        expect(isinstance(got, Error), "key names go to the Sentinel port")
        expect(data.ask("PUBLISH", "news", "x") == 0, "messages go there")
        expect("NOAUTH" in connect(c, 1, "redis_port").ask("GET", "k"),
               "the Redis port still needs a login")


@test(full=True)
def sentinel_names_leave_a_paused_a_stopped_and_a_drained_node():
    """Breaks if a fault goes unannounced, also to the node's own subscribers,
    or if names return to a node as soon as it is back."""
    with Cluster(groups=2, sentinel=True, options=("--threads", "3")) as c:
        named, r = established(c), subscribe(c, 2)
        c.nodes[1].pause()
        wait_switch(c, r, NAMES[named.index(1)], 1)
        c.nodes[1].resume()
        named = agree(c, (1, 2, 3), on=(2, 3))
        c.wait_healthy()
        expect(c.nodes[2].stop() == 0, "node 2 stops")
        wait_switch(c, r, NAMES[named.index(2)], 2)
        c.nodes[2].start().wait_ready()
        wait_until(lambda: (got := ask(c, 2, "ROLE")) and
                   len(got[1]) > len(NAMES), 30,
                   "the restarted sentinel learns the names")
        c.wait_healthy()
        r = subscribe(c, 2)
        done = c.cli("node", "drain", "3")
        expect(done.code == 0, done.err)
        wait_switch(c, r, NAMES[named.index(3)], 3, restarted=True)
        agree(c, (1, 2, 3), on=(1, 2))


def roles(c, n):
    with contextlib.closing(connect(c, n, "redis_port")) as r:
        return (r.ask("ROLE")[0], r.ask("INFO", "replication").split()[2],
                r.ask("HELLO", 3)[b"role"])


@test(ci=True)
def a_node_without_a_majority_is_no_master_and_no_sentinel():
    """Breaks if clients that trust the first sentinel, or their last master,
    stay with a node that cannot serve."""
    with Cluster(groups=2, sentinel=True, options=("--threads", "2")) as c:
        spread(c)
        idle = connect(c, 1)
        for n in (2, 3):
            c.nodes[n].kill()
        expect(idle.file.read() == b"", "disconnected")
        c.nodes[1].kill()
        c.nodes[1].start().wait_ready()
        wait_until(lambda: not ask(c, 1, "PING"), 30, "also after a restart")
        wait_until(lambda: roles(c, 1) == (b"slave", b"role:slave", b"replica"),
                   30, "it is no master")
        c.nodes[2].has_sentinel_port = False
        c.nodes[2].start().wait_ready()
        agree(c, (1,), on=(1,))
        wait_until(lambda: roles(c, 1) == roles(c, 2) ==
                   (b"master", b"role:master", b"master"), 30, "both serve")
        c.nodes[1].kill()
        wait_until(lambda: roles(c, 2) == (b"slave", b"role:master", b"master"),
                   30, "without a Sentinel port, only ROLE changes")


@test(full=True, plain="a standby gets its users from its primary")
def a_standbys_sentinel_answers_without_a_majority():
    """Breaks if it closes connections, as a primary's does after a second."""
    with Cluster(2, 1, sentinel=True, init=["--standby"]) as c:
        r = connect(c, 1)
        c.nodes[2].kill()
        time.sleep(3)
        expect(r.ask(*LOOK_UP, "a") is None, "it names no master")
        expect(ask(c, 1, "PING") == "PONG", "it accepts connections")


@test(full=True)
def sentinel_names_return_only_on_request():
    """Breaks if a name leaves a healthy node, which makes go-redis repeat
    writes, or if a restarted sentinel disagrees with the others."""
    with Cluster(groups=2, sentinel=True, options=("--threads", "3")) as c:
        home = established(c)
        c.nodes[1].kill()
        named = agree(c, (2, 3), on=(2, 3))
        c.nodes[1].start().wait_ready()
        wait_until(lambda: "state=established" in c.nodes[1].said(), 120,
                   "node 1 is eligible again")
        expect(all(masters(c, n) == named for n in c.nodes), "names stayed")
        r, moved = subscribe(c, 3), home.index(1)
        expect(ask(c, 2, *REBALANCE) >= home.count(1), "it counts the moves")
        expect(wait_switch(c, r, NAMES[moved], named[moved]) == 1, "an event")
        expect(agree(c, c.nodes, on=c.nodes) == home, "all are back")


@test(full=True)
def a_cut_off_sentinel_sends_its_clients_away():
    """Breaks if an isolated node names itself as master, or keeps its clients,
    which may query a sentinel only when they reconnect."""
    with NetCluster(groups=2, sentinel=True) as c:
        named, r = established(c), subscribe(c, 2)
        idle, blocked = (connect(c, 1, "redis_port") for _ in range(2))
        near, bystander = subscribe(c, 1), connect(c, 2, "redis_port")
        blocked.send("BLPOP", "queue", 0)
        c.isolate(1)
        wait_switch(c, r, NAMES[named.index(1)], 1)
        expect(idle.file.read() == near.file.read() == b"", "disconnected")
        blocked.file.read()
        expect(ask(c, 1, "PING") is None, "it turns connections away")
        expect(roles(c, 1)[0] == b"slave", "it is no master")
        expect(bystander.ask("PING") == "PONG", "other nodes keep clients")
        c.heal()
        agree(c, (1, 2, 3), on=(2, 3))


@test(full=True)
def sentinel_clients_leave_a_hung_disk():
    """Breaks if a node whose disk hangs, but which still answers, remains the
    master for any name or keeps its clients."""
    with Cluster(groups=2, sentinel=True) as c:
        named, r = established(c), subscribe(c, 1)
        idle, bystander = (connect(c, n, "redis_port") for n in (1, 2))
        with slow_syncs(c.nodes[1], 600000) as strace:
            wait_not_leading(c.nodes[1], strace, "disk_hung")
            wait_switch(c, r, NAMES[named.index(1)], 1)
            agree(c, (1, 2, 3), on=(2, 3))
            expect(idle.file.read() == b"", "disconnected")
            expect(bystander.ask("SET", "k", "v") == "OK", "the others serve")


def increment_until_closed(r):
    """Sends pipelines that the node batches. Returns how many INCRs were
    answered."""
    answered = 0
    with contextlib.suppress(ConnectionError):
        while True:
            r.socket.sendall((encode(("INCR", "n")) + encode(("GET", "n"))) * 8)
            for _ in range(8):
                r.read()
                answered += 1
                r.read()
    return answered


@test(full=True)
def a_client_that_is_sent_away_gets_the_replies_of_its_batch():
    """Breaks if an executed write stays unanswered: it would be sent again."""
    # Use two event loops: a single one may call fdatasync itself, and would
    # hang with the disk.
    loops = ["--threads", "2"]
    with ThreadPoolExecutor(4) as pool, \
            Cluster(groups=2, sentinel=True, options=loops) as c:
        established(c)
        clients = [pool.submit(increment_until_closed,
                               connect(c, 1, "redis_port")) for _ in range(4)]
        with slow_syncs(c.nodes[1], 600000) as strace:
            wait_not_leading(c.nodes[1], strace, "disk_hung")
            answered = sum(client.result(120) for client in clients)
            executed = int(connect(c, 2, "redis_port").ask("GET", "n"))
            expect(executed <= answered, f"{executed} ran, {answered} answered")


@test
def the_image_opens_the_sentinel_port_only_on_request():
    """Breaks if containers that share a network collide after an upgrade."""
    def settings(**given):
        return subprocess.check_output(
            [f"{ROOT}/deploy/container/entrypoint", "env"], text=True,
            env={"PATH": os.defpath, "ADVERTISE_HOST": "db", **given})

    expect("SENTINEL" not in settings(), settings())
    got = settings(COATCHECKD_REDIS_SENTINEL_LISTEN="0.0.0.0:26379")
    expect("COATCHECKD_ADVERTISE_REDIS_SENTINEL=db:26379\n" in got, got)


@test
def a_name_adds_no_field_to_info():
    """Breaks if a client can forge what monitors read about a master."""
    with Cluster(nodes=1, groups=1, sentinel=True) as c:
        forged = "a,status=odown\u2028master9:name=b"
        wait_until(lambda: ask(c, 1, *LOOK_UP, forged), 30, "it has a master")
        lines = [line for line in ask(c, 1, "INFO").decode().splitlines()
                 if line.startswith("master")]
        expect(len(lines) == 2 and all(
            (line.count(","), line.count("=")) == (4, 5) for line in lines),
            lines)
