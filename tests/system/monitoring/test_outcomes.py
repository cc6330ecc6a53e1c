"""test_outcomes.py - metrics count requests as clients experienced them."""
import collections
import contextlib
import socket
import struct
import time

import wire
from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from resp import Error, Resp
from scrape import fetch, samples
from security.test_user_limits import LARGE, OWN_USERS, limited
from security.test_users import guarded, log_in, redis_as


def totals(nodes):
    """Counts by "door kind outcome", and the sum of latencies as "seconds"."""
    sums = collections.Counter()
    for node in nodes:
        for name, labels, value in samples(fetch(node, "/metrics")[1]):
            if name == "coatcheck_client_requests_total":
                sums["{door} {kind} {outcome}".format(**labels)] += value
            elif name == "coatcheck_client_request_duration_seconds_sum":
                sums["seconds"] += value
    return sums


@contextlib.contextmanager
def counts(nodes, wanted):
    """Expects the block to add exactly `wanted`. Afterwards, the yielded
    dictionary has the mean latency as a share of the block's duration."""
    before, began, result = totals(nodes), time.monotonic(), {}
    yield result
    took, n = time.monotonic() - began, sum(wanted.values())
    wait_until(lambda: wanted.keys() <= (totals(nodes) - before).keys(), 20,
               f"{wanted} is counted")
    added = totals(nodes) - before
    result["share"] = added.pop("seconds", 0) / n / took
    expect(added == wanted, f"counted {added}, not {wanted}")


@test
def each_port_counts_a_request_once():
    """Breaks if operations, batches or in-process connections are counted, or
    if a client's mistake counts as a failure of the cluster."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h, \
            contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
        nodes = [c.nodes[1]]
        with counts(nodes, {"native write ok": 1, "native read ok": 1,
                            "native write rejected": 1}):
            for words in ("set", "a", "x"), ("get", "none"), ("incr", "a"):
                c.cli(*words)
        with counts(nodes, {"redis read ok": 1, "redis write rejected": 1,
                            "redis other rejected": 1, "redis scan ok": 1}):
            r.pipeline([("MGET", *"abcdef"), ("INCR", "a"), ("NONSENSE",),
                        ("KEYS", "*")])
        with counts(nodes, {"redis write ok": 20, "redis other ok": 60}):
            r.pipeline([("MULTI",), ("INCR", "n"), ("PING",), ("EXEC",)] * 20)
        with counts(nodes, {"http write ok": 3, "http read ok": 1,
                            "http read rejected": 1, "http scan ok": 1}):
            h.request("PUT", "/v1/kv/b", b"1", {"Idempotency-Key": "k" * 20})
            h.request("POST", "/redis/pipeline", [["INCR", "b"]] * 2)
            for path in "kv/none", "kv/a?keyspace=none", "kv", "status":
                h.request("GET", "/v1/" + path)
        for query, code in ("node=1", 200), ("node=9", 200), ("node=x", 400):
            got = h.request("GET", "/console/api/series?" + query)
            expect(got.status == code, f"{query}: {got}")


@test(full=True)
def an_intended_wait_is_not_latency():
    """Neither for a blocking command, nor for the command that follows it."""
    with Cluster(nodes=1, groups=1) as c, \
            contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
        r.ask("SET", "a", 1)
        with counts([c.nodes[1]], {"redis write ok": 1,
                                   "redis read ok": 1}) as seen:
            r.pipeline([("BLPOP", "list", 4), ("GET", "a")])
        expect(seen["share"] < 0.4, f"{seen}")


def check_outage(c):
    node = c.nodes[1]

    def redis(commands):
        with contextlib.closing(Resp(node.redis_port)) as r:
            replies = r.pipeline(commands)
        expect(all(isinstance(x, Error) for x in replies), f"{replies}")

    def http(*request):
        with Http(node) as h:
            expect(h.request(*request).status >= 500, f"{request} succeeded")

    def impatient():
        with contextlib.closing(Resp(node.redis_port)) as r:
            r.send("GET", "a")
            time.sleep(2)
            r.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                struct.pack("ii", 1, 0))

    # After 2 s of failures the library reconnects, and a program that ends at
    # that moment takes its report with it.
    for series, n, act in (
            ("native write", 1,
             lambda: c.cli("--timeout", "1900", "set", "a", "1", endpoint=1)),
            ("redis write", 1, lambda: redis([("SET", "a", 1)])),
            ("redis write", 10, lambda: redis([("EVAL", "", 1, "a")] * 10)),
            ("redis read", 1, impatient),
            ("http write", 1, lambda: http("POST", "/redis", ["DEL", "a"])),
            ("http read", 1, lambda: http("GET", "/v1/kv/a"))):
        with counts([node], {f"{series} failed": n}) as seen:
            act()
        expect(0.3 < seen["share"] < 2, f"{n} of {series}: {seen}")


@test(full=True)
def requests_fail_once_and_slowly_after_a_majority_is_killed():
    """Breaks if the retries of a node or of the library appear as many fast
    requests, or if a pipeline's wait or an impatient client is overlooked."""
    with Cluster(groups=2, options=API, secure=False) as c:
        c.nodes[2].kill()
        c.nodes[3].kill()
        check_outage(c)


@test(full=True)
def requests_fail_once_and_slowly_while_a_majority_is_paused():
    """Breaks if the library sends its report to a silent node."""
    with Cluster(groups=2, options=API, secure=False) as c:
        c.nodes[2].pause()
        c.nodes[3].pause()
        check_outage(c)
        c.nodes[2].resume()
        c.nodes[3].resume()


@test(full=True)
def a_failover_that_the_library_hides_is_not_an_error():
    """Breaks if attempts at several nodes count as several requests."""
    with Cluster(groups=3) as c:
        c.wait_homes()
        c.nodes[3].pause()
        with counts([c.nodes[1], c.nodes[2]], {"native write ok": 8}):
            for key in "abcdefgh":
                c.set(key, b"1", endpoint=1)
        c.nodes[3].resume()


@test(full=True, plain=OWN_USERS)
def a_timeout_at_a_users_limit_is_not_a_failure():
    """Breaks if the library reports to a node that has not delayed it."""
    with guarded() as c:
        c.wait_homes()
        limited(c, "--bytes", "1K")
        c.wait_healthy()
        for node in c.nodes.values():
            with contextlib.closing(redis_as(node, "app")) as r:
                r.ask("SET", "large", LARGE)
        log_in(c, "app")
        for kind, words in ("read", ["get", "a"]), ("write", ["incr", "a"]):
            with counts(c.nodes.values(), {f"native {kind} rejected": 1}):
                c.cli("--timeout", "4800", *words)


@test(full=True)
def reports_need_a_login_and_may_be_malformed():
    """Breaks if a stranger can raise the alert for failing requests, or if a
    truncated or unknown report is counted or closes the connection."""
    failed = struct.pack("<BBBI", 4, 2, 11, 2**32 - 1)

    def report(connection, *payloads):
        for payload in payloads:
            connection.send(wire.frame(wire.ONEWAY, 0x0d, payload))
        expect(connection.ask(wire.MAP, b""), "the connection was closed")

    with Cluster(nodes=1, groups=1, secure=False) as c:
        node = c.nodes[1]
        with wire.Connection(node.port) as w, \
                counts([node], {"native write failed": 1}):
            report(w, b"", failed[:-1], b"\xff" * 7, failed)
        done = c.cli("user", "add", "ann", "--role", "admin",
                     "--new-password-file", "-", stdin=b"a-long-password\n")
        expect(done.code == 0, done.err)
        wait_until(lambda: c.cli("set", "a", "1").code, 30, "logins are on")
        with wire.Connection(node.port) as w, \
                counts([node], {"native read rejected": 1}):
            report(w, failed)
            w.get("a")
