"""test_script_context.py - scripts that share a batch see the time, random
numbers and subscribers as on one server."""
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, expect, wait_until
from harness import test
from redis_txn.test_scripts import same
from resp import Resp

NOW = "local t = redis.call('time') local now = t[1] * 1e6 + t[2] "
SPREAD = [f"other{i}" for i in range(8)]  # keys of several groups


def from_many_clients(c, source, keys, rounds, burst):
    """Runs a script on each key, both in its group and across groups."""
    def client(i):
        r = Resp(c.nodes[1 + i % len(c.nodes)].redis_port)
        others = SPREAD * (i % 2)
        return [reply for k in range(rounds) for reply in r.pipeline(
            [("EVAL", source, 1 + len(others), keys[k % len(keys)], *others)]
            * (burst if i < 2 else 1))]
    with ThreadPoolExecutor(6) as pool:
        return sum(pool.map(client, range(6)), [])


@test(ci=True)
def scripts_of_a_batch_share_neither_time_nor_chance():
    """Breaks if a rate limiter's members collide, or if scripts that name keys
    after their own microsecond never settle on them."""
    with Cluster(nodes=1, groups=3) as c:
        r = Resp(c.nodes[1].redis_port)
        seen = sorted(from_many_clients(
            c, NOW + "return {redis.call('incr', KEYS[1]), now}", ["n"],
            40, 50))
        times = [now for _, now in seen]
        same(times, sorted(set(times)))
        keys = r.pipeline([("EVAL", NOW + "local key = t[1] .. '.' .. t[2] "
                            "redis.call('set', key, 1) return key", 0)] * 100)
        same(r.ask("DEL", *keys), 100)
        r.ask("SADD", "set", *range(1000))
        for others in ([], SPREAD):
            for draw in ("math.random(1e9)", "os.clock() * 1e6",
                         "redis.call('srandmember', KEYS[1])",
                         "redis.call('spop', KEYS[1])"):
                drawn = r.pipeline([("EVAL", f"local x = {draw} "
                                     "math.randomseed(1) return x",
                                     1 + len(others), "set", *others)] * 40)
                expect(len(set(drawn)) > 20, f"{draw} repeats: {drawn}")


@test(ci=True)
def publish_in_a_script_counts_subscribers():
    """Breaks if a script misses a subscriber of any node, also after a restart,
    or keeps counting one that has left."""
    source = ("return {redis.call('publish', 'news', 1), "
              "redis.call('spublish', 'news', 1), "
              "redis.call('publish', 'x', 1)}")
    with Cluster(nodes=3, groups=3) as c:
        def counted(wanted):
            r = Resp(c.nodes[1].redis_port)
            for keys in (SPREAD, *([key] for key in SPREAD)):
                wait_until(lambda: r.ask("EVAL", source, len(keys), *keys) ==
                           wanted, 60, f"the counts {wanted}")
        listeners = [Resp(c.nodes[i].redis_port) for i in (1, 2, 3, 3)]
        for r, command in zip(listeners, ("SUBSCRIBE news", "SUBSCRIBE news",
                                          "PSUBSCRIBE n*", "SSUBSCRIBE news")):
            r.ask(*command.split())
        counted([3, 1, 0])
        listeners[3].close()
        counted([3, 0, 0])
        for node in (c.nodes[1], c.nodes[2]):
            node.kill()
            node.start().wait_ready()
        counted([1, 0, 0])


@test(full=True, alone="a message that is 0.8 s late can be overtaken")
def messages_of_scripts_arrive_in_commit_order():
    """Breaks if the messages of a group's leader and of the coordinator
    overtake each other."""
    with Cluster(nodes=3, groups=3) as c:
        c.wait_homes()
        listeners = [Resp(node.redis_port) for node in c.nodes.values()]
        for r in listeners:
            r.ask("PSUBSCRIBE", "room*")
        from_many_clients(
            c, "redis.call('publish', KEYS[1], redis.call('incr', KEYS[1]))",
            [f"room{i}" for i in range(4)], 1500, 1)
        for r in listeners:
            last = {}
            r.send("PING")
            while (message := r.read())[0] != b"pong":
                room, n = message[2], int(message[3])
                expect(n > last.get(room, 0), f"{room}: {n} after {last}")
                last[room] = n
            same(len(last), 4)
