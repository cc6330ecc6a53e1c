"""certificates.py - authorities made by `coatcheck cert`, and sockets that
speak TLS to the ports that want it."""
import os
import shutil
import socket
import ssl
import subprocess

_trusted = {}  # port: the file of authorities that it is dialled with


def speak(ports, trusted):
    """connect() uses TLS at these ports from now on; None: it does not."""
    _trusted.update(dict.fromkeys(ports, trusted))


def context(trusted, own=None):
    """Of a client that shows `own`, a certificate and its key."""
    c = ssl.create_default_context(cafile=trusted)
    if own:
        c.load_cert_chain(*own)
    return c


def connect(host, port, seconds, own=None, over=None):
    s = over or socket.create_connection((host, port), seconds)
    if over:
        s.settimeout(seconds)
        s.connect((host, port))
    if not _trusted.get(port):
        return s
    return context(_trusted[port], own).wrap_socket(s, server_hostname=host)


class Authority:
    """A folder of `coatcheck cert`."""

    def __init__(self, cli, folder):
        self.cli, self.folder = cli, folder
        self.cert, self.key = self.files("ca")

    def files(self, stem):
        return (os.path.join(self.folder, stem + ".crt"),
                os.path.join(self.folder, stem + ".key"))

    def run(self, *words):
        subprocess.run([self.cli, "cert", *words, "--dir", self.folder],
                       check=True, stdout=subprocess.DEVNULL)

    def make(self, like=None):
        """A new one, or a copy."""
        if like:
            shutil.copytree(like.folder, self.folder)
        else:
            self.run("ca")
        return self

    def _issue(self, kind, name, *hosts):
        files = self.files(f"{kind}-{name}")
        if not os.path.exists(files[0]):
            self.run(kind, name, *hosts)
        return files

    def node(self, name, *hosts):
        """Its certificate and key; made unless they are there."""
        return self._issue("node", name, *hosts)

    def user(self, name):
        return self._issue("user", name)
