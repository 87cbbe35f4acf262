"""control_plane.py -- etcd and the API server, controller manager and scheduler of Kubernetes on loopback, with helm and kubectl for them.

There is no kubelet. scripts/fetch-kubernetes provides the programs."""

import json
import os
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import scratch
from rig import until
from secure import free_ports

TOP = Path(__file__).resolve().parents[3]
CHART = TOP / "deploy" / "helm"
CONTROLLERS = "statefulset,job,disruption,serviceaccount,garbagecollector,persistentvolume-binder,endpointslice"
TIMEOUT_S = 180


def find_programs():
    """The directory of the programs, or None."""
    found = subprocess.run([TOP / "scripts" / "fetch-kubernetes", "--offline"], capture_output=True, text=True)
    return Path(found.stdout.strip()) if found.returncode == 0 else None


class ControlPlane:
    """`server_options` are for the API server."""

    def __init__(self, programs, server_options=()):
        self.programs, self.server_options = programs, server_options
        self.dir = Path(scratch.make())
        self.etcd_port, self.peer_port, self.port = free_ports(3)
        self.token = secrets.token_hex(16)
        self.kubeconfig = self.dir / "kubeconfig"
        self.ca = self.dir / "certificates" / "apiserver.crt"
        # Nothing of the developer's: no other cluster, cache, plugin or proxy.
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.dir), "KUBECONFIG": str(self.kubeconfig), "GOGC": "400",
                            "HELM_MAX_HISTORY": "0"}
        self.processes = {}
        self.opener = None

    def __enter__(self):
        try:
            self.start_servers()
        except BaseException:
            self.__exit__(AssertionError)
            raise
        return self

    def __exit__(self, kind, *_):
        for process in reversed(self.processes.values()):
            process.kill()
            process.wait()
        for name in self.processes if kind is not None else ():
            print(f"-- the end of the log of {name}")
            print("\n".join((self.dir / f"{name}.log").read_text().splitlines()[-15:]))
        scratch.release(self.dir)

    def start(self, name, *options):
        with open(self.dir / f"{name}.log", "w") as log:
            self.processes[name] = subprocess.Popen([self.programs / name, *options], cwd=self.dir, env=self.environment, stdout=log,
                                                    stderr=log, stdin=subprocess.DEVNULL)

    def start_servers(self):
        url, etcd, peer = f"https://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.etcd_port}", f"http://127.0.0.1:{self.peer_port}"
        (self.dir / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        subprocess.run(["openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", self.dir / "accounts.key"], check=True)
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": url, "certificate-authority": str(self.ca)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

        self.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
                   f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}")
        self.start("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", f"--secure-port={self.port}",
                   "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=certificates",
                   "--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
                   f"--service-account-issuer={url}", "--service-account-key-file=accounts.key",
                   "--service-account-signing-key-file=accounts.key", "--enable-priority-and-fairness=false",
                   "--disable-admission-plugins=TaintNodesByCondition,StorageObjectInUseProtection", *self.server_options)
        until("the API server is ready", self.is_ready, TIMEOUT_S)
        shared = (f"--kubeconfig={self.kubeconfig}", "--secure-port=0", "--leader-elect=false", "--kube-api-qps=1000")
        self.start("kube-controller-manager", *shared, f"--controllers={CONTROLLERS}", "--controller-start-interval=0s")
        self.start("kube-scheduler", *shared)

    def is_ready(self):
        for name, process in self.processes.items():
            assert process.poll() is None, f"{name} has exited"
        try:
            tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca))
            self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls)
            return self.call("GET", "/readyz")[0] == 200
        except OSError:
            return False

    # ---- Requests.

    def call(self, method, path, body=None, token=None):
        """(status, text)"""
        headers = {"Authorization": f"Bearer {token or self.token}",
                   "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}", data, headers, method=method)
        try:
            with self.opener.open(request, timeout=TIMEOUT_S) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()

    def get(self, path):
        """The object, or None."""
        status, text = self.call("GET", path)
        assert status in (200, 404), f"GET {path}: {text}"
        return json.loads(text) if status == 200 else None

    def wait_for_change(self, path, listed):
        """Returns when the list at `path` differs from `listed`, or after a second."""
        query = f"watch=1&timeoutSeconds=1&resourceVersion={listed['metadata']['resourceVersion']}"
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}?{query}", headers={"Authorization": f"Bearer {self.token}"})
        with self.opener.open(request, timeout=TIMEOUT_S) as response:
            response.read(1)

    def create(self, path, body):
        status, text = self.call("POST", path, body)
        assert status == 201, f"POST {path}: {text}"
        return json.loads(text)

    def run(self, program, *words, check=True, text=None):
        done = subprocess.run([self.programs / program, "--kubeconfig", self.kubeconfig, *words], env=self.environment, input=text,
                              capture_output=True, text=True, timeout=TIMEOUT_S)
        assert not check or done.returncode == 0, f"{program} {' '.join(map(str, words))}: {done.stdout[-2000:]}{done.stderr}"
        return done

    def helm(self, *words, **options):
        return self.run("helm", *words, **options)

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **options)
