"""test_write_bursts.py - many clients send large requests at once."""
import collections
import concurrent.futures
import contextlib
import pathlib
import re
import threading
from collections.abc import Callable, Iterator
from typing import Any

import cgroups
from cluster import Cluster, Node, expect, program, wait_until
from harness import test
from http_client import API, Http
from resp import Resp, encode

MIB = 1 << 20


@contextlib.contextmanager
def limited(mib: int, nodes: int = 1, groups: int = 1,
            secure: bool | None = None,
            options: tuple[str, ...] = API) -> Iterator[Cluster]:
    with Cluster(nodes, groups, start=False, options=options,
                 secure=secure) as c:
        for node in c.nodes.values():
            node.prefix = cgroups.mock_limit(mib)
        c.start()
        yield c
        if b"libjemalloc" not in pathlib.Path(
                program("coatcheckd")).read_bytes():
            return  # the limit does not hold under a sanitizer
        for n, node in c.nodes.items():
            text = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
            peak = int(re.search(r"VmHWM:\s+(\d+)", text)[1]) >> 10
            expect(peak < mib, f"node {n} reached {peak} MiB")


def together(what: str, clients: list, send: Callable[[Any], object],
             expected: object) -> None:
    def attempt(client: object) -> str:
        try:
            return str(send(client))[:200]
        except OSError as error:
            return repr(error)
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        got = collections.Counter(pool.map(attempt, clients))
    expect(got == {str(expected): len(clients)}, f"{what}: {got}")


def redis_burst(node: Node, clients: int, commands: list[tuple],
                expected: object) -> None:
    """Each client sends all `commands` before it reads. The last reply must be
    `expected`."""
    data = memoryview(b"".join(map(encode, commands)))
    begun = threading.Barrier(clients, timeout=240)

    def send(r: Resp) -> object:
        with contextlib.closing(r):
            begun.wait()
            r.socket.sendall(data)
            return [r.read() for _ in commands][-1]
    together(commands[-1][0],
             [Resp(node.redis_port, seconds=120) for _ in range(clients)],
             send, expected)


def http_burst(node: Node, clients: int, size: int, chunked: bool) -> None:
    body, chunk = bytes(size), bytes(size // 16)
    begun = threading.Barrier(clients, timeout=240)

    def send(h: Http) -> int:
        with h:
            begun.wait()
            return h.request("PUT", "/v1/kv/page?timeout_ms=60000",
                             iter([chunk] * 16) if chunked else body).status
    connections = [Http(node) for _ in range(clients)]
    for h in connections:
        h.request("GET", "/livez")
    together("HTTP", connections, send, 204)


def every_burst(node: Node, clients: int, size: int) -> None:
    part = bytes(size // 4 - 100)
    redis_burst(node, clients, [("SET", "page", bytes(size))], "OK")
    redis_burst(node, clients, [("MSET", *("page", part) * 4)], "OK")
    redis_burst(node, clients,
                [("MULTI",), *[("SET", "page", part)] * 4, ("EXEC",)],
                ["OK"] * 4)
    http_burst(node, clients, size, chunked=False)
    http_burst(node, clients, size, chunked=True)


@test(ci=True, plain="hundreds of TLS handshakes")
def a_burst_of_large_writes_waits_for_memory():
    """Breaks if a write fails, or its connection is closed."""
    with limited(256) as c:
        every_burst(c.nodes[1], 40, MIB)


@test(full=True, plain="hundreds of TLS handshakes")
def a_follower_forwards_a_burst_of_large_writes():
    for mib in 256, 1024:
        with limited(mib, nodes=3) as c:
            follower = c.nodes[c.wait_leader(1) % 3 + 1]
            every_burst(follower, 300, MIB)
            every_burst(follower, 40, 16 * MIB)


@test(full=True, plain="it has TLS of its own")
def a_burst_of_large_writes_over_tls_waits_for_memory():
    value = bytes(16 * MIB)
    with limited(256, secure=True) as c:
        every_burst(c.nodes[1], 300, MIB)
        together("native", ["page"] * 20, lambda key: c.set(key, value), None)


@test(full=True, plain="hundreds of TLS handshakes")
def large_transactions_across_groups_wait_for_memory():
    sets = [("SET", key, bytes(MIB // 2)) for key in "abcd"]
    with limited(256, groups=3) as c:
        redis_burst(c.nodes[1], 100, [("MULTI",), *sets, ("EXEC",)], ["OK"] * 4)


@test(full=True, plain="it fills the socket without waiting")
def a_blocked_client_that_leaves_behind_a_large_write_is_noticed():
    """Breaks if its FIN stays behind unread input, so that it keeps waiting."""
    with Cluster(1, 1) as c:
        other, r = Resp(c.nodes[1].redis_port), Resp(c.nodes[1].redis_port)

        def blocked(n: int) -> bool:
            return b"blocked_clients:%d" % n in other.ask("INFO", "clients")
        r.send("BLPOP", "jobs", 0)
        wait_until(lambda: blocked(1), 30, "the client to block")
        r.socket.setblocking(False)
        rest = memoryview(encode(("SET", "page", bytes(12 * MIB))))
        with contextlib.suppress(BlockingIOError):
            while rest:
                rest = rest[r.socket.send(rest):]
        r.close()
        wait_until(lambda: blocked(0), 15, "the wait to end")
        expect(other.pipeline([("RPUSH", "jobs", 1), ("LPOP", "jobs")]) ==
               [1, b"1"], "the element is gone")
