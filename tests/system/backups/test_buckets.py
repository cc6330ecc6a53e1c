"""test_buckets.py - requests, versions, storage classes and keys on S3."""
import os
import pathlib

from backups.mock_s3 import mock_s3
from cluster import Cluster, expect
from harness import test
from history.agents import Agent, ask
from standby.regions import primary, regions, standby_of, wait_caught_up

COLD = 403, "InvalidObjectState"


def ends(c, code, words, *arguments):
    done = c.cli(*arguments)
    expect(done.code == code and words in done.text + done.err,
           f"{done.code} {done.text}{done.err}")


def two_bases(bucket):
    """Writes the archive vault:a. Returns its first and last base."""
    with Cluster(1, 1) as c:
        c.set("order", b"paid")
        ask(c, "archive", "start", "--every", "200ms")
        with Agent(c, "--base-every=2s", location="vault:a") as agent:
            agent.wait_said("base_finished", 2)
            agent.stop()
    bases = [name.split(".ok")[0] for name in bucket.objects if ".ok" in name]
    return min(bases), max(bases)


def restores(warning):
    with Cluster(1, 1, init=["--for-restore"]) as c:
        ends(c, 0, warning, "restore", "vault:a")
        ends(c, 0, "paid", "get", "order")


@test(ci=True)
def a_put_is_one_request_and_pruning_keeps_versions():
    """Breaks if rclone adds billed requests, or deletes by version ID."""
    with mock_s3() as bucket, Cluster(1, 4) as c:
        for remote, opening in (("s3:bucket/", 0), ("vault:", 1)):
            bucket.objects.clear()
            bucket.requests.clear()
            ask(c, "backup", remote + "one")
            expect(bucket.count("PUT") == len(bucket.objects) == 5 and
                   bucket.count("HEAD") <= opening and
                   bucket.count("LIST") <= 2, f"{bucket.requests}")
            bucket.requests.clear()
            ask(c, "backup", "verify", remote + "one")
            expect(len(bucket.requests) <= 2 * 5 + opening,
                   f"{bucket.requests}")
            for _ in range(2):
                ask(c, "backup", remote + "series", "--keep=1")
            expect(bucket.count("DELETE") == 5 and not bucket.count("DESTROY"),
                   f"{bucket.requests}")


@test(ci=True)
def unreadable_objects_block_only_the_restores_that_need_them():
    """Breaks if one object's failure is taken for an outage."""
    with mock_s3() as bucket, Cluster(1, 1) as c:
        old, new = two_bases(bucket)
        for error, words in ((COLD, "GLACIER"), ((403, "Denied"), "Denied")):
            bucket.refuse = lambda verb, name: verb == "GET" and (
                old in name or "/timeline" in name) and error
            restores(words)
            ends(c, 4, "restorable from", "archive", "verify", "vault:a")
        bucket.refuse = lambda verb, name: None
        chunk = min(name for name in bucket.objects if new + "/group" in name)
        intact = bucket.objects[chunk]
        for at in (0, -1):
            bucket.objects[chunk] = bytearray(intact)
            bucket.objects[chunk][at] ^= 1
            restores("using the older base")


@test(full=True)
def an_outage_is_not_taken_for_damage():
    """Breaks if `verify` blames files while all downloads fail, or if one
    object's server error blocks a restore."""
    with mock_s3() as bucket, Cluster(1, 1) as c:
        old, _ = two_bases(bucket)
        os.environ["COATCHECK_STORAGE_TIMEOUT"] = "12s"
        for error in (503, "SlowDown"), (403, "Denied"):
            def refuse_from_manifest(verb, name):
                if "manifest" in name:
                    bucket.refuse = lambda verb, name: verb == "GET" and error
            bucket.refuse = refuse_from_manifest
            ends(c, 3, "not finished", "archive", "verify", "vault:a")
        bucket.refuse = lambda verb, name: old in name and (500, "Internal")
        restores("500")


@test(full=True)
def a_standby_needs_no_old_timeline():
    """Breaks if cold files of a past timeline stop its load or following."""
    with mock_s3() as bucket, primary(every="300ms", location="vault:a") as a:
        a.agent.wait_said("base_finished")
        ask(a, "archive", "stop")
        a.agent.wait_said("archiving_off")
        ask(a, "archive", "start", "--every", "300ms")
        a.agent.wait_said("base_finished", 2)
        bucket.refuse = lambda verb, name: verb == "GET" and (
            "/000001-" in name or "/archive" in name) and COLD
        with standby_of(a, location="vault:a") as b:
            wait_caught_up(a, b)


@test(ci=True)
def agents_pick_up_a_rotated_key():
    """Breaks if an agent keeps the key that it started with. The file changes
    through a link, as a Kubernetes secret does."""
    with mock_s3() as bucket:
        link = pathlib.Path(os.environ["RCLONE_CONFIG"])
        text = link.read_text()

        def publish(key):
            bucket.keys.add(key)
            link.with_name(key).write_text(text.replace("= test", "= " + key))
            link.with_name("next").symlink_to(key)
            link.with_name("next").rename(link)

        publish("old")
        with regions((1, 1), (1, 1), "300ms", location="vault:a") as (a, b):
            publish("new")
            a.agent.wait(lambda: bucket.last_key == "new", "the key is used")
            bucket.keys = {"new"}
            wait_caught_up(a, b)


@test(full=True)
def an_unreadable_base_is_replaced():
    """Breaks if the agent takes it for an outage, and takes no more bases."""
    with mock_s3() as bucket, primary(location="vault:a") as c:
        c.agent.wait_said("base_finished")
        c.agent.stop()
        old = {name for name in bucket.objects if "/base-" in name}
        bucket.refuse = lambda verb, name: (verb == "GET" and name in old
                                            and COLD)
        c.agent.start()
        c.agent.wait_said("base_finished", 2)
        expect(c.agent.said().count("timeline_created") == 1, c.agent.said())
