"""test_dump_snapshots.py - a dump shows one moment, or warns that it cannot."""
import contextlib
import json
import os
import subprocess
import threading
import time

from backups.test_dump import interrupt, rows
from backups.test_rdb import run
from cluster import PATIENT, Cluster, expect, program, wait_until
from harness import test
from resp import Resp
from security.test_users import add, done, guarded, log_in

BACKLOG, LONG = 2500, 1200000
WARNING = "does not show one moment"


def commands_of(turn):
    return [["SET", "a", turn], ["SET", "z", turn],
            ["SETRANGE", "long", 0, f"{turn:08}"],
            ["SETRANGE", "long", LONG, f"{turn:08}"],
            ["HSET", "hash", "turn", turn], ["ZADD", "zset", turn, "turn"],
            ["SADD", "set", turn], ["SREM", "set", turn - 1],
            ["RPUSH", "list", turn + BACKLOG], ["LPOP", "list"],
            ["XADD", "stream", "MAXLEN", 1, "*", "turn", turn],
            ["JSON.SET", "document", "$", turn], ["BF.ADD", "filter", turn]]


@contextlib.contextmanager
def transactions(c):
    """Keeps writing a counter to keys of all types, in one transaction."""
    r, stop, turns = Resp(c.nodes[1].redis_port), threading.Event(), []

    def write():
        while not stop.is_set():
            run(r, [["MULTI"], *commands_of(len(turns) + 1), ["EXEC"]])
            turns.append(None)

    run(r, [["RPUSH", "list", *range(1, BACKLOG + 1)],
            ["HSET", "hash", *range(2 * BACKLOG)],
            *(["HSET", f"m{i}", "f", i] for i in range(300))])
    writer = threading.Thread(target=write)
    writer.start()
    try:
        wait_until(lambda: turns, 30, "the first transaction")
        yield
        expect(writer.is_alive(), "the writer has failed")
    finally:
        stop.set()
        writer.join()


def turns_in(text):
    """Checks each key by itself, and returns the counters that they hold."""
    keys = {}
    for row in map(json.loads, text.splitlines()):
        keys.setdefault(row.get("key"), []).extend(
            row.get("elements", [row.get("value")]))
    turn = int(keys["list"][0]) - 1
    expect(keys["list"] == [str(turn + 1 + i) for i in range(BACKLOG)], "list")
    expect(keys["long"][0][:8] == keys["long"][0][LONG:], "a torn string")
    expect(len(dict(keys["hash"])) == BACKLOG + 1 and "filter" in keys, "hash")
    expect(all(keys[f"m{i}"] == [["f", str(i)]] for i in range(300)), "small")
    return {turn, int(keys["long"][0][:8]), int(dict(keys["hash"])["turn"]),
            int(keys["zset"][0][1]), int(keys["stream"][0][2]),
            *(int(keys[k][0]) for k in ("a", "z", "set", "document"))}


def dumps(c):
    """Yields the rows and messages of a dump in each format."""
    path = f"{c.folder}/out.rdb"
    done(c, "keyspace", "create", "copy")
    for more in [], ["--all-keyspaces"]:
        ran = done(c, "dump", *more, "-")
        yield ran.text, ran.err
    ran = done(c, "dump", "--rdb", "redis-8.2", path)
    done(c, "-k", "copy", "load", path)
    yield done(c, "-k", "copy", "dump", "-").text, ran.err


@test(ci=True)
def a_dump_has_no_half_transaction():
    """Breaks if any key, or any part of one, is read outside the snapshot."""
    with Cluster(3, 4) as c, transactions(c):
        for text, said in dumps(c):
            turns = turns_in(text)
            expect(len(turns) == 1 and WARNING not in said, f"{turns} {said}")


@test(ci=True)
def a_resumed_dump_keeps_its_moment_or_is_refused():
    """Breaks if a file mixes two moments in silence."""
    with Cluster(1, 2) as c:
        path, words = f"{c.folder}/keys", ("-k", "a", "dump")
        done(c, "keyspace", "create", "a")
        for lost in False, True:
            interrupt(c, path, "a", *words)
            done(c, "-k", "a", "set", f"new{lost}", "v")
            if lost:
                c.kill_all_and_start()
                c.wait_healthy()
                done(c, *words, path, "--resume", code=4, words="--stale")
            said = done(c, *words, path, "--resume", *["--stale"] * lost).err
            keys = [row["key"] for row in rows(path)]
            expect(len(keys) == 50002 + 2 * lost and WARNING not in said,
                   f"{keys[-3:]} {said}")


def start_blocked(c, *words):
    """Starts a dump that has its snapshot, and waits for its reader."""
    run(Resp(c.nodes[1].redis_port),
        [["HSET", f"k{i}", "f", "v" * 2000] for i in range(2000)])
    child = subprocess.Popen(
        [*c.prefix, program("coatcheck"), *PATIENT, "-e", c.endpoints, "dump",
         *words, "-"], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        bufsize=0)
    child.stdout.readline()
    return child


@test(ci=True)
def a_dump_fails_if_its_snapshot_is_lost():
    """Breaks if it goes on at another moment, or if its output loads as if it
    were complete."""
    with Cluster(1, 2) as c, start_blocked(c) as child:
        c.kill_all_and_start()
        out, said = child.communicate()
        expect(child.returncode == 3 and b"snapshot is gone" in said, said)
        c.wait_healthy()
        done(c, "load", "-", stdin=out, code=2)


@test(long=True)
def a_snapshot_outlasts_a_reader_that_pauses():
    """Breaks if the views expire while the output blocks."""
    with Cluster(1, 2) as c, start_blocked(c) as child:
        time.sleep(65)
        out, said = child.communicate()
        expect(not child.returncode and out.count(b"\n") == 1999, said)


@test(ci=True)
def rights_on_a_prefix_suffice():
    """Breaks if the snapshot asks for more keys than the dump."""
    with guarded(nodes=1) as c:
        done(c, "load", "-",
             stdin=b'{"key":"cart:1","type":"hash","elements":[["f","v"]]}\n'
                   b'{"key":"other","value":"v"}')
        done(c, "role", "add", "carts", "--read", "default/cart:")
        add(c, "ann", "carts")
        log_in(c, "ann")
        path = os.path.join(c.folder, "out")
        for more in [], ["--all-keyspaces"], ["-k", "default", "--rdb",
                                              "redis-8.2"]:
            done(c, "dump", *more, "--prefix", "cart:", path, words="1 key")
        done(c, "dump", path, code=4)
