"""transactions.py -- the agent's transactional requests (see lib/agent.py)."""
import contextlib

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

QUIET_S = 0.2


def take(consumer, count):
    values = []
    while (message := consumer.poll(QUIET_S)) is not None or len(values) < count:
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        values.append(message.value().decode())
    return values


class Transactions:
    def __init__(self, bootstrap):
        self.bootstrap, self.producer = bootstrap, None

    def init(self, id):
        self.producer = Producer({"bootstrap.servers": self.bootstrap, "transactional.id": id})
        self.producer.init_transactions()

    def begin(self):
        self.producer.begin_transaction()

    def send(self, topic, value):
        errors = []
        self.producer.list_topics(topic)  # Otherwise a new topic waits up to a second for its metadata.
        self.producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        try:
            self.producer.flush()
        except SystemError as error:  # The binding calls on_delivery while a fatal error is pending.
            raise error.__cause__ from None
        if errors != [None]:
            raise KafkaException(*errors)

    def commit(self):
        self.producer.commit_transaction()

    def abort(self):
        self.producer.abort_transaction()

    def consumer(self, settings):
        return contextlib.closing(Consumer({"bootstrap.servers": self.bootstrap, "enable.auto.commit": False,
                                            "auto.offset.reset": "earliest", "fetch.wait.max.ms": 50, **settings}))

    def read(self, topic, isolation, count):
        with self.consumer({"group.id": "none", "isolation.level": isolation}) as consumer:
            consumer.assign([TopicPartition(topic, 0, 0)])
            return {"values": take(consumer, count)}

    def copy(self, group, protocol, topic, to, count, commit):
        with self.consumer({"group.id": group, "group.protocol": protocol, "isolation.level": "read_committed"}) as consumer:
            consumer.subscribe([topic])
            values = take(consumer, count)
            self.begin()
            for value in values:
                self.send(to, value)
            self.producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
            (self.commit if commit else self.abort)()
            return {"values": values}
