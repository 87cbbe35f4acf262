"""copier.py -- Apache's TransactionalMessageCopier, with random aborts, while brokers, controllers and copiers are killed.

A copier prints a line before each transaction, into a small pipe that is read only while the test waits for progress. So the copiers
are never more than about 30 transactions ahead of the test, and cannot finish before the faults, however fast they are.
"""
import fcntl
import json
import os
import select
import time

from pipelines.scenario import TIMEOUT_S, Program

COPIERS = 2
RECORDS = 10000
TRANSACTION_RECORDS = 20  # Several batches, so that several requests are in flight.
PIPE_BYTES = 4096
INPUT, OUTPUT = "copier-in", "copier-out"


class Copier(Program):
    def start(self):
        reader, self.streams["stdout"] = os.pipe()
        fcntl.fcntl(reader, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        super().start()
        os.close(self.streams["stdout"])
        self.pipe, self.partial_line, self.copied = open(reader, "rb", buffering=0), b"", 0

    def kill(self):
        super().kill()
        self.pipe.close()

    def fileno(self):
        return self.pipe.fileno()

    def read_progress(self):
        """Returns the number of records committed since the last call."""
        data, before = self.pipe.read(PIPE_BYTES), self.copied
        if not data:
            self.pipe.close()
            self.process.wait(TIMEOUT_S)
            self.raise_if_failed()
        *lines, self.partial_line = (self.partial_line + data).split(b"\n")
        for line in lines:
            if line.startswith(b"{"):
                self.copied = json.loads(line)["totalProcessed"]
        return self.copied - before


class Copy:
    def __init__(self, scenario, java, group_mode):
        self.scenario, self.copied, self.last_active = scenario, 0, None
        command = [*java, "org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", scenario.cluster.bootstrap,
                   "--input-topic", INPUT, "--output-topic", OUTPUT, "--consumer-group", "copier", "--enable-random-aborts",
                   "--transaction-size", str(TRANSACTION_RECORDS), "--transaction-timeout", "10000",
                   *(["--group-mode", "--use-group-metadata"] if group_mode else [])]
        self.copiers = [scenario.start(f"copier-{i}", [*command, "--transactional-id", f"copier-{i}", "--input-partition", str(i)], Copier)
                        for i in range(COPIERS)]

    def running(self):
        return [copier for copier in self.copiers if not copier.pipe.closed]

    def poll(self, seconds):
        for copier in select.select(self.running(), [], [], seconds)[0]:
            if records := copier.read_progress():
                self.copied += records
                self.last_active = copier

    def run_until(self, when, condition):
        deadline = time.monotonic() + TIMEOUT_S
        while self.running() and not condition():
            if time.monotonic() > deadline:
                raise TimeoutError(f"the copy is stuck {when}, after {self.copied} records")
            self.poll(1)

    def progress(self, when):
        self.poll(0)  # These commits are older.
        target = self.copied + 10 * TRANSACTION_RECORDS
        self.run_until(when, lambda: self.copied >= target)
        self.scenario.claims.check(f"the copy is in progress {when} ({self.copied} records)", target <= self.copied < RECORDS)

    def kill_copiers(self):
        """Kills one or all. Their successors wait 10 seconds, for the session or the transaction to time out."""
        time.sleep(self.scenario.random.uniform(0, 0.02))  # Draws a point within the transaction.
        for copier in self.scenario.random.choice([[self.last_active], self.running()]):
            copier.restart()


def run(scenario, java, group_mode):
    partitions = 2 * COPIERS if group_mode else COPIERS
    for topic in (INPUT, OUTPUT):
        scenario.cluster.create_topic(topic, partitions)
    records = [[f"partition {p}, record {i:05}, to be copied once" for i in range(RECORDS // partitions)] for p in range(partitions)]
    for partition, lines in enumerate(records):
        with scenario.producer(INPUT, "-p", str(partition), "-X", "batch.num.messages=100") as file:
            print(*lines, sep="\n", file=file)

    copy = Copy(scenario, java, group_mode)
    scenario.run_faults(copy.progress, copy.kill_copiers)
    copy.run_until("after the faults", lambda: False)

    scenario.wait_until_stable(OUTPUT, partitions)
    for partition, lines in enumerate(records):
        scenario.check_same(f"partition {partition}: the output equals the input", lines, scenario.read(OUTPUT, "-p", str(partition)))
    aborted = len(scenario.read(OUTPUT, isolation="read_uncommitted")) - RECORDS
    scenario.claims.check(f"the log also holds aborted records ({aborted})", aborted > 0)
