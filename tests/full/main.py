"""main.py - runs the jobs of tests/run --full that have not passed yet, or
reports on them. tests/run starts it in the root of the checkout, and explains
its options."""
import argparse
import collections
import itertools
import math
import os
import re
import signal
import sys
import time
from collections.abc import Callable, Sequence

sys.path.append(os.path.realpath(f"{os.path.dirname(__file__)}/../system"))
import costs  # noqa: E402
import jobs  # noqa: E402
import plan  # noqa: E402
import pool  # noqa: E402
from jobs import Job  # noqa: E402
from ledger import Ledger  # noqa: E402


def duration(text: str) -> int:
    if not re.fullmatch(r"[1-9][0-9]*[smh]", text):
        raise argparse.ArgumentTypeError(
            f"needs a time such as 90s, 40m or 2h, not '{text}'")
    return int(text[:-1]) * {"s": 1, "m": 60, "h": 3600}[text[-1]]


def fraction(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(
            f"needs K/N with K from 1 to N, such as 3/8, not '{text}'")
    return int(match[1]), int(match[2])


def parse() -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="run", usage="see tests/run --help")
    # Repeating both would start from the beginning each time.
    one = p.add_mutually_exclusive_group()
    one.add_argument("--for", dest="seconds", type=duration, default=math.inf)
    one.add_argument("--again", action="store_true")
    p.add_argument("--shard", type=fraction, default=(1, 1))
    p.add_argument("--since")
    p.add_argument("--only", type=re.compile)
    p.add_argument("--part", action="append")
    for flag in ("--secure", "--all", "--report", "--save-costs",
                 "--may-be-empty"):  # tests/run has other parts that may match
        p.add_argument(flag, action="store_true")
    try:
        return p.parse_args()
    except re.error as error:
        p.error(f"argument --only: {error}")


def choose(every: Sequence[Job], a: argparse.Namespace,
           ledger: Ledger) -> list[Job]:
    """Of the jobs of other turns, chooses only those that have last failed."""
    def matches(name: str) -> bool:
        words = name.split("/")
        return any(map(a.only.search,
                       (name, *words[1:], words[-1].replace("_", " "))))

    due, resting = [], []
    for job in every:
        is_due = a.all or a.only or job.turn in (None, ledger.turn)
        (due if is_due else resting).append(job)
    failing = [job for job in jobs.shard(resting, *a.shard)
               if job.name in ledger.failing]
    return [job for job in (*jobs.shard(due, *a.shard), *failing)
            if (not a.part or job.part in a.part) and
            (not a.only or matches(job.name))]


def execute(todo: Sequence[Job], ledger: Ledger,
            seconds_left: Callable[[], float]) -> list[str]:
    """Returns a line for each build that failed."""
    places, broken = itertools.count(1), {}
    left = {job.name: job for job in todo}

    def ended(p: pool.Process) -> None:
        place = ""
        if p.job.part != "build":
            ledger.add(p.job.name, p.result, p.why, *p.cost)
            place = f"{next(places)}/{len(todo)}"
        elif p.result == "failed":
            broken[p.job.name] = f"failed: {p.job.name}: {p.why}"
        word = {"passed": "ok", "failed": "FAILED"}.get(p.result, p.result)
        print(f"{word:7} {place:>9} {p.cost.elapsed:6.1f} s {p.cost.cpu:6.1f} "
              f"cpu  {p.job.name}{p.why and ': '}{p.why}")
        if p.result == "failed":
            with ledger.file.with_suffix(".log").open("a") as log:
                log.write(f"==== {p.job.name}\n{p.output[-1000000:]}\n")
            print("", *p.output.splitlines()[-80:], f"(more in {log.name})",
                  sep="\n    ")

        if p.job.name == jobs.CI_JOB and jobs.CI_JOB not in left:  # ran first
            count_passes(jobs.passes_in(p.output))

    def count_passes(passes: dict[str, costs.Cost]) -> None:
        """Tests that were skipped in there still run here."""
        done = {name: passes[test] for name, job in left.items()
                if job.in_ci_job and
                (test := name.rpartition("/")[2]) in passes}
        ledger.add_passes(done, f"in {jobs.CI_JOB}")
        for name in done:
            del left[name]
            next(places)
        print(f"{len(done)} jobs have passed in {jobs.CI_JOB}")

    if jobs.CI_JOB in left and ledger.result(jobs.CI_JOB) != "failed":
        pool.run([left.pop(jobs.CI_JOB)], seconds_left, ledger.seconds_needed,
                 ended)
    for build in dict.fromkeys(job.build for job in left.values()):
        if build and seconds_left() > 0:
            print(f"==== {build}")
            # It starts however little time is left: the next run resumes it.
            pool.run([Job(build, "build", "", jobs.build_command(build),
                          costs.Cost(3600, 1800))],
                     seconds_left, lambda _: 0, ended)
    # Earlier failures go last, so that they cannot use up every run. Jobs that
    # are alone go first, while background jobs can fill their idle time.
    pool.run(sorted((job for job in left.values() if job.build not in broken),
                    key=lambda job: (ledger.result(job.name) == "failed",
                                     job.quiet, not job.alone,
                                     -job.cost.elapsed)),
             seconds_left, ledger.seconds_needed, ended)
    return list(broken.values())


def summarize(chosen: Sequence[Job], ledger: Ledger, failures: list[str],
              must_be_complete: bool) -> int:
    """Prints the last lines of a run or report, and returns the exit status."""
    by_result = collections.defaultdict(list)
    for job in chosen:
        result, records = ledger.result(job.name), ledger.records[job.name]
        by_result[result].append(job)
        failed = [r for r in records if r.result == "failed"]
        good_trees = {r.tree for r in records if r.result == "passed"}
        if result == "failed":
            failures.append(f"failed: {job.name}: {failed[-1].why}")
        elif result == "skipped":
            print(f"skipped: {job.name}: {ledger.verdict(job.name).why}")
        elif failed:
            flaky = [r for r in failed if r.tree in good_trees]
            last = (flaky or failed)[-1]
            print("passed only on a second try:" if flaky else
                  "passed after a change:",
                  f"{job.name}: failed on {last.where}: {last.why}")
    if left := by_result["missing"]:
        longest = max(left, key=ledger.seconds_needed)
        text = (f"jobs left: {len(left)}, about "
                f"{math.ceil(plan.minutes(left))} min on two cores without "
                f"builds; the longest, {longest.name}, needs "
                f"{math.ceil(ledger.seconds_needed(longest) / 60)} min")
        if must_be_complete:
            failures.append(f"failed: {text}")
        else:
            print(f"{text}. To continue, repeat the command; a job starts only "
                  "if --for leaves it enough time.")
    print(*failures, f"{len(by_result['passed'])} passed, {len(failures)} "
          "failed", sep="\n")
    return 1 if failures else 0


def save_costs(every: Sequence[Job], ledger: Ledger) -> None:
    measured = {name: costs.Cost(r.cpu, r.elapsed)
                for name, r in ledger.last_pass.items() if r.elapsed}
    known = costs.recorded() | measured
    costs.save((job.name for job in every if job.estimate is not jobs.SHORT or
                known.get(job.name, jobs.SHORT).elapsed >= 0.5), measured)


def main(list_jobs: Callable[[bool], list[Job]]) -> int:
    a, started, signals = parse(), time.monotonic(), []
    ledger = Ledger(a.since)
    if a.save_costs:
        save_costs(list_jobs(False), ledger)
        return 0
    chosen = choose(list_jobs(a.secure), a, ledger)
    if a.only and not chosen and not a.may_be_empty:
        sys.exit(f"run: no job matches '{a.only.pattern}'")
    if not a.all and not a.only:
        print(f"turn {ledger.turn + 1} of {jobs.TURNS}; --all adds the jobs of "
              "the other turns")
    if a.report:
        print("result  last pass job")
        for job in chosen:
            last = ledger.verdict(job.name)
            if not last or last.result != "passed":
                last = ledger.last_pass.get(job.name)
            print(f"{ledger.result(job.name):7} "
                  f"{last.where if last else '-':9} {job.name}")
        print(*plan.table(chosen), sep="\n")
        return summarize(chosen, ledger, [], True)

    def seconds_left() -> float:
        return 0 if signals else started + a.seconds - time.monotonic()

    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if number != signal.SIGHUP or \
                signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, lambda caught, _: signals.append(caught))
    ledger.prune()
    todo = [job for job in chosen
            if a.again or ledger.result(job.name) != "passed"]
    print(f"{len(todo)} of {len(chosen)} jobs to run; ledger: {ledger.folder}")
    print(*plan.table(todo), sep="\n")
    failures = execute(todo, ledger, seconds_left)
    if signals:
        failures.append("failed: interrupted")
    return summarize(chosen, ledger, failures, False)


if __name__ == "__main__":
    sys.exit(main(jobs.all_jobs))
