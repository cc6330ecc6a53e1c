"""test_expiry.py - time to live under wrong clocks and changing leaders."""
import contextlib
import glob
import json
import os
import signal
import subprocess
import threading
import time

from cluster import Cluster, Skipped, die_with_parent, expect, program, \
    wait_until
from harness import test
from resp import Resp

TICK = 0.5  # what a group's clock may differ by, beside the clocks' own error
BUSY = 15   # what a busy machine may keep everybody waiting, in seconds


def set_clock(node, text):
    """The daemon's wall clock from now on: "+0", "+365d", "-5"."""
    path = os.path.join(node.folder, "wall")
    with open(path + ".new", "w") as f:
        f.write(text + "\n")
    os.rename(path + ".new", path)


def with_own_walls(c):
    """Nodes look at wall clocks of their own, by libfaketime."""
    library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    if not library:
        raise Skipped("libfaketime is not installed")
    for node in c.nodes.values():
        # The usual daemon's allocator and libfaketime cannot both be first.
        node.daemon = "coatcheckd_failpoints"
        set_clock(node, "+0")
        node.environment = {
            "LD_PRELOAD": library[0], "FAKETIME_NO_CACHE": "1",
            "FAKETIME_TIMESTAMP_FILE": os.path.join(node.folder, "wall"),
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "DONT_FAKE_MONOTONIC": "1"}


class Mortal:
    """A key with a time to live."""

    def __init__(self, c, key, seconds):
        self.cluster, self.key = c, key
        self.earliest = time.monotonic() + seconds - TICK
        done = c.cli("set", key, "v", "--ttl", f"{seconds}s")
        expect(done.code == 0, f"set: {done.err}")
        self.latest = time.monotonic() + seconds + TICK

    def there(self):
        done = self.cluster.cli("get", self.key)
        expect(done.code in (0, 1), f"get: {done.err}")
        return done.code == 0

    def expect_not_early(self):
        expect(self.there() or time.monotonic() > self.earliest,
               f"{self.key} went early")

    def expect_in_time(self):
        """Much later than on any machine; wrong clocks are hours off."""
        time.sleep(max(0, self.latest - time.monotonic()))
        wait_until(lambda: not self.there(), BUSY, f"{self.key} is gone")


@test(full=True, plain="certificates are not valid on such days")
def keys_expire_in_time_whatever_one_clock_says():
    """Breaks if one node's wall clock, a year ahead or late, as leader or
    not, moves the clock of a group."""
    with Cluster(groups=2, start=False) as c:
        with_own_walls(c)
        c.start()
        for turn, jump in enumerate(("+365d", "-365d", "+1h")):
            victim = c.nodes[c.wait_leader(1)]
            set_clock(victim, jump)
            time.sleep(1)  # its neighbours have heard of it
            keys = [Mortal(c, f"k{turn}-{i}", 4) for i in range(8)]
            for key in keys:
                key.expect_not_early()
            time.sleep(max(0, keys[0].earliest - 0.5 - time.monotonic()))
            keys[-1].expect_not_early()
            for key in keys:
                key.expect_in_time()
            set_clock(victim, "+0")


@test
def keys_expire_in_time_while_leaders_change():
    """Breaks if a new leader's clock begins anew, or sweeps are lost with
    their leader: keys would stay on disk for ever."""
    with Cluster(groups=2) as c:
        begun = time.monotonic()
        keys = [Mortal(c, f"k{i}", 9) for i in range(60)]
        while time.monotonic() < begun + 6:
            victim = c.nodes[c.wait_leader(1)]
            victim.pause()
            c.wait_leader(1, other_than=victim.number)
            victim.resume()
            keys[-1].expect_not_early()
        for key in keys:
            key.expect_in_time()
        wait_until(lambda: c.cli("count").text.split()[-1:] == ["0"], 30,
                   "nothing is left")


class Expiries:
    """coatcheck watch, and when it told of which key's expiry."""

    def __init__(self, c):
        self.process = subprocess.Popen(
            [program("coatcheck"), "-e", c.endpoints, "-o", "json", "watch"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.begun = False
        self.told = []  # (key, wall clock)
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

        def begun():
            c.set("begin", b"")
            return self.begun
        wait_until(begun, 60, "the watch has begun")

    def _read(self):
        for line in self.process.stdout:
            now, event = time.time(), json.loads(line)
            self.begun = True
            if event["event"] == "expire":
                self.told.append((event["key"], now))

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.process.wait(120)
        self.thread.join()


def set_with_deadlines(c, prefix, count, first, last):
    """{key: deadline}, of keys that expire between these seconds from now."""
    now = time.time()
    deadlines = {f"{prefix}{i}": int(1000 * (
        now + first + (last - first) * i / count)) for i in range(count)}
    redis = Resp(c.nodes[1].redis_port)
    replies = redis.pipeline([("SET", k, "v", "PXAT", d)
                              for k, d in deadlines.items()])
    redis.close()
    expect(set(replies) == {"OK"}, f"set: {set(replies)}")
    return deadlines


@test(full=True, plain="certificates are not valid on such days")
def each_expiry_is_told_once_and_in_time_whatever_one_clock_says():
    """Breaks if a key goes before its deadline, stays for long behind it, or
    if its going is told twice or not at all: when one node's clock is a year
    ahead or late, and when a group gets another leader meanwhile."""
    with Cluster(groups=2, start=False) as c:
        with_own_walls(c)
        c.start()
        expiries = Expiries(c)
        deadlines = {}
        for turn, jump in enumerate(("+365d", "-365d")):
            victim = c.nodes[c.wait_leader(1 + turn)]
            set_clock(victim, jump)
            time.sleep(1)  # its neighbours have heard of it
            deadlines.update(set_with_deadlines(c, f"quiet{turn}-", 300, 4, 5))
            wait_until(lambda: len(expiries.told) >= len(deadlines), 30,
                       f"{len(deadlines)} expiries are told")
            quiet = sorted(now - deadlines[k] / 1000 for k, now
                           in expiries.told if k.startswith("quiet"))
            expect(quiet[-1] < BUSY,
                   f"they are late: {quiet[::len(quiet) // 10]}")
        # Now the leader with the wrong clock goes in the middle.
        deadlines.update(set_with_deadlines(c, "moved-", 300, 4, 6))
        time.sleep(max(0, deadlines["moved-0"] / 1000 + 0.5 - time.time()))
        victim.pause()
        wait_until(lambda: len(expiries.told) >= len(deadlines), 30,
                   f"{len(deadlines)} expiries are told")
        victim.resume()
        expiries.stop()
        keys = [k for k, _ in expiries.told]
        expect(sorted(keys) == sorted(deadlines),
               f"{len(keys)} expiries of {len(set(keys))} keys were told")
        early = {k: deadlines[k] / 1000 - now for k, now in expiries.told
                 if now < deadlines[k] / 1000 - 0.01}
        expect(not early, f"seconds too early: {early}")
        for key in list(deadlines)[::50]:
            expect(c.get(key) is None, f"{key} is still there")


@test
def keyspaces_are_isolated_limited_and_dropped():
    """Breaks if two keyspaces share a key, a limit is not kept, or dropped
    data comes back."""
    with Cluster(groups=2) as c:
        def run(*words, code=0):
            done = c.cli(*words)
            expect(done.code == code, f"{words}: {done.code} {done.err}")
            return done.text
        run("-k", "carts", "set", "k", "v", code=2)
        run("keyspace", "create", "carts")
        run("keyspace", "create", "carts")
        run("-k", "carts", "set", "k", "of carts")
        run("set", "k", "of default")
        expect(run("-k", "carts", "get", "k").strip() == "of carts", "isolated")
        run("keyspace", "create", "few", "--keys-max", "4")
        codes = [c.cli("-k", "few", "set", f"{{x}}{i}", "v").code
                 for i in range(6)]
        expect(codes == [0, 0, 0, 0, 4, 4], f"four keys and no more: {codes}")
        expect("few" in run("keyspace", "list"), "it is listed")
        run("keyspace", "create", "brief", "--default-ttl", "1s")
        run("-k", "brief", "set", "x", "v")
        wait_until(lambda: c.cli("-k", "brief", "get", "x").code == 1, 60,
                   "the default ttl")
        run("keyspace", "drop", "carts")
        run("-k", "carts", "get", "k", code=2)
        run("keyspace", "create", "carts")
        run("-k", "carts", "get", "k", code=1)
        expect(run("get", "k").strip() == "of default", "the other one stays")
        run("keyspace", "drop", "default", code=2)
        run("keyspace", "alter", "carts", "--evict", "ttl", code=2)


def written(c):
    """Bytes that all daemons have written so far, to files and others."""
    total = 0
    for node in c.nodes.values():
        with open(f"/proc/{node.process.pid}/io") as f:
            total += int(dict(line.split(": ") for line in f)["wchar"])
    return total


def segments(c, pattern):
    """{name: bytes} of all logs' files; one that is being made has ".new"."""
    found = {}
    for node in c.nodes.values():
        for name in glob.glob(f"{node.data}/wal/{pattern}"):
            whole = name.removesuffix(".new")
            for now in (name, whole):
                with contextlib.suppress(FileNotFoundError):
                    found[whole] = os.path.getsize(now)
    return found


@test(full=True)
def a_large_value_is_not_written_again_for_its_deadline():
    """Breaks if EXPIRE writes the value, on each replica, or loses it: from
    memory, from the files, and behind a crash."""
    size = 8 << 20
    value = os.urandom(size)
    with Cluster(groups=1) as c:
        c.set("k", value)
        c.wait_healthy()  # the third replica has it, too
        for turn in range(2):
            ready, before = segments(c, "*.seg"), written(c)
            for i in range(30):
                done = c.cli("expire", "k", f"{100 + i}h")
                expect(done.code == 0, f"expire: {done.err}")
            # Once more when the store is flushed, and compacted.
            grown = written(c) - before
            # Seconds after a start a node fills one more with zeros.
            grown -= sum(n for name, n in segments(c, "*.seg*").items()
                         if name not in ready)
            expect(grown < 10 * size, f"EXPIRE writes {grown >> 20} MiB")
            expect(c.get("k") == value, "the value is whole")
            c.kill_all_and_start()
            c.wait_healthy()
            expect(c.get("k") == value, "the value is whole behind a crash")
            left = int(c.cli("ttl", "k").out)
            expect(128 < left / 3600_000 <= 129, f"turn {turn}: {left} ms")
        expect(c.cli("persist", "k").code == 0, "persist")
        expect(c.get("k") == value, "the value stays")


@test(full=True)
def a_key_that_expired_during_an_outage_is_never_served():
    """Breaks if a new leader that is still replaying its log does not know of
    the deadline, and reads by the clock from before the outage."""
    with Cluster(3, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        for batch in range(20):
            r.pipeline([("SET", f"{batch}:{i}", "v" * 900) for i in range(999)])
        expect(r.ask("SET", "lease", "held", "PX", "1500") == "OK", "SET")
        c.stop_all()
        time.sleep(3)
        for node in c.nodes.values():
            node.start()
        c.nodes[1].wait_ready()
        expect(c.get("lease") is None, "it has expired")
