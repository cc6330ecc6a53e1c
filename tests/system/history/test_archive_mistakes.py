"""test_archive_mistakes.py - a clone, a wrong location or a wrong retention
destroys no history, and the agent's troubles raise alarms."""
import contextlib
import os
import random
import shutil
import subprocess
import time

from cluster import Cluster, Skipped, expect, wait_until
from harness import test
from history.agents import Agent, ask, fields
from history.test_archive_agent import archiving, has_timelines
from monitoring.test_alarms import wait_off, wait_on
from scrape import fetch, metric


def wait_alarm(c, name):
    wait_on(c, c.nodes[1], name, "the agent on ")


def wait_reported(agent):
    """Waits until the cluster knows that the present is restorable."""
    now = time.time() * 1000
    agent.wait(lambda: int(agent.c.status()["archive"].get("newest_ms", 0))
               > now, "the report")


def log_files(agent):
    return {f: fields(f) for f in agent.files("000001-*/log/*/*")}


@contextlib.contextmanager
def snapshot_of(c):
    """Yields a stopped cluster with a copy of the disk, on other ports."""
    with Cluster(1, 2, start=False) as clone:
        c.nodes[1].pause()
        subprocess.run(["cp", "-aT", c.nodes[1].data, clone.nodes[1].data],
                       check=True)
        c.nodes[1].resume()
        yield clone


def boot(clone):
    """Until the map has the new address, clients would go to the original."""
    node = clone.nodes[1]
    node.start().wait_ready()
    wait_until(lambda: clone.endpoints in clone.cli("-o", "json", "map").text,
               60, "the clone has its own address")
    clone.set("written-by", b"the clone")


# ---- clones ----

@test(ci=True)
def a_clone_stays_out_of_a_growing_archive():
    """Breaks if a drill becomes `latest`, or changes the retention."""
    with archiving() as c, Agent(c) as agent:
        wait_reported(agent)
        label = fields(agent.path + "/archive")
        agent.stop()  # or the clone's agent would wait for the lease
        with snapshot_of(c) as clone:
            agent.start()
            agent.wait_shipped()
            boot(clone)
            with Agent(clone, "--keep=1s", "--keep-now", path=agent.path):
                wait_alarm(clone, "archive_contested")
        expect(fields(agent.path + "/archive") == label, "the label changed")
        has_timelines(agent, 1)
        agent.check_restore()


@test(full=True)
def a_forgotten_clone_does_not_outlive_its_original():
    """Breaks if it becomes `latest` after a disaster, or if its heartbeats hold
    up a promotion."""
    with archiving() as c, Agent(c) as agent:
        wait_reported(agent)
        agent.stop()
        with snapshot_of(c) as clone:
            agent.start()
            agent.wait_shipped()
            boot(clone)
            time.sleep(10)  # both take cuts
            agent.wait_shipped()
            agent.stop()
            with Agent(clone, path=agent.path) as other:
                wait_alarm(clone, "archive_contested")
                time.sleep(2)  # for a heartbeat that is under way
                beats = [fields(f) for f in other.files(".alive-*")]
                time.sleep(3)
                expect([fields(f) for f in other.files(".alive-*")] == beats,
                       "it writes heartbeats")
                has_timelines(other, 1)


@test(full=True)
def a_clone_that_has_forked_neither_prunes_nor_locks_out_the_original():
    """Breaks if a short stop of the agent hands the archive to a clone."""
    with archiving() as c, Agent(c, "--keep=1s") as agent:
        wait_reported(agent)
        with snapshot_of(c) as clone:
            agent.wait_shipped()
            agent.stop()
            files = agent.files("000001-*/*")
            boot(clone)
            with Agent(clone, "--even-if-alive", path=agent.path) as other:
                other.wait_said("pruned", 2)
                expect(agent.files("000001-*/*") == files, other.said())
                agent.start()
                wait_reported(agent)
                wait_alarm(c, "archive_contested")
                wait_alarm(clone, "archive_contested")
                other.stop()
        has_timelines(agent, 2)
        shutil.rmtree(agent.timelines()[1])
        wait_off(c.nodes[1], "archive_contested")
        agent.check_restore()


@test(full=True)
def a_timeline_that_a_clone_has_continued_is_not_overwritten():
    """Breaks if two running agents mix their histories in one log."""
    with archiving() as c, Agent(c) as agent:
        wait_reported(agent)
        ask(c, "archive", "start", "--every", "1h")
        time.sleep(2)  # for a cut that is under way
        with snapshot_of(c) as clone:
            boot(clone)
            ask(clone, "archive", "start", "--every", "100ms")
            with Agent(clone, path=agent.path) as other:
                other.wait_shipped()
                files = log_files(other)
                ask(c, "archive", "start", "--every", "100ms")
                wait_alarm(c, "archive_contested")
                expect(files.items() <= log_files(other).items(), "overwritten")
                agent.stop()
                other.check_restore()


@test(full=True)
def the_original_goes_on_after_a_clone_has_taken_its_timeline():
    """Breaks if the cluster that never paused has to wait for the clone."""
    with archiving() as c, Agent(c) as agent:
        wait_reported(agent)
        agent.stop()
        with snapshot_of(c) as clone:
            time.sleep(15)  # the clone's pause tells the two apart
            boot(clone)
            with Agent(clone, path=agent.path) as other:
                other.wait_shipped()
                agent.start()
                agent.wait_said("a copy of this cluster has continued")
                agent.check_restore()


@test(full=True)
def a_new_agent_follows_a_rollback_after_a_delay():
    """Breaks if a cluster whose disks were restored needs an operator."""
    with archiving() as c, Agent(c) as agent:
        wait_reported(agent)
        with snapshot_of(c) as restored:
            agent.wait_shipped()
            agent.stop()
            boot(restored)
            with Agent(restored, path=agent.path) as other:
                other.wait_said("fork_delayed")
                wait_until(lambda: len(other.timelines()) == 2, 90, "the fork")
                other.check_restore()


# ---- locations ----

@test(ci=True)
def a_spare_with_a_wrong_location_does_not_take_over():
    """Breaks if a restart of the agent leaves a gap in the real archive."""
    with archiving() as c, Agent(c) as agent:
        wait_reported(agent)
        with Agent(c, name="spare", path=c.folder + "/other") as spare:
            spare.wait_said("other_location")
            agent.stop()
            spare.wait_said("archive_missing")
            wait_alarm(c, "archive_misplaced")
            agent.start()
            agent.wait_shipped()
            spare.stop()
            expect(not spare.files("*"), spare.files("*"))
        wait_off(c.nodes[1], "archive_misplaced")
        has_timelines(agent, 1)


@test(full=True)
def the_agent_waits_for_its_disk():
    """Breaks if it exits, or accepts an empty directory or an old copy."""
    def mount(name):
        os.symlink(name, c.folder + "/link")
        os.rename(c.folder + "/link", c.folder + "/disk")

    with archiving() as c:
        for name in "real", "empty":
            os.mkdir(f"{c.folder}/{name}")
        mount("real")
        with Agent(c, path=c.folder + "/disk/archive") as agent:
            for copy in "old", "moved":
                wait_reported(agent)
                agent.stop()
                shutil.copytree(c.folder + "/real", f"{c.folder}/{copy}")
                mount("real" if copy == "old" else "nothing")
                agent.start()
            wait_alarm(c, "archive_misplaced")
            mount("empty")
            agent.wait_said("archive_missing")
            mount("old")
            agent.wait_said("archive_stale")
            c.set("meanwhile", b"1")
            mount("moved")
            wait_off(c.nodes[1], "archive_misplaced")
            agent.check_restore()
            has_timelines(agent, 1)


# ---- retention ----

@test(ci=True)
def a_shorter_retention_waits_and_can_be_canceled():
    """Breaks if one wrong unit deletes history, or a restart resets the day."""
    with archiving() as c:
        with Agent(c, "--base-every=1s") as agent:
            agent.wait_said("base_finished", 3)
            agent.stop()
        bases, label = agent.files("*/*.ok"), agent.path + "/archive"
        with Agent(c, "--keep=1s", name="short") as agent:
            wait_alarm(c, "archive_keep_pending")
            pending = fields(label)
            agent.stop()
            agent.start()
            agent.wait_said("keep_pending why", 2)
            agent.wait_shipped()
            expect(fields(label) == pending, "the day began again")
        listed = c.cli("archive", "list", agent.path).err
        expect("from 14d to 1s" in listed, listed)
        with Agent(c, "--keep=14d") as agent:
            agent.wait(lambda: not fields(label)[3], "it is canceled")
            wait_off(c.nodes[1], "archive_keep_pending")
        expect(agent.files("*/*.ok") == bases, agent.files("*/*.ok"))


@test(full=True)
def a_full_disk_is_pruned_only_as_far_as_needed():
    """Breaks if the log or a base waits for a day, or all old bases go."""
    def fill():
        with contextlib.suppress(OSError), open(disk + "/filler", "ab") as file:
            file.write(bytes(64 << 20))

    with archiving(every="500ms") as c:
        disk = os.path.join(c.folder, "disk")
        os.mkdir(disk)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "none",
                           disk], capture_output=True).returncode:
            raise Skipped("cannot mount a file system")
        try:
            c.set("large", random.randbytes(2 << 20))
            with Agent(c, "--base-every=1s", path=disk + "/a") as agent:
                for count in range(6):
                    agent.wait_said("base_finished", count)
                agent.stop()
            with Agent(c, "--keep=1s", path=agent.path) as agent:
                bases = agent.files("*/*.ok")
                agent.wait(lambda: len(agent.files("*/base-*/")) == len(bases),
                           "no unfinished base is left")
                fill()
                agent.wait_said("pruned_early")
                agent.wait_shipped()
                expect(agent.files("*/*.ok") == bases[1:], agent.said())
                agent.stop()
            fill()
            os.truncate(disk + "/filler",  # leaves room for the log only
                        os.path.getsize(disk + "/filler") - (1 << 20))
            with Agent(c, "--base-every=1s", path=agent.path,
                       name="bases") as agent:
                agent.wait_said("pruned_early")
                agent.wait_said("base_finished")
                agent.check_restore()
        finally:
            subprocess.run(["umount", "-l", disk], check=True)


# ---- bases and pruning ----

@test(full=True)
def failing_bases_and_failing_pruning_raise_alarms():
    """Breaks if only the agent's log tells, while the log files arrive."""
    with archiving() as c:
        node = c.nodes[1]
        c.set("large", bytes(1 << 20))  # only a log file compresses it
        c.prefix, plain = [*c.prefix, "env", "--ignore-signal=XFSZ", "prlimit",
                           "--fsize=500000"], c.prefix
        with Agent(c) as agent:
            c.prefix = plain
            wait_alarm(c, "archive_base_failing")
        began = time.time()
        with Agent(c) as agent:
            name = "coatcheck_archive_base_timestamp_seconds"
            agent.wait(lambda: f"\n{name} " in fetch(node, "/metrics")[1], name)
            expect(metric(node, name) > began, "the time of the base")
            wait_off(node, "archive_base_failing")
            record = f"{agent.timelines()[0]}/base-{0:012}-00000000.ok"
            os.symlink(record, record)  # cannot be read
            wait_alarm(c, "archive_prune_failing")
            os.remove(record)
            wait_off(node, "archive_prune_failing")
