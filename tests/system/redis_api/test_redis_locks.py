"""test_redis_locks.py - COAT.LOCK, and waiters that return on either port."""
import base64
import json
import select
import uuid

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from resp import Error, Resp
from security.test_users import add, done, guarded

TTL = 900000
LOCK = ("COAT.LOCK", "l", TTL)
URL = f"/v1/locks/l?ttl_ms={TTL}"


def is_token(reply):
    return isinstance(reply, bytes) and reply.isdigit()


def is_error(reply, prefix):
    return isinstance(reply, Error) and reply.startswith(prefix)


def blocked(r):
    info = r.ask("INFO", "clients").decode()
    return int(info.split("blocked_clients:")[1].split()[0])


@test
def a_redis_lock_is_the_lock_of_the_other_ports():
    """Breaks if a lock has two holders, a former holder can renew or release
    it, a command passes an earlier one, or bad arguments are accepted."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        r, waiter, gone = (Resp(c.nodes[1].redis_port) for _ in range(3))
        old = r.ask(*LOCK, "OWNER", "me")
        expect(is_token(old) and r.ask("GET", "l") == b"me", old)
        expect(h.request("POST", URL).status == 409, "HTTP takes it too")
        expect(r.ask(*LOCK) is None and r.ask(*LOCK, "WAIT", 20) is None and
               r.ask(*LOCK, "OWNER", "me") is None, "it is taken twice")
        gone.send(*LOCK, "WAIT", TTL)
        wait_until(lambda: blocked(r) == 1, 30, "a waiter")
        gone.close()
        wait_until(lambda: blocked(r) == 0, 30, "it has left")
        waiter.send(*LOCK, "WAIT", TTL)
        got = r.pipeline([("COAT.RENEW", "l", old, 2 * TTL), ("PTTL", "l"),
                          ("SET", "state", "done"), ("COAT.UNLOCK", "l", old)])
        expect(got[0] == got[3] == 1 and got[1] > TTL, got)
        new = waiter.read()
        expect(int(new) > int(old) and waiter.ask("GET", "state") == b"done",
               new)
        expect(r.ask("COAT.RENEW", "l", old, TTL) == 0 and
               r.ask("COAT.UNLOCK", "l", old) == 0, "a former holder")
        expect(h.request("DELETE", f"/v1/locks/l?token={int(new)}").status ==
               204, "HTTP cannot release it")
        gone = Resp(c.nodes[1].redis_port)
        gone.ask("PING")
        c.nodes[1].pause()  # so that the request and its end arrive together
        gone.send("COAT.LOCK", "left", TTL)
        gone.close()
        c.nodes[1].resume()
        r.ask("SET", "state", "later")
        expect(is_token(r.ask("COAT.LOCK", "left", TTL, "WAIT", 30000)),
               "a client that has left keeps the lock")
        r.ask("SELECT", 7)
        expect(r.ask("COAT.UNLOCK", "l", 1) == 0 and is_token(r.ask(*LOCK)) and
               is_token(waiter.ask(*LOCK)), "databases share a lock")
        for words in (("COAT.LOCK", "x", 9), ("COAT.LOCK", "x", 2 ** 63 - 1),
                      (*LOCK, "WAIT"), (*LOCK, "WAIT", -1), (*LOCK, "X", 1),
                      ("COAT.LOCK", "", TTL), ("COAT.RENEW", "l", 0, TTL),
                      ("COAT.RENEW", "l", 1, 0), ("COAT.UNLOCK", "l", "x")):
            expect(is_error(r.ask(*words), "ERR"), words)


@test
def a_request_with_an_id_takes_its_lock_once():
    """Breaks if a resend waits for itself, shortens the lease, reports a lock
    that it has lost, or takes it anew."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        r, *copies = (Resp(c.nodes[1].redis_port) for _ in range(3))
        for tag in "{l}", "{a}", "{b}":  # in the lock's group, and not
            def once(name, *words, tag=tag):
                return r.ask("COAT.ONCE", tag + name, *words)

            token = once("take", *LOCK)
            r.ask("PEXPIRE", "l", TTL // 2)
            expect(is_token(token) and once("take", *LOCK) == token and
                   r.ask("PTTL", "l") > TTL // 2, "it is not renewed")
            expect(once("keep", "COAT.RENEW", "l", token, 2 * TTL) == 1 and
                   once("take", *LOCK) == token and r.ask("PTTL", "l") > TTL,
                   "the lease is shortened")
            r.ask("PEXPIRE", "l", TTL)
            expect(once("keep", "COAT.RENEW", "l", token, 2 * TTL) == 1 and
                   r.ask("PTTL", "l") > TTL, "a renewal gives no time")
            expect(is_error(once("take", "COAT.LOCK", "l", 50), "REUSED"), tag)
            for copy in copies:
                copy.send("COAT.ONCE", tag + "next", *LOCK, "WAIT", TTL)
            wait_until(lambda: blocked(r) == 2, 30, "two copies wait")
            for _ in range(2):
                expect(once("free", "COAT.UNLOCK", "l", token) == 1, tag)
            got = [copy.read() for copy in copies]
            expect(got[0] == got[1] and int(got[0]) > int(token), got)
            expect(r.ask("COAT.UNLOCK", "l", got[0]) == 1, "it was released")
            expect(is_error(once("take", *LOCK), "LOST") and
                   once("keep", "COAT.RENEW", "l", token, 2 * TTL) == 0 and
                   not r.ask("EXISTS", "l"), "a lost lock")

        def ask(method, url, key):
            return h.request(method, url, None, {"Idempotency-Key": key})

        token = ask("POST", URL, "take").json()["token"]
        expect(ask("POST", URL, "take").json()["token"] == token, "a resend")
        got = [ask(*request).status for request in (
            ("POST", URL, "other"), ("POST", URL + "&owner=x", "take"),
            *2 * [("PUT", f"{URL}&token={token}", "keep")],
            *2 * [("DELETE", f"/v1/locks/l?token={token}", "free")],
            ("PUT", f"{URL}&token={token}", "keep"), ("POST", URL, "take"))]
        expect(got == [409, 422, 204, 204, 204, 204, 412, 412], got)


@test
def a_request_with_an_id_that_gave_up_never_takes_the_lock():
    """Breaks if one copy gets null, and another then takes the lock, which
    nobody would release."""
    with Cluster(nodes=1, groups=2, options=API) as c:
        r, copy = (Resp(c.nodes[1].redis_port) for _ in range(2))
        for tag, wait in ("{l}", 0), ("{a}", 20), ("{b}", 20):
            request = ("COAT.ONCE", tag, *LOCK, "WAIT")
            token = r.ask(*LOCK, "WAIT", TTL)
            copy.send(*request, TTL)
            wait_until(lambda: blocked(r) == 1, 30, "a copy waits")
            expect(r.ask(*request, wait) is None, "the lock is free")
            expect(r.ask("COAT.UNLOCK", "l", token) == 1, "the lock was lost")
            got = [copy.read(), r.ask(*request, TTL), r.ask("EXISTS", "l")]
            expect(got == [None, None, 0], got)


@test
def a_node_stops_while_clients_wait_for_locks_and_changes():
    """Breaks if the library's clients keep the node from stopping."""
    with Cluster(nodes=1, groups=2) as c:
        r, *waiters = (Resp(c.nodes[1].redis_port) for _ in range(4))
        r.ask(*LOCK)
        waiters[0].send(*LOCK, "WAIT", TTL)
        waiters[1].send("COAT.ONCE", "id", *LOCK, "WAIT", TTL)
        waiters[2].send("COAT.CHANGES", "k", "$", "BLOCK", 0)
        wait_until(lambda: blocked(r) == 3, 30, "all wait")
        r.ask("COAT.CHANGES", "k", "$")  # keeps its watch
        expect(c.nodes[1].stop() == 0 and
               "clients_not_answered" not in c.nodes[1].said(),
               c.nodes[1].said()[-500:])


class Waiter:
    """Asks for the lock over HTTP or the Redis port, by its ID or owner."""

    def __init__(self, node, name, http, by_id):
        self.name, self.http, self.by_id = name, http, by_id
        self.send(node)

    def send(self, node):
        if self.http:
            self.client = Http(node)
            self.client.request("GET", "/v1/kv/l")  # connects
            headers = {"Idempotency-Key": self.name} if self.by_id else {}
            if self.client.auth:
                headers["Authorization"] = self.client.auth
            self.client.conn.request(
                "POST", f"{URL}&wait_ms={TTL}&owner={self.name}", None, headers)
            self.socket = self.client.conn.sock
        else:
            self.client = Resp(node.redis_port)
            self.client.send(*(("COAT.ONCE", self.name) if self.by_id else ()),
                             *LOCK, "WAIT", TTL, "OWNER", self.name)
            self.socket = self.client.socket
        # Nothing shows a place, so let a later wait go through the same steps.
        r = Resp(node.redis_port)
        expect(r.ask("COAT.ONCE", uuid.uuid4().hex, *LOCK, "WAIT",
                     300) is None, "the lock is free")
        r.close()

    def token(self):
        if self.http:
            return json.load(self.client.conn.getresponse())["token"]
        return self.client.read()


def are_served_in_order(r, token, waiters):
    for i, w in enumerate(waiters):
        expect(r.ask("COAT.UNLOCK", "l", token) == 1, "the lock was lost")
        select.select([x.socket for x in waiters[i:]], [], [], 60)
        holder = r.ask("GET", "l")
        expect(holder == w.name.encode(), f"{holder} passes {w.name}")
        token = w.token()


def returns_after_a_kill(kills_leader, kinds):
    with Cluster(nodes=3, groups=1, options=API) as c:
        leader = c.wait_home(1) and c.wait_leader(1)
        victim = c.nodes[leader if kills_leader else leader % 3 + 1]
        other = c.nodes[(leader + 1) % 3 + 1]
        r = Resp(other.redis_port)
        token = r.ask(*LOCK)
        early = [Waiter(victim, f"w{i}", *kind) for i, kind in enumerate(kinds)]
        last = Waiter(other, "last", False, False)
        victim.kill()
        c.wait_leader(1, other_than=victim.number)
        for w in reversed(early):
            w.send(other)
        # By then the leader has missed the former waits.
        expect(r.ask(*LOCK, "WAIT", 2500) is None, "the lock is free")
        are_served_in_order(r, token, [*early, last])


@test(ci=True)
def a_waiter_keeps_its_place_when_its_node_dies():
    """Breaks if it goes to the end of the line at another node."""
    returns_after_a_kill(False, [(http, by_id) for http in (False, True)
                                 for by_id in (False, True)])


@test(ci=True)
def a_waiter_with_an_id_keeps_its_place_when_the_leader_dies_too():
    """Breaks if only the leader and the waiter's node knew its place."""
    returns_after_a_kill(True, [(False, True), (True, True)])


@test(ci=True)
def a_redis_lock_needs_rights_on_its_key():
    """Breaks if a user cannot wait for its own lock, or can touch another."""
    with guarded(nodes=1, options=API) as c:
        done(c, "role", "add", "some", "--write", "default/l")
        add(c, "anna", "some")
        r = Resp(c.nodes[1].redis_port)
        expect(r.ask("AUTH", "anna", "sesame") == "OK", "no login")
        for once in (), ("COAT.ONCE", "id"):  # waits for the first to expire
            token = r.ask(*once, "COAT.LOCK", "l", 500, "WAIT", TTL)
            expect(is_token(token), token)
        for words in (("COAT.LOCK", "x", TTL), ("COAT.RENEW", "x", 1, TTL),
                      ("COAT.UNLOCK", "x", 1)):
            expect(is_error(r.ask(*words), "NOPERM"), words)


@test(plain="it makes its own users")
def only_the_rule_of_the_command_itself_applies():
    """Breaks if a COAT command needs the rules of its native operations, if
    HTTP no longer does, or if a wait outlasts its rule."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h:
        admin, r = (Resp(c.nodes[1].redis_port) for _ in range(2))

        def allow(user, *rules):
            said = admin.ask("ACL", "SETUSER", user, *rules)
            expect(said == "OK", said)

        allow("root", "on", ">a-long-secret", "~*", "&*", "+@all")
        admin.ask("AUTH", "root", "a-long-secret")
        allow("anna", "on", ">a-long-secret", "~l*", "-@all", "+coat.lock",
              "+coat.renew", "+coat.unlock", "+coat.scan", "+coat.changes")
        r.ask("AUTH", "anna", "a-long-secret")
        token = r.ask(*LOCK)
        expect(is_token(token), token)
        _, position, entries = r.ask("COAT.SCAN", "l")
        expect(len(entries) == 1 and r.ask("COAT.RENEW", "l", token, TTL) == 1
               and r.ask("COAT.UNLOCK", "l", token) == 1, entries)
        expect(r.ask("COAT.CHANGES", "l", position)[1], "no changes")
        for words in ("GET", "l"), ("COAT.LOCK", "x", TTL), ("COAT.SCAN", "x"):
            expect(is_error(r.ask(*words), "NOPERM"), words)
        login = {"Authorization":
                 "Basic " + base64.b64encode(b"anna:a-long-secret").decode()}
        for request in ("POST", URL), ("GET", "/v1/kv?prefix=l"):
            expect(h.request(*request, None, login).status == 403, request)
        admin.ask(*LOCK)
        for rule, words in (("-coat.lock", (*LOCK, "WAIT", TTL)),
                            ("-@read", ("COAT.CHANGES", "l", "$", "BLOCK", 0))):
            r.send(*words)
            wait_until(lambda: blocked(admin) == 1, 30, "it waits")
            allow("anna", rule)
            expect(is_error(r.read(), "NOPERM"), rule)
        expect(is_error(r.ask("COAT.SCAN", "l"), "NOPERM"), "-@read")
