"""test_whole_strings.py - clients see a paged string as an ordinary one."""
import json
import threading

from backups.test_backup import WAITING, ask
from cluster import Cluster, expect, wait_until
from harness import test
from http_api.test_http_keys import bytes_of, same, scan
from http_client import API, Http
from membership.test_collections_life import all_done, redis_at
from membership.test_moves import over
from native_api.test_watch import Watch
from redis_api.test_long_members import far_from_a
from scrape import metric
from upgrades.test_releases import count_trees


def paged(r, key, size=20000):
    """Creates a paged string whose pages all differ, and returns its value."""
    value = b"".join(b"%9d," % i for i in range(size // 10))
    all_done(r, [["SET", key, value[:-1]], ["APPEND", key, ","]])
    return value


def fill(r):
    all_done(r, [["SETRANGE", "sparse", 70000, "x"]])
    return {"{a}1": paged(r, "{a}1"), "large": paged(r, "large", 1100000),
            "sparse": bytes(70000) + b"x"}


def rows(text):
    return {e["key"]: bytes_of(e, "value")
            for e in map(json.loads, text.splitlines()) if "key" in e}


def holds(c, values):
    r = redis_at(c)
    same(r.ask("MGET", *values), list(values.values()))
    for key, value in values.items():
        same(c.get(key), value)
        same(r.pipeline([["GET", key], ["STRLEN", key], ["TYPE", key]]),
             [value, len(value), "string"])
    same(rows(ask(c, "-o", "json", "scan")), values)
    same(rows(ask(c, "dump", "-")), values)


def reads_stay_small(c):
    size = 1 << 20
    all_done(redis_at(c), [["SET", "bits", b"\1" * size]])
    c.wait_healthy()
    for n, node in c.nodes.items():
        before = metric(node, "coatcheck_received_bytes_total", door="peer")
        same(redis_at(c, n).pipeline(4 * [
            ["GETBIT", "bits", 7], ["GETRANGE", "bits", -1, -1],
            ["BITCOUNT", "bits"], ["BITCOUNT", "bits", -2],
            ["BITPOS", "bits", 1], ["STRLEN", "bits"]]),
            4 * [1, b"\1", size, 2, 7, size])
        got = metric(node, "coatcheck_received_bytes_total", door="peer")
        expect(got - before < 2 * size, f"node {n} got {got - before} bytes")


@test
def reading_part_of_a_string_does_not_fetch_it():
    """Breaks if a node gets the whole value from the leader."""
    with Cluster(3, 1) as c:
        reads_stay_small(c)


@test
def every_reader_gets_a_paged_string_whole():
    """Breaks if a client sees the internal record or type of a paged string,
    instead of an ordinary string."""
    with Cluster(1, 2, options=API) as c, Http(c.nodes[1]) as h:
        r = redis_at(c)
        values = fill(r)
        holds(c, values)
        same(len(r.ask("SCAN", 0, "COUNT", 99, "TYPE", "string")[1]), 3)
        same(h.request("GET", "/v1/kv/sparse").body, values["sparse"])
        same({e["key"]: bytes_of(e, "value") for e in scan(h, "")[0]}, values)
        for key in "{a}2", far_from_a(c, "far"):
            text = paged(r, key).decode()
            got = ask(c, "txn", f"if {{a}}1 = '{text}'", "then get {a}1",
                      "then expire {a}1 1h", f"then append {key} !")
            expect(text in got, got[:200])
            values[key] = text.encode() + b"!"
        same(r.ask("GETEX", "large", "EX", 9000), values["large"])
        same(r.ask("GETDEL", "sparse"), values.pop("sparse"))
        expect(c.nodes[1].stop() == 0, "the node stops")
        c.nodes[1].start().wait_ready()
        holds(c, values)


def started(c, *arguments):
    w = Watch(c, *arguments, "*")
    wait_until(lambda: c.set("begin", b"1") or w.take(), 30, "it begins")
    return w


def sees(w, key, value):
    wait_until(lambda: w.take() and w.state.get(key, (0, None))[1] == value,
               30, f"the event of {key}")


@test(full=True)
def watches_get_every_value_of_a_paged_string():
    """Breaks if an event lacks its value, live or from another leader's
    history, or if a value that is missing from the history is skipped
    silently."""
    with Cluster(3, 1) as c:
        r = redis_at(c)
        for key, size in ("small", 20000), ("huge", 5 << 20), ("large", 300000):
            value = paged(r, key, size)
            version = json.loads(ask(c, "-o", "json", "get", key))["version"]
            all_done(r, [["APPEND", key, "1"]])
            done = c.cli("watch", key, "-n", "1", "--after", str(version))
            expect(value + b"1" in done.out if key != "huge" else
                   done.code and "too large for the history" in done.err,
                   done.err)
        text = paged(r, "huge", 5 << 20).decode()
        w = started(c)
        all_done(r, [["APPEND", "huge", "1"]])
        sees(w, "huge", text + "1")
        cursor = w.interrupt()
        all_done(r, [["APPEND", "large", "2"], ["APPEND", "large", "3"]])
        leader = c.wait_leader(1)
        c.nodes[leader].kill()
        got = ask(c, "-o", "json", "watch", "*", "--cursor", cursor, "-n", "2")
        same([bytes_of(json.loads(e), "value") for e in got.splitlines()],
             [value + b"12", value + b"123"])
        r = redis_at(c, leader % 3 + 1)
        w = started(c, "--previous")
        text = paged(r, "k").decode()
        all_done(r, [["SETRANGE", "k", 0, "x"]])
        sees(w, "k", "x" + text[1:])
        all_done(r, [["PEXPIRE", "k", 1]])
        sees(w, "k", None)
        w.interrupt()


class Stamper(threading.Thread):
    """Atomically increments a counter at each end of a string, and checks that
    GET finds them equal."""

    def __init__(self, c, size):
        super().__init__(daemon=True)
        self.door, self.size = redis_at(c), size
        self.n, self.ends, self.wrong = 0, False, None

    def run(self):
        key = f"stamps{self.size}"
        while not self.ends and not self.wrong:
            self.n += 1
            _, value = self.door.pipeline([
                ["BITFIELD", key, "INCRBY", "u32", 0, 1,
                 "INCRBY", "u32", self.size * 8, 1], ["GET", key]])
            if value[:4] != value[-4:]:
                self.wrong = f"{value[:80]} and {value[-4:]}"


@test(full=True)
def paged_strings_move_and_are_never_torn():
    """Breaks if a read mixes two versions, or a move loses a page."""
    with Cluster(3, 2) as c:
        values = fill(redis_at(c))
        writers = [Stamper(c, size) for size in 2 * [20000, 1100000]]
        for w in writers:
            w.start()
        for start, end in (1, 2), (2, 1):
            ask(c, "move", "slots", f"group={start}", "--to", str(end))
            wait_until(lambda: ask(c, "scan", "{a}") and over(c), 60, "moved")
        for w in writers:
            w.ends = True
            w.join()
            expect(not w.wrong, w.wrong)
        for w, other in zip(writers, writers[2:]):
            stamp = (w.n + other.n).to_bytes(4, "big")
            values[f"stamps{w.size}"] = stamp + bytes(w.size - 4) + stamp
        c.kill_all_and_start()
        c.wait_healthy()
        holds(c, values)


@test(full=True)
def paged_strings_are_restored():
    """Breaks if an incremental backup misses a changed page."""
    with Cluster(1, 2) as c, Cluster(1, 1, init=WAITING) as new:
        values = fill(redis_at(c))
        full, later = f"{c.folder}/full", f"{c.folder}/later"
        ask(c, "backup", full)
        ask(c, "append", "sparse", "y")
        values["sparse"] += b"y"
        ask(c, "backup", later, "--base", full)
        ask(c, "backup", "verify", later)
        ask(new, "restore", later)
        holds(new, values)
        expect(new.nodes[1].stop() == 0, "the node stops")
        expect(count_trees(new.nodes[1]).pages > 250, "they are in pages")
