"""transactions.py -- the agent's transactional requests (see lib/agent.py)."""
import contextlib

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.structs import OffsetAndMetadata

QUIET_MS = 200


def take(consumer, count):
    values = []
    while (batches := consumer.poll(timeout_ms=QUIET_MS)) or len(values) < count:
        values += [record.value.decode() for batch in batches.values() for record in batch]
    return values


class Transactions:
    def __init__(self, bootstrap):
        self.bootstrap, self.producer = bootstrap, None

    def init(self, id):
        if self.producer:
            self.producer.close(timeout=1)
        self.producer = KafkaProducer(bootstrap_servers=self.bootstrap, transactional_id=id)
        self.producer.init_transactions()

    def begin(self):
        self.producer.begin_transaction()

    def send(self, topic, value):
        self.producer.send(topic, value.encode()).get()

    def commit(self):
        self.producer.commit_transaction()

    def abort(self):
        self.producer.abort_transaction()

    def consumer(self, **settings):
        return contextlib.closing(KafkaConsumer(bootstrap_servers=self.bootstrap, enable_auto_commit=False,
                                                auto_offset_reset="earliest", fetch_max_wait_ms=50, **settings))

    def read(self, topic, isolation, count):
        with self.consumer(isolation_level=isolation) as consumer:
            consumer.assign([TopicPartition(topic, 0)])
            return {"values": take(consumer, count)}

    def copy(self, group, protocol, topic, to, count, commit):
        with self.consumer(group_id=group, isolation_level="read_committed") as consumer:
            consumer.subscribe([topic])
            consumer.partitions_for_topic(topic)  # Otherwise it joins twice, and a short poll can lose the second assignment.
            values = take(consumer, count)
            self.begin()
            for value in values:
                self.send(to, value)
            offsets = {p: OffsetAndMetadata(consumer.position(p), "", -1) for p in consumer.assignment()}
            self.producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
            (self.commit if commit else self.abort)()
            return {"values": values}
