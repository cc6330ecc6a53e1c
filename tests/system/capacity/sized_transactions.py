"""sized_transactions.py - transactions of given sizes, and what the manual's
limits allow them to do: succeed, be refused, or either."""
import dataclasses
import itertools
import re

from cluster import expect
from redis_txn.test_scripts import same
from resp import Error
from spread import Placement, connect

KIB, MIB = 1 << 10, 1 << 20
KEY_MAX, VALUE_MAX, NATIVE_MAX, NATIVE_ITEMS = 65535, 16 * MIB, 4 * MIB, 128
TRANSACTION_MAX, OPTIONS = 32 * MIB, ("--memory-mib", "256")
FRAMING = KIB  # upper bound on the overhead of a command or reply
REFUSAL = r"too (large|much)|at most|exceed|(longer|larger|more) than|over \d"

# For each write command: its arguments between key and value, and the command
# that reads the value back.
WRITES = {"SET": ((), ("GET",)),
          "RPUSH": ((), ("LINDEX", 0)),
          "HSET": (("f",), ("HGET", "f")),
          "SADD": ((), ("SRANDMEMBER",)),
          "ZADD": ((1,), ("ZRANDMEMBER",))}

# ARGV holds commands, each after its number of arguments.
SCRIPT = """local at, first = 1, nil
while at < #ARGV do
    local reply = redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
    first, at = first or reply, at + ARGV[at] + 1
end
return {first}"""


@dataclasses.dataclass
class Shape:
    """A transaction reads a value, writes others, increments a counter and
    publishes. MSET only writes, and a native transaction does not publish."""
    form: str          # multi, script, both, mset or native
    across: bool       # its keys are in several groups
    key: int = 32      # size of the first key written
    reply: int = 1     # size of the value read
    reads: int = 1     # number of reads; a script returns the value once
    write: str = "SET"
    values: tuple = (1,)
    increments: int = 1
    message: int = 0

    def fits(self, framed):
        """Returns whether the transaction is within the limits. If `framed`,
        the worst-case framing overhead is included."""
        extra = FRAMING + 2 * self.key if framed else 0
        total = sum(self.values) + self.message + extra * len(self.values)
        total += 128 * self.increments * framed
        # In MULTI, a published message counts twice toward the size limit.
        total += self.message * (self.form == "multi")
        reply = self.reply * self.reads - (0 if framed else FRAMING)
        if self.key > KEY_MAX:
            return False
        if self.form == "mset":
            return (max(self.values) <= VALUE_MAX and
                    total + 4 * extra <= TRANSACTION_MAX)
        if self.form == "native":
            items = self.reads + len(self.values) + self.increments
            return (items <= NATIVE_ITEMS and total <= NATIVE_MAX and
                    reply + 64 * items * framed <= VALUE_MAX)
        # A script inside MULTI must fit the size limit of one command.
        if self.form == "both" and total > VALUE_MAX:
            return False
        return (max(*self.values, self.message) + extra <= VALUE_MAX and
                total <= TRANSACTION_MAX and
                reply + 9 * (self.increments - 1) * framed <= VALUE_MAX)


class Transaction:
    """A transaction of a given Shape, on its own keys, sent to a given
    node."""
    numbers = itertools.count()

    def __init__(self, c, shape, node):
        self.c, self.shape, self.node = c, shape, node
        number = next(self.numbers)
        tags = Placement(c).apart("a", "b", "c", first=number)
        self.source, self.counter, *self.keys = (
            f"{{{tags[i % 3 * shape.across]}}}{number}:{i}:"
            for i in range(2 + len(shape.values)))
        self.keys[0] = self.keys[0].ljust(shape.key, "k")
        self.values = [b"v" * size for size in shape.values]
        self.writer = connect(c.nodes[node], 0, seconds=240)
        self.reader = connect(c.nodes[node % len(c.nodes) + 1], 0, seconds=240)
        # Avoid zeroes, which a paged string would not store. SETRANGE makes
        # every second value paged.
        value = b"x" * shape.reply
        same(self.reader.ask("SET", self.source, value), "OK")
        if number % 2:
            same(self.reader.ask("SETRANGE", self.source, 0, "x"), shape.reply)

    def commands(self):
        s = self.shape
        yield from [("GET", self.source)] * s.reads
        yield from [("INCR", self.counter)] * s.increments
        for key, value in zip(self.keys, self.values):
            yield s.write, key, *WRITES[s.write][0], value
        if s.message:
            yield "PUBLISH", "sizes", b"m" * s.message

    def as_script(self):
        """Returns the commands as one EVAL. Declares the key that may be too
        long, so that it is refused up front: a failing script is not rolled
        back."""
        return ("EVAL", SCRIPT, 1, self.keys[0],
                *(a for one in self.commands() for a in (len(one), *one)))

    def in_multi(self, commands):
        replies = self.writer.pipeline([("MULTI",), *commands, ("EXEC",)])
        return next((r for r in replies if isinstance(r, Error)), replies[-1])

    def natively(self):
        lines = (b" ".join((b"then", name.lower().encode(), key.encode(),
                            *rest)) for name, key, *rest in self.commands())
        done = self.c.cli("txn", "-", stdin=b"\n".join(lines),
                          endpoint=self.node)
        expect(done.code >= 0, f"{self.shape}: {done.code} {done.err}")
        return Error(done.err) if done.code else "OK"

    def run(self):
        """Sends the transaction, and retries refusals caused by a leader
        change. If a refused attempt had any effect, the counter would show
        it."""
        for _ in range(3):
            reply = self.attempt()
            if not (isinstance(reply, Error) and
                    reply.startswith(("LOADING", "TRYAGAIN"))):
                break
            print(f"    {self.shape}: {reply}")
            self.c.wait_healthy()
        return reply

    def attempt(self):
        """Returns an Error, "OK", or a list that begins with the value read."""
        form = self.shape.form
        if form == "native":
            return self.natively()
        if form == "mset":
            return self.writer.ask(
                "MSET", self.counter, self.shape.increments,
                *itertools.chain(*zip(self.keys, self.values)))
        if form == "script":
            return self.writer.ask(*self.as_script())
        if form == "multi":
            return self.in_multi(self.commands())
        reply = self.in_multi([self.as_script()])
        return reply if isinstance(reply, Error) else reply[0]

    def check(self, reply):
        """Checks the reply and the keys, and deletes the keys. Returns whether
        the transaction was executed."""
        s, executed = self.shape, not isinstance(reply, Error)
        what = f"{s} at node {self.node}: {reply!r:.200}"
        expect(all(n.running() for n in self.c.nodes.values()), what)
        if executed:
            expect(s.fits(framed=False), f"not refused: {what}")
            expect(reply == "OK" or reply[0] == b"x" * s.reply,
                   f"a wrong reply: {what}")
        else:
            expect(not s.fits(framed=True), f"refused: {what}")
            expect(re.search(REFUSAL, reply), f"an unclear error: {what}")
        name, *rest = WRITES[s.write][1]
        stored = [(("GET", self.counter), b"%d" % s.increments)]
        stored += [((name, key, *rest), value) for key, value in
                   zip(self.keys, self.values) if len(key) <= KEY_MAX]
        for read, value in stored:
            found = self.reader.ask(*read)
            expect(found == (value if executed else None),
                   f"{read[1]:.30} is {found!r:.100} after {what}")
            same(self.reader.ask("DEL", read[1]), int(executed))
        same(self.reader.ask("DEL", self.source), 1)
        self.reader.close()
        self.writer.close()
        return executed


def execute(c, shape, node=1):
    transaction = Transaction(c, shape, node)
    return transaction.check(transaction.run())
