"""test_forwarded_reads.py - reads through a follower need no ReadIndex
round."""
from contextlib import closing

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from resp import Resp
from scrape import metric

READS = (
    (("GET", "a"), b"1"),
    (("MGET", "a", "b"), [b"1", b"2"]),
    (("HGET", "h", "f"), b"3"),
    (("KEYS", "a*"), [b"a"]),
    (("EVAL", "return redis.call('GET', KEYS[1])", "1", "a"), b"1"),
)


def read_in_every_way(node):
    """Reads through `node` by Redis and HTTP. Returns a lower bound for the
    number of reads that the leader sees."""
    with closing(Resp(node.redis_port)) as r:
        for command, wanted in READS:
            got = r.ask(*command)
            expect(got == wanted, f"{command}: {got}")
        got = r.pipeline([("SET", "p", "old"), ("SET", "p", "new"),
                          ("GET", "p"), ("GET", "b")])
        expect(got[2:] == [b"new", b"2"], f"the pipeline gave {got}")
    with Http(node) as h:
        got = h.request("GET", "/v1/kv/a")
        expect(got.body == b"1", got)
        got = h.request("GET", "/redis/get/a")
        expect(got.json() == {"result": "1"}, got)
    return len(READS) + 2  # the pipeline is one batch, which is logged


@test
def reads_that_a_voter_forwards_need_no_round():
    """Breaks if a forwarded read needs a second round trip, on any path or on
    an event loop that does not own the replica."""
    with Cluster(groups=1, options=API, start=False) as c:
        for node, threads in zip(c.nodes.values(), ("2", "3", "1")):
            node.extra += ["--threads", threads]
        c.start()
        c.wait_healthy()
        leader = c.nodes[c.wait_home(1)]
        with closing(Resp(leader.redis_port)) as r:
            r.ask("MSET", "a", "1", "b", "2")
            r.ask("HSET", "h", "f", "3")

        def count(how):
            return metric(leader, "coatcheck_reads_total", confirmed_by=how)

        def skips_rounds(node):
            rounds, forwards = count("round"), count("forward")
            reads = sum(read_in_every_way(node) for _ in range(3))
            return (count("forward") >= forwards + reads and
                    count("round") == rounds)

        followers = [node for node in c.nodes.values() if node is not leader]
        expect(c.nodes[3] in followers, "no follower has a single thread")
        # Retry for each follower, because an election may spoil an attempt.
        for node in followers:
            wait_until(lambda: skips_rounds(node), 30,
                       f"reads through node {node.number} without a round")
