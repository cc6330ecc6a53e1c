"""test_orders.py - the manual's two order services, together on the same
orders, while nodes are killed or paused and groups are added."""
import concurrent.futures
import contextlib
import json
import os
import select
import subprocess
import threading

from cluster import Cluster, die_with_parent, expect, wait_until
from harness import test
from paths import ROOT
from redis_api.test_redis import node_modules
from resp import Error, Resp

EXAMPLES = os.path.join(ROOT, "docs/examples")
PROGRAMS = (["/usr/bin/python3", f"{EXAMPLES}/orders.py"],
            ["node", f"{EXAMPLES}/orders.js"])


@contextlib.contextmanager
def service(c, program, first):
    """A service that begins at the node after the `first` ones."""
    urls = [f"redis://127.0.0.1:{n.redis_port}" for n in c.nodes.values()]
    with subprocess.Popen(
            program + urls[first:] + urls[:first], bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            preexec_fn=die_with_parent,
            env={**os.environ, "NODE_PATH":
                 os.path.join(node_modules(), "node_modules")}) as process:
        try:
            yield process
        finally:
            process.kill()


def ask_all(services, line):
    """All services work on the line at the same time."""
    for process in services:
        process.stdin.write(f"{line}\n".encode())
    for process in services:
        expect(select.select([process.stdout], [], [], 120)[0],
               f"{process.args[1]} does not answer {line}")
        yield process.stdout.readline().decode().strip()


class Customers:
    """Orders at all services, and changes a setting after each order."""

    def __init__(self, c, services):
        self.c, self.services = c, services
        self.orders, self.stopping = 0, threading.Event()

    def change_setting(self, n):
        key = f"setting:{n % 7}"
        done = self.c.cli("del", key) if n % 5 == 4 else \
            self.c.cli("set", key, str(n))
        expect(done.code in (0, 1, 3, 5), f"{key}: {done.err}")

    def run(self):
        while not self.stopping.is_set():
            n = self.orders
            for line, answer in ((f"create {n} book", f"created {n}"),
                                 (f"create {n} pen",
                                  f"order {n} has another item"),
                                 (f"ship {n}", f"shipped {n}")):
                got = set(ask_all(self.services, line))
                expect(got == {answer}, f"{line}: {got}")
            if n % 3 == 0:
                self.change_setting(n)
            self.orders += 1

    def wait_more(self, running):
        enough = self.orders + 10
        wait_until(lambda: running.result() if running.done()
                   else self.orders >= enough, 180, "ten more orders")


def read(c, *words):
    """Repeats a read until the nodes have a leader for it."""
    replies = []

    def is_answered():
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            replies.append(r.ask(*words))
        return not isinstance(replies[-1], Error)
    wait_until(is_answered, 60, f"a reply to {words[0]}")
    return replies[-1]


def settings_in(c):
    values = read(c, "MGET", *(f"setting:{i}" for i in range(8)))
    return {str(i): v.decode() for i, v in enumerate(values) if v is not None}


@test(full=True, plain="the examples are given URLs only")
def no_order_is_lost_doubled_or_shipped_twice():
    """Breaks if an example does not move to another node, if an ID, a lock or
    a fence fails it, or if its mirror misses a change."""
    with Cluster(3, 1) as c, contextlib.ExitStack() as stack:
        c.set("setting:7", b"only the scan finds this")
        services = [stack.enter_context(service(c, program, first))
                    for first, program in enumerate(PROGRAMS)]
        customers = Customers(c, services)
        running = stack.enter_context(
            concurrent.futures.ThreadPoolExecutor()).submit(customers.run)
        stack.callback(customers.stopping.set)
        for node in c.nodes:
            customers.wait_more(running)
            with c.without(node, asleep=node == 2):
                customers.wait_more(running)
            if node < 3:
                done = c.cli("group", "add", "1", "--wait", seconds=180)
                expect(done.code == 0, f"group add: {done.err}")
        customers.stopping.set()
        running.result()

        orders = [b"%d" % n for n in range(customers.orders)]
        listed = read(c, "LRANGE", "orders", 0, -1)
        expect(listed == orders, f"the orders are {listed}")
        for n in range(customers.orders):
            parcels = read(c, "LLEN", f"parcels:{n}")
            expect(parcels == 1, f"order {n} has {parcels} parcels")
        wait_until(lambda: [*map(json.loads, ask_all(services, "settings"))]
                   == [settings_in(c)] * 2, 60, "the mirrors equal the store")
        for process in services:
            process.stdin.close()
            expect(process.wait(30) == 0, f"{process.args[1]} has failed")
