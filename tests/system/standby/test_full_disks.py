"""test_full_disks.py - a standby or its agent runs out of space."""
import os

from capacity.test_disk_full import MIB, fill, small_disk
from cluster import Cluster, expect
from harness import test
from standby.regions import expect_equal, primary, start_agent, wait_caught_up
from standby.test_following import wait_state


@test(full=True)
def a_standby_with_a_full_disk_says_so_and_continues_later():
    """Also breaks if its standstill is taken for the loss of the primary."""
    with primary() as east, Cluster(1, 2, start=False, init=["--standby"],
                                    options=["--unsafe-disk"]) as west, \
            small_disk(west, 1, 1024 * MIB) as node:
        west.start()
        with start_agent(west, path=east.agent.path) as west.agent:
            wait_caught_up(east, west)
            fill(node.data + "/filler", leave=16 * MIB)
            for i in range(40):
                east.set(f"large{i}", os.urandom(1000000))
            wait_state(west, "does not accept")
            done = west.cli("standby", "promote", "--force", "--wait", "5s")
            expect(done.code == 3 and "cannot tell" in done.err, done.err)
            os.remove(node.data + "/filler")
            expect_equal(east, west)
