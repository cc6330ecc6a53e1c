"""real_servers.py - real Redis and Valkey servers to compare with.

Redis 7.0 is Debian's. The others are conda-forge's, installed into the build
folder when a test first asks for one. That needs micromamba; without it, such
a test is skipped."""
import contextlib
import fcntl
import os
import shutil
import subprocess
import tempfile

import redis_suite
from cluster import (Failure, build_folder, die_with_parent, free_base_port,
                     wait_until)
from harness import skip
from resp import Resp

REDIS_7, VALKEY_9 = "redis-server=7.0", "valkey-server=9.1"


def server_program(package):
    """The server of a package, such as "redis-server=8"."""
    if package == REDIS_7:
        return redis_suite.server(build_folder())
    return conda_program(package, package.split("=")[0])


def conda_program(package, name, build=None):
    """Returns a program's path, and installs its conda-forge package if
    needed."""
    place = os.path.join(build or build_folder(), "servers", package)
    program = os.path.join(place, "bin", name)
    os.makedirs(os.path.dirname(place), exist_ok=True)
    with open(place + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if os.path.exists(program):
            return program
        if not shutil.which("micromamba"):
            skip(f"{package} needs micromamba")
        done = subprocess.run(
            ["micromamba", "create", "-yq", "-p", place, "--override-channels",
             "-c", "conda-forge", package],
            capture_output=True, text=True, timeout=600)
    if done.returncode != 0:
        skip(f"cannot install {package}: {done.stderr[-200:].strip()}")
    return program


class RealRedis:
    """A running server, with its `port` and its `folder`. It starts with the
    data of the file `rdb`, if one is given."""

    def __init__(self, package=REDIS_7, *options, rdb=None):
        self.rdb = rdb
        self.command = [server_program(package), *options]

    def __enter__(self):
        self.folder = tempfile.mkdtemp(prefix="coatcheck-redis-")
        if self.rdb:
            shutil.copy(self.rdb, os.path.join(self.folder, "dump.rdb"))
        self.port = free_base_port(1) + 13
        log = os.path.join(self.folder, "server.log")
        self.process = subprocess.Popen(
            [*self.command, "--port", str(self.port), "--save", "",
             "--bind", "127.0.0.1", "--dir", self.folder, "--logfile", log],
            env={**os.environ, "LC_ALL": "C"},  # makes SORT compare bytes
            stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)

        def up():
            if self.process.poll() is not None:
                with open(log) as f:
                    raise Failure(f"the real server ended: {f.read()[-500:]}")
            try:
                with contextlib.closing(Resp(self.port)) as r:
                    return not self.rdb or r.ask("PING") == "PONG"
            except OSError:
                return False
        wait_until(up, 30, "the real server listens")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)


@contextlib.contextmanager
def real_cluster(masters=3):
    """Starts a Redis Cluster, and yields a connection to each master."""
    with contextlib.ExitStack() as servers:
        nodes, buses = [], [free_base_port(1) + 10 for _ in range(masters)]
        for i, bus in enumerate(buses):
            server = servers.enter_context(RealRedis(
                REDIS_7, "--cluster-enabled", "yes", "--cluster-port", str(bus),
                "--repl-diskless-sync-delay", "0"))
            r = Resp(server.port)
            r.ask("CLUSTER", "ADDSLOTSRANGE", 16384 * i // masters,
                  16384 * (i + 1) // masters - 1)
            for other, its_bus in zip(nodes, buses):
                r.ask("CLUSTER", "MEET", "127.0.0.1", other.port, its_bus)
            nodes.append(r)
        wait_until(lambda: all(b"cluster_state:ok" in r.ask("CLUSTER", "INFO")
                               for r in nodes), 30, "the Redis Cluster is up")
        yield nodes
