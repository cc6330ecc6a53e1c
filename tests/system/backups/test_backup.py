"""test_backup.py - backups are restored into clusters of other sizes, while
leaders are killed and clients write."""
import json
import os
import signal
import subprocess
import threading

from cluster import Cluster, Hammer, die_with_parent, expect, program, \
    wait_until
from harness import test
from proxy import one_behind
from resp import Error, Resp

WAITING = ("--for-restore",)


def ask(c, *arguments, seconds=120):
    done = c.cli(*arguments, seconds=seconds)
    expect(done.code == 0, f"{arguments}: {done.code} {done.text}{done.err}")
    return done.text


def folder(c):
    """Returns a backup path that is not deleted with the cluster's folder."""
    return c.folder + ".backup"


def remove(path):
    subprocess.run(["rm", "-rf", path], check=True)


def everything(c):
    """All keys of all keyspaces with settings, values and deadlines."""
    return ask(c, "dump", "--all-keyspaces", "-")


def is_as(c, before):
    now = everything(c)
    differ = sorted(set(now.splitlines()) ^ set(before.splitlines()))
    expect(now == before, f"all is back, and nothing else: {len(differ)} lines "
           f"differ, as {[line[:100] for line in differ[:3]]}")


def fill(c):
    """Writes sample data: several kinds of keyspaces and keys."""
    ask(c, "keyspace", "create", "carts", "--default-ttl", "3h")
    ask(c, "keyspace", "create", "limited", "--keys-max", "400")
    ask(c, "keyspace", "create", "one", "--together")
    ask(c, "keyspace", "create", "gone")
    for name in ("default", "carts", "limited", "one", "gone"):
        words = [w for i in range(300) for w in (f"{name}-{i}", f"v{i}")]
        ask(c, "-k", name, "mset", *words)
    ask(c, "keyspace", "drop", "gone")
    c.set("large", b"0123456789abcdef" * 40000)
    ask(c, "set", "soon", "x", "--ttl", "5h")
    ask(c, "del", "default-7")


def comes_back(nodes, groups):
    with Cluster(3, 3) as c:
        fill(c)
        before = everything(c)
        version = int(json.loads(ask(c, "-o", "json", "get", "default-1"))
                      ["version"])
        path = folder(c)
        ask(c, "backup", path)
    try:
        with Cluster(nodes, groups, init=WAITING) as c:
            wait_until(lambda: "coatcheck restore" in c.cli(
                "--timeout", "500", "get", "default-1").err, 60,
                "it says what it waits for")
            ask(c, "restore", path)
            is_as(c, before)
            ask(c, "set", "default-1", "new")
            after = json.loads(ask(c, "-o", "json", "get", "default-1"))
            expect(int(after["version"]) > version + 2**49,
                   f"versions grow: {version}, {after}")
            done = c.cli("-k", "limited", "mset",
                         *[w for i in range(200) for w in (f"more{i}", "x")])
            expect(done.code == 4, f"limits are kept: {done.code} {done.err}")
            c.kill_all_and_start()
            expect(c.get("large") == b"0123456789abcdef" * 40000, "it lasts")
    finally:
        remove(path)


@test
def a_backup_of_three_nodes_comes_back_on_one():
    """Breaks if a restored cluster lacks a key, a deadline or a limit, or if
    versions go back."""
    comes_back(1, 3)


@test(full=True)
def a_backup_of_three_groups_comes_back_in_24():
    """Breaks if a backup only fits a cluster of the same shape."""
    comes_back(5, 24)


class Bank(threading.Thread):
    """Transfers money between accounts in different groups. The credit is sent
    once the debit is acknowledged."""

    def __init__(self, c, accounts, seed):
        super().__init__(daemon=True)
        self.port = list(c.nodes.values())[seed % len(c.nodes)].redis_port
        self.accounts, self.at = accounts, seed
        self.ends, self.wrong, self.moved = False, None, 0

    def run(self):
        bank = Resp(self.port)
        while not self.ends and not self.wrong:
            self.at = (self.at * 1103515245 + 12345) % 2**31
            start = self.accounts[self.at // 7 % len(self.accounts)]
            end = self.accounts[self.at // 911 % len(self.accounts)]
            for command, account in (("DECR", start), ("INCR", end)):
                got = bank.ask(command, account)
                if not isinstance(got, int):
                    self.wrong = f"{command}: {got}"
            self.moved += 1
        bank.close()


@test
def a_bank_adds_up_in_a_consistent_backup():
    """Breaks if a backup has a transfer's credit without the earlier debit."""
    accounts = [f"account-{i}" for i in range(40)]
    with Cluster(3, 6) as c:
        ask(c, "mset", *[w for a in accounts for w in (a, "1000")])
        path = folder(c)
        tellers = [Bank(c, accounts, seed + 1) for seed in range(8)]
        for teller in tellers:
            teller.start()
        wait_until(lambda: all(t.moved > 20 or t.wrong for t in tellers), 60,
                   "money moves")
        try:
            ask(c, "backup", path)
            done = [t.moved for t in tellers]
            wait_until(lambda: all(t.moved > m or t.wrong for t, m in
                                   zip(tellers, done)), 60, "it goes on")
        finally:
            for teller in tellers:
                teller.ends = True
            for teller in tellers:
                teller.join()
        expect(not any(t.wrong for t in tellers),
               f"no write fails: {[t.wrong for t in tellers]}")
    try:
        with Cluster(1, 2, init=WAITING) as c:
            ask(c, "restore", path)
            total = sum(int(c.get(a)) for a in accounts)
        expect(40_000 - len(tellers) <= total <= 40_000,
               f"{total} of 40000, {len(tellers)} on the way")
    finally:
        remove(path)


def begin(c, *arguments):
    """Starts a CLI command in the background."""
    return subprocess.Popen(
        [program("coatcheck"), "--timeout", "30000", "-e", c.endpoints,
         *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        preexec_fn=die_with_parent)


def end(child, what):
    said = child.communicate(timeout=120)[0].decode()
    expect(child.returncode == 0, f"{what}: {child.returncode} {said}")
    return said


def lose_leader(c, group):
    """Kills the group's leader, and restarts it once another is elected."""
    leader = c.wait_leader(group)
    c.nodes[leader].kill()
    c.wait_leader(group, other_than=leader)
    c.nodes[leader].start().wait_ready()


@test(full=True)
def backups_and_restores_outlive_leaders():
    """Breaks if a backup loses data when a leader dies, depends on its one
    endpoint, or has only part of a keyspace that was recreated meanwhile. Also
    breaks if a restore cannot resume at a new leader."""
    old, new = ([f"{age}-{i}" for i in range(60)] for age in ("old", "new"))

    def make_carts(c, keys):
        ask(c, "keyspace", "create", "carts")
        ask(c, "-k", "carts", "mset", *[w for k in keys for w in (k, "v")])

    with Cluster(3, 3) as c:
        hammer = Hammer(c, keys=20_000)
        ask(c, "role", "add", "shop", "--read", "default/price:")
        make_carts(c, old)
        hammer.wait()
        path = folder(c)
        leader = c.nodes[c.wait_leader(1)]
        # Throttle the backup, so that it still runs when the leader is killed.
        child = begin(c, "backup", path, "--rate", "400K",
                      "-e", leader.endpoint)
        wait_until(lambda: os.path.exists(path + "/group-1"), 60, "it reads")
        child.send_signal(signal.SIGSTOP)
        ask(c, "keyspace", "drop", "carts")
        make_carts(c, new)
        leader.kill()
        child.send_signal(signal.SIGCONT)
        expect(child.poll() is None, "it was still at it")
        said = end(child, "backup")
        expect("at one point in time" in ask(c, "backup", "verify", path), said)
        os.rename(hammer.journal, path + ".journal")
    try:
        with Cluster(3, 2, init=WAITING) as c:
            child = begin(c, "restore", path)
            wait_until(lambda: child.poll() is not None or any(
                int(r["commit_index"]) > 8 for (g, _), r in
                c.replicas_seen().items() if g), 60, "some has come")
            child.send_signal(signal.SIGSTOP)
            lose_leader(c, 1)
            child.send_signal(signal.SIGCONT)
            end(child, "restore")
            hammer.cluster, hammer.journal = c, path + ".journal"
            hammer.verify()
            expect("shop" in ask(c, "role", "list"), "the role is back")
            carts = {json.loads(row)["key"] for row in
                     ask(c, "-k", "carts", "dump", "-").splitlines()}
            expect(carts in (set(old), set(new)), f"whole: {sorted(carts)}")
    finally:
        remove(path)
        remove(path + ".journal")


@test(full=True)
def an_incremental_backup_restores_every_change():
    """Breaks if an incremental backup misses a deletion, slot move, new
    deadline or fencing token, or omits a keyspace that is dropped while the
    backup runs."""
    # One node, so that no leader change restarts the backup.
    with Cluster(1, 3) as c:
        fill(c)
        c.set("stays", b"0123456789abcdef" * 20000)
        base, path = folder(c), folder(c) + ".more"
        ask(c, "backup", base)
        ask(c, "del", "default-8")
        ask(c, "expire", "stays", "7h")
        ask(c, "set", "fenced", "x", "--if-fence", "500")
        c.set("large", b"fedcba9876543210" * 40000)
        ask(c, "move", "slots", "0-8000", "--to", "2", "--wait")
        ask(c, "set", "default-9", "younger")
        before = everything(c)
        child = begin(c, "backup", path, "--base", base, "--consistent",
                      "--rate", "200K")
        wait_until(lambda: any(os.path.exists(f"{path}/group-{g}")
                               for g in (1, 2, 3)), 60, "it reads")
        ask(c, "keyspace", "drop", "carts")
        end(child, "backup")
    try:
        with Cluster(1, 2, init=WAITING) as c:
            ask(c, "restore", path)
            is_as(c, before)
            done = c.cli("set", "fenced", "y", "--if-fence", "499")
            expect(done.code == 4 and "newer fencing token" in done.err,
                   f"an old token: {done.code} {done.err}")
    finally:
        remove(base)
        remove(path)


@test(full=True, plain="its proxies look into frames")
def a_backup_does_not_go_by_an_old_map():
    """Breaks if the node that answers first decides which keyspaces there
    are."""
    with one_behind() as c:
        path = os.path.join(c.folder, "backup")
        done = c.cli("--timeout", "10000", "-o", "json", "backup", path,
                     endpoint=3)
        expect(done.code == 0, f"backup: {done.err}")
        expect(json.loads(done.text)["keyspaces"] == 2, done.text)


@test(full=True, plain="users cannot be read without the meta group")
def a_backup_needs_no_leader_of_the_meta_group():
    """Breaks if no backup can be made while the meta group is down, or if the
    user need not choose one that may be incomplete. Assumes that the disk never
    stalls for 3 s."""
    with Cluster(3, 1, replicas=1) as c:
        path = os.path.join(c.folder, "backup")
        ask(c, "keyspace", "create", "carts")
        ask(c, "-k", "carts", "set", "k", "v")
        # Load a script, so that the backup meets the internal keyspace of
        # scripts, which the cluster map does not list.
        redis = Resp(c.nodes[1].redis_port)
        wait_until(lambda: not isinstance(
            redis.ask("SCRIPT", "LOAD", "return 1"), Error), 30, "a script")
        redis.close()
        home = c.homes()[1]
        for number in set(c.nodes) - {home}:
            c.nodes[number].kill()
        words = "--timeout", "3000", "backup", path
        done = c.cli(*words, endpoint=home)
        expect(done.code == 3 and "--no-consistent" in done.err, done.err)
        done = c.cli(*words, "--no-consistent", endpoint=home)
        expect(done.code == 0 and "did not confirm" in done.err, done.err)
        expect("is intact" in ask(c, "backup", "verify", path), "whole")


@test(full=True, plain="its proxies look into frames")
def an_old_map_is_noticed_without_the_meta_group():
    """Breaks if a backup with an outdated, unconfirmed map omits a
    keyspace."""
    with one_behind(leaderless=True) as c:
        path = os.path.join(c.folder, "backup")
        done = c.cli("--timeout", "5000", "-o", "json", "backup", path,
                     "--no-consistent", endpoint=3)
        if done.code == 0:  # a node with the current map replied before node 3
            expect(json.loads(done.text)["keyspaces"] == 2, done.text)
        else:
            expect(done.code == 3 and "do not know yet" in done.err, done.err)
            expect(not os.path.exists(f"{path}/manifest"), "it is none")


@test(plain="it makes its own users")
def the_list_of_keyspaces_takes_no_more_rights():
    """Breaks if the admin socket is not enough for a backup, or if a user who
    may read all keys cannot dump them."""
    with Cluster(1, 1, start=False) as c:
        socket = os.path.join(c.folder, "admin.sock")
        c.nodes[1].extra += ["--admin-socket", socket]
        c.start()
        c.set("k", b"v")
        for words in (["user", "add", "root", "--role", "admin"],
                      ["user", "add", "ann", "--role", "reader"]):
            done = c.cli(*words, "--new-password-file", "-",
                         stdin=b"password1234", endpoint=f"unix:{socket}")
            expect(done.code == 0, done.err)
        done = c.cli("backup", os.path.join(c.folder, "backup"),
                     endpoint=f"unix:{socket}")
        expect(done.code == 0 and "confirm" not in done.err, done.err)
        c.prefix = ["env", "COATCHECK_USER=ann",
                    "COATCHECK_PASSWORD=password1234"]
        expect('"key":"k"' in everything(c), "a reader's dump")
