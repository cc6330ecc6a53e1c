"""test_forwarded.py - clients that cannot reach the advertised addresses."""
import contextlib
import itertools
import json
import os
import socket
import struct

import wire
from cluster import Cluster, expect, wait_until
from harness import test
from proxy import Proxies, Proxy
from test_backup import WAITING, ask
from test_moves import counting
from test_users import add, done, log_in
from test_watch import Watch, _begin, _same, _stored

RELAY, INIT, ACTIVITY = 0x24, 0x14, 0x22


class Forwarded(Cluster):
    """Its clients use only `entry`, once that is set."""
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
def hidden(**how):
    """A cluster, and the proxies that it advertises. They refuse clients."""
    with Forwarded(groups=3, start=False, **how) as c, Proxies(c, 0) as proxies:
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
        proxies[0].refuses = True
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
    """Breaks if a write or an event is lost, repeated or reordered when a route
    changes, or if the client stays with the balancer for good."""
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
