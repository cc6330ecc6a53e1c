"""roaming.py - Redis clients that move to the next node when their connection
breaks, as behind a load balancer. They record the effects of node restarts."""
import contextlib
import datetime
import itertools
import re
import threading
import time

from cluster import expect
from resp import Error, Resp

KEYS = 16     # per client; very likely enough to reach every group
PAUSE = 0.005  # seconds between two commands, to leave room for others
NO_LEADER = "LOADING not executed: no leader"
# Fresh keys for each client.
_names = (f"roaming{i}" for i in itertools.count())


class Roaming(threading.Thread):
    """Sends one INCR at a time until stop(). Only a broken connection may
    leave an outcome unknown."""

    def __init__(self, nodes, name):
        super().__init__(daemon=True)
        self.nodes, self.key = nodes, name
        self.counted = [0] * KEYS
        self.open = [0] * KEYS  # INCRs sent since each key's last result
        self.calls = 0
        self.broken = 0     # broken connections and failed connects
        self.wrong = []     # other error replies, and wrong numbers
        self.refused = []   # LOADING: (asked, answered, reply)
        self.gap = 0.0      # longest time between two results, in seconds
        self.last = time.monotonic()
        self.stopping = False
        self.start()

    def _count(self, connection):
        """Increments each key once."""
        for i in range(KEYS):
            before = self.counted[i]
            self.open[i] += 1
            time.sleep(PAUSE)
            asked = time.time()  # wall time, for comparison with the logs
            got = connection.ask("INCR", f"{self.key}:{i}")
            if isinstance(got, Error) and got.startswith(NO_LEADER):
                self.open[i] -= 1
                self.refused.append((asked, time.time(), got))
                continue
            if isinstance(got, Error):
                self.wrong.append(got)
                continue
            if not before < got <= before + self.open[i]:
                self.wrong.append(f"{self.key}:{i} went from {before} to {got}")
            self.counted[i], self.open[i] = got, 0
            self.calls += 1
            now = time.monotonic()
            self.gap = max(self.gap, now - self.last)
            self.last = now

    def run(self):
        at = 0
        while not self.stopping:
            with contextlib.suppress(OSError), contextlib.closing(
                    Resp(self.nodes[at % len(self.nodes)].redis_port)) as c:
                while not self.stopping:
                    self._count(c)
                return
            self.broken += 1
            at += 1

    def stop(self):
        self.stopping = True
        self.join(60)
        expect(not self.is_alive(), f"{self.key} gets no answer")


def _disks_hung(nodes):
    """Returns the times at which any node logged a hung disk."""
    times = []
    for node in nodes:
        with open(node.log, errors="replace") as f:
            times += re.findall(r"^(\S+)Z error disk_hangs", f.read(), re.M)
    return [datetime.datetime.fromisoformat(t + "+00:00").timestamp()
            for t in times]


def _without_cause(refused, hung):
    """Returns the refusals that a hung disk does not explain. All nodes share
    one disk, so while it hangs there is no leader: a command is refused after
    5 s, and those that follow immediately."""
    last, left = 0, []
    for asked, answered, reply in refused:
        if asked - last < 1 or (answered - asked > 4.9 and
                                any(asked < t < answered for t in hung)):
            last = answered
        else:
            left.append(f"{reply}, after {answered - asked:.1f} s")
    if len(left) < len(refused):
        print(f"    the disk hung: {len(refused) - len(left)} were refused")
    return left


@contextlib.contextmanager
def roaming(nodes):
    """Yields one running client per node. After the block, stops them and
    checks that they saw no errors except broken connections."""
    clients = [Roaming(nodes[i:] + nodes[:i], next(_names))
               for i in range(len(nodes))]
    try:
        yield clients
    finally:
        for client in clients:
            client.stop()
    hung = _disks_hung(nodes)
    wrong = [w for client in clients
             for w in client.wrong + _without_cause(client.refused, hung)]
    expect(not wrong, f"{len(wrong)} errors at the Redis port: {wrong[:5]}")
