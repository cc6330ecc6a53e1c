"""test_role_commands.py - `standby switch` and `standby promote` in the hands
of a hurried operator, and what monitoring shows meanwhile."""
import contextlib
import json
import os
import pty
import resource
import signal
import subprocess

import login
from cluster import Cluster, die_with_parent, expect, program, wait_until
from harness import test
from history.agents import ask
from http_api.test_console import browse, console_cluster
from monitoring.test_alarms import wait_on
from scrape import metric
from standby.regions import (expect_equal, primary, regions, role_of,
                             standby_of, start_agent, wait_caught_up)


def says(c, arguments, code, *texts, **how):
    done = c.cli("standby", *arguments, **how)
    said = done.text + done.err
    expect(done.code == code and all(text in said for text in texts),
           f"{arguments}: {done.code} {said}")
    return said


def switch(old, *options):
    return "switch", "--from", old.endpoints, *options


def writes(c):
    return f"ow: {c.endpoints} takes writes"


def spawn(c, arguments, **how):
    how = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE,
           "preexec_fn": die_with_parent} | how
    return subprocess.Popen(
        [*c.prefix, program("coatcheck"), "-e", c.endpoints, "standby",
         *arguments], stderr=subprocess.STDOUT, text=True, **how)


def ends(process, code, *texts):
    said = process.communicate(timeout=120)[0]
    expect(process.returncode == code and all(t in said for t in texts),
           f"{process.returncode} {said}")


def wait_role(c, role):
    wait_until(lambda: role_of(c)["role"] == role, 60, f"the role is {role}")


@test
def a_switch_there_and_back_keeps_every_write():
    """Breaks if a write is lost, or if the old primary still takes writes."""
    with regions() as (east, west):
        says(east, switch(west), 4, "swap", writes(east))
        for old, new in (east, west), (west, east):
            old.set("last", old.endpoints.encode())
            says(new, switch(old), 0, "switched", writes(new))
            expect(new.get("last") == old.endpoints.encode(), "it is lost")
            expect(old.cli("set", "k", "v").code == 4, "two primaries")
            says(new, switch(old), 0, "already", writes(new))
        expect_equal(east, west)


@test(full=True)
def mistaken_commands_change_nothing():
    with regions() as (east, west), Cluster(1, 1) as other:
        epochs = [c.status()["epoch"] for c in (east, west)]
        says(east, switch(east), 4, "same cluster", writes(east))
        says(west, switch(other), 4, "unrelated")
        says(other, switch(east), 4, "unrelated")
        says(west, ["promote", "--force"], 4, "different clusters",
             endpoint=f"{west.endpoints},{east.endpoints}")
        says(west, ["promote", "--force"], 4, "has all writes up to", "alive")
        says(east, ["promote", "--force"], 4, "never", writes(east))
        says(west, ["promote"], 2, "requires --force")
        says(west, ["switch"], 2, "--from")
        says(west, switch(east, "--force"), 2, "does not apply")
        says(west, switch(east, "--max-pause", "30"), 2, "1s to 1h")
        says(west, switch(east, "--cancel"), 0, "no switch", writes(east))
        says(west, switch(east, "--dry-run"), 0, "passed", writes(east))
        done = west.cli("--timeout", "600000", "group", "add")  # not retried
        expect(done.code == 4 and "read-only" in done.err, done.err)
        other.stop_all()
        says(west, switch(other, "--timeout", "2000"), 3, "cannot read")
        west.agent.kill()  # its lease lasts
        says(west, ["promote", "--force", "--wait", "4s"], 3, "agent")
        says(west, switch(east, "--wait", "1s"), 3, "timed out", writes(east))
        expect(epochs == [c.status()["epoch"] for c in (east, west)], "changed")


@test(full=True)
def simultaneous_switches_leave_one_primary():
    with regions() as (east, west), standby_of(east) as north:
        for process in [spawn(west, switch(east)) for _ in range(3)]:
            ends(process, 0, writes(west))
        wait_caught_up(west, north)
        rivals = [spawn(c, switch(west)) for c in (east, north)]
        said = [p.communicate(timeout=120)[0] for p in rivals]
        codes = [p.returncode for p in rivals]
        expect(sorted(codes) == [0, 4], said)
        expect([role_of(c)["writable"] for c in (east, north, west)] ==
               [code == 0 for code in codes] + [False], said)


@contextlib.contextmanager
def stalled_switch(east, west, *options):
    """Yields a command that has paused writes, and cannot go on. With rare
    cuts, its checks do not notice that the standby's agent hangs."""
    ask(east, "archive", "start", "--every", "100ms")
    wait_caught_up(east, west)
    ask(east, "archive", "start", "--every", "1h")
    wait_until(lambda: int(role_of(west)["lag_ms"]) > 1500, 30, "no more cuts")
    says(west, switch(east, "--dry-run"), 0)
    west.agent.process.send_signal(signal.SIGSTOP)
    process = spawn(west, switch(east, *options))
    wait_role(east, "demoting")
    yield process
    west.agent.process.send_signal(signal.SIGCONT)


@test(ci=True)
def an_interrupted_switch_resumes_writes():
    with regions() as (east, west):
        with stalled_switch(east, west, "--max-pause", "1h") as process:
            process.terminate()
            ends(process, 3, "cancelled", writes(east))
        with stalled_switch(east, west, "--max-pause", "1h") as process:
            says(east, ["switch", "--cancel"], 0, "cancelled", writes(east))
            ends(process, 3, "another command", writes(east))
        with stalled_switch(east, west, "--max-pause", "3s") as process:
            process.kill()
            wait_role(east, "primary")
        east.set("k", b"v")


@test(full=True)
def a_switch_killed_after_its_commit_is_finished_by_another():
    with regions() as (east, west):
        with stalled_switch(east, west, "--max-pause", "1h") as process:
            process.kill()
            before = role_of(west)["position"]
        wait_until(lambda: role_of(west)["position"] != before, 30, "final cut")
        # SIGXFSZ kills the command when it announces the promotion.
        size = len(f"stopping writes in {east.endpoints}\n{west.endpoints} has "
                   f"all writes; making {east.endpoints} a standby\n")

        def limit():
            resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        with open(os.path.join(west.folder, "said"), "w") as out:
            spawn(west, switch(east), stdout=out, preexec_fn=limit).wait(60)
        says(west, switch(east, "--cancel"), 4, "too late", "neither")
        says(east, switch(west), 4, "other direction", "neither")
        wait_until(lambda: "no_primary" in ask(east, "status"), 90, "the alarm")
        expect(metric(west.nodes[1], "coatcheck_standby_lag_seconds") > 29,
               "the lag does not grow")
        result = json.loads(says(west, switch(east, "-o", "json"), 0))
        expect(result["result"] == "switched" and result["to"]["writable"] and
               result["from"]["role"] == "standby", result)


@test(full=True)
def a_promotion_asks_at_a_terminal_and_deposes_the_old_primary():
    with regions() as (east, west):
        east.agent.stop()
        wait_until(lambda: "standby_behind" in ask(west, "status"), 90, "alarm")
        keyboard, terminal = pty.openpty()
        for answer, code, text in (b"\n", 4, "nothing was changed"), \
                                  (b"yes\n", 0, writes(west)):
            os.write(keyboard, answer)
            ends(spawn(west, ["promote", "--force"], stdin=terminal), code,
                 "has all writes up to", "Type yes", text)
        says(west, ["promote", "--force"], 0, "already")
        says(west, switch(east, "--dry-run"), 4, "both clusters take writes")
        east.agent.start()
        wait_on(east, east.nodes[1], "deposed", "another cluster")
        says(east, switch(west), 4, "deposed", "salvage", writes(west))


@test(full=True)
def a_promotion_without_an_agent_needs_an_option():
    with regions() as (east, west):
        east.agent.stop()
        says(west, ["promote", "--dry-run"], 0, "nothing was changed")
        west.agent.stop()
        says(west, ["promote", "--force", "--wait", "1s"], 3, "no agent",
             "--without-archive")
        says(west, ["promote", "--force", "--without-archive"], 0, writes(west))
        west.set("k", b"v")


@test(full=True)
def a_stopped_standby_raises_an_alarm_and_is_not_switched_to():
    with regions() as (east, west):
        ask(east, "archive", "stop", "--force")
        says(west, switch(east), 4, "archiving is off", writes(east))
        ask(east, "archive", "start", "--every", "100ms")
        wait_on(west, west.nodes[1], "standby_stopped", "forked")
        says(west, switch(east), 4, "forked", writes(east))
        says(west, ["promote", "--force"], 4, "forked", "--without-archive")


@test(full=True)
def a_standby_that_cannot_write_to_the_archive_is_not_switched_to():
    """Breaks if the new primary would have no archive, and no way back."""
    with primary() as east:
        east.agent.wait_restorable()
        obstacle = os.path.join(east.agent.path, ".probe", "in-the-way")
        os.makedirs(obstacle)  # permissions would not stop root
        with standby_of(east) as west:
            wait_caught_up(east, west)
            says(west, ["status"], 0, "cannot write")
            says(west, switch(east, "--wait", "5s"), 3, writes(east))
            os.removedirs(obstacle)
            says(west, switch(east, "--wait", "2m"), 0, writes(west))


@test(full=True, plain="it sets up its own TLS")
def the_old_primary_may_need_other_credentials():
    with console_cluster(secure=True, nodes=1, groups=1) as east, \
            Cluster(1, 1, secure=True, init=["--standby"], start=False) as west:
        authority = east.prefix[1].split("=", 1)[1]
        password = os.path.join(east.folder, "wrong")
        with open(password, "w") as f:
            f.write("not the password\n")
        ask(east, "archive", "start", "--every", "100ms")
        socket = os.path.join(west.folder, "admin.sock")
        west.nodes[1].extra += ["--admin-socket", socket]
        west.start()
        with start_agent(east) as east.agent, start_agent(
                west, path=east.agent.path,
                endpoint="unix:" + socket) as west.agent:
            west.prefix += east.prefix[2:]
            wait_caught_up(east, west)
            for options in [], ["--from-plain"], [
                    "--from-ca", authority, "--from-user", login.USER,
                    "--from-password-file", password]:
                says(west, switch(east, "--timeout", "3000", *options), 4,
                     "--from-*")
            says(west, switch(east, "--from-ca", authority), 0, writes(west))


@test(full=True)
def status_metrics_and_console_show_the_role_and_the_lag():
    with primary() as east, \
            console_cluster(nodes=1, groups=2, init=["--standby"]) as west:
        expect("until its agent has loaded it" in ask(west, "status"), "note")
        with start_agent(west, path=east.agent.path) as west.agent:
            wait_caught_up(east, west)
            expect("role: standby, " in ask(west, "status"), "no lag is shown")
            for c, role in (east, "primary"), (west, "standby"):
                expect(c.status()["role"] == role and metric(
                    c.nodes[1], "coatcheck_cluster_role", role=role) == 1, role)
            east.agent.stop()
            browse("standby.mjs", west)
