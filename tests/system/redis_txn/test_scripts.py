"""test_scripts.py - Lua scripts on clusters of real daemons."""
import hashlib
import os
import threading
from unittest import mock

from backups.test_backup import WAITING, ask, folder, remove
from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_moves import over
from real_servers import RealRedis
from resp import Error, Resp
from scrape import metric
from security.test_users import guarded, is_error, redis_as

# This script counts correctly only if it runs atomically.
ADD = ("local n = (redis.call('get', KEYS[1]) or 0) + 1 "
       "redis.call('set', KEYS[1], n) return n")
ENDLESS = "redis.call('set', KEYS[1], 'never') while true do end"


def sha_of(source):
    return hashlib.sha1(source.encode()).hexdigest()


def same(got, wanted):
    expect(got == wanted, f"{got!r:.300} and not {wanted!r:.300}")


def fails(reply, words):
    expect(isinstance(reply, Error) and words in reply,
           f"{reply!r:.300} is no error with '{words}'")


def also_on_threads(function):
    """Registers a copy of a test in which no script runs on an event loop."""
    def copy():
        with mock.patch.dict(os.environ, COATCHECKD_SCRIPT_THREADS_ONLY="true"):
            function()
    copy.__name__ = function.__name__ + "_on_threads"
    copy.__doc__ = function.__doc__
    test(copy, full=True)
    return function


@test
@also_on_threads
def scripts_act_once_wherever_they_run():
    """Breaks if quick scripts never run on the loop, or do so against the
    setting; or if one that moves to a thread writes, publishes or is
    counted twice."""
    tails = ("", "for i = 1, 5e5 do end", "pcall(string.rep, 'x', 1e6)",
             "redis.pcall('keys', '{n}*')")
    with Cluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        r, listener = Resp(node.redis_port), Resp(node.redis_port)

        def runs(**labels):
            return metric(node, "coatcheck_script_runs_total", **labels)
        listener.ask("SUBSCRIBE", "news")
        same(r.ask("SET", "n", 0), "OK")
        before = runs()
        scripts = [("EVAL", "local n = redis.call('incr', KEYS[1]) "
                    f"redis.call('publish', 'news', n) {tail} return n", 1, "n")
                   for tail in tails]
        same([r.ask(*script) for script in scripts], [1, 2, 3, 4])
        same(runs() - before, 4)
        same(r.pipeline(scripts), [5, 6, 7, 8])
        same(r.pipeline([("MULTI",), *scripts, ("EXEC",)])[-1], [9, 10, 11, 12])
        same([int(listener.read()[2]) for _ in range(12)], list(range(1, 13)))
        same(listener.ask("PING"), [b"pong", b""])
        fallbacks = metric(node, "coatcheck_script_fallbacks_total")
        if "COATCHECKD_SCRIPT_THREADS_ONLY" in os.environ:
            same((runs(place="loop"), fallbacks), (0, 0))
        else:
            expect(fallbacks, "the loop has aborted no batch")
            before = runs(place="loop")
            wait_until(lambda: r.ask("EVAL", ADD, 1, os.urandom(8)) == 1 and
                       runs(place="loop") > before, 30, "one runs on the loop")


class Adding(threading.Thread):
    """Pipelines of scripts, and plain INCRs between them, on three keys."""

    def __init__(self, node, plain):
        super().__init__(daemon=True)
        self.r = Resp(node.redis_port)
        self.commands = [("INCR", key) if plain and i == 4 else
                         ("EVALSHA", sha_of(ADD), 1, key)
                         for i, key in enumerate("aaabbbccc")]
        self.told = {key: [] for key in "abc"}
        self.stopping = False
        self.start()

    def run(self):
        while not self.stopping:
            for command, reply in zip(self.commands,
                                      self.r.pipeline(self.commands)):
                self.told[command[-1]].append(reply)


@test(ci=True)
@also_on_threads
def scripts_count_exactly_while_leaders_die():
    """Breaks if a script runs twice, on stale data or out of pipeline order,
    or if contention makes it fail."""
    with Cluster(groups=3, options=("--threads", "2")) as c:
        r = Resp(c.nodes[1].redis_port)
        same(r.ask("SCRIPT", "LOAD", ADD), sha_of(ADD).encode())
        clients = [Adding(c.nodes[1], plain=i % 2) for i in range(6)]

        def go_on():
            goals = [len(x.told["a"]) + 30 for x in clients]
            wait_until(lambda: all(len(x.told["a"]) >= goal
                                   for x, goal in zip(clients, goals)),
                       60, "each client gets on")
        go_on()
        for victim in (2, 3):
            with c.without(victim, asleep=False):
                go_on()
            go_on()
        for x in clients:
            x.stopping = True
        for x in clients:
            x.join()
        for key in "abc":
            told = [n for x in clients for n in x.told[key]]
            same([n for n in told if isinstance(n, Error)], [])
            same(sorted(told), list(range(1, int(r.ask("GET", key)) + 1)))
            for x in clients:
                same(x.told[key], sorted(x.told[key]))


@test
@also_on_threads
def loaded_scripts_are_known_everywhere_until_they_are_flushed():
    """Breaks if EVALSHA depends on the node or on its memory; if users see
    where scripts are kept; or if a script's message is lost or doubled."""
    source = "redis.call('publish', 'news', ARGV[1]) return ARGV[1]"
    sha = sha_of(source)
    with Cluster(groups=3) as c:
        Resp(c.nodes[1].redis_port).ask("SCRIPT", "LOAD", source)
        c.kill_all_and_start()
        c.wait_healthy()
        doors = [Resp(n.redis_port) for n in c.nodes.values()]
        listener = Resp(c.nodes[2].redis_port)
        listener.ask("SUBSCRIBE", "news")
        for i, r in enumerate(doors):
            same(r.pipeline([("SCRIPT", "EXISTS", sha, "x"),
                             ("EVALSHA", sha.upper(), 0, i), ("DBSIZE",)]),
                 [[1, 0], b"%d" % i, 0])
            same(listener.read(), [b"message", b"news", b"%d" % i])
        same(listener.ask("PING"), [b"pong", b""])
        same(doors[2].ask("SCRIPT", "FLUSH"), "OK")
        for r in doors:
            wait_until(lambda: is_error(r.ask("EVALSHA", sha, 0, 0),
                                        "NOSCRIPT"), 10, "it is forgotten")
        # A script without declared keys runs in the group of the first key it
        # uses.
        for key in "abcdefgh":
            same(doors[0].ask("EVAL", "return redis.call('incr', ARGV[1])", 0,
                              key), 1)
        same(doors[0].ask("DBSIZE"), 8)
        same(doors[0].ask("EVAL", "for k in ('abcdefgh'):gmatch('.') do "
                          "redis.call('del', k) end", 0), None)
        same(doors[0].ask("DBSIZE"), 0)


@test(full=True)
def loaded_scripts_move_with_their_slots_and_come_back_from_backups():
    """Breaks if a move takes the scripts' keyspace for one that was dropped,
    or if a restore leaves it out."""
    sources = [f"return {i} -- {'.' * 300}" for i in range(300)]
    shas = [sha_of(source) for source in sources]
    with Cluster(groups=2) as c:
        r = Resp(c.nodes[1].redis_port)
        r.pipeline([("SCRIPT", "LOAD", source) for source in sources])
        same(r.ask("EVAL", ADD, 1, "a"), 1)
        for start, end in ((1, 2), (2, 1)):
            ask(c, "move", "slots", f"group={start}", "--to", str(end))
            wait_until(lambda: over(c), 60, f"group {start} is empty")
        c.kill_all_and_start()
        c.wait_healthy()
        r = Resp(c.nodes[2].redis_port)
        same(r.pipeline([("EVALSHA", sha, 0) for sha in shas]),
             list(range(300)))
        path = folder(c)
        ask(c, "backup", path)
    try:
        with Cluster(1, 1, init=WAITING) as c:
            wait_until(lambda: "coatcheck restore" in c.cli(
                "--timeout", "500", "get", "a").err, 60, "it waits")
            ask(c, "restore", path)
            r = Resp(c.nodes[1].redis_port)
            same(r.pipeline([("EVALSHA", sha, 0) for sha in shas]),
                 list(range(300)))
            same(r.ask("EVAL", ADD, 1, "a"), 2)
    finally:
        remove(path)


@test(full=True)
@also_on_threads
def endless_scripts_end_and_hold_up_nobody():
    """Breaks if an endless script holds on to a thread or memory, blocks other
    scripts or a shutdown, or leaves a write after it is aborted."""
    with Cluster(groups=1) as c:
        leader = c.nodes[c.wait_home(1)]
        door, other = (n for n in c.nodes.values() if n != leader)
        r, stuck = Resp(other.redis_port), Resp(door.redis_port)
        fails(r.ask("SCRIPT", "KILL"), "NOTBUSY")
        stuck.send("EVAL", ENDLESS, 1, "k")
        for i in range(20):
            same(r.ask("EVAL", ADD, 1, "k"), i + 1)
        fails(stuck.read(), "after 5 seconds")
        stuck.send("EVAL", "return ('a'):rep(99):find(('a*'):rep(20)..'b')", 0)
        wait_until(lambda: r.ask("SCRIPT", "KILL") == "OK", 4, "it is killed")
        fails(stuck.read(), "killed by user")
        fails(r.ask("EVAL", "redis.call('del', 'k') local s = 'x' "
                    "while true do s = s .. s end", 0), "limit of memory")
        # A slow script is restarted with a longer limit. Wait for that second
        # run.
        stuck.send("EVAL", "redis.log(redis.LOG_WARNING, 'begun') " + ENDLESS,
                   1, "k")
        wait_until(lambda: leader.said().count("script_says") >= 2, 30,
                   "it runs")
        same(leader.stop(), 0)
        wait_until(lambda: r.ask("SCRIPT", "KILL") == "OK", 4, "it runs again")
        expect(isinstance(stuck.read(), Error), "it has ended")
        same(r.ask("GET", "k"), b"20")


@test
@also_on_threads
def scripts_have_the_rights_of_their_sender():
    """Breaks if any node skips the rights check for a script's undeclared
    keys."""
    get = "return redis.call('get', ARGV[1])"
    with guarded() as c:
        root = redis_as(c.nodes[1], "root")
        same(root.ask("ACL", "SETUSER", "web", "on", ">sesame", "~{a}own*",
                      "%R~{a}seen*", "+@read", "+@write"), "OK")
        root.ask("MSET", "{a}seen", 1, "{a}secret", 2)
        for node in c.nodes.values():
            r = Resp(node.redis_port)
            fails(r.ask("EVAL", "return 1", 0), "NOAUTH")
            wait_until(lambda: r.ask("AUTH", "web", "sesame") == "OK", 30,
                       "the node knows the user")
            same(r.ask("EVAL", ADD, 1, "{a}own"), node.number)
            same(r.ask("EVAL_RO", get, 1, "{a}seen", "{a}seen"), b"1")
            fails(r.ask("EVAL", ADD, 1, "{a}seen"), "NOPERM")
            fails(r.ask("EVAL", get, 1, "{a}own", "{a}secret"), "can't access")
            replies = r.pipeline([("MULTI",), ("EVAL", get, 0, "{a}secret"),
                                  ("EXEC",)])
            fails(replies[2][0], "can't access")
            fails(r.ask("SCRIPT", "FLUSH"), "NOPERM")
            fails(r.ask("SCRIPT", "KILL"), "NOPERM")


# This script creates a new seat key if fewer than 40 exist.
SIT = ("if #redis.call('keys', 'seat:*') >= 40 then return 0 end "
       "redis.call('set', 'seat:' .. ARGV[1], 1) return 1")
DELETE_PAGE = ("local p = redis.call('scan', ARGV[1], 'match', 'old:*') "
               "if #p[2] > 0 then redis.call('del', unpack(p[2])) end "
               "return p[1]")


@test
@also_on_threads
def scripts_list_keys_atomically_beside_other_writes():
    """Breaks if keys appear between a script's KEYS and its writes, if
    unrelated writes make it fail, or if its cursor works on only one node."""
    with Cluster(groups=2) as c:
        def connect(n):
            r = Resp(c.nodes[n % 3 + 1].redis_port)
            same(r.ask("SELECT", 1), "OK")
            return r
        r = connect(0)
        same(r.ask("MSET", *(x for i in range(2500) for x in (f"old:{i}", i)),
                   "stays", "x" * 100_000), "OK")
        stopping, seated = threading.Event(), []

        def disturb(r):
            while not stopping.is_set():
                r.pipeline([("INCR", "n")] * 8)

        def sit(r, who):
            seated.extend(r.ask("EVAL", SIT, 0, f"{who}.{i}")
                          for i in range(15))
        writer = threading.Thread(target=disturb, args=(connect(1),))
        guests = [threading.Thread(target=sit, args=(connect(i), i))
                  for i in range(6)]
        for thread in (writer, *guests):
            thread.start()
        try:
            cursors = [b"0"]
            while len(cursors) == 1 or cursors[-1] != b"0":
                cursors.append(connect(len(cursors)).ask(
                    "EVAL", DELETE_PAGE, 0, cursors[-1]))
                expect(isinstance(cursors[-1], bytes), f"{cursors[-1]!r}")
            for thread in guests:
                thread.join()
        finally:
            stopping.set()
            writer.join()
        same(len(cursors), 4)
        same((seated.count(1), seated.count(0)), (40, 50))
        same(sorted(r.ask("EVAL_RO", "return redis.call('keys', '*')", 0)),
             sorted(r.ask("KEYS", "*")))
        same(r.ask("DBSIZE"), 42)
        # In database 0, a script's KEYS goes to the group that owns the
        # pattern's hash tag.
        r = Resp(c.nodes[1].redis_port)
        for tag in "abcdef":
            same(r.ask("SET", f"{{{tag}}}k", 1), "OK")
            same(r.ask("EVAL", "return redis.call('keys', ARGV[1])", 0,
                       f"{{{tag}}}*"), [f"{{{tag}}}k".encode()])


# Lists keys and writes, and takes longer than other writes are held back.
LONG_LISTING = """
local n, began = #redis.call('keys', ARGV[1] .. '*'), os.clock()
while os.clock() - began < 1.1 do end
return {n, redis.call('incr', KEYS[1])}
"""


@test(ci=True)
def a_long_listing_script_runs_once_and_in_order_beside_writes():
    """Breaks if it fails with TRYAGAIN, runs twice, or is overtaken by its
    pipeline, in a database whose keys are spread or together."""
    with Cluster(groups=1) as c:
        def disturb(r, stopping):
            while not stopping.wait(0.02):
                r.ask("INCR", "other")
        for database in 0, 1:
            r, other = (Resp(c.nodes[i].redis_port) for i in (1, 2))
            same([x.ask("SELECT", database) for x in (r, other)], ["OK"] * 2)
            same(r.ask("SET", "{t}a", 1), "OK")
            stopping = threading.Event()
            writer = threading.Thread(target=disturb, args=(other, stopping))
            writer.start()
            try:
                same(r.pipeline([("EVAL", LONG_LISTING, 1, "{t}n", "{t}"),
                                 ("EVAL", ADD, 1, "{t}n"), ("INCR", "{t}n")]),
                     [[1, 1], 2, 3])
            finally:
                stopping.set()
                writer.join()


# A script template that generates cases with math.random, whose sequence is
# the same in Redis, and returns each result or error.
CASES = """
math.randomseed(ARGV[1])
local function any(list) return list[math.random(#list)] end
local function some(list, most)
    local s = '' for i = 1, math.random(0, most) do s = s .. any(list) end
    return s
end
local all = {}
local function try(...)
    local line = {}
    for i, v in ipairs{pcall(...)} do line[i] = tostring(v) end
    all[#all + 1] = table.concat(line, '|'):gsub('user_script:%d+: ', '')
        :gsub('#%d( to .*string too short)', '%1') -- Redis names the next one
end
for i = 1, 1500 do BODY end
return all"""
BODIES = ("""
local p = some({'a', 'b', '.', '%a', '%D', '%z', '[ab]', '[^a-c]', '[%d-]', '*',
    '+', '-', '?', '(', ')', '()', '(.)', '%1', '^', '$', '%b()', '%f[%w]', '%',
    '[', ']', '%.'}, 6)
local s = some({'a', 'b', 'ab', '1', '(', ')', ' ', '.', '-', '\\0'}, 8)
try(string.find, s, p, math.random(-9, 9))
try(string.match, s, p)
try(string.gsub, s, p, any{'<%0>', '%1%%', '%2', 'x%', {a = 1}, string.len})
try(function() local a = ''
    for x, y in s:gmatch(p) do a = a .. x .. ',' .. (y or '') end return a end)
""", """
local f = some({'>', '<', '!', '!4', 'b', 'B', 'h', 'H', 'i3', 'I', 'l', 'T',
    'x', 'f', 'd', 's', 'c2', 'c0', ' '}, 5)
local function n() return any{1, -1, 300, -70000, 2^40, 1.5, 12} end
try(struct.size, f)
try(struct.pack, f, n(), n(), n(), n(), n())
try(struct.unpack, f, some({'\\0', '\\1', '\\2', 'a', '\\63'}, 30), any{1, 2})
""", """
local function value(depth)
    local kind = math.random(depth > 2 and 3 or 5)
    if kind == 1 then return any{-1, 1} * (2^math.random(0, 62) - any{0, 1, .5})
    elseif kind == 2 then return ('x/'):rep(any{0, 3, 16, 200})
    elseif kind == 3 then return any{true, false, 0.1} end
    local t = {}
    for k = 1, math.random(0, 3) do
        t[kind == 4 and k or any{'a', 'b', 'c'}] = value(depth + 1)
    end
    return t
end
local v = value(0)
try(cmsgpack.pack, v)
try(cjson.encode, {cmsgpack.unpack(cmsgpack.pack(v))})
try(bit.tohex, bit.bxor(math.random(2^30), bit.rol(i, i)), math.random(-9, 9))
""", r"""
local function again(s) return cjson.encode({cjson.decode(s)}) end
local s = some({'[', ']', '{"a":', '}', ',', ':', ' ', '"', '"b"', 'true', '+',
    'null', '-', '0', '1.5', 'e', 'x', '\\', '\\n', '\\u00e9', '\\ud83d',
    '\\ude00', '\0'}, 4)
for _, around in ipairs{'%s', '[%s]', '{"a":%s}', '"%s"'} do
    try(again, (around:gsub('%%s', s)))
end
""")
COMMANDS = [("EVAL", source, 1, "k", "7") for source in (
    "return {redis.call('zadd', KEYS[1], 1.5, 'a', 2, 'b'), "
    "redis.call('zrange', KEYS[1], 0, -1, 'withscores'), {ok='x'}, 3.9, false}",
    "redis.setresp(3) return redis.call('zpopmin', KEYS[1], 1)",
    "redis.call('incr', KEYS[1])", "return redis.pcall('incr', KEYS[1])",
    "return redis.call('del', KEYS[1])", "error('a')", "x = 1", "return y",
    "return {err='A b'}", "return +", "redis.call()", "local a = {} + 1",
    "table.sort({1, 'a'})", "table.sort({1, 2}, error)", "coroutine.resume(1)",
    "string.gsub('a', 'a', error)", "local function f() f() end f()",
    "coroutine.wrap(1)", "coroutine.wrap(function() error('a') end)()",
    "local f = coroutine.wrap(function() end) f() f()",
    "local f f = coroutine.wrap(function() f() end) f()",
    "local function f() coroutine.wrap(f)() end "
    "return select(2, pcall(f)):sub(-40)",
    "local c = coroutine.create(function(a) error(coroutine.yield(a, 2)) end) "
    "local r = coroutine.resume return {{r(c, 1)}, {r(c, 'b')}, {r(c)}}",
    "return redis.call('get')", "cjson.decode('{')", "#!lua flags=x\n")] + [
    ("EVAL", "", 2, "k"), ("EVAL", "", -1), ("EVAL", "", "x"), ("EVAL", "", 0),
    ("EVALSHA", "a", 0), ("EVAL_RO", ADD, 1, "k"), ("SCRIPT", "LOAD", "("),
    ("SCRIPT", "FLUSH", "x"), ("SCRIPT", "LOAD"), ("SCRIPT", "x"),
    ("MULTI",), ("INCR", "k"), ("EVAL", ADD, 1, "k"), ("PING",),
    ("EVALSHA", sha_of(ADD), 1, "k"), ("EVALSHA", "0" * 40, 0), ("GET", "k"),
    ("EVAL", "error('a')", 0), ("EXEC",),
    ("WATCH", "k"), ("EVAL", ADD, 1, "k"), ("MULTI",), ("EVAL", ADD, 1, "k"),
    ("EXEC",), ("WATCH", "k"), ("MULTI",), ("EVAL", ADD, 1, "k"), ("EXEC",),
    ("MULTI",), ("SCRIPT", "FLUSH"), ("EXEC",)]


@test
@also_on_threads
def scripts_answer_as_in_redis():
    """Breaks if patterns, struct or cmsgpack, which are our own, cjson or the
    texts of errors differ from those of a real redis-server."""
    with Cluster(nodes=1, groups=1) as c, RealRedis() as real:
        ours, theirs = Resp(c.nodes[1].redis_port), Resp(real.port)
        for command, got, wanted in zip(COMMANDS, ours.pipeline(COMMANDS),
                                        theirs.pipeline(COMMANDS)):
            same((command, got), (command, wanted))
        for body in BODIES:
            command = ("EVAL", CASES.replace("BODY", body), 0, 1)
            got, wanted = ours.ask(*command), theirs.ask(*command)
            expect(isinstance(wanted, list), wanted)
            expect(isinstance(got, list), got)
            same([(i, a, b) for i, (a, b) in enumerate(zip(got, wanted))
                  if a != b][:3], [])
            same(len(got), len(wanted))


@test
def a_client_killed_during_a_script_fetch_leaves_no_state():
    """Breaks if a connection that reuses a killed client's state inherits its
    pending EVALSHA, skips fetching the script, and reports a busy node."""
    with Cluster(groups=1, options=("--threads", "1")) as c:
        node, others = c.nodes[1], (c.nodes[2], c.nodes[3])
        sha = Resp(others[0].redis_port).ask("SCRIPT", "LOAD", "return 7")
        admin, first = Resp(node.redis_port), Resp(node.redis_port)
        victim = first.ask("CLIENT", "ID")

        def listed():
            return admin.ask("CLIENT", "LIST", "ID", victim)
        for other in others:
            other.pause()  # without a majority, the script cannot be fetched
        try:
            first.send("EVALSHA", sha, 0)
            wait_until(lambda: b"cmd=evalsha" in listed(), 60, "he waits")
            same(admin.ask("CLIENT", "KILL", "ID", victim), 1)
            wait_until(lambda: not listed(), 60, "his place is free")
        finally:
            for other in others:
                other.resume()
        wait_until(lambda: admin.ask("SET", "k", "v") == "OK", 60, "a leader")
        same(Resp(node.redis_port).ask("EVALSHA", sha, 0), 7)
