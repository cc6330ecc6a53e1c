"""Nodes form a cluster, join it and replace themselves from their settings."""
import json
import os
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, Skipped, authority_of, expect, wait_until
from harness import test

PASSWORD = "the first password"
AUTO = ("--auto-replace",)


class Declared(Cluster):
    """Stopped nodes with the same settings, except for name and zone."""

    def __init__(self, nodes=3, founders=3, options=(), admin=False, tls=False):
        super().__init__(nodes, groups=1, replicas=min(founders or 3, 3),
                         start=False, secure=False)
        self.password_file = os.path.join(self.folder, "password")
        self.founders = ",".join(self.nodes[n + 1].endpoint
                                 for n in range(founders))
        options = list(options)
        if founders:
            options += ["--founders", self.founders, "--initial-groups", "1"]
        if tls:
            options += self.share_certificate()
        if admin:
            options += ["--initial-admin-password-file", self.password_file]
            self.use_password(PASSWORD)
        for n, node in self.nodes.items():
            node.extra = [*options, "--name", f"n{n}.db.test",
                          "--zone", f"zone{n}"]

    def share_certificate(self):
        authority = authority_of(self.folder)
        cert, key = authority.node("db")
        subprocess.run(
            ["openssl", "req", "-x509", "-key", key, "-out", cert,
             "-subj", "/CN=db", "-CA", authority.cert, "-CAkey", authority.key,
             "-addext", "basicConstraints=CA:FALSE", "-addext",
             "subjectAltName=DNS:*.db.test,IP:127.0.0.1,URI:coatcheck:node"],
            check=True, capture_output=True)
        self.clients_trust(authority.cert)
        return ["--tls-cert", cert, "--tls-key", key,
                "--tls-ca", authority.cert]

    def use_password(self, password, store=True):
        self.prefix += ["COATCHECK_USER=admin",
                        f"COATCHECK_PASSWORD={password}"]
        if store:
            with open(self.password_file, "w") as f:
                print(password, file=f)

    def run(self, *numbers):
        for n in numbers:
            self.nodes[n].start()
        for n in numbers:
            self.nodes[n].wait_ready()

    def wipe(self, *numbers):
        for n in numbers:
            self.nodes[n].kill()
            shutil.rmtree(self.nodes[n].data)

    def wait_log(self, n, text):
        wait_until(lambda: text in self.nodes[n].said(), 30,
                   f"node {n} logs '{text}'")

    def must(self, *command, **how):
        done = self.cli(*command, **how)
        expect(done.code == 0, f"{command}: {done.code} {done.err}")

    def members(self):
        done = self.cli("--timeout", "3000", "-o", "json", "node", "list")
        return {n["node"]: n for n in json.loads(done.text or "[]")}

    def wait_members(self, *ids):
        wait_until(lambda: tuple(self.members()) == ids, 60, f"members {ids}")
        self.wait_healthy()

    def expect_closed(self, n):
        prefix = self.prefix
        self.prefix = [*prefix[:2], "COATCHECK_USER=", "COATCHECK_PASSWORD="]
        for command in ("cluster", "init"), ("get", "key"):
            done = self.cli(*command, endpoint=n)
            expect(done.code and "has users" in done.err, done.err)
        self.prefix = prefix

    def expect_blank(self, *numbers):
        for n in numbers:
            expect(not os.path.exists(f"{self.nodes[n].data}/map"),
                   f"node {n} has accepted a map")

    def run_until_crash(self, n, failpoint):
        node = self.nodes[n]
        node.daemon = "coatcheckd_failpoints"
        node.environment = {"COAT_FAILPOINT": failpoint}
        node.start()
        wait_until(lambda: not node.running(), 30, failpoint)
        expect("node_ready" in node.said(), f"{failpoint} is during startup")
        node.environment = {}


def form_join_and_replace(c):
    c.nodes[2].extra += ["--weight", "150"]
    c.run(1, 2)
    waiting = f"no status from founder {c.nodes[3].endpoint}"
    c.wait_log(1, waiting)
    text = c.cli("status", endpoint=1).text
    expect("bootstrap: " in text and "cluster init" not in text, text)
    c.expect_closed(1)
    c.expect_blank(1, 2)
    c.run(3)
    c.wait_members(1, 2, 3)
    rows = [(n["zone"], n["weight"]) for n in c.members().values()]
    expect(rows == [("zone1", 100), ("zone2", 150), ("zone3", 100)], rows)
    c.set("key", b"value")
    c.wipe(1)
    c.run(1)
    c.wait_members(2, 3, 4)
    c.run(4)
    c.wait_members(2, 3, 4, 5)
    expect(c.get("key", endpoint=1) == b"value", "the value is lost")
    for n in 1, 2:
        c.expect_closed(n)


@test(slow=True)
def a_closed_cluster_forms_and_repairs_itself():
    with Declared(4, options=(*AUTO, "--insecure"), admin=True) as c:
        form_join_and_replace(c)


@test(full=True)
def founders_may_share_a_wildcard_certificate():
    with Declared(4, options=AUTO, admin=True, tls=True) as c:
        form_join_and_replace(c)


@test(full=True)
def a_single_founder_finds_itself_under_another_spelling():
    with Declared(2, founders=1) as c:
        c.nodes[1].extra += ["--founders", f"localhost:{c.nodes[1].port}"]
        c.run(2, 1)
        c.wait_members(1, 2)
        c.set("key", b"value")


@test(full=True, plain="the leak checker does not work under strace")
def founders_listen_longer_when_lookups_are_slow():
    """Breaks if founders form a new cluster before a surviving member could
    have found them. The check is a lower bound, so a busy machine cannot fail
    it."""
    lookup, listen = 3, 3  # seconds
    strace = ["strace", "-Dfqq", "-o", os.devnull, "-P", "/etc/hosts",
              "-e", f"inject=openat:delay_exit={lookup}s"]
    if not shutil.which("strace") or subprocess.call([*strace, "true"]):
        raise Skipped("strace is missing or cannot attach")
    with Declared(1, founders=1) as c:
        node, began = c.nodes[1], time.monotonic()
        node.prefix = [*node.prefix, *strace]
        node.extra += ["--founders", f"localhost:{node.port}"]
        c.run(1)
        c.wait_members(1)
        took = time.monotonic() - began
        expect(took >= lookup + listen + 2 * lookup, f"formed in {took:.1f} s")


@test(full=True)
def founders_wait_while_their_settings_differ():
    with Declared(4, admin=True) as c:
        other = os.path.join(c.folder, "other")
        with open(other, "w") as f:
            f.write("another password")
        c.run(1, 2, 4)
        usual = c.nodes[3].extra
        for option, value, n, text in (
                ("--initial-groups", "5", 1, "5 groups"),
                ("--founders", c.endpoints, 1, "has 4 founders"),
                ("--founders", f"{c.founders},localhost:{c.nodes[1].port}", 3,
                 "are the same node"),
                ("--initial-admin-password-file", other, 1, "rejects the")):
            c.nodes[3].extra = [*usual, option, value]
            c.run(3)
            c.wait_log(n, text)
            c.expect_blank(1, 2, 3, 4)
            c.nodes[3].kill()
        c.nodes[3].extra = usual
        c.run(3)
        c.wait_members(1, 2, 3, 4)


@test(full=True)
def a_founder_may_crash_in_every_step():
    """Crashes a founder one step later on each start. Every start writes the
    identity file once, so that failpoint fires on its second hit."""
    with Declared(admin=True) as c:
        c.run(1, 3)
        for point in ("MAP_AFTER=crash", "IDENTITY_AFTER=crash@2",
                      "STORE_OPENED=crash", "CREATE_STORES_MADE=crash",
                      "CREATE_LOG_WRITTEN=crash", "IDENTITY_AFTER=crash@2",
                      "MAP_BEFORE=crash", "MAP_AFTER=crash",
                      "IDENTITY_AFTER=crash@2"):
            c.run_until_crash(2, point)
        c.run(2)
        c.wait_members(1, 2, 3)
        c.set("key", b"value")
        c.expect_closed(2)


@test(full=True)
def founders_start_over_if_one_is_wiped_midway():
    with Declared() as c:
        c.nodes[2].daemon = "coatcheckd_failpoints"
        c.nodes[2].environment = {
            "COAT_FAILPOINT": "CREATE_STORES_MADE=error@1+"}
        c.run(1, 2, 3)
        for n in 1, 3:
            c.wait_log(n, "state=created")
        c.wipe(2)
        c.nodes[2].environment = {}
        c.run(2)
        c.wait_members(1, 2, 3)
        c.set("key", b"value")
        c.kill_all_and_start()
        expect(c.get("key") == b"value", "the value is lost")


@test(full=True)
def inits_at_once_form_one_cluster_with_zones():
    for founders in 0, 3:
        with Declared(founders=founders) as c, ThreadPoolExecutor(3) as pool:
            c.run(1, 2, 3)
            e = c.endpoints.split(",")
            runs = list(pool.map(lambda i: c.cli(
                "cluster", "init", "--groups", "1",
                endpoint=",".join(e[i:] + e[:i])), range(3)))
            expect(not any(r.code for r in runs), [r.err for r in runs])
            expect(len({r.text for r in runs}) == 1, [r.text for r in runs])
            zones = sorted(n["zone"] for n in c.members().values())
            expect(zones == ["zone1", "zone2", "zone3"], zones)


@test(full=True)
def empty_founders_do_not_form_a_second_cluster():
    with Declared(4, options=AUTO) as c:
        c.run(1, 2, 3, 4)
        c.wait_members(1, 2, 3, 4)
        # Wait until node 4 itself knows that it has joined; the map lists it
        # earlier.
        c.wait_log(4, "node_joined")
        c.wipe(1, 2, 3)
        c.run(1, 2, 3)
        for n in 1, 2, 3:
            c.wait_log(n, "a cluster already exists")
        c.expect_blank(1, 2, 3)


@test(full=True)
def survivors_stop_an_empty_founder_at_a_new_address():
    """Breaks if an empty founder forms a second cluster when the surviving
    members know its address only from --founders, not from the map."""
    for tls in False, True:
        with Declared(4, founders=1, admin=tls, tls=tls) as c:
            c.run(1, 2, 3)
            for n in 2, 3:
                c.wait_log(n, "node_joined")
            for n in 1, 2, 3:
                c.nodes[n].kill()
            for node in c.nodes.values():
                node.extra += ["--founders", c.nodes[4].endpoint]
            for n in 2, 3:
                c.nodes[n].extra += ["--join", c.nodes[2].endpoint]
            c.run(2, 3)
            # Start the founder twice: it must refuse to form a cluster each
            # time.
            for threads in "1", "2":
                c.nodes[4].extra += ["--threads", threads]
                c.run(4)
                c.wait_log(4, "a cluster already exists")
                c.nodes[4].kill()
                c.expect_blank(4)


@test(full=True)
def a_namesake_replaces_only_a_silent_node_and_only_if_configured():
    with Declared(4) as c:
        c.run(1, 2, 3)
        c.wait_members(1, 2, 3)
        c.set("key", b"value")
        c.nodes[4].extra += ["--name", "n3.db.test"]
        c.run(4)
        c.wait_log(4, "set auto-replace or run `coatcheck node add` and")
        c.nodes[4].kill()
        c.nodes[4].extra += AUTO
        c.run(4)
        c.wait_log(4, "may still be running")
        c.expect_blank(4)
        c.wipe(3)
        c.wait_log(4, "node_joined")
        # Wipe the replacement too, probably before it has its replicas.
        c.wipe(4)
        c.run(4)
        wait_until(lambda: c.cli("health", "--ready", endpoint=4).code == 0, 60,
                   "the second replacement is ready")
        roles = [r["role"] for (_, n), r in c.replicas_seen().items() if n == 5]
        expect(len(roles) == 2 and "learner" not in roles, f"ready as {roles}")
        c.wait_members(1, 2, 5)
        expect(c.get("key", endpoint=4) == b"value", "the value is lost")


@test(full=True)
def a_removed_name_joins_again_with_the_current_password():
    with Declared(4, options=AUTO, admin=True) as c:
        c.run(1, 2, 3, 4)
        c.wait_members(1, 2, 3, 4)
        c.must("node", "remove", "4", "--wait", endpoint=1)
        c.must("user", "password", "admin", "--new-password-file", "-",
               stdin=b"the second password")
        c.use_password("the second password", store=False)
        c.wipe(4)
        # A restart must not reset the password to the one in the file.
        c.kill_all_and_start()
        c.wait_log(4, "put admin's current password there")
        c.use_password("the second password")
        c.wait_members(1, 2, 3, 5)


@test(full=True)
def a_backup_is_restored_into_a_closed_cluster():
    with Declared(1, founders=0, admin=True) as c:
        backup = os.path.join(c.folder, "backup")
        c.run(1)
        c.must("cluster", "init")
        c.set("key", b"value")
        c.must("backup", backup)
        c.wipe(1)
        c.run(1)
        c.must("cluster", "init", "--for-restore")
        c.must("restore", backup)
        expect(c.get("key") == b"value", "the value is lost")
        c.expect_closed(1)


@test
def a_bad_password_file_stops_a_new_node():
    with Declared(1, founders=1, admin=True) as c:
        for content, why in (("", "password"), ("a\nb", "only one line"),
                             ("x" * 300, "256"), (None, "No such file")):
            c.use_password(content)
            if content is None:
                os.remove(c.password_file)
            for more in [], ["--check-config"]:
                done = subprocess.run(c.nodes[1].arguments() + more, text=True,
                                      capture_output=True, timeout=120)
                cause = done.stderr.partition(c.password_file)[2]
                expect(done.returncode and why in cause, done.stderr)


@test(ci=True, plain="it makes its own users")
def a_byte_order_mark_in_a_password_file_gets_a_warning():
    """Breaks if the mark goes unnoticed, or no longer counts."""
    with Declared(1, founders=1, admin=True) as c:
        c.use_password("\ufeffsesame")
        node = c.nodes[1]
        checked = subprocess.run(node.arguments() + ["--check-config"],
                                 text=True, capture_output=True, check=True)
        expect("byte-order mark" in checked.stderr, checked.stderr)
        node.start()
        wait_until(lambda: not c.cli("set", "k", "v").code, 60, "the cluster")
        c.wait_log(1, "byte-order mark")
        for command in (["get", "k", "--password-file"],
                        ["user", "add", "app", "--new-password-file"]):
            ran = c.cli(*command, c.password_file)
            expect(not ran.code and "byte-order mark" in ran.err, ran.err)
        c.use_password("\ufeffwrong", store=False)
        expect("byte-order mark" in c.cli("get", "k").err, "the library")
