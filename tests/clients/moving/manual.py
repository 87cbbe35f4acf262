"""manual.py -- runs the commands of docs/moving.md in their order. Only the addresses and Kafka's directories are replaced."""

import contextlib
import os
import pathlib
import re
import shlex
import subprocess

import mirror_rig
from rig import PORT_FIRST, PORTS, Cluster
from txn_wire import Client

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/moving.md"


class Stopped(Exception):
    """A command of the page has failed, so the next ones cannot work."""


def sections():
    """The commands below each heading."""
    parts = re.split(r"^#+ (.*)\n", PAGE.read_text(), flags=re.M)[1:]
    found = {heading: re.findall(r"^    (jackdaw .*)", text, re.M) for heading, text in zip(parts[::2], parts[1::2], strict=True)}
    return {heading: commands for heading, commands in found.items() if commands}


class Reader:
    """A person who follows the page."""

    def __init__(self, t, build, kafka, work):
        self.t, self.build, self.kafka, self.work, self.sections = t, build, kafka, work, sections()
        self.environment = {**os.environ, "PATH": f"{build / 'cli'}:{os.environ['PATH']}", "XDG_CONFIG_HOME": str(work / "config")}
        self.names = {"kafka-1:9093": kafka.secure, "source.properties": str(kafka.directory / "source.properties"),
                      "/var/kafka/*/data": f"{kafka.directory}/*/data*"}

    def shell(self, command, text=""):
        for name, value in self.names.items():
            command = command.replace(name, value)
        return subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=self.work, env=self.environment, input=text, text=True,
                              capture_output=True, timeout=180)

    def do(self, command, text=""):
        done = self.shell(command, text)
        assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
        return done.stdout

    def follow(self, heading):
        for command in self.sections.pop(heading):
            done = self.shell(command)
            if not self.t.ok(command.split("  #")[0].strip(), done.returncode == 0, done.stdout + done.stderr):
                raise Stopped

    def orders(self, where):
        return sorted(self.do(f"jackdaw consume orders --exit-at-end --format '%p %o %s\\n' {where}").splitlines())

    def write(self, where, first):
        self.do(f"jackdaw produce orders -X sticky.partitioning.linger.ms=0 {where}", "".join(f"{n}\n" for n in range(first, first + 50)))

    def cluster(self, stack, name, port):
        cluster = stack.enter_context(Cluster(self.build, port, mirror_rig.SETTINGS, brokers=1, controllers=1))
        self.do(f"jackdaw profiles set {name} -b {mirror_rig.bootstrap(cluster)}")
        self.names[f"{name}-1:9092"] = mirror_rig.bootstrap(cluster)
        return cluster

    def live(self):
        there = "--profile kafka"
        self.do(f"jackdaw profiles set kafka -b {self.kafka.plain}; jackdaw profiles use main")
        self.write(there, 0)
        self.do(f"jackdaw consume orders --group billing --count 20 {there}")
        self.follow("Live, with a mirror")
        self.t.equal("the orders have moved", self.orders(""), self.orders(there))
        self.write("", 50)
        self.t.equal("the group continues", len(self.do("jackdaw consume orders --group billing --count 60").splitlines()), 60)
        self.follow("The way back")
        self.t.equal("the new orders are back in Kafka, at their offsets", self.orders(there), self.orders(""))
        self.t.equal("the group continues there", len(self.do(f"jackdaw consume orders --group billing --exit-at-end {there}").splitlines()), 20)

    def standby(self, main):
        self.follow("A standby cluster")
        self.do("jackdaw mirror pause dr --profile standby")
        self.write("", 1000)  # These do not reach the standby.
        main.kill("broker-1")
        self.follow("Failover")
        self.write("--profile standby", 2000)
        main.start("broker-1")
        self.follow("Reversing the direction")
        self.t.equal("both clusters have the orders of the standby", self.orders(""), self.orders("--profile standby"))
        self.t.equal("their number", len(self.orders("")), 150)

    def offline(self):
        with Client(self.kafka.plain) as client:
            ends = [mirror_rig.end_offset(client, "orders", p) for p in range(3)]
        for node in reversed(self.kafka.ids):
            self.kafka.stop(node)
        self.names["--properties server.properties"] = f"--properties {shlex.quote(str(self.kafka.home(1) / 'server.properties'))}"
        try:
            self.follow("Offline, from the disks")
            self.t.equal("the import has the orders", len(self.orders("--dir jackdaw-data")), sum(ends))
        finally:
            self.shell("jackdaw down --dir jackdaw-data")


def run(t, build, kafka, work):
    reader = Reader(t, build, kafka, work)
    with contextlib.ExitStack() as stack:
        main = reader.cluster(stack, "main", PORT_FIRST)
        reader.cluster(stack, "standby", PORT_FIRST + 5 * PORTS)
        reader.live()
        reader.standby(main)
    if kafka.has_zookeeper:
        t.skip("the import", "it needs KRaft")
        return
    reader.offline()
    t.equal("all commands of the page have run", reader.sections, {})
