"""test_http_events.py - why event streams end, and watches without values."""
import contextlib
import json

from cluster import Cluster, expect
from harness import test
from http_api.event_stream import EventStream
from http_api.test_http_keys import ask, same
from http_client import API, Http, basic
from security.test_users import add, done, guarded

BROWSER = {"Accept": "text/event-stream", "User-Agent": "Mozilla/5.0"}


def last_event(response):
    """Reads to the end. Returns the last event's name, error code and id."""
    same((response.status, response.headers["Content-Type"]),
         (200, "text/event-stream"))
    block = response.read().decode().split("\n\n")[-2]
    fields = dict(line.split(": ", 1) for line in block.split("\n"))
    return (fields["event"], json.loads(fields["data"])["error"]["code"],
            fields.get("id"))


@test(plain="it has users of its own")
def an_event_source_learns_why_it_ends():
    """Breaks if a refusal, an ended login or a stop comes without an event, or
    if other clients lose their status codes."""
    with guarded(nodes=1, options=API) as c:
        node = c.nodes[1]
        done(c, "role", "add", "some", "--read", "default/a")
        add(c, "anna", "some")
        add(c, "ben", "admin")
        for user, path, status, code in (
                (None, "/v1/watch", 401, "UNAUTHENTICATED"),
                ("anna", "/v1/watch", 403, "DENIED"),
                ("anna", "/redis/subscribe/c", 405, "READONLY"),
                ("root", "/v1/watch?what", 400, "INVALID"),
                ("root", "/v1/watch?cursor=a", 400, "BAD_CURSOR")):
            with Http(node, user and basic(user, "sesame")) as h:
                same(last_event(h.open("GET", path, None, BROWSER)),
                     ("failure", code, f"{status}!"))
                for headers in ({}, {**BROWSER, "Last-Event-ID": f"{status}!"}):
                    same(h.request("GET", path, None, headers).status, status)
        for user, end, reason in (
                ("ben", lambda: done(c, "user", "disable", "ben"),
                 ("failure", "UNAUTHENTICATED")),
                ("root", node.stop, ("interrupted", "UNAVAILABLE"))):
            with Http(node, basic(user, "sesame")) as h:
                watch = h.open("GET", "/v1/watch", None, BROWSER)
                end()
                same(last_event(watch)[:2], reason)


@test(plain="it has users of its own")
def an_event_source_is_interrupted_at_a_limit():
    """Breaks if a user's limit or a full node closes an EventSource, or makes
    it lose its place."""
    def is_interrupted(h, status):
        same(h.request("GET", "/v1/watch").status, status)
        same(last_event(h.open("GET", "/v1/watch", None,
                               {**BROWSER, "Last-Event-ID": "place"})),
             ("interrupted", "BUSY", "place"))

    with guarded(nodes=1, options=[*API, "--connections-max", "256"]) as c, \
            contextlib.ExitStack() as stack:
        def connect(user):
            return stack.enter_context(Http(c.nodes[1], basic(user, "sesame")))

        add(c, "app", "writer")
        done(c, "user", "limit", "app", "--bytes", "1K")
        ask(connect("app"), "PUT", "k", 204, b"x" * 500_000)
        is_interrupted(connect("app"), 429)
        for _ in range(256 // 4 * 3):
            watch = connect("root").open("GET", "/v1/watch?key=k")
            same(stack.enter_context(watch).status, 200)
        is_interrupted(connect("root"), 503)


def store_large_value(c):
    """Returns a cursor from before a value that the history cannot hold."""
    with EventStream(c.nodes[1], "keys_only=1") as live, Http(c.nodes[1]) as h:
        live.next(skip=())
        cursor = live.last_id
        ask(h, "PUT", "file?timeout_ms=60000", 204, b"x" * (5 << 20))
        same(sorted(live.next()[1]), ["key", "type", "version"])
    return cursor


@test
def a_watch_of_keys_resumes_after_a_large_value():
    """Breaks if a watch needs a value that it would not report."""
    with Cluster(nodes=1, groups=1, options=API) as c:
        cursor = store_large_value(c)
        for last_id in (cursor, "401!" + cursor):
            with EventStream(c.nodes[1], "keys_only=1", last_id) as events:
                name, data = events.next()
                same((name, data.get("key")), ("put", "file"))
        before = str(int(data["version"]) - 1)
        watch = ("watch", "file", "--after", before, "--count", "1")
        same(c.cli(*watch, "--keys").out,
             f"put\tfile\t{data['version']}\n".encode())
        same(sorted(json.loads(c.cli("-o", "json", *watch, "--keys").out)),
             ["cursor", "event", "group", "key", "version"])
        expect("too large" in c.cli(*watch).err, "values cannot be skipped")
        same(c.cli(*watch, "--keys", "--previous").code, 2)
