"""regions.py - a primary and its standby, each with an agent."""
import contextlib
import json
import os

from cluster import Cluster, expect
from history.agents import Agent, ask


def role_of(c):
    return json.loads(c.cli("-o", "json", "standby", "status").text)


def start_agent(c, *options, environment=None, **how):
    """Its spool is in the cluster's folder."""
    return Agent(c, *options, **how,
                 environment={"TMPDIR": c.folder} | (environment or {}))


def wait_caught_up(primary, standby):
    """Writes the key `caught-up` twice. A run starts only when all groups have
    finished the one before, so they then have all earlier writes."""
    for _ in range(2):
        mark = os.urandom(8).hex().encode()
        primary.set("caught-up", mark)
        standby.agent.wait(
            lambda: standby.cli("--timeout", "1000", "-o", "raw", "get",
                                "caught-up").out == mark,
            "the standby has the last write")


def expect_equal(primary, standby):
    """The primary must be idle."""
    wait_caught_up(primary, standby)
    want, got = (set(ask(c, "dump", "--all-keyspaces", "-").split("\n"))
                 for c in (primary, standby))
    expect(got == want, f"{len(got ^ want)} lines differ, such as "
           f"{[line[:100] for line in sorted(got ^ want)[:3]]}")


@contextlib.contextmanager
def standby_of(primary, shape=(1, 3), options=(), **how):
    """Yields a new standby, without waiting for it to load."""
    how = {"path": primary.agent.path} | how
    with Cluster(*shape, options=options, init=["--standby"]) as c, \
            start_agent(c, **how) as c.agent:
        yield c


@contextlib.contextmanager
def primary(shape=(1, 2), every="100ms", options=(), **how):
    with Cluster(*shape, options=options) as c:
        ask(c, "archive", "start", "--every", every)
        with start_agent(c, **how) as c.agent:
            yield c


@contextlib.contextmanager
def regions(east=(1, 2), west=(1, 3), every="100ms", options=(), **how):
    """Yields a primary and a loaded standby, with the given numbers of nodes
    and groups. Each has an `agent`. `options` are for the daemons, and `how` is
    for the agents."""
    with primary(east, every, options, **how) as a, \
            standby_of(a, west, options, **how) as b:
        wait_caught_up(a, b)
        yield a, b
