"""rest.py - GET over keep-alive HTTP beside GET on the Redis port.

wrk and redis-benchmark take turns on the same node and the same random keys,
each with one thread, 50 connections and no pipelining. Server CPU is user+sys
of all daemons. The result is the median of the rounds' ratios."""
import re
import statistics
import subprocess

import common
from cluster import Cluster, expect

# Requests are formatted beforehand, so that wrk spends little on each.
SCRIPT = """
local requests = {}
function init(args)
  for i = 1, tonumber(args[1]) do
    requests[i] = wrk.format("GET", string.format("/v1/kv/key:%012d", i - 1))
  end
end
function request() return requests[math.random(#requests)] end
"""


def run(c, *words):
    """A program's output, and the daemons' CPU microseconds meanwhile."""
    def cpu():
        return sum(node.cpu_seconds() for node in c.nodes.values()) * 1e6

    before = cpu()
    out = subprocess.run([str(w) for w in words], capture_output=True,
                         text=True, timeout=600, check=True).stdout
    return out, cpu() - before


def measure(c, o, script):
    """Rate and CPU per request of HTTP, then of Redis."""
    node = c.nodes[1]
    out, http_cpu = run(c, "wrk", "-t1", "-c50", f"-d{o.seconds}", "-s", script,
                        f"http://127.0.0.1:{node.http_port}", "--", o.keys)
    expect("Non-2xx" not in out and "Socket errors" not in out, out)
    count = int(re.search(r"(\d+) requests in", out)[1])
    rate = float(re.search(r"Requests/sec: *([\d.]+)", out)[1])
    out, cpu = run(c, "redis-benchmark", "-h", "127.0.0.1", "-p",
                   node.redis_port, "-c", 50, "-n", count, "-r", o.keys, "-t",
                   "get", "--csv")
    return (rate, http_cpu / count,
            float(re.search(r'"GET","([\d.]+)"', out)[1]), cpu / count)


def main():
    p = common.arguments(__doc__.split("\n")[0])
    for name, default in (("nodes", 3), ("keys", 10_000), ("value-size", 128),
                          ("rounds", 5), ("seconds", 4)):
        p.add_argument(f"--{name}", type=common.positive(int), default=default)
    o = p.parse_args()
    common.need({"redis-benchmark": "redis-tools", "wrk": "wrk"})
    common.begin(o)
    with Cluster(nodes=o.nodes, groups=o.groups, options=["--http-api"]) as c:
        c.wait_homes()
        rows = "".join(f'{{"key":"key:{i:012}","value":"{"x" * o.value_size}"}}'
                       "\n" for i in range(o.keys))
        loaded = c.cli("load", "-", stdin=rows.encode())
        expect(loaded.code == 0, loaded.err)
        script = f"{c.folder}/get.lua"
        with open(script, "w") as f:
            f.write(SCRIPT)
        print("    HTTP/s  CPU us/op    Redis/s  CPU us/op")
        rounds = []
        for _ in range(o.rounds):
            rounds.append(measure(c, o, script))
            print("{:10,.0f} {:10.1f} {:10,.0f} {:10.1f}".format(*rounds[-1]),
                  flush=True)
    rate = statistics.median(r[0] / r[2] for r in rounds)
    per_cpu = statistics.median(r[3] / r[1] for r in rounds)
    print(f"HTTP to Redis: {rate:.2f} of the rate, "
          f"{per_cpu:.2f} of the requests per CPU second")


if __name__ == "__main__":
    main()
