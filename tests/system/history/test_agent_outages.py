"""test_agent_outages.py - agents that die, or whose token is revoked."""
import pathlib
import shutil
import time

from cluster import Cluster, expect
from harness import test
from history.agents import Agent, ask
from standby.regions import primary, standby_of, wait_caught_up


@test(ci=True)
def a_restore_points_to_the_dead_agent():
    """Breaks if it advises an older state while the cluster has the changes."""
    with Cluster(1, 1) as c:
        c.set("early", b"1")
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            agent.stop()
            c.set("late", b"2")
            restore = "restore", agent.path, "--only=default"
            done = c.cli(*restore, "--into=old")
            expect(done.code == 0 and "lags the cluster" in done.err, done.err)
            restore += "--into=new", f"--at={time.time():.3f}"
            done = c.cli(*restore)
            expect(done.code == 4 and "archive run" in done.err and
                   "latest" not in done.err, done.err)
            agent.start()
            agent.wait_shipped()
            ask(c, *restore)


@test(full=True)
def a_standby_does_not_load_a_dead_copys_timeline():
    """Breaks if a new standby takes the newest timeline unchecked."""
    with primary((1, 1)) as a:
        a.agent.wait_restorable()
        copy = a.agent.path + "/000002-00000000"
        shutil.copytree(a.agent.timelines()[0], a.folder + "/copy",
                        ignore=shutil.ignore_patterns(".*"))
        a.agent.wait_shipped()
        shutil.move(a.folder + "/copy", copy)
        with standby_of(a, (1, 1)) as b:
            b.agent.wait_said("has outlived")
            shutil.move(copy, a.folder + "/copy")
            wait_caught_up(a, b)


@test(ci=True)
def an_agent_picks_up_a_rotated_token():
    """Breaks if the agent reads its password file only at its start."""
    with Cluster(1, 1) as c:
        file = pathlib.Path(c.folder, "token")
        password = pathlib.Path(c.folder, "password")
        password.write_text("sesame")
        ask(c, "archive", "start", "--every", "100ms")
        ask(c, "user", "add", "keeper", "--role=admin",
            f"--new-password-file={password}")
        token = "--user=keeper", f"--password-file={password}", "token"
        file.write_text(ask(c, *token, "create", "keeper", "first"))
        with Agent(c, "--user=keeper", f"--password-file={file}",
                   "--base-every=2s") as agent:
            agent.wait_said("base_finished")
            file.write_text(ask(c, *token, "create", "keeper", "second"))
            ask(c, *token, "revoke", "keeper", "first")
            agent.wait_said("base_finished",
                            agent.said().count("base_finished") + 2)
