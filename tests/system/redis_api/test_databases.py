"""test_databases.py - Redis databases are created on first use, and are
isolated from each other."""
import json
import threading

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from resp import Error, Resp


def connect(c, node, database):
    r = Resp(c.nodes[node].redis_port)
    expect(r.ask("SELECT", database) == "OK", f"SELECT {database}")
    return r


@test
def a_cache_is_emptied_and_sessions_stay():
    """Breaks if SELECT fails: a client that ignores the error flushes database
    0."""
    c = shared_cluster()
    sessions, cache = connect(c, 1, 0), connect(c, 2, 1)
    expect(sessions.ask("CONFIG", "GET", "databases") == [b"databases", b"16"],
           "as many as can be selected")
    expect(sessions.ask("SET", "session:ann", "cart") == "OK", "SET")
    expect(cache.ask("SET", "page:1", "x") == "OK", "SET in database 1")
    expect(cache.ask("FLUSHDB") == "OK" and cache.ask("DBSIZE") == 0,
           "FLUSHDB of database 1")
    expect(sessions.ask("GET", "session:ann") == b"cart",
           "database 0 is as it was")
    expect(sessions.ask("DEL", "session:ann") == 1, "DEL")


@test
def all_databases_are_made_once_by_whoever_writes_first():
    """Breaks if two nodes each create a keyspace for the same database, so
    that the writes to one are lost."""
    with Cluster(3, 6) as c:
        failed = []

        def write(node):
            for database in range(16):
                r = connect(c, node, database)
                replies = r.pipeline([("SET", f"{node}:{i}", database)
                                      for i in range(20)])
                failed.extend(x for x in replies if x != "OK")
                r.close()
        writers = [threading.Thread(target=write, args=(n,)) for n in c.nodes]
        for w in writers:
            w.start()
        for w in writers:
            w.join()
        expect(not failed, f"refused: {failed[:3]}")
        for database in range(16):
            r = connect(c, database % 3 + 1, database)
            expect(r.ask("DBSIZE") == 60, f"database {database} has all keys")
            got = r.ask("MGET", *[f"{n}:{i}" for n in c.nodes
                                  for i in range(20)])
            expect(got == [str(database).encode()] * 60, "and its own values")
            r.close()
        listed = json.loads(c.cli("-o", "json", "keyspace", "list").text)
        expect(sum(k["together"] for k in listed) == 15,
               "each is one keyspace whose keys live together")
        done = c.cli("-k", "db5", "txn", "then set a 1", "then set b 2",
                     "then set c 3")
        expect(done.code == 0, f"a transaction takes any keys: {done.err}")
        expect(c.cli("-k", "db5", "-o", "raw", "get", "b").out == b"2",
               "the native door finds them")


@test(ci=True)
def without_a_majority_no_other_database_is_written():
    """Breaks if a write to a database that cannot be made goes to database 0,
    or waits for ever."""
    with Cluster(3, 2) as c:
        before = connect(c, 1, 0)
        expect(before.ask("SET", "x", "zero") == "OK", "SET")
        c.nodes[2].kill()
        c.nodes[3].kill()
        r = connect(c, 1, 4)
        got = r.ask("SET", "x", "four")
        expect(isinstance(got, Error) and got.startswith("LOADING"),
               f"told so: {got}")
        c.nodes[2].start()
        c.nodes[3].start()
        wait_until(lambda: r.ask("SET", "y", "four") == "OK", 30,
                   "a later write makes it")
        expect(r.ask("GET", "x") is None, "what was refused was not executed")
        expect(before.ask("GET", "x") == b"zero" and
               before.ask("GET", "y") is None, "database 0 is as it was")
