"""test_redis_contexts.py - what may run inside MULTI, scripts and functions."""
from cluster import Cluster, expect, wait_until
from harness import test
from real_servers import VALKEY_9, RealRedis
from redis_txn.test_scripts import fails, same
from resp import Error, Resp
from security.test_users import guarded, redis_as

CALL = "return redis.pcall(unpack(ARGV))"
LIBRARY = ("#!lua name=contexts\nredis.register_function('call', "
           "function(_, args) return redis.pcall(unpack(args)) end)")
GLOBALS = """local names = {}
for name, value in pairs(_G) do
    names[#names + 1] = name
    for field in pairs(type(value) == 'table' and value ~= _G and value or {})
    do names[#names + 1] = name .. '.' .. field end
end
return names"""

# Commands refused inside MULTI or scripts, as in Valkey (which refuses MONITOR
# only at EXEC). Their HELP subcommands are always allowed.
NOT_IN_MULTI = {"monitor", "multi", "save", "watch", "coat.changes",
                "coat.lock", "coat.renew", "coat.scan", "coat.unlock"}
NOT_IN_SCRIPTS = set("""acl auth bgsave client config discard eval eval_ro
    evalsha evalsha_ro exec fcall fcall_ro function hello latency module monitor
    multi psubscribe punsubscribe quit reset role save script ssubscribe
    subscribe sunsubscribe unsubscribe unwatch watch coat.changes coat.fence
    coat.lock coat.once coat.renew coat.scan coat.unlock""".split())
ENDS_MULTI = {"discard", "exec", "quit", "reset"}


def commands(r):
    """Yields every command and subcommand. Commands get dummy arguments."""
    for name, arity, *_ in r.ask("COMMAND"):
        name = name.decode()
        yield (name, *["1" if name == "coat.fence" else "0"] * (abs(arity) - 1))
        if arity == -2 and "subscribe" not in name or name == "command":
            lines = r.ask(name, "HELP")
            if isinstance(lines, list) and "<subcommand>" in str(lines[:1]):
                yield from ((name, line.split()[0]) for line in lines[1:]
                            if line[0].isupper())


def with_arguments(ask, words):
    """The reply, after adding the arguments that a subcommand lacks."""
    for extra in range(4):
        reply = ask(*words, *["0"] * extra)
        if "wrong number" not in str(reply).lower():
            break
    return reply


def is_refused(reply):
    return isinstance(reply, Error) and "from script" in reply


def queue(r, *words):
    return r.pipeline([("MULTI",), words, ("DISCARD",)])[1]


@test
def every_command_is_allowed_unless_listed():
    """Breaks if a command is refused inside MULTI, a script or a function, or
    if a new one has no row in script_context.c."""
    with Cluster(nodes=1, groups=1) as c:
        r = Resp(c.nodes[1].redis_port)
        r.ask("FUNCTION", "LOAD", LIBRARY)
        table = list(commands(r))
        expect(len(table) > 300 and ("pubsub", "NUMSUB") in table, f"{table}")
        for words in table:
            name = words[0]
            if name not in ENDS_MULTI:
                reply = with_arguments(lambda *w: queue(r, *w), words)
                expect((reply != "QUEUED") == (name in NOT_IN_MULTI),
                       f"{words} in MULTI: {reply}")
        for run in ("EVAL", CALL, 0), ("FCALL", "call", 0):
            for words, reply in zip(table,
                                    r.pipeline([run + w for w in table])):
                if words[0] in NOT_IN_SCRIPTS and "HELP" not in words:
                    fails(reply, "not allowed from script")
                else:
                    expect(not is_refused(reply), f"{words}: {reply}")


@test(full=True)
def valkey_allows_no_more():
    """Breaks if Valkey allows a command in NOT_IN_MULTI or NOT_IN_SCRIPTS, or
    has a Lua global that we lack."""
    with Cluster(nodes=1, groups=1) as c, RealRedis(VALKEY_9) as server:
        r, valkey = Resp(c.nodes[1].redis_port), Resp(server.port)
        for words in commands(r):
            if words[0].startswith("coat."):
                continue
            if words[0] in NOT_IN_SCRIPTS and "HELP" not in words:
                reply = with_arguments(valkey.ask, ("EVAL", CALL, 0, *words))
                expect("not allowed" in reply or "unknown subcommand" in reply,
                       f"{words}: {reply}")
            if words[0] in NOT_IN_MULTI:
                replies = valkey.pipeline([("MULTI",), words, ("EXEC",)])
                expect("allowed" in str(replies), f"{words}: {replies}")
        ours, theirs = (set(x.ask("EVAL", GLOBALS, 0)) for x in (r, valkey))
        same(theirs - ours,  # only Valkey's error handler may be missing
             {b"__redis__err__handler", b"__server__err__handler"})


@test
def commands_without_keys_work_in_transactions():
    """Breaks if replies of keyless commands are misplaced or miss the
    transaction's writes, or if a script across groups does not settle on one
    random key."""
    with Cluster(nodes=1, groups=3) as c:
        r, listener = (Resp(c.nodes[1].redis_port) for _ in range(2))
        same(r.pipeline([("MULTI",), ("SET", "a", 1), ("DBSIZE",),
                         ("KEYS", "*"), ("GET", "a"), ("SCAN", 0, "COUNT", 999),
                         ("RANDOMKEY",), ("EXEC",), ("DEL", "a")])[-2],
             ["OK", 1, [b"a"], b"1", [b"0", [b"a"]], b"a"])
        got = listener.pipeline([("MULTI",), ("HGETALL", "h"), ("HELLO", 3),
                                 ("HGETALL", "h"), ("SUBSCRIBE", "news"),
                                 ("EXEC",)])[-1]
        same(got[:1] + got[2:], [[], {}, [b"subscribe", b"news", 1]])
        for database in 0, 1:
            r.ask("SELECT", database)
            r.pipeline([("RPUSH", i, "job") for i in range(30)])
            same(r.ask("EVAL", "local r = redis.call r('select', ARGV[1]) "
                       "for i = 1, 10 do r('blpop', r('randomkey'), 0) end "
                       "return {r('dbsize'), r('pubsub', 'numsub', 'news')}",
                       0, database), [20, [b"news", 1]])
            same(r.ask("DBSIZE"), 20)
            fails(r.ask("EVAL", CALL, 0, "SELECT", 2), "change its database")
        for words in (("COMMAND",), ("COMMAND", "DOCS"), ("WAITAOF", 0, 0, 0),
                      ("COMMAND", "INFO", "none"), ("INFO", "replication"),
                      ("CLUSTER", "KEYSLOT", "a"), ("PUBSUB", "none"),
                      ("SLOWLOG", "RESET")):
            same(r.ask("EVAL", CALL, 0, *words), r.ask(*words))
        same(r.ask("EVAL", "redis.setresp(3) local v = redis.call('info', "
                   "'cpu').verbatim_string return v.format .. "
                   "v.string:sub(1, 5)", 0), b"txt# CPU")


@test
def pipelines_do_not_defer_commands_without_keys():
    """Breaks if a batch defers keyless commands to its end, as MULTI does."""
    with Cluster(nodes=1, groups=3) as c:
        r = Resp(c.nodes[1].redis_port)
        batch = [("GET", "n"), ("INCR", "n")] * 8
        for words, reply in ((("DBSIZE",), 1), (("KEYS", "*"), [b"n"]),
                             (("SCAN", 0, "COUNT", 999), [b"0", [b"n"]]),
                             (("RANDOMKEY",), b"n")):
            same(r.pipeline([*batch, words, *batch, ("DEL", "n")])[16], reply)
            same(r.pipeline([*batch, ("MULTI",), words, ("EXEC",), *batch,
                             ("DEL", "n")])[18], [reply])
        fails(r.pipeline([*batch, ("SUBSCRIBE", "news"), *batch])[-1], "only")
        same(Resp(c.nodes[1].redis_port).ask("GET", "n"), b"8")


COUNT_ALL = """local at, n = 0, 0
repeat local p = redis.call('scan', at) at, n = p[1], n + #p[2] until at == '0'
return n"""


@test(ci=True)
def scripts_page_count_and_draw_in_a_large_database():
    """Breaks if DBSIZE or RANDOMKEY in a script has a limit, or if a cursor
    loses keys between scripts, plain SCANs and restarts."""
    keys = {b"k%05d" % i for i in range(51000)}
    for groups in 1, 3:
        with Cluster(nodes=1, groups=groups) as c:
            r, names = Resp(c.nodes[1].redis_port), sorted(keys)
            for i in range(0, len(names), 1000):
                same(r.ask("MSET", *(word for key in names[i:i + 1000]
                                     for word in (key, 1))), "OK")
            same(r.ask("EVAL", "redis.call('set', 'new', 1) "
                       "local n = redis.call('dbsize') redis.call('del', 'new')"
                       " return {n, redis.call('dbsize')}", 0), [51001, 51000])
            drawn = r.pipeline([("EVAL", CALL, 0, "RANDOMKEY")] * 40)
            expect(keys >= set(drawn) and max(drawn) > b"k25000", f"{drawn}")
            got = r.pipeline([("MULTI",), ("DBSIZE",), ("RANDOMKEY",),
                              ("EVAL", CALL, 0, "DBSIZE"), ("EXEC",)])[-1]
            same((got[0], got[1] in keys, got[2]), (51000, True, 51000))
            same(r.ask("EVAL", COUNT_ALL, 0), 51000)
            cursor, seen = b"0", []
            for page in range(200):
                if page == 20:
                    c.kill_all_and_start()
                    c.wait_healthy()
                    r = Resp(c.nodes[1].redis_port)
                script = () if page < 20 and page % 2 else ("EVAL", CALL, 0)
                cursor, found = r.ask(*script, "SCAN", cursor, "COUNT", 500)
                seen += found
                if cursor == b"0":
                    break
            same((cursor, sorted(seen) == names), (b"0", True))
            r.ask("SELECT", 1)
            r.ask("MSET", *(word for key in names[:2000] for word in (key, 1)))
            same(r.ask("EVAL", "redis.call('del', redis.call('randomkey')) " +
                       CALL, 0, "DBSIZE"), 1999)


@test(full=True)
def a_script_that_asks_its_node_ends_cleanly():
    """Breaks if SCRIPT KILL or a shutdown leaves a script waiting for its
    node, keeps its writes, or raises an error that the script can catch."""
    script = ("redis.call('set', KEYS[1], 1) redis.log(redis.LOG_WARNING, "
              "ARGV[1]) while not redis.pcall('pubsub', 'numsub', 'x').err do "
              "end")
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        r, other = Resp(node.redis_port), Resp(node.redis_port)
        r.send("EVAL", script, 1, "k", "first")
        wait_until(lambda: other.ask("SCRIPT", "KILL") == "OK", 30, "it runs")
        fails(r.read(), "killed")
        r.send("EVAL", script, 1, "k", "second-run")
        wait_until(lambda: "second-run" in node.said(), 30, "it runs")
        node.stop()
        fails(r.read(), "TRYAGAIN")
        node.start()
        c.wait_healthy()
        same(Resp(node.redis_port).ask("GET", "k"), None)


@test(full=True)
def transactions_give_no_more_rights():
    """Breaks if a script's commands about the server run with the node's
    rights, or a command after AUTH with those of the previous user."""
    with guarded() as c:
        r = redis_as(c.nodes[1], "root")
        same(r.ask("ACL", "SETUSER", "web", "on", ">sesame", "~own*", "+@read",
                   "+@write"), "OK")
        login = ("AUTH", "web", "sesame")
        for words in login, ("HELLO", 2, *login):
            got = r.pipeline([("MULTI",), words, ("GET", "secret"), ("EXEC",)])
            fails(got[2], "cannot follow a login")
            fails(got[3], "EXECABORT")
        batch = [("GET", "n"), ("INCR", "n")] * 8
        fails(redis_as(c.nodes[1], "root").pipeline([*batch, login,
                                                     *batch])[-1], "NOPERM")
        same(r.ask("GET", "n"), b"8")
        got = r.pipeline([("MULTI",), ("INCR", "secret"), login,
                          ("ACL", "WHOAMI"), ("KEYS", "*"), ("EXEC",)])[-1]
        same(got[:3], [1, "OK", b"web"])
        fails(got[3], "NOPERM")
        fails(queue(r, "DBSIZE"), "NOPERM")
        same(r.ask("EVAL", CALL, 0, "PUBSUB", "NUMSUB", "own"), [b"own", 0])
        fails(r.ask("EVAL", CALL, 0, "PUBSUB", "CHANNELS"), "can't access")
        fails(r.ask("EVAL", CALL, 0, "RANDOMKEY"), "can't access")
        fails(r.ask("EVAL", CALL, 0, "SLOWLOG", "GET"), "NOPERM")
