"""s3_server.py -- MinIO and SeaweedFS on loopback, with one bucket, and a small S3 client that is independent of the product's.

    for kind in available(tally):
        with S3Server(kind) as s3, Cluster(build, settings=s3.settings()) as c: ..."""

import hashlib
import hmac
import http.client
import json
import os
import signal
import socket
import subprocess
import time
import urllib.parse
from pathlib import Path
from xml.etree import ElementTree

import scratch
from rig import until

TOP = Path(__file__).resolve().parents[3]
KINDS = ("minio", "seaweedfs")
ACCESS_KEY, SECRET_KEY, BUCKET, REGION = "test-access-key", "test/secret+key-0123456789", "records", "us-east-1"
PORT_FIRST, PORTS = 19000, 10


def programs():
    """The directory of minio and weed, or None."""
    done = subprocess.run([TOP / "scripts" / "fetch-s3-servers", "--offline"], capture_output=True, text=True)
    return Path(done.stdout.strip()) if done.returncode == 0 else None


def available(tally, kinds=KINDS):
    """The kinds that are installed. The others count as skipped."""
    if programs() is not None:
        return kinds
    for kind in kinds:
        tally.skip(f"the tests with {kind}", "it is not installed; see scripts/fetch-s3-servers")
    return ()


def is_free(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) != 0


class S3Server:
    def __init__(self, kind, directory=None):
        self.kind, self.process = kind, None
        self.dir = Path(scratch.make(prefix=f"jackdaw-{kind}-", dir=directory))
        self.port = next(p for p in range(PORT_FIRST, PORT_FIRST + 50 * PORTS, PORTS) if all(map(is_free, range(p, p + PORTS))))
        self.endpoint = f"http://127.0.0.1:{self.port}"

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__(AssertionError)
            raise
        return self

    def __exit__(self, kind, *_):
        self.kill()
        if kind is not None:
            print(f"-- the end of the log of {self.kind}", *(self.dir / "log").read_text(errors="replace").splitlines()[-20:], sep="\n")
        scratch.release(self.dir)

    def settings(self, prefix="", has_keys=True):
        """The keys of a broker."""
        keys = [f"remote.log.storage.s3.access.key.id={ACCESS_KEY}", f"remote.log.storage.s3.secret.access.key={SECRET_KEY}"]
        return [f"remote.log.storage.url=s3://{BUCKET}/{prefix}", f"remote.log.storage.s3.endpoint={self.endpoint}", *keys * has_keys]

    def command(self):
        data = self.dir / "data"
        data.mkdir(exist_ok=True)
        if self.kind == "minio":
            return [programs() / "minio", "server", "--quiet", f"--address=127.0.0.1:{self.port}", data]
        user = {"name": "test", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}], "actions": ["Admin"]}
        (self.dir / "s3.json").write_text(json.dumps({"identities": [user]}))
        ports = [f"-{part}.port{suffix}={self.port + 2 * i + k}"
                 for i, part in enumerate(("s3", "master", "volume", "filer")) for k, suffix in enumerate(("", ".grpc"))]
        return [programs() / "weed", "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", f"-dir={data}", *ports,
                "-s3", f"-s3.config={self.dir / 's3.json'}", "-s3.port.iceberg=0", "-volume.max=64", "-master.volumeSizeLimitMB=1024",
                "-volume.minFreeSpace=100MiB", "-master.electionTimeout=500ms", "-master.heartbeatInterval=100ms"]

    def start(self):
        """Returns when an object can be written."""
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.dir), "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CI_CD": "on",
                       "MINIO_DOMAIN": "localhost", "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY}
        with open(self.dir / "log", "a") as log:
            self.process = subprocess.Popen(self.command(), cwd=self.dir, env=environment, stdout=log, stderr=log)
        until(f"{self.kind} serves", self.is_ready, 180)

    def is_ready(self):
        assert self.process.poll() is None, f"{self.kind} has exited"
        try:
            if self.request("PUT")[0] in (200, 409) and self.request("PUT", "ready", b"1")[0] == 200:
                return self.request("DELETE", "ready")[0] == 204
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(0.1)
        return False

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    # ---- The client.

    def signed(self, method, key="", **query):
        """The target and the headers of a request."""
        path = urllib.parse.quote(f"/{BUCKET}/{key}".rstrip("/"))
        text = urllib.parse.urlencode(sorted((k.replace("_", "-"), v) for k, v in query.items()), quote_via=urllib.parse.quote)
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
        names, scope = ";".join(headers), f"{now[:8]}/{REGION}/s3/aws4_request"
        canonical = "\n".join((method, path, text, *(f"{k}:{v}" for k, v in headers.items()), "", names, "UNSIGNED-PAYLOAD"))
        mac = f"AWS4{SECRET_KEY}".encode()
        for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
            mac = hmac.digest(mac, part.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, SignedHeaders={names}, Signature={mac.hex()}"
        return f"{path}?{text}" if text else path, headers

    def request(self, method, key="", body=None, **query):
        """(status, body)"""
        target, headers = self.signed(method, key, **query)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def objects(self, prefix=""):
        """{key: size}"""
        found, position = {}, {}
        while True:
            status, body = self.request("GET", list_type="2", prefix=prefix, **position)
            assert status == 200, body
            page = ElementTree.fromstring(body)
            found |= {e.findtext("{*}Key"): int(e.findtext("{*}Size")) for e in page.findall("{*}Contents")}
            if page.findtext("{*}IsTruncated") != "true":
                return found
            position = {"continuation_token": page.findtext("{*}NextContinuationToken")}
