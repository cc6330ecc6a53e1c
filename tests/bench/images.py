"""images.py - node CPU per write with archiving on and off.

Two clusters take the same load at once, so both meet the same noise. The
figures include serving an agent, but not the agent's own CPU. With --before,
the first cluster runs that build and neither archives, which measures the cost
of the unused feature."""
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import common
from cluster import Cluster, expect
from history.agents import Agent, ask

SET = ["set", "key:__rand_int__", "v" * 128]
ZADD = ["zadd", "board", "__rand_int__", "member:__rand_int__"]
LOADS = {  # pipeline depth, requests per turn, command
    "set": (1, 100_000, SET),
    "set16": (16, 500_000, SET),
    "zadd": (1, 100_000, ZADD),
    "zadd16": (16, 200_000, ZADD),
}


def cost_us(c: Cluster, depth: int, requests: int, command: list[str]) -> float:
    """Runs one turn, and returns the CPU time of all nodes per request."""
    node = c.nodes[1]
    before = common.cpu_seconds(common.processes(c))
    subprocess.run(["redis-benchmark", "-h", node.host, "-p",
                    str(node.redis_port), "-q", "-c", "50", "-r", "200000",
                    "-P", str(depth), "-n", str(requests), *command],
                   check=True, stdout=subprocess.DEVNULL)
    common.settle(c)  # includes the flushes and compactions that it caused
    return (common.cpu_seconds(common.processes(c)) - before) / requests * 1e6


def measure(name: str, first: Cluster, second: Cluster,
            pairs: int) -> list[str]:
    """Returns one row. It has means, because only some turns flush."""
    with ThreadPoolExecutor(2) as pool:
        turns = [list(pool.map(lambda c: cost_us(c, *LOADS[name]),
                               (first, second)))
                 for _ in range(pairs + 1)][1:]
    a, b = (sum(side) / pairs for side in zip(*turns))
    return [name, f"{a:.2f}", f"{b:.2f}", f"{b / a - 1:+.0%}",
            " ".join(f"{y / x - 1:+.0%}" for x, y in turns)]


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--before", help="the folder of another build")
    p.add_argument("--nodes", type=common.positive(int), default=3)
    p.add_argument("--pairs", type=common.positive(int), default=5)
    p.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS))
    o = p.parse_args()
    common.need({"redis-benchmark": "redis-tools"})
    common.begin(o)
    rows = []
    for name in o.only:
        common.cluster.setup(o.before or o.build)
        with Cluster(o.nodes, o.groups) as first:
            first.wait_homes()
            common.cluster.setup(o.build)
            with Cluster(o.nodes, o.groups) as second, ExitStack() as stack:
                second.wait_homes()
                if not o.before:
                    ask(second, "archive", "start")
                    agent = stack.enter_context(Agent(second))
                rows.append(measure(name, first, second, o.pairs))
                expect(o.before or agent.process.poll() is None,
                       "the agent has exited")
    sides = ("before", "off") if o.before else ("off", "on")
    common.print_table(["load", *(f"{side}, µs" for side in sides), "change",
                        "each pair"], rows)
    return 0


if __name__ == "__main__":
    sys.exit(main())
