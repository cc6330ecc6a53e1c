"""kubelet.py - the kubelets, the network and DNS that kubernetes.py lacks.

A pod is a network and a mount namespace with a read-only root. It runs the
programs of the build folder with the command, environment, user, volumes,
probes and preStop hook of its spec. Each new pod gets a new address. DNS is one
hosts file, made of the EndpointSlices. Resource limits and network policies are
not enforced. Needs root."""
import base64
import collections
import contextlib
import itertools
import os
import re
import subprocess
import threading
import time
import traceback

from cluster import expect, program, wait_until
from deployment.kubernetes import CORE

SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
DOMAIN = "default.svc.cluster.local"
ZONES = "aabbcc"  # one machine for each letter


def expand(text, env):
    """Expands $(NAME) of known variables, and $$, as Kubernetes does."""
    return re.sub(r"\$\$|\$\((\w+)\)",
                  lambda m: env.get(m[1], m[0]) if m[1] else "$", text)


class Pod(threading.Thread):
    """One pod, from its scheduling to its deletion."""

    def __init__(self, kubelet, pod, number):
        self.meta, self.spec = pod["metadata"], pod["spec"]
        super().__init__(name=self.meta["name"])
        self.kubelet, self.k, self.number = kubelet, kubelet.k, number
        self.address = f"10.201.0.{number}"
        self.container, = self.spec["containers"]
        self.folder = f"{self.k.folder}/{self.name}"
        self.path = f"{CORE}/pods/{self.name}"
        self.deleted = self.gone = self.ready = False
        self.exits, self.hook, self.reported = [], None, None
        self.env = {"PATH": "/run/bin:/usr/bin:/bin"}
        for variable in self.container["env"]:
            self.env[variable["name"]] = self._value(variable)

    def _value(self, variable):
        if "valueFrom" not in variable:
            return expand(variable.get("value", ""), self.env)
        field = variable["valueFrom"]["fieldRef"]["fieldPath"]
        if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", field):
            return self.meta["labels"].get(label[1], "")
        return self.meta[field.removeprefix("metadata.")]

    def _volume(self, name):
        """Returns the volume's folder, owned by root and the pod's fsGroup."""
        volume = next(v for v in self.spec["volumes"] if v["name"] == name)
        folder = f"{self.folder}/{self.meta['uid']}-{name}"
        if claim := volume.get("persistentVolumeClaim"):
            folder = self.kubelet.volume(claim["claimName"])
        os.makedirs(folder, exist_ok=True)
        os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
        os.chmod(folder, 0o2775)
        if secret := volume.get("secret"):
            data = self.k.api(f"{CORE}/secrets/{secret['secretName']}")["data"]
            for key, value in data.items():
                with open(f"{folder}/{key}", "wb") as f:
                    f.write(base64.b64decode(value))
                    os.fchmod(f.fileno(), secret["defaultMode"])
        return folder

    @contextlib.contextmanager
    def _sandbox(self):
        wire = f"wire{self.meta['uid'][:8]}"
        script = ["mount -t tmpfs -o mode=755 run /run", "mkdir -m755 /run/bin"]
        for name in ("coatcheck", "coatcheckd"):
            script.append(f"install '{program(name)}' /run/bin")
        script.append("mount -t tmpfs -o mode=755 lib /var/lib")
        for m in self.container["volumeMounts"]:
            script.append(f"mount --mkdir --bind {'-r' * ('readOnly' in m)} "
                          f"'{self._volume(m['name'])}' {m['mountPath']}")
        # The MAC follows the address, so that no ARP entry goes stale.
        script += ["mount -o remount,bind,ro /", "ip link set lo up",
                   f"ip link add eth0 address 02:00:00:00:00:{self.number:02x} "
                   f"type veth peer name {wire} netns {self.k.holder.pid}",
                   f"ip addr add {self.address}/24 dev eth0",
                   "ip link set eth0 up", "echo", "cat", "ip link del eth0"]
        with subprocess.Popen(
                [*self.k.inside, "unshare", "--mount", "--net", "sh", "-ec",
                 "\n".join(script)], stdin=subprocess.PIPE, text=True,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as holder:
            said = holder.stdout.readline()
            expect(said == "\n", f"the sandbox of {self.name}: {said}")
            self.k._run(f"ip link set {wire} master hub up")
            who = self.spec["securityContext"]
            self.inside = [
                "nsenter", f"--target={holder.pid}", "--mount", "--net",
                "--root", "setpriv", f"--reuid={who['runAsUser']}",
                f"--regid={who['runAsGroup']}", f"--groups={who['fsGroup']}",
                "--no-new-privs", "--pdeathsig=KILL"]
            yield

    def exec(self, *command):
        """Runs a command in the pod, like `kubectl exec`."""
        return subprocess.run([*self.inside, *command], env=self.env, text=True,
                              capture_output=True, timeout=300)

    def _report(self, phase, ready=False):
        self.ready = ready
        if self.reported == (phase, ready):
            return
        self.reported = phase, ready
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        self.k.request("PATCH", f"{self.path}/status", {
            "metadata": {"uid": self.meta["uid"]},
            "status": {"phase": phase, "podIPs": [{"ip": self.address}],
                       "podIP": self.address,
                       "conditions": [{"type": "Ready", "status": str(ready),
                                       "lastTransitionTime": now}]}})

    def _probe(self, kind):
        """Returns True if the probe passed, False if it has failed too often,
        and otherwise None."""
        probe = self.container.get(f"{kind}Probe")
        if not probe or time.monotonic() < self.due[kind]:
            return None
        self.due[kind] = time.monotonic() + probe["periodSeconds"]
        get = probe["httpGet"]
        port = next(p["containerPort"] for p in self.container["ports"]
                    if p["name"] == get["port"])
        done = self.exec(
            "curl", "-fk", "--max-time", str(probe["timeoutSeconds"]),
            f"{get['scheme']}://{self.address}:{port}{get['path']}")
        if done.returncode == 0:
            self.failures[kind] = 0
            return True
        self.failures[kind] += 1
        return None if self.failures[kind] < probe["failureThreshold"] \
            else False

    def _supervise(self, process):
        self.due, self.failures = collections.Counter(), collections.Counter()
        started = False
        self._report("Running")
        while process.poll() is None and not self.gone:
            if self.deleted:
                if hooks := self.container.get("lifecycle"):
                    self.hook = self.exec(*hooks["preStop"]["exec"]["command"])
                process.terminate()
                process.wait(self.spec["terminationGracePeriodSeconds"])
            elif started := started or self._probe("startup"):
                expect(self._probe("liveness") is not False, "it is not alive")
                if (ready := self._probe("readiness")) is not None:
                    self._report("Running", ready)
            time.sleep(0.1)

    def _run_container(self):
        command = [expand(word, self.env) for word in self.container["command"]]
        with open(f"{self.folder}/log", "a") as log:
            process = subprocess.Popen([*self.inside, *command], env=self.env,
                                       stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log)
        try:
            self._supervise(process)
        finally:
            process.kill()
            self.exits.append(process.wait())

    def run(self):
        with self.kubelet.noting_errors():
            with self._sandbox():
                self._run_container()
                while self.spec["restartPolicy"] == "Always" and \
                        not (self.deleted or self.gone):
                    expect(self.exits[-1] == 0, f"{self.name} has crashed")
                    self._report("Running")
                    time.sleep(2)
                    self._run_container()
            self._report("Failed" if self.exits[-1] else "Succeeded")
            while not (self.deleted or self.gone):
                time.sleep(0.1)
            self.k.request("DELETE", self.path, {
                "gracePeriodSeconds": 0,
                "preconditions": {"uid": self.meta["uid"]}})


class Kubelet(threading.Thread):
    """Six machines in three zones, with volumes. Use it with `with`."""

    def __init__(self, k):
        super().__init__()
        self.k, self.pods, self.errors = k, {}, []
        self.numbers, self.next_numbers = itertools.count(1), {}
        self.stopping, self.lock = threading.Event(), threading.Lock()
        self.hosts = f"{k.folder}/hosts"
        self.serving = set()  # pod counts seen in the client Service

    def __enter__(self):
        k = self.k
        k._run("ip link add hub address 02:00:00:00:00:fe up type bridge")
        k._run("ip addr add 10.201.0.254/24 dev hub")
        for name, text in ("hosts", ""), ("nsswitch.conf", "hosts: files\n"):
            with open(f"{k.folder}/{name}", "w") as f:
                f.write(text)
                os.fchmod(f.fileno(), 0o644)
            k._run(f"mount --bind {k.folder}/{name} /etc/{name}")
        for n, zone in enumerate(ZONES):
            k.api("/api/v1/nodes", {
                "metadata": {"name": f"machine{n}", "labels": {
                    "kubernetes.io/hostname": f"machine{n}",
                    "topology.kubernetes.io/zone": zone}},
                "status": {"capacity": {"cpu": 8, "memory": "32Gi",
                                        "pods": 10}}})
        # The scheduler must bind the claims itself. If a pod waits for the
        # controller to do it, Kubernetes 1.34 can reconsider the pod before its
        # cache has the bound claim, and then not again for five minutes
        # (kubernetes/kubernetes#93552, fixed by #133929).
        k.api("/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "local", "annotations": {
                "storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer",
            "allowVolumeExpansion": True})
        for n in range(16):
            k.api("/api/v1/persistentvolumes", {
                "metadata": {"name": f"volume{n}"},
                "spec": {"capacity": {"storage": "100Gi"},
                         "storageClassName": "local",
                         "accessModes": ["ReadWriteOnce"],
                         "hostPath": {"path": f"{k.folder}/volume{n}"}}})
        k.start_controllers()
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()
        self._kill_all()
        expect(not self.errors, "\n".join(self.errors))

    @contextlib.contextmanager
    def noting_errors(self):
        try:
            yield
        except Exception:
            self.errors.append(traceback.format_exc(limit=-2))

    def wait(self, condition, what):
        wait_until(lambda: self.errors or condition(), 60, what)
        expect(not self.errors, f"while waiting until {what}")

    def volume(self, claim):
        """Returns the claim's folder, as soon as it is bound."""
        path = f"{CORE}/persistentvolumeclaims/{claim}"
        name = wait_until(lambda: self.k.api(path)["spec"].get("volumeName"),
                          60, f"the claim {claim} is bound")
        return f"{self.k.folder}/{name}"

    def pod(self, name):
        """Returns the most recent pod of that name."""
        return [p for p in list(self.pods.values()) if p.name == name][-1]

    def _kill_all(self):
        for pod in self.pods.values():
            pod.gone = True
        for pod in self.pods.values():
            pod.join()

    def rotate(self, names):
        """Kills all pods. Each pod in `names` restarts at the next one's
        address."""
        with self.lock:
            for name, other in zip(names, names[1:] + names[:1]):
                self.next_numbers[name] = self.pod(other).number
            self._kill_all()

    def _sync_pods(self):
        wanted = {pod["metadata"]["uid"]: pod
                  for pod in self.k.api(f"{CORE}/pods")["items"]
                  if "nodeName" in pod["spec"]}
        for uid in self.pods.keys() - wanted.keys():
            self.pods[uid].gone = True
        for uid, pod in wanted.items():
            if uid not in self.pods:
                number = self.next_numbers.pop(pod["metadata"]["name"], None)
                self.pods[uid] = Pod(self, pod, number or next(self.numbers))
                self.pods[uid].start()
            self.pods[uid].deleted = "deletionTimestamp" in pod["metadata"]

    def _sync_dns(self):
        text, serving = "127.0.0.1 localhost\n", 0
        for part in self.k.api(SLICES)["items"]:
            service = part["metadata"]["labels"]["kubernetes.io/service-name"]
            for e in part["endpoints"] or ():
                if e["conditions"]["ready"]:
                    host = f"{e['hostname']}." if "hostname" in e else ""
                    serving += not host
                    text += f"{e['addresses'][0]} {host}{service}.{DOMAIN}\n"
                    if host:
                        text += f"{e['addresses'][0]} {service}.{DOMAIN}\n"
        # Rewrite in place, because the file is bind-mounted.
        with open(self.hosts, "r+") as f:
            f.write(text.ljust(2048, "\n"))
        self.serving.add(serving)

    def run(self):
        with self.noting_errors():
            while not self.stopping.wait(0.4):
                with self.lock:
                    self._sync_pods()
                    self._sync_dns()
