"""test_redis.py - the Redis door: random commands answered as a real Redis
answers them, and what its own tools and client libraries make of it."""
import contextlib
import os
import random
import re
import shutil
import subprocess
import threading
import time

from cluster import Cluster, expect, program, wait_until
from harness import shared_cluster, skip, test
from paths import SYSTEM_TESTS
from real_servers import RealRedis
from redis_api.test_redis_scan import stable_cluster, terms, wait_stable
from resp import Error, Resp, encode, tool_options
from tools import absent


def redis_port(c, node=1):
    return c.nodes[node].redis_port


def empty(c):
    """A connection to a cluster without keys."""
    r = Resp(redis_port(c))
    expect(r.ask("FLUSHALL") == "OK", "FLUSHALL")
    return r


# ---- random commands, compared ----

KEYS = [b"a", b"b", b"c", b"{t}1", b"{t}2", b"\x00\xff", b"n1", b"n2"]
PAIRED = [b"b", b"{t}1", b"p1", b"p2"]  # in several groups
FLOATS = [b"f1", b"f2", b"{t}f"]


class Generator:
    """Random commands whose replies do not depend on the moment."""

    def __init__(self, seed):
        self.r = random.Random(seed)

    def key(self):
        return self.r.choice(KEYS)

    def keys(self):
        return [self.key() for _ in range(self.r.randrange(1, 6))]

    def value(self):
        r = self.r
        return r.choice([
            b"", b"x", b"hello world", bytes(r.randbytes(r.randrange(40))),
            str(r.randrange(-1000, 1000)).encode(),
            str(r.randrange(-40, 40) / 4).encode(), b"9223372036854775807",
            b"-9223372036854775808", b"1e3", b" 1", b"01", b"v" * 3000])

    def number(self):
        r = self.r
        return r.choice([r.randrange(-100, 100), r.randrange(-9, 9),
                         9223372036854775807, -9223372036854775808,
                         "x", "", "1.5", "+1"])

    def time(self, absolute=False, seconds=True):
        r = self.r
        if r.random() < .15:
            # Beyond 2^60 ms there is no time here, absolute or not.
            return r.choice(["x", 0, -1, "-9223372036854775808",
                             "-1" if absolute else "9223372036854775807"])
        # Never two that differ by less than what the servers' clocks may.
        n = r.randrange(1000, 10000000, 10) + \
            (int(time.time()) if absolute else 0)
        return n if seconds else n * 1000

    def expiry(self):
        word = self.r.choice(["EX", "PX", "EXAT", "PXAT"])
        return [word, self.time("AT" in word, word[0] == "E")]

    def set(self):
        r, words = self.r, ["SET", self.key(), self.value()]
        for option, often in ((["NX"], .2), (["XX"], .2), (["GET"], .2),
                              (["KEEPTTL"], .1), (self.expiry(), .3),
                              (["foo"], .02), (["EX"], .02)):
            if r.random() < often:
                words += option
        return words

    def expire(self):
        r = self.r
        word = r.choice(["EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"])
        words = [word, self.key(), self.time("AT" in word, word[0] == "E")]
        for option, often in (("NX", .2), ("XX", .2), ("GT", .2),
                              ("LT", .2), ("foo", .02)):
            if r.random() < often:
                words.append(option)
        return words

    def getex(self):
        r = self.r
        return ["GETEX", self.key(), *r.choice(
            [[], ["PERSIST"], self.expiry(), self.expiry(), ["foo"], ["EX"]])]

    def several(self):
        """Commands of two keys, and of bits."""
        r, k, v = self.r, self.key(), self.value()
        a, b = r.choice(PAIRED), r.choice(PAIRED)
        at = r.choice([r.randrange(60), r.randrange(60), -1, "x", 2 ** 32])
        return r.choice([
            ("RENAME", a, b), ("RENAMENX", a, b), ("TOUCH", *self.keys()),
            ("COPY", a, b, *r.choice([[], ["REPLACE"], ["DB"],
                                      ["DB", 99], ["foo"]])),
            ("MSETNX", a, v, b, "x"), ("MSETNX", a),
            ("GETBIT", k, at), ("SETBIT", k, at, r.choice([0, 1, 1, 2, "x"])),
            ("BITCOUNT", k), ("BITCOUNT", k, at, -1),
            ("BITCOUNT", k, r.randrange(-9, 9), r.randrange(-9, 9)),
            ("BITCOUNT", k, r.randrange(-70, 70), r.randrange(-70, 70),
             r.choice(["BIT", "byte", "foo"])),
            ("OBJECT", "REFCOUNT", k), ("OBJECT", "foo", k), ("OBJECT",)])

    def simple(self):
        k, v, n = self.key(), self.value(), self.number()
        small = self.r.randrange(-3, 12)
        return self.r.choice([
            ("GET", k), ("GET", k), ("STRLEN", k), ("TYPE", k),
            ("INCR", k), ("DECR", k), ("INCRBY", k, n), ("DECRBY", k, n),
            # Both are exact in such steps; elsewhere Redis has more digits.
            ("INCRBYFLOAT", self.r.choice(FLOATS), self.r.choice(
                [.25, -1.5, 3, "x", "", "inf", "1e2"])),
            ("GET", self.r.choice(FLOATS)),
            ("INCRBYFLOAT", k, self.r.choice(["x", "inf"])),
            ("APPEND", k, v), ("SETRANGE", k, small, v),
            ("GETRANGE", k, small, self.r.randrange(-12, 12)),
            ("GETRANGE", k, n, 3), ("SETNX", k, v), ("GETSET", k, v),
            ("GETDEL", k), ("PERSIST", k), ("TTL", k), ("PTTL", k),
            ("EXPIRETIME", k), ("PEXPIRETIME", k),
            ("SETEX", k, self.time(), v),
            ("PSETEX", k, self.time(seconds=False), v),
            ("MGET", *self.keys()), ("DEL", *self.keys()),
            ("UNLINK", *self.keys()), ("EXISTS", *self.keys()),
            ("MSET", *[w for key in self.keys() for w in
                       (key, self.value())]),
            ("DBSIZE",), ("KEYS", self.r.choice(
                ["*", "?", "[ab]", "{t}*", "n[^1]", "\\a", "[b-"])),
            ("SCAN", 0, "COUNT", 1000), ("SCAN", 0, "COUNT", 0),
            ("SCAN", "x"), ("RANDOMKEY",), ("PING",), ("PING", v),
            ("ECHO", v), ("SELECT", 0), ("SELECT", n), ("foo", k),
            ("GET",), ("GET", k, v), ("MSET", k), ("set", k, v),
            ("FLUSHDB", "foo")])

    def command(self):
        return self.r.choice([self.set, self.expire, self.getex, self.several,
                              self.simple, self.simple, self.simple,
                              self.simple])()


def alike(command, ours, real):
    """Are the two replies equal, as far as they can be?"""
    name = str(command[0]).upper()
    if name in ("TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME") and \
            isinstance(ours, int) and isinstance(real, int):
        slack = 5000 if name[0] == "P" else 5
        return ours == real if min(ours, real) < 0 \
            else abs(ours - real) <= slack
    if command[:2] == ("OBJECT", "REFCOUNT"):  # small numbers are shared there
        return (ours is None) == (real is None)
    if name == "KEYS" and isinstance(ours, list):
        return sorted(ours) == sorted(real)
    if name == "SCAN" and isinstance(ours, list):
        return True  # a page is of one group: see the test of scans
    if name == "RANDOMKEY":
        return (ours is None) == (real is None) and \
            (ours is None or ours in KEYS + FLOATS + PAIRED)
    return ours == real and isinstance(ours, Error) == isinstance(real, Error)


def compare(ours, real, generator, rounds):
    """Random pipelines to both; the text of the first difference, or None."""
    for _ in range(rounds):
        commands = [generator.command()
                    for _ in range(generator.r.choice([1, 1, 2, 30]))]
        for command, a, b in zip(commands, ours.pipeline(commands),
                                 real.pipeline(commands)):
            if not alike(command, a, b):
                return f"{command!r}: {a!r}, a real Redis says {b!r}"
    return None


def run_differential(seeds, rounds):
    c = shared_cluster()
    with RealRedis() as server:
        for seed in seeds:
            ours, real = empty(c), Resp(server.port)  # both in database 0
            real.ask("FLUSHALL")
            what = compare(ours, real, Generator(seed), rounds)
            expect(what is None, f"seed {seed}: {what}")
            ours.close()
            real.close()


@test
def random_commands_are_answered_as_a_real_redis_does():
    """Breaks if any reply or error text of the supported commands differs."""
    run_differential([1, 2], 300)


@test(long=True)
def many_random_commands_are_answered_as_a_real_redis_does():
    """The same for longer."""
    run_differential([random.randrange(1 << 30) for _ in range(20)], 1500)


@test
def every_node_takes_every_command():
    """Breaks if a node answers for its own groups only, or with MOVED."""
    c = shared_cluster()
    empty(c).close()
    nodes = [Resp(redis_port(c, n)) for n in c.nodes]
    for i in range(60):
        r = nodes[i % len(nodes)]
        expect(r.ask("SET", f"every{i}", i) == "OK", "SET")
        expect(nodes[(i + 1) % len(nodes)].ask("GET", f"every{i}") ==
               str(i).encode(), "GET by another node")
    for r in nodes:
        expect(r.ask("DBSIZE") == 60, "DBSIZE counts the whole cluster")
    for n, r in enumerate(nodes):
        expect(r.ask("DEL", *[f"every{i}" for i in range(n, 60, 3)]) == 20,
               "DEL of keys of several groups")
        r.close()


@test
def every_loop_is_asked():
    """Breaks if a node with several threads tells of one thread's clients or
    keys only."""
    with Cluster(nodes=1, groups=4, options=("--threads", "3")) as c:
        clients = [Resp(redis_port(c)) for _ in range(12)]
        for i, r in enumerate(clients):
            expect(r.ask("CLIENT", "SETNAME", f"client{i}") == "OK", "SETNAME")
        for i in range(400):
            clients[i % 12].ask("SET", f"key{i}", "v")
        for r in clients:
            lines = r.ask("CLIENT", "LIST").decode().splitlines()
            names = {re.search(r" name=(\S*) ", line)[1] for line in lines}
            expect(names == {f"client{i}" for i in range(12)}, names)
            keys = re.search(rb"db0:keys=(\d+)", r.ask("INFO", "keyspace"))
            expect(keys and int(keys[1]) >= 400, "INFO's estimate")
        for r in clients:
            r.close()


@test
def databases_are_keyspaces():
    """Breaks if SELECT leads elsewhere than the keyspace of that name."""
    c = shared_cluster()
    r = empty(c)
    c.cli("keyspace", "drop", "db3")  # another test may have used it
    done = c.cli("keyspace", "create", "db3")
    expect(done.code == 0, f"keyspace create: {done.err}")
    expect(r.ask("SELECT", 3) == "OK", "db3 can be selected at once")
    expect(r.ask("SET", "where", "db3") == "OK", "SET")
    expect(c.cli("-k", "db3", "-o", "raw", "get", "where").out == b"db3",
           "the native door finds it in db3")
    expect(r.ask("DBSIZE") == 1, "DBSIZE of db3")
    expect(r.ask("SELECT", 0) == "OK", "SELECT 0")
    expect(r.ask("GET", "where") is None, "it is not in the default one")
    expect(r.ask("FLUSHALL") == "OK", "FLUSHALL")
    expect(r.ask("SELECT", 3) == "OK" and r.ask("DBSIZE") == 0,
           "FLUSHALL means every database")
    r.close()


@test
def commands_wait_for_a_new_leader():
    """Breaks if the loss of one node is seen by clients of the others as more
    than a delay."""
    with Cluster(3, 6) as c:
        r = Resp(redis_port(c, 1))
        for i in range(50):
            expect(r.ask("SET", f"wait{i}", i) == "OK", "SET")
        c.nodes[2].kill()
        for i in range(50):
            expect(r.ask("SET", f"wait{i}", -i) == "OK", "SET")
        for i in range(50):
            expect(r.ask("GET", f"wait{i}") == str(-i).encode(), "GET")
        r.close()


def check_pipeline(replies, keys, may, n):
    """SETs of n, n+1 ... and GETs in turn: does each GET see what the SETs
    before it allow? `may`: per key, the values it may have. Outcomes are never
    unknown, as the connection stays."""
    refused = 0
    for i in range(0, len(replies), 2):
        key, done, got = keys[i // 2], replies[i], replies[i + 1]
        value = str(n + i // 2).encode()
        if done == "OK":
            may[key] = {value}
        else:
            expect(done.startswith(("LOADING", "TRYAGAIN",
                                    "ERR not executed: ")), done)
            refused += 1
        if isinstance(got, Error):
            continue
        expect(got in may[key], f"{key} is {got}, it may be {may[key]}")
        may[key] = {got}
    return refused


@test(full=True)
def pipelines_keep_their_order_while_leaders_change():
    """Breaks if a write that is asked for again comes behind a later one of
    the same pipeline, or a read before a write."""
    with Cluster(3, 6) as c:
        r = Resp(redis_port(c, 1))
        may = {f"order{i}": {None} for i in range(5)}
        n = refused = 0
        rng = random.Random(7)
        for victim in (2, 3):
            end, goal = time.monotonic() + 4, n + 400
            killed = False
            while time.monotonic() < end or n < goal:
                expect(time.monotonic() < end + 60, f"only {n} commands")
                keys = [rng.choice(list(may)) for _ in range(40)]
                r.socket.sendall(b"".join(
                    encode(("SET", key, n + i)) + encode(("GET", key))
                    for i, key in enumerate(keys)))
                if not killed and time.monotonic() > end - 3.5:
                    c.nodes[victim].kill()
                    killed = True
                refused += check_pipeline([r.read() for _ in range(80)],
                                          keys, may, n)
                n += 40
            c.nodes[victim].start().wait_ready()
            c.wait_healthy()
        print(f"    {n} SETs, {refused} refused", flush=True)
        r.close()


def count_on(port, key, told):
    """INCR until the node closes; what it said is in `told`."""
    r = Resp(port)
    with contextlib.suppress(OSError):
        while True:
            told.append(r.ask("INCR", key))
    r.close()


@test(full=True)
def a_node_that_stops_answers_what_it_has_executed():
    """Breaks if clients of a node that is restarted have to guess what became
    of their last command, or get errors in place of the connection's end."""
    with Cluster(3, 6) as c:
        for victim in c.nodes:
            told = {f"stop{victim}-{i}": [] for i in range(40)}
            threads = [threading.Thread(target=count_on, daemon=True,
                                        args=(redis_port(c, victim), *pair))
                       for pair in told.items()]
            for t in threads:
                t.start()
            wait_until(lambda: all(len(x) > 20 for x in told.values()), 60,
                       "everybody counts")
            expect(c.nodes[victim].stop() == 0, "the node ends")
            for t in threads:
                t.join(30)
                expect(not t.is_alive(), "everybody is disconnected")
            other = Resp(redis_port(c, victim % 3 + 1))
            for key, said in told.items():
                errors = {x for x in said if isinstance(x, Error)}
                expect(not errors, f"{key}: {errors}")
                got = int(other.ask("GET", key))
                expect(got == said[-1] == len(said), f"{key} is {got}, the "
                       f"client was told {said[-1]}")
            other.close()
            c.nodes[victim].start().wait_ready()
            c.wait_healthy()


@test(full=True)
def a_pipeline_without_a_majority_waits_once():
    """Breaks if each command of a pipeline waits as long as the first one for a
    leader that is not there: 500 of them for 40 minutes."""
    with Cluster(3, 6) as c:
        clients = {name: Resp(redis_port(c, 1)) for name in ("early", "late")}
        expect(clients["early"].ask("SET", "before", "1") == "OK", "SET")
        told = {}

        def send(name):
            keys = [f"{name}{i}" for i in range(500)]
            thread = threading.Thread(daemon=True, target=lambda: told.update(
                zip(keys, clients[name].pipeline([("SET", k, 1)
                                                  for k in keys]))))
            thread.start()
            return thread
        for n in (2, 3):
            c.nodes[n].kill()
        # What the node logs while it still leads, or passes on before it has
        # seen the others go, may be executed yet: any number is UNKNOWN.
        threads = [send("early")]
        wait_until(lambda: {r["role"] == "leader" for r in
                            c.replicas_seen().values()} == {False},
                   30, "node 1 answers, and leads nothing")
        threads.append(send("late"))
        for thread in threads:
            thread.join(100)
        expect(len(told) == 1000, "the pipelines are answered")
        for n in (2, 3):
            c.nodes[n].start().wait_ready()
        c.wait_healthy()
        for key, x in told.items():
            expect(isinstance(x, Error), f"{key}: {x}")
            if key.startswith("early") and x.startswith("UNKNOWN"):
                continue
            expect(x.startswith(("LOADING", "TRYAGAIN")), f"{key}: {x}")
            expect(clients["late"].ask("GET", key) is None,
                   f"{key}: {x}, but it was executed")
        for r in clients.values():
            r.close()


# ---- tools and client libraries, as they are ----

def run(words, seconds=120, stdin=b"", **how):
    done = subprocess.run(words, capture_output=True, timeout=seconds,
                          input=stdin, **how)
    out = done.stdout.decode("utf-8", "replace")
    expect(done.returncode == 0, f"{words[:3]}: exit {done.returncode}: "
           f"{out[-1500:]}{done.stderr.decode('utf-8', 'replace')[-1500:]}")
    return out


@test
def redis_cli_works():
    """Breaks if the tool everybody has at hand does not work."""
    c = shared_cluster()
    empty(c).close()
    for tool in ("redis-cli", "valkey-cli"):
        if tool == "valkey-cli" and not shutil.which(tool):
            continue
        for version in ("-2", "-3"):
            at = [tool, version, "-p", str(redis_port(c)),
                  *tool_options(redis_port(c))]
            expect(run([*at, "set", "cli", "a b"]) == "OK\n", "set")
            expect(run([*at, "get", "cli"]) == "a b\n", "get")
            expect(run([*at, "-c", "mget", "cli", "none"]) == "a b\n\n",
                   "mget -c")
            expect(run([*at, "-x", "set", "cli2"], stdin=b"\x00\xff") ==
                   "OK\n", "set -x")
            out = run([*at, "--scan", "--pattern", "cli*"])
            expect(sorted(out.split()) == ["cli", "cli2"], f"--scan: {out}")
            out = run(at, stdin=b"incr n\nnonsense\nget cli\ndel n\n")
            expect("ERR unknown command 'nonsense'" in out and
                   out.startswith("1\n") and "a b" in out, out)
            out = run([*at, "--pipe"], stdin=b"".join(
                b"SET pipe%d %d\r\n" % (i, i) for i in range(500)))
            expect("errors: 0, replies: 500" in out, out)
            run([*at, "flushall"])
    out = run(["redis-cli", *tool_options(redis_port(c)), "--cluster", "info",
               f"127.0.0.1:{c.nodes[1].cluster_port}"])
    expect(re.search(r"\[OK\] 0 keys in \d masters", out), out)


@test(full=True)
def redis_benchmark_works():
    """Breaks if figures cannot be measured with Redis' own tool. It exits at
    the first error reply, so it assumes a disk that never stalls for long.
    --cluster needs two masters, so it runs before the leaders can gather."""
    with Cluster() as c:
        c.wait_homes()
        for options in (["--cluster"], ["--cluster", "-P", "16"], [],
                        ["-P", "16"], ["-3"]):
            port = c.nodes[1].seed_port if "--cluster" in options \
                else redis_port(c)
            out = run(["redis-benchmark", "-p", str(port), "-q", "-c",
                       "20", "-n", "2000", "-r", "1000", "-t",
                       "ping,set,get,incr,mset", *options,
                       *tool_options(redis_port(c))])
            for name in ("SET", "GET", "INCR", "MSET (10 keys)"):
                expect(re.search(re.escape(name) +
                                 r": [\d.]+ requests per second", out),
                       f"{options}: {out[-800:]}")
            expect("rror" not in out, out)


@test(plain="its program is given a port only")
def hiredis_works():
    """Breaks if the C library's view of replies is another."""
    if subprocess.call(["pkg-config", "--exists", "hiredis"]):
        absent("hiredis")
    c = shared_cluster()
    empty(c).close()
    out = run([program("redis_hiredis"), str(redis_port(c))])
    expect(out == "hiredis: ok\n", out)


def run_counting_client(name, *command):
    """The client prints how many keys its listings have repeated. Only an
    election during its run excuses any."""
    with stable_cluster() as c:
        empty(c).close()
        before = wait_stable(c)
        out = run([*command, str(redis_port(c)), str(c.nodes[1].seed_port)])
        expect(out.endswith(f" repeated keys\n{name}: ok\n"), out)
        expect(out.startswith("0 ") or terms(c) != before, out)


@test(plain="its program is given a port only")
def python3_redis_works():
    """Breaks if Python's client, alone or for Redis Cluster, does not work."""
    run_counting_client("python3-redis", "/usr/bin/python3",
                        os.path.join(SYSTEM_TESTS, "clients", "redis_py.py"))


def node_modules():
    """Where deploy/setup put the packages."""
    folder = os.path.join(SYSTEM_TESTS, "clients")
    if not os.path.isdir(os.path.join(folder, "node_modules")):
        skip("its npm packages are not installed: see deploy/setup test")
    return folder


@test(plain="its program is given a port only")
def ioredis_works():
    """Breaks if this client, alone or as a Cluster, does not work."""
    run_counting_client("ioredis", "node",
                        os.path.join(node_modules(), "ioredis.js"))


@test(ci=True, plain="its program is given a port only")
def node_redis_works():
    """Breaks if this client, in RESP2 and RESP3, alone or as a cluster, does
    not work."""
    c = shared_cluster()
    empty(c).close()
    out = run(["node", os.path.join(node_modules(), "node_redis.js"),
               str(redis_port(c)), str(c.nodes[1].seed_port)])
    expect(out == "node-redis: ok\n", out)
