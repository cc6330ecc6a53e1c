"""jobs.py - the jobs of tests/run --full, and their division into shards.

A job keeps its name from commit to commit, because the ledger knows it by
that. Repeats and the costliest jobs take turns: a commit runs those of one
turn."""
import functools
import json
import math
import pathlib
import re
import subprocess
import sys
import zlib
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple, Optional, Union

import costs
import harness
from costs import Cost

SHORT = Cost(0.2, 0.2)  # of the CTest tests that costs.txt leaves out
PLANTED_JOBS = 16
TURNS = 5
# A system test of --full takes turns from this weight on.
HEAVY_SECONDS = 8
# These came with the fix of a fault, so every commit runs them.
REGRESSIONS = """
    a_burst_of_large_writes_over_tls_waits_for_memory
    a_follower_forwards_a_burst_of_large_writes
    a_large_backlog_is_claimed_and_read_in_parts
    a_store_that_never_opens_is_replaced
    an_outage_is_not_taken_for_damage
    bulk_commands_outlast_a_debt
    following_the_first_fix_ends_and_locks_no_client_out
    large_results_stay_below_the_memory_limit
    messages_of_scripts_arrive_in_commit_order
    no_failed_open_of_a_start_costs_data
    no_failed_read_of_a_start_costs_data
    no_failed_sync_or_write_of_a_start_costs_data
    no_mix_costs_a_commit_per_command
    nodes_of_256_mib_survive_a_combined_load
    nodes_of_512_mib_survive_overwrites_of_the_largest_values
    pops_outlast_a_lost_majority
    sentinel_names_return_only_on_request
    the_largest_record_passes_every_path
    the_most_commands_and_elements_cause_no_election""".split()
# Many seeds of one kind of trial, by their turn. Every commit runs a sample of
# each kind, and the seeds that have ever failed.
SIM_TURNS = {
    "release/sim_archive": 0, "sim/grow-1": 1, "sim/grow-6": 1,
    "sim/redis": 1, "release/sim_standby": 2, "sim/grow-small": 2,
    "release/sim_retention": 3, "release/sim_service": 4, "sim/library": 4,
}
SEEDS = {  # options of sim_run
    # 240 default trials, and 120 each of --types, --across and --addresses.
    "fault-coverage": "--coverage --seed 1 --seeds 600",
    "grow-small": "--grow --nodes 9 --seed 2 --seeds 8",
    "library": "--library --seed 1000 --seeds 1000",
    "redis": "--redis --seed 1000 --seeds 3000",
    "failing-stores":
        "--types --reads-stall --writes-fail --seed 81 --seeds 20",
}
GROWTH_SEEDS = (1, 6)  # with 32 machines, and so a job each
FRESH = {  # options of tests/fresh, estimated minutes, and turn
    "commands": ("12 --commands --ci", 28, 0),
    "up-13": ("13 --up", 6, 1),
    "no-backports": ("12 --no-backports", 8, 2),
    "packages": ("12 --packages", 12, 3),
    "fallback": ("12 --fallback", 12, 4),
}
# This job runs the tests of these parts on a bare machine. Its passes count.
CI_JOB, CI_PARTS = "fresh/commands", ("unit", "system", "unit-ci", "system-ci")
# The harness gives a node one event loop, but large machines default to four.
FOUR_LOOPS = """activity alarms databases functions http_redis metrics scripts
    redis redis_blocking redis_commands redis_messages redis_scan redis_tracking
    start users watch""".split()


class Job(NamedTuple):
    name: str
    part: str  # of tests/run
    build: str  # what it needs: a function of tests/builds.sh, or ""
    # A function, if the command is known only after the build.
    command: Union[Sequence[str], Callable[[], Sequence[str]]]
    estimate: Cost  # unless costs.txt has the job
    alone: bool = False  # only background jobs may run beside it
    quiet: bool = False  # not even those
    # It has no real timeouts, so it can use the time that others leave idle.
    background: bool = False
    turn: Optional[int] = None  # below TURNS; None: every commit runs it

    @property
    def cost(self) -> Cost:
        return costs.recorded().get(self.name, self.estimate)

    @property
    def share(self) -> float:
        return math.inf if self.alone else self.cost.share

    @property
    def weight(self) -> float:
        """The seconds for which it occupies a machine with two cores."""
        return self.cost.elapsed * min(self.share / 2, 1)

    @property
    def deadline(self) -> float:
        return 20 * 60 + (16 if self.background else 4) * self.cost.elapsed

    @property
    def in_ci_job(self) -> bool:
        return self.part in CI_PARTS and not self.name.startswith("tls/")


def _bucket(name: str, count: int) -> int:
    """Depends only on the name, so that new names move no others."""
    return zlib.crc32(name.encode()) % count


def build_command(call: str) -> list[str]:
    return ["bash", "-o", "pipefail", "-c", f". tests/builds.sh && {call}"]


def _read_ctests(folder: str) -> dict[str, dict]:
    listed = json.loads(subprocess.check_output(
        ["ctest", "--test-dir", folder, "--show-only=json-v1"]))
    return {test["name"]: test | {p["name"]: p["value"]
                                  for p in test["properties"]}
            for test in listed["tests"]}


_built_ctests = functools.cache(_read_ctests)


def _ctest_command(folder: str, name: str) -> list[str]:
    test = _built_ctests(folder)[name]
    return ["env", "-C", test["WORKING_DIRECTORY"],
            *test.get("ENVIRONMENT", []), *test["command"]]


def ctest_jobs(folder: str, sanitized: bool) -> Iterator[Job]:
    """The folder must be configured, but need not be built."""
    for name, test in _read_ctests(folder).items():
        command = functools.partial(_ctest_command, folder, name)
        labels = set(test["LABELS"])
        if sanitized:
            if labels & {"unit", "fuzz"}:
                yield Job(f"asan/{name}", "asan",
                          "build_asan unit_test_programs", command, SHORT)
        elif "full" in labels and name.startswith("sim_"):
            yield Job(f"release/{name}", "sim", "build_test sim_run", command,
                      Cost(240, 120), background=True,
                      turn=SIM_TURNS.get(f"release/{name}"))
        elif "full" in labels:
            yield Job(f"release/{name}", "sim", f"build_test {name}", command,
                      Cost(240, 120), alone=True)
        elif "lint" in labels:
            yield Job(f"release/{name}", "lint",
                      "build_test system_test_programs", command, SHORT)
        else:
            part = "unit-ci" if "ci" in labels else "unit"
            yield Job(f"release/{name}", part, "build_test", command, SHORT)


def system_jobs(secure: bool) -> Iterator[Job]:
    """With `secure`, a test that can use TLS runs only so."""
    for test in harness.load():
        if test.long:
            continue
        run = ["tests/system/run", "--test", test.id]
        part = {"default": "system", "ci": "system-ci",
                "full": "system-rest"}[test.tier]
        modes = {"system": (part, run)}
        if test.both_ways:
            modes["tls"] = ("system-rest", [*run, "--secure"])
            if secure:
                modes = {"tls": (part, [*run, "--secure"])}
        if test.tier != "full" and \
                test.module.removeprefix("test_") in FOUR_LOOPS:
            modes["four-loops"] = ("system-rest",
                                   ["env", "COATCHECKD_THREADS=4", *run])
        build = "build_test system_test_programs"
        if "build_release" in test.function.__code__.co_names:
            build = "build_releases"
        for mode, (part, command) in modes.items():
            job = Job(f"{mode}/{test.id}", part, build, command, test.cost,
                      alone=bool(test.alone), quiet=bool(test.alone))
            repeats = mode != next(iter(modes))
            heavy = test.tier == "full" and job.weight >= HEAVY_SECONDS and \
                test.function.__name__ not in REGRESSIONS
            yield job._replace(turn=_bucket(job.name, TURNS)) \
                if repeats or heavy else job


def planted_jobs() -> Iterator[Job]:
    lines = pathlib.Path("tests/sim/planted.txt").read_text().splitlines()
    rows = [line for line in lines if line and not line.startswith("#")]
    script = 'exec build-test/tests/sim/sim_table <(printf "%s\\n" "$@")'
    for number in range(PLANTED_JOBS):
        own = [row for row in rows
               if _bucket(row.split()[0], PLANTED_JOBS) == number]
        yield Job(f"sim/planted-bugs-{number + 1}", "sim", "build_planted",
                  ["bash", "-c", script, "bash", *own], Cost(120, 120),
                  background=True)


def other_jobs() -> Iterator[Job]:
    for name, options in SEEDS.items():
        yield Job(f"sim/{name}", "sim", "build_test sim_run",
                  ["build-test/tests/sim/sim_run", *options.split()],
                  Cost(180, 180), background=True,
                  turn=SIM_TURNS.get(f"sim/{name}"))
    for seed in GROWTH_SEEDS:
        yield Job(f"sim/grow-{seed}", "sim", "build_test sim_run",
                  ["build-test/tests/sim/sim_run", "--grow", "--seed",
                   str(seed)], Cost(60, 60), background=True,
                  turn=SIM_TURNS.get(f"sim/grow-{seed}"))
    yield Job("sim/libraft-assertions", "sim", "build_asan sim_run_asserted",
              "build-asan/tests/sim/sim_run_asserted --seed 1 --seeds 12"
              .split(), Cost(120, 120), background=True)
    yield Job("lint", "lint", "build_lint",
              ["tests/lint", "--build", "build-dev"], Cost(650, 340),
              background=True)
    yield Job("coverage", "coverage", "", ["tests/coverage"], Cost(240, 120),
              alone=True)
    as_root = '[ "$(id -u)" = 0 ] || { echo "it needs root"; exit 77; }'
    for name, (options, minutes, turn) in FRESH.items():
        yield Job(f"fresh/{name}", "fresh", "",
                  ["sh", "-c", f"{as_root}; exec tests/fresh {options}"],
                  Cost(90 * minutes, 60 * minutes), alone=True,
                  quiet=f"fresh/{name}" == CI_JOB, turn=turn)


def all_jobs(secure: bool) -> list[Job]:
    """Jobs that need the same build are adjacent."""
    done = subprocess.run(build_command("configure_all"), text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode:
        sys.exit(f"{done.stdout}run: cannot list the tests")
    jobs = [*ctest_jobs("build-test", False), *system_jobs(secure),
            *planted_jobs(), *ctest_jobs("build-asan", True), *other_jobs()]
    builds = list(dict.fromkeys(job.build for job in jobs))
    return sorted(jobs, key=lambda job: (builds.index(job.build), job.name))


def shard(jobs: Sequence[Job], number: int, count: int) -> Iterator[Job]:
    """Cuts the list into pieces of about equal weight. Adjacent jobs stay
    together, so that a shard needs few builds. The jobs that CI_JOB runs are in
    its piece."""
    own = without_repeats(jobs)
    total, before = sum(job.weight for job in own), 0.0
    for job in own:
        if int((before + job.weight / 2) / total * count) == number - 1:
            yield job
            if job.name == CI_JOB:
                yield from (other for other in jobs if other.in_ci_job)
        before += job.weight


def without_repeats(jobs: Sequence[Job]) -> list[Job]:
    """Leaves out the jobs that CI_JOB runs, if that is among them."""
    has_ci = any(job.name == CI_JOB for job in jobs)
    return [job for job in jobs if not (has_ci and job.in_ci_job)]


def passes_in(output: str) -> dict[str, Cost]:
    """Returns the tests that passed in this output of tests/run, by the last
    component of their jobs' names. CTest reports no CPU time, so its tests get
    a cost of zero."""
    passed = {name: Cost(0, 0) for name in re.findall(
        r"^ *\d+/\d+ Test +#\d+: (\S+) \.* +Passed ", output, re.M)}
    others = set()  # a test may run twice: with and without TLS
    for result, elapsed, cpu, words in re.findall(
            r"^(ok|FAILED|skipped) +\S+ +(\S+) s +(\S+) cpu  ([^:\n]+)",
            output, re.M):
        name = words.replace(" ", "_")
        passed.setdefault(name, Cost(float(cpu), float(elapsed)))
        if result != "ok":
            others.add(name)
    return {name: cost for name, cost in passed.items() if name not in others}
