#!/usr/bin/env python3
"""choice_test.py - does tests/run --full choose every system test once?

Would break: a test that no part chooses fails, and nobody sees it."""
import os
import subprocess
import sys

RUN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "run")


def names(*options):
    """Of the tests that these options choose; there are some."""
    chosen = subprocess.run([RUN, "--list", *options], check=True, text=True,
                            stdout=subprocess.PIPE).stdout.splitlines()
    if not chosen:
        sys.exit(f"{options} choose no test")
    return chosen


whole = names()
for parts in (names("--quick") + names("--rest"),
              names("--secure") + names("--one-way")):
    wrong = {n for n in whole + parts if parts.count(n) != whole.count(n)}
    if wrong:
        sys.exit(f"not chosen once: {', '.join(sorted(wrong))}")
