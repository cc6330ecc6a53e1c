"""test_doctor.py - `doctor` and `status --wait` on real clusters."""
import json
import os
import signal
import subprocess
import tempfile

from cluster import (BUSY, STABLE_LEADERS, Cluster, Node, expect,
                     free_base_port, program, wait_until)
from harness import skip, test
from resp import Resp

# These depend on what else the machine does.
TIMING = "sync_time,sync_slow"


def variables(settings):
    return {"COATCHECKD_" + name.upper().replace("-", "_"): value
            for name, value in settings.items()}


class Operator:
    """A shell in the cluster's folder, with the values that only an operator
    knows."""

    def __init__(self, c):
        self.c = c
        self.env = {
            **os.environ, "COATCHECK_ENDPOINTS": c.endpoints,
            "PATH": os.path.dirname(program("coatcheck")) + os.pathsep
                    + os.environ["PATH"],
            "ZONE_1": "a", "ZONE_2": "b", "ZONE_3": "c", "NEW_ZONE": "a",
            "APP": "shop", "LABEL": "new", "BACKUPS": "backups",
            "PASSWORD_FILE": "password"}
        with open(os.path.join(c.folder, "password"), "w") as f:
            f.write("a long password\n")

    def shell(self, command):
        command = command.replace("coatcheck ", "coatcheck --timeout 30000 ", 1)
        return subprocess.run(["sh", "-c", command], cwd=self.c.folder,
                              env=self.env, text=True, capture_output=True,
                              stdin=subprocess.DEVNULL, timeout=120 * BUSY)

    def run(self, command):
        done = self.shell(command)
        expect(done.returncode == 0, f"{command}: {done.stderr}")
        return done.stdout

    def doctor(self):
        done = self.shell(f"coatcheck -o json doctor --ignore {TIMING}")
        expect(done.returncode in (0, 1), done.stderr)
        report = json.loads(done.stdout)
        expect(report["ok"] == (done.returncode == 0), done.stdout)
        return report

    def start(self, node, settings):
        """The nodes share the folder in which the certificates are made."""
        node.environment.update(variables({
            name: value.replace("/etc/coatcheck", f"{self.c.folder}/certs")
            for name, value in settings.items()}))
        node.start().wait_ready()

    def follow(self, finding):
        for command in finding["commands"]:
            if "NEW_NODE" in command:
                self.prepare_node()
            self.run(command)
            if "user add admin" in command:
                self.env.update(COATCHECK_USER="admin",
                                COATCHECK_PASSWORD_FILE="password")
        for n in sorted({s["node"] for s in finding["settings"]}):
            self.c.nodes[n].stop()
            self.start(self.c.nodes[n], {
                s["name"]: s["value"] for s in finding["settings"]
                if s["node"] == n})
            self.run("coatcheck status --wait=4m")
        if any(s["name"] == "tls-ca" for s in finding["settings"]):
            self.env["COATCHECK_CA"] = "certs/ca.crt"

    def prepare_node(self):
        node = Node(self.c.folder, 4, free_base_port(1) - 30, secure=False)
        self.c.nodes[4] = node
        node.environment = dict(self.c.nodes[2].environment)
        node.extra = list(STABLE_LEADERS)
        self.start(node, {})
        self.env["NEW_NODE"] = node.endpoint


def checks(report):
    return {f["check"] for f in report["findings"]}


@test(ci=True)
def following_the_doctor_makes_a_careless_cluster_sound():
    """Fails if a printed command or setting does not work, or does not remove
    its finding."""
    with Cluster(groups=2, replicas=1, secure=False, start=False,
                 options=STABLE_LEADERS) as c:
        for n, node in c.nodes.items():
            node.environment["COATCHECKD_REDIS_MODE"] = \
                "standalone" if n == 1 else "cluster"
        c.start()
        me = Operator(c)
        me.run("coatcheck pause")
        r = Resp(c.nodes[2].redis_port)
        for i in range(30):
            r.pipeline([("MSET", *(w for k in range(8)
                                   for w in (f"{i}:{j}:{k}", 1)))
                        for j in range(50)])
        r.close()
        c.nodes[3].stop()
        me.start(c.nodes[3], {"weight": "101"})
        me.run("coatcheck status --wait=4m")
        followed = []

        def satisfied():
            """Takes the first fix, as an operator would, and asks again."""
            report = me.doctor()
            fixes = [f for f in report["findings"]
                     if f["commands"] or f["settings"]]
            # A node's alarm may outlast its fix for a moment.
            if fixes and fixes[0] not in followed:
                followed.append(fixes[0])
                me.follow(fixes[0])
            return not report["findings"] and not report["skipped"]
        wait_until(satisfied, 120, "doctor has no findings")
        me.run("coatcheck user add report --role reader --no-password")
        me.run("coatcheck token create report old --ttl 2d")
        c.nodes[1].stop()  # it then takes the token for a long-lived one
        me.start(c.nodes[1], {})
        me.run("coatcheck cert renew certs/node-127.0.0.1.crt --days 3")
        c.nodes[1].process.send_signal(signal.SIGHUP)
        expiring = {"credential_expiring", "certificate_expiring"}
        for f in wait_until(lambda: (r := me.doctor()) and expiring <= checks(r)
                            and r["findings"], 30, "both alarms"):
            if f["check"] in expiring:
                me.follow(f)
        for node in c.nodes.values():
            node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: not me.doctor()["findings"], 30, "both are renewed")
        missed = {"availability", "replicas", "spare_node", "zones", "backup",
                  "layout", "settings", "setting_ignored", "tls", "logins",
                  "flush"} - checks({"findings": followed})
        expect(not missed, f"not found: {missed}")

        token = me.run("coatcheck token create shop test")
        with open(os.path.join(c.folder, "password"), "w") as f:
            f.write(token)
        me.env["COATCHECK_USER"] = "shop"
        me.run("coatcheck set k v")
        expect(me.shell("coatcheck del --match '*'").returncode == 4,
               "the application may flush")
        done = me.shell("coatcheck -o json doctor")
        report = json.loads(done.stdout)
        expect(done.returncode == 4 and not report["findings"] and
               not report["ok"] and
               "operate" in report["skipped"][0]["reason"], done.stdout)
        expect(me.shell("coatcheck status --wait").returncode == 4,
               "status waits although it is denied")
        me.env["COATCHECK_CA"] = ""
        expect(me.shell("coatcheck get k").returncode != 0,
               "a plain connection works")


@test(ci=True)
def doctor_and_status_wait_report_an_outage():
    """Fails if doctor needs a majority, or if a script
    would stop the next node while one is down."""
    with Cluster(groups=1, secure=False) as c:
        def doctor():
            done = c.cli("-o", "json", "doctor")
            expect(done.code == 1, f"{done.code} {done.err}")
            return json.loads(done.text)

        c.nodes[3].kill()
        done = c.cli("-o", "json", "status", "--wait=300ms")
        expect(done.code == 3 and not json.loads(done.text)["healthy"] and
               "not healthy" in done.err, f"{done.code} {done.err}")
        wait_until(lambda: "node_down" in checks(doctor()), 30, "the alarm")
        c.nodes[2].kill()
        report = doctor()
        expect(any("no majority" in f["reason"] and f["severity"] == "critical"
                   for f in report["findings"]), f"{report}")
        expect({"zones", "tls", "logins", "backup"} <= checks(report) and
               any("node 2" in s["reason"] for s in report["skipped"]),
               f"{report}")
        c.nodes[1].kill()
        expect(c.cli("doctor").code == 3, "doctor without nodes")
        expect(c.cli("status", "--wait=300ms").code == 3, "wait without nodes")
        with subprocess.Popen(
                [*c.prefix, program("coatcheck"), "-e", c.endpoints, "-o",
                 "json", "status", "--wait=4m"], stdout=subprocess.PIPE,
                stderr=subprocess.PIPE) as waiting:
            for node in c.nodes.values():
                node.start()
            out, err = waiting.communicate()
        expect(waiting.returncode == 0 and json.loads(out)["healthy"] and
               not err, f"{waiting.returncode} {err}")


@test
def doctor_reports_the_settings_that_waive_safety():
    """Fails if a node keeps such a setting to itself, or reports one that it
    does not have."""
    if not os.access("/dev/shm", os.W_OK):
        skip("no /dev/shm")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as ram, \
            Cluster(nodes=2, groups=1, secure=False, sentinel=True,
                    start=False) as c:
        waivers = {"refused-data": "catch-up", "skip-entry": "9:9",
                   "disk-reserve-mib": "1", "auto-replace": "true",
                   "redis-ordered": "off", "redis-sentinel-open": "true",
                   "metrics-open": "true", "slow-keys": "true"}
        careless = c.nodes[2]
        careless.data = ram
        careless.extra = ["--unsafe-disk", "--redis-mode=standalone",
                          "--join", c.nodes[1].endpoint]
        careless.environment = variables(waivers)
        c.start()
        found = [f for f in json.loads(c.cli("-o", "json", "doctor").text)[
            "findings"] if f["check"] in ("durability", "waivers")]
        expect(all(f["nodes"] == [2] for f in found) and
               found[0]["severity"] == "critical" and
               "on tmpfs" in found[0]["reason"] and
               [f["reason"].split()[0] for f in found[1:]] == list(waivers),
               f"{found}")
