"""one_server.py PORT... - programs for one Redis server, with redis-py and no
retries. They run until the input ends, and any error ends the process. Each
line of input is answered once all of them have made progress."""
import itertools
import os
import random
import sys
import threading
import time

import redis

PORTS = itertools.cycle(map(int, sys.argv[1:]))
ACCOUNTS = [f"account:{i}" for i in range(40)]
FIXED = {f"fixed:{i}": "x" * 200 for i in range(3000)}
TRANSFER = """redis.call('DECRBY', 'account:' .. ARGV[1], 3)
redis.call('INCRBY', 'account:' .. ARGV[2], 3)
return redis.call('INCR', 'scripts')"""


def connect(db):
    return redis.Redis("127.0.0.1", next(PORTS), db, decode_responses=True)


def same(got, wanted):
    assert got == wanted, f"{got!r:.200}, not {wanted!r:.200}"


def multi(r, n):
    a, b = random.sample(ACCOUNTS, 2)
    same(r.pipeline().decr(a, 5).incr(b, 5).incr("multis").execute()[2], n)


def watch(r, n):
    a, b = random.sample(ACCOUNTS, 2)

    def transfer(p):
        x, y = map(int, p.mget(a, b))
        p.multi()
        p.set(a, x - 7).set(b, y + 7).incr("watches")
    same(r.transaction(transfer, a, b)[2], n)


def script(r, n):
    same(r.evalsha(SHA, 0, *random.sample(range(len(ACCOUNTS)), 2)), n)


def audit(r, _):
    same(sum(map(int, r.mget(ACCOUNTS))), 0)


def scan(r, _):
    found = set()
    for i, key in enumerate(r.scan_iter("fixed:*", 100)):
        found.add(key)
        if i % 100 == 0:
            time.sleep(0.05)  # so that cursors outlive slot moves
    same(found, set(FIXED))


def produce(r, n):
    r.pipeline(transaction=False).set(f"job:{n}", n).rpush("jobs", n).execute()
    same(r.blpop(["never", "done"]), ("done", str(n)))


def work(r, n):
    same(r.blmove("jobs", "active", 0), str(n))
    same(r.getdel(f"job:{n}"), str(n))
    same(r.lmove("active", "done"), str(n))


def repeat(step, db, r):
    for n in itertools.count(1):
        step(r, n)
        counts[step, db] = n
        time.sleep(0.05 if db else 0.02)


def fail(error):
    threading.__excepthook__(error)
    os._exit(1)


threading.excepthook = fail
SHA = connect(0).script_load(TRANSFER)
counts = {}
for database in 0, 9:
    connect(database).mset({**FIXED, **dict.fromkeys(ACCOUNTS, 0)})
    for program in multi, watch, script, audit, scan, produce, work:
        counts[program, database] = 0
        threading.Thread(target=repeat, daemon=True,
                         args=(program, database, connect(database))).start()
for _ in sys.stdin:
    before = dict(counts)
    while any(counts[k] < n + 2 for k, n in before.items()):
        time.sleep(0.05)
    print("ok", flush=True)
