"""test_switches.py - a bank and a job queue go through ten switches, a forced
promotion and a failback, with the archive on S3 storage 80 ms away."""
import contextlib
import random
import time

from applications import Queue
from backups.s3_server import s3_server
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from history.test_moments import (advance, check_all_steps, check_contents,
                                  check_times, contents, wait_steps)
from history.writers import writing
from redis_api.test_redis import node_modules
from resp import Resp
from standby.regions import (expect_equal, regions, role_of, standby_of,
                             wait_caught_up)
from standby.test_applications import PLAIN, haproxy
from standby.test_old_primary import expect_read_only
from standby.test_role_commands import spawn, switch

LOCATION = "vault:prod"


def send_to(writers, *clusters):
    for w in writers:
        w.ports = [n.redis_port for c in clusters for n in c.nodes.values()]
    wait_steps(writers)


def kill_leader(c):
    with c.without(c.wait_leader(0), asleep=False):
        time.sleep(1)


def pause_node(c):
    with c.without(random.choice(list(c.nodes)), asleep=True):
        time.sleep(1)


def kill_agent(c):
    c.agent.kill()
    c.agent.start()


def kill_node_and_agent(c):
    with c.without(random.choice(list(c.nodes)), asleep=False):
        kill_agent(c)


FAULTS = (kill_leader, pause_node, kill_agent, kill_node_and_agent,
          Cluster.kill_all_and_start)


def switch_despite(fault, victim, old, new):
    """The fault comes after writes have paused. The command may give up, and is
    then run again."""
    command = spawn(new, switch(old))
    while role_of(old)["writable"] and command.poll() is None:
        time.sleep(0.05)
    time.sleep(random.random() / 2)
    fault(victim)
    said = command.communicate(timeout=300)[0]
    expect(command.returncode in (0, 3, 5), said)
    ask(new, "standby", *switch(old))
    expect_read_only(old)


def switch_ten_times(east, west, writers):
    """Each fault hits the old primary once, and the new one once."""
    plan = [(fault, side) for fault in FAULTS for side in (0, 1)]
    random.shuffle(plan)
    pair = east, west
    with haproxy(east, west, 2) as proxy, contextlib.ExitStack() as processes:
        queue = Queue(east, "BullMQ", "bullmq_failover.js", f"redis://{proxy}")
        queue.start(processes)
        queue.wait_for_progress("at first")
        for fault, side in plan:
            switch_despite(fault, pair[side], *pair)
            pair = pair[::-1]
            wait_steps(writers)
            queue.wait_for_progress(f"after {fault.__name__}")


def delete_queue(c):
    with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
        def deleted():  # a last request may still arrive
            keys = r.ask("KEYS", "bull:*")
            r.ask("DEL", "bull:", *keys)
            return not keys
        wait_until(deleted, 30, "the queue is deleted")


def lose_primary(east, west, writers):
    """Checks the promoted state, and then repeats the steps that it lacks."""
    send_to(writers, east)
    wait_caught_up(east, west)
    east.agent.kill()
    wait_steps(writers)
    east.stop_all()
    ask(west, "standby", "promote", "--force", "--even-if-alive")
    ask(west, "del", "caught-up")
    with contextlib.closing(Resp(west.nodes[1].redis_port)) as r:
        counts = {w: w.count_in(r) for w in writers}
    check_times(counts, int(role_of(west)["took_over"]["time_ms"]) / 1000)
    with Cluster(1, 1) as reference:
        advance(reference, counts)
        check_contents(west, contents(reference))
    advance(west, {w: w.progress() for w in writers})
    send_to(writers, west)


def salvage(east, writers):
    for node in east.nodes.values():
        node.start().wait_ready()
    east.agent.start()
    east.agent.wait_said("salvage_ready")
    expect_read_only(east)
    listed = ask(east, "archive", "salvage", LOCATION)
    expect(all(w.counter in listed for w in writers), listed[:2000])
    east.agent.stop()
    east.stop_all()


@test(full=True, plain=PLAIN)
def ten_switches_a_promotion_and_a_failback_lose_nothing_archived():
    """Breaks if an acknowledged step or job is lost in a switch, if a step runs
    twice, or if a promotion yields a state that the primary never had."""
    node_modules()
    with s3_server(delay=0.08), contextlib.ExitStack() as clusters:
        east, west = clusters.enter_context(
            regions((3, 3), (3, 4), "1s", location=LOCATION))
        with writing(east, random.getrandbits(32), pause=0.1) as writers:
            send_to(writers, east, west)
            switch_ten_times(east, west, writers)
            delete_queue(east)
            lose_primary(east, west, writers)
            salvage(east, writers)
            east = clusters.enter_context(
                standby_of(west, (3, 2), location=LOCATION))
            send_to(writers, east, west)
            wait_caught_up(west, east)
            ask(east, "standby", *switch(west))
            wait_steps(writers)
        ask(east, "del", "caught-up")
        check_all_steps(east, writers)
        expect_equal(east, west)
