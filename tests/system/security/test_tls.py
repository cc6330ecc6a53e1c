"""test_tls.py - TLS on every port: third-party tools, certificate rotation
under load, and invalid certificates."""
import contextlib
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import threading

import certificates
import wire
from cluster import (Cluster, Hammer, Node, authority_of, expect, program,
                     wait_until)
from harness import skip, test
from resp import Resp
from scrape import metric

MANY = 10**9  # never reached: the test interrupts the load
HERE = "127.0.0.1"


def tool(*words, stdin=""):
    done = subprocess.run(words, input=stdin, text=True, timeout=240,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.stdout


def says(text, words):
    expect(words in text, f"'{words}' is not in: {text[-1500:]}")


def wait_said(node, words, times=1, seconds=30):
    wait_until(lambda: node.said().count(words) >= times, seconds,
               f"node {node.number} says '{words}'")


def refused(node, code, words):
    """Checks that the node fails to start, with this exit code and message."""
    node.start()
    expect(node.process.wait(240) == code, f"exit code: {node.said()}")
    says(node.said(), words)


def read(path):
    with open(path) as f:
        return f.read()


def write(path, text):
    with open(path + ".new", "w") as f:
        f.write(text)
    os.rename(path + ".new", path)


def reload(c):
    for node in c.nodes.values():
        before = node.said().count("tls_reloaded")
        node.process.send_signal(signal.SIGHUP)
        wait_said(node, "tls_reloaded", before + 1)


def shown_by(port):
    with certificates.connect(HERE, port, 60) as s:
        return ssl.DER_cert_to_PEM_cert(s.getpeercert(True))


def names_in_map(c):
    nodes = json.loads(c.cli("-o", "json", "map").text)["nodes"]
    return [n.get("name") for n in nodes]


def goes_on(hammer):
    hammer.wait_acknowledged(hammer.acknowledged() + 50)


def end(hammer):
    goes_on(hammer)
    hammer.interrupt()
    expect(hammer.process.returncode == 0, hammer.words())
    hammer.verify()


@test
def other_peoples_tools_speak_tls_to_a_node():
    """Breaks if third-party clients cannot connect, if old TLS versions or
    ciphers are accepted, or if a plaintext client gets no clear error."""
    with Cluster(nodes=1, groups=1, secure=True) as c:
        node, ca = c.nodes[1], authority_of(c.folder)
        alice = ca.user("alice")

        def s_client(port, *more):
            return tool("openssl", "s_client", "-connect", f"{HERE}:{port}",
                        "-CAfile", ca.cert, "-verify_return_error",
                        "-verify_ip", HERE, "-x509_strict", *more)
        out = s_client(node.port, "-alpn", "h2,coatcheck/1")
        for words in ("Verification: OK", "TLSv1.3", "protocol: coatcheck/1"):
            says(out, words)
        says(s_client(node.redis_port, "-tls1_2"), "Cipher is ECDHE-ECDSA-")
        s_client(node.redis_port, "-alpn", "http/1.1")
        wait_said(node, "it asks for another protocol")
        s_client(node.port, "-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA")
        wait_said(node, "no cipher with ECDHE and AEAD")
        s_client(node.port, "-tls1_1", "-cipher", "ALL:@SECLEVEL=0")
        wait_said(node, "older than 1.2")

        redis = ("redis-cli", "-h", HERE, "-p", str(node.redis_port))
        says(tool(*redis, "--tls", "--cacert", ca.cert, "set", "k", "v"), "OK")
        says(tool(*redis, "--tls", "--cacert", ca.cert, "--cert", alice[0],
                  "--key", alice[1], "strlen", "k"), "1")
        says(tool(*redis, "ping"), "this port requires TLS")
        redis = (*redis[:-1], str(node.cluster_port))
        says(tool(*redis, "--tls", "--cacert", ca.cert, "strlen", "k"), "1")
        says(tool(*redis, "ping"), "this port requires TLS")
        large = os.urandom(5 << 20)
        c.set("large", large)
        with contextlib.closing(Resp(node.redis_port)) as r:
            expect(r.pipeline([("GET", "large")] * 3) == [large] * 3, "large")
        says(c.cli("--cert", alice[0], "--key", alice[1], "shell",
                   stdin=b"get k\nstatus\n").text, "serving")

        stranger = certificates.Authority(
            program("coatcheck"), os.path.join(c.folder, "other")).make()
        eve = stranger.user("eve")
        for options, words in (
                ((), "requires TLS"),
                (("--ca", stranger.cert), "not signed by a trusted authority"),
                (("--tls",), "not signed by a trusted authority"),
                (("--ca", ca.cert, "--cert", eve[0], "--key", eve[1]),
                 "refuses our certificate: unknown CA")):
            c.clients_trust(False)
            for command in (("set", "k", "w"), ("status",)):
                done = c.cli(*options, *command)
                expect(done.code == 3, f"{options}: {done.code} {done.err}")
                says(done.err, words)
        says(c.cli("--ca", ca.cert, "get", "k",
                   endpoint=f"localhost:{node.port}").err,
             "is for n1, not for localhost")


@test
def the_http_port_shows_a_certificate_of_its_own():
    """Breaks if the HTTP port does not use http-cert, if another port does, or
    if a reload skips it."""
    with Cluster(nodes=1, groups=1, secure=True) as c:
        node = c.nodes[1]
        public = certificates.Authority(
            program("coatcheck"), os.path.join(c.folder, "public")).make()
        cert, key = public.node("www", HERE)
        own = shown_by(node.http_port)
        node.stop()
        node.extra += ["--http-cert", cert, "--http-key", key]
        node.start().wait_ready()
        certificates.speak([node.http_port], public.cert)
        first = shown_by(node.http_port)
        expect(first == read(cert), "the HTTP port shows its own")
        expect(shown_by(node.port) == own, "the others show the node's")
        public.run("renew", cert, "--days", "30")
        reload(c)
        expect(shown_by(node.http_port) == read(cert) != first, "the new one")
        ends = [metric(node, "coatcheck_certificate_expiry_timestamp_seconds",
                       use=use) for use in ("http", "node")]
        expect(0 < ends[0] < ends[1], f"{ends}")


@test(full=True)
def certificates_and_their_authority_change_under_load():
    """Breaks if a reload drops a request, misses an event loop, accepts bad
    files, or keeps connections that are no longer trusted."""
    with Cluster(groups=2, secure=True, options=("--threads", "2")) as c:
        old = authority_of(c.folder)
        new = certificates.Authority(
            program("coatcheck"), os.path.join(c.folder, "new")).make()
        old_text, both = read(old.cert), os.path.join(c.folder, "both")
        write(both, old_text + read(new.cert))
        c.clients_trust(both)
        certs = [old.node(n.name)[0] for n in c.nodes.values()]
        first = c.nodes[1]
        hammer = Hammer(c, keys=MANY, concurrency=1)
        redis = Resp(first.redis_port)
        alice = certificates.connect(HERE, first.redis_port, 240,
                                     old.user("alice"))
        goes_on(hammer)

        # A truncated file is rejected. A valid one is loaded without a signal.
        good = read(certs[0])
        write(certs[0], good[:200])
        first.process.send_signal(signal.SIGHUP)
        wait_said(first, "certificate_bad")
        says(first.said(), "truncated")
        expect(shown_by(first.port) == good, "the old one is shown")
        write(certs[0], good)
        old.run("renew", *certs)
        for node, cert in zip(c.nodes.values(), certs):
            wait_until(lambda: shown_by(node.port) == read(cert), 30,
                       "the files are noticed")
            wait_said(node, "tls_reloaded")
            expect(all(shown_by(node.redis_port) == read(cert)
                       for _ in range(8)), "every loop has it")
            expect("on a recheck, its certificate" not in node.said(),
                   "links stay")

        write(old.cert, read(both))
        reload(c)
        new.run("renew", *certs)
        reload(c)
        alice.sendall(b"PING\r\n")
        expect(alice.recv(100) == b"+PONG\r\n", "she is still trusted")
        write(old.cert, read(new.cert))
        reload(c)
        with alice, contextlib.suppress(OSError):
            expect(alice.recv(100) == b"", "she is not any more")
        wait_said(first, "on a recheck, its certificate is not signed")
        c.wait_healthy()
        expect(redis.ask("SET", "k", "v") == "OK", "who showed none stays")
        redis.close()
        end(hammer)


def hello_of(node_id):
    """Returns enough of a HELLO (node/core/peer/hello.h) for the name
    check."""
    return struct.pack("<HBBIII32xQQHH", 1, 0, 0, node_id, 1, 0, 1, 1, 1, 0)


@contextlib.contextmanager
def standing_in(port, own):
    """Runs a TLS server on a stopped node's port. Yields the data that it
    receives."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*own)
    heard, done = [], threading.Event()

    def serve():
        while not done.is_set():
            with contextlib.suppress(OSError), server.accept()[0] as plain:
                plain.settimeout(10)
                with context.wrap_socket(plain, server_side=True) as s:
                    heard.append(s.recv(100))
    with socket.create_server((HERE, port)) as server:
        server.settimeout(0.1)
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield heard
        finally:
            done.set()
            thread.join()


def expire(authority, cert):
    """Reissues `cert` as expired, with openssl, since `coatcheck cert`
    cannot."""
    folder = authority.folder
    write(f"{folder}/index", "")
    write(f"{folder}/conf",
          f"[ca]\ndefault_ca=a\n[a]\ndatabase={folder}/index\npolicy=p\n"
          f"new_certs_dir={folder}\nrand_serial=yes\ndefault_md=sha256\n"
          "copy_extensions=copy\n[p]\ncommonName=supplied\n")
    tool("openssl", "req", "-new", "-key", cert[:-3] + "key", "-subj", "/CN=o",
         "-addext", "subjectAltName=DNS:n2,URI:coatcheck:node",
         "-out", f"{folder}/request")
    tool("openssl", "ca", "-batch", "-notext", "-config", f"{folder}/conf",
         "-cert", authority.cert, "-keyfile", authority.key,
         "-startdate", "20200101000000Z", "-enddate", "20200102000000Z",
         "-in", f"{folder}/request", "-out", cert)


@test
def a_node_proves_the_name_that_the_map_knows():
    """Breaks if a user's, another node's or an expired certificate is accepted
    for a node, in either direction, or if a node cannot join or be renamed
    with TLS."""
    with Cluster(nodes=2, groups=1, secure=True, start=False) as c:
        ca, first, second = authority_of(c.folder), c.nodes[1], c.nodes[2]
        first.start().wait_ready()
        done = c.cli("cluster", "init", "--groups", "1", endpoint=1)
        expect(done.code == 0, done.err)
        # Keep node 1 the only voter, so that it works without node 2.
        expect(c.cli("pause", endpoint=1).code == 0, "pause")
        second.extra = ["--join", first.endpoint]
        second.start().wait_ready()
        wait_said(first, "peer_up node=2 channel=control tls=yes")
        expect(names_in_map(c) == ["n1", "n2"], f"{names_in_map(c)}")
        expect(second.stop() == 0, "node 2 stops")

        def say_hello(own):
            with certificates.connect(HERE, first.peer_port, 240, own) as s:
                s.sendall(wire.frame(wire.REQUEST, wire.HELLO, hello_of(2)))
                return s.recv(4096)
        other = ca.node("n9", HERE)
        expect(b"not for the name that its node has" in say_hello(other), "n9")
        expect(b"older than 0.5" in say_hello(ca.node("n2")), "n2 gets on")
        old = ca.node("old")
        expire(ca, old[0])
        for own, words in ((ca.user("alice"), "is user alice's, not a node's"),
                           (None, "presented no certificate"),
                           (old, "its certificate expired on 2020-01-02")):
            with contextlib.suppress(OSError):
                expect(not say_hello(own), f"{own} is answered")
            wait_said(first, words)
        with standing_in(second.peer_port, other) as heard:
            wait_said(first, "name=n2 certificate=n9")
        expect(not any(heard), f"it was told: {heard}")

        second.extra = ["--tls-cert", old[0], "--tls-key", old[1]]
        refused(second, 2, "the certificate expired on 2020-01-02")
        second.extra = ["--tls-cert", other[0], "--tls-key", other[1]]
        refused(second, 2, "is not for n2, this node's name")
        second.name, second.extra = "n9", []
        refused(second, 1, "not for n2, this node's name in the cluster")
        second.name = "two"
        ca.node("two", "n2", HERE)
        second.start().wait_ready()
        wait_until(lambda: names_in_map(c) == ["n1", "two"], 30, "renamed")


@test(full=True)
def a_running_cluster_changes_over_to_tls():
    """Breaks if nodes with and without TLS cannot communicate during the
    switch, if a write is lost or refused, or if plaintext is still accepted
    afterward."""
    def restart_all(*options):
        for node in c.nodes.values():
            expect(node.stop() == 0, f"node {node.number} stops")
            node.secure, node.extra = True, list(options)
            node.start().wait_ready()
            c.wait_healthy()
            goes_on(hammer)
    with Cluster(groups=1, secure=False) as c:
        expect(names_in_map(c) == [None] * 3, "no certificates, no names")
        hammer = Hammer(c, keys=MANY, concurrency=2, name="plain")
        restart_all("--tls-mode", "allow")
        end(hammer)
        c.clients_trust(authority_of(c.folder).cert)
        wait_until(lambda: names_in_map(c) == ["n1", "n2", "n3"], 30, "names")
        hammer = Hammer(c, keys=MANY, first=MANY, concurrency=2, name="secure")
        restart_all()
        end(hammer)
        c.clients_trust(False)
        says(c.cli("get", "k").err, "requires TLS")


@test(full=True)
def silent_clients_and_crowds_keep_nobody_out():
    """Breaks if stalled handshakes lock out other clients, or if a burst of
    connections is not served."""
    with Cluster(nodes=1, groups=1, secure=True) as c, \
            contextlib.ExitStack() as stack:
        node = c.nodes[1]
        silent = [stack.enter_context(
            socket.create_connection((HERE, node.port), 240))
            for _ in range(400)]
        for s in silent[:300]:  # more than the limit on concurrent handshakes
            s.sendall(bytes.fromhex("1603010200010001fc0303"))
        wait_until(lambda: c.cli("set", "k", "v").code == 0, 30, "it is served")
        wait_said(node, "its handshake is slow, and others are waiting")
        for s in silent:
            with contextlib.suppress(ConnectionResetError):
                expect(s.recv(1) == b"", "it is closed, and told nothing")
        stack.close()
        done = c.cli("bench", "--op", "get", "--clients", "500",
                     "--duration", "1", "--keys", "1", "--load")
        expect(done.code == 0, f"bench: {done.text} {done.err}")


@test
def root_checks_the_files_as_the_user_who_runs_the_node():
    """Breaks if --check-config accepts a key that was copied as root, with
    which the service would stop and stay down."""
    if os.geteuid():
        skip("it needs root")
    with Cluster(nodes=1, groups=1, secure=True, start=False) as c:
        node, user = c.nodes[1], 65534
        check = [*node.arguments(), "--check-config"]
        key = check[check.index("--tls-key") + 1]

        def checked():
            return subprocess.run(check, capture_output=True, text=True)
        for folder in c.folder, os.path.dirname(key):
            os.chmod(folder, 0o755)
        for option in "--tls-ca", "--tls-cert":
            os.chmod(check[check.index(option) + 1], 0o644)
        expect(checked().returncode == 0, "a node of root's is refused")
        try:
            os.chown(node.data, user, user)
        except OSError:
            skip("there is no other user")
        done = checked()
        expect(done.returncode == 2, f"exit code {done.returncode}")
        says(done.stderr, f"{key}: Permission denied")
        says(done.stderr, f"checked as user {user}")
        os.chown(key, 0, user)
        os.chmod(key, 0o640)
        expect(checked().returncode == 0, checked().stderr)


@test
def a_public_address_needs_tls_or_insecure():
    """Breaks if a new node is exposed to the network by accident. The
    address is reserved for documentation, so binding fails and nothing listens
    beyond loopback."""
    with Cluster(nodes=1, groups=1, secure=False, start=False) as c:
        node, public = c.nodes[1], ["--redis-listen", "192.0.2.1:6379"]
        as_far_as_binding = "not an address of this machine: 192.0.2.1"
        node.start().wait_ready()
        node.process.send_signal(signal.SIGHUP)
        wait_said(node, "nothing_to_reload")
        expect(node.stop() == 0, "it stops")
        for more in ([], ["--check-config"]):
            node.extra = public + more
            refused(node, 2, "redis-listen: 192.0.2.1 can be reached from "
                    "other machines")
        node.extra = public + ["--insecure"]
        refused(node, 1, as_far_as_binding)
        fresh = Node(c.folder, 2, c.base_port, secure=True)
        fresh.move(node.port)
        fresh.extra = public
        refused(fresh, 1, as_far_as_binding)
