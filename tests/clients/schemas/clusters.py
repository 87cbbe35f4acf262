"""clusters.py -- a plain and a secure cluster, each of three brokers, with the same methods."""
import json
import pathlib
import subprocess
import sys
import time

from lib.cluster import Cluster, free_port, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "e2e/support"))
from secure import PLAIN_MODULE, Authority, Issuer, Nodes, free_ports  # noqa: E402

BROKERS = (1, 2, 3)
USERS = ("writer", "reader", "linking-writer", "stranger")
SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}


class Verbs:
    def jackdaw(self, *words, input=None):
        done = subprocess.run([self.build / "cli/jackdaw", *map(str, words), *self.options], input=input, text=True, capture_output=True,
                              timeout=120)
        if done.returncode:
            raise RuntimeError(f"jackdaw {words[0]}: {done.stderr}")
        return done.stdout

    def await_partitions(self, what, condition, *words):
        """Returns the result of the condition for the output of `topics describe`, once it is true."""
        def holds():
            try:
                if result := condition(json.loads(self.jackdaw("topics", "describe", *words, "--json"))):
                    return result
            except RuntimeError as error:  # A partition may be between two leaders.
                print(f"waiting until {what}: {error}", file=sys.stderr)
            time.sleep(0.3)  # Each call starts a process.
            return None

        return wait_for(what, holds, 120)

    def await_leader(self, other_than=None):
        names = {node: f"broker-{node}" for node in BROKERS if f"broker-{node}" != other_than}
        return self.await_partitions("_schemas has a leader", lambda partitions: names.get(partitions[0]["leader"]), "_schemas")

    def kill_registry(self):
        """Kills the leader of _schemas, and returns its name."""
        name = self.await_leader()
        self.kill(name)
        return name

    def restart(self, name):
        self.await_leader(other_than=name)  # Until then, the dead broker counts as in sync.
        self.start(name)
        self.await_partitions(f"{name} is in sync", lambda partitions: not partitions, "--under-replicated")


class Plain(Verbs, Cluster):
    def __init__(self, build, directory):
        super().__init__(str(build / "cli/jackdaw"), directory, free_port(31092), [f"{key}={value}" for key, value in SETTINGS.items()])
        self.build, self.options = build, ["--dir", self.directory]

    def __exit__(self, *_):
        self.down()

    def __enter__(self):
        return self

    def up(self):
        printed = self.do("up", "--port", str(self.port), "--controllers", "1", *self.sets)
        self.bootstrap = self.do("bootstrap")
        self.url = next(line.split()[1] for line in printed.splitlines() if line.startswith("schemas "))

    def login(self, has_prefix=False):
        brokers = [node for node in json.loads(self.do("ps", "--json")) if node["schemas"]]
        return {"bootstrap": self.bootstrap, "urls": [f"http://{node['http']}/registry" if has_prefix else node["schemas"] for node in brokers]}


class Secure(Verbs, Nodes):
    """Clients log in with SASL, or else with a certificate. The registry takes the same."""

    def __init__(self, build, has_sasl):
        super().__init__(build)
        self.has_sasl = has_sasl

    def up(self):
        controller, *ports = free_ports(7)
        self.ca, self.issuer, self.identities = Authority(self.dir), Issuer(self.dir, "key-1"), {}
        self.bootstrap = ",".join(f"localhost:{port}" for port in ports[:3])
        self.urls = [f"https://localhost:{port}" for port in ports[3:]]
        (self.dir / "jwks.json").write_text(json.dumps({"keys": [self.issuer.jwk]}))
        tls = {"ssl.keystore.type": "PEM", "ssl.keystore.location": self.ca.issue("node"),
               "ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca.certificate}
        protocol = "SASL_SSL" if self.has_sasl else "SSL"
        common = {**tls, **SETTINGS, "controller.quorum.voters": f"9@localhost:{controller}", "controller.listener.names": "CONTROLLER",
                  "listener.security.protocol.map": f"CLIENT:{protocol},CONTROLLER:SSL", "ssl.client.auth": "required",
                  "ssl.principal.mapping.rules": "RULE:^CN=([^,]*).*$/$1/", "super.users": "User:node",
                  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
        self.start("controller-9", {**common, "node.id": 9, "listeners": f"CONTROLLER://127.0.0.1:{controller}"})
        entry = f'{PLAIN_MODULE} required username="node" password="node-secret"'
        users = "".join(f' user_{user}="{user}-secret"' for user in ("node", *USERS))
        sasl = {"sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                "listener.name.client.plain.sasl.jaas.config": f"{entry}{users};",
                "sasl.oauthbearer.jwks.endpoint.url": (self.dir / "jwks.json").as_uri(),
                "sasl.oauthbearer.expected.issuer": "issuer", "sasl.oauthbearer.expected.audience": "kafka"} if self.has_sasl else {}
        for node, port, http in zip(BROKERS, ports, ports[3:]):
            self.start(f"broker-{node}", {**common, **sasl, "node.id": node, "inter.broker.listener.name": "CLIENT",
                                          "listeners": f"CLIENT://127.0.0.1:{port}", "advertised.listeners": f"CLIENT://localhost:{port}",
                                          "schema.registry.listeners": f"https://127.0.0.1:{http}"})
        own = {**tls, "security.protocol": protocol} | ({"sasl.mechanism": "PLAIN", "sasl.jaas.config": f"{entry};"} if self.has_sasl else {})
        (self.dir / "client.properties").write_text("".join(f"{key}={value}\n" for key, value in own.items()))
        self.options = ["-b", self.bootstrap, "--command-config", self.dir / "client.properties"]
        self.jackdaw("health", "--wait", 60)

    def kill(self, name):
        self.processes[name].kill()
        self.processes[name].wait()

    def login(self, user, has_token=False):
        login = {"bootstrap": self.bootstrap, "urls": self.urls, "ca": str(self.ca.certificate)}
        if self.has_sasl:
            return login | {"user": user, "password": f"{user}-secret"} | ({"token": self.issuer.token(user)} if has_token else {})
        if user not in self.identities:
            self.identities[user] = str(self.ca.issue(user))
        return login | {"identity": self.identities[user]}
