"""archive.py - the archive's lag under load, and the time to catch up.

The lag is the age of the newest restore point, as the cluster reports it. With
--delay-ms, the archive is on a WebDAV server that answers that much later."""
import contextlib
import os
import socket
import socketserver
import sys
import threading
import time
from collections.abc import Iterator

import common
import scrape
from cluster import Cluster, expect, free_base_port, program
from history.agents import Agent, ask

METHODS = (b"GET /", b"PUT /", b"MKCOL /", b"PROPFIND /", b"MOVE /",
           b"DELETE /")


def relay(source: socket.socket, target: socket.socket, delay: float) -> None:
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(1 << 20):
            if data.startswith(METHODS):
                time.sleep(delay)
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


@contextlib.contextmanager
def slow_remote(folder: str, delay: float) -> Iterator[dict]:
    """Serves `folder`, and yields the arguments for an Agent."""
    port = free_base_port(1) + 10

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError), \
                    socket.create_connection(("127.0.0.1", port)) as server:
                threading.Thread(target=relay, args=(server, self.request, 0),
                                 daemon=True).start()
                relay(self.request, server, delay)

    class Proxy(socketserver.ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 128

    with open(os.path.join(folder, "webdav.log"), "wb") as log, \
            common.running(["rclone", "serve", "webdav", folder, "--addr",
                            f"127.0.0.1:{port}"], log), \
            Proxy(("127.0.0.1", 0), Handler) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield {"location": "slow:archive", "environment": {
            "RCLONE_CONFIG_SLOW_TYPE": "webdav",
            "RCLONE_CONFIG_SLOW_URL": "http://%s:%d" % proxy.server_address}}
        proxy.shutdown()


def lag(c: Cluster) -> float:
    time.sleep(0.13)  # not in step with the cuts
    _, text = scrape.fetch(c.nodes[1], "/metrics")
    return time.time() - max(
        (value for name, labels, value in scrape.samples(text)
         if name == "coatcheck_archive_restorable_timestamp_seconds"),
        default=0)


def measure_lag(c: Cluster, agent: Agent, seconds: int) -> None:
    before = set(agent.files("*/log/*/*"))
    cpu = common.cpu_seconds([agent.process])
    end, lags = time.monotonic() + seconds, []
    while time.monotonic() < end:
        lags.append(lag(c))
    cpu = common.cpu_seconds([agent.process]) - cpu
    size = sum(map(os.path.getsize, set(agent.files("*/log/*/*")) - before))
    print(f"lag: median {sorted(lags)[len(lags) // 2]:.2f} s, maximum "
          f"{max(lags):.2f} s; {size / seconds / 1024:.0f} KiB/s stored; the "
          f"agent uses {cpu / seconds:.1%} of a core, {agent.peak_mib()} MiB")


def measure_catch_up(c: Cluster, agent: Agent, seconds: int) -> None:
    agent.stop()
    time.sleep(seconds)
    start = time.monotonic()
    agent.start()
    agent.wait(lambda: lag(c) < 2, "the agent catches up")
    print(f"caught up {time.monotonic() - start:.1f} s after an outage of "
          f"{seconds} s, with {agent.peak_mib()} MiB")
    expect(len(agent.timelines()) == 1, "there is a gap: " + agent.said())


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--rate", type=common.positive(int), default=10000,
                   help="writes per second (10000)")
    p.add_argument("--seconds", type=common.positive(int), default=30,
                   help="of the measurement, and of the outage (30)")
    p.add_argument("--delay-ms", type=common.positive(int),
                   help="of each request to the storage; needs rclone")
    o = p.parse_args()
    common.begin(o)
    with Cluster(nodes=3, groups=o.groups) as c, \
            (slow_remote(c.folder, o.delay_ms / 1000) if o.delay_ms
             else contextlib.nullcontext({})) as where, \
            Agent(c, **where) as agent:
        c.wait_homes()
        ask(c, "archive", "start")
        agent.wait(lambda: lag(c) < 2, "the first base")
        with common.running([program("coatcheck"), "-e", c.endpoints, "bench",
                             "-t", "set", "-P", "16", "-r", str(o.rate),
                             "-d", str(2 * o.seconds + 10)]) as load:
            measure_lag(c, agent, o.seconds)
            measure_catch_up(c, agent, o.seconds)
            print(load.communicate()[0].decode())
    return 0


if __name__ == "__main__":
    sys.exit(main())
