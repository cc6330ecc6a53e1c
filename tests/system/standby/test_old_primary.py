"""test_old_primary.py - the archive across switches, an old primary that
returns, and the write fence."""
import contextlib
import json
import os
import shutil
import signal
import time

from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from resp import Resp
from scrape import fetch
from standby.regions import (expect_equal, primary, regions, standby_of,
                             start_agent, wait_caught_up)

FENCE = 5  # seconds


def refuses_writes(c):
    return "read-only" in c.cli("--timeout", "2000", "set", "probe", "1").err


def expect_read_only(c):
    """On a busy machine, an attempt may also end with an unknown outcome."""
    def refused():
        done = c.cli("--timeout", "2000", "set", "probe", "1")
        expect(done.code, "the old primary takes writes")
        return "read-only" in done.err
    wait_until(refused, 30, "a write gets READONLY")


def promote(c):
    ask(c, "standby", "promote", "--force", "--even-if-alive")


@test(full=True)
def quick_switches_leave_every_time_restorable():
    """Breaks if a child timeline needs a base of its own."""
    with regions() as (east, west), standby_of(east) as north:
        path, moments = east.agent.path, []
        for turn in range(4):
            ask(east, "keyspace", "create", f"space{turn}")
            east.set("turn", b"%d" % turn)
            ask(west, "standby", "switch", "--from", east.endpoints)
            east, west = west, east
        expect_equal(east, north)
        east.agent.stop()
        for timeline in json.loads(ask(east, "-o", "json", "archive", "list",
                                       path))[1:]:
            moments.append(int(timeline["promoted_ms"]) - 1)
            for record in east.agent.files(timeline["timeline"] + "/*.ok"):
                os.remove(record)
        expect(len(moments) == 4, moments)
        expect("intact" in ask(east, "archive", "verify", path), "verify")
        with standby_of(east) as late:
            late.agent.wait(lambda: late.cli("get", "turn").text.strip() == "3",
                            "a new standby loads an ancestor's base")
        for turn, moment in [*enumerate(moments), (3, "latest")]:
            with Cluster(1, 1, init=["--for-restore"]) as target:
                ask(target, "restore", path, "--at", str(moment))
                expect(target.get("turn") == b"%d" % turn, moment)
                ask(target, "-k", f"space{turn}", "set", "key", "value")


@test(ci=True)
def an_old_primary_is_deposed_and_salvaged():
    """Breaks if it keeps taking writes, or its last ones are lost."""
    with regions() as (east, west):
        path = east.agent.path
        east.agent.stop()
        ask(east, "keyspace", "create", "late")
        ask(east, "-k", "late", "set", "order", "17")
        east.set("both", b"east")
        ask(east, "del", "caught-up")
        promote(west)
        west.set("both", b"west")
        west.agent.wait_shipped()
        east.agent.start()
        east.agent.wait_said("salvage_ready")
        expect_read_only(east)
        listed = ask(west, "archive", "salvage", path).splitlines()
        expect(listed == ["put\tconflict\tdefault\tboth",
                          "delete\t-\tdefault\tcaught-up",
                          "put\t-\tlate\torder"], listed)
        ask(west, "restore", path, "--timeline", "1", "--at", "latest",
            "--only", "late", "--into", "salvaged")
        expect("17" in ask(west, "-k", "salvaged", "get", "order"), "value")
        west.agent.check_restore()


@test(full=True)
def an_old_primary_with_a_gap_leaves_the_archive_alone():
    """Breaks if it starts a timeline, prunes or changes the retention."""
    with regions() as (east, west):
        east.agent.stop()
        ask(east, "archive", "stop", "--force")
        ask(east, "archive", "start")
        promote(west)
        west.agent.wait_said("base_finished")
        west.agent.stop()
        before = west.agent.files("*/*")
        with start_agent(east, "--keep", "1s", name="back") as agent:
            agent.wait_said("salvage_incomplete")
            agent.wait(lambda: refuses_writes(east), "it is deposed")
            expect(agent.files("*/*") == before, agent.said())
        with Cluster(1, 1) as other:
            ask(other, "archive", "start")
            done = other.cli("archive", "run", west.agent.path)
            expect("another cluster" in done.err, done.err)
            other.set("still", b"a primary")


@test(full=True)
def a_fenced_primary_stops_before_its_successor_starts():
    """Breaks if both take writes, or the successor's fence is not renewed."""
    with regions() as (east, west):
        ask(east, "archive", "start", "--fence", f"{FENCE}s")
        wait_caught_up(east, west)
        east.agent.process.send_signal(signal.SIGSTOP)
        promote(west)
        with contextlib.closing(Resp(east.nodes[1].redis_port)) as r:
            reply = r.pipeline([("SET", "late", "1")])
            expect("READONLY" in str(reply), reply)
        west.set("promoted", b"yes")
        expect("writes_fenced" in json.dumps(east.status()), "no alarm")
        east.agent.process.send_signal(signal.SIGCONT)
        east.agent.wait_said("salvage_ready")
        with standby_of(west) as north:
            wait_caught_up(west, north)
            ask(north, "standby", "switch", "--from", west.endpoints)
            time.sleep(FENCE + 1)
            north.set("renewed", b"yes")


@test(full=True)
def an_empty_location_renews_no_fence():
    """Breaks if an unmounted directory passes for one without markers."""
    with primary() as c:
        ask(c, "archive", "start", "--fence", f"{FENCE}s")
        c.agent.wait_restorable()
        c.agent.wait_shipped()
        os.rename(c.agent.path, c.agent.path + ".away")
        c.agent.wait(lambda: refuses_writes(c), "the fence closes")
        c.agent.stop()
        c.agent.start()
        c.agent.wait_said("archive_missing")
        expect_read_only(c)
        c.agent.stop()
        shutil.rmtree(c.agent.path)
        os.rename(c.agent.path + ".away", c.agent.path)
        c.agent.start()
        c.agent.wait(lambda: c.cli("set", "k", "v").code == 0, "it opens")


@test(full=True)
def a_fenced_primary_fails_its_probe_on_every_node():
    """Breaks if a proxy would keep clients on a node that leads no group, or
    that holds none."""
    def wait_probes(*codes):
        wait_until(lambda: codes == tuple(sorted(
            fetch(n, "/primaryz")[0] for n in c.nodes.values())), 30,
            f"{codes}")

    with primary((4, 1)) as c:
        wait_probes(200, 200, 200, 200)
        ask(c, "archive", "start", "--fence", f"{FENCE}s")
        c.agent.wait_restorable()
        c.agent.kill()
        wait_probes(503, 503, 503, 503)
        c.agent.start()
        wait_probes(200, 200, 200, 503)


@test(full=True)
def groups_without_a_leader_do_not_fence_the_others():
    """Breaks if renewals need a cut, the lease or the meta group."""
    def write(key):
        return c.cli("--timeout", "1500", "set", key, "1").code == 0

    with Cluster(3, 3, replicas=1) as c:
        ask(c, "archive", "start", "--fence", f"{FENCE}s")
        with start_agent(c) as agent:
            agent.wait_restorable()
            c.nodes[2].kill()
            c.nodes[3].kill()
            key = next(filter(write, map(str, range(30))))
            agent.wait_said("lease_lost")
            time.sleep(FENCE)
            wait_until(lambda: write(key), 30, "the group takes writes")
