"""cuts.py - how many of the archive's cuts are void, and what clients feel.

For each scenario, measures one client's SET with archiving off and on, and
prints a Markdown table. No agent runs. "Longest" is the median over all
intervals of the slowest SET in each, so it shows the cost of a single cut."""
import contextlib
import re
import struct
import sys
import time
from argparse import Namespace
from typing import NamedTuple

import cloud
import common
import wire
from cluster import Cluster, expect, wait_until
from large import leaders
from resp import Resp

DATA_BYTES = 12_800_000
OPERATE = 6
START, STOP, STATUS = 1, 2, 3  # proto/archive/archive.h


class Scenario(NamedTuple):
    title: str
    sync_ms: float = 0  # 0: the real disk
    round_trip_ms: float = 0
    pipeline: int = 0  # of 50 more clients; 0: there are none
    paused: bool = False
    value_bytes: int = 128


SCENARIOS = {
    "quiet": Scenario("One client"),
    "load": Scenario("50 clients", pipeline=1),
    "flood": Scenario("50 clients, pipelines of 16", pipeline=16),
    "large": Scenario("50 clients, 256 KiB", pipeline=1, value_bytes=256 << 10),
    "cloud": Scenario("50 clients, 2 ms syncs, 1 ms apart", 2, 1, 1),
    "disk": Scenario("50 clients, 40 ms syncs", 40, 0, 1),
    "far": Scenario("50 clients, 2 ms syncs, 30 ms apart", 2, 30, 1),
    "paused": Scenario("50 clients, a paused follower", 0, 0, 1, True),
}


def archive(c: Cluster, kind: int, interval_ms: int = 0) -> bytes:
    """Sends a request to the meta group and returns the encoded reply."""
    with open(f"{common.HERE}/../../proto/op/operation_table.h") as f:
        op = int(re.findall(r"X\(ARCHIVE, (\d+)", f.read())[0])
    value = struct.pack("<IIQ68x", kind, 0, interval_ms)
    operation = struct.pack("<BxH4xI8x", op, 1, len(value)) + b"-" + value
    with wire.Connection(c.nodes[1].port) as connection:
        reply = connection.ask_on(OPERATE, wire.field(2, operation))[1]
    expect(reply[0] == 0, f"archive request {kind}: status {reply[0]}")
    return reply


def counters(c: Cluster) -> tuple[int, ...]:
    """Returns the valid cuts, the void cuts and the bound of a hold in ms."""
    return struct.unpack("<3Q12x", archive(c, STATUS)[-36:])


def latencies(o: Namespace, c: Cluster) -> list[float]:
    """Returns the median, the p99 and the longest wait, in milliseconds."""
    intervals: dict[int, list[float]] = {}
    with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
        start = time.monotonic()
        while (elapsed := time.monotonic() - start) < o.duration:
            intervals.setdefault(int(elapsed * 1000) // o.every_ms, []).append(
                cloud.timed(r, [("SET", f"probe{elapsed}", "v")]))
    times = [ms for interval in intervals.values() for ms in interval]
    return [common.percentile(times, 50), common.percentile(times, 99),
            common.percentile(map(max, intervals.values()), 50)]


def pause_follower(c: Cluster, stack: contextlib.ExitStack) -> None:
    done = c.cli("node", "drain", "3", "--wait")
    expect(done.code == 0, f"node drain: {done.err}")
    expect(all(int(node) != 3 for node, _ in leaders(c).values()),
           "node 3 still leads a group")
    c.nodes[3].pause()
    stack.callback(c.nodes[3].resume)


def measure(o: Namespace, s: Scenario) -> list[str]:
    o.sync_ms, o.round_trip_ms = s.sync_ms, s.round_trip_ms
    o.volume = cloud.volume(o) if s.sync_ms else {}
    with contextlib.ExitStack() as stack:
        c = cloud.start_cluster(o, stack, o.build, "standalone")
        if s.paused:
            pause_follower(c, stack)
        load = s.pipeline and stack.enter_context(common.running([
            "redis-benchmark", "-h", "127.0.0.1", "-p",
            str(c.nodes[1].redis_port), "-t", "set", "-d", str(s.value_bytes),
            "-r", str(DATA_BYTES // s.value_bytes), "-P", str(s.pipeline),
            "-n", "1000000000", "--csv"]))
        time.sleep(1)
        off = latencies(o, c)
        archive(c, START, o.every_ms)
        wait_until(lambda: counters(c)[0], 30, "the first cut")
        before = counters(c)
        on = latencies(o, c)
        after = counters(c)
        expect(not load or load.poll() is None, "redis-benchmark has ended")
        archive(c, STOP)
    valid, void = after[0] - before[0], after[1] - before[1]
    row = [s.title, f"{void} of {valid + void}", str(after[2]),
           *(f"{a:.1f} / {b:.1f}" for a, b in zip(off, on))]
    print(*row, sep="; ", file=sys.stderr, flush=True)
    return row


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--every-ms", type=common.positive(int), default=1000,
                   help="the interval between cuts (1000)")
    p.add_argument("--duration", type=common.positive(float), default=30,
                   help="seconds with archiving off, and again on (30)")
    p.add_argument("--only", nargs="+", choices=SCENARIOS, default=SCENARIOS)
    p.set_defaults(iops=0, mb_s=0)
    o = p.parse_args()
    common.need({"redis-benchmark": "redis-tools"})
    common.begin(o)
    rows = [measure(o, SCENARIOS[name]) for name in o.only]
    common.print_table(["Archiving off / on, ms", "Void cuts", "Hold bound",
                        "Median", "p99", "Longest"], rows)
    return 0


if __name__ == "__main__":
    sys.exit(main())
