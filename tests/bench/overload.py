"""overload.py - up to ten times the capacity in an open loop, beside Valkey.

Each server's capacity is its rate in a closed loop. A multiple of that is then
offered for a short time, and a row lasts until all of it is answered or, with
--patience, given up. A calm load follows, to see when latency is normal. Prints
a Markdown table, and fails if Coatcheck had an error, a closed connection, a
missing reply or an election."""
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from argparse import Namespace
from pathlib import Path
from typing import NamedTuple

import common
import cluster
from resp import encode
from versus_resp import Ours, Server, add_side_options, builds, peer_program

KEYS = 10_000
NUMBER = "#" * 12  # open_load.c makes it a random one
VALUE = "x" * 32
CALM_SHARE, CALM_SECONDS = 0.1, 0.5  # the load for normal latency
WARM_SECONDS = 0.3  # library clients connect at their first request
PORTS = "redis", "library", "http"


class Load(NamedTuple):
    depth: int  # of each connection's pipeline in the closed loop
    commands: list[list]


LOADS = {
    "reads": Load(64, [["GET", f"key:{NUMBER}"]]),
    "writes": Load(64, [["SET", f"key:{NUMBER}", VALUE]]),
    "scripts": Load(64, [["EVAL", common.RATE_LIMIT_SCRIPT, 1,
                          f"rate:{NUMBER}"]]),
    "transactions": Load(32, [["MULTI"], *(
        ["SET", f"{name}:{NUMBER}", VALUE] for name in "abc"), ["EXEC"]]),
    "long-reads": Load(1, [["LPOS", "list", "absent"]]),
    "long-writes": Load(1, [["ZUNIONSTORE", "{z}to", 1, "{z}from"]]),
}
Side = Ours | Server


class Phase(NamedTuple):
    offered: float  # per second, as far as the kernel took them in time
    rate: float  # of successful requests, until the last reply
    errors: float
    closed: float
    missing: float
    p50_ms: float
    p99_ms: float
    p999_ms: float
    get_ms: float  # the longest waits of the bystanders
    set_ms: float
    given_up: float
    slow_seconds: float  # until most requests were no longer slow


class Row(NamedTuple):
    burst: Phase
    after: Phase | None  # None if the backlog never went
    elections: int
    peak_mib: int

    @property
    def faults(self) -> list[int]:
        phases = [self.burst, *filter(None, [self.after])]
        return [int(sum(p.errors + p.missing for p in phases)),
                int(sum(p.closed for p in phases)), self.elections]


def fill(side: Side) -> None:
    side.write_keys([b"key:"], KEYS, VALUE.encode())
    with side.connection() as r:
        sizes = r.pipeline([
            ["SET", "other", 1], ["RPUSH", "list", *range(20_000)],
            ["ZADD", "{z}from", *(i // 2 for i in range(4000))]])
        cluster.expect(sizes == ["OK", 20_000, 2000], f"loading: {sizes}")


def http_request(load: Load) -> bytes:
    """GET and SET use the API for keys, and other commands /redis."""
    words = [list(map(str, command)) for command in load.commands]
    match words:
        case [["GET", key]]:
            line, body = f"GET /v1/kv/{key}", ""
        case [["SET", key, body]]:
            line = f"PUT /v1/kv/{key}"
        case [command]:
            line, body = "POST /redis", json.dumps(command)
        case _:
            line, body = "POST /redis/multi-exec", json.dumps(words[1:-1])
    return (f"{line} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}").encode()


def run(o: Namespace, side: Side, port: str, load: Load, *phases: float,
        flags: tuple = ()) -> list[Phase]:
    """`phases` are pairs of a rate and seconds."""
    number, request = side.port, b"".join(map(encode, load.commands))
    if isinstance(side, Ours) and port != "redis":
        node = side.cluster.nodes[1]
        number = node.http_port if port == "http" else node.port
        request = http_request(load) if port == "http" else request
        flags = f"--{port}", *flags
    lines = subprocess.check_output(
        [o.loader, *map(str, (*flags, number, o.clients, load.depth, KEYS,
                              len(load.commands), *phases))],
        input=request, preexec_fn=cluster.die_with_parent).splitlines()
    return [Phase(*map(float, line.split())) for line in lines]


def terms(side: Side) -> int:
    if not isinstance(side, Ours):
        return 0
    highest: dict[int, int] = {}
    for (group, _), replica in side.cluster.replicas_seen().items():
        highest[group] = max(highest.get(group, 0), int(replica["term"]))
    return sum(highest.values())


def peak_mib(side: Side) -> int:
    """The most that one process was resident since the last call."""
    peaks = []
    for process in side.processes:
        folder = Path(f"/proc/{process.pid}")
        peaks += re.findall(r"VmHWM:\s+(\d+)", (folder / "status").read_text())
        (folder / "clear_refs").write_text("5")
    return max(map(int, peaks)) >> 10


def recovery(o: Namespace, after: Phase | None) -> str:
    if not after or after.slow_seconds >= o.recovery:
        return f"over {o.recovery:g}"
    return f"{after.slow_seconds:.1f}"


def measure(o: Namespace, side: Side, port: str,
            name: str) -> tuple[list[list[str]], int]:
    """Returns the lines of the table, and the number of faults."""
    load, rows = LOADS[name], {}
    closed = run(o, side, port, load, 0, WARM_SECONDS,
                 0, min(o.duration, 1) * 1.5)[-1]
    capacity = closed.rate
    cluster.expect(capacity and not closed.missing,
                   f"{name}: {side.name} does not answer: {closed}")
    calm = capacity * CALM_SHARE
    normal = run(o, side, port, load, 0, WARM_SECONDS, calm, CALM_SECONDS)[-1]
    for multiple in o.multiples:
        before, _ = terms(side), peak_mib(side)
        _, burst, *after = run(
            o, side, port, load, calm, WARM_SECONDS, capacity * multiple,
            o.duration, calm, o.recovery,
            flags=("--slow", 2 * normal.p99_ms, "--patience", o.patience))
        rows[multiple] = Row(burst, after[0] if after else None,
                             terms(side) - before, peak_mib(side))
        print(name, side.name, port, multiple, burst, file=sys.stderr,
              flush=True)
        if after and after[0].slow_seconds >= o.recovery:
            time.sleep(3)  # or the next row would measure this backlog
    peak = max(capacity, *(row.burst.rate for row in rows.values()))
    return [[
        name, side.name, port, f"{capacity:,.0f}",
        f"{multiple:g} ({row.burst.offered / capacity:.1f})",
        f"{row.burst.rate:,.0f} ({row.burst.rate / peak:.0%})",
        f"{row.burst.given_up:,.0f}",
        *map(str, row.faults), str(row.peak_mib), f"{row.burst.p99_ms:,.0f}",
        f"{row.burst.get_ms:,.0f}; {row.burst.set_ms:,.0f}",
        f"{recovery(o, row.after)} ({normal.p99_ms:.1f})",
    ] for multiple, row in rows.items()], \
        sum(sum(row.faults) for row in rows.values())


def ports_for(o: Namespace, side: Side, name: str) -> list[str]:
    """The library has no MULTI."""
    return [port for port in o.ports if port == "redis" or (
        isinstance(side, Ours) and (port, name) != ("library", "transactions"))]


def options() -> Namespace:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS)[:4],
                   metavar="LOAD", help=f"{', '.join(LOADS)} (the first four)")
    p.add_argument("--multiples", nargs="+", type=common.positive(float),
                   default=[1, 2, 5, 10], help="of the capacity (1 2 5 10)")
    p.add_argument("--duration", type=common.positive(float), default=0.8,
                   help="seconds for which each is offered (0.8)")
    p.add_argument("--ports", nargs="+", choices=PORTS, default=["redis"],
                   help="how clients reach Coatcheck (redis)")
    p.add_argument("--patience", type=common.positive(float), default=0,
                   help="seconds after which a client closes its connection, "
                   "and returns with a new one (never)")
    p.add_argument("--recovery", type=common.positive(float), default=1.5,
                   help="seconds of calm load after each backlog (1.5)")
    p.add_argument("--clients", type=common.positive(int), default=200,
                   help="connections, all to one node (200)")
    p.add_argument("--memory-mib", type=common.positive(int),
                   help="the setting of each node")
    add_side_options(p)
    p.set_defaults(rows=[])
    o = p.parse_args()
    o.loader = common.load_generator(o.build, "open_load")
    return o


def main() -> int:
    o = options()
    common.begin(o)
    table, faults = [], 0
    with contextlib.ExitStack() as stack:
        api = ("--http-api",) if "http" in o.ports else ()
        sides: list[Side] = [Ours(o, stack, *build, api) for build in builds(o)]
        cluster.setup(o.build)
        if not o.no_peer:
            o.peer = o.peer or peer_program(os.path.abspath(o.build))
            sides.append(Server(o, stack, stack.enter_context(
                tempfile.TemporaryDirectory(prefix="coatcheck-overload-",
                                            dir=cluster.data_folder()))))
        for side in sides:
            fill(side)
        for name in o.only:
            for side in sides:
                for port in ports_for(o, side, name):
                    lines, count = measure(o, side, port, name)
                    table += lines
                    faults += count * side.name.startswith("Coatcheck")
    print()
    common.print_table(
        ["Load", "Server", "Port", "Capacity per second",
         "Multiple (really offered)", "Completed per second (of the peak)",
         "Given up", "Errors", "Closed", "Elections", "Peak MiB", "p99, ms",
         "Bystander's longest GET; SET, ms",
         "Seconds until latency is normal (its p99, ms)"], table)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
