"""apache_kafka.py -- Apache Kafka on loopback, with an authorizer and logins. Every node has both roles; node 1 is the only voter.

The super user logs in with PLAIN, because Kafka 4 refuses the SCRAM logins of librdkafka before 2.6.1.
"""
import base64
import pathlib
import subprocess

from lib.cluster import wait_for

CLUSTER_ID = "dGhlLXRhYmxlLW9mLXRvbw"
FORMAT = """process.roles=broker,controller
node.id={id}
listeners=CLIENT://127.0.0.1:{port},INTERNAL://127.0.0.1:{internal},CONTROLLER://{controller}
listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=INTERNAL
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers={voter}
log.dirs={home}/data,{home}/data-2
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.client.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="admin-secret";
listener.name.client.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.client.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:ANONYMOUS
log.cleaner.dedupe.buffer.size=2000000
log.index.size.max.bytes=65536
replica.fetch.wait.max.ms=100
replica.fetch.backoff.ms=100
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=60000
initial.broker.registration.timeout.ms=240000
"""


class ApacheKafka:
    """`java` is a command line that takes a class of the server's jars. Broker N listens at port + N - 1."""

    def __init__(self, java, directory, port, brokers, sets=()):
        self.java, self.directory, self.port, self.sets = java, pathlib.Path(directory), port, sets
        self.ids = range(1, brokers + 1)
        self.processes = {}

    def home(self, node):
        return self.directory / f"broker-{node}"

    def controller(self, node):
        return f"127.0.0.1:{self.port + 100 + node}"

    def internal_port(self, node):
        """That of the listener without logins."""
        return self.port + 200 + node

    def spawn(self, node, *arguments):
        with open(self.home(node) / "log", "a") as log:
            self.processes[node] = subprocess.Popen([*self.java, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def check(self, node, holds):
        if not holds:
            raise RuntimeError(f"Kafka's broker {node} has exited: {(self.home(node) / 'log').read_text()[-2000:]}")

    def format(self, node):
        home = self.home(node)
        home.mkdir(parents=True)
        text = FORMAT.format(id=node, port=self.port + node - 1, internal=self.internal_port(node), controller=self.controller(node),
                             voter=self.controller(1), home=home)
        (home / "server.properties").write_text(text + "".join(f"{pair}\n" for pair in self.sets))
        if node == 1:
            self.spawn(node, "kafka.tools.StorageTool", "format", "--standalone", "-t", CLUSTER_ID, "-c", str(home / "server.properties"))
            self.check(node, self.processes[node].wait() == 0)
            return
        for data in (home / "data", home / "data-2"):  # That is all that such a node needs, and saves a start of Java.
            directory_id = base64.urlsafe_b64encode(f"{node}:{data.name}".ljust(16).encode()).decode().rstrip("=")
            data.mkdir()
            (data / "meta.properties").write_text(f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={node}\ndirectory.id={directory_id}\n")

    def up(self, is_ready):
        """Starts the nodes, writes client.properties for the super user, and waits until is_ready() is true."""
        for node in self.ids:
            self.format(node)
            self.spawn(node, "kafka.Kafka", str(self.home(node) / "server.properties"))
        (self.directory / "client.properties").write_text(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
            'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin-secret";\n')

        def has_started():
            for node, process in self.processes.items():
                self.check(node, process.poll() is None)
            return is_ready()

        wait_for("the start of Apache Kafka", has_started, 240)

    def stop(self, node):
        self.processes[node].terminate()
        self.processes[node].wait(120)

    def down(self):
        for process in self.processes.values():
            process.kill()
            process.wait()
