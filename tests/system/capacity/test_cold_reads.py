"""test_cold_reads.py - reads that wait for the disk are issued together."""
import contextlib
import mmap
import os

import cgroups
from cluster import Cluster, expect, program, wait_until
from harness import test
from resp import Error, Resp

DEPTH, N, ELEMENTS = 16, 64, 1000
WANTED, PEAK = 0, 1  # indexes of the counters shared with read_depth.c
SOME = range(0, ELEMENTS, 15)
LIBRARY = """#!lua name=cold
redis.register_function('all', function(keys)
    local own = '{' .. keys[1] .. '}'
    return {redis.call('incr', own), redis.call('hgetall', keys[1]),
            redis.call('getdel', own)}
end)"""


def value(i, size=400):
    return b"%0*d" % (size, i)


def strings(name):
    """Returns SET commands whose values each fill a store block."""
    return [("SET", key, value(i, 4200)) for i, key in enumerate(keys(name))]


def keys(name):
    return [f"{name}:{i}" for i in range(N)]


def pairs(command, name):
    return [(command, name, *(w for i in range(ELEMENTS)
                              for w in (i, value(i))))]


def script(body, *words):
    return ("EVAL", f"return redis.call({body})", *words)


def writes():
    """(name, commands that load it, commands under test)."""
    yield "SET XX", strings("a"), [("SET", x, "v", "XX") for x in keys("a")]
    yield "HSET", pairs("HSET", "b"), [("HSET", "b", i, "v") for i in SOME]
    yield "MULTI", strings("c"), [
        ("MULTI",), *(("APPEND", x, "v") for x in keys("c")), ("EXEC",)]


def reads():
    yield "GET", strings("d"), [("GET", x) for x in keys("d")]
    yield "MGET", strings("e"), [("MGET", *keys("e"))]
    yield "HGET", pairs("HSET", "f"), [("HGET", "f", i) for i in SOME]
    yield "HMGET", pairs("HSET", "g"), [("HMGET", "g", *SOME)]
    yield "HGETALL", pairs("HSET", "h"), [("HGETALL", "h")]
    yield "ZRANGE", pairs("ZADD", "i"), [("ZRANGE", "i", 0, -1)]
    yield "LRANGE", pairs("RPUSH", "j"), [("LRANGE", "j", 0, -1)]
    yield "paged string", [("SET", "m", value(0, 300_000)),
                           ("SETBIT", "m", 0, 1)], [("GET", "m")]
    yield "scripts", strings("k"), [script("'get', KEYS[1]", 1, x)
                                    for x in keys("k")]
    yield "scripts on pages", pairs("HSET", "l"), [
        script("'hget', KEYS[1], ARGV[1]", 1, "l", i) for i in SOME]
    yield "function", [*pairs("HSET", "n"), ("FUNCTION", "LOAD", LIBRARY)], [
        ("FCALL", "all", 1, "n")]


def restart_cold(node):
    """Restarts the node with read_depth.c preloaded, and returns the shared
    counters."""
    path = os.path.join(node.folder, "depth")
    node.stop()
    with open(path, "w+b") as f:
        f.truncate(mmap.PAGESIZE)
        counts = memoryview(mmap.mmap(f.fileno(), 0)).cast("I")
    node.environment = {
        "LD_PRELOAD": program("libread_depth.so"), "READ_DEPTH_FILE": path,
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") +
        ":verify_asan_link_order=0"}
    node.start().wait_ready()
    return counts


def run(node, commands, ordered=True):
    port = node.redis_port if ordered else node.cluster_port
    with contextlib.closing(Resp(port)) as r:
        # Warm up with small requests: on a new connection, the node assumes
        # large replies and runs few requests concurrently.
        for _ in range(40):
            r.ask("EVAL", "return 1", 1, "none")
        replies = r.pipeline(commands)
    errors = [x for x in replies if isinstance(x, Error)]
    expect(not errors, str(errors[:1]))
    return replies


def check_depths(c, cases, cold=1, through=1):
    """Checks that each case has DEPTH reads in flight after a restart, and
    that reads return the same as with warm caches."""
    node, warm = c.nodes[through], {}
    for name, load, commands in cases:
        run(node, load)
        if name not in [w[0] for w in writes()]:
            warm[name] = run(node, commands)
    c.wait_healthy()
    counts = restart_cold(c.nodes[cold])
    c.wait_healthy()
    for name, _, commands in cases:
        counts[PEAK], counts[WANTED] = 0, DEPTH
        # An ordered connection's scripts are one batch, which finds its pages
        # one by one.
        replies = run(node, commands, ordered=name != "scripts on pages")
        wait_until(lambda: counts[PEAK] >= DEPTH, 20,
                   f"{DEPTH} reads in flight for {name}")
        expect(replies == warm.get(name, replies), f"{name}: other replies")
        c.wait_healthy()


@test
def commands_have_16_cold_reads_in_flight():
    """Would break: a command waits for the disk once for each record."""
    with Cluster(nodes=1, groups=1) as c:
        check_depths(c, [*reads(), *writes()])


@test(full=True)
def cold_reads_overlap_under_a_memory_limit():
    """Would break: a command blocks all others while it waits for the disk."""
    with Cluster(nodes=1, groups=1, start=False) as c:
        c.nodes[1].prefix = cgroups.mock_limit(256)
        c.start()
        check_depths(c, list(reads()))


@test(full=True)
def cold_reads_overlap_across_groups():
    with Cluster(nodes=1, groups=2) as c:
        check_depths(c, [x for x in (*reads(), *writes())
                         if x[0] in ("MGET", "MULTI")])


@test(full=True)
def a_follower_has_16_cold_reads_in_flight():
    """Would break: followers apply far more slowly than their leader."""
    with Cluster(nodes=3, groups=1) as c:
        c.wait_homes()
        leader = c.wait_leader(1)
        check_depths(c, list(writes()), cold=leader % 3 + 1, through=leader)


@test(full=True)
def the_expiry_sweep_has_16_cold_reads_in_flight():
    """Would break: keys expire faster than a cold sweep removes them."""
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        for ttl in (2, 8, 25):  # short TTLs may expire during a slow restart
            run(node, [("MULTI",), *((*x, "EX", ttl) for x in strings(ttl)),
                       ("EXEC",)])
        counts = restart_cold(node)
        counts[WANTED] = DEPTH
        wait_until(lambda: counts[PEAK] >= DEPTH, 30, "concurrent reads")


@test(full=True)
def large_cold_elements_fit_a_small_container():
    """Would break: 32 threads hold 8 MiB each, and the node is killed."""
    with cgroups.real_limit(256) as prefix, Cluster(nodes=1, groups=1) as c:
        node, element = c.nodes[1], value(0, 8 << 20)
        for i in range(32):
            run(node, [("RPUSH", f"list{i}", element)])
        node.prefix = prefix
        restart_cold(node)[WANTED] = 2 * DEPTH
        c.wait_healthy()
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(contextlib.closing(
                Resp(node.redis_port))) for _ in range(32)]
            for i, r in enumerate(clients):
                r.send("SORT_RO", f"list{i}", "ALPHA", "LIMIT", 0, 0)
            replies = [r.read() for r in clients]
        expect(replies == [[]] * 32, str(replies))
