"""test_redis_blocking.py - workers that wait for jobs, while leaders die and
slots move."""
import threading

from cluster import Cluster, expect, wait_until
from harness import test
from resp import Resp
from test_moves import ask

QUEUES = [f"queue{i}" for i in range(5)]  # of all three groups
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
    """Node 1 has all clients, and lives: so nothing may be lost."""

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
        wait_until(lambda: len(self.taken) >= self.pushed and
                   blocked(self.door) == WORKERS, 45,  # before a renewal
                   f"all {self.pushed} jobs are taken, all workers wait")
        expect(sorted(self.taken, key=str) ==
               sorted((b"%d" % i for i in range(self.pushed)), key=str),
               f"each job once: {self.taken}")


@test
def blocked_workers_get_each_job_once_while_leaders_die_and_slots_move():
    """Breaks if a worker goes on waiting where nobody leads any more, if a job
    is taken twice or lost, or if a group without a leader ends a wait."""
    with Cluster(groups=3, options=("--threads", "2")) as c:
        jobs = Jobs(c)
        for number, asleep in ((2, False), (3, True)):
            jobs.push(30)  # some are being taken just now
            with c.without(number, asleep):
                jobs.push()
                jobs.are_done()
        ask(c, "move", "slots", "group=1", "--to", "2", "--wait=3m")
        jobs.push()
        jobs.are_done()

        patient = Resp(c.nodes[1].redis_port)
        patient.send("BZPOPMIN", "nothing", 11)  # more than the door's limits
        wait_until(lambda: blocked(jobs.door) == WORKERS + 1, 60, "it waits")
        for number in (2, 3):
            c.nodes[number].kill()
        expect(patient.read() is None, "its own time is over")
        for number in (2, 3):
            c.nodes[number].start().wait_ready()
        c.wait_healthy()
        jobs.push()
        jobs.are_done()

        jobs.door.ask("RPUSH", QUEUES[0], *["end"] * WORKERS)
        for w in jobs.workers:
            w.join(60)
            expect(not w.is_alive(), "one push wakes all")
