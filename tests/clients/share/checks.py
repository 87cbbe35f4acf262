"""checks.py -- each client consumes a topic with a share group of its own, before and after a leader is killed."""
import collections
import contextlib
import pathlib
import subprocess
import time

from lib import install, wire
from lib.cluster import wait_for

HERE = pathlib.Path(__file__).resolve().parent
TOPIC, PARTITIONS, DELIVERY_LIMIT = "jobs", 3, 3
KINDS = ("good", "good", "flaky", "bad", "good", "poison")
SETTINGS = ["balancer.mode=off", "offsets.topic.num.partitions=3", "share.coordinator.state.topic.num.partitions=3",
            "group.share.heartbeat.interval.ms=200", "group.share.min.heartbeat.interval.ms=200",
            f"group.share.delivery.count.limit={DELIVERY_LIMIT}", "errors.deadletterqueue.auto.create.topics.enable=true"]
WORKERS = {
    "java": lambda directory: [*install.java(directory), "clients.ShareWorker"],
    "confluent": lambda directory: [install.python("confluent")(directory)[0], str(HERE / "worker.py")],
    "franz": lambda directory: install.current_franz(directory, HERE / "share_worker.go"),
}


class Shares:
    def __init__(self, cluster, commands, work, claims):
        self.cluster, self.commands, self.work, self.claims = cluster, commands, work, claims
        self.values = []

    def write(self):
        for partition in range(PARTITIONS):
            values = [f"{kind} {len(self.values) + i}" for i, kind in enumerate(KINDS * 5)]
            batch = wire.batch([value.encode() for value in values], int(time.time() * 1000))
            error, _ = wire.produce(wire.leader(self.cluster.bootstrap, TOPIC, partition)[1], TOPIC, partition, -1, batch)
            assert error == 0, f"the produce request got error {error}"
            self.values += values

    def events(self, group):
        """(event, delivery count, value), without an incomplete last line."""
        lines = (self.work / f"share-{group}.out").read_text().split("\n")[:-1]
        return [(event, int(count), value) for event, count, value in (line.split(" ", 2) for line in lines)]

    def letters(self, group):
        if f"dlq.{group}" not in self.cluster.do("topics", "list").split():
            return []
        return self.cluster.do("consume", f"dlq.{group}", "--exit-at-end").splitlines()

    def of_kind(self, *kinds):
        return {value for value in self.values if value.startswith(kinds)}

    def wait_until_done(self, group):
        wait_for(f"{group} finishes its records",
                 lambda: {value for event, _, value in self.events(group) if event == "done"} >= self.of_kind("good", "flaky", "bad"))
        wait_for(f"{group} has its dead letters", lambda: set(self.letters(group)) >= self.of_kind("bad", "poison"))

    def check_counts(self, group):
        found = collections.defaultdict(list)
        for event, count, value in self.events(group):
            if event == "got":
                found[value].append(count)
        counts = {"good": [1], "bad": [1], "flaky": [1, 2], "poison": list(range(1, DELIVERY_LIMIT + 1))}
        self.claims.equal(f"{group}: each record is delivered as often as it is released, up to the limit",
                          {value: counts[value.split()[0]] for value in self.values}, dict(found))

    def check_failover(self, group):
        done, repeated = set(), []
        for event, _, value in self.events(group):
            if event == "done":
                done.add(value)
            elif value in done:
                repeated.append(value)
        self.claims.equal(f"{group}: no confirmed record is delivered again", [], repeated)
        self.claims.equal(f"{group}: each dead record has one dead letter", sorted(self.of_kind("bad", "poison")), sorted(self.letters(group)))

    def start_worker(self, group, stack):
        self.cluster.do("configs", "set", "group", group, "share.auto.offset.reset=earliest",
                        f"errors.deadletterqueue.topic.name=dlq.{group}", "errors.deadletterqueue.copy.record.enable=true")
        with open(self.work / f"share-{group}.out", "w") as out, open(self.work / f"share-{group}.log", "w") as log:
            worker = subprocess.Popen([*self.commands[group], self.cluster.bootstrap, group, TOPIC], stdout=out, stderr=log)
        stack.enter_context(worker)
        stack.callback(worker.kill)

    def everything(self):
        self.cluster.create_topic(TOPIC, PARTITIONS)
        self.write()
        with contextlib.ExitStack() as stack:
            for group in self.commands:
                self.start_worker(group, stack)
            for group in self.commands:
                self.wait_until_done(group)
                self.check_counts(group)
            name = self.cluster.leader(TOPIC)
            self.cluster.kill(name)
            self.cluster.start(name)
            wait_for("all replicas are in sync", self.cluster.is_in_sync)
            self.write()
            for group in self.commands:
                self.wait_until_done(group)
                self.check_failover(group)
