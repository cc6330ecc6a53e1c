"""test_large_results.py - commands that need more memory than a node has."""
import concurrent.futures
import contextlib
import os
import pathlib

import cgroups
from capacity.test_memory_limit import MIB, survives
from cluster import Cluster, expect, program, wait_until
from harness import skip, test
from resp import Resp

LIMIT_MIB, DAY = 256, 300_000
TAGS = "a", "b", "c"  # one in each of three groups


def ask(c, *commands):
    with contextlib.closing(Resp(c.nodes[1].redis_port, seconds=600)) as r:
        return r.pipeline(commands)[-1]


def must(c, reply, *commands):
    got = ask(c, *commands)
    expect(got == reply, f"{commands[-1][:3]}: {str(got)[:200]}")


def add_days(c, tag, days):
    """Adds disjoint sorted sets, and returns the command for their union."""
    for first in range(0, days * DAY, 5000):
        words = (word for i in range(first, first + 5000)
                 for word in (i * 7919 % 100_003, b"u%08d" % i))
        must(c, 5000, ("ZADD", f"{{{tag}}}{first // DAY}", *words))
    return ("ZUNIONSTORE", f"{{{tag}}}all", days,
            *(f"{{{tag}}}{day}" for day in range(days)))


@contextlib.contextmanager
def small_node(prefix, groups, options=()):
    if b"libjemalloc" not in pathlib.Path(program("coatcheckd")).read_bytes():
        skip("spilling needs a build with jemalloc and no sanitizer")
    with Cluster(nodes=1, groups=groups, start=False, options=options) as c:
        c.nodes[1].prefix = prefix
        c.start()
        yield c


@contextlib.contextmanager
def fits(c, what):
    with survives(c, what) as peaks:
        yield
    expect(peaks[1] < LIMIT_MIB, f"{what} took {peaks[1]} MiB")


def store_collections(c):
    unions = [add_days(c, tag, days) for tag, days in zip(TAGS, (4, 2, 2))]
    with fits(c, "three groups at once"), \
            concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda union: must(c, union[2] * DAY, union), unions))
    with fits(c, "a replay"):
        c.kill_all_and_start()
        c.wait_healthy(300)
        must(c, b"7919", ("ZSCORE", "{a}all", "u00000001"))
    for reply, *command in (
            (4 * DAY, "SORT", "{a}all", "ALPHA", "STORE", "{a}list"),
            (4 * DAY, "ZRANGESTORE", "{a}copy", "{a}all", 0, -1),
            (2 * DAY, "ZINTERSTORE", "{b}both", 2, "{b}all", "{b}all"),
            (1, "COPY", "{b}all", "{b}copy"),
            (DAY, "ZREMRANGEBYRANK", "{b}all", 0, DAY - 1)):
        with fits(c, command[0]):
            must(c, reply, command)
    with fits(c, "a MULTI of unions"):
        must(c, [2 * DAY] * 2, ("MULTI",), unions[2], unions[2], ("EXEC",))
    must(c, [b"u%08d" % (4 * DAY - 1)], ("LRANGE", "{a}list", -1, -1))


def store_strings(c):
    keys, value = [f"{{a}}s{i}" for i in range(50)], os.urandom(2 * MIB)
    for key in keys:
        wait_until(lambda: ask(c, ("SET", key, value)) == "OK", 120, "a SET")
    with fits(c, "BITOP"):
        must(c, len(value), ("BITOP", "OR", "{a}or", *keys))
    with fits(c, "a MULTI of copies"):
        must(c, [1] * 25, ("MULTI",),
             *(("COPY", "{a}or", key, "REPLACE") for key in keys[:25]),
             ("EXEC",))
    wait_until(lambda: ask(c, ("GET", keys[0])) == value, 120, "the value")


def store_large_results(prefix):
    with small_node(prefix, groups=3) as c:
        store_collections(c)
        store_strings(c)
        said = c.nodes[1].said()
        expect("spill_started" in said and "spill_failed" not in said, said)


@test(full=True)
def large_results_stay_below_the_memory_limit():
    """Would break: a short command takes its replicas past their limit, and
    does so again at every start."""
    store_large_results(cgroups.mock_limit(LIMIT_MIB))


@test(full=True)
def the_kernel_reclaims_spilled_memory():
    """Would break: spilled memory only hides from the node's own count."""
    with cgroups.real_limit(LIMIT_MIB) as prefix:
        store_large_results(prefix)


def load_report(c):
    """Writes the sources of a report. Returns its commands and their replies.
    The BITOP reads nearly all that one group allows."""
    days = [f"day:{i}" for i in range(30)]
    for i, day in enumerate(days):
        value = bytes(i) + b"\x01" + bytes(4_000_000 - i - 1)
        wait_until(lambda: ask(c, ("SET", day, value)) == "OK", 120, "a SET")
    for first in range(0, 48_000, 200):
        must(c, 200, ("SADD", f"set:{first % 800}",
                      *(b"%0900d" % i for i in range(first, first + 200))))
    return ((("BITOP", "OR", "month", *days), 4_000_000),
            (("SUNIONSTORE", "all", *(f"set:{200 * i}" for i in range(4))),
             48_000))


@test(full=True)
def large_sources_and_results_survive_new_groups():
    """Would break: a command that one group accepts is refused once its keys
    are in several, or takes the coordinator past its memory limit."""
    script = "return redis.call(unpack(ARGV))"
    with small_node(cgroups.mock_limit(LIMIT_MIB), groups=1) as c:
        report = load_report(c)
        for command, reply in report:
            must(c, reply, command)
        must(c, 2, ("DEL", "month", "all"))
        expect(c.cli("group", "add", "--wait=300s").code == 0, "a new group")
        for command, reply in report:
            with fits(c, command[0]):
                must(c, reply, command)
                must(c, [reply], ("MULTI",), command, ("EXEC",))
                must(c, reply, ("EVAL", script, 0, *command))
        must(c, b"\x01" * 30 + b"\0", ("GETRANGE", "month", 0, 30))
        must(c, [1, 0], ("SMISMEMBER", "all", b"%0900d" % 47_999, "other"))
