"""test_redis_once.py - a Redis client's writes are executed once, whatever
happens to the nodes that it is not connected to."""
import random
import threading

from cluster import Cluster, Failure, expect, wait_until
from harness import test
from resp import Error, Resp

KEYS = [f"counter{i}" for i in range(8)]
PIPELINE = 8


class Counting:
    """Threads with pipelines of INCR, two per node, until told to stop. Only
    a connection that breaks may leave an outcome open."""

    def __init__(self, cluster, nodes):
        self.cluster = cluster
        self.done = 0       # increments with a reply
        self.open = 0       # ... whose connection broke
        self.errors = []
        self.failure = None
        self.stopping = False
        self.lock = threading.Lock()
        self.threads = [threading.Thread(target=self._run, args=(n, i))
                        for n in nodes for i in range(2)]
        for t in self.threads:
            t.start()

    def _pipeline(self, r, rng, seen):
        keys = [rng.choice(KEYS) for _ in range(PIPELINE)]
        got = 0
        try:
            r.socket.sendall(b"".join(b"*2\r\n$4\r\nINCR\r\n$%d\r\n%s\r\n" %
                                      (len(k), k.encode()) for k in keys))
            for key in keys:
                reply = r.read()
                got += 1
                with self.lock:
                    if isinstance(reply, Error):
                        self.errors.append(str(reply))
                        continue
                    self.done += 1
                if reply <= seen.get(key, 0):
                    raise Failure(f"{key} went from {seen[key]} to {reply}")
                seen[key] = reply
        except OSError:
            with self.lock:
                self.open += PIPELINE - got
            raise

    def _run(self, node, i):
        rng = random.Random(node * 100 + i)
        seen = {}
        try:
            while not self.stopping:
                try:
                    r = Resp(self.cluster.nodes[node].redis_port)
                except OSError:
                    continue  # its node is down: until it is back
                try:
                    while not self.stopping:
                        self._pipeline(r, rng, seen)
                except OSError:
                    pass
                finally:
                    r.close()
        except BaseException as e:  # told by stop()
            self.failure = e

    def wait_more(self, count):
        goal = self.done + count
        wait_until(lambda: self.failure or self.done >= goal, 90,
                   f"{count} more increments")

    def stop(self):
        self.stopping = True
        for t in self.threads:
            t.join()
        if self.failure:
            raise self.failure


class Moving(threading.Thread):
    """Renames one key again and again through a node. Executed twice, or not
    at all, the next one would find no key."""

    def __init__(self, node):
        super().__init__()
        self.r = Resp(node.redis_port)
        self.moves = 0
        self.stopping = False
        self.failure = None
        expect(self.r.ask("SET", "{moving}0", "it") == "OK", "SET")
        self.start()

    def run(self):
        while not self.stopping and not self.failure:
            n = self.moves
            reply = self.r.ask("RENAME", f"{{moving}}{n}", f"{{moving}}{n + 1}")
            if reply != "OK":
                self.failure = f"rename {n}: {reply}"
            self.moves += 1

    def end(self):
        self.stopping = True
        self.join()
        expect(not self.failure, self.failure)
        print(f"    {self.moves} renames", flush=True)
        expect(self.r.ask("GETDEL", f"{{moving}}{self.moves}") == b"it",
               "the key is where it was moved to")
        self.r.close()


def check(c, counting, may_refuse=()):
    """`may_refuse`: how errors begin that say: this was not executed."""
    r = Resp(c.nodes[1].redis_port)
    total = sum(int(x or 0) for x in r.ask("MGET", *KEYS))
    r.close()
    print(f"    {counting.done} increments, {counting.open} on broken "
          f"connections, {len(counting.errors)} errors", flush=True)
    wrong = {e for e in counting.errors if not e.startswith(may_refuse)}
    expect(not wrong, f"errors: {sorted(wrong)}")
    expect(counting.done <= total <= counting.done + counting.open,
           f"the sum is {total}")
    return total


@test(ci=True)
def redis_clients_of_other_nodes_see_no_kill_and_no_pause():
    """Breaks if a write whose leader died or fell silent is answered with an
    unknown outcome, is executed twice, or not in the order of its pipeline."""
    with Cluster(groups=6) as c:
        counting = Counting(c, (1,))
        moving = Moving(c.nodes[1])
        try:
            counting.wait_more(200)
            for victim, asleep in ((2, False), (3, True)):
                with c.without(victim, asleep):
                    counting.wait_more(200)
                counting.wait_more(100)
        finally:
            counting.stop()
            moving.end()
        expect(counting.open == 0, "node 1 was not touched")
        check(c, counting)


@test
def an_mset_that_repeats_a_key_survives_a_leader_change():
    """Breaks if such an MSET fails when one of its writes has to be retried, or
    if the key does not end up with its last value."""
    with Cluster(groups=1) as c:
        leader = c.wait_home(1)
        r = Resp(c.nodes[leader % 3 + 1].redis_port)
        expect(r.ask("SET", "a", 0) == "OK", "SET")
        c.nodes[leader].pause()  # it takes all the writes, and answers none
        r.socket.sendall(b"MSET a 1 b 2 a 3 c 4 b 5 a 6\r\n")
        reply = r.read()
        expect(reply == "OK", f"MSET: {reply}")
        values = r.ask("MGET", "a", "b", "c")
        expect(values == [b"6", b"5", b"4"], f"MGET: {values}")
        r.close()


@test(long=True)
def redis_clients_of_all_nodes_count_exactly():
    """The same through all nodes, all of which die or fall silent in turn:
    what is not known is only what was under way on broken connections. A node
    that slept for longer than it asks again refuses what it had taken."""
    with Cluster(groups=6, options=("--threads", "2")) as c:
        counting = Counting(c, (1, 2, 3))
        try:
            for turn in range(9):
                counting.wait_more(500)
                with c.without(turn % 3 + 1, asleep=turn % 2):
                    counting.wait_more(300)
        finally:
            counting.stop()
        check(c, counting, may_refuse=("LOADING", "TRYAGAIN",
                                       "ERR not executed: "))


@test(long=True)
def what_a_redis_client_gave_up_does_not_come_back():
    """Breaks if a copy that waited in a sleeping node undoes a later SET."""
    with Cluster(groups=1) as c:
        leader = c.wait_leader(1)
        door = leader % 3 + 1
        r = Resp(c.nodes[door].redis_port)
        expect(r.ask("SET", "k", "first") == "OK", "the cluster serves")
        asleep = [n for n in (1, 2, 3) if n != door]
        for n in asleep:
            c.nodes[n].pause()
        reply = r.ask("SET", "k", "given up")
        expect(isinstance(reply, Error) and str(reply).startswith("UNKNOWN"),
               f"nobody can know, but it is {reply}")
        for n in asleep:
            c.nodes[n].resume()
        wait_until(lambda: r.ask("SET", "k", "later") == "OK", 60,
                   "a later write")
        for i in range(300):  # behind all that was in sockets
            other = Resp(c.nodes[i % 3 + 1].redis_port)
            other.ask("SET", f"other{i}", "v")
            other.close()
        expect(r.ask("GET", "k") == b"later", "an older value is back")
        r.close()
