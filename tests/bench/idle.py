"""idle.py - what nodes cost that nobody asks, and reads after a bulk load.

Measures an idle, empty cluster of GROUPS groups. Unless KEYS is 0, it then
loads the keys and, at given times, measures either idle nodes or 50 clients
that read random keys. Reads may speed up compactions; `--gets-at` without a
time omits them. Resource use is read from /proc, at no cost to the nodes."""
import glob
import os
import sys
import time

import common
import figures
from cluster import Cluster


def counters(node):
    """Returns CPU seconds, bytes read, bytes read from disk, bytes written."""
    with open(f"/proc/{node.process.pid}/io") as f:
        io = dict(line.split(":") for line in f)
    return [node.cpu_seconds(),
            *(int(io[name]) for name in ("rchar", "read_bytes", "write_bytes"))]


def rest(c, o, when):
    before = {n: counters(node) for n, node in c.nodes.items()}
    start = time.monotonic()
    time.sleep(o.seconds)
    seconds = time.monotonic() - start
    for n, node in c.nodes.items():
        cpu, read, fetched, written = (
            (b - a) / seconds for a, b in zip(before[n], counters(node)))
        tables = sum(map(os.path.getsize,
                         glob.glob(f"{node.data}/groups/*/*/*.sst")))
        print(f"{when}: idle node {n}: {cpu * 100:.2f}% of a core, reads "
              f"{read / 2**20:.2f} MiB/s (from the disk {fetched / 2**20:.2f}),"
              f" writes {written / 2**20:.2f} MiB/s, "
              f"{common.resident(node) / 2**20:.0f} MiB resident, "
              f"{tables / 2**20:.1f} MiB of tables", flush=True)


def gets(c, o, when):
    before = common.cpu_seconds(common.processes(c))
    got = figures.bench(c, o, "get", 50, o.pipeline, o.duration,
                        *figures.other_keys())
    cpu = common.cpu_seconds(common.processes(c)) - before
    print(f"{when}: {figures.rate(got):.0f} gets/s, "
          f"{cpu / figures.operations(got) * 1e6:.1f} us of server CPU each, "
          f"p99 {figures.latency(got, 'p99'):.2f} ms, "
          f"{figures.errors(got)} errors", flush=True)


def after_load(c, o):
    figures.load(c, o)
    if o.flush:
        flushed = c.cli("run", "EVAL", "return redis.call('flushdb')", "0")
        assert flushed.code == 0, flushed.err
    loaded = time.monotonic()
    moments = [(at, gets) for at in o.gets_at] + \
        [(at, rest) for at in o.idle_at]
    for at, measure in sorted(moments, key=lambda moment: moment[0]):
        time.sleep(max(0, loaded + at - time.monotonic()))
        measure(c, o, f"{time.monotonic() - loaded:.0f} s after the load")
    figures.memory(c)


def main():
    p = common.arguments(__doc__.split("\n")[0])
    seconds = common.positive(float)
    p.add_argument("--keys", type=int, default=5_000_000)
    p.add_argument("--value-size", type=int, default=128)
    p.add_argument("--memory-mib", type=int, help="of each node")
    p.add_argument("--rest", type=seconds, default=10,
                   help="seconds before the empty cluster is looked at (10)")
    p.add_argument("--seconds", type=seconds, default=10,
                   help="of each look at idle nodes (10)")
    p.add_argument("--idle-at", type=float, nargs="*", default=[60],
                   metavar="S", help="seconds after the load (60)")
    p.add_argument("--gets-at", type=float, nargs="*", default=[20, 80, 140],
                   metavar="S", help="seconds after the load (20 80 140)")
    p.add_argument("--duration", type=seconds, default=4,
                   help="seconds of gets at each of them (4)")
    p.add_argument("--flush", action="store_true",
                   help="run FLUSHDB after the load")
    p.add_argument("--pipeline", type=int, default=1, help="of the gets")
    o = p.parse_args()
    common.begin(o)
    # Use a long timeout: creating 1,000 groups takes more than a minute.
    with Cluster(nodes=3, groups=o.groups, options=common.memory_options(o),
                 init=("--timeout", "230000")) as c:
        c.wait_homes()
        time.sleep(o.rest)
        rest(c, o, f"{o.groups} empty groups")
        if o.keys:
            after_load(c, o)
    return 0


if __name__ == "__main__":
    sys.exit(main())
