"""hit_ratio.py - hit ratios of the eviction policies, beside Valkey's.

A client sends GETs in pipelines of 100, and a SET after each miss. The first
fifth of the requests is not counted. Each cell has the percentage of hits, and
the mean number of resident keys. A load lasts at least --seconds, because
Valkey's LRU counts whole seconds. Valkey is installed with micromamba."""
import itertools
import random
import statistics
import sys
import time
from contextlib import closing

import common
from cluster import Cluster, expect
from history.agents import ask
from real_servers import VALKEY_9, RealRedis
from resp import Resp

BATCH, VALUE_BYTES = 100, 200


def loads(room: int) -> dict[str, list[int]]:
    n, pages, rng = 40 * room, 20 * room, random.Random(1)

    def zipf(skew):
        return rng.choices(range(pages), k=n, cum_weights=list(
            itertools.accumulate((i + 1) ** -skew for i in range(pages))))

    return {
        "Zipf 0.8": zipf(0.8),
        "Zipf 1.0 with scans": [pages + i if i // room % 6 == 3 else page
                                for i, page in enumerate(zipf(1))],
        "Popular keys change abruptly": [page + i // (5 * room) * pages
                                         for i, page in enumerate(zipf(1))],
        "Only young keys are read": [
            pages + i // 4 - int(rng.expovariate(3 / room)) for i in range(n)]}


def measure(o, r: Resp, load: list[int], on_size=lambda keys: None) -> str:
    hits, sizes, began = [], [], time.monotonic()
    for at in range(0, len(load), BATCH):
        due = began + o.seconds * at / len(load)
        time.sleep(max(0, due - time.monotonic()))
        keys = [f"page:{page:09}" for page in load[at:at + BATCH]]
        got = r.pipeline([("GET", key) for key in keys])
        missed = [key for key, value in zip(keys, got) if value is None]
        done = r.pipeline([("SET", key, "x" * VALUE_BYTES)
                           for key in dict.fromkeys(missed)])
        expect(set(done) <= {"OK"}, done)
        hits.append(1 - len(missed) / len(keys))
        if len(hits) % 20 == 1:
            sizes.append(r.ask("DBSIZE"))
            on_size(sizes[-1])
    ratio, size = (statistics.mean(v[len(v) // 5:]) for v in (hits, sizes))
    return f"{100 * ratio:.1f} ({size:,.0f})"


def coatcheck(o, policy: str, load: list[int]) -> str:
    with Cluster(1, o.groups) as c, closing(Resp(c.nodes[1].redis_port)) as r:
        ask(c, "keyspace", "alter", "default", "--keys-max", str(o.keys),
            "--evict", policy)
        return measure(o, r, load)


def valkey(o, policy: str, load: list[int]) -> str:
    def steer(keys):
        """Valkey limits only bytes, so move that limit toward o.keys."""
        used = int(r.ask("INFO", "memory").split(b"used_memory:")[1].split()[0])
        r.ask("CONFIG", "SET", "maxmemory",
              used + (o.keys - keys) * (VALUE_BYTES + 80))

    with RealRedis(VALKEY_9, "--maxmemory-policy", policy) as server, \
            closing(Resp(server.port)) as r:
        return measure(o, r, load, steer)


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--keys", type=common.positive(int), default=4000,
                   help="that the cache holds (4000)")
    p.add_argument("--seconds", type=common.positive(float), default=60,
                   help="for each load and policy (60)")
    o = p.parse_args()
    if o.keys < 1000:
        p.error("--keys must be at least 1000, to outweigh client buffers")
    common.begin(o)
    servers = {"unused": coatcheck, "oldest": coatcheck,
               "allkeys-lru": valkey, "allkeys-lfu": valkey}
    common.print_table(["Load", *servers], [
        [name, *(run(o, policy, load) for policy, run in servers.items())]
        for name, load in loads(o.keys).items()])
    return 0


if __name__ == "__main__":
    sys.exit(main())
