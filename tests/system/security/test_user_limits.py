"""test_user_limits.py - a user's limits hold on every port."""
import json
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import wire
from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http, basic
from resp import encode
from scrape import metric
from security.test_users import add, done, guarded, is_error, log_in, redis_as

OWN_USERS = "it makes its own users"
BUSY = 10
LARGE = b"x" * 100_000  # a minute's debt at 1K a second


def one_node():
    return guarded(nodes=1, options=[*API, "--threads", "3"])


def limited(c, *limits):
    add(c, "app", "writer")
    done(c, "user", "limit", "app", *limits)
    return c.nodes[1]


def native_as(node, user):
    conn = wire.Connection(node.port)
    conn.ask(wire.AUTH, wire.field(1, user) + wire.field(2, "sesame"))
    return conn


def native_sets(count):
    return b"".join(
        wire.frame(wire.REQUEST, wire.SET,
                   wire.field(2, "k") + wire.field(3, str(i)), request=i)
        for i in range(1, count + 1))


@test(full=True, plain=OWN_USERS)
def an_oversized_upload_is_charged_only_if_it_is_sent():
    """Breaks if a body that was never sent leaves a debt, or if a discarded one
    escapes the limit."""
    def expect_status(status, method, body=None, headers=None):
        with Http(node, basic("app", "sesame")) as web:
            got = web.request(method, "/v1/kv/k", body, headers)
        expect(got.status == status, f"{got}")

    size = 17 << 20
    with one_node() as c:
        node = limited(c, "--bytes", "10K")
        expect_status(413, "PUT", None, {"Content-Length": str(size),
                                         "Expect": "100-continue"})
        expect_status(404, "GET")
        expect_status(413, "PUT", bytes(size))
        expect_status(429, "GET")


@test(full=True, plain=OWN_USERS)
def a_chunked_upload_is_charged_even_if_it_is_too_large():
    """Breaks if only the chunked bodies that reach a handler are charged."""
    for chunks, status in (([bytes(1 << 20)] * 4, 204),
                           ([bytes(1 << 20)] * 17, 413),
                           ([bytes(17 << 20)], 413)):
        with one_node() as c:
            node = limited(c, "--bytes", "10K")
            with Http(node, basic("app", "sesame")) as web:
                got = web.request("PUT", "/v1/kv/k", iter(chunks))
                expect(got.status == status, f"{got}")
            with Http(node, basic("app", "sesame")) as web:
                got = web.request("GET", "/v1/kv/other")
                expect(got.status == 429, f"{got}")


@test(full=True, plain=OWN_USERS)
def abandoned_pipelines_do_not_pile_up():
    """Breaks if clients that left keep their connections or their turns, or if
    one that has only stopped sending loses its commands."""
    def send_and_end():
        r = redis_as(node, "app")
        r.socket.sendall(encode(["INCR", "n"]) * 4)
        r.socket.shutdown(socket.SHUT_WR)
        return r

    with one_node() as c:
        node = limited(c, "--requests", "2")
        root, patient = redis_as(node, "root"), send_and_end()
        expect([patient.read() for _ in range(4)] == [1, 2, 3, 4], "replies")
        for _ in range(500):
            send_and_end().close()
        wait_until(lambda: root.ask("CLIENT", "LIST").count(b"user=app") <= 16,
                   10, "the surplus is closed")
        expect(redis_as(node, "app").pipeline([("PING",)] * 2)[0] == "PONG",
               "a live client gets its turn")


@test(plain=OWN_USERS)
def a_debt_is_refused_on_every_port_until_the_limit_is_lifted():
    """Breaks if a port or a token escapes the limit, a refused write runs, a
    transaction loses its MULTI, or a change misses open connections."""
    with one_node() as c:
        node = limited(c, "--requests", "1000")
        token = done(c, "token", "create", "app", "t").text.strip()
        root, single, multi = (redis_as(node, u)
                               for u in ("root", "app", "app"))
        done(c, "user", "limit", "app", "--bytes", "1K")
        done(c, "user", "show", "app", words="1000 requests/s, 1024 bytes/s")
        expect(single.ask("SET", "large", LARGE) == "OK", "any size passes")
        with native_as(node, "app") as native, \
                Http(node, "Bearer " + token) as web:
            multi.send("MULTI")
            single.send("SET", "k", "redis")
            native.send(native_sets(1))
            got = web.request("PUT", "/v1/kv/k", LARGE)
            expect(got.status == 429 and int(got.headers["Retry-After"]) > 1
                   and not got.json()["error"]["maybe_executed"], f"{got}")
            expect(is_error(single.read(), "TRYAGAIN not executed"), "Redis")
            expect(wire.parse(native.receive()[3])[1] == BUSY, "native")
            multi.socket.sendall(encode(["INCR", "n"]) + encode(["EXEC"]))
            expect(root.ask("EXISTS", "k", "n") == 0, "nothing has run")
            expect(metric(node, "coatcheck_limit_refused_total") == 3 and
                   metric(node, "coatcheck_limit_delayed_total") >= 4, "counts")
            expect(not metric(node, "coatcheck_client_requests_total",
                              outcome="failed"), "a refusal is not an outage")
            done(c, "user", "limit", "app", "--bytes=none", "--requests=none")
            expect([multi.read() for _ in range(3)] == ["OK", "QUEUED", [1]],
                   "the transaction has waited")
            expect(web.request("GET", "/v1/kv/n").body == b"1", "HTTP resumes")


@test(full=True, plain=OWN_USERS)
def pipelines_keep_their_order_and_their_rate():
    """Breaks if a batch or an HTTP pipeline escapes the rate, or a request
    overtakes a refused one. A slow machine cannot break the lower bounds."""
    with one_node() as c:
        node = limited(c, "--requests", "200")
        app = redis_as(node, "app")
        commands = [["INCR", "n"], ["GET", "n"]] * 150
        begin = time.monotonic()
        expect(app.pipeline(commands)[::2] == list(range(1, 151)), "order")
        with Http(node, basic("app", "sesame")) as web:
            got = web.request("POST", "/redis/pipeline", commands)
        expect(got.json()[-1] == {"result": "300"}, f"{got}")
        expect(time.monotonic() - begin > 2.5, "600 commands take 3 s")
        with native_as(node, "app") as native:
            native.send(native_sets(1000))
            replies = sorted(native.receive()[2:] for _ in range(1000))
        codes = [wire.parse(payload).get(1, 0) for _, payload in replies]
        expect(codes == sorted(codes) and set(codes) == {0, BUSY}, f"{codes}")
        expect(int(app.ask("GET", "k")) == codes.count(0), "the last write")


@test(full=True, plain=OWN_USERS)
def replies_count_and_the_library_waits():
    """Breaks if output is free, reconnecting clears a debt, or the library
    reports a refusal instead of retrying."""
    with one_node() as c:
        node = limited(c, "--bytes", "20K")
        c.set("large", LARGE)
        log_in(c, "app")
        begin = time.monotonic()
        expect(c.get("large") == LARGE, "the first read")
        expect(not metric(node, "coatcheck_limit_refused_total"),
               "fetching the map leaves no debt")
        done(c, "--timeout", "60000", "incr", "n")
        expect(time.monotonic() - begin > 4, "the reply is paid for")
        expect(metric(node, "coatcheck_limit_refused_total"), "it retried")
        expect(c.get("n") == b"1", "it ran once")


@test(full=True, plain=OWN_USERS)
def a_refused_write_has_a_known_outcome():
    """Breaks if the library times out, or resends, while it is delayed."""
    with one_node() as c:
        redis_as(limited(c, "--bytes", "1K"), "app").ask("ECHO", LARGE)
        log_in(c, "app")
        ran = c.cli("--timeout", "5000", "set", "k", "v")
        expect(ran.code == 4 and "user's limit" in ran.err, ran.err)


@test(ci=True, plain=OWN_USERS)
def a_range_delete_slows_down_and_finishes():
    """Breaks if the wait for the limit counts toward the timeout."""
    with one_node() as c:
        root = redis_as(limited(c, "--requests", "30"), "root")
        root.pipeline([["SET", f"k{i}", "v"] for i in range(200)])
        log_in(c, "app")
        done(c, "--timeout", "5000", "del", "--prefix", "k",
             words="200 deleted")


@test(full=True, plain=OWN_USERS)
def bulk_commands_outlast_a_debt():
    """Breaks if one of them gives up after its timeout."""
    with one_node() as c:
        node = c.nodes[1]
        add(c, "app", "admin")
        done(c, "user", "limit", "app", "--bytes", "16K")
        log_in(c, "app")
        dump, backup = c.folder + "/dump.jsonl", c.folder + "/backup"
        for command in (["mset", "a", "1", "b", "2"], ["mget", "a", "b"],
                        ["scan"], ["count"], ["dump", dump], ["load", dump],
                        ["backup", backup], ["del", "a", "b"],
                        ["restore", backup, "--only=default", "--into=old"]):
            expect(redis_as(node, "app").ask("SET", "large", LARGE) == "OK",
                   "a debt of 6 s")
            if command[0] != "backup":  # whose last page leaves a debt too
                redis_as(node, "root").ask("DEL", "large")
            said = done(c, "--timeout", "5000", *command).err
            expect("limit" not in said and "confirm" not in said, said)


@test(full=True, plain=OWN_USERS)
def a_limited_load_keeps_the_order_of_a_keys_writes():
    """Breaks if a write that was still in the client's buffers overtakes a
    refused one, which ends the load."""
    with one_node() as c:
        limited(c, "--bytes", "2M")
        path = c.folder + "/rows.jsonl"
        with open(path, "w") as f:
            for i in range(100, 200):
                print(json.dumps({"key": "k", "value": str(i) * 50_000}),
                      file=f)
        log_in(c, "app")
        done(c, "load", path)
        expect(c.get("k") == b"199" * 50_000, "the last row")


@test(full=True, plain=OWN_USERS)
def a_limited_user_takes_a_consistent_backup():
    """Breaks if the limit delays the requests that pause all groups."""
    with one_node() as c:
        add(c, "saver", "admin")
        done(c, "user", "limit", "saver", "--requests", "1")
        log_in(c, "saver")
        root = redis_as(c.nodes[1], "root")
        with ThreadPoolExecutor() as pool:
            job = pool.submit(done, c, "backup", "--consistent",
                              c.folder + "/backup")
            while not job.done():
                root.pipeline([["INCR", key] for key in "abcd"])
            job.result()


@test(full=True, plain=OWN_USERS)
def an_http_list_keeps_to_the_byte_limit():
    """Breaks if one request can stream the whole keyspace at full speed."""
    with one_node() as c:
        node = limited(c, "--bytes", "400K")
        redis_as(node, "root").pipeline(
            [["SET", f"k{i}", "x" * 10_000] for i in range(100)])
        with Http(node, basic("app", "sesame")) as web:
            begin = time.monotonic()
            got = web.request("GET", "/v1/kv")
        expect(b'"done":true,"count":100' in got.body, f"{got.body[-200:]}")
        expect(time.monotonic() - begin > 2, "1 MB takes 2.4 s")


@test(full=True, plain=OWN_USERS)
def a_connection_is_released_by_every_way_out():
    """Breaks if a count leaks, or a new password drops the limits."""
    with one_node() as c:
        node = limited(c, "--connections=1", "--requests=20")
        expect(redis_as(node, "root").ask("ACL", "SETUSER", "app", ">other")
               == "OK", "ACL SETUSER")
        done(c, "user", "password", "app", "--new-password-file", "-",
             stdin=b"sesame")
        done(c, "user", "show", "app", words="20 requests/s")
        kept = []
        for leave in (["RESET"], ["AUTH", "root", "sesame"]):
            kept.append(redis_as(node, "app"))
            expect(kept[-1].ask("PING") == "PONG", f"before {leave}")
            kept[-1].ask(*leave)
        paused = redis_as(node, "app")
        paused.socket.sendall(encode(["PING"]) * 5000)
        expect(paused.read() == "PONG", "after AUTH")
        paused.close()
        wait_until(lambda: redis_as(node, "app").ask("PING") == "PONG", 30,
                   "the release of a paused connection")


@test(full=True, plain=OWN_USERS)
def surplus_connections_are_refused_and_closed():
    """Breaks if ports or loops count separately, or a count leaks."""
    with one_node() as c:
        node = limited(c, "--connections", "2")
        kept = [redis_as(node, "app") for _ in range(2)]
        with native_as(node, "app") as native, \
                Http(node, basic("app", "sesame")) as web:
            expect(is_error(redis_as(node, "app").ask("SET", "k", "v"),
                            "ERR max number of clients"), "a third")
            expect(web.request("GET", "/v1/kv/k").status == 429, "HTTP")
            expect(native.receive() is None, "an idle one is closed")
            kept.pop().close()
            wait_until(lambda: web.request("GET", "/v1/kv/k").status == 404,
                       30, "a free connection")
            kept.append(redis_as(node, "app"))
            expect(all(r.ask("PING") == "PONG" for r in kept), "HTTP is idle")
        done(c, "user", "limit", "app", "--connections", "1")
        expect([r.ask("PING") for r in kept].count("PONG") == 1, "one stays")


@test(full=True, plain=OWN_USERS)
def an_admin_can_lift_their_own_limits():
    """Breaks if a mistyped limit locks the only admin out."""
    with one_node() as c:
        root = redis_as(c.nodes[1], "root")
        for bad in ("--requests=0", "--bytes=2T", "--connections=-1"):
            done(c, "user", "limit", "root", bad, code=2, words="a limit must")
        done(c, "user", "limit", "root", "--bytes=1", "--connections=1")
        wait_until(lambda: is_error(root.ask("ECHO", LARGE), "TRYAGAIN"), 30,
                   "a debt")
        done(c, "user", "limit", "root", "--bytes=none", "--connections=none")
        expect(root.ask("PING") == "PONG", "it is lifted")


@test(ci=True, plain=OWN_USERS)
def top_and_slow_name_a_delayed_user():
    """Breaks if an operator cannot see why a user's requests are slow."""
    def under_load(*command, **how):
        app.pipeline([["PING"]] * 4)
        return done(c, *command, **how).text

    with one_node() as c:
        app = redis_as(limited(c, "--requests", "10"), "app")
        for command in (["top", "--once", "--interval=100ms"], ["slow"],
                        ["top", "--once", "--by=user"]):
            under_load(*command, words="user app is at its limit")
            row, = json.loads(under_load("-ojson", *command))["delayed_users"]
            expect(row["user"] == "app" and row["mean_delay_us"], f"{row}")
        expect(metric(c.nodes[1], "coatcheck_limit_delay_seconds_total"), "sum")


@test(full=True, plain=OWN_USERS)
def limits_survive_acl_setuser_and_a_backup():
    """Breaks if a rewrite of the user drops its limits."""
    with one_node() as c:
        node = limited(c, "--requests=7", "--bytes=1M")
        expect(redis_as(node, "root").ask("ACL", "SETUSER", "app", "reset")
               == "OK", "ACL SETUSER")
        done(c, "backup", c.folder + "/backup")
        with Cluster(1, 1, init=("--for-restore",)) as copy:
            done(copy, "restore", c.folder + "/backup")
            log_in(copy, "root")
            user, = json.loads(done(copy, "-o", "json", "user", "show",
                                    "app").text)
        expect(user["limits"] == {"requests": 7, "bytes": 1 << 20,
                                  "connections": 0}, f"{user}")
