"""test_commands.py - the C library runs commands that block, and commands that
its own table lacks."""
import contextlib
import struct
import subprocess
import threading

import wire
from cluster import Cluster, die_with_parent, expect, program, wait_until
from harness import shared_cluster, test
from proxy import Proxies
from resp import Resp
from security.test_users import add, guarded, log_in

OPERATE, OP_AWAIT, AWAIT_ELEMENTS, TYPE_LIST = 6, 39, 1, 4
MORE_THAN_A_CONNECTION_RUNS = 4200
DENIED = 15


@contextlib.contextmanager
def running(*arguments):
    with subprocess.Popen(
            arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            bufsize=1, preexec_fn=die_with_parent) as process:
        try:
            yield process
        finally:
            process.kill()


class Client:
    """A library without HINCRBY, HGETALL, SMOVE and BRPOP."""

    def __init__(self, process):
        self.process = process

    def send(self, command):
        print(command, file=self.process.stdin)

    def read(self):
        return self.process.stdout.readline().strip()

    def ask(self, command):
        self.send(command)
        return self.read()

    def check(self, command, want):
        got = self.ask(command)
        expect(got.startswith(want), f"{command}: {got}")


@contextlib.contextmanager
def client(endpoints, prefix=()):
    with running(*prefix, program("old_client"), endpoints, "60000") as process:
        yield Client(process)


def run(c, *words):
    done = c.cli("run", *words)
    expect(done.code == 0, f"{words}: {done.code} {done.err}")
    return done.text.split()


@test
def commands_that_the_library_lacks_are_run():
    """Breaks if a newer server's command is refused, or cannot use keys of
    several groups."""
    with client(shared_cluster().endpoints) as old:
        old.check("HINCRBY newer:h f 5", "5")
        old.check("hgetall newer:h", "f 5")
        old.check("SADD newer:0 m", "1")
        for i in range(8):
            old.check(f"SMOVE newer:{i} newer:{i + 1} m", "1")
        old.check("SMEMBERS newer:8", "m")
        old.check("HINCRBY newer:8 f 1", "WRONGTYPE")
        old.check("HINCRBY newer:h", "INVALID: wrong number")
        old.check("NOSUCH newer:h", "INVALID: unknown command")


@test(ci=True)
def lost_replies_double_no_write_and_no_pop():
    """Breaks if a command that a node has planned is resent without its
    session."""
    with Cluster(1, 2, start=False) as c, Proxies(c, 0.1) as proxies:
        c.start()
        run(c, "LPUSH", "l", *map(str, range(100)))
        with client(proxies.endpoints) as old:
            for i in range(100):
                old.check("HINCRBY h f 1", str(i + 1))
                old.check("BRPOP l 0", f"l {i}")
        expect(proxies.lost, "no reply was lost")


@test
def each_blocking_command_waits_for_its_data():
    """Breaks if a command returns at once, misses its wakeup, or reads "$"
    anew at each attempt."""
    c = shared_cluster()
    r = Resp(c.nodes[1].redis_port, c.nodes[1].host)
    r.ask("XADD", "wait:x", "1-0", "f", "old")
    r.ask("XGROUP", "CREATE", "wait:g", "g", "$", "MKSTREAM")
    cases = [
        ("BLPOP wait:a wait:b wait:c 0", "RPUSH wait:c 1", "wait:c 1"),
        ("BRPOP wait:d 0", "RPUSH wait:d 1 2", "wait:d 2"),
        ("BLMOVE wait:e wait:f LEFT RIGHT 0", "RPUSH wait:e 3", "3"),
        ("BLMPOP 0 1 wait:h LEFT COUNT 2", "RPUSH wait:h 1 2 3", "wait:h 1 2"),
        ("BZPOPMAX wait:z 0", "ZADD wait:z 1 a 2 b", "wait:z b 2"),
        ("XREAD BLOCK 0 STREAMS wait:y wait:x $ $", "XADD wait:x 2-0 f new",
         "wait:x 2-0 f new"),
        ("XREADGROUP GROUP g ann BLOCK 0 STREAMS wait:g >",
         "XADD wait:g 1-0 f v", "wait:g 1-0 f v")]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(client(c.endpoints)) for _ in cases]
        for waiter, (command, _, _) in zip(clients, cases):
            waiter.check("EXISTS wait:none", "0")
            waiter.send(command)
        # This outlasts a long poll, which the others therefore renew.
        stack.enter_context(client(c.endpoints)).check("BLPOP wait:none 1.3",
                                                       "null")
        for waiter, (command, write, want) in zip(clients, cases):
            r.ask(*write.split())
            got = waiter.read()
            expect(got == want, f"{command}: {got}")
        clients[0].check("BLPOP wait:x 0", "WRONGTYPE")
        clients[0].check("BLPOP wait:a -1", "ERR timeout is negative")
        clients[0].check("BLPOP  0.01", "null")
        clients[0].check("BLPOP" + " k" * 257 + " 0", "TOO_MANY")


def wait_for_list(key, number):
    """Returns the payload of a long poll, as the library sends it."""
    value = struct.pack("<BBHIIQQ", AWAIT_ELEMENTS, TYPE_LIST, 0, 1, 0, 0, 0)
    return wire.field(2, struct.pack("<BBHIIQ", OP_AWAIT, 0, len(key), 0,
                                     len(value), number) + key + value)


@test(ci=True)
def waits_do_not_hold_up_other_requests_of_their_connection():
    """Breaks if waits count toward the requests that a connection may have in
    flight. A read would then always be answered after the first timeout."""
    frames = b"".join(
        wire.frame(wire.REQUEST, OPERATE, wait_for_list(b"idle", i), i)
        for i in range(1, MORE_THAN_A_CONNECTION_RUNS))
    frames += wire.frame(wire.REQUEST, wire.GET, wire.field(2, "idle"),
                         MORE_THAN_A_CONNECTION_RUNS)

    def read_is_answered_first():
        with wire.Connection(c.nodes[1].port) as connection:
            connection.send(frames)
            return connection.receive()[1] == wire.GET_REPLY

    with Cluster(1, 1) as c:
        wait_until(read_is_answered_first, 30, "the read passes the waits")


@test(ci=True)
def waiting_needs_the_rights_of_the_command():
    """Breaks if a reader can pop, or a user without rights can learn when a key
    gets data."""
    with guarded(nodes=1) as c:
        run(c, "RPUSH", "jobs", "1")
        add(c, "viewer", "reader")
        add(c, "nobody")
        log_in(c, "viewer")
        with client(c.endpoints, c.prefix) as viewer:
            viewer.check("BLPOP jobs 0", "DENIED")
            viewer.check("BLPOP none 0", "DENIED")
            viewer.check("XREAD BLOCK 10 STREAMS none $", "null")
        with wire.Connection(c.nodes[1].port) as nobody:
            nobody.ask(wire.AUTH, wire.field(1, "nobody") +
                       wire.field(2, "sesame"))
            _, reply = nobody.ask(OPERATE, wait_for_list(b"jobs", 1))
        expect(reply[1][0] == DENIED, f"a wait without rights: {reply}")


@test(ci=True)
def workers_get_each_job_once_through_failovers_and_moves():
    """Breaks if a wait stays with a dead leader or a former group, or if a
    repeated pop takes a second job."""
    done, jobs = [], []
    with Cluster(3, 2) as c, contextlib.ExitStack() as stack:
        workers = [stack.enter_context(running(
            program("client_example_worker"), c.endpoints, "jobs", f"own:{i}"))
            for i in range(3)]
        for w in workers:
            threading.Thread(target=lambda w=w: [
                done.append(job.strip()) for job in w.stdout]).start()

        def push(count, wait=True):
            new = [str(len(jobs) + i) for i in range(count)]
            jobs.extend(new)
            run(c, "RPUSH", "jobs", *new)
            if wait:
                wait_until(lambda: len(done) >= len(jobs), 60, "jobs are done")

        for group in (1, 2):
            for busy in (False, True):
                push(200 if busy else 3, wait=not busy)
                leader = c.nodes[c.wait_leader(group)]
                leader.kill()
                push(3)
                leader.start()
                c.wait_healthy()
        for group in (1, 2):
            leader = c.nodes[c.wait_leader(group)]
            leader.pause()
            push(3)
            leader.resume()
            c.wait_healthy()
        for group in ("1", "2"):
            moved = c.cli("move", "slots", "0-16383", "--to", group, "--wait")
            expect(moved.code == 0, moved.err)
            push(3)
        wait_until(lambda: run(c, "EXISTS", "jobs", "own:0", "own:1",
                               "own:2") == ["0"], 60, "no job is left")
        for w in workers:
            w.terminate()
            expect(w.wait(60) == 0, "a signal ends the wait")
    expect(sorted(done) == sorted(jobs), f"done: {sorted(done)}")
