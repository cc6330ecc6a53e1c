"""test_demo.py - `coatcheck demo`; test_deploy.py covers resizing and TLS."""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

import cluster
from cluster import expect, free_base_port, program, wait_until
from harness import skip, test


def is_running(pid):
    with contextlib.suppress(OSError):
        return bool(pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
    return False


class Demo:
    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.temp = self.folder / "it's temporary"
        self.temp.mkdir()
        self.kept = self.folder / "kept data"
        self.output = self.folder / "output"
        self.port = free_base_port(4)
        self.cli = program("coatcheck")
        self.process = None
        self.environment = {"TMPDIR": str(self.temp), "PATH": "",
                            "COATCHECKD_THREADS": "1",
                            "COATCHECKD_SEGMENT_FILL_MIB": "1"}

    def command(self, *arguments):
        return [self.cli, "demo", "--base-port", str(self.port), "--groups",
                "1", *arguments]

    def call(self, code, text, *arguments):
        done = subprocess.run(self.command(*arguments), env=self.environment,
                              capture_output=True, text=True, timeout=300)
        expect(done.returncode == code and text in done.stdout + done.stderr,
               f"{done}")

    def start(self, *arguments, until="press Ctrl-C", **variables):
        def prepare():
            cluster.die_with_parent()
            signal.signal(signal.SIGHUP, signal.SIG_DFL)
        with self.output.open("w") as out:
            self.process = subprocess.Popen(
                self.command(*arguments), env=self.environment | variables,
                stdout=out, stderr=out, preexec_fn=prepare)
        self.wait_for(until)

    def wait_for(self, text, times=1):
        def is_shown():
            expect(self.process.poll() is None, self.output.read_text())
            return self.output.read_text().count(text) >= times
        wait_until(is_shown, 60, text)

    def pids(self):
        return [int(pid) for pid in
                re.findall(r"pid (\d+)", self.output.read_text())]

    def is_gone(self):
        return not any(map(is_running, self.pids())) and \
            not os.listdir(self.temp)

    def stop(self, number, code=0):
        self.process.send_signal(number)
        expect(self.process.wait(120) == code and self.is_gone(),
               self.output.read_text())

    def client(self, script, **variables):
        """Runs the script after the command that the demo has printed."""
        source = re.search("all with: (.*)", self.output.read_text())[1]
        return subprocess.check_output(
            ["/bin/sh", "-ec", f"{source}; {script}"],
            env={"PATH": "", **variables}, cwd=self.folder, text=True,
            timeout=120)


@contextlib.contextmanager
def demo():
    with tempfile.TemporaryDirectory(dir=cluster.data_folder()) as folder:
        d = Demo(folder)
        try:
            yield d
        finally:
            if d.process:
                d.process.terminate()
                d.process.wait()
            subprocess.run(d.command("--stop", "--dir", d.kept),
                           capture_output=True)


@test
def demo_serves_until_ctrl_c_and_leaves_other_clusters_alone():
    """Breaks if another cluster's variables or ports are used, or if anything
    is left behind."""
    with demo() as d:
        missing = str(d.folder / "missing")
        d.start(COATCHECK_ENDPOINTS=f"127.0.0.1:{d.port + 13}",
                COATCHECK_CA=missing, COATCHECK_USER="other",
                COATCHECKD_CONFIG=missing, COATCHECKD_TLS_CERT=missing,
                COATCHECKD_LOG_LEVEL="error")
        expect(len(d.pids()) == 3, "three nodes")
        d.client("coatcheck set k v")
        used = subprocess.run(["du", "-sm", d.temp], capture_output=True).stdout
        expect(int(used.split()[0]) < 480, f"MiB on disk: {used}")
        d.call(4, "--base-port selects other ports")
        expect(d.client("coatcheck get k") == "v", "the first demo serves")
        os.kill(d.pids()[0], signal.SIGSTOP)
        d.stop(signal.SIGINT)


@test(full=True)
def demo_leaves_nothing_after_a_kill_or_an_early_interrupt():
    with demo() as d:
        for arguments in ((), ("--dir", d.kept)):
            d.start(*arguments)
            os.kill(d.pids()[0], signal.SIGSTOP)
            d.process.kill()
            d.process.wait()
            wait_until(d.is_gone, 30, "the nodes and their data are gone")
        d.start("--secure", until="node 1 started")
        # Pause a node, so that Ctrl-C arrives while the demo is still
        # starting.
        os.kill(d.pids()[0], signal.SIGSTOP)
        d.stop(signal.SIGINT, code=4)


@test(full=True)
def demo_restarts_a_killed_node_and_keeps_its_directory():
    with demo() as d:
        d.start("--dir", d.kept)
        d.call(4, "another demo", "--dir", d.kept)
        os.kill(d.pids()[0], signal.SIGKILL)
        d.client("coatcheck --timeout 60000 set k v")
        d.wait_for("node 1 started", times=2)
        os.kill(d.pids()[1], signal.SIGSTOP)
        d.stop(signal.SIGHUP)
        expect("killing" not in d.output.read_text(), "a paused node stops")

        d.call(0, "/console/", "--detach", "--dir", d.kept)
        d.call(4, "already running", "--dir", d.kept)
        expect(d.client("coatcheck get k") == "v", "the data is kept")
        (d.folder / "link").symlink_to(d.kept)
        d.call(0, "node 3 stopped", "--stop", "--dir", d.folder / "link")
        d.call(4, "not running", "--addresses", "--dir", d.kept)

        d.start("--nodes", "1")
        (d.kept / "n1/pid").write_text(str(d.pids()[0]))
        d.call(0, "", "--stop", "--dir", d.kept)
        expect(is_running(d.pids()[0]), "a stale pid file is ignored")
        d.stop(signal.SIGTERM)


@test(ci=True)
def up_logs_in_with_requirepass():
    """Breaks if the demo locks itself out, or prints the password."""
    for options, user in ((), "default"), (("--secure",), "admin"):
        with demo() as d:
            d.start("--nodes", "1", *options, COATCHECKD_REQUIREPASS="sesame")
            expect("sesame" not in d.output.read_text(), "it is shown")
            said = d.client("coatcheck user whoami",
                            COATCHECKD_REQUIREPASS="sesame")
            expect(user in said, said)


@test(full=True)
def up_passes_settings_on_and_refills_only_a_removed_node():
    with demo() as d:
        def up(text, *arguments):
            d.call(0, text, "--script", "up", "--detach", "--dir", d.kept,
                   *arguments)
        config = d.folder / "config.yaml"
        config.write_text("zone: attic\n")
        d.environment.update(COATCHECKD_CONFIG=str(config),
                             COATCHECKD_LOG_FORMAT="json")
        up("healthy")
        expect('"state":"blank"' in (d.kept / "n1/log").read_text(), "JSON")
        node = [d.cli, *cluster.PATIENT, "-e", f"127.0.0.1:{d.port + 10}",
                "node"]
        expect(b"attic" in subprocess.check_output([*node, "list"]), "the zone")

        pids = [(d.kept / f"n{n}/pid").read_text().strip() for n in (2, 3)]
        with (d.kept / "n3/log").open("a") as log:
            log.write("another node was removed from its cluster\n")
        up("node 4 has joined", "--nodes", "4")
        expect(is_running(pids[1]), "a running member was deleted")
        subprocess.check_output([*node, "remove", "2", "--wait"], timeout=300)
        wait_until(lambda: not is_running(pids[0]), 60, "node 2 exits")
        up("node 2 was removed")
        up("node 2 has joined", "--nodes", "4")


@test(full=True)
def demo_finds_the_daemon_of_its_installation():
    with demo() as d:
        for name in ("bin", "sbin"):
            (d.folder / name).mkdir()
        shutil.copy(d.cli, d.folder / "bin")
        d.cli, d.environment["PATH"] = "coatcheck", str(d.folder / "bin")
        try:
            d.call(4, "coatcheck-server")
            (d.folder / "sbin/coatcheckd").symlink_to(program("coatcheckd"))
            d.start("--nodes", "1")
        finally:
            d.cli = program("coatcheck")


@test(full=True)
def demo_refuses_a_small_temporary_file_system():
    with demo() as d:
        small = ["unshare", "--mount", "--map-root-user", "sh", "-ec",
                 'mount -t tmpfs -o size=128m none "$0"; TMPDIR=$0 exec "$@"',
                 d.temp]
        if subprocess.run([*small, "true"], capture_output=True).returncode:
            skip("mounting a tmpfs needs a user namespace")
        done = subprocess.run(small + d.command(), capture_output=True,
                              text=True, timeout=60)
        expect(done.returncode == 4 and "480 MiB" in done.stderr, f"{done}")


@test
def demo_refuses_bad_options_and_directories():
    with demo() as d:
        for arguments in (("--nodes", "65"), ("--groups", "0"), ("--dir", ""),
                          ("--base-port", "x"), ("--detach",),
                          ("--stop", "--detach", "--dir", d.kept)):
            d.call(2, arguments[0], *arguments)
        d.call(4, "too long", "--dir", d.folder / ("x" * 5000))
        d.call(4, "no cluster", "--stop", "--dir", d.kept)
        d.kept.mkdir()
        for name in ("n5", "ca"):
            (d.kept / name).mkdir()
            d.call(4, "would be overwritten", "--secure", "--detach", "--dir",
                   d.kept)
            (d.kept / name).rmdir()
        (d.kept / "env").write_text("mine")
        d.call(4, "would be overwritten", "--dir", d.kept)
        (d.kept / "cluster.conf").write_text("nodes=65\ngroups=1\nbase_port=1")
        d.call(4, "is damaged", "--dir", d.kept)
        d.call(4, "is damaged", "--stop", "--dir", d.kept)
        expect(not os.listdir(d.temp), "nothing was created")
