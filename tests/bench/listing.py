"""listing.py - how long one level of keys takes to list over HTTP.

The keys are named like 3:0001234/1. The delimiter ":" gives ten large prefixes,
and "/" gives a prefix for every two keys."""
import json
import sys
import time
from contextlib import closing

import common
from cluster import Cluster, expect
from http_client import API, Http
from resp import Resp

QUERIES = ("delimiter=:", "delimiter=:&reverse=1", "delimiter=/&limit=1000",
           "delimiter=/", "delimiter=:&type=hash",
           "delimiter=:&match=*x&budget_ms=20", "")


def measure(c: Cluster, h: Http, query: str) -> None:
    cpu = sum(node.cpu_seconds() for node in c.nodes.values())
    start = time.monotonic()
    r = h.request("GET", "/v1/kv?keys_only=1&" + query)
    seconds = time.monotonic() - start
    cpu = sum(node.cpu_seconds() for node in c.nodes.values()) - cpu
    last = json.loads(r.body.splitlines()[-1])
    expect(last.get("done"), last)
    print(f"{query or 'all keys'}: {last['count']} entries"
          f"{' and a cursor' if last['cursor'] else ''} in "
          f"{seconds * 1000:.1f} ms, {cpu:.2f} s of CPU", flush=True)


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--keys", type=common.positive(int), default=1000000,
                   help="to store (1000000)")
    o = p.parse_args()
    common.begin(o)
    with Cluster(nodes=3, groups=o.groups, options=API) as c:
        c.wait_homes()
        with closing(Resp(c.nodes[1].redis_port)) as r:
            for at in range(0, o.keys, 5000):
                words = [word for i in range(at, min(at + 5000, o.keys))
                         for word in (f"{i // 2 % 10}:{i // 2:07}/{i % 2}", i)]
                expect(r.ask("MSET", *words) == "OK", "MSET failed")
        with Http(c.nodes[1]) as h:
            for query in QUERIES:
                measure(c, h, query)
    return 0


if __name__ == "__main__":
    sys.exit(main())
