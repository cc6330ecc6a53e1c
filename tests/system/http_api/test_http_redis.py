"""test_http_redis.py - Redis commands as JSON, in Upstash's REST format."""
import base64
import os
import socket
import struct
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, expect, wait_until
from harness import skip, test
from http_client import API, Http, basic
from paths import SYSTEM_TESTS
from security.test_users import add, done, log_in

CLIENTS = os.path.join(SYSTEM_TESTS, "clients")
BASE64 = {"Upstash-Encoding": "base64"}


def small():
    return Cluster(nodes=1, groups=2, options=API)


def same(got, wanted):
    expect(got == wanted, f"{str(got)[:300]}, not {str(wanted)[:300]}")


def post(h, path, body=None, headers=None):
    return h.request("POST", "/redis" + path, body, headers)


def run(h, *words, query="", headers=None):
    r = post(h, query, list(words), headers)
    expect(r.status == 200, f"{words[0]}: {r}")
    return r.json()["result"]


def fails(r, status, words):
    expect(r.status == status and words in r.json()["error"],
           f"{r}, not {status} with '{words}'")


def wait_keyspace(h, query):
    wait_until(lambda: post(h, query, ["PING"]).status == 200, 30, query)


def wait_blocked(h, count):
    wait_until(lambda: f"blocked_clients:{count}\r" in run(h, "INFO"), 30,
               f"{count} blocked clients")


@test
def redis_commands_run_over_http():
    """Breaks if a format is wrong, GET writes, or a command changes how later
    ones are run."""
    with small() as c, Http(c.nodes[1]) as h:
        same(run(h, "INCRBY", "n", 2**63 - 1), 2**63 - 1)
        same(post(h, "/set/a%2Fb?EX=1000", b"\xff").json(), {"result": "OK"})
        same(run(h, "GET", "a/b", headers=BASE64), "/w==")
        same(h.request("GET", "/redis/get/a%2Fb").json(), {"result": "\ufffd"})
        same(post(h, "/get/a%2Fb", None,
                  {"Upstash-Response-Format": "resp2"}).body, b"$1\r\n\xff\r\n")
        fails(post(h, "/ping", None, {"Upstash-Encoding": "x"}), 400, "base64")
        fails(post(h, "/pipeline", [["DEL", "n"], [None]]), 400, "not executed")
        for path in ("del/n getdel/n getex/n flushall publish/a/b script/flush "
                     "eval_ro/return/0 client/kill/id/1 slowlog/reset PIPELINE "
                     "subscribe/a acl/setuser/a config/resetstat").split():
            fails(h.request("GET", "/redis/" + path), 405, "POST")
        for line in ("SELECT 1,AUTH a b,HELLO 3,RESET,QUIT,MULTI,EXEC,DISCARD,"
                     "WATCH n,CLIENT REPLY OFF,CLIENT TRACKING ON,MONITOR,"
                     "SUBSCRIBE a b,UNSUBSCRIBE a b,POST,NONSENSE").split(","):
            got = post(h, "/pipeline", [line.split(), ["EXISTS", "n"]]).json()
            same(got[1], {"result": 1})
            fails(post(h, "/multi-exec",
                       [["DEL", "n"], line.split(), ["DEL", "n"]]),
                  400, got[0]["error"])
        got = post(h, "/multi-exec", [["INCR", "a"], ["PING"], ["INCR", "n"],
                                      ["INCR", "b"], ["PUBLISH", "c", 1]])
        same([x.get("result") for x in got.json()], [1, "PONG", None, 1, 0])
        run(h, "CLIENT", "SETNAME", "first")
        same(run(h, "CLIENT", "GETNAME"), None)
        expect(f":{h.conn.sock.getsockname()[1]} " in run(h, "CLIENT", "INFO"),
               "the peer is the HTTP client")
        same(post(h, "/pipeline", [["INCR", "i"]] * 6000).json(),
             [{"result": i + 1} for i in range(6000)])


@test
def redis_over_http_reaches_every_keyspace():
    """Breaks if a command of a named keyspace runs in another one."""
    named = "?keyspace=" + "k" * 64
    with small() as c, Http(c.nodes[1]) as h, Http(c.nodes[1]) as other, \
            ThreadPoolExecutor() as pool:
        fails(post(h, named, ["SET", "a", 1]), 404, "keyspace")
        done(c, "keyspace", "create", "k" * 64)
        wait_keyspace(h, named)
        for query in ("", "?db=2", named):
            same(post(h, "/multi-exec" + query,
                      [["INCR", "a"], ["SADD", "b", 1]]).json(),
                 [{"result": 1}] * 2)
            same(run(h, "EVAL", "return redis.call('INCR', 'a')", 0,
                     query=query), 2)
            same(sorted(run(h, "KEYS", "*", query=query)), ["a", "b"])
        same(run(h, "PUBLISH", "a", 1, query=named), 0)
        fails(post(h, named, ["FLUSHALL"]), 400, "use FLUSHDB")
        run(h, "FLUSHDB", query=named)
        same([run(h, "DBSIZE", query=q) for q in ("", "?keyspace=db2", named)],
             [2, 2, 0])
        waiting = pool.submit(post, other, "/pipeline" + named,
                              [["BLPOP", "l", 0], ["BLPOP", "m", 0],
                               ["SET", "late", 1]])
        wait_blocked(h, 1)
        run(h, "RPUSH", "l", "x", query=named)
        wait_until(lambda: not run(h, "LLEN", "l", query=named), 30, "the pop")
        done(c, "keyspace", "drop", "k" * 64)

        def unblocked():
            for line in run(h, "CLIENT", "LIST").splitlines():
                run(h, "CLIENT", "UNBLOCK", line.split()[0][3:])
            return waiting.done()
        wait_until(unblocked, 30, "the end of the pipeline")
        got = waiting.result().json()
        same(got[0], {"result": ["l", "x"]})
        expect("error" in got[2] and not run(h, "EXISTS", "late"), got)


@test(plain="it has users of its own")
def redis_over_http_has_the_rights_of_its_login():
    """Breaks if a request gets other rights, or keeps those of a removed
    user."""
    with small() as c, Http(c.nodes[1], basic("root", "sesame")) as root, \
            Http(c.nodes[1], None) as h:
        add(c, "root", "admin")
        log_in(c, "root")
        done(c, "keyspace", "create", "other")
        done(c, "role", "add", "app")
        done(c, "role", "grant", "app", "--read", "default/app:",
             "--write", "default/app:")
        add(c, "web", "app")
        same(post(h, "/ping").status, 401)
        h.auth = basic("web", "sesame")
        same(run(h, "INCR", "app:n"), 1)
        fails(post(h, "/get/secret"), 403, "NOPERM")
        fails(post(h, "/get/app:n?keyspace=other"), 403, "NOPERM")
        fails(post(h, "/monitor"), 403, "NOPERM")
        fails(post(h, "/multi-exec", [["INCR", "app:n"], ["GET", "secret"]]),
              403, "NOPERM")
        same(run(h, "GET", "app:n"), "1")
        events = h.open("POST", "/redis/subscribe/app:c")
        same(events.readline(), b"data: subscribe,app:c,1\n")
        same(events.headers["X-Accel-Buffering"], "no")
        same(run(root, "PUBLISH", "app:c", 1), 1)
        run(root, "ACL", "DELUSER", "web")
        wait_until(lambda: not run(root, "PUBLISH", "app:c", 2), 30,
                   "the end of the subscription")


@test
def redis_over_http_notices_when_either_side_goes():
    """Breaks if a disconnected client pops an element, or if a lost reply
    looks like a refusal."""
    with small() as c, Http(c.nodes[1]) as h, Http(c.nodes[1]) as other, \
            ThreadPoolExecutor() as pool:
        waiting = pool.submit(post, other, "/blpop/l/0")
        wait_blocked(h, 1)
        run(h, "CLIENT", "KILL", "TYPE", "normal")
        fails(waiting.result(), 504, "may or may not have been executed")
        for reset in (False, True):
            run(other, "DEL", "l")
            other.conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                       struct.pack("ii", reset, 0))
            other.conn.request("POST", "/redis/blpop/l/0",
                               headers={"Authorization": other.auth})
            wait_blocked(h, 1)
            other.close()
            run(h, "RPUSH", "l", 1)
            wait_blocked(h, 0)
            same(run(h, "LLEN", "l"), 1)
        waiting = pool.submit(post, other, "/pipeline",
                              [["INCR", "n"], ["BLPOP", "m", 0]])
        wait_blocked(h, 1)
        same(h.open("POST", "/redis/monitor").readline(), b'data: "OK"\n')
        same(c.nodes[1].stop(), 0)
        got = waiting.result().json()
        expect(got[0] == {"result": 1} and "UNKNOWN" in got[1]["error"], got)


@test(full=True)
def redis_over_http_is_bounded():
    """Breaks if a command blocks for ever, or replies pile up for a client
    that does not read."""
    value = base64.b64encode(os.urandom(16 << 20)).decode()
    with small() as c, Http(c.nodes[1]) as h, Http(c.nodes[1]) as slow:
        run(h, "SET", "large", {"base64": value})
        same(run(h, "GET", "large", headers=BASE64), value)
        slow.open("POST", "/redis/pipeline",
                  [["GET", "large"]] * 20 + [["DEL", "large"]], BASE64)
        same(post(h, "/pipeline", [["BLPOP", "l", 0]] * 20).json(),
             [{"result": None}] * 20)
        same(run(h, "EXISTS", "large"), 1)


@test(full=True)
def redis_over_http_counts_once_while_nodes_die():
    """Breaks if a write to a named keyspace is lost or repeated."""
    named, keys, replies = "?keyspace=named", range(50), []
    stop = threading.Event()

    def count(h):
        while not stop.is_set():
            replies.extend(post(h, "/pipeline" + named,
                                [["INCR", k] for k in keys]).json())

    def wait_progress():
        goal = len(replies) + 500
        wait_until(lambda: len(replies) >= goal, 60, "more replies")

    with Cluster(options=API) as c, Http(c.nodes[1]) as h, \
            ThreadPoolExecutor() as pool:
        done(c, "keyspace", "create", "named")
        wait_keyspace(h, named)
        counting = pool.submit(count, h)
        try:
            for node in (c.nodes[2], c.nodes[3]):
                wait_progress()
                node.kill()
                wait_progress()
                node.start()
                c.wait_healthy()
        finally:
            stop.set()
        counting.result()
        total = sum(map(int, run(h, "MGET", *keys, query=named)))
        sure = sum("result" in r for r in replies)
        unsure = sum("UNKNOWN" in r.get("error", "") for r in replies)
        expect(sure <= total <= sure + unsure, (sure, total, unsure))


@test(full=True, plain="fetch is given no certificate")
def upstash_libraries_work_unmodified():
    """Breaks if @upstash/redis or @upstash/ratelimit fails, with or without a
    login, on nodes that have no Redis port."""
    if not os.path.isdir(os.path.join(CLIENTS, "node_modules/@upstash")):
        skip("@upstash/redis is missing: see deploy/setup test")

    def libraries(node, token, base=""):
        ran = subprocess.run(
            ["node", os.path.join(CLIENTS, "upstash.mjs"),
             f"http://{node.host}:{node.http_port}/redis{base}", token],
            capture_output=True, text=True, timeout=300, check=False)
        expect(ran.returncode == 0, ran.stdout + ran.stderr)

    with Cluster(options=API, start=False) as c:
        for node in c.nodes.values():
            node.has_cluster_port = False
            words = node.arguments()
            at = words.index("--redis-listen")
            node.arguments = (words[:at] + words[at + 2:]).copy
        c.start()
        libraries(c.nodes[1], "none")
        with Http(c.nodes[1]) as h:
            every = [[row[0]] + [1] * (abs(row[1]) - 1)
                     for row in run(h, "COMMAND") if "blocking" not in row[2]]
            every += [["CLUSTER", x] for x in ("SLOTS", "SHARDS", "NODES")]
            done(c, "keyspace", "create", "named", endpoint=c.nodes[1].endpoint)
            wait_keyspace(h, "?keyspace=named")
            for query in ("", "?keyspace=named"):
                got = post(h, "/pipeline" + query, every + [["ECHO", "end"]])
                same(got.json()[-1], {"result": "end"})
        add(c, "root", "admin")
        log_in(c, "root")
        add(c, "web", "writer")
        token = done(c, "token", "create", "web", "t").text.strip()
        libraries(c.nodes[2], token)
        libraries(c.nodes[2], token, "/db/3")
        done(c, "role", "add", "tenant", "--read-write", "named")
        add(c, "tenant", "tenant")
        token = done(c, "token", "create", "tenant", "t").text.strip()
        libraries(c.nodes[3], token, "/keyspace/named")
