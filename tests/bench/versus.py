"""versus.py - three nodes beside one redis-server and three members of etcd.

All of them sync a write before they acknowledge it. They are loaded with KEYS
keys and left alone for REST seconds; then they take each operation in turns,
PAIRS times for DUR seconds. Prints a Markdown table of medians; a ratio is the
median of the ratios within one turn. Server CPU is user+sys of all processes of
a system, from /proc. README.md says what differs between the three."""
import contextlib
import os
import subprocess
import sys
import tempfile
import time

import common
import cluster
from cluster import Cluster, expect, wait_until
from resp import Resp
from versus_etcd import Etcd

#        --only    name                op    pipeline
FIGURES = {
    "get": ("GET", "get", 1),
    "get16": ("GET, pipeline 16", "get", 16),
    "set": ("SET", "set", 1),
    "set16": ("SET, pipeline 16", "set", 16),
}
LOAD_BATCH = 2000


class RespSide:
    """Servers that redis-benchmark drives. Their keys are the numbers below
    `each` behind every one of `prefixes`."""
    pipelines = True
    flags = ()

    def __init__(self, o, port, processes):
        self.o, self.port, self.processes = o, port, processes
        self.prefixes, self.each = [b"key:"], o.keys

    def command(self, *more):
        return ["redis-benchmark", "-h", "127.0.0.1", "-p", str(self.port),
                "-q", "-d", str(self.o.value_size), *self.flags, *more]

    def connection(self):
        return contextlib.closing(Resp(self.port, seconds=600))

    def load(self):
        """Every key, so that every GET finds a value."""
        count, many = self.each * len(self.prefixes), len(self.prefixes)
        size = self.o.value_size
        with self.connection() as r:
            for first in range(0, count, LOAD_BATCH):
                replies = r.pipeline([
                    ("SET", b"%s%012d" % (self.prefixes[i % many], i // many),
                     os.urandom(size))
                    for i in range(first, min(count, first + LOAD_BATCH))])
                expect(set(replies) == {"OK"}, f"loading: {set(replies)}")

    def run(self, op, pipeline, warm):
        """Operations a second, and microseconds of CPU for each. Not the rate
        that redis-benchmark ends with: with --cluster its clock stops up to a
        quarter of a second after the last reply. It ends at an error reply."""
        command = self.command(
            "-t", op, "-c", str(self.o.clients), "-P", str(pipeline),
            "-r", str(self.each), "-n", "2000000000")
        with common.running(command) as load:
            return common.steady(common.reports(load, rb"rps=([\d.]+) "),
                                 self.processes, warm, self.o.duration)


class Ours(RespSide):
    name = "Coatcheck"
    flags = ("--cluster",)

    def __init__(self, o, stack):
        c = stack.enter_context(Cluster(
            nodes=3, groups=o.groups,
            options=common.room_for(o.clients) + common.memory_options(o)))
        c.wait_homes()
        common.wait_known(c)
        super().__init__(o, c.nodes[1].redis_port, common.processes(c))
        self.prefixes = self.tags()
        self.each = max(1, round(o.keys / len(self.prefixes)))

    def tags(self):
        """With --cluster a key has a hash tag before its number, so -r counts
        the keys of each tag. Some versions use one tag for each node, others
        one for each slot: let it write number 0 until no new one comes."""
        known, count = None, 1000
        while True:
            subprocess.run(
                self.command("-t", "set", "-r", "1", "-P", "16", "-n",
                             str(count)),
                check=True, capture_output=True, timeout=600)
            keys, cursor = set(), None
            with self.connection() as r:
                while cursor != b"0":
                    cursor, page = r.ask("SCAN", cursor or 0, "COUNT", 1000)
                    keys.update(page)
            if keys == known:
                return sorted(key[:-12] for key in keys)
            known, count = keys, 20 * len(keys) + 1000


class Redis(RespSide):
    name = "Redis"

    def __init__(self, o, stack, folder):
        port = cluster.free_base_port(1) + 10
        log = os.path.join(folder, "redis.log")
        process = stack.enter_context(common.running(
            ["redis-server", "--bind", "127.0.0.1", "--port", str(port),
             "--dir", folder, "--save", "", "--appendonly", "yes",
             "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0",
             "--maxclients", str(o.clients + 100), "--tcp-backlog", "4096"],
            stack.enter_context(open(log, "wb"))))
        super().__init__(o, port, [process])

        def answers():
            with open(log, errors="replace") as f:
                expect(process.poll() is None, f"redis-server: {f.read()}")
            with contextlib.suppress(OSError), self.connection() as r:
                return r.ask("INFO", "server")
        info = wait_until(answers, 10, "redis-server answers")
        self.version = info.split(b"redis_version:")[1].split()[0].decode()


def measure(o, sides, op, pipeline):
    """{side: (its rates, its CPU per operation)}, one of each for a turn."""
    runs = {side: [] for side in sides if pipeline == 1 or side.pipelines}
    warm = 0.5 + o.clients / 5000
    for _ in range(o.pairs):
        for side, got in runs.items():
            got.append(side.run(op, pipeline, warm))
        print(f"{op}, pipeline {pipeline}: " + "; ".join(
            f"{side.name} {got[-1][0]:.0f}/s {got[-1][1]:.1f} us"
            for side, got in runs.items()), file=sys.stderr, flush=True)
    return {side: tuple(zip(*got)) for side, got in runs.items()}


def cells(sides, got):
    """Rates, each of the others with our ratio to it; then CPU."""
    rates, costs = [], []
    for side in sides:
        if side not in got:
            rates += ["", ""]
            costs.append("")
            continue
        rates.append(f"{round(common.percentile(got[side][0], 50), -2):,.0f}")
        if side is not sides[0]:
            rates.append(f"{common.ratio(got[side][0], got[sides[0]][0]):.2f}")
        costs.append(f"{common.percentile(got[side][1], 50):.1f} us")
    return rates + costs


def report(o, sides, results):
    head = ["", f"{sides[0].name}, per second"]
    for side in sides[1:]:
        head += [f"{side.name} {side.version}", f"ratio to {side.name}"]
    head += [f"CPU {side.name}" for side in sides]
    print(f"\n{o.clients:,} clients, {o.keys:,} keys, values of {o.value_size} "
          f"bytes; medians of {o.pairs} turns of {o.duration:g} s\n")
    print("| " + " | ".join(head) + " |\n" + "|---" * len(head) + "|")
    for name, got in results.items():
        print("| " + " | ".join([name, *cells(sides, got)]) + " |")


def options():
    p = common.arguments(__doc__.split("\n")[0])
    whole = common.positive(int)
    p.add_argument("--pairs", type=whole, default=5, help="turns of each (5)")
    p.add_argument("--duration", type=common.positive(float),
                   default=os.environ.get("DUR", "3"),
                   help="seconds of a turn (3)")
    p.add_argument("--rest", type=float, default=25,
                   help="seconds between the load and the first turn (25)")
    p.add_argument("--keys", type=whole, default=200_000)
    p.add_argument("--clients", type=whole, default=50)
    p.add_argument("--value-size", type=whole, default=128)
    p.add_argument("--memory-mib", type=whole, help="of each of our nodes")
    p.add_argument("--only", nargs="+", choices=FIGURES, default=FIGURES,
                   help="these rows; 16 is the pipeline")
    p.add_argument("--no-etcd", action="store_true", help="leave etcd out")
    return p.parse_args()


def main():
    o = options()
    figures = [FIGURES[name] for name in FIGURES if name in o.only]
    with_etcd = not o.no_etcd and any(f[2] == 1 for f in figures)
    common.need({"redis-server": "redis-server",
                 "redis-benchmark": "redis-tools"})
    if with_etcd:
        common.need({"etcd": "etcd-server", "h2load": "nghttp2-client"},
                    "; or leave etcd out: --no-etcd")
    common.begin(o)
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(
            prefix="coatcheck-versus-", dir=cluster.data_folder()))
        sides = [Ours(o, stack), Redis(o, stack, folder)]
        if with_etcd:
            sides.append(Etcd(o, stack, folder))
        for side in reversed(sides):  # ours gets no more rest than is said
            print(f"loading {side.name}", file=sys.stderr, flush=True)
            side.load()
        time.sleep(max(0, o.rest))
        report(o, sides, {name: measure(o, sides, op, pipeline)
                          for name, op, pipeline in figures})
    return 0


if __name__ == "__main__":
    sys.exit(main())
