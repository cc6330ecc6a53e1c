"""test_http_idempotency.py - a write with an Idempotency-Key runs once."""
import hashlib
import http.client
import itertools
import os
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http, basic
from paths import ROOT
from resp import Resp
from security.test_users import add, log_in

SCRIPT = "return redis.call('INCR', 'script')"
# Each request increments the key that it is named after.
INCREMENTS = {
    "kv": ("POST", "/v1/kv/kv?incr=1", None),
    "command": ("POST", "/redis", ["INCR", "command"]),
    "path": ("POST", "/redis/incr/path", None),
    "script": ("POST", "/redis", ["EVAL", SCRIPT, 0]),
    "pipeline": ("POST", "/redis/pipeline",
                 [["GET", "pipeline"], ["INCR", "pipeline"], ["INCR", "a"]]),
    "multi": ("POST", "/redis/multi-exec", [["INCR", "multi"], ["INCR", "b"]]),
    "txn": ("POST", "/v1/txn", {"then": [{"op": "incr", "key": key}
                                         for key in ("txn", "c", "d", "e")]}),
}
# For each route, requests that would change more if they ran again.
WRITES = {
    "/v1/kv/*": [("PUT", "/v1/kv/s", b"1"), INCREMENTS["kv"],
                 ("DELETE", "/v1/kv/s")],
    "/v1/json/*": [("PUT", "/v1/json/j", b"{}"),
                   ("PATCH", "/v1/json/j", b'{"a":1}'),
                   ("DELETE", "/v1/json/j")],
    "/v1/kv": [("DELETE", "/v1/kv?prefix=r")],
    "/v1/txn": [INCREMENTS["txn"],
                ("POST", "/v1/txn", {"then": [{"op": "incr", "key": "t"}]})],
    "/redis": [INCREMENTS["command"], INCREMENTS["script"]],
    "/redis/": [("POST", "/redis/", ["DEL", "s", "j", "r1"])],
    "/redis/pipeline": [INCREMENTS["pipeline"]],
    "/redis/multi-exec": [INCREMENTS["multi"]],
    "/redis/*": [INCREMENTS["path"]],
}
# test_http_locks.py has the locks. A cursor is not data.
OTHER_ROUTES = {"/v1/locks/*", "/v1/cursor"}


def send(node, key, method, path, body=None, headers=None, **how):
    with Http(node, **how) as h:
        r = h.request(method, path, body,
                      {"Idempotency-Key": key, **(headers or {})})
    return r.status, r.body, r.headers["ETag"]


def insist(nodes, *request):
    """Tries one node after the other, until the outcome is known."""
    order = itertools.cycle(nodes)

    def decided():
        try:
            got = send(next(order), *request)
        except (OSError, http.client.HTTPException):
            return None
        return got[0] not in (503, 504) and got
    return wait_until(decided, 120, f"the outcome of {request[:3]}")


def run(c, *arguments, **how):
    done = c.cli(*arguments, **how)
    expect(done.code == 0, f"{arguments}: {done.err}")


def every_write():
    """Yields the requests of WRITES, which must cover the table of routes."""
    with open(os.path.join(ROOT, "node/front/http/routes.c")) as f:
        rows = re.findall(r'{"(/(?:v1|redis)[^"]*)", ([A-Z| ]+),', f.read())
    routes = {path for path, methods in rows
              if re.search("POST|PUT|DELETE|PATCH", methods)}
    expect(routes == {*WRITES, *OTHER_ROUTES}, routes)
    for requests in WRITES.values():
        yield from requests


def fill(h, query=""):
    for method, path, body in (("PUT", "/v1/kv/s", b"0"),
                               ("PUT", "/v1/json/j", b"{}"),
                               ("PUT", "/v1/kv/r1", b"0"),
                               ("PUT", "/v1/kv/r2", b"0")):
        expect(h.request(method, path + query, body).status == 204, path)


def data(h):
    return h.request("GET", "/v1/kv").body


@test(ci=True)
def every_write_can_be_repeated():
    """Breaks if a route ignores the header, with the key's record in the
    write's group or in another."""
    for groups in 1, 4:
        with Cluster(nodes=1, groups=groups, options=API) as c, \
                Http(c.nodes[1]) as h:
            for i, request in enumerate(list(every_write()) * 3):
                fill(h)
                first = send(c.nodes[1], f"k{i}", *request)
                fill(h)
                before = data(h)
                again = send(c.nodes[1], f"k{i}", *request)
                expect(first[0] < 300 and again == first and data(h) == before,
                       (request, first, again))
                for other in ("PUT", "/v1/kv/other", b"1"), \
                        ("DELETE", "/v1/kv?prefix=s"):
                    got = send(c.nodes[1], f"k{i}", *other)
                    expect(got[0] == 422 and b"KEY_REUSED" in got[1], got)
                expect(data(h) == before, request)


@test(ci=True)
def every_write_can_be_fenced():
    """Breaks if a route ignores the token, with or without a key."""
    def fenced(token, method, path, body=None, headers=None):
        path += ("&" if "?" in path else "?") + f"fence={token}"
        return h.request(method, path, body, headers)

    with Cluster(nodes=1, groups=3, options=API) as c, Http(c.nodes[1]) as h:
        token = 0
        for request in every_write():
            if request[1] == "/v1/txn":  # its token is in the body
                continue
            for keyed in False, True:
                token += 2
                fill(h)
                got = fenced(token, *request, headers=keyed and
                             {"Idempotency-Key": f"a{token}"} or None)
                expect(got.status < 300, (request, got))
                fill(h)
                before = data(h)
                got = fenced(token - 1, *request, headers=keyed and
                             {"Idempotency-Key": f"b{token}"} or None)
                expect(got.status == 409 and b"FENCED" in got.body and
                       data(h) == before, (request, got))
        for token, command in (0, ["INCR", "a"]), (1, ["FLUSHALL"]):
            expect(fenced(token, "POST", "/redis", command).status == 400,
                   command)
        got = h.request("POST", "/redis/multi-exec", [
            ["COAT.ONCE", "id"], ["INCR", "a"], ["FUNCTION", "FLUSH"]])
        expect(b"cannot be guarded" in got.body, got)
        expect(data(h) == before, "a refused request has written")


@test(plain="it makes its own users")
def an_interrupted_range_delete_continues():
    """Breaks if a range delete that failed counts as finished, or if a key
    needs rights beyond those of its write."""
    with Cluster(nodes=1, groups=3, options=API) as c:
        node, ann = c.nodes[1], basic("ann", "sesame")
        add(c, "root", "admin")
        log_in(c, "root")
        run(c, "role", "add", "some", "--read", "default/r")
        add(c, "ann", "some")
        c.set("r1", b"0")
        request = ("k", "DELETE", "/v1/kv?prefix=r")
        expect(send(node, *request, auth=ann)[0] == 403, "a reader deletes")
        run(c, "role", "add", "more", "--write", "default/r")
        run(c, "user", "grant", "ann", "more")
        for _ in range(2):
            got = send(node, *request, auth=ann)
            expect(got[:2] == (200, b'{"deleted":1}\n'), got)
        for i, key in enumerate("abcabc"):
            got = send(node, key, "POST", "/v1/kv/r?incr=1", auth=ann)
            expect(got[1] == b"%d" % (i % 3 + 1), got)


@test(ci=True)
def a_range_delete_of_many_keys_is_counted_once():
    """Breaks if a batch of keys is lost while the record is looked at."""
    with Cluster(nodes=1, groups=2, options=API) as c, \
            closing(Resp(c.nodes[1].redis_port)) as r:
        for count in 256, 1100:
            r.ask("MSET", *(x for i in range(count) for x in (f"r{i}", 1)))
            for left in 0, 1:
                got = send(c.nodes[1], count, "DELETE", "/v1/kv?prefix=r")
                expect(got[1] == b'{"deleted":%d}\n' % count and
                       r.ask("DBSIZE") == left, got)
                r.ask("SET", "r0", 1)


@test
def copies_of_a_write_get_one_reply_at_every_node():
    """Breaks if a duplicate request runs again, during or after the
    original."""
    big = "x" * 300_000
    writes = [(200, *request) for request in INCREMENTS.values()] + [
        (204, "PUT", "/v1/kv/v?ttl_ms=900000", big, {"If-None-Match": "*"}),
        (204, "DELETE", "/v1/kv/v"),
        (404, "DELETE", "/v1/kv/w"),
        (200, "POST", "/redis", ["EVAL", "return redis.call('DEL', 'w')", 0]),
        (200, "POST", "/redis", ["MSETNX", "v", big, "w", 1, "x", 1]),
        (400, "POST", "/redis", ["RENAME", "missing", "y"]),
        (200, "POST", "/redis?db=3", ["RPUSH", "l", 1])]
    with Cluster(groups=2, options=API) as c, ThreadPoolExecutor(3) as pool:
        replies = []
        for key, (status, *request) in enumerate(writes):
            got = set(pool.map(lambda node: insist([node], key, *request),
                               c.nodes.values()))
            replies.append(got.pop())
            expect(not got and replies[-1][0] == status, (replies[-1], got))
        for key, (_, *request) in enumerate(writes):
            got = insist([c.nodes[1]], f'"{key}"', *request)
            expect(got == replies[key], f"{got}, not {replies[key]}")
        for name in (*INCREMENTS, "w"):
            expect(c.get(name) == b"1", name)


@test(plain="it makes its own users")
def a_key_is_never_ignored_or_shared():
    """Breaks if a request gets the reply of another request or another user."""
    with Cluster(nodes=1, groups=2, options=API, secure=False) as c:
        def answers(status, text, *request, **how):
            got = send(c.nodes[1], *request, **how)
            expect(got[0] == status and text in got[1], f"{request}: {got}")

        kv, *others = INCREMENTS.values()
        for key in ("", '""', "a b", "a,b", '"a', "\xe9", "k" * 256):
            for request in (kv, others[0]):
                answers(400, b"Idempotency-Key takes", key, *request)
        answers(400, b"only one", "a", *kv, {"idempotency-key": "b"})
        answers(200, b"1", "k" * 255, *kv)
        for request in (*others, ("POST", "/v1/kv/kv?incr=2"),
                        ("POST", "/v1/kv/other?incr=1"),
                        (*kv, {"If-Match": "*"})):
            answers(422, b"different request", "k" * 255, *request)
        for path in "/redis/db/1/incr/a", "/redis/db/2/incr/a":
            answers(200, b"1", "k" * 255, "POST", path)
        # Reuse an idempotency key to see which commands record it: those get
        # 422. The others must not record it, because that would need a quorum.
        for status, commands in {
                200: ("DBSIZE", "CLIENT LIST", "CONFIG GET save", "ACL WHOAMI",
                      "SLOWLOG RESET", "FUNCTION LIST", "SCRIPT EXISTS a"),
                400: ("SCRIPT KILL", "SELECT 1", "MOVE a 1"),
                422: ("ACL SETUSER a", "ACL DELUSER a", "FUNCTION FLUSH",
                      "SCRIPT FLUSH", "FLUSHALL", "SPUBLISH c 1")}.items():
            for line in commands:
                answers(status, b"", "k" * 255, "POST", "/redis", line.split())

        resp2 = {"Upstash-Response-Format": "resp2"}
        got = send(c.nodes[1], "resp", *INCREMENTS["pipeline"], resp2)
        expect(got[1] == b"$-1\r\n:1\r\n:1\r\n", got)
        answers(400, b"-ERR unknown command", "bad", "POST", "/redis/pipeline",
                [["INCR", "a"], ["NO"]], resp2)

        with closing(Resp(c.nodes[1].redis_port)) as r:
            by_sha = ["EVALSHA", hashlib.sha1(SCRIPT.encode()).hexdigest(), 0]
            for change in (("LOAD", SCRIPT), ("FLUSH",)):
                r.ask("SCRIPT", *change)
                answers(200, b'{"result":1}', "sha", "POST", "/redis", by_sha)
            for command, status, text in (
                    (["FLUSHDB"], 200, b"OK"), (["BLPOP", "l", 1], 200, b'"l"'),
                    (["PUBLISH", "c", 1], 200, b"0"),
                    (["FLUSHALL"], 504, b"not repeated")):
                request = (command[0], "POST", "/redis", command)
                answers(200, b"result", *request)
                length = r.ask("RPUSH", "l", 1)
                answers(status, text, *request)
                expect(r.ask("LLEN", "l") == length, command)
            for other, first, again in (
                    (["CONFIG", "GET", "save"], b"save", b"save"),
                    (["SCRIPT", "FLUSH"], b"OK", b"not repeated")):
                for text in first, again:
                    answers(200, text, other[0], "POST", "/redis/pipeline",
                            [other, ["INCR", other[0]]])
                expect(r.ask("GET", other[0]) == b"1", other)
            r.ask("SUBSCRIBE", "c")
            for text in ("one", "one", "two"):
                answers(200, b'{"result":1}]', text, "POST", "/redis/pipeline",
                        [["INCR", "a"], ["PUBLISH", "c", text]])
            expect([r.read()[2], r.read()[2]] == [b"one", b"two"], "messages")

        for user, *role in (("ann", "--role=admin"), ("bob", "--role=admin"),
                            ("eve",)):
            run(c, "user", "add", user, *role, "--new-password-file=-",
                stdin=b"sesame\n")
            c.prefix += ["env", "COATCHECK_USER=ann",
                         "COATCHECK_PASSWORD=sesame"]
        for key, request in INCREMENTS.items():
            ann, bob, again, eve = (
                send(c.nodes[1], key, *request, auth=basic(user, "sesame"))
                for user in ("ann", "bob", "ann", "eve"))
            expect(ann == again != bob and bob[0] == 200 and
                   eve[0] in (400, 403), (ann, bob, again, eve))


@test(full=True)
def keys_hold_while_nodes_fail_and_slots_move():
    """Breaks if a repetition runs twice, or cannot finish what a dead node
    began."""
    with Cluster(groups=2, options=API) as c, ThreadPoolExecutor(14) as pool:
        nodes, stop = list(c.nodes.values()), threading.Event()

        def client(name, first):
            replies = []
            while not stop.wait(0.02):
                at = (first + len(replies)) % 3
                replies.append(insist(nodes[at:] + nodes[:at],
                                      f"{name}-{len(replies)}",
                                      *INCREMENTS[name]))
            return replies

        clients = {name: [pool.submit(client, name, i) for i in (0, 1)]
                   for name in INCREMENTS}
        try:
            run(c, "pause")
            for group, asleep in ((1, False), (2, True), (1, False)):
                run(c, "move", "slots", "0-16383", "--to", str(group),
                    "--wait=1m")
                leader = c.wait_leader(group)
                with c.without(leader, asleep):
                    c.wait_leader(group, other_than=leader)
        finally:
            stop.set()
        for name, pair in clients.items():
            fewer, more = sorted((f.result() for f in pair), key=len)
            expect(fewer == more[:len(fewer)], f"{name}: the replies differ")
            for i in range(0, len(more), 5):
                expect(insist(nodes, f"{name}-{i}", *INCREMENTS[name]) ==
                       more[i], f"{name}-{i} has another reply now")
            expect(int(c.get(name)) == len(more), f"{name}: not {len(more)}")


@test(full=True)
def large_replies_leave_room_for_more_keys():
    """Breaks if the replies that are kept limit the rate of writes."""
    with Cluster(nodes=1, groups=1, options=API) as c:
        for i in range(10):
            c.set("big", b"%d" % i * (8 << 20))
            got = send(c.nodes[1], f"k{i}", "POST", "/redis/getdel/big")
            expect(got[0] == 200, got[1][:200])
        got = send(c.nodes[1], "k0", "POST", "/redis/getdel/big")
        expect(got[1].count(b"0") == 8 << 20, got[1][:200])


@test(long=True)
def a_key_lasts_for_its_time_limit():
    """Breaks if an idle group expires an idempotency key early, or never."""
    with Cluster(nodes=1, groups=2, options=API) as c:
        for seconds, value in ((0, b"1"), (260, b"1"), (75, b"2"), (0, b"2")):
            time.sleep(seconds)
            got = send(c.nodes[1], "k", *INCREMENTS["kv"])
            expect(got[1] == value, f"after {seconds} s more: {got}")
