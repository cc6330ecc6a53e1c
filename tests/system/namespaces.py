"""namespaces.py - a cluster whose nodes are machines of their own on a network
that can be cut: one network namespace per node, joined by a bridge in a further
one, where the clients are. They live in a mount namespace of their own, and
without root in a user namespace too.

    with NetCluster() as c:
        c.cut(1, 2)       # packets from node 1 to node 2 are lost
        c.heal()

Only packets between nodes are cut; clients reach every node."""
import os
import socket
import subprocess
import sys

from cluster import Cluster, Skipped, die_with_parent

SEND_SOCKET = ("import socket; s = socket.socket(); "
               "socket.send_fds(socket.socket(fileno=0), [b'.'], [s.fileno()])")


class Namespaces:
    """A private network and mount namespace."""

    def _enter(self):
        """Start the process that holds the namespaces; `inside` is the prefix
        of a command that runs where the clients are."""
        user = os.geteuid() != 0
        self.holder = subprocess.Popen(
            ["unshare", *(["--map-root-user"] if user else []), "--mount",
             "--net", "sh", "-c", "mount -t tmpfs run /run && echo && cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            stderr=subprocess.STDOUT, preexec_fn=die_with_parent)
        said = self.holder.stdout.readline()
        if said != "\n":
            raise OSError(said.strip())
        self.inside = ["nsenter", f"--target={self.holder.pid}", "--mount",
                       "--net", "--root", "--wd",
                       *(["--user", "--preserve-credentials"] if user else [])]
        self._run("ip link set lo up")

    def _run(self, command):
        """ip or tc, in the clients' namespace."""
        done = subprocess.run(
            [*self.inside, *command.split()], capture_output=True, text=True,
            env={**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin"})
        if done.returncode:
            raise OSError(f"{command}: {done.stderr.strip()}")

    def socket(self):
        """A process in the clients' namespace makes it and passes it to us; a
        socket stays in the namespace in which it was made."""
        ours, theirs = socket.socketpair()
        with ours, theirs:
            subprocess.run([*self.inside, sys.executable, "-S", "-c",
                            SEND_SOCKET], stdin=theirs, check=True)
            return socket.socket(fileno=socket.recv_fds(ours, 1, 1)[1][0])


class NetCluster(Namespaces, Cluster):
    """As Cluster, with addresses 10.201.0.n; ends the namespaces too."""

    def __init__(self, **how):
        super().__init__(start=False, **how)
        self.cuts = set()
        self.holder = None
        try:
            self._enter()
            self.prefix = [*self.inside, *self.prefix]
            self._wire()
        except OSError as e:
            self.__exit__(None)
            raise Skipped(f"no network namespaces here: {e}") from None
        try:
            self.start()
        except BaseException:
            self.__exit__(Exception)
            raise

    def _wire(self):
        self._run("ip link add hub type bridge")
        self._run("ip addr add 10.201.0.254/24 dev hub")
        self._run("ip link set hub up")
        for n, node in self.nodes.items():
            self._run(f"ip netns add n{n}")
            self._run(f"ip -n n{n} link set lo up")
            self._run(f"ip link add wire{n} master hub up type veth "
                      f"peer name wire netns n{n}")
            self._run(f"ip -n n{n} addr add 10.201.0.{n}/24 dev wire")
            self._run(f"ip -n n{n} link set wire up")
            node.host = f"10.201.0.{n}"
            node.public = True
            node.prefix = [*self.inside, "nsenter", f"--net=/run/netns/n{n}"]
            node.move(node.port)

    def __exit__(self, kind, *rest):
        try:
            super().__exit__(kind, *rest)
        finally:
            if self.holder:
                self.holder.communicate()

    def cut(self, source, target):
        """Lose what source sends to target; the other way stays open."""
        if (source, target) not in self.cuts:
            self.cuts.add((source, target))
            self._run(f"ip -n n{source} route add blackhole 10.201.0.{target}")

    def isolate(self, n):
        """Cut the node from all others, both ways."""
        for other in self.nodes:
            if other != n:
                self.cut(n, other)
                self.cut(other, n)

    def heal(self):
        """Nothing is cut any more."""
        for source, target in self.cuts:
            self._run(f"ip -n n{source} route del blackhole 10.201.0.{target}")
        self.cuts = set()

    def narrow(self, n, rate):
        """The line to node n carries only so much, such as "100mbit"; Skipped
        where the kernel has no tbf."""
        try:
            self._run(f"tc qdisc replace dev wire{n} root tbf rate {rate} "
                      "burst 128k latency 20ms")
        except OSError as e:
            raise Skipped(f"no tbf here: {e}") from None

    def slow(self, n, *what):
        """netem on what node n sends, such as "delay", "50ms", "loss", "2%";
        Skipped where the kernel has no netem."""
        try:
            self._run(f"tc -n n{n} qdisc replace dev wire root netem "
                      + " ".join(what))
        except OSError as e:
            raise Skipped(f"no netem here: {e}") from None
