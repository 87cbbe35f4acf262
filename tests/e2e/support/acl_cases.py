"""acl_cases.py -- the requests of acl_answers, and the rights of the users who send them.

A right is "[deny ]OPERATION TYPE[ NAME][ from HOST]". A name that ends with * is a prefix. A case is sent by these users:

    none       has no rights
    exact      has the rights of `needs`
    without-N  has all of them but the Nth
    deny-N     is allowed everything, and denied the Nth
    others     as the case lists them

The cluster has the topics a, b and c; the classic groups g and h, with offsets of a and b; the consumer group k, which is assigned a and b;
the transactional IDs t and u, whose transactions have a and b; and a delegation token of User:owner. Nothing is named x or y. Every user may
describe c. Cases that list resources come first, because later ones change the cluster."""

import collections

import kafka_wire as wire
from acl_wire import APIS

EVERYTHING = ["All cluster", *(f"All {kind} *" for kind in ("topic", "group", "txn", "token", "user"))]
UNKNOWN_IDS = {name: name.encode() * 16 for name in "xy"}
PRODUCER = dict(producer_id=1 << 40, producer_epoch=0)  # Never assigned.
TRANSACTIONAL = 0x10
TOPIC, BROKER, BROKER_LOGGER, GROUP = 2, 4, 8, 32  # Types of configuration resources.

# `request` is a function of the scene. `shows` names the arrays without error codes that the transcript includes.
Case = collections.namedtuple("Case", "api title versions users request shows")
CASES = []


def case(api, title, needs, request, versions=None, others=None, shows=(), only_others=False):
    users = {"none": [], **({"exact": needs} if needs else {})}
    for n, right in enumerate(needs, 1):
        if len(needs) > 1:
            users[f"without-{n}"] = [other for other in needs if other != right]
        users[f"deny-{n}"] = [*EVERYTHING, f"deny {right}"]
    users = {**({} if only_others else users), **(others or {})}
    versions = [v for v in APIS[api].versions if versions is None or v in versions]
    CASES.append(Case(api, f"{api}: {title}" if title else api, versions, users, request if callable(request) else lambda _: request, shows))


def mixed(api, title, rights, request, versions=None, others=None, shows=()):
    """One user, who lacks the right for a part of the request."""
    case(api, title, [], request, versions, {"some": rights, **(others or {})}, shows, only_others=True)


def since(version):
    return range(version, 100)


def named(s, names, key="name", **fields):
    """Topics with both name and ID. The version selects one of them."""
    return [{key: name, "topic_id": s.ids[name], **fields} for name in names]


def topics(names, key="name", **fields):
    return [{key: name, **fields} for name in names]


def topic_cases(api, operation, request, before=(), versions=None):
    """`request(scene, names)`. b is denied, x is unknown and allowed, y is unknown and denied."""
    case(api, "", [*before, f"{operation} topic a"], lambda s: request(s, "a"), versions)
    mixed(api, "b, a, x, y", [*before, f"{operation} topic a", f"{operation} topic x"], lambda s: request(s, "baxy"), versions)


# ---- The semantics of ACLs.

case("Metadata", "operations of a", [], dict(topics=topics("a"), include_topic_authorized_operations=True), [13], {
    **{operation: [f"{operation} topic a"] for operation in ("Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "All")},
    "AlterConfigs+Describe": ["AlterConfigs topic a", "Describe topic a"],
    "wildcard": ["Read topic *"],
    "prefix": ["Write topic a*"],
    "longer-prefix": ["Write topic aa*"],
    "other-type": ["All group a"],
    "deny-Read": ["Read topic a", "deny Read topic a"],
    "deny-Describe": ["Read topic a", "deny Describe topic a*"],
    "deny-All": ["All topic a", "deny All topic *"],
    "host": ["Read topic a from 127.0.0.1", "Write topic a from 127.0.0.2"],
    "range": ["Read topic a from 127.0.0.0/31", "Write topic a from 127.0.0.2/31", "Delete topic a from ::/0", "Alter topic a from 0.0.0.0/0"],
    "deny-range": ["All topic a", "deny Read topic a from 127.9.9.9/8", "deny Write topic a from 10.0.0.0/8"],
})

# ---- Lists and authorized operations.

CLUSTER_USERS = {"Alter": ["Alter cluster"], "Create": ["Create cluster"], "all": EVERYTHING}
case("ApiVersions", "", [], dict(client_software_name="wire", client_software_version="1"))
case("DescribeCluster", "", ["Describe cluster"], dict(include_cluster_authorized_operations=True), others=CLUSTER_USERS)
case("Metadata", "operations of the cluster", ["Describe cluster"], dict(topics=[], include_cluster_authorized_operations=True), [8, 10], CLUSTER_USERS)
case("Metadata", "all topics", ["Describe topic a"], dict(topics=None), since(1))
case("Metadata", "no topics, which means all", ["Describe topic a"], dict(topics=[]), [0])
case("Metadata", "", ["Describe topic a"], dict(topics=topics("a")))
mixed("Metadata", "b, a, x, y", ["Read topic a", "Read topic x"],
      dict(topics=topics("baxy"), allow_auto_topic_creation=False, include_topic_authorized_operations=True), since(4))
mixed("Metadata", "IDs of b, a, x", ["Describe topic a"], lambda s: dict(topics=[dict(t, name=None) for t in named(s, "bax")]), since(12))
case("Metadata", "automatic creation, with an invalid name", ["Describe topic x!", "Create topic x!"], dict(topics=topics(["x!"])),
     others={"cluster": ["Describe topic x!", "Create cluster"]})
topic_cases("DescribeTopicPartitions", "Describe", lambda s, names: dict(topics=topics(names)))
case("DescribeTopicPartitions", "all topics", ["Describe topic a"], {})
mixed("DescribeTopicPartitions", "all topics, a page of one", ["Describe topic a"], dict(response_partition_limit=1))
mixed("DescribeTopicPartitions", "all topics, from b", ["Describe topic a"], dict(cursor=dict(topic_name="b")))
mixed("DescribeTopicPartitions", "a, b, c, from b", [], dict(topics=topics("abc"), cursor=dict(topic_name="b", partition_index=1)))
case("ListGroups", "", ["Describe group g"], {}, others={"cluster": ["Describe cluster"], "deny-both": [*EVERYTHING, "deny Describe cluster", "deny Describe group g"]},
     shows=["groups"])
case("DescribeGroups", "", ["Describe group g"], dict(groups=["g"]))
mixed("DescribeGroups", "h, g", ["Read group g"], dict(groups=["h", "g"], include_authorized_operations=True), others={"all": EVERYTHING})
case("ConsumerGroupDescribe", "", ["Describe group k", "Describe topic a", "Describe topic b"], dict(group_ids=["k"], include_authorized_operations=True))
mixed("ConsumerGroupDescribe", "h, k", ["Read group k", "Read topic *"], dict(group_ids=["h", "k"]))
case("ListTransactions", "", ["Describe txn t"], {}, others={"cluster": ["All cluster"]}, shows=["transaction_states"])
case("DescribeTransactions", "", ["Describe txn t", "Describe topic a"], dict(transactional_ids=["t"]), shows=["topics"])
mixed("DescribeTransactions", "u, t", ["Write txn t"], dict(transactional_ids=["u", "t"]), shows=["topics"])


def offset_fetch(groups, rows):
    old = None if rows is None else [dict(name=row["name"], partition_indexes=[0]) for row in rows]
    return dict(group_id=groups[-1], topics=old, groups=[dict(group_id=group, topics=rows) for group in groups])


topic_cases("OffsetFetch", "Describe", lambda s, names: offset_fetch("g", named(s, names, partition_indexes=[0])), ["Describe group g"])
case("OffsetFetch", "all topics", ["Describe group g", "Describe topic a"], offset_fetch("g", None), since(2))
mixed("OffsetFetch", "b, a of h, g", ["Read group g", "Read topic a"], lambda s: offset_fetch("hg", named(s, "ba", partition_indexes=[0])), since(8))
case("DescribeDelegationToken", "", ["DescribeTokens user User:owner"], dict(owners=None), others={"token": ["Describe token *"]}, shows=["tokens"])

# ---- Records.


def produce(s, names, transactional_id=None, **batch):
    return dict(transactional_id=transactional_id, acks=1, timeout_ms=10000,
                topic_data=named(s, names, partition_data=[dict(index=0, records=wire.batch([b"v"], **batch))]))


def fetch(s, names, replica_id=-1):
    return dict(replica_id=replica_id, replica_state=dict(replica_id=replica_id) if replica_id >= 0 else {},
                topics=named(s, names, "topic", partitions=[dict(partition=0, partition_max_bytes=1)]))


def list_offsets(names, replica_id=-1):
    return dict(replica_id=replica_id, timeout_ms=10000, topics=topics(names, partitions=[dict(timestamp=-2)]))


def epochs(names, replica_id=-1):
    return dict(replica_id=replica_id, topics=topics(names, "topic", partitions=[dict(partition=0)]))


topic_cases("Produce", "Write", produce)
case("Produce", "a transactional batch for x", ["Write txn t", "Write topic x"], lambda s: produce(s, "x", "t", attributes=TRANSACTIONAL, sequence=0, **PRODUCER),
     range(13))
mixed("Produce", "a transactional batch without an ID", EVERYTHING, lambda s: produce(s, "a", attributes=TRANSACTIONAL, sequence=0, **PRODUCER))
mixed("Produce", "an ID without a transactional batch", ["Write topic a"], lambda s: produce(s, "a", "t"))
topic_cases("Fetch", "Read", fetch)
case("Fetch", "as a replica", [], lambda s: fetch(s, "a", 7), others={"Read": ["Read topic a"], "deny": [*EVERYTHING, "deny ClusterAction cluster"]})
mixed("Fetch", "as a replica, with ClusterAction", ["ClusterAction cluster"], lambda s: fetch(s, "x", 7), [12])
case("Fetch", "as a debugging consumer", ["Read topic a"], lambda s: fetch(s, "a", -2), [4, 14])
topic_cases("ListOffsets", "Describe", lambda s, names: list_offsets(names))
case("ListOffsets", "of x, as a replica", ["Describe topic x"], list_offsets("x", 7), [1, 11], {"cluster": ["ClusterAction cluster"]})
topic_cases("OffsetForLeaderEpoch", "Describe", lambda s, names: epochs(names), versions=since(2))
for title, replica_id in (("as a consumer", -1), ("as a replica", 7)):
    mixed("OffsetForLeaderEpoch", title, ["ClusterAction cluster"], epochs("a", replica_id), since(3), {"topic": ["Describe topic a"], "none": []})
topic_cases("DeleteRecords", "Delete", lambda s, names: dict(topics=topics(names, partitions=[dict(offset=0)]), timeout_ms=10000))
topic_cases("DescribeProducers", "Read", lambda s, names: dict(topics=topics(names, partition_indexes=[0])))

# ---- Groups. No request has the ID of a member.

MEMBER = dict(group_id="g", member_id="m")
case("FindCoordinator", "a group", ["Describe group g"], dict(key="g", coordinator_keys=["g"]))
case("FindCoordinator", "a transactional ID", ["Describe txn t"], dict(key="t", key_type=1, coordinator_keys=["t"]), since(1))
mixed("FindCoordinator", "h, g", ["Read group g"], dict(coordinator_keys=["h", "g"]), since(4))
case("JoinGroup", "", ["Read group g"], dict(MEMBER, session_timeout_ms=10000, protocol_type="consumer", protocols=[dict(name="range")]))
case("SyncGroup", "", ["Read group g"], dict(MEMBER, protocol_type="consumer", protocol_name="range"))
case("Heartbeat", "", ["Read group g"], MEMBER)
case("LeaveGroup", "", ["Read group g"], dict(MEMBER, members=[dict(member_id="m")]))
case("ConsumerGroupHeartbeat", "", ["Read group k", "Describe topic a"], dict(group_id="k", member_id="m", member_epoch=1, subscribed_topic_names=["a", "c"]))
mixed("ConsumerGroupHeartbeat", "an expression", ["Read group k"], dict(group_id="k", member_id="m", member_epoch=1, subscribed_topic_regex="a"), [1])
TOPOLOGY = dict(subtopologies=[dict(source_topics=["c"], state_changelog_topics=[dict(name="a")])])
case("StreamsGroupHeartbeat", "", ["Read group x", "Describe topic a"], dict(group_id="x", member_id="m", member_epoch=1, topology=TOPOLOGY))
case("StreamsGroupTopologyDescriptionUpdate", "", ["Read group x"], dict(group_id="x"))
case("StreamsGroupDescribe", "", ["Describe group x"], dict(group_ids=["x"]))
mixed("StreamsGroupDescribe", "y, x", ["Describe group x"], dict(group_ids=["y", "x"]))
topic_cases("OffsetCommit", "Read", lambda s, names: dict(group_id="g", topics=named(s, names, partitions=[{}])), ["Read group g"])
topic_cases("OffsetDelete", "Read", lambda s, names: dict(group_id="g", topics=topics(names, partitions=[{}])), ["Delete group g"])
mixed("OffsetDelete", "an unknown group", ["Delete group x"], dict(group_id="x", topics=topics("a", partitions=[{}])))

# ---- Share groups. s has a member with a and b. e and f have none.

SHARE_STATE = dict(group_id="s", topics=[dict(topic_id=UNKNOWN_IDS["x"], partitions=[{}])])


def share_offsets(groups, names):
    return dict(groups=[dict(group_id=group, topics=names and topics(names, "topic_name", partitions=[0])) for group in groups])


case("ShareGroupHeartbeat", "", ["Read group s", "Describe topic a"],
     lambda s: dict(group_id=s.share_group(), member_id="m", member_epoch=1, subscribed_topic_names=["a", "c"]))
case("ShareGroupDescribe", "", ["Describe group s", "Describe topic a", "Describe topic b"], dict(group_ids=["s"], include_authorized_operations=True))
mixed("ShareGroupDescribe", "h, s", ["Read group s", "Read topic *"], dict(group_ids=["h", "s"]))
topic_cases("DescribeShareGroupOffsets", "Describe", lambda s, names: share_offsets("s", names), ["Describe group s"])
case("DescribeShareGroupOffsets", "all topics", ["Describe group s", "Describe topic a"], share_offsets("s", None))
mixed("DescribeShareGroupOffsets", "b, a of h, s", ["Read group s", "Read topic a"], share_offsets("hs", "ba"))
topic_cases("AlterShareGroupOffsets", "Read", lambda s, names: dict(group_id="e", topics=topics(names, "topic_name", partitions=[{}])), ["Read group e"])
topic_cases("DeleteShareGroupOffsets", "Read", lambda s, names: dict(group_id="f", topics=topics(names, "topic_name")), ["Delete group f"])
for verb in ("Initialize", "Read", "Write", "Delete"):
    case(f"{verb}ShareGroupState", "", ["ClusterAction cluster"], SHARE_STATE)
case("ReadShareGroupStateSummary", "", ["ClusterAction cluster"], SHARE_STATE)
case("DeleteGroups", "", ["Delete group x"], dict(groups_names=["x"]))
mixed("DeleteGroups", "h, x", ["Delete group x"], dict(groups_names=["h", "x"]))

# ---- Transactions. No request has a valid producer ID or timeout.

case("InitProducerId", "transactional", ["Write txn t"], dict(transactional_id="t", transaction_timeout_ms=-1))
case("InitProducerId", "idempotent", ["IdempotentWrite cluster"], dict(transactional_id=None))
case("InitProducerId", "idempotent, by a right for topics", [], dict(transactional_id=None), [5], only_others=True, others={
    "literal": ["Write topic x"],
    "prefix": ["All topic x*", "deny Write topic xy*", "deny Write topic x"],
    "Read": ["Read topic *"],
    "deny-literal": ["Write topic x", "deny Write topic x"],
    "deny-prefix": ["Write topic xy", "Write topic xz*", "deny All topic x*"],
    "deny-wildcard": ["Write topic x", "deny Write topic *"],
    "other-host": ["Write topic x from 10.0.0.0/8"],
})
topic_cases("AddPartitionsToTxn", "Write", lambda s, names: dict(PRODUCER, transactional_id="t", topics=topics(names, partitions=[0, 9] if "b" in names else [0])),
            ["Write txn t"], range(4))
case("AddPartitionsToTxn", "of a broker", ["ClusterAction cluster"],
     dict(transactions=[dict(PRODUCER, transactional_id="t", verify_only=True, topics=topics("a", partitions=[0]))]), since(4))
case("AddOffsetsToTxn", "", ["Write txn t", "Read group g"], dict(PRODUCER, transactional_id="t", group_id="g"))
case("EndTxn", "", ["Write txn t"], dict(PRODUCER, transactional_id="t"))
topic_cases("TxnOffsetCommit", "Read", lambda s, names: dict(PRODUCER, transactional_id="t", group_id="g", topics=named(s, names, partitions=[{}])),
            ["Write txn t", "Read group g"])
case("WriteTxnMarkers", "", ["ClusterAction cluster"], dict(markers=[dict(PRODUCER, topics=topics("x", partitions=[0]))]),
     others={"Alter": ["Alter cluster"], "deny-both": [*EVERYTHING, "deny Alter cluster", "deny ClusterAction cluster"]})

# ---- Configurations.

for api, operation, more in (("DescribeConfigs", "DescribeConfigs", {}), ("AlterConfigs", "AlterConfigs", dict(validate_only=True)),
                             ("IncrementalAlterConfigs", "AlterConfigs", dict(validate_only=True))):
    resources = [dict(resource_type=kind, resource_name=name) for kind, name in ((TOPIC, "a"), (BROKER, ""), (GROUP, "g"))]
    if api == "AlterConfigs":  # Apache Kafka refuses to remove this default.
        resources[1]["configs"] = [dict(name="min.insync.replicas", value="1")]
    case(api, "", [f"{operation} topic a", f"{operation} cluster", f"{operation} group g"], dict(more, resources=resources))
    mixed(api, "b, a, x, y", ["AlterConfigs topic a", "AlterConfigs topic x"], dict(more, resources=topics("baxy", "resource_name", resource_type=TOPIC)))
    if api != "AlterConfigs":
        case(api, "loggers", [], dict(more, resources=[dict(resource_type=BROKER_LOGGER, resource_name="1")]))
case("ListConfigResources", "", ["DescribeConfigs cluster"], dict(resource_types=[TOPIC]))

# ---- The cluster. No request changes it, except for a harmless ACL and tokens.

NO_ACL = dict(resource_type_filter=TOPIC, resource_name_filter="y", principal_filter=None, host_filter=None, operation=1, permission_type=1)
OTHER_CLUSTER = dict(cluster_id="A" * 22, voter_id=77, voter_directory_id=UNKNOWN_IDS["x"])
for api, operation, request in (
    ("DescribeAcls", "Describe", NO_ACL),
    ("CreateAcls", "Alter", dict(creations=[dict(resource_type=TOPIC, resource_name="z", principal="User:z", host="*", operation=3, permission_type=3)] * 2)),
    ("DeleteAcls", "Alter", dict(filters=[NO_ACL] * 2)),
    ("DescribeClientQuotas", "DescribeConfigs", {}),
    ("AlterClientQuotas", "AlterConfigs", dict(validate_only=True, entries=[dict(entity=[dict(entity_type="user", entity_name="z")],
                                                                                 ops=[dict(key="producer_byte_rate", remove=True)])])),
    ("DescribeUserScramCredentials", "Describe", dict(users=topics("xy"))),
    ("AlterUserScramCredentials", "Alter", dict(deletions=topics("yxy", mechanism=1))),
    ("DescribeLogDirs", "Describe", dict(topics=[])),
    ("AlterReplicaLogDirs", "Alter", dict(dirs=[dict(path="/x", topics=topics("ab", partitions=[0]))])),
    ("ElectLeaders", "Alter", dict(topic_partitions=topics("a", "topic", partitions=[0]))),
    ("AlterPartitionReassignments", "Alter", dict(topics=topics("a", partitions=[{}]))),
    ("ListPartitionReassignments", "Describe", dict(topics=topics("a", partition_indexes=[0]))),
    ("DescribeQuorum", "Describe", dict(topics=topics(["__cluster_metadata"], "topic_name", partitions=[{}]))),
    ("UpdateFeatures", "Alter", dict(feature_updates=[dict(feature="x", max_version_level=1)])),
    ("UnregisterBroker", "Alter", dict(broker_id=77)),
    ("AddRaftVoter", "Alter", dict(OTHER_CLUSTER, listeners=[dict(name="CONTROLLER", host="127.0.0.1", port=1)])),
    ("RemoveRaftVoter", "Alter", OTHER_CLUSTER),
):
    case(api, "", [f"{operation} cluster"], request)
case("ElectLeaders", "all partitions", [], dict(topic_partitions=None))
case("CreateDelegationToken", "for oneself", [], dict(owner_principal_type=None, owner_principal_name=None, max_lifetime_ms=-1))
case("CreateDelegationToken", "for another user", ["CreateTokens user User:z"], dict(owner_principal_type="User", owner_principal_name="z", max_lifetime_ms=-1), [3])
case("RenewDelegationToken", "", [], dict(hmac=b"x"))
case("ExpireDelegationToken", "", [], dict(hmac=b"x"))

# ---- Topics.


def creations(names):
    return dict(topics=topics(names, num_partitions=1, replication_factor=1), validate_only=True)


def deletions(names):
    return dict(topic_names=list(names), topics=topics(names), timeout_ms=10000)


def deletions_by_id(s, names):
    return dict(topics=[dict(t, name=None) for t in named(s, names)], timeout_ms=10000)


case("CreateTopics", "", ["Create topic x", "DescribeConfigs topic x"], creations("x"),
     others={"cluster": ["Create cluster"], "deny-both": [*EVERYTHING, "deny Create cluster", "deny Create topic x"]})
mixed("CreateTopics", "b, a, x, y", ["Create topic a", "All topic x"], creations("baxy"))
topic_cases("CreatePartitions", "Alter", lambda s, names: dict(topics=topics(names, count=2, assignments=None), validate_only=True, timeout_ms=10000))
DELETERS = {"Describe": ["Describe topic v"], "cluster": ["Delete cluster"], "all-cluster": ["All cluster"], "deny-both": [*EVERYTHING, "deny Delete cluster", "deny Delete topic v"],
            "deny-Describe": ["Delete topic v", "deny Describe topic v"]}
mixed("DeleteTopics", "b, a, x, y", ["Describe topic a", "Describe topic x"], deletions("baxy"))
mixed("DeleteTopics", "IDs of b, a, x", ["Describe topic a"], lambda s: deletions_by_id(s, "bax"), [6])
case("DeleteTopics", "", ["Delete topic v"], lambda s: deletions(s.create("v")), [6], DELETERS)
case("DeleteTopics", "by ID", ["Delete topic v"], lambda s: deletions_by_id(s, s.create("v")), [6], DELETERS)

# ---- Jackdaw's own APIs. The only deleted topics are named v.

case("DescribeShares", "", ["Describe group s", "Describe topic a"], lambda s: dict(group_id=s.fetching_group()), shows=("groups", "partitions"))
case("DescribeFeatures", "", [], {})
case("DescribeFeatures", "with nodes", ["Describe cluster"], dict(include_nodes=True))
case("RestoreTopics", "list", ["Describe topic x"], dict(action=0, topics=topics("x")))
case("RestoreTopics", "list all", [], dict(action=0))
for title, action, needs in (("restore", 1, ["Create topic x"]), ("purge", 2, ["Delete topic x"]), ("replace", 3, ["Create topic x", "Delete topic x"])):
    case("RestoreTopics", title, needs, dict(action=action, topics=topics("x")), only_others=True,
         others={"none": [], "exact": needs, "Describe": ["Describe topic x", *needs[:-1]]})
for api in ("DescribeEvents", "DescribeBalance", "DescribeNode", "DescribeActivity"):
    case(api, "", ["Describe cluster"], {})
mixed("DescribeEvents", "of a topic", ["Describe cluster"], dict(topic="b"), others={"exact": ["Describe cluster", "Describe topic b"]})
case("ReadQuarantine", "", ["Read topic x"], dict(topic="x", id="1-00000000"))
case("DropQuarantine", "", ["Delete topic x"], dict(topic="x", id="1-00000000"))
case("RestoreBackup", "", ["Alter cluster"], {})
case("DescribeMirrors", "", ["Describe cluster"], {})
for api, fields in (("AlterMirror", dict(action=2)), ("SyncMirror", {}), ("QuerySource", dict(api_key=18))):
    case(api, "", ["Alter cluster"], dict(name="x", **fields))
case("CallRegistry", "", [], dict(method="GET", target="/subjects", timeout_ms=10000))
case("DescribeClientMetrics", "", ["Describe cluster"], {})
case("DescribeTiers", "", [], {})
case("DescribeTiers", "with the store", ["Describe cluster"], dict(include_store=True))
case("DescribeTiers", "with a check", ["Alter cluster"], dict(check_store=True))
case("GetTelemetrySubscriptions", "", [], {})
case("PushTelemetry", "", [], dict(client_instance_id=UNKNOWN_IDS["x"]))
case("UnregisterController", "", ["Alter cluster"], dict(controller_id=-1))
