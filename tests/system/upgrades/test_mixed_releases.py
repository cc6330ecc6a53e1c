"""test_mixed_releases.py - rolling upgrades, with daemons of earlier releases
that are built from this repository's history."""
import itertools
import json
import os
import re
import struct
import subprocess
import time

import cluster
from cluster import Cluster, Hammer, expect, wait_until
from harness import skip, test
from history.agents import ask
from monitoring.test_alarms import (others_take_over_from_a_busy_log,
                                    slow_syncs, wait_not_leading)
from native_api.test_commands import client
from paths import ROOT, SYSTEM_TESTS
from redis_api.test_redis_once import Counting, check
from redis_grammar import dump_payload
from resp import Error, Resp
from scrape import metric

BUILD = os.path.join(SYSTEM_TESTS, "releases", "build")
NO_HISTORY = 3  # BUILD's exit code if git lacks the release's commit
MANY = 10**9  # never reached: the test interrupts the load
FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH = (
    f"coatcheckd of release {n}" for n in range(1, 8))
LIBRARY = "#!lua name=a\nredis.register_function('f', function() return 7 end)"
# A command of each family that level 6 adds, and its reply after the upgrade.
CALLS = [
    (("XGROUP", "CREATE", "s:stream", "g", 0), "OK"),
    (("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s:stream", ">"),
     [[b"s:stream", [[b"1-1", [b"f", b"v"]]]]]),
    (("HEXPIRE", "s:hash", 9000, "FIELDS", 1, "f"), [1]),
    (("RESTORE", "s:restored", 0, dump_payload(b"\0\1v")), "OK"),
    (("PFADD", "s:visitors", "a"), 1),
    (("GEOADD", "s:places", 1, 2, "a"), 1),
    (("SET", "s:old", "changed", "IFEQ", "kept"), "OK"),
    (("DELIFEQ", "s:old", "changed"), 1)]
OTHERS = [(("FUNCTION", "LOAD", LIBRARY), b"a"), (("FCALL", "f", 0), 7),
          (("CLIENT", "TRACKING", "ON"), "OK")]
LEVEL_8_KEYS = "8:{a}", "8:{b}", "8:{c}"  # one in each third of the slots
DOCUMENT = dump_payload(bytes.fromhex("078145e25238df912c03") + b"\5\2[]\0")
FILTER = dump_payload(
    bytes.fromhex("07813016e5a289bef804") + b"\2\0\2\1\2\5\2\2\2\1" +
    struct.pack("<BdBBBd", 4, 0.1, 2, 4, 4, 4.8) + b"\2\10\2\0\5\1\0\2\0\0")
# An RDB file with one string and no checksum.
RDB = b"REDIS0009\xfe\0\0\x08s:loaded\1v\xff" + bytes(8)
EVICTING = [
    ("keyspace", "create", "cache", "--keys-max", "9", "--evict", "ttl"),
    ("keyspace", "alter", "default", "--keys-max", str(MANY))]
UNUSED = ("keyspace", "create", "lru", "--keys-max", "9", "--evict", "unused")


def release_path(number, part):
    """Builds the release's "daemon", "cli" or "library" if necessary."""
    done = subprocess.run([BUILD, str(number), part], stdin=subprocess.DEVNULL,
                          text=True, capture_output=True, timeout=1200)
    if done.returncode == NO_HISTORY:
        skip(done.stderr.strip())
    expect(done.returncode == 0, done.stderr[-1500:])
    return done.stdout.strip()


def build_release(number):
    """Builds a release's daemon, and registers it as FIRST, SECOND etc."""
    cluster.add_daemon(f"coatcheckd of release {number}",
                       release_path(number, "daemon"), ("--segment-mib", "32"))


def through_each(c, key):
    """Writes a key through each node, and reads it through all nodes."""
    for n in c.nodes:
        c.set(f"{key}-{n}", b"by %d" % n, endpoint=n)
    for n in c.nodes:
        for other in c.nodes:
            got = c.get(f"{key}-{n}", endpoint=other)
            expect(got == b"by %d" % n, f"{key}-{n} through {other}: {got}")


def redis_has_only_strings(c):
    """Checks that string commands work before the upgrade, and HSET and EXEC
    do not."""
    r = Resp(c.nodes[1].redis_port)
    got = r.pipeline([("MSETNX", "{r}a", "1"), ("COPY", "{r}a", "{r}b"),
                      ("RENAME", "{r}b", "{r}c"),
                      ("OBJECT", "ENCODING", "{r}c"),
                      ("HSET", "{r}h", "f", "v"), ("MULTI",), ("INCR", "{r}c"),
                      ("EXEC",), ("GET", "{r}c")])
    r.close()
    expect(got[:4] == [1, 1, "OK", b"int"] and "upgraded" in got[4] and
           "upgraded" in got[7] and got[8] == b"1", f"not upgraded: {got}")


def dumped(c, endpoint):
    """Returns a dump of the keys that the sample commands use."""
    done = c.cli("dump", "--all-keyspaces", "--prefix", "s:", "-",
                 endpoint=endpoint)
    expect(done.code == 0, f"dump through {endpoint}: {done.err}")
    return done.text


def new_commands_are_refused(node):
    """Checks that `node` refuses the commands of level 6: alone, in MULTI and
    in scripts. An old node logs SET IFEQ inside MULTI before it rejects it, so
    new replicas must reject it too."""
    r = Resp(node.redis_port)
    for words, _ in CALLS + OTHERS:
        got = r.ask(*words)
        expect(isinstance(got, Error) and
               (node.daemon == SECOND or "upgrade" in got), f"{words}: {got}")
    for words, _ in CALLS:
        got = r.pipeline([("MULTI",), words, ("EXEC",)])[-1]
        expect(node.daemon == SECOND or "upgrade" in got, f"{words}: {got}")
        got = r.ask("EVAL", "return redis.call(unpack(ARGV))", 0, *words)
        expect(isinstance(got, Error), f"{words} in a script: {got}")
    r.close()


def can_be_observed(c, number):
    """Checks MONITOR, `slow` and `top`, which need a new daemon but no feature
    level."""
    monitor, r = (Resp(c.nodes[number].redis_port) for _ in range(2))
    expect(monitor.ask("MONITOR") == "OK", "MONITOR")
    r.ask("ECHO", "observed")
    while "observed" not in monitor.read():
        pass
    monitor.close()
    r.close()
    for command in ("slow",), ("top", "--once", "--interval", "100ms"):
        done = c.cli(*command, endpoint=number)
        expect(done.code == 0 and
               (done.text + done.err).count("an earlier release") ==
               sum(n.daemon == SECOND for n in c.nodes.values()),
               f"{command}: {done.code} {done.text} {done.err}")


def level_6_changes_nothing(c, before):
    """Checks that every node refuses the features of level 6, without any
    effect."""
    for n, node in c.nodes.items():
        new_commands_are_refused(node)
        for command in *EVICTING, ("load", "-"):
            done = c.cli(*command, endpoint=n, stdin=RDB)
            expect(done.code and "feature level 6" in done.err,
                   f"{command} through {n}: {done.code} {done.err}")
        done = c.cli("read-leases", "on", endpoint=n)
        expect(done.code == 4 and "upgrade" in done.err,
               f"read-leases through {n}: {done.code} {done.err}")
        if node.daemon != SECOND:
            can_be_observed(c, n)
        expect(dumped(c, n) == before, f"through {n}: {dumped(c, n)}")


def level_6_works(c):
    r = Resp(c.nodes[1].redis_port)
    cluster.wait_until(lambda: r.ask("DELIFEQ", "absent", "x") == 0, 30,
                       "the node has the new level")
    for words, wanted in CALLS + OTHERS:
        got = r.ask(*words)
        expect(got == wanted, f"{words}: {got}")
    r.close()
    for command in *EVICTING, ("load", "-"), ("read-leases", "on"):
        done = c.cli(*command, stdin=RDB)
        expect(done.code == 0, f"{command}: {done.err}")
    can_be_observed(c, 1)
    got = dumped(c, 1)
    expect(all(part in got for part in ('"s:loaded"', '["pending","g"',
                                        '"evict":"ttl"', '"library":"a"')), got)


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


@test(full=True)
def all_of_the_first_release_is_dumped():
    """Breaks if the CLI waits for a reply that release 1 never sends."""
    build_release(1)
    with Cluster(nodes=1, groups=1, start=False) as c:
        c.nodes[1].daemon = FIRST
        c.start()
        c.set("kept", b"1")
        done = c.cli("dump", "--all-keyspaces", "-")
        expect(done.code == 0 and '"kept"' in done.text,
               f"{done.code} {done.text} {done.err}")


@test(full=True)
def an_older_daemon_beside_new_ones_is_upgraded_under_load():
    """Breaks if an old daemon cannot read what a new one sends or stores, if
    the level is raised while it runs, or if it can rejoin afterward."""
    build_release(1)
    with Cluster(groups=3, start=False) as c:
        c.nodes[3].daemon = FIRST
        c.start()
        hammer = Hammer(c, keys=MANY, concurrency=8)
        through_each(c, "mixed")
        upgrade_is_refused(c, 3)
        c.kill_all_and_start()
        c.wait_healthy()
        through_each(c, "restarted")
        change(c, 3, "coatcheckd")
        through_each(c, "new")
        change(c, 3, FIRST)  # a downgrade is allowed until `upgrade`
        change(c, 1, FIRST)
        through_each(c, "back")
        upgrade_is_refused(c, 1)
        for n in (1, 3):
            change(c, n, "coatcheckd")
        # Run this check only after the last downgrade: it sends a COPY, after
        # which a node can no longer go back to release 1.
        redis_has_only_strings(c)
        done = c.cli("upgrade")
        expect(done.code == 0, f"upgrade: {done.code} {done.err}")
        through_each(c, "upgraded")
        hammer.interrupt()
        hammer.verify()
        for when in ("mixed", "restarted", "new", "back"):
            for n in c.nodes:
                expect(c.get(f"{when}-{n}") == b"by %d" % n, f"{when}-{n}")
        old_daemon_stays_out(c, FIRST)


@test(slow=True)
def a_cluster_of_the_second_release_is_upgraded_under_load():
    """Breaks if release 2 and this one cannot serve strings and collections
    together, if a downgrade fails before `upgrade`, or if a feature of level 6
    works before `upgrade` or fails after it."""
    build_release(2)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = SECOND
        c.start()
        hammer = Hammer(c, keys=MANY, concurrency=8)
        for words in (("SET", "s:old", "kept"), ("HSET", "s:hash", "f", "v"),
                      ("XADD", "s:stream", "1-1", "f", "v")):
            expect(c.cli("run", *words).code == 0, f"{words}")
        before, pushed = dumped(c, 1), []
        for number, daemon in ((3, "coatcheckd"), (2, "coatcheckd"),
                               (3, SECOND), (1, "coatcheckd"),
                               (3, "coatcheckd")):
            change(c, number, daemon)
            through_each(c, f"step{len(pushed)}")
            level_6_changes_nothing(c, before)
            for n in c.nodes:
                pushed.append(f"e{len(pushed)}")
                done = c.cli("run", "RPUSH", "list", pushed[-1], endpoint=n)
                expect(done.code == 0, f"RPUSH through {n}: {done.err}")
        done = c.cli("upgrade")
        expect(done.code == 0, f"upgrade: {done.code} {done.err}")
        hammer.interrupt()
        hammer.verify()
        r = Resp(c.nodes[1].redis_port)
        got = r.ask("LRANGE", "list", 0, -1)
        r.close()
        expect(got == [e.encode() for e in pushed], f"the list: {got}")
        level_6_works(c)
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


@test(full=True)
def a_cluster_of_the_third_release_is_upgraded_under_load():
    """Breaks if release 3 and this one cannot run transactions and backups
    together, if `status` cannot tell them apart, or if a downgrade fails
    before `upgrade`."""
    build_release(3)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = THIRD
        c.start()
        hammer, count = Hammer(c, keys=MANY, concurrency=2), 0
        for daemon in "coatcheckd", THIRD, "coatcheckd":
            for number in c.nodes:
                change(c, number, daemon)
                count = transfer_through_each(c, count)
                if number == 2:
                    check_mixed(c, "0.1.0", f"copy{count}")
        done = c.cli("upgrade")
        expect(done.code == 0, f"upgrade: {done.code} {done.err}")
        transfer_through_each(c, count)
        hammer.interrupt()
        hammer.verify()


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


def unused_is_refused(c):
    row = b'{"keyspace":"lru","keys_max":9,"evict":"unused"}'
    for n in c.nodes:
        for command in UNUSED, ("load", "-"):
            done = c.cli(*command, endpoint=n, stdin=row)
            expect(done.code and "feature level 8" in done.err,
                   f"{command} through {n}: {done.code} {done.err}")


def level_8_changes_nothing(c):
    """Checks that each node refuses the calls of level 8, but not their
    neighbors in a pipeline. An old node logs SET IFNE inside MULTI."""
    source = "return {redis.pcall(unpack(ARGV))}"
    unknown = "ERR Unknown Redis command called from script"
    module = "ERR the value cannot be restored: it is module data (%s)"
    for node, key in itertools.product(c.nodes.values(), LEVEL_8_KEYS):
        r = Resp(node.redis_port)
        for words, error in ((("SET", key, 1, "IFNE", 2), "ERR syntax error"),
                             (("INCREX", key), unknown),
                             (("JSON.SET", key, "$", 1), unknown),
                             (("BF.ADD", key, 1), unknown),
                             (("RESTORE", key, 0, DOCUMENT),
                              module % "ReJSON-RL"),
                             (("RESTORE", key, 0, FILTER),
                              module % "MBbloom--"),
                             (("DIGEST", key), unknown)):
            script = "EVAL", source, 1, key, *words
            got = r.pipeline([script, words, ("DEL", "absent")] * 3)
            expect(got[::3] == [[error]] * 3 and got[2::3] == [0] * 3 and
                   all(isinstance(e, Error) for e in got[1::3]), f"{got}")
            for other in ("PING",), ("DEL", "absent"), script:
                got = r.pipeline([("MULTI",), other, words, ("EXEC",)])[-1]
                expect(node.daemon == FOURTH or "coatcheck upgrade" in got,
                       f"{other}, {words}: {got}")
        expect(r.ask("EXISTS", key) == 0, f"{key} was written")
        expect(r.ask("MODULE", "LIST") == [], "modules are listed too early")
        r.close()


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


@test(full=True)
def a_cluster_of_the_fourth_release_is_upgraded_under_load():
    """Breaks if release 4 and this one cannot serve level 7 together, if a
    downgrade fails before `upgrade`, or if release 4 can rejoin after it."""
    build_release(4)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = FOURTH
        c.start()
        ask(c, "keyspace", "alter", "default", "--stream", "1h")
        ask(c, "archive", "start")
        hammer, count = Hammer(c, keys=MANY, concurrency=1), 0
        steps = ((1, "coatcheckd"), (2, "coatcheckd"), (1, FOURTH),
                 (3, "coatcheckd"), (1, "coatcheckd"))
        for step, (number, daemon) in enumerate(steps):
            change(c, number, daemon)
            c.wait_homes()  # so that both releases lead groups
            count = transfer_through_each(c, count)
            level_7_through_each(c, step)
            if step < 2:
                level_8_changes_nothing(c)
            if number == 2:
                check_mixed(c, "0.2.0", "copy")
                unused_is_refused(c)
        done = json.loads(ask(c, "-o", "json", "upgrade"))
        expect(done["changed"] and done["level"] > 7, f"upgrade: {done}")
        c.wait_healthy()
        hammer.interrupt()
        ask(c, *UNUSED)
        old_daemon_stays_out(c, FOURTH)
        transfer_through_each(c, count)
        level_7_through_each(c, len(steps))
        level_8_works(c)
        expect(hammer.acknowledged(), "there was no load")
        hammer.verify()


def float_sums(c):
    """Adds 0.2 to 0.1 by each way, through each node and in each group. Returns
    the set of the replies and the stored values."""
    script = "return redis.call('incrbyfloat', KEYS[1], '0.2')"
    keys, sums = [key + "sum" for key in LEVEL_8_KEYS], set()
    for node, key in itertools.product(c.nodes.values(), keys):
        r, add = Resp(node.redis_port), ("INCRBYFLOAT", key, "0.2")
        for way in ([add], [("EVAL", script, 1, key)],
                    [("EVAL", script, 4, key, *keys)],
                    [("MULTI",), add, ("EXEC",)],
                    [("MULTI",), add, ("MGET", *keys), ("EXEC",)]):
            r.ask("SET", key, "0.1")
            got = r.pipeline(way)[-1]
            sums |= {got[0] if way[1:] else got, r.ask("GET", key)}
        r.ask("SET", key, "0.1")
        sums.add(ask(c, "incr", key, "0.2").strip().encode())
        r.close()
    return sums


def library_blocks(c, want):
    with client(c.endpoints, c.prefix) as library:
        for key in LEVEL_8_KEYS:
            library.check(f"BLPOP {key}none 0.01", want)


@test(full=True)
def a_cluster_of_the_fifth_release_is_upgraded_under_load():
    """Breaks if release 5 and this one cannot serve level 8 together, if a
    downgrade fails before `upgrade`, or if release 5 can rejoin after it."""
    build_release(5)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = FIFTH
        c.start()
        ask(c, "keyspace", "alter", "default", "--stream", "1h")
        ask(c, "archive", "start")
        hammer, count = Hammer(c, keys=MANY, concurrency=1), 0
        for step, (number, daemon) in enumerate((
                (1, "coatcheckd"), (2, "coatcheckd"), (1, FIFTH),
                (3, "coatcheckd"), (1, "coatcheckd"))):
            change(c, number, daemon)
            c.wait_homes()  # so that both releases lead groups
            count = transfer_through_each(c, count)
            level_7_through_each(c, step)
            level_8_works(c)
            if number == 2:
                check_mixed(c, "0.3.0", "copy")
                sums = float_sums(c)
                expect(sums == {b"0.30000000000000004"}, f"level 8: {sums}")
                library_blocks(c, "WRONG_VERSION: blocking commands need")
        done = json.loads(ask(c, "-o", "json", "upgrade"))
        expect(done["changed"] and done["level"] > 8, f"upgrade: {done}")
        c.wait_healthy()
        hammer.interrupt()
        old_daemon_stays_out(c, FIFTH)
        transfer_through_each(c, count)
        sums = float_sums(c)
        expect(sums == {b"0.3"}, f"level 9: {sums}")
        library_blocks(c, "null")
        expect(hammer.acknowledged(), "there was no load")
        hammer.verify()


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


@test(full=True)
def a_cluster_of_the_sixth_release_is_upgraded_under_load():
    """Breaks if release 6 and this one cannot serve level 9 together, if a
    downgrade fails before `upgrade`, or if release 6 can rejoin after it."""
    build_release(6)
    with Cluster(groups=3, start=False) as c:
        for node in c.nodes.values():
            node.daemon = SIXTH
        c.start()
        ask(c, "keyspace", "alter", "default", "--stream", "1h")
        hammer, count = Hammer(c, keys=MANY, concurrency=1), 0
        for step, (number, daemon) in enumerate((
                (1, "coatcheckd"), (2, "coatcheckd"), (1, SIXTH),
                (3, "coatcheckd"), (1, "coatcheckd"))):
            change(c, number, daemon)
            c.wait_homes()  # so that both releases lead groups
            count = transfer_through_each(c, count)
            level_7_through_each(c, step)
            level_8_works(c)
            level_9_through_each(c)
            delete_missing_library(c, number, "ERR Library not found")
            if number == 2:
                ask(c, "archive", "start")  # flushes then delete key by key
                check_mixed(c, "0.4.0", "copy")
        done = json.loads(ask(c, "-o", "json", "upgrade"))
        expect(done["changed"] and done["level"] > 9, f"upgrade: {done}")
        c.wait_healthy()
        hammer.interrupt()
        old_daemon_stays_out(c, SIXTH)
        transfer_through_each(c, count)
        level_9_through_each(c)
        delete_missing_library(c, 2, "OK")
        expect(hammer.acknowledged(), "there was no load")
        hammer.verify()


def delete_missing_library(c, number, reply):
    """As a cluster client, if the node runs this release."""
    node = c.nodes[number]
    port = node.cluster_port if node.daemon == "coatcheckd" else node.redis_port
    got = Resp(port).ask("FUNCTION", "DELETE", "missing")
    expect(got == reply, f"FUNCTION DELETE: {got}")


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
    build_release(5)
    build_release(6)
    keeps_its_mode(FIFTH, "cluster")
    keeps_its_mode(SIXTH, "standalone")
    keeps_its_mode("coatcheckd", "cluster")


@test(full=True)
def writes_follow_elections_beside_the_third_release():
    """Breaks if a group with voters of both releases elects nobody, or if a
    former leader resumes and repeats or reorders a write that was resent."""
    build_release(3)
    with Cluster(groups=3, start=False) as c:
        c.nodes[3].daemon = THIRD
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


def writes_nothing(node):
    """A fast log is synced on the event loop, which would hang with it."""
    before = metric(node, "coatcheck_log_sync_duration_seconds_count")
    time.sleep(1)
    return metric(node, "coatcheck_log_sync_duration_seconds_count") == before


@test(full=True)
def a_hung_disk_is_noticed_beside_the_third_release():
    """Breaks if a node with a hung disk gives up leadership only with reports
    from its peers, or if the disk probe leaves something on disk that release
    3 rejects."""
    build_release(3)
    with Cluster(groups=3, start=False) as c:
        c.nodes[1].daemon = c.nodes[2].daemon = THIRD
        c.start()
        c.wait_homes()
        node = c.nodes[3]
        wait_until(lambda: writes_nothing(node), 60, "the log is idle")
        with slow_syncs(node, 600000) as strace:
            wait_not_leading(node, strace, "disk_hung")
        others_take_over_from_a_busy_log(c, node)
        node.kill()
        node.daemon = THIRD
        node.start().wait_ready()
        through_each(c, "back")


@test(slow=True, plain="it makes its own users")
def health_checks_a_node_of_the_second_release():
    """Breaks if a newer CLI reports an older node as dead."""
    build_release(2)
    with Cluster(1, groups=1, start=False) as c:
        c.nodes[1].daemon = SECOND
        c.start()
        expect(c.cli("health", "--serving").code == 0, "it serves")
        done = c.cli("user", "add", "root", "--role", "admin",
                     "--new-password-file", "-", stdin=b"password1234")
        expect(done.code == 0, done.err)
        expect(c.cli("health").code == 0, "it is alive")
        done = c.cli("health", "--serving")
        expect(done.code == 4 and "without a login" in done.err, done.err)
