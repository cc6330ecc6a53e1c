"""flushes.py - what flushes and compactions cost under pipelined jobs.

Each build does a fixed number of operations in a new cluster, finishes its
compactions, and is then killed and started. Prints a Markdown table."""
import contextlib
import re
import subprocess
import sys
from argparse import Namespace
from pathlib import Path

import common
import cluster
import job_list
from job_list import JOBS
from jobs import send
from resp import encode

DEPTH, CLIENTS = 16, 8
OPERATIONS = {"limit-shared": 2_000_000, "queue-script": 500_000,
              "cache-fill": 3_000_000, "pages": 200_000}
HEAD = ["Job", "Build", "Per second", "p99, ms", "CPU, us",
        "Compaction, bytes", "Peak memory, MiB", "Log, MiB",
        "CPU of a start, s"]


def compacted_bytes(process: subprocess.Popen) -> int:
    """What RocksDB's compaction threads have written."""
    total = 0
    for task in Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (task / "comm").read_text().startswith("rocksdb:"):
                total += int(re.findall(r"wchar: (\d+)",
                                        (task / "io").read_text())[0])
    return total


def peak_bytes(process: subprocess.Popen) -> int:
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) << 10


def measure(o: Namespace, name: str, build: str) -> list[str]:
    job = JOBS[name]._replace(depth=DEPTH)
    rounds = int(OPERATIONS[name] * o.scale) // DEPTH
    with common.cluster_of(build, o.groups, common.memory_options(o),
                           o.nodes) as c:
        c.start()
        node, nodes = c.nodes[1], common.processes(c)
        send(node.redis_port, (encode(["script", "load", script])
                               for script in job_list.SCRIPTS.values()))
        before = common.cpu_seconds(nodes)
        done, took, p99, errors, _ = map(float, subprocess.check_output(
            [o.loader, *map(str, (node.redis_port, CLIENTS, 0, 3600, rounds,
                                  job.keys))],
            input=job_list.script(job, False, False)).splitlines()[-1].split())
        cluster.expect(not errors, f"{name}: {errors} errors")
        done *= DEPTH
        log = sum(f.stat().st_size for f in Path(node.data, "wal").iterdir())
        common.settle(c)
        row = [name, build, f"{done / took:,.0f}", str(p99),
               f"{(common.cpu_seconds(nodes) - before) / done * 1e6:.2f}",
               f"{sum(map(compacted_bytes, nodes)) / done:.1f}",
               str(max(map(peak_bytes, nodes)) >> 20), str(log >> 20)]
        c.kill_all_and_start()
        send(node.redis_port, (encode(["get", str(key)]) for key in range(100)))
        return [*row, f"{common.cpu_seconds([node.process]):.1f}"]


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--only", nargs="+", choices=OPERATIONS, default=OPERATIONS,
                   metavar="JOB", help=", ".join(OPERATIONS))
    p.add_argument("--baseline", nargs="+", default=[], metavar="DIR",
                   help="other builds of Coatcheck to compare with")
    p.add_argument("--nodes", type=common.positive(int), default=1)
    p.add_argument("--scale", type=common.positive(float), default=1,
                   help="a factor for the number of operations (1)")
    p.add_argument("--memory-mib", type=common.positive(int),
                   help="the setting of each node")
    p.set_defaults(groups=1)
    o = p.parse_args()
    o.loader = next(Path(o.build).absolute().rglob("job_load"), None)
    if not o.loader:
        p.error(f"there is no job_load in {o.build}: build that target")
    common.begin(o)
    table = []
    for name in o.only:
        for build in o.build, *o.baseline:
            table.append(measure(o, name, build))
            print(*table[-1], sep=" | ", file=sys.stderr, flush=True)
    common.print_table(HEAD, table)
    return 0


if __name__ == "__main__":
    sys.exit(main())
