"""test_read_leases.py - `coatcheck read-leases`, and reads under leases while
leaders are paused, cut off, killed and transferred."""
import contextlib
import json
import os

from backups.test_backup import ask
from backups.test_restore import restored
from cluster import Cluster, expect, wait_until
from failures.test_partitions import wait_new_leader
from harness import test
from namespaces import NetCluster
from recorder import Recorder
from resp import Error, Resp
from scrape import fetch, metric

READS = 20


def networked(threads, **how):
    return NetCluster(options=("--metrics-open", "--threads", str(threads)),
                      **how)


def connect(c, node):
    return contextlib.closing(Resp(node.redis_port, node.host, over=c.socket()))


def reads(c, node, kind):
    return metric(node, "coatcheck_reads_total", over=c.socket(),
                  confirmed_by=kind)


def wait_reads_by(c, kind, command=("GET", "k")):
    """Waits until group 1 confirms a series of reads by `kind`, and returns
    its leader. Retries, because leases lapse on a stalled machine."""
    def confirmed():
        node = c.nodes[c.wait_leader(1)]
        before = reads(c, node, kind)
        with connect(c, node) as r:
            for _ in range(READS):
                r.ask(*command)
        return reads(c, node, kind) >= before + READS and node
    return wait_until(confirmed, 30, f"{command} is confirmed by {kind}")


def wait_leases_in_use(c):
    """Waits until the reads of other clients use leases."""
    def total():
        return sum(reads(c, n, "lease") for n in c.nodes.values()
                   if n.running())
    before = total()
    wait_until(lambda: total() >= before + READS, 30, "reads use leases")


@test
def leases_are_used_only_while_they_are_on():
    """Breaks if leases are used by default, or the setting has no effect."""
    with Cluster(groups=1) as c:
        wait_reads_by(c, "round")
        expect(not any(reads(c, n, "lease") for n in c.nodes.values()),
               "no lease by default")
        ask(c, "read-leases", "on")
        for command in (("GET", "k"), ("HGETALL", "k"),
                        ("EVAL", "return redis.call('GET', KEYS[1])", 1, "k")):
            wait_reads_by(c, "lease", command)
        wait_until(lambda: "read leases on" in ask(c, "status"), 30, "status")
        ask(c, "read-leases", "off")
        wait_reads_by(c, "round")
        wait_until(lambda: c.status()["read_leases"] is False, 30, "status")


@test(full=True)
def the_lease_setting_survives_a_restart_but_not_a_restore():
    """Breaks if a restore enables leases on machines with unverified
    clocks."""
    with Cluster(groups=1, options=("--http-api",)) as c:
        ask(c, "read-leases", "on")
        expect(any("what=read_leases_on" in n.said() for n in c.nodes.values()),
               "the change is audited")
        c.kill_all_and_start()
        c.wait_healthy()
        leader = wait_reads_by(c, "lease")
        wait_until(lambda: json.loads(fetch(leader, "/v1/status")[1])
                   .get("read_leases"), 30, "/v1/status has the setting")
        path = os.path.join(c.folder, "backup")
        ask(c, "backup", path)
        with restored(path) as new:
            expect("are off" in ask(new, "read-leases"), "off after a restore")


@test(full=True)
def writes_scans_and_backups_use_no_lease():
    """Breaks if writes, scans or backups rely on a lease, so that a bad clock
    could affect them."""
    with Cluster(groups=2) as c:
        ask(c, "read-leases", "on")
        with Recorder(c, keys=20):
            wait_leases_in_use(c)
        with connect(c, c.nodes[1]) as r:
            r.ask("RPUSH", "list", 1, 2, 3)

        def leased():
            return sum(reads(c, n, "lease") for n in c.nodes.values())
        before = leased()
        for node in c.nodes.values():
            with connect(c, node) as r:
                for command in ("MSET a 1 b 2", "SET a 2 NX", "INCR a",
                                "GETEX a EX 100", "COPY a b REPLACE",
                                "RENAME b a", "SORT list STORE a", "DEL a b",
                                "MSETNX a 1 b 2", "WATCH a b", "MULTI", "GET a",
                                "GET b", "EXEC", "KEYS *"):
                    got = r.ask(*command.split())
                    expect(not isinstance(got, Error), f"{command}: {got}")
                    expect(leased() == before, f"{command} used a lease")
        for command in ("backup", os.path.join(c.folder, "b")), ("scan",), \
                ("user", "list"), ("keyspace", "list"):
            ask(c, *command)
            expect(leased() == before, f"{command} used a lease")


@test(full=True)
def a_write_that_changes_nothing_uses_no_lease():
    """Breaks if a deposed leader with a stopped clock could acknowledge the
    DEL of a key that only its successor has. A no-op script writes no log
    entry."""
    with Cluster(groups=1) as c:
        ask(c, "read-leases", "on")
        c.set("held", b"v")
        for commands in ("EVAL redis.call('DEL','k') 0",
                         "EVAL redis.call('SET','held','w','NX') 0",
                         "MULTI; EVAL return 0; SREM k member; EXEC",
                         "MULTI; SREM k member; EXEC",
                         "WATCH held; MULTI; EVAL return 0; EXEC",
                         "WATCH held; MULTI; GET held; EXEC"):
            leader = wait_reads_by(c, "lease")
            before = reads(c, leader, "lease")
            with connect(c, leader) as r:
                for command in commands.split(";"):
                    got = r.ask(*command.split())
                    expect(not isinstance(got, Error), f"{command}: {got}")
            expect(reads(c, leader, "lease") == before,
                   f"{commands} used a lease")


def a_deposed_leader_reads_nothing_old(threads):
    """Checks that a deposed leader serves no stale read. It is cut off and
    cannot learn of its successor, so only the lease's expiry prevents one."""
    with networked(threads, groups=1) as c:
        ask(c, "read-leases", "on")
        for paused in True, False, True:
            c.wait_home(1)
            c.set("k", b"old")
            old = wait_reads_by(c, "lease")
            other = c.nodes[old.number % 3 + 1]
            with connect(c, old) as reader, connect(c, other) as writer:
                expect(reader.ask("GET", "k") == b"old", "the first value")
                if paused:
                    old.pause()
                c.isolate(old.number)
                wait_until(lambda: writer.ask("SET", "k", "new") == "OK", 30,
                           "a new leader accepts writes")
                reader.send("GET", "k")
                old.resume()
                wait_until(lambda: c.replicas_seen().get((1, old.number), {})
                           .get("role") in ("follower", "candidate"), 30,
                           "the old leader steps down")
                c.heal()
                got = reader.read()
                expect(got == b"new" or isinstance(got, Error),
                       f"a stale read: {got}")
            c.wait_healthy()


@test(full=True)
def a_lease_expires_while_its_leader_is_paused_or_cut_off():
    """Breaks if a lease is checked against a time from before the pause."""
    a_deposed_leader_reads_nothing_old(threads=1)


@test(full=True)
def a_lease_expires_on_every_thread():
    """Breaks if a read from another loop is checked against an old time."""
    a_deposed_leader_reads_nothing_old(threads=3)


def history_with_leases(**how):
    with networked(groups=2, **how) as c, Recorder(c) as r:
        ask(c, "read-leases", "on")
        for group in 1, 2:
            for asleep in True, False:
                wait_leases_in_use(c)
                with c.without(c.wait_leader(group), asleep):
                    r.wait_more()
                    if not asleep:
                        wait_leases_in_use(c)
            wait_leases_in_use(c)
            leader = c.wait_leader(group)
            c.isolate(leader)
            wait_new_leader(c, group, leader)
            r.wait_more()
            c.heal()
            c.wait_healthy()
            wait_leases_in_use(c)
            heir = str(c.wait_leader(group) % len(c.nodes) + 1)
            # After three of these outages, a node may not lead for a while.
            wait_until(lambda: c.cli("leader", "transfer", str(group),
                                     heir).code == 0, 60, "a transfer")
            for setting in "off", "on":
                r.wait_more()
                ask(c, "read-leases", setting)
        c.kill_all_and_start()
        wait_leases_in_use(c)


@test(full=True)
def histories_with_leases_are_linearizable():
    """Breaks if a lease outlasts its leadership, or is not acquired again."""
    history_with_leases(threads=1)


@test(full=True)
def histories_with_leases_five_voters_and_threads_are_linearizable():
    """Breaks if leases work only with three voters, or with one event loop."""
    history_with_leases(nodes=5, replicas=5, threads=2)
