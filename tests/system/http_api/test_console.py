"""test_console.py - the console's cluster pages, in a browser."""
import contextlib
import json
import os
import pathlib
import subprocess

from browser import console_cluster, drive
from cluster import BUSY, Cluster, Failure, expect, program
from harness import test
from http_client import API, Http
from monitoring.test_alarms import slow_syncs, wait_not_leading
from paths import ROOT
from resp import Resp, encode

LOG_ALL = ("--slow-ms", "0", "--slow-keys")


def browse(script, c, **calls):
    """Run a script against node 1, and let it control the cluster."""
    def cli(*arguments):
        done = c.cli(*map(str, arguments))
        expect(done.code == 0, f"{arguments}: {done.err}")
        return done.text

    def shell(line):
        """Run a command that the console shows, as if it were pasted."""
        path = f"{os.path.dirname(program('coatcheck'))}:{os.environ['PATH']}"
        done = subprocess.run([*c.prefix, "sh", "-c", line], cwd=c.folder,
                              env={**os.environ, "PATH": path}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True,
                              timeout=60 * BUSY)
        expect(done.returncode == 0, f"{line}: {done.stderr}")
        return done.stdout

    def redis(*words):
        """Runs a Redis command. Each character of an argument is one byte."""
        with contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
            return str(r.ask(*(word.encode("latin-1") for word in words)))

    def start(number):
        c.nodes[number].start().wait_ready()

    drive(script, c.nodes[1], {
        "cli": cli, "shell": shell, "redis": redis, "start": start,
        "kill": lambda number: c.nodes[number].kill(),
        "stop": lambda number: c.nodes[number].stop(),
        "pause": lambda number: c.nodes[number].pause(),
        "resume": lambda number: c.nodes[number].resume(),
        "address": lambda number: c.nodes[number].endpoint,
        "settle": c.wait_homes, **calls})


@test
def the_daemon_serves_each_file_of_the_console():
    """Breaks if a file is not embedded, or a stale copy of it is."""
    folder = pathlib.Path(ROOT, "node/console")
    with Cluster(1, 1, options=API) as c, Http(c.nodes[1]) as h:
        for file in folder / "index.html", *folder.rglob("*.js"), \
                *folder.rglob("*.css"):
            path = str(file.relative_to(folder)).removesuffix("index.html")
            got = h.request("GET", f"/console/{path}")
            expect(got.body == file.read_bytes(), f"{path}: {got}")


@test(ci=True)
def console_shows_each_page():
    """The embedded files load under the CSP and understand the daemon's data,
    before and after the node is part of a cluster."""
    with Cluster(nodes=1, options=API, secure=False, start=False) as c:
        c.nodes[1].start().wait_ready()
        browse("first_visit.mjs", c)


@test(full=True)
def console_pages_work_without_users():
    """Covers filters, copyable commands, hostile text, the keyboard, the dark
    theme and a width of 360 px."""
    with console_cluster(options=LOG_ALL) as c:
        browse("pages.mjs", c)


@test(full=True)
def console_pages_work_with_tls_and_a_login():
    """All pages and commands work for a logged-in administrator."""
    with console_cluster(secure=True, options=LOG_ALL) as c:
        browse("pages.mjs", c)


@test(full=True)
def console_follows_logins_and_rights():
    """The console shows only what the user may see, and nothing after the
    session has ended."""
    with console_cluster(secure=True, nodes=1, groups=1) as c:
        browse("logins.mjs", c)


@test(full=True)
def console_reports_failing_nodes():
    """Without a reload, the overview explains the loss of a node, of the
    majority, and of the node that serves it."""
    with console_cluster() as c:
        browse("failures.mjs", c)


@test(full=True)
def console_charts_an_outage_as_clients_saw_it():
    """Breaks if retries are charted as writes, a silent node as idle, or
    campaigning replicas as down."""
    with console_cluster(groups=2) as c:
        browse("outage.mjs", c)


@test(full=True)
def console_says_why_a_node_leads_nothing():
    """The card of a node with a slow disk gives the reason, also at 360 px."""
    with console_cluster() as c, slow_syncs(c.nodes[3]) as strace:
        wait_not_leading(c.nodes[3], strace, "slow_disk")
        browse("slow_node.mjs", c)


@test(full=True)
def console_explains_a_cluster_of_one_group():
    """Breaks if its findings differ from doctor's, if a stand-in leader is not
    explained, or if it offers a command that the cluster must refuse."""
    with console_cluster(groups=1) as c:
        browse("one_group.mjs", c,
               doctor=lambda: json.loads(c.cli("-o", "json", "doctor").text))


@test(full=True)
def console_says_that_leaders_follow_clients():
    """Breaks if gathered leaders have no reason, or the idle nodes a fault."""
    with console_cluster(groups=3) as c, contextlib.closing(
            Resp(c.nodes[1].redis_port)) as r:
        browse("gathered.mjs", c, load=lambda: len(
            r.pipeline([("GET", f"key{i}") for i in range(30)])))


@test(full=True)
def console_shows_waiting_requests():
    """Breaks if queued reads are missing, have the wrong cause, or remain."""
    with console_cluster(nodes=1, groups=1) as c, \
            contextlib.ExitStack() as herd:
        def connect():
            return herd.enter_context(contextlib.closing(
                Resp(c.nodes[1].redis_port)))

        def overload():
            for _ in range(5):
                connect().ask("RPUSH", "list", *range(20_000))
            for _ in range(20):
                connect().socket.sendall(
                    encode(("LPOS", "list", "coat")) * 1000)

        browse("overload.mjs", c, overload=overload, relieve=herd.close)


@test(full=True)
def console_charts_an_hour_and_a_day():
    """The hour and day charts draw the minutes that the node has completed."""
    with console_cluster(nodes=1, groups=1) as c:
        browse("long_ranges.mjs", c)


@test(full=True)
def event_source_resumes_across_restarts():
    """Chromium's EventSource reconnects by itself and gets each change once,
    including those made while its node was down."""
    with console_cluster(groups=2) as c:
        browse("event_source.mjs", c)


@test(full=True)
def console_shows_64_groups_and_a_move():
    """A move shows its progress, and unhealthy groups come first."""
    with console_cluster(nodes=4, groups=64) as c:
        browse("many_groups.mjs", c)


@test(full=True)
def console_claims_no_more_than_it_knows():
    """A pending upgrade is not shown as an outage, a node is not shown as up
    if another answers at its address, and a leader without a majority is not
    shown as serving."""
    with console_cluster() as c:
        browse("partial_view.mjs", c)


@test(full=True)
def the_browser_harness_reports_problems():
    """Breaks if the harness misses page errors, and so lets other tests
    pass."""
    report = ""
    with console_cluster(nodes=1, groups=1) as c:
        try:
            drive("detectors.mjs", c.nodes[1])
        except Failure as failure:
            report = str(failure)
    for problem in ("console error: provoked", "CSP violation: style-src",
                    "uncaught: Error: provoked", "native dialog: provoked"):
        expect(problem in report, f"{problem} is missing from: {report}")
    expect("tolerated" not in report, report)
