"""operations.py - what operations cost, as ratios to a plain set.

ROUNDS times one after another for DUR seconds each: a plain set with request
ids (at most once) and without, a conditional set, a counter, a transaction of
one group. Server CPU is user+sys of all daemons, from /proc, divided by the
operations. A ratio is the median over the rounds of the ratio to the plain set
of the same round, so that what drifts meanwhile counts little.

All run at the same given rates: what one operation costs depends first of all
on how many others it shares a turn, a frame and a sync with, so as fast as they
go the slower one would look dearer than it is.

Warm, every run takes the same keys, which the one before has left in memory.
With --cold most records are not there: the nodes have little memory for many
keys and are restarted after the load, and each run takes other keys."""
import os
import sys

import common
import figures
from cluster import Cluster

#        name                op     options               ratio to, at most
VARIANTS = [
    ("set, without ids", "set", ["--at-most-once"], None, None),
    ("set", "set", [], "set, without ids", 1.1),
    ("set, if present", "setif", [], "set", 1.3),
    ("incr", "incr", [], "set", 1.3),
    ("transaction", "txn", [], "set", 1.3),
]
COLD_MOST = 1.5


def round_of(c, o, rate, costs):
    """Each variant once; its microseconds go to `costs`."""
    for name, op, options, _, _ in VARIANTS:
        before = common.Snapshot(c)
        got = figures.bench(c, o, op, 50, 16, o.duration, "--rate", str(rate),
                            *options, *(figures.other_keys() if o.cold else ()))
        cost = common.Cost(before, common.Snapshot(c))
        costs[name].append(cost.cpu / figures.operations(got) * 1e6)
        print(".", end="", file=sys.stderr, flush=True)


def count_once(c, o):
    """Counters have keys of their own, which a load does not write. As many
    increments as keys make about two thirds of them."""
    done = 0
    while done < o.keys:
        done += figures.operations(
            figures.bench(c, o, "incr", 50, 16, 1, *figures.other_keys()))


def cool(c):
    """Begin again with empty caches: nodes that are stopped flush."""
    common.settle(c)
    for node in c.nodes.values():
        node.process.terminate()
    for node in c.nodes.values():
        node.process.wait(60)
    for node in c.nodes.values():
        node.start()
    for node in c.nodes.values():
        node.wait_ready()
    c.wait_healthy()
    c.wait_homes()
    common.settle(c)


def report(o, rate, costs):
    print(f"{rate} operations/s{', cold' if o.cold else ''}: "
          "server CPU of each, median; ratio")
    for name, _, _, base, most in VARIANTS:
        line = f"  {name:<20} {common.percentile(costs[name], 50):7.1f} us"
        if o.cold and base == "set":
            most = COLD_MOST
        if base:
            ratios = [a / b for a, b in zip(costs[name], costs[base])]
            line += (f"   {common.percentile(ratios, 50):5.2f} of '{base}'"
                     f" (aim: {most}; {min(ratios):.2f} to {max(ratios):.2f})")
        print(line, flush=True)


def main():
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--duration", type=float,
                   default=float(os.environ.get("DUR", "4")))
    p.add_argument("--rounds", type=int, default=7)
    p.add_argument("--rates", type=int, nargs="+", default=[8_000, 30_000])
    p.add_argument("--cold", action="store_true",
                   help="most records are not in memory")
    p.add_argument("--keys", type=int, help="200,000; cold 1,000,000")
    p.add_argument("--memory-mib", type=int, help="of each node; cold 64")
    p.add_argument("--value-size", type=int, default=128)
    o = p.parse_args()
    o.keys = o.keys or (1_000_000 if o.cold else 200_000)
    o.memory_mib = o.memory_mib or (64 if o.cold else None)
    common.begin(o)
    with Cluster(nodes=3, groups=o.groups,
                 options=common.memory_options(o)) as c:
        for op in ("set", "incr"):
            figures.bench(c, o, op, 50, 16, 0, "--load")
        if o.cold:
            count_once(c, o)
            cool(c)
        for rate in o.rates:
            costs = {v[0]: [] for v in VARIANTS}
            for _ in range(o.rounds):
                round_of(c, o, rate, costs)
            print(file=sys.stderr)
            report(o, rate, costs)


if __name__ == "__main__":
    main()
