"""test_http_gateway.py - the in-process connections behind HTTP requests."""
import itertools
import socket
import struct

import certificates
from cluster import expect, wait_until
from harness import test
from http_api.test_http_redis import run, same, small
from http_client import Http, basic, read_failed
from security.test_users import add, done, log_in


@test(full=True)
def http_gateway_follows_changes_of_rights():
    """Breaks if a pooled client keeps a revoked right, or stays locked out
    after it is granted again."""
    grant = ("app", "--read", "default/a")

    def wait_status(status):
        wait_until(lambda: web.request("GET", "/redis/get/a").status == status,
                   30, f"status {status}")
        for path in ("/v1/kv/a", "/v1/kv?prefix=a"):
            same(web.request("GET", path).status, status)

    with small() as c, Http(c.nodes[1], basic("root", "sesame")) as root, \
            Http(c.nodes[1], basic("web", "sesame")) as web, \
            Http(c.nodes[1], web.auth) as watcher:
        add(c, "root", "admin")
        log_in(c, "root")
        done(c, "role", "add", "app")
        done(c, "role", "grant", *grant)
        add(c, "web", "app")
        run(root, "SET", "a", 1)
        wait_status(200)
        watch = watcher.open("GET", "/v1/watch?prefix=a")
        done(c, "role", "revoke", *grant)
        wait_status(403)
        run(root, "SET", "a", "a secret")
        events = read_failed(watch)
        expect(b"DENIED" in events and b"a secret" not in events, events)
        done(c, "role", "grant", *grant)
        wait_status(200)
        for state, status in (("off", 401), ("on", 200)):
            run(root, "ACL", "SETUSER", "web", state)
            wait_status(status)


@test(full=True)
def http_gateway_releases_abandoned_requests():
    """Breaks if a client that goes away crashes the node, or leaves a Redis
    connection behind."""
    lines = ("GET /v1/kv/large", "GET /v1/kv", "GET /v1/watch",
             "GET /v1/status", "POST /v1/kv/n?incr=1", "GET /redis/get/large",
             "POST /redis/blpop/l/0", "POST /redis/subscribe/a")
    with small() as c, Http(c.nodes[1]) as h:
        node = c.nodes[1]
        same(h.request("PUT", "/v1/kv/large", bytes(3 << 20)).status, 204)
        for line, depth, reset in itertools.product(lines, (1, 2), (0, 1)):
            with certificates.connect(node.host, node.http_port, 30) as s:
                s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                             struct.pack("ii", reset, 0))
                s.sendall(f"{line} HTTP/1.1\r\nHost: localhost\r\n"
                          f"Authorization: {h.auth}\r\n\r\n".encode() * depth)
                same(run(h, "PING"), "PONG")
        wait_until(lambda: len(run(h, "CLIENT", "LIST").splitlines()) == 1, 60,
                   "the end of the abandoned connections")
        same(node.stop(), 0)
