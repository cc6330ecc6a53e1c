"""test_redis_programs.py - programs and libraries that were written for Redis'
data types, unmodified; and the examples of the manual."""
import os

from cluster import Cluster, expect
from harness import test
from test_redis import node_modules, redis_port, run

HERE = os.path.dirname(os.path.abspath(__file__))
EXAMPLES = os.path.join(HERE, "../../docs/examples")
PYTHON = "/usr/bin/python3"  # the one that has Debian's packages
SECONDS = 400


def url_of(c):
    return f"redis://127.0.0.1:{redis_port(c)}/1"


def says(expected, words, **environment):
    out = run(words, seconds=SECONDS, env={**os.environ, **environment})
    expect(out == expected, out)


@test
def bullmq_works():
    """Breaks if its scripts, its blocking pops or its stream of events fail."""
    with Cluster(3, 3) as c:
        says("bullmq: ok\n", ["node", os.path.join(node_modules(), "bullmq.js"),
                              str(redis_port(c))])


@test
def redlock_and_rate_limiter_flexible_work():
    """Breaks if two hold a lock, or a limit is not exact."""
    with Cluster(3, 3) as c:
        says("locks and limits: ok\n",
             ["node", os.path.join(node_modules(), "locks_and_limits.js"),
              str(redis_port(c))])


@test
def celery_works():
    """Breaks if its queues, its transactions or its messages fail."""
    with Cluster(3, 3) as c:
        says("celery: ok\n", [PYTHON, f"{HERE}/clients/celery_app.py"],
             URL=url_of(c), PYTHONDONTWRITEBYTECODE="1")


@test
def sidekiq_works():
    """Breaks if a job is lost or done twice."""
    with Cluster(3, 3) as c:
        says("sidekiq: ok\n", ["ruby", f"{HERE}/clients/sidekiq_app.rb"],
             REDIS_URL=url_of(c))


@test
def django_redis_works():
    """Breaks if its counters, its locks or its patterns fail."""
    with Cluster(3, 3) as c:
        says("django-redis: ok\n", [PYTHON, f"{HERE}/clients/django_cache.py"],
             URL=url_of(c))


@test
def the_examples_in_python_print_what_they_should():
    """Breaks if what users try first does not work."""
    with Cluster(3, 3) as c:
        says("1. ann 2000\n2. player999 999\n3. player998 998\n"
             "bob is number 501 of 1002\n"
             "around him: player501 bob player500\n",
             [PYTHON, f"{EXAMPLES}/leaderboard.py", url_of(c)])
        says("ann on her phone\nexpires: True\nafter logging out: {} {}\n",
             [PYTHON, f"{EXAMPLES}/sessions.py", url_of(c)])


@test
def the_examples_in_javascript_print_what_they_should():
    """The same."""
    modules = os.path.join(node_modules(), "node_modules")
    with Cluster(3, 3) as c:
        says("ann takes job1 and dies\njob1 is taken back from ann\n"
             "done: job1 job2 job3\n",
             ["node", f"{EXAMPLES}/job_queue.js", url_of(c)], NODE_PATH=modules)
        says("10 of 30 requests are allowed\n",
             ["node", f"{EXAMPLES}/rate_limit.js", url_of(c)],
             NODE_PATH=modules)
