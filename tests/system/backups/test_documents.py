"""test_documents.py - JSON documents and Bloom filters in every kind of
copy."""
import datetime
import json
import os
import random
import struct

from backups.test_backup import WAITING, ask
from backups.test_rdb import FAR, file_of, length, load, run
from cluster import Cluster, expect, wait_until
from harness import test
from history.test_undo import use_scratch
from membership.test_collections_life import redis_at
from membership.test_moves import over
from paths import SYSTEM_TESTS
from standby.regions import primary, standby_of, wait_caught_up

# Saved by Valkey 9.1 with valkey-json, and by Redis 8.8 with RedisBloom.
JSON_FILE, BLOOM_FILE = (os.path.join(SYSTEM_TESTS, "../fuzz/corpus/rdb", name)
                         for name in ("valkey_json", "redis_bloom"))
JSON_ID = bytes.fromhex("8145e25238df912c03")
BLOOM_ID = bytes.fromhex("813016e5a289bef804")
SMALL = '{"z":18446744073709551615,"a":[19.990,1e2,"\\u0000ë"],"n":0}'
ITEMS = range(600)
LOG_FILES, EMPTY_LOG_BYTES = "*/log/*/*", 160


def noise(count):
    """A document of about 100 bytes per element, which compresses badly."""
    r = random.Random(count)
    return json.dumps({"list": [r.randbytes(48).hex() for _ in range(count)],
                       "n": 0})


def write_values(r, prefix):
    """Writes small and paged values, with and without a deadline."""
    for p in f"{prefix}:lasting", f"{prefix}:expiring":
        run(r, [("JSON.SET", f"{p}:small.json", "$", SMALL),
                ("JSON.SET", f"{p}:paged.json", "$", noise(900)),
                ("BF.ADD", f"{p}:small", 1), ("BF.MADD", f"{p}:layers", *ITEMS),
                ("BF.INSERT", f"{p}:deep", "CAPACITY", 15, "EXPANSION", 1,
                 "ITEMS", *ITEMS),
                ("BF.RESERVE", f"{p}:empty", 0.1, 9000, "NONSCALING"),
                ("BF.INSERT", f"{p}:paged", "CAPACITY", 900_000, "ITEMS",
                 *ITEMS)])
    run(r, [("PEXPIREAT", key, FAR) for key in r.ask("KEYS", "*:expiring:*")])


def edit_values(r, item):
    run(r, [("JSON.SET", key, "$.n", item) if key.endswith(b".json") else
            ("BF.ADD", key, item) for key in r.ask("KEYS", "*:*")])


def values(r):
    return {key: r.pipeline([
        ("PEXPIRETIME", key), ("DUMP", key),
        ("JSON.GET", key) if key.endswith(b".json") else
        ("BF.MEXISTS", key, *ITEMS)]) for key in r.ask("KEYS", "*:*")}


def holds(c, want, after):
    got = values(redis_at(c))
    differ = [key for key in got | want if got.get(key) != want.get(key)]
    expect(want and not differ, f"after {after}: {differ}")


@test(ci=True)
def documents_and_filters_survive_every_kind_of_copy():
    """Breaks if any copy changes a value or a deadline."""
    with primary() as c:
        use_scratch(c)
        r = redis_at(c)
        write_values(r, "base")
        ask(c, "backup", f"{c.folder}/full")
        with standby_of(c) as standby:
            wait_caught_up(c, standby)
            edit_values(r, 1000)
            write_values(r, "log")
            want = values(r)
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
        c.agent.wait_restorable()
        then = (c.agent.path, "--at", datetime.datetime.fromtimestamp(
            c.agent.head_time(), datetime.timezone.utc).isoformat(
                timespec="milliseconds"))
        r = redis_at(c)
        edit_values(r, 2000)
        c.agent.wait_shipped()
        for source in (f"{c.folder}/next",), then:
            with Cluster(1, 3, init=WAITING) as other:
                ask(other, "restore", *source)
                holds(other, want, source)
        ask(c, "keyspace", "alter", "default", "--default-ttl", "1h")
        ask(c, "restore", *then, "--only", "default", "--into", "default",
            "--overwrite")
        holds(c, want, "restore --only")
        edit_values(r, 3000)
        load(c, f"{c.folder}/dump")
        holds(c, want, "load")
        run(r, [("FLUSHALL",)] + [
            ("RESTORE", key, max(deadline, 0), payload, "ABSTTL")
            for key, (deadline, payload, _) in want.items()])
        holds(c, want, "RESTORE")


@test(ci=True)
def files_of_real_servers_are_loaded_and_dumped_unchanged():
    """Breaks if a filter answers differently than in Redis, or if DUMP does
    not write the bytes that these servers do."""
    with Cluster(1, 1) as c:
        r = redis_at(c)
        for path, key in (JSON_FILE, "user:1"), (BLOOM_FILE, "seen"):
            load(c, path)
            with open(path, "rb") as file:
                expect(r.ask("DUMP", key)[1:-10] in file.read(), key)
        expect(r.ask("EXPIRETIME", "user:1") == 4000000000, "the deadline")
        expect(all(r.ask("BF.MEXISTS", "seen",
                         *(f"/old/{n}" for n in range(500)))), "its items")
        got = r.ask("BF.MEXISTS", "seen", *(f"/new/{n}" for n in range(1000)))
        got = [n for n, found in enumerate(got) if found]
        expect(got == [57, 198, 461, 638, 895], f"false positives: {got}")
        load(c, file_of(c, document("good", b"1"), document("bad", b"[1,]")),
             code=4, says='"bad" in database 0: invalid JSON at offset 3')
        expect(r.ask("DBSIZE") == 3, "a part of the file was loaded")


def module_record(key, module, *fields):
    return b"\7" + length(len(key)) + key.encode() + module + b"".join(
        b"\2" + length(f) if isinstance(f, int) else
        b"\4" + struct.pack("<d", f) if isinstance(f, float) else
        b"\5" + length(len(f)) + f for f in fields) + b"\0"


def document(key, text):
    return module_record(key, JSON_ID, text)


def bloom_filter(key, layers, options=5):
    return module_record(key, BLOOM_ID, 0, len(layers), options, 2, *(
        field for bits in layers
        for field in (9, 0.01, 7, 9.6, 8 * len(bits), 0, bits, 0)))


def bytes_of_filter(r, key):
    found, (iterator, _) = bytearray(), r.ask("BF.SCANDUMP", key, 0)
    while True:
        iterator, chunk = r.ask("BF.SCANDUMP", key, iterator)
        if not iterator:
            return found
        found += bytes(iterator - 1 - len(chunk) - len(found)) + chunk


@test(full=True)
def values_that_exceed_a_command_are_loaded():
    """Breaks if a document of 16 MiB or a larger filter changes in an RDB file
    or a dump, or gets the wrong deadline."""
    def until(ms):
        return b"\xfc" + ms.to_bytes(8, "little")

    def check():
        for key in "json", "k" * 65535:
            expect(r.ask("JSON.GET", key) == text, "the document differs")
        for key, parts in ("big", layers), ("two", layers[1:]):
            expect(bytes_of_filter(r, key) == b"".join(parts), f"{key} differs")
        got = r.pipeline([("PEXPIRETIME", key) for key in
                          ("json", "big", "k" * 65535, "two", "odd", "gone")])
        expect(got == [FAR, FAR, -1, -1, -2, -2], f"deadlines: {got}")

    text = b"[" + b'{"a":1,"b":2},' * 1_198_000 + b'"'
    text = text.ljust((16 << 20) - 2, b"x") + b'"]'
    layers = [random.randbytes(17 << 20), bytes(3 << 20) + b"\1" * 8]
    with Cluster(1, 2) as c:
        r = redis_at(c)
        ask(c, "keyspace", "alter", "default", "--default-ttl", "1h")
        run(r, [("SADD", key, "old") for key in ("json", "big", "gone")])
        path = file_of(c, until(FAR), document("json", text),
                       document("k" * 65535, text),
                       until(1), document("gone", text),
                       until(1), bloom_filter("gone", layers[1:]),
                       until(FAR), bloom_filter("big", layers),
                       bloom_filter("odd", layers[1:], options=0),
                       bloom_filter("two", layers[1:]))
        load(c, path, code=4, says='"odd" in database 0: Bloom filters with')
        load(c, path, "--skip-unsupported", "--past")
        check()
        expect("at most 16 MiB" in r.ask("DUMP", "big"), "DUMP's limit")
        ask(c, "dump", f"{c.folder}/dump")
        run(r, [("FLUSHALL",)])
        load(c, f"{c.folder}/dump", "--keep-going")
        check()


@test(ci=True)
def an_edit_of_a_large_document_adds_little_to_the_archive():
    """Breaks if an edit rewrites the text that follows it."""
    def added_by(*command):
        before = set(c.agent.files(LOG_FILES))
        run(r, [command])
        c.agent.wait_shipped()
        sizes = [os.path.getsize(path) for path in c.agent.files(LOG_FILES)
                 if path not in before]
        return sum(size for size in sizes if size > EMPTY_LOG_BYTES)

    with primary((1, 1)) as c:
        r = redis_at(c)
        c.agent.wait_restorable()
        size = added_by("JSON.SET", "k", "$", noise(10_200))
        expect(size > 490_000, f"the document takes {size} bytes")
        for edit in (("JSON.NUMINCRBY", "k", "$.n", 1),
                     ("JSON.SET", "k", "$.list[5000]", f'"{"x" * 200}"'),
                     ("JSON.ARRINSERT", "k", "$.list", 0, SMALL),
                     ("JSON.DEL", "k", "$.list[2000]"),
                     ("JSON.MSET", "k", "$.list[0]", 1, "k", "$.n", 1),
                     ("JSON.NUMINCRBY", "k", "$..[?@==1]", 1)):
            size = added_by(*edit)
            expect(0 < size < 16 << 10, f"{edit[0]} adds {size} bytes")
