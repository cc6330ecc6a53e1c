"""kubernetes.py - a real Kubernetes control plane from conda-forge.

etcd, kube-apiserver, kube-controller-manager and kube-scheduler listen on
127.0.0.1 of a private network namespace, so their ports can be fixed.
kubelet.py runs the pods."""
import http.client
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import threading

import cluster
from cluster import Skipped, die_with_parent, expect, wait_until
from namespaces import Namespaces
from paths import ROOT
from real_servers import conda_program

CHART = f"{ROOT}/deploy/helm/coatcheck"
SERVER = "kubernetes-server=1.34"
PACKAGES = {"etcd": "etcd", "helm": "kubernetes-helm=4",
            "kubectl": "kubernetes-client=1.34"}
CORE = "/api/v1/namespaces/default"
CONTROLLERS = ("statefulset,job,endpointslice,disruption,garbagecollector,"
               "persistentvolume-binder,pvc-protection,deployment,replicaset")
TOKEN = "test"


def tool(name):
    return conda_program(PACKAGES.get(name, SERVER), name)


class Kubernetes(Namespaces):
    """A control plane whose namespace `default` enforces the pod security
    level `restricted`."""

    def __enter__(self):
        for name in (*PACKAGES, "kube-apiserver"):
            tool(name)
        try:
            self._enter()
        except OSError as e:
            raise Skipped(f"no network namespaces here: {e}") from None
        self.folder = tempfile.mkdtemp(prefix="coatcheck-",
                                       dir=cluster.data_folder())
        cluster.used.append(self)
        self.config = f"{self.folder}/kubeconfig"
        self.env = {"PATH": os.environ["PATH"], "HOME": self.folder,
                    "KUBECONFIG": self.config}
        self.processes, self.connection = [], None
        self.lock = threading.Lock()
        try:
            self._start_api()
        except BaseException:
            self.__exit__(Exception)
            raise
        return self

    def __exit__(self, kind, *_):
        for process in (*self.processes, self.holder):
            process.kill()
            process.wait()
        if kind in (None, Skipped):
            shutil.rmtree(self.folder)
        else:
            print(f"    kept: {self.folder}")

    def _start(self, name, *options):
        with open(f"{self.folder}/{name}.log", "w") as log:
            self.processes.append(subprocess.Popen(
                [*self.inside, tool(name), *options], env=self.env,
                stdout=log, stderr=log, preexec_fn=die_with_parent))

    def _start_api(self):
        self.authority = cluster.authority_of(self.folder)
        cert, key = self.authority.node("api", "127.0.0.1")
        with open(f"{self.folder}/tokens", "w") as f:
            f.write(f"{TOKEN},test,1,system:masters\n")
        self.run("kubectl", "config", "set-cluster", "test",
                 "--server=https://127.0.0.1:6443",
                 f"--certificate-authority={self.authority.cert}")
        for words in (f"set-credentials test --token={TOKEN}",
                      "set-context test --cluster=test --user=test",
                      "use-context test"):
            self.run("kubectl", "config", *words.split())
        etcd = "http://127.0.0.1:2379"
        self._start("etcd", "--data-dir=/run/etcd",
                    "--listen-peer-urls=http://127.0.0.1:2380",
                    f"--listen-client-urls={etcd}",
                    f"--advertise-client-urls={etcd}")
        self._start("kube-apiserver", f"--etcd-servers={etcd}",
                    "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
                    "--endpoint-reconciler-type=none",
                    f"--tls-cert-file={cert}", f"--tls-private-key-file={key}",
                    f"--token-auth-file={self.folder}/tokens",
                    "--service-account-issuer=test",
                    f"--service-account-key-file={cert}",
                    f"--service-account-signing-key-file={key}",
                    "--service-cluster-ip-range=10.202.0.0/24",
                    "--disable-admission-plugins=ServiceAccount,"
                    "TaintNodesByCondition",
                    "--feature-gates=PodTopologyLabelsAdmission=true")

        def ready():
            expect(all(p.poll() is None for p in self.processes),
                   "etcd or kube-apiserver has ended")
            try:
                return all(self.request("GET", path)[0] == 200
                           for path in ("/readyz", CORE))
            except OSError:
                return False
        wait_until(ready, 60, "kube-apiserver is ready")
        self.run("kubectl", "label", "namespace", "default",
                 "pod-security.kubernetes.io/enforce=restricted",
                 "pod-security.kubernetes.io/warn=restricted")

    def start_controllers(self):
        common = (f"--kubeconfig={self.config}", "--leader-elect=false",
                  "--secure-port=0")
        self._start("kube-controller-manager", *common,
                    f"--controllers={CONTROLLERS}",
                    "--flex-volume-plugin-dir=/run/flex")
        self._start("kube-scheduler", *common)

    def request(self, method, path, body=None):
        """The status and the body of the API's reply."""
        kind = "merge-patch+json" if method == "PATCH" else "json"
        with self.lock:
            if not self.connection:
                tls = ssl.create_default_context(cafile=self.authority.cert)
                s = tls.wrap_socket(self.socket(), server_hostname="127.0.0.1")
                s.connect(("127.0.0.1", 6443))
                self.connection = http.client.HTTPConnection("127.0.0.1", 6443)
                self.connection.sock, self.connection.auto_open = s, False
            connection, self.connection = self.connection, None
            connection.request(method, path, body and json.dumps(body), {
                "Authorization": f"Bearer {TOKEN}",
                "Content-Type": f"application/{kind}"})
            reply = connection.getresponse()
            text = reply.read()
            if not reply.will_close:
                self.connection = connection
            return reply.status, text

    def api(self, path, body=None):
        """Get an object, or create one."""
        status, text = self.request("POST" if body else "GET", path, body)
        expect(status < 300, f"{path}: {status} {text}")
        return json.loads(text)

    def run(self, name, *words, stdin="", fails=False):
        """Runs helm or kubectl. Returns stdout, or stderr if `fails` is
        set."""
        done = subprocess.run([*self.inside, tool(name), *words], input=stdin,
                              env=self.env, capture_output=True, text=True,
                              timeout=900)
        expect(bool(done.returncode) == fails,
               f"{name} {' '.join(words)}: {done.stderr}{done.stdout[-800:]}")
        return done.stderr if fails else done.stdout
