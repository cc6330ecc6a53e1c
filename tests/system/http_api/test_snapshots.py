"""test_snapshots.py - scans that show one moment, across pages and nodes."""
import struct
from contextlib import closing

import wire
from cluster import Cluster, expect
from harness import test
from http_api.test_http_keys import refused, same, scan
from http_api.test_http_listing import write
from http_client import API, Http, basic
from resp import Resp
from security.test_users import add, done, guarded
from upgrades.test_mixed_releases import build_release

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
        same(scan(anna, f"{first}&cursor={cursor}")[0][0]["key"], "k2")
        refused(anna.request("GET", "/v1/kv?snapshot=true"), 403, "DENIED")
        refused(anna.request("GET", f"/v1/kv?prefix=k&cursor={cursor}"),
                400, "BAD_CURSOR")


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


@test(full=True, plain="it starts an earlier release")
def snapshots_need_level_10():
    """Breaks if an older node's refusal is not explained."""
    build_release(6)
    with Cluster(nodes=1, groups=2, start=False, secure=False) as c:
        node = c.nodes[1]
        node.daemon = "coatcheckd of release 6"
        c.start()
        for _ in range(2):
            got = c.cli("scan", "--snapshot")
            expect(got.code and "feature level 10" in got.err, got.err)
            node.stop()
            node.daemon = "coatcheckd"
            node.start().wait_ready()
            c.wait_healthy()
        done(c, "upgrade")
        done(c, "scan", "--snapshot")
