"""test_redis_blocking.py - workers that wait for jobs, while leaders die and
slots move."""
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from membership.test_moves import ask
from resp import Resp

QUEUES = [f"queue{i}" for i in range(5)]  # spread over all three groups
WORKERS = 6


class Worker(threading.Thread):
    """Takes jobs until it gets "end"."""

    def __init__(self, node, taken):
        super().__init__(daemon=True)
        self.r = Resp(node.redis_port, seconds=600)
        self.taken = taken
        self.start()

    def run(self):
        while True:
            reply = self.r.ask("BLPOP", *QUEUES, 0)
            job = reply[1] if isinstance(reply, list) else reply
            if job == b"end":
                return
            self.taken.append(job)


def blocked(r):
    info = r.ask("INFO", "clients").decode()
    return int(info.split("blocked_clients:")[1].split()[0])


class Jobs:
    """A producer and workers, all at node 1. That node stays up, so no job may
    be lost."""

    def __init__(self, c):
        self.door = Resp(c.nodes[1].redis_port)
        self.pushed, self.taken = 0, []
        self.workers = [Worker(c.nodes[1], self.taken) for _ in range(WORKERS)]
        self.are_done()

    def push(self, n=10):
        for job in range(self.pushed, self.pushed + n):
            reply = self.door.ask("RPUSH", QUEUES[job % len(QUEUES)], job)
            expect(isinstance(reply, int), f"RPUSH: {reply}")
        self.pushed += n

    def are_done(self):
        # Time out before the node resends its waits to the leaders (after 60
        # s), which would hide a lost wait.
        wait_until(lambda: len(self.taken) >= self.pushed and
                   blocked(self.door) == WORKERS, 45,
                   f"all {self.pushed} jobs are taken, all workers wait")
        expect(sorted(self.taken, key=str) ==
               sorted((b"%d" % i for i in range(self.pushed)), key=str),
               f"each job once: {self.taken}")


@test
def blocked_workers_get_each_job_once_while_leaders_die_and_slots_move():
    """Breaks if a worker keeps waiting at a former leader, if a job is taken
    twice or lost, or if a group without a leader ends a wait."""
    with Cluster(groups=3, options=("--threads", "2")) as c:
        jobs = Jobs(c)
        for number, asleep in ((2, False), (3, True)):
            jobs.push(30)  # some pops are in flight during the failure
            with c.without(number, asleep):
                jobs.push()
                jobs.are_done()
        ask(c, "move", "slots", "group=1", "--to", "2", "--wait=3m")
        jobs.push()
        jobs.are_done()

        patient = Resp(c.nodes[1].redis_port)
        # The node's own request timeouts must not end the wait.
        patient.send("BZPOPMIN", "nothing", 11)
        wait_until(lambda: blocked(jobs.door) == WORKERS + 1, 60, "it waits")
        for number in (2, 3):
            c.nodes[number].kill()
        expect("LOADING" in jobs.door.ask("GET", "k"), "no majority")
        for number in (2, 3):
            c.nodes[number].start().wait_ready()
        got = patient.read()  # an error if the outage has lasted that long
        expect(got is None or got.startswith("LOADING"), got)
        c.wait_healthy()
        jobs.push()
        jobs.are_done()

        jobs.door.ask("RPUSH", QUEUES[0], *["end"] * WORKERS)
        for w in jobs.workers:
            w.join(60)
            expect(not w.is_alive(), "one push wakes all")


@test(full=True)
def a_blocking_reader_works_through_a_large_backlog():
    """Breaks if XREAD fails, and would fail forever, above 16 MiB."""
    with Cluster(1, 2) as c:
        r = Resp(c.nodes[1].redis_port)
        added = [r.ask("XADD", "log", "*", "f", bytes(1 << 20))
                 for _ in range(20)]
        for count, others in ([], []), (["COUNT", 100], QUEUES):
            read = [0]
            while read[-1] != added[-1]:
                got = r.ask("XREAD", *count, "BLOCK", 0, "STREAMS", "log",
                            *others, read[-1], *[0] * len(others))
                expect(isinstance(got, list), got)
                read += [entry[0] for entry in got[0][1]]
            expect(read[1:] == added, read)


@test(full=True)
def a_polling_worker_sees_no_error_without_a_majority():
    """Breaks if a polling worker gets CLUSTERDOWN or UNKNOWN, on which Celery
    exits, or if a cluster client or a reader of pending entries gets no
    error."""
    with Cluster(groups=3, options=["--redis-outage-error=clusterdown"]) as c:
        pollers = [Resp(c.nodes[1].redis_port) for _ in QUEUES]
        patient, history = (Resp(c.nodes[1].redis_port) for _ in range(2))
        clustered = Resp(c.nodes[1].cluster_port)
        for r, key in zip(pollers, QUEUES):
            expect(r.ask("BRPOP", key, 0.01) is None, "no job")
        for number in 2, 3:
            c.nodes[number].pause()
        for r, key in zip(pollers, QUEUES):
            r.send("BRPOP", key, 1)
        wait_until(lambda: blocked(history) == len(QUEUES), 60, "they wait")
        for number in 2, 3:
            c.nodes[number].kill()
        wait_until(lambda: "CLUSTERDOWN" in patient.ask("GET", "k"), 60, "down")
        patient.send("BRPOP", *QUEUES, 0)
        clustered.send("BRPOP", "k", 1)
        history.send(*"XREADGROUP GROUP g c BLOCK 1 STREAMS s 0".split())
        for got in clustered.read(), history.read():
            expect("CLUSTERDOWN" in str(got), got)
        wait_until(lambda: blocked(history) == len(QUEUES) + 1, 60, "it waits")
        for number in 2, 3:
            c.nodes[number].start().wait_ready()
        c.wait_healthy()
        got = [r.read() for r in pollers]
        expect(got == [None] * len(QUEUES), got)
        Resp(c.nodes[2].redis_port).ask("RPUSH", QUEUES[3], "job")
        expect(patient.read() == [b"queue3", b"job"], "the job")


# For each blocking command: its arguments, with a timeout of s seconds.
BLOCKING = {
    "blpop": "list {s}", "brpop": "list {s}", "blmpop": "{s} 1 list LEFT",
    "blmove": "list other LEFT LEFT {s}", "brpoplpush": "list other {s}",
    "bzpopmin": "zset {s}", "bzpopmax": "zset {s}", "bzmpop": "{s} 1 zset MIN",
    "xread": "BLOCK {s}000 STREAMS stream 0",
    "xreadgroup": "GROUP g ann COUNT 1 BLOCK {s}000 STREAMS stream >"}


@test(ci=True)
def no_blocking_command_returns_null_without_a_majority():
    """Breaks if a command calls keys empty that it cannot read, whether the
    outage began before it or during its wait, at any port."""
    with Cluster(groups=2, options=API) as c, \
            ThreadPoolExecutor(6 * len(BLOCKING)) as pool:
        node = c.nodes[1]
        r = Resp(node.redis_port)
        expect({row[0].decode() for row in r.ask("COMMAND")
                if "blocking" in row[2]} - {"coat.changes", "coat.lock"} ==
               set(BLOCKING), "all of Redis are tested")

        def over_redis(*words):
            return str(Resp(node.redis_port).ask(*words)).startswith("LOADING")

        def over_http(*words):
            got = Http(node).request("POST", "/redis", list(words))
            return got.status == 503

        def in_library(*words):
            return c.cli("--timeout=2s", "run", *words).code > 1

        def start(seconds, ways):
            return {(name, way.__name__, seconds): pool.submit(
                        way, name, *arguments.format(s=seconds).split())
                    for name, arguments in BLOCKING.items() for way in ways}

        r.ask("XGROUP", "CREATE", "stream", "g", 0, "MKSTREAM")
        # Nothing shows when this one waits, and a pop in flight is awaited.
        library = pool.submit(in_library, "xread",
                              *BLOCKING["xread"].format(s=10).split())
        started = start(10, (over_redis, over_http))
        wait_until(lambda: blocked(r) == len(started), 30, "all wait")
        started["library"] = library
        for number in 2, 3:
            c.nodes[number].kill()
        wait_until(lambda: "LOADING" in r.ask("GET", "k"), 60, "no majority")
        started |= start(1, (over_redis, over_http))
        wrong = [case for case, failed in started.items()
                 if not failed.result()]
        expect(not wrong, f"no error: {wrong}")
