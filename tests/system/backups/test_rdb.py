"""test_rdb.py - data from real servers and back to them: RDB files, DUMP and
RESTORE, MIGRATE."""
import glob
import gzip
import os
import random
import signal
import subprocess
import tarfile
import time

from cluster import (Cluster, die_with_parent, expect, free_base_port, program,
                     wait_until)
from harness import test
from real_servers import REDIS_7, VALKEY_9, RealRedis
from resp import Error, Resp
from security.test_users import add, done, guarded, log_in

PLAIN = "a real server connects without TLS"
FAR = 4102444800000
DATABASES = 0, 5
NUMBERS = [sign * (1 << bits) for bits in (0, 4, 7, 12, 15, 23, 31, 62)
           for sign in (1, -1)]
# A listpack changes the encoding of a string near each of these sizes.
TEXTS = [b"t" * size for size in (0, 63, 64, 125, 126, 4095, 4096, 16377,
                                  16378, 16379, 70000)]
# REFUSED lists, for each real server, the keys whose DUMP from us it cannot
# restore: see docs/reference/redis-types.md.
GROUPS = b"stream 6", b"stream 2500"
FIELDS = b"fields 6", b"fields 2500"
REFUSED = {"redis-server=6.2": (*GROUPS, b"stream empty"), REDIS_7: GROUPS,
           "redis-server=7.2": (), "redis-server=7.4": (),
           "redis-server=8": (b"stream 16378",),
           "valkey-server=9.0": FIELDS,
           VALKEY_9: (*FIELDS, b"stream 16378")}
LIBRARY = "#!lua name=kept\n" \
    "redis.register_function('answer', function() return 42 end)"


def run(r, commands):
    wrong = [got for got in r.pipeline(commands) if isinstance(got, Error)]
    expect(not wrong, f"{wrong[:3]}")


def has(r, command):
    return r.ask("COMMAND", "INFO", command) != [None]


def flat(pairs):
    return [word for pair in pairs for word in pair]


def streams(n):
    key = f"stream {n}"
    yield from (["XADD", key, f"{1 + i // 3}-{i % 3 * 70000}", "f", i,
                 *(["odd", "x"] if i % 7 == 1 else [])] for i in range(n))
    yield ["XGROUP", "CREATE", key, "busy", 0]
    yield ["XGROUP", "CREATE", key, "idle", "$"]
    for name, count in ("ann", n // 2), ("bob", 1), ("ann", n // 3):
        yield ["XREADGROUP", "GROUP", "busy", name, "COUNT", count, "STREAMS",
               key, ">"]
    yield ["XCLAIM", key, "busy", "cat", 0, "1-70000", "RETRYCOUNT", 7]
    yield ["XDEL", key, "1-0"]  # the entry stays pending


def fill(r):
    """Every type, in each of its encodings."""
    commands = [["SET", f"number {n}", n] for n in NUMBERS] + [
        ["SET", b"binary \xff\0", random.Random(1).randbytes(300000)],
        ["SET", "compressed", "abc" * 9000], ["SET", "empty", ""],
        ["PFADD", "visitors", *range(100)],
        ["RPUSH", "sizes", *NUMBERS, *TEXTS],
        *(["XADD", f"stream {len(text)}", "18446744073709551615-1", "f", text]
          for text in TEXTS),
        ["XGROUP", "CREATE", "stream empty", "g", "$", "MKSTREAM"],
        ["XADD", "stream plain", "1-1", "f", "v"],
        ["ZADD", "scores", *flat((s, s) for s in ("inf", "-inf", "1e-300", 0.1,
                                                  2 ** 53))]]
    for width in 15, 31, 62:
        commands.append(["SADD", f"intset {width}", -1, (1 << width) - 1])
    for n in 6, 2500:
        names = [f"m{i}" for i in range(n)]
        commands += [
            ["RPUSH", f"list {n}", *names], ["SADD", f"set {n}", *names],
            ["HSET", f"hash {n}", *flat(enumerate(names))],
            ["ZADD", f"zset {n}", *flat((i / 7, m)
                                        for i, m in enumerate(names))],
            ["PEXPIREAT", f"list {n}", FAR + n], *streams(n)]
        if has(r, "HPEXPIREAT"):
            commands += [["HSET", f"fields {n}", *flat(enumerate(names))]] + [
                ["HPEXPIREAT", f"fields {n}", FAR + i, "FIELDS", 1, i]
                for i in range(1, n, 2)]
    run(r, commands + [["PEXPIREAT", "empty", FAR]])


def stream_of(r, key, details):
    """Returns a stream's state. `details` adds the fields that Redis 6.2
    lacks."""
    def pick(pairs, names, more=""):
        found = dict(zip(pairs[::2], pairs[1::2]))
        return [found[name.encode()]
                for name in (names + " " + more * details).split()]

    def group(g):
        *facts, consumers = pick(g, "name last-delivered-id pending") + \
            pick(g, "", "entries-read") + pick(g, "consumers")
        return facts, [pick(x, "name seen-time pending") for x in consumers]

    groups, *facts = pick(
        r.ask("XINFO", "STREAM", key, "FULL", "COUNT", 0),
        "groups entries length last-generated-id",
        "entries-added max-deleted-entry-id")
    return facts, list(map(group, groups))


def value_of(r, key, details):
    kind = r.ask("TYPE", key)
    if kind == "stream":
        return stream_of(r, key, details)
    if kind == "zset":
        got = r.ask("ZRANGE", key, 0, -1, "WITHSCORES")
        return list(zip(got[::2], map(float, got[1::2])))
    if kind == "hash":
        got = r.ask("HGETALL", key)
        fields = sorted(got[::2])
        return dict(zip(got[::2], got[1::2])), key.startswith(b"fields") and \
            r.ask("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
    if kind == "set":
        return set(r.ask("SMEMBERS", key))
    return r.ask("GET", key) if kind == "string" else \
        r.ask("LRANGE", key, 0, -1)


def contents(r, details=True):
    """Returns all values and TTLs. TTLs are rounded to years, because Redis
    6.2 has no PEXPIRETIME and MIGRATE sends relative times."""
    return {key: (value_of(r, key, details), r.ask("TTL", key) // 31536000)
            for key in r.ask("KEYS", "*")}


def expect_same(got, wanted):
    wrong = [key for key in {*got, *wanted} if got.get(key) != wanted.get(key)]
    expect(wanted and not wrong, "".join(
        f"\n{key}: {str(got.get(key))[-300:]}"
        f"\n  not {str(wanted.get(key))[-300:]}" for key in wrong[:3]))


def save(real):
    r = Resp(real.port)
    expect(r.ask("SAVE") == "OK", "SAVE")
    return os.path.join(real.folder, "dump.rdb")


def load(c, *arguments, code=0, says="", **how):
    return done(c, "load", *arguments, code=code, words=says, **how)


@test(ci=True)
def a_long_bitmap_needs_no_value_limit():
    """Breaks if a string that SETBIT can store is refused, is stored with its
    zeroes, or loses its deadline. Redis compresses it, and `dump` does not."""
    bits = {"long": [0, 7, 2 ** 20 - 1, 2 ** 20, 1100000000],
            "timed": [5, 2 ** 27]}
    with RealRedis(REDIS_7) as real, Cluster(1, 1) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        run(theirs, [*(["SETBIT", k, bit, 1] for k in bits for bit in bits[k]),
                     ["SETBIT", "timed", 2 ** 27 + 80, 0], ["SET", "empty", ""],
                     ["PEXPIREAT", "timed", FAR]])
        done(c, "keyspace", "alter", "default", "--default-ttl", "1h")
        run(ours, [["RPUSH", "long", "is replaced"]])

        def has(key):
            asks = [(name, key) for name in ("STRLEN", "BITCOUNT",
                                             "PEXPIRETIME")]
            asks += [("GETBIT", key, bit) for bit in bits.get(key, ())]
            got = ours.pipeline(asks)
            expect(got == theirs.pipeline(asks), f"{key}: {got}")

        load(c, save(real), says="2 strings are longer")
        for key in "long", "timed", "empty":
            has(key)
        expect(ours.ask("MEMORY", "USAGE", "long") < 1 << 20, "it is sparse")
        run(ours, [["DEL", "long"]])
        own = os.path.join(c.folder, "own.rdb")
        done(c, "dump", "--rdb", "redis-7.0", "--skip-unsupported", own)
        run(ours, [["DEL", "timed"]])
        load(c, own)
        has("timed")


def there_and_back(package):
    """Breaks if a key changes on its way through an RDB file, or through DUMP
    and RESTORE in either direction."""
    with RealRedis(package) as real, Cluster(1, 2) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        new = has(theirs, "FCALL")
        fill(theirs)
        run(theirs, [["SELECT", 5], *streams(6), ["SELECT", 0]] +
            [["FUNCTION", "LOAD", LIBRARY]] * new)
        run(ours, [["RPUSH", "set 2500", "is replaced"]])
        load(c, save(real))
        for database in reversed(DATABASES):
            for r in theirs, ours:
                run(r, [["SELECT", database]])
            wanted = contents(theirs, new)
            expect_same(contents(ours, new), wanted)
        expect(ours.ask("PEXPIRETIME", "list 2500") == FAR + 2500, "deadline")
        expect(not new or ours.ask("FCALL", "answer", 0) == 42, "the library")

        def copy(source, target, refused=()):
            for key in wanted:
                ttl, payload = source.pipeline([["PTTL", key], ["DUMP", key]])
                got = target.ask("RESTORE", key, max(ttl, 0), payload,
                                 "REPLACE")
                expect(got == "OK" or key in refused, f"{key}: {got}")
            expect_same(contents(target, new), wanted)

        # Make the real server fully validate the payloads of our DUMP.
        run(theirs, [["CONFIG", "SET", "sanitize-dump-payload", "yes"]])
        copy(theirs, ours)
        copy(ours, theirs, REFUSED[package])


def register(package, full):
    def run_test():
        there_and_back(package)
    run_test.__doc__ = there_and_back.__doc__
    run_test.__name__ = "data_comes_from_and_returns_to_" + \
        package.replace("-server=", "_").replace(".", "_")
    test(run_test, full=full)


for each in REFUSED:
    register(each, full=each != REDIS_7)


@test
def a_file_is_verified_before_anything_is_written():
    """Breaks if a bad file is loaded in part, or if an option of load does not
    apply to RDB files."""
    with RealRedis(REDIS_7, "--databases", "20") as real, Cluster(1, 1) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        soon = int(time.time() * 1000) + 300
        run(theirs, [["SET", "a", "value"], ["RPUSH", "b", 1],
                     ["SET", "over", 1, "PXAT", soon]])
        with open(save(real), "rb") as f:
            good = f.read()
        load(c, "-", stdin=good[:-12], code=2, says="truncated")
        load(c, "-", stdin=good.replace(b"value", b"VALUE"), code=2,
             says="checksum is wrong")
        run(theirs, [["RPUSH", "huge", "x" * ((16 << 20) + 1)],
                     *[["XADD", "wide", "*", "f", i] for i in range(1500)],
                     ["XGROUP", "CREATE", "wide", "g" * 2001, 0],
                     ["SELECT", 17], ["SET", "high", 1]])
        path = save(real)
        said = load(c, path, code=4, says="2 of its records").err
        expect(all(word in said for word in
                   ('"wide"', '"high"', "value-limit 32M")), said)
        expect(ours.ask("DBSIZE") == 0, "nothing is written")
        wait_until(lambda: time.time() * 1000 > soon, 5, "the key expires")
        load(c, path, "--skip-unsupported", says="3 unsupported")
        expect(sorted(ours.ask("KEYS", "*")) == [b"a", b"b"], "the rest")
        load(c, path, "--database", "17", "-k", "default")
        expect(ours.ask("GET", "high") == b"1", "database 17")
        expect(c.cli("keyspace", "create", "db1", "--default-ttl",
                     "1h").code == 0,
               "a keyspace")
        load(c, "-", "-k", "db1", stdin=gzip.compress(good),
             says="1 keys had expired" * (b"over" in good))
        expect(ours.pipeline([["SELECT", 1], ["TTL", "a"], ["TTL", "b"]]) ==
               ["OK", -1, -1], "keys get no default TTL")


@test
def a_wrong_file_is_named():
    """Breaks if loading nothing, or only a part of the data, looks like
    success, or if an error gives advice that cannot help."""
    with RealRedis(REDIS_7, "--appendonly", "yes") as real, Cluster(1, 1) as c:
        run(Resp(real.port), [["RPUSH", "a", *range(2500)],
                              ["FUNCTION", "LOAD", LIBRARY]])
        path = save(real)
        said = load(c, path, says="1 function library was loaded").err
        expect("warning" not in said, said)
        load(c, path, "--database", "5", code=2, says="no keys in database 5")
        said = load(c, path, "-k", "nope", code=2, says="keyspace create").err
        expect("may be" not in said, said)
        done(c, "restore", path, code=4, words="coatcheck load")

        base, incr, manifest = sorted(glob.glob(f"{real.folder}/append*/*"))
        for options in [], ["--dry-run"]:
            load(c, base, *options, code=4, says=".incr.aof files")
            load(c, base, *options, "--skip-unsupported", says=".incr.aof")
            for folder in os.path.dirname(base), real.folder:
                load(c, folder, *options, code=2, says="run SAVE")
        load(c, incr, code=2, says="it is an append-only file")
        load(c, manifest, code=2, says="manifest of an append-only file")
        backup = f"{real.folder}/backup"
        done(c, "backup", backup)
        load(c, f"{backup}/manifest", code=2, says="coatcheck restore")
        for form in tarfile.GNU_FORMAT, tarfile.PAX_FORMAT:
            with tarfile.open(f"{backup}.tgz", "w:gz", format=form) as archive:
                archive.add(path)
            load(c, f"{backup}.tgz", code=2, says="tar archive")
        os.truncate(path, 0)
        load(c, path, code=2, says="truncated")
        load(c, "-", stdin=b"REDI", code=2, says="truncated")
        os.rename(path, f"{real.folder}/empty.jsonl")
        load(c, f"{real.folder}/empty.jsonl", says="0 keys")
        left = glob.glob(f"{real.folder}/**/*.loaded", recursive=True)
        expect(not left, f"{left}")


@test(full=True)
def what_redis_8_adds_is_loaded_or_named():
    """Breaks if the parser loses its place after a type that we do not have."""
    with RealRedis("redis-server=8") as real, Cluster(1, 1) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        run(theirs, [
            ["VADD", "vectors", "VALUES", 1, 1, "a"],
            ["ARSET", "array", 0, "x", 1, 3.5, "long" * 9],
            ["ARINSERT", "ring", "x", "y"],
            ["XADD", "s", "1-1", "f", "v"], ["XGROUP", "CREATE", "s", "g", 0],
            ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"],
            ["XNACK", "s", "g", "FAIL", "IDS", 1, "1-1"],
            ["XADD", "s", "IDMP", "producer", "once", "*", "f", "v"]])
        path = save(real)
        load(c, path, code=4, says='"vectors" in database 0: it is module data '
             "(vectorset)")
        load(c, path, "--skip-unsupported", says="3 unsupported")
        expect(ours.ask("XLEN", "s") == 2, "the entries")
        expect(ours.ask("XAUTOCLAIM", "s", "g", "d", 10 ** 9, 0, "JUSTID")[1] ==
               [b"1-1"], "a released entry can be claimed at once")


@test(plain=PLAIN)
def migrate_and_cluster_import_bring_keys_in():
    """Breaks if a tool that sends RESTORE fails, if a restored list wakes no
    client, or if the error for a large payload suggests no alternative."""
    with RealRedis() as real, Cluster(1, 2) as c, \
            RealRedis(REDIS_7, "--cluster-enabled", "yes", "--cluster-port",
                      str(free_base_port(1) + 14)) as clustered:
        port = c.nodes[1].seed_port
        theirs, ours, waiter = Resp(real.port), Resp(port), Resp(port)
        fill(theirs)
        theirs.ask("DEL", b"binary \xff\0")  # redis-cli cuts a key at a NUL
        wanted = contents(theirs)
        ran = subprocess.run(
            ["redis-cli", "--cluster", "import", f"127.0.0.1:{port}",
             "--cluster-from", f"127.0.0.1:{real.port}"], capture_output=True,
            timeout=120)
        expect(ran.returncode == 0, f"{ran.stdout[-500:]} {ran.stderr}")
        expect_same(contents(ours), wanted)

        # A cluster node migrates with RESTORE-ASKING.
        node = Resp(clustered.port)
        run(node, [["CLUSTER", "ADDSLOTSRANGE", 0, 16383]])
        wait_until(lambda: node.ask("RPUSH", "jobs", "x") == 1, 30, "a cluster")
        waiter.send("BLPOP", "jobs", 0)
        run(node, [["MIGRATE", "127.0.0.1", port, "jobs", 0, 30000]])
        expect(waiter.read() == [b"jobs", b"x"], "the list arrives")
        for size in (16 << 20) - 5, (16 << 20) + 1:
            said = ours.ask("RESTORE", "k", 0, bytes(size))
            expect("16 MiB" in said and said.endswith("coatcheck load"), said)


@test(full=True, plain=PLAIN)
def large_values_are_migrated_and_restored():
    """Breaks if a value that is too large for one step is refused, changes on
    its way through the coordinator, or is restored in part."""
    def each(r, n, call):
        run(r, [["EVAL", f"for i = 1, {n} do redis.call({call}) end", 0]])

    with RealRedis() as real, Cluster(1, 2) as c:
        port = c.nodes[1].redis_port
        theirs, ours = Resp(real.port), Resp(port, seconds=120)
        each(theirs, 250000, "'ZADD', 'board', i % 1000, 'player:' .. i")
        each(theirs, 40000, "'RPUSH', 'ones', 1")  # DUMP is only 1 KiB
        each(theirs, 20000, "'XADD', 'log', i, 'f', i")
        run(theirs, [["PEXPIREAT", "board", FAR],
                     ["XGROUP", "CREATE", "log", "g", 0],
                     ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "log", ">"]])
        wanted = contents(theirs)
        migrate = ["MIGRATE", "127.0.0.1", port, "", 0, 60000, "COPY", "KEYS",
                   "ones", "board", "log"]
        run(theirs, [migrate])
        expect_same(contents(ours), wanted)
        expect("BUSYKEY" in theirs.ask(*migrate), "the keys exist")

        board, ones = ours.ask("DUMP", "board"), theirs.ask("DUMP", "ones")
        run(ours, [["SELECT", 5], ["SET", "board", "old"]])
        got = ours.pipeline([["RESTORE", "board", 0, board, "REPLACE"],
                             ["ZADD", "board", 1000, "last"],
                             ["ZPOPMAX", "board"], ["TTL", "board"]])
        expect(got == ["OK", 1, [b"last", b"1000"], -1], f"{got}")
        expect(ours.ask("DUMP", "board") == board, "the same members")
        got = ours.pipeline([["MULTI"], ["RESTORE", "a", 0, ones],
                             ["RPUSH", "a", 2], ["EXEC"]])[-1]
        expect(got == ["OK", 40001], f"{got}")
        script = "redis.call('RESTORE', 'b', 0, redis.call('DUMP', 'ones')) " \
            "return redis.call('LLEN', 'b')"
        got = done(c, "run", "--timeout", "60000", "EVAL", script, "0").text
        expect(got.split() == ["40000"], got)

        each(theirs, 200, "'RPUSH', 'huge', string.rep('x', 2 ^ 20)")
        said = ours.ask("RESTORE", "a", 0, theirs.ask("DUMP", "huge"),
                        "REPLACE")
        expect("must fit in a transaction" in said, said)
        expect(ours.ask("LLEN", "a") == 40001, "the key is unchanged")


@test(full=True)
def a_killed_load_is_resumed_with_bounded_memory():
    """Breaks if --resume skips or repeats a part of a large key, if an
    interrupted load does not name that key, or if load keeps it in memory."""
    with RealRedis() as real, Cluster(1, 1) as c:
        theirs, ours = Resp(real.port), Resp(c.nodes[1].redis_port)
        run(theirs, [["MSET", *flat((i, i) for i in range(30000))],
                     ["SELECT", 1],
                     ["EVAL", "for i = 1, 10000 do redis.call('RPUSH', KEYS[1],"
                      " i .. string.rep('x', 15000)) end", 1, "long"]])
        path = save(real)
        run(ours, [["SELECT", 1]])
        for stop in signal.SIGKILL, signal.SIGINT:
            ours.ask("DEL", "long")
            with subprocess.Popen(
                    [program("coatcheck"), "-e", c.endpoints, "load", path,
                     "--resume"], stderr=subprocess.PIPE, text=True,
                    preexec_fn=die_with_parent) as loader:
                wait_until(lambda: ours.ask("LLEN", "long"), 120, "it begins")
                loader.send_signal(stop)
                said = loader.stderr.read()
        expect('"long" in database 1 may be incomplete' in said, said)
        load(c, path, "--resume", "--database", "1", code=2, says="not match")
        with subprocess.Popen(
                [program("coatcheck"), "-e", c.endpoints, "load", path,
                 "--resume"], stderr=subprocess.PIPE, text=True) as loader:
            wait_until(lambda: ours.ask("LLEN", "long") > 8000, 120, "most")
            loader.send_signal(signal.SIGSTOP)
            with open(f"/proc/{loader.pid}/status") as f:
                peak = [int(x.split()[1]) for x in f if x.startswith("VmHWM")]
            loader.send_signal(signal.SIGCONT)
            said = loader.stderr.read()
        expect(said.startswith("1 keys in") and not loader.returncode, said)
        expect(max(peak, default=0) < 75000, f"{peak} KiB for a key of 150 MB")
        expect(ours.pipeline([["LLEN", "long"], ["SELECT", 0], ["DBSIZE"]]) ==
               [10000, "OK", 30000], "everything, once")
        expect(not os.path.exists(path + ".loaded"), "the checkpoint is gone")


def length(n):
    return b"\x80" + n.to_bytes(4, "big")


def record(key, value, deadline=None):
    """Encodes an RDB record: a string, a list, or a hash whose fields expire
    at FAR."""
    def text(data):
        return length(len(data)) + data.encode()

    if isinstance(value, str):
        kind, body = b"\0", text(value)
    elif isinstance(value, list):
        kind, body = b"\1", length(len(value)) + b"".join(map(text, value))
    else:
        kind = b"\x18"
        body = FAR.to_bytes(8, "little") + length(len(value)) + b"".join(
            b"\1" + text(f) + text(v) for f, v in value.items())
    return (b"\xfc" + deadline.to_bytes(8, "little") if deadline else b"") + \
        kind + text(key) + body


def file_of(c, *records, version=12):
    path = os.path.join(c.folder, "made.rdb")
    with open(path, "wb") as f:
        f.write(b"".join([b"REDIS%04d" % version, *records, b"\xff", bytes(8)]))
    return path


@test
def hash_templates_are_loaded_and_unknown_types_named():
    """Breaks if a file of Redis 8.10 is refused, or a later one half loaded."""
    records = b"\xf2\7\2\1a\1b", b"\x20\1h\7\1x\1y", record("s", "v")
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        load(c, file_of(c, *records, b"\x28\3new", version=15), code=2,
             says='"new" in database 0: value type 40 is unknown')
        expect(r.ask("DBSIZE") == 0, "nothing is written")
        load(c, file_of(c, *records, version=15))
        expect(r.ask("HMGET", "h", "a", "b") == [b"x", b"y"], "the hash")


@test
def an_incomplete_long_string_expires():
    """Breaks if a load that stops within a long string leaves it without a
    deadline. --resume would not repair it once the record has expired."""
    with Cluster(1, 1) as c:
        done(c, "keyspace", "create", "db1", "--bytes-max", "500K")
        path = file_of(c, record("long", "v" * (17 << 20), FAR))
        load(c, path, "-k", "db1", code=4, says="may be incomplete")
        _, deadline = Resp(c.nodes[1].redis_port).pipeline(
            [["SELECT", 1], ["PEXPIRETIME", "long"]])
        expect(FAR <= deadline <= FAR + 3600000, f"its deadline is {deadline}")


@test
def a_load_obeys_deadlines_quotas_and_eviction():
    """Breaks if --past leaves a key, if a load cannot be resumed after a quota
    has stopped it, or if a key that is evicted between its parts stops the load
    or comes back incomplete."""
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        path = file_of(c, record("a", "v", 5), record("b", ["v"] * 2500, 5))
        run(r, [["MSET", "a", 1, "b", 1]])
        load(c, path, says="2 keys had expired")
        expect(r.ask("EXISTS", "a", "b") == 2, "both stay")
        load(c, path, "--past")
        expect(r.ask("EXISTS", "a", "b") == 0, "both are deleted")

        texts = [f"{i:01000}" for i in range(3000)]
        path = file_of(c, record("list", texts, FAR),
                       record("hash", dict(zip(map(str, range(3000)), texts)),
                              FAR), record("last", "v"))
        done(c, "keyspace", "create", "db1", "--bytes-max", "500K")
        said = load(c, path, "-k", "db1", code=4, says="--resume").err
        expect('"list" in database 0 may be incomplete' in said, said)
        done(c, "keyspace", "alter", "db1", "--bytes-max", "0")
        wait_until(lambda: c.cli("load", path, "-k", "db1",
                                 "--resume").code == 0, 30, "the limit is gone")
        expect(r.pipeline([["SELECT", 1], ["LRANGE", "list", 0, -1],
                           ["HLEN", "hash"]])[1:] ==
               [[text.encode() for text in texts], 3000], "both are whole")

        done(c, "keyspace", "create", "db2", "--bytes-max", "500K", "--evict",
             "oldest")
        load(c, path, "-k", "db2")
        _, *sizes = r.pipeline([["SELECT", 2], ["LLEN", "list"],
                                ["HLEN", "hash"]])
        expect({*sizes} <= {0, 3000}, f"{sizes}")


@test(full=True, plain="it has users of its own")
def a_load_needs_rights():
    """Breaks if load writes keys, keyspaces or libraries that its user may
    not, or does not say which."""
    with guarded(nodes=1) as c:
        done(c, "role", "add", "some", "--read-write", "default/a:")
        add(c, "anna", "some")
        log_in(c, "anna")
        load(c, file_of(c, record("a:1", "v"), record("a:2", ["v"])))
        for records, named in (
                (record("b", "v"), 'key "b"'), (record("b", ["v"]), 'key "b"'),
                (b"\xfe\3" + record("a:3", "v"), "keyspace db3"),
                (b"\xf5" + length(len(LIBRARY)) + LIBRARY.encode(), "library")):
            load(c, file_of(c, records), code=4, says=named)
        load(c, file_of(c, record("b", ["v"] * 2500), record("a:4", "v")),
             "--keep-going", "--window=1", code=4, says='key "b"')
        log_in(c, "root")
        expect(done(c, "count").text.split() == ["3"], "only her keys")


@test(full=True)
def a_load_survives_the_death_of_a_leader():
    """Breaks if a part of a large key is lost, repeated or overtaken."""
    with Cluster(3, 1) as c:
        texts = [f"{i:0100}" for i in range(150000)]
        path = file_of(c, record("list", texts),
                       *(record(f"k{i}", "v") for i in range(3000)))
        leader = c.wait_home(1)
        r = Resp(c.nodes[leader].redis_port)
        with subprocess.Popen(
                [*c.prefix, program("coatcheck"), "-e", c.endpoints, "load",
                 path], stderr=subprocess.PIPE, text=True,
                preexec_fn=die_with_parent) as loader:
            while not r.ask("LLEN", "list") and loader.poll() is None:
                pass
            c.nodes[leader].kill()
            said = loader.stderr.read()
        expect(not loader.returncode, said)
        r = Resp(c.nodes[leader % 3 + 1].redis_port)
        expect(r.ask("LRANGE", "list", 0, -1) == [x.encode() for x in texts],
               "the list is whole and in order")
        expect(r.ask("DBSIZE") == 3001, "all keys")
