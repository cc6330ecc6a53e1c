"""switchover.py - a standby's lag, and how long switches and promotions take.

Each cluster has three nodes. The archive is encrypted, on an S3 server that
answers each request after a delay. The load goes to the primary throughout."""
import argparse
import contextlib
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import common
from backups.s3_server import s3_server
from cluster import Cluster, expect, program
from history.agents import ask
from standby.regions import regions, role_of, wait_caught_up


@contextlib.contextmanager
def load(c: Cluster, o: argparse.Namespace) -> Iterator[None]:
    with common.running([program("coatcheck"), "-e", c.endpoints, "bench",
                         "-t", "set", "-P", "16", "-r", str(o.rate),
                         "-d", "3600"]) as process:
        time.sleep(5)
        expect(process.poll() is None, "the load has ended")
        yield


def sample_lag(standby: Cluster, seconds: int) -> list[float]:
    end, lags = time.monotonic() + seconds, []
    while time.monotonic() < end:
        lags.append(int(role_of(standby)["lag_ms"]) / 1000)
        time.sleep(0.13)  # not in step with the cuts
    return lags


def write_pause(old: Cluster, new: Cluster) -> float:
    """Switches, and returns the longest write of a client of both clusters."""
    longest = 0.0
    with ThreadPoolExecutor(1) as pool:
        switch = pool.submit(ask, new, "standby", "switch", "--from",
                             old.endpoints)
        while not switch.done():
            start = time.monotonic()
            old.set("probe", b"1", endpoint=f"{old.endpoints},{new.endpoints}")
            longest = max(longest, time.monotonic() - start)
            time.sleep(0.05)
    switch.result()
    return longest


def promotion(old: Cluster, new: Cluster) -> float:
    """Kills the primary, and returns the time until the standby has a write."""
    old.agent.kill()
    old.stop_all()
    start = time.monotonic()
    ask(new, "standby", "promote", "--force")
    new.set("probe", b"1")
    return time.monotonic() - start


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--rate", type=common.positive(int), default=5000,
                   help="writes per second (5000)")
    p.add_argument("--seconds", type=common.positive(int), default=10,
                   help="of lag samples before each switch (10)")
    p.add_argument("--switches", type=common.positive(int), default=5)
    p.add_argument("--delay-ms", type=int, default=80,
                   help="of each request to the storage (80)")
    o = p.parse_args()
    common.begin(o)
    lags: list[float] = []
    pauses = []
    shape = 3, o.groups
    with s3_server(o.delay_ms / 1000), \
            regions(shape, shape, "1s", location="vault:prod") as (old, new):
        for _ in range(o.switches):
            with load(old, o):
                lags += sample_lag(new, o.seconds)
                pauses.append(write_pause(old, new))
            old, new = new, old
            wait_caught_up(old, new)
        with load(old, o):
            promotions = [promotion(old, new)]
    common.print_table(["", "Median", "Maximum"], [
        [name, f"{statistics.median(values):.1f} s", f"{max(values):.1f} s"]
        for name, values in (("Lag", lags), ("Write pause", pauses),
                             ("Promotion", promotions))])
    return 0


if __name__ == "__main__":
    sys.exit(main())
