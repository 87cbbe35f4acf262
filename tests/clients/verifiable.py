"""verifiable.py -- runs Apache's VerifiableProducer (acks=all) and VerifiableConsumers while each broker in turn is killed. Every
acknowledged record must be consumed, and no position may skip a record. Each supported group protocol has its own group."""
import collections
import json
import signal
import subprocess
import threading

from lib import wire
from lib.cluster import wait_for

TOPIC = "verifiable"
PARTITIONS = 6
MEMBERS = 2
TIMEOUT_S = 300
API_VERSIONS, CONSUMER_GROUP_HEARTBEAT = 18, 68


class Tool:
    """One of Apache's programs. It prints one JSON event per line until it is stopped."""

    def __init__(self, java, name, bootstrap, log, *args):
        self.process = subprocess.Popen([*java, f"org.apache.kafka.tools.{name}", "--bootstrap-server", bootstrap, "--topic", TOPIC, *args],
                                        text=True, stdout=subprocess.PIPE, stderr=log)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line.startswith("{"):
                self.on(json.loads(line))

    def end(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(TIMEOUT_S)
        self.reader.join(TIMEOUT_S)

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


class Producer(Tool):
    def __init__(self, *args):
        self.acked = collections.defaultdict(set)  # partition: offsets
        self.count = 0
        super().__init__(*args)

    def on(self, event):
        if event["name"] == "producer_send_success":
            self.acked[event["partition"]].add(event["offset"])
            self.count += 1


class Consumer(Tool):
    def __init__(self, *args):
        self.seen = collections.defaultdict(set)
        self.next = {}  # partition: the next expected offset since its assignment
        self.jumps = []
        self.assigned = False
        super().__init__(*args)

    def on(self, event):
        if event["name"] in ("partitions_assigned", "partitions_revoked"):
            for p in event["partitions"]:
                self.next.pop(p["partition"], None)
            self.assigned |= event["name"] == "partitions_assigned" and len(event["partitions"]) > 0
        elif event["name"] == "records_consumed":
            for p in event["partitions"]:
                number, low, high = p["partition"], p["minOffset"], p["maxOffset"]
                if low != self.next.get(number, low) or high - low + 1 != p["count"]:
                    self.jumps.append((number, self.next.get(number), low, high, p["count"]))
                self.next[number] = high + 1
                self.seen[number].update(range(low, high + 1))


def offers_consumer_protocol(address):
    response = wire.Reader(wire.call(address, API_VERSIONS, 0, b""))
    response.take("h")
    return any(response.take("hhh")[0] == CONSUMER_GROUP_HEARTBEAT for _ in range(response.take("i")))


def missing(producer, group):
    """The acknowledged records that no member of the group has consumed."""
    seen = collections.defaultdict(set)
    for member in group:
        for partition, offsets in list(member.seen.items()):
            seen[partition] |= set(offsets)
    return sum(len(set(offsets) - seen[p]) for p, offsets in list(producer.acked.items()))


def everything(java, cluster, work, claims):
    addresses = cluster.bootstrap.split(",")
    cluster.create_topic(TOPIC, PARTITIONS)
    protocols = ["classic"] + ["consumer"] * offers_consumer_protocol(addresses[0])
    tools = []
    with open(work / "verifiable.log", "w") as log:

        def start(kind, name, *args):
            tools.append(kind(java, name, cluster.bootstrap, log, *args))
            return tools[-1]

        try:
            groups = {}
            for protocol in protocols:
                session = ["--session-timeout", "6000"] if protocol == "classic" else []
                groups[protocol] = [start(Consumer, "VerifiableConsumer", "--group-id", f"verifiable-{protocol}", "--group-protocol", protocol,
                                          "--reset-policy", "earliest", *session) for _ in range(MEMBERS)]
            producer = start(Producer, "VerifiableProducer", "--throughput", "500", "--acks", "-1")
            roll(cluster, addresses, producer, groups, claims)
            producer.end()
            claims.check("VerifiableProducer: something is acknowledged", producer.count > 0)
            for protocol, group in groups.items():
                validate(protocol, group, producer, claims)
        finally:
            for tool in tools:
                tool.kill()


def roll(cluster, addresses, producer, groups, claims):
    """Kills and restarts each broker. The clients must make progress while it is down, and after it returns."""
    members = [m for group in groups.values() for m in group]
    wait_for("every member has partitions", lambda: all(m.assigned for m in members), TIMEOUT_S)

    def wait_for_progress(what):
        sent, got = producer.count, {m: sum(map(len, list(m.seen.values()))) for m in members}
        wait_for(f"records are acknowledged, and every group consumes, {what}",
                 lambda: producer.count > sent + 200 and all(any(sum(map(len, list(m.seen.values()))) > got[m] for m in group)
                                                             for group in groups.values()), TIMEOUT_S)

    wait_for_progress("before anything is killed")
    for number, _ in enumerate(addresses, 1):
        cluster.kill(f"broker-{number}")
        wait_for_progress(f"while broker {number} is dead")
        cluster.start(f"broker-{number}")
        wait_for(f"all is in sync with broker {number}", cluster.is_in_sync, TIMEOUT_S)
    wait_for_progress("afterwards")
    claims.check("the clients make progress while each broker is killed", True)


def validate(protocol, group, producer, claims):
    name = f"VerifiableConsumer, group.protocol={protocol}"
    try:
        wait_for("all is consumed", lambda: missing(producer, group) == 0, TIMEOUT_S)
    except TimeoutError:
        pass
    for member in group:
        member.end()
    claims.check(f"{name}: everything acknowledged is consumed", missing(producer, group) == 0,
                 f"{missing(producer, group)} of {producer.count} are not")
    jumps = [jump for member in group for jump in member.jumps]
    claims.check(f"{name}: positions never jump over a record", not jumps, f"(partition, expected, first, last, count): {jumps[:5]}")
