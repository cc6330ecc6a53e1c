"""test_listings.py - KEYS, SCAN, DBSIZE and RANDOMKEY show one moment, and run
in their place in a transaction, however many groups there are."""
import contextlib
import itertools
import threading

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from redis_api.test_redis_scan import scan, stable_cluster, terms, wait_stable
from redis_txn.test_redis_multi import transaction
from redis_txn.test_scripts import fails, same
from resp import Resp
from security.test_users import guarded, redis_as
from spread import connect
from standby.regions import regions, wait_caught_up

JOBS = 3
LISTINGS = ("DBSIZE",), ("KEYS", "*"), ("SCAN", 0), ("RANDOMKEY",)
NOTHING = [0, [], [b"0", []], None]


def execute(r, *commands):
    return r.pipeline(transaction(*commands))[-1]


def fill(r, keys):
    for i in range(0, len(keys), 1000):
        same(r.ask("MSET", *(w for k in keys[i:i + 1000] for w in (k, 1))),
             "OK")


@contextlib.contextmanager
def renaming(node, database, prefixes):
    """Keeps moving each job from one prefix to the next. Yields a list that
    gets an entry for each move."""
    r, stop, replies = connect(node, database), threading.Event(), []

    def work():
        moves = zip(prefixes, prefixes[1:] + prefixes[:1])
        for old, new in itertools.cycle(list(moves)):
            replies.extend(r.ask("RENAME", f"{old}:{job}", f"{new}:{job}")
                           for job in range(JOBS))
            if stop.is_set():
                return

    fill(r, [f"{prefixes[0]}:{job}" for job in range(JOBS)])
    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield replies
    finally:
        stop.set()
        thread.join()
    same(set(replies), {"OK"})


def has_each_job(keys):
    same(sorted(int(k[-1:]) for k in keys if b":" in k), list(range(JOBS)))


@test
def listings_show_one_moment_beside_renames():
    """Breaks if a listing misses or doubles a key that changes its group."""
    c = shared_cluster()
    r = connect(c.nodes[2], 0)
    same(r.ask("FLUSHDB"), "OK")
    with renaming(c.nodes[1], 0, ["job:ready", "job:running"]) as moves:
        while len(moves) < 150:
            has_each_job(r.ask("KEYS", "*"))
            same(r.ask("DBSIZE"), JOBS)
            cursor, keys = r.ask("SCAN", 0)
            same(cursor, b"0")
            has_each_job(keys)


@test(ci=True)
def long_listings_show_one_moment():
    """Breaks if the pages of one group have different moments, or if a count
    of many keys is wrong or starves beside writes."""
    others = [f"m{i:0200}" for i in range(6000)]
    with Cluster(nodes=1, groups=3) as c:
        for database in 0, 1:
            r = connect(c.nodes[1], database)
            fill(r, others)
            with renaming(c.nodes[1], database, ["a", "z"]) as moves:
                for i in itertools.count():
                    keys = r.ask("KEYS", "*")
                    has_each_job(keys)
                    same(len(keys), len(others) + JOBS)
                    same(r.ask("DBSIZE"), len(keys))
                    if i >= 20 and len(moves) >= 60:
                        break


@test(ci=True)
def many_callers_of_dbsize_get_current_counts():
    """Breaks if a caller gets a count from before its call, or if callers
    starve because they are more than a group has views."""
    with Cluster(nodes=3, groups=3) as c, \
            renaming(c.nodes[1], 0, ["ready", "running"]):
        writer = connect(c.nodes[2], 0)
        callers = [connect(c.nodes[2], 0) for _ in range(80)]
        for i, r in enumerate(callers):
            same(writer.ask("SET", f"new{i}", 1), "OK")
            r.send("DBSIZE")
        for i, r in enumerate(callers):
            size = r.read() - JOBS
            expect(i < size <= len(callers), f"caller {i} counts {size}")


@test
def listings_run_in_their_place_in_a_transaction():
    """Breaks if a listing sees later writes of its transaction, or misses
    earlier ones, in a spread database, one of a single group, or a new one."""
    keys = [b"k%d" % i for i in range(5)]
    for groups in 1, 3:
        with Cluster(nodes=1, groups=groups) as c:
            for database in 0, 1:
                r = connect(c.nodes[1], database)
                same(execute(r, *LISTINGS, ("GET", "a")), [*NOTHING, None])
                one = [1, [b"a"], [b"0", [b"a"]], b"a"]
                same(execute(r, *LISTINGS, ("SET", "a", 1), ("PING",),
                             *LISTINGS, ("DEL", "a"), *LISTINGS),
                     [*NOTHING, "OK", "PONG", *one, 1, *NOTHING])
                fill(r, keys)
                same(execute(r, ("PING",), ("DBSIZE",), ("PING",)),
                     ["PONG", 5, "PONG"])
                got = execute(r, ("SCAN", "x"), ("DBSIZE",), ("KEYS", "*"),
                              ("FLUSHDB",), ("DBSIZE",))
                fails(got[0], "invalid cursor")
                same((got[1], sorted(got[2]), *got[3:]), (5, keys, "OK", 0))


@test
def a_transaction_that_only_lists_is_a_read():
    """Breaks if it creates its database, cannot watch another, or is missing
    from the statistics, or if a tracking client gets another reply."""
    with Cluster(nodes=1, groups=3) as c:
        r, other = connect(c.nodes[1], 0), connect(c.nodes[1], 0)
        same(execute(r, ("SELECT", 7), *LISTINGS), ["OK", *NOTHING])
        expect("7" not in c.cli("keyspace", "list").text, "it is created")
        for changes in False, True:
            r.pipeline([("SELECT", 0), ("WATCH", "w"), ("SELECT", 7)])
            if changes:
                other.ask("SET", "w", 1)
            same(execute(r, ("DBSIZE",)), None if changes else [0])
        r.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON")])
        same(execute(r, *LISTINGS), NOTHING)
        other.ask("CONFIG", "RESETSTAT")
        same(execute(r, ("SELECT", 0), ("DBSIZE",), ("GET", "w"),
                     ("KEYS", "*")), ["OK", 1, b"1", [b"w"]])
        stats = other.ask("INFO", "commandstats")
        for name in b"dbsize", b"get", b"keys":
            expect(b"cmdstat_%s:calls=1," % name in stats, f"{name}: {stats}")


@test(ci=True)
def listings_in_a_transaction_need_only_their_own_rights():
    """Breaks if they need the right to run scripts or to write, show keys of
    other prefixes, or outlast a revocation."""
    with guarded() as c:
        root = redis_as(c.nodes[1], "root")
        fill(root, ["own1", "secret"])
        same(root.ask("ACL", "SETUSER", "web", "on", ">sesame", "%R~own*",
                      "+@all", "-@scripting"), "OK")
        r = redis_as(c.nodes[1], "root")
        same(r.ask("AUTH", "web", "sesame"), "OK")
        same(execute(r, ("KEYS", "own*"), ("SCAN", 0, "MATCH", "own*"),
                     ("GET", "own1")), [[b"own1"], [b"0", [b"own1"]], b"1"])
        for words in LISTINGS:
            fails(execute(r, ("GET", "own1"), words), "EXECABORT")
        r.pipeline([("MULTI",), ("GET", "own1"), ("KEYS", "own*")])
        same(root.ask("ACL", "SETUSER", "web", "-keys"), "OK")
        fails(r.ask("EXEC"), "NOPERM")


@test(ci=True)
def a_listing_after_a_login_runs_in_its_place():
    """Breaks if it sees other clients' writes after the commit, or shows the
    new user keys that only the old one may read."""
    with guarded() as c:
        root, r = (redis_as(c.nodes[1], "root") for _ in range(2))
        fill(root, ["secret"])
        same(root.ask("ACL", "SETUSER", "web", "on", ">sesame", "~own*",
                      "+@all"), "OK")
        # Replies that exceed what a node holds for a client that does not read.
        stall = [("ECHO", "x" * (4 << 20))] * 12
        commands = transaction(("SET", "own1", 1), ("AUTH", "web", "sesame"),
                               *stall, ("KEYS", "*"), ("KEYS", "own*"),
                               ("DBSIZE",), ("PING",), ("SCAN", 0))
        r.pipeline(commands[:-1])
        r.send("EXEC")
        wait_until(lambda: root.ask("GET", "own1"), 30, "it commits")
        fill(root, ["own2"])
        all_keys, own, size, pong, page = r.read()[-5:]
        same((own, pong), ([b"own1"], "PONG"))
        for reply in all_keys, size, page:
            fails(reply, "NOPERM")


@test(ci=True)
def a_standby_lists_one_cut():
    """Breaks if it refuses listings, or shows a rename in only one group."""
    with regions(west=(3, 3)) as (east, west):
        r = connect(west.nodes[1], 0)
        with renaming(east.nodes[1], 0, ["ready", "running"]):
            wait_caught_up(east, west)
            seen = set()
            while len(seen) < 3:
                keys = r.ask("KEYS", "*")
                has_each_job(keys)
                seen.add(frozenset(keys))
                same(r.ask("DBSIZE"), len(keys))
                size, keys = execute(r, ("DBSIZE",), ("KEYS", "*"))
                same(size, len(keys))
                has_each_job(keys)
        same(execute(r, ("SELECT", 7), *LISTINGS), ["OK", *NOTHING])


class InTransaction:
    """Sends each command in a transaction with a second listing."""

    def __init__(self, r):
        self.r = r

    def ask(self, *words):
        return execute(self.r, words, ("RANDOMKEY",))[0]


@test(ci=True)
def a_transaction_lists_the_share_of_its_node():
    """Breaks if a Redis Cluster client that lists at every master, each time
    in a transaction, gets a key twice or not at all."""
    keys = [b"k%04d" % i for i in range(4000)]
    with stable_cluster() as c:
        r = connect(c.nodes[1], 0)
        same(r.ask("FLUSHALL"), "OK")
        fill(r, keys)
        masters = [Resp(node.cluster_port) for node in c.nodes.values()]
        before = wait_stable(c, masters)
        masters = [InTransaction(r) for r in masters]
        size = sum(execute(m.r, ("DEL", keys[0]), ("DBSIZE",),
                           ("SET", keys[0], 1))[1] for m in masters) + 1
        listed = sorted(k for r in masters for k in r.ask("KEYS", "*"))
        scanned = sorted(k for r in masters for k in scan([r], 1000))
        expect(set(listed) == set(scanned) == set(keys), "a key is missing")
        if terms(c) == before:  # shares overlap after an election
            same((size, len(listed), len(scanned)), (len(keys),) * 3)
