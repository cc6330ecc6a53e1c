"""test_forwarded.py - clients that cannot reach the advertised addresses."""
import contextlib
import itertools
import json
import os
import socket
import struct

import wire
from backups.test_backup import WAITING, ask
from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_moves import counting
from native_api.test_watch import Watch, _begin, _same, _stored
from proxy import Proxies, Proxy
from security.test_users import add, done, log_in

RELAY, INIT, ACTIVITY = 0x24, 0x14, 0x22


class Forwarded(Cluster):
    """A cluster whose clients use only the endpoint `entry`, once that is
    set."""
    entry = None

    @property
    def endpoints(self):
        return self.entry or super().endpoints


class Balancer(Proxy):
    """Gives each connection to the next node."""

    def __init__(self, c):
        self.ports = itertools.cycle([n.port for n in c.nodes.values()])
        super().__init__(None, 0, 0)

    target = property(lambda self: next(self.ports), lambda *_: None)


@contextlib.contextmanager
def hidden(groups=3, **how):
    """Yields a cluster and the proxies that it advertises, which refuse
    clients."""
    with Forwarded(groups=groups, start=False, **how) as c, \
            Proxies(c, 0) as proxies:
        hide(proxies.all)
        c.start()
        yield c, proxies.all


def hide(proxies):
    for proxy in proxies:
        proxy.refuses = True
        for pair in list(proxy.pairs):
            proxy._cut(pair)


def catch_up(c, watch):
    ask(c, "mset", *(f"{word}{i}" for i in range(12) for word in "kv"))
    stored = _stored(c)
    wait_until(lambda: _same(watch, stored), 60, "the watch has every change")


@test
def one_endpoint_is_enough_for_every_command():
    """Breaks if a command needs an advertised address or a local replica, or
    uses the cluster that answers at such an address."""
    with hidden(replicas=1, options=("--threads", "2")) as (c, proxies), \
            Cluster(1, 1) as other:
        proxies[1].target, proxies[1].refuses = other.nodes[1].port, False
        proxies[0].target, proxies[0].refuses = c.nodes[2].port, False
        c.entry = c.nodes[3].endpoint
        watch = Watch(c)
        _begin(c, watch)
        catch_up(c, watch)
        watch.interrupt()
        large = os.urandom(3 << 20)
        for key in "abc":
            c.set(key, large)
            expect(c.get(key) == large, "a large value")
            ask(c, "del", key)
        ask(c, "txn", "then incr a 1", "then incr b 1", "then incr c 1")
        ask(c, "lock", "job", "true")
        dump, backup = (os.path.join(c.folder, name) for name in "db")
        ask(c, "dump", dump)
        ask(c, "load", dump)
        ask(c, "backup", backup)
        for words in (["keyspace", "create", "more"], ["node", "list"],
                      ["slow"], ["group", "add", "1", "--wait"]):
            expect("cannot" not in done(c, *words).err, f"{words} warns")
        wait_until(lambda: c.status()["healthy"], 60, "healthy")
        expect([n["node"] for n in c.status()["nodes"] if n["reachable"]] ==
               [1, 2, 3], "each node reports for itself")
        expect(int(ask(other, "count")) == 0, "the other cluster is untouched")
        with hidden(init=WAITING) as (new, _):
            new.entry = new.nodes[2].endpoint
            ask(new, "restore", backup)
            expect(ask(new, "count") == ask(c, "count"), "all keys are back")
        c.nodes[1].kill()
        expect([n["reachable"] for n in c.status()["nodes"]] ==
               [False, True, True], "a dead node is reported")


@test(full=True)
def silent_addresses_are_not_waited_for():
    """Breaks if a command waits for an address that never answers."""
    with hidden() as (c, proxies), \
            socket.create_server(("127.0.0.1", 0)) as silent:
        for proxy in proxies:
            proxy.target, proxy.refuses = silent.getsockname()[1], False
        c.entry = c.nodes[1].endpoint
        for words in (*(["set", key, "1"] for key in "abc"), ["scan"],
                      ["node", "list"], ["node", "drain", "2", "--wait"]):
            ask(c, "--timeout", "3600000", *words, seconds=15)


@test(full=True)
def order_holds_while_routes_change():
    """Breaks if a write or an event is lost, repeated or reordered when a
    route changes, or if the client never returns to direct routes."""
    with hidden() as (c, proxies), contextlib.closing(Balancer(c)) as balancer:
        c.entry = balancer.endpoint
        watch = Watch(c)
        _begin(c, watch)

        def progress():
            seen = watch.take()
            wait_until(lambda: watch.take() > seen + 500, 60, "more events")

        with counting(c, "n"):
            for number in c.nodes:
                progress()
                with c.without(number, asleep=number == 2):
                    progress()
            for shift in (1, 0):
                hide(proxies)
                progress()
                for i, proxy in enumerate(proxies):
                    proxy.target = c.nodes[(i + shift) % 3 + 1].port
                    proxy.refuses = False
                wait_until(lambda: all(p.pairs for p in proxies), 60, "dialed")
                progress()
            wait_until(lambda: not balancer.pairs, 60, "all routes are direct")
            progress()
        catch_up(c, watch)
        watch.interrupt()


@test(full=True)
def a_write_through_one_node_outlasts_a_hanging_leader():
    """Breaks if the write waits for its deadline, or is executed twice."""
    with hidden(groups=1) as (c, proxies):
        for count, advertised in enumerate((False, True), 1):
            c.wait_homes()
            leader = c.wait_leader(1)
            proxy, node = proxies[leader % 3], c.nodes[leader % 3 + 1]
            proxy.refuses = not advertised
            with c.without(leader, asleep=True):
                said = c.cli("--timeout", "3600000", "incr", "n",
                             endpoint=(proxy if advertised else node).endpoint)
            expect(said.text.strip() == str(count), said.text + said.err)


@test(plain="it has users of its own")
def relayed_requests_need_the_same_rights():
    """Breaks if the relay bypasses rights, or takes a malformed request."""
    with hidden() as (c, _):
        c.entry = c.nodes[1].endpoint
        add(c, "root", "admin")
        log_in(c, "root")
        said = done(c, "role", "add", "some", "--read", "default/a").err
        expect(not said, f"every node confirms the change: {said}")
        add(c, "anna", "some")
        expect(len(json.loads(ask(c, "-o", "json", "slow"))), "an admin may")
        log_in(c, "anna")
        for key in "bcd":
            done(c, "watch", key, code=4)
        done(c, "status", code=4)
        with wire.Connection(c.nodes[1].port) as stranger:
            for payload in (b"x", *(struct.pack("<IH", 2, kind) for kind in
                                    (wire.STATUS, ACTIVITY, INIT, RELAY))):
                stranger.send(wire.frame(wire.REQUEST, RELAY, payload))
                expect(stranger.receive()[1] == wire.ERROR, f"{payload}")


@test(full=True)
def a_relayed_watch_ends_with_its_rights():
    """Breaks if TLS or a login needs an advertised address, or if the leader
    keeps serving a user who has lost the right to read."""
    with hidden(replicas=1, secure=True) as (c, _):
        tls = c.prefix

        def become(user):
            log_in(c, user)
            c.prefix += tls

        c.entry = c.nodes[1].endpoint
        add(c, "root", "admin")
        become("root")
        add(c, "anna", "reader")
        become("anna")
        watch = Watch(c)
        become("root")
        _begin(c, watch)
        catch_up(c, watch)
        expect(not done(c, "user", "revoke", "anna", "reader").err, "confirmed")
        ask(c, "mset", *(f"secret{i // 2}" for i in range(24)))
        expect(watch.process.wait(60) == 4, watch.said())
        with watch.events:
            expect(b"secret" not in watch.events.read(), "it saw no more")
        expect(all(n["reachable"] for n in c.status()["nodes"]), "status")


@test(full=True, plain="it has users of its own")
def no_node_answers_for_another():
    """Breaks if another member, reached at a dead node's address, confirms a
    change of rights on behalf of the dead node."""
    with hidden() as (c, proxies):
        c.entry = c.nodes[1].endpoint
        add(c, "root", "admin")
        log_in(c, "root")
        c.nodes[3].kill()
        proxies[2].target, proxies[2].refuses = c.nodes[2].port, False
        done(c, "role", "add", "some", "--read", "default",
             words="is unreachable (node 2 answers at its address)")


@test(full=True)
def an_idle_watch_follows_leaders_that_the_endpoint_does_not_host():
    """Breaks if the relay keeps asking a former leader."""
    with hidden(nodes=5) as (c, _):
        leader = c.wait_leader(1)
        hosts = {node for group, node in c.replicas_seen() if group == 1}
        c.entry = c.nodes[min(set(c.nodes) - hosts)].endpoint
        watch = Watch(c)
        c.entry = c.nodes[min(hosts - {leader})].endpoint
        _begin(c, watch)
        c.nodes[leader].kill()
        catch_up(c, watch)
        watch.interrupt()


@test(full=True)
def nodes_are_removed_through_one_port():
    """Breaks if `--wait` misses the end of a removal, even of the endpoint's
    node."""
    with hidden(nodes=5, options=("--threads", "2")) as (c, _):
        c.entry = c.nodes[4].endpoint
        c.set("k", b"v")
        for number in (5, 4):
            ask(c, "node", "remove", str(number), "--wait", seconds=100)
        c.entry = c.nodes[1].endpoint
        wait_until(lambda: len(c.status()["nodes"]) == 3, 60, "three are left")
        expect(c.get("k") == b"v", "the key is still there")


@test(full=True)
def recover_reaches_all_survivors_through_one_port():
    """Breaks if a survivor is not inspected or does not get the new map, or if
    a running node can be declared lost because the client cannot reach it."""
    with hidden(nodes=5, replicas=5) as (c, proxies):
        c.entry = c.nodes[4].endpoint
        ask(c, "mset", "--per-key",
            *(f"{word}{i}" for i in range(12) for word in "kv"))
        c.wait_healthy()
        recover = ("recover", "--lost", "1,2,3", "--force")
        done(c, *recover, code=4, words="is not lost: it answers")
        for number in (1, 2, 3):
            c.nodes[number].kill()
        proxies[0].target, proxies[0].refuses = c.nodes[5].port, False
        wait_until(lambda: not c.cli(*recover).code, 120, "it has recovered")
        expect("map_recovered" in c.nodes[5].said(), "the map was relayed")
        c.set("new", b"1")
        expect(int(ask(c, "count")) == 13, "all keys are there")


@test(full=True, alone="a stalled node interrupts the watches")
def many_watches_share_the_peer_connection():
    """Breaks if watches end when one change fills the connection to the
    endpoint's node."""
    with hidden(groups=1, replicas=1) as (c, _):
        c.entry = c.nodes[c.wait_leader(1) % 3 + 1].endpoint
        watches = [Watch(c, name=f"watch{i}") for i in range(8)]
        for watch in watches:
            _begin(c, watch)
        c.set("k", b"v" * (5 << 20))  # too large for the watch history
        for watch in watches:
            wait_until(lambda: watch.take() and "k" in watch.state, 60, "sent")
            watch.interrupt()
