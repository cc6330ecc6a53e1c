"""test_defaults.py - `defaults`, advertised hosts, and the production file."""
import contextlib
import os
import re
import socket
import subprocess
import textwrap
from http.client import HTTPSConnection

import certificates
from cluster import Cluster, expect, program, wait_until
from deployment.test_start import refused
from harness import skip, test
from paths import ROOT
from resp import Resp

RECOMMENDED = ("--defaults", "0.4")
LOOK_UP = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")


def text_of(path):
    with open(f"{ROOT}/{path}") as f:
        return f.read()


def guide(where):
    """The block of the install guide that begins with this comment."""
    return textwrap.dedent(re.search(rf"^    # {where}\n(    .*\n)+",
                                     text_of("docs/how-to/install.md"),
                                     re.M)[0])


def blank_nodes(count):
    return Cluster(nodes=count, groups=1, start=False)


def start(node, *options, prefix=()):
    """Starts the node with only these options for its addresses."""
    if node.running():
        node.kill()
    node.arguments = lambda: [*prefix, program("coatcheckd"),
                              "--segment-mib=32", "--segment-fill-mib=1",
                              "--data", node.data, *options]
    return node.start().wait_ready()


def listening(node):
    """The node's IPv4 listeners, as (host, offset from its first port)."""
    pid, own = node.process.pid, set()
    for fd in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            own.add(os.readlink(f"/proc/{pid}/fd/{fd}"))
    with open(f"/proc/{pid}/net/tcp") as f:
        rows = [line.split() for line in f]
    return {(socket.inet_ntoa(bytes.fromhex(row[1][:8])[::-1]),
             int(row[1][9:], 16) - node.port)
            for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in own}


def on(host, *offsets):
    return {(host, offset) for offset in offsets}


@test
def the_defaults_open_ports_only_beside_listen_and_each_can_be_closed():
    """Breaks if a port opens unasked or on another host, or if two nodes of one
    machine collide."""
    def opens(wanted, *options):
        start(node, "--listen", f"127.0.0.2:{node.port}", *options)
        expect(listening(node) == wanted, f"{options}: {listening(node)}")

    with blank_nodes(2) as c:
        node, other = c.nodes[1], c.nodes[2]
        start(other, *RECOMMENDED, "--listen", f"127.0.0.2:{other.port}")
        opens(on("127.0.0.2", *range(8)), *RECOMMENDED)
        opens(on("127.0.0.2", *range(6)), *RECOMMENDED,
              "--redis-replica-port=off")
        with socket.create_server(("127.0.0.2", node.cluster_replica_port)):
            opens(on("127.0.0.2", *range(6)), *RECOMMENDED)
        opens(on("127.0.0.2", 0, 1, 3), *RECOMMENDED, "--redis-listen=off")
        opens(on("127.0.0.2", 0, 1, 3) | on("127.0.0.1", 2), *RECOMMENDED,
              f"--redis-listen=127.0.0.1:{node.redis_port}")
        peer = f"--peer-listen=127.0.0.2:{node.peer_port}"
        opens(on("127.0.0.2", 0, 1), peer)
        node.environment = {"COATCHECKD_DEFAULTS": "0.4",
                            "COATCHECKD_HTTP_LISTEN": "off",
                            "COATCHECKD_REDIS_REPLICA_PORT": "off",
                            "COATCHECKD_REDIS_CLUSTER_LISTEN": "off",
                            "COATCHECKD_REDIS_SENTINEL_LISTEN": "off"}
        opens(on("127.0.0.2", 0, 1, 2))
        opens(on("127.0.0.2", 0, 1), peer, "--defaults=0.3")


@test
def single_settings_override_the_defaults_and_the_advertised_host():
    """Breaks if the defaults change no reply, or cannot be overridden."""
    def replies(*options):
        start(node, *RECOMMENDED, "--listen", node.endpoint, *options)
        redis = Resp(node.redis_port)
        mode = re.search(rb"redis_mode:(\w+)", redis.ask("INFO", "server"))[1]
        return mode, redis.ask("GET", "key").split()[0]

    with blank_nodes(1) as c:
        node = c.nodes[1]
        got = replies()
        expect(got == (b"standalone", "LOADING"), f"{got}")
        got = replies("--defaults=0.3",
                      f"--peer-listen=127.0.0.1:{node.peer_port}",
                      f"--redis-listen=127.0.0.1:{node.redis_port}")
        expect(got == (b"cluster", "LOADING"), f"{got}")
        got = replies("--redis-mode=cluster", "--redis-cluster-redirect=off",
                      "--redis-outage-error=clusterdown",
                      "--redis-sentinel-spread=false",
                      "--advertise-host=localhost",
                      f"--advertise-peer=127.0.0.1:{node.peer_port}")
        expect(got == (b"cluster", "CLUSTERDOWN"), f"{got}")
        c.cli("cluster", "init", "--groups", "1")
        said = c.cli("-o", "json", "map").text
        expect(f"localhost:{node.port}" in said and
               f"127.0.0.1:{node.peer_port}" in said, said)


@test(ci=True)
def the_defaults_spread_sentinel_clients_and_redirect_cluster_clients():
    """Breaks if the defaults leave one of the two switches off."""
    def master_for(source):
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind((f"127.0.0.{source}", 0))
            redis = Resp(c.nodes[1].sentinel_port, over=s)
            redis.ask("SENTINEL", "REBALANCE")
            return (redis.ask(*LOOK_UP) or [None])[-1]
        return None

    def masters():
        return set(map(master_for, range(1, 25))) - {None}

    def redirected():
        clients = [Resp(node.cluster_port) for node in c.nodes.values()]
        return any(str(redis.ask("GET", "key")).startswith("MOVED")
                   for redis in clients for _ in range(8))

    with Cluster(groups=2, sentinel=True) as c:
        wait_until(redirected, 60, "a cluster client is redirected")
        wait_until(lambda: len(masters()) > 1, 60, "the clients are spread")


@test
def the_image_leaves_its_other_addresses_to_the_defaults():
    """Breaks if the image's variables override `defaults` or advertise-host."""
    def settings(*options, **given):
        return subprocess.check_output(
            [f"{ROOT}/deploy/container/entrypoint", "sh", "-c", "env", "sh",
             *options], text=True, env={"PATH": os.defpath, **given})

    for got in (settings(*RECOMMENDED, "--advertise-host", "db"),
                settings("--defaults=0.4", ADVERTISE_HOST="db"),
                settings(COATCHECKD_DEFAULTS="0.4",
                         COATCHECKD_ADVERTISE_HOST="db")):
        expect("COATCHECKD_ADVERTISE_HOST=db\n" in got and "REDIS" not in got,
               got)
    got = settings("--advertise-host=fd00::1")
    expect("COATCHECKD_ADVERTISE_REDIS=[fd00::1]:7412\n" in got, got)


@test
def bad_defaults_and_hosts_are_named():
    """Breaks if a version is guessed, or the peer port opens without TLS."""
    check = ("--check-config", "--data", "unused")
    refused(["defaults", "0.3 or 0.4"], 2, *check, "--defaults=0.5")
    refused(["peer-listen", "TLS"], 2, *check, *RECOMMENDED, "--insecure",
            "--listen=0.0.0.0:7410", "--advertise-host=db.example")
    refused(["redis-sentinel-listen", "65535"], 2, *check, *RECOMMENDED,
            "--listen=127.0.0.1:65531")
    refused(["redis-listen", "peer-listen has", "7412"], 2, *check,
            *RECOMMENDED, "--peer-listen=127.0.0.1:7412")
    refused(["redis-sentinel-spread", "true or false"], 2, *check,
            *RECOMMENDED, "--redis-sentinel-spread=maybe")
    for host in "db.example:7410", "0.0.0.0", "::", "", "a b", "a" * 600:
        refused(["advertise-host"], 2, *check, f"--advertise-host={host}")


@test
def a_listener_binds_every_address_of_its_name_and_warns_of_loopback():
    """Breaks if only the first address is served, or if a node that no other
    machine can reach starts without a warning."""
    with blank_nodes(1) as c:
        node, hosts = c.nodes[1], f"{c.folder}/hosts"
        with open(hosts, "w") as f:
            f.write("127.0.0.1 localhost\n127.0.1.1 db.example\n"
                    "127.0.1.2 db.example\n127.0.1.1 db.example\n")
        with open(f"{c.folder}/host.conf", "w") as f:
            f.write("multi on\n")
        private = ["unshare", "-rm", "env",
                   f"RESOLV_HOST_CONF={c.folder}/host.conf", "sh", "-c",
                   'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        if subprocess.run([*private, "true"], capture_output=True).returncode:
            skip("no mount namespaces here")
        named = (*RECOMMENDED, f"--listen=db.example:{node.port}",
                 f"--peer-listen=db.example:{node.peer_port}")
        start(node, *named, "--threads=2", prefix=private)
        expect(listening(node) == on("127.0.1.1", *range(6)) |
               on("127.0.1.2", *range(6)), f"{listening(node)}")
        expect(node.said().count("loopback_only") == 1, node.said())
        for host in "localhost", "127.0.1.1":
            start(node, *RECOMMENDED, f"--listen={host}:{node.port}",
                  prefix=private)
            expect("loopback_only" not in node.said(), node.said())
        node.kill()
        with socket.create_server(("127.0.1.2", node.port)):
            node.arguments = lambda: [*private, program("coatcheckd"), "--data",
                                      node.data, *named]
            expect(node.start().process.wait(240) == 1 and
                   "port in use" in node.said(), node.said())


@test
def the_guides_production_file_is_the_packages_and_forms_a_tls_cluster():
    """Breaks if the two differ, or if the guide's steps do not lead to Redis,
    Sentinel and the console."""
    def shell(script):
        subprocess.run(["sh", "-ec", script], cwd=c.folder, check=True,
                       stdout=subprocess.DEVNULL,
                       env={"PATH": os.path.dirname(program("coatcheck")) +
                            f":{os.defpath}"})

    def ask(port, *words):
        """None while the node lacks the token, or a majority."""
        with contextlib.suppress(OSError):
            redis = Resp(port, "localhost")
            if redis.ask("AUTH", "admin", token) == "OK":
                return redis.ask(*words)
        return None

    packaged = text_of("deploy/debian/production.yaml")
    written = re.search(r"<<END\n(.*)^END$", guide(
        "on each machine, with its own name"), re.S | re.M)[1]
    expect(written.replace("$me", "node1.example") == packaged, written)
    expect("defaults" not in text_of("deploy/debian/coatcheckd.yaml"),
           "a package upgrade would change the defaults of running nodes")
    with blank_nodes(3) as c:
        shell(re.sub(r"(node\d\.example ?)+", "localhost",
                     guide("on your own machine, first")))
        for node in c.nodes.values():
            with open(f"{node.folder}/node.yaml", "w") as f:
                f.write(packaged.replace("node1.example", "localhost")
                        .replace("[::]:7410", node.endpoint)
                        .replace("/run/coatcheck", node.folder)
                        .replace("/node.", "/node-localhost.")
                        .replace("/etc/coatcheck", f"{c.folder}/certs"))
            start(node, "--config", f"{node.folder}/node.yaml")
            certificates.speak(range(node.port, node.port + 6),
                               f"{c.folder}/certs/ca.crt")
        shell(re.sub(r"node(\d)\.example:7410",
                     lambda m: f"localhost:{c.nodes[int(m[1])].port}",
                     guide("on your own machine, then"))
              .replace("coatcheck ", "coatcheck --timeout 60000 "))
        with open(f"{c.folder}/admin.token") as f:
            token = f.read().strip()
        host, port = wait_until(
            lambda: ask(node.sentinel_port, *LOOK_UP), 30, "a master is named")
        expect(host == b"localhost", f"{host}")
        got = wait_until(lambda: ask(int(port), "GET", "city"), 30, "a reply")
        expect(got == b"Wien", f"{got}")
        master = next(n for n in c.nodes.values() if n.redis_port == int(port))
        for path in "/console/", "/v1/kv/city":
            http = HTTPSConnection(
                "localhost", master.http_port,
                context=certificates.context(f"{c.folder}/certs/ca.crt"))
            http.request("GET", path, None, {"X-API-Key": token})
            expect(http.getresponse().status == 200, f"{path} is not served")
