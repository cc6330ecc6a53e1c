"""test_positions.py - a watch continues where a get or a scan has read."""
import json
import signal
import time

from cluster import Cluster, expect, wait_until
from harness import test
from http_api.event_stream import EventStream
from http_api.test_http_keys import ask, same
from http_client import API, Http
from native_api.test_watch import Watch
from resp import Resp
from security.test_users import done, guarded, log_in, redis_as


def read(c, *arguments, code=0):
    """Returns the JSON object with the position of a get or scan."""
    text = done(c, "-o", "json", *arguments, "--position", code=code).text
    return json.loads(text if arguments[0] == "get" else text.splitlines()[-1])


def events(c, count, *arguments):
    """Returns the kind, key and value of a watch's first events."""
    text = done(c, "watch", *arguments, "-n", str(count)).text
    return [(kind, key, value) for kind, key, _, value in
            (line.split("\t") for line in text.splitlines())]


def cursor_at_start(c, *arguments):
    """Starts a watch, and returns the cursor that it prints when stopped. It
    acts on the signal only once it has begun."""
    def catches_sigterm():
        with open(f"/proc/{watch.process.pid}/status") as f:
            mask = f.read().split("SigCgt:")[1].split()[0]
        return int(mask, 16) >> signal.SIGTERM - 1 & 1

    watch = Watch(c, *arguments)
    wait_until(lambda: watch.process.poll() is not None or catches_sigterm(),
               30, "the watch handles signals")
    watch.process.terminate()
    expect(watch.process.wait() == 0, watch.said())
    return watch.said().split()[-1]


@test(ci=True)
def a_watch_continues_after_a_get_beyond_the_history():
    """Breaks if a quiet or missing key cannot be watched after a restart, or if
    --after passes over a change."""
    with Cluster(nodes=1, groups=2) as c:
        c.set("{t}changed", b"1")
        outdated = read(c, "get", "{t}changed")["version"]
        c.set("{t}quiet", b"1")
        c.set("{t}changed", b"2")
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        quiet = read(c, "get", "{t}quiet")
        missing = read(c, "get", "missing", code=1)
        same(quiet["value"], "1")
        done(c, "watch", "{t}changed", "--after", str(outdated), code=4)
        after = cursor_at_start(c, "{t}quiet", "--after", str(quiet["version"]))
        for key, got in ("{t}quiet", quiet), ("missing", missing):
            c.set(key, b"2")
            same(events(c, 1, key, "--cursor", got["position"]),
                 [("put", key, "2")])
        same(events(c, 1, "{t}quiet", "--cursor", after),
             [("put", "{t}quiet", "2")])
        done(c, "watch", "other", "--cursor", quiet["position"], code=4,
             words="foreign cursor")
        done(c, "get", "k", "--position", "--stale", code=2, words="stale")


@test(ci=True)
def a_watch_does_not_repeat_an_expiry():
    """Breaks if a get finds a key expired, and its watch reports that again."""
    with Cluster(nodes=1, groups=1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("HSET", "hash", "f", "v")
        r.ask("HPEXPIRE", "hash", "1", "FIELDS", "1", "f")
        r.ask("SET", "string", "v", "PX", "1")
        wait_until(lambda: not r.ask("EXISTS", "hash", "string"), 30, "expiry")
        for key in "hash", "string":
            position = read(c, "get", key, code=1)["position"]
            c.set(key, b"new")
            same(events(c, 1, key, "--cursor", position), [("put", key, "new")])


@test(ci=True)
def a_watch_continues_after_a_scan():
    """Breaks if a scan's position does not fit the watch of the same keys."""
    with Cluster(nodes=1, groups=3) as c:
        c.set("{a}0", b"old")
        for n, (scan, watch) in enumerate((
                (["{a}"], ["{a}*"]), (["{a}*"], ["{a}*"]), ([], []),
                (["--from", "{a}", "--to", "{b}"],) * 2,
                (["--tag", "{a}"],) * 2, (["{a}5"], ["{a}5*"]))):
            positions = [read(c, "scan", *scan, *how)["position"] for how in (
                [], ["--snapshot"], ["--snapshot", "--limit", "1"])]
            c.set("{a}%d" % n, b"new")
            for position in positions:
                same(events(c, 1, *watch, "--cursor", position),
                     [("put", "{a}%d" % n, "new")])


@test(ci=True)
def every_page_of_a_snapshot_has_its_position():
    """Breaks if the position follows later writes, or needs the views' nodes to
    lead."""
    def page(node, query):
        with Http(c.nodes[node]) as h:
            r = h.request("GET", "/v1/kv?snapshot=true&limit=2&" + query)
        return r.status, [json.loads(line) for line in r.body.splitlines()]

    with Cluster(groups=2, options=API) as c:
        done(c, "mset", "b", "1", "c", "1", "d", "1", "e", "1", "f", "1")
        leader = c.wait_home(1)
        *keys, first = page(1, "position=true")[1]
        same([row["key"] for row in keys], ["b", "c"])
        done(c, "leader", "transfer", "1", str(leader % 3 + 1), "--wait")
        done(c, "mset", "d", "2", "e", "2")
        cursor = "cursor=" + first["cursor"]
        *keys, second = page(2, cursor + "&position=true")[1]
        same([row["value"] for row in keys], ["1", "1"])
        same(second["position"], first["position"])
        same(page(3, cursor)[0], 400)
        with EventStream(c.nodes[3], "cursor=" + first["position"]) as s:
            changes = s.next()[1], s.next()[1]
            same({(e["key"], e["value"]) for e in changes},
                 {("d", "2"), ("e", "2")})


@test(ci=True)
def a_snapshot_with_a_position_lists_no_expired_key():
    """Breaks if a view is pinned at the time of an idle group's last entry."""
    with Cluster(nodes=1, groups=1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("MSET", *(word for i in range(300) for word in (f"k{i}", "v")))
        for _ in range(3):  # a sweep may happen to come first
            r.ask("SET", "z", "v", "PX", "20")
            time.sleep(0.03)
            listed = done(c, "scan", "--snapshot", "--position").text
            same(len(listed.splitlines()), 300)


@test(ci=True)
def http_reads_return_positions():
    """Breaks if a response lacks its position, or has one unasked."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        def follows(query, position, path):
            version = h.request("PUT", path, b"1").headers["ETag"].strip('"')
            with EventStream(c.nodes[1], f"{query}&cursor={position}") as s:
                same(s.next()[1]["version"], version)

        for route in "kv", "json":
            path = f"/v1/{route}/{route}"
            for status in 404, 200:
                r = h.request("GET", path + "?position=true")
                same(r.status, status)
                same(r.json() if status == 200 else r.json()["error"]["code"],
                     1 if status == 200 else "NOT_FOUND")
                follows(f"key={route}", r.headers["Coatcheck-Position"], path)
        expect("Coatcheck-Position" not in ask(h, "GET", "kv", 200).headers,
               "a position is sent only on request")
        ask(h, "GET", "json?position=true", 409, code="WRONG_TYPE")
        same(h.request("GET", "/v1/json/kv?position=true").status, 409)
        end = h.request("GET", "/v1/kv?prefix=none&position=true").json()
        follows("prefix=none", end["position"], "/v1/kv/none1")
        document = read(c, "get", "json")
        same(document["value"], "1")
        follows("key=json", document["position"], "/v1/json/json")


@test(ci=True)
def a_position_needs_the_rights_of_a_get():
    """Breaks if a get with a position counts as a scan, or reads other keys."""
    with guarded(nodes=1) as c:
        c.set("mine", b"1")
        r = redis_as(c.nodes[1], "root")
        for user, rule in ("ann", "-scan"), ("bob", "-get"):
            same(r.ask("ACL", "SETUSER", user, "on", ">sesame", "~mine",
                       "+@all", rule), "OK")
        log_in(c, "ann")
        same(read(c, "get", "mine")["value"], "1")
        for user, key in ("ann", "mine2"), ("bob", "mine"):
            log_in(c, user)
            same(c.cli("get", key, "--position").code, c.cli("get", key).code)
            expect("denied" in c.cli("get", key, "--position").err, user)
