"""test_redis_changes.py - COAT.SCAN and COAT.CHANGES."""
import json

from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_moves import ask
from redis_api.test_redis_blocking import blocked
from resp import Error, Resp


def fields(flat):
    return {k.decode(): v for k, v in zip(flat[::2], flat[1::2])}


def parsed(reply):
    expect(isinstance(reply, list), reply)
    return reply[0], [fields(change) for change in reply[1]]


def changes(r, prefix, cursor, *options):
    return parsed(r.ask("COAT.CHANGES", prefix, cursor, *options))


def brief(found):
    return [(c["event"], c["key"], c.get("value")) for c in found]


def refused(reply, code):
    expect(isinstance(reply, Error) and reply.startswith(code), reply)


def scan(doors, prefix, *options):
    """Asks each door for a page in turn. Returns the entries and position."""
    entries, more = [], ()
    while True:
        reply = doors[len(entries) % len(doors)].ask("COAT.SCAN", prefix, *more,
                                                     *options)
        expect(isinstance(reply, list), reply)
        entries += [fields(entry) for entry in reply[2]]
        if reply[0] is None:
            return entries, reply[1]
        more = "CURSOR", reply[0]


@test
def changes_have_their_values_and_options():
    with Cluster(1, 1) as c:
        r, w = Resp(c.nodes[1].redis_port), Resp(c.nodes[1].redis_port)
        options = "PREVIOUS", "DOCUMENTS"
        start, found = changes(r, "k", "$", *options)
        expect(not found, found)
        r.close()  # the group goes on recording
        w.pipeline([("MULTI",), ("SET", "k", 1), ("SET", "other", 1),
                    ("SET", "k", ""),
                    ("JSON.SET", "kd", "$", "[1]"), ("HSET", "kh", "f", 1),
                    ("DEL", "kd"), ("EXEC",)])
        cursor, found = changes(w, "k", start, *options)
        expect([c.pop("version").isdigit() for c in found] == [True] * 5, found)
        expect([c.pop("index", 0) for c in found] == [*range(5)], found)
        put = {"event": b"put", "key": b"k", "type": b"string"}
        expect(found == [
            put | {"value": b"1", "previous": None},
            put | {"value": b"", "previous": b"1"},
            put | {"key": b"kd", "type": b"ReJSON-RL", "value": b"[1]",
                   "previous": None},
            put | {"key": b"kh", "type": b"hash", "previous": None},
            {"event": b"delete", "key": b"kd", "previous": b"[1]",
             "previous_type": b"ReJSON-RL"}], found)
        expect(not changes(w, "k", cursor, *options)[1], "nothing more")
        said = ask(c, "watch", "--prefix", "k", "--cursor", start.decode(),
                   "--count", "4")
        expect("kh" in said, f"the library takes the cursor: {said}")
        found = changes(w, "", 0, "COUNT", 2, "KEYSONLY")[1]
        expect(brief(found) == [(b"put", b"k", None), (b"put", b"other", None)],
               found)
        refused(w.ask("COAT.CHANGES", "other", cursor), "ERR invalid cursor")
        refused(w.ask("COAT.CHANGES", "k", ""), "ERR invalid cursor")
        refused(w.ask("COAT.SCAN", "k", "CURSOR", cursor), "ERR invalid cursor")
        for bad in (("COUNT", 0), ("BLOCK", -1), ("BLOCK",), ("CURSOR", 1),
                    ("KEYSONLY", "PREVIOUS")):
            refused(w.ask("COAT.CHANGES", "k", "$", *bad), "ERR")
        w.ask("HELLO", 3)
        entry = w.ask("COAT.SCAN", "kh")[2][0]
        expect(sorted(entry) == [b"key", b"type", b"version"], entry)

        w.ask("SET", "k", "lost")
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        r = Resp(c.nodes[1].redis_port)
        refused(r.ask("COAT.CHANGES", "k", cursor), "COMPACTED read the keys")


@test
def a_blocked_follower_ends_like_other_blocked_clients():
    with Cluster(1, 3) as c:
        w = Resp(c.nodes[1].redis_port)
        cursor, _ = changes(w, "k", "$", "BLOCK", 1)
        crowd = [Resp(c.nodes[1].redis_port) for _ in range(700)]
        ids = [r.ask("CLIENT", "ID") for r in crowd[:3]]
        for r in crowd:
            r.send("COAT.CHANGES", "k", cursor, "BLOCK", 0, "TRANSACTIONS")
        wait_until(lambda: blocked(w) == len(crowd), 60, "all are blocked")
        expect(w.ask("CLIENT", "UNBLOCK", ids[0]) == 1, "unblocked")
        expect(not parsed(crowd[0].read())[1], "a cursor without changes")
        w.ask("CLIENT", "UNBLOCK", ids[1], "ERROR")
        refused(crowd[1].read(), "UNBLOCKED")
        w.ask("CLIENT", "KILL", "ID", ids[2])
        crowd[3].close()
        wait_until(lambda: blocked(w) == len(crowd) - 4, 60, "four have left")
        w.ask("MSET", *[word for i in range(6) for word in (f"k{i}", i)])
        for r in crowd[4:]:
            found = parsed(r.read())[1]
            expect([c.get("last") for c in found] == [None] * 5 + [1], found)
        found = changes(w, "k", cursor, "COUNT", 1, "TRANSACTIONS")[1]
        expect(len(found) == 6, found)


@test(plain="it makes its own users")
def following_needs_the_right_to_read_the_prefix():
    with Cluster(1, 1) as c:
        admin, r = Resp(c.nodes[1].redis_port), Resp(c.nodes[1].redis_port)
        for user in (("root", "~*", "&*"), ("reader", "%R~k*")):
            said = admin.ask("ACL", "SETUSER", user[0], "on", ">a-long-secret",
                             "+@all", *user[1:])
            expect(said == "OK", said)
            admin.ask("AUTH", "root", "a-long-secret")
        r.ask("AUTH", "reader", "a-long-secret")
        refused(r.ask("COAT.CHANGES", "", "$"), "NOPERM")
        refused(r.ask("COAT.SCAN", "other"), "NOPERM")

        r.ask("SELECT", 1)  # this user cannot create the database
        entries, position = scan([r], "k")
        expect(not entries and changes(r, "k", "$") == (position, []), position)
        r.send("COAT.CHANGES", "k", position, "BLOCK", 0)
        wait_until(lambda: blocked(admin) == 1, 60, "it waits for the database")
        admin.ask("SELECT", 1)
        cursor, _ = changes(admin, "k", "$")
        refused(r.read(), "COMPACTED")
        admin.ask("SET", "k", 1)
        cursor, found = changes(r, "k", cursor)
        expect(brief(found) == [(b"put", b"k", b"1")], found)

        r.send("COAT.CHANGES", "k", cursor, "BLOCK", 0)
        wait_until(lambda: blocked(admin) == 1, 60, "it waits for changes")
        admin.ask("ACL", "SETUSER", "reader", "resetkeys", "%R~other*")
        refused(r.read(), "NOPERM")
        refused(r.ask("COAT.CHANGES", "k", cursor), "NOPERM")


@test(full=True)
def a_mirror_of_documents_follows_through_kills_and_new_groups():
    with Cluster(groups=2, options=("--threads", "2")) as c:
        doors = [Resp(c.nodes[n].redis_port) for n in (1, 2, 3)]
        stored, mirror = {}, {}

        def write(value):
            for key in (b"d%d" % i for i in range(20)):
                said = doors[0].ask("JSON.SET", key, "$", value)
                expect(said == "OK", said)
                stored[key] = b"%d" % value

        def catch_up(door, cursor):
            cursor, found = changes(door, "d", cursor, "DOCUMENTS")
            expect(len(found) == len(stored), found)
            mirror.update((c["key"], c["value"]) for c in found)
            expect(mirror == stored, mirror)
            return cursor

        write(0)
        entries, cursor = scan(doors, "d", "COUNT", 4, "DOCUMENTS")
        expect([(e["key"], e["value"]) for e in entries] ==
               sorted(stored.items()), entries)
        write(1)
        cursor = catch_up(doors[2], cursor)
        ask(c, "group", "add", "--wait=3m")
        write(2)
        cursor = catch_up(doors[1], cursor)
        write(3)
        c.nodes[3].kill()
        cursor = catch_up(doors[1], cursor)

        doors[1].ask("SELECT", 2)
        cursor, _ = changes(doors[1], "", "$")
        doors[0].pipeline([("SELECT", 2), ("SET", "new", 1)])
        found = changes(doors[1], "", cursor)[1]
        expect(brief(found) == [(b"put", b"new", b"1")], found)


@test
def a_watch_of_documents_continues_a_get():
    """Breaks if the group records documents only once the watch has begun. Each
    case has its own cluster, because a group records them for minutes."""
    for exists in True, False:
        with Cluster(1, 1) as c:
            r = Resp(c.nodes[1].redis_port)
            if exists:
                r.ask("JSON.SET", "settings", "$", "[1]")
            said = c.cli("-o", "json", "get", "settings", "--position").text
            position = json.loads(said)["position"]
            r.ask("JSON.SET", "settings", "$", "[2]")
            said = ask(c, "watch", "settings", "--documents", "--count", "1",
                       "--cursor", position)
            expect("[2]" in said, said)
