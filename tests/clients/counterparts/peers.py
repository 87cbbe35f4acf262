"""peers.py -- the clusters against which the rows run.

`variables` select a cluster for the jackdaw command, and `secure` one with logins. `anonymous` is the address of a listener without them.
`spare_controller()` returns the ID, the address and the log directory of a controller that the cluster can do without.
"""
import subprocess

from lib.apache_kafka import ApacheKafka
from lib.cluster import Cluster, answers

SETS = ["group.initial.rebalance.delay.ms=0", "default.replication.factor=1", "min.insync.replicas=1",
        "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1", "transaction.state.log.num.partitions=1",
        "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
        "share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
        "auto.leader.rebalance.enable=false", "transaction.partition.verification.enable=false"]
TOKENS = "delegation.token.secret.key=only-for-this-test"


def variables_of(port, directory=None):
    login = {"JACKDAW_COMMAND_CONFIG": f"{directory}/client.properties"} if directory else {}
    return {"JACKDAW_BOOTSTRAP": f"127.0.0.1:{port}", **login}


class Jackdaw:
    """TLS and SCRAM would triple the time of each command, so only the rows that need a login get a cluster that has them."""
    is_jackdaw = True

    def __init__(self, build, home, port):
        self.home, self.directory = home, home / "jackdaw-data"
        self.cluster = Cluster(str(build / "cli/jackdaw"), self.directory, port, [*SETS, "log.dirs=data,data-2"])
        self.secure_cluster = Cluster(str(build / "cli/jackdaw"), home / "secure", port + 10, [*SETS, TOKENS])
        self.variables, self.anonymous = variables_of(port), f"127.0.0.1:{port}"
        self.secure = variables_of(port + 10, home / "secure")

    def up(self):
        self.cluster.up("--brokers", "2")
        self.secure_cluster.up("--secure", "--brokers", "1", "--controllers", "1")

    def spare_controller(self):
        address, = (node[3] for node in self.cluster.nodes() if node[0] == "controller-3")
        return 103, address, self.directory / "controller-3/data"

    def stop(self, broker):
        self.cluster.kill(f"broker-{broker}")  # A controlled shutdown would wait for the throttled replica.

    def down(self):
        self.cluster.down()
        self.secure_cluster.down()


class Kafka:
    is_jackdaw = False

    def __init__(self, build, home, port, java):
        self.home, self.directory, self.jackdaw = home, home / "kafka", str(build / "cli/jackdaw")
        self.cluster = ApacheKafka(java, self.directory, port, 2, [*SETS, TOKENS])
        self.variables = self.secure = variables_of(port, self.directory)
        self.anonymous = f"127.0.0.1:{self.cluster.internal_port(1)}"
        self.stop, self.down = self.cluster.stop, self.cluster.down

    def spare_controller(self):
        return 2, self.cluster.controller(2), self.cluster.home(2) / "data"

    def serves(self, port):
        if not answers(port):
            return False
        done = subprocess.run([self.jackdaw, "brokers"], text=True, capture_output=True,
                              env={**variables_of(port, self.directory), "HOME": str(self.home)})
        return done.stdout.count("serving") == 2

    def up(self):
        self.cluster.up(lambda: all(self.serves(self.cluster.port + i) for i in (1, 0)))
