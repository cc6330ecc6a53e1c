"""test_doctor_followed.py - an operator applies doctor's first fix until it
passes, while an application on another machine keeps working.

The operator runs the printed commands and settings, and changes the application
only if the advice says so. Only /etc/coatcheck and the group `coatcheck` are
replaced. $DOCTOR_SEEDS names other careless states, such as "7,8"."""
import contextlib
import json
import os
import random
import subprocess
import threading

import certificates
from cluster import BUSY, STABLE_LEADERS, Failure, expect, program, wait_until
from harness import test
from namespaces import NetCluster
from resp import Error, Resp

SEEDS = os.environ.get("DOCTOR_SEEDS", "3,4,5")
FIXES_MAX = 25
NOBODY = 65534
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}",
             "--clear-groups", "--pdeathsig=keep"]


class Application(threading.Thread):
    """A Redis client that fails over, but gives up if it is refused."""

    def __init__(self, c):
        super().__init__(daemon=True)
        self.c = c
        self.settings = {}  # "ca", "certificate" and "login"; replaced whole
        self.writes, self.refusal = 0, None
        self.done = threading.Event()

    def change(self, **settings):
        self.settings = {**self.settings, **settings}
        self.must_work()

    def connect(self, node, settings):
        r = Resp(node.redis_port, node.host, 20, over=self.c.socket())
        if settings.get("ca"):
            r.file.close()
            r.socket = certificates.context(
                settings["ca"], settings.get("certificate")).wrap_socket(
                    r.socket, server_hostname=node.host)
            r.file = r.socket.makefile("rb")
        return r

    def write(self, r, login):
        """Returns False for a passing error."""
        commands = [("AUTH", *login)] if login else []
        for reply in r.pipeline([*commands, ("INCR", "visits")]):
            if isinstance(reply, Error):
                if reply.split()[0] in ("NOAUTH", "WRONGPASS", "NOPERM", "ERR"):
                    self.refusal = reply
                return False
        return True

    def run(self):
        turn = 0
        while not self.done.wait(0.05):
            turn += 1
            settings = self.settings
            node = self.c.members[turn % len(self.c.members)]
            with contextlib.suppress(OSError), \
                    contextlib.closing(self.connect(node, settings)) as r:
                login = settings.get("login")
                while settings is self.settings and self.write(r, login) and \
                        not self.done.wait(0.05):
                    self.writes += 1
                    login = None

    def must_work(self):
        """Its connection works, and so does a new one to each running node."""
        def works_at(node):
            with contextlib.closing(self.connect(node, self.settings)) as r:
                return self.write(r, self.settings.get("login")) or self.refusal
        writes = self.writes
        for node in self.c.members:
            if node.running():
                wait_until(lambda: works_at(node), 30,
                           f"a write at node {node.number}")
        wait_until(lambda: self.writes > writes + 1 or self.refusal, 30,
                   "the application writes")
        expect(not self.refusal, f"the application gets {self.refusal}")


class CarelessCluster(NetCluster):
    """Three machines, of which one to all are members, with random settings."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.application = Application(self)
        self.members, self.report = [], {"findings": []}
        super().__init__(secure=False, options=STABLE_LEADERS)

    def __exit__(self, *how):
        self.application.done.set()
        if self.application.is_alive():
            self.application.join()
        super().__exit__(*how)

    def shell(self, command):
        return subprocess.run([*self.inside, "sh", "-c",
                               f"cd '{self.folder}' && {command}"],
                              env=self.env, text=True, capture_output=True,
                              stdin=subprocess.DEVNULL, timeout=120 * BUSY)

    def run(self, command):
        done = self.shell(command)
        expect(done.returncode == 0, f"{command}: {done.stderr}")
        return done.stdout

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def configure(self, node, settings):
        node.environment.update({
            "COATCHECKD_" + name.upper().replace("-", "_"):
                value.replace("/etc/coatcheck", node.folder)
            for name, value in settings.items()})

    def prepare_machines(self):
        """Like the package, runs the daemons as another user if it can."""
        separate = not os.geteuid() and not subprocess.run(
            [*AS_NOBODY, program("coatcheckd"), "--version"],
            capture_output=True).returncode
        self.env = {
            "PATH": os.path.dirname(program("coatcheck")) + os.pathsep
                    + os.environ["PATH"],
            "ZONE_1": "a", "ZONE_2": "b", "ZONE_3": "c", "NEW_ZONE": "c",
            "APP": "shop", "BACKUPS": "backups", "PASSWORD_FILE": "password"}
        self.owner = NOBODY if separate else 0
        os.chmod(self.folder, 0o755)
        for node in self.nodes.values():
            node.public = False  # `insecure` is one of its settings
            node.prefix += AS_NOBODY if separate else []
            self.run(f"chown {self.owner} '{node.data}'")
        self.run("echo a-long-password >password")

    def draw_settings(self, node, tls):
        draw = self.random.choice
        settings = {"insecure": "true", "zone": draw(["", "a", "a", "x"]),
                    "unsafe-disk": draw(["", "true"]),
                    "refused-data": draw(["", "", "", "lose-writes"]),
                    "metrics-open": draw(["", "true"])}
        if settings["unsafe-disk"] and draw([False, True]):
            node.data = f"/run/data{node.number}"  # on tmpfs
            self.run(f"install -d -o {self.owner} {node.data}")
        if tls:
            stem = f"node-{node.host}"
            self.run(f"coatcheck cert node {node.host} && install -g "
                     f"{self.owner} -m 640 certs/ca.crt certs/{stem}.* "
                     f"'{node.folder}'")
            settings |= {"tls-mode": tls, "tls-ca": "/etc/coatcheck/ca.crt",
                         "tls-cert": f"/etc/coatcheck/{stem}.crt",
                         "tls-key": f"/etc/coatcheck/{stem}.key"}
        self.configure(node, settings)

    def start(self):
        draw = self.random.choice
        tls = draw([None, None, "allow", "require"])
        self.members = list(self.nodes.values())[:draw([1, 2, 3, 3])]
        self.prepare_machines()
        self.env["COATCHECK_ENDPOINTS"] = ",".join(n.endpoint
                                                   for n in self.members)
        if tls:
            self.run("coatcheck cert ca && coatcheck cert user admin")
        for node in self.members:
            self.draw_settings(node, tls)
            node.start().wait_ready()
        if tls == "require":
            self.env["COATCHECK_CA"] = self.path("certs/ca.crt")
            self.application.settings["ca"] = self.env["COATCHECK_CA"]
        replicas = draw([1, len(self.members)])
        self.run(f"coatcheck --timeout 60000 cluster init -g 1 -r {replicas}")
        if draw([False, False, True]):
            self.run("coatcheck user add admin --role admin "
                     "--new-password-file password")
            self.env.update(COATCHECK_USER="admin",
                            COATCHECK_PASSWORD_FILE="password")
            self.application.settings["login"] = "admin", "a-long-password"
        if draw([False, True]):
            self.run("coatcheck pause")
        if replicas < 3 == len(self.members) and draw([False, True]):
            self.run("coatcheck group replicas 1 3")
        self.application.start()
        self.application.must_work()

    # ---- the operator ----

    def restart(self, node, change):
        expect(node.stop() == 0, f"node {node.number} does not stop cleanly")
        self.application.must_work()
        change()
        node.start().wait_ready()
        self.run("coatcheck status --wait=4m")
        self.application.must_work()

    def move_to_disk(self, node):
        disk = os.path.join(node.folder, "disk")
        self.run(f"mv {node.data} '{disk}'")
        node.data = disk
        self.configure(node, {"unsafe-disk": ""})

    def start_new_node(self):
        """With the first node's settings, but its own certificate."""
        first, node = self.nodes[1], self.nodes[len(self.members) + 1]
        node.environment = {
            name: value.replace(first.folder, node.folder)
                       .replace(first.host, node.host)
            for name, value in first.environment.items()}
        if "COATCHECKD_TLS_CERT" in node.environment:
            self.run(f"coatcheck cert node {node.host} && install -g "
                     f"{self.owner} -m 640 certs/ca.crt "
                     f"certs/node-{node.host}.* '{node.folder}'")
        node.start().wait_ready()
        self.env["NEW_NODE"] = node.endpoint
        return node

    def prepare_clients(self, advice):
        if "TLS with ca.crt" not in advice:
            return
        change = {"ca": self.path("certs/ca.crt")}
        self.env["COATCHECK_CA"] = change["ca"]
        if "the certificate user-admin.crt" in advice:
            files = [self.path(f"certs/user-admin.{x}") for x in ("crt", "key")]
            self.env["COATCHECK_CERT"], self.env["COATCHECK_KEY"] = files
            change["certificate"] = files
        self.application.change(**change)

    def follow(self, finding):
        advice = finding["advice"]
        self.prepare_clients(advice)
        for command in finding["commands"]:
            new = [self.start_new_node()] if "NEW_NODE" in command else []
            printed = self.run(command)
            self.members += new
            self.application.must_work()
        if "give it that user's token" in advice:
            self.application.change(login=("shop", printed.strip()),
                                    certificate=None)
        for step in finding["node_commands"]:
            self.run(step["command"]
                     .replace("/etc/coatcheck", self.nodes[step["node"]].folder)
                     .replace("-g coatcheck", f"-g {self.owner}"))
        for node in (self.nodes[n] for n in finding["nodes"]):
            settings = {s["name"]: s["value"] for s in finding["settings"]
                        if s["node"] == node.number}
            if settings:
                self.restart(node, lambda: self.configure(node, settings))
            elif "move its data directory" in advice:
                self.restart(node, lambda: self.move_to_disk(node))

    def first_fix(self):
        """Returns None once doctor passes. Waits while the first finding needs
        nothing but time."""
        def has_fix():
            # These two depend on what else the machine does.
            done = self.shell("coatcheck -o json doctor --ignore "
                              "sync_time,sync_slow")
            expect(done.returncode in (0, 1), done.stderr)
            self.report = json.loads(done.stdout)
            if self.report["ok"]:
                return not self.report["skipped"]
            first = self.report["findings"][0]
            return first["commands"] or first["settings"] or \
                "move its data directory" in first["advice"]
        wait_until(has_fix, 60, "doctor passes, or has a fix")
        return None if self.report["ok"] else self.report["findings"][0]


def follow_until_it_passes(seed):
    followed = []
    with CarelessCluster(seed) as c:
        try:
            while finding := c.first_fix():
                followed.append(finding["check"])
                expect(len(followed) <= FIXES_MAX, "it does not end")
                c.follow(finding)
            c.application.must_work()
        except (Failure, OSError) as e:
            raise Failure(f"seed {seed}, after {followed}: {e}; "
                          f"{c.report['findings'][:1]}") from e
        expect(c.application.settings["login"][0] == "shop" and
               len(c.members) == 3, f"seed {seed} passes after {followed}")
        for node in c.members:
            has = node.environment.get
            expect(has("COATCHECKD_INSECURE") == "false" and
                   has("COATCHECKD_TLS_MODE") == "require" and
                   has("COATCHECKD_UNSAFE_DISK") != "true" and
                   has("COATCHECKD_REFUSED_DATA") != "lose-writes",
                   f"seed {seed} passes with {node.environment}")
    print(f"    seed {seed}: {' '.join(followed)}")


@test(full=True)
def following_the_first_fix_ends_and_locks_no_client_out():
    """Fails if a fix does not work as printed, needs a later one, undoes
    another, or stops a node or the application."""
    for seed in SEEDS.split(","):
        follow_until_it_passes(int(seed))
