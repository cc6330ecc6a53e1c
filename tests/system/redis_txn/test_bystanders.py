"""test_bystanders.py - other clients of slots that a large transaction has
locked."""
import contextlib
import http.client
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, Skipped, expect, wait_until
from harness import test
from monitoring.test_alarms import slow_syncs
from resp import Error, Resp

INCR = "return redis.call('incr', KEYS[1])"
PIPELINES = [
    [("GET", "{a}n")],
    [("MGET", "{a}n", "{b}n")],
    [("INCR", "{a}n"), ("GET", "{a}n"), ("INCR", "{a}n")],
    [("EVAL", INCR, 1, "{a}n")],
    [("MULTI",), ("INCR", "{a}n"), ("INCR", "{b}n"), ("EXEC",)],
]
INCREMENTS = 6  # per node, including the one over HTTP


def over_redis(node, commands):
    with contextlib.closing(Resp(node.redis_port, seconds=300)) as r:
        replies = r.pipeline(commands)
    expect(not any(isinstance(reply, Error) for reply in replies),
           f"{commands[0][0]} at node {node.number}: {replies}")


def over_http(node, target, headers, statuses):
    with contextlib.closing(http.client.HTTPConnection(
            node.host, node.http_port, 300)) as web:
        # Recording an Idempotency-Key waits for no lock, but may time out
        # during the elections that these disks can cause.
        for _ in range(10):
            web.request("POST", "/v1/kv/%7Ba%7D" + target, headers=headers)
            response = web.getresponse()
            body = response.read()
            if b"could not be recorded" not in body:
                break
        expect(response.status in statuses, f"{target}: {body}")


@test(full=True, plain="it speaks plain HTTP")
def bystanders_outwait_a_large_transaction():
    """Breaks if a request fails, or is executed twice, because slow disks keep
    its slot locked beyond the frontends' timeouts."""
    large = [("MULTI",), *(("SET", f"{{a}}{i}", "v" * 100_000)
                           for i in range(400)), ("EXEC",)]
    with Cluster(3, 2, options=["--http-api", "--memory-mib", "1024"]) as c, \
            contextlib.ExitStack() as stack, ThreadPoolExecutor(32) as pool:
        c.wait_homes()
        tracers = [stack.enter_context(slow_syncs(node))
                   for node in c.nodes.values()]
        jobs = [pool.submit(over_redis, c.nodes[1], large)]
        wait_until(lambda: jobs[0].done() or c.status()["locks"], 90, "locks")
        if any(tracer.poll() is not None for tracer in tracers):
            raise Skipped("strace cannot attach")
        for number, node in c.nodes.items():
            jobs += [pool.submit(over_redis, node, p) for p in PIPELINES]
            jobs += [pool.submit(over_http, node, "n?incr=1", headers, [200])
                     for headers in ({}, {"Idempotency-Key": f"key-{number}"})]
        over_http(c.nodes[1], "m?incr=1&timeout_ms=2000", {}, [503, 504])
        for job in jobs:
            job.result()
        expect(int(c.get("{a}n")) == INCREMENTS * len(c.nodes), "each once")


@test(plain="it speaks plain HTTP")
def reads_of_other_keys_pass_a_slow_transaction():
    """Breaks if a read on any port waits for the lock of its slot, although the
    transaction does not use its key."""
    endless = ("redis.call('mset', KEYS[1], 1, KEYS[2], 1) "
               "redis.log(redis.LOG_WARNING, 'locked') while true do end")
    large = "v" * 300_000  # so that it starts in the slow lane
    with Cluster(1, 2, options=["--http-api"]) as c:
        node = c.nodes[1]
        r, slow = Resp(node.redis_port), Resp(node.redis_port)
        web = http.client.HTTPConnection(node.host, node.http_port, 60)
        r.ask("MSET", "{a}other", "a", "{b}other", "b")
        slow.send("EVAL", endless, 2, "{a}n", "{b}n", large)
        wait_until(lambda: "script_says" in node.said(), 30, "locks")
        web.request("GET", "/v1/kv/%7Ba%7Dother")
        reads = [("GET", "{a}other"), ("STRLEN", "{b}other"),
                 ("MGET", "{a}other", "{b}other", "{b}absent")]
        # An ordered pipeline would be a transaction itself, and wait.
        read = [web.getresponse().read(), c.get("{a}other"),
                *(r.ask(*words) for words in reads),
                *Resp(node.cluster_port).pipeline(reads)]
        expect(read == [b"a", b"a", *[b"a", 1, [b"a", b"b", None]] * 2], read)
        wait_until(lambda: r.ask("SCRIPT", "KILL") == "OK", 4, "it still runs")
        expect("killed" in slow.read(), "it is killed")
        web.close()
