"""checks.py -- each client writes its topics, and then all clients read them."""
import concurrent.futures
import dataclasses
import json
import re
import threading
import urllib.request

import cases
from cases import FORMATS

STEP_SECONDS = 180  # For a request that a kill may interrupt, on a busy machine.


@dataclasses.dataclass
class Topic:
    name: str
    writer: str
    format: str
    case: cases.Case
    request: dict
    records: list = dataclasses.field(default_factory=list)  # As `jackdaw consume` prints them.

    @property
    def steps(self):
        return cases.steps_of(self.writer, self.format, self.case)


class Command:
    """`jackdaw schemas register` and `jackdaw produce`, with the requests of an agent."""

    def __init__(self, cluster):
        self.cluster, self.versions = cluster, {}

    def ask(self, op, topic, subject, format, files, message, value, normalize, **_):
        if op == "write":
            chosen = ["--value-message", message] if format == "PROTOBUF" else []
            return self.cluster.jackdaw("produce", topic, "--value-schema", subject, *chosen, input=json.dumps(value))
        for file in files:
            if file is not files[-1] and file["name"] in self.versions:
                continue
            # The latest version may be another writer's. With it, a schema would import two versions of one file.
            references = [word for name in file["imports"] for word in ("--reference", f"{name}={name}:{self.versions[name]}")]
            target = subject if file is files[-1] else file["name"]
            printed = self.cluster.jackdaw("schemas", "register", target, "-", "--type", format.lower(), *references,
                                           *["--normalize"] * normalize, input=file["text"])
            self.versions[target] = re.search(r" version (\d+) has ID", printed)[1]


def refusal(agent, **request):
    try:
        return f"no error: {agent.ask(**request)}"
    except RuntimeError as error:
        return str(error)


class Checks:
    def __init__(self, agents, claims):
        self.agents, self.claims, self.descriptors = agents, claims, {}

    def topic(self, prefix, writer, format, case):
        name = f"{prefix}.{writer}.{format.lower()}.{case.name}"
        files, message, value = cases.schema(format, case.shape)
        if format == "PROTOBUF" and case.shape not in self.descriptors:
            self.descriptors[case.shape] = self.agents["franz"].ask(op="compile", files=files)["descriptors"]
        subject = {"RecordNameStrategy": message, "TopicRecordNameStrategy": f"{name}-{message}"}.get(case.strategy, f"{name}-value")
        return Topic(name, writer, format, case, {
            "topic": name, "subject": subject, "format": format, "files": files, "message": message, "value": value,
            "descriptors": self.descriptors[case.shape] if format == "PROTOBUF" else None,
            "strategy": case.strategy, "normalize": case.normalize})

    def topics(self, prefix, writers, chosen):
        return [self.topic(prefix, writer, format, case) for writer in writers for case in chosen for format in case.formats
                if cases.steps_of(writer, format, case)]

    def create(self, cluster, topics):
        """All topics validate payloads. Only Python writes keys, and null passes."""
        for strategy in sorted({topic.case.strategy for topic in topics}):
            cluster.jackdaw("topics", "create", *(topic.name for topic in topics if topic.case.strategy == strategy), "-p", 1, "-r", 3,
                            "-c", "key.schema.payload.validation=true", "-c", "value.schema.payload.validation=true",
                            "-c", f"confluent.value.subject.name.strategy={strategy}")

    def write(self, agent, login_of, topic):
        if topic.steps[0][0] == "latest":
            agent.ask(op="register", login=login_of(topic, "register"), seconds=STEP_SECONDS, **topic.request)
        for mode, header in topic.steps:
            response = agent.ask(op="write", login=login_of(topic, mode), mode=mode, header=header, seconds=STEP_SECONDS, **topic.request)
            if topic.writer not in ("franz", "jackdaw"):
                self.claims.equal(f"one client writes and reads {topic.name} ({mode})", topic.request["value"], response["shared"])
        return True

    def under_kill(self, cluster, work):
        """Runs each list of steps in a thread. The registry's leader is killed when one of them has done a step, and returns at the end."""
        has_begun = threading.Event()

        def follow(steps):
            for claim, *step in steps:
                if self.claims.attempt(claim, *step):
                    self.claims.check(claim, True)
                has_begun.set()

        with concurrent.futures.ThreadPoolExecutor(len(work)) as pool:
            threads = pool.map(follow, work)
            has_begun.wait()
            killed = cluster.kill_registry()
            list(threads)
        cluster.restart(killed)

    def write_all(self, cluster, writers, topics, login_of):
        self.under_kill(cluster, [[(f"{topic.name} is written", self.write, agent, login_of, topic)
                                   for topic in topics if topic.writer == name] for name, agent in writers.items()])

    def decode(self, cluster, topics):
        """A producer may repeat a record after a kill."""
        by_name = {topic.name: topic for topic in topics}
        for line in cluster.jackdaw("consume", *by_name, "--decode", "--json", "--exit-at-end").splitlines():
            record = json.loads(line)
            by_name[record["topic"]].records.append(record)
        for topic in topics:
            expected = [topic.name if topic.writer == "python" else None, topic.request["value"]]
            found = [[record.get("key_decoded"), record.get("value_decoded")] for record in topic.records]
            self.claims.check(f"consume --decode reads {topic.name}", len(found) >= len(topic.steps) and found == [expected] * len(found), found)
            self.claims.equal(f"{topic.name} has its IDs in the chosen places", {header for _, header in topic.steps},
                              {bool(record["headers"]) for record in topic.records})

    def values(self, reader, login, topics):
        return self.agents[reader].ask(op="read", login=login, topics={topic.name: len(topic.records) for topic in topics},
                                       types={topic.name: topic.request for topic in topics}, seconds=STEP_SECONDS)["values"]

    def read(self, reader, login, topics):
        topics = [topic for topic in topics if topic.records]
        values = self.values(reader, login, topics)
        for topic in topics:
            found = [value for value, record in zip(values[topic.name], topic.records, strict=True)
                     if cases.can_read(reader, topic.format, topic.case, bool(record["headers"]))]
            if found:
                self.claims.equal(f"{reader} reads {topic.name}", [topic.request["value"]] * len(found), found)
        return True

    def read_all(self, cluster, parts):
        """A part is a login and its topics."""
        self.under_kill(cluster, [[(f"{reader} reads", self.read, reader, login, topics) for login, topics in parts] for reader in self.agents])

    def check_ids(self, cluster, topics):
        with urllib.request.urlopen(f"{cluster.url}/schemas", timeout=60) as response:
            versions = json.load(response)
        ids = {subject: [v["id"] for v in versions if v["subject"] == subject] for subject in {v["subject"] for v in versions}}
        own = [topic for topic in topics if topic.case.strategy == "TopicNameStrategy"]
        self.claims.equal("repeated requests add no versions", [], [t.name for t in own if len(ids.get(t.request["subject"], ())) != 1])
        self.claims.equal("each ID has one schema", len({v["id"] for v in versions}), len({v["guid"] for v in versions}))
        for format in FORMATS:
            # Confluent's JavaScript serializers derive their own schemas, and their descriptors have the option json_name.
            found = {t.writer: ids.get(t.request["subject"]) for t in topics
                     if t.case is cases.NORMALIZED and t.format == format and t.writer != "javascript"}
            self.claims.check(f"with normalize, all clients get one ID for {format}", len(set(map(str, found.values()))) == 1, found)

    def check_missing_index(self, cluster, login):
        """KafkaJS's client writes Protobuf without the message index, which Confluent's clients cannot read."""
        topic = self.topic("plain", "kafkajs", "PROTOBUF", dataclasses.replace(cases.FLAT_CASE, name="no-index"))
        request = {"op": "write", "login": login, "mode": "register", "omits_index": True, **topic.request}
        cluster.jackdaw("topics", "create", topic.name, "-p", 1, "-c", "confluent.value.schema.validation=true")
        self.agents["kafkajs"].ask(**request)
        topic.case = dataclasses.replace(topic.case, steps=(("register", False),))
        self.decode(cluster, [topic])
        self.read("kafkajs", login, [topic])
        found = refusal(self.agents["kafkajs"], **request | {"topic": "plain.kafkajs.protobuf.flat", "subject": "plain.kafkajs.protobuf.flat-value"})
        self.claims.check("payload validation refuses Protobuf without the message index", "INVALID_RECORD" in found, found)

    def plain(self, cluster):
        writers = {**self.agents, "jackdaw": Command(cluster)}
        topics = self.topics("plain", writers, cases.CASES)
        logins = [cluster.login(), cluster.login(has_prefix=True)]
        self.create(cluster, topics)
        for login, part in zip(logins, (topics[::2], topics[1::2])):
            self.write_all(cluster, writers, part, lambda *_, login=login: login)
        self.decode(cluster, topics)
        self.read_all(cluster, [(logins[i % 2], [topic for topic in topics if topic.format == format]) for i, format in enumerate(FORMATS)])
        self.check_ids(cluster, topics)
        self.claims.attempt("Protobuf without the message index", self.check_missing_index, cluster, logins[0])
        for name, agent in self.agents.items():
            response = self.claims.attempt(f"{name} calls its methods", lambda agent=agent: agent.ask(op="admin", login=logins[0]))
            for claim, expected, found in response["claims"] if response else ():
                self.claims.equal(f"{name}: {claim}", expected, found)

    def grant(self, cluster, topics):
        """The usual ACLs. The linking writer may also register the references."""
        def options(names):
            return [word for name in names for word in ("--topic", name)]

        own = options(topic.name for topic in topics)
        references = options(sorted({name for topic in topics for file in topic.request["files"] for name in file["imports"]}))
        cluster.jackdaw("acls", "allow", "--principal", "writer", "--principal", "linking-writer", "--producer", *own)
        cluster.jackdaw("acls", "allow", "--principal", "reader", "--consumer", *own, "--group", "readers")
        cluster.jackdaw("acls", "allow", "--principal", "reader", "--operation", "Read", "--group", "readers-", "--prefixed")
        cluster.jackdaw("acls", "allow", "--principal", "linking-writer", "--operation", "Write", *references)

    def check_refusals(self, cluster, kind, topics):
        unknown = {key: "wrong" if key == "password" else value for key, value in cluster.login("writer").items() if key != "identity"}
        for name, agent in self.agents.items():
            topic = next(t for t in topics if t.writer == name and t.format == "PROTOBUF" and t.case is cases.REFERENCES)
            for claim, login, mode, code in (("without a valid login", unknown, "latest", "401"),
                                             ("without an ACL", cluster.login("stranger"), "latest", "403"),
                                             ("to register references without their ACLs", cluster.login("writer"), "register", "403")):
                found = refusal(agent, op="write", login=login, mode=mode, header=False, **topic.request)
                self.claims.check(f"{kind}: {name} is refused {claim}", re.search(rf"(^|[ (]){code}", found), found)

    def secure(self, cluster):
        kinds = ("basic", "token") if cluster.has_sasl else ("certificate",)
        topics = [topic for kind in kinds for topic in self.topics(kind, self.agents, [cases.REFERENCES] + [cases.FLAT_CASE] * (kind == "basic"))]
        self.grant(cluster, topics)
        self.create(cluster, topics)  # It waits for all brokers, so they have the ACLs, too.
        logins = {(kind, user): cluster.login(user, kind == "token") for kind in kinds for user in ("writer", "linking-writer", "reader")}

        def login_of(topic, mode):
            return logins[topic.name.split(".")[0], "linking-writer" if topic.case is cases.REFERENCES and mode == "register" else "writer"]

        self.write_all(cluster, self.agents, topics, login_of)
        self.decode(cluster, topics)
        self.read_all(cluster, [(logins[kind, "reader"], [topic for topic in topics if topic.name.startswith(kind)]) for kind in kinds])
        self.check_refusals(cluster, kinds[0], topics)
