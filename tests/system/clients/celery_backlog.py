"""celery_backlog.py enqueue|work|report - Celery's side of ../backlog.py.

Jobs that will succeed run in chords, and return their payloads: Celery collects
those in a sorted set. A chord's callback gets them all in one message."""
import hashlib
import json
import os
import pathlib
import sys

from celery import Celery, chord

FOLDER = pathlib.Path(os.environ["FOLDER"])
RETRIES, CHORD_JOBS = 2, 8

app = Celery("backlog", broker=os.environ["REDIS_URL"],
             backend=os.environ["REDIS_URL"])
app.conf.update(task_default_queue=os.environ["QUEUE"], task_acks_late=True)


class Planned(Exception):
    """A failure that the job asks for."""


@app.task(name="digest")
def digest(payloads):
    return hashlib.sha1("".join(payloads).encode()).hexdigest()


@app.task(name="attempt", autoretry_for=(Planned,), throws=(Planned,),
          max_retries=RETRIES, default_retry_delay=1)
def attempt(job):
    path = FOLDER / job["id"]
    with path.open("a") as f:
        f.write(digest([job["payload"]]) + "\n")
    if len(path.read_text().split()) <= job["failures"]:
        raise Planned(job["id"])
    return job["payload"]


def enqueue():
    jobs = [json.loads(line) for line in sys.stdin]
    good = [job for job in jobs if job["failures"] <= RETRIES]
    results = {attempt.delay(job).id: None for job in jobs
               if job["failures"] > RETRIES}
    for at in range(0, len(good), CHORD_JOBS):
        part = good[at:at + CHORD_JOBS]
        result = chord([attempt.s(job).set(countdown=int(job["delayed"]))
                        for job in part])(digest.s())
        results[result.id] = digest(job["payload"] for job in part)
    (FOLDER / "results").write_text(json.dumps(results))


def work():
    app.worker_main(["-q", "worker", "--concurrency", "2", "--hostname",
                     str(os.getpid())])


def report():
    for task, wanted in json.loads((FOLDER / "results").read_text()).items():
        result = app.AsyncResult(task)
        if not result.ready():
            print("busy")
        elif wanted:
            assert result.result == wanted, f"a chord gave {result.result!r}"
        else:
            print(result.result.args[0])


if __name__ == "__main__":
    {"enqueue": enqueue, "work": work, "report": report}[sys.argv[1]]()
