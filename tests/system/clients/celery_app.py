"""celery_app.py - Celery, unmodified, with the Redis broker and results: a
worker in a process of its own, tasks, a chord, a retry, remote control. Then a
task for each line of input."""
import os
import signal
import subprocess
import sys

from celery import Celery, chord
from celery.signals import worker_ready
from celery.worker import state

app = Celery("celery_app", broker=os.environ.get("URL"),
             backend=os.environ.get("URL"))


@app.task(name="add")
def add(a, b):
    return a + b


@app.task(name="total")
def total(numbers):
    return sum(numbers)


@app.task(name="shaky", bind=True)
def shaky(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0)
    return task.request.retries


@app.task(name="note")
def note(line):
    app.backend.client.rpush("done", line)


@worker_ready.connect
def stop_between_events(**_):
    """Celery 5.2 raises an exception from its SIGTERM handler, which can hang
    the worker with any server. Set a flag instead, as 5.3 does:
    https://github.com/celery/celery/pull/7339"""
    signal.signal(signal.SIGTERM, lambda *_: setattr(state, "should_stop", 0))


def main():
    worker = subprocess.Popen(
        [sys.executable, "-m", "celery", "-q", "-A", "celery_app", "worker",
         "--concurrency", "2"], stdout=sys.stderr,
        cwd=os.path.dirname(os.path.abspath(__file__)))
    try:
        results = [add.delay(n, n) for n in range(50)]
        assert [r.get(timeout=120) for r in results] == list(range(0, 100, 2))
        assert shaky.delay().get(timeout=120) == 2
        assert chord(add.s(n, 1) for n in range(10))(total.s()).get(120) == 55
        assert app.control.ping(timeout=120, limit=1)
        for result in [note.delay(line.strip()) for line in sys.stdin]:
            result.get(timeout=120)
    finally:
        worker.terminate()
        worker.wait(120)
    print("celery: ok")


if __name__ == "__main__":
    main()
