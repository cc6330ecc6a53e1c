"""test_bloom.py - Bloom filters in a cluster, through every frontend."""
import random

from backups.test_backup import ask
from cluster import Cluster, expect
from harness import test
from http_api.test_http_redis import post, run, same, small
from http_client import Http
from redis_api.test_long_members import far_from_a
from resp import Resp

# What RedisBloom 2.8 dumps after BF.RESERVE k 0.02 3, and adding these items.
ITEMS = "one", "two", "three", "four"
CHUNKS = [[1, bytes.fromhex(
    "0400000000000000020000000500000002000000080000000000000040000000000000"
    "0003000000000000007b14ae47e17a843f88168ac58c2b234007000000030000000000"
    "0000001000000000000000800000000000000001000000000000007b14ae47e17a743f"
    "e9862fb2350e264008000000060000000000000000")],
    [9, bytes.fromhex("1001611264048882")],
    [25, bytes.fromhex("08000000080808000008080800000008")]]


def chunks_of(r, key):
    chunks = [r.ask("BF.SCANDUMP", key, 0)]
    while chunks[-1][0]:
        chunks.append(r.ask("BF.SCANDUMP", key, chunks[-1][0]))
    return chunks[:-1]


@test(ci=True)
def filters_answer_in_each_protocol():
    """Breaks if a boolean, a map or an error in an array is converted wrongly,
    or if libraries cannot detect the feature."""
    with small() as c, Http(c.nodes[1]) as h:
        r = Resp(c.nodes[1].redis_port)
        same(r.ask("BF.INSERT", "k", "CAPACITY", 2, "NONSCALING", "ITEMS",
                   "a", "a"), [1, 0])
        same(r.ask("BF.INFO", "k", "ITEMS"), [1])
        same(run(h, "BF.MEXISTS", "k", "a", "b"), [1, 0])
        same(post(h, "/bf.madd/k/b/c").json(),
             {"result": [1, {"error": "ERR non scaling filter is full"}]})
        same(c.cli("run", "BF.EXISTS", "k", "b").out.strip(), b"1")
        script = ("redis.setresp(ARGV[1]) "
                  "return tostring(redis.call('bf.exists', 'k', ARGV[2]))")
        same([r.ask("EVAL", script, 1, "k", n, item)
              for n in (2, 3) for item in "ac"], b"1 0 true false".split())
        same([m[b"name"] for m in r.ask("HELLO", 3)[b"modules"]],
             [b"ReJSON", b"bf"])
        expect(b"module:name=bf,ver=" in r.ask("INFO", "modules"), "INFO")
        same(r.ask("BF.MEXISTS", "k", "a", "c"), ["t", "f"])
        same(r.ask("BF.INFO", "k", "ITEMS"), {"Number of items inserted": 2})


@test(ci=True)
def filters_exchange_chunks_with_redis():
    """Breaks if the format differs, or if a chunk of 16 MiB, which Redis
    returns for a large filter, is refused."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.pipeline([("BF.RESERVE", "k", 0.02, 3), ("BF.MADD", "k", *ITEMS)])
        same(chunks_of(r, "k"), CHUNKS)
        r.ask("BF.ADD", "copy", "replaced")
        r.pipeline([("BF.LOADCHUNK", "copy", *chunk) for chunk in CHUNKS])
        same(r.ask("BF.MEXISTS", "copy", *ITEMS, "replaced"), [1, 1, 1, 1, 0])
        data = random.Random(1).randbytes(16 << 20)
        r.ask("BF.RESERVE", "large", 0.01, 10**8)
        same(r.ask("BF.LOADCHUNK", "large", len(data) + 1, data), "OK")
        dumped = b"".join(chunk for _, chunk in chunks_of(r, "large")[1:])
        expect(dumped.rstrip(b"\0") == data, "the dump differs")


@test(ci=True)
def filters_cross_groups_and_count_toward_quotas():
    """Breaks if replicas set different bits, or a refused command sets any."""
    items = range(300)
    with Cluster(3, 2) as c:
        r, far = Resp(c.nodes[1].redis_port), far_from_a(c, "far")
        r.ask("BF.RESERVE", "a", 0.001, 10**6)
        r.pipeline([("MULTI",), ("BF.MADD", "a", *items),
                    ("BF.MADD", far, *items), ("EXEC",)])
        before = chunks_of(r, "a")
        same(r.ask("RENAME", "a", far), "OK")
        same(r.ask("COPY", far, "a"), 1)
        ask(c, "keyspace", "create", "db1", "--together", "--bytes-max", "20K")
        got = r.pipeline([("SELECT", 1), ("BF.RESERVE", "k", 0.01, 10**9),
                          ("BF.ADD", "k", "a"), ("BF.MADD", "k", *items),
                          ("BF.CARD", "k")])
        same([*got[1:3], got[3][:3], got[4]], ["OK", 1, "OOM", 1])
        c.nodes[1].kill()
        r = Resp(c.nodes[2].redis_port)
        same(chunks_of(r, "a"), before)
        same(r.ask("BF.MEXISTS", far, *items), [1] * len(items))
