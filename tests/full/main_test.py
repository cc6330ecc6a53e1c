#!/usr/bin/env python3
"""main_test.py - runs main.py with small jobs in a scratch repository.

Would break: a release counts as checked although a job failed, never ran, or
ran on other code; or an interruption loses hours."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
# Without the system tests' harness, which takes long to import.
DRIVER = """import pathlib, sys
sys.modules["harness"] = sys
import main, costs, jobs
costs.PROCESSORS = 2
costs.FILE = pathlib.Path("build-costs")
costs.FILE.touch()
jobs.CI_JOB = "ci"
jobs.build_command = lambda call: [call]
jobs.Job.deadline = {deadline}
sys.exit(main.main(lambda _: [
    jobs.Job(name, "unit" if name in {in_ci!r} else "", {build!r},
             ["sh", "-c", f"echo {{name}} >>ran; {{text}}"],
             costs.Cost({share} * {seconds}, {seconds}),
             alone=name in {quiet!r}, quiet=name in {quiet!r},
             background=name in {background!r}, turn={turns!r}.get(name))
    for name, text in {scripts!r}.items()]))
"""


class Full(unittest.TestCase):
    def setUp(self):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        os.chdir(folder)
        self.git("init")
        pathlib.Path(".gitignore").write_text("/build*")
        self.first = self.commit("1")

    def git(self, *words):
        return subprocess.run(
            ["git", "-c", "user.name=t", "-c", "user.email=t@invalid", *words],
            env={"PATH": os.environ["PATH"]}, check=True, text=True,
            capture_output=True).stdout

    def commit(self, text):
        pathlib.Path("source").write_text(text)
        self.git("add", "source")
        self.git("commit", "-m", text)
        return self.git("rev-parse", "HEAD")[:8]

    def full(self, options, code, ran, *said, deadline=300, build="", share=2,
             seconds=0.1, in_ci="", quiet="", background="", turns=(),
             **scripts):
        """Checks the exit status, the jobs that started, and the output."""
        log, turns = pathlib.Path("ran"), dict(turns)
        log.write_text("")
        done = subprocess.run(
            [sys.executable, "-Bc", DRIVER.format(**locals()),
             *options.split()], text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={"PATH": os.environ["PATH"], "PYTHONPATH": HERE})
        self.assertEqual(done.returncode, code, done.stdout)
        if ran is not None:
            self.assertEqual("".join(sorted(log.read_text().split())), ran)
        for text in said:
            self.assertIn(text, done.stdout)

    def test_an_interrupted_run_continues(self):
        for name, code in ("INT", 1), ("KILL", -9):
            self.commit(name)
            self.full("", code, "ab", a="",
                      b=f"kill -{name} $PPID; exec sleep 900", c="")
            self.full("", 0, "bc", "c\n3 passed, 0 failed", a="", b="", c="")

    def test_a_time_limit_is_no_failure_but_a_deadline_is(self):
        self.full("--for 1m", 0, "", "a, needs 2 min", seconds=90, a="")
        self.full("--for 1s", 0, None, "jobs left: 1", a="sleep 900")
        self.full("", 1, "b", b="sleep 2; kill $PPID; sleep 900")
        self.full("--for 2s", 0, "", "jobs left: 1", b="")  # it needs more
        self.full("", 1, None, "a: not finished", deadline=0, a="sleep 900")

    def test_the_report_needs_every_shard(self):
        self.full("--shard 2/2", 0, "b", a="", b="")
        self.full("--report", 1, "", "missing -         a", a="", b="")
        pathlib.Path("build-ledger/run-torn.jsonl").write_text('{"ended": 1')
        self.full("--shard 1/2", 0, "a", a="", b="")
        self.full("--report", 0, "", f"passed  {self.first}  b", a="", b="")

    def test_failures_are_not_forgotten(self):
        self.full("", 1, "a", "failed: a: why", a="echo why; false")
        self.full("", 1, "a", "failed: a: why", a="exit 77")
        self.full("", 0, "a", "only on a second try: a", a="")
        self.full("--again", 1, "a", a="false")

    def test_since_counts_only_committed_descendants(self):
        self.full("", 0, "a", a="")
        second = self.commit("2")
        self.full("", 0, "b", b="")
        pathlib.Path("source").write_text("edited")
        self.full("", 0, "bc", b="", c="")
        self.commit("3")
        self.full(f"--since {second}", 0, "ac", a="", b="", c="")
        self.full("--since typo", 1, "", "'typo' is not", a="")

    def test_jobs_take_turns_with_the_commit(self) -> None:
        jobs = dict.fromkeys("abcz", "") | {"turns": {"a": 1, "b": 2, "c": 3}}
        self.full("--shard 1/2", 0, "a", "turn 2 of 5", **jobs)
        self.full("--shard 2/2", 0, "z", **jobs)
        self.full("--report", 0, "", "2 passed", **jobs)
        self.full("--report --all", 1, "", "jobs left: 2", **jobs)
        self.commit("2")
        self.full(f"--since {self.first}", 0, "", **jobs)
        self.full("", 0, "bz", **jobs)
        self.full("--only c", 0, "c", **jobs)
        self.full("--all", 0, "a", **jobs)

    def test_a_failed_job_does_not_wait_for_its_turn(self) -> None:
        self.full("", 1, "a", turns={"a": 1}, a="false")
        self.commit("2")
        self.full("--report", 1, "", "jobs left: 1", turns={"a": 1}, a="")
        self.full("", 0, "a", turns={"a": 1}, a="")
        self.commit("3")
        self.full("", 0, "", turns={"a": 1}, a="")

    def test_a_change_during_the_run_stops_it(self):
        self.full("", 1, "a", "source has changed", a="echo >source", b="")
        os.mkdir("node")
        for _ in "created", "edited":
            self.full("", 1, "a", "source has changed", a="echo >>node/new.c")

    def test_a_failed_build_runs_no_stale_program(self):
        self.full("", 1, "", "failed: false", build="false", a="")

    def test_jobs_overlap_only_if_their_shares_fit(self):
        os.mkfifo("pipe")
        self.full("", 0, "ab", share=1, a="echo >pipe", b="cat pipe")
        lock = "mkdir lock && sleep 0.1 && rmdir lock"
        self.full("", 0, "cd", share=1.1, c=lock, d=lock)

    def test_background_jobs_yield_and_avoid_quiet_ones(self) -> None:
        os.mkfifo("pipe")
        self.full("", 0, "ab", background="a", b="cat pipe",
                  a=f"echo >pipe; [ $(nice) = {min(os.nice(0) + 10, 19)} ]")
        lock = "mkdir lock && sleep 0.1 && rmdir lock"
        self.full("", 0, "cde", background="cd", quiet="e", c=lock, d=lock,
                  e=lock)

    def test_only_tests_that_passed_on_the_bare_machine_are_not_repeated(
            self) -> None:
        output = """cat <<.
ok         1/3    0.4 s    0.1 cpu  a
skipped    2/3    0.0 s    0.0 cpu  b: it needs micromamba
ok         3/3    0.4 s    0.1 cpu  c
FAILED     1/1    0.4 s    0.1 cpu  c
  1/2 Test  #7: d ......   Passed    0.01 sec
  2/2 Test #12: e ......***Failed    0.01 sec
ok         1/1    0.4 s    0.1 cpu  f
."""
        tests = dict.fromkeys("abcdef", "")
        self.full("", 0, "bccief", "7 passed", in_ci="abcde", ci=output,
                  **tests)
        self.full("--report", 0, "", in_ci="abcde", ci=output, **tests)
        self.full("--again", 0, "abcci", in_ci="abc", ci="exit 77", a="", b="",
                  c="")
        self.full("--again --shard 2/2", 0, "aci", in_ci="a", a="", b="", ci="")

    def test_a_busy_run_lowers_no_measured_share(self) -> None:
        costs = pathlib.Path("build-costs")
        costs.write_text("a 9.0 0.1\nb 9.0 ~0.1\nd 9.0 ~7.0\ngone 1.0 1.0\n")
        jobs = dict.fromkeys("abc", "sleep 0.2")
        self.full("", 0, "abc", share=1, **jobs)
        self.full("--save-costs", 0, "", d="", **jobs)
        elapsed = {name: seconds for name, _, seconds in
                   map(str.split, costs.read_text().splitlines())}
        self.assertEqual((elapsed.pop("a"), elapsed.pop("d")), ("0.1", "~7.0"))
        self.assertEqual(set(elapsed), {"b", "c"})
        self.assertGreaterEqual(min(map(float, elapsed.values())), 0.2)


if __name__ == "__main__":
    if not shutil.which("git"):
        sys.exit("git is missing: run deploy/setup test")
    unittest.main()
