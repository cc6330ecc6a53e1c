"""percentiles.py - GET and SET latency at fixed rates, beside Valkey.

Requests are due at fixed times, and their latency counts from then. The nodes
have the production file's settings. Prints a Markdown table, and fails on an
error, a closed connection or a missing reply."""
import contextlib
import subprocess
import sys
from argparse import Namespace

import common
import cluster
import production
from overload import NUMBER, Phase
from resp import encode
from versus_resp import RespSide

VALUE = b"x" * 128
REQUESTS = {"GET": encode(["GET", f"key:{NUMBER}"]),
            "SET": encode(["SET", f"key:{NUMBER}", VALUE])}
WARM_UP_SECONDS = 0.3


class Nodes(RespSide):
    """Clients connect to the leader's node."""

    def __init__(self, o: Namespace, stack: contextlib.ExitStack,
                 layout: production.Layout) -> None:
        c = production.nodes(stack, o.build, layout)
        c.start()
        node = c.nodes[c.wait_home(1)]
        super().__init__(o, node.redis_port, common.processes(c))
        self.name = layout.title
        self.target = production.target(node, node.redis_port)


def measure(o: Namespace, side: RespSide, command: str, rate: int,
            seconds: float) -> Phase:
    target = side.target if isinstance(side, Nodes) else side.port
    phase = Phase(*map(float, subprocess.check_output(
        [o.loader, "--alone",
         *map(str, (target, o.clients, 1, o.keys, 1, rate, seconds))],
        input=REQUESTS[command], preexec_fn=cluster.die_with_parent).split()))
    what = f"{side.name}: {rate:,} {command}s a second"
    print(what, phase, file=sys.stderr, flush=True)
    cluster.expect(not (phase.errors or phase.closed or phase.missing),
                   f"{what}: {phase}")
    if phase.rate < rate * 0.95:
        print(f"note: {what}: it completed only {phase.rate:,.0f}")
    return phase


def cell(phase: Phase) -> str:
    return ", ".join(f"{ms:.2f}" if ms < 1 else f"{ms:.1f}"
                     for ms in (phase.p50_ms, phase.p99_ms, phase.p999_ms))


def options() -> Namespace:
    p = common.arguments(__doc__.split("\n")[0], groups=False)
    whole = common.positive(int)
    p.add_argument("--rates", nargs="+", type=whole,
                   default=[2000, 5000, 10000],
                   help="requests per second (2000 5000 10000)")
    p.add_argument("--duration", type=common.positive(float), default=3,
                   help="seconds for each cell of the table (3)")
    p.add_argument("--layouts", nargs="+", choices=production.LAYOUTS,
                   default=["production", "single-tls"],
                   help="plain and single have no TLS (production single-tls)")
    production.add_valkey_options(p, ["defaults", "everysec", "always"])
    p.add_argument("--clients", type=whole, default=50, help="connections (50)")
    p.add_argument("--keys", type=whole, default=10_000, help="(10000)")
    o = p.parse_args()
    o.loader = common.load_generator(o.build, "open_load")
    return o


def main() -> None:
    o = options()
    common.begin(o)
    with contextlib.ExitStack() as stack:
        sides = [*(Nodes(o, stack, production.LAYOUTS[name])
                   for name in o.layouts), *production.valkeys(o, stack)]
        for side in sides:
            side.write_keys([b"key:"], o.keys, VALUE)
        rows = []
        for command in REQUESTS:
            for side in sides:
                measure(o, side, command, max(o.rates), WARM_UP_SECONDS)
            rows += [[f"`{command}`", f"{rate:,}",
                      *(cell(measure(o, side, command, rate, o.duration))
                        for side in sides)] for rate in o.rates]
    print(f"\np50, p99 and p99.9 in ms, over {o.duration:g} s each; "
          f"{o.clients} connections, {o.keys:,} keys of {len(VALUE)} bytes\n")
    common.print_table(
        ["Command", "Per second", *(side.name for side in sides)], rows)


if __name__ == "__main__":
    main()
