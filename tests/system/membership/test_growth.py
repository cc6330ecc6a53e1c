"""test_growth.py - clusters that add their own groups as they grow."""
import collections
import concurrent.futures
import contextlib
import json
import os
import time

from applications import Queue, Writer
from backups.test_backup import WAITING
from cluster import Cluster, Hammer, expect, wait_until
from harness import test
from history.agents import Agent, ask
from history.test_moments import (advance, check_all_steps, check_contents,
                                  check_times, contents, restore, wait_steps)
from history.writers import writing
from operators import Day
from redis_api.test_redis import node_modules
from resp import Resp
from standby.regions import expect_equal, regions
from standby.test_applications import PLAIN
from standby.test_role_commands import switch

KEYS = 1000000
# Twelve daemons share this machine's cores and disk.
OPTIONS = "--election-ms", "3000"


def map_of(c):
    return json.loads(ask(c, "-o", "json", "map"))


def slots_by_group(c):
    slots = collections.Counter()
    for r in map_of(c)["slots"]:
        slots[int(r["group"])] += int(r["last"]) - int(r["first"]) + 1
    return slots


@contextlib.contextmanager
def three_of(nodes, *init, options=()):
    """Yields a cluster of three nodes, and the others, which do not run yet."""
    with Cluster(nodes, start=False, options=options) as c:
        spare = {n: c.nodes.pop(n) for n in range(4, nodes + 1)}
        for node in c.nodes.values():
            node.start().wait_ready()
        ask(c, "cluster", "init", *init)
        c.add_user()
        c.groups = len(slots_by_group(c))
        c.wait_healthy()
        yield c, spare


def add(c, number, node, *options):
    c.nodes[number] = node
    node.start().wait_ready()
    done = c.cli("node", "add", node.endpoint, *options, endpoint=1)
    expect(done.code == 0, done.err)
    return done


def expect_even_leaders(c):
    """A node that has just returned gets its share only after the moves."""
    def are_even():
        led, homes = collections.Counter(), c.homes()
        for group, slots in slots_by_group(c).items():
            led[homes[group]] += slots * len(c.nodes) / 16384
        return all(0.7 <= led[n] <= 1.3 for n in c.nodes)

    wait_until(are_even, 30, "each node leads its share of the slots")


def fill(c, keys, size):
    r = Resp(c.nodes[1].redis_port)
    replies = r.pipeline([("SET", i, os.urandom(size)) for i in range(keys)])
    expect(set(replies) == {"OK"}, set(replies))


@test(ci=True)
def a_node_that_gets_no_group_is_told_why():
    """Breaks if `node add --wait` reports an idle node without the reason."""
    with three_of(4, "--on-demand") as (c, spare):
        said = add(c, 4, spare[4], "--wait").text
        expect("4 nodes share only 1; more are added when" in said, said)
        ask(c, "value-limit", "32M")
        said = c.cli("node", "add", spare[4].endpoint, "--wait").text
        expect("only 1; `coatcheck group add` adds more" in said, said)


@test(ci=True)
def fixed_groups_get_advice_and_one_command_frees_them():
    """Breaks if --groups is overruled, the advice is missing, or `node add
    --wait` returns before the node has its share."""
    with three_of(4, "--groups", "6") as (c, spare):
        expect(not c.cli("plan").err, "no advice for three nodes")
        ask(c, "pause")
        for done in add(c, 4, spare[4]), c.cli("plan"):
            expect("not just 6" in done.err and "auto-groups on" in done.err,
                   f"advice: {done.err}")
        ask(c, "auto-groups", "on")
        ask(c, "resume")
        ask(c, "node", "add", spare[4].endpoint, "--wait")
        expect_even_leaders(c)
        expect("groups off" in ask(c, "group", "remove", "1"), "it says so")
        expect("are off" in ask(c, "auto-groups"), "the setting")


@test(full=True, plain=PLAIN)
def growth_yields_to_a_switch_and_resumes_after_the_way_back():
    """Breaks if minutes of automatic slot moves hold up a switch, or if the
    half-grown cluster is not a correct standby."""
    with regions((1, 1), (1, 3)) as (east, west):
        fill(east, 4000, 10000)
        ask(east, "move-rate", "64K")
        ask(east, "auto-groups", "on")
        wait_until(lambda: "copied" in ask(east, "plan"), 60, "slots move")
        ask(west, "standby", *switch(east), "--dry-run")
        expect("copied" in ask(east, "plan"), "a dry run cancels nothing")
        ask(west, "standby", *switch(east))
        expect("remaining slots move when" in ask(east, "plan"), "it says why")
        fill(west, 1000, 10)
        expect_equal(west, east)
        expect(len(slots_by_group(east)) == 1, "a standby moves no slots")
        ask(east, "standby", *switch(west))
        ask(east, "move-rate", "64M")
        Day(east, 0).settle()
        expect(len(slots_by_group(east)) > 1, "the primary goes on")
        expect_equal(east, west)


@test(full=True)
def groups_double_once_when_they_outgrow_their_size():
    """Breaks if data adds no groups, or if space that the moves have not yet
    freed adds more."""
    with Cluster(1, 2, options=("--threads", "1")) as c:
        fill(c, 4400, 10000)
        c.nodes[1].stop()  # flushes the stores
        c.nodes[1].start().wait_ready()
        ask(c, "auto-groups", "16M")
        wait_until(lambda: len(slots_by_group(c)) > 2, 60, "more groups")
        Day(c, 0).settle()
        expect(list(slots_by_group(c).values()) == [4096] * 4, map_of(c))
        expect(Resp(c.nodes[1].redis_port).ask("DBSIZE") == 4400, "all keys")


@test(ci=True)
def a_large_hash_tag_stays_and_a_cancelled_move_ends():
    """Breaks if the daemon does not measure its slots, or if `move cancel`
    starts the move again or lets a waiting command report success."""
    with Cluster(1, 1) as c:
        Resp(c.nodes[1].redis_port).pipeline(
            [("SET", f"{{foo}}{i}", os.urandom(100000)) for i in range(120)])
        c.nodes[1].stop()  # flushes the store
        c.nodes[1].start().wait_ready()
        ask(c, "group", "add", "1", "--wait")
        ranges = [[int(r[k]) for k in ("first", "last", "group")]
                  for r in map_of(c)["slots"]]
        expect([12182, 12182, 1] in ranges, f"the slot of foo: {ranges}")
        ask(c, "move-rate", "64K")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            removal = pool.submit(c.cli, "group", "remove", "1", "--wait")
            wait_until(lambda: "move 2" in ask(c, "move", "list"), 60, "a move")
            done = c.cli("move", "cancel", "2", "--wait")
            expect("no longer being removed" in done.err, done.err)
            expect(removal.result().code == 4, removal.result().err)
        expect(slots_by_group(c) == {1: 8192, 2: 8192}, map_of(c))


def grow(c, spare):
    """Kills a node while slots move. Returns a moment during the moves."""
    for number, node in spare.items():
        add(c, number, node)
    wait_until(lambda: len(slots_by_group(c)) > c.groups + 2, 600, "slots move")
    moment = int(time.time() * 1000)
    c.nodes[5].kill()
    time.sleep(8)
    c.nodes[5].start().wait_ready()
    ask(c, "node", "add", spare[max(spare)].endpoint, "--wait", seconds=900)
    return moment


def shrink(c, spare):
    for number in spare:
        ask(c, "node", "remove", str(number))
    for number in spare:
        ask(c, "node", "remove", str(number), "--wait", endpoint=1, seconds=900)
        c.nodes.pop(number).kill()


def check_and_delete_others(c, hammer):
    """Leaves only the keys of the writers."""
    hammer.cluster = c
    hammer.verify()
    for prefix in "hammer", "bull:", "Cluster clients":
        ask(c, "del", "--prefix", prefix, seconds=300)


@test(full=True, plain=PLAIN)
def three_nodes_grow_to_six_and_back_with_the_default_timeouts():
    """Breaks if growth under load works only with a long election timeout."""
    with three_of(6) as (c, spare):
        hammer = Hammer(c, KEYS // 50)
        hammer.wait()
        with writing(c, 1, pause=0.2) as writers:
            grow(c, spare)
            expect_even_leaders(c)
            shrink(c, spare)
            wait_steps(writers)
        check_and_delete_others(c, hammer)
        check_all_steps(c, writers)


@test(full=True, plain=PLAIN, alone="it runs twelve nodes")
def a_million_keys_go_from_three_nodes_to_twelve_and_back():
    """Breaks if an added node leads nothing, a write is lost or repeated, or
    the archive misses what happened while groups were added."""
    node_modules()
    with three_of(12, options=OPTIONS) as (c, spare):
        hammer = Hammer(c, KEYS)
        hammer.wait(600)
        ask(c, "archive", "start")
        apps = (Writer(c, "Cluster clients", "failover.js"),
                Queue(c, "BullMQ", "bullmq_failover.js",
                      f"redis://127.0.0.1:{c.nodes[1].redis_port}"))
        with Agent(c) as agent, writing(c, 1, pause=0.2) as writers, \
                contextlib.ExitStack() as stack:
            for app in apps:
                app.start(stack)
            wait_until(lambda: agent.files("*/*.ok"), 300, "a base")
            moment = grow(c, spare)
            expect_even_leaders(c)
            shrink(c, spare)
            wait_steps(writers)
            for app in apps:
                app.wait_for_progress("on three nodes")
                app.check()
            agent.wait_shipped()
        expect(len(agent.timelines()) == 1, "there is no gap: " + agent.said())
        check_and_delete_others(c, hammer)
        check_all_steps(c, writers)
        c.stop_all()
        with Cluster(1, 5, init=WAITING) as new, Cluster(1, 1) as reference:
            counts, restored = restore(new, agent, writers, moment)
            check_times(counts, restored)
            check_and_delete_others(new, hammer)
            advance(reference, counts)
            check_contents(new, contents(reference))
