"""test_large_removals.py - trims beyond the page limit of one write."""
from cluster import Cluster
from harness import test
from membership.test_collections_life import all_done, redis_at
from redis_api.test_long_members import far_from_a
from redis_api.test_many_queues import fails, same

KEY = "{a}log"
TRIM = "LTRIM", KEY, 70000, -1


def push(r, thousands):
    """Pushes elements so large that each takes a page."""
    for _ in range(thousands):
        all_done(r, [["RPUSH", KEY, *[bytes(1100)] * 1000]])


@test(full=True)
def large_removals_succeed():
    """Breaks if a large trim always fails, whether alone, in MULTI, in a
    pipeline or in a replay."""
    with Cluster(1, 2) as c:
        push(redis_at(c), 80)
        r, far, length = redis_at(c), far_from_a(c, "far"), ("LLEN", KEY)
        same(r.ask(*length), 80000)
        same(r.ask(*TRIM), "OK")
        push(r, 70)
        same(r.pipeline([["MULTI"], TRIM, length, ["EXEC"]])[-1], ["OK", 10000])
        push(r, 70)
        same(r.pipeline([["INCR", far], TRIM, ["INCR", far], length]),
             [1, "OK", 2, 10000])
        c.kill_all_and_start()
        c.wait_healthy()
        same(redis_at(c).ask(*length), 10000)


@test(full=True)
def a_removal_beyond_its_limit_changes_nothing():
    """Breaks if freed pages take memory without bound."""
    with Cluster(1, 1) as c:
        r = redis_at(c)
        push(r, 275)
        fails(r.ask("LTRIM", KEY, 263000, -1), "too much at once")
        same(r.ask("LLEN", KEY), 275000)
        same(r.ask("LTRIM", KEY, 250000, -1), "OK")
        same(r.ask("LLEN", KEY), 25000)


@test(full=True)
def a_large_removal_can_share_a_multi_with_another_group():
    """Breaks if a MULTI that one group accepts fails once it spans two."""
    with Cluster(1, 2) as c:
        r, far = redis_at(c), far_from_a(c, "far")
        push(r, 80)
        same(r.pipeline([["MULTI"], ["INCR", far], TRIM, ["EXEC"]])[-1],
             [1, "OK"])
        same(r.ask("LLEN", KEY), 10000)
