"""test_departed_clients.py - the writes of clients that have left."""
import contextlib
import json
import os
import socket
import time
from collections.abc import Callable

import wire
from cluster import Cluster, Node, expect, wait_until
from harness import test
from http_client import API, Http
from resp import Resp, encode

BACKLOG_SECONDS = 20
HERD, DEPTH = 100, 1000
UNION = "ZUNIONSTORE", "{z}to", 1, "{z}from"


def connect(stack: contextlib.ExitStack, port: int) -> Resp:
    return stack.enter_context(contextlib.closing(Resp(port, seconds=240)))


def clients_for(write: Callable[[], object]) -> int:
    """Returns how many of these writes make a backlog."""
    took = []
    for _ in range(3):
        began = time.monotonic()
        write()
        took.append(time.monotonic() - began)
    return max(60, round(BACKLOG_SECONDS / min(took)))


def pipeline(i: int) -> list[tuple]:
    """Two writes, of which the second depends on the first."""
    first = [("MULTI",), UNION, ("EXEC",)] if i % 4 >= 2 else [UNION]
    return [*first, ("SET", f"{{z}}after{i}", 1)]


def replies(r: Resp, count: int) -> list:
    """Those that come before the connection closes."""
    got = []
    with contextlib.suppress(ConnectionError):
        while len(got) < count:
            got.append(r.read())
    return got


@test(full=True, plain="it shuts down one side of a socket")
def a_backlog_drops_whole_pipelines_of_half_closed_clients() -> None:
    """Breaks if they all stay in line, or if a write follows a dropped one."""
    with Cluster(nodes=1, groups=1) as c, contextlib.ExitStack() as stack:
        node = c.nodes[1]
        other = connect(stack, node.redis_port)
        other.pipeline([
            ("ZADD", "{z}from", *(i // 2 for i in range(at, at + 20_000)))
            for at in range(0, 300_000, 20_000)])
        herd = [connect(stack, node.cluster_port if i % 2 else node.redis_port)
                for i in range(clients_for(lambda: other.ask(*UNION)))]
        for i, r in enumerate(herd):
            r.socket.sendall(b"".join(map(encode, pipeline(i))))
            r.socket.shutdown(socket.SHUT_WR)
        got = [replies(r, len(pipeline(i))) for i, r in enumerate(herd)]
        dropped = set()
        for i, mine in enumerate(got):
            ran = "150000" in str(mine)
            expect(other.ask("EXISTS", f"{{z}}after{i}") == ran, f"{i}: {mine}")
            if not ran:
                dropped.add(i % 4)
        expect(len(dropped) == 4, f"only the kinds {dropped} were dropped")


@test(full=True, plain="it closes without reading")
def a_backlog_drops_the_writes_of_http_clients_that_have_left() -> None:
    """Breaks if the node retries them, so that all run before a later one."""
    with Cluster(nodes=1, groups=1, options=API) as c, \
            Http(c.nodes[1]) as other:
        ask, search = other.request, "/v1/json/d?path=$..log"
        ask("PUT", "/v1/json/d",
            json.dumps({"log": {}, "all": [[0]] * 500_000}).encode())
        count = clients_for(lambda: ask("PATCH", search, b'{"0":1}'))
        for i in range(count):
            with Http(c.nodes[1]) as h:
                h.conn.request("PATCH", search, b'{"%d":1}' % i,
                               {"Authorization": h.auth})
        later = ask("PATCH", search, b'{"0":1}')
        expect(later.status == 204, f"{later.status} {later.body}")
        ran = len(json.loads(ask("GET", "/v1/json/d?path=.log").body))
        expect(0 < ran < count * 0.7, f"{ran} of {count} ran")


@test(plain="it closes without reading")
def a_client_that_sends_and_closes_keeps_its_writes() -> None:
    """Breaks if a write is dropped although the node has no backlog."""
    with Cluster(nodes=1, groups=1) as c, contextlib.ExitStack() as stack:
        node = c.nodes[1]
        other = connect(stack, node.redis_port)
        other.ask("ZADD", "{z}from", *(i // 2 for i in range(2000)))
        for port in node.redis_port, node.cluster_port:
            keys = [f"{{z}}{port}:{i}" for i in range(40)]
            with contextlib.closing(Resp(port)) as r:
                r.socket.sendall(b"".join(
                    encode(("ZUNIONSTORE", key, 1, "{z}from")) for key in keys))
            wait_until(lambda keys=keys: other.ask("EXISTS", *keys) == 40, 30,
                       "all writes")


def send_at_once(node: Node, sends: list[tuple[socket.socket, bytes]],
                 staying: socket.socket) -> None:
    """The node finds all input and its end together. Every client closes, but
    `staying` only its sending side."""
    node.pause()
    for s, data in sends:
        s.sendall(data)
        if s is staying:
            s.shutdown(socket.SHUT_WR)
        else:
            os.close(s.detach())  # even if a reader still refers to it
    node.resume()


@test(plain="it closes without reading")
def a_backlog_drops_the_deep_pipelines_of_clients_that_have_left() -> None:
    """Breaks if they run whole, if one has a gap, or if a client loses what
    Redis would give it."""
    def pushes(key: str, count: int = DEPTH) -> bytes:
        return b"".join(encode(("RPUSH", key, i)) for i in range(count))

    with Cluster(nodes=1, groups=1) as c, contextlib.ExitStack() as stack:
        node = c.nodes[1]
        other = connect(stack, node.redis_port)
        inputs = [pushes(f"gone{i}") for i in range(HERD)]
        inputs[HERD // 2:HERD // 2] = (
            pushes("short", 300), pushes("half"),
            encode(("CLIENT", "REPLY", "OFF")) + pushes("muted"))
        herd = [connect(stack, node.redis_port) for _ in inputs]
        for r in herd:
            r.ask("SET", "ready", 1)
        half = herd[HERD // 2 + 1]
        send_at_once(node, [(r.socket, data) for r, data in zip(herd, inputs)],
                     half.socket)
        expect(replies(half, DEPTH) == list(range(1, DEPTH + 1)), "its replies")
        wait_until(lambda: len(other.ask("CLIENT", "LIST").splitlines()) == 1,
                   60, "the end of all connections")
        kept = [other.ask("LLEN", key) for key in ("short", "muted")]
        expect(kept == [300, DEPTH], f"{kept} ran")
        ran = other.pipeline([("LLEN", f"gone{i}") for i in range(HERD)])
        last = other.pipeline([("LINDEX", f"gone{i}", -1) for i in range(HERD)])
        expect([int(x or -1) + 1 for x in last] == ran, f"a gap: {ran}, {last}")
        expect(sum(ran) < HERD * DEPTH / 2, f"{sum(ran)} ran")


@test(plain="it closes without reading")
def a_backlog_keeps_the_requests_of_a_half_closed_native_client() -> None:
    """Breaks if it is taken for one of the clients that have left."""
    depth = 400
    takes_progress = wire.frame(wire.ONEWAY, wire.REPORT, b"\1\2" + bytes(5))
    data = takes_progress + b"".join(
        wire.frame(wire.REQUEST, wire.SET,
                   wire.field(2, b"k") + wire.field(3, b"v"), i,
                   remaining=60000)
        for i in range(depth))
    with Cluster(nodes=1, groups=1) as c, contextlib.ExitStack() as stack:
        node = c.nodes[1]
        herd = [stack.enter_context(wire.Connection(node.port))
                for _ in range(2 * HERD)]
        for x in herd:
            x.set(b"k", b"v")
        half = herd[HERD]
        send_at_once(node, [(x.socket, data) for x in herd], half.socket)
        got = [f for f in iter(half.receive, None) if f[0] == wire.REPLY]
        expect(len(got) == depth, f"{len(got)} replies")
