"""test_memory_limit.py - nodes under the memory limit of a container."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import threading
import time

import cgroups
from capacity.test_redis_limits import ALONE
from cluster import Cluster, Hammer, expect, program, wait_until
from harness import skip, test
from resp import Error, Resp, encode
from scrape import metric

MIB = 1 << 20


def store_mib(node):
    return sum(map(int, re.findall(r"(?:blocks|values|unflushed)_mib=(\d+)",
                                   node.said())))


@test
def a_node_plans_its_memory_by_the_cgroup_limit():
    """Would break: caches larger than the container, or data that is out of
    reach after the limit was lowered."""
    with Cluster(nodes=1, groups=1, start=False) as c:
        node = c.nodes[1]
        node.prefix = cgroups.mock_limit(255)
        expect(node.start().process.wait(120) == 1 and
               "needs 256 MiB" in node.said(), node.said())

        node.extra = ["--memory-mib", "1024"]
        node.start().wait_ready().kill()
        expect(store_mib(node) == 1024 and "memory_limit_low" in node.said(),
               node.said())

        node.prefix, node.extra = cgroups.mock_limit(768), []
        c.start()
        expect(store_mib(node) == 192 and "memory_limit_low" not in node.said(),
               node.said())
        expect(metric(node, "coatcheck_memory_limit_bytes") == 768 * MIB,
               "the metric is not the limit")
        c.set("k", b"v")
        node.kill()

        node.prefix = cgroups.mock_limit(128)
        node.start().wait_ready()
        expect("memory_limit_low" in node.said(), node.said())
        expect(c.get("k") == b"v", "the key is lost")
        with connect(c, 0) as r:
            clients = int(r.ask("CONFIG", "GET", "maxclients")[1])
            expect(clients <= 1024, f"{clients} clients are allowed")


@test
def scans_return_whole_values_under_a_memory_limit():
    """Would break: a scan returns only the header of a value that is read from
    disk."""
    values = [os.urandom(size // 2).hex().encode()
              for size in (10, 600_000, 600_000, 2 * MIB, 70_000, 10)]
    with Cluster(nodes=1, groups=1, start=False) as c:
        c.nodes[1].prefix = cgroups.mock_limit(2048)
        c.start()
        for k, value in enumerate(values):
            c.set(str(k), value)
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        expect(c.cli("scan").out.split()[1::2] == values, "other values")


@contextlib.contextmanager
def small_cluster(mib=256):
    """Three nodes, each under a real memory limit."""
    if b"libjemalloc" not in pathlib.Path(program("coatcheckd")).read_bytes():
        skip("the limit holds for builds with jemalloc and no sanitizer")
    with contextlib.ExitStack() as stack:
        prefixes = [stack.enter_context(cgroups.real_limit(mib))
                    for _ in range(3)]
        c = stack.enter_context(Cluster(start=False, options=(
            "--segment-mib", "64", "--segment-fill-mib", "64")))
        for node, prefix in zip(c.nodes.values(), prefixes):
            node.prefix = prefix
        c.start()
        yield c


def anonymous_mib(node):
    with contextlib.suppress(OSError):
        status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
        return sum(map(int, re.findall(r"RssAnon:\s+(\d+)", status))) >> 10
    return 0


@contextlib.contextmanager
def survives(c, what):
    """Checks that no node is killed in this block. Yields and prints each
    node's peak of unreclaimable memory."""
    done, peaks = threading.Event(), dict.fromkeys(c.nodes, 0)

    def sample():
        while not done.wait(0.01):
            for n, node in c.nodes.items():
                peaks[n] = max(peaks[n], anonymous_mib(node))
    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        yield peaks
    finally:
        done.set()
        sampler.join()
        print(f"    {what}: peaks of {list(peaks.values())} MiB", flush=True)
        dead = [n for n, node in c.nodes.items() if not node.running()]
        expect(not dead, f"{what}: nodes {dead} were killed")
    c.wait_healthy()


def connect(c, i):
    return contextlib.closing(Resp(c.nodes[i % 3 + 1].redis_port, seconds=240))


def at_once(c, clients, commands):
    """Client i pipelines commands(i). Returns all replies, except those of
    clients that an overloaded node disconnected."""
    def run(i):
        with connect(c, i) as r, contextlib.suppress(ConnectionError):
            return r.pipeline(commands(i))
        return []
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        return [x for replies in pool.map(run, range(clients)) for x in replies]


def eventually(c, i, command, reply):
    with connect(c, i) as r:
        wait_until(lambda: r.ask(*command) == reply, 120, str(command[:2]))


def fill_caches(c, keys=30_000):
    hammer = Hammer(c, keys, concurrency=512, value_size=3000)
    hammer.wait()
    hammer.verify()


@test(full=True)
def nodes_of_256_mib_take_a_million_keys():
    """Would break: the kernel kills a node that loads, replays its log or
    catches up."""
    with small_cluster() as c:
        with survives(c, "1,000,000 keys"):
            hammer = Hammer(c, 1_000_000, concurrency=1024)
            hammer.wait(1200)
        with survives(c, "replay and read"):
            c.kill_all_and_start()
            c.wait_healthy()
            hammer.verify()
        for asleep in (True, False):
            # Stop retaining the log for node 3, to force snapshots.
            if not asleep:
                expect(c.cli("replace-after", "1s").code == 0, "replace-after")
            with survives(c, "stalled peer" if asleep else "snapshots"), \
                    c.without(3, asleep):
                Hammer(c, 40_000, first=1_000_000, concurrency=256,
                       name=f"more-{asleep}", value_size=8000).wait(1200)
        expect("snapshot_installed" in c.nodes[3].said(), "no snapshot")


@test(full=True)
def nodes_of_256_mib_survive_many_clients():
    """Would break: the allowances of all clients add up beyond the limit."""
    with small_cluster() as c:
        fill_caches(c)
        with survives(c, "pipelines"):
            replies = at_once(c, 300, lambda i: [
                ("SET", f"{i}:{k}", b"v" * 1000) for k in range(1000)])
            expect("OK" in replies, "no write succeeded")
        value = os.urandom(MIB)
        for k in range(12):
            eventually(c, k, ("SET", k, value), "OK")
        with survives(c, "slow readers"), contextlib.ExitStack() as stack:
            for i in range(300):
                stack.enter_context(connect(c, i)).socket.sendall(
                    encode(("GET", i // 3 % 12)) * 100)
            time.sleep(5)  # the duration of the load
        for i in range(3):
            eventually(c, i, ("GET", 0), value)


@test(full=True)
def nodes_of_256_mib_take_the_largest_values():
    """Would break: a budget is too small for one value, or its copies are too
    large for the node."""
    value = os.urandom(16 * MIB)
    with small_cluster() as c:
        fill_caches(c)
        with survives(c, "16 MiB values in turn"):
            for i in range(6):
                c.set(f"native{i}", value)
                expect(c.get(f"native{i}") == value, "another value")
                eventually(c, i, ("SET", i, value), "OK")
                eventually(c, i + 1, ("GET", i), value)
        with survives(c, "16 MiB reads at once"):
            for read in (lambda i: [("GET", i // 4)],
                         lambda i: [("GETRANGE", i // 4, 0, -1)]):
                expect(value in at_once(c, 24, read), "no read succeeded")
        with survives(c, "16 MiB writes at once"):
            for _ in range(3):
                at_once(c, 12, lambda i: [("SET", i, value)] * 2)
        eventually(c, 0, ("SET", 0, value), "OK")


@test(full=True, alone=ALONE)
def nodes_of_256_mib_stop_greedy_scripts():
    """Would break: each script stays within its limit, but not all together."""
    loop = "local t = {} for i = 1, 1e9 do t[i] = ARGV[1] .. i "
    scripts = (loop + "end", loop + "redis.call('SET', KEYS[1] .. i, t[i]) end")
    with small_cluster() as c:
        fill_caches(c)
        with survives(c, "greedy scripts"):
            replies = at_once(c, 24, lambda i: [
                ("EVAL", scripts[i % 2], 1, f"{{{i}}}", "x" * 200_000)])
            expect(all(isinstance(x, Error) for x in replies) and
                   any("limit of memory" in x for x in replies), str(replies))
        eventually(c, 0, ("EVAL", "return 1", 0), 1)


def combined_load(c, value, heavy=False):
    """Runs all kinds of load concurrently. Returns the exit codes of the
    scans."""
    written, times = ("large", 2) if heavy else ("new", 1)
    greedy = "local t = {} for i = 1, 1e9 do t[i] = ARGV[1] .. i end"
    loads = ((6, lambda i: [("SET", f"{written}{i}", value)] * times),
             (6, lambda i: [("GET", f"large{i * times // 2}")] * times),
             (6, lambda i: [("EVAL", greedy, 1, i, "x" * 200_000)]),
             (6, lambda i: [("SCAN", 0, "COUNT", 1000)] * 5),
             (60, lambda i: [("SET", f"{i}:{k}", b"v" * 1000)
                             for k in range(500 if heavy else 200)]))
    with concurrent.futures.ThreadPoolExecutor(16) as pool, \
            contextlib.ExitStack() as stack:
        for i in range(600):  # clients that never read their replies
            stack.enter_context(connect(c, i)).socket.sendall(
                encode(("GET", "medium")) * (1 if i % 31 else 100))
        for i in range(18 if heavy else 0):
            stack.enter_context(connect(c, i)).socket.sendall(
                encode(("GET", f"large{i // 3}")) * 4)
        scans = [pool.submit(c.cli, "-o", "raw", "scan", "large", "--limit=2")
                 for _ in range(4)]
        list(pool.map(lambda load: at_once(c, *load), loads))
    return [scan.result().code for scan in scans]


@test(full=True, alone=ALONE)
def nodes_of_256_mib_survive_a_combined_load():
    """Would break: each kind of load fits the limit, but not all together."""
    value = os.urandom(16 * MIB)
    with small_cluster() as c:
        fill_caches(c, 12_000)
        for k in range(3):
            eventually(c, k, ("SET", f"large{k}", value), "OK")
        eventually(c, 0, ("SET", "medium", value[:200_000]), "OK")
        for mib in (1, 16):
            with survives(c, f"combined, with writes of {mib} MiB"):
                expect(0 in combined_load(c, value[:mib * MIB]),
                       "no scan succeeded")
            eventually(c, 0, ("GET", "large0"), value)


@test(full=True)
def nodes_of_512_mib_survive_overwrites_of_the_largest_values():
    """Would break: clients leave no room for flushes and compactions."""
    value = os.urandom(16 * MIB)
    with small_cluster(512) as c:
        fill_caches(c)
        for k in range(6):
            eventually(c, k, ("SET", f"large{k}", value), "OK")
        eventually(c, 0, ("SET", "medium", value[:200_000]), "OK")
        with survives(c, "combined, with overwrites"):
            combined_load(c, value, heavy=True)
        for k in range(6):
            eventually(c, k, ("GET", f"large{k}"), value)
        eventually(c, 0, ("SET", "large0", value), "OK")
