"""backup.py - a cluster of many small keys is backed up, verified and restored
into a new one: reports keys per second and resource use. Then one node gets
requests at a fixed rate: reports their p99 without and during a backup.

Client, nodes and the backup's directory share the machine and its disk."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import common
import cluster
from cluster import Cluster, expect, program
from overload import NUMBER, Phase
from resp import encode

CONNECTIONS = 50
CALM_SECONDS = 4  # of load without a backup, in each round


def run(c, *arguments):
    """Runs the CLI; returns its seconds, peak memory in MiB and output."""
    begin = time.monotonic()
    with tempfile.TemporaryFile() as out:
        child = subprocess.Popen([program("coatcheck"), "--timeout", "30000",
                                  "-o", "json", "-e", c.endpoints, *arguments],
                                 stdout=out, stderr=subprocess.DEVNULL)
        _, status, used = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        out.seek(0)
        said = out.read().decode()
    expect(child.returncode == 0, f"{arguments}: exit {child.returncode}")
    return time.monotonic() - begin, used.ru_maxrss / 1024, said


def show(c, what, keys, seconds, client):
    nodes = "/".join(f"{common.resident(n) / 2**20:.0f}"
                     for n in c.nodes.values())
    print(f"{what}: {keys / seconds:.0f} keys/s ({seconds:.1f} s); client "
          f"{client:.0f} MiB, nodes {nodes} MiB", flush=True)


def fill(o, c):
    run(c, "bench", "--load", "--duration", "0", "--keys", str(o.keys),
        "--value-size", str(o.value_size), "--clients", "200")
    c.wait_healthy()


def rates(o):
    path = None
    try:
        with Cluster(o.nodes, o.groups) as c:
            path = c.folder + ".backup"
            fill(o, c)
            seconds, client, said = run(c, "backup", path)
            keys, size = (int(json.loads(said)[k]) for k in ("keys", "bytes"))
            expect(keys == o.keys, f"{keys} of {o.keys} keys")
            show(c, f"backup of {size / 2**20:.0f} MiB", keys, seconds, client)
            show(c, "verify", keys, *run(c, "backup", "verify", path)[:2])
        with Cluster(o.nodes, o.groups, init=("--for-restore",)) as c:
            show(c, "restore", keys, *run(c, "restore", path)[:2])
            counted = c.cli("count", seconds=300).text.strip()
            expect(int(counted) == o.keys, f"{counted} keys are back")
    finally:
        if path:
            shutil.rmtree(path, ignore_errors=True)


def under_load(o, c, work):
    """Calls `work` beside the load. Returns the load's p99, and the seconds
    that `work` took."""
    command = ["SET", f"load:{NUMBER}", "x" * o.value_size]
    with subprocess.Popen(
            [o.loader, *map(str, (c.nodes[1].redis_port, CONNECTIONS, 1,
                                  o.keys, 1, o.rate, 3600))],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            preexec_fn=cluster.die_with_parent) as load:
        try:
            with load.stdin:
                load.stdin.write(encode(command))
            time.sleep(0.1)  # it connects
            begin = time.monotonic()
            work()
            seconds = time.monotonic() - begin
        finally:
            load.send_signal(signal.SIGUSR1)
        phase = Phase(*map(float, load.stdout.read().split()))
    expect(not phase.errors + phase.closed + phase.missing, f"load: {phase}")
    return phase.p99_ms, seconds


def latency_round(o, build, c, number):
    """Returns the p99 without and during a backup, and its keys per second."""
    cluster.setup(build)
    without, _ = under_load(o, c, lambda: time.sleep(CALM_SECONDS))
    # Backups are deleted at the end, because that can stall the disk too.
    during, seconds = under_load(
        o, c, lambda: run(c, "backup", f"{c.folder}/backup-{number}"))
    print(f"{build}: p99 {without} ms without a backup, {during} ms during "
          f"one of {seconds:.1f} s", file=sys.stderr, flush=True)
    return without, during, o.keys / seconds


def latency(o):
    builds = [o.build, *o.baseline]
    with contextlib.ExitStack() as stack:
        sides = []
        for build in builds:
            c = stack.enter_context(common.cluster_of(build, o.groups, [], 1))
            c.start()
            fill(o, c)
            sides.append((build, c))
        for _, c in sides:
            common.settle(c, 10)
        rounds = [[latency_round(o, *side, number) for side in sides]
                  for number in range(o.rounds)]
    table = []
    for build, results in zip(builds, zip(*rounds)):
        without, during, rate = zip(*results)
        table.append([
            build, *(f"{common.percentile(ms, 50)} ({min(ms)} to {max(ms)})"
                     for ms in (without, during)),
            f"{common.ratio(without, during):.2f}",
            f"{common.percentile(rate, 50):,.0f}"])
    common.print_table(["Build", "p99 without, ms", "During a backup", "Ratio",
                        "Its keys per second"], table)


def main():
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--only", choices=("rates", "latency"))
    p.add_argument("--nodes", type=int, default=3, help="for the rates (3)")
    p.add_argument("--keys", type=int, default=2_000_000)
    p.add_argument("--value-size", type=int, default=128)
    p.add_argument("--baseline", nargs="+", default=[], metavar="DIR",
                   help="other builds, whose latency is measured in turns")
    p.add_argument("--rate", type=common.positive(int), default=10_000,
                   help="SETs per second, for the latency (10000)")
    p.add_argument("--rounds", type=common.positive(int), default=3)
    o = p.parse_args()
    o.loader = next(Path(o.build).absolute().rglob("open_load"), None)
    if o.only != "rates" and not o.loader:
        p.error(f"there is no open_load in {o.build}: build that target")
    common.begin(o)
    if o.only != "latency":
        rates(o)
    if o.only != "rates":
        latency(o)
    return 0


if __name__ == "__main__":
    sys.exit(main())
