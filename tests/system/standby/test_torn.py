"""A standby loses the archive and the spool in the middle of a log file."""
import contextlib
import glob
import json
import shutil
import subprocess

from cluster import Cluster, expect, program, wait_until
from harness import test
from history.agents import ask
from proxy import Proxy
from spread import Placement, connect
from standby.regions import (expect_equal, primary, role_of, standby_of,
                             start_agent, wait_caught_up)

PROMOTE = ("standby", "promote", "--force", "--without-archive",
           "--even-if-alive", "--accept-torn", "--wait", "5m")
PUSH = """for i, key in ipairs(KEYS) do for n = 1, ARGV[i] do
    redis.call('RPUSH', key, key .. n .. string.rep('x', 1000)) end end"""


class Valve(Proxy):
    """All valves together pass `room` more bytes of requests."""
    room = float("inf")

    def _pass(self, source, sink, pair, replies):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                with self.lock:
                    Valve.room -= 0 if replies else len(data)
                if replies or Valve.room > 0:
                    sink.sendall(data)
        self._cut(pair)


def push(r, counts):
    """Appends elements of 1 kB to lists, in one transaction."""
    said = r.ask("EVAL", PUSH, len(counts), *counts, *counts.values())
    expect(said is None, said)


def dump(c):
    return set(ask(c, "dump", "--all-keyspaces", "-").splitlines())


@contextlib.contextmanager
def torn_standby(nodes, large):
    """Yields it, a hash tag, and the keys that are torn: a list of `large` kB,
    and enough others for several batches. They are in group 2, and have tree
    IDs of the primary's group 1."""
    with primary((1, 1)) as east, contextlib.ExitStack() as stack, \
            Cluster(nodes, 2, init=["--standby"], start=False) as west:
        for node in west.nodes.values():
            node.daemon = "coatcheckd_failpoints"  # verifies continuously
            valve = Valve(node.port, 0, 0)
            stack.callback(valve.close)
            node.extra += ["--advertise-client", valve.endpoint]
        west.start()
        tag = "{%s}" % Placement(west).key_in(2, "tag")
        torn = {tag + "large\n": large} | {f"{tag}{i:0500}": 10
                                           for i in range(40)}
        r = connect(east.nodes[1], 0)
        with start_agent(west, path=east.agent.path,
                         endpoint=valve.endpoint) as west.agent:
            push(r, {tag + "old": 50})
            wait_caught_up(east, west)
            west.agent.stop()
            push(r, {tag + "new": 50} | torn)
            east.agent.wait_shipped()
            Valve.room = 4 << 20
            west.agent.start()
            west.agent.wait(lambda: Valve.room < 0, "the file is under way")
        Valve.room = float("inf")
        east.agent.kill()
        east.stop_all()
        for folder in east.agent.path, *glob.glob(west.folder + "/*spool*"):
            shutil.rmtree(folder)
        yield west, tag, sorted(torn)


def wait_verified(c):
    """Without cuts, an idle group logs its replicas' comparisons."""
    def applied():
        return int(c.replicas_seen().get((2, 1), {}).get("applied_index", 0))

    ask(c, "archive", "stop", "--force")
    start = applied()
    wait_until(lambda: applied() > start + 5, 120, "the replicas compare")
    c.wait_healthy()
    expect(not any("differ" in n.said() for n in c.nodes.values()),
           "the replicas differ")


def check_report(text, torn):
    report = json.loads(text)["torn"]
    expect([(k["keyspace"], k["key"]) for k in report["deleted"]] ==
           [("default", key) for key in torn], report["deleted"])
    expect([(g["group"], g["applied"]) for g in report["groups"]
            if g["torn_slot"] is not None] == [(2, "some")], report["groups"])
    expect(int(report["complete_until_ms"]) < int(report["partial_until_ms"]),
           "the two times")
    return report


@test(full=True)
def a_torn_standby_is_promoted_without_its_torn_keys():
    """Breaks if a torn tree stays, a whole one goes, or a tree ID repeats. The
    file exceeds the agent's queue, so group 1 lacks its tree counter."""
    with torn_standby(3, 28000) as (west, tag, torn):
        check_report(ask(west, "-o", "json", *PROMOTE, "--dry-run"), torn)
        said = ask(west, *PROMOTE)
        expect(f"deleting from keyspace default: {tag}large\\n\n" in said and
               "deleted 41 keys whose value may be torn\n" in said, said)
        r = connect(west.nodes[1], 0)
        place = Placement(west)
        fresh = [place.key_in(1, i) for i in range(3)]
        for key in *fresh, tag + "old", tag + "new", *torn:
            push(r, {key: 20})
            expect(len(r.ask("LRANGE", key, 0, -1)) ==
                   (70 if key.endswith(("old", "new")) else 20), key)
        expect(r.ask("DBSIZE") == len(torn) + 6, "the number of keys")
        ask(west, "backup", west.folder + "/backup")
        with Cluster(1, 1, init=["--for-restore"]) as copy:
            ask(copy, "restore", west.folder + "/backup")
            expect(dump(copy) == dump(west), "the backup differs")
        wait_verified(west)


@test(full=True)
def an_interrupted_repair_is_repeated_and_the_cluster_follows_again():
    """Breaks if keys are deleted unnamed, or the abandoned position lasts."""
    with torn_standby(1, 8000) as (west, tag, torn):
        with open("/dev/full", "w") as full:
            code = subprocess.call(
                [*west.prefix, program("coatcheck"), "-e", west.endpoints,
                 "--timeout=60000", "-o", "json", *PROMOTE], stderr=full)
        expect(code == 5 and not role_of(west)["writable"], code)
        west.kill_all_and_start()
        report = check_report(ask(west, "-o", "json", *PROMOTE), torn)
        expect(report["resumed"], "it mentions the first attempt")
        with start_agent(west) as west.agent, standby_of(west) as north:
            wait_caught_up(west, north)
            ask(north, "standby", "switch", "--from", west.endpoints)
            push(connect(north.nodes[1], 0), {tag + "new": 500, torn[-1]: 500})
            expect_equal(north, west)
