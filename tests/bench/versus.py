"""versus.py - three nodes beside Valkey and other builds of Coatcheck.

All of them sync a write before they acknowledge it. They are loaded with KEYS
keys and left alone for REST seconds; then they take each workload in turns,
PAIRS times for DUR seconds. Prints a Markdown table of medians; a ratio is the
median of the ratios within one round. Server CPU is user+sys of all processes
of a system. README.md says what differs between the systems."""
import contextlib
import os
import sys
import tempfile
import time
from argparse import Namespace

import common
import cluster
from versus_resp import (Ours, Peer, Row, Turn, WithLeases, add_side_options,
                         builds, peer_program)

ROWS = {
    "get1": Row("GET, 1 client", "get", clients=1),
    "get": Row("GET", "get"),
    "get16": Row("GET, pipeline 16", "get", pipeline=16),
    "set": Row("SET", "set"),
    "set16": Row("SET, pipeline 16", "set", pipeline=16),
    "wait": Row("SET; peer with 2 replicas and WAIT", "set", wait="WAIT"),
    "waitaof": Row("SET; peer with 2 replicas and WAITAOF", "set",
                   wait="WAITAOF"),
    "limiter": Row("Rate-limit script", "limiter"),
    "read-script": Row("Read-only script", "read-script"),
}
ROWS |= {f"cluster-{name}": ROWS[name]._replace(
    title=f"Cluster client: {ROWS[name].title}", cluster=True)
    for name in ("get", "get16", "set", "set16")}
DEFAULT_ROWS = list(ROWS)
ROWS |= {
    "mixed16": Row("SET and GET, pipeline 16", "mixed", pipeline=16),
    "set1": Row("SET, 1 client", "set", clients=1),
    "get1x100": Row("GET, 1 client, pipeline 100", "get", 1, 100),
    "set1x100": Row("SET, 1 client, pipeline 100", "set", 1, 100),
    "mixed1x100": Row("SET and GET, 1 client, pipeline 100", "mixed", 1, 100),
}

Side = Ours | WithLeases | Peer
Turns = dict[Side, list[Turn]]


def measure(o: Namespace, sides: list[Side], row: Row) -> Turns:
    """Runs the workload on each system that supports it. Alternates their
    order, so that none is always first."""
    turns: Turns = {side: [] for side in sides if side.supports(row)}
    order = list(turns)
    for _ in range(o.pairs):
        for side in order:
            turns[side].append(side.run(row, 0.25 + o.clients // 1000 / 4))
        order.reverse()
        print(f"{row.title}: " + "; ".join(
            f"{side.name} {got[-1][0]:.0f}/s {got[-1][1]:.1f} us"
            for side, got in turns.items()), file=sys.stderr, flush=True)
    return turns


def cells(sides: list[Side], turns: Turns) -> list[str]:
    """Returns the cells of a row: rates, the first side's ratios, and CPU."""
    out, costs = [], []
    for side in sides:
        if side not in turns:
            out += ["", ""]
            costs.append("-")
            continue
        rates, cpu = zip(*turns[side])
        out.append(f"{round(common.percentile(rates, 50), -2):,.0f}")
        costs.append(f"{common.percentile(cpu, 50):.1f}")
        if side is not sides[0]:
            ratios = [a / b for (a, _), b in zip(turns[sides[0]], rates)]
            out.append(f"{common.percentile(ratios, 50):.2f} "
                       f"({min(ratios):.2f}-{max(ratios):.2f})")
    return [*out, ", ".join(costs)]


def report(o: Namespace, ours: list[Side], others: list[Side],
           results: dict[Row, Turns]) -> None:
    head = ["Operations per second", ours[0].name]
    for side in others:
        head += [side.name, "Ratio (range)"]
    print(f"\n{o.clients:,} clients, {o.keys:,} keys, values of {o.value_size} "
          f"bytes; medians of {o.pairs} rounds of {o.duration:g} s\n")
    common.print_table([*head, "Server CPU per operation of each, us"], [
        [row.title + ("" if side is ours[0] else f", {side.name}"),
         *cells([side, *others], results[row])]
        for row in o.rows for side in ours if side in results[row]])


def options() -> Namespace:
    p = common.arguments(__doc__.split("\n")[0])
    whole = common.positive(int)
    p.add_argument("--pairs", type=whole, default=5, help="turns of each (5)")
    p.add_argument("--duration", type=common.positive(float),
                   default=os.environ.get("DUR", "1.5"),
                   help="seconds of a turn (1.5)")
    p.add_argument("--rest", type=float, default=15,
                   help="seconds between the load and the first turn (15)")
    p.add_argument("--keys", type=whole, default=200_000)
    p.add_argument("--clients", type=whole, default=50)
    p.add_argument("--value-size", type=whole, default=128)
    p.add_argument("--memory-mib", type=whole, help="of each of our nodes")
    p.add_argument("--only", nargs="+", choices=ROWS, default=DEFAULT_ROWS,
                   help="these rows; 16 is the pipeline")
    add_side_options(p)
    p.add_argument("--no-leases", action="store_true",
                   help="leave out the rows with read leases")
    o = p.parse_args()
    o.rows = [row for name, row in ROWS.items() if name in o.only]
    if any(row.cluster for row in o.rows) and \
            any(mode != "cluster" for _, _, mode in builds(o)):
        p.error("cluster clients need cluster mode: choose rows with --only")
    return o


def main() -> int:
    o = options()
    common.need({"redis-benchmark": "redis-tools"})
    common.begin(o)
    if not o.no_peer:
        o.peer = o.peer or peer_program(os.path.abspath(o.build))
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(
            prefix="coatcheck-versus-", dir=cluster.data_folder()))
        first, *rest = builds(o)
        others: list = [Ours(o, stack, *side) for side in rest]
        # Start this build last, so that its CLI is the one that stays in use.
        current = Ours(o, stack, *first)
        ours: list[Side] = [current]
        if not o.no_leases and common.has_leases(current.cluster):
            ours.append(WithLeases(current))
        if not o.no_peer:
            others.append(Peer(o, stack, folder))
        for side in [*reversed(others), current]:  # ours gets least idle time
            print(f"loading {side.name}", file=sys.stderr, flush=True)
            side.load()
        time.sleep(max(0, o.rest))
        # Run reads first: writes leave compactions behind, and the rate
        # limiter leaves expiring keys.
        order = sorted(o.rows, key=lambda r: (not r.reads, r.op == "limiter"))
        report(o, ours, others,
               {row: measure(o, ours + others, row) for row in order})
    return 0


if __name__ == "__main__":
    sys.exit(main())
