"""test_size_limits.py - requests, replies and writes just below, at and above
their limits: each is executed whole or refused whole, and every node lives.

COAT_SIZES_SEED selects other cases."""
import bisect
import itertools
import os
import random
from concurrent.futures import ThreadPoolExecutor

from backups.test_backup import ask
from capacity.sized_transactions import (
    FRAMING, KEY_MAX, KIB, MIB, NATIVE_ITEMS, NATIVE_MAX, OPTIONS,
    TRANSACTION_MAX, VALUE_MAX, WRITES, Shape, Transaction, execute)
from capacity.test_redis_limits import ALONE
from cluster import Cluster, expect
from harness import test
from redis_grammar import ALL_KEYS, CONSUMING, NEWER, PATTERNS, Grammar
from redis_txn.test_scripts import fails, same
from spread import connect

SEED = int(os.environ.get("COAT_SIZES_SEED", "1"))
FORMS = ("multi", "script", "both", "mset", "native")
# Internal sizes at which a request is split or batched differently: those of a
# chunk, a part, a log entry and a transaction round.
STEPS = (128 * KIB, 240 * KIB, 256 * KIB, MIB)
GROUP_ITEMS, ITEMS_MAX = 16384, 1 << 20


def near(r, *limits):
    """Returns a size near one of `limits`, allowing for framing and long
    keys."""
    return r.choice(limits) + r.choice(
        (-1, 0, 1, -r.randrange(FRAMING), -2 * FRAMING,
         -r.randrange(KEY_MAX)))


def draw(r, form, large):
    s = Shape(form, across=r.random() < .6)
    s.key = r.choice((32, 32, 32, 32, KEY_MAX - 1, KEY_MAX, KEY_MAX + 1))
    s.reply = r.choice((1, near(r, *STEPS)))
    s.values = [r.choice((1, near(r, *STEPS)))]
    if form == "native":
        s.increments = r.choice((1, NATIVE_ITEMS - r.randint(1, 3)))
    elif form != "mset":
        s.write = r.choice(list(WRITES))
        s.message = r.choice((0, 0, near(r, *STEPS)))
    for what in r.sample(("reply", "value", "total", "other"), large):
        enlarge(r, s, what)
    return s


def enlarge(r, s, what):
    if what == "reply" and s.form in ("multi", "native") and r.random() < .6:
        s.reads = 2
        s.reply = near(r, VALUE_MAX, VALUE_MAX + 2 * FRAMING) // 2
    elif what == "reply":
        s.reply = min(near(r, VALUE_MAX), VALUE_MAX)
    elif s.form == "native":
        s.values = [near(r, NATIVE_MAX) - s.key]
    elif what == "value":
        s.values[0] = near(r, VALUE_MAX) - r.choice((0, 1, 2)) * s.key
    elif what == "total":
        rest = near(r, TRANSACTION_MAX) - sum(s.values) - s.message
        s.values += [rest // 3, rest // 3, rest - rest // 3 * 2] * (rest > 2)
    elif s.form != "mset" and r.random() < .5:
        s.message = near(r, VALUE_MAX)
    else:
        s.increments = GROUP_ITEMS + r.randint(-3, 1)


@test
def the_largest_reply_fits_beside_a_write_to_another_group():
    """Breaks if the reply and the write overflow the log entry of the commit
    decision. That would crash every node that becomes the coordinator."""
    with Cluster(nodes=1, groups=3) as c:
        execute(c, Shape("multi", True, reply=VALUE_MAX, values=[200_000]))


@test(full=True, alone=ALONE)
def transactions_around_every_limit_are_all_or_nothing():
    """Runs each large transaction with smaller ones, so that they share log
    entries and transaction rounds. Slot moves then copy their cached
    replies."""
    r, outcomes = random.Random(SEED), set()
    with Cluster(groups=3, options=OPTIONS) as c, ThreadPoolExecutor(4) as pool:
        for i, form in enumerate(FORMS * 12):
            shapes = [draw(r, form, r.randint(1, 2)),
                      *(draw(r, r.choice(FORMS), 0) for _ in range(3))]
            batch = [Transaction(c, s, r.randint(1, 3)) for s in shapes]
            replies = list(pool.map(Transaction.run, batch))
            if i % 16 == 0:
                ask(c, "move", "slots", "2000-14000", "--to", str(1 + i % 3),
                    "--wait")
            for t, reply in zip(batch, replies):
                outcomes.add((t.shape.form, t.check(reply)))
        same(outcomes, set(itertools.product(FORMS, (False, True))))
        c.wait_healthy()


@test(full=True, alone=ALONE)
def the_last_size_that_fits_and_the_next_end_no_node():
    """Finds each limit to the byte by bisection, as random sizes rarely hit
    it."""
    with Cluster(groups=3, options=OPTIONS) as c:
        for form, across, key, write in (("multi", True, KEY_MAX, "RPUSH"),
                                         ("multi", False, KEY_MAX, "HSET"),
                                         ("script", True, 32, "ZADD"),
                                         ("script", False, 32, "SADD")):
            def refused(size):
                shape = Shape(form, across, key, write=write, values=[size])
                return not execute(c, shape, 1 + size % 3)

            sizes = range(VALUE_MAX - 2 * key - FRAMING, VALUE_MAX + 2)
            edge = bisect.bisect(sizes, False, key=refused)
            expect(0 < edge < len(sizes), f"{form} {write}: no edge")
        for across in (False, True):
            def too_long(size):
                return not execute(c, Shape("multi", across, KEY_MAX, size,
                                            reads=2, values=[100_000]))

            sizes = range(VALUE_MAX // 2, VALUE_MAX // 2 + FRAMING)
            edge = bisect.bisect(sizes, False, key=too_long)
            expect(0 < edge < len(sizes), "replies have no edge")
        c.wait_healthy()


@test(full=True, alone=ALONE)
def the_most_arguments_and_commands_are_executed_and_no_more():
    """Breaks if a count is off by one, or overflows a field on its way."""
    with Cluster(groups=3, options=OPTIONS) as c:
        r = connect(c.nodes[1], 0, seconds=240)
        fails(r.ask("RPUSH", "l", *"x" * (ITEMS_MAX - 1)), "arguments")
        same(r.ask("RPUSH", "l", *"x" * (ITEMS_MAX - 2)), ITEMS_MAX - 2)
        for extra in (0, 1):
            same(r.ask("MULTI"), "OK")
            for _ in range(ITEMS_MAX // GROUP_ITEMS):
                r.pipeline([("INCR", "n")] * GROUP_ITEMS)
            if extra:
                fails(r.ask("INCR", "n"), "at most")
                fails(r.ask("EXEC"), "EXECABORT")
            else:
                same(r.ask("EXEC"), list(range(1, ITEMS_MAX + 1)))
            same(r.ask("GET", "n"), b"%d" % ITEMS_MAX)


# Commands without keys. Each "?" is replaced by the large argument.
KEYLESS = """PUBLISH ? m; PUBLISH c ?; SPUBLISH ? ?; SUBSCRIBE ?; PSUBSCRIBE ?;
    PUBSUB CHANNELS ?; PUBSUB NUMSUB ?; KEYS ?; SCAN 0 MATCH ?; SCAN ?; WATCH ?;
    SCAN 0 TYPE ?; CLIENT SETNAME ?; CLIENT KILL USER ?; AUTH ? ?; ECHO ?;
    CLIENT TRACKING ON BCAST PREFIX ?; SCRIPT LOAD ?; SCRIPT EXISTS ?; EVAL ? 0;
    EVALSHA ? 0; EVAL return 1 ?; FCALL ? 0; FUNCTION LOAD ?; FUNCTION DELETE ?;
    FUNCTION RESTORE ?; FUNCTION LIST LIBRARYNAME ?; ACL GETUSER ?; INFO ?;
    CONFIG SET notify-keyspace-events ?; CLUSTER KEYSLOT ?"""
CALL = ("EVAL", "return redis.call(unpack(ARGV))", 0)


def enlarged_commands(r):
    grammar = Grammar(SEED, PATTERNS + NEWER + CONSUMING)
    for line, size in itertools.product(KEYLESS.split(";"),
                                        (KEY_MAX, KEY_MAX + 17, VALUE_MAX)):
        yield [b"1" * size if word == "?" else word for word in line.split()]
    for i in range(3000):
        words = grammar.command()
        size = near(r, VALUE_MAX) if i % 20 == 0 else KEY_MAX + r.randint(-1, 1)
        if i % 2 == 0 and len(words) > 1:
            words[r.randrange(1, len(words))] = b"1" * size
        yield words
        if i % 200 == 0:
            yield "DEL", *ALL_KEYS


@test(full=True, alone=ALONE)
def no_large_argument_of_any_command_ends_a_node():
    """Each command runs alone, in MULTI or in a script, and must get a
    reply."""
    r = random.Random(SEED)
    with Cluster(groups=3, options=OPTIONS) as c:
        for words in enlarged_commands(r):
            client = connect(c.nodes[r.randint(1, 3)], 0, seconds=240)
            client.pipeline(r.choice(([words], [words], [(*CALL, *words)],
                                      [("MULTI",), words, ("EXEC",)])))
            client.close()
        c.wait_healthy()
