"""failover.py - how long clients wait when a node is killed or paused, and how
many elections take place when nothing fails.

Each data group is written by the C library at a constant rate, and by one Redis
connection at a surviving node. For each group that the failed node led:

  first    from the signal to the end of the first write submitted after it
  longest  the library's slowest write, including those under way at the signal

A second load with a journal runs beside them; in the end everything that it had
acknowledged is read back. With --elections, no node fails. With --gathered, the
failing node leads every group, including the meta group."""
import argparse
import collections
import concurrent.futures
import contextlib
import multiprocessing
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

import common
from cluster import (Cluster, Hammer, data_folder, die_with_parent, expect,
                     program)
from emulation.delay import delayed
from resp import Resp

SECONDS = 4  # of writing in each round
Writes = list[tuple[int, int]]  # submitted and acknowledged, in nanoseconds


def crc16(data):
    crc = 0
    for byte in data:
        crc ^= byte << 8
        for _ in range(8):
            crc = crc << 1 ^ (0x1021 if crc & 0x8000 else 0)
        crc &= 0xffff
    return crc


def key_of_each_group(c):
    """{group: a key whose slot it owns}"""
    import json
    slots = json.loads(c.cli("-o", "json", "map").text)["slots"]
    found, i = {}, 0
    while len(found) < c.groups:
        key = f"pulse-{i}"
        slot = crc16(key.encode()) % 16384
        group = next(int(r["group"]) for r in slots
                     if int(r["first"]) <= slot <= int(r["last"]))
        found.setdefault(group, key)
        i += 1
    return found


def leaders(c):
    """{node: data groups it leads}"""
    out = {}
    for (group, node), r in c.replicas_seen().items():
        if r["role"] == "leader" and group > 0:
            out.setdefault(node, []).append(group)
    return out


@contextlib.contextmanager
def started(o: argparse.Namespace, build: str) -> Iterator[Cluster]:
    """Three nodes of that build, with their leaders in place."""
    c = common.cluster_of(build, o.groups, ["--threads", str(o.threads)])
    with contextlib.ExitStack() as stack:
        if o.delay_ms:
            proxies = stack.enter_context(delayed(
                [n.peer_port for n in c.nodes.values()], o.delay_ms / 1000))
            for node in c.nodes.values():
                node.extra += ["--advertise-peer",
                               f"127.0.0.1:{proxies[node.peer_port]}"]
        stack.enter_context(c).start()
        c.wait_homes()
        yield c


def gather(c: Cluster, node: int) -> None:
    """The library's writes would spread the leaders, so balancing is paused."""
    for words in [("pause",), *(("leader", "transfer", str(group), str(node))
                                for group in range(c.groups + 1))]:
        done = c.cli(*words)
        expect(done.code == 0, f"{' '.join(words)}: {done.err}")


def burn_cpu() -> None:
    die_with_parent()
    while True:
        pass


def burn_disk() -> None:
    die_with_parent()
    block = os.urandom(64 << 20)
    with tempfile.TemporaryFile(dir=data_folder()) as f:
        while True:
            os.pwrite(f.fileno(), block, 0)
            os.fsync(f.fileno())


@contextlib.contextmanager
def hogs(work: Callable[[], None], count: int) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            process = multiprocessing.get_context("fork").Process(target=work)
            process.start()
            stack.callback(process.join)
            stack.callback(process.kill)
        yield


def redis_writes(port: int, key: str, rate: int) -> Writes:
    """Increment a counter in the key's slot, without a gap or a repeat."""
    writes, end = [], time.monotonic() + SECONDS
    counter = f"{{{key}}}count"
    with contextlib.closing(Resp(port)) as r:
        count, last = r.ask("INCR", counter), False
        while not last:
            last, submitted = time.monotonic() > end, time.monotonic_ns()
            before, count = count, r.ask("INCR", counter)
            writes.append((submitted, time.monotonic_ns()))
            expect(count == before + 1, f"INCR gave {count} after {before}")
            time.sleep(1 / rate)
    return writes


def library_writes(c: Cluster, keys: list[str], rate: int) -> dict[str, Writes]:
    done = subprocess.run(
        [program("hammer"), "pulse", "--endpoint", c.endpoints, "--rate",
         str(rate), "--seconds", str(SECONDS), *keys],
        stdout=subprocess.PIPE, text=True, timeout=90, check=True)
    writes = collections.defaultdict(list)
    for line in done.stdout.splitlines():
        key, submitted, ended, status = line.split()
        expect(status == "OK", f"a write of the library ended with {status}")
        writes[keys[int(key)]].append((int(submitted), int(ended)))
    return writes


def first_ms(writes: Writes, at: int, down: int) -> float:
    """Writes submitted before `down` may have reached the failing node."""
    return (min(end for start, end in writes if start >= down) - at) / 1e6


def one_failure(c: Cluster, keys: dict[int, str], rate: int, fault: str,
                turn: int) -> dict[str, list[float]]:
    """Milliseconds by client, for each group that the failed node led."""
    c.wait_homes()
    led = leaders(c)
    victim = c.nodes[sorted(led)[turn % len(led)]]
    port = c.nodes[victim.number % 3 + 1].redis_port
    hit = [keys[group] for group in led[victim.number]]
    with concurrent.futures.ThreadPoolExecutor(len(hit) + 1) as pool:
        library = pool.submit(library_writes, c, list(keys.values()), rate)
        redis = [pool.submit(redis_writes, port, key, rate) for key in hit]
        time.sleep(1 + random.random() / 10)  # anywhere between heartbeats
        at = time.monotonic_ns()
        getattr(victim, fault)()
        down = at + 5_000_000
    victim.kill()
    victim.start().wait_ready()
    c.wait_healthy()
    writes = [library.result()[key] for key in hit]
    return {
        "Redis, first": [first_ms(r.result(), at, down) for r in redis],
        "library, first": [first_ms(w, at, down) for w in writes],
        "library, longest": [max(end - start for start, end in w) / 1e6
                             for w in writes]}


def measure_waits(o: argparse.Namespace, build: str) -> None:
    times = collections.defaultdict(list)
    with started(o, build) as c, hogs(burn_cpu, o.cpu_hogs), \
            hogs(burn_disk, o.disk_hogs):
        keys = key_of_each_group(c)
        beside = Hammer(c, keys=1_000_000_000, concurrency=2)
        for turn, fault in enumerate(["kill"] * o.kills + ["pause"] * o.pauses):
            if o.gathered:
                gather(c, turn % 3 + 1)
            found = one_failure(c, keys, o.rate, fault, turn)
            for client, values in found.items():
                times[fault, client] += values
            print(f"{turn + 1:2} {fault}: " + "; ".join(
                f"{client} {max(values):.0f} ms"
                for client, values in found.items()), flush=True)
        beside.interrupt()
        beside.verify()
        print(f"{build}: nothing lost of {beside.acknowledged()} keys")
    common.print_table(
        ["Fault", "Write", "Samples", "p50 ms", "p99 ms", "max ms"],
        [[*row, str(len(values)),
          *(f"{common.percentile(values, p):.0f}" for p in (50, 99, 100))]
         for row, values in times.items()])


def sum_of_terms(c: Cluster) -> int:
    terms: dict[int, int] = {}
    for (group, _), r in c.replicas_seen().items():
        terms[group] = max(terms.get(group, 0), int(r["term"]))
    expect(len(terms) == c.groups + 1, "the status lacks a group")
    return sum(terms.values())


def print_causes(c: Cluster) -> None:
    """Print the log events that can explain an election."""
    for node in c.nodes.values():
        with open(node.log, errors="replace") as log:
            for line in log:
                if re.search(r" (peer_suspected|node_slow|disk_hangs) ", line):
                    print(f"{node.log}: {line}", end="")


def count_elections(o: argparse.Namespace, builds: list[str]) -> None:
    """All builds run at the same time, so they suffer the same noise. Every new
    term counts, including the transfer back to the preferred leader."""
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(started(o, b)) for b in builds]
        before = [sum_of_terms(c) for c in clusters]

        def load(c: Cluster) -> str:
            seconds = o.elections * 60
            done = c.cli("bench", "-r", str(o.rate * o.groups), "-d",
                         str(seconds), *o.load.split(), seconds=seconds + 120)
            expect(done.text, f"coatcheck bench: {done.err}")
            return done.text

        with hogs(burn_cpu, o.cpu_hogs), hogs(burn_disk, o.disk_hogs), \
                concurrent.futures.ThreadPoolExecutor(len(builds)) as pool:
            for build, report in zip(builds, pool.map(load, clusters)):
                print(f"{build}:\n{report}")
        print_causes(clusters[-1])
        print(f"load average: {os.getloadavg()[0]:.1f}")
        common.print_table(
            ["Build", f"Elections in {o.elections:g} min"],
            [[build, str(sum_of_terms(c) - terms)]
             for build, c, terms in zip(builds, clusters, before)])


def main() -> int:
    p = common.arguments(__doc__.split("\n\n")[0])
    p.add_argument("--kills", type=int, default=15, help="kill -9 (15)")
    p.add_argument("--pauses", type=int, default=15, help="SIGSTOP (15)")
    p.add_argument("--rate", type=common.positive(int), default=200,
                   help="writes per second and group (200)")
    p.add_argument("--threads", type=common.positive(int), default=1)
    p.add_argument("--gathered", action="store_true",
                   help="the failing node leads all groups")
    p.add_argument("--baseline", metavar="DIR", help="a build to compare with")
    p.add_argument("--delay-ms", type=common.positive(float),
                   help="between the nodes, in each direction")
    p.add_argument("--cpu-hogs", type=int, default=0, help="busy processes")
    p.add_argument("--disk-hogs", type=int, default=0,
                   help="processes that write and sync 64 MiB at a time")
    p.add_argument("--elections", type=common.positive(float),
                   metavar="MINUTES", help="count elections for so long")
    p.add_argument("--load", default="", metavar="OPTIONS",
                   help="with --elections: more options for coatcheck bench")
    o = p.parse_args()
    common.begin(o)
    builds = [o.baseline, o.build] if o.baseline else [o.build]
    if o.elections:
        count_elections(o, builds)
    else:
        for build in builds:
            measure_waits(o, build)
    return 0


if __name__ == "__main__":
    sys.exit(main())
