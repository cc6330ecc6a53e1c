"""What applications see of a standby, and how they find the new primary:
docs/how-to/region-loss.md."""
import contextlib
import pathlib
import re
import shutil
import subprocess

import login
from applications import Queue, Writer, example, running
from cluster import (Cluster, authority_of, expect, free_base_port, program,
                     wait_until)
from harness import skip, test
from history.agents import ask
from http_client import Http
from paths import ROOT
from redis_api.test_redis import node_modules
from resp import Resp
from scrape import fetch
from standby.regions import regions, start_agent, wait_caught_up

READONLY = "READONLY You can't write against a read only replica."
GET = "return redis.call('GET', KEYS[1])"
PLAIN = "its clients are set up without TLS"


def switch(old, new):
    ask(new, "standby", "switch", "--from", old.endpoints)


def redis(c):
    return Resp(c.nodes[1].redis_port)


def check_replies(r, *cases):
    """Each case is a command and its reply. They run singly and pipelined."""
    commands = [case[:-1] for case in cases]
    for replies in [r.ask(*c) for c in commands], r.pipeline(commands):
        wrong = [(c, got) for c, got in zip(cases, replies) if got != c[-1]]
        expect(not wrong, f"{wrong}")


@test(full=True)
def a_standby_answers_like_a_redis_replica():
    """Breaks if a write looks applied, or spoils the reads around it."""
    with regions() as (east, west):
        e = redis(east)
        e.ask("SET", "k", "v")
        stored = e.ask("SCRIPT", "LOAD", GET)
        e.ask("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function{"
              "function_name='f', flags={'no-writes'}, callback="
              f"function(KEYS) {GET} end}}")
        wait_caught_up(east, west)
        w, listener = redis(west), redis(west)
        listener.ask("SUBSCRIBE", "news")
        local = w.ask("SCRIPT", "LOAD", GET + " -- local")
        check_replies(
            w, ("EVAL", GET, 1, "k", b"v"), ("SET", "k", "x", READONLY),
            ("GET", "k", b"v"), ("EVALSHA", stored, 1, "k", b"v"),
            ("EVALSHA", local, 1, "k", b"v"), ("FCALL_RO", "f", 1, "k", b"v"),
            ("EVAL", "return redis.call('DEL', KEYS[1])", 1, "k", READONLY),
            ("SCRIPT", "EXISTS", stored, local, [1, 1]),
            ("FUNCTION", "FLUSH", READONLY), ("BLPOP", "q", 0, READONLY),
            ("COAT.LOCK", "l", 100, "WAIT", 600000, READONLY),
            ("COAT.UNLOCK", "l", 1, READONLY),
            ("COAT.RENEW", "l", 1, 100, READONLY),
            ("COAT.ONCE", "id", "SET", "k", "x", READONLY),
            ("COAT.FENCE", 1, "SET", "k", "x", READONLY),
            ("COAT.ONCE", "id", "GET", "k", b"v"),
            ("MULTI", "OK"), ("GET", "k", "QUEUED"), ("EXEC", [b"v"]),
            ("MULTI", "OK"), ("DEL", "k", READONLY),
            ("EXEC", "EXECABORT Transaction discarded because of previous "
             "errors."),
            ("PUBLISH", "news", "x", 1), ("PFCOUNT", "none", 0),
            ("SELECT", 3, "OK"), ("GET", "k", None), ("FLUSHDB", READONLY),
            ("SET", "k", "x", READONLY), ("SELECT", 0, "OK"))
        for words in ("COAT.SCAN", "k"), ("COAT.CHANGES", "k", "$", "BLOCK", 0):
            said = w.ask(*words)
            expect(said == READONLY or "standby" in said, (words, said))
        expect("compiling" in w.ask("SCRIPT", "LOAD", "return ("), "bad Lua")
        expect(w.ask("ROLE")[0] == b"slave", "ROLE")
        expect(b"role:slave" in w.ask("INFO", "replication"), "INFO")
        expect(w.ask("HELLO", 3)[b"role"] == b"replica", "HELLO")


def expect_closed(r, what):
    with contextlib.suppress(ConnectionError):
        expect(False, f"{what} got {r.read()!r}")


@test(full=True)
def a_former_primary_sends_its_clients_away():
    """Breaks if a pool, subscriber or worker stays with the old cluster, or if
    an HTTP retry executes twice."""
    def increment(http):
        for i, (path, body) in enumerate(4 * [
                ("/v1/kv/k{}?incr=1", None), ("/redis/incr/r{}", None),
                ("/redis/pipeline", [["INCR", "p"], ["DECR", "q2"]]),
                ("/v1/txn", {"then": [{"op": "incr", "key": key}
                                      for key in "abcd"]})]):
            got = http.request("POST", path.format(i), body,
                               {"Idempotency-Key": f"k{i}"})
            expect(got.status == 200 and
                   got.body == replies.setdefault(i, got.body), (path, got))
        return http.request("POST", "/redis", ["INCR", "n"],
                            {"Idempotency-Key": "a" * 20}).json()

    replies = {}

    with regions(options=["--http-api"]) as (east, west), \
            Http(east.nodes[1]) as old, Http(west.nodes[1]) as new:
        idle, listener, worker = (redis(east) for _ in range(3))
        listener.ask("SUBSCRIBE", "news")
        worker.send("BLPOP", "q", 0)
        expect(increment(old) == {"result": 1}, "the first attempt")
        switch(east, west)
        expect_closed(idle, "an idle client")
        expect_closed(listener, "a subscriber")
        expect_closed(worker, "a worker")
        got = old.request("GET", "/v1/kv/n")
        expect(got.body == b"1" and got.headers["Connection"] == "close", got)
        for http in old, new:
            expect(increment(http) == {"result": 1}, "a retry")
        for request in (("PUT", "/v1/kv/n", b"5"), ("GET", "/v1/watch"),
                        ("PUT", "/v1/kv/n", b"5", {"Idempotency-Key": "b" * 8}),
                        ("POST", "/redis", ["DEL", "n"])):
            got = old.request(*request)
            expect(got.status == 503 and b"READONLY" in got.body,
                   f"{request}: {got}")
        codes = [fetch(c.nodes[1], path)[0] for c in (east, west)
                 for path in ("/readyz", "/servingz", "/primaryz")]
        expect(codes == [200, 200, 503, 200, 200, 200], f"{codes}")


@contextlib.contextmanager
def haproxy(east, west, offset):
    """Runs the guide's configuration for the port at this offset from 7410."""
    def locate(match):
        node = (east if match[2] == "east" else west).nodes.get(int(match[3]))
        return f"{match[1]}{node.host}:{node.port + offset} " \
            f"port {node.http_port}" if node else ""

    path = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy")
    if not path:
        skip("haproxy is not installed: see deploy/setup test")
    guide = pathlib.Path(ROOT, "docs/how-to/region-loss.md").read_text()
    text = re.search(r"```haproxy\n(.*?)```", guide, re.S)[1]
    text = re.sub(r"(.* )(east|west)(\d):.*", locate, text)
    address = f"127.0.0.1:{free_base_port(1) + 10}"
    file = pathlib.Path(east.folder, "haproxy.cfg")
    log = file.with_suffix(".log")
    file.write_text(
        re.sub(".*# TLS", "", text).replace("127.0.0.1:6379", address))
    with running([path, "-f", file], log):
        wait_until(lambda: log.read_text().count("is DOWN") >= len(west.nodes),
                   20, "HAProxy has checked the standby")
        yield address


@test(ci=True, plain=PLAIN)
def the_library_follows_switches_and_a_promotion():
    """Breaks if a pipelined increment is lost, repeated or reordered, or if a
    read returns a standby's data."""
    def counters(c):
        with contextlib.closing(redis(c)) as r:
            return [int(n or 0) for n in r.ask("MGET", *routes)]

    def progress(c):
        def advanced():
            expect(all(p.poll() is None for p in clients), log.read_text())
            return all(n > m + 50 for n, m in zip(counters(c), before))
        before = counters(c)
        wait_until(advanced, 30, "all clients write")

    with regions() as (east, west), haproxy(east, west, 0) as proxy, \
            contextlib.ExitStack() as stack:
        both = f"{west.endpoints},{east.endpoints}"
        routes = {"listed": both, "proxied": proxy}
        log = pathlib.Path(east.folder, "clients.log")
        clients = [stack.enter_context(running(
            [program("pipeline"), where, key], log))
            for key, where in routes.items()]
        progress(east)
        for old, new in [(east, west), (west, east)] * 2:
            switch(old, new)
            progress(new)
        for client in clients:
            client.terminate()
            expect(client.wait(30) == 0, log.read_text())
        expect("different clusters" in east.cli("status", endpoint=both).err,
               "an admin command has picked a cluster")

        # A promotion may lose increments, so these clients check none.
        clients = [stack.enter_context(running(
            [program("hammer"), "pulse", "--endpoint", where, "--rate", "20",
             "--seconds", "300", "--journal", f"{log}.{key}", f"{key}:2"], log,
            stdout=subprocess.DEVNULL)) for key, where in routes.items()]
        keys = [f"{key}:2" for key in routes]
        r = redis(west)
        wait_until(lambda: r.ask("EXISTS", *keys) == 2, 30, "they write")
        with east.without(1, asleep=True):
            got = west.cli("--timeout", "1000", "get", "listed", endpoint=both)
            expect(got.code == 4 and east.endpoints in got.err, got.err)
            ask(west, "standby", "promote", "--force", "--even-if-alive")
            r.ask("DEL", *keys)
            wait_until(lambda: r.ask("EXISTS", *keys) == 2, 30, "they follow")


@test(full=True, plain="it sets up TLS and a login itself")
def the_primary_is_found_with_tls_and_a_login():
    """Breaks if the probes of endpoints lack the client's credentials."""
    with Cluster(1, 2, secure=True) as east, \
            Cluster(1, 3, secure=True, init=["--standby"]) as west:
        east.has_user = True
        east.add_user()
        ca = pathlib.Path(east.folder, "both.crt")
        ca.write_text("".join(
            pathlib.Path(authority_of(c.folder).cert).read_text()
            for c in (east, west)))
        east.prefix = west.prefix = [
            "env", f"COATCHECK_CA={ca}", f"COATCHECK_USER={login.USER}",
            f"COATCHECK_PASSWORD={login.PASSWORD}"]
        ask(east, "archive", "start")
        with start_agent(east) as east.agent, \
                start_agent(west, path=east.agent.path) as west.agent:
            wait_caught_up(east, west)
            east.agent.stop()  # so east still takes itself for the primary
            ask(west, "standby", "promote", "--force", "--even-if-alive")
            west.set("only-west", b"v")
            for a, b in (east, west), (west, east):
                both = f"{a.endpoints},{b.endpoints}"
                wait_until(
                    lambda: not a.cli("get", "only-west", endpoint=both).code,
                    20, "the client chooses the later primary")


def survive_switches(east, west, applications):
    with contextlib.ExitStack() as processes:
        for application in applications:
            application.start(processes)
        for application in applications:
            application.wait_for_progress("at first")
        for old, new in (east, west), (west, east):
            with contextlib.ExitStack() as idle:
                for application in applications:
                    idle.enter_context(application.idle())
                switch(old, new)
            for application in applications:
                application.c = new
                application.wait_for_progress("after a switch")
                application.check()


@test(full=True, plain=PLAIN)
def redis_clients_follow_a_switch_through_haproxy():
    """Breaks if a worker exits or stays behind, or if a job is lost."""
    node_modules()
    with regions() as (east, west), haproxy(east, west, 2) as proxy:
        url = f"'redis://{proxy}'"
        quiet = "client.on('error', console.error);"
        survive_switches(east, west, [
            Writer(east, "redis-py", "failover.py",
                   f"import redis; client = redis.from_url({url})"),
            Writer(east, "ioredis", "failover.js",
                   f"const client = new (require('ioredis'))({url});{quiet}"),
            Writer(east, "node-redis", "failover.js",
                   "const client = require('redis').createClient("
                   f"{{url: {url}}});{quiet} await client.connect();"),
            Queue(east, "Celery", "failover.py",
                  f"import celery; app = celery.Celery(broker={url})"),
            Queue(east, "Sidekiq", "failover.rb",
                  f"ENV['REDIS_URL'] = {url}; require 'sidekiq'")])


@test(full=True, plain=PLAIN)
def sentinel_clients_follow_a_switch():
    """Breaks if a standby's sentinel names a master."""
    class Both:
        has_user = False

    def make(kind, name, driver):
        return kind(east, name, driver, example(Both, name))

    node_modules()
    with Cluster(2, 2, sentinel=True) as east, \
            Cluster(1, 3, sentinel=True, init=["--standby"]) as west:
        Both.nodes = {1: west.nodes[1], 2: east.nodes[1], 3: east.nodes[2]}
        ask(east, "archive", "start")
        with start_agent(east) as east.agent, \
                start_agent(west, path=east.agent.path) as west.agent:
            wait_caught_up(east, west)
            survive_switches(east, west, [
                make(Writer, "redis-py", "failover.py"),
                make(Writer, "ioredis", "failover.js"),
                make(Writer, "node-redis", "failover.js"),
                make(Queue, "Celery", "failover.py"),
                make(Queue, "Sidekiq", "failover.rb")])
