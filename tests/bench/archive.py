"""archive.py - the archive's lag under load, and the time to catch up.

The lag is the age of the newest restore point, as the cluster reports it. With
--delay-ms, the archive is on an S3 server that answers that much later."""
import contextlib
import sys
import time

import common
import scrape
from backups.s3_server import s3_server
from cluster import Cluster, expect, program
from history.agents import Agent, ask


def lag(c: Cluster) -> float:
    time.sleep(0.13)  # not in step with the cuts
    _, text = scrape.fetch(c.nodes[1], "/metrics")
    return time.time() - max(
        (value for name, labels, value in scrape.samples(text)
         if name == "coatcheck_archive_restorable_timestamp_seconds"),
        default=0)


def measure_lag(c: Cluster, agent: Agent, seconds: int) -> None:
    cpu = common.cpu_seconds([agent.process])
    end, lags = time.monotonic() + seconds, []
    while time.monotonic() < end:
        lags.append(lag(c))
    cpu = common.cpu_seconds([agent.process]) - cpu
    print(f"lag: median {sorted(lags)[len(lags) // 2]:.2f} s, maximum "
          f"{max(lags):.2f} s; the agent uses {cpu / seconds:.1%} of a core, "
          f"{agent.peak_mib()} MiB")


def measure_catch_up(c: Cluster, agent: Agent, seconds: int) -> None:
    agent.stop()
    time.sleep(seconds)
    start = time.monotonic()
    agent.start()
    agent.wait(lambda: lag(c) < 2, "the agent catches up")
    print(f"caught up {time.monotonic() - start:.1f} s after an outage of "
          f"{seconds} s, with {agent.peak_mib()} MiB")
    expect(agent.said().count("timeline_created") == 1, agent.said())


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--rate", type=common.positive(int), default=10000,
                   help="writes per second (10000)")
    p.add_argument("--seconds", type=common.positive(int), default=30,
                   help="of the measurement, and of the outage (30)")
    p.add_argument("--delay-ms", type=common.positive(int),
                   help="of each request to the storage; needs micromamba")
    o = p.parse_args()
    common.begin(o)
    with Cluster(nodes=3, groups=o.groups) as c, \
            (s3_server(o.delay_ms / 1000) if o.delay_ms
             else contextlib.nullcontext()), \
            Agent(c, location=o.delay_ms and "vault:prod") as agent:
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
