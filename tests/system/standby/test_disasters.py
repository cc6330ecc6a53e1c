"""test_disasters.py - partial losses, clusters that return, and promotions that
fail or were a mistake."""
import concurrent.futures
import contextlib
import glob
import os
import shutil
import signal
import time

from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from resp import Resp
from scrape import fetch
from standby.regions import (expect_equal, primary, regions, role_of,
                             standby_of, start_agent, wait_caught_up)
from standby.test_old_primary import FENCE, expect_read_only, promote
from standby.test_role_commands import says, spawn, switch

WITHOUT_ARCHIVE = "promote", "--force", "--even-if-alive", "--without-archive"


def write(c, key):
    return c.cli("--timeout", "1500", "set", key, "1")


def wait_role(c, role):
    c.agent.wait(lambda: role_of(c)["role"] == role, f"it is {role}")


@test(ci=True)
def a_deposed_primary_returns_by_a_forced_promotion():
    """Breaks if it stays read-only, overlooks a live rival, or leaves an
    archive from which the rival's writes cannot be salvaged."""
    with regions() as (east, west):
        east.set("mistake", b"before the fork")
        wait_caught_up(east, west)
        east.agent.stop()
        east.set("order", b"paid")
        promote(west)
        west.set("order", b"canceled")
        west.set("mistake", b"west")
        west.agent.wait_restorable()
        east.agent.start()
        east.agent.wait_said("salvage_ready")
        says(east, ["promote", "--force"], 4, "alive")
        promote(east)
        east.set("back", b"yes")
        expect(east.get("order") == b"paid", "it has kept its data")
        west.agent.wait_said("salvage_ready")
        expect_read_only(west)
        east.agent.wait_restorable()
        listed = ask(east, "archive", "salvage", east.agent.path)
        expect(listed.splitlines() == ["put\t-\tdefault\tmistake",
                                       "put\tconflict\tdefault\torder"], listed)
        east.agent.check_restore()


@test(full=True)
def a_deposed_primary_returns_without_its_agent():
    with regions() as (east, west):
        promote(west)
        west.set("mistake", b"west")
        west.agent.wait_restorable()
        wait_role(east, "deposed")
        east.agent.stop()
        says(east, WITHOUT_ARCHIVE, 0, "promoted")
        east.set("back", b"yes")
        east.agent.start()
        wait_role(west, "deposed")
        with standby_of(east) as north:
            expect_equal(east, north)
        done = east.cli("archive", "salvage", east.agent.path)
        expect("mistake" in done.text and "not marked" in done.err, done.err)


@test(full=True)
def a_primary_without_its_meta_group_is_alive_and_can_be_stopped():
    """Breaks if a promotion takes it for dead, if it goes on after one, or if
    salvage hides its writes."""
    with Cluster(3, 3, replicas=1) as east:
        ask(east, "archive", "start", "--every", "100ms")
        with start_agent(east) as east.agent, standby_of(east) as west:
            path, lost = east.agent.path, (east.nodes[2], east.nodes[3])
            wait_caught_up(east, west)
            for node in lost:
                node.kill()
            east.agent.kill()
            east.agent.start()
            key = next(k for k in map(str, range(30))
                       if not write(east, k).code)
            west.agent.wait(lambda: "cannot archive" in role_of(west)["state"],
                            "a heartbeat arrives")
            says(west, ["promote", "--force"], 4, "alive")
            promote(west)
            wait_until(lambda: "read-only" in write(east, key).err, 30,
                       "the group is closed")
            expect(fetch(east.nodes[1], "/primaryz")[0] == 503, "/primaryz")
            west.agent.wait_said("base_finished")
            done = west.cli("archive", "salvage", path)
            expect(done.code == 4 and "could take writes" in done.err, done.err)
            for node in lost:
                node.start()
            east.agent.wait_said("salvage_ready")
            expect(key in ask(west, "archive", "salvage", path).split(), key)


@test(full=True)
def a_heartbeat_after_a_switch_is_no_lost_write():
    """The old primary's agent can write one before it hears of the final cut.
    Breaks if salvage then calls its list incomplete."""
    with regions() as (east, west):
        path = east.agent.path
        says(west, switch(east), 0)
        wait_caught_up(west, east)
        # Both files have the same format, and the child starts after that cut.
        child, = glob.glob(f"{path}/000002-*/timeline")
        shutil.copy(child, f"{path}/.alive-000000")
        done = west.cli("archive", "salvage", path)
        expect(done.code == 1 and "no changes" in done.err, done.err)


@test(ci=True)
def a_returning_primary_waits_for_its_agent():
    """Breaks if it takes writes after a promotion, or waits without one."""
    with regions() as (east, west):
        east.agent.wait_said("standby_announced")
        expect(role_of(east)["startup_wait_ms"], "the wait is on")
        east.kill_all_and_start()
        wait_until(lambda: "reason=agent" in east.nodes[1].said(), 30,
                   "the agent ends the wait")
        east.set("lock", b"east")
        east.agent.kill()
        promote(west)
        east.kill_all_and_start()
        east.wait_leader(1)
        expect(write(east, "lock").code, "it takes writes")
        said = Resp(east.nodes[1].redis_port).ask("SET", "lock", 1)
        expect(said.startswith("LOADING") and "agent" in said, said)
        expect(fetch(east.nodes[1], "/primaryz")[0] == 503, "/primaryz")
        east.agent.start()
        expect_read_only(east)


@test(full=True)
def a_suspended_primary_waits_for_its_agent():
    """Breaks if requests that were queued during the pause are served."""
    with regions(east=(3, 2)) as (east, west):
        east.agent.wait_said("standby_announced")
        wait_caught_up(east, west)
        east.agent.kill()
        nodes = east.nodes.values()
        for node in nodes:
            node.pause()
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            promote(west)
            time.sleep(4)  # the shortest outage that counts
            probes = pool.map(lambda n: fetch(n, "/primaryz")[0], nodes)
            writes = pool.map(lambda n: write(east, "lock").code, nodes)
            time.sleep(0.5)
            for node in nodes:
                node.process.send_signal(signal.SIGCONT)
            expect(set(probes) == {503}, "/primaryz")
            expect(all(writes), "it takes writes")
        east.agent.start()
        expect_read_only(east)


@test(full=True)
def a_silent_standby_is_forgotten():
    with regions() as (east, west):
        east.agent.wait_said("standby_announced")
        west.agent.stop()
        for path in east.agent.files("primary/standby-*"):
            head, day, cluster = path.rsplit("-", 2)
            os.rename(path, f"{head}-{int(day) - 5:06}-{cluster}")
        east.agent.wait_said("standby_forgotten")
        for setting, wait_ms in ("on", 60000), ("auto", 0), ("5m", 300000):
            ask(east, "archive", "start", "--startup-wait", setting)
            expect(int(role_of(east)["startup_wait_ms"]) == wait_ms, setting)
        west.agent.start()
        says(west, switch(east), 0)
        expect(int(role_of(west)["startup_wait_ms"]) == 300000, "inherited")


@test(full=True)
def a_promotion_that_fails_deposes_nobody_later():
    """The access is lost after the agent last tested it."""
    force = "promote", "--force", "--even-if-alive"
    with regions() as (east, west):
        probe = os.path.join(east.agent.path, ".probe")
        west.agent.process.send_signal(signal.SIGSTOP)
        with spawn(west, force) as command:
            wait_until(lambda: "confirmation" in role_of(west)["state"], 30,
                       "it is prepared")
            command.kill()
        says(west, ["promote", "--cancel"], 0, "is cancelled")
        west.agent.process.send_signal(signal.SIGCONT)
        wait_caught_up(east, west)
        os.remove(probe)
        os.makedirs(probe + "/in-the-way")  # permissions would not stop root
        says(west, [*force, "--wait", "5s"], 3, "cannot write")
        os.removedirs(probe + "/in-the-way")
        west.agent.wait(lambda: "cannot write" not in role_of(west)["state"],
                        "the access is back")
        expect_equal(east, west)
        expect(not east.agent.files("primary/0*"), "there is a marker")


@test(full=True)
def a_switch_deposes_a_primary_that_has_another_archive():
    with regions() as (east, west):
        east.agent.stop()
        west.agent.stop()
        east.set("late", b"1")
        says(west, WITHOUT_ARCHIVE, 0)
        east.agent.start()
        says(west, switch(east, "--dry-run"), 4, "both clusters take writes")
        says(west, switch(east), 4, "was deposed")
        expect_read_only(east)
        east.agent.wait_said("salvage_ready")
        east.agent.wait(lambda: east.agent.files("primary/0*"), "a marker")
        listed = ask(east, "archive", "salvage", east.agent.path)
        expect(listed.splitlines() == ["put\t-\tdefault\tlate"], listed)
        says(east, ["promote", "--force"], 4, "whether it is alive")


@test(full=True)
def the_promotion_that_has_the_archive_stays():
    """Breaks if the clusters' IDs decide between two without the archive."""
    with primary() as east, standby_of(east) as a, standby_of(east) as b:
        second, first = sorted((a, b), key=lambda c: role_of(c)["cluster"])
        for c in first, second:
            wait_caught_up(east, c)
            c.agent.stop()
            says(c, WITHOUT_ARCHIVE, 0)
        second.agent.start()
        second.agent.wait_said("shipping")
        first.agent.start()
        wait_role(first, "deposed")
        second.set("still", b"the primary")


@test(full=True, plain="its Sentinel client has no TLS")
def a_fenced_primary_names_no_master():
    def masters():
        named = []
        for node in c.nodes.values():
            named.append(None)
            with contextlib.suppress(ConnectionError), \
                    contextlib.closing(Resp(node.sentinel_port)) as r:
                named[-1] = r.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME",
                                  "mymaster")
        return [isinstance(reply, list) for reply in named]

    def is_replica(node):
        with contextlib.suppress(ConnectionError), \
                contextlib.closing(Resp(node.redis_port)) as r:
            return r.ask("ROLE")[0] == b"slave"
        return False

    def is_disconnected(r):
        try:
            return not r.pipeline([("PING",)])
        except (OSError, EOFError):
            return True

    with Cluster(4, 1, sentinel=True) as c:
        ask(c, "archive", "start", "--fence", f"{FENCE}s")
        with start_agent(c) as agent, \
                contextlib.closing(Resp(c.nodes[1].redis_port)) as reader:
            agent.wait_restorable()
            wait_until(lambda: all(masters()), 30, "all name a master")
            agent.kill()
            wait_until(lambda: not any(masters()), 30, "none names a master")
            wait_until(lambda: is_disconnected(reader), 30, "readers leave")
            for node in c.nodes.values():
                wait_until(lambda: is_replica(node), 30, "ROLE names no master")
            agent.start()
            wait_until(lambda: all(masters()), 30, "they name one again")
