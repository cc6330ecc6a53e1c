"""test_atomic_calls.py - commands on several keys, scans and counts show one
moment without any option, or say that they do not."""
import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from threading import Event

from cluster import Cluster, expect
from harness import test
from http_api.test_http_keys import lines_of, same, scan
from http_api.test_http_listing import write
from http_client import API, Http
from resp import Resp
from security.test_users import add, done, guarded, log_in

KEYS = [f"k{i}" for i in range(8)]


def pairs(keys, value):
    return [word for key in keys for word in (key, value)]


def rows(c, *words, code=0):
    ran = done(c, "-o", "json", *words, code=code)
    expect("warning" not in ran.err, ran.err)
    return [json.loads(line) for line in ran.text.splitlines()]


@contextmanager
def repeating(c, step):
    """Calls `step` with a Redis connection and a number, again and again."""
    stop = Event()

    def run():
        with closing(Resp(c.nodes[1].redis_port)) as r:
            n = 0
            while not stop.is_set():
                step(r, n)
                n += 1

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            yield
        finally:
            stop.set()
            running.result()


@test(ci=True)
def nothing_shows_half_a_transaction():
    """Breaks if a read has a request for each key or group, or a write does."""
    def change(r, n):
        r.pipeline([("MULTI",), ("MSET", *pairs(KEYS, n)),
                    ("RENAME", f"job{n}", f"job{n + 1}"), ("EXEC",)])

    def look(r, _):
        values = r.ask("MGET", *KEYS)
        expect(len(set(values)) == 1, values)

    def check(entries):
        same(len({e["value"] for e in entries if e["key"] in KEYS}), 1)
        same(len(entries), len(KEYS) + 1)

    with Cluster(1, 6, options=API) as c, Http(c.nodes[1]) as h:
        done(c, "mset", "job0", "x", *pairs(KEYS, "0"))
        with repeating(c, change):
            for _ in range(15):
                same(len({e["value"] for e in rows(c, "mget", *KEYS)}), 1)
                # On a busy machine, it may find no quiet moment.
                entries, last = scan(h, "")
                if last["snapshot"]:
                    check(entries)
                ran = done(c, "count")
                expect(ran.text == "9\n" or "no snapshot" in ran.err, ran.text)
        with repeating(c, look):
            for n in range(10):
                done(c, "mset", *pairs(KEYS, str(n)))
                done(c, "del", *KEYS)


@test
def each_key_keeps_its_status_and_a_split_is_reported():
    """Breaks if one key's failure becomes that of all, or a large call fails
    or is split in silence."""
    with Cluster(1, 3, options=API) as c:
        write(c, [("HSET", "k0", "f", "v"), ("SET", "k1", "old")])
        same([row["status"] for row in rows(c, "mget", *KEYS[:3], code=4)],
             ["WRONG_TYPE", "OK", "NOT_FOUND"])
        same([row["status"] for row in
              rows(c, "mset", "--if-absent", *pairs(KEYS, "new"), code=1)],
             ["NOT_MET"] * 2 + ["OK"] * 6)
        gone = rows(c, "del", "--previous", "--if-value", "new", *KEYS[1:],
                    code=1)
        same([(row["status"], row["previous"]) for row in gone],
             [("NOT_MET", "old")] + [("OK", "new")] * 6)
        same([row["status"] for row in rows(c, "del", *KEYS[:3], "k1", code=1)],
             ["OK", "OK", "NOT_FOUND", "NOT_FOUND"])
        many = [f"m{i}" for i in range(129)]
        for command, words in (("mset", pairs(many, "x")), ("mget", many),
                               ("del", many)):
            done(c, command, *words, words="not atomic")
        same(len(rows(c, "mset", "--per-key", *pairs(many, "x"))), 129)
        same(len(rows(c, "mget", *many[1:])), 128)


@test(ci=True, plain="it creates its own users")
def a_denied_key_fails_a_write_but_not_a_read():
    """Breaks if a write is executed in part, or a reader loses other keys."""
    with guarded(nodes=1) as c:
        done(c, "role", "add", "some", "--read", "default/k", "--write",
             "default/k")
        add(c, "anna", "some")
        log_in(c, "anna")
        done(c, "mset", *pairs(KEYS, "old"))
        ran = c.cli("mset", *pairs([*KEYS, "secret"], "new"))
        expect(ran.code and ran.text == "0 written\n", ran.text)
        ran = c.cli("mget", "k1", "secret", "k2")
        expect(ran.code and ran.text == "k1\told\nk2\told\n", ran.text)


@test
def a_scan_says_whether_it_is_a_snapshot():
    """Breaks if a default scan waits for views, leaves any behind, or claims a
    snapshot that it lacks."""
    def claims(query):
        entries, last = scan(h, query)
        return len(entries), last["snapshot"]

    with Cluster(1, 2, options=API) as c, Http(c.nodes[1]) as h:
        write(c, [("SET", f"{i:03}", "x") for i in range(700)])
        for _ in range(65):
            cursor = scan(h, "limit=1")[1]["cursor"]
        same(claims(""), (700, True))
        same(claims("snapshot=false"), (700, False))
        same(claims("cursor=" + cursor), (699, False))
        done(c, "scan", "--cursor", cursor, words="no snapshot")
        for _ in range(64):  # all views of this user
            scan(h, "snapshot=true&limit=1")
        same(claims("limit=300&reverse=1"), (300, True))
        same(claims("prefix=1"), (100, True))
        same(claims(""), (700, False))
        same(rows(c, "scan", "--limit", "1")[0]["key"], "000")
        same(done(c, "count").err, "")


@test(ci=True)
def a_default_scan_outlives_its_snapshot():
    """Breaks if a scan fails, or claims a snapshot, once a view is gone."""
    keys = [f"{i:02}" for i in range(40)]
    with Cluster(groups=1, options=API) as c:
        write(c, [("SET", key, "x" * 500_000) for key in keys])
        leader = c.wait_leader(1)
        with Http(c.nodes[leader % 3 + 1]) as h:
            response = h.open("GET", "/v1/kv?timeout_ms=30000")
            c.nodes[leader].kill()
            *entries, last = lines_of(response)
        same(([e["key"] for e in entries], last.get("snapshot")), (keys, False))
