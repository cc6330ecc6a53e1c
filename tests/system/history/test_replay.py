"""test_replay.py - a restore from an archive follows the keyspaces, users and
usage of its moment, not those of its base."""
import os

from backups.test_backup import WAITING, ask, everything, fill, is_as
from cluster import Cluster, expect, wait_until
from harness import test
from history.agents import Agent
from scrape import metric
from resp import Error, Resp
from security.test_users import done


def archived_moment(agent):
    """Waits until the present is archived; returns that cut's time."""
    agent.wait_restorable()
    return f"{agent.head_time():.3f}"


def run_all(r, *commands):
    errors = [x for x in r.pipeline(commands) if isinstance(x, Error)]
    expect(not errors, f"{errors}")


def change_everything(c, r, agent):
    ask(c, "keyspace", "drop", "one")
    ask(c, "keyspace", "create", "one", "--keys-max", "50", "--evict", "oldest")
    ask(c, "keyspace", "create", "new", "--keys-max", "50", "--default-ttl=1h")
    ask(c, "keyspace", "alter", "carts", "--default-ttl=0", "--keys-max=900")
    for value in ("a long value", "short"):
        for name in ("one", "new", "limited"):
            ask(c, "-k", name, "mset",
                *[w for i in range(40) for w in (f"{name}-{i}", value)])
        agent.wait_shipped()
    ask(c, "-k", "limited", "del", "limited-1")
    run_all(r, ("EXPIRE", "large", "9000"), ("PERSIST", "soon"),
            ("LTRIM", "trimmed", "1500", "-1"), ("SET", "replaced", "x"),
            ("RENAME", "renamed", "moved"), ("SETBIT", "bits", "999999", "1"),
            ("CONFIG", "SET", "notify-keyspace-events", "Ex"))


def usage(c):
    return {name: [sum(metric(n, "coatcheck_keyspace_" + unit, keyspace=name)
                       for n in c.nodes.values()) for unit in ("keys", "bytes")]
            for name in ("carts", "limited", "one", "new")}


def check_settings(c, used):
    wait_until(lambda: usage(c) == used, 15, f"the usage is {used}")
    for name, expires in (("carts", False), ("new", True)):
        ask(c, "-k", name, "set", "k", "v")
        ttl = ask(c, "-k", name, "run", "TTL", "k")
        expect(("-1" not in ttl) == expires, f"the TTL in {name}: {ttl}")
    more = [w for i in range(30) for w in (f"more{i}", "x")]
    done(c, "-k", "new", "mset", *more, code=4)
    ask(c, "-k", "one", "mset", *more)
    wait_until(lambda: int(ask(c, "-k", "one", "count")) <= 50, 15, "eviction")
    expect(ask(c, "-k", "one", "dump", "-").count('"more') == 30,
           "the restored keys are evicted first")


@test(full=True)
def a_restore_has_the_keyspaces_and_users_of_its_moment():
    """Breaks if anything that changed after the base is restored as it was in
    the base, or as it became after the moment."""
    with Cluster(1, 2, start=False) as c:
        socket = os.path.join(c.folder, "admin.sock")
        c.nodes[1].extra += ["--admin-socket", socket]
        c.start()
        fill(c)
        r = Resp(c.nodes[1].redis_port)
        run_all(r, *[("RPUSH", key, *[f"{i:050}" for i in range(2000)])
                     for key in ("trimmed", "replaced", "renamed")])
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c, endpoint=f"unix:{socket}") as agent:
            agent.wait_restorable()
            change_everything(c, r, agent)
            sha = r.ask("SCRIPT", "LOAD", "return 7")
            wait_until(lambda: usage(c)["carts"][0] == 300, 15,
                       "the keyspace is counted")
            before, used = everything(c), usage(c)
            moment = archived_moment(agent)
            run_all(r, ("FLUSHALL",))
            ask(c, "keyspace", "drop", "new")
            after = everything(c)
            done(c, "user", "add", "root", "--role", "admin",
                 "--new-password-file", "-", stdin=b"password1234")
            agent.wait_shipped()
        with Cluster(3, 5, init=WAITING) as new:
            done(new, "restore", agent.path, "--at", moment, words="restoring")
            is_as(new, before)
            check_settings(new, used)
            r = Resp(new.nodes[1].redis_port)
            expect(r.ask("EVALSHA", sha, "0") == 7, "the script is loaded")
            expect(r.ask("CONFIG", "GET", "notify-keyspace-events")[1],
                   "notifications are on")
        with Cluster(1, 1, init=WAITING) as new:
            ask(new, "restore", agent.path)
            expect(new.cli("count").code, "a login is required")
            new.prefix = ["env", "COATCHECK_USER=root",
                          "COATCHECK_PASSWORD=password1234"]
            is_as(new, after)
