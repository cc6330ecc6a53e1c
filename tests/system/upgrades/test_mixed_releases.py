"""test_mixed_releases.py - rolling upgrades, with the daemon of the last
release, which is built from this repository's history."""
import json
import os
import re
import struct
import subprocess

import cluster
from cluster import Cluster, Hammer, expect, wait_until
from harness import skip, test
from history.agents import ask
from paths import ROOT, SYSTEM_TESTS
from redis_api.test_redis_once import Counting, check
from redis_grammar import dump_payload
from resp import Resp

BUILD = os.path.join(SYSTEM_TESTS, "releases", "build")
NO_HISTORY = 3  # BUILD's exit code if git lacks the release's commit
MANY = 10**9  # never reached: the test interrupts the load
SEVENTH = "coatcheckd of release 7"
LEVEL_8_KEYS = "8:{a}", "8:{b}", "8:{c}"  # one in each third of the slots
DOCUMENT = dump_payload(bytes.fromhex("078145e25238df912c03") + b"\5\2[]\0")
FILTER = dump_payload(
    bytes.fromhex("07813016e5a289bef804") + b"\2\0\2\1\2\5\2\2\2\1" +
    struct.pack("<BdBBBd", 4, 0.1, 2, 4, 4, 4.8) + b"\2\10\2\0\5\1\0\2\0\0")


def release_path(number, part):
    """Builds the release's "daemon", "cli" or "library" if necessary."""
    done = subprocess.run([BUILD, str(number), part], stdin=subprocess.DEVNULL,
                          text=True, capture_output=True, timeout=1200)
    if done.returncode == NO_HISTORY:
        skip(done.stderr.strip())
    expect(done.returncode == 0, done.stderr[-1500:])
    return done.stdout.strip()


def build_release(number):
    """Builds a release's daemon, and registers it under a name like SEVENTH."""
    cluster.add_daemon(f"coatcheckd of release {number}",
                       release_path(number, "daemon"), ("--segment-mib", "32"))


def change(c, number, daemon):
    """Restarts a node with another daemon binary."""
    node = c.nodes[number]
    expect(node.stop() == 0, f"node {number} stops with 0")
    node.daemon = daemon
    node.start().wait_ready()
    c.wait_healthy()


def upgrade_is_refused(c, number):
    """Checks that `upgrade` fails and names node `number` as too old. Retries,
    because during a meta group election the error may not name a node."""
    def names_it():
        done = c.cli("upgrade")
        expect(done.code != 0, f"upgraded beside node {number}: {done.text}")
        return done.code == 4 and f"node {number}" in done.err
    cluster.wait_until(names_it, 60, f"node {number} is named as too old")


def refuses_directory(node, daemon):
    """Checks that `daemon` exits because the stopped node's data is newer."""
    node.daemon = daemon
    node.start()
    wait_until(lambda: not node.running() or "node_ready" in node.said(), 30,
               "the old daemon exits")
    said = node.said()
    expect(node.process.poll() == 1 and "newer version" in said and
           not re.search("damaged|corrupt", said), f"{daemon}: {said[-500:]}")
    node.daemon = "coatcheckd"


def old_daemon_stays_out(c, daemon):
    """Checks that node 3 cannot start with `daemon` after the upgrade, and that
    the attempt does it no harm."""
    c.nodes[3].stop()
    refuses_directory(c.nodes[3], daemon)
    c.nodes[3].start().wait_ready()
    c.wait_healthy()


def transfer_through_each(c, done):
    """Increments counters across groups through each node, by MULTI and by a
    script. Returns the counters' new value."""
    keys = [f"count{i}" for i in range(8)]
    for node in c.nodes.values():
        r = Resp(node.redis_port)
        got = r.pipeline([
            ("MULTI",), *(("INCR", key) for key in keys), ("EXEC",),
            ("EVAL", "for i = 0, 7 do redis.call('incr', 'count' .. i) end", 0),
            ("MGET", *keys)])
        r.close()
        done += 2
        expect(got[-3:] == [[done - 1] * 8, None, [b"%d" % done] * 8],
               f"through node {node.number}: {got}")
    return done


def check_mixed(c, old_version, backup):
    """Checks `upgrade`, `status` and `backup` while two releases run."""
    upgrade_is_refused(c, min(n for n, node in c.nodes.items()
                              if node.daemon != "coatcheckd"))
    version, shown = ask(c, "--version").split()[1], c.cli("status").text
    expect(version != old_version, f"version {version} is already released")
    expect(f" {old_version} " in shown and f" {version} " in shown, shown)
    ask(c, "backup", os.path.join(c.folder, backup))


def level_7_through_each(c, step):
    """Uses long members, a paged string and XDELEX through each node, also in
    MULTI and in a script. The replies depend on all earlier steps."""
    for n, node in c.nodes.items():
        count = step * len(c.nodes) + n
        member = "m" * 5000 + str(count)
        r = Resp(node.redis_port)
        got = r.pipeline([
            ("SETBIT", "bits", 1000000 + count, 1), ("BITCOUNT", "bits"),
            ("MULTI",), ("ZADD", "long", 1, member),
            ("XADD", "jobs", count, "f", "v"), ("EXEC",),
            ("EVAL", "redis.call('zadd', 'long', 2, ARGV[1] .. '+') "
             "return redis.call('xdelex', 'jobs', 'IDS', 1, ARGV[2])",
             0, member, count), ("ZCARD", "long")])
        r.close()
        expect(got == [0, count, "OK", "QUEUED", "QUEUED", [1, b"%d-0" % count],
                       [1], 2 * count], f"through node {n}: {got}")


def level_8_works(c):
    r = Resp(c.nodes[1].redis_port)
    for key in LEVEL_8_KEYS:
        got = r.pipeline([("SET", key, 1, "IFNE", 1), ("INCREX", key),
                          ("DELEX", key, "IFEQ", 2)])
        expect(got == ["OK", [2, 1], 1], f"{key}: {got}")
        got = r.pipeline([
            ("RESTORE", key, 0, DOCUMENT), ("JSON.ARRAPPEND", key, "$", 7),
            ("EVAL", "return redis.call(unpack(ARGV))", 1, key,
             "RESTORE", key, 0, FILTER, "REPLACE"), ("BF.ADD", key, 1),
            ("DEL", key)])
        expect(got == ["OK", [1], "OK", 1, 1], f"{key}: {got}")
    r.close()


def level_9_through_each(c):
    """Uses indexed documents, sparse bitmaps and flushes through each node."""
    for node in c.nodes.values():
        r = Resp(node.redis_port)
        got = r.pipeline([
            ("SELECT", 3), ("SET", "session", 1, "EX", 9000),
            ("JSON.SET", "document", "$", json.dumps(list(range(2000)))),
            ("JSON.NUMINCRBY", "document", "$[1999]", 1),
            ("SETBIT", "sparse", 2**32 - 1, 1),
            ("MULTI",), ("FLUSHDB",), ("SET", "kept", 1), ("EXEC",),
            ("KEYS", "*")])
        r.close()
        expect(got == ["OK", "OK", "OK", b"[2000]", 0, "OK", "QUEUED", "QUEUED",
                       ["OK", "OK"], [b"kept"]], f"node {node.number}: {got}")


def level_10_through_each(c):
    """Takes a snapshot of all groups through each node."""
    for number in c.nodes:
        done = c.cli("dump", "--prefix", "8:", "-", endpoint=number)
        expect(done.code == 0 and "warning" not in done.err,
               f"dump through {number}: {done.err}")


@test(ci=True)
def a_cluster_of_the_seventh_release_is_upgraded_under_load():
    """Breaks if release 7 and this one cannot serve level 10 together, if a
    downgrade fails before `upgrade`, or if release 7 starts after it."""
    build_release(7)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = SEVENTH
        c.start()
        ask(c, "keyspace", "alter", "default", "--stream", "1h",
            "--stream-with", "documents,previous")
        hammer, count = Hammer(c, keys=MANY, concurrency=1), 0
        # Node 2 goes back after all nodes have run this release.
        for step, (number, daemon) in enumerate((
                (1, "coatcheckd"), (2, "coatcheckd"), (3, "coatcheckd"),
                (2, SEVENTH), (2, "coatcheckd"))):
            change(c, number, daemon)
            c.wait_homes()  # so that both releases lead groups
            count = transfer_through_each(c, count)
            level_7_through_each(c, step)
            level_8_works(c)
            level_9_through_each(c)
            level_10_through_each(c)
            if step == 1:
                ask(c, "archive", "start")
                check_mixed(c, "0.5.0", "copy")
        done = json.loads(ask(c, "-o", "json", "upgrade"))
        expect(done["changed"] and done["level"] > 10, f"upgrade: {done}")
        c.wait_healthy()
        hammer.interrupt()
        old_daemon_stays_out(c, SEVENTH)
        transfer_through_each(c, count)
        level_9_through_each(c)
        level_10_through_each(c)
        expect(hammer.acknowledged(), "there was no load")
        hammer.verify()


def compose_mode():
    """The default of redis-mode in the Compose file."""
    with open(f"{ROOT}/deploy/container/compose.yaml") as f:
        return re.search(r"COAT_REDIS_MODE:-(\w*)", f.read())[1]


def keeps_its_mode(daemon, mode):
    with Cluster(1, groups=1, start=False) as c:
        node = c.nodes[1]
        node.daemon = daemon
        node.environment = {"COATCHECKD_REDIS_MODE": mode}
        c.start()
        node.environment = {"COATCHECKD_REDIS_MODE": compose_mode()}
        for _ in "before the upgrade", "after it":
            change(c, 1, "coatcheckd")
            r = Resp(node.redis_port)
            said = r.ask("INFO", "server")
            r.close()
            expect(f"redis_mode:{mode}".encode() in said, f"{daemon}: {said}")
            ask(c, "upgrade")


@test(full=True)
def a_compose_cluster_keeps_its_mode():
    """Breaks if the Compose file changes the mode of a cluster that an earlier
    one created."""
    build_release(7)
    keeps_its_mode(SEVENTH, "standalone")
    keeps_its_mode("coatcheckd", "cluster")


@test(full=True)
def writes_follow_elections_beside_the_seventh_release():
    """Breaks if a group with voters of both releases elects nobody, or if a
    former leader resumes and repeats or reorders a write that was resent."""
    build_release(7)
    with Cluster(groups=3, start=False) as c:
        c.nodes[3].daemon = SEVENTH
        c.start()
        counting = Counting(c, (1,))
        try:
            for victim, asleep in ((3, True), (2, True), (2, False)):
                c.wait_homes()
                with c.without(victim, asleep):
                    counting.wait_more(200)
                counting.wait_more(100)
        finally:
            counting.stop()
        expect(counting.open == 0, "node 1 was not touched")
        check(c, counting)
