"""test_redis_batches.py - pipelined commands share commits, and still behave
as if each had been sent by itself."""
import random
import re

from cluster import Cluster, expect
from harness import shared_cluster, test
from resp import Error, encode
from scrape import metric
from spread import Placement, connect
from test_redis_messages import listener
from test_redis_multi import transaction
from test_scripts import same

INCR = "return redis.call('incr', KEYS[1])"
ANNOUNCE = "redis.call('publish', 'batches', ARGV[1]) " + INCR
STANDALONE = ["--redis-mode", "standalone"]

KINDS = {
    "set": lambda a, b: [("SET", a, 7)],
    "get": lambda a, b: [("GET", a)],
    "length": lambda a, b: [("STRLEN", a), ("LLEN", b)],
    "update": lambda a, b: [("GET", a), ("INCR", a)],
    "push": lambda a, b: [("RPUSH", a, "x")],
    "mset": lambda a, b: [("MSET", a, 1, b, 2)],
    "mget": lambda a, b: [("MGET", a, b)],
    "rename": lambda a, b: [("RENAME", a, b)],
    "delete": lambda a, b: [("DEL", a, b)],
    "script": lambda a, b: [("EVAL", INCR, 1, a)],
    "keyless": lambda a, b: [("EVAL", "return redis.call('get', ARGV[1])", 0,
                              a)],
    "multi": lambda a, b: transaction(("INCR", a), ("GET", b)),
    "guests": lambda a, b: transaction(("PUBLISH", "nobody", 1), ("INCR", a),
                                       ("PING",)),
    "reading": lambda a, b: transaction(("GET", a), ("PUBLISH", "nobody", 1)),
    "discard": lambda a, b: [("MULTI",), ("INCR", a), ("DISCARD",)],
    "publish": lambda a, b: [("PUBLISH", "nobody", a)],
    "local": lambda a, b: [("PING",), ("CLIENT", "GETNAME")],
    "wait": lambda a, b: [("WAIT", 0, 0)],
    "wrong": lambda a, b: [("GET",), ("NOSUCH", a), ("SET", a, 1, "EX", 0)],
}
MIXES = ("script", "multi", "script get", "set publish", "get mset", "update",
         "mget set", "guests", "script wait local", " ".join(KINDS))


def syncs(c):
    return metric(c.nodes[1], "coatcheck_log_sync_duration_seconds_count")


def scripts(keys):
    return [("EVAL", INCR, 1, key) for key in keys]


def check_mix(c, database, kinds, seed):
    rng = random.Random(seed)
    keys = [f"mix:{i}" for i in range(30)]
    commands = [command for _ in range(200) for command in
                KINDS[rng.choice(kinds)](*rng.sample(keys, 2))]
    commands.append(("MGET", *keys))
    r = connect(c.nodes[1], database)
    r.ask("DEL", *keys)
    wanted = [r.ask(*command) for command in commands]
    counts = []
    while len(counts) < 3 and min(counts, default=99) > 30:
        r.ask("DEL", *keys)
        before = syncs(c)
        got = r.pipeline(commands)
        counts.append(syncs(c) - before)
        for command, ours, theirs in zip(commands, got, wanted):
            expect(ours == theirs, f"{kinds}, seed {seed}: {command} gave "
                   f"{ours}, but {theirs} by itself")
    # The groups' entries of one step may be synced separately.
    expect(min(counts) <= 30, f"{kinds}, seed {seed}: {counts} syncs")
    r.ask("DEL", *keys)
    r.close()


@test
def a_mixed_pipeline_shares_its_commits():
    """Breaks if commands commit one by one, or a batch changes a reply."""
    check_mix(shared_cluster(), 0, list(KINDS), 1)


@test(full=True)
def no_mix_costs_a_commit_per_command():
    """The same for random mixes, in both modes and both kinds of database."""
    rng = random.Random(47)
    mixes = [mix.split() for mix in MIXES] + \
        [rng.sample(list(KINDS), rng.randint(2, 4)) for _ in range(14)]
    for options in [], STANDALONE:
        with Cluster(options=options) as c:
            for seed, kinds in enumerate(mixes):
                for database in 0, 1:
                    check_mix(c, database, kinds, seed)


@test
def a_batch_publishes_each_message_once_and_in_order():
    """Breaks if the messages of PUBLISH, MULTI and scripts pass each other."""
    c = shared_cluster()
    r, ear = connect(c.nodes[1], 0), listener(c.nodes[2], "SUBSCRIBE", "batches")
    keys = [f"announced:{i}" for i in range(30)]
    for ways in 1, 3:
        r.pipeline([command for i, key in enumerate(keys) for command in (
            [("INCR", key), ("PUBLISH", "batches", i)],
            [("EVAL", ANNOUNCE, 1, key, i)],
            transaction(("INCR", key), ("PUBLISH", "batches", i)))[i % ways]])
        r.ask("PUBLISH", "batches", 30)
        same([int(ear.read()[2]) for _ in range(31)], list(range(31)))
    r.ask("DEL", *keys)
    r.close()
    ear.close()


@test
def batched_commands_are_counted_muted_and_refused_singly():
    """Breaks if a command's statistics, CLIENT REPLY or NOSCRIPT change."""
    r = connect(shared_cluster().nodes[1], 0)
    keys = [f"singly:{i}" for i in range(20)]

    def calls():
        found = re.search(rb"cmdstat_eval:calls=(\d+)",
                          r.ask("INFO", "commandstats"))
        return int(found[1]) if found else 0
    before = calls()
    r.socket.sendall(b"".join(map(encode, [
        *scripts(keys), ("CLIENT", "REPLY", "SKIP"), *scripts(keys),
        ("EVALSHA", "0" * 40, 0), *scripts(keys)])))
    got = [r.read() for _ in range(60)]
    expect(got.pop(39).startswith("NOSCRIPT"), "no NOSCRIPT")
    same(got, [1] * 20 + [2] * 19 + [3] * 20)
    same(calls() - before, 60)
    r.ask("DEL", *keys)
    r.close()


@test(full=True)
def batched_commands_keep_their_own_limits():
    """Breaks if replies that are too large together, or one endless script,
    fail other commands or execute them twice."""
    with Cluster(options=STANDALONE) as c:
        r = connect(c.nodes[1], 0)
        keys = [f"limit:{i}" for i in range(20)]
        value = b"x" * (1 << 20)
        r.ask("SET", "large", value)
        got = r.pipeline([x for key in keys
                          for x in (("INCR", key), ("GET", "large"))])
        expect(got == [1, value] * 20, "writes between large replies")
        got = connect(c.nodes[2], 0).pipeline([("GET", "large")] * 20)
        expect(got == [value] * 20, "large replies")
        got = connect(c.nodes[3], 0).pipeline(
            [*scripts(keys), ("EVAL", "while true do end", 1, "k"),
             *scripts(keys)])
        expect("after 5 seconds" in got.pop(20), "the script did not end")
        same(got, [2] * 20 + [3] * 20)


@test(full=True)
def ordered_reads_write_no_log():
    """Breaks if a pipeline of reads takes locks."""
    with Cluster(options=STANDALONE) as c:
        r = connect(c.nodes[1], 0)
        r.pipeline([x for i in range(10) for x in
                    (("SET", f"s{i}", i), ("HSET", f"h{i}", "f", i))])
        reads = [x for i in range(11) for x in
                 (("GET", f"s{i}"), ("HGET", f"h{i}", "f"))]
        wanted = [r.ask(*command) for command in reads]
        before = syncs(c)
        for _ in range(100):
            same(r.pipeline(reads), wanted)
        expect(syncs(c) - before < 50, "the reads were logged")


@test(full=True)
def healthy_groups_serve_pipelines_without_the_coordinator():
    """Breaks if a batch makes commands depend on a group that they do not use.
    Each node is down in turn, so the coordinator's is too."""
    with Cluster(replicas=1) as c:
        c.wait_homes()
        place = Placement(c)
        hosts = {group: c.leader_of(group) for group in place.groups}
        for down in sorted(set(hosts.values())):
            keys = [place.key_in(group, f"up{down}") for group in hosts
                    if hosts[group] != down]
            lost = [place.key_in(group, "down") for group in hosts
                    if hosts[group] == down]
            r = connect(c.nodes[down % 3 + 1], 0)
            with c.without(down, asleep=False):
                expect(isinstance(r.ask("GET", lost[0]), Error), "not down")
                got = r.pipeline(scripts(keys * 5 + lost[:1]))
                expect(isinstance(got.pop(), Error), "a lost group answered")
                same(got, [n + 1 for n in range(5) for _ in keys])
