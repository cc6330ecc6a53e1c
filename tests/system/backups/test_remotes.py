"""test_remotes.py - backups on a real S3 server, through Debian's rclone."""
import contextlib
import os
import pathlib
import random
import signal
import subprocess
import time
from unittest import mock

from backups.s3_server import rclone, s3_server
from backups.test_backup import WAITING, ask, everything, is_as
from cluster import (PATIENT, Cluster, die_with_parent, expect, program,
                     wait_until)
from harness import test
from history.agents import Agent

MIB = 1 << 20


@contextlib.contextmanager
def filled_cluster():
    """Its backups have several chunks per group."""
    with Cluster(1, 2) as c:
        for i in range(12):
            c.set(f"large-{i}", random.Random(i).randbytes(2 * MIB))
        yield c


def restores_as(location, before, *options):
    with Cluster(1, 3, init=WAITING) as c:
        ask(c, "restore", location, *options)
        is_as(c, before)


def refused(c, words, *arguments):
    done = c.cli(*arguments)
    expect(done.code == 4 and words in done.err, f"{done.code} {done.err}")
    return done.err


def start(c, *arguments):
    return subprocess.Popen(
        [program("coatcheck"), *PATIENT, "-e", c.endpoints, *arguments],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        preexec_fn=die_with_parent)


def succeeds(process):
    said = process.communicate(timeout=600)[0]
    expect(process.returncode == 0 and "warning" not in said, said)


def rclone_of(process):
    return int(subprocess.check_output(["pgrep", "-P", str(process.pid)]))


@test(ci=True)
def backups_series_and_increments_work_on_s3():
    """Breaks if an option needs a directory, or if plain text is uploaded
    without a warning."""
    with s3_server(), filled_cluster() as c:
        done = c.cli("backup", "s3:bucket/plain")
        expect(done.code == 0 and "is not encrypted" in done.err, done.err)
        refused(c, "already contains a backup", "backup", "s3:bucket/plain")
        refused(c, "is not empty", "backup", "s3:bucket")
        for _ in range(3):
            succeeds(start(c, "backup", "vault:series", "--keep=2"))
        kept = rclone("lsf", "-R", "--files-only", "vault:series").split()
        expect(len({name.split("/")[0] for name in kept}) == 2, f"{kept}")
        c.set("large-3", b"changed")
        ask(c, "backup", "vault:next", "--base=s3:bucket/plain")
        ask(c, "del", "large-4")
        ask(c, "backup", f"{c.folder}/last", "--base=vault:next")
        rclone("copy", f"{c.folder}/last", "vault:last")
        restores_as("vault:last", everything(c))


@test(full=True)
def damage_and_wrong_settings_on_s3_are_named():
    """Breaks if a refusal or an outage looks like a missing or damaged file."""
    with s3_server() as link, filled_cluster() as c:
        ask(c, "backup", "vault:b")
        verify = ("backup", "verify", "vault:b")
        with mock.patch.dict(os.environ, RCLONE_S3_SECRET_ACCESS_KEY="wrong"):
            refused(c, "403", *verify)
        broken = pathlib.Path(c.folder, "broken.conf")
        broken.write_text("no section")
        with mock.patch.dict(os.environ, RCLONE_CONFIG=str(broken)):
            refused(c, "broken.conf", *verify)
        with mock.patch.dict(os.environ, COATCHECK_STORAGE_TIMEOUT="8s"), \
                Cluster(1, 1, init=WAITING) as new:
            link.plan(MIB, link.go_down)
            said = refused(new, "read vault:b/group-1", "restore", "vault:b")
            expect("damaged" not in said and "No such" not in said, said)
        link.heal()
        name = rclone("lsf", "vault:b").split()[1]
        stored = "s3:bucket/vault/" + rclone("backend", "encode", "vault:",
                                             f"b/{name}").strip()
        copy = pathlib.Path(c.folder, "chunk")
        rclone("copyto", stored, copy)
        data = bytearray(copy.read_bytes())
        for at in (len(data) // 2, 100):
            data[at] ^= 1
            copy.write_bytes(data)
            rclone("copyto", "--ignore-times", copy, stored)
            refused(c, f"{name}: it is damaged", *verify)
        rclone("deletefile", stored)
        refused(c, f"{name}: No such file", *verify)


@test(full=True)
def transfers_survive_cuts_hangs_and_a_dead_rclone():
    """Breaks if a fault in the middle of a file fails or damages a backup."""
    def signal_rclone(number):
        return lambda: os.kill(rclone_of(process), number)

    with s3_server() as link, filled_cluster() as c:
        os.environ["COATCHECK_STORAGE_TIMEOUT"] = "20s"
        for i, fault in enumerate((link.cut_all, link.hang,
                                   signal_rclone(signal.SIGKILL),
                                   signal_rclone(signal.SIGSTOP))):
            for command in (["backup"], ["backup", "verify"]):
                link.plan(5 * MIB, fault)
                process = start(c, *command, f"vault:{i}")
                wait_until(lambda: not link.fault, 60, "the fault has struck")
                if fault == link.hang:
                    stuck = set(link.pairs)
                    wait_until(lambda: stuck - link.pairs, 60,
                               "rclone gives up a silent connection")
                    link.heal()
                succeeds(process)
        restores_as("vault:0", everything(c))


@test(full=True)
def an_interrupted_upload_leaves_no_file_and_no_backup():
    """Breaks if a part of a file is stored, or a leftover stays for good."""
    with s3_server() as link, filled_cluster() as c:
        link.plan(MIB, lambda: (process.kill(), link.go_down()))
        process = start(c, "backup", "vault:killed")
        process.communicate(timeout=600)
        link.heal()
        expect(not rclone("lsf", "vault:killed"), "a partial file is visible")
        with mock.patch.dict(os.environ, COATCHECK_STORAGE_TIMEOUT="8s"):
            link.plan(22 * MIB, link.go_down)
            refused(c, "cannot write vault:s/", "backup", "vault:s", "--keep=5")
        link.heal()
        left = rclone("lsf", "vault:s").strip()
        refused(c, "did not finish", "backup", "verify", f"vault:s/{left}")
        ask(c, "backup", "vault:s", "--keep=5")
        expect(left not in rclone("lsf", "-R", "--files-only", "vault:s"),
               "the unfinished backup is still there")


@test(full=True)
def an_archive_on_s3_catches_up_after_an_outage():
    """Breaks if the agent takes an outage for a missing file, or gives up."""
    def wait_shipped():
        def head_time():
            c.set("tick", b"1")  # `head` is rarely written without changes
            rclone("copy", "vault:a", agent.path, "--include=head",
                   "--include=timeline", "--include=*.ok", "--ignore-times",
                   check=False)
            return agent.head_time() if agent.files("*/*.ok") else 0
        now = time.time() + 0.1
        agent.wait(lambda: head_time() > now, "the archive reaches now")

    with s3_server() as link, filled_cluster() as c:
        ask(c, "archive", "start")
        with Agent(c, "--keep=1h", location="vault:a", environment={
                "COATCHECK_STORAGE_TIMEOUT": "8s"}) as agent:
            wait_shipped()
            failures = agent.said().count("warn storage_failed")
            link.plan(MIB, link.go_down)
            c.set("cut-off", random.randbytes(2 * MIB))
            agent.wait_said("warn storage_failed", failures + 1)
            ask(c, "del", "large-1")
            link.heal()
            wait_shipped()
            expect(len(agent.timelines()) == 1, agent.said())
        restores_as("vault:a", everything(c), "--at=latest")
