"""worker.py BOOTSTRAP GROUP TOPIC -- a share consumer of confluent-kafka; see README.md."""
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer


def decide(value, count):
    kind = value.split()[0]
    if kind == "poison" or (kind == "flaky" and count == 1):
        return AcknowledgeType.RELEASE
    return AcknowledgeType.REJECT if kind == "bad" else AcknowledgeType.ACCEPT


bootstrap, group, topic = sys.argv[1:]
consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"})
consumer.subscribe([topic])
while True:
    ended = []
    for message in consumer.poll(0.2):
        value, count = message.value().decode(), message.delivery_count()
        print("got", count, value, flush=True)
        consumer.acknowledge(message, decide(value, count))
        if decide(value, count) != AcknowledgeType.RELEASE:
            ended.append((message.partition(), count, value))
    confirmed = {key.partition for key, error in consumer.commit_sync().items() if error is None}
    for partition, count, value in ended:
        if partition in confirmed:
            print("done", count, value, flush=True)
