"""test_cursors.py - a cursor resumes only in the history that issued it."""
import os
import shutil

from cluster import Cluster, expect, wait_until
from harness import test
from http_api.event_stream import EventStream
from http_api.test_http_keys import same
from http_client import API, Http
from native_api.test_watch import Watch
from security.test_users import done

COMPACTED = 4  # the command line's exit code


def running_watch(c, name, *options):
    watch = Watch(c, *options, "*", name=name)
    wait_until(lambda: done(c, *options, "set", "k", "v") and watch.take(),
               60, "the watch begins")
    return watch


def event_id(c):
    with EventStream(c.nodes[1]) as stream:
        stream.next(skip=())
        return stream.last_id


def expect_compacted(watch):
    same(watch.process.wait(60), COMPACTED)
    expect("rolled back" in watch.said(), watch.said())
    same(watch.events.read(), b"")
    watch.events.close()


@test
def a_rollback_ends_watches_and_cursors():
    """Breaks if reused versions pass for the undone ones."""
    with Cluster(1, 1, options=API) as c:
        node, snapshot = c.nodes[1], os.path.join(c.folder, "snapshot")
        node.stop()
        shutil.copytree(node.data, snapshot)
        node.start().wait_ready()
        cursor = running_watch(c, "absent").interrupt()
        last_id = event_id(c)
        running = running_watch(c, "running")
        c.set("last", b"")
        wait_until(lambda: running.take() and "last" in running.state, 60,
                   "the last change")
        node.stop()
        shutil.rmtree(node.data)
        os.rename(snapshot, node.data)
        node.start().wait_ready()
        with Http(node) as web:
            for _ in range(running.versions[1][0] // 1024):
                web.request("PUT", "/v1/kv/new", b"v")
            same(web.request("GET", "/v1/watch?timeout_ms=60000",
                             headers={"Last-Event-ID": last_id}).status, 410)
        same(c.get("new"), b"v")
        expect_compacted(Watch(c, "*", "--cursor", cursor))
        expect_compacted(running)


@test
def a_cursor_ends_with_its_keyspace():
    """Breaks if a consumer misses that all its keys were dropped."""
    with Cluster(1, 1) as c:
        done(c, "keyspace", "create", "carts")
        cursor = running_watch(c, "first", "-k", "carts").interrupt()
        done(c, "keyspace", "drop", "carts")
        wait_until(lambda: not c.cli("keyspace", "create", "carts").code, 60,
                   "the name is free")
        expect_compacted(Watch(c, "-k", "carts", "*", "--cursor", cursor))


@test
def cursors_accept_both_names_of_the_default_keyspace():
    with Cluster(1, 1) as c:
        done(c, "mset", "a", "1", "b", "2")
        for one, other in ((), ("-k", "default")), (("-k", "default"), ()):
            cursor = running_watch(c, f"watch{len(one)}", *one).interrupt()
            c.set("k", b"")
            done(c, *other, "watch", "*", "--cursor", cursor, "-n", "1")
            first = c.cli(*one, "scan", "--limit", "1", "--show-cursor")
            rest = c.cli(*other, "scan", "--keys", "--cursor",
                         first.err.split()[-1])
            same(rest.text.split(), ["b", "k"])


@test(full=True)
def a_cursor_follows_groups_that_were_added_meanwhile():
    """Breaks if it matters which group's move marks a consumer reads first."""
    keys = [f"key{i}" for i in range(40)]
    steps = (("add", "2"), ("remove", "3"), ("remove", "1"))
    with Cluster(1, 2, options=API) as c:
        done(c, "keyspace", "alter", "default", "--stream", "1h")
        running = running_watch(c, "running")
        cursor = event_id(c)
        for _ in range(30):  # one group's marks come late
            c.set("large", b"x" * 200_000)
        for i, step in enumerate(steps):
            done(c, "group", *step, "--wait", seconds=180)
            with Http(c.nodes[1]) as web:
                for key in keys:
                    web.request("PUT", "/v1/kv/" + key, b"%d" % i)
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        with EventStream(c.nodes[1], last_id=cursor) as stream:
            values = {key: "" for key in keys}
            while any(len(v) < len(steps) for v in values.values()):
                name, event = stream.next()
                expect(name == "put", f"{event}")
                if event["key"] in values:
                    values[event["key"]] += event["value"]
        same(set(values.values()), {"012"})
        wait_until(lambda: running.take() and all(
            running.state.get(k, (0, ""))[1] == "2" for k in keys), 60,
            "the running watch has every change")
        running.interrupt()


@test(full=True)
def a_watch_from_before_the_stream_follows_a_refilled_group():
    """Breaks if a group that was empty when the watch began is read from its
    beginning, which its stream does not cover."""
    def move(slots, to):
        done(c, "move", "slots", slots, "--to", to, "--wait", seconds=180)

    def write(value):
        done(c, "mset", *[word for key in keys for word in (key, value)])

    def values(stream):
        return {stream.next()[1].get("value") for _ in keys}

    keys = [f"key{i}" for i in range(20)]
    with Cluster(1, 2, options=API) as c:
        write("old")
        move("0-16383", "1")
        with EventStream(c.nodes[1]) as stream:
            stream.next(skip=("progress",))
            done(c, "keyspace", "alter", "default", "--stream", "1h")
            write("first")
            same(values(stream), {"first"})
            cursor = stream.last_id
            move("0-9000", "2")
            write("second")
            same(values(stream), {"second"})
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        with EventStream(c.nodes[1], last_id=cursor) as stream:
            same(values(stream), {"second"})


@test(full=True)
def a_recovery_ends_cursors_that_saw_lost_writes():
    """Breaks if the survivor's stream continues such a cursor."""
    with Cluster(groups=1) as c:
        done(c, "keyspace", "alter", "default", "--stream", "1h")
        c.nodes[1].stop()
        cursor = running_watch(c, "absent").interrupt()
        for number in 2, 3:
            c.nodes[number].kill()
        c.nodes[1].start().wait_ready()
        wait_until(lambda: not c.cli("recover", "--lost", "2,3", "--force",
                                     endpoint=1, seconds=150).code,
                   180, "the recovery")
        c.set("new", b"v")
        expect_compacted(Watch(c, "*", "--cursor", cursor))
