#!/usr/bin/env python3
"""harness_test.py - checks the harness's verdicts, without daemons.

Would break: a test goes on before its cluster is ready, or the machine is
blamed for a fault that the test caused."""
import contextlib
import io
import pathlib
import shutil
import sys
import unittest
from unittest import mock

sys.dont_write_bytecode = True
import cluster  # noqa: E402
import harness  # noqa: E402

HUNG = "2027-01-01T00:00:00.000Z error disk_hangs oldest_write_ms=1200\n"


class Verdicts(unittest.TestCase):
    def setUp(self) -> None:
        self.c = cluster.Cluster(nodes=2, groups=0, start=False)
        self.addCleanup(shutil.rmtree, self.c.folder)

    def test_every_node_must_know_its_leader(self) -> None:
        for known, healthy in (0, False), (2, False), (1, True):
            seen = {(0, node): {"role": role, "leader": leader,
                                "commit_index": 5, "applied_index": 5}
                    for node, role, leader in ((1, "leader", 1),
                                               (2, "follower", known))}
            with mock.patch.object(self.c, "replicas_seen", lambda: seen):
                self.assertEqual(not self.c.unhealthy(), healthy)

    def failure(self, log: str, fails: bool = True) -> str:
        """Returns the verdict on a test in which node 2 logs this."""
        def function() -> None:
            cluster.used.append(self.c)
            pathlib.Path(self.c.nodes[2].log).write_text(log)
            cluster.expect(not fails, "its own reason")

        harness.test(function)
        with contextlib.redirect_stdout(io.StringIO()):
            return harness._run_one(harness._tests.pop())

    def test_only_a_hung_disk_that_no_test_caused_means_overload(self) -> None:
        self.assertEqual(self.failure(HUNG, fails=False), "")
        self.assertNotIn("overloaded", self.failure(""))
        self.c.nodes[1].note_stall()
        self.assertRegex(self.failure(HUNG), "overloaded.*n2.*its own reason")
        self.c.nodes[2].note_stall()
        self.assertNotIn("overloaded", self.failure(HUNG))


if __name__ == "__main__":
    unittest.main()
