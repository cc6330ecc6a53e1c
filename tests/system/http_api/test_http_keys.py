"""test_http_keys.py - the REST API for keys, scans and watches."""
import base64
import contextlib
import http.client
import json
import os
import subprocess
from urllib.parse import quote

import certificates
from cluster import Cluster, expect, wait_until
from harness import test
from http_api.event_stream import EventStream
from http_client import API, Http, basic, read_failed
from paths import SYSTEM_TESTS
from resp import Resp
from security.test_users import add, done, guarded


def same(got, wanted):
    expect(got == wanted, f"{got!r:.400}, not {wanted!r:.400}")


def ask(h, method, key, status, body=None, code=None, **headers):
    """A request for /v1/kv/KEY that must end with this status and code."""
    r = h.request(method, "/v1/kv/" + key, body,
                  {k.replace("_", "-"): v for k, v in headers.items()})
    expect(r.status == status, f"{method} {key} {headers}: {r}")
    if code:
        refused(r, status, code)
    return r


def refused(r, status, code):
    error = r.json()["error"]
    same((r.status, error["code"], error["maybe_executed"]),
         (status, code, False))


def scan(h, query):
    """Runs a scan, and returns its entries and its summary line."""
    r = h.request("GET", "/v1/kv?" + query)
    expect(r.status == 200, r)
    *entries, last = map(json.loads, r.body.splitlines())
    same(last.get("count"), len(entries))
    return entries, last


def lines_of(response):
    """Returns the lines of a scan, whose body must be complete unless the last
    one is an error."""
    try:
        body, complete = response.read(), True
    except http.client.IncompleteRead as cut:
        body, complete = cut.partial, False
    lines = [json.loads(line) for line in body.splitlines()]
    same(complete, "error" not in lines[-1] or response.status != 200)
    return lines


def bytes_of(entry, name):
    return entry[name].encode() if name in entry else \
        base64.b64decode(entry[name + "_base64"])


def check_conditions(h):
    ask(h, "PUT", "a", 412, b"0", "NOT_MET", If_Match="*")
    ask(h, "PUT", "a", 412, b"0", If_Match='"0"')
    old = ask(h, "PUT", "a", 204, b"1", If_None_Match="*").headers["ETag"]
    ask(h, "PUT", "a", 412, b"0", If_None_Match="*")
    new = ask(h, "PUT", "a", 204, b"22", If_Match=old).headers["ETag"]
    for method, key in (("PUT", "a"), ("DELETE", "a"), ("GET", "a"),
                        ("POST", "a?incr=1")):
        ask(h, method, key, 412, If_Match=old)
        ask(h, method, key, 400, code="INVALID", If_Match=new.strip('"'))
    ask(h, "PUT", "a", 400, If_None_Match=old)
    ask(h, "PUT", "a", 400, b"x", Content_Range="bytes 1-1/2")
    same(ask(h, "GET", "a", 304, If_None_Match=f"{old}, W/{new}")
         .headers["ETag"], new)
    same(ask(h, "HEAD", "a", 200).headers["Content-Length"], "2")
    same(ask(h, "GET", "a", 200, If_None_Match=old).body, b"22")
    ask(h, "DELETE", "a", 204, If_Match=new)
    ask(h, "DELETE", "a", 404, code="NOT_FOUND")


def check_counters_and_expiry(h):
    def expiry():
        return ask(h, "GET", "n", 200).headers["Coatcheck-Expires-At-Ms"]

    same(ask(h, "POST", "n?incr=5&ttl_ms=900000&keep_ttl=1", 200).body, b"5")
    first = expiry()
    left = int(ask(h, "HEAD", "n", 200).headers["Coatcheck-Ttl-Ms"])
    expect(600000 < left < 910000, left)
    same(ask(h, "POST", "n?incr=-2&ttl_ms=1&keep_ttl=1", 200).body, b"3")
    ask(h, "POST", f"n?incr={2**63 - 1}", 409, code="OVERFLOW")
    ask(h, "PUT", "n?keep_ttl=true", 204, b"x")
    same(expiry(), first)
    ask(h, "POST", "n?incr=1", 409, code="NOT_A_NUMBER")
    ask(h, "PUT", "n", 204, b"")
    same(expiry(), None)
    ask(h, "PUT", "n?ttl_ms=1", 204, b"")
    wait_until(lambda: h.request("GET", "/v1/kv/n").status == 404, 10, "expiry")


@test
def keys_have_conditions_expiry_and_keyspaces_over_http():
    """Breaks if a condition or a mistyped parameter is ignored."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        check_conditions(h)
        check_counters_and_expiry(h)
        ask(h, "PUT", "b?keyspace=shop", 404, code="NO_KEYSPACE")
        done(c, "keyspace", "create", "shop")
        ask(h, "PUT", "b?keyspace=shop", 204, b"<script>")
        ask(h, "PUT", "b?ttl=5", 400, b"1", "INVALID")
        ask(h, "POST", "b", 400, b"1", "INVALID")
        ask(h, "PUT", "%ff" * 65535, 204)
        for key, code in (("", "KEY_EMPTY"), ("k" * 65536, "KEY_TOO_LARGE")):
            r = ask(h, "GET", key, 400, code=code)
            expect(b"transaction" not in r.body, r)
        ask(h, "GET", "b", 404)
        same(len(scan(h, "keyspace=shop")[0]), 1)
        fields = ask(h, "GET", "?key=b&keyspace=shop", 200).headers
        same(fields["Content-Type"], "application/octet-stream")
        same(fields["X-Content-Type-Options"], "nosniff")
        expect("sandbox" in fields["Content-Security-Policy"], fields)
        for i in range(300):  # more keyspaces than the client pool holds
            ask(h, "GET", f"b?keyspace=k{i}", 404, code="NO_KEYSPACE")
        with EventStream(c.nodes[1]):
            same(c.nodes[1].stop(), 0)


@test
def http_scans_return_any_bytes_in_order():
    """Breaks if a key is altered, or a cursor skips or repeats one."""
    keys = sorted([b"..", b"a/../b", b"/", b'<b>"\\\n', bytes(range(256)),
                   b"\xff", "é ü+".encode(), b"k1", b"k2", b"k" * 5000])
    with Cluster(nodes=1, groups=3, options=API) as c, Http(c.nodes[1]) as h:
        for key in keys:
            ask(h, "PUT", quote(key), 204, key[::-1])
        for reverse in (0, 1):
            query = f"limit=5&reverse={reverse}"
            first, last = scan(h, query)
            second, last = scan(h, f"{query}&cursor={last['cursor']}")
            same(last["cursor"], None)
            same([(bytes_of(e, "key"), bytes_of(e, "value"))
                  for e in first + second],
                 [(k, k[::-1]) for k in sorted(keys, reverse=reverse)])
        version = ask(h, "GET", "k2", 200).headers["ETag"].strip('"')
        same(["warning" in scan(h, query)[1] for query in (
            "prefix=k&end=2", "match=k*&begin=2", "prefix=k&end=k2")],
            [True, True, False])
        same(scan(h, "begin=k2&end=l&match=??&keys_only=1")[0],
             [{"key": "k2", "version": version, "type": "string",
               "expires_at_ms": None, "size": 2}])
        same(Resp(c.nodes[1].redis_port).ask("HSET", "h", "f", "v"), 1)
        same([e["type"] for e in scan(h, "prefix=h")[0]], ["hash"])
        r = ask(h, "GET", "h", 409, code="WRONG_TYPE")
        expect(b"/redis" in r.body, r)
        ask(h, "DELETE", "h", 204)
        same(scan(h, "prefix=h")[0], [])
        for path in ("/v1/kv?", "/v1/watch?"):
            refused(h.request("GET", path + "cursor=x"), 400, "BAD_CURSOR")
            refused(h.request("GET", path + "keyspace=x"), 404, "NO_KEYSPACE")


@test(plain="curl is given no certificate")
def curl_stores_the_largest_value():
    """Breaks if chunks, 100-continue or large bodies are mishandled."""
    with Cluster(nodes=1, groups=1, options=API) as c:
        def curl(*words, data=b""):
            return subprocess.run(
                ["curl", "-sS", "--noproxy", "*", "-w", "%{http_code}", *words,
                 f"http://127.0.0.1:{c.nodes[1].http_port}/v1/kv/a"
                 "?timeout_ms=60000"],
                input=data, capture_output=True, timeout=120).stdout

        value = os.urandom(16 << 20)
        same(curl("-T", "-", data=value), b"204")
        same(curl("-XPUT", "--data-binary", "@-", data=value + b"x")[-3:],
             b"413")
        expect(curl() == value + b"200", "the value differs")


def resume_everywhere(c):
    """Checks that a watch resumes after any event, even within a transaction,
    by reconnecting to another node for each event."""
    with EventStream(c.nodes[1], "prefix=w") as events:
        same(events.next(skip=()), ("ready", {}))
    keys = [f"w{i}" for i in range(9)] + ["w{t}1", "w{t}2", "w{t}3"]
    with Http(c.nodes[2]) as h:
        for key in ["other", *keys[:9]]:
            ask(h, "PUT", key, 204, b"v\n\n")
        Resp(c.nodes[1].redis_port).ask(
            "MSET", *(word for key in keys[9:] for word in (key, "v\n\n")))
        seen = []
        for i in range(len(keys)):
            with EventStream(c.nodes[i % 3 + 1], "prefix=w",
                             events.last_id) as events:
                name, data = events.next()
            seen.append((name, data["key"], data["value"]))
        same(sorted(seen), [("put", key, "v\n\n") for key in keys])
        expect(len(events.last_id) < 50 + 12 * c.groups, events.last_id)
        with EventStream(c.nodes[3], "prefix=w", events.last_id) as events:
            ask(h, "DELETE", "w0", 204)
            ask(h, "PUT", "w0?ttl_ms=1", 204)
            same([events.next()[0] for _ in range(3)],
                 ["delete", "put", "expire"])
            ask(h, "DELETE", "other", 204)
            same(events.next(skip=["ready"]), ("progress", {}))


@test
def http_watches_resume_on_any_node():
    """Breaks if an event's id skips or repeats a change."""
    with Cluster(groups=3, options=API) as c:
        resume_everywhere(c)


@test(full=True)
def http_watches_resume_with_64_groups():
    """Breaks if an event id becomes too long for a request header."""
    with Cluster(groups=64, options=API) as c:
        c.wait_homes()
        resume_everywhere(c)


@test(full=True, plain="fetch is given no certificate")
def fetch_counts_exactly_while_leaders_are_killed():
    """Breaks if a retry is applied twice, or a watch misses an increment."""
    with Cluster(groups=1, options=API) as c:
        home = c.wait_home(1)
        entry = c.nodes[home % 3 + 1]

        def advance():
            goal = int(c.get("n", endpoint=entry.number) or 0) + 300
            while len(seen) < goal:
                name, data = events.next()
                expect(name == "put", data)
                seen.append(int(data["value"]))

        with EventStream(entry, "key=n") as events, subprocess.Popen(
                ["node", f"{SYSTEM_TESTS}/clients/fetch_counter.js",
                 f"http://127.0.0.1:{entry.http_port}/v1/kv/n"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            seen = []
            advance()
            c.nodes[home].pause()  # forwarded writes get no answer
            advance()
            c.nodes[home].resume()
            wait_until(lambda: advance() or c.leader_of(1) == home, 60,
                       "the first leader returns")
            c.nodes[home].kill()
            advance()
            values = json.loads(client.communicate(timeout=120)[0])
        same(sorted(values), list(range(1, int(c.get("n")) + 1)))
        same(seen, list(range(len(seen))))
        # Finally, check the errors of reads without a majority.
        with Http(entry) as h:
            c.nodes[entry.number % 3 + 1].kill()
            for path in ("kv/n", "kv", "watch"):
                r = h.request("GET", f"/v1/{path}?timeout_ms=1500")
                expect(r.status in (503, 504) and
                       not r.json()["error"]["maybe_executed"], r)


@test(full=True)
def slow_http_readers_delay_nobody_and_see_errors():
    """Breaks if a stream is buffered without bound, stalls its pooled client,
    or ends without its reason."""
    count, value = 400, b"x" * 100_000
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h, \
            Http(c.nodes[1]) as slow_scan:
        done(c, "keyspace", "create", "s")
        with EventStream(c.nodes[1], "keyspace=s") as slow, \
                EventStream(c.nodes[1], "keyspace=s") as fast:
            for i in range(count):
                ask(h, "PUT", f"{i}?keyspace=s", 204, value)
                same(fast.next()[1]["key"], str(i))
            i = 0
            while (event := slow.next())[0] == "put":
                same(event[1]["key"], str(i))
                i += 1
            same((event[1]["error"]["code"], slow.next()), ("COMPACTED", None))
        refused(h.request("GET", f"/v1/watch?keyspace=s&cursor={slow.last_id}"),
                410, "COMPACTED")
        lines = slow_scan.open("GET", "/v1/kv?keyspace=s")
        same(len(scan(h, "keyspace=s")[0]), count)
        with Http(c.nodes[1]) as leaving:
            leaving.open("GET", "/v1/kv?keyspace=s")
        done(c, "keyspace", "drop", "s")
        last = lines_of(lines)[-1]
        expect(last["error"]["code"] == "NO_KEYSPACE" and last["cursor"], last)


@test
def a_failed_stream_is_no_complete_response():
    """Breaks if a client that trusts HTTP takes half of the keys for all."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h, \
            Http(c.nodes[1]) as watcher:
        done(c, "keyspace", "create", "s")
        for i in range(24):
            ask(h, "PUT", f"{i}?keyspace=s", 204, b"x" * 1000000)
        node, path = c.nodes[1], "/v1/kv?keyspace=s"
        with certificates.connect(node.host, node.http_port, 60) as old:
            old.sendall(f"GET {path} HTTP/1.0\r\nAuthorization: {h.auth}"
                        "\r\n\r\n".encode())
            same(old.recv(12)[-3:], b"200")
            listing = h.open("GET", path)
            watch = watcher.open("GET", "/v1/watch?keyspace=s")
            done(c, "keyspace", "drop", "s")
            same(lines_of(listing)[-1]["error"]["code"], "NO_KEYSPACE")
            expect(b"event: failure" in read_failed(watch), "the reason")
            with contextlib.suppress(OSError):
                if hasattr(old, "suppress_ragged_eofs"):  # with TLS
                    old.suppress_ragged_eofs = False
                while old.recv(1 << 20):
                    pass
                expect(False, "HTTP/1.0 has ended in order")


@test(full=True)
def unread_http_scans_of_large_values_are_shed():
    """Breaks if unread scans all keep their buffers, or if a scan that was
    aborted as BUSY skips a key when it resumes."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h:
        for key in "abc":
            ask(h, "PUT", key + "?timeout_ms=60000", 204, b"x" * (12 << 20))
        clients = [Http(c.nodes[1]) for _ in range(16)]
        unread = [one.open("GET", "/v1/kv?timeout_ms=60000") for one in clients]
        ask(h, "GET", "small", 404)
        shed = []
        for response in unread:
            *entries, last = lines_of(response)
            if "error" in last:
                same(last["error"]["code"], "BUSY")
                shed.append(([e["key"] for e in entries], last.get("cursor")))
        expect(0 < len(shed) < len(unread), len(shed))
        for keys, cursor in shed:
            rest, _ = scan(h, "keys_only=1" + f"&cursor={cursor}" * bool(keys))
            same(keys + [e["key"] for e in rest], list("abc"))


@test(full=True)
def an_http_watch_waits_for_memory():
    """Breaks if unread responses end a watch that reads, or if it skips or
    repeats a change when it continues."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        node = c.nodes[1]
        ask(h, "PUT", "large?timeout_ms=60000", 204, b"x" * (16 << 20))
        values = ["1", "x" * 100_000, "2"]
        with EventStream(node, "key=k") as plain, \
                EventStream(node, "prefix=k&transactions=1") as whole:
            with contextlib.ExitStack() as unread:
                for _ in range(14):
                    one = unread.enter_context(Http(node))
                    unread.enter_context(
                        one.open("GET", "/v1/kv/large?timeout_ms=60000"))
                for value in values:
                    ask(h, "PUT", "k", 204, value.encode())
                for watch in plain, whole:
                    same(watch.next(skip=())[0], "ready")
                    same(watch.next()[1]["value"], "1")
            for watch in plain, whole:
                for value in values[1:]:
                    name, data = watch.next(skip=("progress",))
                    same((name, data.get("value")), ("put", value))


@test(plain="a blank node has no users")
def a_reconnecting_event_source_is_told_to_retry():
    """Breaks if a reconnecting EventSource gets a 503, or other clients do
    not."""
    with Cluster(nodes=1, options=API, start=False) as c, Http(c.nodes[1]) as h:
        c.nodes[1].start().wait_ready()
        headers = {"Last-Event-ID": "a", "Accept": "text/event-stream"}
        r = h.request("GET", "/v1/watch", None, headers)
        same((r.status, r.headers["Content-Type"], r.body.split(b",")[0]),
             (200, "text/event-stream", b"retry: 1000\nevent: interrupted\n"
              b'data: {"error":{"code":"NOT_INITIALISED"'))
        for name, value in headers.items():
            refused(h.request("GET", "/v1/watch", None, {name: value}), 503,
                    "NOT_INITIALISED")


@test(plain="it has users of its own")
def http_keys_have_the_rights_of_each_request():
    """Breaks if logins share a pooled client, or a watch outlives its right."""
    root, anna = basic("root", "sesame"), basic("anna", "sesame")
    with guarded(nodes=1, options=API) as c, Http(c.nodes[1], anna) as h:
        done(c, "role", "add", "some", "--read", "default/a")
        add(c, "anna", "some")
        for key in "ab":
            ask(h, "PUT", key, 204, b"1", Authorization=root)
        ask(h, "GET", "a", 200)
        for method, key in (("GET", "b"), ("PUT", "a"), ("DELETE", "a"),
                            ("POST", "a?incr=1")):
            ask(h, method, key, 403, code="DENIED")
        for path in ("/v1/kv", "/v1/watch"):
            refused(h.request("GET", path + "?prefix=b"), 403, "DENIED")
        wait_until(lambda: "anna from=127.0.0.1 what=SET" in c.nodes[1].said(),
                   10, "the client's address in the audit log")
        with EventStream(c.nodes[1], "prefix=a", auth=anna) as events:
            done(c, "user", "revoke", "anna", "some")
            ask(h, "PUT", "a", 204, b"secret", Authorization=root)
            same(events.next()[1]["error"]["code"], "DENIED")
        ask(h, "GET", "a", 403)
