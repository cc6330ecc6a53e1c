"""test_compaction.py - `rebalance --compact` gives each group one range."""
import json

from cluster import Cluster, Hammer, expect, wait_until
from harness import test
from history.agents import ask
from membership.test_growth import fill, map_of
from membership.test_moves import copying, over
from resp import Resp
from standby.regions import expect_equal, regions
from standby.test_applications import PLAIN
from standby.test_role_commands import switch

COMPACT = "rebalance", "--compact"


def cost_of(c):
    return json.loads(ask(c, "-o", "json", *COMPACT, "--dry-run"))


def stop_while_paused(c):
    ask(c, "pause")
    done = c.cli(*COMPACT, "--wait")
    expect(done.code == 3 and "is paused" in done.err, done.err)
    expect("must move" in done.text, f"the cost comes first: {done.text}")
    expect("compaction" in ask(c, "plan") and over(c), "it waits")
    ask(c, *COMPACT, "--stop")
    ask(c, "resume")
    expect("compaction" not in ask(c, "plan"), "it is stopped")


@test(full=True)
def scattered_slots_are_compacted_on_request():
    """Breaks if a compaction ignores a pause, loses keys, or is forgotten when
    all nodes are killed."""
    with Cluster(groups=3) as c:
        for slots, group in ("1500-3999", "2"), ("7000-9499", "1"):
            ask(c, "move", "slots", slots, "--to", group, "--wait")
        fill(c, 2000, 10000)
        scattered = map_of(c)["slots"]
        expect(int(cost_of(c)["slots"]) > 2000, "slots would move")
        stop_while_paused(c)
        expect(map_of(c)["slots"] == scattered, "nothing has moved")
        ask(c, "move-rate", "64K")
        ask(c, *COMPACT)
        copying(c)
        c.kill_all_and_start()
        c.wait_healthy()
        hammer = Hammer(c, keys=10**8, concurrency=4)
        hammer.wait_acknowledged(100)
        ask(c, "move-rate", "64M")
        wait_until(lambda: "compaction" not in ask(c, "plan"), 300, "it ends")
        hammer.interrupt()
        hammer.verify()
        expect(len(map_of(c)["slots"]) == 3, "one range per group")
        expect(cost_of(c)["state"] == "compact", "nothing is left")
        expect(Resp(c.nodes[1].redis_port).ask("EXISTS", *range(2000)) == 2000,
               "the keys from before")


@test(full=True, plain=PLAIN)
def a_compaction_yields_to_a_switch():
    """Breaks if it holds up a switch, or does not resume after the way back."""
    with regions((1, 2), (1, 3)) as (east, west):
        ask(east, "move", "slots", "2000-5999", "--to", "2", "--wait")
        fill(east, 4000, 10000)
        ask(east, "move-rate", "64K")
        ask(east, *COMPACT)
        copying(east)
        ask(west, "standby", *switch(east))
        expect("only a primary" in east.cli(*COMPACT).err, "a standby refuses")
        ask(east, "standby", *switch(west))
        expect("compaction" in ask(east, "plan"), "it is not forgotten")
        ask(east, "move-rate", "64M")
        ask(east, *COMPACT, "--wait")
        expect(len(map_of(east)["slots"]) == 2, "one range per group")
        expect_equal(east, west)
