"""soak.py - whether costs stay level under an hour of uneven load.

Three nodes with default settings and an archive get the constant load of
capacity/uneven_load.py. Each row covers a sixth of the time. The idle rows are
from before the load, and from after its sessions have expired."""
import sys
import time
from collections.abc import Callable

import common
from capacity.uneven_load import UnevenLoad
from cluster import Cluster
from history.agents import Agent, ask

SESSION_SECONDS, IDLE_SECONDS = 60, 30


def measure(name: str, load: UnevenLoad, step: Callable[[], None],
            seconds: float, rate: int) -> None:
    a = load.totals()
    for i in range(1, int(seconds * rate) + 1):
        step()
        time.sleep(max(0, a.seconds + i / rate - time.monotonic()))
    b = load.totals()
    took = b.seconds - a.seconds
    commands, cpu = b.commands - a.commands, b.cpu - a.cpu
    each = f"{cpu / commands * 1e6:.0f}" if commands else ""
    print(f"| {name} | {commands / took:.0f} | {b.flushes - a.flushes:.0f} "
          f"| {b.tables - a.tables} "
          f"| {(b.written - a.written) / took / 2**20:.2f} "
          f"| {(b.syncs - a.syncs) / took:.0f} | {cpu / took:.3f} | {each} "
          f"| {b.memory / 2**20:.0f} |", flush=True)


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--minutes", type=common.positive(float), default=60)
    p.add_argument("--rate", type=common.positive(int), default=10,
                   help="steps of about 300 commands per second (10)")
    o = p.parse_args()
    common.begin(o)
    with Cluster(nodes=3, groups=o.groups) as c, Agent(c) as agent:
        c.wait_homes()
        load = UnevenLoad(c, SESSION_SECONDS * 1000, cache_keys=30_000)
        ask(c, "archive", "start")
        agent.wait_restorable()
        time.sleep(IDLE_SECONDS)  # new nodes preallocate their logs
        common.print_table(
            ["minutes", "commands/s", "flushes", "new tables", "MiB written/s",
             "log syncs/s", "cores", "CPU µs/command", "memory, MiB"], [])
        measure("idle", load, load.note_tables, IDLE_SECONDS, 1)
        length = o.minutes / 6
        for i in range(6):
            measure(f"{i * length:g} to {(i + 1) * length:g}", load, load.step,
                    60 * length, o.rate)
        time.sleep(SESSION_SECONDS)
        for _ in range(4):  # the last deletes have yet to be compacted
            measure("idle", load, load.note_tables, 60, 1)
        agent.wait_shipped()
    return 0


if __name__ == "__main__":
    sys.exit(main())
