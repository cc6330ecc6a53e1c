"""test_bystanders.py - slow uploads and deep pipelines leave room to others."""
import contextlib
import socket
import threading
from collections.abc import Iterator

import wire
from capacity.test_write_bursts import MIB, limited
from cluster import Cluster, Node, expect
from harness import test
from http_client import Http
from resp import Resp, encode
from scrape import metric

FILE_BYTES = 15 * MIB
PAGE = bytes(200_000)


@contextlib.contextmanager
def slow_uploads(port: int, head: bytes) -> Iterator[None]:
    """Sixty clients send `head`, and then 32 kB a second."""
    stop = threading.Event()
    uploads = [socket.create_connection(("127.0.0.1", port)) for _ in range(60)]

    def trickle() -> None:
        while not stop.wait(0.5):
            for s in uploads:
                with contextlib.suppress(BlockingIOError):
                    s.send(bytes(16_000))
    for s in uploads:
        s.sendall(head + bytes(20_000))
        s.setblocking(False)
    thread = threading.Thread(target=trickle)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        for s in uploads:
            s.close()


def store_pages(c: Cluster) -> None:
    with contextlib.closing(Resp(c.nodes[1].redis_port, seconds=20)) as r, \
            Http(c.nodes[1]) as h:
        expect(r.ask("SET", "page", PAGE) == "OK", "SET failed")
        expect(h.request("PUT", "/v1/kv/page", PAGE).status == 204,
               "PUT failed")
    c.set("page", PAGE)


@test(plain="its uploads are written by hand")
def slow_uploads_hold_up_no_other_write():
    """Breaks if uploads reserve what they announce, on any port."""
    put = (b"PUT /v1/kv/file HTTP/1.1\r\nHost: 127.0.0.1\r\n"
           b"Content-Length: %d\r\n\r\n" % FILE_BYTES)
    command = b"*3\r\n$3\r\nSET\r\n$4\r\nfile\r\n$%d\r\n" % FILE_BYTES
    frame = wire.frame(wire.REQUEST, wire.SET, length=FILE_BYTES)
    with limited(1024) as c:
        node = c.nodes[1]
        for port, head in ((node.http_port, put), (node.redis_port, command),
                           (node.port, frame)):
            with slow_uploads(port, head):
                store_pages(c)


def after_pipelines(node: Node, clients: int, commands: list[tuple],
                    last: tuple) -> object:
    """Lets the pipelines arrive together, followed by another client's `last`
    command. Returns its reply, once all are answered."""
    with contextlib.ExitStack() as stack:
        *herd, other = everyone = [
            stack.enter_context(contextlib.closing(Resp(node.redis_port)))
            for _ in range(clients + 1)]
        for r in everyone:
            r.ask("PING")
        data = b"".join(map(encode, commands))
        node.pause()
        for r in herd:
            r.socket.sendall(data)
        other.send(*last)
        node.resume()
        for r in herd:
            for _ in commands:
                r.read()
        return other.read()


ONE_LOOP = ("--threads", "1", "--redis-mode", "standalone")


@test(plain="hundreds of TLS handshakes")
def one_command_passes_the_batches_of_pipelines():
    """Breaks if a connection may start a batch as its first message."""
    with Cluster(1, 1, options=ONE_LOOP) as c:
        command = ("INCR", "visits")
        place = after_pipelines(c.nodes[1], 200, [command] * 500, command)
        expect(place < 200 * 500 // 2, f"it was command {place}")


@test(plain="hundreds of TLS handshakes")
def batches_of_reads_leave_places_for_other_reads():
    """Breaks if they fill the pool of reads, so that any read is retried."""
    with limited(256, options=ONE_LOOP) as c:
        node = c.nodes[1]
        c.set("page", bytes(100))
        after_pipelines(node, 150, [("GET", "page")] * 250, ("TTL", "page"))
        refused = metric(node, "coatcheck_request_errors_total", status="BUSY")
        expect(refused == 0, f"{refused} reads were refused")
