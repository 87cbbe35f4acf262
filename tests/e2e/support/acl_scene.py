"""acl_scene.py -- prepares a cluster for the cases of acl_cases.py, sends them, and writes each response as one line.

A line lists the results of a response in sorted order, as PATH=CODE. The path has the names and numbers that identify the result; #a is
the ID of topic a. The top level has an empty path, and is omitted if it reports no error. Authorized operations follow in brackets. A
result that access control creates (REFUSALS) also shows every field that does not have its default value. The message of
CLUSTER_AUTHORIZATION_FAILED is <text>, because Apache Kafka's contains the request."""

import functools
import json
import os
import re

from acl_cases import CASES, UNKNOWN_IDS
from acl_wire import APIS, NO_ID, SCHEMAS
from rig import until
from transcript import ranges

TRANSCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "security", "acl_answers.txt")
OWN_KEYS = 10000  # Apache Kafka has no API from this key on.
# Their responses are in OWN, too. Kafka serves the first two only with a plugin, and its controllers register.
UNRECORDED = {"GetTelemetrySubscriptions", "PushTelemetry", "UnregisterController"}
# Each login sends the first two. Only nodes send the others.
WITHOUT_CASE = {"SaslHandshake", "SaslAuthenticate", "ReplicaHello", "ReplicaStart", "CopyOffsets", "ForwardCertificate"}
WITHOUT_CASE |= {"ShareFetch", "ShareAcknowledge"}  # They need a session: protocol/share_delivery tests their ACLs.
EXPRESSION = "ConsumerGroupHeartbeat: the assignment of [ab], by some"
CLUSTER_AUTHORIZATION_FAILED = 31
REFUSALS = (29, 30, CLUSTER_AUTHORIZATION_FAILED, 53, 55, 65)
OPERATIONS = ["", "", "All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs",
              "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"]
TYPES = {"topic": 2, "group": 3, "cluster": 4, "txn": 5, "token": 6, "user": 7}
KEYS = ("name", "topic", "topic_name", "topic_id", "group_id", "transactional_id", "key", "resource_name", "user", "feature", "principal_name",
        "index", "partition", "partition_id", "partition_index")
UNCOMPARED = ("error_code", "aborted_transactions")  # Beside an error, the list may be null or empty.
LITERAL, PREFIXED, DENY, ALLOW = 3, 4, 2, 3

# Cases share a user if they need the same rights.
USERS = {rights: f"u{n}" for n, rights in enumerate(dict.fromkeys(tuple(sorted(rights)) for c in CASES for rights in c.users.values()))}
REGEX_USER = USERS.setdefault(("Describe topic a", "Read group r"), f"u{len(USERS)}")


def acl_of(user, right):
    deny, operation, kind, name, host = re.fullmatch(r"(deny )?(\w+) (\w+)(?: (\S+))?(?: from (\S+))?", right).groups()
    name = name or "kafka-cluster"
    is_prefix = name != "*" and name.endswith("*")
    return dict(resource_type=TYPES[kind], resource_name=name[:-1] if is_prefix else name, resource_pattern_type=PREFIXED if is_prefix else LITERAL,
                principal=f"User:{user}", host=host or "*", operation=OPERATIONS.index(operation), permission_type=DENY if deny else ALLOW)


ACLS = [acl_of("*", "Describe topic c"), *(acl_of(user, right) for rights, user in USERS.items() for right in rights)]


def codes(value):
    if isinstance(value, dict):
        return {value.get("error_code", 0), *codes(list(value.values()))} - {0}
    return {code for item in value for code in codes(item)} if isinstance(value, list) else set()


def has_code(schema):
    return any(f.name == "error_code" or (f.form == "A" and has_code(f.kind)) for f in SCHEMAS[schema])


class Line:
    """The line of one response."""

    def __init__(self, scene, case, user):
        self.shows, self.user, self.results = case.shows, user, []
        self.names = {topic_id: name for name, topic_id in scene.ids.items()}

    def key(self, values):
        parts = [values[key] for key in KEYS if values.get(key) not in (None, NO_ID)]
        is_refused = values.get("error_code") in REFUSALS
        if len(parts) > 1 and not is_refused:
            parts = parts[:1]
        return "".join(f"#{self.names.get(part, '?')}" if isinstance(part, bytes) else str(part) for part in parts)

    def details(self, fields, values):
        def text(name):
            is_free = name == "error_message" and values["error_code"] == CLUSTER_AUTHORIZATION_FAILED and values[name]
            return "<text>" if is_free else json.dumps(values[name], default=bytes.hex, separators=(",", ":")).replace(f'"{self.user}"', "<user>")

        return [f"{f.name}={text(f.name)}" for f in fields if f.name not in (*KEYS, *UNCOMPARED) and values[f.name] != f.default]

    def add(self, schema, values, path):
        if str(values.get("name")).startswith("__"):
            return
        fields = [f for f in SCHEMAS[schema] if f.name in values]
        lists = [f for f in fields if f.form == "A" and (f.name in self.shows or has_code(f.kind))]
        code = values.get("error_code")
        notes = [" ".join(name for bit, name in enumerate(OPERATIONS) if value >> bit & 1) or "nothing"
                 for name, value in values.items() if name.endswith("authorized_operations") and value >= 0]
        if values.get("next_cursor"):
            notes.append("next {topic_name}/{partition_index}".format(**values["next_cursor"]))
        if values.get("topic_config_error_code"):
            notes.append("configs={topic_config_error_code} {configs} {num_partitions} {replication_factor}".format(**values))
        if code in REFUSALS:
            notes += self.details([f for f in fields if f not in lists], values)
        is_leaf = not any(values[f.name] for f in lists)
        if code or notes or (path and is_leaf):
            self.results.append(f"{'/'.join(path)}={code or 0}" + (f"[{' '.join(notes)}]" if notes else ""))
        for f in lists:
            for item in values[f.name] or []:
                self.add(f.kind, item, [*path, self.key(item) or "-"])

    def text(self):
        return "; ".join(sorted(self.results)) or "=0"


class Scene:
    """`connect(user)` returns something with the method ask() of acl_wire.Client."""

    def __init__(self, connect):
        self.connect, self.clients, self.ids = connect, {}, dict(UNKNOWN_IDS)

    def client(self, user="admin"):
        if user not in self.clients:
            self.clients[user] = self.connect(user)
        return self.clients[user]

    def close(self):
        while self.clients:
            self.clients.popitem()[1].close()

    def admin(self, api, version=None, /, **values):
        """Repeats the request while the cluster is not ready for it."""
        last = {}

        def succeeds():
            last.update(self.client().ask(api, version, **values))
            return not codes(last)

        try:
            until(f"{api} succeeds", succeeds, 20)
        except AssertionError as error:
            raise AssertionError(f"{error}: {last}") from None
        return last

    def create(self, names):
        """Creates those of the topics that do not exist."""
        rows = [dict(name=name, num_partitions=1, replication_factor=1) for name in names]
        self.ids.update({t["name"]: t["topic_id"] for t in self.client().ask("CreateTopics", topics=rows)["topics"] if t["error_code"] == 0})
        return names

    def assignment(self, user, group, **subscription):
        """Joins a consumer group. Returns the topics of the first assignment."""
        request = dict(subscription, group_id=group, member_id="first", rebalance_timeout_ms=60000, topic_partitions=[])

        def poll():
            response = self.client(user).ask("ConsumerGroupHeartbeat", **request)
            assert not codes(response), response
            request["member_epoch"] = response["member_epoch"]
            return (response["assignment"] or {}).get("topic_partitions")

        assigned = {t["topic_id"] for t in until(f"group {group} has an assignment", poll)}
        return "; ".join(f"{name}=0" for name, topic_id in sorted(self.ids.items()) if topic_id in assigned)

    @functools.cache
    def share_group(self):
        """Creates the share groups s and f, after the cases that list groups."""
        request = dict(group_id="s", member_id="first", subscribed_topic_names=["a", "b"])
        until("group s has an assignment", lambda: len(self.admin("ShareGroupHeartbeat", **request)["assignment"]["topic_partitions"]) == 2)
        self.admin("AlterShareGroupOffsets", group_id="f", topics=[dict(topic_name="c", partitions=[{}])])
        return "s"

    @functools.cache
    def fetching_group(self):
        """The leader has the share-partition of s and a for as long as the session is open."""
        topics = [dict(topic_id=self.ids["a"], partitions=[{}])]
        self.admin("ShareFetch", group_id=self.share_group(), member_id="first", max_bytes=1, max_records=1, topics=topics)
        until("the leader has loaded it", lambda: self.admin("DescribeShares")["groups"])
        return "s"

    def prepare_security(self):
        self.admin("CreateAcls", creations=ACLS)
        self.admin("CreateDelegationToken", owner_principal_type="User", owner_principal_name="owner", max_lifetime_ms=-1)
        until("the broker has all ACLs and the token", lambda: self.admin("DescribeDelegationToken", owners=None)["tokens"])

    def prepare_data(self):
        self.create("abc")
        self.admin("ListOffsets", replica_id=-1, timeout_ms=10000, topics=[dict(name=name, partitions=[dict(timestamp=-1)]) for name in "abc"])
        for key_type in (0, 1):
            self.admin("FindCoordinator", key_type=key_type, coordinator_keys=["g"])
        for group in "gh":
            self.admin("OffsetCommit", 9, group_id=group, topics=[dict(name=name, partitions=[{}]) for name in "ab"])
        for name in "tu":
            producer = self.admin("InitProducerId", transactional_id=name, transaction_timeout_ms=600000)
            self.admin("AddPartitionsToTxn", 3, transactional_id=name, producer_id=producer["producer_id"], producer_epoch=producer["producer_epoch"],
                       topics=[dict(name=name, partitions=[0]) for name in "ab"])
        self.assignment("admin", "k", subscribed_topic_names=["a", "b"])

    def line(self, case, version, user):
        response = self.client(user).ask(case.api, version, **case.request(self))
        line = Line(self, case, user)
        line.add(APIS[case.api].response, response, [])
        return line.text()

    def play(self, cases):
        """Returns {"TITLE, by USER": {version: line}}."""
        return {f"{case.title}, by {label}": {version: self.line(case, version, USERS[tuple(sorted(rights))]) for version in case.versions}
                for case in cases for label, rights in case.users.items()}

    def play_expression(self):
        """An expression matches only the topics that the member may describe."""
        return {EXPRESSION: {1: self.assignment(REGEX_USER, "r", subscribed_topic_regex="[ab]")}}


def versions_text(rows):
    """{line: "0-3,5"} of {version: line}."""
    found = {}
    for first, last, line in ranges(rows):
        found.setdefault(line, []).append(str(first) if first == last else f"{first}-{last}")
    return {line: ",".join(parts) for line, parts in found.items()}


def write(responses):
    titles = {}
    for name, rows in responses.items():
        title, user = name.rsplit(", by ", 1)
        for line, versions in versions_text(rows).items():
            titles.setdefault(title, {}).setdefault((versions, line), []).append(user)
    for title, rows in titles.items():
        print(title)
        for (versions, line), users in rows.items():
            print(f"  {','.join(users)}  {versions}  {line}")


def parse(text):
    responses, title = {}, None
    for row in text.splitlines():
        if row.startswith(" "):
            users, versions, line = row.strip().split("  ", 2)
            numbers = [v for part in versions.split(",") for v in range(int(part.split("-")[0]), int(part.split("-")[-1]) + 1)]
            for user in users.split(","):
                responses.setdefault(f"{title}, by {user}", {}).update(dict.fromkeys(numbers, line))
        elif not row.startswith("#"):
            title = row
    return responses


# The responses to Jackdaw's own APIs, in the format of the transcript.
OWN = """
DescribeFeatures
  none  0  =0
DescribeFeatures: with nodes
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
RestoreTopics: list
  none,deny-1  0  x=29[error_message="Topic authorization failed."]
  exact  0  x=3
RestoreTopics: list all
  none  0  =0
""" + "".join(f"""RestoreTopics: {title}
  none,Describe  0  x=29[error_message="Topic authorization failed."]
  exact  0  x=3
""" for title in ("restore", "purge", "replace")) + "".join(f"""{api}
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
""" for api in ("DescribeEvents", "DescribeBalance", "DescribeNode", "DescribeActivity")) + """DescribeEvents: of a topic
  some  0  =29
  exact  0  =0
DescribeShares
  none,without-1,deny-1  0  =0
  exact  0  s/a=0
  without-2,deny-2  0  s=0
ReadQuarantine
  none,deny-1  0  =29
  exact  0  =91
DropQuarantine
  none,deny-1  0  =29
  exact  0  =91
RestoreBackup
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
DescribeClientMetrics
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
DescribeTiers
  none  0  =0
DescribeTiers: with the store
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
DescribeTiers: with a check
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
GetTelemetrySubscriptions
  none  0  =0
PushTelemetry
  none  0  =0
UnregisterController
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =136
CallRegistry
  none  0  =0
DescribeMirrors
  none,deny-1  0  =31[error_message=<text>]
  exact  0  =0
""" + "".join(f"""{api}
  none,deny-1  {versions}  =31[error_message=<text>]
  exact  {versions}  =91
""" for api, versions in (("AlterMirror", "0-1"), ("SyncMirror", "0"), ("QuerySource", "0")))


def expected():
    with open(TRANSCRIPT) as f:
        return parse(f.read() + OWN)
