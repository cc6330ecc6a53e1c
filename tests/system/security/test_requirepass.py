"""test_requirepass.py - the setting that gives the user default a password."""
import json
import os
import pathlib
import subprocess
import tempfile

from backups.test_backup import WAITING
from cluster import Cluster, expect, program, wait_until
from harness import test
from http_client import API, Http, basic
from membership.test_bootstrap import Declared
from redis_txn.test_scripts import fails, same
from resp import Resp
from standby.regions import start_agent
from upgrades.test_mixed_releases import SEVENTH, build_release, change

PASSWORD = "open sesame"
PLAIN = "it has a password of its own"


def use(c, password, user="default"):
    c.prefix = [*(c.prefix[:2] or ["env"]), f"COATCHECK_USER={user}",
                f"COATCHECK_PASSWORD={password}"]


def set_password(node, password):
    node.environment = {"COATCHECKD_REQUIREPASS": password}


def restart(node, password):
    if node.running():
        node.kill()
    set_password(node, password)
    node.start().wait_ready()


def accepts(node, password):
    return Resp(node.redis_port).ask("AUTH", password) == "OK"


def expect_closed(c, number):
    node = c.nodes[number]
    for port in node.redis_port, node.cluster_port:
        fails(Resp(port).ask("GET", "key"), "NOAUTH")
    fails(Resp(node.redis_port).ask("AUTH", "wrong"), "WRONGPASS")
    with Http(node, auth=None) as h:
        same(h.request("GET", "/v1/kv/key").status, 401)
    c.expect_closed(number)


def clients_log_in(c):
    node = c.nodes[1]
    for options in (("-h", node.host, "-p", str(node.redis_port), "-a",
                     PASSWORD),
                    ("-u", f"redis://:open%20sesame@{node.host}:"
                           f"{node.redis_port}")):
        same(subprocess.run(["redis-cli", *options, "get", "key"], timeout=60,
                            capture_output=True).stdout, b"value\n")
    with Http(node, auth=basic("default", PASSWORD)) as h:
        same(h.request("GET", "/v1/kv/key").status, 200)
    with Http(node, auth=None) as h:
        same(h.request("GET", "/livez").status, 200)
        got = h.request("POST", "/console/api/session",
                        {"user": "default", "password": PASSWORD})
        cookie = got.headers["Set-Cookie"].partition(";")[0]
        same(h.request("GET", "/v1/kv/key",
                       headers={"Cookie": cookie}).status, 200)


def expect_not_shown(c):
    r = Resp(c.nodes[1].redis_port)
    shown = r.pipeline([("AUTH", PASSWORD), ("CONFIG", "GET", "*"), ("INFO",),
                        ("ACL", "LIST"), ("ACL", "GETUSER", "default")])
    same(shown[0], "OK")
    for node in c.nodes.values():
        shown += [node.said(), pathlib.Path(
            f"/proc/{node.process.pid}/cmdline").read_bytes()]
    expect("sesame" not in str(shown), "the password is shown")


@test(plain=PLAIN)
def requirepass_closes_every_port_while_a_cluster_forms_and_grows():
    """Breaks if a port is open at some moment, if nodes cannot log in to each
    other, or if one with another password gets in."""
    with Declared(nodes=3, founders=2,
                  options=("--http-api", "--http-console")) as c:
        use(c, PASSWORD)
        pathlib.Path(c.password_file).write_text(PASSWORD + "\n")
        c.nodes[1].extra += ["--requirepass", PASSWORD]
        set_password(c.nodes[2], "other")
        c.run(1, 2)
        c.wait_log(1, "rejects the password in requirepass")
        expect_closed(c, 1)
        restart(c.nodes[2], PASSWORD)
        wait_until(lambda: len(c.members()) == 2, 60, "the cluster forms")
        c.run(3)
        c.wait_log(3, "set requirepass on the new node")
        c.nodes[3].extra += ["--requirepass-file", c.password_file]
        restart(c.nodes[3], "")
        c.wait_members(1, 2, 3)
        c.set("key", b"value")
        wait_recorded(c.nodes[3])
        expect_closed(c, 3)
        clients_log_in(c)
        expect_not_shown(c)


@test(plain=PLAIN)
def each_node_follows_its_own_requirepass():
    """Breaks if the setting is ignored in an existing cluster, if an old
    password stays valid, or if `node add` cannot add a node that has it."""
    with Declared(nodes=2, founders=0) as c:
        first, second = c.nodes.values()
        c.run(1)
        c.must("cluster", "init", "--groups", "1", endpoint=1)
        c.set("key", b"value", endpoint=1)
        restart(first, PASSWORD)
        use(c, PASSWORD)
        c.expect_closed(1)
        wait_recorded(first)
        restart(second, PASSWORD)
        c.must("node", "add", second.endpoint, endpoint=1)
        wait_recorded(second)
        restart(second, "new")
        same([accepts(node, password) for node in (first, second)
              for password in (PASSWORD, "new")], [True, False, False, True])
        restart(first, "new")
        use(c, "new")
        # A node that lacks the stored users must not call their logins wrong.
        c.must("user", "add", "root", "--role", "admin", "--new-password-file",
               "-", stdin=b"r", endpoint=1)
        wait_until(lambda: Resp(second.redis_port).ask("AUTH", "root", "r") ==
                   "OK", 30, "node 2 has the user")
        first.kill()
        same(second.stop(), 0)
        for copy in pathlib.Path(second.data).rglob("access"):
            copy.unlink()
        second.start().wait_ready()
        fails(Resp(second.redis_port).ask("AUTH", "root", "r"), "LOADING")
        # Nor may it trust its setting, which a stored `default` would replace.
        fails(Resp(second.redis_port).ask("AUTH", "new"), "LOADING")


@test(plain=PLAIN)
def stored_users_coexist_with_requirepass():
    """Breaks if adding users locks out `default`, if the setting overrides a
    stored `default`, or if it is ignored without a warning."""
    with Declared(nodes=1, founders=1) as c:
        node = c.nodes[1]
        node.extra += API
        restart(node, PASSWORD)
        use(c, PASSWORD)
        c.wait_members(1)
        r = Resp(node.redis_port)
        same(r.ask("AUTH", PASSWORD), "OK")
        web = "ACL", "SETUSER", "web", "on", ">w", "~*", "+@read"
        fails(r.ask(*web), "admin")
        with Http(node, auth=basic("default", PASSWORD)) as h:
            same(h.request("GET", "/console/api/users").json()["users"], [])
            said = str(h.request("GET", "/console/api/doctor").json())
        expect("user add admin --role admin" in said, said)
        c.must("user", "add", "root", "--role", "admin", "--new-password-file",
               "-", stdin=b"r")
        same(r.pipeline([web, ("ACL", "USERS")]),
             ["OK", [b"default", b"root", b"web"]])
        restart(node, "new")
        same([accepts(node, PASSWORD), accepts(node, "new")], [False, True])
        use(c, "r", "root")
        stored = json.loads(c.cli("-o", "json", "user", "list").text)
        expect("web" in str(stored) and "default" not in str(stored), stored)
        r = Resp(node.redis_port)
        same(r.pipeline([("AUTH", "new"),
                         ("ACL", "SETUSER", "default", "resetpass", ">stored"),
                         ("ACL", "WHOAMI")]), ["OK", "OK", b"default"])
        same([accepts(node, "new"), accepts(node, "stored")], [False, True])
        c.wait_log(1, "requirepass is ignored")
        expect("user remove" not in c.cli("doctor").text, "doctor's advice")
        for command, words in ((("remove", "default"), "disable it instead"),
                               (("allow-anonymous",), "always requires")):
            done = c.cli("user", *command)
            expect(done.code == 4 and words in done.err, done.err)
        fails(r.ask("ACL", "DELUSER", "web", "default"), "cannot be removed")
        c.must("user", "disable", "default")
        same([accepts(node, "new"), accepts(node, "stored")], [False, False])
        c.must("user", "show", "web")
        restart(node, "")
        fails(Resp(node.redis_port).ask("GET", "key"), "NOAUTH")


def expect_locked(node):
    """Checks that the node neither serves a stranger nor knows a password."""
    def refuses():
        reply = Resp(node.redis_port).ask("GET", "key")
        expect(str(reply).startswith(("NOAUTH", "LOADING")), reply)
        return reply.startswith("NOAUTH")

    wait_until(refuses, 30, "the node has the users")
    fails(Resp(node.cluster_port).ask("GET", "key"), "NOAUTH")
    fails(Resp(node.redis_port).ask("AUTH", PASSWORD), "with requirepass")
    with Http(node, auth=None) as h:
        same(h.request("GET", "/v1/kv/key").status, 401)


def wait_recorded(*nodes):
    for node in nodes:
        wait_until(lambda: os.path.exists(f"{node.data}/copies/access") and
                   not os.path.exists(f"{node.data}/logins"), 30,
                   "the cluster records that logins are required")


@test(plain=PLAIN)
def only_a_command_ends_the_need_to_log_in():
    """Breaks if a node that has lost the setting, or never had it, serves a
    stranger, or if the operator cannot get back in."""
    with Declared(nodes=2, founders=1, options=API) as c:
        first, second = c.nodes.values()
        use(c, PASSWORD)
        restart(first, PASSWORD)
        wait_until(c.members, 60, "the cluster forms")
        c.set("key", b"value", endpoint=1)
        wait_recorded(first)
        restart(first, "")
        expect_locked(first)
        c.wait_log(1, "no_login_possible")
        done = c.cli("get", "key", endpoint=1)
        expect(done.code == 4 and "with requirepass" in done.err, done.err)
        restart(first, "new")
        use(c, "new")
        second.extra = list(API)
        c.run(2)
        c.cli("node", "add", second.endpoint, endpoint=1)
        wait_recorded(second)
        expect_locked(second)
        c.must("user", "allow-anonymous", endpoint=1)
        fails(Resp(first.redis_port).ask("GET", "key"), "NOAUTH")
        restart(first, "")
        for node in first, second:
            wait_until(lambda: Resp(node.redis_port).ask("GET", "key") ==
                       b"value", 60, "the node is open")


@test(ci=True, plain=PLAIN)
def a_node_requires_logins_before_the_cluster_can_record_it():
    """Breaks if a node that ran without a majority forgets its password."""
    with Cluster(nodes=3, groups=1, options=API) as c:
        c.set("key", b"value")
        for node in c.nodes.values():
            node.kill()
        restart(c.nodes[1], PASSWORD)
        wait_until(lambda: os.path.exists(f"{c.nodes[1].data}/logins"), 30,
                   "the mark")
        restart(c.nodes[1], "")
        expect_locked(c.nodes[1])
        restart(c.nodes[2], "")
        wait_recorded(c.nodes[1], c.nodes[2])
        expect_locked(c.nodes[2])


@test(ci=True, plain=PLAIN)
def copies_of_a_cluster_require_logins_too():
    """Breaks if a restored cluster or a standby without the setting is open,
    or if a standby loses its only admin."""
    with Cluster(1, 1) as c:
        restart(c.nodes[1], PASSWORD)
        use(c, PASSWORD)
        wait_recorded(c.nodes[1])
        c.set("key", b"value")
        folder = os.path.join(c.folder, "backup")
        same(c.cli("backup", folder).code, 0)
        with Cluster(1, 1, init=WAITING, options=API) as other:
            done = other.cli("restore", folder)
            expect(not done.code and "with requirepass" in done.err, done.err)
            expect_locked(other.nodes[1])
        same(c.cli("archive", "start", "--every", "100ms").code, 0)
        with start_agent(c) as agent:
            with Cluster(1, 1, init=["--standby"], options=API) as standby, \
                    start_agent(standby, path=agent.path):
                wait_recorded(standby.nodes[1])
                expect_locked(standby.nodes[1])
            with Cluster(1, 1, init=["--standby"]) as standby:
                same(standby.cli("user", "add", "root", "--role=admin",
                                 "--new-password-file=-", stdin=b"r").code, 0)
                use(standby, "r", "root")
                with start_agent(standby, path=agent.path) as follower:
                    follower.wait(lambda: not standby.cli(
                        "--timeout", "1000", "get", "key").code, "the key")


@test(full=True, plain=PLAIN)
def required_logins_are_recorded_only_from_level_11():
    """Breaks if release 7 gets the change, or if the upgrade forgets it."""
    build_release(7)
    with Cluster(nodes=2, groups=1, replicas=2, start=False, options=API) as c:
        first, second = c.nodes.values()
        second.daemon = SEVENTH
        for node in first, second:
            set_password(node, PASSWORD)
        use(c, PASSWORD)
        c.start()
        c.set("key", b"value")
        expect("level 11" in c.cli("user", "allow-anonymous").err, "refused")
        change(c, 2, "coatcheckd")
        same([name for name in ("logins", "access")
              if os.path.exists(f"{first.data}/{name}")], [])
        same(c.cli("upgrade").code, 0)
        wait_recorded(first, second)
        restart(second, "")
        expect_locked(second)


@test(plain=PLAIN)
def doctor_reports_secrets_that_every_user_can_read():
    """Breaks if a kind of file is missed, or reported though it is private."""
    def reported():
        said = json.loads(c.cli("-o", "json", "doctor").text)
        return [f["reason"] for f in said["findings"]
                if f["check"] == "secrets"]

    with Declared(nodes=1, founders=1, admin=True) as c, \
            tempfile.TemporaryDirectory(dir="/tmp") as folder:
        files = {name: pathlib.Path(folder, name) for name in (
            "config", "initial-admin-password-file", "password file")}
        for name, file in files.items():
            file.write_text("requirepass: " * (name == "config") + PASSWORD)
            file.chmod(0o644)
        c.nodes[1].extra += [f"--{name}={file}" for name, file in files.items()
                             if " " not in name]
        c.prefix = [*c.prefix[:2], "COATCHECK_USER=admin",
                    "COATCHECK_PASSWORD=",
                    f"COATCHECK_PASSWORD_FILE={files['password file']}"]
        c.run(1)
        c.wait_members(1)
        same(reported(), [])
        os.chmod(folder, 0o711)
        for name, file in files.items():
            expect(name in reported()[0], reported())
            file.chmod(0o640)
        same(reported(), [])


@test
def a_node_does_not_start_with_a_bad_requirepass():
    """Breaks if a mistake leaves a node open, or its message has the
    password."""
    with Cluster(nodes=1, start=False) as c:
        empty = pathlib.Path(c.folder, "empty")
        empty.touch()
        null = pathlib.Path(c.folder, "null")
        null.write_text("null\n")
        for options, words in (
                (["--requirepass="], "requirepass: "),
                (["--requirepass", "sesame" * 43], "256"),
                (["--requirepass=sesame", f"--requirepass-file={empty}"],
                 "not both"),
                ([f"--requirepass-file={empty}"], "requirepass-file: "),
                ([f"--requirepass-file={null}"], "not accepted as a password"),
                ([f"--requirepass-file={empty}.gone"], "No such file")):
            done = subprocess.run(
                [program("coatcheckd"), "--check-config", "--data",
                 c.nodes[1].data, *options],
                capture_output=True, text=True, timeout=60)
            expect(done.returncode == 2 and words in done.stderr and
                   "sesame" not in done.stderr, done)
