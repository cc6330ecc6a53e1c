#!/usr/bin/env python3
"""ports_test.py - checks that a port keeps nothing of its previous test.

Would break: a test now and then tries TLS or a login on a plain server."""
import socket
import sys
from unittest import mock

sys.dont_write_bytecode = True
import certificates  # noqa: E402
import cluster  # noqa: E402
import login  # noqa: E402

with socket.create_server(("127.0.0.1", 0)) as server:
    port = server.getsockname()[1]
    certificates.speak([port], "removed/ca.crt")
    login.belong([port], "removed")
    login.close("removed")
    with mock.patch("socket.socket"):  # reserve nothing from other tests
        cluster._port_own(port)
    certificates.connect("127.0.0.1", port, 30).close()
    cluster.expect(not login.is_needed(port), "the port requires a login")
