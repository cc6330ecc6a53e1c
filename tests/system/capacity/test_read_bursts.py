"""test_read_bursts.py - many clients ask for large or costly reads at once."""
import concurrent.futures
import contextlib
import pathlib
import re
import socket

import cgroups
from cluster import Cluster, expect, program
from harness import test
from resp import Resp, encode

LIMIT_MIB = 512
PAGE = b"x" * 100_000
KEYS = [f"page{i}" for i in range(20)]


@contextlib.contextmanager
def limited_cluster():
    """Starts a memory-limited cluster, and yields a function that connects to
    node 1."""
    with Cluster(start=False) as c, contextlib.ExitStack() as stack:
        def connect():
            return stack.enter_context(contextlib.closing(
                Resp(c.nodes[1].redis_port, seconds=240)))
        for node in c.nodes.values():
            node.prefix = cgroups.mock_limit(LIMIT_MIB)
        c.start()
        connect().pipeline([("SET", key, PAGE) for key in KEYS])
        yield connect
        if b"libjemalloc" not in pathlib.Path(
                program("coatcheckd")).read_bytes():
            return  # the limit does not hold under a sanitizer
        for n, node in c.nodes.items():
            text = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
            peak = int(re.search(r"VmHWM:\s+(\d+)", text)[1]) >> 10
            expect(peak < LIMIT_MIB, f"node {n} reached {peak} MiB")


def burst(connect, clients, commands):
    """Checks that many concurrent clients get the same replies as a single
    one."""
    expected = connect().pipeline(commands)
    expect(len(str(expected)) > 1_000_000, str(expected)[:200])

    def check(r):
        with contextlib.closing(r):
            replies = [r.read() for _ in commands]
        return None if replies == expected else str(replies)[:200]
    connections = [connect() for _ in range(clients)]
    for r in connections:
        r.socket.sendall(b"".join(map(encode, commands)))
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        wrong = list(filter(None, pool.map(check, connections)))
    expect(not wrong, f"{commands[0][0]}: {len(wrong)} like {wrong[:1]}")


@test(full=True, alone="a change of leader breaks off a reply in pieces")
def every_client_of_a_burst_gets_its_values():
    """Would break: all clients get TRYAGAIN, or a node exceeds its limit."""
    with limited_cluster() as connect:
        connect().pipeline([("RPUSH", "list", *[PAGE] * 60)])
        burst(connect, 400, [("MGET", *KEYS)])
        burst(connect, 300, [("MGET", *KEYS[:5])] * 4)
        burst(connect, 100, [("GET", key) for key in KEYS])
        burst(connect, 200, [("LRANGE", "list", 0, 19)])
        # This reply is large enough to be sent in pieces.
        burst(connect, 80, [("LRANGE", "list", 0, -1)])
        burst(connect, 100, [("MULTI",), ("MGET", *KEYS), ("EXEC",)])
        burst(connect, 400, [
            ("EVAL", "return redis.call('LRANGE', KEYS[1], 0, 19)", 1, "list")])


@test(full=True)
def clients_that_never_read_do_not_stop_a_burst():
    """Would break: unread replies use up the memory, and other clients
    fail."""
    with limited_cluster() as connect:
        for _ in range(30):
            s = connect().socket
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            s.sendall(encode(("MGET", *KEYS * 3)) + encode(("QUIT",)))
        burst(connect, 100, [("MGET", *KEYS)])


@test(full=True)
def a_reply_that_never_fits_is_not_to_be_retried():
    """Would break: cluster clients repeat an MGET that gets TRYAGAIN."""
    with Cluster(1, 2, start=False) as c:
        c.nodes[1].prefix = cgroups.mock_limit(256)
        c.start()
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            r.pipeline([("SET", key, PAGE) for key in KEYS])
            reply = str(r.ask("MGET", *KEYS * 15))[:100]
            expect(reply.startswith("ERR the reply is too large"), reply)


@test
def waiting_reads_do_not_see_their_connections_later_writes() -> None:
    """The reads take several turns of the loop. Breaks if one of them is lost
    in the queue, or if the write that follows it runs first."""
    with Cluster(nodes=1) as c, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(
            Resp(c.nodes[1].redis_port))) for _ in range(10)]
        for i, r in enumerate(clients):
            r.pipeline([("RPUSH", i, *range(4000))])
        for i, r in enumerate(clients):
            look = encode(("LPOS", i, "coat"))
            r.socket.sendall(look * 10 + encode(("LPUSH", i, "coat")) + look)
        for r in clients:
            replies = [r.read() for _ in range(12)]
            expect(replies == [None] * 10 + [4001, 0], f"got {replies}")


@test(ci=True)
def a_crowd_of_half_closed_clients_is_taken_for_gone() -> None:
    """A killed client only seems to have closed its sending side. Breaks if
    each of its endless scripts runs until the time limit."""
    with Cluster(nodes=1) as c, contextlib.ExitStack() as stack:
        other, *herd = [stack.enter_context(contextlib.closing(
            Resp(c.nodes[1].redis_port))) for _ in range(60)]
        other.pipeline([("SET", "k", 1)])
        for r in herd:
            r.socket.sendall(encode(("EVAL_RO", "while 1 do end", 1, "k")))
            r.socket.shutdown(socket.SHUT_WR)
        expect(other.ask("EVAL_RO", "return 1", 1, "k") == 1, "no reply")
        reply = str(herd[30].read())
        expect("closed its sending side" in reply, reply)
