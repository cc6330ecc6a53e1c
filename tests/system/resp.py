"""resp.py - the Redis protocol by hand, for tests: what a server answers, as it
stands on the wire."""
import os

import certificates
import login
from cluster import expect, wait_until


class Error(str):
    """An error reply."""


class Resp:
    """One connection."""

    def __init__(self, port, host="127.0.0.1", seconds=60, over=None):
        """over: a socket to use, from Cluster.socket()."""
        self.socket = certificates.connect(host, port, seconds, over=over)
        self.file = self.socket.makefile("rb")
        self.port = port
        self.log_in()

    def log_in(self):
        """In a run with --secure; RESET undoes it."""
        if login.is_needed(self.port):
            wait_until(self._logs_in, 30, f"a login at port {self.port}")

    def _logs_in(self):
        """A node that has just joined may not have the users yet."""
        said = self.ask("AUTH", login.USER, login.PASSWORD)
        expect(said == "OK" or said.startswith("LOADING"), f"AUTH: {said}")
        return said == "OK"

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, *words):
        self.socket.sendall(encode(words))

    def ask(self, *words):
        """One command, its reply."""
        self.send(*words)
        return self.read()

    def pipeline(self, commands):
        """All at once; the replies in order."""
        self.socket.sendall(b"".join(encode(c) for c in commands))
        return [self.read() for _ in commands]

    def read(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed")
        kind, rest = line[:1], line[1:-2]
        if kind in (b"$", b"="):
            size = int(rest)
            if size < 0:
                return None
            data = self.file.read(size + 2)[:-2]
            return data[4:] if kind == b"=" else data
        if kind in (b"*", b"~", b">"):
            return None if int(rest) < 0 else \
                [self.read() for _ in range(int(rest))]
        if kind == b"%":
            return {self.read(): self.read() for _ in range(int(rest))}
        if kind == b":":
            return int(rest)
        if kind == b"-":
            return Error(rest.decode("utf-8", "replace"))
        if kind == b"_":
            return None
        return rest.decode()


def tool_options(port):
    """What redis-cli and redis-benchmark need there, but for the port."""
    if not login.is_needed(port):
        return []
    return ["--tls", "--cacert", os.environ["COATCHECK_CA"],
            "--user", login.USER, "-a", login.PASSWORD]


def encode(words):
    """A command as an array of bulk strings."""
    parts = [w if isinstance(w, bytes) else str(w).encode() for w in words]
    return b"*%d\r\n" % len(parts) + b"".join(
        b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)
