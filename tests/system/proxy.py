"""proxy.py - a TCP proxy in front of each node that loses replies.

    with Cluster(start=False) as c, Proxies(c) as proxies:
        c.start()
        ... clients of proxies.endpoints ...

Nodes tell clients the proxies' addresses instead of their own, so a client that
learns the cluster's map cannot go around them. A reply is lost by cutting the
connection when it has come from the node: whatever it answers has happened, and
the client is never told.

FarApart puts proxies between the nodes instead, which only hold bytes back.
one_behind() uses both for a node that has an old map and tells it first."""
import contextlib
import random
import socket
import threading
import time

from cluster import Cluster, expect, wait_until

MAP_REPLY = b"\x11\0"  # as a frame's header has it


class Proxy:
    """In front of one node, on a port of its own."""

    def __init__(self, target, chance, seed, delay=0):
        self.target, self.chance, self.delay = target, chance, delay
        self.rng = random.Random(seed)
        self.lost = self.accepted = 0
        self.closing = False
        self.refuses = False  # new connections
        self.map_delay = 0  # seconds, for what begins as a reply with a map
        self.pairs = set()
        self.lock = threading.Lock()
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.endpoint = "127.0.0.1:%d" % self.socket.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self.closing = True
        self.socket.close()
        with self.lock:
            pairs = list(self.pairs)
        for pair in pairs:
            self._cut(pair)

    def _accept(self):
        while not self.closing:
            try:
                client, _ = self.socket.accept()
            except OSError:
                return
            if self.refuses:
                client.close()
                continue
            self.accepted += 1
            threading.Thread(target=self._serve, args=(client,),
                             daemon=True).start()

    def _serve(self, client):
        try:
            node = socket.create_connection(("127.0.0.1", self.target), 60)
        except OSError:
            client.close()
            return
        node.settimeout(None)
        for s in (client, node):
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        pair = (client, node)
        with self.lock:
            self.pairs.add(pair)
        if self.refuses:  # since it was accepted
            self._cut(pair)
            return
        threading.Thread(target=self._pass, args=(client, node, pair, False),
                         daemon=True).start()
        self._pass(node, client, pair, True)

    def _pass(self, source, sink, pair, replies):
        """Until one side ends, or a reply is lost."""
        try:
            while True:
                data = source.recv(65536)
                if not data:
                    break
                if replies and self.rng.random() < self.chance:
                    self.lost += 1
                    break
                if self.delay:
                    time.sleep(self.delay)
                if self.map_delay and replies and data[10:12] == MAP_REPLY:
                    time.sleep(self.map_delay)
                sink.sendall(data)
        except OSError:
            pass
        self._cut(pair)

    def _cut(self, pair):
        with self.lock:
            if pair not in self.pairs:
                return
            self.pairs.discard(pair)
        for s in pair:
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            s.close()


class Proxies:
    """One in front of each node of a cluster that has not been started.

    chance: that what a node sends at once is lost, with its connection."""

    def __init__(self, cluster, chance=0.04):
        self.all = []
        for node in cluster.nodes.values():
            proxy = Proxy(node.port, chance, node.number)
            node.extra += ["--advertise-client", proxy.endpoint]
            self.all.append(proxy)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for proxy in self.all:
            proxy.close()

    @property
    def endpoints(self):
        return ",".join(p.endpoint for p in self.all)

    @property
    def lost(self):
        """How many replies so far."""
        return sum(p.lost for p in self.all)


class FarApart(Proxies):
    """All that nodes say to each other takes one to two times `seconds`."""

    def __init__(self, cluster, seconds):
        self.all = []
        for node in cluster.nodes.values():
            proxy = Proxy(node.peer_port, 0, node.number, seconds)
            node.extra += ["--advertise-peer", proxy.endpoint]
            self.all.append(proxy)


@contextlib.contextmanager
def one_behind(leaderless=False, known=(), missed=(), map_delay=1.2):
    """A cluster whose node 3 is cut off from its peers, and has not heard of
    the keyspace "young" with the key "k". The others take `map_delay`
    seconds for a map.

    leaderless: node 1 has all keys, and node 2 is dead, so that the meta group
    has no leader.
    known, missed: more commands, of which node 3 has heard, and has not."""
    def run(*commands):
        for words in commands:
            done = c.cli(*words)
            expect(done.code == 0, f"{words}: {done.err}")

    with Cluster(3, 1, 1 if leaderless else 3, start=False) as c, \
            Proxies(c, 0) as doors, FarApart(c, 0) as peers:
        c.start()
        expect(c.homes()[1] == 1, "the first group is on the first node")
        c.set("old", b"1")
        if known:
            run(*known)
            epoch = max(int(n["map_epoch"]) for n in c.status()["nodes"])
            wait_until(lambda: int(c.status()["nodes"][2]["map_epoch"]) >=
                       epoch, 30, "node 3 has the map")
        c.nodes[3].kill()
        run(["keyspace", "create", "young"], ["-k", "young", "set", "k", "v"],
            *missed)
        if leaderless:
            c.nodes[2].kill()
        for proxy in peers.all:
            proxy.refuses = True
        c.nodes[3].start().wait_ready()
        for proxy in doors.all[:2]:
            proxy.map_delay = map_delay
        yield c
