"""positions.py BOOTSTRAP -- a consumer that waits where no record is left, with auto.offset.reset=latest, reads what comes after a
change of the leader. Prints its claims as lib/claims.py reads them. The cluster is that of CLUSTER and CLUSTER_DIR (lib/cluster.py).
"""
import json
import os
import pathlib
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, OffsetSpec

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent))
from lib import wire  # noqa: E402
from lib.cluster import Cluster, wait_for  # noqa: E402

BOOTSTRAP = sys.argv[1]
NEW = [f"new {i}" for i in range(5)]


def claim(what, found, wanted):
    print(f"ok {what}" if found == wanted else f"FAILED {what} :: wanted {wanted}, found {found}", flush=True)


class Reader:
    """A member of a group that knows whether it fetches."""

    def __init__(self, topic):
        self.topic, self.values, self.stats = topic, [], {}
        self.consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": f"{topic}-readers", "enable.auto.commit": False,
                                  "auto.offset.reset": "latest", "statistics.interval.ms": 20, "stats_cb": self.on_stats})
        self.consumer.subscribe([topic])

    def on_stats(self, text):
        self.stats = json.loads(text).get("topics", {}).get(self.topic, {}).get("partitions", {}).get("0", {})

    def poll(self):
        message = self.consumer.poll(0.05)
        if message is not None and not message.error():
            self.values.append(message.value().decode())

    def is_waiting(self):
        self.poll()
        return self.stats.get("fetch_state") == "active"

    def read(self, count):
        """So many values, or what has come in a minute."""
        try:
            wait_for("records", lambda: self.poll() or len(self.values) >= count)
        except TimeoutError:
            pass
        return self.values


def write(topic, values):
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "acks": "all"})
    for value in values:
        producer.produce(topic, value=value, partition=0)
    assert producer.flush(30) == 0, f"{topic}: records are not acknowledged"


def kill_leader(cluster, topic):
    error, address = wire.leader(BOOTSTRAP, topic)
    assert error == 0, f"{topic}: error {error}"
    dead = f"broker-{BOOTSTRAP.split(',').index(address) + 1}"
    cluster.kill(dead)
    return dead


def waits(cluster, topic):
    """It waits on a topic that never had a record."""
    reader = Reader(topic)
    wait_for("the consumer waits for records", reader.is_waiting)
    dead = kill_leader(cluster, topic)
    try:
        write(topic, NEW)
        claim("a consumer that waits on an empty topic reads what comes after its leader's death", reader.read(5), NEW)
    finally:
        reader.consumer.close()
        cluster.start(dead)


def delete_records(admin, topic):
    for future in admin.delete_records([TopicPartition(topic, 0, 10)]).values():
        future.result(30)


def expire_records(admin, topic):
    def set_retention(value):
        entry = ConfigEntry("retention.ms", value, incremental_operation=AlterConfigOpType.SET)
        for future in admin.incremental_alter_configs([ConfigResource("topic", topic, incremental_configs=[entry])]).values():
            future.result(30)

    set_retention("1")
    wait_for("retention deletes the records", lambda: log_start(admin, topic) == 10)
    set_retention("-1")


def log_start(admin, topic):
    return next(iter(admin.list_offsets({TopicPartition(topic, 0): OffsetSpec.earliest()}).values())).result(30).offset


def resumes(cluster, topic, remove):
    """A group resumes at an offset below which all records are removed."""
    old = [f"old {i}" for i in range(10)]
    reader = Reader(topic)
    wait_for("the consumer waits for records", reader.is_waiting)
    write(topic, old)
    claim("it reads what is there", reader.read(10), old)
    reader.consumer.commit(asynchronous=False)
    reader.consumer.close()
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})  # It must live until the answer has come.
    remove(admin, topic)
    claim(f"{remove.__name__}: the log is empty", log_start(admin, topic), 10)
    dead = kill_leader(cluster, topic)
    try:
        write(topic, NEW)
        reader = Reader(topic)
        claim(f"{remove.__name__}: a group resumes at its committed offset, though that epoch has no record left", reader.read(5), NEW)
        reader.consumer.close()
    finally:
        cluster.start(dead)


def main():
    cluster = Cluster(os.environ["CLUSTER"], os.environ["CLUSTER_DIR"], 0)
    for number, (test, *arguments) in enumerate([(waits,), (resumes, delete_records), (resumes, expire_records)]):
        topic = f"positions-{number}"
        wire.create_topic(BOOTSTRAP, topic, 1)
        test(cluster, topic, *arguments)


main()
