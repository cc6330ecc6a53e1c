"""A standby whose agent is stuck in the middle of a transaction."""
import contextlib
import select
import threading

from cluster import Cluster, expect
from harness import test
from proxy import Proxy
from resp import Resp, encode
from standby.regions import primary, start_agent, wait_caught_up

KEYS = [f"account{i}" for i in range(16)]
BYTES = 100_000
LENGTHS = """local n = {}
    for i, key in ipairs(KEYS) do n[i] = redis.call('STRLEN', key) end
    return n"""


class Pinch(Proxy):
    """Passes `room` more bytes of requests, and the rest once it is `open`."""

    def __init__(self, target):
        self.room, self.open = float("inf"), threading.Event()
        super().__init__(target, 0, 0)

    def _pass(self, source, sink, pair, replies):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.room -= 0 if replies else len(data)
                if not replies and self.room < 0:
                    self.open.wait()
                sink.sendall(data)
        self._cut(pair)


def begin(port, *commands):
    r = Resp(port)
    r.socket.sendall(b"".join(map(encode, commands)))
    return r, len(commands)


def finish(r, count):
    return [r.read() for _ in range(count)][-1]


@test(plain="its proxy counts the bytes of pages")
def a_standby_shows_no_half_of_a_transaction():
    """Also breaks if a stuck agent stops the reads of single keys."""
    with primary((1, 1)) as east, \
            Cluster(1, 3, init=["--standby"], start=False) as west, \
            contextlib.closing(Pinch(west.nodes[1].port)) as pinch:
        west.nodes[1].extra += ["--advertise-client", pinch.endpoint]
        west.start()
        port = west.nodes[1].redis_port
        with start_agent(west, path=east.agent.path,
                         endpoint=pinch.endpoint) as west.agent:
            wait_caught_up(east, west)
            pinch.room = len(KEYS) * BYTES * 2 // 3
            Resp(east.nodes[1].redis_port).ask(
                "MSET", *(x for key in KEYS for x in (key, "x" * BYTES)))
            west.agent.wait(lambda: pinch.room < 0, "the run is under way")
            single = Resp(port)
            west.agent.wait(
                lambda: set(single.pipeline([("STRLEN", key) for key in KEYS]))
                == {0, BYTES}, "single keys show a part of the run")
            reads = [
                (begin(port, ("MGET", *KEYS)), [b"x" * BYTES] * len(KEYS)),
                (begin(port, ("EXISTS", *KEYS)), len(KEYS)),
                (begin(port, ("MULTI",), *(("STRLEN", key) for key in KEYS),
                       ("EXEC",)), [BYTES] * len(KEYS)),
                (begin(port, ("EVAL", LENGTHS, len(KEYS), *KEYS)),
                 [BYTES] * len(KEYS)),
                (begin(port, ("DBSIZE",)), len(KEYS) + 1)]
            expect(not select.select([reads[0][0][0].socket], [], [], 0.2)[0],
                   "MGET does not wait")
            pinch.open.set()
            for read, want in reads:
                got = finish(*read)
                expect(got == want, str(got)[:200])
