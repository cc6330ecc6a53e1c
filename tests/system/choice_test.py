#!/usr/bin/env python3
"""choice_test.py - do the two parts of .ci/run make up all system tests?

Would break: a test that neither part chooses fails, and nobody sees it."""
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


whole, parts = names(), names("--quick", "--one-way") + names("--rest")
if sorted(whole) != sorted(parts):
    wrong = {n for n in whole + parts if parts.count(n) != whole.count(n)}
    sys.exit(f"not once without TLS: {', '.join(sorted(wrong))}")
left_out = set(names("--secure")) - set(names("--quick", "--secure"))
if left_out:
    sys.exit(f"never with TLS: {', '.join(sorted(left_out))}")
