"""pool.py - runs jobs side by side, as far as their costs allow."""
import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Optional

import costs
from jobs import Job

SKIPPED = 77  # an exit status
GRACE_SECONDS = 30  # for a job to clean up after SIGTERM
# As in_idle_time() in workers.py. Each job is a session, and Linux may divide
# the processors among sessions before it considers a process's own priority.
NICE = ["sh", "-c", '{ echo 10 >/proc/self/autogroup; } 2>/dev/null; '
        'exec nice -n 10 "$@"', "sh"]


class Process:
    """A running job. Once poll() is true, its other attributes are set."""

    def __init__(self, job: Job) -> None:
        command = job.command() if callable(job.command) else job.command
        self.job, self.started = job, time.monotonic()
        self.stop_at, self.stopped = self.started + job.deadline, False
        self.file = tempfile.TemporaryFile("w+", errors="replace")
        # setpriv: the job also ends if the runner is killed.
        self.child = subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", *NICE * job.background,
             *command],
            stdin=subprocess.DEVNULL, stdout=self.file, stderr=self.file,
            start_new_session=True)

    def _signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.child.pid, number)

    def poll(self) -> bool:
        pid, status, usage = os.wait4(self.child.pid, os.WNOHANG)
        now = time.monotonic()
        if not pid:
            if now >= self.stop_at:
                self._signal(signal.SIGKILL if self.stopped else signal.SIGTERM)
                self.stop_at, self.stopped = now + GRACE_SECONDS, True
            return False
        self._signal(signal.SIGTERM)  # whatever it has left running
        code = self.child.returncode = os.waitstatus_to_exitcode(status)
        self.cost = costs.Cost(usage.ru_utime + usage.ru_stime,
                               now - self.started)
        if self.job.background:  # without its waits for a processor
            self.cost = costs.Cost(self.cost.cpu,
                                   min(self.cost.cpu, self.cost.elapsed))
        with self.file:
            self.file.seek(0)
            self.output = self.file.read()
        self.result, self.why = "failed", ""
        if self.stopped:
            self.why = f"not finished within {self.job.deadline:.0f} s"
        elif code == 0:
            self.result = "passed"
            # A system test's own figures leave out the start of the harness and
            # the shared cluster, which the other tiers pay only once.
            if own := re.search(r"(\S+) s +(\S+) cpu .*\n1 passed, 0 failed\n$",
                                self.output[-1000:]):
                self.cost = costs.Cost(float(own[2]), float(own[1]))
        elif code == SKIPPED:
            self.result = "skipped"
            # A system test's result line has the reason after a colon.
            last = self.output.strip().rpartition("\n")[2]
            self.why = last.split(": ", 1)[-1]
        else:
            self.why = _summary(self.output) or f"exit status {code}"
        return True


def _summary(output: str) -> str:
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(output)
        file.flush()
        lines = subprocess.check_output(
            ["bash", "-c", '. "$0/../failed.sh" && failed_of "$1"',
             os.path.dirname(__file__), file.name], errors="replace")
    return "; ".join(lines.splitlines()[:5])


def _next(waiting: Sequence[Job], running: Sequence[Job]) -> Optional[Job]:
    """Returns the first job that may start. Background jobs have all processors
    to share among themselves, and so have the others."""
    if any(job.quiet for job in running):
        return None
    for background in True, False:
        ready = [job for job in waiting if job.background == background and
                 not (job.quiet and running)]
        index = costs.first_that_fits(
            (job.share for job in ready),
            [job.share for job in running if job.background == background])
        if index is not None:
            return ready[index]
    return None


def run(jobs: Sequence[Job], seconds_left: Callable[[], float],
        seconds_needed: Callable[[Job], float],
        ended: Callable[[Process], None]) -> None:
    """Starts the jobs that can end in time, in order where they fit. Those that
    still run when the time is up end with the result "stopped"."""
    waiting, running = list(jobs), []
    try:
        while (waiting or running) and seconds_left() > 0:
            if job := _next(waiting, [p.job for p in running]):
                waiting.remove(job)
                if seconds_needed(job) <= seconds_left():
                    running.append(Process(job))
                continue
            while seconds_left() > 0:
                if process := next((p for p in running if p.poll()), None):
                    running.remove(process)
                    ended(process)
                    break
                time.sleep(0.01)
    finally:
        for process in running:
            process.stop_at = 0
        alive = running
        while alive := [p for p in alive if not p.poll()]:
            time.sleep(0.01)
    for process in running:
        if process.stopped:
            process.result, process.why = "stopped", ""
        ended(process)
