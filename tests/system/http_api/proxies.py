"""proxies.py - runs nginx and HAProxy with the recipes of the manual."""
import contextlib
import os
import pathlib
import re
import shutil
import socket
import types

import certificates
from applications import running
from cluster import authority_of, expect, free_base_port, wait_until
from harness import skip
from paths import SYSTEM_TESTS

PREFIX = "/coatcheck"
# Replaces Debian's nginx.conf, so that all files are in the test's folder.
NGINX_MAIN = """daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off; client_body_temp_path body; proxy_temp_path proxy;
    fastcgi_temp_path unused; uwsgi_temp_path unused; scgi_temp_path unused;
    %s
}"""


def code_after(page, heading):
    """The first code block after a heading of a reference page."""
    text = pathlib.Path(SYSTEM_TESTS, "../../docs/reference", page).read_text()
    return re.search(rf"^#+ {heading}\n.*?^```\w+\n(.*?)^```", text,
                     flags=re.M | re.S)[1]


def _recipe(name, folder, ports, port, secure):
    authority = authority_of(folder)
    site = pathlib.Path(folder, "site.pem")
    site.write_text("".join(pathlib.Path(file).read_text()
                            for file in authority.node("site", "127.0.0.1")))
    text, count = re.subn(r"(listen |bind ):?443", rf"\g<1>127.0.0.1:{port}",
                          code_after("http-access.md", name))
    expect(count == 1, "the recipe must listen on port 443 only")
    text = re.sub(r"node(\d):7413",
                  lambda m: f"127.0.0.1:{ports[(int(m[1]) - 1) % len(ports)]}",
                  text)
    if not secure:
        text = re.sub(r".*# TLS\n", "", text).replace("https://", "http://")
    return text.replace("/etc/ssl/site.pem", str(site)) \
        .replace("/etc/ssl/ca.crt", authority.cert)


@contextlib.contextmanager
def proxy(name, folder, ports, secure=False):
    """Runs "nginx" or "HAProxy" in front of the HTTP ports, which use TLS if
    `secure`. Http and browser.drive accept the result in place of a node."""
    program = shutil.which(name.lower(), path=os.environ["PATH"] + ":/usr/sbin")
    if not program:
        skip(f"{name} is not installed: see deploy/setup test")
    port = free_base_port(1) + 10
    text = _recipe(name, folder, ports, port, secure)
    file = pathlib.Path(folder, f"{name}.conf")
    file.write_text(NGINX_MAIN % text if name == "nginx" else text)
    options = ["-p", folder, "-c"] if name == "nginx" else ["-f"]
    log = file.with_suffix(".log")

    def listens():
        expect(process.poll() is None, log.read_text())
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", port)) == 0

    with running([program, *options, file], log) as process:
        wait_until(listens, 10, f"{name} listens")
        certificates.speak([port], authority_of(folder).cert)
        try:
            yield types.SimpleNamespace(host="127.0.0.1", http_port=port,
                                        secure=True)
        finally:
            certificates.speak([port], None)


def add_shared_name(c):
    """Restarts the nodes with certificates that the recipes accept."""
    authority = authority_of(c.folder)
    for node in c.nodes.values():
        node.stop()
        for file in authority.node(node.name):
            os.remove(file)
        authority.node(node.name, node.host, "coatcheck.internal")
        node.start().wait_ready()
    c.wait_healthy()


def proxy_of(name, c):
    return proxy(name, c.folder, [n.http_port for n in c.nodes.values()],
                 c.nodes[1].secure)
