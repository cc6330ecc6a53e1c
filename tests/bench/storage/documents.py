"""documents.py - JSON beside hashes and Kvrocks, and Bloom filters; one node.

All writes are synced. The rows take turns, and a figure is the median of the
rounds. CPU time is the server's, per request."""
import json
import random
import statistics
import subprocess
import sys
import tempfile
from argparse import Namespace

import common
import cluster
from kvrocks import R, Server, kvrocks
from real_servers import VALKEY_9, conda_program
from resp import Resp

KEYS = 2000


def cart(items: int) -> str:
    return json.dumps({"user": "ann@example.com", "paid": False, "items": [
        {"sku": f"A-{i:06}", "title": "Wool socks, dark gray", "price": 19.99,
         "n": 1} for i in range(items)]}, separators=(",", ":"))


SMALL, LARGE = cart(14), cart(14_100)  # 1 KB and 1 MB
# title: (clients, requests, command)
ROWS = {
    "HSET": (50, 40_000, ["hset", f"h:{R}", "f", SMALL]),
    "JSON.SET": (50, 40_000, ["json.set", f"j:{R}", "$", SMALL]),
    "HGET": (50, 100_000, ["hget", f"h:{R}", "f"]),
    "JSON.GET": (50, 100_000, ["json.get", f"j:{R}"]),
    "edit in 1 KB": (50, 40_000, ["json.numincrby", f"j:{R}",
                                  "$.items[7].n", "1"]),
    "edit in 1 MB": (1, 200, ["json.numincrby", "large",
                              "$.items[14000].n", "1"]),
}
FILTERS = {"small": 100_000, "huge": 100_000_000}  # their capacities
FILTER_ROWS = {f"{name}, {key} filter": (50, 30_000, [name, key, R])
               for name in ("BF.EXISTS", "BF.ADD") for key in FILTERS}


def measure(o: Namespace, server: Server, title: str) -> tuple[float, float]:
    """Returns requests per second, and microseconds of CPU for each."""
    clients, count, command = (ROWS | FILTER_ROWS)[title]
    among = KEYS if title in ROWS else 10 ** 9
    if server.name == "Kvrocks":
        count //= 5
    cpu = common.cpu_seconds([server.process])
    done = subprocess.run(
        [o.benchmark, "-h", "127.0.0.1", "-p", str(server.port), "--csv",
         "-c", str(clients), "-n", str(count), "-r", str(among), *command],
        capture_output=True, text=True, timeout=600)
    cluster.expect(done.returncode == 0, f"{title}: {done.stderr[-300:]}")
    cpu = common.cpu_seconds([server.process]) - cpu
    return float(done.stdout.split(",")[-7].strip('"')), cpu / count * 1e6


def fill(server: Server) -> None:
    r = Resp(server.port)
    r.ask("JSON.SET", "large", "$", LARGE)
    for i in range(KEYS):
        r.pipeline([("HSET", f"h:{i:012}", "f", SMALL),
                    ("JSON.SET", f"j:{i:012}", "$", SMALL)])


def fill_filters(server: Server) -> None:
    """Sets half of the bits, as in a full filter, and warms the cache."""
    r = Resp(server.port)
    for key, capacity in FILTERS.items():
        r.ask("BF.RESERVE", key, 0.01, capacity)
        size = int(r.ask("BF.DEBUG", key)[1].split()[0].partition(b":")[2])
        for at in range(0, size, 1 << 20):
            chunk = random.randbytes(min(1 << 20, size - at))
            reply = r.ask("BF.LOADCHUNK", key, at + len(chunk) + 1, chunk)
            cluster.expect(reply == "OK", reply)
        for first in range(0, 500_000, 500):
            r.ask("BF.MEXISTS", key, *range(first, first + 500))


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--rounds", type=common.positive(int), default=3)
    o = p.parse_args(namespace=Namespace(memory_mib=256))
    common.begin(o)
    try:
        o.kvrocks = conda_program("kvrocks=2.14", "kvrocks", o.build)
        o.benchmark = conda_program(VALKEY_9, "valkey-benchmark", o.build)
    except cluster.Skipped as why:
        sys.exit(str(why))
    with cluster.Cluster(1, o.groups) as c, \
            tempfile.TemporaryDirectory(dir=cluster.data_folder()) as folder, \
            kvrocks(o, folder, sync="yes") as peer:
        node = c.nodes[1]
        ours = Server("Coatcheck", node.process, node.redis_port, node.data)
        fill(ours)
        fill(peer)
        rounds = [{title: (*measure(o, ours, title), *measure(o, peer, title))
                   for title in ROWS} for _ in range(o.rounds)]
        fill_filters(ours)
        for results in rounds:
            results.update({t: measure(o, ours, t) for t in FILTER_ROWS})
    common.print_table(
        ["workload", "requests/s", "CPU µs", "Kvrocks: requests/s", "CPU µs"],
        [[title, *(f"{statistics.median(column):,.1f}"
                   for column in zip(*(r[title] for r in rounds)))]
         for title in ROWS | FILTER_ROWS])
    return 0


if __name__ == "__main__":
    sys.exit(main())
