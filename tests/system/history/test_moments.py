"""test_moments.py - each moment of an archive is a state that the cluster had,
whatever failed or moved at the time.

A restored cluster says how many steps of each writer it has. A reference
cluster, which is never archived or restored, executes just those steps."""
import json
import random
import time

from backups.test_backup import WAITING, everything
from cluster import Cluster, Failure, expect, wait_until
from harness import test
from history.agents import Agent, ask, fields
from history.writers import writing
from resp import Resp

MOMENTS = 20
# Nodes, groups and replicas.
SIZES = (1, 1, 1), (1, 5, 1), (3, 4, 3), (1, 2, 1), (2, 3, 1)
CLOCK_ERROR = 0.5  # seconds between the cluster's clock and ours
STREAM_TIMES = {"consumer": slice(3, 5), "pending": slice(4, 5)}


def contents(c):
    """Returns each key's dump, without what differs between equal clusters: the
    order of scans, and the times of consumers."""
    keys, r = {}, Resp(c.nodes[1].redis_port)
    for row in map(json.loads, everything(c).splitlines()):
        for record in row.get("state", ()):
            del record[STREAM_TIMES.get(record[0], slice(0))]
        key = keys.setdefault(row.get("key", ""), {"elements": [], "state": []})
        for name in ("elements", "state"):
            key[name] += row.pop(name, ())
        row.pop("from", None)
        key.update(row)
        if key.get("type") in ("hash", "set", "zset"):
            key["elements"].sort()
        if key.get("type") == "zset":  # a scan does not read the score index
            key["ranks"] = r.ask("ZRANGE", row["key"], 0, -1)
    return keys


def check_contents(c, want):
    got = contents(c)
    differ = sorted(k for k in got | want if got.get(k) != want.get(k))
    expect(not differ, f"{len(differ)} keys differ, such as {differ[:5]}")


def check_times(counts, moment):
    """There must be an instant, near `moment`, by which each restored step had
    been sent, and no other step had been acknowledged."""
    sent, present = max((w.sent[n - 1], w.name) for w, n in counts.items())
    acknowledged, absent = min((w.acknowledged[n], w.name)
                               for w, n in counts.items())
    expect(sent <= acknowledged,
           f"it has a step of {present}, but not an earlier one of {absent}")
    expect(sent - CLOCK_ERROR <= moment <= acknowledged + CLOCK_ERROR,
           f"the state is from {sent} to {acknowledged}, not of {moment}")


def wait_steps(writers, count=5):
    goals = {w: w.progress() + count for w in writers}
    wait_until(lambda: all(w.progress() >= n for w, n in goals.items()), 60,
               "all writers make progress")


def disturb(c, agent, writers, rng):
    """Yields after each fault or move."""
    with c.without(c.wait_leader(0), asleep=False):
        wait_steps(writers)
    yield
    ask(c, "move", "slots", "0-9000", "--to", "3", "--wait")
    yield
    agent.kill()
    ask(c, "group", "add", "--wait")
    agent.start()
    yield
    leader = c.wait_leader(3)
    with c.without(leader, asleep=True):
        c.wait_leader(3, other_than=leader)
    yield
    ask(c, "move", "slots", "group=3", "--to", "1")
    with c.without(rng.choice(list(c.nodes)), asleep=False):
        wait_steps(writers)
    yield
    agent.kill()
    c.kill_all_and_start()
    agent.start()
    yield
    ask(c, "group", "remove", "1", "--linger", "0", "--wait")
    yield


def cut_times(agent):
    return [fields(path)[3] for path in agent.files("*/log/*/" + "[0-9]" * 12)]


def cut_at(cuts, moment):
    return max(cut for cut in cuts if cut <= moment)


def random_moments(cuts, marks, rng):
    """Spreads them over the periods between `marks`, at most one per cut."""
    moments = {}
    for period in list(zip(marks, marks[1:])) * 1000:
        moment = rng.randint(*period)
        moments[cut_at(cuts, moment)] = moment
        if len(moments) == MOMENTS:
            return list(moments.values())
    raise Failure(f"there are only {len(moments)} restore points")


def record(c, rng):
    """Archives the writers. Returns the agent, the writers, and the moments to
    restore in milliseconds."""
    with writing(c, rng.getrandbits(32)) as writers:
        wait_steps(writers, 20)
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c, "--base-every", "20s", "--rate", "500000") as agent:
            agent.wait_restorable()
            marks = [int(time.time() * 1000)]
            for _ in disturb(c, agent, writers, rng):
                wait_steps(writers)
                marks.append(int(time.time() * 1000))
            agent.wait(lambda: len(agent.files("*/*.ok")) > 1, "a second base")
            agent.wait_shipped()
        wait_steps(writers, 20)
    expect(len(agent.timelines()) == 1, "there is no gap: " + agent.said())
    moments = random_moments(cut_times(agent), marks, rng)
    # A base is inconsistent by itself, so its first moment is the hardest.
    moments += [fields(path)[4] for path in agent.files("*/*.ok")[:2]]
    return agent, writers, sorted(moments)


def advance(c, counts):
    r = Resp(c.nodes[1].redis_port)
    for w, count in counts.items():
        w.advance(r, count)


def check_all_steps(c, writers, stream=None):
    """`c` must equal a cluster that executes each step once, without faults.
    `stream` is the retention of its change stream."""
    with Cluster(1, 1) as reference:
        if stream:
            ask(reference, "keyspace", "alter", "default", "--stream", stream)
        advance(reference, {w: len(w.steps) for w in writers})
        check_contents(c, contents(reference))


def restore(new, agent, writers, moment):
    """Returns each writer's step count, and the restore point's time."""
    result = json.loads(ask(new, "-o", "json", "restore", agent.path,
                            "--at", str(moment)))
    chosen = cut_at(cut_times(agent), moment)
    expect(int(result["time_ms"]) == chosen, f"{chosen} is chosen: {result}")
    r = Resp(new.nodes[1].redis_port)
    return {w: w.count_in(r) for w in writers}, chosen / 1000


def rejects(check, *arguments):
    try:
        check(*arguments)
    except Failure:
        return True
    return False


def check_the_checks(new, reference, counts, moment):
    """Runs the remaining steps on both clusters, which differ in between."""
    expect(rejects(check_times, counts, moment + 3600), "another time passes")
    for w, count in counts.items():
        expect(rejects(check_times, counts | {w: 1}, moment),
               f"an old state of {w.name} passes")
        advance(new, {w: len(w.steps)})
        r = Resp(reference.nodes[1].redis_port)
        r.ask("SET", w.counter, len(w.steps))
        expect(rejects(check_contents, new, contents(reference)),
               f"lost writes of {w.name} pass")
        r.ask("SET", w.counter, count)
        advance(reference, {w: len(w.steps)})


@test(full=True)
def twenty_random_moments_are_states_that_the_cluster_had():
    """Breaks if a restore has half a transaction, a write without an earlier
    one, a stale or missing page, or the state of another time."""
    with Cluster(3, 3) as c, Cluster(1, 1) as reference:
        agent, writers, moments = record(c, random.Random())
        final = contents(c)
        c.stop_all()
        for i, moment in enumerate(moments, 1):
            with Cluster(*SIZES[i % len(SIZES)], init=WAITING) as new:
                counts, chosen = restore(new, agent, writers, moment)
                check_times(counts, chosen)
                advance(reference, counts)
                check_contents(new, contents(reference))
                if i == len(moments):
                    check_the_checks(new, reference, counts, chosen)
                    check_contents(new, final)  # after the remaining steps
