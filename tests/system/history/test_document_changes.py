"""test_document_changes.py - documents, previous values and the ends of
transactions in scans, watches and change streams."""
import json
from contextlib import closing

from backups.test_backup import WAITING, ask
from cluster import Cluster, expect
from harness import test
from history.test_streams import cursor_now, redis, restart
from http_api.event_stream import EventStream
from http_api.test_http_keys import same
from http_client import API, Http
from resp import Resp
from standby.regions import regions, wait_caught_up
from standby.test_role_commands import switch

ALL = "documents=true&previous=true&transactions=true"
MIB = 1 << 20


def document(size, state="new"):
    empty = '{"state":"%s","pad":"%s"}'
    return empty % (state, "x" * (size - len(empty % (state, ""))))


def keep(c, what="documents,previous"):
    ask(c, "keyspace", "alter", "default", "--stream", "1h",
        "--stream-with", what)


def read(events, count):
    return [events.next()[1] for _ in range(count)]


def resumed(c, query, cursor, count):
    with EventStream(c.nodes[1], query, cursor) as events:
        return read(events, count)


def lines(c, *words):
    return [json.loads(x) for x in ask(c, "-o", "json", *words).splitlines()]


def value(e, name="value"):
    omitted = "value_omitted" in e if name == "value" else \
        "previous_too_large" in e
    return ... if omitted else e.get(name)


def change_orders(c):
    """Returns the key, value and previous value of each change."""
    new, paid, large = document(MIB), document(MIB - 1, "ok"), document(MIB + 1)
    small, text = document(40), "t" * 20000
    redis(c, ("JSON.SET", "{o}1", "$", new),
          ("JSON.SET", "{o}1", "$.state", '"ok"'), ("RENAME", "{o}1", "{o}2"),
          ("SET", "{o}2", text), ("APPEND", "{o}2", "!"), ("SET", "{o}2", "s"),
          ("JSON.SET", "{o}3", "$", large), ("DEL", "{o}3"),
          ("JSON.SET", "{o}4", "$", small), ("COPY", "{o}4", "{o}5"),
          ("PEXPIRE", "{o}5", 1))
    return [("{o}1", new, None), ("{o}1", paid, new), ("{o}1", None, paid),
            ("{o}2", paid, None), ("{o}2", text, paid), ("{o}2", "?", text),
            ("{o}2", "s", text + "!"), ("{o}3", ..., None), ("{o}3", None, ...),
            ("{o}4", small, None), ("{o}5", small, None), ("{o}5", None, small)]


def check_orders(events, wanted):
    for i, (e, (key, now, before)) in enumerate(zip(events, wanted)):
        expect(e["key"] == key and now in ("?", value(e)) and
               value(e, "previous") == before, f"{i}: {str(e)[:200]}")
    same(events[1]["previous_type"], "ReJSON-RL")
    expect("previous_type" not in events[6], events[6].keys())


@test
def a_watch_carries_documents_only_if_it_asks():
    """Breaks if an edit in place, a rename or an expiry loses a document, or if
    a watch that does not ask sees anything new."""
    with Cluster(1, 1, options=API) as c:
        with EventStream(c.nodes[1], ALL) as rich, \
                EventStream(c.nodes[1], "key={o}1") as plain:
            for events in rich, plain:
                same(events.next(skip=("progress",))[0], "ready")
            wanted = change_orders(c)
            check_orders(read(rich, len(wanted)), wanted)
            same(sorted(plain.next()[1]), ["key", "type", "version"])


@test(ci=True)
def a_watch_has_the_documents_after_a_snapshot():
    """Breaks if a small snapshot lacks its documents, or if only the watch
    makes the groups record them."""
    with Cluster(1, 2, options=API) as c:
        redis(c, ("JSON.SET", "a", "$", "1"))
        entry, end = lines(c, "scan", "--snapshot", "--documents", "--position")
        same(entry["value"], "1")
        redis(c, ("JSON.SET", "a", "$", "2"))
        same(value(*resumed(c, "documents=true", end["position"], 1)), "2")


@test
def a_stream_keeps_documents_and_previous_values():
    """Breaks if the setting or the values do not outlive a restart, or if a
    stream that was not asked stores them."""
    with Cluster(1, 1, options=API) as c:
        keep(c)
        cursor = cursor_now(c)
        wanted = change_orders(c)
        resumed(c, ALL, cursor, len(wanted))  # awaits the expiry
        restart(c)
        check_orders(resumed(c, ALL, cursor, len(wanted)), wanted)
        check_orders(lines(c, "watch", "--oldest", "--documents", "--previous",
                           "-n", str(len(wanted))), wanted)
        same(sorted(resumed(c, "", cursor, 1)[0]), ["key", "type", "version"])
        cursor = cursor_now(c)
        redis(c, ("JSON.SET", "a", "$", "1"))
        keep(c, "none")
        redis(c, ("JSON.SET", "a", "$", "2"))
        restart(c)
        same([value(e) for e in resumed(c, "documents=true", cursor, 2)],
             ["1", ...])


@test(full=True)
def no_document_is_lost_across_groups_or_in_a_burst():
    """Breaks if a script or a rename across groups loses a document, or if an
    entry omits those beyond its limit instead of delaying their commands."""
    text, names, edits = document(400000), [f"d{i}" for i in range(6)], 200
    script = "return redis.call('JSON.SET', KEYS[1], '$', ARGV[1])"
    with Cluster(1, 3, options=API) as c:
        keep(c)
        cursor = cursor_now(c)
        redis(c, ("EVAL", script, 1, names[0], text))
        for old, new in zip(names, names[1:]):
            redis(c, ("RENAME", old, new))
        events = resumed(c, ALL, cursor, 2 * len(names) - 1)
        expect(len({e["group"] for e in events}) > 1, "only one group")
        expect(all((value(e) or e["previous"]) == text for e in events), "lost")
        cursor = cursor_now(c)
        states = ["new", *(f"{i:03}" for i in range(edits))]
        redis(c, *(("JSON.SET", names[-1], "$.state", f'"{state}"')
                   for state in states[1:]))
        with EventStream(c.nodes[1], ALL, cursor) as events:
            for before, now in zip(states, states[1:]):
                e = events.next()[1]
                expect(value(e) == document(400000, now) and
                       value(e, "previous") == document(400000, before), now)


@test
def a_scan_carries_documents():
    """Breaks if a page loses or cuts a document, also with a type filter."""
    sizes = [30, 1900, 5000, 400000, 700000, MIB, MIB + 1, 30]
    wanted = [document(n) if n <= MIB else ... for n in sizes]
    with Cluster(1, 2, options=API) as c:
        redis(c, *(("JSON.SET", f"d{i}", "$", document(n))
                   for i, n in enumerate(sizes)))
        for options in (), ("--type", "json"), ("--limit", "20"):
            expect([value(e) for e in lines(c, "scan", "--documents", *options)]
                   == wanted, options)
        same([value(e) for e in lines(c, "scan")], [None] * len(sizes))
        with Http(c.nodes[1]) as http:
            body = http.open("GET", "/v1/kv?documents=true").read()
        entries = [json.loads(x) for x in body.splitlines()[:-1]]
        expect([value(e) for e in entries] == wanted, "other documents")
        same([e["size"] for e in entries], sizes)


@test
def the_last_change_of_a_transaction_is_marked():
    """Breaks if a hidden key, a part, a resume, a chunk of a large commit or a
    page of a flush ends a transaction early, or leaves it open."""
    keys = [f"k{i}" for i in range(6000)]
    with Cluster(1, 2, options=API) as c:
        keep(c, "none")
        cursor = cursor_now(c, "prefix=k")
        with closing(Resp(c.nodes[1].redis_port)) as r:
            r.pipeline([("MULTI",), *(("SET", k, "v" * 1000) for k in keys),
                        *(("SET", f"z{i}", "v" * 100000) for i in range(10)),
                        ("EXEC",)])
        redis(c, ("FLUSHDB",))
        for _ in "memory", "disk":
            watch = ("watch", "k*", "--keys", "--transactions", "--cursor")
            events = lines(c, *watch, cursor, "-n", "100")
            events += lines(c, *watch, events[-1]["cursor"],
                            "-n", str(2 * len(keys) - 100))
            expect(len({e["version"] for e in events}) > 4, "no chunks")
            same([i + 1 for i, e in enumerate(events) if "last" in e],
                 [len(keys), 2 * len(keys)])
            same([e["key"] for e in events[:len(keys)]], keys)
            restart(c)


@test
def a_flush_by_range_has_documents_and_a_last_change():
    """Breaks if the keys that a watch reads from a view differ from others."""
    count = 6000
    with Cluster(1, 1, options=API) as c:
        redis(c, *(("JSON.SET", f"k{i}", "$", i) for i in range(count)),
              ("SET", "z", "hidden"))
        with EventStream(c.nodes[1], "prefix=k&" + ALL) as events:
            same(events.next(skip=("progress",))[0], "ready")
            redis(c, ("FLUSHDB",))
            deleted = read(events, count)
        same({e["version"] for e in deleted}, {deleted[0]["version"]})
        expect(all(e["key"] == "k" + e["previous"] for e in deleted),
               deleted[0])
        same([i for i, e in enumerate(deleted) if "last" in e], [count - 1])


@test
def a_backup_keeps_what_a_stream_keeps():
    """Breaks if a restored or loaded keyspace loses `--stream-with`."""
    with Cluster(1, 2, options=API) as c, \
            Cluster(1, 2, options=API, init=WAITING) as copy:
        keep(c)
        redis(c, ("JSON.SET", "a", "$", "1"))
        ask(c, "backup", f"{c.folder}/backup")
        ask(copy, "restore", f"{c.folder}/backup")
        cursor = cursor_now(copy)
        redis(copy, ("JSON.SET", "a", "$", "2"))
        restart(copy)
        e, = resumed(copy, ALL, cursor, 1)
        same((e["value"], e["previous"]), ("2", "1"))
        ask(c, "dump", "--all-keyspaces", f"{c.folder}/dump.jsonl")
        keep(copy, "none")
        ask(copy, "load", f"{c.folder}/dump.jsonl")
        same(json.loads(ask(copy, "-o", "json", "keyspace", "list"))[0]
             ["stream_with"], "documents,previous")


@test(full=True)
def a_standby_keeps_what_a_stream_keeps():
    """Breaks if the new primary's stream lacks documents after a switch."""
    with regions(options=API) as (a, b):
        keep(a)
        redis(a, ("JSON.SET", "a", "$", document(9000)))
        wait_caught_up(a, b)
        ask(b, "standby", *switch(a))
        cursor = cursor_now(b)
        redis(b, ("DEL", "a"))
        e, = resumed(b, ALL, cursor, 1)
        same(e["previous"], document(9000))
