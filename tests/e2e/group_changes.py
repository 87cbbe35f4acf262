"""group_changes.py -- scenarios of group_answers: groups that change their protocol, topics that come and go under a group, and
what groups of the consumer protocol are configured to. Epochs and generations are written as they are, since they are one sequence."""

import os
import struct
import time

KEEPS = dict(rebalance_timeout_ms=-1, subscribed_topic_names=None, topic_partitions=None)
ALL_OF_T = struct.pack(">hi", 0, 1) + b"\0\1t" + struct.pack(">iiii", 2, 0, 1, -1)  # ConsumerProtocolAssignment 0

SCENARIOS = []


def scenario(api, low, high):
    def add(function):
        SCENARIOS.append((api, low, high, function))
        return function

    return add


# ---- From one protocol to the other.


def classic(s, member="", **values):
    """A member of the classic protocol that has all of topic t."""
    member, generation = s.enter(version=5, member_id=member, **values)
    instance = values.get("group_instance_id")
    told = s.ask(
        None,
        "SyncGroup",
        version=3,
        member_id=member,
        generation_id=generation,
        group_instance_id=instance,
        assignments=[dict(member_id=member, assignment=ALL_OF_T)],
    )
    assert told["error_code"] == 0, told
    return member, generation


def describe(s, title):
    s.ask(title, "ConsumerGroupDescribe", version=1)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_and_back(s):
    member, generation = classic(s)
    s.ask("a consumer joins a group of the classic protocol", member_id="n")
    describe(s, "both are members")
    s.ask("the classic member beats", "Heartbeat", version=3, member_id=member, generation_id=generation)
    s.ask("and joins again", "JoinGroup", version=5, member_id=member)
    s.ask("the consumer leaves", member_id="n", member_epoch=-1, **KEEPS)
    s.ask("the classic member beats in its generation", "Heartbeat", version=3, member_id=member, generation_id=generation + 1)
    s.ask("and joins a group of the classic protocol", "JoinGroup", version=5, member_id=member)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_static(s):
    member, generation = classic(s, group_instance_id="i")
    s.ask("it comes back as a consumer", member_id="n", instance_id="i")
    describe(s, "as which it is a member")
    s.ask("who it was beats", "Heartbeat", version=3, member_id=member, generation_id=generation, group_instance_id="i")
    s.ask("it comes back as it was", "JoinGroup", version=5, group_instance_id="i")
    s.ask("the group", "DescribeGroups", version=5)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_static_of_two(s):
    member, generation = classic(s, group_instance_id="i")
    s.ask("a consumer joins", member_id="n", instance_id="j", subscribed_topic_names=["u"])
    s.ask("the classic member beats", "Heartbeat", version=3, member_id=member, generation_id=generation, group_instance_id="i")
    s.ask("and joins again", "JoinGroup", version=5, member_id=member, group_instance_id="i")
    s.ask("the consumer comes back as a classic member", "JoinGroup", version=5, group_instance_id="j")
    s.ask("the group", "DescribeGroups", version=5)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_empty(s):
    member, _ = classic(s)
    s.ask(None, "LeaveGroup", version=1, member_id=member)
    s.ask("a consumer joins where classic members were", member_id="n")
    s.ask("it leaves", member_id="n", member_epoch=-1, **KEEPS)
    describe(s, "nobody is left")
    told = s.ask(None, "JoinGroup", version=5)
    s.ask("a classic member joins where a consumer was", "JoinGroup", version=5, member_id=told["member_id"])


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_offsets(s):
    row = dict(partition_index=0, committed_offset=5, committed_leader_epoch=-1, committed_metadata=None)
    s.ask(None, "OffsetCommit", version=7, topics=[dict(name="t", partitions=[row])])
    s.ask("a consumer joins where offsets are", member_id="n")
    s.ask("it leaves", member_id="n", member_epoch=-1, **KEEPS)
    s.ask("and joins again", member_id="n")


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_strange(s):
    """What a member of the classic protocol has been given cannot be read, or is of another type."""
    s.steady()
    s.ask("a part that cannot be read", member_id="n")


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_other_type(s):
    s.steady(protocol_type="connect")
    s.ask("another type", member_id="n")


# ---- Topics that come and go.


def beats(s, epoch, title, until, **values):
    """What the member is told as soon as something comes of the change: by how much the epoch rises, how many partitions it has."""
    end = time.monotonic() + 30
    while True:
        told = s.ask(None, member_epoch=epoch, **{**KEEPS, **values})
        assert told["error_code"] == 0, told
        if until(told):
            break
        assert time.monotonic() < end, f"{title}: {told}"
        time.sleep(0.05)
    parts = sum(len(t["partitions"]) for t in (told["assignment"] or {"topic_partitions": []})["topic_partitions"])
    s.note(title, f"epoch {epoch} to {told['member_epoch']}, {'no news' if told['assignment'] is None else parts} of partitions")
    return told["member_epoch"]


def has_assignment(told):
    return told["assignment"] is not None


@scenario("ConsumerGroupHeartbeat", 0, 1)
def topic_to_come(s):
    topic = s.group + "-t"
    told = s.ask("it subscribes to a topic that is not", subscribed_topic_names=[topic])
    s.ask("it beats", member_epoch=told["member_epoch"], **KEEPS)
    s.world.create(topic)
    beats(s, told["member_epoch"], "the topic comes", has_assignment)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def topic_to_come_among_others(s):
    topic = s.group + "-t"
    told = s.ask("it subscribes to a topic that is, and one that is not", subscribed_topic_names=["t", topic])
    s.world.create(topic)
    beats(s, told["member_epoch"], "the topic comes", has_assignment)


@scenario("ConsumerGroupHeartbeat", 1, 1)
def topic_to_come_by_expression(s):
    topic = s.group + "-t"
    told = s.ask("an expression that no topic matches", subscribed_topic_names=None, subscribed_topic_regex=topic + ".*")
    s.world.create(topic)
    beats(s, told["member_epoch"], "the topic comes", has_assignment)


# ---- What groups are configured to.

GROUP, SET = 32, 0
CHANGES = [
    ("consumer.session.timeout.ms", "50000"),
    ("consumer.session.timeout.ms", "1"),
    ("consumer.session.timeout.ms", "x"),
    ("consumer.heartbeat.interval.ms", "14000"),
    ("share.auto.offset.reset", "earliest"),
    ("share.isolation.level", "read_committed"),
    ("streams.initial.rebalance.delay.ms", "0"),
    ("errors.deadletterqueue.topic.name", "x"),
    ("nonsense", "1"),
    ("", "1"),
]


@scenario("DescribeConfigs", 4, 4)
def configs(s):
    """Also of kinds of groups that a cluster has none of. What the broker of the transcript was started with is left out."""

    def rows():
        resource = dict(resource_type=GROUP, resource_name=s.group, configuration_keys=None)
        told = s.world.any().ask("DescribeConfigs", 4, resources=[resource], include_synonyms=True, include_documentation=False)
        assert told["results"][0]["error_code"] == 0, told
        return {c["name"]: c for c in told["results"][0]["configs"] if c["name"] != "consumer.assignment.interval.ms"}

    def note(title, row):
        synonyms = ", ".join(f"{y['name']}={y['value']} of {y['source']}" for y in row["synonyms"])
        s.note(title, f"{row['value']} of {row['config_source']}, type {row['config_type']}; {synonyms}")

    for name, row in sorted(rows().items()):
        note(name, row)
    for name, value in CHANGES:
        change = dict(name=name, config_operation=SET, value=value)
        resource = dict(resource_type=GROUP, resource_name=s.group, configs=[change])
        told = s.world.any().ask("IncrementalAlterConfigs", 1, resources=[resource], validate_only=False)
        s.note(f"{name}={value}", f"error {told['responses'][0]['error_code']}")
    s.until("all of it shows", lambda: rows()["errors.deadletterqueue.topic.name"]["value"] == "x")
    for name, row in sorted(rows().items()):
        if row["config_source"] == 8:
            note(f"{name}, changed", row)


# ---- Brokers that offer the classic protocol only.


def begin_without_consumers(cluster):
    for node in cluster.brokers:
        with open(os.path.join(cluster.dir, node, "server.properties"), "a") as f:
            f.write("group.coordinator.rebalance.protocols=classic\n")
    cluster.kill(*cluster.brokers)
    cluster.start(*cluster.brokers)


def without_consumers(tally, s):
    """As Apache Kafka 4.4 answers when it is started so."""
    told = s.ask(None, "ConsumerGroupHeartbeat")
    tally.equal("classic only: a heartbeat of the consumer protocol", (told["error_code"], told["error_message"]), (35, None))
    told = s.ask(None, "ConsumerGroupDescribe", groups=[s.group])["groups"][0]
    tally.equal("classic only: a description by the consumer protocol", (told["error_code"], told["error_message"]), (35, None))
    tally.equal("classic only: a group of the classic protocol", s.ask(None, "JoinGroup", version=3)["error_code"], 0)
