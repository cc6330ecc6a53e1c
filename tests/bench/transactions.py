"""transactions.py - work across groups, beside the same work within a group.

Three nodes and 50 clients, a third of them at each node. The two sides of a row
take turns; a figure is the median of these pairs. Server CPU is user+sys of all
daemons, from /proc, divided by the operations.

  multi, mset  each key in another group, beside keys that share a hash tag
  bullmq       a queue without a hash tag in database 0, beside database 1
  set, get     beside the daemon of --baseline. Without that option both sides
               are the same, and the ratio shows the noise"""
import contextlib
import itertools
import os
import random
import select
import statistics
import sys
import time

import common
import cluster
from cluster import Cluster, expect
from resp import encode
from spread import Placement, connect

CLIENTS = 50
REQUESTS = 10_000  # distinct requests per load in LOADS
VALUE = b"v" * 16
WARM = 0.25        # seconds of warm-up before each measurement
MODULES = os.path.join(common.HERE, "../system/clients/node_modules")

# For each row: keys per request, a command builder and the expected reply.
LOADS = {
    "multi": (2, lambda a, b: [("MULTI",), ("SET", a, VALUE), ("SET", b, VALUE),
                               ("EXEC",)],
              b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n"),
    "mset": (4, lambda *keys: [("MSET", *(word for key in keys
                                          for word in (key, VALUE)))],
             b"+OK\r\n"),
    "set": (1, lambda key: [("SET", key, VALUE)], b"+OK\r\n"),
    "get": (1, lambda key: [("GET", key)], b"$16\r\n%s\r\n" % VALUE),
}
TITLES = {"multi": "MULTI of two keys", "mset": "MSET of four keys",
          "bullmq": "BullMQ, jobs", "set": "SET", "get": "GET"}


def rates_of(c, requests, reply):
    """Run the clients, each with one request in flight, and yield their rate
    four times a second. redis-benchmark cannot send MULTI."""
    nodes, requests = list(c.nodes.values()), itertools.cycle(requests)
    with contextlib.ExitStack() as stack:
        poll, sockets, got = stack.enter_context(select.epoll()), {}, {}
        for i in range(CLIENTS):
            s = stack.enter_context(
                contextlib.closing(connect(nodes[i % len(nodes)], 0))).socket
            s.setblocking(True)  # a timeout would cost a poll() for each call
            sockets[s.fileno()], got[s.fileno()] = s, b""
            poll.register(s, select.EPOLLIN)
            s.sendall(next(requests))
        while True:
            start, done = time.monotonic(), 0
            while time.monotonic() < start + 0.25:
                for fd, _ in poll.poll(0.25):
                    more = sockets[fd].recv(4096)
                    got[fd] += more
                    if got[fd] == reply:
                        got[fd], done = b"", done + 1
                        sockets[fd].sendall(next(requests))
                    else:
                        expect(more and reply.startswith(got[fd]),
                               f"the reply is {got[fd]}")
            yield done / (time.monotonic() - start)


def side_of(c, row, tagged=False):
    """Creates the keys. Returns a function that runs the load for some seconds
    and returns the rate and the server CPU per operation in microseconds."""
    count, commands, reply = LOADS[row]
    placement = Placement(c)
    keys = [[f"{{{i}}}{row}:{k}" for k in range(count)] if tagged else
            placement.apart(*(f"{row}:{i}:{k}" for k in range(count)), first=i)
            for i in range(REQUESTS)]
    random.Random(1).shuffle(keys)
    with contextlib.closing(connect(c.nodes[1], 0)) as r:
        replies = r.pipeline([("SET", k, VALUE) for some in keys for k in some])
        expect(set(replies) == {"OK"}, f"SET: {set(replies)}")
    requests = [b"".join(map(encode, commands(*some))) for some in keys]

    def turn(seconds):
        with contextlib.closing(rates_of(c, requests, reply)) as rates:
            return common.steady(rates, common.processes(c), WARM, seconds)
    return turn


def bullmq_side(c, database):
    """Like side_of(), for BullMQ. Each run uses a new queue."""
    urls = [f"redis://{node.host}:{node.redis_port}/{database}"
            for node in c.nodes.values()]
    names = (f"queue{i}" for i in itertools.count())

    def turn(seconds):
        with common.running(
                ["env", f"NODE_PATH={MODULES}", "node",
                 os.path.join(common.HERE, "bullmq_rate.js"), next(names),
                 str(CLIENTS), *urls]) as load:
            return common.steady(common.reports(load, rb"rate=(\d+)\n"),
                                 common.processes(c), 3 * WARM, seconds)
    return turn


def sides(row, c, baseline):
    """Returns the baseline's label, the baseline and the side under test."""
    if row == "bullmq":
        return "database 1", bullmq_side(c, 1), bullmq_side(c, 0)
    it = side_of(c, row)
    if row in ("multi", "mset"):
        return "a hash tag", side_of(c, row, tagged=True), it
    return ("--baseline", side_of(baseline, row), it) if baseline else \
        ("itself", it, it)


def measure(row, c, baseline, o):
    beside, *turns = sides(row, c, baseline)
    base, it = zip(*([turn(o.duration) for turn in turns]
                     for _ in range(o.pairs)))
    ratios = sorted(b[0] / a[0] for a, b in zip(base, it))

    def figures(side):
        rate, cpu = map(statistics.median, zip(*side))
        return f"{rate:>7.0f} {cpu:>6.1f}"
    print(f"{TITLES[row]:<17} {figures(it)}  {beside:<10} {figures(base)}  "
          f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to "
          f"{ratios[-1]:.2f})", flush=True)


def start(stack, o, daemon="coatcheckd"):
    c = stack.enter_context(Cluster(nodes=3, groups=o.groups, start=False))
    for node in c.nodes.values():
        node.daemon = daemon
    c.start()
    c.wait_homes()
    return c


def main():
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--only", nargs="+", choices=TITLES, default=list(TITLES),
                   help="these rows")
    p.add_argument("--pairs", type=common.positive(int), default=3,
                   help="for each row")
    p.add_argument("--duration", type=common.positive(float), default=1.25,
                   help="seconds of a turn that are measured")
    p.add_argument("--baseline", metavar="COATCHECKD",
                   help="another build's daemon, to compare SET and GET with")
    o = p.parse_args()
    if o.baseline and not os.path.isfile(o.baseline):
        p.error(f"--baseline: {o.baseline} is not a file")
    if "bullmq" in o.only:
        common.need({"node": "nodejs"}, " (version 26 or later)")
        if not os.path.isdir(os.path.join(MODULES, "bullmq")):
            sys.exit("missing: BullMQ; to install it, run: deploy/setup test")
    common.begin(o)
    with contextlib.ExitStack() as stack:
        c, baseline = start(stack, o), None
        if o.baseline:
            cluster.add_daemon("baseline", o.baseline, ())
            baseline = start(stack, o, "baseline")
        print(f"{f'{CLIENTS} clients':<17} {'ops/s':>7} {'CPU us':>6}  "
              f"{'beside':<10} {'ops/s':>7} {'CPU us':>6}  ratio of rates")
        for row in o.only:
            measure(row, c, baseline, o)


if __name__ == "__main__":
    main()
