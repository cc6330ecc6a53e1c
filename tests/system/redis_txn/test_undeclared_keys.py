"""test_undeclared_keys.py - scripts that find their keys as they run, and
transactions between groups whose clocks differ."""
import json
import re

from backups.test_backup import WAITING, folder, remove
from cluster import Cluster, expect, wait_until
from harness import test
from native_api.test_expiry import set_clock, with_own_walls
from redis_txn.test_scripts import fails, same
from resp import Resp

WORK = "for i = 1, 6e5 do end "  # lets the clock advance between runs


@test(full=True)
def scripts_name_keys_after_time_chance_and_data():
    """Breaks if repeated runs of a Lua script never settle on one set of
    keys."""
    with Cluster(nodes=1, groups=3) as c:
        r = Resp(c.nodes[1].redis_port)
        same(r.ask("MSET", *(word for i in range(5000) for word in
                             (f"item:{i}", json.dumps({"next": i + 1})))), "OK")
        for name in ("redis.call('xadd', 'events', '*', 'a', 1)",
                     "redis.call('time')[2]", "math.random(1e9)"):
            keys = r.ask("EVAL", WORK + "local keys = {} for i = 1, 20 do "
                         f"keys[i] = i .. ':' .. {name} "
                         "redis.call('set', keys[i], 1) end return keys", 0)
            same(r.ask("EXISTS", *keys), 20)
        for n, index in ((3000, "i"), (3000, "at"), (20, "math.random(4999)")):
            same(r.ask("EVAL", WORK + "math.randomseed(redis.call('time')[2]) "
                       f"local at = 0 for i = 1, {n} do at = cjson.decode("
                       f"redis.call('get', 'item:' .. {index})).next end "
                       "return 1", 0), 1)


@test(full=True)
def chains_may_fill_the_memory_of_a_round():
    """Breaks if a script that follows a chain of keys times out, because
    prefetching stops early or skips large values and each key needs a
    rerun."""
    with Cluster(nodes=1, groups=3, options=("--memory-mib", "128")) as c:
        r = Resp(c.nodes[1].redis_port)
        for name, n, size in (("small", 9000, 3000), ("large", 4500, 6000)):
            for first in range(0, n, 500):
                same(r.ask("MSET", *(
                    word for i in range(first, first + 500) for word in
                    (f"{name}:{i}", f"{name}:{i + 1}".ljust(size)))), "OK")
            same(r.ask("EVAL", "local key = ARGV[1] for i = 1, ARGV[2] do "
                       "key = redis.call('get', key):match('%S+') end "
                       "return redis.status_reply(key)", 0, f"{name}:0", n),
                 f"{name}:{n}")


@test(full=True)
def a_wrong_prediction_does_not_fill_the_round():
    """Breaks if prefetched values that the script skips count toward its
    limit."""
    with Cluster(nodes=1, groups=3, options=("--memory-mib", "128")) as c:
        r = Resp(c.nodes[1].redis_port)
        for i in range(14):
            size = 10 if i < 2 else 4_000_000
            same(r.ask("SET", f"size:{i}", size), "OK")
            same(r.ask("SET", f"file:{i}", "x" * size), "OK")
        same(r.ask("EVAL", "local n = 0 for i = 0, 13 do "
                   "if redis.call('get', 'size:' .. i) + 0 < 99 then "
                   "n = n + #redis.call('get', 'file:' .. i) end end "
                   "return n", 0), 20)


def expire_and_delete_entries(groups):
    """The values exceed what a transaction may read."""
    keys = [f"entry:{i}" for i in range(11000)]
    hashes = keys[8000:]
    each = ("local n = 0 for i = 0, 10999 do n = n + redis.call(ARGV[1], "
            "KEYS[i + 1] or 'entry:' .. i, unpack(ARGV, 2)) end return n")
    with Cluster(nodes=1, groups=groups, options=("--memory-mib", "128")) as c:
        r = Resp(c.nodes[1].redis_port)
        for first in range(0, 8000, 500):
            same(r.ask("MSET", *(word for key in keys[first:first + 500]
                                 for word in (key, key.ljust(4000)))), "OK")
        r.pipeline([["HSET", key, "f", key.ljust(1900)] for key in hashes])
        same(r.ask("EVAL", each, 0, "EXPIRE", 5000), len(keys))
        same(r.ask("EVAL", each, len(keys), *keys, "PERSIST"), len(keys))
        same(r.pipeline([["MULTI"], *(["EXPIREAT", key, 4 * 10**9, "NX"]
                                      for key in keys), ["EXEC"]])[-1],
             [1] * len(keys))
        same(r.ask("EVAL", each, 0, "EXPIRETIME"), 4 * 10**9 * len(keys))
        same(r.ask("EVAL", "local n = 0 for i = 7900, 8099 do "
                   "local k = 'entry:' .. i redis.call('expire', k, 900) "
                   "redis.call('rename', k, 'moved') "
                   "local v = i < 8000 and redis.call('get', 'moved') or "
                   "redis.call('hget', 'moved', 'f') "
                   "if v:match('%S+') == k and redis.call('ttl', 'moved') == "
                   "900 then n = n + #v end end return n", 0),
             100 * (4000 + 1900))
        same(r.ask("EXISTS", *keys), len(keys) - 200)
        same(r.ask("EVAL", each, 0, "UNLINK"), len(keys) - 200)
        same(r.ask("DBSIZE"), 1)


@test(full=True)
def deadlines_and_deletions_cost_no_values():
    """Breaks if values that a transaction does not use count toward its
    limits."""
    expire_and_delete_entries(1)
    expire_and_delete_entries(3)


@test(full=True)
def a_script_logs_no_guess():
    """Breaks if redis.log() shows a value that its key never had."""
    with Cluster(nodes=1, groups=3) as c:
        r = Resp(c.nodes[1].redis_port)
        for i in range(10):
            same(r.ask("SET", f"item:{i}", i), "OK")
        same(r.ask("EVAL", "for i = 0, 9 do redis.log(redis.LOG_WARNING, i, "
                   "redis.call('get', 'item:' .. i) + 0) end return 1", 0), 1)
        wait_until(lambda: 'text="9 9"' in c.nodes[1].said(), 10, "the log")
        same(set(re.findall(r'script_says text="(.*)"', c.nodes[1].said())),
             {f"{i} {i}" for i in range(10)})


@test(full=True)
def a_group_with_a_wrong_clock_is_named():
    """Breaks if a wrong clock spreads, or if a frontend or a restore does not
    say which group has it."""
    keys = [f"key{i}" for i in range(30)]
    with Cluster(nodes=3, groups=3, start=False) as c:
        with_own_walls(c)
        c.start()
        path = folder(c)
        clients = [Resp(node.redis_port) for node in c.nodes.values()]
        r = clients[0]

        def clock(key):
            return int(r.ask("EVAL", "return redis.call('time')", 1, key)[0])

        def set_clocks(text, reached):
            for node in c.nodes.values():
                set_clock(node, text)
            wait_until(lambda: all(reached(int(x.ask("TIME")[0]))
                                   for x in clients), 30, "the nodes' clocks")
        later = clock("wrong") + 3600
        set_clocks("+2h", lambda now: now > later)
        wait_until(lambda: clock("wrong") > later, 30, "the group's clock")
        # Write to persist the group's wrong clock: an idle group logs nothing.
        same(r.ask("SET", "wrong", 1), "OK")
        set_clocks("+0", lambda now: now < later)
        right = [key for key in keys if clock(key) < later]
        expect(0 < len(right) < len(keys), f"{len(right)} keys are on time")

        words = "not executed: the clock of group"
        for x in clients:
            fails(x.ask("SUNION", *keys), words)
            fails(x.ask("DEL", *keys), words)
            fails(x.ask("MSET", "wrong", 2, right[0], 2), words)
            fails(x.ask("EVAL", "return redis.call('del', unpack(ARGV))", 0,
                        *keys), words)
            for command in (["MULTI"], ["INCR", "wrong"], ["INCR", right[0]]):
                x.ask(*command)
            fails(x.ask("EXEC"), words)
            same(x.ask("DEL", *right), 0)
        named = re.search(r"the clock of group \d+ ",
                          c.cli("run", "SUNION", *keys).err)
        expect(named, "the command line names no group")
        expect(all(clock(key) < later for key in right), "the clock has spread")
        same(c.cli("backup", path).code, 0)
    with Cluster(nodes=1, groups=1, init=WAITING) as c:
        done = c.cli("restore", path)
        expect(done.code == 0 and named[0] in done.err, done.err)
    remove(path)
