"""test_dump.py - a dump of everything, and a cluster made from it."""
import json
import os
import resource
import signal
import subprocess
import time

from backups.test_backup import ask, everything
from cluster import PATIENT, Cluster, expect, program, wait_until
from harness import test
from proxy import one_behind


def rows(path):
    with open(path, encoding="utf-8") as f:
        return [json.loads(line) for line in f]


def keys_of(c, keyspace):
    """{key: (value, whether it expires)}"""
    done = c.cli("-k", keyspace, "dump", "-")
    expect(done.code == 0, f"dump: {done.err}")
    found = [json.loads(line) for line in done.text.splitlines()]
    return {r["key"]: (r["value"], "deadline_ms" in r) for r in found}


@test
def all_keyspaces_come_back_as_they_were():
    """Breaks if a load puts keys in the wrong keyspace, gives permanent keys a
    deadline, or loses a keyspace's limits."""
    spaces = ["default", "carts", "limited", "counted", "one", "empty"]
    with Cluster(3, 4) as c:
        for more in (["carts", "--default-ttl", "30m"],
                     ["limited", "--keys-max", "40", "--bytes-max", "1M"],
                     ["counted", "--keys-max", "0"],
                     ["one", "--together"],
                     ["empty", "--multi-key", "per-key"]):
            done = c.cli("keyspace", "create", *more)
            expect(done.code == 0, f"create {more}: {done.err}")
        for k in spaces[:-1]:
            words = [w for i in range(20) for w in (f"{k}-{i}", f"v{i}")]
            done = c.cli("-k", k, "mset", *words)
            expect(done.code == 0, f"mset in {k}: {done.err}")
        expect(c.cli("-k", "carts", "persist", "carts-7").code == 0, "persist")
        before = {k: keys_of(c, k) for k in spaces}
        settings = c.cli("keyspace", "list").text
        path = os.path.join(c.folder, "all")
        done = c.cli("dump", "--all-keyspaces", path)
        expect(done.code == 0, f"dump: {done.err}")
        with open(path, "rb") as f:
            dumped = f.read()
    expect(before["carts"]["carts-7"] == ("v7", False), "it never expires")
    expect(before["carts"]["carts-8"] == ("v8", True), "others do")
    with Cluster(1, 7) as c:
        path = os.path.join(c.folder, "all")
        with open(path, "wb") as f:
            f.write(dumped)
        done = c.cli("load", path)
        expect(done.code == 0, f"load: {done.err}")
        expect({k: keys_of(c, k) for k in spaces} == before, "all is back")
        expect(c.cli("keyspace", "list").text == settings, "settings too")
        done = c.cli("keyspace", "alter", "counted", "--keys-max", "100")
        expect(done.code == 0, f"it can still be limited: {done.err}")
        done = c.cli("load", path)
        expect(done.code == 4 and "counted" in done.err,
               f"other settings are told: {done.code} {done.err}")


@test
def a_dump_leaves_out_no_keyspace_unless_told():
    """Breaks if a file that lacks databases passes for all data, or if a dump
    that would lose nothing is refused."""
    with Cluster(1, 2) as c:
        path = os.path.join(c.folder, "keys")
        must(c, "set", "setting", "1")
        must(c, "keyspace", "create", "db15")
        must(c, "dump", "-")
        must(c, "-k", "db15", "run", "RPUSH", "queue", "mail")
        for more in [], ["--stale"], ["--prefix", "q"]:
            done = c.cli("dump", path, *more)
            expect(done.code == 2 and "-k db15" in done.err, done.err)
            expect(not os.path.exists(path), "nothing is written")
        for more in ["--prefix", "s"], ["-k", "default"], ["--all-keyspaces"]:
            expect('"setting"' in c.cli("dump", "-", *more).text, more)
        done = c.cli("load", "-", stdin=b'{"keyspace":"a","default_ttl":9}')
        expect(done.code == 2 and "default_ttl_ms" in done.err, done.err)


@test
def the_default_keyspace_is_no_exception():
    """Breaks if permanent keys expire after a load, or if a load changes a
    default TTL that is already set."""
    with Cluster(1, 2) as c:
        path = os.path.join(c.folder, "all")

        def ttl(time):
            done = c.cli("keyspace", "alter", "default", "--default-ttl", time)
            expect(done.code == 0, f"alter: {done.err}")

        def load(code):
            done = c.cli("load", path)
            expect(done.code == code, f"load: {done.code} {done.err}")
            expect(code == 0 or "default" in done.err, f"told: {done.err}")

        expect(c.cli("set", "a", "1").code == 0, "set")
        expect(c.cli("dump", "--all-keyspaces", path).code == 0, "dump")
        ttl("30m")
        load(4)
        expect(c.cli("ttl", "a").text.strip() == "never", "it never expires")
        expect(c.cli("dump", "--all-keyspaces", path).code == 0, "dump again")
        load(0)
        ttl("7d")
        load(4)
        ttl("0")
        load(0) # no default TTL is set now, as in a new cluster
        expect("1800000" in c.cli("-o", "json", "keyspace", "list").text,
               "the file's is set")
        expect(c.cli("ttl", "a").text.strip() == "never", "it still does not")


@test
def a_dump_of_one_keyspace_keeps_what_never_expires():
    """Breaks if the default TTL is applied to permanent keys from a dump, or
    is not applied to rows that specify no expiry."""
    with Cluster(1, 2) as c:
        path = os.path.join(c.folder, "one")

        def do(*words, **how):
            done = c.cli(*words, **how)
            expect(done.code == 0, f"{words}: {done.err}")
            expect("ignoring" not in done.err, f"{words}: {done.err}")
            return done.text

        do("keyspace", "create", "carts", "--default-ttl", "30m")
        do("keyspace", "create", "plain")
        do("keyspace", "alter", "default", "--default-ttl", "30m")
        wanted = {"stays": ("1", False), "goes": ("2", True)}
        for k in ("carts", "default"):
            where = ["-k", k]
            do(*where, "mset", "stays", "1", "goes", "2")
            do(*where, "persist", "stays")
            do(*where, "dump", path)
            do(*where, "load", path)
            expect(keys_of(c, k) == wanted, f"{k}: {keys_of(c, k)}")
        do("-k", "plain", "load", path)
        expect(keys_of(c, "plain") == wanted, "also without a default ttl")
        expect("persist" not in do("-k", "plain", "dump", "-"), "not said")
        do("-k", "carts", "load", "-", stdin=b'{"key":"new","value":"3"}')
        expect(keys_of(c, "carts")["new"] == ("3", True), "the default holds")
        do("-k", "carts", "load", "-",
           stdin=b'{"key":"twice","value":"4","persist":true}\n'
                 b'{"key":"twice","value":"5","ttl_ms":600000}\n')
        expect(keys_of(c, "carts")["twice"] == ("5", True), "the later row")


@test(full=True)
def a_load_waits_for_a_pipe_that_stalls():
    """Breaks if rows are held back or time out while the input pipe stalls, or
    if an error is reported only when more input arrives."""
    with Cluster(1, 1) as c:
        def begin(*options):
            child = subprocess.Popen(
                [program("coatcheck"), "-e", c.nodes[1].endpoint, *options,
                 "load", "-"], stdin=subprocess.PIPE, stderr=subprocess.PIPE,
                bufsize=0)
            child.stdin.write(b'{"key":"first","value":"1"}\n')
            return child

        expect(c.cli("set", "a", "1").code == 0, "set")
        with begin("--timeout", "4000") as child:
            wait_until(lambda: c.cli("get", "first").code == 0, 30,
                       "the first row is written")
            time.sleep(4.5)
            _, said = child.communicate(b'{"key":"second","value":"2"}\n', 60)
            expect(child.returncode == 0, said.decode())
        expect(c.cli("get", "second").code == 0, "the second row is written")
        with begin("-k", "nowhere") as child:
            wait_until(lambda: child.poll() is not None, 30, "it ends")
            said = child.stderr.read().decode()
            expect(child.returncode and "load: line 1" in said, said)


@test(full=True)
def a_dump_that_is_killed_leaves_the_one_before():
    """Breaks if an interrupted dump destroys the previous file, or cannot be
    resumed."""
    with Cluster(1, 2) as c:
        path = os.path.join(c.folder, "keys")
        rows_in = os.path.join(c.folder, "rows")
        with open(rows_in, "w", encoding="utf-8") as f:
            for i in range(150000):
                f.write(f'{{"key":"k{i:06}","value":"{"v" * 100}"}}\n')
        expect(c.cli("set", "a", "1").code == 0, "set")
        expect(c.cli("dump", path).code == 0, "the first dump")
        expect(c.cli("load", rows_in).code == 0, "load")
        endpoint = c.nodes[1].endpoint
        child = subprocess.Popen([program("coatcheck"), "-e", endpoint, "dump",
                                  path], stderr=subprocess.DEVNULL)
        wait_until(lambda: os.path.exists(path + ".dumped") or
                   child.poll() is not None, 60, "some of it is remembered")
        child.send_signal(signal.SIGKILL)
        child.wait()
        # Resume, unless the dump finished before the kill.
        if os.path.exists(path + ".dumped"):
            expect(rows(path) == [{"key": "a", "value": "1"}], "as it was")
        done = c.cli("dump", path, "--resume")
        expect(done.code == 0, f"resume: {done.err}")
        expect([r["key"] for r in rows(path)] ==
               ["a"] + [f"k{i:06}" for i in range(150000)],
               "all keys, each once")


@test(full=True, plain="its proxies look into frames")
def a_dump_of_all_does_not_go_by_an_old_map():
    """Breaks if a good file is replaced by one that lacks a keyspace."""
    with one_behind() as c:
        done = c.cli("dump", "--all-keyspaces", "-", endpoint=3)
        expect(done.code == 0, f"dump: {done.err}")
        expect('"keyspace":"young","key":"k"' in done.text, done.text)


@test(full=True)
def a_dump_of_all_needs_the_meta_group():
    """Breaks if a dump trusts a keyspace list that the meta group has not
    confirmed."""
    with Cluster(3, 1, replicas=1) as c:
        path = os.path.join(c.folder, "all")
        c.set("k", b"v")
        home = c.homes()[1]
        for number in set(c.nodes) - {home}:
            c.nodes[number].kill()
        done = c.cli("--timeout", "3000", "dump", "--all-keyspaces", path,
                     endpoint=home)
        expect(done.code == 3 and "did not confirm" in done.err, done.err)
        expect(not os.path.exists(path), "nothing is written")
        expect(c.cli("dump", path, endpoint=home).code == 0, "one keyspace")


def must(c, *words, **how):
    done = c.cli(*words, **how)
    expect(done.code == 0, f"{words}: {done.code} {done.err}")
    return done


def interrupt(c, path, keyspace, *words):
    """Fills `keyspace` with over 50,000 keys, and runs a dump that a file size
    limit interrupts within that keyspace. Its last cursor is at a hash, where
    it has read the next keys ahead."""
    def limit():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))
    row = f'{{"keyspace":"{keyspace}","key":"k00000","value":"v"}}\n'
    size = 51000 * len(row)
    large = json.dumps({"key": "large", "value": "v" * size})
    lines = [f'{{"key":"k{i:05}","value":"v"}}' for i in range(50001)]
    lines[49999] = '{"key":"k49999","type":"hash","elements":[["f","v"]]}'
    must(c, "-k", keyspace, "load", "-",
         stdin="\n".join([*lines, large]).encode())
    done = subprocess.run([*c.prefix, program("coatcheck"), *PATIENT, "-e",
                           c.endpoints, *words, path], preexec_fn=limit,
                          capture_output=True)
    expect(done.returncode and os.path.exists(path + ".dumped"), done.stderr)


def goes_on_only_where_it_was(*words):
    def refused(c, why):
        done = c.cli(*words, path, "--resume")
        expect(done.code == 2 and "does not match" in done.err,
               f"{why}: {done.code} {done.err}")
    with Cluster(1, 1) as c:
        path = os.path.join(c.folder, "all")
        for name in "ab":
            must(c, "keyspace", "create", name)
        interrupt(c, path, "a", *words)
        kept = {}
        for name in (path + ".part", path + ".dumped"):
            with open(name, "rb") as f:
                kept[name] = f.read()

        def put_back(lines):
            for name, data in kept.items():
                if name.endswith(".dumped"):
                    data = b"".join(data.splitlines(True)[:lines])
                with open(name, "wb") as f:
                    f.write(data)
        # The previous release wrote only the first line of the .dumped file.
        for lines in (1, None):
            put_back(lines)
            must(c, *words, path, "--resume")
            expect(sum("key" in r for r in rows(path)) == 50002, "each once")
        put_back(None)
        # Skip the second cluster in a secure run, where the test's clients
        # trust only one cluster at a time.
        if not c.has_user:
            with Cluster(1, 1) as other:
                must(other, "keyspace", "create", "a")
                refused(other, "another cluster")
        must(c, "keyspace", "drop", "a")
        must(c, "keyspace", "create", "a")
        refused(c, "another keyspace of that name")


@test(full=True)
def a_dump_of_all_goes_on_only_where_it_was():
    """Breaks if keyspaces are left out, or keys of two clusters are mixed."""
    goes_on_only_where_it_was("dump", "--all-keyspaces")


@test
def a_dump_of_one_goes_on_only_where_it_was():
    """Breaks if a resumed dump skips keys that were read ahead, or mixes two
    keyspaces that had the same name."""
    goes_on_only_where_it_was("-k", "a", "dump")


@test
def a_dump_that_cannot_read_collections_resumes_before_them():
    """Breaks if --resume skips keys that were listed but not written. Without a
    snapshot, collections need a second session, and so more open files."""
    with Cluster(1, 1) as c:
        path, usual, stops = os.path.join(c.folder, "keys"), c.prefix, 0
        must(c, "mset", "a", "1", "c", "3")
        must(c, "run", "HSET", "b", "f", "2")
        for limit in range(10, 24):
            c.prefix = [*usual, "prlimit", f"--nofile={limit}"]
            c.cli("dump", "--stale", path)
            c.prefix = usual
            if os.path.exists(path + ".part"):
                stops += 1
                must(c, "dump", path, "--resume")
                expect([r["key"] for r in rows(path)] == ["a", "b", "c"],
                       f"with {limit} files: {rows(path)}")
        # At the first stop, it cannot even open the file for its cursor.
        expect(stops > 1, f"only {stops} limits stop the dump at the hash")


@test
def a_dump_of_all_keyspaces_has_their_streams():
    """Breaks if `load` leaves a stream off, or changes an existing one."""
    with Cluster(1, 1) as c, Cluster(1, 1) as new:
        for name in "orders", "own":
            ask(c, "keyspace", "create", name)
            ask(c, "keyspace", "alter", name, "--stream=1h")
        ask(c, "keyspace", "alter", "default", "--stream=2h",
            "--stream-with=previous")
        c.set("k", b"v")
        ask(new, "keyspace", "create", "own")
        ask(new, "keyspace", "alter", "own", "--stream=3h")
        loaded = new.cli("load", "-", stdin=everything(c).encode())
        expect(loaded.code == 0, f"load: {loaded.err}")
        ask(c, "keyspace", "alter", "own", "--stream=3h")
        want, got = ({k["name"]: k | {"id": 0} for k in json.loads(
            ask(each, "-o", "json", "keyspace", "list"))} for each in (c, new))
        expect(got == want, f"{got}, not {want}")
