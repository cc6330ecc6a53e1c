"""agents.py - runs `coatcheck archive run`, and reads its directory without the
product's code."""
import glob
import os
import struct
import subprocess
import time

from cluster import Cluster, die_with_parent, expect, program, wait_until


def ask(c, *arguments, **how):
    done = c.cli(*arguments, **how)
    expect(done.code == 0, f"{arguments}: {done.code} {done.text}{done.err}")
    return done.text


def fields(path):
    """The numbers in a file's header: see proto/archive/archive_file.h."""
    with open(path, "rb") as file:
        return struct.unpack("<32x16Q", file.read(160))


class Agent:
    """An agent of the cluster `c`. Use it with `with`. `location` is a remote
    that stores its files in `path`."""

    def __init__(self, c, *options, path=None, location=None, endpoint=None,
                 name="agent", environment=None, cli=None):
        self.c = c
        self.path = path or os.path.join(c.folder, "archive")
        self.log = os.path.join(c.folder, name + ".log")
        self.command = [*c.prefix, cli or program("coatcheck"),
                        "-e", endpoint or c.endpoints,
                        "archive", "run", location or self.path, *options]
        self.environment = os.environ | (environment or {})
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=self.environment, preexec_fn=die_with_parent)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        expect(self.process.wait(60) == 0, self.said())

    def said(self):
        with open(self.log) as log:
            return log.read()

    def wait(self, condition, what):
        def holds():
            expect(self.process.poll() is None, "it exited: " + self.said())
            return condition()
        wait_until(holds, 30, what)

    def wait_said(self, text, count=1):
        self.wait(lambda: self.said().count(text) >= count, f"it logs {text}")

    def peak_mib(self):
        with open(f"/proc/{self.process.pid}/status") as status:
            return int(status.read().split("VmHWM:")[1].split()[0]) // 1024

    def files(self, pattern):
        return sorted(glob.glob(os.path.join(self.path, pattern)))

    def timelines(self):
        return [os.path.dirname(path) for path in self.files("*/timeline")]

    def head_time(self):
        """The time up to which the newest timeline's log is complete."""
        try:
            return fields(self.timelines()[-1] + "/head")[2] / 1000
        except (IndexError, FileNotFoundError):
            return 0

    def wait_shipped(self):
        now = time.time() + 0.1  # the cluster's clock is only close to ours
        now += int(self.environment.get("FAKETIME", 0))  # a sample's date
        self.wait(lambda: self.head_time() > now, "the log reaches now")

    def wait_restorable(self):
        self.wait_shipped()
        self.wait(lambda: self.files(self.timelines()[-1] + "/*.ok"), "a base")

    def check_restore(self):
        """Stops the agent. Its archive must then equal the idle cluster."""
        self.wait_restorable()
        self.stop()
        with Cluster(1, 2, init=["--for-restore"]) as target:
            ask(target, "restore", self.path, "--at", "latest", "--timeline",
                os.path.basename(self.timelines()[-1]))
            want, got = (set(ask(c, "dump", "--all-keyspaces", "-").split("\n"))
                         for c in (self.c, target))
            expect(got == want, f"{len(got ^ want)} lines differ, such as "
                   f"{[line[:100] for line in sorted(got ^ want)[:3]]}")
