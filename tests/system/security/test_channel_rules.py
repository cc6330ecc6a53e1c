"""test_channel_rules.py - the &pattern and ~key rules of ACL SETUSER."""
import json
import os

from backups.test_backup import WAITING
from cluster import Cluster, expect, wait_until
from harness import test
from http_api.test_http_redis import fails, post, same
from http_client import API, Http, basic, read_failed
from real_servers import VALKEY_9, RealRedis
from resp import Resp
from security.test_denials import OWN_USERS
from security.test_users import done, guarded, is_error, log_in, redis_as
from standby.regions import start_agent, wait_caught_up

FEED = "reset on >sesame ~* resetchannels &news:* +@all"
PUBLISH = "return redis.call('publish', ARGV[1], 'x')"
LIBRARY = ("#!lua name=l\nredis.register_function('f', function(_, ARGV) "
           f"{PUBLISH} end)")


def set_rules(root, rules):
    same(root.ask("ACL", "SETUSER", "feed", *rules.split()), "OK")


def denied(reply):
    expect(is_error(reply, ("NOPERM", "ERR")) and "channel" in reply, reply)


def patterns(node):
    user = redis_as(node, "root").ask("ACL", "GETUSER", "feed")
    return user and user[9]


def expect_confined(node):
    wait_until(lambda: patterns(node) == b"&news:*", 30, "the rule arrives")
    r = redis_as(node, "feed")
    denied(r.ask("SUBSCRIBE", "payroll"))
    same(r.ask("SUBSCRIBE", "news:a"), [b"subscribe", b"news:a", 1])


@test(ci=True, plain=OWN_USERS)
def channel_rules_hold_on_every_port():
    """Breaks if a port, a batch, a transaction or a script ignores them."""
    with guarded(options=API) as c, \
            Http(c.nodes[1], basic("feed", "sesame")) as h:
        root, witness = (redis_as(c.nodes[1], "root") for _ in range(2))
        set_rules(root, FEED)
        root.ask("FUNCTION", "LOAD", LIBRARY)
        witness.ask("SUBSCRIBE", "payroll")
        keys = [f"k{i}" for i in range(8)]
        scripts = [["EVAL", PUBLISH, 1, "k"], ["EVAL", PUBLISH, 8, *keys],
                   ["FCALL", "f", 1, "k"]]
        for node in c.nodes.values():
            expect_confined(node)
            r = redis_as(node, "feed")
            calls = [[*script, "payroll"] for script in scripts]
            for reply in r.pipeline([["MULTI"], *calls, ["EXEC"]])[-1]:
                denied(reply)
            calls += [["PUBLISH", "payroll", 1], ["SPUBLISH", "payroll", 1],
                      ["SSUBSCRIBE", "payroll"], ["PSUBSCRIBE", "*"],
                      ["SUBSCRIBE", "news:a", "__keyevent@0__:del"]]
            for reply in r.pipeline(calls * 5):
                denied(reply)
            same(r.pipeline([[*s, "news:b"] for s in scripts]), [0, 0, 0])
        fails(post(h, "", ["PUBLISH", "payroll", 1]), 403, "channels")
        fails(h.request("POST", "/redis/subscribe/payroll"), 403, "channels")
        same(root.ask("ACL", "LOG", 1)[0][3], b"channel")
        log_in(c, "feed")
        ran = c.cli("run", "EVAL", PUBLISH, "0", "payroll")
        expect("can't publish" in ran.text + ran.err, ran.text + ran.err)
        root.ask("PUBLISH", "payroll", "first")
        same(witness.read()[2], b"first")
        listed = root.ask("ACL", "LIST")[0]
        expect(listed.endswith(b" ~* resetchannels &news:* +@all"), listed)
        done(c, "user", "limit", "feed", "--connections", "100")
        done(c, "user", "show", "feed", words="channels news:*")
        users = json.loads(done(c, "-o", "json", "user", "list").text)
        same(users[0]["channels"], [{"pattern": "news:*"}])


@test(ci=True, plain=OWN_USERS)
def channel_rules_reach_open_connections():
    """Breaks if a subscription or a queued message outlives its rule, or if
    key rights replace the rules, or the rules stop client-side caching."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("feed", "sesame")) as h:
        root, switched = (redis_as(c.nodes[1], "root") for _ in range(2))
        set_rules(root, "reset on >sesame ~* +@all -@dangerous")
        kept, cache, r, *lost = (redis_as(c.nodes[1], "feed") for _ in range(6))
        kept.ask("PSUBSCRIBE", "news:*")
        for client, prefix in zip(lost, ("", "P", "S")):
            same(client.ask(prefix + "SUBSCRIBE", "payroll")[2], 1)
        events = h.open("POST", "/redis/subscribe/payroll")
        same(events.readline(), b"data: subscribe,payroll,1\n")
        r.pipeline([["MULTI"], ["SET", "k", 1], ["PUBLISH", "payroll", 1]])
        set_rules(root, "&news:*")
        denied(r.ask("EXEC"))
        same(r.ask("GET", "k"), None)
        same([client.file.read() for client in lost], [b""] * 3)
        same(read_failed(events).strip(), b"")
        switched.pipeline([["HELLO", 3], ["SUBSCRIBE", "payroll"],
                           ["AUTH", "feed", "sesame"]])
        same(root.ask("PUBLISH", "payroll", 1), 0)
        same(r.ask("PUBLISH", "news:a", "hello"), 1)
        same(kept.read()[3], b"hello")
        target = cache.ask("CLIENT", "ID")
        same(cache.ask("SUBSCRIBE", "__redis__:invalidate")[2], 1)
        same(r.ask("CLIENT", "TRACKING", "ON", "REDIRECT", target), "OK")
        r.ask("GET", "k")
        root.ask("SET", "k", 2)
        same(cache.read()[1], b"__redis__:invalidate")
        set_rules(root, "resetkeys ~pay*")
        same(r.ask("PUBLISH", "news:a", 1), 1)
        denied(r.ask("PUBLISH", "payroll", 1))
        set_rules(root, "resetchannels")
        expect(kept.file.read().endswith(b"1\r\n"), "one message, then the end")


@test(plain=OWN_USERS)
def rules_grant_channels_and_exact_keys():
    """Breaks if a granted channel still needs a key, if it reveals one, or if
    an exact key counts as a prefix."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("feed", "sesame")) as h:
        root = redis_as(c.nodes[1], "root")
        set_rules(root, "reset on >sesame &news:* +@all")
        r, plain, pattern, shard = (redis_as(c.nodes[1], "feed")
                                    for _ in range(4))
        plain.ask("SUBSCRIBE", "news:a")
        pattern.ask("PSUBSCRIBE", "news:*")
        shard.ask("SSUBSCRIBE", "news:a")
        events = h.open("POST", "/redis/subscribe/news:b")
        same(events.readline(), b"data: subscribe,news:b,1\n")
        same(r.pipeline([["PUBLISH", "news:a", 1], ["SPUBLISH", "news:a", 1],
                         ["EVAL", PUBLISH, 0, "news:a"],
                         ["PUBSUB", "NUMSUB", "news:b"],
                         ["PUBSUB", "SHARDCHANNELS", "news:*"]]),
             [2, 1, 2, [b"news:b", 1], [b"news:a"]])
        for database in 0, 3:
            same(r.pipeline([["SELECT", database], ["MULTI"],
                             ["PUBLISH", "news:b", 1], ["EXEC"]])[-1], [2])
        same([s.read()[-1] for s in (plain, pattern, shard)], [b"1"] * 3)
        with Http(c.nodes[1], basic("feed", "sesame")) as other:
            same(post(other, "", ["PUBLISH", "news:b", 1]).status, 200)
        r.ask("SELECT", 0)

        def refused(*words):
            reply = r.ask(*words)
            expect(is_error(reply, ("NOPERM", "ERR")) and
                   ("NOPERM" in reply or "user" in reply), (words, reply))

        refused("GET", "news:a")
        refused("PUBSUB", "CHANNELS")
        set_rules(root, "&* ~config")
        listed = root.ask("ACL", "LIST")[0]
        expect(listed.endswith(b" ~config &* +@all"), listed)
        done(c, "user", "show", "feed", words="*/config (exact)")
        call = "return redis.call(unpack(ARGV))"
        for before in (), ("EVAL", call, 0):
            same(r.ask(*before, "SET", "config", 1), "OK")
            same(r.ask(*before, "PUBSUB", "CHANNELS", "x*"), [])
            refused(*before, "GET", "config2")
            refused(*before, "KEYS", "config*")
            refused(*before, "PUBLISH", "__keyspace@0__:config", "del")
            refused(*before, "PUBLISH", "__redis__:invalidate", "config")
        root.ask("CONFIG", "SET", "notify-keyspace-events", "KA")
        r.ask("PSUBSCRIBE", "__key*")
        root.pipeline([["SET", "config2", 1], ["SET", "config", 2]] * 2)
        same([r.read()[2] for _ in range(2)], [b"__keyspace@0__:config"] * 2)


@test(full=True, plain=OWN_USERS)
def channel_rules_decide_as_in_valkey():
    """Breaks if a pattern allows other commands or channels."""
    probes = [(command, channel, *["m"] * ("publish" in command))
              for command in ("publish", "spublish", "subscribe", "ssubscribe",
                              "psubscribe", "unsubscribe", "get", "del")
              for channel in ("", "a", "A", "ab", "a*", "a?", "*", "cb")
              if channel or command not in ("get", "del")]
    with guarded(nodes=1) as c, RealRedis(VALKEY_9) as real:
        admins = redis_as(c.nodes[1], "root"), Resp(real.port)
        for rules in ("&a", "&a* &cb", "&a?", "&[^a]b", r"&a\*", "&", "&a &*",
                      "&a allchannels", "&* resetchannels &*b", "~* &a*",
                      "~a &*", "~a %R~ab %W~cb &*", r"~a\* ~c* &*"):
            for admin in admins:
                set_rules(admin, "reset +@all " + rules)
            same(*(admin.ask("ACL", "GETUSER", "feed")[7:10:2]
                   for admin in admins))
            for probe in probes:
                same(*((rules, probe, admin.ask("ACL", "DRYRUN", "feed", *probe)
                        == "OK") for admin in admins))


@test(full=True, plain=OWN_USERS)
def channel_rules_survive_copies():
    """Breaks if a backup, an archive or a standby loses a pattern."""
    with guarded(nodes=1) as east, Cluster(1, 1, init=["--standby"]) as west:
        log_in(west, "root")
        set_rules(redis_as(east.nodes[1], "root"), FEED)
        done(east, "archive", "start", "--every", "100ms")
        with start_agent(east) as agent, \
                start_agent(west, path=agent.path) as west.agent:
            wait_caught_up(east, west)
        expect_confined(west.nodes[1])
        folder = os.path.join(east.folder, "backup")
        done(east, "backup", folder)
        for source in folder, agent.path:
            with Cluster(1, 1, init=WAITING) as other:
                done(other, "restore", source)
                expect_confined(other.nodes[1])
