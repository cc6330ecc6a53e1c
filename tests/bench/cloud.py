"""cloud.py - latency with the slow syncs and the distances of a cloud.

Three nodes run on emulated volumes, with a delay between them, beside one
Valkey server that syncs every write to the same kind of volume. All clients use
the first node and have no delay. Prints a Markdown table of medians."""
import contextlib
import os
import random
import sys
import tempfile
import threading
import time
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import common
from cluster import Cluster, data_folder, expect
from emulation.delay import delayed
from emulation.workloads import Commands, Workload, put, workloads
from large import leaders
from resp import Error, Resp, encode
from spread import Placement
from versus_resp import MODES, Server, add_side_options, builds, peer_program

CLOUD = {"sync_ms": 2, "round_trip_ms": 1, "iops": 3000, "mb_s": 125}
COUNT = {"sync_ms": 40, "round_trip_ms": 0, "iops": 0, "mb_s": 0}
BYSTANDERS = 4
SAMPLES_MIN = 3
# Sent before measuring, because a node lets a new connection have only a few
# replies in flight.
WARM_UP = [("EVAL", "return 1", 1, "k")] * 80


def volume(o: Namespace) -> dict[str, str]:
    """The environment that gives a process an emulated volume."""
    library = os.path.abspath(f"{o.build}/tests/system/libslow_disk.so")
    if not os.path.isfile(library):
        sys.exit(f"{library} is missing: build the target slow_disk")
    return {"LD_PRELOAD": library, "SLOW_DISK_IOPS": str(o.iops),
            "SLOW_DISK_MB_S": str(o.mb_s),
            "SLOW_DISK_SYNC_US": str(round(o.sync_ms * 1000))}


def start_cluster(o: Namespace, stack: contextlib.ExitStack, build: str,
                  mode: str) -> Cluster:
    # Starts a cluster on emulated volumes. Limits the zero-filling of new log
    # segments, which would use up a volume's bandwidth.
    groups = o.groups or (6 if mode == "cluster" else 1)
    c = stack.enter_context(common.cluster_of(build, groups, [
        "--segment-fill-mib", "1", *MODES[mode]]))
    for node in c.nodes.values():
        node.environment = o.volume
        if o.round_trip_ms:
            proxy = stack.enter_context(
                delayed([node.peer_port], o.round_trip_ms / 2000))
            node.extra += ["--advertise-peer",
                           f"127.0.0.1:{proxy[node.peer_port]}"]
    c.start()
    c.wait_homes()
    return c


def keys_apart(clusters: list[Cluster]) -> list[str]:
    """Two keys that share a group in none of the clusters, whose releases may
    place slots differently. Clusters of one group do not count."""
    places = [Placement(c) for c in clusters if c.groups > 1]
    first, second = places[0].apart("a", "b") if places else "ab"
    while any(p.group_of(first) == p.group_of(second) for p in places):
        second += "b"
    return [first, second]


def has_error(reply: object) -> bool:
    return isinstance(reply, Error) or (isinstance(reply, list) and
                                        any(map(has_error, reply)))


def timed(r: Resp, commands: Commands) -> float:
    """Milliseconds until the last reply. Fails if any command did."""
    data = b"".join(map(encode, commands))
    start = time.monotonic()
    r.socket.sendall(data)
    replies = [r.read() for _ in commands]
    ms = (time.monotonic() - start) * 1000
    for (name, *_), reply in zip(commands, replies):
        expect(not has_error(reply) and (reply is not None or name == "GET"),
               f"{name} was answered {reply!r}")
    return ms


def client(o: Namespace, port: int, work: Workload,
           done: Callable[[float], bool]) -> list[float]:
    """Returns each request's latency; stops when done(elapsed seconds)."""
    times: list[float] = []
    with contextlib.closing(Resp(port)) as r:
        if work.clients == 1:
            timed(r, WARM_UP)
        start = time.monotonic()
        while len(times) < SAMPLES_MIN or not done(time.monotonic() - start):
            if work.clients > 1:  # jitter keeps clients out of lockstep
                time.sleep(random.uniform(1, 3) * o.sync_ms / 1000)
            if work.prepare:
                timed(r, work.prepare())
            times.append(timed(r, work.request()))
    return times


def measure(o: Namespace, port: int, work: Workload,
            seconds: float) -> list[float]:
    """Returns the median and the bystanders' p99, if any, in milliseconds."""
    ended = threading.Event()
    with ThreadPoolExecutor(work.clients + BYSTANDERS) as pool:
        others = [pool.submit(client, o, port, Workload("", work.beside),
                              lambda _: ended.is_set())
                  for _ in range(BYSTANDERS) if work.beside]
        try:
            own = [pool.submit(client, o, port, work, lambda s: s > seconds)
                   for _ in range(work.clients)]
            figures = [common.percentile(
                [ms for one in own for ms in one.result()], 50)]
        finally:
            ended.set()
    if others:
        figures.append(common.percentile(
            [ms for one in others for ms in one.result()], 99))
    return figures


def table_rows(o: Namespace, turns: list[tuple[int, float]],
               work: Workload) -> list[list[str]]:
    """Measures `work` on each server and returns the table rows. `turns` has
    each server's port and the seconds to measure it for."""
    unit = o.sync_ms if o.count else 1
    columns = [measure(o, port, work, seconds) for port, seconds in turns]
    rows = [[title, *(f"{ms / unit:.1f}" for ms in figures)] for title, *figures
            in zip([work.title, "The p99 of those small writes"], *columns)]
    print(*rows[0], sep="; ", file=sys.stderr, flush=True)
    return rows


def options() -> Namespace:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("count", nargs="?", choices=["count"],
                   help="make syncs take 40 ms and all else free, and give the "
                   "latency in syncs: this counts the commits in a row")
    p.add_argument("--sync-ms", type=common.positive(float), help="(2)")
    p.add_argument("--round-trip-ms", type=float, help="between the nodes (1)")
    p.add_argument("--iops", type=int, help="of a volume; 0: no limit (3000)")
    p.add_argument("--mb-s", type=int, help="of a volume; 0: no limit (125)")
    p.add_argument("--duration", type=common.positive(float),
                   default=os.environ.get("DUR", "1.5"),
                   help="seconds for each row and cluster (1.5)")
    p.add_argument("--only", nargs="+", choices=workloads([]),
                   default=workloads([]), help="these rows")
    add_side_options(p)
    p.set_defaults(groups=0, **(COUNT if p.parse_args().count else CLOUD))
    o = p.parse_args()
    if min(o.round_trip_ms, o.iops, o.mb_s) < 0:
        p.error("--round-trip-ms, --iops and --mb-s cannot be negative")
    o.clients = max(work.clients for work in workloads([]).values())
    o.volume = volume(o)
    return o


def main() -> int:
    o = options()
    common.begin(o)
    with contextlib.ExitStack() as stack:
        names = [name for name, _, _ in builds(o)]
        clusters = [start_cluster(o, stack, build, mode)
                    for _, build, mode in builds(o)]
        turns = [(c.nodes[1].redis_port, o.duration) for c in clusters]
        if not o.no_peer:
            o.peer = o.peer or peer_program(os.path.abspath(o.build))
            folder = stack.enter_context(tempfile.TemporaryDirectory(
                prefix="coatcheck-cloud-", dir=data_folder()))
            peer = Server(o, stack, folder, environment=o.volume)
            names.append(peer.name)
            turns.append((peer.port, o.duration / 3))
        for name, (port, seconds) in zip(names, turns):
            expect(measure(o, port, Workload("", put), seconds)[0] >= o.sync_ms,
                   f"{name} answers a SET in less time than a sync takes")
        common.attract_leaders(clusters)
        before = list(map(leaders, clusters))
        works = workloads(keys_apart(clusters))
        rows = [row for name, work in works.items() if name in o.only
                for row in table_rows(o, turns, work)]
        print(f"\nSyncs of {o.sync_ms:g} ms, {o.round_trip_ms:g} ms between "
              f"the nodes, {o.iops or 'unlimited'} IOPS, "
              f"{o.mb_s or 'unlimited'} MB/s\n")
        common.print_table(
            [f"Median latency, {'syncs' if o.count else 'ms'}", *names], rows)
        for name, c, then in zip(names, clusters, before):
            if leaders(c) != then:
                print(f"\nnote: {name} had an election during the run")
    return 0


if __name__ == "__main__":
    sys.exit(main())
