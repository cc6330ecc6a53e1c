"""test_redis_batches.py - pipelined commands share commits, and still behave
as if each had been sent by itself."""
import hashlib
import json
import random
import re

from backups.test_backup import ask
from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from redis_api.test_redis_messages import listener
from redis_api.test_redis_tracking import Cache
from redis_txn.test_redis_multi import transaction
from redis_txn.test_scripts import fails, same
from resp import Error, encode
from scrape import metric
from spread import Placement, connect

GET = "return redis.call('get', ARGV[1])"
INCR = "return redis.call('incr', KEYS[1])"
ANNOUNCE = "redis.call('publish', 'batches', ARGV[1]) " + INCR
INCR_SHA = hashlib.sha1(INCR.encode()).hexdigest()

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
    "keyless": lambda a, b: [("EVAL", GET, 0, a)],
    "multi": lambda a, b: transaction(("INCR", a), ("GET", b)),
    "guests": lambda a, b: transaction(("ECHO", 1), ("INCR", a), ("PING",)),
    "aborted": lambda a, b: transaction(("INCR", a), ("GET",), ("INCR", b)),
    "exists": lambda a, b: [("EVAL", INCR, 1, a),
                            ("SCRIPT", "EXISTS", INCR_SHA)],
    "reading": lambda a, b: transaction(("GET", a), ("PUBLISH", "nobody", 1)),
    "empty": lambda a, b: transaction(),
    "message": lambda a, b: transaction(("PUBLISH", "nobody", 1)),
    "discard": lambda a, b: [("MULTI",), ("INCR", a), ("DISCARD",)],
    "publish": lambda a, b: [("PUBLISH", "nobody", a)],
    "local": lambda a, b: [("PING",), ("CLIENT", "GETNAME")],
    "load": lambda a, b: [("SCRIPT", "LOAD", INCR)],
    "wait": lambda a, b: [("WAIT", 0, 0)],
    "wrong": lambda a, b: [("GET",), ("NOSUCH", a), ("SET", a, 1, "EX", 0)],
}
MIXES = ("script", "multi", "script get", "set publish", "get mset", "update",
         "mget set", "guests", "script wait local", "script load",
         "script publish", "script aborted", "script empty", "set message",
         "exists", " ".join(KINDS))


def syncs(c):
    return metric(c.nodes[1], "coatcheck_log_sync_duration_seconds_count")


def scripts(keys):
    return [("EVAL", INCR, 1, key) for key in keys]


def check_mix(c, database, kinds, seed, most=30):
    rng = random.Random(seed)
    keys = [f"mix:{i}" for i in range(30)]
    commands = [command for _ in range(200) for command in
                KINDS[rng.choice(kinds)](*rng.sample(keys, 2))]
    commands.append(("MGET", *keys))
    r = connect(c.nodes[1], database)
    r.ask("DEL", *keys)
    wanted = [r.ask(*command) for command in commands]
    counts = []
    while len(counts) < 3 and min(counts, default=most + 1) > most:
        r.ask("DEL", *keys)
        before = syncs(c)
        got = r.pipeline(commands)
        counts.append(syncs(c) - before)
        for command, ours, theirs in zip(commands, got, wanted):
            expect(ours == theirs, f"{kinds}, seed {seed}: {command} gave "
                   f"{ours}, but {theirs} by itself")
    # Check only the lowest sync count: the log entries of different groups may
    # happen to be synced separately.
    expect(min(counts) <= most, f"{kinds}, seed {seed}: {counts} syncs")
    r.ask("DEL", *keys)
    r.close()


@test
def a_mixed_pipeline_shares_its_commits():
    """Breaks if commands commit one by one, or a batch changes a reply."""
    check_mix(shared_cluster(), 0, list(KINDS), 1)


@test(full=True)
def no_mix_costs_a_commit_per_command():
    """Checks that random command mixes share commits, ordered or not, in
    both kinds of database."""
    rng = random.Random(47)
    mixes = [mix.split() for mix in MIXES] + \
        [rng.sample(list(KINDS), rng.randint(2, 4)) for _ in range(14)]
    for options in [], ["--redis-ordered=off"]:
        with Cluster(options=options) as c:
            for seed, kinds in enumerate(mixes):
                for database in 0, 1:
                    check_mix(c, database, kinds, seed)


def announcing(key, number, *more):
    return transaction(("INCR", key), ("PUBLISH", "batches", number), *more)


@test
def nothing_overtakes_a_batched_message():
    """Breaks if a message is lost or doubled, or if that of a script or a
    transaction arrives before an earlier PUBLISH."""
    c = shared_cluster()
    ear = listener(c.nodes[1], "SUBSCRIBE", "batches")
    for keys in [f"announced:{i}" for i in range(20)], ["announced"] * 20:
        for way in range(3):
            r = connect(c.nodes[1], 0)
            r.pipeline([command for i, key in enumerate(keys) for command in (
                *scripts([key]), ("PUBLISH", "batches", 2 * i),
                *([("PUBLISH", "batches", 2 * i + 1)],
                  [("EVAL", ANNOUNCE, 1, key, 2 * i + 1)],
                  announcing(key, 2 * i + 1))[way])])
            heard = [int(ear.read()[2]) for _ in range(40)]
            same(sorted(heard), list(range(40)))
            expect(all(n == max(heard[:at + 1]) for at, n in enumerate(heard)
                       if n % 2 == 0), f"way {way}: {heard}")
            same(sum(int(r.ask("GETDEL", key)) for key in set(keys)),
                 40 if way else 20)
            r.close()
    ear.close()


@test(full=True)
def publishing_transactions_stay_in_their_group():
    """Breaks if a single-group transaction with a PUBLISH runs at the
    coordinator, where a later message from the group's leader could overtake
    its message. Also breaks if such transactions are never batched. A
    transaction was batched with the script if their writes share a version."""
    with Cluster() as c:
        a, b = Placement(c).apart("a", "b")
        r = connect(c.nodes[1], 0)
        ear = listener(c.nodes[2], "SUBSCRIBE", "batches")
        beside = f"{{{a}}}beside"

        def version(key):
            return json.loads(c.cli("-o", "json", "get", key).text)["version"]
        for script, more, shared in (
                ((INCR, 1, beside), [], True),
                ((INCR, 2, beside, b), [("INCR", b)], True),
                ((INCR, 2, beside, b), [], False),
                ((f"redis.call('incr', '{b}') {INCR}", 1, beside), [], False)):
            r.pipeline([x for i in range(8) for x in
                        (*announcing(a, i, *more), ("EVAL", *script))])
            same([int(ear.read()[2]) for _ in range(8)], list(range(8)))
            expect((version(a) == version(beside)) == shared, f"{script}")
        same(r.ask("MGET", a, beside), [b"32"] * 2)


@test(full=True)
def any_unknown_write_holds_any_later_command():
    """Breaks if an ordered connection uses a healthy group while a write of its
    own may still take effect in a paused one."""
    def kinds(key):
        return [scripts([key]), scripts([key] * 5), transaction(("INCR", key)),
                [("BLPOP", key, 1)], [("SET", key, 1)]]
    with Cluster(replicas=1) as c:
        c.wait_homes()
        place = Placement(c)
        hosts = {c.leader_of(group): group for group in place.groups}
        up = c.leader_of(0)
        down = up % 3 + 1
        healthy = place.key_in(hosts[up], "healthy")
        later = [*kinds(healthy), [("FLUSHDB",)], [("PUBLISH", "nobody", 1)]]
        # A connection for each pair: the first refusal of a pipeline would
        # also refuse its later writes. A pop is never first: it is awaited.
        pairs = [(kinds(place.key_in(hosts[down], f"paused{i}.{k}"))[i], second)
                 for i in (0, 1, 2, 4) for k, second in enumerate(later)]
        clients = [connect(c.nodes[up], 0) for _ in pairs]
        same(clients[0].ask("SET", place.key_in(hosts[down], "warm"), 1), "OK")
        with c.without(down, asleep=True):
            for r, (first, _) in zip(clients, pairs):
                r.socket.sendall(b"".join(map(encode, first)))
            for r, (first, second) in zip(clients, pairs):
                fails([r.read() for _ in first][-1], "UNKNOWN")
                r.socket.sendall(b"".join(map(encode, second)))
            for r, (_, second) in zip(clients, pairs):
                errors = [reply for reply in [r.read() for _ in second]
                          if reply not in ("OK", "QUEUED")]
                fails(errors[0], "still unknown")
                fails(errors[-1], "not executed")
        for n, r in enumerate(clients, 1):
            wait_until(lambda: r.ask("INCR", healthy) == n, 20, "it goes on")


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
    with Cluster() as c:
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
    with Cluster() as c:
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


@test
def a_change_before_the_replay_invalidates_a_batched_read():
    """Breaks if a client cache misses a change made after a batched GET ran,
    but before its reply was sent. The PUBLISH commands delay that reply."""
    cache = Cache(shared_cluster().nodes[1])
    key = b"batched:cached"
    for read in ("GET", key), ("EVAL", GET, 0, key):
        commands = [*scripts([key]),
                    *[("PUBLISH", "nobody", 1), ("WAIT", 0, 0)] * 40, read,
                    ("EVAL", "redis.call('del', ARGV[1])", 0, key)]
        cache.r.socket.sendall(b"".join(map(encode, commands)))
        cache.values[key] = [cache.reply() for _ in commands[:-1]][-1]
        cache.reply()
        wait_until(lambda: cache.ask(("PING",)) and key not in cache.values,
                   20, f"the invalidation after {read[0]}")
    cache.r.close()


@test(full=True)
def rights_and_quotas_refuse_only_their_own_commands():
    """Breaks if a batch bypasses rights or quotas, or fails as a whole."""
    with Cluster(1, 2, secure=False) as c:
        r = connect(c.nodes[1], 0)
        keys = [f"mine:{i}" for i in range(6)]
        r.pipeline(scripts(keys))
        ask(c, "keyspace", "alter", "default", "--keys-max", "20")
        got = r.pipeline([x for i in range(60) for x in
                          (("SET", f"new:{i}", 1), ("INCR", keys[0]))])
        same(got[1::2], list(range(2, 62)))
        expect(got[0] == "OK" and isinstance(got[-2], Error), f"{got}")
        for name, *rules in ("boss", "~*", "&*", "+@all"), \
                ("app", "~mine:*", "+@read", "+@write"):
            same(r.ask("ACL", "SETUSER", name, "on", ">a long secret", *rules),
                 "OK")
            same(r.ask("AUTH", name, "a long secret"), "OK")
        got = r.pipeline([*scripts(keys[1:]), ("EVAL", GET, 0, "new:0"),
                          ("GET", "new:0"), *scripts(keys[1:])])
        expect("can't access" in got.pop(5) and "NOPERM" in got.pop(5), "read")
        same(got, [2] * 5 + [3] * 5)
