"""test_ipv6.py - the production file and the image's addresses work unchanged
on machines with only IPv6, only IPv4, or no IPv6 at all."""
import os
import platform
import subprocess
import sys

from cluster import Cluster, expect, program
from deployment.test_defaults import start, text_of
from harness import skip, test
from namespaces import Namespaces
from paths import ROOT

PLAIN = "it makes its own certificates"
SOCKET_CALL = {"x86_64": 41, "aarch64": 198}
# Runs a command as on a kernel booted with ipv6.disable=1, by a seccomp filter
# under which socket(AF_INET6, ...) fails with EAFNOSUPPORT.
WITHOUT_IPV6 = """import ctypes, errno, os, socket, struct, sys
LOAD, IF_EQUAL, RETURN = 0x20, 0x15, 6
rules = ((LOAD, 0, 0, 0), (IF_EQUAL, 0, 3, int(sys.argv[1])),
         (LOAD, 0, 0, 16), (IF_EQUAL, 0, 1, socket.AF_INET6),
         (RETURN, 0, 0, 0x50000 | errno.EAFNOSUPPORT),
         (RETURN, 0, 0, 0x7fff0000))
code = ctypes.create_string_buffer(
    b"".join(struct.pack("HBBI", *rule) for rule in rules))
NO_NEW_PRIVS, SECCOMP, prctl = 38, 22, ctypes.CDLL(None).prctl
assert not prctl(NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
assert not prctl(SECCOMP, ctypes.c_ulong(2),
                 struct.pack("HP", len(rules), ctypes.addressof(code)))
os.execvp(sys.argv[2], sys.argv[2:])"""


class Machines(Namespaces):
    """Machine n has one address, `addresses[n - 1]`, and the name nodeN."""

    def __init__(self, folder, addresses, ipv6=True):
        self.folder, self.addresses, self.ipv6 = folder, addresses, ipv6
        self.holder = None

    def __enter__(self):
        try:
            self._enter()
            self._wire()
        except OSError as e:
            self.__exit__()
            skip(f"no such network namespaces here: {e}")
        return self

    def __exit__(self, *_):
        if self.holder:
            self.holder.communicate()

    def _wire(self):
        self._run("ip link add hub up type bridge")
        with open(f"{self.folder}/hosts", "w") as hosts:
            for n, address in enumerate(self.addresses, 1):
                hosts.write(f"{address} node{n}.example\n")
                self._run(f"ip netns add n{n}")
                if not self.ipv6:
                    self._run(f"ip netns exec n{n} sysctl "
                              "net.ipv6.conf.all.disable_ipv6=1")
                self._run(f"ip -n n{n} link set lo up")
                self._run(f"ip link add wire{n} master hub up type veth "
                          f"peer name wire netns n{n}")
                self._run(f"ip -n n{n} addr add dev wire {address}" +
                          ("/64 nodad" if ":" in address else "/24"))
                self._run(f"ip -n n{n} link set wire up")
        self._run(f"mount --bind {self.folder}/hosts /etc/hosts")

    def on(self, n):
        return [*self.inside, "nsenter", f"--net=/run/netns/n{n}"]


def production_nodes_cooperate(addresses, ipv6=True, kernel=()):
    """Forms a cluster of two nodes, and asks each from the other's machine."""
    def cli(*words):
        done = subprocess.run(
            [*net.on(1), *kernel, program("coatcheck"), "--timeout=60000",
             *words], env=env, capture_output=True, text=True)
        expect(done.returncode == 0, f"{words}: {done.stderr}")
        return done.stdout

    def client_info():
        return subprocess.run(
            [*net.on(1), "redis-cli", "-h", "node2.example", "-p", "7412",
             "--tls", "--cacert", env["COATCHECK_CA"], "--cert",
             env["COATCHECK_CERT"], "--key", env["COATCHECK_KEY"], "CLIENT",
             "INFO"], capture_output=True, text=True, check=True).stdout

    with Cluster(nodes=2, groups=1, start=False) as c, \
            Machines(c.folder, addresses, ipv6) as net:
        certs = f"{c.folder}/own"
        env = {"PATH": os.environ["PATH"], "COATCHECK_CA": f"{certs}/ca.crt",
               "COATCHECK_CERT": f"{certs}/user-admin.crt",
               "COATCHECK_KEY": f"{certs}/user-admin.key",
               "COATCHECK_ENDPOINTS": "node1.example:7410,node2.example:7410"}
        cli("cert", "--dir", certs, "ca", "node1.example", "node2.example")
        cli("cert", "--dir", certs, "user", "admin")
        for n, node in c.nodes.items():
            with open(f"{node.folder}/node.yaml", "w") as f:
                f.write(text_of("deploy/debian/production.yaml")
                        .replace("node1.example", f"node{n}.example")
                        .replace("/run/coatcheck", node.folder)
                        .replace("/node.", f"/node-node{n}.example.")
                        .replace("/etc/coatcheck", certs))
            start(node, "--config", f"{node.folder}/node.yaml",
                  prefix=[*net.on(n), *kernel])
        cli("cluster", "init", "--replicas", "2")
        cli("set", "city", "Wien")
        expect(cli("get", "city") == "Wien", "the value")
        host = f"[{addresses[0]}]" if ":" in addresses[0] else addresses[0]
        said = client_info()
        expect(f" addr={host}:" in said, said)


@test(ci=True, plain=PLAIN)
def the_production_file_works_with_only_ipv6():
    """Breaks if a listener covers only IPv4."""
    production_nodes_cooperate(("fd00:201::1", "fd00:201::2"))


@test(ci=True, plain=PLAIN)
def the_production_file_works_with_only_ipv4():
    """Breaks if :: covers only IPv6, or shows IPv4 clients in IPv6's form."""
    for ipv6 in True, False:
        production_nodes_cooperate(("10.201.0.1", "10.201.0.2"), ipv6)


@test(ci=True, plain=PLAIN)
def the_production_file_works_on_a_kernel_without_ipv6():
    """Breaks if a listener at :: does not fall back to IPv4."""
    if platform.machine() not in SOCKET_CALL:
        skip("the number of the system call is unknown")
    production_nodes_cooperate(
        ("10.201.0.1", "10.201.0.2"), False,
        (sys.executable, "-c", WITHOUT_IPV6,
         str(SOCKET_CALL[platform.machine()])))


@test
def the_image_listens_on_ipv6_only_if_it_has_no_ipv4():
    """Breaks if Compose fails on an IPv6 network, or if an upgrade opens a
    container's ports on further addresses."""
    def listens(n, host):
        said = subprocess.check_output(
            [*net.on(n), f"{ROOT}/deploy/container/entrypoint", "env"],
            text=True, env={"PATH": os.environ["PATH"]})
        for i, name in enumerate(("", "PEER_", "REDIS_", "HTTP_")):
            expect(f"COATCHECKD_{name}LISTEN={host}:{7410 + i}\n" in said, said)

    with Cluster(nodes=1, groups=1, start=False) as c, \
            Machines(c.folder, ("fd00:201::1", "10.201.0.2")) as net:
        listens(1, "[::]")
        listens(2, "0.0.0.0")
        subprocess.run([*net.on(1), "ip", "addr", "add", "10.201.0.1/24", "dev",
                        "wire"], check=True)
        listens(1, "0.0.0.0")
