#!/usr/bin/env python3
"""choice_test.py BUILD - checks that tiers and shards hold each test once.

Would break: a test is in no part of the run, so its failures go unnoticed."""
import collections
import os
import pathlib
import re
import subprocess
import sys

BUILD = os.path.abspath(sys.argv[1])
os.chdir(pathlib.Path(__file__).resolve().parents[2])
sys.dont_write_bytecode = True
sys.path.append("tests/full")
import jobs  # noqa: E402


def names(*options):
    """Returns the names of the tests that `options` select. Exits if none."""
    chosen = subprocess.check_output(["tests/system/run", "--list", *options],
                                     text=True).splitlines()
    if not chosen:
        sys.exit(f"{options} choose no test")
    return chosen


def rows(path):
    return re.findall(r"^[^#\n].*", pathlib.Path(path).read_text(), re.M)


def check(what, parts, whole):
    counts = collections.Counter(parts)
    counts.subtract(whole)
    if wrong := sorted(name for name, count in counts.items() if count):
        sys.exit(f"{what}: not chosen once: {', '.join(wrong)}")


def system_names(mode, part=None):
    return [job.name.rpartition("/")[2].replace("_", " ") for job in every
            if job.name.startswith(f"{mode}/") and part in (None, job.part)]


ctests, planted = list(jobs.ctest_jobs(BUILD, False)), list(jobs.planted_jobs())
every = [*ctests, *jobs.system_jobs(False), *planted, *jobs.other_jobs()]
whole, quick, secure = set(names()), names("--quick"), names("--secure")

check("--quick and --rest", quick + names("--rest"), whole)
check("tiers", quick + names("--ci") + system_names("system", "system-rest"),
      whole)
check("with and without TLS", secure + names("--one-way"), whole)
check("jobs", system_names("system"), whole)
check("jobs with TLS", system_names("tls"), secure)
check("planted bugs", [row for job in planted for row in job.command[4:]],
      rows("tests/sim/planted.txt"))
if any("sim_sample" in job.name for job in ctests):  # not with sanitizers
    check("slow_units.txt", [j.name for j in ctests if j.part == "unit-ci"],
          [f"release/{name}" for name in rows("tests/slow_units.txt")])
resting = [job for job in every if job.turn is not None]
check("turns", {str(job.turn) for job in resting}, map(str, range(jobs.TURNS)))
check("jobs of CI, planted bugs and kept seeds take no turns",
      [job.name for job in resting if job in planted or "sim_kept" in job.name
       or job.part not in ("system-rest", "sim", "fresh")], [])
regressions = {name.replace("_", " ") for name in jobs.REGRESSIONS}
check("REGRESSIONS", regressions & whole, regressions)
for count in 1, 3, 8:
    shards = [list(jobs.shard(every, k + 1, count)) for k in range(count)]
    check(f"{count} shards", [job.name for shard in shards for job in shard],
          {job.name for job in every})
    weights = [sum(job.weight for job in jobs.without_repeats(shard))
               for shard in shards]
    if max(weights) > sum(weights) / count + max(j.weight for j in every):
        sys.exit(f"unbalanced shards: {weights}")
