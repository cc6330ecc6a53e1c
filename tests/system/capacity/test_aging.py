"""test_aging.py - uneven load costs an old cluster what it costs a young one.
tests/bench/soak.py runs the same load for an hour."""
import time

from capacity.uneven_load import UnevenLoad
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import Agent, ask
from scrape import metric

MIB = 1 << 20
GROUPS, NODES, STEPS = 6, 3, 50


def phase(load):
    """The flushes, tables, bytes and syncs of a fixed amount of work."""
    a = load.totals()
    for _ in range(STEPS):
        load.step()
        time.sleep(0.03)  # background work runs on timers
    b = load.totals()
    return {name: getattr(b, name) - getattr(a, name)
            for name in ("flushes", "tables", "written", "syncs", "seconds")}


def is_idle(load):
    a = load.totals()
    time.sleep(2)
    b = load.totals()
    return (b.flushes, b.tables) == (a.flushes, a.tables) and \
        b.written - a.written < MIB and b.syncs - a.syncs < 100


@test(ci=True)
def costs_do_not_grow_once_the_log_is_trimmed():
    """Breaks if quiet groups are flushed again and again beside a busy one, or
    if background work continues after the load has stopped."""
    with Cluster(NODES, GROUPS) as c, Agent(c) as agent:
        load = UnevenLoad(c, session_ms=500, cache_keys=500)
        ask(c, "archive", "start")
        agent.wait_restorable()
        phase(load)
        young = phase(load)
        while not all(metric(node, "coatcheck_store_flushes_total", cause="log")
                      for node in c.nodes.values()):
            expect(load.steps < 5 * STEPS, "the log is never trimmed")
            # This fills the log, but neither a store nor the archive. A call
            # of this size is logged even if it changes nothing.
            load.run({load.queue: [["RPUSHX", "{q}no", "x" * 8000]] * 500})
            load.step()
        phase(load)
        aged = phase(load)
        # Sweeps and the archive's cuts cost more the longer a phase takes.
        slack = 2 * max(1, aged["seconds"] / young["seconds"])
        replicas = NODES * (GROUPS + 1)
        expect(aged["flushes"] <= replicas and aged["tables"] <= 3 * replicas
               and aged["syncs"] <= slack * young["syncs"]
               and aged["written"] <= slack * young["written"],
               f"young: {young}, aged: {aged}")
        wait_until(lambda: is_idle(load), 60, "the nodes become idle")
