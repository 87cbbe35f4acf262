"""story.py -- the harness of both examples. It produces numbered records, kills a worker in the middle of a batch, starts a
replacement, and counts lost and duplicated records.

Workers append a line to a file for each processed record. The file survives the crash, as a database would."""

import collections
import os
import pathlib
import subprocess
import sys
import tempfile
import uuid

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

RECORDS = 1000
PARTITIONS = 3
BATCH = 50  # Records per commit: the most that one crash can lose or duplicate.
DIES_AT = 520  # The first worker is killed after this many records, in the middle of a batch.


def batches(consumer):
    """Yields lists of BATCH records until all partitions end. The last list may be shorter."""
    ended, records = set(), []
    while len(ended) < PARTITIONS:
        for message in consumer.consume(BATCH - len(records), timeout=0.2):
            if message.error() is None:
                records.append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
            else:
                raise SystemExit(f"cannot read: {message.error()}")
        if len(records) == BATCH:
            yield records
            records = []
    if records:
        yield records


def produce(bootstrap, topic):
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
    try:
        admin.list_topics(timeout=10)
    except KafkaException:
        raise SystemExit(f"no broker at {bootstrap} responds") from None
    admin.create_topics([NewTopic(topic, PARTITIONS)])[topic].result(60)
    producer = Producer({"bootstrap.servers": bootstrap, "acks": "all", "enable.idempotence": True})
    for number in range(RECORDS):
        producer.produce(topic, str(number).encode(), key=str(number).encode())
    if producer.flush(60) != 0:
        raise SystemExit("not all records were acknowledged")


def worker(work, bootstrap, topic, file, dies_at):
    """Runs one worker. After dies_at records it kills itself, without committing or leaving the group."""
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": topic,
            "group.instance.id": "worker-1",  # Static membership: the replacement does not wait for the session timeout.
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,  # The example commits explicitly.
            "enable.partition.eof": True,
        }
    )
    consumer.subscribe([topic])
    count = 0
    with open(file, "a", buffering=1) as output:

        def process(record):
            nonlocal count
            output.write(record.value().decode() + "\n")
            count += 1
            if count == dies_at:
                os.kill(os.getpid(), 9)

        work(consumer, process)
    consumer.close()


def start(*args):
    return subprocess.run([sys.executable, sys.argv[0], *args], check=False).returncode


def verify(guarantee, lines, loses, duplicates):
    times = collections.Counter(map(int, lines))
    lost = [n for n in range(RECORDS) if times[n] == 0]
    duplicated = [n for n in range(RECORDS) if times[n] > 1]
    print(f"{guarantee}: {RECORDS} records, the worker died after {DIES_AT}, another took over")
    print(f"  lost:    {len(lost)} {lost if lost else ''}")
    print(f"  doubled: {len(duplicated)} {duplicated if duplicated else ''}")
    kept = (0 < len(lost) < BATCH if loses else not lost) and (0 < len(duplicated) <= BATCH if duplicates else not duplicated)
    print(f"  as promised: {'yes' if kept else 'NO'}")
    return 0 if kept else 1


def run(guarantee, work, loses, duplicates):
    """With the argument BOOTSTRAP, runs the example. With BOOTSTRAP TOPIC FILE DIES_AT, runs one worker."""
    if len(sys.argv) == 5:
        worker(work, sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4]))
        return
    if len(sys.argv) != 2:
        raise SystemExit(f"usage: {sys.argv[0]} BOOTSTRAP")
    topic = f"example-{uuid.uuid4().hex[:8]}"
    produce(sys.argv[1], topic)
    with tempfile.TemporaryDirectory() as directory:
        file = str(pathlib.Path(directory) / "output")
        if start(sys.argv[1], topic, file, str(DIES_AT)) == 0 or start(sys.argv[1], topic, file, "0") != 0:
            raise SystemExit("the workers exited with an unexpected status")
        lines = pathlib.Path(file).read_text().split()
    raise SystemExit(verify(guarantee, lines, loses, duplicates))
