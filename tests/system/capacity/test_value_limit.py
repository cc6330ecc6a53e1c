"""test_value_limit.py - values above 16 MiB, under a raised value-limit."""
import json
import os
import random

import wire
from backups.test_backup import WAITING, ask
from backups.test_rdb import load, save
from backups.test_rdb_export import dump as dump_rdb, loaded
from cluster import STABLE_LEADERS, Cluster, expect
from harness import test
from history.agents import Agent
from http_api.test_http_keys import scan
from http_client import Http
from real_servers import REDIS_7, RealRedis
from redis_api.test_long_members import far_from_a
from resp import Error, Resp

MIB = 1 << 20
LARGE = random.Random(1).randbytes(20 * MIB)
ADVICE = "coatcheck value-limit"

# What to write, how to read it, and the reply.
CASES = [
    (("SET", "string", LARGE), ("GET", "string"), LARGE),
    (("HSET", "hash", "f", LARGE), ("HGET", "hash", "f"), LARGE),
    (("RPUSH", "list", LARGE), ("LRANGE", "list", "0", "-1"), [LARGE]),
    (("SADD", "set", LARGE), ("SMEMBERS", "set"), [LARGE]),
    (("ZADD", "zset", "1", LARGE), ("ZRANGE", "zset", "0", "-1"), [LARGE]),
    (("XADD", "stream", "1-1", "f", LARGE), ("XRANGE", "stream", "-", "+"),
     [[b"1-1", [b"f", LARGE]]]),
    (("APPEND", "appended", LARGE), ("GET", "appended"), LARGE),
    (("SETRANGE", "range", str(len(LARGE)), "x"), ("GET", "range"),
     bytes(len(LARGE)) + b"x"),
]


def replies(got, want, what):
    expect(got == want, got != want and f"{what}: {str(got)[:200]}")


def advises(got, what):
    expect(isinstance(got, Error) and ADVICE in got, f"{what}: {got!r:.200}")


def multi(r, *commands):
    return r.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def on(key, command):
    return (command[0], key, *command[2:])


def has_all_at(port):
    r = Resp(port)
    for _, read, want in CASES:
        replies(r.ask(*read), want, read)


def has_all(c, node=1):
    has_all_at(c.nodes[node].redis_port)


def refuses_all(c):
    r = Resp(c.nodes[1].redis_port)
    for write, _, _ in CASES:
        advises(r.ask(*on("new", write)), write[0])
    done = c.cli("set", "k", "-", stdin=LARGE)
    expect(done.code and ADVICE in done.err, f"set: {done.err}")
    with Http(c.nodes[1]) as http:
        got = http.request("PUT", "/v1/kv/k", LARGE)
        expect(got.status == 413 and ADVICE.encode() in got.body, f"{got}")


def write_all(c):
    for i, (write, _, _) in enumerate(CASES):
        got = Resp(c.nodes[1 + i % 3].redis_port).ask(*write)
        expect(not isinstance(got, Error), f"{write[0]}: {got}")
    c.set("cli", LARGE)
    with Http(c.nodes[2]) as http:
        expect(http.request("GET", "/v1/kv/cli").body == LARGE, "HTTP GET")
        expect(http.request("PUT", "/v1/kv/cli", LARGE[1:]).status < 300,
               "HTTP PUT")
    expect(c.get("cli") == LARGE[1:], "get")
    ask(c, "del", "cli")


def old_library_gets_an_error(c):
    with wire.Connection(c.nodes[1].port) as old:
        expect(old.get(b"string")[0] == 6, "VALUE_TOO_LARGE")
        expect(old.get(b"none")[0] == 1, "NOT_FOUND, on the same connection")


def restores(path):
    with Cluster(1, 2, init=WAITING) as new:
        ask(new, "restore", path)
        has_all(new)


@test(full=True)
def large_values_pass_every_path():
    """Breaks if a path that carries records keeps the default limit, or follows
    the current limit instead of the highest."""
    with Cluster(3, 2, options=["--http-api"]) as c:
        backup, dump = (os.path.join(c.folder, n) for n in ("backup", "dump"))
        refuses_all(c)
        ask(c, "value-limit", "32M")
        ask(c, "move", "slots", "0-16383", "--to", "1", "--wait")
        ask(c, "archive", "start")
        with Agent(c) as agent:
            agent.wait_restorable()
            write_all(c)
            agent.wait_shipped()
        ask(c, "archive", "stop", "--force")
        old_library_gets_an_error(c)

        ask(c, "value-limit", "16M")
        leader = c.leader_of(1)
        c.nodes[leader].kill()
        c.wait_leader(1, other_than=leader)
        has_all(c, leader % 3 + 1)
        c.nodes[leader].start()
        c.wait_healthy()
        refuses_all(c)
        ask(c, "move", "slots", "0-16383", "--to", "2", "--wait")
        has_all(c)
        ask(c, "backup", backup)
        ask(c, "dump", dump)
        expect(Resp(c.nodes[1].redis_port).ask("LPOP", "list") == LARGE, "LPOP")
        c.stop_all()

        restores(backup)
        restores(agent.path)
        with Cluster(1, 2, options=["--initial-value-mib", "32"]) as new:
            ask(new, "load", dump)
            has_all(new)


@test(ci=True)
def errors_name_the_setting():
    """Breaks if a value that grows past the limit gets no advice."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        replies(r.ask("SETRANGE", "k", 16 * MIB - 1, "x"), 16 * MIB, "SETRANGE")
        r.ask("SETBIT", "bits", 2 ** 31, 1)
        for words in (("APPEND", "k", "x"), ("SETRANGE", "k", 16 * MIB, "x"),
                      ("GET", "bits"), ("GETRANGE", "bits", 0, -1)):
            advises(r.ask(*words), words)
            advises(multi(r, words)[0], words)
            advises(r.ask("EVAL", "return redis.call(unpack(ARGV))", 0, *words),
                    words)
        expect(ADVICE in c.cli("run", "APPEND", "k", "x").err, "run")
        advises(r.ask("RESTORE", "new", 0, LARGE), "RESTORE")
        r.ask("SET", "k", LARGE[:16 * MIB])
        r.ask("RPUSH", "list", LARGE[:9 * MIB])
        r.ask("RPUSH", "list", LARGE[:9 * MIB])
        advises(r.ask("DUMP", "list"), "DUMP")
        said = r.pipeline([("MULTI",), ("SET", "new", 1), ("SET", "k", LARGE),
                           ("EXEC",)])
        advises(said[2], "MULTI")
        replies(r.ask("EXISTS", "new"), 0, "the aborted MULTI")


@test(full=True)
def large_values_move_in_and_out():
    """Breaks if RDB files, DUMP or RESTORE keep the default limit."""
    with RealRedis(REDIS_7) as real, Cluster(1, 2) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        for write, _, _ in CASES:
            theirs.ask(*write)
        fields = [word for i in range(5000) for word in (i, "x" * 100)]
        theirs.ask("HSET", "hash", *fields)
        theirs.ask("PEXPIRE", "hash", 10 ** 9)
        path = save(real)
        load(c, "--dry-run", path, says=ADVICE + " 32M")
        load(c, path, code=4, says=ADVICE + " 32M")
        replies(ours.ask("DBSIZE"), 0, "a refused load")
        ask(c, "value-limit", "32M")
        load(c, path)
        has_all(c)
        replies(ours.ask("HLEN", "hash"), 5001, "HLEN")
        expect(ours.ask("TTL", "hash") > 0, "the deadline")

        for _, read, want in CASES:
            for source, target in (theirs, ours), (ours, theirs):
                payload = source.ask("DUMP", read[1])
                replies(target.ask("RESTORE", read[1], 0, payload, "REPLACE"),
                        "OK", read[1])
                replies(target.ask(*read), want, read)

        ours.ask("SETBIT", "bits", 40 * MIB * 8, 1)
        with loaded(REDIS_7, dump_rdb(c, "redis-7.0")) as back:
            has_all_at(back.port)
            replies(Resp(back.port).pipeline([("BITPOS", "bits", 1),
                                              ("BITCOUNT", "bits")]),
                    [40 * MIB * 8, 1], "the bitmap")


@test(full=True)
def large_values_pass_transactions():
    """Breaks if MULTI, a script or a command across groups refuses or loses a
    large value, or if a refusal leaves a part of its writes."""
    with Cluster(3, 2, options=STABLE_LEADERS) as c:
        ask(c, "value-limit", "32M")
        r, far = Resp(c.nodes[1].redis_port), far_from_a(c, "far")
        for write, read, want in CASES:
            got = multi(r, on("{a}1", write), ("EXPIRE", "{a}1", 600),
                        on("{a}1", read))
            replies(got[1:], [1, want], f"{write[0]} in one group")
            replies(r.ask("RENAME", "{a}1", far), "OK", f"RENAME {read[1]}")
            replies(r.ask("COPY", far, "{a}2"), 1, f"COPY {read[1]}")
            replies(multi(r, on("{a}2", read)), [want], f"copied {read[1]}")
            expect(r.ask("TTL", "{a}2") > 0, "the deadline")
            got = multi(r, ("DEL", far, "{a}2"), on("{a}1", write))
            replies(got[0], 2, f"{write[0]} across groups")
            replies(r.ask(*on("{a}1", read)), want, read)
            r.ask("DEL", "{a}1")

        r.ask("WATCH", "{a}1")
        replies(multi(r, ("SET", "{a}1", LARGE), ("ECHO", LARGE)),
                ["OK", LARGE], "WATCH and ECHO")
        replies(r.ask("EVAL", "redis.call('set', KEYS[2], ARGV[1]) "
                      "return #redis.call('get', KEYS[1])", 2, "{a}1", far,
                      LARGE), len(LARGE), "EVAL")
        replies(r.ask("EVAL", "return redis.call('append', KEYS[1], 'x')", 1,
                      far), len(LARGE) + 1, "APPEND in a script")
        replies(r.ask("MGET", "{a}1", far), [LARGE, LARGE + b"x"], "MGET")

        for commands in ([("GET", "{a}1")], [("PUBLISH", "news", LARGE)],
                         [("EVAL", "return 1", 0, LARGE)]):
            got = multi(r, ("DEL", far), *commands)
            expect(isinstance(got, Error), commands[0][0])
        ask(c, "value-limit", "16M")
        advises(r.ask("EVAL", "redis.call('del', KEYS[1]) redis.call('set', "
                      "KEYS[2], redis.call('get', KEYS[2]))", 2, far, "{a}1"),
                "a script under the lowered limit")
        replies(r.ask("RENAME", far, "{a}1"), "OK", "RENAME, lowered")
        for node in c.nodes:
            c.nodes[node].kill()
            c.nodes[node].start()
            c.wait_healthy()
        replies(Resp(c.nodes[1].redis_port).ask("GET", "{a}1"), LARGE + b"x",
                "GET after the restarts")


@test(ci=True)
def long_strings_are_listed_as_strings():
    """Breaks if a scan or a watch gives a long string another type or value."""
    with Cluster(1, 1, options=["--http-api"]) as c, Http(c.nodes[1]) as http:
        ask(c, "value-limit", "32M")
        r, text = Resp(c.nodes[1].redis_port), "ab" * 9 * MIB
        r.ask("SET", "k", text)
        version = json.loads(ask(c, "-o", "json", "set", "z", "1"))["version"]
        r.ask("APPEND", "k", "c")
        entry = scan(http, "prefix=k")[0][0]
        replies((entry["type"], entry.get("value")), ("string", text + "c"),
                "scan")
        event = json.loads(ask(c, "-o", "json", "watch", "k", "-n", "1",
                               "--after", str(version)))
        expect(event.get("value_omitted") and "type" not in event, event)
