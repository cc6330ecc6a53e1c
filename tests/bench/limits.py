"""limits.py - one user's write latency while another user floods the node.

Each flood runs without and with a limit. The ratio compares the p99 with that
of a quiet period just before the flood."""
import subprocess
import sys
import time

import common
from cluster import Cluster, expect, program
from resp import Resp
from scrape import metric
from security.test_users import add, done, log_in, redis_as


def floods(c: Cluster, token: str) -> dict[str, list[str]]:
    """The command line of each flood."""
    node = c.nodes[1]
    redis = ["redis-benchmark", "-h", node.host, "-p", str(node.redis_port),
             "--user", "noisy", "-a", token, "-q", "-l", "-n", "1000000000",
             "-t", "set"]
    return {
        "Redis, 50 x 64": [*redis, "-c", "50", "-P", "64"],
        "Redis, 64 KiB": [*redis, "-c", "20", "-d", "65536"],
        "native, 16 x 256": [
            "env", "COATCHECK_USER=noisy", f"COATCHECK_PASSWORD={token}",
            program("coatcheck"), "--endpoint", c.endpoints, "bench", "-t",
            "set", "-c", "16", "-P", "256", "-d", "3600"],
    }


def p99_ms(client: Resp, seconds: float) -> float:
    """Writes one key at a time, with pauses."""
    waits, end = [], time.monotonic() + seconds
    while (begin := time.monotonic()) < end:
        reply = client.ask("SET", f"quiet:{len(waits) % 100}", "v")
        waits.append(time.monotonic() - begin)
        expect(reply == "OK", f"SET: {reply}")
        time.sleep(0.002)
    return 1000 * common.percentile(waits, 99)


def counters(c: Cluster) -> tuple[float, float]:
    return (common.cpu_seconds(common.processes(c)),
            sum(metric(node, "coatcheck_limit_refused_total")
                for node in c.nodes.values()))


def measure(c: Cluster, flood: list[str], seconds: float) -> list[str]:
    """Returns the figures of one row."""
    client = redis_as(c.nodes[1], "root")
    common.settle(c)
    quiet = p99_ms(client, seconds)
    with common.running(flood, subprocess.DEVNULL) as process:
        p99_ms(client, 1)
        before = counters(c)
        beside = p99_ms(client, seconds)
        cpu, refused = ((b - a) / seconds for a, b in zip(before, counters(c)))
        expect(process.poll() is None, "the flood has ended early")
    client.close()
    return [f"{quiet:.2f}", f"{beside:.2f}", f"{beside / quiet:.2f}",
            f"{cpu:.2f}", f"{refused:.0f}"]


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--nodes", type=common.positive(int), default=3)
    p.add_argument("--seconds", type=common.positive(float), default=10)
    p.add_argument("--requests", default="500", help="the limit")
    p.add_argument("--bytes", default="2M", help="the limit")
    p.add_argument("--limited-only", action="store_true")
    o = p.parse_args()
    common.need({"redis-benchmark": "redis-tools"})
    common.begin(o)
    limits, rows = [(o.requests, o.bytes), ("none", "none")], []
    with Cluster(o.nodes, o.groups) as c:
        c.wait_homes()
        add(c, "root", "admin")
        log_in(c, "root")
        add(c, "noisy", "writer")
        token = done(c, "token", "create", "noisy", "bench").text.strip()
        for requests, size in limits[:1] if o.limited_only else limits:
            done(c, "user", "limit", "noisy", "--requests", requests,
                 "--bytes", size)
            rows += [[name, requests, size, *measure(c, flood, o.seconds)]
                     for name, flood in floods(c, token).items()]
    common.print_table(["flood", "requests", "bytes", "quiet p99, ms",
                        "p99, ms", "ratio", "server cores", "refused/s"], rows)
    return 0


if __name__ == "__main__":
    sys.exit(main())
