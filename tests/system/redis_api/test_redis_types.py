"""test_redis_types.py - compares random commands with a real redis-server:
alone, in pipelines, in MULTI and in scripts; in RESP2 and RESP3. The keys have
no hash tags, so in database 0 they are in different groups."""
import os
import random
import re

from cluster import Cluster, expect
from harness import shared_cluster, test
from paths import ROOT
from real_servers import REDIS_7, VALKEY_9, RealRedis
from redis_grammar import ALL_KEYS, NAMES, NEWER, PATTERNS, Grammar
from redis_grammar import CONSUMING
from resp import Resp

TABLE = os.path.join(ROOT, "proto/call/table")
SPREAD, ONE_GROUP = 0, 11  # database numbers
SCRIPT = "return redis.pcall(unpack(ARGV))"
NO_ORDER = {"HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP",
            "KEYS"}
BY_CHANCE = {"HRANDFIELD", "SRANDMEMBER", "ZRANDMEMBER"}
# Redis 7.0 refuses these in scripts, so there they are compared with Valkey.
POPS = {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BZPOPMIN", "BZPOPMAX"}


class Kinds(Resp):
    """Reads each reply as (type byte, value), to distinguish the kinds of
    null."""

    def read(self):
        kind = self.file.peek(1)[:1]
        return kind, super().read()


def pairs(items):
    return sorted(zip(items[::2], items[1::2]))


def with_numbers(reply):
    """Rounds coordinates, which the two servers print with different
    digits."""
    kind, value = reply
    if isinstance(value, list):
        return kind, [with_numbers(item) for item in value]
    if kind in b"$," and value and len(value) < 30 and \
            re.fullmatch(rb"-?\d+\.\d{5,}(e-\d+)?", os.fsencode(value)):
        return kind, round(float(value), 7)
    return reply


def with_17_digits(reply):
    """Scores as Redis 7.0 prints them: only equal doubles get equal texts."""
    kind, value = reply
    if isinstance(value, list):
        return kind, [with_17_digits(item) for item in value]
    if kind in b"$," and value and len(value) < 30 and re.fullmatch(
            rb"-?(0|[1-9]\d*)(\.\d+)?(e[-+]\d+)?", os.fsencode(value)):
        return kind, b"%.17g" % float(value)
    return reply


# XINFO fields that depend on the time or on Redis' memory layout.
VARYING = (b"idle", b"inactive", b"seen-time", b"active-time",
           b"radix-tree-keys", b"radix-tree-nodes")


def timeless(reply):
    """Removes times from an XINFO or XPENDING reply. A pending entry ends with
    a time and a count."""
    kind, value = reply
    if isinstance(value, dict):
        value = [item for pair in value.items() for item in pair]
    if not isinstance(value, list):
        return reply
    items = [timeless(item) for item in value]
    for i in range(1, len(items)):
        if items[i - 1][1] in VARYING:
            items[i] = items[i][0], items[i][1] == -1
    if [k for k, _ in items[-2:]] == [b":", b":"]:
        del items[-2]
    return kind, items


def comparable(words, reply):
    """Normalizes the parts of a reply that Redis leaves unspecified."""
    if words[0].startswith(("Z", "BZ")):
        reply = with_17_digits(reply)
    name, (kind, value) = words[0], reply
    if kind == b"-":  # Valkey's errors omit the word "Redis"
        return kind, value.replace("Redis ", "").replace("'xread' l", "XREAD l")
    if name in ("XINFO", "XPENDING"):
        return timeless(reply)
    if name in BY_CHANCE:
        return kind, len(value) if isinstance(value, list) else value is None
    if name == "TTL" and kind == b":" and value > 0:
        return kind, "some time"
    if not isinstance(value, list):
        return reply
    if name in ("HTTL", "HPTTL"):
        return kind, [(k, min(left, 1)) for k, left in value]
    if name.startswith("GEO"):
        found = with_numbers(reply)[1]
        ordered = name in ("GEOPOS", "GEOHASH") or \
            {"ASC", "DESC", "COUNT"} & set(words)
        return kind, found if ordered else sorted(found, key=repr)
    if name in NO_ORDER:
        return kind, sorted(value)
    if name == "HGETALL":
        return kind, pairs(value)
    if name in ("SCAN", "SSCAN") or {"NOVALUES", "NOSCORES"} & set(words):
        return value[0], sorted(value[1][1])
    if name in ("HSCAN", "ZSCAN"):
        return value[0], pairs(value[1][1])
    return reply


def batch(grammar):
    """Returns random commands, and the same commands as they are to be sent:
    plain, in MULTI or in scripts."""
    r = grammar.r
    commands = [grammar.command() for _ in range(r.choice([1, 2, 30]))]
    commands = [c for c in commands if c]
    way = r.choice(["plain", "plain", "multi", "script"])
    if way == "multi":
        return commands, [["MULTI"], *commands, ["EXEC"]]
    if way == "script":
        commands = [c for c in commands if c[0] not in POPS]
        return commands, [["EVAL", SCRIPT, 0, *c] for c in commands]
    return commands, commands


def difference(ours, real, commands, sent):
    """Sends `sent` to both servers. Describes the first difference, or returns
    None."""
    a, b = ours.pipeline(sent), real.pipeline(sent)
    if sent[:1] == [["MULTI"]]:
        if a[:-1] != b[:-1] or b[-1][0] == b"-" or a[-1][0] != b"*":
            commands = sent
        else:
            a, b = a[-1][1], b[-1][1]
    expect(len(a) == len(b) == len(commands), f"{a} and {b}"[:2000])
    for words, x, y in zip(commands, a, b):
        if comparable(words, x) != comparable(words, y):
            return f"{sent[0][0]} ... {repr(words)[:300]}: {repr(x)[:600]}, " \
                f"the other server says {repr(y)[:600]}"
    return None


def contents(real, keys=ALL_KEYS):
    """Commands that read all of every key."""
    reads = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"],
             "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "none": ["EXISTS"],
             "list": ["LRANGE", 0, -1], "stream": ["XRANGE", "-", "+"]}
    found = [(key, reads[real.ask("TYPE", key)[1]]) for key in keys]
    return [words for key, (name, *more) in found
            for words in ([name, key, *more], ["PEXPIRETIME", key])]


def compare(database, seeds, rounds, package=REDIS_7, patterns=PATTERNS,
            grammar_type=Grammar):
    c = shared_cluster()
    with RealRedis(package) as server:
        for seed in seeds:
            ours = Kinds(c.nodes[1 + seed % 3].redis_port)
            real, grammar = Kinds(server.port), grammar_type(seed, patterns)
            for r in ours, real:
                r.pipeline([["HELLO", 2 + seed % 2], ["SELECT", database],
                            ["FLUSHDB"]])
            for i in range(rounds):
                what = difference(ours, real, *batch(grammar))
                if not what and i % 20 == 19:
                    what = difference(ours, real, *[contents(real)] * 2)
                expect(what is None,
                       f"database {database}, seed {seed}, round {i}: {what}")
            ours.ask("FLUSHDB")
            ours.close()
            real.close()


@test(ci=True)
def every_call_is_answered_as_a_real_redis_does():
    """Breaks if a reply, an error's text or what is stored differs, or if a row
    of the table is not compared."""
    rows = set()
    for name in os.listdir(TABLE):
        with open(os.path.join(TABLE, name)) as f:
            rows.update(re.findall(r"^CALL\((\w+),", f.read(), re.M))
    # The real servers lack these types, which have tests of their own.
    rows = {row for row in rows if not row.startswith(("JSON_", "BF_"))}
    expect(rows == NAMES, f"in the table or the grammar alone: {rows ^ NAMES}")
    compare(SPREAD, [1, 2], 300)
    compare(ONE_GROUP, [3], 200)


@test(ci=True)
def newer_calls_are_answered_as_valkey_9_does():
    """Breaks if a command or option that Redis 7.0 lacks differs."""
    compare(SPREAD, [4, 5], 150, VALKEY_9, NEWER)


@test(ci=True)
def blocking_pops_in_scripts_are_answered_as_valkey_9_does():
    """Breaks if a script refuses a blocking pop, or gets a different reply."""
    patterns = [p for p in PATTERNS if p.split()[0] in POPS | {"RPUSH"}]
    patterns.append("ZADD zset 1 A 2.5 B 3 C")  # Valkey rejects hex scores
    grammar = Grammar(8, patterns)
    commands = [c for c in (grammar.command() for _ in range(300)) if c]
    with Cluster(nodes=1, groups=2) as c, RealRedis(VALKEY_9) as server:
        ours, real = Kinds(c.nodes[1].redis_port), Kinds(server.port)
        what = difference(ours, real, commands,
                          [["EVAL", SCRIPT, 0, *words] for words in commands])
        what = what or difference(ours, real, *[contents(real)] * 2)
        expect(what is None, what)


@test
def a_long_float_is_incremented_without_a_script():
    """Breaks if the trial run that looks for an error, which a node's first
    INCRBYFLOAT gets, has other arithmetic than the log."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("SET", "n", "0" * 70 + "1")
        got = r.ask("INCRBYFLOAT", "n", 0.5)
        expect(got == b"1.5", got)


@test
def hyperloglogs_are_exchanged_with_a_real_redis():
    """Breaks if a sparse or dense value counts differently after a copy in
    either direction, or cannot grow there."""
    ours = Resp(shared_cluster().nodes[1].redis_port)
    with RealRedis() as server:
        real = Resp(server.port)
        for n in 0, 1, 300, 1500, 20000:
            for a, b in (ours, real), (real, ours):
                a.pipeline([["DEL", "hll"], ["PFADD", "hll", *range(n)],
                            ["PFCOUNT", "hll"]])
                b.ask("SET", "hll", a.ask("GET", "hll"))
                more = [["PFCOUNT", "hll"], ["PFADD", "hll", *range(-50, 5)],
                        ["PFCOUNT", "hll"], ["GETRANGE", "hll", 16, -1]]
                expect(a.pipeline(more) == b.pipeline(more), f"{n} elements")
    ours.ask("DEL", "hll")
    ours.close()


@test(ci=True)
def consumer_groups_are_answered_as_valkey_9_does():
    """Breaks if a delivery, a claim, a group's lag or an error differs."""
    compare(SPREAD, [6, 7], 200, VALKEY_9, CONSUMING)


@test(long=True)
def many_calls_are_answered_as_a_real_redis_does():
    """Runs the comparisons with real servers for longer, with random seeds."""
    for database in (SPREAD, ONE_GROUP):
        compare(database, [random.randrange(1 << 30) for _ in range(10)], 1500)
    compare(SPREAD, [random.randrange(1 << 30) for _ in range(10)], 1500,
            VALKEY_9, NEWER)
    compare(SPREAD, [random.randrange(1 << 30) for _ in range(4)], 1500,
            VALKEY_9, CONSUMING)
