"""production.py - nodes with the production file's settings, and the Valkey
configurations that stand beside them."""
import contextlib
import os
import re
import tempfile
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import common
import cluster
from versus_resp import SYNCING, Server, add_peer_option, peer_program

FILE = Path(common.HERE, "../../deploy/debian/production.yaml")
# The addresses, paths and certificates, which the harness supplies.
LOCAL = r"(advertise-host|listen|data|admin-socket|tls-(ca|cert|key)):.*"


class Layout(NamedTuple):
    title: str
    nodes: int
    tls: bool


LAYOUTS = {
    "production": Layout("Three nodes, TLS", 3, True),
    "plain": Layout("Three nodes", 3, False),
    "single-tls": Layout("One node, TLS", 1, True),
    "single": Layout("One node", 1, False),
}
VALKEYS = {  # title, options, copies
    "defaults": ("Valkey, defaults", (), 1),
    "everysec": ("Valkey, everysec", ("--appendonly", "yes"), 1),
    "always": ("Valkey, always", SYNCING, 1),
    "three": ("Three Valkeys", SYNCING, 3),
}


def nodes(stack: contextlib.ExitStack, build: str, layout: Layout,
          options: Sequence[str] = ()) -> cluster.Cluster:
    """Not yet started. They form the cluster that `cluster init` would."""
    c = stack.enter_context(
        common.cluster_of(build, 1, list(options), layout.nodes, layout.tls))
    c.init = ["--on-demand"]
    settings = Path(c.folder, FILE.name)
    settings.write_text(re.sub(f"(?m)^{LOCAL}", "", FILE.read_text()))
    for node in c.nodes.values():
        node.extra += ["--config", str(settings),
                       "--admin-socket", f"{node.folder}/admin.sock"]
    return c


def target(node: cluster.Node, port: int) -> str:
    """One of the node's ports, as loopback.h takes it."""
    if not node.secure:
        return str(port)
    return f"{port}:{cluster.authority_of(os.path.dirname(node.folder)).cert}"


def add_valkey_options(p: ArgumentParser, default: list[str]) -> None:
    p.add_argument("--valkeys", nargs="*", choices=default, default=default,
                   help="the peer's configurations (all)")
    add_peer_option(p)


def valkeys(o: Namespace, stack: contextlib.ExitStack) -> list[Server]:
    """Starts those that the options choose."""
    if not o.valkeys:
        return []
    o.peer = o.peer or peer_program(os.path.abspath(o.build))
    folder = stack.enter_context(tempfile.TemporaryDirectory(
        prefix="coatcheck-valkey-", dir=cluster.data_folder()))
    servers = []
    for title, settings, copies in map(VALKEYS.get, o.valkeys):
        server = Server(o, stack, folder, persistence=settings)
        for _ in range(copies - 1):
            server.processes += Server(o, stack, folder, "--replicaof",
                                       "127.0.0.1", str(server.port)).processes
        version = server.name
        server.name = title.replace("Valkey", version.split()[0])
        servers.append(server)
    print(f"peer: {version}, without TLS")
    return servers
