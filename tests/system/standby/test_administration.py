"""test_administration.py - a standby's nodes, keyspaces and roles."""
from cluster import expect, wait_until
from harness import test
from history.agents import ask
from membership.test_nodes import blank
from standby.regions import expect_equal, regions, wait_caught_up


def refused(c, *arguments):
    done = c.cli(*arguments)
    expect(done.code and "read-only" in done.err, f"{arguments}: {done.err}")


def switch(old, new):
    ask(new, "standby", "switch", "--from", old.endpoints)


@test(full=True)
def a_standby_survives_the_replacement_of_a_node():
    """Breaks if a standby cannot repair itself, or if a rebuilt replica lacks
    the role or the position."""
    with regions(west=(3, 2)) as (east, west):
        west.nodes[4] = blank(west).start().wait_ready()
        lost = west.wait_leader(0)
        west.nodes.pop(lost).kill()
        for i in range(20):
            east.set(f"key{i}", b"value")
        ask(west, "node", "add", west.nodes[4].endpoint)
        ask(west, "node", "replace", str(lost), "--with", "4", "--wait")
        for group in "012":
            ask(west, "leader", "transfer", group, "4", "--wait")
        expect_equal(east, west)
        refused(west, "set", "key0", "other")
        switch(east, west)
        ask(west, "group", "add", "--wait")
        expect_equal(west, east)


@test(full=True)
def a_standby_refuses_what_would_make_it_differ():
    """Breaks if such a command succeeds, hangs or names no cause."""
    with regions(west=(3, 2)) as (east, west):
        for arguments in (("keyspace", "create", "own"),
                          ("role", "add", "own", "--read", "default"),
                          ("group", "add"), ("group", "remove", "1"),
                          ("archive", "start"), ("archive", "stop"),
                          ("backup", west.folder + "/backup")):
            refused(west, *arguments)
        expect_equal(east, west)
        west.nodes[2].kill()
        west.nodes[3].kill()
        wait_until(lambda: "create a new standby" in west.cli(
            "recover", "--lost", "2,3", "--force", endpoint=1).err, 60,
            "recover is refused")


@test(full=True)
def a_standby_catches_up_with_a_large_catalog():
    """Breaks if a catalog must fit an ordinary log entry, or if it drops more
    keyspaces than a cluster can drop at once."""
    names = [f"space{i}" for i in range(80)]
    rules = [f"--read=default/{i:0250}" for i in range(64)]
    with regions(west=(3, 2), every="1s") as (east, west):
        for name in names:
            ask(east, "keyspace", "create", name)
        ask(east, "-k", names[0], "set", "old", "value")
        wait_caught_up(east, west)
        west.agent.stop()
        for name in names:
            ask(east, "keyspace", "drop", name)
        ask(east, "keyspace", "create", names[0])
        ask(east, "-k", names[0], "set", "new", "value")
        for i in range(60):
            ask(east, "role", "add", f"role{i}", *rules)
        east.agent.wait_shipped()
        west.agent.start()
        expect_equal(east, west)
        expect(ask(west, "role", "list") == ask(east, "role", "list"), "roles")
        switch(east, west)
        ask(west, "keyspace", "create", "later")
        ask(west, "-k", "later", "set", "key", "value")
        expect_equal(west, east)


@test(full=True)
def a_promoted_cluster_can_be_recovered():
    """Breaks if a promoted cluster that loses its majority stays read-only."""
    with regions(west=(3, 2)) as (east, west):
        switch(east, west)
        west.set("key", b"before")
        west.nodes[2].kill()
        west.nodes[3].kill()
        wait_until(lambda: not west.cli("recover", "--lost", "2,3", "--force",
                                        endpoint=1, seconds=150).code,
                   150, "the survivor continues alone")
        west.set("key", b"after")
        west.agent.wait_restorable()
