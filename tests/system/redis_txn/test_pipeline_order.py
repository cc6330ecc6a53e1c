"""test_pipeline_order.py - at the ordinary port and in /redis/pipeline, the
commands of a connection take effect in the order sent, also through faults."""
import contextlib
import http.client
import itertools
import json
import os
import select
import time

from cluster import BUSY, Cluster, Failure, expect, wait_until
from faults import GROUPS, Clients, Unknown, kills, moves, partitions
from harness import test
from http_client import API, Http
from membership.test_moves import ask
from namespaces import NetCluster
from redis_txn.pipeline_history import (
    KINDS, LIST, OUT_OF_ORDER, STATEFUL_KINDS, History, has_failed,
    read_command)
from resp import Error, encode
from spread import Placement, connect

UNORDERED = ("--redis-ordered", "off")
PAST_RETRIES = 12  # seconds; outlasts a node's 10 s of write retries


def insist(r, database, *command):
    """Repeat a command that is safe to repeat until it succeeds."""
    def attempt():
        replies = r.pipeline([("SELECT", database), command])
        return not any(map(has_failed, replies)) and replies
    return wait_until(attempt, 60, f"{command} succeeds")[1]


class Workload:
    """Steps for faults.Clients. Each node has a writer, and observers of the
    writers at the other nodes."""

    def __init__(self, c):
        self.c, self.placement = c, Placement(c)
        self.nodes = {node.redis_port: node for node in c.nodes.values()}
        self.names = itertools.count()
        self.histories = {}  # by connection; each has its own keys
        self.current = {}    # by port
        insist(self.connect(c.nodes[1]), 0, "RPUSH", LIST, 1)

    def connect(self, node):
        return connect(node, 0, over=self.c.socket())

    def history_of(self, r):
        if r not in self.histories:
            self.histories[r] = self.current[r.port] = History(
                f"w{next(self.names)}", self.placement)
        return self.histories[r]

    def others(self, r):
        return [h for port, h in self.current.copy().items() if port != r.port]

    def write(self, r, rng):
        """Sends a pipeline in two parts, so that one arrives while the other
        runs."""
        h = self.history_of(r)
        pairs = h.next_pipeline(KINDS + STATEFUL_KINDS, rng)
        data = b"".join(encode(command) for command, _ in pairs)
        cut = rng.choice((0, rng.randrange(len(data))))
        r.socket.settimeout(60 * BUSY)
        try:
            r.socket.sendall(data[:cut])
            time.sleep(0.001)
            r.socket.sendall(data[cut:])
            for _, number in pairs:
                h.answered(number, r.read())
        except TimeoutError:
            raise Failure(f"{h.channel} hangs in {h.latest}") from None

    def post(self, r, rng):
        h = self.history_of(r)
        pairs = h.next_pipeline(KINDS, rng)
        try:
            with Http(self.nodes[r.port]) as client:
                got = client.request("POST", "/redis/pipeline",
                                     [command for command, _ in pairs])
        except (OSError, http.client.HTTPException):
            got = None
        if got and got.status not in (503, 504):
            expect(got.status == 200 and len(got.json()) == len(pairs), got)
            for (_, number), x in zip(pairs, got.json()):
                h.answered(number,
                           Error(x["error"]) if "error" in x else x["result"])
        else:
            h.unknown.update(h.latest)
        if h.unknown:
            # Reconnect and use new keys: order holds only within one HTTP
            # request.
            raise Unknown

    @staticmethod
    def read(r, rng, h, keys, known):
        """Reads the keys in one pipeline. Returns the highest write number
        seen."""
        pairs = []
        for key in keys:
            pair = (read_command(key, rng), key)
            pairs += [(("SELECT", key.database), None), pair,
                      (("SELECT", 0), None)] if key.database else [pair]
        for (_, key), reply in zip(pairs, r.pipeline([x for x, _ in pairs])):
            if not key:
                expect(reply == "OK", reply)
            elif not has_failed(reply):
                known = max(known, h.saw(key, reply, known))
        return known

    def observe(self, r, rng):
        """Reads keys one at a time, so as not to depend on pipeline order."""
        for h in self.others(r):
            known = 0
            for _ in range(10):
                known = self.read(r, rng, h, [rng.choice(h.busy_keys())], known)

    def observe_pipelined(self, r, rng):
        for h in self.others(r):
            self.read(r, rng, h, rng.choices(h.busy_keys(), k=12), 0)

    def listen(self, r, rng):
        """Messages arrive in order, once, and after the preceding writes."""
        histories = {h.channel.encode(): h for h in self.others(r)}
        last = dict.fromkeys(histories, 0)
        with contextlib.closing(self.connect(self.nodes[r.port])) as s:
            s.send("SUBSCRIBE", "unused", *histories)
            s.socket.settimeout(0.1)
            for _ in range(40):
                try:
                    push = s.read()
                except TimeoutError:
                    return
                if has_failed(push) or push[0] != b"message":
                    continue
                h, number = histories[push[1]], int(push[2])
                expect(number > last[push[1]], f"{push} after {last}")
                last[push[1]] = number
                for key in h.steps[number - 1].writes:
                    self.read(r, rng, h, [key], number)

    def violations(self):
        return [text for h in list(self.histories.values())
                for text in h.violations()]

    def run(self, steps, *faults):
        with Clients(self.c, 0, steps) as clients:
            for fault in faults:
                fault(self.c, clients)
        r, histories = self.connect(self.c.nodes[1]), self.histories.values()
        for h in histories:
            h.read_back(lambda *request: insist(r, *request))
        counts = {name: sum(len(getattr(h, name)) for h in histories)
                  for name in ("steps", "refused", "unknown", "reads")}
        print(f"    {counts}")
        found = self.violations()
        expect(not found, f"{len(found)} violations: " + "\n".join(found[:5]))
        expect(counts["refused"] + counts["unknown"] < counts["steps"] / 2,
               f"most commands failed: {counts}")


def transfers(c, clients):
    for number, group in itertools.product(c.nodes, range(1, c.groups + 1)):
        wait_until(lambda: c.cli("leader", "transfer", str(group), str(number),
                                 "--wait").code == 0,
                   60, f"node {number} leads group {group}")
        clients.wait_more(10)


def lost_majorities(c, clients):
    """Two of four nodes are paused, so only some groups keep a majority."""
    for first, second in (1, 2), (3, 4), (2, 3):
        c.wait_homes()
        clients.wait_more()
        with c.without(first, asleep=True):
            c.nodes[second].pause()
            time.sleep(PAST_RETRIES)
            c.nodes[second].resume()
    clients.wait_more()


def keeps_order(fault, *options, cluster=Cluster, nodes=3):
    with cluster(nodes=nodes, groups=GROUPS, options=options) as c:
        w = Workload(c)
        w.run((w.write, w.observe, w.observe_pipelined, w.listen), fault)


@test(ci=True)
def pipelines_keep_their_order_while_leaders_are_transferred():
    """Breaks if a command overtakes an earlier one that is retried."""
    keeps_order(transfers, "--threads=2")


@test(full=True)
def pipelines_keep_their_order_while_nodes_are_killed_and_paused():
    """Breaks if a write whose reply was lost is executed late or twice, or if
    the death of the client's node leaves a gap in its pipeline."""
    keeps_order(kills)


@test(full=True)
def pipelines_keep_their_order_while_slots_move():
    """Breaks if a group refuses a moved key, but executes the next command."""
    keeps_order(moves)


@test(full=True)
def pipelines_keep_their_order_while_the_network_is_cut():
    """Breaks if a write of a node that was cut off arrives late."""
    keeps_order(partitions, cluster=NetCluster)


@test(full=True)
def pipelines_keep_their_order_while_groups_have_no_majority():
    """Breaks if a command that the node gave up on is executed late."""
    keeps_order(lost_majorities, nodes=4)


@test(full=True)
def http_pipelines_keep_their_order_whatever_the_settings():
    """Breaks if /redis/pipeline depends on redis-mode or redis-ordered."""
    with Cluster(groups=GROUPS, options=(*API, "--redis-ordered=off")) as c:
        w = Workload(c)
        w.run((w.post, w.observe, w.listen), kills, moves)


@test(full=True)
def the_checker_notices_unordered_pipelines():
    """Breaks if the tests above cannot fail, or redis-ordered stays on."""
    with Cluster(groups=GROUPS, options=UNORDERED) as c:
        w = Workload(c)
        with Clients(c, 0, (w.write, w.observe)) as clients:
            def found():
                clients.wait_more()
                return [x for x in w.violations() if OUT_OF_ORDER in x]
            print(f"    {wait_until(found, 60, 'a violation')[0]}")


# ---- one group without a majority ----

INCREMENTS = (
    lambda key: [("INCR", key)],
    lambda key: [("EVAL", "return redis.call('INCR', KEYS[1])", 1, key)],
    lambda key: [("MULTI",), ("INCR", key), ("EXEC",)])


def choose_outage(c):
    """Returns a group, its two followers, and another group that keeps its
    majority without those two nodes."""
    nodes = {int(g["group"]): [int(r["node"]) for r in g["replicas"]]
             for g in json.loads(ask(c, "-o", "json", "map"))["groups"]}
    return next((lost, nodes[lost][1:], kept) for lost, kept in
                itertools.permutations(range(1, c.groups + 1), 2)
                if all(2 * len({*nodes[g]} - {*nodes[lost][1:]}) > len(nodes[g])
                       for g in (0, kept)))


class Pair:
    """A connection that increments `first`, and then `second`."""

    def __init__(self, node, increment, first, second):
        self.r, self.first, self.second = connect(node, 0), first, second
        self.commands, self.replies = [*increment(first), ("INCR", second)], []
        for key in first, second:
            insist(self.r, 0, "SET", key, 0)

    def send(self, part):
        self.r.socket.sendall(b"".join(map(encode, self.commands[part])))

    def receive(self, but=0):
        while len(self.replies) < len(self.commands) - but:
            self.replies.append(self.r.read())

    def first_was_executed(self):
        self.receive()
        counts = [int(insist(self.r, 0, "GET", key))
                  for key in (self.first, self.second)]
        for count, reply in zip(counts, self.replies[-2:]):
            allowed = (1,) if not has_failed(reply) else \
                (0, 1) if reply.startswith("UNKNOWN") else (0,)
            expect(count in allowed, f"{count} executions after {reply}")
        return counts[0]


def outage(c):
    """Sends each pair's first write to a leader that cannot commit it until
    the outage ends. The second write is pipelined, or follows the error reply.
    Returns whether a write was executed after UNKNOWN, and the reordered
    pairs."""
    c.wait_homes()
    lost, followers, kept = choose_outage(c)
    placement = Placement(c)
    alive = [node for node in c.nodes.values() if node.number not in followers]
    waiting, pipelined = (
        [Pair(*x, *(placement.key_in(g, os.urandom(4).hex())
                    for g in (lost, kept)))
         for x in itertools.product(alive, INCREMENTS)] for _ in range(2))
    pairs = waiting + pipelined
    for number in followers:
        c.nodes[number].pause()
    for number in followers:
        os.waitid(os.P_PID, c.nodes[number].process.pid, os.WSTOPPED)
    for pair in pairs:
        pair.send(slice(-1 if pair in waiting else None))
    for pair in waiting:
        pair.receive(but=1)
        pair.send(slice(-1, None))
    # The second write may be held back, so its reply is optional.
    select.select([waiting[-1].r.socket], [], [], PAST_RETRIES)
    # Find the second writes that are already visible. A locked key, whose read
    # blocks, does not count.
    readers = [connect(alive[0], 0) for _ in pairs]
    for r, pair in zip(readers, pairs):
        r.send("GET", pair.second)
    end = time.monotonic() + 5
    early = [pair for r, pair in zip(readers, pairs) if select.select(
        [r.socket], [], [], max(0, end - time.monotonic()))[0] and
        r.read() == b"1"]
    for number in followers:
        c.nodes[number].resume()
    c.wait_healthy()
    executed = [pair for pair in pairs if pair.first_was_executed()]
    return (any(has_failed(pair.replies[-2]) for pair in executed),
            [(x.commands, x.replies) for x in executed if x in early])


def overtaken_in_outage(options):
    """Returns the writes that a later one overtook during an outage. Repeats
    the outage if the leader dropped all the uncommitted writes."""
    with Cluster(nodes=5, groups=10, options=options) as c:
        for _ in range(5):
            was_late, overtaken = outage(c)
            if was_late or overtaken:
                return overtaken
        raise Failure("no write was executed after the reply UNKNOWN")


@test(full=True)
def an_unknown_write_never_takes_effect_after_a_later_one():
    """Breaks if a write in a healthy group overtakes one whose group has lost
    its majority, or if the connection stays blocked after the outage."""
    overtaken = overtaken_in_outage(())
    expect(not overtaken, f"{len(overtaken)} out of order: {overtaken[:3]}")


@test(full=True)
def without_the_order_an_unknown_write_is_overtaken():
    """Breaks if the test above cannot fail, or if an outage of one group holds
    up the other keys of an unordered connection."""
    expect(overtaken_in_outage(UNORDERED), "no write was overtaken")
