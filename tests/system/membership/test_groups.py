"""test_groups.py - groups are added and removed under load while a node is
killed. Every key must still exist exactly once."""
import json

from cluster import Cluster, Hammer, expect, wait_until
from harness import test
from membership.test_moves import ask
from redis_api.test_redis_scan import scan
from resp import Resp


def listed(c):
    """{group: row} of `group list`."""
    done = c.cli("-o", "json", "group", "list")
    return {g["group"]: g for g in json.loads(done.text)} \
        if done.code == 0 else {}


def shared_by(c, groups):
    """Returns whether `groups` share all slots evenly, with no move
    running."""
    rows = listed(c)
    return sorted(rows) == groups and \
        not json.loads(ask(c, "-o", "json", "move", "list")) and \
        all(g["state"] == "serving" and g["replicas"] == 3 and
            g["slots"] > 16384 / len(groups) * 0.7 for g in rows.values())


def each_key_once(c):
    """Checks that the CLI and the Redis frontend both list each key once."""
    keys = sorted(ask(c, "scan", "--keys").encode().split())
    expect(len(keys) == len(set(keys)), "the command line tells a key twice")
    expect(int(ask(c, "count")) == len(keys), "count")
    doors = [Resp(node.redis_port) for node in c.nodes.values()]
    expect(sorted(scan(doors[:1], 1000)) == keys, "SCAN tells the same")
    for door in doors:
        expect(door.ask("DBSIZE") == len(keys), "DBSIZE")
        expect(all(door.ask("MGET", *keys[:500])), "each is found")
        door.close()


PAIRS = [word for i in range(200) for word in (f"k{i}", "v")]


def make_keyspaces(c):
    """Creates a --together keyspace, and one with room for 50 more keys."""
    ask(c, "keyspace", "create", "home", "--together")
    ask(c, "keyspace", "create", "few", "--keys-max", "250")
    for name in ("home", "few"):
        ask(c, "-k", name, "mset", *PAIRS)


def keyspaces_hold(c):
    for name in ("home", "few"):
        expect(int(ask(c, "-k", name, "count")) == 200, f"{name} has its keys")
    ask(c, "-k", "home", "txn", "if value k0 = v", "if value k199 = v",
        "then set k1 new", "then set k198 new")
    more = [word for i in range(60) for word in (f"more{i}", "v")]
    done = c.cli("-k", "few", "mset", "--per-key", *more)
    left = int(ask(c, "-k", "few", "count"))
    expect(done.code == 4 and 250 <= left <= 253,
           f"the limit holds: {done.code} {done.err} {left}")


@test(full=True)
def groups_come_and_go_under_load():
    """Breaks if groups cannot be added or removed, or if that loses or
    duplicates a key."""
    with Cluster(groups=2) as c:
        make_keyspaces(c)
        hammer = Hammer(c, keys=10**8, concurrency=8)
        hammer.wait_acknowledged(2000)
        ask(c, "group", "add", "2")
        c.nodes[2].kill()
        c.nodes[2].start().wait_ready()
        wait_until(lambda: shared_by(c, [1, 2, 3, 4]), 300, "four groups")
        hammer.wait_acknowledged(hammer.acknowledged() + 500)
        for group in (1, 4):
            ask(c, "group", "remove", str(group), "--linger", "1s")
        # Kill group 2's leader, which drives the slot moves into that group.
        leader = c.nodes[c.wait_leader(2)]
        leader.kill()
        leader.start().wait_ready()
        wait_until(lambda: shared_by(c, [2, 3]), 300, "two groups")
        hammer.wait_acknowledged(hammer.acknowledged() + 500)
        hammer.interrupt()
        hammer.verify()
        each_key_once(c)
        keyspaces_hold(c)


@test
def a_group_is_kept_and_weighed():
    """Breaks if a group's removal cannot be canceled, or a weight moves no
    slots."""
    with Cluster(nodes=1, groups=2) as c:
        ask(c, "mset", *PAIRS)
        ask(c, "group", "remove", "2", "--wait=3m")
        expect(listed(c)[2]["slots"] == 0, "group 2 has given all away")
        ask(c, "group", "keep", "2", "--wait=3m")
        kept = listed(c)[2]
        expect(kept["state"] == "serving" and kept["slots"] > 6000, f"{kept}")
        ask(c, "group", "weight", "2", "400", "--wait=3m")
        expect(listed(c)[2]["slots"] > 11000, f"most are its own: {listed(c)}")
        each_key_once(c)
        expect(int(ask(c, "count")) == 200, "all keys are there")
