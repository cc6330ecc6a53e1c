"""test_archive_stop.py - `archive stop` discards changes only with --force."""
import json
import signal

from cluster import Cluster, expect
from harness import test
from history.agents import Agent, ask


def refused(c, words, *arguments):
    done = c.cli(*arguments)
    expect(done.code == 4 and words in done.err, f"{done.code} {done.err}")


def interval_ms(c):
    return int((c.status()["archive"] or {}).get("interval_ms", 0))


@test(ci=True)
def a_stop_waits_until_the_archive_has_all_writes():
    """Breaks if it discards the changes since the last restore point, or waits
    for a long interval to pass."""
    with Cluster(1, 2) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            ask(c, "archive", "start", "--every", "1h")
            c.set("late", b"1")
            ask(c, "archive", "stop")
        expect(not interval_ms(c), "archiving is off")
        dump = ask(c, "dump", "--backup", agent.path, "-")
        expect('"late"' in dump, dump)


@test(ci=True)
def a_stop_without_an_agent_needs_force():
    """Breaks if changes that no agent has saved are discarded in silence."""
    with Cluster(1, 1) as c:
        ask(c, "archive", "start")
        ask(c, "archive", "stop")  # there never was an archive
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            agent.stop()
            c.set("late", b"1")
            refused(c, "archive stop --force", "archive", "stop")
            agent.start()
            agent.wait_shipped()
            agent.stop()
        dump = ask(c, "dump", "--backup", agent.path, "-")
        expect('"late"' in dump, dump)
        ask(c, "archive", "stop", "--force")
        expect(not interval_ms(c), "archiving is off")


@test(full=True)
def a_stop_that_fails_keeps_the_interval():
    """Breaks if an agent that hangs leaves the cluster with other settings."""
    with Cluster(1, 1) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            ask(c, "archive", "start", "--every", "1h")
            agent.process.send_signal(signal.SIGSTOP)
            refused(c, "archiving is still on", "archive", "stop")
        expect(interval_ms(c) == 3600000, json.dumps(c.status()["archive"]))
