"""load.py -- applications move from Apache Kafka to Jackdaw, while brokers of both are killed."""

import collections
import json
import pathlib
import random
import select
import subprocess

import mirror_rig
from mirror_rig import await_copy, bootstrap, raw_log
from rig import until
from txn_wire import Client

EVENTS, STATE, PARTITIONS, ROUND_RECORDS = "app-events", "app-state", 3, 30
COMMITTED, UNCOMMITTED = "read_committed", "read_uncommitted"
TIMEOUT_S = 300


class Applications:
    """Runs ../java/Moving.java."""

    def __init__(self, java, directory):
        self.directory, self.errors = pathlib.Path(directory), pathlib.Path(directory) / "applications.log"
        with open(self.errors, "w") as errors:
            self.process = subprocess.Popen([*java, "clients.Moving"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)

    def close(self):
        self.process.kill()
        self.process.wait()

    def ask(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline() if select.select([self.process.stdout], [], [], TIMEOUT_S)[0] else ""
        assert line, f"no response to {words}: {self.errors.read_text()[-3000:]}"
        return json.loads(line)

    def await_progress(self, rounds):
        wanted = [count + rounds for count in self.ask("progress")]
        until("all producers advance", lambda: all(a >= b for a, b in zip(self.ask("progress"), wanted, strict=True)), TIMEOUT_S)

    def read(self, address, kind, topic=EVENTS, isolation=COMMITTED, count=0, reset="earliest"):
        path = self.directory / "rows"
        path.write_text("")
        self.ask("read", address, kind, topic, isolation, count, reset, path)
        return rows_of(path.read_text())


def rows_of(text):
    return sorted((int(p), int(offset), key, value) for p, offset, key, value in (line.split("\t") for line in text.splitlines()))


def latest(rows):
    return {(partition, key): (offset, value) for partition, offset, key, value in rows}


class Move:
    def __init__(self, t, kafka, target, applications, arguments):
        self.t, self.kafka, self.target, self.applications, self.arguments = t, kafka, target, applications, arguments
        self.here, self.read, self.outcomes, self.ends = bootstrap(target), collections.defaultdict(list), [], []

    def mirror(self, *words):
        return self.target.run("mirror", *words, check=False)

    def succeeds(self, *words):
        done = self.mirror(*words)
        assert self.t.ok(f"mirror {words[0]} succeeds", done.returncode == 0, done.stdout + done.stderr)

    def consume(self, address, count, reset):
        """Each consumer reads `count` records, or to the end. With the reset "none", a lost position is an error."""
        self.read["the Java group"] += self.applications.read(address, "group", count=count, reset=reset)
        self.read["the consumer with its own offsets"] += self.applications.read(address, "stored", count=count, reset=reset)
        words = [self.target.jackdaw, "consume", EVENTS, "-b", address, "--group", "app-librdkafka", "--read-committed", "--format",
                 "%p\t%o\t%k\t%s\n", *(["--count", str(count)] if count else ["--exit-at-end"])]
        done = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT_S)
        assert done.returncode == 0, done.stderr
        self.read["the librdkafka group"] += rows_of(done.stdout)

    def has_gaps(self):
        with Client(self.kafka.plain) as client:
            log = raw_log(client, STATE, 0)
        return any(a.last_offset + 1 < b.offset for a, b in zip(log, log[1:], strict=False))

    def begin(self):
        """The source has a history, with compaction, when the mirror begins."""
        self.applications.ask("write", self.kafka.plain)
        self.applications.await_progress(5)
        until("Kafka has compacted the topic", self.has_gaps, TIMEOUT_S)
        self.succeeds("create", "load", "--from", self.kafka.secure, "--topics", "app-.*", "--source-config",
                      str(self.kafka.directory / "source.properties"))
        self.consume(self.kafka.plain, 300, "earliest")

    def kill_brokers(self):
        """Brokers of both clusters are killed under load."""
        chance = random.Random(self.arguments.seed)
        for _ in range(self.arguments.faults):
            here, there = chance.choice(self.target.brokers), chance.choice(self.kafka.ids[1:] or [None])
            self.target.kill(here)
            if there:
                self.kafka.kill(there)
            self.applications.await_progress(10)
            self.target.start(here)
            if there:
                self.kafka.start(there)
            self.applications.await_progress(5)
            self.target.wait_until_healthy()

    def move_consumers(self):
        """The consumers move first."""
        self.consume(self.kafka.plain, 300, "earliest")
        self.succeeds("sync", "load")
        self.consume(self.here, 300, "earliest")
        self.t.ok("the mirror is read-only", self.target.run("produce", EVENTS, text="x\n", check=False).returncode != 0)

    def compare(self):
        """Both clusters have the same records."""
        self.outcomes += self.applications.ask("stop")
        with Client(self.kafka.plain) as source, Client.of(self.target) as target:
            for topic in (EVENTS, STATE):
                await_copy(source, target, topic)
            logs = [raw_log(target, EVENTS, p) for p in range(PARTITIONS)]
            self.t.ok(f"{sum(map(len, logs))} batches are equal byte for byte", logs == [raw_log(source, EVENTS, p) for p in range(PARTITIONS)])
            self.t.equal("they have all codecs", {batch.data[22] & 7 for batch in logs[0]}, set(range(5)))
            self.ends = [mirror_rig.end_offset(source, EVENTS, p) for p in range(PARTITIONS)]
        counts = []
        for isolation in (COMMITTED, UNCOMMITTED):
            there, here = (self.applications.read(address, "all", EVENTS, isolation) for address in (self.kafka.plain, self.here))
            self.t.ok(f"{isolation}: {len(here)} records are equal", there == here)
            counts.append(len(here))
        self.t.ok("some are aborted", 0 < counts[0] < counts[1])
        there, here = (self.applications.read(address, "all", STATE) for address in (self.kafka.plain, self.here))
        self.t.ok(f"the compacted topic has the same {len(latest(here))} latest values", latest(there) == latest(here))
        self.t.ok("the settings are copied", "123456789" in self.target.run("configs", "list", "topic", EVENTS).stdout)
        self.succeeds("verify", "load")

    def move_producers(self):
        """The producers move after the promotion."""
        self.succeeds("promote", "load")
        with Client.of(self.target) as target:
            self.t.equal("the logs end as the source's", [mirror_rig.end_offset(target, EVENTS, p) for p in range(PARTITIONS)], self.ends)
        self.applications.ask("write", self.here)
        self.applications.await_progress(5)
        later = self.applications.ask("stop")
        self.t.equal("no producer fails after its restart", [one for one in later if one[2] == "unknown"], [])
        self.outcomes += later

    def account(self):
        """Nothing is lost, skipped or repeated."""
        self.consume(self.here, 0, "none")
        rows = self.applications.read(self.here, "all")
        counts = collections.Counter(int(value.split()[0]) for *_, value in rows)
        wanted = {"committed": ROUND_RECORDS, "aborted": 0}
        self.t.equal("the topic has each committed record once, and no aborted one",
                     [one for one in self.outcomes if one[1] == EVENTS and wanted.get(one[2], counts[one[0]]) != counts[one[0]]], [])
        for name, read in self.read.items():
            self.t.ok(f"{name} has read each of {len(rows)} records once", sorted(read) == rows, f"it has read {len(read)}")

    def steps(self):
        return self.begin, self.kill_brokers, self.move_consumers, self.compare, self.move_producers, self.account
