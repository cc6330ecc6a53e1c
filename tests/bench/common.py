"""common.py - what the measuring scripts share: a cluster, and what its
processes cost. Figures are only comparable on one machine, and with nothing
else running on it."""
import argparse
import contextlib
import ctypes
import glob
import http.client
import os
import platform
import re
import resource
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "system"))
import cluster  # noqa: E402
from resp import Resp  # noqa: E402

RATE_LIMIT_SCRIPT = ("local n = redis.call('incr', KEYS[1]) if n == 1 then "
                     "redis.call('pexpire', KEYS[1], 60000) end return n")
READ_ONLY_SCRIPT = "return redis.call('get', KEYS[1])"


def arguments(text, groups=True):
    p = argparse.ArgumentParser(description=text)
    p.add_argument("--build", required=True,
                   help="the folder with coatcheckd, coatcheck and hammer")
    if groups:
        p.add_argument("--groups", type=int, default=6)
    return p


def begin(options):
    cluster.setup(options.build)
    with open("/proc/cpuinfo") as f:
        model = [line.split(":")[1].strip() for line in f
                 if line.startswith("model name")]
    print(f"machine: {len(model)} cores, {model[0] if model else '?'}, "
          f"Linux {platform.release()}")
    load = os.getloadavg()[0]
    if load > 0.5:
        print(f"note: the load average is {load:.1f}: others are at work")


def positive(kind):
    """The type of an option that takes a number above 0."""
    def number(text):
        if not kind(text) > 0:
            raise argparse.ArgumentTypeError(f"{text} is not above 0")
        return kind(text)
    return number


def need(packages, otherwise=""):
    """End with what to install unless all programs are there. `packages` has
    the Debian package of each."""
    missing = [name for name in packages if not shutil.which(name)]
    if missing:
        sys.exit(f"missing: {', '.join(missing)}; as root: apt-get install "
                 + " ".join(packages[name] for name in missing) + otherwise)


def load_generator(build: str, name: str) -> Path:
    return next(Path(build).absolute().rglob(name), None) or \
        sys.exit(f"there is no {name} in {build}: build that target")


def need_files(count):
    """Let all that is started from now on open as many files as the hard limit
    allows; end if that is less than `count`."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < count:
        sys.exit(f"the limit of open files is {most}, this needs {count}: "
                 "raise it (ulimit -Hn, /etc/security/limits.conf)")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def room_for(connections):
    """Make room for so many connections to three nodes; gives the nodes'
    options for it. A node gives a quarter of its files to Redis clients
    (node/shell/resources/openfiles.c), and has a third of the connections."""
    need_files(connections * 4 // 3 + 1000)
    return ["--connections-max", str(connections)] if connections > 10_000 \
        else []


def memory_options(o):
    """--memory-mib of a script, for its nodes."""
    return ["--memory-mib", str(o.memory_mib)] if o.memory_mib else []


def percentile(values, p):
    """The smallest value that p percent of the values do not exceed."""
    values = sorted(values)
    return values[max(0, -(-len(values) * p // 100) - 1)]


def ratio(a, b):
    """The median of b / a, round by round."""
    return percentile([y / x for x, y in zip(a, b)], 50)


def rounded(rate: float) -> str:
    """With three significant digits."""
    return f"{float(f'{rate:.3g}'):,.0f}"


def print_table(head: list[str], rows: list[list[str]]) -> None:
    """Print a Markdown table."""
    print("| " + " | ".join(head) + " |\n" + "|---" * len(head) + "|")
    for row in rows:
        print("| " + " | ".join(row) + " |")


def cpu_seconds(processes):
    """User and system time of these processes so far. Their CPU clocks are
    finer than /proc, whose 10 ms are too coarse for a light load."""
    libc, clock, seconds = ctypes.CDLL(None), ctypes.c_int(), 0.0
    for process in processes:
        cluster.expect(
            process.poll() is None and
            libc.clock_getcpuclockid(process.pid, ctypes.byref(clock)) == 0,
            f"{process.args[0]} has ended")
        seconds += time.clock_gettime(clock.value)
    return seconds


def processes(c):
    return [node.process for node in c.nodes.values()]


@contextlib.contextmanager
def running(command, output=subprocess.PIPE, environment=None):
    """A process that is killed behind the block, or when we die."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output,
                          stderr=subprocess.STDOUT,
                          env={**os.environ, **(environment or {})},
                          preexec_fn=cluster.die_with_parent) as process:
        try:
            yield process
        finally:
            process.kill()


def reports(process, pattern, silence=120, failure=None):
    """The number in each match of `pattern`, at the moment when it is
    printed. Fails if the output matches the pattern `failure`."""
    said, at = b"", 0
    while True:
        ready, _, _ = select.select([process.stdout], [], [], silence)
        more = os.read(process.stdout.fileno(), 65536) if ready else b""
        cluster.expect(more, f"{process.args[0]} "
                       f"{'has ended' if ready else 'hangs'}: {said[-500:]}")
        said += more
        cluster.expect(not (failure and re.search(failure, said[at:])),
                       f"{process.args[0]} reports errors: {said[-500:]}")
        for found in re.compile(pattern).finditer(said, at):
            at = found.end()
            yield float(found.group(1))


def steady(rates, servers, warm, seconds):
    """Operations a second and microseconds of server CPU for each, of about so
    many seconds of a load that has run for `warm` seconds: connecting and
    ending are left out. `rates` are its reports(), each about the time since
    the one before."""
    def pass_by(length):
        start = last = time.monotonic()
        done = 0
        while last - start < length * 0.95:  # reports may be a little early
            rate, now = next(rates), time.monotonic()
            done += rate * (now - last)
            last = now
        return done, last - start

    give_up = time.monotonic() + 120
    while not next(rates):
        cluster.expect(time.monotonic() < give_up, "nothing is answered")
    pass_by(warm)
    before = cpu_seconds(servers)
    done, took = pass_by(seconds)
    cluster.expect(done, f"nothing was answered for {took:.1f} s")
    return done / took, (cpu_seconds(servers) - before) / done * 1e6


def resident(node):
    """Resident bytes of a node's process."""
    with open(f"/proc/{node.process.pid}/statm") as f:
        return int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def settle(c, most=120):
    """Until the nodes have compacted what they were given: less than a tenth of
    a core for two seconds."""
    for _ in range(most // 2):
        before = sum(n.cpu_seconds() for n in c.nodes.values())
        time.sleep(2)
        if sum(n.cpu_seconds() for n in c.nodes.values()) - before < 0.2:
            return
    print(f"note: the nodes are still at work after {most} s")


def wait_known(c):
    """Until every node's address is in the map and every slot has a leader."""
    def known():
        r = Resp(c.nodes[1].redis_port)
        nodes, info = r.ask("CLUSTER", "NODES"), r.ask("CLUSTER", "INFO")
        r.close()
        return nodes.count(b"\n") == len(c.nodes) and \
            b"cluster_state:ok" in info
    cluster.wait_until(known, 30, "CLUSTER NODES knows all nodes")


def cluster_of(build: str, groups: int, options: list[str],
               nodes: int = 3, tls: bool | None = None) -> cluster.Cluster:
    """Nodes of any build, not yet started. From now on, all clusters use
    the command line of that build."""
    for name in ("coatcheckd", "coatcheck"):
        if not any(map(os.path.isfile, glob.iglob(
                f"{glob.escape(build)}/**/{name}", recursive=True))):
            sys.exit(f"there is no {name} in {build}")
    cluster.setup(build)
    c = cluster.Cluster(nodes, groups, options=options, start=False, secure=tls)
    for node in c.nodes.values():
        node.has_cluster_port = False  # older builds lack the option
    return c


def attract_leaders(clusters: list[cluster.Cluster]) -> None:
    """Reads through each cluster's first node until it leads all data groups,
    as a running program would have caused. Older builds never get there."""
    def has_followed(c: cluster.Cluster) -> bool:
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            for key in range(200):
                r.ask("GET", key)
        return all(node == 1 for (group, node), r in c.replicas_seen().items()
                   if group and r["role"] == "leader")

    start = time.monotonic()
    while sum(map(has_followed, clusters)) < len(clusters):
        if time.monotonic() > start + 60:
            print("note: not all leaders have followed the clients")
            return
        time.sleep(0.1)
    print(f"leaders followed the clients in {time.monotonic() - start:.0f} s")


def has_leases(c: cluster.Cluster) -> bool:
    """Whether the build has read leases; prints a note if not."""
    found = "read-leases" in c.cli("--help").text
    if not found:
        print("note: this build has no read leases; their rows are left out")
    return found


def lease_reads(c: cluster.Cluster) -> int:
    """The number of reads that were served under a lease so far."""
    count = 0
    for node in c.nodes.values():
        with contextlib.closing(http.client.HTTPConnection(
                node.host, node.http_port, timeout=60)) as connection:
            connection.request("GET", "/metrics")
            page = connection.getresponse().read()
        count += sum(map(int, re.findall(
            rb'confirmed_by="lease"[^}]*} (\d+)', page)))
    return count


@contextlib.contextmanager
def leases(c: cluster.Cluster) -> Iterator[None]:
    """Turn read leases on for the block; fail if no read in it used one."""
    def turn(state: str) -> None:
        done = c.cli("read-leases", state)
        cluster.expect(done.code == 0, f"read-leases {state}: {done.err}")

    before = lease_reads(c)
    turn("on")
    yield
    turn("off")
    cluster.expect(lease_reads(c) > before,
                   "leases were on, but no read used one; see --no-leases")


class Snapshot:
    """CPU seconds, fdatasyncs and the clock at one moment."""

    def __init__(self, c):
        self.at = time.monotonic()
        self.cpu = {n: node.cpu_seconds() for n, node in c.nodes.items()}
        status = c.status() or {"nodes": []}
        self.syncs = {int(n["node"]): int(n.get("wal_syncs", 0))
                      for n in status["nodes"]}


class Cost:
    """What happened between two snapshots."""

    def __init__(self, before, after):
        self.seconds = after.at - before.at
        self.cpu = sum(after.cpu.values()) - sum(before.cpu.values())
        self.syncs = {n: (after.syncs.get(n, 0) - s) / self.seconds
                      for n, s in before.syncs.items()}
        self.cores = {n: (after.cpu[n] - c) / self.seconds
                      for n, c in before.cpu.items()}

    def syncs_text(self):
        return "/".join(f"{s:.0f}" for s in self.syncs.values())
