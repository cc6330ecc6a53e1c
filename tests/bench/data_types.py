"""data_types.py - what Redis' data types cost, in plain SETs and GETs.

Server CPU is user+sys of all daemons, from /proc, divided by the operations of
the run. All keys have one hash tag, and redis-benchmark asks their leader."""
import subprocess

import common
from cluster import Cluster, expect
from resp import Resp

ANY = "__rand_int__"
VALUE = "v" * 16
# what, the figure it is compared with, the command, of how many it picks
FIGURES = [
    ("SET", "SET", f"SET {{t}}s:{ANY} {VALUE}", 10_000),
    ("INCR", "SET", f"INCR {{t}}n:{ANY}", 10_000),
    ("HSET, small hashes", "SET", f"HSET {{t}}h:{ANY} f {VALUE}", 10_000),
    ("HSET, one hash", "SET", f"HSET {{t}}h {ANY} {ANY}", 10_000),
    ("SADD, one set", "SET", f"SADD {{t}}m {ANY}", 100_000),
    ("ZADD, one set", "SET", f"ZADD {{t}}z {ANY} {ANY}", 10_000),
    ("LPUSH, one list", "SET", f"LPUSH {{t}}l {VALUE}", 1),
    ("ZADD, large set", "SET", f"ZADD {{t}}large {ANY} {ANY}", None),
    ("GET", "GET", f"GET {{t}}s:{ANY}", 10_000),
    ("ZRANK, large set", "GET", f"ZRANK {{t}}large {ANY}", None),
    ("ZRANGE of 10, large set", "GET", "ZRANGE {t}large 5000 5009", 1),
]


def leader_port(c):
    r = Resp(c.nodes[1].redis_port)
    slot = r.ask("CLUSTER", "KEYSLOT", "{t}")
    return next(owner[1] for first, last, owner, *_ in
                r.ask("CLUSTER", "SLOTS") if first <= slot <= last)


def fill(port, members):
    r = Resp(port)
    for first in range(0, members, 1000):
        r.ask("ZADD", "{t}large", *(word for i in range(first, first + 1000)
                                    for word in (str(i), f"{i:012}")))


def cost(c, command, among, pipeline, count):
    """Microseconds of CPU for one operation."""
    port = leader_port(c)
    before = common.cpu_seconds(common.processes(c))
    done = subprocess.run(
        ["redis-benchmark", "-p", str(port), "-c", "50", "-n", str(count),
         "-r", str(among), "-P", str(pipeline), "--csv", *command.split()],
        capture_output=True, text=True, timeout=600)
    expect(done.returncode == 0, done.stderr[-500:])
    return (common.cpu_seconds(common.processes(c)) - before) / count * 1e6


def main():
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--members", type=int, default=1_000_000,
                   help="of the large sorted set")
    p.add_argument("--share", type=float, default=1.0,
                   help="of the operations of each figure: less is quicker")
    o = p.parse_args()
    common.need({"redis-benchmark": "redis-tools"})
    common.begin(o)
    print(f"{'50 clients':<26} {'CPU us/op':>9} {'ratio':>6} "
          f"{'pipeline 16':>12} {'ratio':>6}")
    with Cluster(nodes=3, groups=o.groups) as c:
        common.wait_known(c)
        fill(leader_port(c), o.members)
        got = {}
        for what, base, command, among in FIGURES:
            got[what] = [cost(c, command, among or o.members, pipeline,
                              int(count * o.share))
                         for pipeline, count in ((1, 200_000), (16, 800_000))]
            one, many = got[what]
            print(f"{what:<26} {one:>9.1f} {one / got[base][0]:>6.2f} "
                  f"{many:>12.1f} {many / got[base][1]:>6.2f}", flush=True)


if __name__ == "__main__":
    main()
