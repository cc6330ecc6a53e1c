"""test_following.py - a standby's agent loads a base and applies the log,
whatever happens to the agent or the archive."""
import glob
import json
import os
import random
import signal
import time

from backups.test_backup import WAITING
from cluster import Cluster, expect
from harness import test
from history.agents import ask
from history.test_replay import run_all
from history.writers import writing
from resp import Resp
from standby.regions import (expect_equal, primary, regions, role_of,
                             standby_of, start_agent, wait_caught_up)


def position(c):
    return int(role_of(c)["position"]["sequence"])


def wait_state(c, text):
    c.agent.wait(lambda: text in role_of(c)["state"], f"the state has {text}")


def node_with_only_data(c):
    """With one replica per group, its loss stops just one data group."""
    return c.nodes[c.leader_of(0) % 3 + 1]


def fill(c, count):
    for i in range(count):
        c.set(f"large{i}", os.urandom(1000000))


@test(full=True)
def a_standby_equals_its_primary_despite_its_agents():
    """Breaks if a killed or paused agent leaves anything out or does it twice,
    during the load or afterwards."""
    with primary() as east, standby_of(east, (3, 5)) as west:
        with writing(east, 1):
            for _ in range(20):
                time.sleep(random.random() / 2)
                west.agent.kill()
                west.agent.start()
            wait_caught_up(east, west)
        with start_agent(west, path=east.agent.path, name="spare") as spare:
            spare.wait_said("standing_by")
            west.agent.process.send_signal(signal.SIGSTOP)
            fill(east, 3)
            spare.wait_said("following")
            west.agent.process.send_signal(signal.SIGCONT)
            west.agent.wait_said("standing_by")
            spare.stop()
        west.nodes[2].kill()
        expect_equal(east, west)
        west.agent.stop()
        expect(not role_of(west)["agent"], "a stop frees the lease")


@test(ci=True)
def a_flush_is_one_item_for_standbys_and_restores():
    """Breaks if a FLUSHDB is archived key by key, or if a standby or a restore
    keeps an earlier key or loses a later one."""
    with regions() as (east, west):
        r, path = Resp(east.nodes[1].redis_port), east.agent.path
        run_all(r, *[("SET", f"k{i}", "old", "EX", "900") for i in range(2000)],
                ("RPUSH", "list", *["x" * 100] * 500))
        wait_caught_up(east, west)
        before = ask(east, "dump", "-")
        run_all(r, ("MULTI",), ("FLUSHDB",), ("SET", "k1", "new"),
                ("RPUSH", "list", *["y" * 100] * 300), ("EXEC",))
        expect_equal(east, west)
        expect(Resp(west.nodes[1].redis_port).ask("DBSIZE") == 3, "three keys")
        listed, = json.loads(ask(east, "-o", "json", "archive", "list", path,
                                 "--around", "latest"))
        expect([sum(int(p[what]) for p in listed["points"])
                for what in ("flushes", "deletes")] == [1, 0], listed)
        ask(east, "archive", "verify", path)
        for at, want in ((listed["before_deletes"], before),
                         ("latest", ask(east, "dump", "-"))):
            with Cluster(1, 5, init=WAITING) as c:
                ask(c, "restore", path, "--at", at)
                expect(sorted(ask(c, "dump", "-").splitlines()[1:]) ==
                       sorted(want.splitlines()[1:]), f"the keys at {at}")


@test(full=True)
def a_load_waits_for_an_intact_base_and_resumes():
    """Breaks if the order of the setup matters, or if a resumed load changes
    to a newer base."""
    with Cluster(1, 2) as east, \
            Cluster(3, 3, replicas=1, init=["--standby"]) as west, \
            start_agent(west) as west.agent:
        wait_state(west, "no archive yet")
        west.agent.stop()
        fill(east, 3)
        ask(east, "archive", "start", "--every", "100ms")
        with start_agent(east, path=west.agent.path) as agent:
            agent.wait_restorable()
        done = west.cli("restore", agent.path)
        expect(done.code == 4 and "is a standby" in done.err, done.err)
        chunk = agent.files("*/base-*/group-1")[0]
        os.rename(chunk, chunk + "~")
        west.agent.start()
        wait_state(west, "group-1")
        stuck = node_with_only_data(west)
        stuck.kill()
        os.rename(chunk + "~", chunk)
        west.agent.wait(lambda: any("op=MAP status=OK" in node.said()
                                    for node in west.nodes.values()),
                        "the load begins")
        west.agent.kill()
        stuck.start()
        with start_agent(east, "--base-every=1s", path=agent.path) as agent:
            agent.wait(lambda: len(agent.files("*/*.ok")) > 1, "a newer base")
            west.agent.start()
            west.agent.wait_said("resumed=yes")
            expect_equal(east, west)


@test(full=True)
def a_new_standby_serves_no_reads_until_it_has_caught_up():
    """Breaks if it shows the data of its base, or if it stays closed when the
    primary is lost or it is promoted."""
    with primary() as east:
        east.set("k", b"old")
        east.agent.wait_restorable()

        def archive_more():
            count = len(east.agent.files("*/log/*/*")) + 20
            east.agent.wait(lambda: len(east.agent.files("*/log/*/*")) > count,
                            "more files")
            return sorted(east.agent.files("*/log/*/*"))[-10]
        path = archive_more()
        east.set("k", b"new")
        archive_more()
        east.agent.stop()
        os.rename(path, east.folder + "/intact")
        with open(path, "w") as file:
            file.write("junk")
        with standby_of(east) as west, standby_of(east) as north:
            for c in west, north:
                wait_state(c, "is damaged")
                done = c.cli("--timeout", "500", "get", "k")
                expect(done.code == 3 and role_of(c)["loading"], done.text)
            north.agent.stop()
            ask(north, "standby", "promote", "--force", "--without-archive")
            expect(north.get("k") == b"old", "the promoted cluster")
            os.rename(east.folder + "/intact", path)
            west.agent.wait(lambda: not role_of(west)["loading"], "it opens")
            expect(west.get("k") == b"new", "it opened early")


@test(full=True)
def a_standby_catches_up_over_many_dropped_keyspaces():
    with regions() as (east, west):
        names = [f"k{i}" for i in range(70)]
        for name in names:
            ask(east, "keyspace", "create", name)
        wait_caught_up(east, west)
        west.agent.stop()
        for name in names:
            ask(east, "keyspace", "drop", name)
        ask(east, "keyspace", "create", "k69")
        ask(east, "-k", "k69", "set", "k", "v")
        west.agent.start()
        expect_equal(east, west)


@test(full=True)
def a_standby_names_what_stops_it_and_continues_after_a_repair():
    with regions() as (east, west):
        west.agent.stop()
        last = position(west)
        east.set("later", b"1")
        pattern = f"*/log/*/{last + 3:012}"
        east.agent.wait(lambda: east.agent.files(pattern), "a later file")
        path, = east.agent.files(pattern)
        os.rename(path, path + "~")
        west.agent.start()
        wait_state(west, f"{last + 3:012} was lost")
        with open(path, "w") as file:
            file.write("junk")
        wait_state(west, f"{last + 3:012} is damaged")
        expect(position(west) == last + 2, role_of(west))
        os.rename(path + "~", path)
        expect_equal(east, west)

        west.agent.stop()
        with start_agent(west, name="astray") as astray:
            astray.wait_said("other_location")
            west.agent.start()
            wait_caught_up(east, west)
        ask(east, "archive", "stop", "--force")
        ask(east, "archive", "start", "--every", "100ms")
        wait_state(west, "does not continue from cut")
        expect(west.get("later") == b"1", "it still serves reads")


@test(full=True)
def a_restarted_agent_finishes_a_file_without_the_archive():
    """Breaks if the loss of the archive can leave a standby torn."""
    with primary() as east, \
            Cluster(3, 3, replicas=1, init=["--standby"]) as west, \
            start_agent(west, path=east.agent.path) as west.agent:
        wait_caught_up(east, west)
        west.agent.stop()
        stuck = node_with_only_data(west)
        last = position(west)
        stuck.kill()
        west.agent.start()
        west.agent.wait_said("changes_refused")
        west.agent.kill()
        east.agent.kill()
        os.rename(east.agent.path, east.agent.path + "~")
        stuck.start()
        west.agent.start()
        wait_state(west, "no archive")
        expect(position(west) > last, role_of(west))
        expect(not glob.glob(west.folder + "/*spool*"), "the spool is empty")


@test(full=True)
def the_agent_spools_only_in_a_private_folder():
    with regions() as (east, west):
        west.agent.stop()
        folder = f"{west.folder}/shared"
        spool = (f"{folder}/coatcheck-spool-{os.geteuid()}-"
                 + role_of(west)["cluster"])
        os.makedirs(spool)
        os.chmod(spool, 0o777)
        with start_agent(west, path=east.agent.path,
                         environment={"TMPDIR": folder}) as west.agent:
            wait_state(west, "the agent cannot write to")
            os.rmdir(spool)
            wait_caught_up(east, west)


@test(full=True)
def the_agent_outlasts_the_arrival_of_users():
    """Breaks if a file that locks its agent out goes unexplained, or if the
    admin socket or the primary's login is not enough."""
    with primary() as east, \
            Cluster(3, 3, start=False, init=["--standby"]) as west:
        path, socket = east.agent.path, west.nodes[1].folder + "/admin"
        west.nodes[1].extra += ["--admin-socket", socket]
        west.start()
        login = {"COATCHECK_USER": "ops", "COATCHECK_PASSWORD": "password1234"}
        prefix = ["env", *map("=".join, login.items())]
        with start_agent(west, path=path) as west.agent, \
                start_agent(east, name="ops", environment=login):
            wait_caught_up(east, west)
            east.agent.stop()
            ask(east, "user", "add", "ops", "--role", "admin",
                "--new-password-file", "-", stdin=b"password1234")
            west.agent.wait_said("a standby has the primary's users")
            anonymous, west.prefix = west.prefix, prefix
            wait_state(west, "its login was probably rejected")
            west.prefix = anonymous
            west.agent.kill()
            with start_agent(west, path=path,
                             endpoint="unix:" + socket) as west.agent:
                east.prefix = west.prefix = prefix
                expect_equal(east, west)
            with standby_of(east, environment=login) as north:
                north.prefix = prefix
                expect_equal(east, north)


@test(full=True)
def other_standbys_follow_switches_and_promotions():
    with regions() as (east, west), standby_of(east) as north:
        ask(west, "standby", "switch", "--from", east.endpoints)
        west.set("in the west", b"1")
        expect_equal(west, east)
        west.agent.kill()
        ask(east, "standby", "promote", "--force", "--even-if-alive")
        with standby_of(east) as south:
            expect_equal(east, north)
            expect_equal(east, south)
