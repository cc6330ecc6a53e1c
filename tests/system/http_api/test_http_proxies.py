"""test_http_proxies.py - the recipes of docs/reference/http-access.md work."""
import contextlib
import gzip
import http.client
import http.server
import os
import tempfile
import threading

import login
from browser import console_cluster, drive
from cluster import expect, wait_until
from harness import test
from http_api.proxies import (PREFIX, add_shared_name, code_after, proxy,
                              proxy_of)
from http_api.test_http_keys import ask, same
from http_client import API, Http
from security.test_users import done, guarded

PROXIES = ("nginx", "HAProxy")
OWN_TLS = "it sets up TLS itself"
GZIP = {"Accept-Encoding": "gzip"}


class Proxied(Http):
    def open(self, method, path, body=None, headers=None):
        return super().open(method, PREFIX + path, body, headers)


def open_to_proxies():
    return console_cluster(nodes=1, groups=1, options=("--insecure",))


def check_conditions(h):
    value = b"coat " * 1000
    plain = ask(h, "PUT", "k", 204, value).headers["ETag"]
    read = ask(h, "GET", "k", 200, **GZIP)
    tag = read.headers["ETag"]
    same((gzip.decompress(read.body), tag), (value, "W/" + plain))
    ask(h, "GET", "k", 304, If_None_Match=tag)
    ask(h, "PUT", "k", 204, b"2", If_Match=tag)
    ask(h, "PUT", "k", 412, b"3", If_Match=tag)


def check_stream(front, h):
    with Proxied(front) as watcher, watcher.open(
            "GET", "/v1/watch?key=k", None, GZIP) as lines:
        expect(b"event: ready\n" in lines, "the watch begins")
        ask(h, "DELETE", "k", 204)
        expect(b"event: delete\n" in lines, "the change arrives")


@test(plain=OWN_TLS)
def proxies_pass_keys_conditions_and_events():
    """Breaks if a recipe alters a key or holds events back, or if the node
    refuses the ETag of a compressed value."""
    with open_to_proxies() as c, Http(c.nodes[1]) as direct:
        for name in PROXIES:
            with proxy_of(name, c) as front, Proxied(front) as h:
                check_conditions(h)
                check_stream(front, h)
                for key in ("a//b%2F%2F%3F%25+%FF", "long" * 5000):
                    ask(h, "PUT", key, 204, name)
                    for client in (h, direct):
                        same(ask(client, "GET", key, 200).body, name.encode())
                for key in ("a%00b", "..%2F" * 3):
                    ask(h, "PUT", "?key=" + key, 204, name)
                    same(ask(direct, "GET", key, 200).body, name.encode())
                for path in ("/metrics", "/%6detrics?groups=1"):
                    same(h.request("GET", path).status, 403)
                tag = h.request("GET", "/console/").headers["ETag"]
                same(h.request("GET", "/console/", None, {
                    "If-None-Match": tag[:-1] + '-gzip"'}).status, 304)


@test(plain=OWN_TLS)
def a_cluster_without_users_refuses_a_local_proxy():
    """Breaks if a proxy on a node's machine opens the cluster to everybody."""
    with console_cluster(nodes=1, groups=1) as c, Http(c.nodes[1]) as direct:
        ask(direct, "PUT", "k", 204, b"secret")
        for name in PROXIES:
            with proxy_of(name, c) as front, Proxied(front) as h:
                for path in "/v1/kv/k", "/redis/get/k", "/console/api/session":
                    got = h.request("GET", path)
                    expect(got.status in (401, 403) and b"proxy" in got.body,
                           f"{name}, {path}: {got.status} {got.body}")


@test(plain="it has users of its own")
def only_a_plain_prefix_reaches_the_cookie():
    """Breaks if X-Forwarded-Prefix can add cookie attributes, or if a long one
    cuts them off."""
    with guarded(nodes=1, options=API) as c, Http(c.nodes[1]) as h:
        def log_in(prefix):
            return h.request(
                "POST", "/console/api/session",
                '{"user": "root", "password": "sesame"}',
                {"Origin": f"https://127.0.0.1:{c.nodes[1].http_port}",
                 "Content-Type": "application/json",
                 "X-Forwarded-Prefix": prefix})

        longest = "/" + "a" * 199
        same(log_in(longest).headers["Set-Cookie"].split("; ")[1:],
             [f"Path={longest}/", "HttpOnly", "SameSite=Strict", "Secure"])
        for prefix in (longest + "a", "/a;Domain=b", "/a,/b", "/a\tb", "a"):
            got = log_in(prefix)
            same((got.status, got.headers.get("Set-Cookie")), (400, None))


class DyingNode(http.server.BaseHTTPRequestHandler):
    """Passes health checks, and drops other requests after reading them."""

    def do_GET(self):
        if self.path == "/servingz":
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
        else:
            self.server.received += 1

    do_PUT = do_POST = do_DELETE = do_GET


@test(full=True, plain=OWN_TLS)
def proxies_resend_reads_but_no_writes():
    """Breaks if a write whose response is lost could be executed twice."""
    with tempfile.TemporaryDirectory() as folder, \
            http.server.HTTPServer(("127.0.0.1", 0), DyingNode) as node, \
            contextlib.ExitStack() as stack:
        threading.Thread(target=node.serve_forever).start()
        stack.callback(node.shutdown)
        for name in PROXIES:
            for method in ("GET", "PUT", "POST", "DELETE"):
                node.received = 0
                with proxy(name, folder, [node.server_port]) as front, \
                        Proxied(front) as h:
                    ask(h, method, "k", 502)
                same((name, method, min(node.received, 2)),
                     (name, method, 2 if method == "GET" else 1))


def serves(front):
    with Proxied(front) as h, \
            contextlib.suppress(OSError, http.client.HTTPException):
        return h.request("PUT", "/v1/kv/k", b"1").status == 204


@test(full=True, plain=OWN_TLS)
def proxies_pass_large_values_and_avoid_failed_nodes():
    """Breaks if a recipe limits values, cannot verify the nodes'
    certificates, or stays with a node that is dead or, for HAProxy, frozen."""
    value = os.urandom(16 << 20)
    with console_cluster(secure=True, groups=1) as c:
        add_shared_name(c)
        for name in PROXIES:
            with proxy_of(name, c) as front:
                with Proxied(front) as h:
                    ask(h, "PUT", "large?timeout_ms=60000", 204, value)
                    same(ask(h, "GET", "large", 200).body, value)
                for n in c.nodes:
                    with c.without(n, asleep=name == "HAProxy"):
                        wait_until(lambda: serves(front), 60,
                                   f"{name} serves without node {n}")


def browse_under_prefix(name, c, user, password):
    with Http(c.nodes[1], f"Bearer {user}:{password}") as h:
        ask(h, "PUT", "small", 204, b"coat " * 1000)
        ask(h, "PUT", "large?timeout_ms=60000", 204, b"x" * (8 << 20))
        with proxy_of(name, c) as front:
            drive("path_prefix.mjs", front, user=user, password=password)
        same(ask(h, "GET", "small", 200).body, b"edited")


@test(full=True, plain=OWN_TLS)
def console_works_under_a_path_prefix():
    """Breaks if a request or the cookie leaves the prefix, or if a login or an
    edit fails where the proxy terminates TLS, with or without TLS behind it."""
    with guarded(options=API) as c:
        browse_under_prefix("nginx", c, "root", "sesame")
    with console_cluster(secure=True, groups=1) as c:
        add_shared_name(c)
        browse_under_prefix("HAProxy", c, login.USER, login.PASSWORD)


@test(full=True, plain=OWN_TLS)
def the_event_source_example_survives_a_502():
    """Breaks if the manual's example stops, or misses a change or a gap."""
    with open_to_proxies() as c, proxy_of("nginx", c) as front:
        node = c.nodes[1]

        def overflow():
            with Http(node) as h:
                for _ in range(20):
                    ask(h, "PUT", "x?timeout_ms=60000", 204, b"x" * (1 << 20))

        drive("follow_example.mjs", front, {
            "set": lambda key: done(c, "set", key, "1") and None,
            "kill": lambda: node.kill() and None,
            "start": lambda: node.start().wait_ready() and None,
            "overflow": overflow,
        }, example=code_after("http.md", "Follow changes"))
