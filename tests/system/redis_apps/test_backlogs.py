"""test_backlogs.py - job queues with backlogs of large jobs, and the long
replies of the scripts that move them."""
import contextlib
import os

import backlog
from capacity.test_redis_limits import ALONE, MOVE_DUE
from cluster import Cluster, expect, wait_until
from harness import test
from monitoring.test_alarms import metric
from resp import Error, Resp, encode
from spread import Placement

AS_DEPLOYED = ("--http-api", "--http-console", "--segment-mib", "64",
               "--segment-fill-mib", "64")
RETURN_DUE = MOVE_DUE.replace("return #due", "return due")
LONG = """local reply = {redis.call('incr', KEYS[1])}
for i = 1, tonumber(ARGV[1]) do reply[i + 1] = i .. ('x'):rep(ARGV[2]) end
return reply"""
MB = 1_000_000


def coordinator_first(c):
    """The nodes, beginning with the one that coordinates database 0."""
    c.wait_homes()
    a, b = Placement(c).apart("a", "b")
    expect(Resp(c.nodes[1].redis_port).ask("MSET", a, 1, b, 1) == "OK", "MSET")
    return sorted(c.nodes.values(), key=lambda node: -metric(
        node, "coatcheck_coordinated_transactions_total"))


def is_cut_short(r, size):
    try:
        return len(r.file.read(size)) < size
    except ConnectionResetError:
        return True


def register(name):
    def works():
        """Breaks if a job of 5 KB or 1 MB is lost, damaged or stuck when it is
        delayed, retried or given up, or when the coordinator's node dies."""
        with Cluster(3, 6, options=AS_DEPLOYED) as c:
            victim, entry, _ = coordinator_first(c)
            print("   ", backlog.work_through(
                name, f"redis://127.0.0.1:{entry.redis_port}",
                c.without(victim.number, asleep=False)))
    works.__name__ = f"{name}_loses_no_large_job_while_a_node_is_killed"
    test(works, full=True, alone=ALONE)


for each in backlog.DRIVERS:
    register(each)


@test(full=True, alone=ALONE)
def a_script_moves_and_returns_more_than_16_mib_of_jobs():
    """Breaks if Laravel's script is refused, as it then would be every time."""
    with Cluster(3, 3, options=("--memory-mib", "1024")) as c:
        r = Resp(coordinator_first(c)[1].redis_port)
        for keys, count, size in ((Placement(c).apart(*"drn"), 5000, 5000),
                                  (("{q}d", "{q}r", "{q}n"), 40, MB)):
            jobs = [os.urandom(size) for _ in range(count)]
            r.pipeline([("ZADD", keys[0], *row) for row in enumerate(jobs)])
            said = r.ask("EVAL", RETURN_DUE, 3, *keys, count)
            expect(said == jobs, f"{str(said):.200}")
            expect(r.ask("LRANGE", keys[1], 0, -1) == jobs and
                   not r.ask("EXISTS", keys[0]), "the jobs have moved")


@test(full=True, alone=ALONE)
def long_replies_of_scripts_keep_their_order_and_their_limits():
    """Breaks if a long reply is interleaved with others, if a script runs
    although there is no memory for its reply, or if a disconnected client
    keeps that memory."""
    def script(count, size=MB):
        return "EVAL", LONG, 1, "runs", count, size

    def reply(run, count):
        return [run, *(b"%d" % (i + 1) + b"x" * MB for i in range(count))]

    # This leaves 64 MiB for long replies.
    with Cluster(3, 3, options=("--memory-mib", "512")) as c:
        first, second, _ = coordinator_first(c)
        for node in first, second:
            r = Resp(node.redis_port)
            r.ask("DEL", "runs")
            said = r.pipeline([script(18), script(1), ("GET", "runs"),
                               script(20), script(19), ("PING",)])
            expect(said == [reply(1, 18), reply(2, 1), b"2", reply(3, 20),
                            reply(4, 19), "PONG"], [str(x)[:99] for x in said])
        for command in script(70), script(1, 18 * MB):
            expect("nothing was written" in r.ask(*command), "too large")

        with contextlib.closing(Resp(second.redis_port)) as stalled:
            stalled.send(*script(60))
            expect(stalled.file.readline() == b"*61\r\n", "it has begun")
            said = r.ask(*script(18))
            refused = isinstance(said, Error) and said.startswith("LOADING")
            # On a slow machine, the stalled reply may have expired first.
            if not refused:
                expect(said == reply(6, 18), f"{str(said):.99}")
                expect(is_cut_short(stalled, 60 * MB), "both replies had room")
        if refused:
            wait_until(lambda: not isinstance(r.ask(*script(18)), Error), 4,
                       "room")
        expect(r.ask("GET", "runs") == b"6", "refused scripts wrote nothing")

        r.send(*script(60))
        expect(r.file.readline() == b"*61\r\n", "it has begun")
        first.kill()
        expect(is_cut_short(r, 60 * MB), "the connection is closed")
        expect(c.get("runs") == b"7", "it was executed once")


@test(full=True, alone=ALONE)
def a_client_that_leaves_before_its_long_reply_frees_the_room():
    """Breaks if others get TRYAGAIN until the unclaimed reply expires."""
    # This leaves 64 MiB for long replies.
    with Cluster(3, 3, options=("--memory-mib", "512")) as c:
        a, b = Placement(c).apart("a", "b")
        script = "EVAL", LONG, 2, a, b, 35, MB
        for node in coordinator_first(c)[:2]:
            r = Resp(node.redis_port)
            r.ask("DEL", a)
            with contextlib.closing(Resp(node.redis_port)) as gone:
                gone.socket.sendall(encode(["PING"]) + encode(script))
                gone.socket.recv(1)  # closing with unread bytes sends a reset
            wait_until(lambda: r.ask("GET", a) == b"1", 20, "it has run")
            said = r.ask(*script)
            expect(said[0] == 2, f"{str(said):.99}")
