"""group_changes.py -- scenarios of group_answers: protocol migration, creation and deletion of subscribed topics, and group configuration.
Epochs and generations are recorded unchanged, because they are one sequence."""

import os
import struct
import time

UNCHANGED = dict(rebalance_timeout_ms=-1, subscribed_topic_names=None, topic_partitions=None)
ALL_OF_T = struct.pack(">hi", 0, 1) + b"\0\1t" + struct.pack(">iiii", 2, 0, 1, -1)  # ConsumerProtocolAssignment 0

SCENARIOS = []


def scenario(api, low, high):
    def add(function):
        SCENARIOS.append((api, low, high, function))
        return function

    return add


# ---- Protocol migration.


def classic(s, member="", **values):
    """A member of the classic protocol that has all of topic t."""
    member, generation = s.enter(version=5, member_id=member, **values)
    instance = values.get("group_instance_id")
    response = s.ask(
        None,
        "SyncGroup",
        version=3,
        member_id=member,
        generation_id=generation,
        group_instance_id=instance,
        assignments=[dict(member_id=member, assignment=ALL_OF_T)],
    )
    assert response["error_code"] == 0, response
    return member, generation


def describe(s, title):
    s.ask(title, "ConsumerGroupDescribe", version=1)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_and_back(s):
    member, generation = classic(s)
    s.ask("a consumer joins a group of the classic protocol", member_id="n")
    describe(s, "both are members")
    s.ask("the classic member sends a heartbeat", "Heartbeat", version=3, member_id=member, generation_id=generation)
    s.ask("and joins again", "JoinGroup", version=5, member_id=member)
    s.ask("the consumer leaves", member_id="n", member_epoch=-1, **UNCHANGED)
    s.ask("the classic member sends a heartbeat in its generation", "Heartbeat", version=3, member_id=member, generation_id=generation + 1)
    s.ask("and joins a group of the classic protocol", "JoinGroup", version=5, member_id=member)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_static(s):
    member, generation = classic(s, group_instance_id="i")
    s.ask("it comes back as a consumer", member_id="n", instance_id="i")
    describe(s, "as which it is a member")
    s.ask("a heartbeat with its old member ID", "Heartbeat", version=3, member_id=member, generation_id=generation, group_instance_id="i")
    s.ask("it comes back as it was", "JoinGroup", version=5, group_instance_id="i")
    s.ask("the group", "DescribeGroups", version=5)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_static_of_two(s):
    member, generation = classic(s, group_instance_id="i")
    s.ask("a consumer joins", member_id="n", instance_id="j", subscribed_topic_names=["u"])
    s.ask("the classic member sends a heartbeat", "Heartbeat", version=3, member_id=member, generation_id=generation, group_instance_id="i")
    s.ask("and joins again", "JoinGroup", version=5, member_id=member, group_instance_id="i")
    s.ask("the consumer comes back as a classic member", "JoinGroup", version=5, group_instance_id="j")
    s.ask("the group", "DescribeGroups", version=5)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_empty(s):
    member, _ = classic(s)
    s.ask(None, "LeaveGroup", version=1, member_id=member)
    s.ask("a consumer joins where classic members were", member_id="n")
    s.ask("it leaves", member_id="n", member_epoch=-1, **UNCHANGED)
    describe(s, "nobody is left")
    response = s.ask(None, "JoinGroup", version=5)
    s.ask("a classic member joins where a consumer was", "JoinGroup", version=5, member_id=response["member_id"])


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_offsets(s):
    row = dict(partition_index=0, committed_offset=5, committed_leader_epoch=-1, committed_metadata=None)
    s.ask(None, "OffsetCommit", version=7, topics=[dict(name="t", partitions=[row])])
    s.ask("a consumer joins where offsets are", member_id="n")
    s.ask("it leaves", member_id="n", member_epoch=-1, **UNCHANGED)
    s.ask("and joins again", member_id="n")


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_strange(s):
    """The assignment of a classic member is unreadable, or has another protocol type."""
    s.steady()
    s.ask("a part that cannot be read", member_id="n")


@scenario("ConsumerGroupHeartbeat", 0, 1)
def migrate_other_type(s):
    s.steady(protocol_type="connect")
    s.ask("another type", member_id="n")


# ---- Topic creation and deletion.


def beats(s, epoch, title, until, **values):
    """Records the first response that reflects the change: the epoch increase, and the number of assigned partitions."""
    end = time.monotonic() + 30
    while True:
        response = s.ask(None, member_epoch=epoch, **{**UNCHANGED, **values})
        assert response["error_code"] == 0, response
        if until(response):
            break
        assert time.monotonic() < end, f"{title}: {response}"
        time.sleep(0.05)
    parts = sum(len(t["partitions"]) for t in (response["assignment"] or {"topic_partitions": []})["topic_partitions"])
    s.note(title, f"epoch {epoch} to {response['member_epoch']}, {'no news' if response['assignment'] is None else parts} of partitions")
    return response["member_epoch"]


def has_assignment(response):
    return response["assignment"] is not None


@scenario("ConsumerGroupHeartbeat", 0, 1)
def topic_to_come(s):
    topic = s.group + "-t"
    response = s.ask("it subscribes to an unknown topic", subscribed_topic_names=[topic])
    s.ask("it sends a heartbeat", member_epoch=response["member_epoch"], **UNCHANGED)
    s.world.create(topic)
    beats(s, response["member_epoch"], "the topic comes", has_assignment)


@scenario("ConsumerGroupHeartbeat", 0, 1)
def topic_to_come_among_others(s):
    topic = s.group + "-t"
    response = s.ask("it subscribes to an existing and an unknown topic", subscribed_topic_names=["t", topic])
    s.world.create(topic)
    beats(s, response["member_epoch"], "the topic comes", has_assignment)


@scenario("ConsumerGroupHeartbeat", 1, 1)
def topic_to_come_by_expression(s):
    topic = s.group + "-t"
    response = s.ask("an expression that no topic matches", subscribed_topic_names=None, subscribed_topic_regex=topic + ".*")
    s.world.create(topic)
    beats(s, response["member_epoch"], "the topic comes", has_assignment)


# ---- Group configuration.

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
    """Includes group types that the cluster does not have. Omits the startup settings of the broker that recorded the transcript."""
    omitted = ("consumer.assignment.interval.ms", "share.retry.backoff.ms", "share.retry.backoff.max.ms")  # Kafka lacks the last two.

    def rows():
        resource = dict(resource_type=GROUP, resource_name=s.group, configuration_keys=None)
        response = s.world.any().ask("DescribeConfigs", 4, resources=[resource], include_synonyms=True, include_documentation=False)
        assert response["results"][0]["error_code"] == 0, response
        return {c["name"]: c for c in response["results"][0]["configs"] if c["name"] not in omitted}

    def note(title, row):
        synonyms = ", ".join(f"{y['name']}={y['value']} of {y['source']}" for y in row["synonyms"])
        s.note(title, f"{row['value']} of {row['config_source']}, type {row['config_type']}; {synonyms}")

    for name, row in sorted(rows().items()):
        note(name, row)
    for name, value in CHANGES:
        change = dict(name=name, config_operation=SET, value=value)
        resource = dict(resource_type=GROUP, resource_name=s.group, configs=[change])
        response = s.world.any().ask("IncrementalAlterConfigs", 1, resources=[resource], validate_only=False)
        s.note(f"{name}={value}", f"error {response['responses'][0]['error_code']}")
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
    """The responses of Apache Kafka 4.4 with the same setting."""
    response = s.ask(None, "ConsumerGroupHeartbeat")
    tally.equal("classic only: a heartbeat of the consumer protocol", (response["error_code"], response["error_message"]), (35, None))
    response = s.ask(None, "ConsumerGroupDescribe", groups=[s.group])["groups"][0]
    tally.equal("classic only: a description by the consumer protocol", (response["error_code"], response["error_message"]), (35, None))
    tally.equal("classic only: a group of the classic protocol", s.ask(None, "JoinGroup", version=3)["error_code"], 0)
