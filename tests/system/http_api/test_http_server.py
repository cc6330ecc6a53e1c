"""test_http_server.py - logins, bodies and limits of the HTTP API."""
import concurrent.futures
import contextlib
import http.client
import os
import re
import socket
import subprocess

import certificates
from cluster import BUSY, Cluster, authority_of, expect, wait_until
from harness import test
from http_client import API, Http, Response, basic
from namespaces import NetCluster
from paths import ROOT
from scrape import fetch, metric

ROUTES = os.path.join(ROOT, "node/front/http/routes.c")
SESSION = "/console/api/session"
PASSWORD = "open:sesame"
ADMIN = basic("admin", PASSWORD)
MIB = 1 << 20


def single(secure=False, **how):
    return Cluster(nodes=1, groups=1, options=API, secure=secure, **how)


def run(c, *words):
    done = c.cli(*words, stdin=PASSWORD.encode())
    expect(done.code == 0, f"{words}: {done.err}")
    return done.text.strip()


def add_users(c, **roles):
    """Adds the given users and `admin`, and makes the CLI log in as
    `admin`."""
    c.prefix += ["COATCHECK_USER=admin", f"COATCHECK_PASSWORD={PASSWORD}"]
    for name, role in {"admin": "admin", **roles}.items():
        run(c, "user", "add", name, "--new-password-file=-",
            *([f"--role={role}"] if role else []))


def check(got, status):
    expect(got.status == status, f"not {status}: {got.status} {got}")
    return got


def log_in(h, user, secret=PASSWORD):
    """Logs in, and returns the headers that a browser would send from then
    on."""
    got = check(h.request("POST", SESSION,
                          {"user": user, "password": secret}), 200)
    return {"Cookie": got.headers["Set-Cookie"].split(";")[0],
            "Origin": f"http://{h.conn.host}:{h.conn.port}"}


def head(line, *fields):
    return "\r\n".join([f"{line} HTTP/1.1", "Host: localhost", *fields,
                        "\r\n"]).encode()


def send(node, data):
    s = certificates.connect(node.host, node.http_port, 30 * BUSY)
    s.sendall(data)
    return s


def response(s):
    got = http.client.HTTPResponse(s)
    got.begin()
    return Response(got)


def watch(node, headers=None):
    """Opens a watch stream, and returns it once its first line has arrived."""
    got = check(Http(node, None).open("GET", "/v1/watch?prefix=", None,
                                      headers), 200)
    got.readline()
    return got


def wait_for_end(stream):
    def ended():
        with contextlib.suppress(http.client.IncompleteRead):
            return not stream.read1()
        return True
    wait_until(ended, 10, "the stream ends")


def guarded_requests():
    """Yields (method, path, body) for each route that requires a login."""
    with open(ROUTES) as f:
        text = f.read()
    rows = re.findall(r'\{"(/[^"]*)",\s+([^,]+),\s+ROUTE_(\w+)', text)
    expect(len(rows) == len(re.findall(r",\s+ROUTE_", text)), "unread rows")
    commands = (["GET", "hidden"], ["SET", "hidden", "1"], ["KEYS", "*"],
                ["SCAN", "0"], ["RANDOMKEY"], ["FLUSHALL"], ["ACL", "LIST"],
                ["SLOWLOG", "GET"],
                ["EVAL", "return redis.call('GET', 'hid' .. 'den')", "0"])
    for path, methods, kind in rows:
        if kind in ("CONSOLE_FILE", "CONSOLE_SESSION"):
            continue
        for method in re.findall("[A-Z]+", methods):
            if (method, path) == ("DELETE", "/v1/kv"):
                for query in ("all=1", "prefix=h", "prefix=h&dry_run=1"):
                    yield method, f"{path}?{query}", None
            elif path == "/v1/locks/*":
                query = {"POST": "ttl_ms=100", "PUT": "ttl_ms=100&token=1",
                         "DELETE": "token=1"}[method]
                yield method, f"/v1/locks/hidden?{query}", None
            elif path == "/v1/txn":
                yield method, path, {"if": [{"key": "hidden", "value": "x"}]}
                yield method, path, {"then": [{"op": "get", "key": "hidden"}]}
            elif kind != "REDIS":
                query = "?prefix=" if path == "/v1/watch" else \
                    "?incr=1" if method == "POST" else ""
                key = "hidden.json" if "json" in path else "hidden"
                yield method, path.replace("*", key) + query, None
            elif "*" in path:
                yield method, path.replace("*", "get/hidden"), None
            else:
                for words in commands:
                    batch = path.rstrip("/") != "/redis"
                    yield method, path, [words] if batch else words


@test
def no_route_serves_anything_without_a_login_or_rights():
    """Breaks if a route skips a check, or uses the login of the previous
    request on its connection."""
    with single() as c, Http(c.nodes[1], None) as h:
        check(h.request("PUT", "/v1/kv/hidden", b"treasure"), 204)
        check(h.request("PUT", "/v1/json/hidden.json", ["treasure"]), 204)
        add_users(c, nobody=None)
        token = run(c, "token", "create", "nobody", "t")
        logins = ({"Authorization": basic("nobody", PASSWORD)},
                  {"Authorization": f"Bearer {token}"}, log_in(h, "nobody"))
        invalid = ({}, {"Authorization": "Bearer cct_" + "0" * 64},
                   {"Cookie": logins[2]["Cookie"] + "0"})
        admin = {"Authorization": ADMIN}

        def read_as_admin():
            for got in (h.request("GET", "/v1/kv/hidden", None, admin),
                        h.request("POST", "/redis", ["GET", "hidden"], admin)):
                expect(b"treasure" in got.body, got)
        for method, path, body in guarded_requests():
            if method == "GET" and path != "/v1/watch?prefix=":
                # Fill the node's caches as admin; they must not leak to other
                # users.
                check(h.request(method, path, body, admin), 200)
            for headers in invalid + logins:
                read_as_admin()
                got = h.request(method, path, body, headers)
                what = f"{method} {path} {body} {headers}: {got}"
                if headers in invalid:
                    expect(got.status == 401, what)
                elif path.startswith("/redis") and got.status != 403:
                    expect(b"NOPERM" in got.body and
                           b'"result"' not in got.body, what)
                elif path == "/console/api/keyspaces":
                    expect(not got.body or got.json() == {"keyspaces": []},
                           what)
                elif path == "/v1/cursor":  # it names none, and reads nothing
                    expect(got.status == 400, what)
                elif path != "/v1/openapi.yaml":
                    expect(got.status == 403, what)
                expect(b"treasure" not in got.body, what)
        read_as_admin()


@test
def logins_and_their_streams_end_with_their_credentials():
    """Breaks if a cached login, a session or a stream outlives its
    credentials."""
    with single(secure=True) as c, Http(c.nodes[1], None) as h:
        def read(headers, status):
            return check(h.request("GET", "/v1/kv/a", None, headers), status)
        node = c.nodes[1]
        c.set("a", b"1")
        stream = watch(node)
        add_users(c, anna="writer")
        wait_for_end(stream)
        expect("Basic" in str(read({}, 401).headers), "no challenge")
        got = read({"User-Agent": "Mozilla/5.0"}, 401)
        expect("Basic" not in str(got.headers), "a browser shows its dialog")
        read({"Authorization": basic("anna", "wrong")}, 401)
        check(h.request("POST", SESSION, {"user": "anna", "password": "x"}),
              401)
        for body in (b"", b"{", [], {"user": 1, "password": 2}):
            check(h.request("POST", SESSION, body), 400)

        session = log_in(h, "anna")
        expect(session["Cookie"].startswith("__Host-"), session)
        got = h.request("GET", SESSION, None, session).json()
        expect(got == {"users": True, "user": "anna",
                       "rights": ["read", "write"]}, got)
        check(h.request("PUT", "/v1/kv/a", b"2", session), 204)
        check(h.request("PUT", "/v1/kv/a", b"3",
                        {"Cookie": session["Cookie"]}), 403)
        read({**session, "Origin": "https://other.example"}, 403)
        read({**session, "Sec-Fetch-Site": "same-site"}, 403)
        read({"Host": "other.example"}, 421)

        def ends(headers, action):
            read(headers, 200)
            stream = watch(node, headers)
            action()
            wait_for_end(stream)
            read(headers, 401)
        with send(node, "\r\n".join([
                "POST /redis/blpop/jobs/0 HTTP/1.1",
                f"Host: {node.host}:{node.http_port}",
                *map(": ".join, session.items()), "\r\n"]).encode()) as blocked:
            ends(session, lambda: h.request("DELETE", SESSION, None, session))
            got = blocked.recv(100)
            expect(not got or b" 401 " in got, got)
        ends(log_in(h, "anna"), lambda: run(c, "user", "password", "anna",
                                            "--new-password-file=-"))
        token = run(c, "token", "create", "anna", "t")
        session = log_in(h, "anna", token)
        ends({"Authorization": f"Bearer {token}"},
             lambda: run(c, "token", "revoke", "anna", "t"))
        read(session, 401)
        ends({"Authorization": f"Bearer anna:{PASSWORD}"},
             lambda: run(c, "user", "disable", "anna"))


@test
def the_cookie_is_secure_behind_a_tls_proxy():
    """Breaks if the cookie of an https:// page could travel without TLS, or if
    a browser would reject that of an http:// page."""
    with single() as c, Http(c.nodes[1], auth=None) as h:
        add_users(c)
        host = f"{h.conn.host}:{h.conn.port}"
        for headers, secure in (({"Origin": f"https://{host}"}, True),
                                ({"X-Forwarded-Proto": "https, http"}, True),
                                ({"Origin": f"http://{host}"}, False),
                                ({}, False)):
            got = h.request("POST", SESSION,
                            {"user": "admin", "password": PASSWORD}, headers)
            cookie, *attributes = got.headers["Set-Cookie"].split("; ")
            expect(("Secure" in attributes) == secure, (headers, attributes))
            check(h.request("GET", "/v1/kv/a", None, {"Cookie": cookie}), 404)


@test
def bodies_are_accepted_only_after_the_login():
    """Breaks if anyone can make the node buffer a body, or if a rejected body
    is taken for the next request."""
    with single() as c, Http(c.nodes[1], None) as h:
        node, admin = c.nodes[1], {"Authorization": ADMIN}
        add_users(c)
        put = ("PUT /v1/kv/a", f"Authorization: {ADMIN}")
        length, expects = f"Content-Length: {MIB}", "Expect: 100-continue"
        for request, status in (
                (head(put[0], length), b"401"),
                (head(put[0], length, expects), b"401"),
                (head(f"POST {SESSION}", length), b"413"),
                (head(*put, length + "000", expects), b"413"),
                (head(*put, "Transfer-Encoding: chunked") + b"z", b"400"),
                (head(*put, length, expects), b"100")):
            with send(node, request) as s:
                expect(s.recv(100).split()[1] == status, request)
        check(h.request("PUT", "/v1/kv/a", head("GET /livez") * 50000), 401)
        for body in (bytes(16 * MIB + 1), iter([bytes(MIB)] * 17)):
            check(h.request("PUT", "/v1/kv/a", body, admin), 413)
        check(h.request("PUT", "/v1/kv/a", b"1",
                        {**admin, "Content-Encoding": "gzip"}), 415)
        got = check(h.request("PATCH", "/v1/kv/a", b"1", admin), 405)
        expect(got.json()["error"]["code"] == "INVALID", got)
        check(h.request("GET", "/v1/kv/a", None, admin), 404)
        with send(node, head(*put, "Transfer-Encoding: chunked") +
                  b"1\r\nx\r\n" * MIB + b"0\r\n\r\n" +
                  head("GET /v1/kv/a") + head("GET /v1/kv/a", put[1]) +
                  f"GET /v1/kv?keys_only=1 HTTP/1.0\r\n{put[1]}\r\n\r\n"
                  .encode()) as s:
            got = s.makefile("rb").read()
        codes = re.findall(rb"HTTP/1.1 (\d+)", got)
        expect(codes == b"204 401 200 200".split(), codes)
        expect(b"\n" + b"x" * MIB + b"HTTP" in got, "the value differs")
        expect(b'\r\n\r\n{"key":"a"' in got, "HTTP/1.0 got chunks")


@test
def streams_neither_lock_out_probes_nor_hold_up_a_stop():
    """Breaks if open watch streams make the liveness probe fail, or delay a
    shutdown."""
    with single(start=False) as c, contextlib.ExitStack() as opened:
        node = c.nodes[1]
        node.prefix = ["prlimit", "--nofile=512"]
        c.start()
        streams = [opened.enter_context(Http(node)).open(
            "GET", "/v1/watch?prefix=") for _ in range(100)]
        check(streams[0], 200)
        got = check(Response(streams[-1]), 503)
        expect(b"requests are in progress" in got.body, got)
        expect(fetch(node, "/livez")[0] == 200, "the probe fails")
        expect(node.stop() == 0, "the exit code is not 0")
        expect("clients_not_answered" not in node.said(), "the stop waited")
        wait_for_end(streams[0])


@test(full=True)
def slow_http_clients_are_bounded():
    """Breaks if stalled clients keep their connections or body buffers."""
    with single() as c, contextlib.ExitStack() as opened:
        node = c.nodes[1]
        c.set("big", bytes(16 * MIB))
        for path in ("/v1/kv/big", "/v1/kv"):
            opened.enter_context(send(node, head(f"GET {path}")))
        upload = head("PUT /v1/kv/a", f"Content-Length: {16 * MIB}")
        for s in [send(node, upload) for _ in range(8)]:
            with s:
                check(response(s), 408)
        with send(node, head("GET /v1/watch?prefix=")) as s:
            s.shutdown(socket.SHUT_WR)
            wait_until(lambda: metric(node, "coatcheck_connections",
                                      door="http") == 1, 40, "all are closed")

        def put(number):
            with Http(node) as h, contextlib.suppress(ConnectionError):
                return h.request("PUT", f"/v1/kv/{number}",
                                 bytes(16 * MIB)).status == 204
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            list(pool.map(lambda n: wait_until(lambda: put(n), 60, "an upload"),
                          range(12)))


@test(full=True)
def without_users_other_machines_need_insecure():
    """Breaks if turning on the API opens a cluster to its network."""
    with NetCluster(nodes=1, groups=1, secure=True) as c:
        node = c.nodes[1]
        node.extra += API
        for node.public, status in ((False, "403"), (True, "200")):
            node.stop()
            node.start().wait_ready()
            for path in ("/v1/kv", "/v1/status", "/redis/ping", SESSION):
                wait_until(lambda: subprocess.run(
                    [*c.prefix, "curl", "-s", "--noproxy", "*", "--cacert",
                     authority_of(c.folder).cert, "-w", "%{http_code}",
                     f"https://{node.host}:{node.http_port}{path}"],
                    capture_output=True, text=True,
                    timeout=30 * BUSY).stdout.endswith(status), 10,
                    f"{path} returns {status}")
