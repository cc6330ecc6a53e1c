"""test_on_demand.py - clusters that start as one group, grow and merge."""
import contextlib
import json
import pathlib
import select
import subprocess

from applications import HERE, Queue, running
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from membership.test_growth import add, fill, slots_by_group, three_of
from operators import Day
from redis_api.test_redis import node_modules
from redis_api.test_standalone import STANDALONE
from resp import Resp
from standby.test_applications import PLAIN


def on_demand(c, *setting):
    found = json.loads(ask(c, "-o", "json", "auto-groups", *setting))
    return found["auto_groups"] and found["on_demand"]


@test(plain="it creates no user")
def a_standalone_cluster_starts_as_one_group():
    """Breaks if `cluster init` or the founders ignore the mode."""
    for bootstrap in False, True:
        with Cluster(1, 1, start=False, options=STANDALONE) as c:
            node = c.nodes[1]
            if bootstrap:
                node.extra += ["--founders", node.endpoint]
            node.start().wait_ready()
            if not bootstrap:
                ask(c, "cluster", "init")
            wait_until(lambda: "keep 1 group" in c.cli("plan").err, 60, "plan")
            expect(on_demand(c, "10G"), "a size keeps the policy")
            expect(not on_demand(c, "per-thread"), "the other policy")


@test(ci=True)
def a_merge_shows_its_cost_and_is_refused_if_it_would_not_last():
    """Breaks if a dry run or a refused merge changes the groups, or if a merge
    loses keys or ends automatic growth."""
    with Cluster(1, 3, options=("--threads", "1")) as c:
        fill(c, 600, 10000)
        c.nodes[1].stop()  # flushes the stores
        c.nodes[1].start().wait_ready()
        c.wait_healthy()
        said = ask(c, "group", "merge", "--dry-run")
        expect(said.startswith("10923 slots (about "), said)
        expect(c.cli("group", "merge", "4").code, "it cannot add groups")
        ask(c, "auto-groups", "4M")
        wait_until(lambda: c.cli("group", "merge", "--dry-run").code, 30,
                   "the sizes are reported")
        done = c.cli("group", "merge")
        expect(done.code == 4 and "more groups again" in done.err, done.err)
        expect(not on_demand(c, "on"), "nothing has changed")
        for _ in range(2):
            ask(c, "group", "merge", "--wait")
            expect(slots_by_group(c) == {1: 16384}, slots_by_group(c))
        expect(on_demand(c), "it may grow again")
        expect(Resp(c.nodes[1].redis_port).ask("DBSIZE") == 600, "all keys")


@contextlib.contextmanager
def applications(c):
    """Runs a bank, a list queue and BullMQ. Yields a function that waits for
    their progress, and fails if any has had an error."""
    ports = [str(n.redis_port) for n in c.nodes.values()]
    log = pathlib.Path(c.folder, "bank.log")
    queue = Queue(c, "BullMQ", "bullmq_failover.js",
                  f"redis://127.0.0.1:{ports[1]}")

    def check(when):
        with contextlib.suppress(BrokenPipeError):
            bank.stdin.write(b"\n")
        expect(select.select([bank.stdout], [], [], 120)[0] and
               bank.stdout.readline() == b"ok\n", f"{when}: {log.read_text()}")
        queue.wait_for_progress(when)
        expect(not queue.log.read_text(), queue.log.read_text())
        jobs = queue.done.read_text().split()
        expect(len(jobs) == len(set(jobs)), f"a job ran twice {when}")

    with contextlib.ExitStack() as stack:
        bank = stack.enter_context(running(
            ["/usr/bin/python3", HERE / "clients/one_server.py", *ports], log,
            bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        queue.start(stack)
        yield check


@test(full=True, plain=PLAIN)
def one_group_grows_to_six_and_merges_without_an_error():
    """Breaks if a program for one server notices that its keys are divided or
    merged, or if spare nodes alone divide them."""
    node_modules()
    with three_of(6, options=STANDALONE) as (c, spare):
        fill(c, 900, 10000)
        for node in c.nodes.values():
            node.stop()  # flushes the store
            node.start().wait_ready()
        c.wait_healthy()
        sleeper = Resp(c.nodes[3].redis_port)
        sleeper.send("BLPOP", *"abcdef", 0)
        with applications(c) as check:
            check("on three nodes")
            for number, node in spare.items():
                add(c, number, node)
            Day(c, 0).settle()
            expect(len(slots_by_group(c)) == 1, "spare nodes are no reason")
            ask(c, "auto-groups", "6M")
            wait_until(lambda: len(slots_by_group(c)) == 6, 300, "six groups")
            Day(c, 0).settle()
            check("in six groups")
            expect(len(slots_by_group(c)) == 6, slots_by_group(c))
            ask(c, "auto-groups", "on")
            ask(c, "group", "merge", "--linger", "5s", "--wait", seconds=300)
            Day(c, 0).settle()
            check("after the merge")
        expect(slots_by_group(c) == {1: 16384}, slots_by_group(c))
        r = Resp(c.nodes[6].redis_port)
        expect(r.ask("EXISTS", *range(900)) == 900, "all keys")
        r.ask("RPUSH", "e", "late")
        expect(sleeper.read() == [b"e", b"late"], "a pop waits throughout")
