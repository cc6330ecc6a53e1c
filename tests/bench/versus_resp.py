"""versus_resp.py - the servers of versus.py that speak the Redis protocol, and
their load."""
import contextlib
import os
import random
import re
import select
import shutil
import subprocess
import tempfile
import time
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Iterator
from typing import NamedTuple

import common
import cluster
import real_servers
from cluster import expect, wait_until
from resp import Resp, encode

LOAD_BATCH = 2000
OPERATIONS = {  # arguments of redis-benchmark
    "get": ["-t", "get"],
    "set": ["-t", "set"],
    "read-script": ["eval", common.READ_ONLY_SCRIPT, "1", "key:__rand_int__"],
    "limiter": ["eval", common.RATE_LIMIT_SCRIPT, "1", "rate:__rand_int__"],
}
WAITS = {  # what follows a SET, and its reply if n replicas have the write
    "WAIT": (encode(["WAIT", 1, 0]), b":%d\r\n"),
    "WAITAOF": (encode(["WAITAOF", 1, 1, 0]), b"*2\r\n:1\r\n:%d\r\n"),
}
MODES = {  # options of the nodes
    "cluster": [],
    "standalone": ["--redis-mode", "standalone"],
    "unordered": ["--redis-mode", "standalone", "--redis-ordered", "off"],
}
SYNCING = ("--save", "", "--appendonly", "yes", "--appendfsync", "always",
           "--auto-aof-rewrite-percentage", "0")
Turn = tuple[float, float]  # operations per second, server CPU in us for each


def add_peer_option(p: ArgumentParser) -> None:
    def program(name: str) -> str:
        if not shutil.which(name):
            raise ArgumentTypeError(f"there is no program {name}")
        return name

    p.add_argument("--peer", metavar="PROGRAM", type=program,
                   help="a valkey-server or redis-server (default: Valkey 9 "
                   "from conda-forge, or else redis-server)")


def add_side_options(p: ArgumentParser) -> None:
    """The options that choose the columns of a comparison."""
    p.add_argument("--redis-mode", nargs="+", choices=MODES,
                   default=["cluster"], help="a cluster in each of these modes;"
                   " unordered is standalone with redis-ordered off (cluster)")
    p.add_argument("--baseline", nargs="+", default=[], metavar="DIR",
                   help="other builds of Coatcheck to compare with")
    p.add_argument("--baseline-mode", choices=MODES, default="cluster",
                   help="the mode of those builds (cluster)")
    add_peer_option(p)
    p.add_argument("--no-peer", action="store_true", help="leave it out")


def builds(o: Namespace) -> list[tuple[str, str, str]]:
    """The name, build folder and mode of each cluster to compare."""
    sides = [("Coatcheck", o.build, mode) for mode in o.redis_mode]
    sides += [(build, build, o.baseline_mode) for build in o.baseline]
    return [(name if mode == "cluster" else f"{name}, {mode}", build, mode)
            for name, build, mode in sides]


class Row(NamedTuple):
    """A workload."""
    title: str
    op: str
    clients: int = 0  # 0 means the value of --clients
    pipeline: int = 1
    cluster: bool = False  # our client goes straight to the leaders
    wait: str = ""  # the peer has replicas, and waits with this command

    @property
    def reads(self) -> bool:
        return self.op in ("get", "read-script")


class RespSide:
    """Servers that are reached at one port."""

    def __init__(self, o: Namespace, port: int,
                 processes: list[subprocess.Popen]) -> None:
        self.o, self.port, self.processes = o, port, processes

    def supports(self, row: Row) -> bool:
        return True

    def command(self, *more: str) -> list[str]:
        return ["redis-benchmark", "-h", "127.0.0.1", "-p", str(self.port),
                "-q", "-d", str(self.o.value_size), *more]

    def connection(self) -> contextlib.closing[Resp]:
        return contextlib.closing(Resp(self.port, seconds=600))

    def write_keys(self, prefixes: list[bytes], each: int,
                   value: bytes = b"") -> None:
        """Write `each` keys per prefix, so that every GET finds a value. The
        values are random unless one is given."""
        count, many = each * len(prefixes), len(prefixes)
        with self.connection() as r:
            for first in range(0, count, LOAD_BATCH):
                replies = r.pipeline([
                    ("SET", b"%s%012d" % (prefixes[i % many], i // many),
                     value or os.urandom(self.o.value_size))
                    for i in range(first, min(count, first + LOAD_BATCH))])
                expect(set(replies) == {"OK"}, f"loading: {set(replies)}")

    def write_plain_keys(self) -> None:
        self.write_keys([b"key:"], self.o.keys)
        if any(row.op == "mixed" for row in self.o.rows):
            self.write_keys([b"mix:"], self.o.keys, b"x" * self.o.value_size)

    def run_plain(self, row: Row, warm: float) -> Turn:
        if row.op == "mixed":
            return self.set_and_get(row, warm)
        return self.benchmark(row, warm, self.o.keys)

    def benchmark(self, row: Row, warm: float, keys: int, *flags: str) -> Turn:
        """Run redis-benchmark. Its final rate is not used: with --cluster its
        clock stops up to a quarter of a second after the last reply."""
        command = self.command(
            *flags, "-c", str(row.clients or self.o.clients),
            "-P", str(row.pipeline), "-r", str(keys), "-n", "2000000000",
            *OPERATIONS[row.op])
        with common.running(command) as load:
            rates = common.reports(load, rb"rps=([\d.]+) ",
                                   failure=rb"Error from server")
            return common.steady(rates, self.processes, warm, self.o.duration)

    def set_and_wait(self, warm: float, wait: str = "") -> Turn:
        """Send SETs, each in one packet with the command `wait`, if any.
        redis-benchmark cannot alternate between two commands."""
        request = encode(["SET", "k" * 16, "x" * self.o.value_size]) \
            .replace(b"k" * 16, b"key:%012d")
        replies = [b"+OK\r\n"]
        if wait:
            request += WAITS[wait][0]
            replies = [replies[0] + WAITS[wait][1] % n for n in (1, 2)]
        return self.drive(request, replies, self.o.clients, warm)

    def set_and_get(self, row: Row, warm: float) -> Turn:
        """Send pipelines in which SET and GET alternate."""
        key, value = b"k" * 16, b"x" * self.o.value_size
        request = (encode(["SET", key, value]) + encode(["GET", key])) \
            .replace(key, b"mix:%012d")
        reply = b"+OK\r\n$%d\r\n%s\r\n" % (len(value), value)
        pairs = row.pipeline // 2
        return self.drive(request * pairs, [reply * pairs],
                          row.clients or self.o.clients, warm)

    def drive(self, request: bytes, replies: list[bytes], clients: int,
              warm: float) -> Turn:
        with contextlib.closing(
                self.closed_loop(request, replies, clients)) as rates:
            return common.steady(rates, self.processes, warm, self.o.duration)

    def closed_loop(self, request: bytes, replies: list[bytes],
                    clients: int) -> Iterator[float]:
        """Each client sends `request` with random key numbers, and must get
        one of `replies`. Yields the rate of keys four times a second."""
        numbers, keys = range(self.o.keys), request.count(b"%012d")
        with contextlib.ExitStack() as stack, select.epoll() as poll:
            received = {}

            def send(fd: int) -> None:
                received[fd] = b""
                os.write(fd, request % tuple(random.choices(numbers, k=keys)))

            for _ in range(clients):
                fd = stack.enter_context(self.connection()).socket.fileno()
                os.set_blocking(fd, True)
                poll.register(fd, select.EPOLLIN)
                send(fd)
            while True:
                start, done = time.monotonic(), 0
                while time.monotonic() < start + 0.25:
                    for fd, _ in poll.poll(0.25):
                        more = os.read(fd, 65536)
                        got = received[fd] = received[fd] + more
                        if got in replies:
                            done += keys
                            send(fd)
                        elif not (more and
                                  any(r.startswith(got) for r in replies)):
                            raise cluster.Failure(f"unexpected reply {got!r}")
                yield done / (time.monotonic() - start)


class Ours(RespSide):
    """Three nodes of one build. A plain client connects to the first."""

    def __init__(self, o: Namespace, stack: contextlib.ExitStack, name: str,
                 build: str, mode: str, options: tuple[str, ...] = ()) -> None:
        # Triple the connection limit for clients without cluster support,
        # which all connect to one of the three nodes.
        plain = not all(row.cluster for row in o.rows)
        room = common.room_for(o.clients * (3 if plain else 1))
        c = stack.enter_context(common.cluster_of(
            build, o.groups,
            [*room, *common.memory_options(o), *MODES[mode], *options]))
        c.start()
        c.cli("follow-clients", "off")  # older builds never follow
        c.wait_homes()
        if mode == "cluster":
            common.wait_known(c)
        super().__init__(o, c.nodes[1].redis_port, common.processes(c))
        self.cluster, self.name, self.keys_per_tag = c, name, 0

    def load(self) -> None:
        if any(row.cluster for row in self.o.rows):
            tags = self.tags()
            self.keys_per_tag = max(1, round(self.o.keys / len(tags)))
            self.write_keys(tags, self.keys_per_tag)
        if not all(row.cluster for row in self.o.rows):
            self.write_plain_keys()

    def run(self, row: Row, warm: float) -> Turn:
        # Send no WAIT: a majority has every write before the reply.
        if row.wait:
            return self.set_and_wait(warm)
        if row.cluster:
            return self.benchmark(row, warm, self.keys_per_tag, "--cluster")
        return self.run_plain(row, warm)

    def tags(self) -> list[bytes]:
        """Returns the key prefixes that `redis-benchmark --cluster` uses, one
        per hash tag; its -r is the number of keys per tag. Depending on its
        version, it has one tag per node or one per slot. To find them all, let
        it write key 0 until no new tag appears."""
        known, count = None, 1000
        while True:
            subprocess.run(
                self.command("--cluster", "-t", "set", "-r", "1", "-P", "16",
                             "-n", str(count)),
                check=True, capture_output=True, timeout=600)
            keys, cursor = set(), None
            with self.connection() as r:
                while cursor != b"0":
                    cursor, page = r.ask("SCAN", cursor or 0, "COUNT", 1000)
                    keys.update(page)
            if keys == known:
                return sorted(key[:-12] for key in keys)
            known, count = keys, 20 * len(keys) + 1000


class WithLeases:
    """The same nodes, with read leases on during each turn."""
    name = "with leases"

    def __init__(self, ours: Ours) -> None:
        self.ours = ours

    def supports(self, row: Row) -> bool:
        return row.reads

    def run(self, row: Row, warm: float) -> Turn:
        with common.leases(self.ours.cluster):
            return self.ours.run(row, warm)


def peer_program(build: str) -> str:
    """Valkey 9 if it can be installed, or else the system's Redis."""
    try:
        return real_servers.conda_program(real_servers.VALKEY_9,
                                          "valkey-server", build)
    except cluster.Skipped as why:
        print(f"note: {why}; the peer is redis-server")
        common.need({"redis-server": "redis-server"})
        return "redis-server"


class Server(RespSide):
    """One Valkey or Redis server, which by default syncs every write."""

    def __init__(self, o: Namespace, stack: contextlib.ExitStack, folder: str,
                 *options: str, persistence: tuple[str, ...] = SYNCING,
                 environment: dict[str, str] | None = None) -> None:
        port = cluster.free_base_port(1) + 10
        folder = tempfile.mkdtemp(dir=folder)
        log = os.path.join(folder, "log")
        process = stack.enter_context(common.running(
            [o.peer, "--bind", "127.0.0.1", "--port", str(port),
             "--dir", folder, *persistence,
             "--maxclients", str(o.clients + 100), "--tcp-backlog", "4096",
             "--repl-diskless-sync-delay", "0", *options],
            stack.enter_context(open(log, "wb")), environment))
        super().__init__(o, port, [process])

        def ready() -> str:
            with open(log, errors="replace") as f:
                expect(process.poll() is None, f"{o.peer}: {f.read()}")
            with contextlib.suppress(OSError), self.connection() as r:
                info = r.ask("INFO").decode()
                if not re.search("master_link_status:down|aof_rewrite_"
                                 "(in_progress|scheduled):1", info):
                    return info
            return ""
        kind, version = max(re.findall(  # Valkey reports both fields
            r"(redis|valkey)_version:(\S+)",
            wait_until(ready, 10, f"{o.peer} is ready")))
        self.name = f"{kind.title()} {version}"


class Peer(Server):
    """The Redis or Valkey server to compare with. Workloads with WAIT or
    WAITAOF use a second server, which has two replicas."""

    def __init__(self, o: Namespace, stack: contextlib.ExitStack,
                 folder: str) -> None:
        super().__init__(o, stack, folder)
        self.servers: list[Server] = [self]
        if any(row.wait for row in o.rows):
            self.primary = Server(o, stack, folder)
            self.servers.append(self.primary)
            for _ in range(2):
                self.primary.processes += Server(
                    o, stack, folder, "--replicaof", "127.0.0.1",
                    str(self.primary.port)).processes

    def supports(self, row: Row) -> bool:
        with self.connection() as r:  # Redis 7.0 has no WAITAOF
            return not row.wait or r.ask("COMMAND", "INFO", row.wait) != [None]

    def load(self) -> None:
        for server in self.servers:
            server.write_plain_keys()

    def run(self, row: Row, warm: float) -> Turn:
        if row.wait:
            return self.primary.set_and_wait(warm, row.wait)
        return self.run_plain(row, warm)
