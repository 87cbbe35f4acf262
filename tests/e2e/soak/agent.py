"""agent.py ROLE NAME SETTINGS [PLAN] -- one client of the load, on librdkafka. It prints the events of history.py, one JSON array per line.

It exits on an error that it cannot retry, and is started again under another NAME. SETTINGS is a JSON object.
The role `bulk` prints the events of bulk.py, and takes a PLAN in JSON."""

from __future__ import annotations

import itertools
import json
import random
import signal
import sys
import threading
import time
from typing import Any

from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, ShareConsumer

from bulk import BULK, records_of, value_of
from history import COPIES, GROUP, JOBS, ORDERS, PARTITIONS, SHARE_GROUP, SHORT, TABLE
from letters import REJECTING_GROUP, is_bad

ROLE, NAME = sys.argv[1:3]
SETTINGS = {**json.loads(sys.argv[3]), "reconnect.backoff.max.ms": 1000, "topic.metadata.refresh.interval.ms": 3000, "log_level": 3}
PAUSE_S, TIMEOUT_S, LIVE_KEYS, ORDER_COUNT = 1, 10, 8, 8
PADDING = "x" * 1000  # As a key. Data that stay for ever must show on the disks.
WATCHDOG_S = 25  # librdkafka can ignore its timeouts. SIGALRM then ends the agent.

Record = tuple[str, int, str, "str | bytes | None"]  # Topic, partition, key, value.
stopping = threading.Event()
draw = random.Random(NAME)


def say(*event: Any) -> None:
    sys.stdout.write(json.dumps(event) + "\n")
    sys.stdout.flush()


def goes_on(pause_s: float) -> bool:
    signal.alarm(WATCHDOG_S)
    return not stopping.wait(pause_s)


def send(producer: Producer, batch: str, records: list[Record], event: str = "offsets") -> None:
    offsets: dict[int, int | None] = {}
    for index, (topic, partition, key, value) in enumerate(records):
        def delivered(error: Any, message: Any, index: int = index) -> None:
            if error is not None:
                raise KafkaException(error)
            offsets[index] = message.offset()

        producer.produce(topic, value, key, partition=partition, on_delivery=delivered)
    producer.flush()
    say(event, batch, [offsets[index] for index in range(len(records))])


def transactions() -> None:
    """A key is written a few times and then deleted for good, so that its return cannot be covered by a later write."""
    producer = Producer({**SETTINGS, "transactional.id": "app-writer", "transaction.timeout.ms": TIMEOUT_S * 1000})
    producer.init_transactions(2 * TIMEOUT_S)
    live: list[tuple[int, str]] = []
    for number in itertools.takewhile(lambda _: goes_on(PAUSE_S), itertools.count()):
        batch = f"{NAME}.{number}"
        new = (draw.randrange(PARTITIONS), batch)
        records: list[Record] = [(ORDERS, draw.randrange(PARTITIONS), PADDING, f"{batch}/{i}") for i in range(ORDER_COUNT)]
        records += [(TABLE, *key, f"{batch}/{ORDER_COUNT + i}") for i, key in enumerate([new, *live[-1:]])]
        records += [(TABLE, *key, None) for key in live[:-LIVE_KEYS]]
        say("begin", batch, records)
        producer.begin_transaction()
        send(producer, batch, records)
        if draw.random() < 0.25:
            producer.abort_transaction(TIMEOUT_S)
            continue
        say("committing", batch)
        producer.commit_transaction(TIMEOUT_S)
        say("committed", batch)
        live = [*live[-LIVE_KEYS:], new]


def idempotent() -> None:
    producer = Producer({**SETTINGS, "enable.idempotence": True, "message.timeout.ms": 2 * TIMEOUT_S * 1000, "compression.type": "lz4"})
    for number in itertools.takewhile(lambda _: goes_on(PAUSE_S), itertools.count()):
        batch = f"{NAME}.{number}"
        records: list[Record] = [(topic, draw.randrange(PARTITIONS), PADDING, f"{batch}/{i}") for i, topic in enumerate((JOBS, SHORT) * 3)]
        say("begin", batch, records)
        say("sending", batch)
        send(producer, batch, records)
        say("committed", batch)


def bulk() -> None:
    """Batch N is due N intervals after the start of the run. After a fault, it catches up at four times that rate."""
    began, interval_s, written, total = json.loads(sys.argv[4])
    producer = Producer({**SETTINGS, "enable.idempotence": True, "message.timeout.ms": 2 * TIMEOUT_S * 1000})
    while goes_on(min(interval_s / 4, PAUSE_S)):
        if written < total and time.monotonic() >= began + written * interval_s:
            batch = f"{NAME}.{written}"
            send(producer, batch, [(BULK, partition, "", value_of(name)) for partition, name in records_of(batch)], "stored")
            written += 1


def report(messages: Any) -> None:
    for message in messages:
        if message.error() is not None:
            print(message.error(), file=sys.stderr)
            if message.error().fatal():
                sys.exit(1)
        elif message.value() is not None:
            say("read", ROLE, message.topic(), message.partition(), message.offset(), message.value().decode())


def consumer() -> None:
    client = Consumer({**SETTINGS, "group.id": GROUP, "group.protocol": "consumer", "isolation.level": "read_committed", "check.crcs": True,
                       "fetch.wait.max.ms": 1000, "auto.offset.reset": "earliest", "enable.auto.offset.store": False})
    client.subscribe([ORDERS, TABLE, JOBS, SHORT, COPIES])
    while goes_on(0):
        messages = client.consume(1000, PAUSE_S)
        report(messages)
        for message in messages:
            if message.error() is None:
                try:
                    client.store_offsets(message)
                except KafkaException as error:  # The partition was revoked.
                    print(error, file=sys.stderr)
    client.close()


def worker() -> None:
    client = ShareConsumer({**SETTINGS, "group.id": SHARE_GROUP})
    client.subscribe([ORDERS, JOBS])
    while goes_on(PAUSE_S):
        report(client.poll(1))
    client.close()


def rejecter() -> None:
    client = ShareConsumer({**SETTINGS, "group.id": REJECTING_GROUP, "share.acknowledgement.mode": "explicit"})
    client.subscribe([JOBS])
    while goes_on(0):
        for message in client.poll(PAUSE_S):
            if message.error() is not None:
                raise KafkaException(message.error())
            client.acknowledge(message, AcknowledgeType.REJECT if is_bad(message.value().decode()) else AcknowledgeType.ACCEPT)
    client.close()


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
signal.alarm(WATCHDOG_S)
{role.__name__: role for role in (transactions, idempotent, bulk, consumer, worker, rejecter)}[ROLE]()
