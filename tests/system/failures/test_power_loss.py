"""test_power_loss.py - all nodes lose power at once, at a chosen write or sync.

Unlike a kill, this loses what was not synced: see power.py. No acknowledged
write may be lost, no transaction torn or repeated, and no replica may need
repair. The cluster must serve again by itself."""
import contextlib
import itertools
import random
import re
import signal
from pathlib import Path

from cluster import Cluster, Failure, Hammer, expect, wait_until
from failures.power import Disk, Switch
from harness import test
from history.agents import Agent, ask
from history.test_moments import (check_all_steps, check_contents, contents,
                                  wait_steps)
from history.writers import WORKLOADS, bank, writing
from operators import Day

MANY = 10**9  # never reached: the cut interrupts the load
LOST = "acknowledged steps are lost"
DAMAGE = re.compile(r'broken="[^"]|quarantin|store_error|replica_differs|'
                    r'file_healed|data_refused|wal_damage(?!.*unfinished)')


def documents(rng, tag):
    yield [("JSON.SET", tag, "$", "[]")]
    while True:
        n = rng.randrange(10**9)
        yield [("JSON.ARRAPPEND", tag, "$", n), ("BF.ADD", "filter", n)]


def long_transactions(_, tag):
    """Replicas apply these over several turns, between which a store may want
    to flush."""
    for n in itertools.count():
        elements = [n] * (3000 if n % 20 == 4 else 1)
        yield [command for i in range(4) for command in (
            ("DEL", f"{tag}{i}"), ("RPUSH", f"{tag}{i}", *elements),
            ("INCR", f"{tag}count{i}"))]


class Site:
    """A cluster whose disks share one power switch."""

    def __init__(self, c):
        self.c, self.rng = c, random.Random()
        self.switch = Switch.create(f"{c.folder}/switch")
        self.disks, self.writers = [], []
        self.agent = None
        for node in c.nodes.values():
            disk = self.add_disk(node.folder)
            node.data, node.environment = f"{disk.path}/data", disk.environment

    def add_disk(self, folder):
        self.disks.append(Disk(folder, self.switch))
        return self.disks[-1]

    def check(self):
        for w in self.writers:
            expect(not w.missing, f"{w.name}: {w.missing} {LOST}")
        for node in self.c.nodes.values():
            for line in Path(node.log).read_text(errors="replace").split("\n"):
                expect(not DAMAGE.search(line), f"node {node.number}: {line}")

    def cut(self, pattern, within, action=lambda: None, share=None):
        """Cuts the power at one of the next `within` events that match, which
        `action` may cause without waiting. Loses `share` of what is unsynced;
        by default, a random share on each disk."""
        count = self.rng.randint(1, within)
        self.switch.arm(pattern, count)
        action()
        wait_until(lambda: self.switch.off, 60, f"{count} times '{pattern}'")
        print(f"    cut at event {count}: {self.switch.last_event.decode()}")
        self.c.stop_all()
        for node in self.c.nodes.values():
            expect(node.process.returncode == -signal.SIGKILL,
                   f"node {node.number} has exited: {node.said()[-500:]}")
        if self.agent:
            self.agent.kill()
        for disk in self.disks:
            disk.lose_unsynced(self.rng,
                               share or self.rng.choice((0.02, 0.5, 0.9, 1, 1)))
        self.switch.off = self.switch.lying = False

    def start(self, numbers=None):
        return [self.c.nodes[n].start() for n in numbers or self.c.nodes]

    def recover(self, numbers=None):
        for node in self.start(numbers):
            node.wait_ready()
        if self.agent:
            self.agent.start()
        wait_steps(self.writers)
        self.check()


def check_replicas(c):
    """Reads all keys with each node as the leader of all its groups."""
    want, replicas = contents(c), c.replicas_seen()
    for node in c.nodes:
        for group in (g for g, n in replicas if g and n == node):
            # It is refused while a busy machine makes the node seem slow.
            wait_until(lambda: not c.cli("leader", "transfer", str(group),
                                         str(node), "--wait").code,
                       60, f"node {node} leads group {group}")
        check_contents(c, want)


@contextlib.contextmanager
def busy_site(nodes=3, options=(), each_replica=True):
    """Yields a Site under load. In the end, it must equal a cluster that has
    executed the same steps without faults."""
    with Cluster(nodes, 2, start=False, options=options) as c:
        site = Site(c)
        c.start()
        try:
            with writing(c, site.rng.getrandbits(32), 0.05, (
                    *WORKLOADS, documents, long_transactions)) as site.writers:
                wait_steps(site.writers)
                yield site
            Day(c, 0).settle()
            if each_replica and nodes > 1:
                check_replicas(c)
        finally:
            site.check()  # also names the cause of another failure
        check_all_steps(c, site.writers)


def cut_in_bulk_load(*events):
    """One node, so that no replica can make up for a loss. With its little
    memory, it soon flushes and compacts."""
    with busy_site(1, ("--memory-mib", "64")) as site:
        hammer = Hammer(site.c, MANY, concurrency=4, value_size=20000)
        try:
            for pattern, within in events:
                hammer.wait_acknowledged(hammer.acknowledged() + 1)
                site.cut(pattern, within)
                site.recover()
        finally:
            hammer.interrupt()
        hammer.verify()
        ask(site.c, "del", "--prefix", "hammer")


def cut_in_command(site, pattern, within, *command):
    day, running = Day(site.c, 0), []
    day.settle()
    site.cut(pattern, within, lambda: running.append(day.begin(*command)))
    running[0].kill()
    running[0].communicate()
    site.recover()
    day.settle()


@test(ci=True)
def a_power_cut_during_a_log_sync_loses_nothing():
    """Breaks if a write is acknowledged before it is synced, or if a torn end
    of the log is taken for damage."""
    with busy_site(each_replica=False) as site:
        for share in (1, 0.5):
            site.cut("sync *.seg", 100, share=share)
            site.recover()


@test(ci=True)
def a_disk_that_ignores_syncs_fails_the_power_loss_check():
    """Breaks if the other tests of this file would not notice a loss."""
    with Cluster(1, 2, start=False) as c:
        site = Site(c)
        c.start()
        with writing(c, 1, workloads=[bank]) as site.writers:
            site.switch.lying = True
            wait_steps(site.writers)
            site.cut("synced *.seg", 1, share=1)
            try:
                site.recover()
            except Failure as failure:
                expect(LOST in str(failure), f"another failure: {failure}")
            else:
                raise Failure("the loss is not noticed")


@test(full=True)
def repeated_power_cuts_of_nodes_with_two_loops_lose_nothing():
    """Breaks if one loop's writes count as synced by an earlier sync, or if the
    remains of a torn write confuse a later recovery."""
    with busy_site(options=("--threads", "2")) as site:
        for verb in ("sync", "synced", "write") * 2:
            site.cut(f"{verb} *.seg", 200)
            site.recover()


@test(full=True)
def a_power_cut_during_recovery_loses_nothing():
    """Breaks if a start changes files in an order that cannot be resumed."""
    with busy_site(1) as site:
        for _ in range(3):
            site.cut("sync *.seg", 50)
            for within in (10, 40, 100):
                site.cut("sync*", within, site.start)
            site.recover()


@test(full=True)
def a_power_cut_after_a_kill_loses_nothing():
    """Breaks if a start relies on what the killed process left unsynced."""
    with busy_site(1) as site:
        for within in (5, 10, 30, 60):
            site.switch.arm("sync *.seg", 1)
            wait_until(lambda: site.switch.off, 60, "an unsynced write")
            site.c.stop_all()
            site.switch.off = False
            site.cut("sync *.seg", within, site.start, share=1)
            site.recover()


@test(full=True)
def any_majority_has_all_writes_after_a_power_cut():
    """Breaks if a write is synced on only one of the nodes that acknowledge it.
    One of those returns together with a node that has missed the writes."""
    with busy_site() as site:
        for behind, early, late in (1, 2, 3), (2, 3, 1), (3, 1, 2):
            site.c.wait_healthy()
            site.c.nodes[behind].kill()
            wait_steps(site.writers)
            site.cut("sync *.seg", 100)
            site.recover((behind, early))
            site.recover((late,))


@test(full=True)
def a_power_cut_while_segments_are_made_or_reused_loses_nothing():
    """Breaks if a segment is used before its name is durable, or is reused
    before the stores have its entries."""
    cut_in_bulk_load(("*.seg.new", 3), *[("sync* /data/wal", 4)] * 3)


@test(full=True)
def a_power_cut_during_a_flush_or_compaction_loses_nothing():
    """Breaks if a store refers to a table that is not durable."""
    cut_in_bulk_load(("write */flush.part", 12), ("sync* */flush.part", 2),
                     ("sync* */MANIFEST*", 4), ("write *.sst", 4))


@test(full=True)
def a_power_cut_during_a_snapshot_loses_nothing():
    """Breaks if a partly received or installed snapshot counts as whole."""
    with busy_site(4) as site:
        for event in ("*/half-*", 10), ("sync* /data/groups/*/CURRENT.new", 2):
            Day(site.c, 0).settle()
            holders = {n for g, n in site.c.replicas_seen() if g == 1}
            cut_in_command(site, *event, "replica", "move", "1",
                           str(min(holders)),
                           str(min(site.c.nodes.keys() - holders)))


@test(full=True)
def a_power_cut_during_a_slot_move_loses_nothing():
    """Breaks if a source drops keys that are not durable at the target, or if
    a node cannot read its copy of the map."""
    with busy_site() as site:
        cut_in_command(site, "sync *.seg", 200,
                       "move", "slots", "0-4000", "--to", "2")
        cut_in_command(site, "sync* /data/*map*", 12,
                       "move", "slots", "12000-16000", "--to", "1")


@test(full=True)
def a_power_cut_while_a_group_is_added_loses_nothing():
    """Breaks if a half-created replica is taken for a damaged one."""
    with busy_site() as site:
        for within in (10, 40):
            cut_in_command(site, "sync* /data/groups*", within, "group", "add")


@test(full=True)
def an_archive_has_no_gap_after_a_power_cut():
    """Breaks if the cluster forgets changes that the agent has not synced."""
    with busy_site(1) as site:
        disk = site.add_disk(site.c.folder)
        ask(site.c, "archive", "start", "--every", "100ms")
        with Agent(site.c, path=f"{disk.path}/archive",
                   environment=disk.environment) as site.agent:
            for _ in range(4):
                site.agent.wait_restorable()
                site.cut("sync* /archive*", 30)
                site.recover()
            for w in site.writers:
                w.stopping.set()
                w.join()
            site.agent.check_restore()
            expect(len(site.agent.timelines()) == 1, site.agent.said())
            ask(site.c, "archive", "verify", site.agent.path)
