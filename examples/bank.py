#!/usr/bin/env python3
"""Transfers money between accounts on a temporary cluster, while workers and brokers are killed. The sum never changes."""

import argparse
import contextlib
import json
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

HERE = pathlib.Path(__file__).resolve().parent
OPENING_BALANCES = dict.fromkeys(["ada", "bob", "cleo", "dan", "eve"], 1000)
PARTITIONS = 3  # Of both topics. Each partition of "transfers" has one worker.
TRANSFERS = 60  # Per round.
TIMEOUT_S = 120


class Auditor:
    """Computes the balances from the ledger."""

    def __init__(self, bootstrap: str, isolation: str) -> None:
        self.balances = dict(OPENING_BALANCES)
        self.entries: set[tuple[int, str]] = set()
        self.consumer = Consumer({"bootstrap.servers": bootstrap, "isolation.level": isolation, "group.id": isolation,
                                  "enable.auto.commit": False, "reconnect.backoff.max.ms": 500, "log_level": 0})
        self.consumer.assign([TopicPartition("ledger", partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])

    def read(self) -> None:
        message = self.consumer.poll(0.1)
        if message is not None and not message.error():
            number, account, amount = json.loads(message.value())
            self.balances[account] += amount
            self.entries.add((number, account))


class Bank:
    def __init__(self, bootstrap: str) -> None:
        self.bootstrap, self.ordered, self.expected = bootstrap, 0, dict(OPENING_BALANCES)
        self.producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "log_level": 0})
        self.workers = [self.start_worker(partition) for partition in range(PARTITIONS)]

    def start_worker(self, partition: int) -> subprocess.Popen[bytes]:
        return subprocess.Popen([sys.executable, HERE / "bank_worker.py", self.bootstrap, str(partition)])

    def order_transfer(self) -> None:
        (source, target), amount = random.sample(list(self.expected), 2), random.randint(1, 50)
        self.producer.produce("transfers", json.dumps([self.ordered, source, target, amount]), partition=self.ordered % PARTITIONS)
        self.producer.poll(0)
        self.expected[source] -= amount
        self.expected[target] += amount
        self.ordered += 1

    def wait_for(self, auditor: Auditor, transfers: int) -> None:
        """Replaces dead workers until the auditor has read two entries for each transfer."""
        deadline = time.monotonic() + TIMEOUT_S
        while len(auditor.entries) < 2 * transfers:
            if time.monotonic() > deadline:
                sys.exit(f"the ledger has only {len(auditor.entries)} of {2 * transfers} entries after {TIMEOUT_S} s")
            self.workers = [worker if worker.poll() is None else self.start_worker(n) for n, worker in enumerate(self.workers)]
            auditor.read()

    def close(self) -> None:
        for worker in self.workers:
            worker.kill()
            worker.wait()


class Cluster:
    """Three brokers and three controllers."""

    def __init__(self, program: str, directory: str) -> None:
        self.program, self.directory = program, directory

    def run(self, *words: str) -> str:
        done = subprocess.run([self.program, *words, "--dir", self.directory], text=True, capture_output=True)
        if done.returncode != 0:
            sys.exit(done.stderr.strip())
        return done.stdout.strip()


def play(cluster: Cluster, bank: Bank, rounds: int) -> None:
    committed, uncommitted = Auditor(bank.bootstrap, "read_committed"), Auditor(bank.bootstrap, "read_uncommitted")
    print(f"{'killed':18}{''.join(f'{name:>7}' for name in OPENING_BALANCES)}    sum  with aborted entries")
    for _ in range(rounds):
        for _ in range(TRANSFERS):
            bank.order_transfer()
        bank.wait_for(uncommitted, bank.ordered - random.randrange(TRANSFERS // 2, TRANSFERS))
        worker, broker = random.randrange(PARTITIONS), f"broker-{random.randint(1, 3)}"
        bank.workers[worker].kill()
        cluster.run("kill", broker)
        for auditor in (committed, uncommitted):
            bank.wait_for(auditor, bank.ordered)
        columns = [*committed.balances.values(), sum(committed.balances.values()), sum(uncommitted.balances.values())]
        print(f"worker-{worker}, {broker}{''.join(f'{n:7}' for n in columns)}", flush=True)
        if committed.balances != bank.expected:
            sys.exit(f"the balances are wrong; expected {bank.expected}")
        cluster.run("start", broker)
    print(f"{bank.ordered} transfers, each booked exactly once. The sum never changed.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--rounds", type=int, default=10, help="each kills a worker and a broker")
    parser.add_argument("--port", default="18092", help="port of the first broker")
    parser.add_argument("--jackdaw", default=str(HERE.parent / "build/cli/jackdaw"), help="path of the jackdaw command")
    args = parser.parse_args()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit("interrupted"))
    with tempfile.TemporaryDirectory(prefix="jackdaw-bank-") as directory, contextlib.ExitStack() as cleanup:
        cluster = Cluster(args.jackdaw, directory)
        cleanup.callback(subprocess.run, [args.jackdaw, "down", "--dir", directory], capture_output=True)
        cluster.run("up", "--port", args.port)
        for topic in ("transfers", "ledger"):
            cluster.run("topics", "create", topic, "--partitions", str(PARTITIONS))
        bank = Bank(cluster.run("bootstrap"))
        cleanup.callback(bank.close)
        play(cluster, bank, args.rounds)


if __name__ == "__main__":
    main()
