"""s3_server.py - SeaweedFS on loopback, behind a proxy that injects faults.

While it runs, rclone has the remotes `s3:` with the bucket `bucket`, and
`vault:`, which encrypts s3:bucket/vault."""
import contextlib
import json
import os
import subprocess
import tempfile
import time
from unittest import mock

import tools
from cluster import (data_folder, die_with_parent, expect, free_base_port,
                     wait_until)
from proxy import Proxy
from real_servers import conda_program

PARTS = ("s3", "master", "volume", "filer")
METHODS = b"GET /", b"HEAD /", b"PUT /", b"POST /", b"DELETE /"


class Link(Proxy):
    """Calls `fault` once `after` more bytes have passed in either direction.
    Each request waits for `delay` seconds."""

    def __init__(self, port, delay):
        self.after, self.fault, self.silent = 0, None, False
        super().__init__(port, 0, 0, delay)

    def plan(self, after, fault):
        self.after, self.fault = after, fault

    def cut_all(self):
        for pair in list(self.pairs):
            self._cut(pair)

    def go_down(self):
        self.refuses = True
        self.cut_all()

    def hang(self):
        self.silent = True

    def heal(self):
        self.cut_all()
        self.refuses = self.silent = False

    def _pass(self, source, sink, pair, replies):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                with self.lock:
                    self.after -= len(data)
                    fault = self.fault if self.after < 0 else None
                    if fault:
                        self.fault = None
                if fault:
                    fault()
                if self.delay and data.startswith(METHODS):
                    time.sleep(self.delay)
                if not self.silent:
                    sink.sendall(data)
        self._cut(pair)


def rclone(*words, check=True):
    done = subprocess.run(
        ["rclone", "--retries=1", "--low-level-retries=1", *words],
        capture_output=True, text=True, timeout=240, check=False)
    expect(not check or not done.returncode, f"rclone {words}: {done.stderr}")
    return None if done.returncode else done.stdout


def start_seaweedfs(folder):
    """Returns the process and its S3 port."""
    weed = conda_program("seaweedfs=4.18", "weed")
    base = free_base_port(2)
    with open(f"{folder}/users.json", "w") as f:
        json.dump({"identities": [{
            "name": "test", "actions": ["Admin"], "credentials": [
                {"accessKey": "test", "secretKey": "secret"}]}]}, f)
    words = [weed, "-logtostderr", "server", "-s3", f"-dir={folder}",
             "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
             "-master.peers=none", "-master.volumeSizeLimitMB=256",
             "-volume.max=30", "-s3.config=users.json", "-s3.port.iceberg=0",
             "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"]
    for i, part in enumerate(PARTS):
        words += [f"-{part}.port={base + 10 + i}",
                  f"-{part}.port.grpc={base + 20 + i}"]
    with open(f"{folder}/log", "w") as log:
        return subprocess.Popen(words, cwd=folder, env={"HOME": folder},
                                stdout=log, stderr=log,
                                preexec_fn=die_with_parent), base + 10


def configure(path, endpoint):
    for name in list(os.environ):
        if name.startswith(("RCLONE_", "AWS_")):
            del os.environ[name]
    os.environ.update(RCLONE_CONFIG=path, AWS_EC2_METADATA_DISABLED="true")
    password = rclone("obscure", "password")
    with open(path, "w") as f:
        f.write("[s3]\ntype = s3\nprovider = Other\nenv_auth = false\n"
                f"endpoint = http://{endpoint}\naccess_key_id = test\n"
                "secret_access_key = secret\nno_check_bucket = true\n"
                "[vault]\ntype = crypt\nremote = s3:bucket/vault\n"
                f"password = {password}")


@contextlib.contextmanager
def s3_server(delay=0):
    """Yields the Link."""
    tools.need("rclone")
    with tempfile.TemporaryDirectory(dir=data_folder()) as folder, \
            mock.patch.dict(os.environ):
        server, port = start_seaweedfs(folder)
        link = Link(port, delay)

        def ready():
            with open(f"{folder}/log") as log:
                expect(server.poll() is None, log.read()[-500:])
            return rclone("copy", f"{folder}/users.json",
                          "s3,no_check_bucket=false:bucket/ready/now",
                          check=False) is not None
        try:
            configure(f"{folder}/rclone.conf", link.endpoint)
            wait_until(ready, 60, "the S3 server stores a file")
            yield link
        finally:
            link.close()
            server.kill()
            server.wait()
            for i, part in enumerate(PARTS):  # no option moves these sockets
                path = f"/tmp/seaweedfs-{part}-grpc-{port + 10 + i}.sock"
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(path)
