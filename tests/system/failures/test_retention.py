"""test_retention.py - a node that was briefly away catches up from the log."""
from cluster import Cluster, expect, wait_until
from cluster import Hammer
from harness import test
from monitoring.test_alarms import metric

SMALL_FLUSHES = ("--memory-mib", "256")  # at 32 MiB


def write(c, turn):
    """Writes enough to cause a flush, but less than the lowest retention
    limit."""
    hammer = Hammer(c, 6000, first=turn * 6000, value_size=8000,
                    name=f"turn{turn}")
    hammer.wait()
    return hammer


def retained(node):
    return metric(node, "coatcheck_log_retained_bytes")


def expect_no_snapshot(node):
    expect("snapshot_install" not in node.said(), "a store was copied")


@test(full=True)
def a_rolling_restart_copies_no_store():
    """Breaks if a leader or follower drops the log that a paused or stopped
    node needs, forgets it in a restart, or never releases it."""
    with Cluster(3, 1, options=SMALL_FLUSHES) as c:
        hammers = [write(c, 0)]
        for away in c.nodes:
            others = [n for n in c.nodes if n != away]
            with c.without(away, asleep=away == 3):
                hammers += [write(c, away)]
                for n in others if away == 2 else ():
                    c.nodes[n].stop()
                    c.nodes[n].start().wait_ready()
                wait_until(lambda: all(retained(c.nodes[n]) for n in others),
                           30, "both other nodes retain the log")
            wait_until(lambda: not any(map(retained, c.nodes.values())), 60,
                       "the log is released")
            expect_no_snapshot(c.nodes[away])
        for hammer in hammers:
            hammer.verify()
