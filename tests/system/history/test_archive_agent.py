"""test_archive_agent.py - the archive stays restorable when its agent, its
storage or its cluster fails."""
import contextlib
import itertools
import os
import random
import shutil
import signal
import subprocess
import threading
import time

from cluster import Cluster, Skipped, expect, wait_until
from harness import test
from history.agents import Agent, ask
from resp import Resp


@contextlib.contextmanager
def archiving(nodes=1, groups=2, every="100ms"):
    with Cluster(nodes, groups) as c:
        c.set("before", b"the archive")
        ask(c, "archive", "start", "--every", every)
        yield c


@contextlib.contextmanager
def writing(c):
    """Any lost interval leaves a key missing and another one undeleted."""
    stop = threading.Event()

    def write():
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            for i in itertools.count():
                r.pipeline([("SET", f"k{i}", i), ("SET", f"t{i}", i),
                            ("DEL", f"t{i - 20}"),
                            ("RPUSH", f"list{i % 3}", "x" * 200)])
                if stop.wait(0.02):
                    return
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def has_timelines(agent, count):
    expect(len(agent.timelines()) == count, agent.said())


@test
def a_killed_agent_continues_its_timeline():
    """Breaks if changes made without an agent are lost."""
    with archiving() as c, Agent(c) as agent:
        agent.wait_said("base_finished")
        agent.kill()
        ask(c, "keyspace", "create", "later")
        ask(c, "-k", "later", "set", "key", "value")
        ask(c, "del", "before")
        agent.start()
        agent.check_restore()
        has_timelines(agent, 1)


@test(full=True)
def the_agent_survives_kills_during_bases_and_pruning():
    """Breaks if a kill leaves a hole, or files that are never deleted."""
    rng = random.Random(1)
    with archiving(every="50ms") as c, Agent(c, "--keep", "1s") as agent:
        with writing(c):
            for _ in range(40):
                time.sleep(rng.random() ** 2)
                agent.kill()
                agent.start()
            agent.wait_said("base_finished",
                            agent.said().count("base_finished") + 2)
        agent.wait(lambda: len(agent.files("*/base-*/")) <= 3, "pruning")
        agent.check_restore()
        has_timelines(agent, 1)


@test(full=True)
def a_spare_takes_over_from_a_paused_agent():
    """Breaks if the woken agent forks the timeline or harms the archive."""
    with archiving() as c, Agent(c, "--keep", "2s") as first:
        first.wait_restorable()
        with writing(c), Agent(c, "--keep", "2s", name="spare") as spare:
            spare.wait_said("standing_by")
            first.process.send_signal(signal.SIGSTOP)
            spare.wait_said("base_finished")
            first.process.send_signal(signal.SIGCONT)
            first.wait_said("standing_by")
            spare.stop()
        first.check_restore()
        has_timelines(first, 1)


@test(full=True)
def a_base_survives_moves_and_drops_while_shipping_goes_on():
    """Breaks if a base stalls the log, or a change of groups ends it."""
    with archiving() as c:
        ask(c, "keyspace", "create", "doomed")
        words = [w for i in range(1500) for w in (f"old{i}", "v" * 100)]
        ask(c, "mset", *words)
        ask(c, "-k", "doomed", "mset", *words)
        with Agent(c, "--rate", "40K") as agent:
            with writing(c):
                agent.wait(lambda: agent.files("*/base-*/*"), "a base begins")
                ask(c, "keyspace", "drop", "doomed")
                agent.wait_shipped()
                expect(not agent.files("*/*.ok"), "the base is still running")
                ask(c, "group", "add", "--wait")
                ask(c, "group", "remove", "1", "--linger", "0", "--wait")
            agent.check_restore()
            has_timelines(agent, 1)


@test(full=True)
def the_agent_outlasts_its_cluster_on_the_admin_socket():
    """Breaks if the agent needs a login, or gives up during an outage."""
    with Cluster(3, 3, start=False) as c:
        socket = os.path.join(c.nodes[1].folder, "admin")
        c.nodes[1].extra += ["--admin-socket", socket]
        with Agent(c, endpoint="unix:" + socket) as agent:
            agent.wait_said("cluster_failed")
            c.start()
            agent.wait_said("archiving_off")
            ask(c, "archive", "start", "--every", "200ms")
            ask(c, "user", "add", "ops", "--role", "admin",
                "--new-password-file", "-",
                stdin=b"password1234", endpoint="unix:" + socket)
            agent.wait_restorable()
            for node in c.nodes.values():
                node.kill()
            agent.wait_said("lease_lost")
            for node in c.nodes.values():
                node.start()
            agent.wait_shipped()
            c.nodes[2].pause()
            agent.wait_shipped()
            c.nodes[2].resume()
            has_timelines(agent, 1)


@test(full=True)
def a_full_archive_disk_loses_nothing():
    """Breaks if progress is reported for a file that was not written."""
    with archiving() as c:
        disk = os.path.join(c.folder, "disk")
        os.mkdir(disk)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "none",
                           disk], capture_output=True).returncode:
            raise Skipped("cannot mount a file system")
        try:
            with Agent(c, path=disk + "/archive") as agent:
                agent.wait_restorable()
                with writing(c):
                    with contextlib.suppress(OSError), \
                            open(disk + "/filler", "wb") as filler:
                        filler.write(bytes(16 << 20))
                    agent.wait_said("No space left")
                    time.sleep(3)  # long enough to report and trim
                    agent.kill()
                    agent.start()
                    agent.wait_said("No space left", 2)
                agent.wait_said("lease_offered")  # and nobody takes it
                os.remove(disk + "/filler")
                agent.check_restore()
                has_timelines(agent, 1)
                expect("lease_lost" not in agent.said(), agent.said())
        finally:
            subprocess.run(["umount", "-l", disk], check=True)


@test(full=True)
def lost_files_are_followed_by_a_new_base():
    """Breaks if the agent keeps extending a log that cannot be restored."""
    with archiving() as c, Agent(c) as agent:
        with writing(c):
            agent.wait_said("base_finished")
            os.remove(agent.files("*/base-*/manifest")[0])
            agent.wait_said("base_finished", 2)
            agent.process.send_signal(signal.SIGSTOP)
            shutil.rmtree(agent.path, ignore_errors=True)
            agent.process.send_signal(signal.SIGCONT)
            agent.wait_said("archive_missing")
            agent.stop()
        shutil.rmtree(agent.path)
        with Agent(c, "--new-archive") as again:
            again.check_restore()


@test(full=True)
def a_missing_archive_and_a_lone_base_are_noticed():
    """Breaks if either passes for the real archive."""
    with archiving() as c, Agent(c) as agent, \
            Cluster(1, 1, init=["--for-restore"]) as target:
        agent.wait(lambda: "restorable from" in ask(c, "status"), "the report")
        agent.stop()
        expect("archive_replaced" not in agent.said(), agent.said())
        base = agent.files("*/base-*/")[0]
        for words, choice in ((("restore", base), "--no-consistent"),
                              (("dump", "--backup", base, "-"), "--stale")):
            done = target.cli(*words)
            expect(done.code == 4 and "half a transaction" in done.err and
                   choice in done.err, done.err)
            ask(target, *words, choice)
        os.rename(agent.path, agent.path + ".unmounted")
        agent.command.append("--new-archive")
        agent.start()
        agent.wait_said("warn archive_replaced")


@test(full=True)
def a_restart_of_archiving_or_a_rollback_starts_a_timeline():
    """Breaks if a gap is hidden, or the abandoned history is overwritten."""
    with archiving() as c, Agent(c) as agent:
        node = c.nodes[1]
        agent.wait_restorable()
        ask(c, "archive", "stop")
        c.set("unrecorded", b"1")
        ask(c, "archive", "start", "--every", "100ms")
        agent.wait_restorable()
        has_timelines(agent, 2)
        node.stop()
        subprocess.run(["cp", "-a", node.data, node.data + ".old"], check=True)
        node.start()
        node.wait_ready()
        c.set("abandoned", b"1")
        agent.wait_shipped()
        node.kill()
        files = {f: os.stat(f).st_ino for f in agent.files("*/log/*/*")[:-5]}
        shutil.rmtree(node.data)
        os.rename(node.data + ".old", node.data)
        node.start()
        agent.check_restore()
        has_timelines(agent, 3)
        expect(files == {f: os.stat(f).st_ino for f in files}, "overwritten")


@test(full=True)
def a_recovery_starts_a_timeline():
    """Breaks if the archive keeps writes that the survivor never had."""
    with archiving(nodes=3) as c, Agent(c) as agent:
        agent.wait_restorable()
        c.nodes[1].stop()
        c.set("lost", b"1")
        agent.wait_shipped()
        for number in 2, 3:
            c.nodes[number].kill()
        c.nodes[1].start().wait_ready()
        wait_until(lambda: not c.cli("recover", "--lost", "2,3", "--force",
                                     endpoint=1).code, 60, "the recovery")
        c.set("new", b"1")
        agent.check_restore()
        expect(len(agent.timelines()) > 1, agent.said())


@test(full=True)
def a_pruned_log_still_continues_and_restores():
    """Breaks if the catalog or the agent's position goes with old files."""
    with archiving(every="50ms") as c, Agent(c, "--keep", "3s") as agent:
        agent.wait_restorable()
        ask(c, "keyspace", "create", "early")
        ask(c, "-k", "early", "set", "key", "value")
        wait_until(lambda: not agent.files("*/log/000000000"), 120, "pruning")
        agent.kill()
        agent.start()
        agent.check_restore()
        has_timelines(agent, 1)


@test(full=True)
def foreign_locations_and_bad_options_are_refused():
    """Breaks if an agent could prune what is not its own."""
    def refuses(c, code, text, *words):
        done = c.cli("archive", *words)
        expect(done.code == code and text in done.err, (done.code, done.err))

    with archiving() as c, Agent(c) as agent, Cluster(1, 1) as other:
        agent.wait_restorable()
        agent.stop()
        refuses(other, 4, "another cluster", "run", agent.path)
        os.remove(agent.path + "/archive")
        refuses(other, 4, "another cluster", "run", agent.path)
        refuses(c, 4, "not an archive", "run", c.folder)
        refuses(c, 2, "such as 12h", "run", agent.path, "--keep", "86400")
        refuses(c, 2, "requires --keep", "run", agent.path, "--keep-now")
        refuses(c, 2, "does not apply", "start", "--keep", "1d")
        agent.start()
        agent.wait_shipped()
        has_timelines(agent, 1)


@test(full=True)
def a_huge_interval_is_shipped_in_bounded_memory():
    """Breaks if the agent holds a whole cut."""
    with archiving() as c, Agent(c) as agent:
        agent.wait_restorable()
        ask(c, "archive", "start", "--every", "1h")
        value = random.Random(1).randbytes(1 << 19)
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            for i in range(400):
                expect(r.ask("SET", f"k{i}", value) == "OK", "SET")
            ask(c, "archive", "start", "--every", "100ms")
            agent.wait_shipped()
            expect(agent.files("*/log/*/*.40"), "one cut has many parts")
            expect(agent.peak_mib() < 150, f"{agent.peak_mib()} MiB")
            r.ask("DEL", *[f"k{i}" for i in range(20, 400)])
        agent.check_restore()


@test(full=True)
def the_archive_remembers_its_retention():
    """Breaks if a run without --keep falls back to the default."""
    with archiving() as c:
        with Agent(c, "--keep", "90d") as agent:
            agent.wait_restorable()
        with Agent(c) as agent:
            agent.wait_shipped()
        with Agent(c, "--keep", "1s", "--keep-now") as agent:
            agent.wait_said("keep_changed from=90d to=1s")
        with Agent(c, name="last") as agent:
            agent.wait_said("pruned", 3)
            os.remove(agent.path + "/archive")
            agent.wait_said("keep_unknown")


@test(full=True)
def a_spare_takes_over_from_an_agent_that_cannot_upload():
    """Breaks if the lease stays."""
    with archiving() as c, Agent(c) as first:
        first.wait_restorable()
        with Agent(c, "--new-archive", name="spare",
                   path=c.folder + "/other") as spare:
            spare.wait_said("standing_by")
            folder = first.files("*/log/*")[0]
            for cut in range(1000):  # a file cannot replace a folder
                with contextlib.suppress(FileExistsError):
                    os.mkdir(f"{folder}/{cut:012}")
            first.wait_said("lease_offered")
            spare.wait_restorable()
            first.wait_said("lease_lost")
            first.stop()
            spare.check_restore()


@test(full=True)
def a_base_with_writes_that_were_rolled_back_is_discarded():
    """Breaks if a rollback between two cuts leaves lost writes in a base."""
    with archiving() as c, Agent(c) as agent:
        node = c.nodes[1]
        agent.wait_said("base_finished")
        ask(c, "archive", "start", "--every", "1h")
        time.sleep(2)  # for a cut that is under way
        node.pause()
        subprocess.run(["cp", "-a", node.data, node.data + ".old"], check=True)
        node.resume()
        c.set("abandoned", b"1")
        os.remove(agent.files("*/*.ok")[0])
        agent.wait_said("base_started", 2)
        name = agent.said().split("base_started base=")[-1].split()[0]
        agent.wait(lambda: agent.files(name + "/manifest"), "the backup ends")
        node.kill()
        shutil.rmtree(node.data)
        os.rename(node.data + ".old", node.data)
        node.start().wait_ready()
        c.set("new", b"1")
        ask(c, "archive", "start", "--every", "100ms")
        agent.wait_said("base_finished", 2)
        agent.check_restore()
