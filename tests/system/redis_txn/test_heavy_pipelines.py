"""test_heavy_pipelines.py - pipelines that exceed an internal limit wait, and
keep their order."""
import concurrent.futures
import random
import subprocess

from cluster import Cluster, expect, program
from harness import test
from redis_txn.test_redis_multi import transaction
from resp import Error, Resp

MIB = 1 << 20


def create_document(r, key):
    """About 50 edits of it exceed the work limit of a log entry."""
    text = '{"n":[],"text":"%s"}' % ("x" * MIB)
    expect(r.ask("JSON.SET", key, "$", text) == "OK", "the document")


def run(r, commands):
    replies = r.pipeline(commands)
    errors = [reply for reply in replies if isinstance(reply, Error)]
    expect(not errors, f"{len(errors)} errors: {set(errors)}")
    return replies


@test
def pipelined_edits_beyond_an_entrys_limit_all_succeed():
    """Breaks if the next entry overtakes the edits that one had no room for,
    through the Redis port or the library."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        create_document(r, "doc")
        # The spaces spread the edits over several entries.
        edit = ("JSON.ARRAPPEND", "doc", ".n", "1" + " " * 2000)
        expect(run(r, [edit] * 200) == [*range(1, 201)], "Redis' order")
        done = subprocess.run([program("burst"), c.endpoints, "200", *edit],
                              capture_output=True, text=True, check=False)
        expect([*map(int, done.stdout.split())] == [*range(201, 401)],
               f"the library's order: {done.stderr}")


def mixed_pipeline(node, seed, steps):
    """Pushes to a list in every way, between commands that reach limits."""
    rng, r = random.Random(seed), Resp(node.redis_port, seconds=600)
    log, doc, value = (f"{{{seed}}}{name}" for name in ("log", "doc", "value"))
    push = "return redis.call('RPUSH', KEYS[1], ARGV[1])"
    create_document(r, doc)
    commands = [("SET", value, "v" * MIB)]
    for n in range(steps):
        commands += rng.choice([
            [("JSON.ARRAPPEND", doc, ".n", n)] * 70,
            [("GETEX", value, "EX", 1000)] * 20,
            [("SET", value, "w" * MIB), ("APPEND", value, "x")] * 3,
            [("EVAL", "return redis.call('LLEN', KEYS[1])", 1, log)] * 3,
            [("LLEN", log)]])
        commands += rng.choice([
            [("RPUSH", log, n)],
            [("EVAL", push, 1, log, n)],
            [("EVAL", "redis.call('INCR', 'far' .. ARGV[1]) " + push,
              1, log, n)],
            transaction(("RPUSH", log, n), ("APPEND", value, "y")),
            transaction(("RPUSH", log, n), ("INCR", f"far{n}"))])
    run(r, commands)
    expect(r.ask("LRANGE", log, 0, -1) == [b"%d" % n for n in range(steps)],
           "the order of the pushes")
    edits = [str(c[3]) for c in commands if c[0] == "JSON.ARRAPPEND"]
    expect(r.ask("JSON.GET", doc, ".n").decode() == f"[{','.join(edits)}]",
           "the order of the edits")


@test(full=True)
def mixed_heavy_pipelines_get_no_error():
    """Breaks if a refusal for work, reply space or a lock becomes an error
    next to scripts, transactions or large values."""
    with Cluster(3, 2) as c, concurrent.futures.ThreadPoolExecutor(6) as pool:
        clients = [pool.submit(mixed_pipeline, c.nodes[1 + i % 3], i, 40)
                   for i in range(6)]
        for client in clients:
            client.result()
