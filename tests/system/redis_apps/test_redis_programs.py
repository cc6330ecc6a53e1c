"""test_redis_programs.py - programs and libraries that were written for Redis'
data types, unmodified and on the default URL; and the examples of the
manual."""
import contextlib
import os
import signal
import subprocess
import tempfile
import threading
import time

from cluster import Cluster, die_with_parent, expect, wait_until
from harness import test
from paths import ROOT, SYSTEM_TESTS
from redis_api.test_redis import node_modules, redis_port, run
from spread import connect

EXAMPLES = os.path.join(ROOT, "docs/examples")
PYTHON = "/usr/bin/python3"  # the one that has Debian's packages
SECONDS = 400
DATABASE = 0


def url_of(c, node=1):
    return f"redis://127.0.0.1:{redis_port(c, node)}" + \
        (f"/{DATABASE}" if DATABASE else "")


def says(expected, words, **environment):
    out = run(words, seconds=SECONDS, env={**os.environ, **environment})
    expect(out == expected, out)


# Job queues: see clients/README.md.
QUEUES = {
    "bullmq": lambda: ["node", f"{node_modules()}/bullmq.js"],
    "celery": lambda: [PYTHON, f"{SYSTEM_TESTS}/clients/celery_app.py"],
    "sidekiq": lambda: ["ruby", f"{SYSTEM_TESTS}/clients/sidekiq_app.rb"],
    "rq": lambda: [PYTHON, f"{SYSTEM_TESTS}/clients/rq_app.py"],
    "laravel": lambda: ["php", f"{SYSTEM_TESTS}/clients/laravel_queue.php"],
    "symfony": lambda: ["php", f"{SYSTEM_TESTS}/clients/symfony_messenger.php"],
}


class Jobs(threading.Thread):
    """While the `with` block runs, a job queue's program at this node gets one
    job after the other. At the end each must have been done once."""
    AHEAD = 10  # limit on unfinished jobs

    def __init__(self, c, node, name):
        super().__init__(daemon=True)
        self.name, self.r = name, connect(c.nodes[node], DATABASE)
        expect(self.r.ask("FLUSHDB") == "OK", "FLUSHDB")
        self.given, self.done, self.stopping = 0, 0, False
        self.errors = tempfile.TemporaryFile("w+", errors="replace")
        self.process = subprocess.Popen(
            QUEUES[name](), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=self.errors, bufsize=0, start_new_session=True,
            preexec_fn=die_with_parent,
            env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1",
                 "URL": url_of(c, node), "REDIS_URL": url_of(c, node)})

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.stopping = True
        self.join()
        try:
            if not kind:
                self._check()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)  # its workers too
            self.process.wait()
            self.errors.close()

    def run(self):
        with contextlib.suppress(BrokenPipeError):  # wait_more() reports it
            while not self.stopping:
                length = self.r.ask("LLEN", "done")
                self.done = length if isinstance(length, int) else self.done
                if self.given < self.done + self.AHEAD:
                    self.process.stdin.write(b"%d\n" % self.given)
                    self.given += 1
                time.sleep(0.01)

    def _said(self):
        self.errors.seek(0)
        return f"{self.name}: {self.errors.read()[-3000:]}"

    def _check(self):
        out = self.process.communicate(timeout=SECONDS)[0].decode()
        expect(self.process.returncode == 0 and out == f"{self.name}: ok\n",
               f"{out}{self._said()}")
        done = sorted(map(int, self.r.ask("LRANGE", "done", 0, -1)))
        expect(done == list(range(self.given)),
               f"each of {self.given} jobs once: {done}")

    def wait_more(self):
        goal = self.given + 5
        wait_until(lambda: self.done >= goal or self.process.poll() is not None,
                   SECONDS / 4, f"{self.name} does more jobs")
        expect(self.process.poll() is None, self._said())


def register(name):
    def works():
        """Breaks if the scripts, transactions, blocking pops or messages of the
        queue fail with keys of several groups."""
        with Cluster(3, 3) as c, Jobs(c, 1, name) as jobs:
            jobs.wait_more()

    def survives():
        """Breaks if a job fails, is lost or is done twice when the leader of
        the coordinator or of a participant dies. Each node is killed while it
        leads its groups; the program uses a node that stays."""
        with Cluster(3, 3) as c:
            for node, victims in ((1, (2, 3)), (2, (1,))):
                with Jobs(c, node, name) as jobs:
                    for victim in victims:
                        c.wait_homes()
                        jobs.wait_more()
                        with c.without(victim, asleep=False):
                            jobs.wait_more()
    works.__name__ = f"{name}_works"
    survives.__name__ = f"{name}_does_each_job_once_while_leaders_die"
    test(works, ci=name != "bullmq", full=name == "symfony")
    test(survives, full=True)


for each in QUEUES:
    register(each)


@test(ci=True)
def redlock_and_rate_limiter_flexible_work():
    """Breaks if two clients hold the same lock, or a rate limit is inexact."""
    with Cluster(3, 3) as c:
        says("locks and limits: ok\n",
             ["node", os.path.join(node_modules(), "locks_and_limits.js"),
              str(redis_port(c)), str(c.nodes[1].seed_port)])


@test
def django_redis_works():
    """Breaks if django-redis' counters, locks or key patterns fail."""
    with Cluster(3, 3) as c:
        says("django-redis: ok\n",
             [PYTHON, f"{SYSTEM_TESTS}/clients/django_cache.py"],
             URL=url_of(c))


@test
def the_examples_in_python_print_what_they_should():
    """Breaks if a Python example of the manual fails."""
    with Cluster(3, 3) as c:
        says("1. ann 2000\n2. player999 999\n3. player998 998\n"
             "bob is number 501 of 1002\n"
             "around him: player501 bob player500\n",
             [PYTHON, f"{EXAMPLES}/leaderboard.py", url_of(c)])
        says("ann on her phone\nexpires: True\nafter logging out: {} {}\n",
             [PYTHON, f"{EXAMPLES}/sessions.py", url_of(c)])


@test
def the_examples_in_javascript_print_what_they_should():
    """Breaks if a JavaScript example of the manual fails."""
    modules = os.path.join(node_modules(), "node_modules")
    with Cluster(3, 3) as c:
        says("ann takes job1 and dies\njob1 is taken back from ann\n"
             "done: job1 job2 job3\n",
             ["node", f"{EXAMPLES}/job_queue.js", url_of(c)], NODE_PATH=modules)
        says("10 of 30 requests are allowed\n",
             ["node", f"{EXAMPLES}/rate_limit.js", url_of(c)],
             NODE_PATH=modules)
