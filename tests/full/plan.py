"""plan.py - estimates how long jobs take on two idle cores, without builds."""
import collections
from collections.abc import Iterator, Sequence

import costs
import jobs
from jobs import Job

# A system test's own cost leaves out the start of its harness and of the shared
# cluster. These are CPU seconds, on average.
SYSTEM_START = 0.4
BUSY_CORES = 1.9  # while background jobs fill the gaps


def _start(job: Job) -> float:
    return SYSTEM_START if job.part.startswith("system") else 0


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


def _is_guessed(job: Job) -> bool:
    """A variant of a system test has about the cost of the plain one."""
    plain = "system/" + job.name.partition("/")[2]
    return job.estimate is not jobs.SHORT and \
        job.name not in costs.recorded() and plain not in costs.recorded()


def table(todo: Sequence[Job]) -> Iterator[str]:
    """Yields a line for each part, as if it ran by itself, and the total."""
    parts = collections.defaultdict(list)
    for job in jobs.without_repeats(todo):
        parts[job.part].append(job)
    yield "part          jobs  minutes  CPU minutes  of these guessed"
    for part, own in *parts.items(), ("together", sum(parts.values(), [])):
        cpu = sum(job.cost.cpu + _start(job) for job in own)
        guessed = sum(job.cost.cpu for job in own if _is_guessed(job))
        yield (f"{part:12} {len(own):5} {minutes(own):8.1f} {cpu / 60:12.1f} "
               f"{guessed / 60:17.1f}")
