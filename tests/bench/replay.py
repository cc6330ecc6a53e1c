"""replay.py - restores an archive whose log has all the data: reports changes
per second, including the verification, and CPU time per change.

Each round overwrites every key. Client and nodes share the machine."""
import json
import sys

import common
from backup import run
from cluster import Cluster, expect
from history.agents import Agent


def main() -> int:
    p = common.arguments("Measure a restore from an archive.")
    p.add_argument("--nodes", type=common.positive(int), default=3)
    p.add_argument("--keys", type=common.positive(int), default=500_000)
    p.add_argument("--rounds", type=common.positive(int), default=4)
    p.add_argument("--value-size", type=int, default=128)
    o = p.parse_args()
    common.begin(o)
    with Cluster(1, o.groups) as source:
        run(source, "archive", "start")
        with Agent(source) as agent:
            agent.wait_restorable()
            for _ in range(o.rounds):
                run(source, "bench", "--load", "--duration", "0", "--keys",
                    str(o.keys), "--value-size", str(o.value_size), "--clients",
                    "200")
                agent.wait_shipped()
        source.stop_all()
        with Cluster(o.nodes, o.groups, init=("--for-restore",)) as c:
            cpu = -sum(n.cpu_seconds() for n in c.nodes.values())
            seconds, client_mib, output = run(c, "restore", agent.path)
            cpu += sum(n.cpu_seconds() for n in c.nodes.values())
            changes = int(json.loads(output)["changes"])
            expect(changes == o.keys * o.rounds, f"{changes} were in the log")
            keys = int(c.cli("count", seconds=300).text)
            expect(keys == o.keys, f"{keys} keys are back")
    print(f"replay: {changes / seconds:.0f} changes/s ({seconds:.1f} s); "
          f"{cpu / changes * 1e6:.1f} us of CPU per change in all nodes; "
          f"client {client_mib:.0f} MiB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
