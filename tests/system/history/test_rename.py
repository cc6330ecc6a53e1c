"""test_rename.py - large values that change their slot while archiving."""
from contextlib import closing

from cluster import Cluster, expect
from harness import test
from history.agents import Agent, ask
from resp import Resp


@test
def renames_keep_their_order_while_archiving():
    with Cluster(nodes=1, groups=1) as c:
        ask(c, "archive", "start")
        with Agent(c) as agent, closing(Resp(c.nodes[1].redis_port)) as r:
            agent.wait_said("base_finished")
            r.ask("RPUSH", "a", *(f"{i:0100}" for i in range(500)))
            r.ask("SETBIT", "bits", "8000000", "1")
            script = "return redis.call('rename', KEYS[1], KEYS[2])"
            replies = r.pipeline([
                ("RENAME", "a", "b"), ("RPUSH", "b", "x"), ("RPUSH", "a", "x"),
                ("MULTI",), ("RENAMENX", "b", "c"), ("EXEC",),
                ("RPUSH", "c", "x"),
                ("EVAL", script, "2", "c", "d"), ("RPUSH", "d", "x"),
                ("RENAME", "bits", "moved"), ("BITCOUNT", "moved")])
            expect(replies == ["OK", 501, 1, "OK", "QUEUED", [1], 502,
                               "OK", 503, "OK", 1], replies)
