"""test_load_order.py - load sends large hashes and sets in page order."""
import os
import random

from backups.test_rdb import FAR, file_of, load, record, run
from cluster import Cluster, expect
from harness import test
from resp import Resp
from security.test_users import add, done, guarded, log_in, redis_as


def bytes_written(node):
    with open(f"/proc/{node.process.pid}/io") as f:
        return int(f.read().split("wchar:")[1].split()[0])


def scan(r, command, key):
    cursor, found = 0, []
    while cursor != b"0":
        cursor, some = r.ask(command, key, cursor, "COUNT", 5000)
        found += [text.decode() for text in some]
    return found


def set_record(key, members):
    return b"\2" + record(key, members)[1:]


def set_rows(members):
    return "".join(
        '{"key":"s","type":"set","from":%d,"more":%s,"elements":["%s"]}\n' %
        (i, "true" if i + 1000 < len(members) else "false",
         '","'.join(members[i:i + 1000])) for i in range(0, len(members), 1000))


def texts(n):
    rng = random.Random(1)
    return [rng.randbytes(100).hex() for _ in range(n)]


@test(full=True)
def reordered_collections_arrive_whole():
    """Breaks if an element or a deadline is lost while load reorders the
    elements, or ends up in the next key."""
    members = texts(30000)
    fields = {f"f{i}": text for i, text in enumerate(members)}
    with Cluster(1, 1) as c:
        r = Resp(c.nodes[1].redis_port)
        dump = os.path.join(c.folder, "dump.jsonl")
        load(c, file_of(c, record("h", fields, FAR), set_record("s", members),
                        record("l", members)))
        run(r, [["HPERSIST", "h", "FIELDS", 27000, *[*fields][:27000]]])
        done(c, "dump", dump)
        run(r, [["FLUSHALL"]])
        load(c, dump)
        pairs = scan(r, "HSCAN", "h")
        expect(dict(zip(pairs[::2], pairs[1::2])) == fields, "the hash")
        expect(r.ask("HPEXPIRETIME", "h", "FIELDS", 3001, *[*fields][26999:]) ==
               [-1] + [FAR] * 3000, "its fields' deadlines")
        expect(r.ask("PEXPIRETIME", "h") == FAR, "its own deadline")
        expect({*scan(r, "SSCAN", "s")} == {*members}, "the set")
        expect(r.ask("LRANGE", "l", 0, -1) == [m.encode() for m in members],
               "the list keeps its order")


@test(full=True)
def a_set_larger_than_memory_is_written_few_times():
    """Breaks if load and the cluster disagree on the order of the pages."""
    members = texts(300000)
    dump = set_rows(members)
    for is_rdb in True, False:
        with Cluster(1, 1, options=("--memory-mib", "64")) as c:
            before = bytes_written(c.nodes[1])
            if is_rdb:
                load(c, file_of(c, set_record("s", members)))
            else:
                load(c, "-", stdin=dump.encode())
            times = (bytes_written(c.nodes[1]) - before) / len(dump)
            # Allow for the log, a flush (counted twice) and one or two
            # compactions.
            expect(times < 6, f"written {times:.1f} times")
            expect(Resp(c.nodes[1].redis_port).ask("SCARD", "s") ==
                   len(members), "all members")


def load_both_formats(c, r, members):
    load(c, "-", stdin=set_rows(members).encode())
    load(c, file_of(c, set_record("t", members)))
    for key in "st":
        expect({*scan(r, "SSCAN", key)} == {*members}, f"the members of {key}")


@test(full=True)
def a_load_needs_no_seed():
    """Breaks if a load fails or stalls when the server refuses OBJECT SEED,
    which load uses to sort elements into storage order."""
    members = texts(25000)
    with guarded(nodes=1) as c:
        done(c, "role", "add", "blind", "--write", "default")
        add(c, "loader", "blind")
        log_in(c, "loader")
        load_both_formats(c, redis_as(c.nodes[1], "root"), members)


@test(full=True)
def a_load_needs_no_temporary_file():
    """Breaks if load fails in a container with a read-only root."""
    # Large enough that load tries to spill elements to a temporary file.
    members = [text * 20 for text in texts(3000)]
    with Cluster(1, 1) as c:
        for prefix in (["env", f"TMPDIR={c.folder}/absent"],
                       ["prlimit", "--fsize=100000"]):
            c.prefix = prefix
            members.pop()
            load_both_formats(c, Resp(c.nodes[1].redis_port), members)
