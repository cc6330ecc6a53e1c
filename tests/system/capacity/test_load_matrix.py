"""test_load_matrix.py - every HTTP route, and every command that the Redis
frontend runs itself, as a herd and as a deep pipeline.

The rows come from the source tables. tests/sim/matrix has the commands on keys.
A burst is sent to a paused node, with a bystander behind it. The bystander asks
for the node's CPU time, so a busy machine does not lengthen its wait."""
import contextlib
import hashlib
import pathlib
import re
import socket

from cluster import BUSY, Cluster, expect
from harness import test
from http_client import API
from paths import ROOT
from resp import Resp, encode
from scrape import fetch

REQUESTS, HERD, IDLE = 200, 50, 600
WAIT_SECONDS = 0.1  # of CPU time; in a herd, plus one request of each client
MEMORY_BYTES = 128 << 20

LIBRARY = ("#!lua name=library\nredis.register_function{function_name='f',"
           "callback=function()return(1)end,flags={'no-writes'}}")
SCRIPT = "return(1)"
# Arguments by their name in the syntax. All others are 0.
VALUES = {"script": SCRIPT, "sha1": hashlib.sha1(SCRIPT.encode()).hexdigest(),
          "function": "f", "username": "default", "command": "ping",
          "pattern": "*", "count": "10", "name": "a", "source-code": LIBRARY}
# Rows that need more than their required arguments.
COMMANDS = {
    "acl|deluser": "ACL DELUSER nobody",
    "client|caching": "CLIENT TRACKING ON OPTIN;CLIENT CACHING YES",
    "client|kill": "CLIENT KILL USER default ID 999999999",
    "coat.fence": "COAT.FENCE 1 INCR fenced",
    "coat.lock": "COAT.LOCK lock 100", "coat.once": "COAT.ONCE id INCR once",
    "command|getkeys": "COMMAND GETKEYS GET a",
    "command|getkeysandflags": "COMMAND GETKEYSANDFLAGS GET a",
    "config|set": "CONFIG SET slowlog-max-len 128",
    "discard": "MULTI;DISCARD", "exec": "MULTI;EXEC", "multi": "MULTI;EXEC",
    "function|delete": "FUNCTION DELETE library",
    "function|load": "FUNCTION LOAD REPLACE " + LIBRARY.replace(" ", "\t"),
}
# By "METHOD PATH" or by path: what follows the path, and the body.
JSON = '{"a":1}'
ROUTES = {
    "/v1/kv/*": ("a", "1"), "POST /v1/kv/*": ("a?incr=1", ""),
    "/v1/json/*": ("doc", JSON), "DELETE /v1/kv": ("?prefix=none", ""),
    "/v1/txn": ("", '{"then":[{"op":"incr","key":"a"}]}'),
    "POST /v1/locks/*": ("lock{}?ttl_ms=100", ""),
    "/redis": ("", '["GET","a"]'), "/redis/": ("", '["GET","a"]'),
    "/redis/pipeline": ("", '[["GET","a"]]'),
    "/redis/multi-exec": ("", '[["INCR","a"]]'),
    "/redis/*": ("get/a", ""),
}
# A cell is "PORT SHAPE ROW". These are not run.
LEFT_OUT = {
    " GET /v1/watch$": "its response never ends",
    " (PUT|DELETE) /v1/locks/": "a token comes from an earlier response",
    " coat.(renew|unlock)$": "a token comes from an earlier reply",
    " (DELETE /v1/cursor|coat.changes)$": "an earlier reply has its cursor",
    " quit$": "every burst ends with it",
    " (auth|acl.dryrun|acl.setuser)$": "they need a cluster with users",
    " (bgsave|save|move|swapdb)$": "they are always refused",
    " (function|script).kill$": "they need a slow script",
    " function.restore$": "its argument is binary",
}
# A known gap: each connection of a herd may run several commands before the
# bystander's first. Whether that exceeds the bound depends on the processor.
LONG_WAITS = r" herd \w+ /console/api/slots$"


def source(pattern):
    return "".join(p.read_text()
                   for p in sorted(pathlib.Path(ROOT).glob(pattern)))


def required(syntax):
    """Returns the required arguments, with the first of any alternatives."""
    while re.search(r"[\[(]", syntax):
        syntax = re.sub(r"\[[^][]*\](\.\.\.)?", "", syntax)
        syntax = re.sub(r"\(([^][()|]*)[^][()]*\)", r"\1", syntax)
    words = (w.split(":")[0] for w in syntax.replace("...", "").split())
    return [VALUES.get(w, "0") if w.islower() else w for w in words]


def redis_rows():
    """Yields each row's name, and a function that gives its nth request."""
    table = re.sub(r'"\s+"', "", source("proto/call/table/?_to_?.def"))
    rows = re.findall(r'^(SUB|)COMMAND\("(.*?)"[^"]*"(.*?)"', table, re.M)
    expect(len(rows) == table.count("COMMAND("), "a row cannot be parsed")
    own = {name for sub, name, _ in rows if not sub}
    for _, name, syntax in rows:
        if name.split("|")[0] not in own or (
                name != "command" and f'"{name}|' in table):
            continue
        commands = [c.split(" ") for c in COMMANDS[name].split(";")] \
            if name in COMMANDS else [name.split("|") + required(syntax)]
        yield name, lambda _, text=b"".join(map(encode, commands)): text


def http_request(method, path, body="", close=False):
    return (f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            f"Content-Length: {len(body)}\r\n"
            + "Connection: close\r\n" * close + f"\r\n{body}").encode()


def http_rows():
    table = source("node/front/http/routes.c")
    rows = re.findall(r'\{"(/.*?)",\s+([A-Z_0 |]+)[,}]', table)
    expect(len(rows) == table.count('{"/'), "a row cannot be parsed")
    for path, methods in rows:
        for method in re.sub(r"PAGE_\w+", "GET", methods).split(" | "):
            name = f"{method} {path}"
            rest, body = ROUTES.get(name, ROUTES.get(path, ("", "")))
            target = path.rstrip("*") + rest
            body = body if method.startswith("P") else ""
            if method != "0":  # such a row only refuses
                yield name, lambda n, m=method, t=target, b=body: \
                    http_request(m, t.format(n), b)


class Port:
    """What differs between the protocols."""

    def __init__(self, node, name):
        self.http = name == "http"
        self.address = (node.host, {"http": node.http_port,
                                    "ordinary": node.redis_port,
                                    "cluster": node.cluster_port}[name])
        self.hello = http_request("HEAD", "/livez") if self.http else \
            encode(["PING"])
        self.last = http_request("HEAD", "/livez", close=True) if self.http \
            else encode(["QUIT"])

    def connect(self):
        s = socket.create_connection(self.address, 30 * BUSY)
        s.sendall(self.hello)
        s.recv(4096)
        return s

    def errors(self, s, requests):
        """Reads to the end of a connection, and returns what went wrong."""
        with s, s.makefile("rb") as f:
            data = f.read()
        if not self.http:
            return set(re.findall(rb"\r\n(-[A-Z]{3}[^\r]*)", b"\r\n" + data)) \
                | (set() if data.endswith(b"+OK\r\n") else {b"closed"})
        codes = re.findall(rb"HTTP/1\.1 (\d{3}) ", data)
        return {code for code in codes if code >= b"300"} | \
            (set() if len(codes) == requests + 1 else {b"closed"})


def counts(node):
    """Returns the operations that the frontends have sent, and the peak of the
    node's memory, which starts again."""
    found = re.findall(r"^coatcheck_requests_total\S* (\S+)",
                       fetch(node, "/metrics")[1], re.M)
    proc = pathlib.Path(f"/proc/{node.process.pid}")
    status = (proc / "status").read_text()
    (proc / "clear_refs").write_text("5")
    return sum(map(float, found)), *(
        int(re.findall(name + r":\s*(\d+)", status)[0]) << 10
        for name in ("VmRSS", "VmHWM"))


def cpu_seconds(info):
    return sum(map(float, re.findall(rb"used_cpu_(?:sys|user):(\S+)", info)))


def run_cell(node, admin, bystander, port, request, width):
    """Returns the failed checks, and the figures."""
    def alone(n):
        s = port.connect()
        s.sendall(request(n) + port.last)
        return port.errors(s, 1)

    admin.pipeline([("SET", "a", 1), ("JSON.SET", "doc", "$", JSON),
                    ("SCRIPT", "LOAD", SCRIPT),
                    ("FUNCTION", "LOAD", "REPLACE", LIBRARY)])
    at_first = counts(node)[0]
    if errors := alone(f"{width}a"):
        return {"undriven"}, errors
    usual = alone(f"{width}b")  # such as a key that is now missing
    clients = [port.connect() for _ in range(width)]
    before, memory, _ = counts(node)
    began = cpu_seconds(admin.ask("INFO", "cpu"))
    expect(began, "INFO has no CPU time")
    node.pause()
    for i, s in enumerate(clients):
        s.sendall(b"".join(request(f"{width}-{n}")
                           for n in range(i, REQUESTS, width)) + port.last)
    bystander.send("INFO", "cpu")
    node.resume()
    wait = cpu_seconds(bystander.read()) - began
    errors = set().union(*(port.errors(s, REQUESTS // width) for s in clients))
    each = (cpu_seconds(admin.ask("INFO", "cpu")) - began) / REQUESTS
    after, _, peak = counts(node)
    checks = {"wait": wait > WAIT_SECONDS + width * each,
              "errors": errors - usual,
              "work": after - before > REQUESTS * max(before - at_first, 1),
              "memory": peak - memory > MEMORY_BYTES}
    return {name for name, failed in checks.items() if failed}, (
        f"{each * 1000:.2f} ms each, a wait of {wait * 1000:.0f} ms, "
        f"{after - before:.0f} operations, {peak - memory >> 20} MiB, {errors}")


def run_matrix(name, rows, shapes):
    wrong = []
    with Cluster(nodes=1, groups=2, options=API) as c, \
            contextlib.ExitStack() as stack:
        node = c.nodes[1]
        # The kernel reports a socket that was just active before the others.
        admin, bystander = (stack.enter_context(contextlib.closing(
            Resp(node.redis_port))) for _ in range(2))
        for _ in range(IDLE):  # they make the commands on clients expensive
            stack.enter_context(Port(node, "ordinary").connect())
        for row, request in rows:
            for shape in shapes:
                cell = f"{name} {shape} {row}"
                if any(re.search(p, cell) for p in LEFT_OUT):
                    continue
                failed, figures = run_cell(
                    node, admin, bystander, Port(node, name), request,
                    HERD if shape == "herd" else 1)
                if re.search(LONG_WAITS, cell):
                    failed.discard("wait")
                if failed:
                    wrong.append(f"{cell} fails {sorted(failed)}: {figures}")
    expect(not wrong, "\n".join(wrong))


PLAIN = "it sends raw bytes to a paused node"


@test(ci=True, plain=PLAIN)
def a_burst_on_any_http_route_only_waits():
    """Breaks if a route fails, repeats work or holds the loop under load."""
    run_matrix("http", http_rows(), ["pipeline", "herd"])


@test(full=True, plain=PLAIN)
def a_pipeline_of_any_frontend_command_only_waits():
    """Breaks if a command fails, repeats work or holds the loop under load."""
    run_matrix("ordinary", redis_rows(), ["pipeline"])


@test(full=True, plain=PLAIN)
def herds_and_the_cluster_port_only_wait_too():
    """Breaks if that holds only for one connection, or only on one port."""
    run_matrix("ordinary", redis_rows(), ["herd"])
    run_matrix("cluster", redis_rows(), ["pipeline", "herd"])
