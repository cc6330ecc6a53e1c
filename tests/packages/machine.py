"""machine.py - a minimal Debian in a folder, run by chroot or with systemd.

The caller has its own mount, PID and cgroup namespaces (see `run` in this
folder), so all processes end with it. Booted machines reach only each
other."""
import contextlib
import os
import shutil
import signal
import subprocess

from cluster import Skipped, expect, wait_until

ENVIRONMENT = {
    "PATH": "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin", "LANG": "C.UTF-8",
    "DEBIAN_FRONTEND": "noninteractive",
    **{k: v for k, v in os.environ.items() if k.endswith("_proxy")}}
CGROUPS = "/sys/fs/cgroup"
NETWORK = "10.77.0"


def run(*command, fails=False):
    """Returns the command's output. Expects success, or failure if `fails`."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          errors="replace", env=ENVIRONMENT, timeout=900)
    expect(bool(done.returncode) == fails,
           f"exit {done.returncode}: {command[-1]}\n{done.stdout[-4000:]}")
    return done.stdout


class Machine:
    """A machine that is not booted: each script runs in its own chroot."""

    def __init__(self, root):
        self.root = root

    def enter(self, network):
        return ("unshare", "--mount", "--pid", "--fork", "--kill-child",
                *(() if network else ("--net",)), "sh", "-ec",
                'ip link set lo up; ' * (not network) +
                'mount -t proc proc "$0/proc"; exec chroot "$0" "$@"',
                self.root)

    def sh(self, script, fails=False, network=False):
        """Runs `script`; `network` gives it the caller's network, for apt."""
        return run(*self.enter(network), "sh", "-ec", script, fails=fails)

    def has(self, path):
        return os.path.lexists(self.root + path)

    def read(self, path):
        with open(self.root + path) as f:
            return f.read()

    def write(self, path, text):
        os.makedirs(os.path.dirname(self.root + path), exist_ok=True)
        with open(self.root + path, "w") as f:
            f.write(text)


def unpack(base, root):
    """A machine from the archive of a bare Debian, ready for apt."""
    m = Machine(root)
    os.mkdir(m.root)
    run("tar", "-C", m.root, "-xf", base)
    os.chmod(m.root, 0o755)
    for name in ("/etc/resolv.conf", "/etc/hosts",
                 "/etc/ssl/certs/ca-certificates.crt"):
        if os.path.isdir(os.path.dirname(m.root + name)):
            shutil.copy(name, m.root + name)
    m.write("/etc/dpkg/dpkg.cfg.d/test", "force-unsafe-io\n")
    return m


class Booted(Machine):
    """A copy of `model`, named nodeN.example, in which systemd runs."""

    def __init__(self, model, number):
        super().__init__(f"{model.root}{number}")
        self.number, self.name = number, f"node{number}.example"
        self.pid = None
        run("cp", "-a", model.root, self.root)
        self.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(
            f"{NETWORK}.{n} node{n}.example\n" for n in (1, 2, 3)))
        self.cgroup = "{}/{}-{}".format(CGROUPS, *self.root.split("/")[-2:])
        try:
            os.mkdir(self.cgroup)
        except OSError as e:
            raise Skipped(f"systemd gets no cgroup here: {e}") from None
        with open(f"{self.root}.log", "w") as log:
            self.nspawn = subprocess.Popen(
                ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"',
                 self.cgroup, "systemd-nspawn", "--boot", "-D", self.root,
                 "--register=no", "--keep-unit", "--private-network",
                 "--resolv-conf=off", "--link-journal=no", "--console=pipe",
                 f"--hostname={self.name}"], env=ENVIRONMENT,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def enter(self, network):
        return ("nsenter", "-t", str(self.pid), "--mount", "--pid", "--net",
                "--uts", "--ipc", "--root", "--wd")

    def find_init(self):
        if self.nspawn.poll() is not None:
            with open(f"{self.root}.log") as f:
                raise Skipped("this kernel does not let systemd-nspawn boot: "
                              + f.read()[-300:].strip())
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/stat") as f:
                name, _, parent = f.read().split()[1:4]
                if (name, parent) == ("(systemd)", str(self.nspawn.pid)):
                    return int(pid)
        return None

    def wait_booted(self):
        self.pid = wait_until(self.find_init, 60, f"{self.name} has an init")
        wait_until(lambda: self.find_init() and self.sh(
            "systemctl is-system-running || true").strip() in
            ("running", "degraded"), 60, f"{self.name} has booted")

    def ip(self, words):
        run("nsenter", "-t", str(self.pid), "--net", "ip", *words.split())

    def plug_into(self, first):
        """Connects this machine to the bridge on the machine `first`."""
        port = "switch" if self is first else "wire"
        if self is first:
            self.ip("link add switch type bridge")
        else:
            first.ip(f"link add to{self.number} up master switch type veth "
                     f"peer name wire netns {self.pid}")
        self.ip(f"address add {NETWORK}.{self.number}/24 dev {port}")
        self.ip(f"link set {port} up")

    def unit(self, name):
        """Returns a systemd property of the coatcheckd service."""
        return self.sh(f"systemctl show -P {name} coatcheckd").strip()

    def drop_in(self, name, text):
        self.write(f"/etc/systemd/system/coatcheckd.service.d/{name}.conf",
                   text)
        self.sh("systemctl daemon-reload")

    def journal(self):
        return self.sh("journalctl --sync; journalctl -o cat -u coatcheckd")

    def switch_off(self):
        init = self.nspawn.poll() is None and self.find_init()
        if init:
            os.kill(init, signal.SIGKILL)
        else:
            self.nspawn.kill()
        self.nspawn.wait()
        for folder, _, _ in os.walk(self.cgroup, topdown=False):
            with contextlib.suppress(OSError):  # a leftover cgroup is harmless
                os.rmdir(folder)
