"""test_live_reads.py - a standby's clients, while changes arrive."""
import contextlib
import select
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import expect
from harness import test
from resp import Error, Resp
from standby.regions import expect_equal, regions, wait_caught_up

FIELDS = 3000
TEXT_BYTES = 600_000
ENDS = (0, FIELDS // 2, FIELDS - 1)
SCRIPT = "return redis.call('hmget', KEYS[1], unpack(ARGV))"
OTHERS = list("abcdef")  # in other groups


def connect(c, node=1):
    return contextlib.closing(Resp(c.nodes[node].redis_port))


def rewrite(r, letter):
    """Changes several pages' worth of one slot in one transaction."""
    pairs = [x for i in range(FIELDS) for x in (i, letter * 200)]
    replace = [("HSET", "{s}new", *pairs), ("RENAME", "{s}new", "{s}hash")]
    reply = r.pipeline([
        ("MULTI",), ("SETRANGE", "{s}text", 0, letter * TEXT_BYTES),
        *(replace if ord(letter) % 2 else [("HSET", "{s}hash", *pairs)]),
        ("EXEC",)])[-1]
    expect(isinstance(reply, list), reply)


def in_multi(r, *more):
    reply = r.pipeline([("MULTI",), ("HMGET", "{s}hash", *ENDS),
                        ("GETRANGE", "{s}text", -9, -1), *more, ("EXEC",)])[-1]
    return [reply] if isinstance(reply, Error) else [*reply[0], reply[1]]


READS = {
    "long reply": lambda r: r.ask("HVALS", "{s}hash"),
    "string": lambda r: [r.ask("GET", "{s}text")],
    "stale": lambda r: r.pipeline([("READONLY",),
                                   ("HMGET", "{s}hash", *ENDS)])[1],
    "script": lambda r: r.ask("EVAL", SCRIPT, 1, "{s}hash", *ENDS),
    "script across groups": lambda r: r.ask("EVAL", SCRIPT, 1 + len(OTHERS),
                                            "{s}hash", *OTHERS, *ENDS),
    "transaction": in_multi,
    "transaction across groups": lambda r: in_multi(r, ("MGET", *OTHERS)),
}


def read_letters(c, node, name, stopping):
    """Returns the letters that a read has seen. Each reply must have one."""
    seen = []
    with connect(c, node) as r:
        while not stopping.wait(0.002):
            values = READS[name](r)
            expect(isinstance(values, list) and
                   all(isinstance(v, bytes) for v in values),
                   f"{name}: {str(values)[:200]}")
            data = b"".join(values)
            expect(not data.strip(data[:1]), f"{name} saw {set(data)}")
            seen.append(data[0])
    expect(name == "stale" or seen == sorted(seen), f"{name} went back")
    return set(seen)


@test(full=True)
def no_read_of_a_standby_sees_half_a_slot():
    """Breaks if any kind of read fails, or runs between a slot's pages."""
    stopping = threading.Event()
    with regions(west=(3, 3)) as (east, west), connect(east) as r, \
            ThreadPoolExecutor(len(READS)) as pool:
        rewrite(r, "a")
        wait_caught_up(east, west)
        readers = [pool.submit(read_letters, west, 1 + i % 3, name, stopping)
                   for i, name in enumerate(READS)]
        try:
            for letter in "bcdefghijklm":
                rewrite(r, letter)
                wait_caught_up(east, west)
        finally:
            stopping.set()
        for name, reader in zip(READS, readers):
            expect(len(reader.result()) > 1, f"{name} saw no change")
        expect_equal(east, west)


def pause_within_slot(r, west):
    """Runs the agent in short bursts until it has left the slot open."""
    with connect(west) as probe:
        for letter in "bcdefghijklm":
            west.agent.process.send_signal(signal.SIGSTOP)
            rewrite(r, letter)
            for _ in range(10_000):
                west.agent.process.send_signal(signal.SIGCONT)
                time.sleep(0.001)
                west.agent.process.send_signal(signal.SIGSTOP)
                time.sleep(0.01)
                probe.send("GETRANGE", "{s}text", 0, 0)
                # Any run stops the probe for a second.
                if not select.select([probe.socket], [], [], 3)[0]:
                    return
                if probe.read() == letter.encode():
                    break
    expect(False, "no slot stayed open")


def read_once(c, name):
    with connect(c) as r:
        return READS[name](r)


@test(full=True)
def a_slot_stays_open_across_a_restart():
    """Breaks if a read from disk, with cold caches, sees half a slot."""
    with regions() as (east, west), connect(east) as r, \
            ThreadPoolExecutor(len(READS)) as pool:
        rewrite(r, "a")
        wait_caught_up(east, west)
        pause_within_slot(r, west)
        west.nodes[1].stop()
        west.nodes[1].start().wait_ready()
        replies = {name: pool.submit(read_once, west, name) for name in READS}
        time.sleep(0.3)
        west.agent.process.send_signal(signal.SIGCONT)
        letter = set(r.ask("GETRANGE", "{s}text", 0, 0))
        for name, reply in replies.items():
            values = reply.result()
            expect(all(isinstance(v, bytes) and set(v) == letter
                       for v in values), f"{name}: {str(values)[:200]}")
        expect_equal(east, west)


PAIRS = [f"{{{tag}}}{half}" for tag in range(500) for half in "ab"]


def read_pairs(c, node, commands, stopping):
    """Returns how many reads of all pairs have succeeded. None may fail."""
    last, count = [0] * len(PAIRS), 0
    with connect(c, node) as r:
        while not stopping.is_set():
            reply = r.pipeline(commands)[-1]
            expect(isinstance(reply, list), reply)
            values = [int(v) for v in reply]
            expect(len(set(values)) == 1, "half of a transaction")
            expect(all(a <= b for a, b in zip(last, values)), "went back")
            last, count = values, count + 1
    return count


@test(full=True)
def reads_across_groups_survive_constant_imports():
    """Breaks if such a read is torn, or starves as its slots keep changing."""
    stopping = threading.Event()
    reads = [[("MGET", *PAIRS)],
             [("MULTI",), *(("GET", key) for key in PAIRS), ("EXEC",)],
             [("EVAL", "return redis.call('mget', unpack(ARGV))", 0, *PAIRS)]]
    with regions(west=(3, 3)) as (east, west), connect(east) as r, \
            ThreadPoolExecutor(len(reads)) as pool:
        r.ask("MSET", *(x for key in PAIRS for x in (key, 0)))
        wait_caught_up(east, west)
        readers = [pool.submit(read_pairs, west, node, commands, stopping)
                   for node, commands in enumerate(reads, 1)]
        try:
            for i in range(1, 400):
                r.ask("MSET", *(x for key in PAIRS for x in (key, i)))
            expect_equal(east, west)
        finally:
            stopping.set()
        expect(all(reader.result() > 1 for reader in readers), "starved")


@test(full=True)
def imports_reach_waiting_and_caching_clients():
    """Breaks if a client of the standby keeps an old value or function, or
    stays blocked."""
    with regions() as (east, west), connect(east) as r, \
            connect(west) as reader, connect(west) as listener:
        reader.ask("CLIENT", "TRACKING", "ON", "REDIRECT",
                   listener.ask("CLIENT", "ID"))
        listener.ask("SUBSCRIBE", "__redis__:invalidate")
        reader.pipeline([("WATCH", "k"), ("GET", "k")])
        r.ask("SET", "k", 1)
        expect(listener.read()[2] == [b"k"], "no invalidation")
        r.ask("DEL", "k")
        wait_caught_up(east, west)
        reply = reader.pipeline([("MULTI",), ("GET", "k"), ("EXEC",)])[-1]
        expect(reply is None, reply)
        r.ask("XADD", "{x}2", "1-1", "f", "v")
        for i in 2, 3:
            reader.send("XREAD", "BLOCK", 0, "STREAMS", "{x}1", "{x}2", 0,
                        f"1-{i - 1}")
            r.ask("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\n"
                  "redis.register_function{function_name='f', "
                  f"callback=function() return {i} end, "
                  "flags={'no-writes'}}")
            wait_caught_up(east, west)
            r.ask("XADD", "{x}2", f"1-{i}", "f", "v")
            expect(reader.read()[0][0] == b"{x}2", "not woken")
            expect(reader.ask("FCALL_RO", "f", 0) == i, "an old function")
