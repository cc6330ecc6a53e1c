"""test_redis_guards.py - COAT.ONCE and COAT.FENCE."""
import hashlib
import re

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from redis_grammar import CONDITIONAL, CONSUMING, NEWER, PATTERNS, Grammar
from redis_txn.test_redis_batches import syncs
from redis_txn.test_scripts import fails, same
from resp import Error, Resp
from security.test_users import guarded, redis_as

INCR = "return redis.call('INCR', KEYS[1])"


def once(name, *words):
    return ("COAT.ONCE", name, *words)


def multi(r, *commands):
    return r.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def statistic(r, command):
    found = re.search(rf"cmdstat_{command}:calls=(\d+)",
                      r.ask("INFO", "commandstats").decode())
    return int(found[1]) if found else 0


def wait_blocked(r, n):
    wait_until(lambda: b"blocked_clients:%d" % n in r.ask("INFO", "clients"),
               30, f"{n} blocked clients")


def in_both_layouts(*checks):
    """Runs each check with connections to two ports."""
    for groups in 1, 3:
        with Cluster(nodes=1, groups=groups) as c:
            for check in checks:
                node = c.nodes[1]
                a, b = Resp(node.redis_port), Resp(node.cluster_port)
                same(a.ask("FLUSHALL"), "OK")
                check(a, b)


def scripts(a, b):
    sha = hashlib.sha1(INCR.encode()).hexdigest()
    fails(a.ask(*once("s", "EVALSHA", sha, 1, "n")), "NOSCRIPT")
    fails(multi(a, once("s"), ("EVALSHA", sha, 1, "n"))[1], "NOSCRIPT")
    same(a.ask(*once("s", "EVAL", INCR, 1, "n")), 1)
    same(b.ask(*once("s", "evalsha", sha.upper(), 1, "n")), 1)
    fails(b.ask(*once("s", "EVAL", INCR, 1, "m")), "REUSED")
    a.ask("SCRIPT", "FLUSH")
    same(b.ask(*once("s", "EVALSHA", sha, 1, "n")), 1)
    same(multi(b, once("s"), ("EVALSHA", sha, 1, "n")), ["OK", 1])
    undeclared = "return redis.call('INCR', 'x') + redis.call('INCR', 'y')"
    for r in a, b:
        same(r.ask(*once("u", "EVAL", undeclared, 0)), 2)
    a.ask("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', "
          "function(KEYS) " + INCR + " end)")
    for r in a, b:
        same(r.ask(*once("f", "FCALL", "f", 1, "n")), 2)


def messages_and_flushes(a, b):
    listener = Resp(a.port)
    listener.ask("SUBSCRIBE", "news")
    for r in a, b:
        same(r.ask(*once("p", "PUBLISH", "news", 1)), 1)
        same(multi(r, ("PUBLISH", "news", 2), once("q")), [1, "OK"])
        same(multi(r, once("r"), ("INCR", "n"), ("PUBLISH", "news", 3)),
             ["OK", 1, 1])
    fails(multi(a, once("r"), ("INCR", "n"), ("PUBLISH", "news", 4)), "REUSED")
    same(a.pipeline([once(i % 2, "PUBLISH", "news", 5 + i % 2)
                     for i in range(6)] + [("PUBLISH", "news", 7)]), [1] * 7)
    same([int(listener.read()[2]) for _ in range(6)], [1, 2, 3, 5, 6, 7])
    same(a.ask(*once("flush", "FLUSHDB")), "OK")
    same(a.ask("INCR", "n"), 1)
    same(b.ask(*once("flush", "FLUSHDB")), "OK")
    same(a.ask("INCR", "n"), 2)


def refusals(a, _):
    for words in (("FLUSHALL",), ("SUBSCRIBE", "x"), ("EXEC",), ("SELECT", 1),
                  ("ACL", "SETUSER", "x"), ("FUNCTION", "FLUSH")):
        fails(a.ask(*once("x", *words)), "cannot be guarded")
    for name in "", "x" * 256:
        fails(a.ask(*once(name, "INCR", "n")), "1 to 255 bytes")
    for token in 0, -1, "x", 2**63:
        fails(a.ask("COAT.FENCE", token, "INCR", "n"), "positive integer")
    fails(a.ask(*once("x", *once("y", "INCR", "n"))), "one ID")
    fails(a.ask(*once("x")), "need a command")
    fails(a.ask(*once("x", "INCR")), "arguments for 'incr'")
    fails(a.ask(*once("x", "NONSENSE")), "unknown command 'NONSENSE'")
    fails(multi(a, once("x"), ("INCR", "n"), ("FLUSHALL",)), "be guarded")
    fails(multi(a, once("x"), once("y", "INCR", "n")), "both be guarded")
    fails(multi(a, once("x"), once("y"), ("INCR", "n")), "EXECABORT")
    same(a.ask(*once("x", "GET", "n")), None)
    same(a.ask(*once("x" * 255, "PING")), "PONG")
    same(a.ask(*once("x", "INCR", "n")), 1)
    same(a.ask(*once("x", "GET", "n")), b"1")


def tokens(a, b):
    same(a.ask("COAT.FENCE", 5, "HSET", "h", "f", 1), 1)
    fails(b.ask("COAT.FENCE", 4, "HSET", "h", "f", 2), "FENCED")
    fails(b.ask("COAT.FENCE", 4, "DEL", "a", "b", "h"), "FENCED")
    fails(b.ask("COAT.FENCE", 4, "EVAL", "redis.call('SET', 'a', 1) "
                "redis.call('DEL', 'h')", 0), "FENCED")
    fails(multi(b, ("SET", "a", 1), ("COAT.FENCE", 4), ("DEL", "h")), "FENCED")
    got = multi(b, ("INCR", "b"), ("COAT.FENCE", 4, "DEL", "h"), ("INCR", "b"))
    same(got[::2], [1, 2])
    fails(got[1], "FENCED")
    same(a.ask("EXISTS", "a", "h"), 1)
    same(a.ask(*once("t", "COAT.FENCE", 5, "INCR", "t")), 1)
    same(a.ask("COAT.FENCE", 6, "INCR", "t"), 2)
    same(b.ask("COAT.FENCE", 5, *once("t", "INCR", "t")), 1)
    fails(b.ask("COAT.FENCE", 6, *once("t", "INCR", "t")), "REUSED")


def transactions(a, b):
    commands = [("INCR", "a"), ("PING",), ("INCR", "b"), ("GET", "c")]
    same(multi(a, *commands, once("m")), [1, "PONG", 1, None, "OK"])
    a.ask("SET", "c", 1)
    same(multi(b, once("m"), *commands), ["OK", 1, "PONG", 1, None])
    fails(multi(b, once("m"), *commands[:2]), "REUSED")
    same(multi(a, once("read"), ("GET", "a")), ["OK", b"1"])
    same(a.ask(*once("alone", "INCR", "a")), 2)
    same(multi(b, once("alone"), ("INCR", "a")), ["OK", 2])
    same(multi(b, once("alone", "INCR", "a"), once("new", "INCR", "a"),
               ("INCR", "a")), [2, 3, 4])
    done = ["OK", 5]
    for changed, expected in (True, None), (False, done), (True, done):
        a.ask("WATCH", "c", "absent")
        same(a.ask(*once("alone", "INCR", "a")), 2)  # it keeps the watches
        if changed:
            b.ask("INCR", "c")
        same(multi(a, once("w"), ("INCR", "a")), expected)


def pipelines(a, b):
    commands = []
    for i in range(40):
        commands += [once(f"i{i // 2}", "INCR", "n"), ("GET", "n"), ("MULTI",),
                     ("INCR", f"m{i}"), once(f"m{i}"), ("EXEC",)]
    before = statistic(a, "incr")
    first = a.pipeline(commands)
    same(statistic(a, "incr") - before, 80)
    same(first[::6], [i // 2 + 1 for i in range(40)])
    again = b.pipeline(commands)
    same((again[::6], again[5::6]), (first[::6], [[1, "OK"]] * 40))
    got = a.pipeline([once(f"i{i}", "DECR", "n") for i in range(15, 25)])
    same([str(x)[:6] for x in got], ["REUSED"] * 5 + list(
        map(str, range(19, 14, -1))))


@test
def a_guarded_request_runs_once():
    """Breaks if a kind of request is repeated, or gets another reply than
    without its guard."""
    in_both_layouts(scripts, messages_and_flushes, refusals, tokens,
                    transactions, pipelines)


def pops(a, b):
    other = Resp(a.port)
    for i, (fill, pop) in enumerate((
            ("RPUSH a {}", "BLPOP c b a 0"),
            ("RPUSH a {}", "BLMOVE a b LEFT LEFT 0"),
            ("ZADD z 1 {}", "BZPOPMIN z 0"),
            ("XADD s * f {}",
             "XREADGROUP GROUP g me COUNT 1 BLOCK 0 STREAMS s >"))):
        for name in f"pop{i}", f"{{{fill.split()[1]}}}{i}":
            other.ask("DEL", "a", "b", "z", "s")
            other.ask("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
            for r in a, b:
                r.send(*once(name, *pop.split()))
            wait_blocked(other, 2)
            multi(other, *(fill.format(x).split() for x in ("job1", "job2")))
            first = a.read()
            expect("job1" in str(first), first)
            same(b.read(), first)
            same(a.ask(*once(name, *pop.split())), first)
            expect("job2" in str(a.ask(*pop.replace("c b", "c").split())), pop)
            fails(a.ask(*once(name, "BLPOP", "other", 0)), "REUSED")


def timeouts(a, b):
    other = Resp(a.port)
    for name in "late", "{q}late":
        same(a.ask(*once(name, "BLPOP", "q", 0.01)), None)
        other.ask("RPUSH", "q", "job")
        same(b.ask(*once(name, "BLPOP", "q", 0.01)), None)
        same(other.ask("LPOP", "q"), b"job")
    client = a.ask("CLIENT", "ID")
    for r in a, b:
        r.send(*once("both", "BLPOP", "q", 0))
    wait_blocked(other, 2)
    same((other.ask("CLIENT", "UNBLOCK", client), a.read()), (1, None))
    other.ask("RPUSH", "q", "job")
    same(b.read(), None)
    other.ask("COAT.FENCE", 2, "RPUSH", "q", "next")
    fails(a.ask("COAT.FENCE", 1, "BLPOP", "q", "r", 0), "FENCED")
    same(a.ask("COAT.FENCE", 2, "BLPOP", "q", "r", 0), [b"q", b"job"])


@test
def copies_of_a_blocking_pop_take_one_job():
    """Breaks if a copy takes a job after another has got one, or null."""
    in_both_layouts(pops, timeouts)


@test(ci=True)
def a_waiting_copy_finds_the_job_that_another_took():
    """Breaks if the resend waits for a second job, which may never come."""
    with Cluster(nodes=1, groups=2) as c:
        copy, r = (Resp(c.nodes[1].redis_port, seconds=30) for _ in range(2))
        copy.send(*once("id", "BLPOP", "q", 0))
        wait_blocked(r, 1)
        same(multi(r, ("RPUSH", "q", "job"), once("id", "BLPOP", "q", 0)),
             [1, [b"q", b"job"]])
        same(copy.read(), [b"q", b"job"])


@test
def markers_over_http_refuse_what_they_cannot_guard():
    """Breaks if each copy of the transaction flushes the functions again."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h:
        got = h.request("POST", "/redis/multi-exec",
                        [once("id"), ("INCR", "n"), ("FUNCTION", "FLUSH")])
        expect("cannot be guarded" in str(got.json()), got.json())


# The writes that the grammar lacks, apart from those of the other tests.
MORE = """BF.RESERVE b .1 9; BF.ADD b x; BF.MADD b x y; BF.INSERT b ITEMS z;
    BF.LOADCHUNK c 1 x; JSON.SET j $ {"a":[1],"n":1,"s":"","t":true};
    JSON.ARRAPPEND j $.a 2; JSON.ARRINSERT j $.a 0 3; JSON.ARRPOP j $.a;
    JSON.ARRTRIM j $.a 1 1; JSON.NUMINCRBY j $.n 2; JSON.NUMMULTBY j $.n 2;
    JSON.STRAPPEND j $.s "x"; JSON.TOGGLE j $.t; JSON.MERGE j $ {"m":1};
    JSON.MSET j $.m 2 k $ 1; JSON.CLEAR j $.a; JSON.DEL j $.m; JSON.FORGET k;
    XGROUP CREATE x g 0 MKSTREAM; XADD x 1 f v; XDELEX x IDS 1 1;
    XACKDEL x g IDS 1 1"""


def writes(r, seed):
    """Returns commands for all writes of the table."""
    grammar = Grammar(seed, PATTERNS + NEWER + CONSUMING + CONDITIONAL)
    names = {row[0].decode().upper() for row in r.ask("COMMAND")
             if "write" in row[2] and
             not re.match(b"coat|eval|fcall|flush", row[0])} | {"XGROUP"}
    found = [words.split() for words in MORE.split(";")]
    left = names - {words[0] for words in found}
    for _ in range(20000):
        words = grammar.command()
        if words[0] in (left if len(found) > 600 else names) and \
                "BLOCK" not in words:
            found.append(words)
            left.discard(words[0])
        if not left and len(found) > 600:
            return found
    raise AssertionError(f"not tested: {left}")


@test(full=True)
def every_write_runs_once_with_its_usual_reply():
    """Database 0 gets each command under a guard, alone and in a batch.
    Database 1 gets it once, without a guard."""
    for groups, protocol in (1, 2), (3, 3):
        with Cluster(nodes=1, groups=groups) as c:
            r, plain = (Resp(c.nodes[1].redis_port) for _ in range(2))
            plain.ask("SELECT", 1)
            for x in r, plain:
                x.ask("HELLO", protocol)
            for i, words in enumerate(writes(r, groups), 1):
                request = once(i, "COAT.FENCE", i, *words)
                first, *others = [got for n in ((1, 3), (3, 1))[i % 2]
                                  for got in r.pipeline([request] * n)]
                expected = plain.ask(*words)
                if words[0] == "SPOP" and isinstance(first, list):
                    expected.sort(key=first.index)
                expect(first == expected and others == [first] * 3,
                       f"{words!s:.200}: {first!s:.200}, not {expected!s:.200}")


@test
def guards_cost_few_commits():
    """Breaks if a pipeline commits each guarded command by itself, or if a
    waiting XREADGROUP wakes itself."""
    with Cluster(nodes=1, groups=2) as c:
        r, waiter = (Resp(c.nodes[1].redis_port) for _ in range(2))
        r.ask("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        before = syncs(c)
        for name in "{a}", "{b}":
            same(waiter.ask(*once(name, "XREADGROUP", "GROUP", "g", "me",
                                  "BLOCK", 300, "STREAMS", "s", ">")), None)
        expect(syncs(c) - before < 50, f"{syncs(c) - before} syncs")
        for commands in (lambda i: [once(i, "INCR", f"k{i}")],
                         lambda i: [once(f"p{i}", "PUBLISH", "news", i)],
                         lambda i: [("MULTI",), once(f"m{i}"), ("INCR", "n"),
                                    ("EXEC",)]):
            before = syncs(c)
            got = r.pipeline([x for i in range(200) for x in commands(i)])
            expect(not any(isinstance(x, Error) for x in got), got)
            expect(syncs(c) - before < 50, f"{syncs(c) - before} syncs")


@test
def a_guard_needs_only_the_rights_of_its_command():
    """Breaks if a guard needs a rule, avoids one, or shows another user's
    reply."""
    with guarded(nodes=1) as c:
        root = redis_as(c.nodes[1], "root")
        same(root.ask("ACL", "SETUSER", "app", "on", ">sesame", "~a*", "-@all",
                      "+incr", "+multi", "+exec"), "OK")
        app = redis_as(c.nodes[1], "app")
        same(root.ask(*once("id0", "INCR", "a")), 1)
        for i in range(4):  # their IDs are in both groups
            for _ in range(2):
                same(app.ask(*once(f"id{i}", "INCR", "a")), 2 + 2 * i)
                same(multi(app, once(f"m{i}"), ("INCR", "a")),
                     ["OK", 3 + 2 * i])
        for words in ("INCR", "b"), ("DECR", "a"), ("PUBLISH", "a", 1):
            fails(app.ask(*once("denied", *words)), "NOPERM")
        root.ask("ACL", "SETUSER", "app", "-incr")
        fails(app.ask(*once("id1", "INCR", "a")), "NOPERM")


@test
def command_finds_the_keys_of_a_wrapped_command():
    """Breaks if a cluster client cannot route it."""
    with Cluster(nodes=1, groups=1) as c:
        r = Resp(c.nodes[1].redis_port)
        for words, keys in (
                (once("id", "COAT.FENCE", 1, "MSET", "a", 1, "b", 2), "a b"),
                (("COAT.FENCE", 1, "EVAL", INCR, 1, "n"), "n"),
                (once("id", "EVAL", INCR, 0), "id"),
                (once("id", "PUBLISH", "news", 1), "id"), (once("id"), "id")):
            same(r.ask("COMMAND", "GETKEYS", *words), keys.encode().split())
        for row in r.ask("COMMAND"):
            if row[0].startswith(b"coat."):
                expect(row[3] or "movablekeys" in row[2], row)
        expect(isinstance(r.ask("COMMAND", "GETKEYS", "COAT.FENCE", 1), Error),
               "a token is no key")


@test
def the_connection_sees_the_wrapped_command():
    """Breaks if MONITOR shows a secret, a cache keeps an old value, a muted
    client gets a reply, or a large value loses its guard."""
    with Cluster(nodes=1, groups=2) as c:
        r, monitor = (Resp(c.nodes[1].redis_port) for _ in range(2))
        same(monitor.ask("MONITOR"), "OK")
        r.ask("HELLO", 3)
        fails(r.ask(*once("x", "AUTH", "secret")), "cannot be guarded")
        r.ask("CLIENT", "TRACKING", "ON")
        for i, name in enumerate(("{a}", "{b}"), 1):
            r.ask("GET", "a")
            same(r.ask(*once(name, "INCR", "a")), i)
            same(r.read(), [b"invalidate", [b"a"]])
        while '"INCR" "a"' not in (line := monitor.read()):
            expect("secret" not in line, line)
        monitor.close()
        for name in "{a}large", "{b}large":
            r.send("CLIENT", "REPLY", "SKIP")
            r.send(*once(name, "APPEND", name, bytes(1 << 20)))
            same(r.ask(*once(name, "APPEND", name, bytes(1 << 20))), 1 << 20)
        for name in "{a}push", "{b}push":
            for _ in range(2):
                same(r.ask(*once(name, "RPUSH", "{a}" + name, bytes(2 << 20))),
                     1)
