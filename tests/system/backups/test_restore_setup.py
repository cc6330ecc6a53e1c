"""test_restore_setup.py - what a restore checks and sets before it writes."""
import os
import random

from backups.test_backup import WAITING, ask, everything, is_as
from cluster import Cluster, expect
from harness import test
from history.agents import Agent
from monitoring.test_alarms import wait_off, wait_on
from resp import Resp
from security.test_users import add, done, log_in
from standby.regions import primary, standby_of, wait_caught_up

MIB = 1 << 20
ON_DEMAND = (*WAITING, "--on-demand")
SMALL_DISK = ("--segment-mib", "32", "--disk-reserve-mib", "48",
              "--disk-quota-mib", "320")
SETTINGS = "value-limit", "follow-clients", "auto-groups"


def redis(c):
    return Resp(c.nodes[1].redis_port)


def settings(c):
    return [ask(c, name) for name in SETTINGS]


def backup(c):
    ask(c, "backup", c.folder + "/backup")
    return c.folder + "/backup"


def fill(c, mib, tag=""):
    noise = random.Random(1)
    redis(c).pipeline([("SET", f"{tag}{i}", noise.randbytes(MIB // 64))
                       for i in range(64 * mib)])


@test(ci=True)
def policies_are_restored_unless_they_were_set():
    """Breaks if a backup or an archive lacks a policy, or if a restore replaces
    one that the operator has set, or brings one of the old machines."""
    with Cluster(1, 1, init=["--on-demand"]) as c:
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            for words in (("value-limit", "48M"), ("value-limit", "32M"),
                          ("follow-clients", "off"), ("auto-groups", "3G"),
                          ("read-leases", "on")):
                ask(c, *words)
            redis(c).ask("SETBIT", "bits", 40 * MIB * 8 - 1, 1)
            agent.wait_shipped()
        path = backup(c)
        for source in path, agent.path:
            with Cluster(1, 1, init=ON_DEMAND) as new:
                leases = ask(new, "read-leases")
                ask(new, "restore", source)
                expect(settings(new) == settings(c), f"{settings(new)}")
                expect(ask(new, "read-leases") == leases, "read leases")
                expect(redis(new).ask("GETRANGE", "bits", 0, -1)[-1] == 1,
                       "a string above the lowered limit is readable")
        with Cluster(1, 1, init=ON_DEMAND) as new:
            ask(new, "value-limit", "64M")
            ask(new, "auto-groups", "7G")
            own = settings(new)
            ask(new, "restore", path)
            expect(settings(new) == [own[0], settings(c)[1], own[2]],
                   f"{settings(new)}")


@test(ci=True)
def a_standby_follows_the_value_limit():
    """Breaks if a standby stops at a value above its own limit."""
    with primary((1, 1)) as east:
        ask(east, "value-limit", "32M")
        with standby_of(east, (1, 1)) as west:
            wait_caught_up(east, west)
            expect("32 MiB" in ask(west, "value-limit"), "the first limit")
            ask(east, "value-limit", "48M")
            east.set("large", bytes(33 * MIB))
            wait_caught_up(east, west)
            expect("48 MiB" in ask(west, "value-limit"), "the later limit")
            expect(redis(west).ask("STRLEN", "large") == 33 * MIB, "the value")


@test(ci=True)
def large_values_are_checked_before_anything_is_written():
    """Breaks if a restore stops at its first large value, or if the temporary
    node of --only refuses one."""
    with Cluster(1, 1) as c:
        ask(c, "value-limit", "32M")
        redis(c).ask("RPUSH", "list", b"x" * (17 * MIB))
        path = backup(c)
        only = "restore", path, "--only", "default", "--into", "copy"
        ask(c, "value-limit", "16M")
        done(c, *only, code=4, words="needs `coatcheck value-limit 32M`")
        expect("copy" not in ask(c, "keyspace", "list"), "nothing is created")
        ask(c, "value-limit", "32M")
        done(c, *only, words="1 key restored")


@test(ci=True)
def a_restore_gets_the_groups_that_its_data_needs():
    """Breaks if a large backup lands in one group, if a fixed layout changes,
    or if groups are added for one slot, or beside a raised value limit."""
    with Cluster(1, 1) as c:
        fill(c, 4)
        fill(c, 3, "{tag}")
        path, before = backup(c), everything(c)
        with Cluster(3, 1, init=ON_DEMAND) as new:
            ask(new, "auto-groups", "2M")
            done(new, "restore", path, words="restored into 3 groups")
            is_as(new, before)
            new.wait_healthy()
            new.set("k", b"v")
        with Cluster(1, 1, init=ON_DEMAND) as new:
            ask(new, "auto-groups", "5M")
            done(new, "restore", path, words="restored into 1 group;")
        ask(c, "auto-groups", "1M")
        ask(c, "backup", path + "2", "--base", path)
        with Cluster(1, 1, init=WAITING) as new:
            done(new, "restore", path + "2", words="restored into 1 group;")
            ask(new, "value-limit", "32M")
            ask(new, "backup", path + "3")
        with Cluster(1, 1, init=ON_DEMAND) as new:
            done(new, "restore", path + "2", words="restored into 6 groups")
            is_as(new, before)
        with Cluster(1, 1, init=ON_DEMAND) as new:
            ask(new, "auto-groups", "1M")
            done(new, "restore", path + "3", words="restored into 1 group;")


@test(ci=True)
def a_refused_restore_leaves_the_cluster_unused():
    """Breaks if a restore begins without the disk space or the rights."""
    with Cluster(1, 1) as c:
        ask(c, "backup", c.folder + "/empty")
        ask(c, "follow-clients", "off")
        fill(c, 1)
        with Cluster(1, 1, init=WAITING, options=SMALL_DISK) as new:
            own, filler = settings(new), new.nodes[1].data + "/filler"
            with open(filler, "wb") as f:
                os.posix_fallocate(f.fileno(), 0, 320 * MIB)
            wait_on(new, new.nodes[1], "disk_low", "MiB are left")
            done(new, "restore", backup(c), code=4, words="of disk space")
            os.remove(filler)
            wait_off(new.nodes[1], "disk_low")
            add(new, "root", "admin")
            log_in(new, "root")
            add(new, "watcher", "operator")
            log_in(new, "watcher")
            done(new, "restore", c.folder + "/empty", code=4, words="admin")
            log_in(new, "root")
            expect(settings(new) == own, "the settings are unchanged")
            ask(new, "restore", c.folder + "/empty")
