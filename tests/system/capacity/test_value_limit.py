"""test_value_limit.py - values above 16 MiB, under a raised value-limit."""
import os
import random

import wire
from backups.test_backup import WAITING, ask
from cluster import Cluster, expect
from harness import test
from history.agents import Agent
from http_client import Http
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


def has_all(c, node=1):
    r = Resp(c.nodes[node].redis_port)
    for _, read, want in CASES:
        got = r.ask(*read)
        expect(got == want, f"{read}: {str(got)[:200]}")


def refuses_all(c):
    r = Resp(c.nodes[1].redis_port)
    for write, _, _ in CASES[:-1]:
        got = r.ask(*write)
        expect(isinstance(got, Error) and ADVICE in got, f"{write[0]}: {got}")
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
        done = new.cli("restore", path)
        expect(done.code and ADVICE in done.err, f"restore: {done.err}")
        ask(new, "value-limit", "32M")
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
        ask(c, "archive", "stop")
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
