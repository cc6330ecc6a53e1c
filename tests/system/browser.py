"""browser.py - runs a script of console/ in headless Chromium against a node.

The test owns the cluster and the script owns the page. The script reaches the
cluster through functions that the test passes: see console/README.md."""
import contextlib
import json
import os
import shutil
import subprocess
import threading

import cluster
import login
import tools
from http_client import API

HERE = os.path.dirname(os.path.abspath(__file__))
CALL = "call: "  # starts a line that asks for one of the test's functions


@contextlib.contextmanager
def console_cluster(secure=False, options=(), **more):
    """A Cluster that serves the console; if `secure`, with TLS and the user
    of login.py."""
    with cluster.Cluster(secure=secure, start=False,
                         options=[*API, *options], **more) as c:
        c.has_user = secure
        if secure:
            c.prefix += [f"COATCHECK_USER={login.USER}",
                         f"COATCHECK_PASSWORD={login.PASSWORD}"]
        c.start()
        yield c


def _chromium():
    tools.check_tier("chromium")
    path = shutil.which(os.environ.get("COAT_CHROMIUM", "chromium"))
    if not path or not os.path.isdir(
            os.path.join(HERE, "clients/node_modules/playwright-core")):
        raise cluster.Skipped(
            "Chromium or playwright-core is missing: see deploy/setup test")
    return path


def drive(script, node, calls=None, seconds=900, **given):
    """Run console/SCRIPT, which gets `given` and may call the functions in
    `calls` by name. Fails if the script does."""
    scheme = "https" if node.secure else "http"
    settings = {
        "chromium": _chromium(),
        "origin": f"{scheme}://{node.host}:{node.http_port}",
        "screenshots": os.path.join(cluster.build_folder(), "screenshots"),
        "login": {"user": login.USER, "password": login.PASSWORD}
        if login.is_needed(node.http_port) else None,
        "given": given}
    output = []
    with subprocess.Popen(
            ["node", os.path.join(HERE, "console", script),
             json.dumps(settings)], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            encoding="utf-8", errors="replace",
            preexec_fn=cluster.die_with_parent) as process:
        timer = threading.Timer(seconds, process.kill)
        timer.start()
        try:
            for line in process.stdout:
                if line.startswith(CALL):
                    name, *arguments = json.loads(line.removeprefix(CALL))
                    print(json.dumps(calls[name](*arguments)),
                          file=process.stdin, flush=True)
                else:
                    output.append(line)
            process.wait()
        finally:
            timer.cancel()
            process.kill()  # Chromium exits when its pipe closes
    cluster.expect(process.returncode == 0,
                   f"{script} exited with {process.returncode}:\n"
                   + "".join(output))
