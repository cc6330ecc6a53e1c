"""costs.py - what each test costs, and which one may start next.

Tests that together need more processors than there are delay each other's
heartbeats, which causes elections. So a test starts only when its share fits
beside those that run. The costs are in tests/costs.txt."""
import functools
import os
import pathlib
from collections.abc import Iterable, Sequence
from typing import NamedTuple, Optional

FILE = pathlib.Path(__file__).resolve().parents[1] / "costs.txt"
PROCESSORS = len(os.sched_getaffinity(0))
SHARE_MIN = 0.4  # a test that mostly waits still has bursts


class Cost(NamedTuple):
    """Seconds of CPU time, and of elapsed time."""
    cpu: float
    elapsed: float

    @property
    def share(self) -> float:
        """The number of processors that it keeps busy."""
        return max(self.cpu / self.elapsed, SHARE_MIN)


# Guesses for system tests that were never measured. Their shares are above the
# average, so that new tests do not overload the machine.
UNKNOWN = Cost(5, 8)
UNKNOWN_ALONE = Cost(30, 30)
UNKNOWN_SLOW = Cost(60, 100)


@functools.cache
def _rows() -> list[list[str]]:
    return [line.split() for line in FILE.read_text().splitlines()
            if line and not line.startswith("#")]


@functools.cache
def recorded() -> dict[str, Cost]:
    return {name: Cost(float(cpu), float(elapsed.removeprefix("~")))
            for name, cpu, elapsed in _rows()}


@functools.cache
def approximate() -> set[str]:
    """The jobs whose elapsed time is an estimate, marked with "~"."""
    return {name for name, _, elapsed in _rows() if elapsed.startswith("~")}


def _updated(name: str, new: Cost) -> Cost:
    """Waiting for a processor makes a job longer, which would lower its share
    and overload the next run further. So a measured elapsed time grows only in
    proportion to the CPU time."""
    old = recorded().get(name)
    if not old or name in approximate():
        return new
    growth = max(new.cpu / max(old.cpu, 0.1), 1)
    return Cost(new.cpu, min(new.elapsed, old.elapsed * growth))


def save(names: Iterable[str], measured: dict[str, Cost]) -> None:
    """Writes the costs of these jobs, and drops all others."""
    lines = [line for line in FILE.read_text().splitlines()
             if line.startswith("#")]
    for name in sorted(names):
        if name in measured:
            cost, mark = _updated(name, measured[name]), ""
        elif name in recorded():
            cost, mark = recorded()[name], "~" * (name in approximate())
        else:
            continue
        lines.append(
            f"{name} {cost.cpu:.1f} {mark}{max(cost.elapsed, 0.1):.1f}")
    FILE.write_text("\n".join([*lines, ""]))


def first_that_fits(waiting: Iterable[float],
                    running: Sequence[float]) -> Optional[int]:
    """Returns the index of the first waiting share that fits beside the running
    ones. Any share fits on an idle machine."""
    free = PROCESSORS - sum(running)
    return next((index for index, share in enumerate(waiting)
                 if share <= free or not running), None)
