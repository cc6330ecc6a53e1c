"""test_undo.py - `restore --only` brings a keyspace back into a running
cluster."""
import contextlib
import glob
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import threading

from backups.test_backup import ask, everything, fill, is_as
from backups.test_rdb import file_of, record
from cluster import Cluster, die_with_parent, expect, program, wait_until
from failures.test_machines import set_clock, with_own_clocks
from harness import test
from history.agents import Agent
from history.test_replay import run_all
from resp import Resp
from security.test_users import add, done

GUIDE = os.path.join(os.path.dirname(__file__),
                     "../../../docs/how-to/restore.md")


def use_scratch(c):
    """Sets a TMPDIR that is too long for a socket address, and returns it."""
    path = os.path.join(c.folder, "t" * 110)
    os.mkdir(path)
    c.prefix = [*c.prefix, "env", "-C", c.folder, f"TMPDIR={path}"]
    return path


def only(source, target, *more):
    return ("restore", "backup", "--only", source, "--into", target, *more)


def keys(c, keyspace):
    return ask(c, "-k", keyspace, "dump", "-")


def write_all_types(r):
    many = [f"{i:040}" for i in range(5000)]
    run_all(r, *[("SET", f"k{i}", f"{i}") for i in range(500)],
            ("SET", b"\xff\0", b"\xfe", "EX", "9000"),
            ("RPUSH", "list", *many), ("EXPIRE", "list", "9000"),
            ("SADD", "set", *many), ("ZADD", "zset", *many),
            ("HSET", "hash", *many),
            ("HEXPIRE", "hash", "9000", "FIELDS", "1", many[0]),
            ("SETBIT", "bits", "999999", "1"), ("PFADD", "hll", *many),
            ("XADD", "log", "1-1", "a", "b"),
            ("XGROUP", "CREATE", "log", "g", "0"),
            ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "log", ">"))


def contents(c):
    """The dump, regardless of the order in which members are scanned."""
    found = set()
    for row in map(json.loads, everything(c).splitlines()):
        if row.get("type") in ("hash", "set", "zset"):
            found |= {(row.get("keyspace"), row["key"], str(element))
                      for element in row.pop("elements")}
        found.add(str(row))
    return found


def follow_guide(c, archive):
    with open(GUIDE) as page:
        script = "".join(re.findall(r"```sh\n(.*?)```", page.read(), re.S))
    ours = {"/mnt/backup/prod": archive, "14:03": "latest"}
    for line in script.splitlines():
        said = ask(c, *[ours.get(w, w) for w in shlex.split(line)[1:]])
        if hint := re.search("--at '(.*)'", said):
            ours[re.search("--at '(.*)'", script)[1]] = hint[1]


@test(full=True)
def the_guide_undoes_a_flushall():
    """Breaks if a command of the guide fails, if the suggested time is within
    the FLUSHALL, or if a value or deadline does not come back."""
    with Cluster(3, 3) as c:
        scratch = use_scratch(c)
        r, db1 = Resp(c.nodes[1].redis_port), Resp(c.nodes[2].redis_port)
        run_all(db1, ("SELECT", "1"))
        write_all_types(db1)
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait_restorable()
            write_all_types(r)
            before = contents(c)
            agent.wait_shipped()
            run_all(r, ("FLUSHALL",))
            run_all(r, ("SET", "newer", "1"), ("RPUSH", "list", "newer"))
            agent.wait_shipped()
            done(c, "restore", agent.path, "--only", "db1", "--into", "x",
                 code=1, words="was empty at that time")
            follow_guide(c, agent.path)
            expect(r.ask("DEL", "newer") == 1, "other keys are left alone")
            differ = [str(row)[:400] for row in contents(c) ^ before]
            expect(not differ, f"{len(differ)} rows differ: {differ[:4]}")
            report = ask(c, "-o", "json", "archive", "verify", agent.path)
            expect(json.loads(report)["ok"], report)
        expect(not os.listdir(scratch), "no files are left")


def settings(c):
    listed = json.loads(ask(c, "-o", "json", "keyspace", "list"))
    return sorted(json.dumps(k | {"id": 0}) for k in listed)


@test(full=True)
def dropped_keyspaces_come_back_from_an_incremental_backup():
    """Breaks if a setting is lost, if a limit or default TTL affects the
    restored keys, or if TLS and the login are applied to the temporary node."""
    with Cluster(1, 2, secure=True) as c:
        add(c, "root", "admin")
        c.prefix += ["COATCHECK_USER=root", "COATCHECK_PASSWORD=sesame",
                     "COATCHECKD_CONFIG=/missing"]
        use_scratch(c)
        fill(c)
        ask(c, "backup", "full")
        ask(c, "-k", "carts", "persist", "carts-1")
        ask(c, "keyspace", "alter", "limited", "--keys-max=10", "--stream=1h")
        ask(c, "keyspace", "alter", "carts", "--bytes-max=9M", "--evict=ttl")
        ask(c, "backup", "backup", "--base", "full")
        wait_until(lambda: len(settings(c)) == 4, 30, "the drop has finished")
        before, configured = everything(c), settings(c)
        for name in ("carts", "limited", "one"):
            ask(c, "keyspace", "drop", name)
            done(c, *only(name, name), words="300 keys restored into the new")
        is_as(c, before)
        wait_until(lambda: settings(c) == configured, 30, f"{configured}")
        ask(c, "keyspace", "create", "brief", "--default-ttl=1h")
        ask(c, *only("one", "brief"))
        expect("-1" in ask(c, "-k", "brief", "run", "TTL", "one-1"), "no TTL")


@test
def a_keyspace_is_restored_unless_that_is_refused():
    """Breaks if keys are replaced without --overwrite, or if a refusal is
    unclear or leaves something behind."""
    with Cluster(1, 1) as c:
        scratch = use_scratch(c)
        c.set("k", b"old")
        ask(c, "backup", "backup")
        c.set("k", b"new")
        before = everything(c)
        done(c, *only("default", "default"), code=4, words="--overwrite")
        done(c, *only("db0", "x"), code=4, words="only default")
        done(c, *only("default", "a b"), code=2, words="keyspace name")
        done(c, "restore", "backup", "--into=x", code=2, words="--only")
        alone = subprocess.run(
            [*c.prefix, "PATH=", shutil.copy(program("coatcheck"), c.folder),
             "-e", c.endpoints, *only("default", "x")], capture_output=True)
        expect(b"needs the program coatcheckd" in alone.stderr, f"{alone}")
        is_as(c, before)
        ask(c, *only("default", "default", "--overwrite"))
        expect(c.get("k") == b"old", "it is replaced")
        expect(not os.listdir(scratch), "no files are left")


def read(path):
    try:
        with open(path) as file:
            return file.read()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def check_private(pid, workspace):
    expect(os.stat(workspace).st_mode & 0o777 == 0o700, "a private directory")
    held = "".join(map(os.path.realpath, glob.glob(f"/proc/{pid}/fd/*")))
    tcp = (read("/proc/net/tcp") + read("/proc/net/tcp6")).splitlines()
    expect("socket:" in held and
           not any(f"socket:[{row.split()[9]}]" in held for row in tcp),
           "the node has no TCP socket")


def kill_during_export(c, scratch, command):
    with subprocess.Popen(
            [*c.prefix, program("coatcheck"), "-e", c.endpoints, *command],
            stderr=subprocess.PIPE, preexec_fn=die_with_parent) as run:
        try:
            expect(any(b"step 2" in line for line in run.stderr), "it exports")
            run.send_signal(signal.SIGSTOP)
            node = int(read(f"/proc/{run.pid}/task/{run.pid}/children"))
            check_private(node, glob.glob(scratch + "/*")[0])
            done(c, *command, code=4, words="already running")
        finally:
            run.kill()
    wait_until(lambda: not read(f"/proc/{node}/cmdline"), 30, "the node dies")


@test(full=True)
def an_interrupted_restore_of_a_keyspace_resumes():
    """Breaks if the temporary node is exposed or outlives the command, or if a
    repeated command extracts again or skips keys that the target lacks."""
    with Cluster(1, 2) as c:
        scratch = use_scratch(c)
        run_all(Resp(c.nodes[1].redis_port),
                *[("SADD", f"k{i}", "x") for i in range(8000)])
        ask(c, "backup", "backup")
        kill_during_export(c, scratch, only("default", "a"))
        used = c.folder + "/backup/group-1"
        os.rename(used, used + ".hidden")
        done(c, *only("default", "a"), words="8000 keys restored")
        os.rename(used + ".hidden", used)
        for name in "bcd":
            ask(c, "keyspace", "create", name, "--keys-max=3000")
            done(c, *only("default", name), code=4, words="same command")
            ask(c, "keyspace", "alter", name, "--keys-max=0")
        ask(c, "-k", "b", "del", "k0")
        done(c, *only("default", "b"), code=4, words="--overwrite")
        done(c, *only("default", "b", "--overwrite"), words="resuming")
        ask(c, "keyspace", "drop", "c")
        done(c, *only("default", "c"), words="resuming")
        for name in "abc":
            expect(keys(c, name) == keys(c, "default"), f"{name} is complete")
        c.set("newer", b"1")
        shutil.rmtree(c.folder + "/backup")
        ask(c, "backup", "backup")
        done(c, *only("default", "d", "--overwrite"), words="8001 keys")
        os.utime(*glob.glob(scratch + "/*"), (0, 0))
        done(c, *only("default", "a"), code=4, words="has keys")
        expect(not os.listdir(scratch), "an abandoned directory is deleted")


@test(full=True)
def an_unreadable_source_does_not_discard_a_partial_restore():
    """Breaks if a retry during an outage deletes the earlier run's work."""
    with Cluster(1, 2) as c:
        scratch = use_scratch(c)
        run_all(Resp(c.nodes[1].redis_port),
                *[("SADD", f"k{i}", "x") for i in range(8000)])
        ask(c, "backup", "full")
        ask(c, "backup", "backup", "--base", "full")
        kill_during_export(c, scratch, only("default", "a"))
        os.rename(c.folder + "/full", c.folder + "/hidden")
        done(c, *only("default", "a"), code=4, words="same command")
        os.rename(c.folder + "/hidden", c.folder + "/full")
        os.remove(c.folder + "/full/group-1")  # a fresh start would need it
        done(c, *only("default", "a"), words="8000 keys restored")


def report(c, *command, code=0):
    return json.loads(done(c, "-o", "json", *command, code=code).text)


def expect_counts(said, **counts):
    for name in "keys", "failed", "vanished", "expired", "expired_fields":
        expect(int(said[name]) == counts.get(name, 0), f"{name}: {said}")


def lift_limit(c, keyspace):
    ask(c, "keyspace", "alter", keyspace, "--bytes-max=0")
    probe = "-k", keyspace, "run", "SETRANGE", "probe", str(2**21), "x"
    wait_until(lambda: not c.cli(*probe).code, 30, "the group has no limit")
    ask(c, "-k", keyspace, "del", "probe")


@contextlib.contextmanager
def application(c, *commands):
    r, stop = Resp(c.nodes[1].redis_port), threading.Event()

    def write():
        while not stop.is_set():
            r.pipeline(commands)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@test(ci=True)
def streams_come_back_while_the_application_appends():
    """Breaks if a conflict stops the restore, or if a key that is written under
    a temporary name loses entries, groups or its deadline."""
    with Cluster(1, 2) as c:
        use_scratch(c)
        r, names = Resp(c.nodes[1].redis_port), (b"a}\xff", "b{tag}")
        for name in names:
            run_all(r, *[("XADD", name, i + 1, "n", i) for i in range(6000)],
                    ("XGROUP", "CREATE", name, "g", 7))
        run_all(r, ("EXPIRE", names[1], 900000), ("SET", "z", 1))
        look = [command for name in names for command in (
            ("XRANGE", name, 0, 6000), ("PEXPIRETIME", name),
            ("XPENDING", name, "g"))] + [("DBSIZE",)]
        before = r.pipeline(look)
        ask(c, "backup", "backup")
        run_all(r, ("FLUSHALL",))
        with application(c, *[("XADD", name, "*", "n", 0) for name in names]):
            said = report(c, *only("default", "default", "--overwrite"))
        expect_counts(said, keys=3)
        expect(r.pipeline(look) == before, "all is back, and nothing else")


@test(ci=True)
def a_refused_key_is_named_and_stops_no_other():
    """Breaks if a refusal stops a restore or a load, or is reported as success,
    or if a repeated restore trusts what the first run has written."""
    with Cluster(1, 1) as c:
        scratch = use_scratch(c)
        run_all(Resp(c.nodes[1].redis_port), ("SET", "a", "good"),
                ("SET", "b\n", "x" * 2**21), ("RPUSH", "c", "x" * 2**21),
                *[("SET", f"k{i}", i) for i in range(5000)])
        ask(c, "backup", "backup")
        ask(c, "dump", "dump")
        for name in "xy":
            ask(c, "keyspace", "create", name, "--bytes-max=1M")
        restore = only("default", "x", "--overwrite")
        done(c, *restore, code=4, words=r'key "b\n"')
        expect_counts(report(c, *restore, code=4), keys=5001, failed=2)
        rows = read(*glob.glob(scratch + "/*/failed.jsonl")).splitlines()
        expect([json.loads(row)["key"] for row in rows] == ["b\n", "c"], rows)
        done(c, "-k", "y", "load", "--keep-going", "dump", code=4,
             words='line 3: key "c"')
        expect(keys(c, "x") == keys(c, "y"), "the load went on")
        for name in "xy":
            lift_limit(c, name)
        ask(c, "-k", "x", "set", "a", "garbage")
        expect_counts(report(c, *restore), keys=5003)
        ask(c, "-k", "y", "load", "--resume", "dump")
        expect(keys(c, "x") == keys(c, "y") == keys(c, "default"), "complete")
        ask(c, "keyspace", "create", "z", "--keys-max=2000", "--evict=oldest")
        said = json.loads(c.cli("-o", "json", *only("default", "z")).text)
        expect(int(said["keys"]) < 5003 == sum(
            int(said[n]) for n in ("keys", "vanished", "failed")), said)


@test(ci=True)
def a_conflict_does_not_stop_a_load():
    """Breaks if the error that a concurrent XADD causes stops the next rows."""
    with Cluster(1, 1) as c:
        rows = [{"key": "s", "type": "stream",
                 "elements": [[n, "f", "v"] for n in "21"]},
                {"key": "k", "value": "v"}]
        done(c, "load", "--window=1", "-", code=2, words='key "s"',
             stdin="\n".join(map(json.dumps, rows)).encode())
        expect(c.get("k") == b"v", "the next key is written")


@test(ci=True, plain="certificates were not valid yesterday")
def expired_keys_are_counted_or_get_their_remaining_time():
    """Breaks if keys or fields are left out silently, if they delete their
    successors, or if --remaining-ttl gives them the wrong time."""
    with Cluster(1, 1, start=False) as c:
        with_own_clocks(c)
        set_clock(c.nodes[1], "-1d")  # only the restore has today's date
        c.start()
        use_scratch(c)
        r, many = Resp(c.nodes[1].redis_port), range(3000)
        run_all(r, ("SET", "stays", 1), ("SET", "cart", "good", "EX", 3600),
                ("RPUSH", "list", *many), ("EXPIRE", "list", 3600),
                ("HSET", "all", "f", 1), ("HSET", "some", *many, "kept", 1),
                ("HEXPIRE", "all", 3600, "FIELDS", 1, "f"),
                ("HEXPIRE", "some", 3600, "FIELDS", 1500, *many[::2]))
        today, c.prefix = c.prefix, [
            *c.prefix, "ASAN_OPTIONS=verify_asan_link_order=0",
            *map("=".join, c.nodes[1].environment.items())]
        ask(c, "backup", "backup")
        c.prefix = today
        run_all(r, ("FLUSHALL",), ("MSET", "all", "new", "some", "new"))
        restore = only("default", "default", "--overwrite")
        done(c, *restore, words="3 keys were left out as expired")
        expect_counts(report(c, *restore), keys=2, expired=3,
                      expired_fields=1500)
        expect(c.get("all") == b"new" and r.ask("HLEN", "some") == 1, "left")
        expect_counts(report(c, *restore, "--remaining-ttl"), keys=5)
        left = [r.ask("TTL", "cart"), r.ask("TTL", "list"),
                *r.ask("HTTL", "all", "FIELDS", 1, "f")]
        expect(all(3000 < s - 86400 <= 3601 for s in left), left)
        expect(r.ask("TTL", "stays") == -1, "no deadline is added")


@test(ci=True)
def the_printed_grants_restore_the_rights_to_a_dropped_keyspace():
    """Breaks if a rule is missing or misquoted, or if a removed role or a rule
    that is in force is printed."""
    with Cluster(1, 1) as c:
        add(c, "root", "admin")
        c.prefix += ["env", "COATCHECK_USER=root", "COATCHECK_PASSWORD=sesame"]
        use_scratch(c)
        ask(c, "keyspace", "create", "orders")
        ask(c, "-k", "orders", "set", "k", "v")
        ask(c, "role", "add", "edited", "--read=default", "--write=orders/a $b")
        ask(c, "role", "add", "--read=orders/it's\\\né**", "--", "-odd")
        ask(c, "role", "add", "removed", "--read=orders")
        ask(c, "backup", "backup")
        ask(c, "role", "remove", "removed")
        ask(c, "role", "add", "later", "--read-write=orders")
        before = ask(c, "role", "list")
        ask(c, "keyspace", "drop", "orders")
        wait_until(lambda: len(settings(c)) == 1, 30, "the drop has finished")
        ask(c, "role", "grant", "edited", "--read=default")
        restore = only("orders", "orders", "--overwrite")
        script = done(c, *restore).err.partition("run:\n")[2]
        expect(len(report(c, *restore)["grants"]) == 3, script)
        subprocess.run(
            [*c.prefix, "bash", "-ec",
             'coatcheck() { "$0" --timeout=60000 "$@"; }\n' + script,
             program("coatcheck")], check=True, stdout=subprocess.DEVNULL)
        expect(ask(c, "role", "list") == before, script)
        expect(not report(c, *restore)["grants"], "nothing is left to grant")


@test(ci=True)
def a_refused_collection_keeps_its_current_value():
    """Breaks if the current key is deleted before its replacement is refused,
    or if the largest collections that are replaced atomically are refused."""
    with Cluster(1, 1) as c:
        use_scratch(c)
        r, large = Resp(c.nodes[1].redis_port), "x" * 50000
        run_all(r, ("RPUSH", "list", large), ("HSET", "hash", "f", large),
                ("EXPIRE", "hash", 9000), ("HSET", "fields", *range(1800)),
                ("HEXPIRE", "fields", 9000, "FIELDS", 900, *range(0, 1800, 2)),
                ("ZADD", "zset", *[f"{i:0120}" for i in range(1800)]))
        ask(c, "backup", "backup")
        ask(c, "keyspace", "create", "db1", "--bytes-max=2K")
        for key in "list", "hash":
            ask(c, "-k", "db1", "run", "SADD", key, "current")
        before, restore = keys(c, "db1"), only("default", "db1", "--overwrite")
        expect_counts(report(c, *restore, code=4), failed=4)
        expect(keys(c, "db1") == before, "nothing has changed")
        lift_limit(c, "db1")
        expect_counts(report(c, *restore), keys=4)
        look = [("PEXPIRETIME", "hash"), ("LRANGE", "list", 0, -1),
                ("HPEXPIRETIME", "fields", "FIELDS", 1, 0), ("ZCARD", "zset")]
        expect(r.pipeline(look) == r.pipeline([("SELECT", 1), *look])[1:],
               "all is back")


@test(ci=True)
def a_repeated_restore_removes_the_temporary_key():
    """Breaks if the key outlives a killed run and one that has no conflict."""
    with Cluster(1, 1) as c:
        use_scratch(c)
        r = Resp(c.nodes[1].redis_port)
        run_all(r, *[("XADD", "s", i + 1, "n", i) for i in range(10000)])
        ask(c, "backup", "backup")
        restore = only("default", "default", "--overwrite")
        with application(c, ("XADD", "s", "*", "n", 0)), subprocess.Popen(
                [*c.prefix, program("coatcheck"), "-e", c.endpoints, *restore],
                stderr=subprocess.DEVNULL, preexec_fn=die_with_parent) as run:
            while run.poll() is None and not r.ask("KEYS", "coatcheck-*"):
                pass
            run.kill()
        expect_counts(report(c, *restore), keys=1)
        expect(r.ask("KEYS", "*") == [b"s"], "only the stream is left")


@test(full=True)
def a_refused_hash_leaves_nothing_to_the_next_key():
    """Breaks if the elements that were buffered for sorting outlive it."""
    first = [[f"a{i}", "x" * 2**20] for i in range(5)]
    last = [["huge", "x" * 2**24], *[[f"b{i}", "x"] for i in range(1000)]]
    rows = [{"key": "a", "elements": first, "more": True},
            {"key": "a", "elements": last, "from": 5},
            {"key": "b", "elements": [["f", "v"]]}]
    text = "\n".join(json.dumps(row | {"type": "hash"}) for row in rows)
    with Cluster(1, 1) as c:
        done(c, "load", "--keep-going", "-", code=2, words='key "a"',
             stdin=text.encode())
        expect(Resp(c.nodes[1].redis_port).ask("HKEYS", "b") == [b"f"], "b")


@test(ci=True)
def a_conflict_does_not_stop_the_load_of_an_rdb_file():
    """Breaks if a key that changes between its parts stops the next keys, or if
    --resume skips it."""
    with Cluster(1, 1) as c:
        path = file_of(c, record("list", ["v"] * 100000), record("k", "v"))
        with application(c, *[("SET", "list", "other")] * 20):
            ran = c.cli("load", "--window=1", path)
        expect(c.get("k") == b"v", ran.err)
        if ran.code:  # unless the application was starved throughout
            expect(ran.code == 2 and 'key "list"' in ran.err, ran.err)
            ask(c, "load", "--resume", path)
            expect("100000" in ask(c, "run", "LLEN", "list"), "it is whole")
