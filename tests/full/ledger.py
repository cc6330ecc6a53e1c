"""ledger.py - the results of the jobs of tests/run --full.

The ledger is a folder. Each run appends to a file of its own, one line of JSON
per job, so ledgers are merged by copying their files into one folder."""
import collections
import functools
import hashlib
import json
import os
import pathlib
import subprocess
import sys
import time
import uuid
from typing import NamedTuple, Optional

from costs import Cost
from jobs import TURNS, Job

KEEP_SECONDS = 90 * 86400


class Record(NamedTuple):
    ended: float
    job: str
    result: str  # "passed", "failed", "skipped", or "stopped" with the run
    why: str
    commit: str  # ends with "+" if files differed from it
    tree: str
    cpu: float
    elapsed: float

    @property
    def where(self) -> str:
        return self.commit.rstrip("+")[:8] + "+" * self.commit.endswith("+")


def git(*arguments: str) -> Optional[str]:
    """Returns git's output, or None if it fails."""
    done = subprocess.run(
        ["git", "-c", "safe.directory=*", "--no-optional-locks", *arguments],
        capture_output=True, text=True, errors="replace")
    return None if done.returncode else done.stdout.strip()


def changes(commit: str) -> str:
    """Returns how the files differ from the commit. Ignores new files at the
    top level, where people put a run's output."""
    new = git("ls-files", "-zo", "--exclude-standard", "*/*")
    return (git("diff", "--binary", commit, "--") or "") + \
        (new + str(git("hash-object", *new.split("\0")[:-1])) if new else "")


@functools.cache
def descends(commit: str, ancestor: str) -> bool:
    return not commit.endswith("+") and \
        git("merge-base", "--is-ancestor", ancestor, commit) is not None


def turn_of(commit: str) -> int:
    """Consecutive commits have consecutive turns. A shallow clone cannot count
    them, and uses the hash."""
    if git("rev-parse", "--is-shallow-repository") == "true":
        return int(git("rev-parse", commit) or "0", 16) % TURNS
    return int(git("rev-list", "--count", commit, "--") or 0) % TURNS


class Ledger:
    """The records that count: those of the current files, and those of the
    commit `since` and its descendants."""

    def __init__(self, since: Optional[str]) -> None:
        self.folder = pathlib.Path(os.environ.get("COAT_LEDGER") or
                                   "build-ledger")
        self.folder.mkdir(parents=True, exist_ok=True)
        self.file = self.folder / f"run-{uuid.uuid4().hex[:12]}.jsonl"
        self.commit = self.head = git("rev-parse", "HEAD") or "none"
        # Without git, no other run is known to have had the same files.
        self.tree = git("rev-parse", "HEAD:./") or self.file.stem
        self.changes = changes(self.head)
        if self.changes:
            self.commit += "+"
            self.tree += hashlib.sha1(self.changes.encode()).hexdigest()
        if since and not descends("HEAD", since):
            sys.exit(f"run: --since: '{since}' is not HEAD or a commit in its "
                     "history")
        # A run that is continued after a fix keeps its turn, and so can end.
        self.turn = turn_of(since or "HEAD")
        self.failing: set[str] = set()  # on any commit, and no pass since
        self.records: dict[str, list[Record]] = collections.defaultdict(list)
        self.last_pass: dict[str, Record] = {}  # whether it counts or not
        for record in sorted(self._read()):
            if record.result == "passed":
                self.last_pass[record.job] = record
                self.failing.discard(record.job)
            elif record.result == "failed":
                self.failing.add(record.job)
            if record.tree == self.tree or \
                    since and descends(record.commit, since):
                self.records[record.job].append(record)

    def _read(self) -> list[Record]:
        records = []
        for file in self.folder.glob("run-*.jsonl"):
            for line in file.read_bytes().splitlines():
                try:
                    records.append(Record(**json.loads(line)))
                except (ValueError, TypeError):
                    print(f"run: ignoring a damaged line in {file}")
        return records

    def prune(self) -> None:
        for file in *self.folder.glob("run-*.jsonl"), \
                *self.folder.glob("run-*.log"):
            if file.stat().st_mtime < time.time() - KEEP_SECONDS:
                file.unlink(missing_ok=True)

    def add(self, job: str, result: str, why: str, cpu: float,
            elapsed: float) -> None:
        self._check_source()
        self._append(job, result, why, cpu, elapsed)

    def add_passes(self, passes: dict[str, Cost], why: str) -> None:
        self._check_source()
        for job, cost in passes.items():
            self._append(job, "passed", why, *cost)

    def _check_source(self) -> None:
        if changes(self.head) != self.changes:
            sys.exit("run: stopped, because the source has changed. To work "
                     "while --full runs, start it in a clone.")

    def _append(self, job: str, result: str, why: str, cpu: float,
                elapsed: float) -> None:
        record = Record(time.time(), job, result, why, self.commit, self.tree,
                        round(cpu, 2), round(elapsed, 2))
        with self.file.open("a") as file:
            file.write(json.dumps(record._asdict()) + "\n")
        self.records[job].append(record)

    def verdict(self, job: str) -> Optional[Record]:
        """Returns the latest record. A skip hides no pass and no failure."""
        return max((r for r in self.records[job] if r.result != "stopped"),
                   key=lambda r: (r.result != "skipped", r.ended), default=None)

    def seconds_needed(self, job: Job) -> float:
        """Grows whenever the job is stopped, so that one whose cost is too low
        cannot use up run after run."""
        return max([job.cost.elapsed, *(1.2 * r.elapsed
                                        for r in self.records[job.name]
                                        if r.result == "stopped")])

    def result(self, job: str) -> str:
        record = self.verdict(job)
        return record.result if record else "missing"
