"""test_migration.py - what RedisShake sends, and the program with which
docs/how-to/migrate-from-redis.md compares and copies keys."""
import os
import subprocess

from backups.test_rdb import fill, run, stream_of, streams
from cluster import Cluster, expect
from harness import test
from paths import ROOT
from real_servers import REDIS_7, VALKEY_9, RealRedis, real_cluster
from resp import Error, Resp

HERE = os.path.dirname(os.path.abspath(__file__))
MIGRATE = os.path.join(ROOT, "docs/examples/migrate.py")
PLAIN = "the example connects without TLS"


def captured():
    with open(os.path.join(HERE, "redis_shake_commands.txt")) as f:
        return [[bytes.fromhex(word[2:]) if word.startswith("0x") else word
                 for word in line.split()]
                for line in f if line.strip() and not line.startswith("#")]


def run_migrate(action, source, target, database=0):
    return subprocess.run(
        ["/usr/bin/python3", MIGRATE, action,
         *(f"redis://127.0.0.1:{r.port}/{database}" for r in (source, target))],
        capture_output=True, text=True, timeout=240, check=False)


def refuses(why, source, target):
    done = run_migrate("compare", source, target)
    expect(done.returncode == 2 and why in done.stderr and not done.stdout,
           f"{done}")


def migrate(action, source, target, database=0):
    """Runs migrate.py, and returns the problems that it reports."""
    done = run_migrate(action, source, target, database)
    expect(not done.stderr, done.stderr)
    problems = sorted(done.stdout.splitlines()[:-1])
    expect(done.returncode == bool(problems), f"exit code {done.returncode}")
    return problems


def pending(r, key, group):
    """Returns the group's pending entries, without their idle times."""
    return [(entry, consumer, deliveries) for entry, consumer, _, deliveries
            in r.ask("XPENDING", key, group, "-", "+", 100)]


@test(plain=PLAIN)
def what_redis_shake_sends_has_the_same_effect_as_in_redis():
    """Breaks if a RedisShake command fails, which aborts RedisShake, or leaves
    different data than in Redis. Also breaks if `compare` misses a
    difference."""
    commands = captured()
    with RealRedis() as real, Cluster(1, 4) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        for command, wanted, got in zip(commands, theirs.pipeline(commands),
                                        ours.pipeline(commands)):
            expect(not isinstance(got, Error) and
                   (got == wanted or command[0] == "info"),
                   f"{command}: {got}, not {wanted}")
        for database in 0, 2:
            problems = migrate("compare", theirs, ours, database)
            expect(not problems, f"database {database}: {problems}")
        for group in ("stream:6", "busy"), ("x", "g"), ("y", "g"):
            expect(pending(ours, *group) == pending(theirs, *group), group[0])

        ours.pipeline([["DEL", "a"], ["SET", "new", 1], ["PERSIST", "b"],
                       ["ZINCRBY", "z", 1e-9, "l"], ["PFADD", "hll", "z"],
                       ["XACK", "y", "g", "1-2"]])
        problems = migrate("compare", theirs, ours)
        expect(problems == ["'a' is missing", "'b' differs", "'hll' differs",
                            "'new' is only in the target", "'y' differs",
                            "'z' differs"], f"{problems}")


def timeless(r, key):
    facts, groups = stream_of(r, key, True)
    return facts, [(name, last, [(*p[:2], p[3]) for p in rows], read,
                    [x[0] for x in consumers])
                   for (name, last, rows, read), consumers in groups]


def goes_back(ours, package, reported=()):
    with RealRedis(package) as real:
        theirs = Resp(real.port)
        theirs.ask("SET", "stream 6", "is replaced")
        problems = migrate("copy", ours, theirs)
        expect([p.split(":")[0] for p in problems] == list(reported),
               f"{package}: {problems}")
        problems = migrate("compare", ours, theirs)
        expect(not problems, f"{package}: {problems}")
        for key in ours.ask("KEYS", "stream*"):
            got, wanted = timeless(theirs, key), timeless(ours, key)
            expect(got == wanted, f"{package}, {key}: {str(got)[-400:]}, "
                   f"not {str(wanted)[-400:]}")


def idle_consumers():
    """Yields commands that create streams with idle consumers, and delete
    their pending entries in every way."""
    for n in 6, 9, 12:
        yield from streams(n)
        yield ["XGROUP", "CREATECONSUMER", f"stream {n}", "idle", "new"]
    yield from (["XDEL", "stream 6", "2-0"], ["EXPIRE", "stream 6", 9999],
                ["XTRIM", "stream 9", "MAXLEN", 4],
                ["XTRIM", "stream 12", "MAXLEN", 0])


@test(plain=PLAIN)
def streams_with_idle_consumers_go_back_to_redis_7():
    """Breaks if `copy` fails on such streams, or loses consumer group
    state."""
    with Cluster(1, 1) as c:
        ours = Resp(c.nodes[1].redis_port)
        run(ours, list(idle_consumers()))
        goes_back(ours, REDIS_7)


@test(full=True, plain=PLAIN)
def every_key_goes_back_to_every_server():
    """Breaks if a key is too large for `copy`, if its payload harms the
    target, or if field TTLs are dropped silently."""
    with Cluster(1, 1) as c:
        ours = Resp(c.nodes[1].redis_port)
        fill(ours)
        run(ours, [["XADD", "stream 2500", "*", "f", "t" * 16378],
                   ["XADD", "stream 2097146", "*", "f", "t" * 2097146],
                   ["SET", "string", "x" * (16 << 20)],
                   ["SETRANGE", "sparse", (16 << 20) - 1, "x"]])
        for i in range(2):
            text = str(i) * (9 << 20)
            for command in (["RPUSH", "l"], ["SADD", "e"], ["HSET", "h", i],
                            ["ZADD", "z", i / 7], ["XADD", "x", "*", "f"]):
                run(ours, [[*command, text]])
        goes_back(ours, REDIS_7, [
            f"'fields {n}' was copied, but {n // 2} of its fields will not "
            "expire" for n in (2500, 6)])
        goes_back(ours, "redis-server=8")
        goes_back(ours, VALKEY_9)


@test(full=True, plain=PLAIN)
def hashes_with_field_ttls_go_back_to_valkey():
    """Breaks if copy gives up on a payload that only Redis accepts, or loses a
    field or a deadline."""
    far, fields = 4102444800000, range(1500)
    with RealRedis(VALKEY_9) as real, Cluster(1, 1) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        theirs.ask("HSET", "h", "old", 1)
        ours.pipeline([["HSET", "h", *(x for f in fields for x in (f, -f))],
                       ["HPEXPIREAT", "h", far, "FIELDS", 2, 7, 1400],
                       ["COPY", "h", "expires"], ["EXPIRE", "expires", 9999]])
        for action in "copy", "compare":
            problems = migrate(action, ours, theirs)
            expect(not problems, f"{action}: {problems}")
        ask = "HPEXPIRETIME", "h", "FIELDS", len(fields), *fields
        expect(theirs.ask(*ask) == [far if f in (7, 1400) else -1
                                    for f in fields], "the deadlines")


@test(full=True, plain=PLAIN)
def a_redis_cluster_is_verified_and_gets_its_keys_back():
    """Breaks if migrate.py skips a master, takes a redirection for an absent
    key, or mistakes a part of a database for all of it."""
    with real_cluster() as masters, Cluster(3, 3) as c:
        seed, ours = masters[1], Resp(c.nodes[1].redis_port)
        for r in masters:  # each master accepts only its own keys
            r.pipeline([command for n in range(100) for command in (
                ["SET", f"s{n}", n, "EX", 9999], ["ZADD", f"{{{n}}}z", n, "m"],
                ["XGROUP", "CREATE", f"x{n}", "g", 0, "MKSTREAM"])])
            r.ask("SAVE")
            folder = r.ask("CONFIG", "GET", "dir")[1].decode()
            done = c.cli("load", f"{folder}/dump.rdb")
            expect(done.code == 0, done.err)
        problems = migrate("compare", seed, ours)
        expect(not problems, f"{problems}")

        ours.pipeline([["DEL", *(f"s{n}" for n in range(10))],
                       ["SET", "new", 1]])
        problems = migrate("compare", seed, ours)
        expect(problems == ["'new' is only in the target",
                            *(f"'s{n}' is missing" for n in range(10))],
               f"{problems}")

        for r in masters:
            r.ask("FLUSHALL")
        for action in "copy", "compare":
            problems = migrate(action, ours, seed)
            expect(not problems, f"{action}: {problems}")
        expect(sum(r.ask("DBSIZE") for r in masters) == 291, "all came back")

        refuses("ordinary Redis port", Resp(c.nodes[1].cluster_port), seed)
        masters[0].ask("CLUSTER", "SETSLOT", 0, "MIGRATING",
                       seed.ask("CLUSTER", "MYID"))
        refuses("are moving", seed, ours)
        seed.ask("CLUSTER", "DELSLOTS", 8000)
        refuses("slot 8000", seed, ours)
        masters[2].send("SHUTDOWN", "NOSAVE")
        expect(not masters[2].file.read(), "SHUTDOWN")
        masters[0].ask("CLUSTER", "SETSLOT", 0, "STABLE")
        refuses("did not finish", masters[0], ours)


@test(full=True, plain=PLAIN)
def no_error_counts_as_an_absent_key():
    """Breaks if a failed command makes a key look absent, different or equal:
    the guide would have the user delete or overwrite it."""
    with RealRedis() as one, RealRedis() as other:
        a, b = Resp(one.port), Resp(other.port)
        for r in a, b:
            r.ask("XADD", "k", "1-1", "f", "v")
        reads = "type", "xrange", "xinfo", "pttl"
        for action, r, commands, text in (
                ("compare", a, reads, "was not read from the source"),
                ("compare", b, reads, "was not read from the target"),
                ("compare", a, ["exists"], "was not looked up in the source"),
                ("copy", a, ["dump", "pttl"], "was not read from the source"),
                ("copy", b, ["restore"], "was not written")):
            for command in commands:
                r.ask("ACL", "SETUSER", "default", f"-{command}")
                problems = migrate(action, a, b)
                expect([p.split(":")[0] for p in problems] == [f"'k' {text}"],
                       f"{action} without {command}: {problems}")
                r.ask("ACL", "SETUSER", "default", "+@all")
        a.ask("ACL", "SETUSER", "default", "-scan")
        refuses("scan", a, b)
        a.ask("REPLICAOF", "127.0.0.1", b.port)
        refuses("is a replica", a, b)


@test(plain=PLAIN, full=True)
def documents_and_filters_are_copied_and_compared():
    """Breaks if `compare` ignores their contents, or if `copy` gives up on a
    filter that is too large for DUMP."""
    with Cluster(1, 1) as a, Cluster(1, 1) as b:
        source, target = (Resp(c.nodes[1].redis_port) for c in (a, b))
        run(source, [("JSON.SET", "json", "$", "[1.50,1]"),
                     ("BF.INSERT", "big", "CAPACITY", 20_000_000, "ITEMS", 1)])
        expect(not migrate("copy", source, target), "copy")
        run(target, [("JSON.SET", "json", "$[0]", "1.5")])
        expect(not migrate("compare", source, target), "they are equal")
        run(source, [("BF.ADD", "big", 2)])
        run(target, [("BF.ADD", "big", 3), ("JSON.SET", "json", "[1]", "true")])
        got = migrate("compare", source, target)
        expect(got == ["'big' differs", "'json' differs"], got)
