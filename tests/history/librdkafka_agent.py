"""librdkafka_agent.py BOOTSTRAP TOPIC -- executes the commands of workload.py with librdkafka (transaction protocol 1)."""

import json
import signal
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

BOOTSTRAP, TOPIC = sys.argv[1:]
COMMON = {"bootstrap.servers": BOOTSTRAP, "reconnect.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 3000, "log_level": 4}
# librdkafka can ignore its timeout and hang after a group's coordinator has died. SIGALRM then ends the agent, and it is replaced.
WATCHDOG_S = 20


class Agent:
    producer = consumer = timeout_s = None

    def init(self, transactional_id, timeout_ms):
        self.timeout_s = timeout_ms / 1000
        settings = {**COMMON, "enable.idempotence": True, "linger.ms": 0, "batch.num.messages": 2, "message.timeout.ms": timeout_ms}
        if transactional_id:
            settings |= {"transactional.id": transactional_id, "transaction.timeout.ms": timeout_ms}
        self.producer = Producer(settings)
        self.producer.list_topics(TOPIC, self.timeout_s)
        if transactional_id:
            self.producer.init_transactions(self.timeout_s)

    def begin(self):
        self.producer.begin_transaction()

    def send(self, records):
        offsets = {}

        def delivered(error, message):
            if error is None:
                offsets[int(message.value())] = -1 if message.offset() is None else message.offset()

        for partition, value in records:
            self.producer.produce(TOPIC, str(value), partition=partition, on_delivery=delivered)
        self.producer.flush(2 * self.timeout_s)
        return [offsets.get(value) for _, value in records]

    def offset(self, group):
        consumer = Consumer({"group.id": group, "log_level": 0})  # The only source of group metadata. It has no brokers.
        metadata = consumer.consumer_group_metadata()
        consumer.close()
        self.producer.send_offsets_to_transaction([TopicPartition(TOPIC, 0, 1)], metadata, self.timeout_s)

    def end(self, commit):
        (self.producer.commit_transaction if commit else self.producer.abort_transaction)(self.timeout_s)

    def seek(self, offsets):
        if self.consumer is None:
            self.consumer = Consumer({**COMMON, "group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error",
                                      "isolation.level": "read_committed", "max.partition.fetch.bytes": 4096})
        self.consumer.assign([TopicPartition(TOPIC, partition, offset) for partition, offset in enumerate(offsets)])

    def poll(self):
        messages = self.consumer.consume(10000, 0)
        for message in messages:
            if message.error():
                raise KafkaException(message.error())
        return [[message.partition(), message.offset(), int(message.value())] for message in messages]


agent = Agent()
for line in sys.stdin:
    arguments = json.loads(line)
    signal.alarm(WATCHDOG_S)
    try:
        response = {"result": getattr(agent, arguments.pop("command"))(**arguments)}
    except (KafkaException, SystemError) as error:  # SystemError wraps a fatal error that was raised during a callback.
        response = {"error": str(error.__cause__ or error)}
    signal.alarm(0)
    print(json.dumps(response), flush=True)
