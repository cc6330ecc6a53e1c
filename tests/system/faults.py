"""faults.py - Redis clients at every node, and the kills, slot moves and
partitions that they work through."""
import collections
import contextlib
import itertools
import random
import threading
import time

from cluster import Failure, wait_until
from membership.test_moves import ask, over
from resp import Error
from spread import connect

GROUPS = 4    # the number of groups that moves() needs
PAUSE = 0.01  # seconds between two steps, to leave room for the nodes
NOT_EXECUTED = ("LOADING", "CLUSTERDOWN", "TRYAGAIN", "ERR not executed")


class Refused(Exception):
    """The request was certainly not executed."""


class Unknown(Exception):
    """The request may have been executed."""


def request(r, *commands):
    """Sends a pipeline, and returns its last reply, which decides the
    outcome."""
    try:
        *first, last = r.pipeline(commands)
    except OSError as e:
        raise Unknown from e
    if isinstance(last, Error) and last.startswith(NOT_EXECUTED):
        raise Refused(last)
    if isinstance(last, Error) and last.startswith("UNKNOWN"):
        raise Unknown(last)
    if any(isinstance(reply, Error) for reply in (*first, last)):
        raise Failure(f"{commands}: {[*first, last]}")
    return last


class Clients:
    """While the `with` block runs, each step(connection, random) is repeated by
    one thread for each node. A step may raise Refused or Unknown; its thread
    then connects again. Any other exception fails the test."""

    def __init__(self, c, database, steps):
        self.c, self.database, self.steps = c, database, steps
        self.done, self.refused, self.unknown = (
            collections.Counter() for _ in range(3))
        self.lock = threading.Lock()
        self.failure = None
        self.stopping = False
        self.threads = [
            threading.Thread(target=self._run, args=pair, daemon=True)
            for pair in itertools.product(c.nodes.values(), steps)]

    def __enter__(self):
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, kind, *_):
        self.stopping = True
        if kind:
            # Do not join the threads, which may be stuck on a paused or
            # isolated node.
            return
        for t in self.threads:
            t.join()
        print("    done/refused/unknown:", *(
            f"{s.__name__} {self.done[s]}/{self.refused[s]}/{self.unknown[s]}"
            for s in self.steps))
        if self.failure:
            raise self.failure

    def connect(self, node):
        return connect(node, self.database, over=self.c.socket())

    def _count(self, counter, step):
        with self.lock:
            counter[step] += 1

    def _run(self, node, step):
        rng = random.Random()
        while not self.stopping and not self.failure:
            try:
                with contextlib.closing(self.connect(node)) as r:
                    while not self.stopping:
                        step(r, rng)
                        self._count(self.done, step)
                        time.sleep(PAUSE)
            except Refused:
                self._count(self.refused, step)
            except Unknown:
                self._count(self.unknown, step)
            except OSError:
                time.sleep(10 * PAUSE)  # its node is down
            except Exception as e:
                self.failure = self.failure or e

    def wait_more(self, count=20):
        goals = {step: self.done[step] + count for step in self.steps}
        wait_until(lambda: self.failure or
                   all(self.done[step] >= n for step, n in goals.items()),
                   60, f"{count} more steps of each kind")
        if self.failure:
            raise self.failure


def kills(c, clients):
    """Kills each node while it leads its groups, which includes the
    coordinator. Then pauses each node, and finally kills all together."""
    for asleep, number in itertools.product((False, True), c.nodes):
        c.wait_homes()
        clients.wait_more()
        with c.without(number, asleep):
            clients.wait_more()
    c.kill_all_and_start()
    c.wait_healthy()
    clients.wait_more()


def moves(c, clients):
    """Moves every slot, including the transaction coordinator's, and kills the
    source's or target's leader during each move. At least three groups always
    have slots."""
    for i, pair in enumerate(((1, 2), (3, 1), (4, 3), (2, 4))):
        ask(c, "move", "slots", f"group={pair[0]}", "--to", str(pair[1]))
        with c.without(c.wait_leader(pair[i % 2]), asleep=False):
            clients.wait_more()
        wait_until(lambda: over(c), 60, f"group {pair[0]} is empty")
        clients.wait_more()


def partitions(c, clients):
    """Isolates each node of a NetCluster from its peers, but not its clients,
    while it leads its groups. Then cuts one link while slots move."""
    for number in c.nodes:
        c.wait_homes()
        clients.wait_more()
        c.isolate(number)
        wait_until(lambda: len(
            {g for (g, n), r in c.replicas_seen().items()
             if n != number and r["role"] == "leader"}) == c.groups + 1,
            30, "the other nodes lead all groups")
        clients.wait_more()
        c.heal()
        c.wait_healthy()
    c.wait_homes()
    ask(c, "move", "slots", "group=1", "--to", "2")
    c.cut(1, 2)
    # A fixed wait, because requests may make no progress without this link.
    time.sleep(3)
    c.heal()
    c.wait_healthy()
    wait_until(lambda: over(c), 60, "group 1 is empty")
    clients.wait_more()
