"""http_client.py - a client of a node's HTTP API.

    with Cluster(options=API) as cluster, Http(cluster.nodes[1]) as h:
        h.request("PUT", "/v1/kv/a", b"1").status"""
import base64
import http.client
import json
import socket

import certificates
import login
from cluster import BUSY

API = ("--http-api", "--http-console")


def basic(user, secret):
    """The value of an Authorization header."""
    return "Basic " + base64.b64encode(f"{user}:{secret}".encode()).decode()


# The user of a run with --secure. A cluster without users accepts any login.
DEFAULT = basic(login.USER, login.PASSWORD)


def read_failed(response):
    """Returns the rest of a stream that must end without its last chunk."""
    try:
        body = response.read()
    except http.client.IncompleteRead as cut:
        return cut.partial
    raise AssertionError(f"the response is complete: {body[-300:]!r}")


class Response:
    """A complete response."""

    def __init__(self, got):
        self.status, self.headers = got.status, got.headers
        self.body = got.read()

    def json(self):
        return json.loads(self.body)

    def __repr__(self):
        return f"{self.status} {self.body[:300]!r}"


class Http:
    """One keep-alive connection, with TLS if the node uses it. It reconnects
    after "Connection: close". auth: the Authorization header, or None."""

    def __init__(self, node, auth=DEFAULT):
        self.auth = auth
        self.conn = http.client.HTTPConnection(node.host, node.http_port,
                                               timeout=30 * BUSY)

    def open(self, method, path, body=None, headers=None):
        """Sends a request and returns the response unread, for streaming. A
        list or a dictionary is sent as JSON, an iterator in chunks."""
        c = self.conn
        if not c.sock:
            c.sock = certificates.connect(c.host, c.port, c.timeout)
            c.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if isinstance(body, (list, dict)):
            body = json.dumps(body).encode()
        auth = {"Authorization": self.auth} if self.auth else {}
        c.request(method, path, body, {**auth, **(headers or {})})
        return c.getresponse()

    def request(self, method, path, body=None, headers=None):
        return Response(self.open(method, path, body, headers))

    def close(self):
        self.conn.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
