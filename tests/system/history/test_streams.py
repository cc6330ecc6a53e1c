"""test_streams.py - watches that resume from a keyspace's change stream."""
import json
import os
from contextlib import closing

from backups.test_backup import WAITING, ask
from cluster import Cluster, Node, expect, wait_until
from harness import test
from http_api.event_stream import EventStream
from http_api.test_http_keys import same
from http_client import API
from library import install, output_of
from membership.test_groups import listed
from native_api.test_watch_pause import (PLAIN, paused_watch, read_lines,
                                         resume, write)
from paths import SYSTEM_TESTS
from resp import Resp

KEYS = [f"k{i}" for i in range(100)]


def restart(c):
    """Stops cleanly: replaying the log after a kill would refill the history
    in memory."""
    for step in Node.stop, Node.start, Node.wait_ready:
        for node in c.nodes.values():
            step(node)
    c.wait_healthy()


def set_stream(c, retention):
    ask(c, "keyspace", "alter", "default", "--stream", retention)


def cursor_now(c, query=""):
    with EventStream(c.nodes[1], query) as events:
        same(events.next(skip=("progress",))[0], "ready")
        return events.last_id


def by_cli(c, cursor, count, *options):
    """Returns the next `count` changes, and the cursor after them."""
    done = c.cli("-o", "json", *options, "watch", "--cursor", cursor,
                 "-n", str(count))
    expect(done.code == 0, done.err)
    return ([json.loads(line) for line in done.text.splitlines()],
            done.err.partition("cursor: ")[2].strip())


def by_http(c, cursor, count):
    with EventStream(c.nodes[1], last_id=cursor) as events:
        return [events.next()[1] for _ in range(count)], events.last_id


def is_compacted(c, cursor):
    return "COMPACTED" in c.cli("-o", "json", "-k", "default", "watch",
                                "--cursor", cursor, "-n", "1").err


def redis(c, *commands):
    with closing(Resp(c.nodes[1].redis_port)) as r:
        return r.pipeline(commands)


def retentions(c):
    rows = json.loads(ask(c, "-o", "json", "keyspace", "list"))
    return {row["name"]: int(row["stream_ms"]) for row in rows}


@test
def a_stream_outlives_a_restart():
    """Breaks if a cursor from before a keyspace's first write is refused, if an
    omitted value looks empty, or if a cursor crosses a time without stream."""
    with Cluster(1, 1, options=API) as c:
        set_stream(c, "1h")
        ask(c, "keyspace", "create", "orders", "--stream", "7d")
        same(retentions(c), {"default": 3600_000, "orders": 604800_000})
        cursor, orders = cursor_now(c), cursor_now(c, "keyspace=orders")
        redis(c, ["SET", "a", "1"], ["SETRANGE", "a", 20000, "x"], ["DEL", "a"])
        ask(c, "-k", "orders", "set", "o", "2")
        restart(c)
        for read in by_cli, by_http:
            events, end = read(c, cursor, 3)
            same([(e.get("value"), e.get("value_omitted")) for e in events],
                 [("1", None), (None, True), (None, None)])
        same(by_cli(c, orders, 1, "-k", "orders")[0][0]["value"], "2")
        set_stream(c, "off")
        c.set("missed", b"")
        set_stream(c, "1h")
        c.set("later", b"")
        restart(c)
        expect(is_compacted(c, end), "a change was skipped")


def watched(c, count, *options):
    said = ask(c, "-o", "json", "watch", "--oldest", f"-n{count}", *options)
    return [json.loads(line) for line in said.splitlines()]


def streamed(c, count, cursor=None):
    with EventStream(c.nodes[1], "oldest=1", last_id=cursor) as events:
        return [events.next()[1] | {"cursor": events.last_id}
                for _ in range(count)]


def by_key(events):
    return [(e["key"], int(e["version"]), e.get("index", 0), e["value"][0])
            for e in sorted(events, key=lambda e: e["key"])]


@test(ci=True)
def a_consumer_starts_at_the_oldest_change_and_resumes_after_any():
    """Breaks if a former group's changes are missed, if an event's cursor skips
    or repeats one, or if version and index do not identify a key's change."""
    with Cluster(1, 2, options=API) as c:
        ask(c, "pause")
        c.set("before the stream", b"x")
        set_stream(c, "1h")
        for n, group in enumerate("12"):
            for key in "ab":  # large enough to fill a watch's queue
                redis(c, ["MULTI"], ["SET", key, str(2 * n) * 300_000],
                      ["SET", key, 2 * n + 1], ["EXEC"])
            ask(c, "move", "slots", "0-16383", "--to", group, "--wait")
        changes = by_key(watched(c, 8))
        same([(key, index, value) for key, _, index, value in changes],
             [(key, n % 2, str(n)) for key in "ab" for n in range(4)])
        same(changes, sorted(changes))
        restart(c)
        for events in watched(c, 8), streamed(c, 8):
            for n, e in enumerate(events[:-1], 1):
                for rest in (watched(c, 8 - n, "--cursor", e["cursor"]),
                             streamed(c, 8 - n, e["cursor"])):
                    same(by_key(events[:n] + rest), changes)
        for key, its in ("a", changes[:4]), ("b", changes[4:]):
            first = watched(c, 1, key)
            rest = watched(c, 3, key, "--cursor", first[0]["cursor"])
            same(by_key(first + rest), its)
        same(c.cli("watch", "--oldest", "--tag", "a").code, 2)


@test(full=True, plain=PLAIN)
def a_stream_outlives_moves_and_rebuilt_replicas():
    """Breaks if the library, the command line or HTTP misses, repeats or
    reorders a key's changes when they resume after all of these."""
    def by_library(c, cursor, count):
        *lines, end = output_of(
            "env", f"LD_LIBRARY_PATH={os.path.dirname(library.path)}",
            f"{c.folder}/consumer", c.endpoints, str(count),
            *filter(None, [cursor])).splitlines()
        return [dict(zip(("key", "version"), x.split())) for x in lines], end

    def rebuild_leader():
        """Leads group 1 from a new replica, whose store is a snapshot."""
        ask(c, "pause")
        old = {node for group, node in c.replicas_seen() if group == 1}
        new = min(set(c.nodes) - old)
        ask(c, "replica", "move", "1", str(min(old)), str(new), "--wait")
        ask(c, "leader", "transfer", "1", str(new))
        wait_until(lambda: c.leader_of(1) == new, 60, "the new leader")

    def remove_group():
        ask(c, "group", "remove", "2", "--linger", "1s")
        wait_until(lambda: listed(c).get(2, {}).get("slots") == 0, 60,
                   "group 2 has no slots")

    def move(slots, to):
        return lambda: ask(c, "move", "slots", slots, "--to", to, "--wait")

    with Cluster(4, 2, options=API) as c:
        library = install(f"{c.folder}/prefix")
        library.compile(f"{SYSTEM_TESTS}/programs/stream_consumer.c",
                        f"{c.folder}/consumer")
        start = by_library(c, None, 0)[1]
        faults = (move("0-12000", "1"), c.kill_all_and_start,
                  move("4000-9000", "2"),
                  lambda: ask(c, "group", "add", "1", "--wait"),
                  remove_group, lambda: restart(c), rebuild_leader)
        for n, fault in enumerate(faults):
            ask(c, "mset", *[word for key in KEYS for word in (key, str(n))])
            fault()
        for read in by_library, by_cli, by_http:
            cursor, seen = start, {key: [] for key in KEYS}
            for _ in range(10):
                events, cursor = read(c, cursor, len(faults) * len(KEYS) // 10)
                for e in events:
                    expect("key" in e, e)
                    n = len(seen[e["key"]])
                    same(int(e.get("value", n)), n)
                    seen[e["key"]].append(int(e["version"]))
            for versions in seen.values():
                same(versions, sorted(set(versions)))
                same(len(versions), len(faults))
        count = len(faults) * len(KEYS)
        same(by_key(watched(c, count)), by_key(by_cli(c, start, count)[0]))


@test(full=True, plain=PLAIN)
def a_slow_consumer_continues_from_the_stream():
    """Breaks if more changes than memory keeps, or a value of the largest size,
    end a paused watch."""
    with Cluster(1, 1) as c:
        set_stream(c, "1h")
        with paused_watch(c) as watch:
            write(c.nodes[1], KEYS, 300_000)
            write(c.nodes[1], ["largest"], 16 << 20)
            resume(watch)
            c.set("last", b"")
            same(read_lines(watch, len(KEYS) + 2), [*KEYS, "largest", "last"])


@test(full=True)
def a_stream_ends_after_its_retention():
    """Breaks if old changes stay, or if their trim ends a cursor after them."""
    with Cluster(1, 1, options=API) as c:
        set_stream(c, "1s")
        before = cursor_now(c)
        c.set("old", b"")
        after = cursor_now(c)
        restart(c)
        wait_until(lambda: is_compacted(c, before), 120, "the trim")
        set_stream(c, "1h")
        c.set("new", b"")
        same(by_cli(c, after, 1)[0][0]["key"], "new")
        same(watched(c, 1)[0]["key"], "new")


@test(full=True)
def a_restore_starts_a_new_stream():
    """Breaks if a backup loses the setting, or an old cursor is served."""
    with Cluster(1, 2, options=API) as c, \
            Cluster(1, 2, options=API, init=WAITING) as copy:
        set_stream(c, "1h")
        old = cursor_now(c)
        c.set("old", b"")
        ask(c, "backup", f"{c.folder}/backup")
        ask(copy, "restore", f"{c.folder}/backup")
        new = cursor_now(copy)
        copy.set("new", b"")
        restart(copy)
        same(by_cli(copy, new, 1)[0][0]["key"], "new")
        expect(is_compacted(copy, old), "a cursor of the old cluster works")
