"""test_message_bursts.py - producers outrun a subscriber that reads."""
import concurrent.futures
import contextlib
import socket
import time
from collections.abc import Callable

from cluster import Cluster, Node, expect
from harness import test
from resp import Error, Resp

MIB = 1 << 20
PUBLISH = "redis.call('publish', 'news', string.rep('x', ARGV[1]))"
WRITE = "for _, k in ipairs(KEYS) do redis.call('incr', k) end "
Burst = Callable[[int], list[tuple]]


def read_slowly(r: Resp, marker: bytes, count: int, mib_per_s: int) -> int:
    """Returns how often `marker` arrived before the end or a long silence."""
    seen, tail = 0, b""
    with contextlib.suppress(OSError):
        while seen < count and (data := r.file.read1(MIB // 4)):
            seen += (tail + data).count(marker)
            tail = (tail + data)[1 - len(marker):]
            time.sleep(len(data) / (mib_per_s * MIB))
    return seen


def outrun(what: str, reader: Resp, marker: bytes, node: Node, clients: int,
           burst: Burst, count: int, mib_per_s: int = 30) -> None:
    def send(client: int) -> list:
        with contextlib.closing(Resp(node.redis_port, seconds=120)) as r:
            return [x for x in r.pipeline(burst(client))
                    if isinstance(x, Error)]
    with concurrent.futures.ThreadPoolExecutor(clients + 1) as pool:
        seen = pool.submit(read_slowly, reader, marker, count, mib_per_s)
        errors = sum(pool.map(send, range(clients)), [])
        expect(not errors, f"{what}: {errors[:3]}")
        expect(seen.result() == count, f"{what}: {seen.result()} of {count}")
    reader.close()


def subscriber(node: Node, channel: str) -> Resp:
    r = Resp(node.redis_port, seconds=20)
    r.ask("SUBSCRIBE", channel)
    return r


def commits(size: int) -> dict[str, list[tuple]]:
    return {
        "script": [("EVAL", WRITE + PUBLISH, 1, "a", size)],
        "script across groups": [("EVAL", WRITE + PUBLISH, 4, *"abcd", size)],
        "MULTI": [("MULTI",), ("INCR", "a"), ("PUBLISH", "news", bytes(size)),
                  ("EXEC",)]}


def every_commit(source: Node, target: Node, clients: int, size: int,
                 total: int) -> None:
    each = total // size // clients
    for what, commands in commits(size).items():
        outrun(what, subscriber(target, "news"), b"$4\r\nnews\r\n", source,
               clients, lambda _, x=commands: x * each, clients * each)


def every_key_event(source: Node, target: Node) -> None:
    def sets(client: int) -> list[tuple]:
        return [("SET", f"key:{client}:{i % 50}:" + "k" * 4000, i)
                for i in range(4000)]
    admin = Resp(source.redis_port)
    setting = "CONFIG", "SET", "notify-keyspace-events"
    expect(admin.ask(*setting, "E$") == "OK", "CONFIG SET")
    outrun("notifications", subscriber(target, "__keyevent@0__:set"), b"key:",
           source, 8, sets, 32000, 16)
    expect(admin.ask(*setting, "") == "OK", "CONFIG SET")
    cache = Resp(target.redis_port, seconds=20)
    cache.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON", "BCAST")])
    outrun("invalidations", cache, b"key:", source, 8, sets, 32000, 16)


@test(ci=True)
def commits_wait_for_a_subscriber_that_reads():
    """Breaks if it is disconnected, or a message is dropped."""
    with Cluster(1, 3) as c:
        every_commit(c.nodes[1], c.nodes[1], 16, MIB, 64 * MIB)


@test(full=True)
def commits_wait_for_a_subscriber_on_another_node():
    with Cluster(3, 3) as c:
        every_commit(c.nodes[1], c.nodes[2], 160, MIB, 160 * MIB)
        every_commit(c.nodes[3], c.nodes[1], 16, 4096, 64 * MIB)


@test(full=True)
def writes_slow_down_for_a_reader_of_key_events():
    with Cluster(3, 6) as c:
        every_key_event(c.nodes[1], c.nodes[2])


@test(full=True)
def a_subscriber_that_does_not_read_is_disconnected():
    """Breaks if scripts wait for it forever."""
    with Cluster(1, 1) as c:
        silent = subscriber(c.nodes[1], "news")
        said = Resp(c.nodes[1].redis_port).pipeline(commits(MIB)["script"] * 64)
        expect(said == [None] * 64, f"{said}")
        expect(read_slowly(silent, b"news", 64, 1000) < 32, "it is connected")


@test(full=True)
def only_what_a_subscriber_has_not_read_counts_against_it():
    """Breaks if the part of a large write that it has read still counts."""
    with Cluster(1, 1) as c:
        reader, r = subscriber(c.nodes[1], "news"), Resp(c.nodes[1].redis_port)
        # A buffer that grows would let the first write finish.
        reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, MIB // 8)
        for _ in range(2):
            r.ask("PUBLISH", "news", bytes(15 * MIB))
        reader.file.read(8 * MIB)
        r.ask("PUBLISH", "news", bytes(9 * MIB) + b"end")
        expect(read_slowly(reader, b"end", 1, 1000) == 1, "it is disconnected")


@test(full=True)
def a_reader_of_key_events_has_room_for_writes_in_flight():
    """Breaks if writes that are too late to slow down disconnect it."""
    with Cluster(1, 1) as c, concurrent.futures.ThreadPoolExecutor(1) as pool:
        r = Resp(c.nodes[1].redis_port, seconds=60)
        r.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        reader = subscriber(c.nodes[1], "__keyevent@0__:set")
        # With ten subscriptions, one write of 6 MB sends it 60 MB.
        reader.pipeline([("PSUBSCRIBE", "__keyevent@0__:s" + "*" * n)
                         for n in range(1, 10)])
        seen = pool.submit(read_slowly, reader, b"key:", 15000, 16)
        r.ask("MSET", *(x for i in range(1500)
                        for x in (f"key:{i}:" + "k" * 4000, 1)))
        expect(seen.result() == 15000, f"{seen.result()} of 15000")
