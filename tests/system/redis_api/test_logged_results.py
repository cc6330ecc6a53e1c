"""test_logged_results.py - Lua numbers, default TTLs, trimming with ~ and
COPY's DB option on each path, and beside release 7."""
import itertools
import random
import struct

from backups.test_backup import ask
from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from real_servers import VALKEY_9, RealRedis
from redis_api.test_redis_replies import same
from resp import Resp
from upgrades.test_mixed_releases import (
    LEVEL_8_KEYS, SEVENTH, build_release, change)

SCRIPT = "return redis.pcall(unpack(ARGV))"
LIBRARY = """#!lua name=any
redis.register_function('any', function(_, a) return redis.pcall(unpack(a)) end)
"""


def ways(key, *words):
    """Pipelines that run a command on `key`, in one group and across them."""
    return ([words], [("MULTI",), words, ("EXEC",)],
            [("MULTI",), words, ("EXISTS", *LEVEL_8_KEYS), ("EXEC",)],
            [("EVAL", SCRIPT, 1, key, *words)],
            [("EVAL", SCRIPT, 4, key, *LEVEL_8_KEYS, *words)],
            [("FCALL", "any", 1, key, *words)])


def write_everywhere(c, name):
    """Writes in each way, through each node and in each group. Returns the
    prefixes of the keys."""
    prefixes = []
    for node, tag, i in itertools.product(c.nodes.values(), LEVEL_8_KEYS,
                                          range(len(ways("")))):
        k, r = f"{tag}{name}{node.number}{i}", Resp(node.redis_port)
        r.pipeline([("XADD", k + "x", "*", "f", "v" * 9000)] * 3)
        r.ask("EVAL", "redis.call('set', KEYS[1], 0.1)", 1, k + "f")
        for words in (("INCR", k + "n"), ("SETBIT", k + "b", 999999, 1),
                      ("XTRIM", k + "x", "MAXLEN", "~", 1)):
            r.pipeline(ways(words[1], *words)[i])
        r.close()
        prefixes.append(k)
    return prefixes


def check(c, prefixes, level):
    r = Resp(c.nodes[1].redis_port)
    for k in prefixes:
        *ttls, length, number = r.pipeline([
            ("TTL", k + "n"), ("TTL", k + "b"), ("XLEN", k + "x"),
            ("GET", k + "f")])
        same((k, [min(ttl, 1) for ttl in ttls], length, number),
             (k, [1, 1], 1, b"0.1") if level > 10 else
             (k, [-1, -1], 3, b"0.10000000000000001"))
    r.close()


def prepare(c):
    ask(c, "keyspace", "alter", "default", "--default-ttl", "1h")
    r = Resp(c.nodes[1].redis_port)
    same(r.ask("FUNCTION", "LOAD", LIBRARY), b"any")
    return r


@test
def each_path_has_the_results_of_level_11():
    """Breaks if a script or a coordinator does not pass its level on, or if a
    frontend's own form of a command escapes the default TTL."""
    with Cluster(1, 3, options=API) as c, Http(c.nodes[1]) as h:
        r = prepare(c)
        check(c, write_everywhere(c, "new"), 11)
        h.request("POST", "/v1/kv/http?incr=1", None)
        h.request("POST", "/v1/txn", {"then": [
            {"op": "append", "key": key, "value": "x"}
            for key in LEVEL_8_KEYS]})
        ask(c, "append", "cli", "x")
        r.ask("BF.ADD", "filter", "x")
        r.ask("BF.LOADCHUNK", "loaded", *r.ask("BF.SCANDUMP", "filter", 0))
        for key in ("http", "cli", "loaded", *LEVEL_8_KEYS):
            expect(3000 < r.ask("TTL", key) <= 3600, f"{key} expires")
        r.ask("RESTORE", "restored", 0, r.ask("DUMP", "cli"))
        same(r.ask("TTL", "restored"), -1)


@test
def copy_may_name_its_own_database_on_each_path():
    with Cluster(1, 3) as c:
        r = prepare(c)
        ask(c, "keyspace", "create", "db3")
        for db, keyspace in ((0, "default"), (3, "db3")):
            r.pipeline([("SELECT", db), ("SET", "{a}from", db)])
            for to, named in itertools.product(("{a}to", "{b}to"), (0, 3)):
                words = ("COPY", "{a}from", to, "DB", named)
                for way in (*ways(to, *words), None):
                    said = r.pipeline(way) if way else \
                        c.cli("-k", keyspace, "run", *map(str, words)).err
                    same((way, r.ask("GETDEL", to), "another" in str(said)),
                         (way, b"%d" % db if named == db else None,
                          named != db))


@test(ci=True)
def lua_numbers_become_the_same_text_as_in_valkey():
    """Breaks if a script stores or returns a number in another form."""
    rng = random.Random(1)
    numbers = [f"{sign}{rng.randrange(10**digits)}e{exponent}"
               for sign in "+-" for digits in range(1, 8)
               for exponent in range(-25, 10)]
    numbers += ["0", "-0", "inf", "-inf", "nan", "-nan", "5e-324", "1e300",
                *(str(2**n) for n in range(65))]
    arbitrary = [repr(struct.unpack("d", rng.randbytes(8))[0])
                 for _ in range(2000)]
    script = """local out = {} for i, text in ipairs(ARGV) do
        local n = tonumber(text)
        out[i] = {redis.call('echo', n), tostring(n), '' .. n, redis.sha1hex(n),
                  select(2, pcall(cjson.encode, n)):match('^[^C]*')}
        end return out"""
    with RealRedis(VALKEY_9) as real, Cluster(1, 1) as c:
        both = Resp(c.nodes[1].redis_port), Resp(real.port)
        for n, ours, theirs in zip(
                numbers, *(r.ask("EVAL", script, 0, *numbers) for r in both),
                strict=True):
            same((n, ours), (n, theirs))
        # Valkey's digits are not always the fewest or the closest.
        for ours, theirs in zip(*(r.ask("EVAL", script, 0, *arbitrary)
                                  for r in both), strict=True):
            same((repr(float(ours[0])), ours[1:]),
                 (repr(float(theirs[0])), theirs[1:]))


@test(ci=True)
def logged_results_change_only_at_level_11():
    """Breaks if a replica of release 7 stores other data than one of this
    release, or if old entries get new results in a replay."""
    def lead(group, number):
        wait_until(lambda: c.cli("leader", "transfer", str(group), str(number),
                                 "--wait").code == 0, 60, "the leader moves")
    build_release(7)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = SEVENTH
        c.start()
        prepare(c).close()
        change(c, 1, "coatcheckd")
        c.wait_homes()  # so that both releases lead groups
        old = write_everywhere(c, "old")
        for number in (1, 2):
            for group in (1, 2, 3):
                lead(group, number)
            check(c, old, 10)
        for number in (2, 3):
            change(c, number, "coatcheckd")
        ask(c, "upgrade")
        c.kill_all_and_start()
        c.wait_healthy()
        check(c, old, 10)
        check(c, write_everywhere(c, "new"), 11)
