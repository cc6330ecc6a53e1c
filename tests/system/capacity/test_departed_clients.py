"""test_departed_clients.py - the writes of clients that have left."""
import contextlib
import json
import socket
import time
from collections.abc import Callable

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from resp import Resp, encode

BACKLOG_SECONDS = 20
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
