"""test_snapshots.py - scans that show one moment, across pages and nodes."""
import json
import struct
import subprocess
from contextlib import closing, suppress

import wire
from backups.test_backup import WAITING, folder, remove
from cluster import Cluster, expect, program, wait_until
from harness import test
from http_api.test_http_keys import refused, same, scan
from http_api.test_http_listing import write
from http_client import API, Http, basic
from native_api.test_expiry import set_clock, with_own_walls
from resp import Resp
from security.test_users import add, done, guarded

KEYS = [f"k{i:04}" for i in range(2000)]
PAGE = "snapshot=true&prefix=k&limit=300"


@test(ci=True)
def pages_show_one_moment_until_a_view_is_lost():
    """Breaks if writes, a new leader or a slot move change a later page, or if
    a scan continues after a restart."""
    with Cluster(groups=2, options=API) as c:
        write(c, [("SET", key, "old") for key in KEYS])
        changes = [
            lambda: write(c, [("SET", key, "new") for key in KEYS]),
            lambda: done(c, "leader", "transfer", "1",
                         str(c.wait_leader(1) % 3 + 1), "--wait"),
            lambda: done(c, "group", "add", "1", "--wait"),
            lambda: write(c, [("FLUSHDB",), ("SET", "k9", "new")])]
        found, query = [], PAGE
        while query:
            with Http(c.nodes[len(found) // 300 % 3 + 1]) as h:
                entries, last = scan(h, query)
            found += [(e["key"], e["value"]) for e in entries]
            spent, query = query, last["cursor"] and \
                f"{PAGE}&cursor={last['cursor']}"
            if changes:
                changes.pop(0)()
        same(found, [(key, "old") for key in KEYS])
        write(c, [("SET", key, "old") for key in KEYS])
        same(done(c, "count", "--snapshot").text.strip(), "2001")
        same(len(done(c, "scan", "--snapshot").text.splitlines()), 2001)
        with Http(c.nodes[1]) as h:
            refused(h.request("GET", "/v1/kv?" + spent), 410, "COMPACTED")
        command = ("scan", "--snapshot", "--keys", "--limit", "1")
        cursor = done(c, *command, "--show-cursor").err.split()[-1]
        same(done(c, *command, "--cursor", cursor).text.strip(), KEYS[1])
        c.kill_all_and_start()
        lost = c.cli(*command, "--cursor", cursor)
        expect(lost.code and "snapshot is gone" in lost.err, lost.err)


@test(ci=True, plain="it creates its own users")
def a_snapshot_belongs_to_its_user():
    """Breaks if a reader of a prefix gets no snapshot, or too much of one."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("anna", "sesame")) as anna, \
            Http(c.nodes[1], basic("ben", "sesame")) as ben:
        done(c, "role", "add", "some", "--read", "default/k")
        for name in ("anna", "ben"):
            add(c, name, "some")
        for key in ("k1", "k2", "k3", "secret"):
            c.set(key, b"1")
        first = "snapshot=true&prefix=k&limit=1"
        cursor = scan(anna, first)[1]["cursor"]
        refused(ben.request("GET", f"/v1/kv?{first}&cursor={cursor}"),
                410, "COMPACTED")
        same(ben.request("DELETE", f"/v1/cursor?{first}&cursor={cursor}")
             .status, 204)
        same(scan(anna, f"{first}&cursor={cursor}")[0][0]["key"], "k2")
        refused(anna.request("GET", "/v1/kv?snapshot=true"), 403, "DENIED")
        refused(anna.request("GET", f"/v1/kv?prefix=k&cursor={cursor}"),
                400, "BAD_CURSOR")


def dumped(c, *options):
    rows = map(json.loads, done(c, "dump", *options, "-").text.splitlines())
    return {row["key"] for row in rows if "key" in row}


@test(ci=True)
def a_wrong_clock_in_one_group_costs_no_other_keys():
    """Breaks if a scan, dump or restore judges all keys by the latest clock."""
    keys = KEYS[:60]
    # Each group has one replica, so no election can spread the wrong clock.
    with Cluster(3, groups=3, replicas=1, start=False, options=API) as c:
        with_own_walls(c)
        c.start()
        path = folder(c)
        r = Resp(c.nodes[1].redis_port)
        later = int(r.ask("TIME")[0]) + 3600
        for wall in "+2h", "+0":
            with c.without(3, asleep=False):
                set_clock(c.nodes[3], wall)
            write(c, [("SET", key, "x") for key in keys])
        same(r.ask("SET", "other", 1), "OK")
        write(c, [("SET", key, "x", "EXAT", later) for key in keys])
        live = {key for key in keys if r.ask("EXISTS", key)}
        expect(0 < len(live) < len(keys), f"{len(live)} keys are left")

        same(dumped(c, "--prefix", "k"), live)
        same(dumped(c, "--all-keyspaces"), live | {"other"})
        with Http(c.nodes[1]) as h:
            same({e["key"] for e in scan(h, PAGE)[0]}, live)
        same(done(c, "count", "--snapshot").text.strip(), str(len(live) + 1))
        done(c, "backup", path)
        same(dumped(c, "--backup", path), live | {"other"})
    with Cluster(nodes=1, groups=1, init=WAITING) as c:
        done(c, "restore", path)
        same(dumped(c), live | {"other"})
    remove(path)


@test(ci=True)
def a_dump_waits_for_other_snapshots_beyond_its_timeout():
    """Breaks if a dump fails because all views are taken."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h:
        write(c, [("SET", key, "x") for key in KEYS[:300]])
        first = "snapshot=true&limit=1"
        cursors = [scan(h, first)[1]["cursor"] for _ in range(64)]
        for cursor in cursors:
            scan(h, f"{first}&cursor={cursor}")
        with subprocess.Popen(
                [*c.prefix, program("coatcheck"), "-e", c.endpoints,
                 "--timeout", "3000", "dump", "-"], stdout=subprocess.PIPE,
                stderr=subprocess.PIPE, text=True) as dump:
            said = dump.stderr.readline()
            expect("waiting for other" in said, said)
            with suppress(subprocess.TimeoutExpired):
                dump.wait(6)
            # On a slow machine, the idle views have made room by now.
            h.request("DELETE", "/v1/cursor?snapshot=true&cursor=" + cursors[0])
            rows, said = dump.communicate()
        expect(dump.returncode == 0, said)
        same(rows.count('"key"'), 300)


@test(ci=True)
def abandoned_first_pages_block_no_scan():
    """Breaks if the 65th first page times out, or ends a scan that goes on."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        write(c, [("SET", key, "x") for key in KEYS])
        first = "snapshot=true&limit=1"
        cursor = scan(h, first)[1]["cursor"]
        for key in KEYS[1:71]:
            entries, last = scan(h, f"{first}&cursor={cursor}")
            same(entries[0]["key"], key)
            cursor = last["cursor"]
            for query in first, "limit=1", "limit=600":
                same(scan(h, query)[0][0]["key"], KEYS[0])


@test(ci=True)
def a_client_releases_its_cursor():
    """Breaks if a view outlives its release, or a release deletes keys."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        write(c, [("SET", key, "x") for key in KEYS])
        for _ in range(70):  # each would keep its view for 15 s
            query = f"{PAGE}&cursor={scan(h, PAGE)[1]['cursor']}"
            scan(h, query)
            same(h.request("DELETE", "/v1/cursor?" + query).status, 204)
        wait_until(lambda: h.request("GET", "/v1/kv?" + query).status == 410,
                   10, "the end of the view")
        plain = "cursor=" + scan(h, "limit=1")[1]["cursor"]
        for again in query, plain:
            same(h.request("DELETE", "/v1/cursor?" + again).status, 204)
        refused(h.request("DELETE", "/v1/cursor?" + PAGE), 400, "INVALID")
        refused(h.request("DELETE", f"/v1/cursor?{PAGE}&{plain}"),
                400, "BAD_CURSOR")
        entries, last = scan(h, "keys_only=true")
        same((len(entries), last["snapshot"]), (len(KEYS), True))


@test(ci=True)
def a_position_in_a_removed_group_is_compacted():
    """Breaks if such a watch times out, so that its reader only retries."""
    with Cluster(nodes=1, groups=3, options=API) as c, Http(c.nodes[1]) as h:
        done(c, "keyspace", "create", "logged")
        done(c, "keyspace", "alter", "logged", "--stream=1h")
        positions = {
            name: scan(h, f"keyspace={name}&position=true")[1]["position"]
            for name in ("default", "logged")}
        done(c, "group", "merge", "--linger=0", "--wait")
        wait_until(lambda: sum(1 for g in json.loads(
            done(c, "-o", "json", "group", "list").text) if g["group"]) == 1,
            60, "the removal of the groups")
        for name, cursor in positions.items():
            refused(h.request("GET",
                              f"/v1/watch?keyspace={name}&cursor={cursor}"),
                    410, "COMPACTED")
            got = c.cli("-k", name, "watch", "--cursor", cursor)
            expect(got.code and "no longer exists" in got.err, got.err)


def in_view(conn, op, key, value=b"", argument=0, step=1, version=0):
    """Sends an operation for view 9 of group 1, in proto/op/snapshot.h's form.
    Returns the reply's status, version and value."""
    ref = struct.pack("<IIIQQQQ", step, 1, step == 1, 9, 0, version, 0)
    head = struct.pack("<BxHIIQ", op, len(key), 1 << 19, len(value), argument)
    reply = conn.ask(6, wire.field(2, head + key + value +
                                   struct.pack("<I", len(ref)) + ref))[1][1]
    return (*struct.unpack_from("<H6xQ", reply), reply[40:])


@test(ci=True, plain="it speaks the native protocol")
def keys_are_read_from_a_view():
    """Breaks if a GET or a Redis command reads the store's present state."""
    get, scan_op, look, hgetall, pin = 1, 14, 36, 59, 5
    with Cluster(nodes=1, groups=1) as c, \
            closing(Resp(c.nodes[1].redis_port)) as r, \
            wire.Connection(c.nodes[1].port) as conn:
        large = b"v" * 3000000
        r.pipeline([("SET", "s", large), ("HSET", "small", "f", "old"),
                    ("HSET", "long", "f", large)])
        everything = struct.pack("<BBHI20x", 0, 1, 0, 1)
        version = in_view(conn, scan_op, b"-", everything, step=pin)[1]
        r.pipeline([("DEL", "s", "long"), ("HSET", "small", "f", "new")])
        same(in_view(conn, get, b"s", version=version)[2] == large, True)
        for key, value in ((b"small", b"old"), (b"long", large)):
            status, _, answer = in_view(
                conn, look, key, struct.pack("<I", len(key)) + key, hgetall,
                version=version)
            expect(not status and value in answer, (key, status))
