"""uneven_load.py - a load that ages a cluster unevenly, and counts of what it
costs: a busy queue, quiet counters, expiring sessions and a full cache."""
import glob
import random
import time
from collections.abc import Iterator
from dataclasses import dataclass

import scrape
from cluster import Cluster, Node, expect
from history.agents import ask
from resp import Error, Resp, encode

JOBS, SESSIONS, PAGES = 40, 16, 32  # per step
BACKLOG = 100  # jobs that wait in the queue
COUNTERS = 24


@dataclass
class Totals:
    """Sums over all nodes since their start; memory is the current value."""
    seconds: float
    commands: int
    flushes: float
    tables: int
    written: int
    syncs: float
    cpu: float
    memory: float


def written_by(node: Node) -> int:
    with open(f"/proc/{node.process.pid}/io") as io:
        return int(io.read().split("write_bytes:")[1].split()[0])


class UnevenLoad:
    def __init__(self, c: Cluster, session_ms: int, cache_keys: int) -> None:
        self.c, self.session_ms, self.cache_keys = c, session_ms, cache_keys
        self.random = random.Random(1)
        self.steps = self.commands = 0
        self.tables: set[str] = set()
        self.misses: list[str] = []
        self.queue, self.web, self.cache = (
            Resp(node.redis_port) for node in c.nodes.values())
        self.run({self.cache: [["SELECT", 1], ["SET", "page", ""]]})
        ask(c, "keyspace", "alter", "db1", "--keys-max", str(cache_keys),
            "--evict", "unused")

    def run(self, pipelines: dict[Resp, list[list]]) -> list:
        """Runs the pipelines at the same time, and returns all replies."""
        for r, commands in pipelines.items():
            r.socket.sendall(b"".join(map(encode, commands)))
        replies = [r.read() for r in pipelines for _ in pipelines[r]]
        errors = [reply for reply in replies if isinstance(reply, Error)]
        expect(not errors, f"step {self.steps}: {errors[:3]}")
        self.commands += len(replies)
        return replies

    def value(self, size: int) -> str:
        return self.random.randbytes(size // 2).hex()

    def jobs(self) -> Iterator[list]:
        for job in range(self.steps * JOBS, (self.steps + 1) * JOBS):
            yield ["HSET", f"{{q}}job:{job}", "data", self.value(2000)]
            yield ["LPUSH", "{q}wait", job]
            yield ["XADD", "{q}events", "MAXLEN", "~", 1000, "*", "added", job]
            if job >= BACKLOG:
                yield ["RPOP", "{q}wait"]
                yield ["DEL", f"{{q}}job:{job - BACKLOG}"]

    def visits(self) -> Iterator[list]:
        yield ["INCR", f"hits:{self.steps % COUNTERS}"]
        for new in range(self.steps * SESSIONS, (self.steps + 1) * SESSIONS):
            old = f"user:{new - self.random.randrange(2000)}"
            yield ["SET", f"user:{new}", self.value(300), "PX", self.session_ms]
            yield ["GET", old]
            yield ["PEXPIRE", old, self.session_ms]

    def step(self) -> None:
        keys = [f"page:{int(self.random.random() ** 4 * 50 * self.cache_keys)}"
                for _ in range(PAGES)]
        fills = [["SET", k, self.value(500), "EX", 86400] for k in self.misses]
        pages = self.run({
            self.queue: list(self.jobs()), self.web: list(self.visits()),
            self.cache: fills + [["GET", key] for key in keys]})[-PAGES:]
        self.misses = [key for key, page in zip(keys, pages, strict=True)
                       if page is None]
        self.steps += 1
        if self.steps % 5 == 0:
            self.note_tables()

    def note_tables(self) -> None:
        """A table that is compacted away between two calls is missed."""
        for node in self.c.nodes.values():
            self.tables.update(glob.glob(f"{node.data}/groups/*/*/*.sst"))

    def totals(self) -> Totals:
        nodes = self.c.nodes.values()
        samples = [sample for node in nodes for sample in
                   scrape.samples(scrape.fetch(node, "/metrics")[1])]

        def total(metric: str) -> float:
            values = [value for name, _, value in samples if name == metric]
            expect(values, f"no node reports {metric}")
            return sum(values)

        self.note_tables()
        return Totals(
            time.monotonic(), self.commands,
            total("coatcheck_store_flushes_total"),
            len(self.tables), sum(map(written_by, nodes)),
            total("coatcheck_log_sync_duration_seconds_count"),
            total("process_cpu_seconds_total"),
            total("process_resident_memory_bytes"))
