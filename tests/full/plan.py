"""plan.py - estimates how long jobs and builds take on two idle cores."""
import collections
from collections.abc import Iterator, Sequence

import costs
import jobs
from jobs import Job

# CPU seconds that a job's own cost leaves out, on average: the ledger's check
# of the source, and the start of the harness and of the shared cluster.
JOB_START = 0.06
SYSTEM_START = 0.3
# Estimated CPU seconds with empty caches, by a job's `build`. All but the
# sanitized ones need the product's release build too.
PRODUCT_BUILD = 450
BUILDS = {"build_test": 300, "build_test system_test_programs": 40,
          "build_test sim_run": 70, "build_test work_per_turn": 60,
          "build_planted": 250, "build_releases": 400,
          "build_asan unit_test_programs": 1250,
          "build_asan sim_run_asserted": 20}
BUSY_CORES = 1.9  # while background jobs fill the gaps


def _start(job: Job) -> float:
    return JOB_START + SYSTEM_START * job.part.startswith("system")


def _weight(job: Job) -> float:
    return job.weight + _start(job) / 2


def minutes(todo: Sequence[Job]) -> float:
    """The other jobs take the time that their shares allow. Background jobs add
    to it only if the processors are then busy throughout."""
    todo = jobs.without_repeats(todo)
    shared = [job for job in todo if not job.quiet]
    by_shares = sum(_weight(job) for job in shared if not job.background)
    by_cpu = sum(job.cost.cpu + _start(job) for job in shared) / BUSY_CORES
    quiet = sum(_weight(job) for job in todo if job.quiet)
    return (quiet + max(by_shares, by_cpu)) / 60


def build_seconds(todo: Sequence[Job]) -> float:
    builds = {job.build for job in jobs.without_repeats(todo)} & BUILDS.keys()
    release = any(not build.startswith("build_asan") for build in builds)
    return PRODUCT_BUILD * release + sum(BUILDS[build] for build in builds)


def _is_guessed(job: Job) -> bool:
    """A variant of a system test has about the cost of the plain one."""
    plain = "system/" + job.name.partition("/")[2]
    return job.estimate is not jobs.SHORT and \
        job.name not in costs.recorded() and plain not in costs.recorded()


def _row(name: str, count: int, elapsed: float, cpu: float,
         guessed: float) -> str:
    return (f"{name:12} {count:5} {elapsed:8.1f} {cpu / 60:12.1f} "
            f"{guessed / 60:17.1f}")


def table(todo: Sequence[Job]) -> Iterator[str]:
    """Yields a line for each part, as if it ran by itself, and the total."""
    parts = collections.defaultdict(list)
    for job in jobs.without_repeats(todo):
        parts[job.part].append(job)
    yield "part          jobs  minutes  CPU minutes  of these guessed"
    build = build_seconds(todo)
    yield _row("builds", 0, build / BUSY_CORES / 60, build, build)
    for part, own in *parts.items(), ("together", sum(parts.values(), [])):
        more = build if part == "together" else 0
        cpu = sum(job.cost.cpu + _start(job) for job in own)
        guessed = sum(job.cost.cpu for job in own if _is_guessed(job))
        yield _row(part, len(own), minutes(own) + more / BUSY_CORES / 60,
                   cpu + more, guessed + more)
    yield ("The builds are counted from nothing. Recorded costs are best cases:"
           " jobs have\ntaken half as long again.")
