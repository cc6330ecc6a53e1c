"""test_collections_life.py - collections during slot moves and node failures,
in backups and dumps, and the reclaiming of their space."""
import base64
import json
import os
import threading

from backups.test_backup import WAITING, ask, folder, is_as, remove
from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_moves import over, slots_of
from resp import Error, Resp

FAR_MS = 4102444800000


def redis_at(c, number=1):
    return Resp(c.nodes[number].redis_port)


def all_done(r, commands):
    wrong = [got for got in r.pipeline(commands) if isinstance(got, Error)]
    expect(not wrong, f"{wrong[:3]}")


def fill(r, name, n):
    """Creates one collection of each type, with `n` elements."""
    numbers = range(1, n + 1)
    all_done(r, [
        ["HSET", f"hash {name}", *[w for i in numbers for w in (i, f"v{i}")]],
        *[["HPEXPIREAT", f"hash {name}", FAR_MS + i, "FIELDS", 1, i]
          for i in numbers[:400:2]],
        ["SADD", f"set {name}", b"\xff", *numbers],
        ["ZADD", f"zset {name}", *[w for i in numbers for w in (i / 7, i)]],
        ["RPUSH", f"list {name}", *numbers],
        ["PFADD", f"visitors {name}", *numbers],
        ["GEOADD", f"places {name}", 13.4, 52.5, "a", 13.5, 52.4, "b"],
        ["GEORADIUS", f"places {name}", 13, 52, 99, "km", "STOREDIST",
         f"near {name}"],
        *[["XADD", f"stream {name}", i, "f", i] for i in numbers[:200]],
        ["XGROUP", "CREATE", f"stream {name}", "g", 0],
        ["XREADGROUP", "GROUP", "g", "ann", "COUNT", n // 20 + 2, "STREAMS",
         f"stream {name}", ">"], ["XDEL", f"stream {name}", 2]])


class Writer(threading.Thread):
    """Adds numbers to a list, a sorted set and a stream, through a node that
    the test does not kill."""

    def __init__(self, c, number):
        super().__init__(daemon=True)
        self.door, self.n = redis_at(c, number), 0
        self.ends, self.wrong = False, None
        self.consumer = redis_at(c, number)
        all_done(self.door, [["XGROUP", "CREATE", "{w}log", "g", 0,
                              "MKSTREAM"]])

    def run(self):
        while not self.ends and not self.wrong:
            n = self.n + 1
            got = self.door.pipeline([["RPUSH", "{w}queue", n],
                                      ["ZADD", "{w}board", n * 7919 % 1000, n]])
            if got != [n, 1]:
                self.wrong = f"{n}: {got}"
            self.consume(n)
            self.n = n
            threading.Event().wait(0.002)  # leaves the processor to the nodes

    def consume(self, n):
        self.consumer.send("XREADGROUP", "GROUP", "g", "ann", "BLOCK", 0,
                           "STREAMS", "{w}log", ">")
        self.door.ask("XADD", "{w}log", n, "f", "v")
        got = self.consumer.read()
        if got != [[b"{w}log", [[b"%d-0" % n, [b"f", b"v"]]]]]:
            self.wrong = f"entry {n}: {got}"

    def wait_more(self, more):
        until = self.n + more
        wait_until(lambda: self.wrong or self.n >= until, 60, "writes go on")
        expect(not self.wrong, self.wrong)


@test(ci=True)
def collections_move_there_and_back_while_nodes_are_killed():
    """Breaks if an element is lost or doubled when its slot moves, or when it
    returns to a group that stored the collection before."""
    with Cluster(groups=2) as c:
        r = redis_at(c)
        for name, n in (("a", 3), ("b", 3000), ("c", 3000)):
            fill(r, name, n)
        before = ask(c, "dump", "--to", "{", "-")
        expect(f'["1","v1","{FAR_MS + 1}"]' in before, "fields have deadlines")
        writer = Writer(c, 1)
        writer.start()
        writer.wait_more(300)
        for start, end in ((1, 2), (2, 1), (1, 2)):
            ask(c, "move", "slots", f"group={start}", "--to", str(end))
            victim = c.nodes[1 + start]
            victim.kill()
            writer.wait_more(20)
            victim.start().wait_ready()
            wait_until(lambda: over(c), 60, f"group {start} is empty")
            expect(slots_of(c, start) == 0, f"group {start} is empty")
        writer.ends = True
        writer.join()
        expect(not writer.wrong, writer.wrong)
        c.kill_all_and_start()
        c.wait_healthy()
        r = redis_at(c)
        numbers = range(1, writer.n + 1)
        expect(r.ask("LRANGE", "{w}queue", 0, -1) ==
               [b"%d" % i for i in numbers], "each once, in order")
        expect(r.ask("ZRANGE", "{w}board", 0, -1) ==
               sorted((b"%d" % i for i in numbers),
                      key=lambda m: (int(m) * 7919 % 1000, m)), "the board")
        expect(r.ask("XPENDING", "{w}log", "g")[0] == writer.n, "all pending")
        expect(ask(c, "dump", "--to", "{", "-") == before, "all the others")


@test
def collections_come_back_from_backups_and_dumps():
    """Breaks if a full backup, an incremental backup or a dump loses an
    element, or if new collections reuse the internal ids of restored ones."""
    with Cluster(1, 3) as c:
        r = redis_at(c)
        for name, n in (("a", 3), ("b", 2500), ("c", 2500)):
            fill(r, name, n)
        all_done(r, [["EXPIRE", "zset b", 9000], ["SELECT", 2],
                     ["SADD", "elsewhere", *range(500)], ["SELECT", 0]])
        path = folder(c)
        os.mkdir(path)
        ask(c, "backup", f"{path}/full")
        all_done(r, [["HSET", "hash b", "new", 1], ["DEL", "set c"]])
        ask(c, "backup", f"{path}/next", "--base", f"{path}/full",
            "--consistent")
        before = ask(c, "dump", "--all-keyspaces", "-")
        expect('["pending","g","2-0","ann",' in before, "groups are dumped")
        expect("hash a\t\t(hash)\n" in ask(c, "scan"), "a scan tells types")
        expect(json.loads(ask(c, "-o", "json", "scan", "list a"))["type"] ==
               "list", "in JSON, too")
        expect(sorted(r.ask("SCAN", 0, "COUNT", 1000, "TYPE", "set")[1]) ==
               [b"set a", b"set b"], "SCAN knows types")
    try:
        expect(size(f"{path}/next") * 3 < size(f"{path}/full"),
               "trees that have not changed are not in it")
        with Cluster(1, 2, init=WAITING) as c:
            ask(c, "restore", f"{path}/next")
            r = redis_at(c)
            for name in "defg":
                fill(r, name, 200)
            ask(c, "del", "--match", "* [d-g]")
            is_as(c, before)
            expect(r.ask("FLUSHALL") == "OK" and r.ask("DBSIZE") == 0, "empty")
            done = c.cli("load", "-", stdin=before.encode())
            expect(done.code == 0, done.err)
            was = contents(before)
            now = contents(ask(c, "dump", "--all-keyspaces", "-"))
            differ = [k for k in {*was, *now} if was.get(k) != now.get(k)]
            expect(not differ, f"a dump has all: {differ}")
    finally:
        remove(path)


def contents(dump):
    """Returns a dump's contents by key. Only lists and streams are dumped in a
    stable order, so other types are sorted."""
    keys = {}
    for row in map(json.loads, dump.splitlines()):
        elements = keys.setdefault(
            tuple(row.get(name) for name in ("keyspace", "key", "type",
                                             "deadline_ms")), [])
        texts = row.get("elements", [])
        if row.get("type") == "set":
            texts = [text.encode() for text in texts] + \
                list(map(base64.b64decode, row.get("elements_base64", [])))
        elements += texts
        elements += [row[n] for n in ("value", "value_base64") if n in row]
        elements += row.get("state", [])
        if row.get("type") in ("hash", "set", "zset"):
            elements.sort()
    return keys


def size(path, ending=""):
    total = 0
    for at, _, names in os.walk(path):
        for name in names:
            try:
                total += name.endswith(ending) and \
                    os.path.getsize(os.path.join(at, name))
            except FileNotFoundError:
                pass
    return total


@test(full=True)
def the_space_of_dead_collections_comes_back():
    """Breaks if pages of deleted, expired or overwritten keys stay on disk."""
    keys, each = ("deleted", "expired", "overwritten"), 4 << 20
    with Cluster(1, 1) as c:
        r = redis_at(c)
        for key in keys:
            all_done(r, [["RPUSH", key, *[os.urandom(200) for _ in range(1000)]]
                         for _ in range(each // 200_000)])
        c.nodes[1].stop()  # flushes the data to the store's files
        c.nodes[1].start().wait_ready()
        expect(size(c.folder, ".sst") > 2 * each, "it takes space")
        all_done(redis_at(c), [["DEL", "deleted"], ["PEXPIRE", "expired", 50],
                           ["SET", "overwritten", "plain"]])
        wait_until(lambda: size(c.folder, ".sst") < each // 2, 60,
                   "the space is back")
