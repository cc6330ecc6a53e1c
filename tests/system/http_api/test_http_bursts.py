"""test_http_bursts.py - requests beyond a limit wait for their turn."""
import collections
import contextlib
import resource
import select
import time

import cgroups
from cluster import Cluster, wait_until
from harness import skip, test
from http_api.test_http_keys import ask, refused, same
from http_client import API, DEFAULT, Http, Response, basic
from resp import Resp, encode
from security.test_users import add, done, guarded

CART = "/v1/kv?prefix=cart/&timeout_ms=60000"


@contextlib.contextmanager
def connections(node, count, auth=DEFAULT):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Http(node, auth)) for _ in range(count)]
        for h in clients:
            h.request("GET", "/livez")
        yield clients


def send(h, method, path, body=None):
    h.conn.request(method, path, body, {"Authorization": h.auth})


def receive(h):
    return Response(h.conn.getresponse())


def burst(node, requests, status):
    """Sends the requests to a paused node, so that they arrive together."""
    with connections(node, len(requests)) as clients:
        node.pause()
        for h, request in zip(clients, requests):
            send(h, *request)
        node.resume()
        replies = [receive(h) for h in clients]
    same(collections.Counter(r.status for r in replies), {status: len(replies)})
    return replies


def list_carts(c, count):
    with Http(c.nodes[1]) as h:
        for i in range(3):
            ask(h, "PUT", f"cart/{i}", 204, b"coat")
    replies = burst(c.nodes[1], [("GET", f"{CART}&limit={i % 3 + 1}")
                                 for i in range(count)], 200)
    same([r.body.count(b'"coat"') for r in replies],
         [i % 3 + 1 for i in range(count)])


@test
def parallel_http_scans_wait_for_their_turn():
    """Breaks if the 65th scan is refused, or gets another's parameters."""
    with Cluster(nodes=1, groups=2, options=API) as c:
        list_carts(c, 200)


@test(full=True, plain="thousands of TLS handshakes")
def thousands_of_parallel_http_requests_are_served():
    """Breaks if a burst is refused because it needs more than 256 pooled
    clients or many scan pages, or if a waiting request loses its body."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < 16384:
        skip("it needs 16,384 open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Cluster(nodes=1, options=API) as c, Http(c.nodes[1]) as h:
        list_carts(c, 2000)
        for path in ("/redis/keys/*", "/redis/scan/0"):
            replies = burst(c.nodes[1], [("GET", path)] * 2000, 200)
            same({r.body.count(b"cart/") for r in replies}, {3})
        done(c, "keyspace", "create", "last")
        with connections(c.nodes[1], 600) as clients:
            c.nodes[1].pause()
            for i, one in enumerate(clients):
                send(one, "GET", f"/v1/kv/a?keyspace=none{i}&timeout_ms=60000")
            send(h, "PUT", "/v1/kv/a?keyspace=last&timeout_ms=60000", b"body")
            c.nodes[1].resume()
            for one in clients:
                refused(receive(one), 404, "NO_KEYSPACE")
        same(receive(h).status, 204)
        same(ask(h, "GET", "a?keyspace=last", 200).body, b"body")


@test(full=True, plain="it selects on the sockets")
def a_burst_that_is_being_served_outlasts_the_default_timeout():
    """The node holds reads back until earlier responses have been taken, which
    lasts 15 s here. Breaks if the later ones get 503."""
    with Cluster(nodes=1, groups=1, options=API, start=False) as c:
        c.nodes[1].prefix = cgroups.mock_limit(512)
        c.start()
        with Http(c.nodes[1]) as h:
            ask(h, "PUT", "file", 204, bytes(8 << 20))
        with connections(c.nodes[1], 60) as clients:
            waiting, statuses = {h.conn.sock: h for h in clients}, []
            for h in clients:
                send(h, "GET", "/v1/kv/file")
            while waiting:
                ready, _, _ = select.select(waiting, [], [], 60)
                statuses.append(receive(waiting.pop(ready[0])).status)
                time.sleep(0.25)
        same(collections.Counter(statuses), {200: 60})


@test(full=True, plain="hundreds of TLS handshakes")
def waiting_redis_listings_leave_room_for_other_scans():
    """Breaks if waiting KEYS commands take every scan page that is freed."""
    with Cluster(nodes=1, options=API) as c, Http(c.nodes[1]) as h, \
            contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(
            Resp(c.nodes[1].redis_port))) for _ in range(200)]
        clients[0].pipeline([("SET", i, "coat") for i in range(300)])
        for r in clients:
            r.socket.sendall(encode(("KEYS", "*none")) * 2000)
        clients[-1].read()
        for _ in range(3):
            same(h.request("GET", "/v1/kv?prefix=99&timeout_ms=20000")
                 .body.count(b'"coat"'), 1)


@test(full=True, plain="it has users of its own")
def waiting_http_scans_are_bounded_and_delay_no_other_user():
    """Breaks if a wait has no limit on time or memory, holds up another user,
    or survives its connection or its node."""
    anna = basic("anna", "sesame")
    # This scan fails as soon as it starts, even without a majority.
    probe = "/v1/kv?cursor=wrong&timeout_ms=200"
    with guarded(options=API) as c, Http(c.nodes[1], anna) as h, \
            Http(c.nodes[1], basic("root", "sesame")) as other:
        def saturate(clients):
            c.nodes[2].pause()
            c.nodes[3].pause()
            for one in clients:
                send(one, "GET", CART)
            wait_until(lambda: h.request("GET", probe).status == 503, 30,
                       "a full client")

        add(c, "anna", "writer")
        wait_until(lambda: h.request("GET", CART).status == 200, 30, "anna")
        with connections(c.nodes[1], 80, anna) as clients:
            saturate(clients)
            refused(h.request("GET", probe), 503, "BUSY")
            refused(other.request("GET", probe), 400, "BAD_CURSOR")
            padding = "&" * 380_000
            with connections(c.nodes[1], 180, anna) as large:
                for one in large:
                    send(one, "GET", CART + padding)
                    other.request("GET", "/livez")
                wait_until(lambda: b"too much memory" in h.request(
                    "GET", probe + padding).body, 30, "a full backlog")
            wait_until(lambda: b"timed out" in h.request(
                "GET", probe + padding).body, 30, "free memory")
            c.nodes[2].resume()
            c.nodes[3].resume()
            same({receive(one).status for one in clients}, {200})
            saturate(clients)
            same(c.nodes[1].stop(), 0)
            c.nodes[2].resume()
            c.nodes[3].resume()
