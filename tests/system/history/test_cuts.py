"""test_cuts.py - restore points continue after the loss of a majority."""
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import Agent, ask


@test(full=True)
def cuts_continue_on_a_new_timeline_after_a_recovery():
    """Breaks if a recovered cluster takes no cuts, or hides its lost writes."""
    with Cluster(groups=2) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            c.nodes[2].kill()
            c.nodes[3].kill()
            wait_until(lambda: not c.cli("recover", "--lost", "2,3", "--force",
                                         endpoint=1, seconds=150).code,
                       150, "the survivor continues alone")
            agent.wait_restorable()
            expect(len(agent.timelines()) == 2, agent.said())
