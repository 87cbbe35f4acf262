"""security.py -- each client produces and consumes with each kind of login that it has, and reports refusals with its own errors."""
import re
import subprocess

from lib import install
from lib.secure_cluster import MECHANISMS, SESSION_MS

RECORDS = 6  # Two for each partition, so that every broker is used.


class Client:
    """`errors` are patterns for a refused login, topic and group."""

    def __init__(self, installer, errors, has=("signed tokens", "re-authentication")):
        self.install, self.errors, self.has = installer, errors, has


def java(directory):
    command = install.java(directory)
    return [command[0], "--add-exports=java.base/sun.security.tools.keytool=ALL-UNNAMED", *command[1:], "clients.SecureAgent"]


EVERYTHING = ("signed tokens", "re-authentication", "delegation tokens")
LIBRDKAFKA = ("Authentication fail", "Topic authorization failed", "Group authorization failed")
LIBRDKAFKA_RENEWS = subprocess.run(["pkg-config", "--atleast-version=2.2", "rdkafka"]).returncode == 0  # KIP-368
CLIENTS = {
    "secure_java": Client(java, ("SaslAuthenticationException", "TopicAuthorizationException", "GroupAuthorizationException"),
                          (*EVERYTHING, "Kerberos")),
    "secure_kcat": Client(install.kcat, LIBRDKAFKA, []),
    "secure_confluent": Client(install.python("confluent"), LIBRDKAFKA),
    "secure_kafka_python": Client(install.python("kafka_python"),
                                  ("SaslAuthenticationFailed", "TopicAuthorizationFailed", "GroupAuthorizationFailed")),
    "secure_franz": Client(install.go_module("franz"),
                           ("SASL_AUTHENTICATION_FAILED", "TOPIC_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED"), EVERYTHING),
    "secure_sarama": Client(install.go_module("sarama"),
                            ("SASL Authentication failed", "not authorized to access this topic", "not authorized to access this group")),
    # KafkaJS discards the errors of FindCoordinator.
    "secure_kafkajs": Client(install.kafkajs, ("SASLAuthenticationError", "Topic authorization failed", "GroupCoordinatorNotFound")),
    # The last, because brokers limit the log lines about the sessions that it lets expire.
    "secure_librdkafka": Client(install.librdkafka, LIBRDKAFKA, ["signed tokens", "re-authentication" if LIBRDKAFKA_RENEWS else "pauses"]),
}


class Logins:
    def __init__(self, name, agent, tools, claims):
        self.client, self.agent, self.tools, self.claims = CLIENTS[name], agent, tools, claims
        self.cluster, self.topic = tools.cluster, f"app-{name}"

    def everything(self):
        login, has = self.cluster.login, self.client.has
        self.tools.create_topic(self.topic)
        logins = {m: login(m) for m in MECHANISMS if m != "OAUTHBEARER" or "signed tokens" in has} | {"mutual TLS": login("")}
        if "delegation tokens" in has:
            logins["a delegation token"] = login("SCRAM-SHA-512", *self.tools.create_token(), is_delegated=True)
        has_kerberos = "Kerberos" in has and self.cluster.kdc is not None
        if has_kerberos:
            logins["GSSAPI"] = self.cluster.kerberos_login()
        for name, one in logins.items():
            self.claims.attempt(name, self.works, name, one)

        authentication, topic, group = self.client.errors
        for mechanism in ("PLAIN", "SCRAM-SHA-256"):
            self.is_refused(f"a wrong password with {mechanism}", authentication, self.send, login(mechanism, password="wrong"), self.topic)
        if "signed tokens" not in has:
            self.is_refused("an unsigned token", "invalid_token", self.send, login("OAUTHBEARER"), self.topic)
        if has_kerberos:
            self.is_refused("a wrong service name", authentication, self.send, self.cluster.kerberos_login(service="HTTP"), self.topic)
            self.claims.attempt("re-authentication with GSSAPI", lambda: self.claims.check(
                "it authenticates again with GSSAPI", any(self.keeps_session(self.cluster.kerberos_login("SHORT")) for _ in range(3))))
        self.is_refused("a topic without an ACL", topic, self.send, login("PLAIN"), "private")
        self.is_refused("a group without an ACL", group, self.read, login("PLAIN"), "private")
        if "re-authentication" in has:
            # A client that is not scheduled in time loses its session, so it has three attempts.
            self.claims.attempt("re-authentication", lambda: self.claims.check(
                "it authenticates again before its session ends", any(self.keeps_session() for _ in range(3))))
        elif "pauses" in has:
            self.claims.attempt("an expired session", lambda: self.claims.check(
                "without re-authentication its session ends, and it connects again", not self.keeps_session()))

    def send(self, login, topic, values=("x",), pause_ms=0):
        self.agent.ask(op="secure_send", login=login, topic=topic, values=values, pause_ms=pause_ms, seconds=30)

    def read(self, login, group):
        return self.agent.ask(op="secure_read", login=login, topic=self.topic, group=group, count=RECORDS, seconds=30)["values"]

    def works(self, name, login):
        """All logins use one group, so each also tests the commit of the one before."""
        values = [f"{name} {i}" for i in range(RECORDS)]
        self.send(login, self.topic, values)
        self.claims.equal(f"{name}: it produces, and consumes in a group", values, sorted(self.read(login, self.topic)))

    def is_refused(self, cause, pattern, action, *args):
        try:
            found = f"no error, but {action(*args)}"
        except (RuntimeError, TimeoutError) as error:
            found = str(error)
        self.claims.check(f"{cause}: {pattern}", re.search(pattern, found), found[:600])

    def keeps_session(self, login=None):
        """The fourth record uses the connection of the first, after the end of its first session."""
        before = self.cluster.expired_sessions()
        self.send(login or self.cluster.login("SCRAM-SHA-256", listener="SHORT"), self.topic, list("abcd"), SESSION_MS * 2 // 5)
        return self.cluster.expired_sessions() == before
