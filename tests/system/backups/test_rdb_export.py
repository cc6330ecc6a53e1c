"""test_rdb_export.py - `dump --rdb`: files that real servers load."""
import json
import os
import random
import threading
import time

from backups.test_documents import values, write_values
from backups.test_rdb import (FAR, LIBRARY, PLAIN, contents, expect_same, fill,
                              flat, load, run, streams)
from cluster import Cluster, expect, wait_until
from harness import test
from history.test_undo import use_scratch
from real_servers import REDIS_7, VALKEY_9, RealRedis
from resp import Resp
from security.test_users import add, done, log_in

LONG = random.Random(2).randbytes(2500000)
SERVERS = {REDIS_7: "redis-7.0", VALKEY_9: "valkey-9.1",
           "redis-server=8": "redis-8.8", "redis-server=7.2": "redis-7.2",
           "redis-server=7.4": "redis-7.4", "valkey-server=9.0": "valkey-9.0"}
NO_FIELD_TTLS = "redis-7.0", "redis-7.2"


def dump(c, server, *arguments, **how):
    path = f"{c.folder}/out.rdb"
    done(c, "dump", "--rdb", server, *arguments, path, **how)
    return path


def loaded(package, path):
    return RealRedis(package, "--sanitize-dump-payload", "yes", rdb=path)


def everything(r):
    found = {}
    for database in 5, 0:
        run(r, [["SELECT", database]])
        found |= {(database, key): value for key, value in contents(r).items()}
    return found


def goes_to(package):
    """Breaks if a server refuses the file, or gets other data from it."""
    server = SERVERS[package]
    with Cluster(1, 2) as c:
        r = Resp(c.nodes[1].redis_port)
        fill(r)
        run(r, [["FUNCTION", "LOAD", LIBRARY], ["SET", "long", LONG],
                ["SET", "long\0", LONG[1:], "PXAT", FAR], ["SET", "long 2", 1],
                ["SET", b"z" * 65534 + b"\xff", LONG[2:]],
                ["XADD", "stream long", "1-1", "f", LONG[:2097146]],
                ["SELECT", 5], ["SET", "long", LONG[3:]], *streams(6),
                ["SELECT", 0]])
        if server in NO_FIELD_TTLS:
            run(r, [["DEL", "fields 6", "fields 2500"]])
        wanted, path = everything(r), dump(c, server)
        with loaded(package, path) as real:
            theirs = Resp(real.port)
            expect_same(everything(theirs), wanted)
            expect(theirs.pipeline([["PEXPIRETIME", "list 2500"],
                                    ["FCALL", "answer", 0]]) ==
                   [FAR + 2500, 42], "the deadline and the library")
        run(r, [["FLUSHALL"]])
        load(c, path)
        expect_same(everything(r), wanted)


def register(package):
    def run_test():
        goes_to(package)
    run_test.__doc__ = goes_to.__doc__
    run_test.__name__ = "a_dump_is_loaded_by_" + \
        SERVERS[package].replace("-", "_").replace(".", "_")
    often = package in list(SERVERS)[:3]
    test(run_test, ci=often, full=not often, plain=PLAIN)


for each in SERVERS:
    register(each)


@test(plain=PLAIN)
def what_a_server_cannot_represent_is_named_before_anything_is_written():
    """Breaks if an RDB file loses something in silence."""
    with Cluster(1, 1) as c:
        r, path = Resp(c.nodes[1].redis_port), f"{c.folder}/out.rdb"
        done(c, "keyspace", "create", "carts")
        done(c, "keyspace", "create", "unused")
        done(c, "keyspace", "create", "db2", "--default-ttl", "1h")
        done(c, "-k", "carts", "set", "cart", "hat")
        run(r, [["SET", "a", 1], ["JSON.SET", "doc", "$", 1],
                ["BF.ADD", "seen", 1], ["HSET", "h", "f", 1],
                ["HPEXPIREAT", "h", FAR, "FIELDS", 1, "f"]])
        for server, count in (("redis-7.0", 5), ("valkey-9.1+json", 3),
                              ("redis-8.0.2", 2)):
            got = done(c, "dump", "--rdb", server, "--dry-run", "-o", "json",
                       code=4)
            expect(int(json.loads(got.text)["unsupported"]) == count, got.text)
        got = done(c, "dump", "--rdb", "redis-7.0", "-", code=4)
        expect(not got.text and all(name in got.err for name in (
            '"doc"', '"seen"', '"h"', "keyspace carts", "keyspace db2")),
            got.err)
        dump(c, "redis-7.0", code=4, words="nothing was written")
        expect(not os.path.exists(path) and not os.path.exists(path + ".part"),
               "a file was left")
        dump(c, "redis-7.0", "--skip-unsupported", words="4 keys or keyspaces")
        with loaded(REDIS_7, path) as real:
            expect(Resp(real.port).pipeline([["DBSIZE"], ["HGET", "h", "f"]]) ==
                   [2, b"1"], "the rest")
        dump(c, "redis-7.0", "-k", "carts", "--database", "7")
        dump(c, "redis-7.0", "-k", "unused", code=1, words="is unchanged")
        dump(c, "redis-7.0", "-k", "absent", code=2, words="no such keyspace")
        done(c, "load", "--dry-run", path, words="7 db7      string    1")
        dump(c, "redis-8.0", "-k", "default", "--prefix", "d")
        done(c, "load", "--dry-run", path, words="ReJSON-RL    1")
        dump(c, "redis", code=2, words="such as redis-8.2")
        dump(c, "redis-8.0", "--resume", code=2, words="does not work")
        done(c, "-k", "default", "dump", path, words="add --rdb")


@test(ci=True)
def documents_and_filters_are_written_as_redis_writes_them():
    """conda-forge's servers lack the modules, so this compares with DUMP, which
    test_documents.py compares with the files of real servers."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        write_values(r, "a")
        wanted, path = values(r), dump(c, "redis-8.0")
        with open(path, "rb") as f:
            data = f.read()
        for key, (_, payload, _) in wanted.items():
            expect(key + payload[1:-10] in data, key)
        run(r, [["FLUSHALL"]])
        load(c, path)
        expect_same(values(r), wanted)


@test(ci=True, plain=PLAIN)
def a_backup_becomes_an_rdb_file_without_a_cluster():
    """Breaks if the temporary node lacks a database or a library, asks for a
    login, stays behind, or passes on what has expired."""
    with Cluster(1, 2) as c:
        use_scratch(c)
        r, backup = Resp(c.nodes[1].redis_port), f"{c.folder}/backup"
        run(r, [["FUNCTION", "LOAD", LIBRARY], *streams(6), ["SELECT", 5],
                ["HSET", "h", "f", 1], ["SET", "a", 1, "PXAT", FAR]])
        wanted, soon = everything(r), int(time.time()) + 3
        run(r, [["SELECT", 5], ["SET", "over", 1, "EXAT", soon],
                ["HSET", "h", "over", 1], ["HSET", "all over", "over", 1],
                *(["HEXPIREAT", key, soon, "FIELDS", 1, "over"]
                  for key in ("h", "all over"))])
        scratch = c.prefix
        add(c, "root", "admin")
        log_in(c, "root")
        done(c, "backup", backup)
        c.prefix = scratch
        c.nodes[1].kill()
        wait_until(lambda: time.time() > soon, 10, "they have expired")
        path = dump(c, "redis-7.0", "--backup", backup, words="3 keys in")
        with loaded(REDIS_7, path) as real:
            expect_same(everything(Resp(real.port)), wanted)
            expect(Resp(real.port).ask("FCALL", "answer", 0) == 42, "library")
        done(c, "dump", "--backup", backup, "-k", "db5", "-", words='"key":"a"')
        dump(c, "redis-7.0", "--backup", c.folder, code=4)
        expect(not [name for _, names, _ in os.walk(c.folder) for name in names
                    if name.startswith("coatcheck-restore-")], "it is deleted")


@test(ci=True, plain=PLAIN)
def keys_that_change_during_a_dump_give_a_valid_file():
    """Breaks if a replaced set has a member twice, a count is wrong, or a
    string is torn."""
    members, stop = range(5000), threading.Event()

    def change(r):
        turn = 0
        while not stop.is_set():
            turn += 1
            run(r, [["SADD", "{set}2", *members], ["RENAME", "{set}2", "set"],
                    ["HSET", "{hash}2", *flat(zip(members, members))],
                    ["RENAME", "{hash}2", "hash"],
                    ["SET", "text", bytes([turn % 256]) * 2200000],
                    ["XADD", "jobs", "*", "n", turn],
                    ["XREADGROUP", "GROUP", "g", turn, "STREAMS", "jobs", ">"]])

    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        run(r, [["XGROUP", "CREATE", "jobs", "g", 0, "MKSTREAM"]])
        writer = threading.Thread(target=change,
                                  args=[Resp(c.nodes[1].redis_port)])
        writer.start()
        try:
            wait_until(lambda: r.ask("XLEN", "jobs"), 30, "the first turn")
            for _ in range(4):
                with loaded(REDIS_7, dump(c, "redis-7.0")) as real:
                    text = Resp(real.port).ask("GET", "text")
                    expect(text == text[:1] * 2200000, "the string is torn")
        finally:
            stop.set()
            writer.join()
