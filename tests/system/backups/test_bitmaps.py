"""test_bitmaps.py - sparse strings, which are longer than 16 MiB."""
import datetime
import json
import os
import random

from backups.test_backup import WAITING, ask
from backups.test_rdb import FAR, load
from backups.test_rdb_export import dump, loaded
from cluster import Cluster, expect, wait_until
from harness import test
from http_api.test_http_keys import same, scan
from http_client import API, Http
from membership.test_collections_life import all_done, redis_at
from membership.test_moves import over
from real_servers import REDIS_7, RealRedis
from redis_api.test_long_members import far_from_a
from resp import Resp
from standby.regions import primary, standby_of, wait_caught_up

LAST = 2 ** 32 - 1
SET_TWO = ("return {redis.call('setbit', KEYS[1], ARGV[1], 1), "
           "redis.call('setbit', KEYS[2], ARGV[1], 1), "
           "redis.call('bitcount', KEYS[1])}")


def offsets(seed, n=150):
    return random.Random(seed).sample(range(LAST), n)


def set_bits(r, key, seed):
    all_done(r, [("SETBIT", key, at, 1) for at in offsets(seed)])


def state(r):
    reads = [word for seed in (1, 2, 3) for at in offsets(seed)
             for word in ("GET", "u1", at)]
    return {key: r.pipeline([
        ("PEXPIRETIME", key), ("STRLEN", key), ("BITCOUNT", key),
        ("GETRANGE", key, 0, 30000), ("BITFIELD_RO", key, *reads)])
        for key in r.ask("KEYS", "bits:*")}


def holds(c, want, after):
    got = state(redis_at(c))
    differ = [key for key in got | want if got.get(key) != want.get(key)]
    expect(len(want) == 3 and not differ, f"after {after}: {differ}")


@test(ci=True)
def sparse_strings_survive_every_kind_of_copy():
    """Breaks if any copy changes a bit, a length or a deadline, or takes space
    for holes."""
    with primary() as c:
        r = redis_at(c)
        all_done(r, [("SET", "bits:flat", "ab" * 10000),
                     ("SETBIT", "bits:empty", LAST, 0),
                     ("PEXPIREAT", "bits:flat", FAR)])
        set_bits(r, "bits:flat", 1)
        ask(c, "backup", f"{c.folder}/full")
        with standby_of(c) as standby:
            wait_caught_up(c, standby)
            set_bits(r, "bits:flat", 2)
            set_bits(r, "{a}new", 3)
            all_done(r, [("RENAME", "{a}new", far := far_from_a(c, "far")),
                         ("COPY", far, "{a}new"),
                         ("RENAME", "{a}new", "bits:new")])
            want = state(r)
            for source, target in "12", "21":
                ask(c, "move", "slots", f"group={source}", "--to", target)
                wait_until(lambda: over(c), 60, "the slots have moved")
            wait_caught_up(c, standby)
            holds(standby, want, "replay")
        c.kill_all_and_start()
        c.wait_healthy()
        holds(c, want, "moves and a restart")
        ask(c, "backup", f"{c.folder}/next", "--base", f"{c.folder}/full")
        ask(c, "dump", f"{c.folder}/dump")
        size = os.path.getsize(f"{c.folder}/dump")
        expect(size < 150_000, f"the dump has {size} bytes")
        c.agent.wait_restorable()
        then = (c.agent.path, "--at", datetime.datetime.fromtimestamp(
            c.agent.head_time(), datetime.timezone.utc).isoformat(
                timespec="milliseconds"))
        r = redis_at(c)
        set_bits(r, "bits:empty", 1)
        c.agent.wait_shipped()
        for source in (f"{c.folder}/next",), then:
            with Cluster(1, 3, init=WAITING) as other:
                ask(other, "restore", *source)
                holds(other, want, source)
        load(c, f"{c.folder}/dump")
        holds(c, want, "load")
        for elements in [["5", "x"]], [["5", ""], ["4", "xy"]]:
            with open(f"{c.folder}/bad.jsonl", "w") as file:
                json.dump({"key": "bits:new", "type": "bitmap",
                           "elements": elements}, file)
            done = c.cli("load", file.name)
            expect(done.code and "of a bitmap must" in done.err, done.err)
        holds(c, want, "bad rows")


@test
def readers_of_whole_values_refuse_or_omit_a_sparse_string():
    """Breaks if a read of the value harms the node, or fails a whole scan."""
    with Cluster(1, 2, options=API) as c, Http(c.nodes[1]) as h:
        r = redis_at(c)
        all_done(r, [("SET", "a", "1"), ("SET", "z", "2")])
        version = json.loads(ask(c, "-o", "json", "get", "a"))["version"]
        all_done(r, [("SETBIT", "a", LAST, 1), ("SETBIT", "a", 0, 1)])
        for words in (("GET", "a"), ("MGET", "a", "z"), ("DUMP", "a"),
                      ("GETSET", "a", 1), ("APPEND", "a", 1), ("GETDEL", "a")):
            expect("ERR" in r.ask(*words), words)
        expect(c.cli("get", "a").code, "the native GET")
        other = far_from_a(c, "other")
        for step in "then get a", "then append a x":
            done = c.cli("txn", step, f"then set {other} 1")
            expect("the value" in done.err, done.err)
        ask(c, "txn", "then expire a 1h", f"then del {other}")
        same(h.request("GET", "/v1/kv/a").status, 413)
        same([(e["key"], e.get("type"), e.get("value"))
              for e in scan(h, "")[0]],
             [("a", "bitmap", None), ("z", "string", "2")])
        event = json.loads(ask(c, "-o", "json", "watch", "a", "-n", "1",
                               "--after", str(version)))
        same((event.get("type"), event["value_omitted"]), (None, True))
        same(r.pipeline([("TYPE", "a"), ("STRLEN", "a"), ("BITCOUNT", "a")]),
             ["string", 512 << 20, 5])
        expect(r.ask("TTL", "a") > 0, "the deadline")


@test(ci=True)
def high_bit_offsets_work_as_in_redis():
    """Breaks if a reply differs, alone, in MULTI, in a script or across
    groups, or if an RDB file changes the string."""
    high = 2 ** 27 + 70000  # keeps the real server small
    with Cluster(1, 2) as c, RealRedis() as server:
        a, b = "{a}1", far_from_a(c, "far")
        reads = [words for k in (a, b) for words in (
            ("STRLEN", k), ("BITCOUNT", k), ("BITCOUNT", k, -9000, -1),
            ("BITPOS", k, 1, 10), ("BITPOS", k, 0, high // 8),
            ("GETBIT", k, high), ("GETBIT", k, LAST), ("GETRANGE", k, -3, -1))]
        for words in (
                ("SET", a, "abc"), ("SETBIT", a, high, 1),
                ("BITFIELD", a, "INCRBY", "i64", 2 ** 27 - 30, -5),
                ("SETRANGE", a, high // 8 - 5, "hello"), ("SETBIT", a, 3, 1),
                ("EVAL", SET_TWO, 2, a, b, high + 99999), ("MULTI",),
                ("HSET", "config", "size", 1), ("SETBIT", b, high, 1),
                ("EXEC",), ("BITOP", "XOR", b, a, b), ("BITOP", "NOT", a, b),
                ("BITOP", "AND", a, a, "none"), ("COPY", b, a, "REPLACE"),
                ("RENAME", a, b), ("SETBIT", a, LAST + 1, 1), ("DEL", b)):
            if words == ("MULTI",) or words[0] == "SET":
                ours, real = redis_at(c), Resp(server.port)
            got, want = (x.pipeline([words, *reads]) for x in (ours, real))
            expect(got == want, f"{words}: {got}, not {want}")
        all_done(ours, [("SETBIT", a, high, 1)])
        with loaded(REDIS_7, dump(c, "redis-7.0")) as other:
            same(Resp(other.port).pipeline(reads), ours.pipeline(reads))
