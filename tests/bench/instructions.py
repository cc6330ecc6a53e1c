"""instructions.py - instructions per command, beside a release or a build.

Callgrind counts what all daemons execute outside the kernel. The script sets
their clocks and lets one daemon run at a time, so that neither timers nor batch
sizes depend on the speed of the machine."""
import contextlib
import ctypes
import hashlib
import mmap
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import common
import cluster
from resp import Resp, encode

RELEASES = Path(common.HERE).parent / "system" / "releases"
CLIENTS, KEYS, VALUE = 50, 800, "x" * 128
SHA = hashlib.sha1(common.RATE_LIMIT_SCRIPT.encode()).hexdigest()
GET = "GET key:{:012}", rf"\$128\r\n{VALUE}\r\n"
SET = "SET key:{:012} " + VALUE, r"\+OK\r\n"
LIMIT = f"EVALSHA {SHA} 1 rate:{{:011}}", r":\d+\r\n"
# The command and its reply, the pipeline depth, and the commands per second
# that the daemons' clocks show.
WORKLOADS = {"get": (*GET, 1, 40_000), "get16": (*GET, 16, 200_000),
             "set": (*SET, 1, 20_000), "set16": (*SET, 16, 80_000),
             "limiter": (*LIMIT, 1, 10_000)}
ENVIRONMENT = {
    # Callgrind would count an instruction for each byte of `rep movsb`.
    "GLIBC_TUNABLES": ":".join(f"glibc.cpu.x86_rep_{name}_threshold={1 << 30}"
                               for name in ("movsb", "stosb")),
    # The cost of overflowing jemalloc's thread cache varies between runs.
    "MALLOC_CONF": "tcache_nslots_small_min:200"}


class Clock:
    """The time of the daemons: see emulation/driven_clock.c."""

    def __init__(self, library):
        self.file = tempfile.NamedTemporaryFile()
        self.file.truncate(8)
        self.ns = ctypes.c_uint64.from_buffer(mmap.mmap(self.file.fileno(), 8))
        # Ahead of the kernel's clocks, or timed waits would return at once.
        self.ns.value = time.time_ns() + 86400 * 10**9
        self.environment = {"LD_PRELOAD": library,
                            "DRIVEN_CLOCK": self.file.name}

    def advance(self, seconds):
        self.ns.value += round(seconds * 1e9)

    @contextlib.contextmanager
    def running(self):
        def run():
            while not done.wait(0.01):
                self.advance(0.01)

        done, thread = threading.Event(), threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


def wait_threads(node, state):
    """Until all threads are in this state, and none ran between two looks."""
    before, give_up = None, time.monotonic() + 120
    while node.running() and time.monotonic() < give_up:
        now = []
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            tasks = f"/proc/{node.process.pid}/task"
            for task in os.listdir(tasks):
                with open(f"{tasks}/{task}/status", "rb", 0) as f:
                    text = f.read()
                if b"State:\t" + state not in text:
                    time.sleep(0.001)
                    break
                now.append(text[text.index(b"voluntary_ctxt_switches"):])
            else:
                if now == before:
                    return
        before = now
    raise cluster.Failure(f"node {node.number} has ended or never rests")


def pause(node):
    wait_threads(node, b"S")
    node.pause()
    wait_threads(node, b"T")


def callgrind(c, *command):
    for node in c.nodes.values():
        node.resume()
        subprocess.run(["vgdb", f"--vgdb-prefix={node.folder}/vgdb",
                        f"--pid={node.process.pid}", *command],
                       check=True, capture_output=True, timeout=300)
        pause(node)


def exchange(c, requests, reply):
    """Sends each socket's request, and runs the paused nodes in turns until all
    replies match the pattern."""
    for s, request in requests.items():
        s.sendall(request)
    waiting = dict.fromkeys(requests, "")
    for _ in range(200):
        for node in c.nodes.values():
            node.resume()
            pause(node)
        for s in list(waiting):
            with contextlib.suppress(BlockingIOError):
                waiting[s] += s.recv(65536, socket.MSG_DONTWAIT).decode()
            if re.fullmatch(reply, waiting[s]):
                del waiting[s]
        if not waiting:
            return
    raise cluster.Failure(f"wrong or no reply: {waiting.popitem()[1][:200]!r}")


def load(c, clock, sockets, name, seconds=None):
    """Runs a workload for so long on the clock, or else twice on each key.
    Returns the number of commands."""
    command, reply, depth, rate = WORKLOADS[name]
    commands = [encode(command.format(k).split()) for k in range(KEYS)]
    count = 0
    while count < (rate * seconds if seconds else 2 * KEYS):
        requests = {}
        for s in sockets:
            requests[s] = b"".join(commands[count % KEYS:][:depth])
            count += depth
        clock.advance(CLIENTS * depth / rate)
        exchange(c, requests, f"({reply}){{{depth}}}")
    return count


def start(c, clock):
    for node in c.nodes.values():
        node.daemon = "counted"
        node.environment = {**ENVIRONMENT, **clock.environment}
        node.prefix = ["valgrind", "--tool=callgrind", "--instr-atstart=no",
                       f"--vgdb-prefix={node.folder}/vgdb",
                       f"--callgrind-out-file={node.folder}/profile"]
    with clock.running():
        c.start()
        c.wait_homes()
        common.wait_known(c)
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            r.ask("SCRIPT", "LOAD", common.RATE_LIMIT_SCRIPT)
            r.pipeline([SET[0].format(k).split() for k in range(KEYS)])


def measure(o, daemon, nodes, label):
    """Instructions per command, for each workload."""
    cluster.add_daemon("counted", daemon,
                       ("--memory-mib", "1024", *cluster.STABLE_LEADERS))
    clock, counts = Clock(o.clock), []
    with cluster.Cluster(nodes, o.groups, start=False) as c, \
            contextlib.ExitStack() as stack:
        start(c, clock)
        sockets = [stack.enter_context(socket.create_connection(
            ("127.0.0.1", c.nodes[1].redis_port))) for _ in range(CLIENTS)]
        load(c, clock, sockets, "get16", 0.2)  # `top` lowers its sampling rate
        callgrind(c, "instrumentation", "on")
        for part, name in enumerate(o.only, 1):
            load(c, clock, sockets, name)
            callgrind(c, "zero")
            commands, total = load(c, clock, sockets, name, o.seconds), 0
            callgrind(c, "dump")
            for n, node in c.nodes.items():
                path = Path(f"{node.folder}/profile.{part}")
                total += int(re.search(rb"\ntotals: (\d+)",
                                       path.read_bytes())[1])
                if o.profiles:
                    shutil.copy(path,
                                f"{o.profiles}/{label}.{name}.{n}of{nodes}")
            counts.append(total / commands)
    return counts


def daemon_of(baseline, releases):
    if baseline in releases:
        done = subprocess.run([RELEASES / "build", baseline], text=True,
                              stdout=subprocess.PIPE)
        if done.returncode:
            sys.exit(f"release {baseline} could not be built")
        return done.stdout.strip()
    for path in Path(baseline).glob("**/coatcheckd"):
        if path.is_file():
            return str(path.absolute())
    sys.exit(f"{baseline!r} is neither a release ({', '.join(releases)}) nor a "
             "folder with a coatcheckd")


def main():
    releases = sorted(filter(str.isdigit, os.listdir(RELEASES)), key=int)
    p = common.arguments(__doc__)
    p.add_argument("--baseline", nargs="*", default=releases[-1:],
                   help="numbers in tests/system/releases, or build folders "
                   "(default: the last release)")
    p.add_argument("--nodes", nargs="+", type=common.positive(int),
                   default=[1, 3], help="cluster sizes (default: 1 3)")
    p.add_argument("--only", nargs="+", choices=WORKLOADS,
                   default=list(WORKLOADS))
    p.add_argument("--seconds", type=common.positive(float), default=0.1,
                   help="of each workload, on the daemons' clocks")
    p.add_argument("--ratio-max", type=common.positive(float),
                   help="fail if a ratio to a baseline is higher")
    p.add_argument("--profiles", metavar="DIR",
                   help="keep the files for callgrind_annotate here")
    o = p.parse_args()
    common.need({"valgrind": "valgrind"})
    o.clock = os.path.abspath(f"{o.build}/tests/system/libdriven_clock.so")
    if not os.path.isfile(o.clock):
        sys.exit(f"{o.clock} is missing: build the target driven_clock")
    if o.profiles:
        os.makedirs(o.profiles, exist_ok=True)
    cluster.setup(o.build)
    daemons = {"this": cluster.program("coatcheckd")}
    head, rows, worst = ["Nodes", "Workload", "This build"], [], 0
    for i, baseline in enumerate(o.baseline, 1):
        daemons[f"baseline{i}"] = daemon_of(baseline, releases)
        head += ["Release " * (baseline in releases) + baseline, "Ratio"]
    for nodes in o.nodes:
        columns = [measure(o, daemon, nodes, label)
                   for label, daemon in daemons.items()]
        for name, ours, *others in zip(o.only, *columns):
            rows.append([str(nodes), name, f"{ours:,.0f}"])
            for other in others:
                rows[-1] += [f"{other:,.0f}", f"{ours / other:.3f}"]
                worst = max(worst, ours / other)
    common.print_table(head, rows)
    if o.ratio_max and worst > o.ratio_max:
        sys.exit(f"a ratio of {worst:.3f} is above {o.ratio_max}")


if __name__ == "__main__":
    main()
