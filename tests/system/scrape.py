"""scrape.py - a node's HTTP port, as probes and Prometheus see it."""
import contextlib
import http.client
import re

import certificates
from cluster import BUSY, expect


@contextlib.contextmanager
def http_port(node, over=None):
    """A connection to it, with TLS if it speaks that. over: a socket to use,
    from Cluster.socket()."""
    with contextlib.closing(http.client.HTTPConnection(
            node.host, node.http_port, timeout=30 * BUSY)) as c:
        c.sock = certificates.connect(node.host, node.http_port, c.timeout,
                                      over=over)
        yield c


def fetch(node, path, over=None):
    """(code, text); the code is 0 if nobody listens."""
    try:
        with http_port(node, over) as c:
            c.request("GET", path)
            got = c.getresponse()
            return got.status, got.read().decode()
    except ConnectionError as e:
        return 0, str(e)


def samples(text):
    """[(name, {label: value}, number)]"""
    return [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
            for name, labels, value in
            re.findall(r"^(\w+)(\{.*\}|) (\S+)$", text, flags=re.M)]


def metric(node, name, over=None, **labels):
    """The sum of its series that have these labels; there has to be one."""
    code, text = fetch(node, "/metrics", over)
    expect(code == 200, f"/metrics of node {node.number}: {code} {text}")
    found = [value for n, has, value in samples(text)
             if n == name and labels.items() <= has.items()]
    expect(found, f"node {node.number} has no {name} with {labels}")
    return sum(found)
