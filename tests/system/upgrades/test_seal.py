"""test_seal.py - the last release opens a data directory until it may hold
something of a newer level, and from then on names that as its reason."""
import re

from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import ask
from membership.test_nodes import blank, must_serve
from upgrades.test_mixed_releases import (SEVENTH, build_release, change,
                                          refuses_directory)


@test(ci=True)
def a_new_cluster_and_a_joined_node_are_sealed():
    """Breaks if only `upgrade` seals a directory."""
    build_release(7)
    with Cluster(1, 1) as c:
        joining = blank(c, "--join", c.nodes[1].endpoint)
        c.nodes[2] = joining.start().wait_ready()
        must_serve(c, joining, 2)
        for node in c.nodes.values():
            node.kill()
            refuses_directory(node, SEVENTH)


@test(ci=True)
def a_crash_during_the_upgrade_is_never_taken_for_damage():
    """Breaks if the last release starts after the seal is durable, or reports
    damage before that; or if the upgrade does not complete after the crash."""
    build_release(7)
    # A start saves the identity once.
    for failpoint, sealed in (("IDENTITY_BEFORE=crash@2", False),
                              ("IDENTITY_BEFORE=error@2", False),
                              ("IDENTITY_AFTER=crash@2", True)):
        with Cluster(1, 1, start=False) as c:
            node = c.nodes[1]
            node.daemon = SEVENTH
            c.start()
            c.set("kept", b"yes")
            node.environment = {"COAT_FAILPOINT": failpoint}
            change(c, 1, "coatcheckd_failpoints")
            c.cli("--timeout", "1000", "upgrade")
            wait_until(lambda: not node.running(), 30, failpoint)
            node.environment = {}
            if sealed:
                refuses_directory(node, SEVENTH)
            else:
                node.daemon = SEVENTH
                node.start()
                wait_until(lambda: "upgrade this node" in node.said(), 30,
                           "the old daemon stops at the upgrade's entry")
                expect(not re.search("damaged|corrupt", node.said()),
                       node.said())
                node.kill()
            node.daemon = "coatcheckd"
            node.start().wait_ready()
            c.wait_healthy()
            expect("already" in ask(c, "upgrade"), "the upgrade is lost")
            expect(c.get("kept") == b"yes", "the key is lost")
