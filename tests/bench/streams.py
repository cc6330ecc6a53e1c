"""streams.py - what a change stream costs, and how fast consumers catch up.

Writes values of 128 bytes without and with a stream, and restarts the nodes.
Consumers then read the stream from disk, while another client sends GETs."""
import subprocess
import sys
import time
from contextlib import ExitStack, closing

import common
from cluster import Cluster, expect, program
from history.test_streams import cursor_now, restart, set_stream
from http_client import API
from resp import Resp


def cpu_seconds(c: Cluster) -> float:
    return sum(node.cpu_seconds() for node in c.nodes.values())


def write(c: Cluster, label: str, count: int, depth: int) -> None:
    cpu = cpu_seconds(c)
    with closing(Resp(c.nodes[1].redis_port)) as r:
        for at in range(0, count, depth):
            replies = r.pipeline([["SET", f"key:{i}", "v" * 128]
                                  for i in range(at, min(at + depth, count))])
            expect(set(replies) == {"OK"}, set(replies))
    print(f"SET {label}: {(cpu_seconds(c) - cpu) / count * 1e6:.1f} µs of "
          "node CPU", flush=True)


def catch_up(c: Cluster, cursor: str, count: int, consumers: int) -> None:
    command = [program("coatcheck"), "-e", c.endpoints, "-k", "default",
               "watch", "--cursor", cursor, "-n", str(count)]
    cpu, start, waits = cpu_seconds(c), time.monotonic(), []
    with closing(Resp(c.nodes[1].redis_port)) as r, ExitStack() as stack:
        running = [
            stack.enter_context(common.running(command, subprocess.DEVNULL))
            for _ in range(consumers)]
        while not waits or any(p.poll() is None for p in running):
            began = time.monotonic()
            r.ask("GET", "key:0")
            waits.append(time.monotonic() - began)
            time.sleep(0.005)
        expect(not any(p.returncode for p in running), "a consumer failed")
    total = count * consumers
    print(f"{consumers} consuming: {total / (time.monotonic() - start):,.0f} "
          f"changes a second, {(cpu_seconds(c) - cpu) / total * 1e6:.2f} µs of "
          f"node CPU each; slowest GET {max(waits) * 1000:.1f} ms", flush=True)


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    for name, default, text in (("changes", 500000, "to write"),
                                ("depth", 100, "of the writer's pipeline"),
                                ("consumers", 16, "in the second reading")):
        p.add_argument(f"--{name}", type=common.positive(int), default=default,
                       help=f"{text} ({default})")
    o = p.parse_args()
    common.begin(o)
    with Cluster(nodes=3, groups=o.groups, options=API) as c:
        c.wait_homes()
        write(c, "without a stream", o.changes, o.depth)
        set_stream(c, "1h")
        cursor = cursor_now(c)
        write(c, "with a stream", o.changes, o.depth)
        restart(c)
        c.wait_homes()
        for consumers in 1, o.consumers:
            catch_up(c, cursor, o.changes, consumers)
    return 0


if __name__ == "__main__":
    sys.exit(main())
