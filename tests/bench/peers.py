"""peers.py - the C library beside three nodes of etcd, Consul and ZooKeeper.

The systems take each workload in turns. Then each one's leader is killed
several times. Prints a Markdown table, and fails if any reply is wrong.
README.md says what differs between the systems."""
import contextlib
import glob
import os
import shutil
import statistics
import subprocess
import sys
import time
from argparse import Namespace
from typing import NamedTuple

import common
import cluster
from peer_systems import NODES, PEERS, Coatcheck, System, ZooKeeper

OPERATIONS = {"put": "Put", "cas": "Compare-and-set", "get": "Get",
              "stale": "Get, may be stale", "list": "List 50 keys"}
LOADERS = 50  # clients of the load and the warm-up
SETTLE_SECONDS = 1  # between a node's return and the next kill
NOTE = ("ZooKeeper's gets and listings follow a `sync`, which is not "
        "linearizable: a deposed leader can still answer it.")


class Result(NamedTuple):
    rate: float
    cpu_us: float
    p99_ms: float


def command(o: Namespace, system: System, node: int, *more: object) -> list:
    return [o.loader, system.kind, system.target(node), *map(str, more)]


def turn(o: Namespace, system: System, operation: str, clients: int,
         seconds: float) -> Result:
    """A peer's clients connect to its leader."""
    load = command(o, system, system.leader(), operation, clients, seconds)
    before = common.cpu_seconds(system.processes)
    run = subprocess.run(load, stdout=subprocess.PIPE,
                         preexec_fn=cluster.die_with_parent)
    cluster.expect(run.returncode == 0, f"{system.kind}: {operation} failed")
    cpu = common.cpu_seconds(system.processes) - before
    done, took, p99 = map(float, run.stdout.split())
    return Result(done / took, cpu / done * 1e6, p99)


def prepare(o: Namespace, system: System) -> None:
    print(f"loading and warming {system.kind}", file=sys.stderr, flush=True)
    if isinstance(system, ZooKeeper):
        turn(o, system, "parents", 1, 60)
    turn(o, system, "create", LOADERS, 60)
    # Twice, because the JVM recompiles when it meets a new operation.
    for operation in o.only * 2:
        turn(o, system, operation, LOADERS, system.warm_up * o.duration / 2)


def workload(o: Namespace, systems: list[System], operation: str,
             clients: int) -> list[str]:
    """A row of the table, with the medians of alternating rounds."""
    turns: dict[System, list[Result]] = {system: [] for system in systems}
    for i in range(o.rounds):
        for system in systems[::-1 if i % 2 else 1]:
            turns[system].append(
                turn(o, system, operation, clients, o.duration))
    medians = [Result(*map(statistics.median, zip(*each)))
               for each in turns.values()]
    row = [OPERATIONS[operation], str(clients),
           *(f"{common.rounded(r.rate)} ({r.cpu_us:,.0f}; {r.p99_ms:.2f})"
             for r in medians)]
    print(*row, sep=" | ", file=sys.stderr, flush=True)
    return row


def resume_ms(o: Namespace, system: System) -> float:
    """The time from kill -9 of the leader to the next acknowledged write."""
    system.leader()
    time.sleep(SETTLE_SECONDS)
    leader = system.leader()
    victim = system.processes[NODES.index(leader)]
    survivor = next(n for n in NODES if n != leader)
    with subprocess.Popen(command(o, system, survivor, "resume", 1, 30),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          preexec_fn=cluster.die_with_parent) as writer:
        cluster.expect(writer.stdout.readline(), f"{system.kind}: no write")
        start = time.monotonic()
        victim.kill()
        victim.wait()  # so that it cannot acknowledge the next write
        writer.communicate(b"\n")
        took = time.monotonic() - start
    cluster.expect(writer.returncode == 0, f"{system.kind} did not resume")
    print(f"{system.kind} resumed in {took:.3f} s", file=sys.stderr, flush=True)
    system.start(leader)
    return took * 1000


def failovers(o: Namespace, systems: list[System]) -> list[str]:
    """In turns, but each node has rejoined before the next system's kill."""
    times: dict[System, list[float]] = {system: [] for system in systems}
    for _ in range(o.kills):
        for system in systems:
            times[system].append(resume_ms(o, system))
            system.leader()
    return ["Writes resume after `kill -9` of the leader, ms", "1",
            *(f"{statistics.median(ms):,.0f} ({min(ms):,.0f} to {max(ms):,.0f})"
              for ms in times.values())]


def find_peers(o: Namespace) -> None:
    """Makes the paths absolute, or ends with all that is missing."""
    missing = []
    for peer, option, source in (
            ("etcd", "etcd", "apt-get install etcd-server"),
            ("consul", "consul",
             "micromamba create -p DIR -c conda-forge consul"),
            ("zookeeper", "java", "apt-get install default-jre-headless")):
        if found := shutil.which(getattr(o, option)):
            setattr(o, option, os.path.abspath(found))
        elif peer in o.peers:
            missing.append(f"{getattr(o, option)} (--{option}): {source}")
    jars = o.zookeeper.split(":")
    if "zookeeper" in o.peers and not all(map(glob.glob, jars)):
        missing.append(f"{o.zookeeper} (--zookeeper): apt-get install "
                       "libzookeeper-java")
    o.zookeeper = ":".join(map(os.path.abspath, jars))
    if missing:
        sys.exit("\n  ".join(["missing; install them, give their paths, or "
                              "choose others with --peers:", *missing]))


def options() -> Namespace:
    p = common.arguments(__doc__.split("\n")[0], groups=False)
    whole = common.positive(int)
    p.add_argument("--peers", nargs="*", choices=PEERS, default=list(PEERS),
                   help="(all)")
    p.add_argument("--only", nargs="+", choices=OPERATIONS,
                   default=list(OPERATIONS), help="(all)")
    p.add_argument("--clients", nargs="+", type=whole, default=[1, 50],
                   help="(1 50)")
    p.add_argument("--rounds", type=whole, default=3,
                   help="turns of each system at each workload (3)")
    p.add_argument("--duration", type=common.positive(float), default=1,
                   help="seconds of a turn; the warm-up grows with it (1)")
    p.add_argument("--kills", type=int, default=5, help="of each leader (5)")
    for name in "etcd", "consul", "java":
        p.add_argument(f"--{name}", metavar="PROGRAM", default=name,
                       help="(found on PATH)")
    p.add_argument("--zookeeper", metavar="CLASSPATH",
                   default="/usr/share/java/zookeeper.jar",
                   help="such as 'apache-zookeeper/lib/*' (Debian's jar)")
    o = p.parse_args()
    find_peers(o)
    o.loader = common.load_generator(o.build, "peer_load")
    return o


def main() -> None:
    o = options()
    common.begin(o)
    with contextlib.ExitStack() as stack:
        systems = [kind(o, stack)
                   for kind in (Coatcheck, *map(PEERS.get, o.peers))]
        for system in systems:
            prepare(o, system)
        head = ["Operation", "Clients", *(system.name for system in systems)]
        rows = [workload(o, systems, operation, clients)
                for operation in o.only for clients in o.clients]
        if o.kills > 0:
            rows.append(failovers(o, systems))
    print("\nOperations per second (server CPU, us; p99, ms); medians of "
          f"{o.rounds} rounds of {o.duration:g} s, and of {o.kills} kills\n")
    common.print_table(head, rows)
    if "zookeeper" in o.peers:
        print(f"\n{NOTE}")


if __name__ == "__main__":
    main()
