"""latency.py - one client's latency with a network delay between the nodes.

A proxy delays everything that three nodes send to each other. The client has no
delay, and sends one command at a time to the leader of its key or to a
follower. The round trip between the nodes is measured, as the time that the
same proxy adds to a PING."""
import collections
import contextlib
import os
import sys
import time
from argparse import Namespace

import common
from cluster import Cluster, expect
from emulation.delay import delayed
from resp import Resp

KEY, COUNTER, VALUE = "{k}value", "{k}counter", b"x" * 128
READS = {
    "GET": ("GET", KEY),
    "Read-only script": ("EVAL", common.READ_ONLY_SCRIPT, 1, KEY),
}
WRITES = {
    "SET": ("SET", KEY, VALUE),
    "Rate-limit script": ("EVAL", common.RATE_LIMIT_SCRIPT, 1, COUNTER),
}
WARM_SECONDS = 0.25
Samples = dict[str, list[float]]  # milliseconds, by row


def sample(port: int, command: tuple, seconds: float) -> list[float]:
    """The latency of each request after the warm-up, in milliseconds."""
    times: list[float] = []
    with contextlib.closing(Resp(port)) as r:
        warm = time.monotonic() + WARM_SECONDS
        while (start := time.monotonic()) < warm + seconds or not times:
            reply = r.ask(*command)
            if start >= warm:
                times.append((time.monotonic() - start) * 1000)
            expect(reply in (VALUE, "OK", "PONG") or isinstance(reply, int),
                   f"{command[0]} was answered {reply!r}")
    return times


def leader_port(c: Cluster) -> int:
    """The Redis port of the node that leads the group of KEY."""
    with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
        slot = r.ask("CLUSTER", "KEYSLOT", KEY)
        return next(node[1] for first, last, node, *_ in
                    r.ask("CLUSTER", "SLOTS") if first <= slot <= last)


def measure(o: Namespace, c: Cluster, proxies: dict[int, int]) -> None:
    with_leases = not o.no_leases and common.has_leases(c)
    leader = leader_port(c)
    followers = [node.redis_port for node in c.nodes.values()
                 if node.redis_port != leader]
    rows: Samples = collections.defaultdict(list)
    direct, proxied = [], []

    def run(commands: dict[str, tuple], suffix: str = "") -> None:
        for name, command in commands.items():
            for place, port in (("at the leader", leader),
                                ("through a follower", followers[0])):
                rows[f"{name} {place}{suffix}"] += sample(
                    port, command, o.duration)

    for _ in range(o.rounds):
        run(READS)
        if with_leases:
            with common.leases(c):
                run(READS, ", with leases")
        run(WRITES)
        direct += sample(leader, ("PING",), o.duration)
        proxied += sample(proxies[leader], ("PING",), o.duration)
        followers.reverse()
        expect(leader_port(c) == leader, "the leader has changed")
    report(rows, common.percentile(direct, 50), common.percentile(proxied, 50))


def report(rows: Samples, direct: float, proxied: float) -> None:
    trip = proxied - direct
    print(f"\nRound trip between the nodes: {trip:.2f} ms (a PING takes "
          f"{proxied:.2f} ms through the proxy and {direct:.2f} ms directly)\n")
    common.print_table(
        ["One client", "Median, ms", "p99, ms", "Median in round trips"],
        [[name, *(f"{common.percentile(times, p):.2f}" for p in (50, 99)),
          f"{common.percentile(times, 50) / trip:.1f}"]
         for name, times in rows.items()])


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--round-trip-ms", type=common.positive(float), default=1,
                   help="half of it is added in each direction (1)")
    p.add_argument("--rounds", type=common.positive(int), default=4)
    p.add_argument("--duration", type=common.positive(float),
                   default=os.environ.get("DUR", "0.6"),
                   help="seconds for each row in a round (0.6)")
    p.add_argument("--no-leases", action="store_true",
                   help="leave out the rows with read leases")
    o = p.parse_args()
    common.begin(o)
    c = common.cluster_of(o.build, o.groups, [])
    ports = [port for node in c.nodes.values()
             for port in (node.peer_port, node.redis_port)]
    with delayed(ports, o.round_trip_ms / 2000) as proxies, c:
        for node in c.nodes.values():
            node.extra += ["--advertise-peer",
                           f"127.0.0.1:{proxies[node.peer_port]}"]
        c.start()
        c.wait_homes()
        common.wait_known(c)
        c.set(KEY, VALUE)
        measure(o, c, proxies)
    return 0


if __name__ == "__main__":
    sys.exit(main())
