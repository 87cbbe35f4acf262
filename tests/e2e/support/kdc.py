"""kdc.py -- MIT's KDC on loopback, and a client's side of GSSAPI for secure.Client.

It needs the packages krb5-kdc, krb5-admin-server and krb5-user. It sets KRB5_CONFIG, so that nodes and clients that start later use this
realm and no name server."""

import ctypes
import os
import shutil
import socket
import subprocess
from pathlib import Path

from rig import until

REALM = "EXAMPLE.TEST"
KERBEROS_MODULE = "com.sun.security.auth.module.Krb5LoginModule"
PATH = f"{os.environ['PATH']}:/usr/sbin"
NO_LAYER = b"\1\0\0\0"


def missing(build):
    """Why Kerberos cannot be tested, or None."""
    if b"gss_accept_sec_context" not in (Path(build) / "broker/jackdaw-broker").read_bytes():
        return "this build has no Kerberos"
    return next((f"{name} is not installed" for name in ("krb5kdc", "kadmin.local", "kinit") if shutil.which(name, path=PATH) is None), None)


def jaas(keytab, principal):
    return f'{KERBEROS_MODULE} required useKeyTab=true storeKey=true keyTab="{keytab}" principal="{principal}";'


class Kdc:
    def __init__(self, directory, port):
        self.dir, self.port, self.process = Path(directory) / "kdc", port, None
        self.dir.mkdir()
        self.config = self.dir / "krb5.conf"
        self.config.write_text(
            f"[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\ndns_canonicalize_hostname = false\n"
            f'rdns = false\nqualify_shortname = ""\nudp_preference_limit = 1\n[realms]\n{REALM} = {{\nkdc = 127.0.0.1:{port}\n}}\n')
        (self.dir / "kdc.conf").write_text(
            f"[kdcdefaults]\nkdc_listen = 127.0.0.1:{port}\nkdc_tcp_listen = 127.0.0.1:{port}\n[logging]\ndefault = FILE:{self.dir}/log\n"
            f"[realms]\n{REALM} = {{\ndatabase_name = {self.dir}/principals\nkey_stash_file = {self.dir}/stash\nmax_life = 10h\n"
            "supported_enctypes = aes256-cts:normal\n}\n")
        os.environ.update(KRB5_CONFIG=str(self.config), KRB5CCNAME=f"FILE:{self.dir}/none", KRB5_KDC_PROFILE=str(self.dir / "kdc.conf"))
        self.run("kdb5_util", "create", "-s", "-P", "master-secret")

    def run(self, program, *words, text=None):
        done = subprocess.run([shutil.which(program, path=PATH), *map(str, words)], input=text, capture_output=True, text=True)
        assert done.returncode == 0, f"{program}: {done.stderr}"

    def start(self, behind_s=0):
        """Clients adopt the clock of the KDC that has issued their ticket."""
        self.process = subprocess.Popen([shutil.which("krb5kdc", path=PATH), "-n", "-T", str(-behind_s)], stderr=subprocess.DEVNULL)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0

        until("the KDC listens", listens)

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def log(self):
        return (self.dir / "log").read_text()

    def keytab(self, name, *principals):
        """Creates the principals or changes their keys, and replaces the keytab with one that has only the new keys."""
        new, path = self.dir / "new.keytab", self.dir / f"{name}.keytab"
        self.run("kadmin.local", text="".join(f"addprinc -randkey {p}\nktadd -k {new} {p}\n" for p in principals))
        return new.replace(path)

    def tickets(self, keytab, principal, *services):
        """Returns a new ticket cache."""
        cache = f"FILE:{self.dir}/{os.urandom(6).hex()}.cache"
        self.run("kinit", "-c", cache, "-k", "-t", keytab, principal)
        if services:
            self.run("kvno", "-c", cache, *services)
        return cache


class Buffer(ctypes.Structure):
    _fields_ = (("size", ctypes.c_size_t), ("data", ctypes.c_char_p))


class Context:
    """A client's security context. `token` is its first message."""

    MUTUAL, INTEGRITY = 2, 32

    def __init__(self, cache, service="kafka/localhost", is_mutual=False):
        self.library, self.flags = ctypes.CDLL("libgssapi_krb5.so.2"), self.INTEGRITY | (self.MUTUAL if is_mutual else 0)
        self.id, self.name, self.is_mutual = ctypes.c_void_p(), ctypes.c_void_p(), is_mutual
        self.call("gss_krb5_ccache_name", cache.encode(), None)
        kind = ctypes.c_void_p.in_dll(self.library, "GSS_KRB5_NT_PRINCIPAL_NAME")
        self.call("gss_import_name", self.buffer(service.encode()), kind, ctypes.byref(self.name))
        self.token = self.step(b"")

    @staticmethod
    def buffer(data):
        return ctypes.byref(Buffer(len(data), data))

    def call(self, name, *args):
        """The argument ... stands for the output, which it returns."""
        minor, out = ctypes.c_uint32(), Buffer()
        major = getattr(self.library, name)(ctypes.byref(minor), *(ctypes.byref(out) if a is ... else a for a in args))
        assert major >> 16 == 0, f"{name}: status {major:#x}, {ctypes.c_int32(minor.value).value}"
        return ctypes.string_at(ctypes.c_void_p.from_buffer(out, Buffer.data.offset), out.size) if out.size else b""

    def step(self, token):
        return self.call("gss_init_sec_context", None, ctypes.byref(self.id), self.name, None, self.flags, 0, None, self.buffer(token), None, ..., None, None)

    def wrap(self, message):
        return self.call("gss_wrap", self.id, 0, 0, self.buffer(message), None, ...)

    def unwrap(self, token):
        return self.call("gss_unwrap", self.id, self.buffer(token), ..., None, None)

    def negotiate(self, exchange, choice=NO_LAYER):
        """Runs RFC 4752 with a function that sends a message and returns the response. Returns the last message to send."""
        offer = exchange(self.token)
        if self.is_mutual:
            offer = exchange(self.step(offer))
        assert self.unwrap(offer) == NO_LAYER
        return self.wrap(choice)

    def log_in(self, client, version=1, choice=NO_LAYER):
        """After version 0, the last message has no response."""
        client.handshake("GSSAPI", version)
        last = self.negotiate(client.exchange, choice)
        if client.is_raw:
            client.send_bytes(len(last).to_bytes(4, "big") + last)
        else:
            assert client.exchange(last) == b""
        return client
