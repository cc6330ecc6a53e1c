"""peer_systems.py - three nodes of each system of peers.py, on 127.0.0.1.

Every system syncs a write on a majority before it replies, as by default."""
import contextlib
import http.client
import json
import os
import re
import socket
import subprocess
import tempfile
from argparse import Namespace
from pathlib import Path

import common
import cluster
import production

NODES = (1, 2, 3)
# Nothing else is inherited: etcd and Consul read settings from the environment.
ENVIRONMENT = {"PATH": os.environ.get("PATH", os.defpath),
               "CHECKPOINT_DISABLE": "1"}


def version_in(text: str) -> str:
    return re.search(r"\d+\.\d+\.\d+", text)[0]


def version_of(*command: str) -> str:
    return version_in(subprocess.check_output(command, env=ENVIRONMENT,
                                              text=True))


class Coatcheck:
    """The production file's settings. Like the peers, it has no TLS."""
    kind, name, warm_up = "coatcheck", "Coatcheck", 1

    def __init__(self, o: Namespace, stack: contextlib.ExitStack) -> None:
        self.cluster = production.nodes(stack, o.build,
                                        production.LAYOUTS["plain"])
        self.cluster.start()

    @property
    def processes(self) -> list[subprocess.Popen]:
        return common.processes(self.cluster)

    def start(self, n: int) -> None:
        self.cluster.nodes[n].start().wait_ready()

    def leader(self) -> int:
        self.cluster.wait_healthy()
        return self.cluster.wait_home(1)

    def target(self, n: int) -> str:
        """The library finds the leader by itself."""
        return self.cluster.endpoints


class Peer:
    """A node has three ports in a row; the first is for clients."""
    kind: str
    name: str
    warm_up = 1  # for each operation, in turns

    def __init__(self, o: Namespace, stack: contextlib.ExitStack) -> None:
        self.o, self.base = o, cluster.free_base_port(len(NODES))
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(
            prefix=f"coatcheck-{self.kind}-", dir=cluster.data_folder())))
        self.running: dict[int, subprocess.Popen] = {}
        stack.callback(self.stop)
        for n in NODES:
            (self.folder / str(n)).mkdir(0o700)
            self.start(n)

    def command(self, n: int, data: Path) -> list[str]:
        raise NotImplementedError

    def agreed_leader(self) -> int | None:
        """The leader, if all nodes are up and know it."""
        raise NotImplementedError

    @property
    def processes(self) -> list[subprocess.Popen]:
        return list(self.running.values())

    def port(self, n: int, offset: int = 0) -> int:
        return self.base + 10 * n + offset

    def address(self, n: int, offset: int = 0) -> str:
        return f"127.0.0.1:{self.port(n, offset)}"

    def target(self, n: int) -> str:
        return str(self.port(n))

    def start(self, n: int) -> None:
        with open(self.folder / f"{n}.log", "wb") as log:
            self.running[n] = subprocess.Popen(
                self.command(n, self.folder / str(n)), cwd=self.folder,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=ENVIRONMENT, preexec_fn=cluster.die_with_parent)

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def leader(self) -> int:
        def found() -> int | None:
            for n, process in self.running.items():
                if process.poll() is not None:
                    log = (self.folder / f"{n}.log").read_text(errors="replace")
                    raise cluster.Failure(f"{self.kind} ended: {log[-1000:]}")
            with contextlib.suppress(OSError, http.client.HTTPException):
                return self.agreed_leader()
            return None
        return cluster.wait_until(found, 30, f"{self.kind} has a leader")

    def ask(self, n: int, path: str, body: str | None = None) -> dict | str:
        with contextlib.closing(http.client.HTTPConnection(
                "127.0.0.1", self.port(n), timeout=2)) as connection:
            connection.request("POST" if body else "GET", path, body)
            reply = connection.getresponse()
            if reply.status != http.HTTPStatus.OK:
                raise http.client.HTTPException(reply.reason)
            return json.load(reply)


class Etcd(Peer):
    """The default settings."""
    kind = "etcd"

    @property
    def name(self) -> str:
        return f"etcd {version_of(self.o.etcd, '--version')}"

    def command(self, n: int, data: Path) -> list[str]:
        client, peer = (f"http://{self.address(n, i)}" for i in (0, 1))
        return [self.o.etcd, "--name", f"n{n}", "--data-dir", str(data),
                "--listen-client-urls", client,
                "--advertise-client-urls", client,
                "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster",
                ",".join(f"n{m}=http://{self.address(m, 1)}" for m in NODES)]

    def agreed_leader(self) -> int | None:
        states = {n: self.ask(n, "/v3/maintenance/status", "{}") for n in NODES}
        named = {state.get("leader") for state in states.values()}
        return next((n for n, state in states.items()
                     if named == {state["header"]["member_id"]}), None)


class Consul(Peer):
    """The defaults, with the Raft timing that its manual recommends for
    production. It has no update check, no DNS and no WAN gossip."""
    kind = "consul"

    @property
    def name(self) -> str:
        return f"Consul {version_of(self.o.consul, 'version')}"

    def command(self, n: int, data: Path) -> list[str]:
        ports = {"http": self.port(n), "server": self.port(n, 1),
                 "serf_lan": self.port(n, 2), "serf_wan": -1, "dns": -1,
                 "grpc": -1}
        if [*map(int, version_in(self.name).split("."))] >= [1, 14]:
            ports["grpc_tls"] = -1  # earlier versions reject this setting
        settings = data.with_suffix(".json")
        settings.write_text(json.dumps({
            "server": True, "bootstrap_expect": len(NODES),
            "node_name": f"n{n}", "data_dir": str(data), "ports": ports,
            "bind_addr": "127.0.0.1", "client_addr": "127.0.0.1",
            "retry_join": [self.address(m, 2) for m in NODES if m != n],
            "retry_interval": "1s", "performance": {"raft_multiplier": 1},
            "disable_update_check": True, "disable_anonymous_signature": True}))
        return [self.o.consul, "agent", "-config-file", str(settings)]

    def agreed_leader(self) -> int | None:
        named = {self.ask(n, "/v1/status/leader") for n in NODES}
        return next((n for n in NODES if named == {self.address(n, 1)}), None)


class ZooKeeper(Peer):
    """The settings of zoo_sample.cfg and the heap of zkServer.sh, with no limit
    on connections and no admin server."""
    kind = "zookeeper"
    warm_up = 6  # the JVM compiles as it runs

    @property
    def name(self) -> str:
        return f"ZooKeeper {version_in(self.status(1))}"

    def command(self, n: int, data: Path) -> list[str]:
        (data / "myid").write_text(str(n))
        settings = data.with_suffix(".cfg")
        settings.write_text("\n".join([
            "tickTime=2000", "initLimit=10", "syncLimit=5", f"dataDir={data}",
            "clientPortAddress=127.0.0.1", f"clientPort={self.port(n)}",
            "maxClientCnxns=0", "admin.enableServer=false",
            *(f"server.{m}={self.address(m, 1)}:{self.port(m, 2)}"
              for m in NODES)]))
        return [self.o.java, "-Xmx1000m", "-cp", self.o.zookeeper,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                str(settings)]

    def status(self, n: int) -> str:
        with socket.create_connection(("127.0.0.1", self.port(n)), 2) as s:
            s.sendall(b"srvr")
            with s.makefile() as reply:
                return reply.read()

    def agreed_leader(self) -> int | None:
        modes = ["".join(re.findall(r"Mode: (\w+)", self.status(n)))
                 for n in NODES]
        if sorted(modes) != ["follower", "follower", "leader"]:
            return None
        return NODES[modes.index("leader")]


System = Coatcheck | Peer
PEERS = {peer.kind: peer for peer in (Etcd, Consul, ZooKeeper)}
