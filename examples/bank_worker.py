"""bank_worker.py BOOTSTRAP PARTITION -- books each transfer of one partition exactly once.

The debit, the credit and the consumer's offset are one transaction. On any error the worker exits, and bank.py starts another."""

import json
import signal
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

# librdkafka can hang in send_offsets_to_transaction() after the group's coordinator has died. SIGALRM then ends the worker.
WATCHDOG_S = 5


def work(bootstrap: str, partition: int) -> None:
    settings = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 500, "log_level": 0}
    producer = Producer({**settings, "transactional.id": f"worker-{partition}"})
    producer.init_transactions()  # Fences the previous worker, and aborts its open transaction.
    consumer = Consumer({**settings, "group.id": "bank", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.assign([TopicPartition("transfers", partition)])  # Resumes after the last committed transfer.

    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        number, source, target, amount = json.loads(message.value())

        signal.alarm(WATCHDOG_S)
        producer.begin_transaction()
        producer.produce("ledger", json.dumps([number, source, -amount]), key=source)
        producer.flush()
        time.sleep(0.02)  # The worst time for a crash: the money has left one account and not reached the other.
        producer.produce("ledger", json.dumps([number, target, amount]), key=target)
        producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
        producer.commit_transaction()
        signal.alarm(0)


if __name__ == "__main__":
    try:
        work(sys.argv[1], int(sys.argv[2]))
    except KafkaException as error:
        sys.exit(f"worker-{sys.argv[2]}: {error}")
