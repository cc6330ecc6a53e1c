"""workers.py - runs tests in parallel, as far as their costs allow.

Each worker is a process that runs tests one by one, so concurrent tests share
only the machine. Each worker has its own shared_cluster(). A test's output is
printed in one piece when it ends. On Ctrl-C or SIGTERM, each running test gets
to clean up."""
import contextlib
import multiprocessing
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from multiprocessing.connection import wait

import costs
from cluster import die_with_parent


def _interruptible():
    """Makes SIGINT and SIGTERM raise KeyboardInterrupt, even if the shell
    started us with them ignored."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)


@contextlib.contextmanager
def in_idle_time(command: Sequence[str]) -> Iterator[None]:
    """Run the command, if any, at a low priority until the block ends. Its
    output and result are discarded."""
    def step_back() -> None:
        die_with_parent()
        # Not the lowest priority: at 19, the command could starve inside the
        # file system and delay the tests' syncs.
        os.nice(10)

    with contextlib.ExitStack() as stack:
        if command:
            process = stack.enter_context(subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL, preexec_fn=step_back))
            stack.callback(process.terminate)
        yield


def _work(pipe, tests, carry_out, end):
    """The worker's main loop. Runs the tests whose numbers arrive on `pipe`,
    and end() when None arrives. Replies to each with its output and failure
    reason."""
    die_with_parent()
    os.setpgid(0, 0)  # receive Ctrl-C only once, from the runner
    with tempfile.TemporaryFile() as said:
        os.dup2(said.fileno(), 1)
        os.dup2(said.fileno(), 2)

        def answer(why):
            sys.stdout.flush()
            said.seek(0)
            pipe.send((said.read().decode("utf-8", "replace"), why))
            said.seek(0)
            said.truncate()
        try:
            while (number := pipe.recv()) is not None:
                answer(carry_out(tests[number]))
            answer(end())
        except (KeyboardInterrupt, EOFError):
            end()


class _Worker:
    def __init__(self, *how):
        context = multiprocessing.get_context("fork")
        self.pipe, theirs = context.Pipe()
        self.process = context.Process(target=_work, args=(theirs, *how))
        sys.stdout.flush()
        self.process.start()
        theirs.close()  # so that the worker's exit causes EOF
        self.test = None  # that it runs
        self.died = False

    def give(self, number, test):
        self.test = test
        self.pipe.send(number)

    def take(self):
        """Returns the finished test's output and failure reason."""
        try:
            return self.pipe.recv()
        except EOFError:
            self.died = True
            name = self.test.name if self.test else "the end"
            why = f"{name}: its process died"
            return f"FAILED  {why}\n", why

    def stop(self):
        """Interrupts the worker, and waits until it has cleaned up."""
        if self.process.is_alive():
            os.kill(self.process.pid, signal.SIGINT)
        self.process.join()


def _run(tests, jobs, live, how):
    """Implements run(). `live` lists the workers."""
    todo = list(enumerate(tests))
    results = []

    def collect(worker):
        text, why = worker.take()
        print(text, end="", flush=True)
        if worker.test or why:
            results.append(why)
        if worker.died or not worker.test:
            live.remove(worker)
            worker.process.join()
        worker.test = None

    while (busy := {w.pipe: w for w in live if w.test}) or todo:
        index = costs.first_that_fits(
            (test.cost.share for _, test in todo),
            [w.test.cost.share for w in busy.values()])
        if index is None or len(busy) >= max(jobs, 1):
            for pipe in wait(list(busy)):
                collect(busy[pipe])
            continue
        if len(busy) == len(live):
            live.append(_Worker(tests, *how))
        next(w for w in live if not w.test).give(*todo.pop(index))
    while live:
        live[0].give(None, None)
        collect(live[0])
    return results


def run(tests, jobs, carry_out, end):
    """Runs `tests`, in order where they fit, and at most `jobs` at a time.
    carry_out(test) runs one and returns its failure reason. So does end(),
    which each worker calls last. Returns the result of each test, and of each
    end() that failed."""
    live = []
    _interruptible()
    try:
        return _run(tests, jobs, live, (carry_out, end))
    except KeyboardInterrupt:
        for worker in live:
            worker.stop()
        raise SystemExit("interrupted") from None
