"""apache_tools.py -- Apache's tools for share groups, all in one JVM."""
import json
import re
import subprocess

from lib import wire
from lib.cluster import wait_for

TOPIC, GROUP, COUNT = "tasks", "tool-workers", 10
START_MS = 1_700_000_000_000  # 2023-11-14T22:13:20Z. Record N is N seconds later.


class ShareTools:
    def __init__(self, cluster, java, work, claims):
        self.cluster, self.java, self.work, self.claims = cluster, java, work, claims

    def run(self, name, *args):
        """Returns the tool's output."""
        where = [] if name == "DumpLogSegments" else ["--bootstrap-server", self.cluster.bootstrap]
        done = self.java.ask(op="tool", name=f"org.apache.kafka.tools.{name}", args=[*where, *args])
        if done["status"] != 0:
            raise RuntimeError(f"{name} {' '.join(args)}: status {done['status']}: {done['output'][:600]}")
        return done["output"]

    def groups(self, *args):
        return self.run("consumer.group.ShareGroupCommand", *args)

    def expect(self, claim, wanted, output):
        self.claims.check(claim, re.search(wanted, output, re.M), f"no {wanted} in: {output.strip()[:700]}")

    def position(self):
        """The start offset and the lag."""
        found = re.search(rf"^{GROUP} +{TOPIC} +0 +(\S+) +(\S+)$", self.groups("--describe", "--group", GROUP), re.M)
        return found and found.groups()

    def reset(self, *args, group=GROUP):
        return self.groups("--reset-offsets", "--group", group, *args)

    def console(self, *args):
        """Returns the delivery count and the offset of each record."""
        output = self.run("consumer.ConsoleShareConsumer", "--topic", TOPIC, "--group", GROUP, "--max-messages", str(COUNT), *args,
                          "--formatter-property", "print.delivery=true", "--formatter-property", "print.offset=true",
                          "--command-property", "fetch.max.wait.ms=50")
        return [(int(count), int(offset)) for offset, count in re.findall(r"^Offset:(\d+)\tDelivery:(\d+)\t", output, re.M)]

    def everything(self):
        self.cluster.create_topic(TOPIC, 1, configs=[("retention.ms", "-1")])
        for n in range(COUNT):
            error, _ = wire.produce(wire.leader(self.cluster.bootstrap, TOPIC)[1], TOPIC, 0, -1, wire.batch([b"task"], START_MS + 1000 * n))
            assert error == 0, f"the produce request got error {error}"
        for step in (self.settings, self.consoles, self.resets, self.members, self.other_consumers, self.deletions, self.formatters):
            self.claims.attempt(f"tools: {step.__name__}", step)

    def settings(self):
        self.run("ConfigCommand", "--alter", "--group", GROUP, "--add-config", "share.auto.offset.reset=earliest")
        self.expect("kafka-configs --group", r"share.auto.offset.reset=earliest .*\{DYNAMIC_GROUP_CONFIG:\S+=earliest, DEFAULT_CONFIG:\S+=latest\}",
                    self.run("ConfigCommand", "--describe", "--group", GROUP))
        self.expect("kafka-features describe", r"share.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 2\s+FinalizedVersionLevel: 2\s",
                    self.run("FeatureCommand", "describe"))

    def consoles(self):
        self.claims.equal("kafka-console-share-consumer --release", [(1, n) for n in range(COUNT)], self.console("--release"))
        self.claims.equal("... --reject gets the released records", [(2, n) for n in range(COUNT)], self.console("--reject"))
        self.claims.equal("kafka-share-groups --describe", (str(COUNT), "0"), self.position())
        self.reset("--all-topics", "--to-earliest", "--execute")
        self.claims.equal("a reset forgets the delivery counts", [(1, n) for n in range(COUNT)], self.console())

    def resets(self):
        plan = self.work / "share-offsets.csv"
        plan.write_text(self.reset("--topic", TOPIC, "--to-offset", "7", "--export", "--dry-run").strip())
        self.claims.equal("--reset-offsets --dry-run changes nothing", (str(COUNT), "0"), self.position())
        for args, offset in ((["--to-offset", "3"], 3), (["--to-current"], 3), (["--to-datetime", "2023-11-14T22:13:25.000Z"], 5),
                             (["--from-file", str(plan)], 7), (["--to-latest"], COUNT)):
            self.reset(*args, *([] if "--from-file" in args else ["--topic", TOPIC]), "--execute")
            self.claims.equal(f"--reset-offsets {args[0]}", (str(offset), str(COUNT - offset)), self.position())

    def members(self):
        describe = ["--describe", "--group", GROUP, "--verbose"]
        command = [*self.cluster.command, "consume", "--dir", str(self.cluster.directory), TOPIC, "--share", "--group", GROUP]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as member:
            try:
                wait_for("--members shows an assignment",
                         lambda: re.search(rf"^{GROUP} +\S+ +/127.0.0.1 +\S+ +1 +\d+ +{TOPIC}:0$", self.groups(*describe, "--members"), re.M))
                self.expect("--describe --state", rf"^{GROUP} +\S+ +\(\d\) +Stable +(\d+) +\1 +1$", self.groups(*describe, "--state"))
                self.expect("--list --state", rf"^{GROUP} +Stable$", self.groups("--list", "--state", "stable"))
                self.expect("kafka-groups --list --share", rf"^{GROUP} +Share +share\b", self.run("GroupsCommand", "--list", "--share"))
                self.claims.check("... --consumer omits it", GROUP not in self.run("GroupsCommand", "--list", "--consumer"))
                self.expect("kafka-consumer-groups refuses it", f"Group {GROUP} is not a consumer group",
                            self.run("consumer.group.ConsumerGroupCommand", "--describe", "--group", GROUP))
                self.expect("--delete-offsets with a member", "not empty", self.groups("--delete-offsets", "--group", GROUP, "--topic", TOPIC))
            finally:
                member.terminate()
        wait_for("the group is empty", lambda: GROUP in self.groups("--list", "--state", "empty"))

    def other_consumers(self):
        self.reset("--topic", TOPIC, "--to-earliest", "--execute", group="tool-perf")
        self.expect("kafka-share-consumer-perf-test, in a group that a reset has created", rf", {COUNT}, \d+$",
                    self.run("ShareConsumerPerformance", "--topic", TOPIC, "--group", "tool-perf", "--num-records", str(COUNT),
                             "--timeout", "50000", "--command-property", "fetch.max.wait.ms=50"))
        output = self.run("VerifiableShareConsumer", "--topic", TOPIC, "--group-id", "tool-verifiable", "--max-messages", str(COUNT),
                          "--offset-reset-strategy", "earliest", "--acknowledgement-mode", "sync")
        events = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
        self.claims.equal("VerifiableShareConsumer: all acknowledgements succeed", COUNT,
                          sum(e["count"] for e in events if e["name"] == "offsets_acknowledged" and e["success"]))

    def deletions(self):
        self.expect("--delete-offsets", rf"^{TOPIC} +Successful", self.groups("--delete-offsets", "--group", GROUP, "--topic", TOPIC))
        self.expect("... leaves none", "has no offset information", self.groups("--describe", "--group", GROUP))
        self.expect("--delete", "was successful", self.groups("--delete", "--group", GROUP, "--group", "tool-perf"))
        self.claims.equal("--list", ["tool-verifiable"], re.findall(r"^tool-.*", self.groups("--list"), re.M))
        self.expect("--describe --all-groups", rf"^tool-verifiable +{TOPIC} +0 +{COUNT} +0$", self.groups("--describe", "--all-groups"))

    def formatted(self, topic, formatter):
        """Returns the types of the topic's records, and whether each is a tombstone."""
        output = ""
        for partition, end in re.findall(r":(\d+):([1-9]\d*)$", self.run("GetOffsetShell", "--topic", topic), re.M):
            output += self.run("consumer.ConsoleConsumer", "--topic", topic, "--partition", partition, "--offset", "earliest",
                               "--max-messages", end, "--command-property", "fetch.max.wait.ms=50",
                               "--formatter", f"org.apache.kafka.tools.consumer.{formatter}")
        return {(int(kind), value == "null") for kind, value in re.findall(r'"key":\{"type":(\d+),.*?"value":(null|\{)', output)}

    def formatters(self):
        self.claims.equal("the formatter of __share_group_state", {(0, False), (0, True)},
                          self.formatted("__share_group_state", "group.share.ShareGroupStateMessageFormatter"))
        self.claims.equal("the formatter of share groups in __consumer_offsets", {(kind, gone) for kind in range(10, 16) for gone in (False, True)},
                          self.formatted("__consumer_offsets", "ShareGroupMessageFormatter"))
        for topic, decoder in (("__share_group_state", "--share-group-state-decoder"), ("__consumer_offsets", "--offsets-decoder")):
            files = ",".join(str(f) for f in self.cluster.directory.glob(f"broker-*/data/{topic}-*/*.log"))
            output = self.run("DumpLogSegments", "--files", files, decoder)
            self.claims.check(f"kafka-dump-log {decoder}", f'"groupId":"{GROUP}"' in output and not re.search("Error|Unknown", output), output[:700])
