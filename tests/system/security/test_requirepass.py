"""test_requirepass.py - the setting that gives the user default a password."""
import json
import pathlib
import subprocess

from cluster import Cluster, expect, program, wait_until
from harness import test
from http_client import API, Http, basic
from membership.test_bootstrap import Declared
from redis_txn.test_scripts import fails, same
from resp import Resp

PASSWORD = "open sesame"
PLAIN = "it has a password of its own"


def use(c, password, user="default"):
    c.prefix = [*c.prefix[:2], f"COATCHECK_USER={user}",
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
        restart(second, PASSWORD)
        c.must("node", "add", second.endpoint, endpoint=1)
        restart(second, "new")
        same([accepts(node, password) for node in (first, second)
              for password in (PASSWORD, "new")], [True, False, False, True])
        restart(first, "")
        wait_until(lambda: Resp(first.redis_port).ask("GET", "key") == b"value",
                   60, "the node is open again")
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
        c.must("user", "remove", "default")
        same([accepts(node, "new"), accepts(node, "stored")], [True, False])
        restart(node, "")
        fails(Resp(node.redis_port).ask("GET", "key"), "NOAUTH")


@test
def a_node_does_not_start_with_a_bad_requirepass():
    """Breaks if a mistake leaves a node open, or its message has the
    password."""
    with Cluster(nodes=1, start=False) as c:
        empty = pathlib.Path(c.folder, "empty")
        empty.touch()
        for options, words in (
                (["--requirepass="], "requirepass: "),
                (["--requirepass", "sesame" * 43], "256"),
                (["--requirepass=sesame", f"--requirepass-file={empty}"],
                 "not both"),
                ([f"--requirepass-file={empty}"], "requirepass-file: "),
                ([f"--requirepass-file={empty}.gone"], "No such file")):
            done = subprocess.run(
                [program("coatcheckd"), "--check-config", "--data",
                 c.nodes[1].data, *options],
                capture_output=True, text=True, timeout=60)
            expect(done.returncode == 2 and words in done.stderr and
                   "sesame" not in done.stderr, done)
