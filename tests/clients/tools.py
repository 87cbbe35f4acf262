"""tools.py -- runs each of Apache's command line tools in its own process, and checks its exit status and output."""
import concurrent.futures
import json
import re
import shutil
import subprocess
import threading

from lib import store
from lib.cluster import wait_for


class Tools:
    def __init__(self, java, cluster, work, claims):
        self.java, self.cluster, self.work, self.claims = java, cluster, work, claims

    def run(self, name, *args, text="", status=0, bootstrap=True):
        """Returns the tool's output. Fails unless the tool exits with the given status."""
        where = ["--bootstrap-server", self.cluster.bootstrap] if bootstrap else []
        done = subprocess.run([*self.java, f"org.apache.kafka.tools.{name}", *where, *args], input=text,
                              text=True, capture_output=True, timeout=300, cwd=self.work)
        if (done.returncode != 0) != (status != 0):
            output = (done.stdout + done.stderr).strip()[-600:]
            raise RuntimeError(f"{name} {' '.join(args)}: status {done.returncode}: {output}")
        return done.stdout + (done.stderr if status else "")

    def expect_output(self, claim, wanted, printed):
        """Claims that the output matches every regular expression."""
        missing = [w for w in wanted if not re.search(w, printed, re.M)]
        self.claims.check(claim, not missing, f"no {missing} in: {printed.strip()[:700]}")

    def everything(self):
        """Runs two tools at a time."""
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for name in [n for n in dir(self) if n.startswith("check_")]:
                pool.submit(self.claims.attempt, name.removeprefix("check_").replace("_", "-"),
                            getattr(self, name))

    def check_topics(self):
        self.run("TopicCommand", "--create", "--topic", "tool-t", "--partitions", "3",
                 "--replication-factor", "3", "--config", "retention.ms=3600000")
        printed = self.run("TopicCommand", "--describe", "--topic", "tool-t")
        self.expect_output("kafka-topics --describe shows leaders, replicas and settings",
                  [r"PartitionCount: 3\s+ReplicationFactor: 3\s+Configs: .*retention.ms=3600000",
                   r"Partition: 2\s+Leader: [123]\s+Replicas: [123],[123],[123]\s+Isr: [123],[123],[123]"],
                  printed)
        self.run("TopicCommand", "--alter", "--topic", "tool-t", "--partitions", "5")
        self.expect_output("kafka-topics --alter adds partitions", [r"PartitionCount: 5"],
                  self.run("TopicCommand", "--describe", "--topic", "tool-t"))
        printed = self.run("TopicCommand", "--create", "--topic", "tool-t", status=1)
        self.expect_output("kafka-topics --create of an existing topic is refused", ["already exists"], printed)
        self.expect_output("kafka-topics --describe: no partition is under-replicated", [r"\A\s*\Z"],
                  self.run("TopicCommand", "--describe", "--under-replicated-partitions"))
        self.run("TopicCommand", "--delete", "--topic", "tool-t")
        printed = self.run("TopicCommand", "--list")
        self.claims.check("kafka-topics --delete; --list", "tool-t\n" not in printed, printed)

    def check_configs(self):
        self.cluster.create_topic("tool-c", 1)
        name = "org.apache.kafka.tools.ConfigCommand"
        run = lambda *args: self.run_class(name, *args)
        topic = ["--entity-type", "topics", "--entity-name", "tool-c"]
        run("--alter", *topic, "--add-config", "retention.ms=12345,cleanup.policy=[compact,delete]")
        self.expect_output("kafka-configs --add-config; --describe",
                  [r"retention.ms=12345 .*DYNAMIC_TOPIC_CONFIG", r"cleanup.policy=compact,delete"],
                  run("--describe", *topic))
        run("--alter", *topic, "--delete-config", "retention.ms")
        printed = run("--describe", *topic)
        self.claims.check("kafka-configs --delete-config", "retention.ms" not in printed, printed)
        self.expect_output("kafka-configs --describe --all of a broker",
                  [r"node.id=2 sensitive=false synonyms=\{STATIC_BROKER_CONFIG:node.id=2\}",
                   r"num.partitions=\d+"],
                  run("--describe", "--entity-type", "brokers", "--entity-name", "2", "--all"))

    def check_absent(self):
        """The tools report empty results, and do not fail."""
        self.expect_output("kafka-configs --describe --entity-type users: no quotas, no credentials", [r"\A\s*\Z"],
                  self.run_class("org.apache.kafka.tools.ConfigCommand", "--describe", "--entity-type", "users"))
        self.expect_output("kafka-transactions list: only the header is printed", [r"\A\s*TransactionalId[^\n]*\s*\Z"], self.run("TransactionsCommand", "list"))

    def check_group_configs(self):
        run = lambda *args: self.run_class("org.apache.kafka.tools.ConfigCommand", *args)
        group = ["--entity-type", "groups", "--entity-name", "tool-group"]
        run("--alter", *group, "--add-config", "consumer.session.timeout.ms=4000")
        self.expect_output("kafka-configs --entity-type groups --add-config; --describe", ["consumer.session.timeout.ms=4000"], run("--describe", *group))
        self.expect_output("... of all groups", ["group tool-group are:", "consumer.session.timeout.ms=4000"],
                  run("--describe", "--entity-type", "groups"))
        run("--alter", *group, "--delete-config", "consumer.session.timeout.ms")
        printed = run("--describe", *group)
        self.claims.check("... --delete-config", "consumer.session.timeout.ms=4000" not in printed, printed)

    def check_features(self):
        """Only commands that change nothing, because concurrent tests need the consumer protocol."""
        run = lambda *args, **more: self.run("FeatureCommand", *args, **more)
        self.expect_output("kafka-features describe",
                  [r"group.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 1\s+FinalizedVersionLevel: 1\s"], run("describe"))
        self.expect_output("kafka-features upgrade", ["group.version was upgraded to 1"], run("upgrade", "--feature", "group.version=1"))
        self.expect_output("kafka-features downgrade --dry-run", ["group.version can be downgraded to 0"],
                  run("downgrade", "--feature", "group.version=0", "--dry-run"))
        self.expect_output("kafka-features upgrade to an unknown level", ["Could not upgrade", "Invalid update version 9"],
                  run("upgrade", "--feature", "group.version=9", status=1))

    def check_offsets_topic(self):
        """Kafka's own decoders of the records in __consumer_offsets."""
        self.cluster.create_topic("tool-offsets", 1)
        self.run("consumer.group.ConsumerGroupCommand", "--reset-offsets", "--group", "tool-offsets-group", "--topic", "tool-offsets",
                 "--to-latest", "--execute")
        wanted = r"tool-offsets-group.*tool-offsets.*"
        printed = self.run("consumer.ConsoleConsumer", "--topic", "__consumer_offsets", "--from-beginning", "--timeout-ms", "8000",
                           "--formatter", "org.apache.kafka.tools.consumer.OffsetsMessageFormatter")
        self.expect_output("the console consumer's formatter of offsets", [wanted + r'"offset":0'], printed)
        files = ",".join(str(f) for f in self.cluster.directory.glob("broker-1/data/__consumer_offsets-*/*.log"))
        printed = self.run("DumpLogSegments", "--files", files, "--offsets-decoder", bootstrap=False)
        self.expect_output("kafka-dump-log --offsets-decoder", [wanted + r'"offset":0'], printed)

    def check_reassignment(self):
        """Each action of the tool, with a throttle. Checks the replica locations before and after."""
        self.cluster.create_topic("tool-m", 2, replicas=2)
        self.run("ConsoleProducer", "--topic", "tool-m", "--command-property", "acks=all", text="moved\n" * 100)
        name = "reassign.ReassignPartitionsCommand"
        topics, plan, back = (self.work / f"reassign-{word}.json" for word in ("topics", "plan", "back"))
        topics.write_text('{"topics": [{"topic": "tool-m"}], "version": 1}')
        printed = self.run(name, "--generate", "--topics-to-move-json-file", str(topics), "--broker-list", "1,2,3")
        now, proposed = re.findall(r"^\{.*\}$", printed, re.M)
        now, proposed = json.loads(now)["partitions"], json.loads(proposed)["partitions"]
        self.claims.check("kafka-reassign-partitions --generate shows the current and a proposed assignment",
                          len(now) == len(proposed) == 2 and all(len(p["replicas"]) == 2 for p in proposed), printed)

        wanted = {p["partition"]: [({1, 2, 3} - set(p["replicas"])).pop(), p["replicas"][1]] for p in now}
        plan.write_text(json.dumps({"version": 1, "partitions": [
            {"topic": "tool-m", "partition": n, "replicas": ids} for n, ids in wanted.items()]}))
        self.expect_output("kafka-reassign-partitions --execute --throttle begins",
                  [r"Successfully started partition reassignments? for tool-m-0,tool-m-1", "limit was set to 1000000 B/s"],
                  self.run(name, "--execute", "--throttle", "1000000", "--reassignment-json-file", str(plan)))
        printed = wait_for("the reassignment completes", lambda: (lambda text: text if "still in progress" not in text else None)(
            self.run(name, "--verify", "--reassignment-json-file", str(plan))), seconds=60)
        self.expect_output("kafka-reassign-partitions --verify reports completion and removes the throttle",
                  [r"tool-m-0 is completed", r"tool-m-1 is completed", "Clearing broker-level throttles",
                   "Clearing topic-level throttles on topic tool-m"], printed)
        self.expect_output("kafka-reassign-partitions --list: no reassignment is in progress", ["No partition reassignments found"],
                  self.run(name, "--list"))
        self.expect_output("kafka-topics shows the new replicas",
                  [rf"Partition: {n}\s+Leader: \d\s+Replicas: {ids[0]},{ids[1]}\s" for n, ids in wanted.items()],
                  self.run("TopicCommand", "--describe", "--topic", "tool-m"))
        entries = self.run_class("org.apache.kafka.tools.ConfigCommand", "--describe", "--entity-type", "topics", "--entity-name", "tool-m")
        self.claims.check("... and no throttle is left", "throttled" not in entries, entries)
        back.write_text(json.dumps({"version": 1, "partitions": now}))
        self.expect_output("kafka-reassign-partitions --cancel without a reassignment",
                  ["None of the specified partition moves are active"],
                  self.run(name, "--cancel", "--reassignment-json-file", str(back)))
        held = json.loads(self.run("LogDirsCommand", "--describe", "--topic-list", "tool-m").splitlines()[-1])["brokers"]
        sizes = {(b["broker"], p["partition"]): p["size"] for b in held for d in b["logDirs"] for p in d["partitions"]}
        self.claims.check("kafka-log-dirs finds the data on the target brokers",
                          sorted(sizes) == sorted((b, f"tool-m-{n}") for n, ids in wanted.items() for b in ids)
                          and sum(sizes.values()) > 2 * 100 * 6, str(sizes))

    def run_class(self, name, *args):
        done = subprocess.run([*self.java, name, "--bootstrap-server", self.cluster.bootstrap, *args],
                              text=True, capture_output=True, timeout=300)
        if done.returncode:
            raise RuntimeError(f"{name} {args}: {(done.stdout + done.stderr).strip()[-600:]}")
        return done.stdout

    def check_console(self):
        """Keys, headers, a null value; read by assignment from the beginning."""
        self.cluster.create_topic("tool-console", 1)
        self.run("ConsoleProducer", "--topic", "tool-console", "--reader-property", "parse.key=true",
                 "--reader-property", "parse.headers=true", "--reader-property", "null.marker=NUL",
                 "--compression-codec", "zstd", "--command-property", "acks=all",
                 text="a:1\tk1\tone\nb:2\tk2\tNUL\nc:3\tNUL\tthree\n")
        printed = self.run("consumer.ConsoleConsumer", "--topic", "tool-console", "--partition", "0", "--offset",
                           "earliest", "--max-messages", "3", "--timeout-ms", "20000",
                           *[w for key in ("key", "headers", "offset", "partition")
                             for w in ("--formatter-property", f"print.{key}=true")])
        lines = [line for line in printed.splitlines() if line.startswith("Partition:")]
        self.claims.check("the console consumer reads the records of the console producer", lines == [
            "Partition:0\tOffset:0\ta:1\tk1\tone", "Partition:0\tOffset:1\tb:2\tk2\tnull",
            "Partition:0\tOffset:2\tc:3\tnull\tthree"], printed)

    def check_offsets_and_records(self):
        self.cluster.create_topic("tool-o", 2)
        self.run("ConsoleProducer", "--topic", "tool-o", text="x\n" * 10)
        printed = self.run("GetOffsetShell", "--topic", "tool-o")
        ends = dict(re.findall(r"^tool-o:(\d):(\d+)$", printed, re.M))
        self.claims.check("kafka-get-offsets shows the end offsets",
                          len(ends) == 2 and sum(map(int, ends.values())) == 10, printed)
        full = max(ends, key=lambda p: int(ends[p]))
        plan = self.work / "delete-records.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [
            {"topic": "tool-o", "partition": int(full), "offset": 1}]}))
        self.expect_output("kafka-delete-records shows the new log start offset",
                  [rf"partition: tool-o-{full}\s+low_watermark: 1"],
                  self.run("DeleteRecordsCommand", "--offset-json-file", str(plan)))
        self.expect_output("kafka-get-offsets --time earliest agrees", [rf"^tool-o:{full}:1$"],
                  self.run("GetOffsetShell", "--topic", "tool-o", "--time", "earliest"))

    def check_replica_verification(self):
        """It reads each replica, not only the leader's, and runs until it is stopped."""
        self.cluster.create_topic("tool-same", 3)
        self.run("ConsoleProducer", "--topic", "tool-same", "--command-property", "acks=all", text="same\n" * 100)
        tool = subprocess.Popen([*self.java, "org.apache.kafka.tools.ReplicaVerificationTool", "--broker-list", self.cluster.bootstrap,
                                 "--topics-include", "tool-same", "--time", "-2", "--report-interval-ms", "500"],
                                text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        watch = threading.Timer(60, tool.kill)
        watch.start()
        output = []
        for line in tool.stdout:
            output.append(line)
            if "max lag is" in line:
                break
        watch.cancel()
        tool.kill()
        tool.wait()
        self.expect_output("kafka-replica-verification finds all replicas equal", [r"max lag is 0 for partition tool-same-\d at offset \d+ among 3"],
                  "".join(output))
        self.claims.check("... and reports no differences", not re.search("doesn't match|unmatched|Error", "".join(output)), output)

    def check_election_and_quorum(self):
        self.cluster.create_topic("tool-e", 3)
        self.expect_output("kafka-leader-election: the preferred ones lead already", [r"Valid replica already elected|^\s*$"],
                  self.run("LeaderElectionCommand", "--election-type", "preferred", "--topic", "tool-e",
                           "--partition", "0"))
        self.expect_output("kafka-metadata-quorum describe --status",
                  [r"^ClusterId:\s+\S{22}$", r"^LeaderId:\s+10[123]$", r"^HighWatermark:\s+[1-9]",
                   r"^CurrentVoters:.*101.*102.*103"],
                  self.run("MetadataQuorumCommand", "describe", "--status"))
        self.expect_output("kafka-metadata-quorum describe --replication",
                  [r"^10[123]\s.*Leader", r"^10[123]\s.*Follower", r"^[123]\s.*Observer"],
                  self.run("MetadataQuorumCommand", "describe", "--replication"))

    def check_cluster(self):
        printed = self.run("BrokerApiVersionsCommand")
        self.expect_output("kafka-broker-api-versions asks each broker",
                  [rf"\(id: {i} rack: null isFenced: false\) -> \(" for i in (1, 2, 3)]
                  + [r"Produce\(0\): 0 to 13 \[usable: 13\]", r"Fetch\(1\): 4 to 18 \[usable: 18\]"],
                  printed)
        for key, tool in (("DescribeLogDirs", "kafka-log-dirs"),
                          ("AlterPartitionReassignments", "kafka-reassign-partitions")):
            if re.search(rf"{key}\(\d+\): UNSUPPORTED", printed):
                self.claims.skip(tool, f"{key} is not offered yet")
            elif tool == "kafka-log-dirs":
                self.expect_output("kafka-log-dirs --describe", [r'"broker":1', r'"error":null'],
                          self.run("LogDirsCommand", "--describe"))
            else:
                self.expect_output("kafka-reassign-partitions --list", ["No partition reassignments found"],
                          self.run("reassign.ReassignPartitionsCommand", "--list"))
        self.expect_output("kafka-cluster cluster-id", [r"^Cluster ID: \S{22}$"],
                  self.run("ClusterTool", "cluster-id", "--bootstrap-server", self.cluster.bootstrap,
                           bootstrap=False))

    def check_producer_performance(self):
        self.cluster.create_topic("tool-perf", 3)
        printed = self.run("ProducerPerformance", "--topic", "tool-perf", "--num-records", "50000",
                           "--record-size", "200", "--throughput", "-1", "--command-property", "acks=all",
                           "--command-property", f"bootstrap.servers={self.cluster.bootstrap}", bootstrap=False)
        self.expect_output("kafka-producer-perf-test sends the requested records", [r"^50000 records sent"], printed)
        held = [store.batches(self.cluster.directory, "tool-perf", p) for p in range(3)]
        self.claims.check("kafka-producer-perf-test: all of it is stored",
                          sum(b.count for f in held for b in max(f.values(), key=len)) == 50000)

    def check_verifiable_producer(self):
        for acks in ("0", "1", "-1"):
            topic = f"tool-verify{acks}"
            self.cluster.create_topic(topic, 2)
            printed = self.run("VerifiableProducer", "--topic", topic, "--max-messages", "500",
                               "--acks", acks)
            events = [json.loads(line) for line in printed.splitlines() if line.startswith("{")]
            good = [e for e in events if e["name"] == "producer_send_success"]
            data = [e for e in events if e["name"] == "tool_data"]
            self.claims.check(f"VerifiableProducer, acks={acks}: all 500 succeed",
                              len(good) == 500 and data and data[0]["acked"] == 500,
                              f"{len(good)}, {data}: {printed[:300]}")
            if acks != "0":
                offsets = {p: sorted(e["offset"] for e in good if e["partition"] == p) for p in (0, 1)}
                self.claims.check(f"VerifiableProducer, acks={acks}: the acknowledged offsets are contiguous",
                                  all(offsets[p] == list(range(len(offsets[p]))) for p in offsets), str(offsets)[:300])

            def stored():
                held = [store.batches(self.cluster.directory, topic, p) for p in (0, 1)]
                return all(sum(sum(b.count for b in f.get(f"broker-{n}", [])) for f in held) == 500
                           for n in (1, 2, 3))

            self.claims.check(f"VerifiableProducer, acks={acks}: each replica holds them",
                              wait_for("500 records on each broker", stored))

    def check_dump(self):
        """Runs Kafka's own log file reader on a Jackdaw segment."""
        self.cluster.create_topic("tool-dump", 1)
        self.run("ConsoleProducer", "--topic", "tool-dump", "--compression-codec", "lz4", text="one\ntwo\n")
        file = next(self.cluster.directory.glob("broker-1/data/tool-dump-0/*.log"))
        self.expect_output("kafka-dump-log reads a segment",
                  [r"baseOffset: 0 lastOffset: 1 count: 2 .*compresscodec: lz4 .*isvalid: true",
                   r"offset: 1 .*payload: two"],
                  self.run("DumpLogSegments", "--files", str(file), "--print-data-log", "--deep-iteration",
                           bootstrap=False))

    def check_dump_compacted(self):
        """Runs it on all files of a rolled and compacted partition: segments, indexes and producer snapshots."""
        self.cluster.create_topic("tool-compacted", 1, 1, [("cleanup.policy", "compact"), ("segment.bytes", "20000"),
                                                        ("min.cleanable.dirty.ratio", "0.1"), ("index.interval.bytes", "500")])
        lines = self.work / "compacted.txt"
        lines.write_text("".join(f"key-{i * 7 % 50}:value {i} {'x' * (i % 90)}\n" for i in range(3000)))
        for codec in ("none", "zstd", "none"):
            self.cluster.do("produce", "tool-compacted", "-K", ":", "-z", codec, "--idempotent", "-f", str(lines),
                            "-X", "batch.num.messages=100")

        directory = next(self.cluster.directory.glob("broker-*/data/tool-compacted-0"))
        copy = self.work / "compacted"

        def listing():
            found = {}
            for f in directory.glob("0*"):
                try:
                    found[f.name] = (f.stat().st_size, f.stat().st_mtime_ns)
                except FileNotFoundError:
                    return None  # It is being compacted.
            return found

        def copied():
            """True if the closed segments hold about 50 keys, and no file has changed meanwhile."""
            before = listing()
            logs = sorted(name for name in before or () if name.endswith(".log"))
            if len(logs) < 2 or sum(before[name][0] for name in logs[:-1]) > 30000:
                return False
            shutil.rmtree(copy, ignore_errors=True)
            try:
                shutil.copytree(directory, copy)
            except (FileNotFoundError, shutil.Error):
                return False
            return listing() == before

        self.claims.check("a compacted topic is compacted", wait_for("it is compacted", copied))
        everything = [str(f) for pattern in ("*.log", "*.index", "*.timeindex", "*.snapshot") for f in sorted(copy.glob(pattern))]
        printed = self.run("DumpLogSegments", "--files", ",".join(everything), "--deep-iteration", "--print-data-log",
                           bootstrap=False)
        self.expect_output("kafka-dump-log reads what compaction wrote", [r"key: key-49 payload: value 2", r"producerId: \d+ producerEpoch: 0"],
                  printed)
        wrong = re.findall(r"^.*(?:isvalid: false|mismatch|not found|out of order).*$", printed, re.M | re.I)
        self.claims.check("and finds nothing wrong in segments, indexes and snapshots", not wrong, wrong[:5])
