"""writers.py - clients whose state can be recomputed from their step counts.

A workload is a generator of steps, each a list of commands. Steps of different
writers commute: they share only accounts, and only add to those."""
import contextlib
import itertools
import random
import threading
import time

from cluster import BUSY, expect
from resp import Error, Resp

FUTURE_MS = 4102444800000  # no deadline passes during a test


def deadline(rng):
    return FUTURE_MS + rng.randrange(10**9)


def text(rng, size):
    return rng.randbytes(size // 2).hex()


def bank(rng, _):
    while True:
        a, b = rng.sample(range(30), 2)
        amount = rng.randrange(1, 1000)
        yield [("DECRBY", f"account{a}", amount),
               ("INCRBY", f"account{b}", amount)]


def queues(rng, _):
    """Passes jobs through lists in different groups."""
    while True:
        yield [("RPUSH", "waiting", *(text(rng, 300) for _ in range(3)))]
        yield [("LMOVE", "waiting", "active", "LEFT", "RIGHT")] * 2
        yield [("LMOVE", "active", "finished", "LEFT", "RIGHT"),
               ("LTRIM", "finished", -40, -1)]


def small_keys(rng, _):
    """Creates, deletes and renames keys all over the slots."""
    while True:
        a, b, c = (f"small{i}" for i in rng.sample(range(200), 3))
        yield [("DEL", a, c), rng.choice((
            ("SET", a, text(rng, 20), "PXAT", deadline(rng)),
            ("PFADD", a, text(rng, 8)),
            ("GEOADD", a, rng.randrange(90), 48, "place"),
            ("SADD", a, *(text(rng, 100) for _ in range(200)))))]
        yield [rng.choice((("RENAME", a, b), ("COPY", a, b, "REPLACE")))]


def grow_and_shrink(rng, kind, key, count):
    """Returns commands that add `count` elements and remove a few."""
    names = [f"{rng.randrange(3000):060}" for _ in range(count)]
    n = rng.randrange(3000)
    gone = [f"{n + i:060}" for i in range(40)]
    return {
        "hash": [("HDEL", key, *gone),
                 ("HSET", key, *(w for m in names for w in (m, n))),
                 ("HPEXPIREAT", key, deadline(rng), "FIELDS", 3, *names[:3]),
                 ("HSET", key, "long", text(rng, 9000))],
        "set": [("SREM", key, *gone), ("SADD", key, *names)],
        "zset": [("ZPOPMIN", key, 40),
                 ("ZADD", key, *(w for m in names for w in (n, m)))],
        "list": [("LPOP", key, 40), ("RPUSH", key, *names)],
        "string": [("SETRANGE", key, 20000 + n * 50, "".join(names)),
                   ("SETBIT", key, n * 400, 1), ("APPEND", key, n)],
    }[kind]


def trees(rng, tag):
    """Changes, renames and replaces large collections and paged strings."""
    names = [f"{tag}{i}" for i in range(7)]
    new_kinds = itertools.cycle(("hash", "set", "zset", "list", "string"))
    kinds = {}
    while True:
        a, b = rng.sample(names, 2)
        choice = rng.randrange(16)
        if a not in kinds:
            kinds[a] = next(new_kinds)
            yield grow_and_shrink(rng, kinds[a], a, 1000)
        elif choice == 0:
            del kinds[a]
            yield [("DEL", a)]
        elif choice == 1:
            kinds[b] = kinds.pop(a)
            yield [("RENAME", a, b)]
        elif choice == 2:
            kinds[b] = kinds[a]
            yield [("COPY", a, b, "REPLACE")]
        elif choice == 3:
            yield [("PEXPIREAT", a, deadline(rng))]
        else:
            yield grow_and_shrink(rng, kinds[a], a, 5)


def large_values(rng, tag):
    """Mostly changes deadlines, which are archived without the value."""
    while True:
        a, b = (f"{tag}{i}" for i in rng.sample(range(4), 2))
        yield [("SET", a, text(rng, 100000))]
        for _ in range(rng.randrange(20)):
            key = f"{tag}{rng.randrange(4)}"
            yield [rng.choice((("PEXPIREAT", key, deadline(rng)),
                               ("PERSIST", key)))]
        yield [("RENAME", a, b)]


def streams(rng, key):
    yield [("XGROUP", "CREATE", key, group, 0, "MKSTREAM") for group in "ab"]
    for n in itertools.count(1):
        group, consumer = rng.choice("ab"), rng.choice("xyz")
        yield [("XADD", key, "MAXLEN", 300, f"{n}-{i}", "job", text(rng, 200))
               for i in range(4)]
        yield [("XREADGROUP", "GROUP", group, consumer, "COUNT", 7,
                "STREAMS", key, ">")]
        old = rng.randint(1, n)
        yield [("XACK", key, group, f"{old}-0", f"{n}-1"),
               ("XCLAIM", key, group, consumer, 0, f"{old}-2"),
               ("XDEL", key, f"{old}-3")]


WORKLOADS = (bank, bank, queues, small_keys, trees, trees, large_values,
             streams)


def execute(r, step):
    """Returns EXEC's reply. No command of a step may fail."""
    reply = r.pipeline([("MULTI",), *step, ("EXEC",)])[-1]
    if isinstance(reply, list):
        errors = [x for x in reply if isinstance(x, Error)]
        expect(not errors, f"{[c[:2] for c in step]}: {errors}")
    return reply


class Writer(threading.Thread):
    """Executes each step once, in a transaction that also counts it."""

    def __init__(self, c, workload, number, seed, pause):
        super().__init__(name=f"{workload.__name__}{number}", daemon=True)
        tag = f"{{{self.name}}}"
        self.ports = [node.redis_port for node in c.nodes.values()]
        self.workload = workload(random.Random(seed + number), tag)
        self.pause = pause
        self.counter = tag + "steps"
        self.steps, self.sent, self.acknowledged = [], [], []
        self.missing = 0  # the most acknowledged steps that a read has lacked
        self.stopping = threading.Event()
        self.connection = self.error = None

    def attempt(self):
        """Returns None if the last step is done, or else the reason."""
        r = self.connection = self.connection or Resp(random.choice(self.ports))
        watched, count = r.pipeline([("WATCH", self.counter),
                                     ("GET", self.counter)])
        if watched != "OK" or isinstance(count, Error):
            return f"{watched}, {count}"
        count = int(count or 0)
        self.missing = max(self.missing, len(self.acknowledged) - count)
        if count == len(self.steps):
            return None
        reply = execute(r, self.steps[-1])
        return None if isinstance(reply, list) else f"EXEC: {reply}"

    def finish_step(self):
        while True:
            try:
                why = self.attempt()
            except OSError as error:
                why = repr(error)
            if not why:
                return
            self.connection = None  # it may lead to a standby
            expect(time.time() < self.sent[-1] + 30 * BUSY, why)
            time.sleep(0.05)

    def run(self):
        try:
            while not self.stopping.wait(self.pause):
                self.steps.append([*next(self.workload),
                                   ("INCR", self.counter)])
                self.sent.append(time.time())
                self.finish_step()
                self.acknowledged.append(time.time())
        except Exception as error:
            self.error = error

    def progress(self):
        expect(not self.error, f"{self.name}: {self.error!r}")
        return len(self.acknowledged)

    def count_in(self, r):
        return int(r.ask("GET", self.counter) or 0)

    def advance(self, r, count):
        """Brings another, healthy cluster up to `count` steps."""
        for step in self.steps[self.count_in(r):count]:
            execute(r, step)
        expect(self.count_in(r) == count, f"{self.name} reaches step {count}")


@contextlib.contextmanager
def writing(c, seed, pause=0.02, workloads=WORKLOADS):
    """Runs the workloads during the block, and yields their writers. Each
    waits for `pause` seconds between its steps."""
    writers = [Writer(c, workload, number, seed, pause)
               for number, workload in enumerate(workloads)]
    for w in writers:
        w.start()
    try:
        yield writers
    finally:
        for w in writers:
            w.stopping.set()
    for w in writers:
        w.join()
        w.progress()
