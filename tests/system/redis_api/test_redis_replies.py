"""test_redis_replies.py - names that no key can have, the text of scores,
RANDOMKEY, and invalidations for users with few rights."""
import collections

from cluster import Cluster, expect
from harness import shared_cluster, test
from membership.test_collections_life import redis_at
from real_servers import REDIS_7, VALKEY_9, RealRedis
from redis_api.test_redis_types import SCRIPT, Kinds, contents, difference
from redis_grammar import ALL_KEYS, CONSUMING, NEWER, PATTERNS, Grammar
from resp import Resp

EMPTY = "ERR the key is empty"
LONG = "k" * 65536
# The commands that can create a key, apart from those named *STORE.
CREATORS = """APPEND BITFIELD BITOP BLMOVE BRPOPLPUSH COPY DECR DECRBY GEOADD
GEORADIUS GEORADIUSBYMEMBER GETSET HINCRBY HINCRBYFLOAT HMSET HSET HSETEX HSETNX
INCR INCRBY INCRBYFLOAT LMOVE LPUSH MSET MSETEX MSETNX PFADD PFMERGE PSETEX
RENAME RENAMENX RESTORE RESTORE-ASKING RPOPLPUSH RPUSH SADD SET SETBIT SETEX
SETNX SETRANGE SMOVE SORT XADD XGROUP ZADD ZINCRBY INCREX""".split()


def same(got, wanted):
    expect(got == wanted, f"{got!r:.500}, not {wanted!r:.500}")


def in_multi(r, *words):
    return r.pipeline([["MULTI"], words, ["EXEC"]])[-1]


def compare_empty_keys(rounds, package, patterns):
    grammar = Grammar(1, patterns)
    ours = Kinds(shared_cluster().nodes[1].redis_port)
    ours.ask("FLUSHDB")
    with RealRedis(package) as server:
        real = Kinds(server.port)
        for _ in range(rounds):
            words = ["" if w in ALL_KEYS and grammar.r.random() < .35 else w
                     for w in grammar.command()]
            if words[0] == "SSCAN" and len(words) == 3:
                continue  # Redis does not specify the page size
            _, (_, queued), _ = ours.pipeline([["MULTI"], words, ["DISCARD"]])
            if queued == EMPTY:
                expect(words[0] in CREATORS or words[0].endswith("STORE"),
                       f"{words} is refused")
                continue
            sent = grammar.r.choice([[words], [["MULTI"], words, ["EXEC"]],
                                     [["EVAL", SCRIPT, 0, *words]]])
            if words[0].startswith(("BL", "BR", "BZ")) and len(sent) == 1:
                # Do not wrap blocking pops in a script: Redis 7.0 refuses
                # that.
                sent = [words]
            same(difference(ours, real, [words], sent), None)
            expect(not real.ask("EXISTS", "")[1], f"{words} creates the key")
        same(difference(ours, real, *[contents(real)] * 2), None)
    ours.ask("FLUSHDB")


@test
def the_empty_key_is_missing_as_in_a_real_redis():
    """Breaks if a command that cannot create the key is refused, or differs."""
    compare_empty_keys(600, REDIS_7, PATTERNS)


@test(full=True)
def the_empty_key_is_missing_in_every_command():
    """Compares commands on the empty key for longer, including newer
    commands."""
    compare_empty_keys(12000, REDIS_7, PATTERNS)
    compare_empty_keys(2000, VALKEY_9, NEWER)
    compare_empty_keys(2000, VALKEY_9, CONSUMING)


@test
def impossible_names_do_not_fail_the_other_keys():
    """Breaks if an empty or overlong key name fails a multi-key command, a
    WATCH or a blocking command, or if such a key is created."""
    c = shared_cluster()
    r, keys = redis_at(c), [f"beside{i}" for i in range(8)]
    for name in "", LONG:
        r.pipeline([["SET", key, 1] for key in keys])
        same(r.pipeline([["GET", name], ["DEL", name], ["DEL", name, name],
                         ["MGET", name, *keys], ["EXISTS", *keys, name],
                         ["EVAL", "return redis.call('del', unpack(KEYS))", 2,
                          name, keys[0]],
                         ["WATCH", name], ["COMMAND", "GETKEYS", "GET", name]]),
             [None, 0, 0, [None] + [b"1"] * 8, 8, 1, "OK", [name.encode()]])
        same(in_multi(r, "DEL", name, keys[1]), [1])
        for words in ["SET", name, 1], ["RENAME", keys[2], name]:
            expect(r.ask(*words).startswith("ERR the key is"), words[0])
        same(r.ask("DEL", name, *keys), 6)
        waits = [["BLPOP", name, .05], ["BLPOP", name, *keys, .05],
                 ["XREAD", "BLOCK", 50, "STREAMS", name, "$"]]
        # Try two nodes, so that at least one is not the key's leader.
        for node in 1, 2:
            same(redis_at(c, node).pipeline(waits), [None] * 3)


def score_texts(r):
    """Returns the text of one score from a plain read, from MULTI and from
    scripts."""
    r.ask("ZADD", "prices", 19.99, "coat")
    logged = r.pipeline([["MULTI"], ["ZADD", "prices", 19.99, "coat"],
                         ["ZSCAN", "prices", 0], ["EXEC"]])[-1]
    return [r.ask("ZSCORE", "prices", "coat"), logged[1][1][1],
            r.ask("EVAL", SCRIPT, 0, "ZSCAN", "prices", 0)[1][1],
            r.ask("EVAL", SCRIPT, 0, "ZPOPMIN", "prices")[1]]


@test
def a_script_that_would_create_a_long_key_writes_nothing():
    """Breaks if a script that declares an overlong key keeps its earlier
    writes."""
    r = redis_at(shared_cluster())
    script = "redis.call('incr', KEYS[1]) redis.pcall('set', ARGV[1], 1)"
    declared = "EVAL", script, 2, "before long", LONG, LONG
    for reply in (r.ask(*declared), r.pipeline(
            [["MULTI"], ["INCR", "before long"], declared, ["EXEC"]])[-1]):
        expect("longer than 65535" in str(reply), f"{reply}")
    same(r.ask("EVAL", script, 1, "before long", LONG), None)
    same(r.ask("GETDEL", "before long"), b"1")


@test
def scores_come_back_as_written():
    """Breaks if a score is printed with 17 digits, or a Lua number is."""
    r = redis_at(shared_cluster())
    same(score_texts(r), [b"19.99"] * 4)
    same(r.ask("EVAL", "return redis.call('echo', 19.99)", 0), b"19.99")


@test
def random_keys_resemble_the_data():
    """Breaks if a prefix, or a group with few keys, is drawn too often. The
    bounds are six standard deviations wide."""
    r = redis_at(shared_cluster())
    r.ask("FLUSHDB")
    keys = [f"{kind}:{i}" for kind in "az" for i in range(50)] + \
        [f"s{{one group}}{i // 1500}:{i}" for i in range(6000)]
    r.ask("MSET", *[word for key in keys for word in (key, 1)])
    drawn = collections.Counter(
        key.split(b":")[0][-1:] for key in r.pipeline([["RANDOMKEY"]] * 400))
    expect(all(40 < drawn[b"%d" % i] < 160 for i in range(4)) and
           drawn[b"a"] + drawn[b"z"] < 30, drawn)
    r.ask("DEL", *keys[3:])
    same(set(r.pipeline([["RANDOMKEY"]] * 60)), {b"a:0", b"a:1", b"a:2"})
    r.ask("FLUSHDB")


@test
def a_limited_user_gets_invalidations_of_its_keys_only():
    """Breaks if a limited user cannot subscribe, or learns a forbidden key's
    name."""
    channel = "__redis__:invalidate"
    with Cluster(1, 1, secure=False) as c:
        root = redis_at(c)
        for name, keys in ("root", "~*"), ("web", "~cart:*"):
            same(root.ask("ACL", "SETUSER", name, "on", ">sesame", keys,
                          "+@all"), "OK")
            root.ask("AUTH", "root", "sesame")
        listener, reader = (Resp(c.nodes[1].redis_port) for _ in range(2))
        for r in listener, reader:
            r.ask("AUTH", "web", "sesame")
        track = ["CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT",
                 listener.ask("CLIENT", "ID")]
        same(listener.ask("SUBSCRIBE", channel)[0], b"subscribe")
        same(reader.pipeline([track, ["MGET", "cart:7", ""], ["WATCH", ""]]),
             ["OK", [None, None], "OK"])
        expect("NOPERM" in reader.ask("PUBLISH", channel, "x"), "no forgery")
        root.ask("PUBLISH", channel, "secret")
        root.pipeline([["SET", "secret", 1], ["SET", "cart:7", 1]])
        same(listener.read()[2], [b"cart:7"])
        root.pipeline([track, ["SET", "secret", 2]])
        same(listener.read()[2], None)


@test
def an_impossible_name_neither_needs_nor_gives_a_right():
    """Breaks if a limited user is denied an empty or overlong key name, or can
    use one to reach a forbidden key."""
    with Cluster(1, 2, secure=False) as c:
        r = redis_at(c)
        r.ask("SET", "secret", 1)
        for name, keys in ("root", "~*"), ("web", "~cart:*"):
            r.ask("ACL", "SETUSER", name, "on", ">sesame", keys, "+@all")
            same(r.ask("AUTH", name, "sesame"), "OK")
        for name in "", LONG:
            for words, wanted in ((["GET", name], None), (["DEL", name], 0),
                                  (["DEL", name, "cart:1"], 0),
                                  (["SUNION", name, "cart:1"], [])):
                same([r.ask(*words), in_multi(r, *words),
                      r.ask("EVAL", SCRIPT, 1, name, *words)],
                     [wanted, [wanted], wanted])
            same(r.ask("BLPOP", name, "cart:1", .01), None)
            same(r.ask("BLPOP", name, .01), None)
            for command in "MGET", "DEL", "SUNION", "RENAME":
                words = command, name, "secret"
                expect("NOPERM" in r.ask(*words), command)
                expect("EXECABORT" in in_multi(r, *words), command)
                same(r.ask("EVAL", SCRIPT, 0, *words),
                     r.ask("EVAL", SCRIPT, 0, "GET", "secret"))
