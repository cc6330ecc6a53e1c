"""failover.py [work] - redis-py's and Celery's side of ../applications.py."""
import functools
import os
import sys

TARGET = os.environ["TARGET"]


def record(number):
    with open(TARGET, "a") as f:
        f.write(f"{number}\n")


example = {}
exec(os.environ["SETUP"], example)
if "app" in example:
    send = example["app"].task(record, name="record").delay
else:
    send = functools.partial(example["client"].rpush, TARGET)

if sys.argv[1:] == ["work"]:
    # The guide tells users to start workers with --without-mingle.
    example["app"].worker_main(
        ["-q", "worker", "--without-mingle", "--concurrency", "1"])
for line in sys.stdin:
    try:
        length = send(int(line))
        if "reader" in example and example["reader"].llen(TARGET) < length:
            sys.exit("a stale read")
        print("ok", flush=True)
    except Exception as error:
        print(repr(error), file=sys.stderr)
        print("failed", flush=True)
