"""The Helm chart, installed by helm into a real Kubernetes control plane."""
import base64
import contextlib
import glob
import json
import os
import re
import subprocess

from cluster import Hammer, expect, wait_until
from deployment.kubelet import DOMAIN, Kubelet
from deployment.kubernetes import CHART, CORE, ROOT, Kubernetes
from harness import skip, test

IMAGE = "--set=image.repository=coatcheck"
SMALL = "groups=3,settings.segment-mib=32,settings.segment-fill-mib=1"
STANDBY = ("archive.enabled=true,archive.existingClaim=coatcheck-archive,"
           "auth.existingSecret=coatcheck-admin")
ACCEPTED = (
    f"{STANDBY},restore.standby=true",
    "replicas=3",
    "auth.requirepass=sesame,auth.enabled=false,backup.enabled=true",
    "archive.enabled=true,archive.className=slow,archive.every=5s,"
    "archive.keep=1d,archive.overrides={--keep-now,--new-archive}",
    "rclone.existingSecret=r,archive.enabled=true,archive.remote=vault:a,"
    "backup.enabled=true,backup.remote=vault:b,restore.remote=vault:old,"
    "restore.at=2027-01-01 14:02:59,restore.overrides={--no-consistent}",
    "http.api=true,http.console=true,http.names={kv.example}",
    "replicas=1,auth.enabled=false,antiAffinity=none,zones.spread=none,"
    "networkPolicy.enabled=false,backup.enabled=true,ipv6=false,"
    "podSecurityContext.runAsUser=null,serviceMonitor.enabled=true",
    "replicas=7,replicationFactor=5,tls.certManager.issuerRef.name=ca,"
    "tls.certManager.dnsNames={db.example},serviceMonitor.enabled=true,"
    "serviceMonitor.existingSecret=scraper,serviceMonitor.labels.team=a,"
    "backup.enabled=true,backup.className=slow,storage.className=fast,"
    "antiAffinity=preferred,zones.spread=required,image.pullSecrets={pull},"
    "networkPolicy.clients[0].podSelector.matchLabels.app=web,podLabels.a=b,"
    "podAnnotations.a=b,nodeSelector.disk=ssd,tolerations[0].operator=Exists,"
    "priorityClassName=high,service.type=LoadBalancer,service.annotations.a=b,"
    f"fullnameOverride={'n' * 45}",
    "tls.existingSecret=tls,auth.existingSecret=admin,backup.enabled=true,"
    "backup.existingClaim=mine,restore.claim=old,restore.directory=a/b,"
    f"archive.enabled=true,replicas=64,fullnameOverride={'n' * 45}")
REJECTED = {
    "image.repository=": "image.repository is required",
    "groups=many": "groups",
    "replicas=0": "replicas",
    "replicas=2": "at least replicationFactor",
    "replicaCount=5": "replicaCount",
    "http.console=true": "requires http.api",
    "settings.redis-mode=single": "redis-mode",
    "settings.defaults=0.9": "defaults",
    "backup.keep=0": "keep",
    "settings.data=/data": "settings.data: the chart sets this",
    "tls.existingSecret=a,tls.certManager.issuerRef.name=b": "not both",
    "tls.existingSecret=a,auth.enabled=false": "TLS requires auth.enabled",
    "auth.existingSecret=a,auth.enabled=false": "require auth.enabled",
    "auth.requirepass=a,auth.requirepassSecret=b": "not both",
    "settings.requirepass=a": "set auth.requirepass",
    "settings.http-key=null": "http-key",
    "archive.enabled=true,archive.remote=a:b": "rclone.existingSecret",
    "archive.overrides={--force}": "overrides",
    "archive.keep=14": "keep",
    "archive.spool.persistent=maybe": "persistent",
    "restore.at=14:03": "require restore.claim",
    "restore.standby=true": "requires archive.enabled",
    "restore.standby=true,restore.at=latest": "excludes",
    f"{STANDBY},restore.standby=true,auth.existingSecret=": "primary's users",
    "restore.claim=a": "restore.directory",
    "restore.claim=a,restore.directory=b,replicas=65": "scale up after",
    f"fullnameOverride={'n' * 46}": "at most 45"}


def define_resource(k, kind, group):
    """Creates a CustomResourceDefinition that accepts any fields."""
    plural = f"{kind.lower()}s"
    k.api("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {"group": group, "scope": "Namespaced",
                 "names": {"kind": kind, "plural": plural},
                 "versions": [{
                     "name": "v1", "served": True, "storage": True,
                     "schema": {"openAPIV3Schema": {
                         "type": "object",
                         "x-kubernetes-preserve-unknown-fields": True}}}]}})


def check_alerts(k):
    """Checks that alerts fire when one pod or all pods are missing, and that
    backups are monitored if they are enabled."""
    def render(template, values):
        return k.run("helm", "template", "coatcheck", CHART, IMAGE, "--set",
                     f"serviceMonitor.enabled=true,{values}", "--show-only",
                     f"templates/{template}.yaml")
    for values, label in (("backup.enabled=false", "none"),
                          ("backup.enabled=true", "daily"),
                          ("serviceMonitor.backups=weekly", "weekly")):
        expect(f"replacement: {label}" in render("service-monitor", values),
               f"{values} must give backups={label}")
    with open(f"{k.folder}/rules.yml", "w") as f:
        f.write(render("prometheus-rule", "replicas=3").split("\nspec:")[1])
    with open(f"{k.folder}/test.yml", "w") as f:
        json.dump({"rule_files": ["rules.yml"], "tests": [{
            "interval": "1m",
            "input_series": [{
                "series": f'up{{namespace="default", instance="{n}", '
                          'service="coatcheck-nodes"}',
                "values": "1+0x15"} for n in range(pods)],
            "promql_expr_test": [{
                "expr": 'count(ALERTS{alertstate="firing"}) or vector(0)',
                "eval_time": "11m",
                "exp_samples": [{"labels": "{}", "value": int(pods < 3)}]}]}
            for pods in (0, 2, 3)]}, f)
    done = subprocess.run(["promtool", "test", "rules", f"{k.folder}/test.yml"],
                          capture_output=True, text=True, check=False)
    expect(done.returncode == 0, done.stdout + done.stderr)


def check_requirepass(k):
    """Checks that all pods mount the password, and that only a Secret has
    it."""
    for value, secret in (("requirepass=sesame", "coatcheck-requirepass"),
                          ("requirepassSecret=mine", "mine")):
        said = k.run("helm", "template", "coatcheck", CHART, IMAGE, "--set",
                     f"auth.{value},auth.enabled=false,backup.enabled=true")
        expect(said.count(f'secretName: "{secret}"') ==
               said.count(" containers:") and "sesame" not in said and
               ("c2VzYW1l" in said) == (secret != "mine"), said)
        expect("COATCHECKD_REQUIREPASS_FILE" in said and
               "COATCHECK_USER, value: default" in said, said)


@test(full=True)
def the_chart_is_accepted_and_bad_values_are_named():
    """Breaks if a template has a wrong field or needs privileges."""
    with open(f"{ROOT}/CMakeLists.txt") as f, open(f"{CHART}/Chart.yaml") as g:
        version = re.search(r"coatcheck VERSION (\S+)", f.read())[1]
        expect(f"appVersion: {version}\n" in g.read(), "an old appVersion")
    with Kubernetes() as k:
        define_resource(k, "Certificate", "cert-manager.io")
        define_resource(k, "ServiceMonitor", "monitoring.coreos.com")
        define_resource(k, "PrometheusRule", "monitoring.coreos.com")
        k.run("kubectl", "wait", "crd", "--all", "--for=condition=Established")
        for values in ACCEPTED:
            k.run("helm", "lint", "--strict", CHART, IMAGE, "--set", values)
            k.run("kubectl", "create", "--dry-run=server", "--validate=strict",
                  "--warnings-as-errors", "-f", "-", stdin=k.run(
                      "helm", "template", CHART, IMAGE, "--set", values))
        for values, words in REJECTED.items():
            said = k.run("helm", "template", CHART, IMAGE, "--set", values,
                         fails=True)
            expect(words in said, f"{values}: {said}")
        for value in ("podLabels.a", "podAnnotations.a", "nodeAffinity.a"):
            said = k.run("helm", "template", CHART, IMAGE, "--set",
                         f"{ACCEPTED[-1]},{value}=everywhere")
            expect(said.count("everywhere") == said.count(" containers:"),
                   f"some pods lack {value}")
        said = k.run("helm", "template", CHART, IMAGE, "--set",
                     "settings.redis-mode=standalone")
        expect(re.search(r'COATCHECKD_REDIS_MODE\s+value: "standalone"', said),
               "the nodes do not get settings.redis-mode")
        expect("DEFAULTS" not in said, "an upgrade would change the defaults")
        said = k.run("helm", "template", CHART, IMAGE, "--set",
                     "settings.defaults=0.4")
        expect(re.search(r'COATCHECKD_DEFAULTS\s+value: "0.4"', said),
               "the nodes do not get settings.defaults")
        check_requirepass(k)
        check_alerts(k)


@test(full=True)
def the_spool_gets_a_claim_unless_that_might_stay_pending():
    """Breaks if a standby loses its spool with its pod, or if a primary's agent
    waits for a volume that nothing provides."""
    def spool(values=""):
        """Returns the chart's claim, "" for another, or None for none."""
        said = k.run("helm", "template", "coatcheck", CHART, IMAGE, "--set",
                     f"{STANDBY},{values}", "--dry-run=server", "--show-only",
                     "templates/archive.yaml")
        return (None if "spool, emptyDir" in said
                else said.partition("kind: PersistentVolumeClaim")[2])

    def create_claim(name):
        k.api(f"{CORE}/persistentvolumeclaims", {
            "metadata": {
                "name": name,
                "labels": {"app.kubernetes.io/managed-by": "Helm"},
                "annotations": {"meta.helm.sh/release-name": "coatcheck",
                                "meta.helm.sh/release-namespace": "default"}},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1Gi"}}}})

    with Kubernetes() as k:
        expect(spool("archive.spool.persistent=true"), "on request")
        expect(spool("archive.spool.existingClaim=a") == "", "the user's")
        expect('"slow"' in spool("archive.spool.className=slow"), "its class")
        expect('"fast"' in spool("restore.standby=true,storage.className=fast"),
               "a new standby uses its nodes' class")
        expect(spool("archive.spool=null") is None, "a primary's old values")
        create_claim("coatcheck-spool")
        expect(spool(), "a standby keeps its claim")
        expect(spool("archive.spool.persistent=false") is None, "turned off")


@test(full=True)
def a_stalled_update_is_finished_as_the_notes_say():
    """Breaks if pods that never get ready beside old ones have no way forward.
    There is no kubelet, so no pod gets ready."""
    def helm(tag):
        return k.run("helm", "upgrade", "--install", "coatcheck", CHART, IMAGE,
                     f"--set=replicas=3,image.tag={tag}")

    def wait_images(*tags):
        wait_until(lambda: tags == tuple(
            pod["spec"]["containers"][0]["image"].partition(":")[2]
            for pod in k.api(f"{CORE}/pods")["items"]), 60, f"pods of {tags}")

    with Kubernetes() as k:
        k.start_controllers()
        helm("old")
        wait_images("old", "old", "old")
        notes = helm("new")
        wait_images("old", "old", "new")
        k.run(*re.search(r"kubectl .* delete pod .*", notes)[0].split())
        wait_images("new", "new", "new")


class Release:
    """The Helm release `coatcheck`. A Hammer can use it like a Cluster."""

    def __init__(self, kubelet, tls):
        self.kubelet, self.k, self.folder = kubelet, kubelet.k, kubelet.k.folder
        self.endpoints = f"coatcheck.{DOMAIN}:7410"
        self.values, self.ca, self.load = SMALL, "", None
        if tls:
            self.values += ",tls.existingSecret=tls"
            self.ca = self.k.authority.cert
            cert, key = self.k.authority.node(f"coatcheck.{DOMAIN}",
                                              f"*.coatcheck-nodes.{DOMAIN}")
            self.kubectl(f"create secret generic tls --from-file={self.ca} "
                         f"--from-file=tls.crt={cert},tls.key={key}")

    def kubectl(self, words):
        return self.k.run("kubectl", *words.split())

    def pod(self, number):
        return self.kubelet.pod(f"coatcheck-{number}")

    def helm(self, values, fails=False):
        return self.k.run("helm", "upgrade", "--install", "coatcheck", CHART,
                          IMAGE, "--set", f"{self.values},{values}",
                          fails=fails)

    def ask(self, *words):
        done = self.pod(0).exec("coatcheck", "--timeout=30000", "-o", "json",
                                *words)
        return json.loads(done.stdout or "{}")

    def settle(self, count):
        """Waits for `count` healthy members, and returns them in pod order."""
        def rolled_out():
            s = self.k.api("/apis/apps/v1/namespaces/default/statefulsets/"
                           "coatcheck")
            return s["status"].get("observedGeneration") == \
                s["metadata"]["generation"] and \
                all(s["status"].get(field) == count for field in
                    ("replicas", "readyReplicas", "updatedReplicas")) and \
                all(self.pod(n).ready for n in range(count))

        def healthy():
            status = self.ask("status")
            return status.get("healthy") and len(status["nodes"]) == count
        self.kubelet.wait(rolled_out, f"{count} pods are ready")
        self.kubelet.wait(healthy, f"{count} members are healthy")
        self.kubelet.wait(
            lambda: len(self.ask("map").get("nodes", ())) == count,
            "former members have left the map")
        if self.load:
            self.load.wait_acknowledged(self.load.acknowledged() + 100)
        return sorted(self.ask("map")["nodes"], key=lambda node: node["name"])

    @contextlib.contextmanager
    def under_load(self):
        secret = self.k.api(f"{CORE}/secrets/coatcheck-admin")["data"]
        password = base64.b64decode(secret["password"]).decode()
        self.prefix = [*self.k.inside, "env", f"COATCHECK_CA={self.ca}",
                       "COATCHECK_USER=admin", f"COATCHECK_PASSWORD={password}"]
        self.wait_service()
        load = self.load = Hammer(self, 10_000_000, concurrency=2)
        try:
            load.wait_acknowledged(100)
            yield load
        finally:
            self.load = None
            load.interrupt()
        load.verify()

    def wait_service(self, size=None):
        """Waits until the client Service has `size` pods, by default at least
        one."""
        sizes = self.kubelet.serving
        sizes.clear()
        self.kubelet.wait(lambda: size in sizes if size else sizes - {0},
                          "the Service has its pods")
        sizes.clear()

    def wait_job(self, name):
        def succeeded():
            job = self.k.api(f"/apis/batch/v1/namespaces/default/jobs/{name}")
            expect(job["status"].get("failed", 0) < 2, f"the job {name} fails")
            return job["status"].get("succeeded")
        self.kubelet.wait(succeeded, f"the job {name} has succeeded")


@contextlib.contextmanager
def release(tls):
    if os.geteuid():
        skip("running pods needs root")
    with Kubernetes() as k, Kubelet(k) as kubelet:
        yield Release(kubelet, tls)


def replace_pods(r, members):
    """Does a rolling update, deletes a volume, and then restarts all pods."""
    old = [r.pod(n) for n in range(3)]
    r.wait_service(3)
    r.helm("settings.slow-ms=200")
    expect(r.settle(3) == members, "the rolling update changed the members")
    for pod in old:
        expect(pod.exits == [0] and pod.hook.returncode == 0,
               f"{pod.name} stopped with {pod.exits} after {pod.hook}")

    r.kubectl("delete pvc/data-coatcheck-0 pod/coatcheck-0")
    replaced = r.settle(3)
    expect(replaced[0]["node"] != members[0]["node"] and
           replaced[1:] == members[1:], f"after an empty volume: {replaced}")
    expect(min(r.kubelet.serving) == 2,
           f"the Service had {r.kubelet.serving} pods")

    r.kubelet.rotate([pod.name for pod in old])
    expect(r.settle(3) == replaced, "the restart changed the members")


def grow_volumes(r, members):
    """Resizes the volumes as the guide describes. There is no storage driver,
    so only the claims change."""
    pods = [r.pod(n) for n in range(3)]
    r.values += ",storage.size=20Gi"
    said = r.helm("replicas=3", fails=True)
    expect("updates to statefulset spec" in said, said)
    r.kubectl("patch pvc data-coatcheck-0 data-coatcheck-1 data-coatcheck-2 -p "
              '{"spec":{"resources":{"requests":{"storage":"20Gi"}}}}')
    r.kubectl("delete statefulset coatcheck --cascade=orphan")
    r.helm("replicas=3")
    expect(r.settle(3) == members and pods == [r.pod(n) for n in range(3)],
           "growing the volumes restarted a node")


def nodes_with_data(r):
    return {replica["node"] for group in r.ask("map")["groups"][1:]
            for replica in group["replicas"]}


def scale(r):
    first = [r.pod(n) for n in range(3)]
    r.helm("settings.slow-ms=200,replicas=5")
    nodes = {node["node"] for node in r.settle(5)}
    r.kubelet.wait(lambda: nodes == nodes_with_data(r),
                   "all five nodes have data")
    notes = r.helm("settings.slow-ms=200,replicas=3")
    r.settle(3)
    r.kubectl(re.search(r"kubectl (.* delete pvc .*)", notes)[1])
    r.helm("settings.slow-ms=200,replicas=4")
    r.settle(4)
    expect(first == [r.pod(n) for n in range(3)], "scaling restarted a node")


def back_up_and_restore(r):
    r.helm("settings.slow-ms=200,replicas=4,backup.enabled=true,backup.keep=2,"
           "backup.schedule=@yearly")
    for job in ("first", "second", "third"):
        r.kubectl(f"create job {job} --from=cronjob/coatcheck-backup")
        r.wait_job(job)
    backups = os.listdir(r.kubelet.volume("coatcheck-backup") + "/coatcheck")
    expect(len(backups) == 2, f"backups: {backups}")
    r.k.run("helm", "uninstall", "coatcheck")
    r.kubectl("delete pvc -l app.kubernetes.io/instance=coatcheck,"
              "app.kubernetes.io/component=node")
    for directory in ("mistyped", max(backups)):
        notes = r.helm("replicas=5,restore.claim=coatcheck-backup,"
                       f"restore.directory=coatcheck/{directory}")
    r.wait_job(re.search(r"logs -f job/(\S+)", notes)[1])
    members = r.settle(5)
    expect(len(nodes_with_data(r)) == 5, "the restore left a pod empty")
    r.helm("replicas=5")
    expect(r.settle(5) == members, "clearing `restore` changed the members")


def whole_life(tls):
    with release(tls) as r:
        r.helm("replicas=3")
        members = r.settle(3)
        nodes = r.ask("node", "list")
        expect({node["zone"] for node in nodes} == set("abc"), f"{nodes}")
        r.wait_service()
        stranger = r.pod(0).exec("coatcheck", "-e", r.endpoints, "get", "key",
                                 *["--ca=/run/secrets/tls/ca.crt"] * tls)
        expect(stranger.returncode == 4, f"without a login: {stranger}")
        with r.under_load() as load:
            grow_volumes(r, members)
            replace_pods(r, members)
            scale(r)
        sizes = r.kubectl("get pvc -o jsonpath={..requests.storage}").split()
        expect(sizes == ["20Gi"] * 4, f"old and new claims ask for {sizes}")
        back_up_and_restore(r)
        load.verify()


@test(slow=True)
def pods_of_the_chart_move_lose_volumes_and_scale():
    """Breaks if an operation loses an acknowledged write, or needs a command
    other than helm and kubectl."""
    whole_life(tls=False)


@test(slow=True)
def pods_of_the_chart_do_the_same_with_tls():
    """Breaks if a node, probe or job cannot use the shared certificate."""
    whole_life(tls=True)


@test(slow=True)
def one_pod_grows_to_three_which_kubernetes_keeps_available():
    """Breaks if new founders form a second cluster, or if scaling down or
    evictions can take a majority away."""
    def evict(number):
        name = f"coatcheck-{number}"
        return r.k.request("POST", f"{CORE}/pods/{name}/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction",
            "metadata": {"name": name}})[0]

    with release(tls=False) as r:
        r.helm("replicas=1")
        r.settle(1)
        with r.under_load():
            r.helm("replicas=3")
            members = r.settle(3)
            r.kubelet.wait(lambda: all(len(group["replicas"]) == 3 for group
                                       in r.ask("map")["groups"]), "3 replicas")
            said = r.helm("replicas=1", fails=True)
            expect("scale-down" in said and r.settle(3) == members, said)
            # Holding the lock keeps the evicted pod from restarting.
            with r.kubelet.lock:
                codes = [evict(0), evict(1)]
            expect(codes == [201, 429], f"two evictions: {codes}")


def leave_only_the_archive(r):
    def has_base():
        return glob.glob(r.kubelet.volume("coatcheck-archive") + "/*/*/*.ok")

    r.helm("replicas=1")
    r.settle(1)
    r.ask("set", "key", "kept")
    r.helm("replicas=1,archive.enabled=true,archive.every=500ms")
    r.kubelet.wait(has_base, "the archive is restorable")
    r.k.run("helm", "uninstall", "coatcheck")
    r.kubectl("delete pvc -l app.kubernetes.io/component=node")


@test(slow=True)
def a_release_is_installed_as_a_standby_and_promoted():
    """Breaks if the agent's pod cannot start or log in on a standby."""
    with release(tls=False) as r:
        leave_only_the_archive(r)
        for values in f"{STANDBY},restore.standby=true", STANDBY:
            r.helm(f"replicas=1,{values}")
            r.settle(1)
        expect(r.ask("get", "key").get("value") == "kept", "the key is lost")
        r.ask("standby", "promote", "--force", "--yes")
        r.ask("set", "key", "new")
        expect(r.ask("get", "key").get("value") == "new", "it is read-only")


@test(slow=True)
def a_release_is_restored_from_the_archive_of_its_agent():
    """Breaks if the agent or the restore job cannot use the cluster, or their
    volume."""
    with release(tls=False) as r:
        leave_only_the_archive(r)
        notes = r.helm("replicas=1,restore.claim=coatcheck-archive,"
                       "restore.directory=coatcheck-archive,restore.at=latest")
        r.wait_job(re.search(r"logs -f job/(\S+)", notes)[1])
        r.settle(1)
        expect(r.ask("get", "key").get("value") == "kept", "the key is lost")
