"""test_tarball.py - the tarball of deploy/package, in an empty chroot."""
import contextlib
import http.client
import json
import os
import pty
import re
import select
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import cluster
from cluster import die_with_parent, expect, wait_until
from harness import shared_cluster, skip, test
from manual import expect_live_links, expect_whole_manual

ROOT = Path(__file__).resolve().parents[3]
# The path has a space and a semicolon, at which the dynamic loader would split
# a list of paths.
TREE = "/opt/coat check;1"
CLI, DAEMON = f"{TREE}/bin/coatcheck", f"{TREE}/bin/coatcheckd"
UNSHARE = [shutil.which("unshare"), "--mount",
           *(["--map-root-user"] if os.geteuid() else [])]


def run(*command, code=0, **options):
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=600, **options)
    expect(done.returncode == code, f"{done.returncode}: {command}\n"
           f"{done.stdout[-1500:]}")
    return done.stdout


class Chroot(contextlib.ExitStack):
    """A folder with nothing but the unpacked tarball."""

    def __init__(self):
        super().__init__()
        if not shutil.which("dpkg-query"):
            skip("deploy/package needs dpkg")
        if subprocess.run([*UNSHARE, "true"], capture_output=True).returncode:
            skip("a chroot needs root or a user namespace")
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(
            prefix="coatcheck-", dir=cluster.data_folder()))).resolve()
        self.root = self.folder / "root"
        self.tree = self.root / TREE[1:]
        self.enter = [*UNSHARE, f"--root={self.root}"]
        self.environment = {}
        run(ROOT / "deploy/package", "--no-build", "--output", self.folder,
            env={**os.environ, "COAT_BUILD_DIR": cluster.build_folder()})
        self.archive, = self.folder.glob("*.tar.gz")
        self.tree.mkdir(parents=True)
        run("tar", "-xf", self.archive, "--strip-components=1", cwd=self.tree)

    def write(self, name, text, encoding="utf-8"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding)

    def cli(self, *arguments, code=0):
        return run(*self.enter, CLI, *cluster.PATIENT, *arguments, code=code,
                   env=self.environment)

    def start(self, *command, **options):
        process = self.enter_context(subprocess.Popen(
            [*self.enter, *command], env=self.environment,
            preexec_fn=die_with_parent, **options))
        self.callback(process.kill)
        return process

    def serve(self, ready, *command):
        """Start a program, and wait until it has printed `ready`."""
        log = self.enter_context(tempfile.NamedTemporaryFile(dir=self.folder))
        process = self.start(*command, stdout=log, stderr=log)
        said = Path(log.name).read_text
        wait_until(lambda: ready in said() or process.poll() is not None, 60,
                   f"{command} prints {ready}")
        expect(process.poll() is None, said())
        return process

    def start_cluster(self, count):
        """Starts nodes with host names and TLS, and returns their
        processes."""
        base = cluster.free_base_port(count)
        ports = {f"node{n}.example": base + 10 * n
                 for n in range(1, count + 1)}
        self.write("etc/hosts", f"127.0.0.1 {' '.join(ports)}\n")
        self.cli("cert", "ca", *ports)
        nodes = [self.serve(
            "node_ready", DAEMON, f"--data=/{host}", "--segment-fill-mib=1",
            f"--listen=127.0.0.1:{port}", f"--advertise-client={host}:{port}",
            f"--peer-listen=127.0.0.1:{port + 1}",
            f"--advertise-peer={host}:{port + 1}", "--tls-ca=certs/ca.crt",
            f"--tls-cert=certs/node-{host}.crt",
            f"--tls-key=certs/node-{host}.key")
            for host, port in ports.items()]
        self.environment.update(
            COATCHECK_CA="certs/ca.crt", COATCHECK_ENDPOINTS=",".join(
                f"{host}:{port}" for host, port in ports.items()))
        self.cli("cluster", "init", "--groups=2")
        return nodes

    def type_in_shell(self, line):
        ours, theirs = pty.openpty()
        self.callback(os.close, ours)
        self.callback(os.close, theirs)
        shell = self.start(CLI, *cluster.PATIENT, "shell", stdin=theirs,
                           stdout=theirs, stderr=theirs)
        for text in (line, "exit"):
            said = b""
            while not said.endswith(b"> "):
                expect(select.select([ours], [], [], 120)[0], said)
                said += os.read(ours, 4096)
            os.write(ours, f"{text}\n".encode())
        expect(shell.wait(120) == 0, said)


@test(full=True)
def the_tarball_runs_three_nodes_with_names_and_tls_in_an_empty_chroot():
    """Breaks if the tarball needs /proc, or the host's libraries or locale
    data."""
    with Chroot() as c:
        nodes = c.start_cluster(3)
        name = Path(f"/proc/{nodes[0].pid}/comm").read_text()
        expect(name == "coatcheckd\n", f"ps shows {name}")
        for encoding in ("utf-16", "windows-1252", "euc-jp"):
            c.write("in.csv", f"key,value\n{encoding},§1\n", encoding)
            c.cli("load", "--encoding", encoding, "in.csv")
            expect(c.cli("get", encoding) == "§1", encoding)
        c.type_in_shell("set city Zürich")
        nodes[0].kill()
        said = c.cli("get", "city")
        expect(said == "Zürich", said)
        c.cli("backup", "/backup")
        for node in nodes[1:]:
            node.terminate()
            expect(node.wait(120) == 0, "no clean stop")


@test(full=True)
def the_tarball_runs_the_demo_with_its_console():
    """Breaks if the demo needs a shell, or bypasses the daemon's launcher."""
    def get(path):
        with contextlib.closing(http.client.HTTPConnection(
                "127.0.0.1", base + 13, timeout=120)) as connection:
            connection.request("GET", path)
            reply = connection.getresponse()
            expect(reply.status == 200, f"{path}: {reply.status}")
            return reply.read()

    with Chroot() as c:
        base = cluster.free_base_port(3)
        (c.root / "tmp").mkdir()
        (c.root / "link").symlink_to(CLI)
        demo = c.serve("Ctrl-C", "/link", "demo", f"--base-port={base}")
        expect(len(json.loads(get("/v1/status"))["nodes"]) == 3, "3 nodes")
        expect(b"<html" in get("/console/"), "no console")
        expect(b"Chart" in get("/console/chart.js"), "no Chart.js")
        demo.send_signal(signal.SIGINT)
        expect(demo.wait(120) == 0, "no clean stop")
        expect(not os.listdir(c.root / "tmp"), "data is left")


@test(full=True)
def the_tarball_takes_authorities_but_no_code_from_a_foreign_host():
    """Breaks if the host's libraries, name services or OpenSSL providers are
    used, or its certificate authorities are not."""
    with Chroot() as c:
        c.write("etc/nsswitch.conf", "hosts: resolve [UNAVAIL=return] files\n")
        c.write("usr/lib/ssl/openssl.cnf", "openssl_conf = a\n[a]\n"
                "alg_section = b\n[b]\ndefault_properties = fips=yes\n")
        for folder in ("lib", "other"):
            c.write(f"{folder}/libuv.so.1", "not a library")
        c.environment["LD_LIBRARY_PATH"] = "/other"
        c.start_cluster(1)
        del c.environment["COATCHECK_CA"]
        for bundle in ("etc/ssl/certs/ca-certificates.crt",
                       "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"):
            said = c.cli("--tls", "set", "a", "b", code=3)
            expect("certificate" in said, said)
            c.write(bundle, (c.root / "certs/ca.crt").read_text())
            c.cli("--tls", "set", "a", "b")
            (c.root / bundle).unlink()


@test(full=True)
def the_tarballs_launcher_follows_links_and_leaves_children_alone():
    """Breaks if the command of `lock` would get the bundled libraries, or a
    misplaced launcher does not say what is wrong."""
    with Chroot() as c:
        (c.root / "link").symlink_to(CLI)
        said = run(*c.enter, "link", "--version", env={"PATH": "/"})
        expect(said.startswith("coatcheck "), said)

        (c.folder / "link").symlink_to(c.tree / "bin/coatcheck")
        environment = {**os.environ, "LD_LIBRARY_PATH": "/other"}
        said = run(c.folder / "link", *cluster.PATIENT, "-e",
                   shared_cluster().endpoints, "lock", "tarball", "--", "env",
                   "-0", "-u", "COATCHECK_TOKEN", env=environment)
        changed = set(said.split("\0")[:-1]) ^ \
            {f"{name}={value}" for name, value in environment.items()}
        expect(not changed, f"changed: {changed}")

        said = run(shutil.copy(c.tree / "bin/coatcheck", c.root), code=127)
        expect("instead of copying" in said, said)
        for name in ("a:b", "$LIB"):
            c.tree = c.tree.rename(c.root / name)
            said = run(c.tree / "bin/coatcheck", code=127)
            expect("without : or $" in said, said)


@test(full=True)
def the_tarball_has_its_checksum_notices_and_service():
    """Breaks if third-party code lacks its license, or ours gets one."""
    with Chroot() as c:
        run("sha256sum", "--check", f"{c.archive}.sha256", cwd=c.folder)
        expect(c.archive.stat().st_size < 25e6, "it has grown")
        notices = c.tree / "share/third-party"
        sources = dict(re.findall(r"^(\S+) +(\S+)=\d",
                                  (notices / "README").read_text(), re.M))
        if (notices / "libraft.copyright").exists():  # a private build
            sources["libraft"] = "raft"
        expect({"glibc", "rocksdb", "raft", "lua5.1", "lua-cjson", "openssl",
                "node-chart.js", "libedit"} <= set(sources.values()), sources)
        for package in (*sources, "gcc"):
            text = (notices / f"{package}.copyright").read_text("utf-8")
            for cited in re.findall(r"common-licenses/[\w.-]*\w", text):
                expect((notices / cited).is_file(), f"{package} cites {cited}")
        expect((c.tree / "LICENSE").exists() == (ROOT / "LICENSE").exists(),
               "the project's license")
        for name in ("README.md", "share/man/man8/coatcheckd.8",
                     "share/monitoring/alerts.yml"):
            expect((c.tree / name).is_file(), f"{name} is missing")
        expect_whole_manual(c.tree / "share/doc")
        expect_live_links(c.tree / "README.md")
        unit = (c.tree / "share/systemd/coatcheckd.service").read_text()
        expect("ExecStart=/opt/coatcheck/bin/coatcheckd " in unit, unit)
