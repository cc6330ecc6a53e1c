"""test_eviction.py - keyspaces that evict: they take writes at their limit,
report what they evict, and keep their policy in dumps and backups."""
import json
import threading
import time

from backups.test_backup import WAITING, ask, folder, remove
from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_collections_life import all_done
from membership.test_moves import over
from resp import Error, Resp
from scrape import metric
from standby.regions import expect_equal, regions


def connect(c, database=0, node=1):
    r = Resp(c.nodes[node].redis_port)
    expect(r.ask("SELECT", database) == "OK", "SELECT")
    return r


def write(r, prefix, n):
    for first in range(0, n, 100):
        all_done(r, [["SET", f"{prefix}{i}", "v"]
                     for i in range(first, min(first + 100, n))])


def settles(r, limit):
    wait_until(lambda: r.ask("DBSIZE") <= limit, 30, f"at most {limit} keys")
    expect(r.ask("DBSIZE") >= limit * 0.8, f"{r.ask('DBSIZE')} of {limit} keys")


def policies(c):
    listed = json.loads(ask(c, "-o", "json", "keyspace", "list"))
    return {k["name"]: k["evict"] for k in listed}


def is_a_cache(c):
    expect(policies(c) == {"default": "oldest", "db1": "ttl"}, policies(c))
    r = connect(c)
    write(r, "later", 700)
    settles(r, 500)
    expect(r.ask("EXISTS", "later699"), "the newest key is there")


@test
def a_full_keyspace_evicts_and_says_so():
    """Breaks if a database that has data cannot become a cache, an eviction is
    not reported, or a dump or a backup loses the policy."""
    with Cluster(1, 2) as c:
        r = connect(c)
        sha = r.ask("SCRIPT", "LOAD", "return 7")
        r.ask("FUNCTION", "LOAD", "#!lua name=l\n"
              "redis.register_function('f', function() return 8 end)")
        write(r, "old", 800)
        done = c.cli("keyspace", "alter", "default", "--evict", "oldest")
        expect(done.code == 2 and "needs a limit" in done.err, done.err)
        ask(c, "keyspace", "alter", "default", "--keys-max", "500", "--evict",
            "oldest")
        settles(r, 500)
        write(r, "new", 1000)
        settles(r, 500)
        expect(r.ask("KEYS", "old*") == [], "the older keys went first")
        other = connect(c)
        expect((other.ask("EVALSHA", sha, 0), other.ask("FCALL", "f", 0)) ==
               (7, 8), "scripts and functions stay")

        ask(c, "keyspace", "create", "db1", "--together", "--bytes-max", "1000",
            "--evict", "ttl")
        one, listener = connect(c, 1), connect(c)
        expect(one.ask("CONFIG", "GET", "maxmemory*") ==
               [b"maxmemory", b"1000", b"maxmemory-policy", b"volatile-ttl"],
               "CONFIG GET")
        expect({b"maxmemory:1000", b"maxmemory_policy:volatile-ttl"} <=
               set(one.ask("INFO", "memory").split()), "INFO")
        all_done(one, [["CONFIG", "SET", "notify-keyspace-events", "Ee"]])
        listener.ask("SUBSCRIBE", "__keyevent@1__:evicted")
        all_done(one, [["SET", "soon", "x" * 400, "EX", 1000],
                       ["SET", "late", "x" * 400, "EX", 2000]])
        version = json.loads(ask(c, "-k", "db1", "-o", "json", "get",
                                 "soon"))["version"]
        all_done(one, [["SET", "kept", "x" * 400]])
        expect(listener.read()[2] == b"soon", "the notification")
        told = ask(c, "-k", "db1", "watch", "soon", "--after", str(version),
                   "-n", "1")
        expect(told.startswith("evict\tsoon\t"), told)
        expect(str(one.ask("SET", "huge", "x" * 2000)).startswith("OOM"),
               "what can never fit is refused")
        gone = 1800 - r.ask("DBSIZE") + 1
        wait_until(lambda: b"evicted_keys:%d\r\n" % gone in r.ask("INFO"), 10,
                   f"INFO has {gone} evicted keys")
        expect(metric(c.nodes[1], "coatcheck_evicted_keys_total") == gone,
               "the metric")
        dump = ask(c, "dump", "--all-keyspaces", "-")
        path = folder(c)
        ask(c, "backup", path)
    try:
        with Cluster(1, 1, init=WAITING) as c:
            ask(c, "restore", path)
            is_a_cache(c)
        with Cluster(1, 1) as c:
            done = c.cli("load", "-", stdin=dump.encode())
            expect(done.code == 0, done.err)
            is_a_cache(c)
    finally:
        remove(path)


# Commands that use 30 keys, by the keys' prefix.
USES = {
    "get": lambda keys: [["GET", k] for k in keys],
    "expire": lambda keys: [["EXPIRE", k, 9000] for k in keys],
    "hash": lambda keys: [["HGET", k, "f"] for k in keys],
    "mget": lambda keys: [["MGET", *keys]],
    "{m}get": lambda keys: [["MGET", *keys]],
    "multi": lambda keys: [["MULTI"], *(["GET", k] for k in keys), ["EXEC"]],
    "script": lambda keys: [["EVAL_RO", "return redis.call('get', KEYS[1])", 1,
                             k] for k in keys],
    **dict.fromkeys(("undeclared", "{u}ndeclared"), lambda keys: [
        ["EVAL", "for _, k in ipairs(ARGV) do redis.call('get', k) end", 1,
         keys[0], *keys]])}


@test(ci=True)
def every_kind_of_read_keeps_a_key_in_the_cache():
    """Breaks if the policy `unused` misses a use."""
    keys = {name: [f"{name}:{i}" for i in range(30)] for name in USES}
    with Cluster(1, 3, options=("--threads", "2")) as c:
        ask(c, "keyspace", "alter", "default", "--keys-max", "3000", "--evict",
            "lru")
        ask(c, "read-leases", "on")
        r = connect(c)
        expect(b"maxmemory_policy:allkeys-lru" in r.ask("INFO"), "INFO")
        all_done(r, [["HSET", k, "f", "v"] if name == "hash" else ["SET", k, 1]
                     for name in USES for k in keys[name]])
        for n in range(30):
            write(r, f"page{n}:", 200)
            for name, use in USES.items():
                all_done(r, use(keys[name]))
        settles(r, 3000)
        left = {name: r.ask("EXISTS", *keys[name]) for name in USES}
        expect(min(left.values()) >= 20, left)
        expect(len(r.ask("KEYS", "page0:*")) < 100, "unused keys go")


@test(ci=True)
def copies_keep_the_policy_unused():
    """Breaks if a standby, an archive, a backup or a dump has `oldest` for
    `unused`, or `ttl` for `volatile-lru`."""
    with regions((1, 1), (1, 1)) as (c, standby):
        ask(c, "keyspace", "create", "c", "--keys-max=9", "--evict=unused")
        ask(c, "keyspace", "create", "db1", "--keys-max=9",
            "--evict=volatile-lru")
        expect(b"maxmemory_policy:volatile-lru" in connect(c, 1).ask("INFO"),
               "INFO")
        for keyspace in "c", "db1":
            ask(c, "-k", keyspace, "set", "k", "v")
        expect_equal(c, standby)
        c.agent.check_restore()
        path, dump = c.folder + "/copy", ask(c, "dump", "--all-keyspaces", "-")
        ask(c, "backup", path)
        ask(c, "keyspace", "drop", "c")
        ask(c, "keyspace", "drop", "db1")
        c.cli("load", "-", stdin=dump.encode())
        ask(c, "restore", path, "--only", "c", "--into", "d")
        ask(c, "restore", path, "--only", "db1", "--into", "e")
        expect(policies(c) == {"default": "none", "c": "unused", "d": "unused",
                               "db1": "volatile-lru", "e": "volatile-lru"},
               policies(c))


@test(full=True)
def a_first_limit_counts_many_keys():
    """Breaks if a key count that takes several batches is wrong."""
    with Cluster(1, 2) as c:
        ask(c, "bench", "--load", "--keys", "300000", "--duration", "0")
        ask(c, "keyspace", "alter", "default", "--keys-max", "300000")
        wait_until(lambda: metric(c.nodes[1], "coatcheck_keyspace_keys",
                                  keyspace="default") == 300000, 30, "counted")
        expect(str(connect(c).ask("SET", "more", "v")).startswith("OOM"),
               "the limit holds")


class Writer(threading.Thread):
    """Writes pipelines through node 1. After each, it sleeps for `rests` times
    the pipeline's duration."""

    def __init__(self, c, database, batch):
        super().__init__(daemon=True)
        self.r, self.batch = connect(c, database), batch
        self.n, self.rests, self.ends, self.wrong = 0, 0, False, None
        self.start()

    def run(self):
        while not self.ends and not self.wrong:
            began = time.monotonic()
            self.wrong = [got for got in self.r.pipeline(self.batch(self.n))
                          if isinstance(got, Error)][:1]
            self.n += 1
            time.sleep(self.rests * (time.monotonic() - began))


def skewed(n):
    """Half of the keys in one slot, and a transaction across groups."""
    return [*[["SET", f"{'{hot}' * (i % 2)}{n}:{i}", "x" * 200]
              for i in range(200)],
            ["MSET", *[w for i in range(10) for w in (f"m{n}:{i}", "x")]]]


def large(n):
    return [["SET", f"large{n}", b"x" * 100_000, "EX", 3600],
            ["RPUSH", f"list{n}", *["x" * 100] * 100],
            ["EXPIRE", f"list{n}", 3600]]


@test(full=True)
def caches_take_writes_while_leaders_die_and_slots_move():
    """Breaks if a write to a full cache fails, or if usage runs away."""
    for policy in "unused", "oldest":
        survives_changes(policy)


def survives_changes(policy):
    limits = {"default": 4 << 20, "db1": 4 << 20}

    def usage(name):
        return sum(metric(node, "coatcheck_keyspace_bytes", keyspace=name)
                   for node in c.nodes.values() if node.running())

    def write_on(batches):
        until = [w.n + batches for w in writers]
        wait_until(lambda: any(w.wrong for w in writers) or all(
            w.n >= n for w, n in zip(writers, until)), 60, "writes go on")
        expect(not any(w.wrong for w in writers), [w.wrong for w in writers])

    def are_bounded():
        # Allow 10% overshoot, plus writes in flight.
        for name, limit in limits.items():
            wait_until(lambda: limit * 0.7 < usage(name) < limit * 1.2, 10,
                       f"{name} is near its limit")

    with Cluster(groups=2, options=("--threads", "2")) as c:
        ask(c, "keyspace", "create", "db1", "--together", "--bytes-max", "4M",
            "--evict", "ttl")
        writers = [Writer(c, 0, skewed), Writer(c, 1, large)]
        write_on(150)
        ask(c, "keyspace", "alter", "default", "--bytes-max", "4M", "--evict",
            policy)
        write_on(100)
        are_bounded()
        ask(c, "leader", "transfer", "1", "2", "--wait")  # writers use node 1
        victim = c.nodes[2]
        victim.kill()
        write_on(100)
        are_bounded()
        victim.start().wait_ready()
        # Slow the writers down: a slot move that cannot keep up with writes
        # blocks them for seconds.
        for w in writers:
            w.rests = 4
        for start, end in ((1, 2), (2, 1)):
            ask(c, "move", "slots", f"group={start}", "--to", str(end))
            write_on(10)
            wait_until(lambda: over(c), 60, f"group {start} is empty")
        for w in writers:
            w.rests = 0
        are_bounded()
        limits["default"] = 1 << 20
        ask(c, "keyspace", "alter", "default", "--bytes-max", "1M")
        write_on(100)
        for w in writers:
            w.ends = True
            w.join()
            expect(not w.wrong, w.wrong)
        for name, limit in limits.items():
            wait_until(lambda: limit * 0.8 < usage(name) <= limit, 30,
                       f"{name} comes to rest at its limit")
        last = writers[0].n - 1
        expect(policy == "unused" or
               connect(c).ask("EXISTS", f"{last}:0", f"{{hot}}{last}:1") == 2,
               "the newest keys are there")
