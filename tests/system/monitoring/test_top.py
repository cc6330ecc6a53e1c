"""test_top.py - `top --by`, its console document, and CLIENT LIST's counters.

The figures cover only the last seconds, so each check repeats its load until
it passes."""
import itertools
import time

from cluster import BUSY, Cluster, Failure, expect
from harness import test
from http_client import API, Http, basic
from monitoring.test_activity import as_json
from native_api.test_forwarded import Forwarded, hidden, hide
from proxy import Proxies
from redis_txn.test_scripts import same
from resp import Resp, encode
from scrape import fetch
from security.test_users import add, done, guarded, log_in

REQUESTS, IN, OUT = (f"{what}_per_second"
                     for what in ("requests", "bytes_in", "bytes_out"))
LARGE = b"x" * 100_000


def eventually(check, *arguments):
    """Calls `check` with a new key prefix until it passes."""
    deadline = time.monotonic() + 30 * BUSY
    for attempt in itertools.count():
        try:
            return check(f"{check.__name__}{attempt}:", *arguments)
        except Failure:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)


def top(c, kind, *more):
    return as_json(c, "top", "--once", "--limit", "100", "--by", kind, *more)


def keys(c, prefix, field, *more):
    return {row["key"][len(prefix):]: row[field]
            for row in top(c, "key", *more)["keys"]
            if row.get("key", "").startswith(prefix)}


def counts_once(p, c, r, web):
    for i in range(8):
        r.ask("GET", p + "get")
        r.ask("MGET", p + "m1", p + "m2")
        r.ask("MSET", p + "s1", 1, p + "s2", 2)
        r.pipeline([("MULTI",), ("INCR", p + "multi"), ("EXEC",),
                    ("EVAL", "return 1", 1, p + "script")])
        web.request("PUT", f"/v1/kv/{p}put", b"v")
        web.request("PUT", f"/v1/kv/{p}keyed", b"v",
                    {"Idempotency-Key": f"{p}{i}"})
        web.request("POST", "/redis", ["GET", p + "json"])
        time.sleep(0.03)  # a burst would be sampled
    r.pipeline([("GET", p + "batch"), ("INCR", p + "batch")] * 4)
    rates = keys(c, p, REQUESTS)
    same(sorted(rates),
         sorted("get m1 m2 s1 s2 multi script put keyed json batch".split()))
    expect(max(rates.values()) < 1.3 * min(rates.values()), f"{rates}")


def finds_large_values(p, c, r, web):
    names = ["get", "mget", "multi", "script", "native", "http"]
    for name in names:
        r.ask("MSET", p + "small", 1, p + name, LARGE)
    r.ask("GET", p + "get")
    r.ask("MGET", p + "small", p + "none", p + "mget")
    r.pipeline([("MULTI",), ("HGETALL", p + "none"), ("GET", p + "multi"),
                ("GET", p + "small"), ("EXEC",)])
    r.ask("EVAL", "return redis.call('GET', KEYS[1])", 1, p + "script")
    c.get(p + "native")
    web.request("GET", f"/v1/kv/{p}http")
    for field in IN, OUT:
        rates = keys(c, p, field, "--sort", "bytes")
        same(sorted(k for k in rates if rates[k] > 5000), sorted(names))
        same(sorted(list(rates)[:len(names)]), sorted(names))


def merges_nodes(p, c):
    for number, node in c.nodes.items():
        Resp(node.redis_port).pipeline(
            [("GET", "other"), ("SELECT", 2), ("SET", p + "all", LARGE),
             ("SET", f"{p}{number}", LARGE)])
    rates = keys(c, p, IN)
    same(len(rates), 4)
    expect(abs(sum(rates.values()) / rates["all"] - 2) < 0.01, f"{rates}")
    same(len(top(c, "keyspace")["keyspaces"]), 2)
    expect(set(keys(c, p, "group").values()) <=
           {row["group"] for row in top(c, "group")["groups"]}, "groups")


def escapes_keys(p, c, r):
    r.ask("MGET", p.encode() + b"\x1b[2J\n\0\xff\xc2\x9b",
          (p + "a").rjust(60000, "k"), (p + "b").rjust(60000, "k"))
    text = done(c, "top", "--once", "--by", "key", "--limit", "100").text
    expect(p + r"\x1b[2J\x0a\0\xff\xc2\x9b" in text, text)
    expect(text.count("k... (60000 bytes)") >= 2, text)


@test(full=True)
def top_counts_the_requests_of_all_ports_once():
    """Breaks if a port or a kind of command is missed or counted twice, or if
    bytes go to the wrong key."""
    with Cluster(groups=3, options=[*API, "--threads", "2"]) as c, \
            Http(c.nodes[1]) as web:
        r = Resp(c.nodes[1].redis_port)
        eventually(counts_once, c, r, web)
        eventually(finds_large_values, c, r, web)
        eventually(merges_nodes, c)
        eventually(escapes_keys, c, r)
        for wrong in ("--by slot", "--sort bytes", "--by key --sort x",
                      "--by key --limit 101"):
            done(c, "top", *wrong.split(), code=2)

        first = r.ask("CLIENT", "INFO")
        r.pipeline([("PING",)] * 3)
        before, after = (dict(f.split("=") for f in line.decode().split())
                         for line in (first, r.ask("CLIENT", "INFO")))
        same([int(after[name]) - int(before[name])
              for name in ("tot-cmds", "tot-net-in", "tot-net-out")],
             [4, len(3 * encode(["PING"]) + encode(["CLIENT", "INFO"])),
              len(b"$%d\r\n%s\r\n" % (len(first), first) + 3 * b"+PONG\r\n")])


def add_operator(c):
    """Adds root, and olga, who may read only keys that start with "open"."""
    add(c, "root", "admin")
    log_in(c, "root")
    done(c, "role", "add", "some", "--operate", "--read", "default/open")
    add(c, "olga", "some")


def reads_as_root(c):
    for number, node in c.nodes.items():
        Resp(node.redis_port).pipeline(
            [("AUTH", "root", "sesame"), ("GET", f"open{number}"),
             ("GET", "secret")])


def names(document):
    return sorted(row.get("key", "hidden") for row in document["keys"])


def hides_keys(_, c):
    reads_as_root(c)
    readable = ["open1", "open2", "open3"]
    for user, wanted in (("root", [*readable, "secret"]),
                         ("olga", ["hidden", *readable]),
                         ("nora", ["hidden"] * 4)):
        log_in(c, user)
        with Http(c.nodes[1], basic(user, "sesame")) as web:
            page = web.request("GET", "/console/api/top").json()
        for document in top(c, "key"), page:
            same(names(document), wanted)
            same({row["user"] for row in document["keys"]}, {"root"})
    same(top(c, "user")["users"][0]["user"], "root")


@test(plain="it has users of its own")
def top_names_only_readable_keys():
    """Breaks if a key's name leaks directly, through the relay or through the
    console's shared sample, or despite a command rule."""
    with hidden(groups=1, options=API) as (c, _):
        c.entry = c.nodes[1].endpoint
        add_operator(c)
        done(c, "role", "add", "blind", "--commands=-@read")
        add(c, "nora", "some", "blind")
        eventually(hides_keys, c)
        expect("open1" not in str(fetch(c.nodes[1], "/metrics")), "a label")


@test(full=True, plain="it has users of its own")
def top_names_paused_nodes():
    """Breaks if a node that does not answer is left out silently."""
    with Forwarded(groups=1, start=False) as c, Proxies(c, 0) as proxies:
        hide(proxies.all)
        c.start()
        add_operator(c)
        log_in(c, "olga")
        c.entry = c.nodes[2].endpoint
        eventually(lambda _: done(c, "top", "--once"))
        c.nodes[3].pause()
        text = done(c, "top", "--once", "--by", "user", "--timeout",
                    str(round(1000 * BUSY))).text
        c.nodes[3].resume()
        expect("node 3 has no figures" in text, text)


@test(full=True, plain="it has users of its own")
def top_counts_refused_native_requests():
    """Breaks if a request is missed because its first attempt got BUSY."""
    def check(p):
        log_in(c, "app")
        c.cli("set", "debt", LARGE.decode(), "--timeout", "2000")
        expect(c.cli("set", p + "refused", "v", "--timeout", "2000").code,
               "the limit refuses the write")
        log_in(c, "root")
        same(keys(c, p, "user"), {"refused": "app"})

    with guarded(nodes=1) as c:
        add(c, "app", "writer")
        done(c, "user", "limit", "app", "--bytes", "1K")
        eventually(check)


@test(full=True)
def top_counts_no_retries_in_an_outage():
    """A write that is retried until its timeout is one request."""
    def check(p):
        r = Resp(c.nodes[1].redis_port)
        r.send("SET", p + "redis", "v")
        with Http(c.nodes[1]) as web:
            web.request("PUT", f"/v1/kv/{p}http?timeout_ms=2000", b"v")
        rates = keys(c, p, REQUESTS)
        expect(len(rates) == 2 and max(rates.values()) <= 0.25, f"{rates}")

    with Cluster(groups=1, options=API) as c:
        c.nodes[2].kill()
        c.nodes[3].kill()
        eventually(check)
