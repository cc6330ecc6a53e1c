"""rq_app.py - RQ, unmodified: a worker in a process of its own, jobs in bulk, a
dependency, a retry. Then a job for each line of input."""
import os
import subprocess
import sys
import time

from redis import Redis
from rq import Queue, Retry, get_current_job

HERE = os.path.dirname(os.path.abspath(__file__))


def double(n):
    return 2 * n


def shaky():
    tries = get_current_job().connection.incr("tries")
    if tries < 3:
        raise ValueError("again")
    return tries


def note(line):
    get_current_job().connection.rpush("done", line)


def results(jobs):
    limit = time.monotonic() + 200
    for job in jobs:
        while not job.is_finished:
            assert time.monotonic() < limit, f"{job} is {job.get_status()}"
            time.sleep(0.05)
    return [job.result for job in jobs]


def main():
    queue = Queue(connection=Redis.from_url(os.environ["URL"]))
    jobs = queue.enqueue_many([Queue.prepare_data("rq_app.double", (n,))
                               for n in range(5)])
    jobs.append(queue.enqueue("rq_app.double", 5, depends_on=jobs[-1]))
    jobs.append(queue.enqueue("rq_app.shaky", retry=Retry(max=2)))
    assert queue.count == 6 and queue.deferred_job_registry.count == 1
    worker = subprocess.Popen(
        ["rq", "worker", "--quiet", "--url", os.environ["URL"], "--path", HERE],
        stdout=sys.stderr)
    try:
        assert results(jobs) == [0, 2, 4, 6, 8, 10, 3]
        notes = [queue.enqueue("rq_app.note", line.strip())
                 for line in sys.stdin]
        results(notes)
    finally:
        worker.terminate()
        worker.wait()
    assert queue.finished_job_registry.count == len(jobs) + len(notes)
    assert queue.count == queue.failed_job_registry.count == 0
    print("rq: ok")


if __name__ == "__main__":
    main()
