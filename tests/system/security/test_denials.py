"""test_denials.py - command rules on every port, and the audit of flushes."""
import os
import re

from backups.test_backup import WAITING
from cluster import Cluster, expect, wait_until
from harness import test
from http_api.test_http_redis import fails, post, run, same
from http_client import API, Http, basic
from real_servers import VALKEY_9, RealRedis
from resp import Resp
from security.test_users import add, done, guarded, is_error, log_in, redis_as

OWN_USERS = "it makes its own users"
APPEND = "return redis.call('append', KEYS[1], 'x')"
LIBRARY = ("#!lua name=l\nredis.register_function('f', function(KEYS) "
           f"{APPEND} end)")


def denied(reply, command):
    expect(f"User app has no permissions to run the '{command}' command"
           in str(reply), f"{command}: {reply}")


def restrict(c, rules):
    done(c, "role", "add", "safe", "--commands", rules)
    add(c, "app", "writer", "safe")


def audited(c, event, user, what, keyspace):
    line = re.compile(rf"{event} user={user} from=127\S+ what={what} "
                      rf"keyspace={re.escape(keyspace)}\n")
    wait_until(lambda: any(line.search(n.said()) for n in c.nodes.values()),
               10, line.pattern)


@test(plain=OWN_USERS)
def denials_hold_on_every_port():
    """Breaks if a port or a script runs a denied command, or is not audited."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("app", "sesame")) as h:
        restrict(c, "-@dangerous +info -append -del -client|id")
        done(c, "role", "list", words="commands -@dangerous +info -append")
        done(c, "role", "grant", "safe", "--commands=-flush", code=2)
        r = redis_as(c.nodes[1], "app")
        same(r.ask("SET", "k", "v"), "OK")
        same(r.ask("UNLINK", "other"), 0)
        expect(b"redis_version" in r.ask("INFO"), "INFO is allowed again")
        denied(r.ask("FLUSHALL"), "flushall")
        denied(r.ask("Client", "Id"), "client|id")
        denied(r.ask("EVAL", APPEND, 1, "k"), "append")
        same(r.ask("EVAL", "return redis.acl_check_cmd('del', 'k')", 0), None)
        replies = r.pipeline([["MULTI"], ["DEL", "k"], ["EXEC"]])
        expect(is_error(replies[2], "EXECABORT"), replies)
        fails(post(h, "", ["FLUSHDB"]), 403, "'flushdb'")
        denied(post(h, "/multi-exec", [["DEL", "k"]]).body.decode(), "del")
        same(h.request("DELETE", "/v1/kv/k").status, 403)
        log_in(c, "app")
        for command in "append k x", "run APPEND k x", "del k":
            done(c, *command.split(), code=4, words="command rule")
        done(c, "del", "--match", "*", code=4, words="FLUSHDB")
        done(c, "del", "--match", "*", "--dry-run")
        ran = c.cli("run", "EVAL", APPEND, "1", "k")
        denied(ran.text + ran.err, "append")
        same(run(h, "GET", "k"), "v")
        audited(c, "audit_flush_denied", "app", "flushall", "*")
        audited(c, "audit_flush_denied", "app", "flushdb", "default")
        audited(c, "audit_flush_denied", "app", "delete_all", "default")
        expect("what=script lacks=command" in c.nodes[1].said(), "no audit")
        log_in(c, "root")
        done(c, "role", "grant", "safe", "--commands=+flushdb")
        log_in(c, "app")
        done(c, "del", "--match", "*", code=4)  # -del still denies it
        c.nodes[1].stop()
        expect("audit_flush " not in c.nodes[1].said(), "nothing was flushed")


@test(plain="it needs a cluster without users")
def flushes_are_audited_without_users():
    """Breaks if a flush leaves no line, or a smaller delete leaves one."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        done(c, "keyspace", "create", "s")
        done(c, "del", "--prefix", "a")
        done(c, "del", "--match", "*")
        same(Resp(c.nodes[1].redis_port).ask("FLUSHALL"), "OK")
        same(run(h, "FLUSHDB", query="?keyspace=s"), "OK")
        done(c, "keyspace", "drop", "s")
        done(c, "keyspace", "create", "t")
        done(c, "--keyspace", "t", "run", "EVAL",
             "return redis.call('flushdb')", "0")
        for what in (("delete_all", "default"), ("flushall", "*"),
                     ("flushdb", "t"),
                     ("flushdb", "s"), ("keyspace_drop", "s")):
            audited(c, "audit_flush", "", *what)
        same(c.nodes[1].said().count("audit_flush"), 5)


@test(full=True, plain=OWN_USERS)
def denials_follow_scripts_to_other_nodes_and_into_backups():
    """Breaks if a leader, a coordinator or a batch does not get the rules."""
    with guarded() as c:
        restrict(c, "-append")
        keys = [f"k{i}" for i in range(8)]
        redis_as(c.nodes[1], "root").ask("FUNCTION", "LOAD", LIBRARY)
        for node in c.nodes.values():
            r = redis_as(node, "app")
            calls = [["EVAL", APPEND, 1, key] for key in keys]
            calls += [["EVAL", APPEND, 8, *keys], ["FCALL", "f", 1, "k0"],
                      ["FCALL", "f", 8, *keys]]
            for reply in r.pipeline((calls + [["APPEND", "k0", "x"]]) * 20):
                denied(reply, "append")
            for reply in r.pipeline([["MULTI"], *calls, ["EXEC"]])[-1]:
                denied(reply, "append")
            same(r.ask("EXISTS", *keys), 0)
        folder = os.path.join(c.folder, "backup")
        done(c, "backup", folder)
        with Cluster(nodes=1, groups=1, init=WAITING) as other:
            done(other, "restore", folder)
            other.nodes[1].kill()
            other.nodes[1].start().wait_ready()
            denied(redis_as(other.nodes[1], "app").ask("APPEND", "k", "x"),
                   "append")


@test(full=True, plain=OWN_USERS)
def denials_reach_open_connections_and_admins():
    """Breaks if a command that was queued or blocked before a denial runs."""
    with guarded(nodes=1) as c:
        restrict(c, "-flushdb")
        done(c, "user", "grant", "app", "admin")
        root = redis_as(c.nodes[1], "root")
        queued, blocked = (redis_as(c.nodes[1], "app") for _ in range(2))
        same(queued.pipeline([["MULTI"], ["SET", "k", "v"]]), ["OK", "QUEUED"])
        blocked.send("BLPOP", "l", 0)
        wait_until(lambda: b"blocked_clients:1" in root.ask("INFO"), 30,
                   "BLPOP blocks")
        done(c, "role", "grant", "safe", "--commands", "-set -@blocking")
        denied(queued.ask("EXEC"), "set")
        denied(queued.ask("FLUSHDB"), "flushdb")
        expect(is_error(blocked.read(), "NOPERM"), "BLPOP is denied")
        root.ask("RPUSH", "l", "x")
        same(root.pipeline([["LLEN", "l"], ["GET", "k"]]), [1, None])
        expect(b"role:safe(-flushdb,-set,-@blocking)" in
               root.ask("ACL", "LIST")[0], "ACL LIST shows the role's rules")
        log_in(c, "app")
        done(c, "keyspace", "create", "s")
        done(c, "keyspace", "drop", "s", code=4, words="FLUSHDB")
        done(c, "role", "revoke", "safe", "--commands=-get", code=1)
        done(c, "role", "revoke", "safe", "--commands=-set")
        same(queued.ask("SET", "k", "v"), "OK")


@test(full=True, plain=OWN_USERS)
def rules_and_categories_are_those_of_valkey():
    """Breaks if a category, a decision or its message differs."""
    probes = ("get k; set k v get; incr n; del k; keys x; flushall; ping; "
              "config get nothing; client getname; lpop l; publish c m; "
              "eval return 1 k; object encoding no; unwatch; acl deluser x")
    with guarded(nodes=1) as c, RealRedis(VALKEY_9) as real:
        ours, theirs = redis_as(c.nodes[1], "root"), Resp(real.port)
        same(ours.ask("ACL", "CAT"),
             [*theirs.ask("ACL", "CAT"), b"json", b"bloom"])
        known = {*ours.ask("COMMAND", "LIST"), b"move", b"swapdb"}
        of_redis = set(b"xdelex xackdel delex digest increx".split())
        for name in "json", "bloom":
            of_redis.update(ours.ask("ACL", "CAT", name), [b"json.debug"])
        our_own = {b"object|seed", b"xgroup|import", b"xinfo|export",
                   *(name for name in known if name.startswith(b"coat."))}
        for name in theirs.ask("ACL", "CAT"):
            same(set(ours.ask("ACL", "CAT", name)) - of_redis - our_own,
                 {command for command in theirs.ask("ACL", "CAT", name)
                  if command.split(b"|")[0] in known})
            listed = ours.ask("COMMAND", "LIST", "FILTERBY", "ACLCAT", name)
            same(set(listed) | {b"move", b"swapdb"},
                 {command for command in ours.ask("ACL", "CAT", name)
                  if b"|" not in command} | {b"move", b"swapdb"})
            for row in ours.ask("COMMAND", "INFO", *listed):
                expect(f"@{name.decode()}" in row[6], row)
        for rules in ("+@all -@dangerous +info", "-@all +get +set", "+incr",
                      "+@all -flushall -keys -debug", "+@read +@write -@slow",
                      "+@all -@dangerous +config|get", "+@list +@pubsub +eval",
                      "+@all -client +client|getname -object|encoding",
                      "+object|encoding +@transaction"):
            seen = []
            for admin in ours, theirs:
                same(admin.ask("ACL", "SETUSER", "app", "reset", "on",
                               ">sesame", "~*", "&*", *rules.split()), "OK")
                r = Resp(admin.port)
                r.ask("AUTH", "app", "sesame")
                seen.append([admin.ask("ACL", "GETUSER", "app")[5]])
                for words in map(str.split, probes.split(";")):
                    seen[-1] += [admin.ask("ACL", "DRYRUN", "app", *words),
                                 r.ask(*words)]
            for got, wanted in zip(*seen):
                same((rules, got), (rules, wanted))
