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


UNKNOWN = Cost(13, 20)  # of a system test that was never measured


@functools.cache
def recorded() -> dict[str, Cost]:
    rows = (line.split() for line in FILE.read_text().splitlines()
            if line and not line.startswith("#"))
    return {name: Cost(float(cpu), float(elapsed))
            for name, cpu, elapsed in rows}


def save(costs: dict[str, Cost]) -> None:
    header = [line for line in FILE.read_text().splitlines()
              if line.startswith("#")]
    rows = [f"{name} {cost.cpu:.1f} {max(cost.elapsed, 0.1):.1f}"
            for name, cost in sorted(costs.items())]
    FILE.write_text("\n".join([*header, *rows, ""]))


def first_that_fits(waiting: Iterable[float],
                    running: Sequence[float]) -> Optional[int]:
    """Returns the index of the first waiting share that fits beside the running
    ones. Any share fits on an idle machine."""
    free = PROCESSORS - sum(running)
    return next((index for index, share in enumerate(waiting)
                 if share <= free or not running), None)
