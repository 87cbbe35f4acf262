"""raw.py -- checks exact error codes, for requests that no client sends or errors that none shows (see lib/wire.py)."""
import concurrent.futures
import socket
import struct
import time

from lib import wire
from lib.cluster import Cluster, free_port, wait_for

NONE, CORRUPT_MESSAGE, UNKNOWN_TOPIC_OR_PARTITION = 0, 2, 3
LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, MESSAGE_TOO_LARGE = 5, 6, 10
COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR, INVALID_TOPIC_EXCEPTION = 14, 16, 17
INVALID_REQUIRED_ACKS, INVALID_TIMESTAMP, INVALID_REQUEST, UNSUPPORTED_COMPRESSION_TYPE = 21, 32, 42, 76
INVALID_RECORD = 87
RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE, TRANSACTIONAL_ID_NOT_FOUND = 91, 92, 105
GROUP, TRANSACTION = 0, 1  # The key types of FindCoordinator.
HOUR_MS = 3_600_000


def everything(cluster, work, claims):
    for about in (produce_errors, named_records, acks_zero, old_produce, topics_by_id, pages, no_bytes, other_codec, producer_ids,
                  coordinators, absent, auto_creation):
        claims.attempt(about.__name__.replace("_", " "), about, cluster, work, claims)


def a_batch(shift_ms=0, **more):
    return wire.batch([b"one", b"two"], int(time.time() * 1000) + shift_ms, **more)


def produce_errors(cluster, work, claims):
    topic = "raw-errors"
    cluster.create_topic(topic, 1, configs=[("max.message.bytes", "500")])
    _, leader = wire.leader(cluster.bootstrap, topic)
    flipped = bytearray(a_batch())
    flipped[-2] ^= 1
    large = wire.batch([b"x" * 1000], int(time.time() * 1000))
    for claim, wanted, acks, partition, records in (
            ("acks=2 is INVALID_REQUIRED_ACKS", INVALID_REQUIRED_ACKS, 2, 0, a_batch()),
            ("a flipped bit is CORRUPT_MESSAGE", CORRUPT_MESSAGE, -1, 0, bytes(flipped)),
            ("a record count that is too high is INVALID_RECORD", INVALID_RECORD, -1, 0, a_batch(count=3)),
            ("a batch too large is MESSAGE_TOO_LARGE", MESSAGE_TOO_LARGE, -1, 0, large),
            ("two hours ahead is INVALID_TIMESTAMP", INVALID_TIMESTAMP, -1, 0, a_batch(2 * HOUR_MS)),
            ("an unknown partition is UNKNOWN_TOPIC_OR_PARTITION", UNKNOWN_TOPIC_OR_PARTITION, 1, 7,
             a_batch())):
        error, offset = wire.produce(leader, topic, partition, acks, records)
        claims.check(claim, (error, offset) == (wanted, -1), f"error {error}, offset {offset}")
    claims.check("none of them moved the end of the log", wire.log_end(leader, topic) == 0)
    claims.check("an unknown topic is UNKNOWN_TOPIC_OR_PARTITION",
                 wire.produce(leader, "raw-none", 0, 1, a_batch())[0] == UNKNOWN_TOPIC_OR_PARTITION)
    others = [a for a in cluster.bootstrap.split(",") if a != leader]
    claims.check("a follower is NOT_LEADER_OR_FOLLOWER",
                 wire.produce(others[0], topic, 0, -1, a_batch())[0] == NOT_LEADER_OR_FOLLOWER)
    claims.check("a good batch is at offset 0",
                 wire.produce(leader, topic, 0, -1, a_batch()) == (NONE, 0))


def acks_zero(cluster, work, claims):
    """A success has no response. An error closes the connection."""
    topic = "raw-zero"
    cluster.create_topic(topic, 1)
    _, leader = wire.leader(cluster.bootstrap, topic)
    host, port = leader.rsplit(":", 1)

    def send(records):
        s = socket.create_connection((host, int(port)), timeout=10)
        body = wire.produce_body(topic, 0, 0, records)
        header = struct.pack(">hhi", wire.PRODUCE, 7, 7) + wire.text("tests")
        s.sendall(struct.pack(">i", len(header) + len(body)) + header + body)
        return s

    with send(a_batch()) as s:
        header = struct.pack(">hhi", wire.METADATA, 1, 8) + wire.text("tests") + struct.pack(">i", 0)
        s.sendall(struct.pack(">i", len(header)) + header)
        size, correlation = struct.unpack(">ii", wire.exactly(s, 8))
        claims.check("acks=0 has no response: the first response belongs to the next request", correlation == 8)
    claims.check("... and is stored",
                 wait_for("two records", lambda: wire.log_end(leader, topic) == 2))
    with send(a_batch(2 * HOUR_MS)) as s:
        claims.check("acks=0 that fails closes the connection", s.recv(1) == b"")


def old_produce(cluster, work, claims):
    """Records as KafkaJS and others still send them."""
    cluster.create_topic("raw-old", 1)
    _, leader = wire.leader(cluster.bootstrap, "raw-old")
    results = [wire.produce(leader, "raw-old", 0, 1, a_batch(), version) for version in (3, 5, 7)]
    zstd = [wire.produce(leader, "raw-old", 0, 1, a_batch(codec=4), version)[0] for version in (3, 6)]
    claims.check("zstd before Produce 7 is UNSUPPORTED_COMPRESSION_TYPE", zstd == [UNSUPPORTED_COMPRESSION_TYPE] * 2,
                 str(zstd))
    try:
        claims.check("Produce 2 closes the connection", False, str(wire.produce(leader, "raw-old", 0, 1, a_batch(), 2)))
    except ConnectionError:
        claims.check("Produce 2 closes the connection", True)
    claims.check("Produce 3, 5 and 7", results == [(NONE, 0), (NONE, 2), (NONE, 4)], str(results))


def named_records(cluster, work, claims):
    """KIP-467: which records of a batch are at fault."""
    cluster.create_topic("raw-compact", 1, configs=[("cleanup.policy", "compact")])
    _, leader = wire.leader(cluster.bootstrap, "raw-compact")
    records = wire.batch([b"a", b"b", b"c"], int(time.time() * 1000), keys=[None, b"key", None])
    response = wire.Reader(wire.call(leader, wire.PRODUCE, 8, wire.produce_body("raw-compact", 0, -1, records)))
    response.take("i"), response.text(), response.take("ii")
    error = response.take("hqqq")[0]
    places = []
    for _ in range(response.take("i")):
        places.append(response.take("i"))
        response.text()
    claims.check("records without a key are identified by their index", (error, places) == (INVALID_RECORD, [0, 2]),
                 f"error {error}, {places}")


def metadata_by_id(address, version, topic_id, name):
    """(error, name) of the only requested topic."""
    named = b"\0" if name is None else bytes([len(name) + 1]) + name.encode()
    body = b"\2" + topic_id + named + b"\0" + b"\0" + (b"\0" if version == 10 else b"") + b"\0" + b"\0"
    response = wire.Reader(wire.call(address, wire.METADATA, version, body, flexible=True))
    response.take("b"), response.take("i")
    for _ in range(response.take("b") - 1):
        response.take("i"), response.compact(), response.take("i"), response.compact(), response.take("b")
    response.compact(), response.take("i")
    assert response.take("b") == 2, "one topic"
    return response.take("h"), response.compact(), response.take("16s")


def topics_by_id(cluster, work, claims):
    address = cluster.bootstrap.split(",")[0]
    cluster.create_topic("raw-a", 1)
    cluster.create_topic("raw-b", 1)
    _, _, a = metadata_by_id(address, 12, bytes(16), "raw-a")
    response = metadata_by_id(address, 12, a, "raw-b")
    claims.check("Metadata 12 uses the ID and ignores the name", response[:2] == (NONE, "raw-a"), str(response))
    response = metadata_by_id(address, 10, a, None)
    claims.check("Metadata 10 with an id is INVALID_REQUEST", response[0] == INVALID_REQUEST, str(response))


def pages(cluster, work, claims):
    """DescribeTopicPartitions with a cursor at an invalid partition, and at a topic that was not requested."""
    address = cluster.bootstrap.split(",")[0]
    for claim, cursor, wanted in (("a cursor of a negative partition is INVALID_REQUEST", b"\6raw-a" + struct.pack(">i", -1), INVALID_REQUEST),
                                  ("a cursor of another topic is INVALID_REQUEST", b"\6raw-0" + struct.pack(">i", 0), INVALID_REQUEST),
                                  ("a cursor of a requested topic is accepted", b"\6raw-a" + struct.pack(">i", 0), NONE)):
        body = b"\2" + b"\6raw-a" + b"\0" + struct.pack(">i", 10) + b"\1" + cursor + b"\0\0"
        response = wire.Reader(wire.call(address, wire.DESCRIBE_TOPIC_PARTITIONS, 0, body, flexible=True))
        response.take("b"), response.take("i"), response.take("b")
        error = response.take("h")
        claims.check(claim, error == wanted, f"error {error}")


def no_bytes(cluster, work, claims):
    """KIP-74: the first batch is returned regardless of its size, so that consumers make progress."""
    cluster.create_topic("raw-large", 1)
    _, leader = wire.leader(cluster.bootstrap, "raw-large")
    records = a_batch()
    assert wire.produce(leader, "raw-large", 0, -1, records) == (NONE, 0)
    body = struct.pack(">iiiib", -1, 5000, 1, 0, 0) + struct.pack(">i", 1) + wire.text("raw-large")
    body += struct.pack(">iiqi", 1, 0, 0, 0)
    response = wire.Reader(wire.call(leader, wire.FETCH, 4, body))
    response.take("i"), response.take("i"), response.text(), response.take("i")
    _, error, _, _ = response.take("ihqq")
    response.take("i")
    size = response.take("i")
    claims.check("Fetch with max_bytes=0 gets the first batch", (error, size) == (NONE, len(records)),
                 f"error {error}, {size} bytes")


def other_codec(cluster, work, claims):
    """compression.type: batches are stored in the topic's codec, regardless of the client's."""
    cluster.create_topic("raw-zstd", 1, configs=[("compression.type", "zstd")])
    _, leader = wire.leader(cluster.bootstrap, "raw-zstd")
    assert wire.produce(leader, "raw-zstd", 0, -1, a_batch()) == (NONE, 0)
    body = struct.pack(">iiiib", -1, 5000, 1, 100000, 0) + struct.pack(">i", 1) + wire.text("raw-zstd")
    body += struct.pack(">iiqi", 1, 0, 0, 100000)
    response = wire.Reader(wire.call(leader, wire.FETCH, 4, body))
    response.take("i"), response.take("i"), response.text(), response.take("i"), response.take("ihqq"), response.take("i"), response.take("i")
    codec = struct.unpack_from(">h", response.data, response.at + 21)[0] & 7
    claims.check("compression.type=zstd stores plain batches in zstd", codec == 4, f"codec {codec}")


def producer_ids(cluster, work, claims):
    address = cluster.bootstrap.split(",")[0]
    response = wire.Reader(wire.call(address, wire.INIT_PRODUCER_ID, 0, wire.text("") + struct.pack(">i", 1000)))
    response.take("i")
    error = response.take("h")
    claims.check("an empty transactional id is INVALID_REQUEST", error == INVALID_REQUEST, f"error {error}")


def coordinator_of(address, version, key_type, key="key"):
    """(error, address, detail). The first response may be an error while the internal topic is created."""
    body = wire.text(key) + (b"" if version == 0 else bytes([key_type]))
    response = wire.Reader(wire.call(address, wire.FIND_COORDINATOR, version, body))
    if version > 0:
        response.take("i")
    error, message = response.take("h"), response.text() if version > 0 else None
    node, host, port = response.take("i"), response.text(), response.take("i")
    return error, f"{host}:{port}", f"{error}, {message}, {node}"


def coordinators(cluster, work, claims):
    brokers = cluster.bootstrap.split(",")
    address = brokers[0]
    for key_type, name, versions in ((GROUP, "group", (0, 1, 2)), (TRANSACTION, "transactional id", (1, 2))):
        wait_for("a coordinator", lambda: coordinator_of(address, 1, key_type)[0] == NONE)
        for version in versions:
            error, where, detail = coordinator_of(address, version, key_type)
            claims.check(f"FindCoordinator {version} of a {name}: a broker of the cluster",
                         error == NONE and where in brokers, f"{detail}, {where}")


def absent(cluster, work, claims):
    """Kafka's responses when no quotas, credentials or transactions exist."""
    first = cluster.bootstrap.split(",")[0]
    wait_for("a coordinator", lambda: coordinator_of(first, 1, TRANSACTION, "t")[0] == NONE)
    address = coordinator_of(first, 1, TRANSACTION, "t")[1]

    def ask(api, version, body):
        response = wire.Reader(wire.call(address, api, version, body, flexible=True))
        response.take("b"), response.take("i")
        return response

    one = b"\5user" + b"\0" + b"\2a" + b"\0"
    response = ask(wire.DESCRIBE_CLIENT_QUOTAS, 1, b"\3" + one + one + b"\0\0")
    error, _, entries = response.take("h"), response.compact(), response.take("b")
    claims.check("quotas by a filter that names users twice: INVALID_REQUEST, and no list",
                 (error, entries) == (INVALID_REQUEST, 0), f"error {error}, {entries}")

    response = ask(wire.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, b"\4" + b"\4bob\0" + b"\4ann\0" + b"\4bob\0" + b"\0")
    response.take("h"), response.compact()
    users = {}
    for _ in range(response.take("b") - 1):
        user, error = response.compact(), response.take("h")
        users[user] = error
        response.compact(), response.take("bb")
    claims.check("credentials of a user who is named twice: DUPLICATE_RESOURCE, once",
                 users == {"ann": RESOURCE_NOT_FOUND, "bob": DUPLICATE_RESOURCE}, str(users))

    def has_loaded():
        return (ask(wire.DESCRIBE_TRANSACTIONS, 0, b"\2\2t\0").take("bh")[1] not in (COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR)
                and ask(wire.LIST_TRANSACTIONS, 0, b"\1\1\0").take("h") != COORDINATOR_LOAD_IN_PROGRESS)

    wait_for("the coordinator has loaded", has_loaded)
    response = ask(wire.DESCRIBE_TRANSACTIONS, 0, b"\3" + b"\1" + b"\2t" + b"\0")
    errors = []
    for _ in range(response.take("b") - 1):
        errors.append(response.take("h"))
        response.compact(), response.compact(), response.take("iqqhbb")
    claims.check("transactions with an empty and an unknown ID: INVALID_REQUEST, TRANSACTIONAL_ID_NOT_FOUND",
                 errors == [INVALID_REQUEST, TRANSACTIONAL_ID_NOT_FOUND], str(errors))

    response = ask(wire.LIST_TRANSACTIONS, 0, b"\4" + b"\4odd" + b"\5Dead" + b"\4odd" + b"\1" + b"\0")
    error, unknown = response.take("h"), [response.compact() for _ in range(response.take("b") - 1)]
    claims.check("transactions by state: each unknown state is reported once", (error, unknown) == (NONE, ["odd"]), f"error {error}, {unknown}")


def early(address, api, body):
    """The first response of a starting broker, which is polled from the start."""
    def ask():
        try:
            return wire.call(address, api, 0, body, flexible=True)
        except OSError:
            return None
    response = wire.Reader(wait_for("an answer", ask))
    response.take("b"), response.take("i")
    return response


def first_answers(cluster, claims):
    cluster.create_topic("early", 1)
    address = cluster.bootstrap.split(",")[0]
    for api, body in ((wire.DESCRIBE_TOPIC_PARTITIONS, b"\2" + b"\6early" + b"\0" + struct.pack(">i", 10) + b"\xff" + b"\0"),
                      (wire.DESCRIBE_CLUSTER, b"\0\0")):
        cluster.kill("broker-1")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            started = pool.submit(cluster.start, "broker-1")
            response = early(address, api, body)
            started.result()
        if api == wire.DESCRIBE_TOPIC_PARTITIONS:
            response.take("b")
            error = response.take("h")
            claims.check("the first response of a starting broker lists the topics", error == NONE, f"error {error}")
            continue
        response.take("h"), response.compact(), response.compact(), response.take("i")
        brokers = []
        for _ in range(response.take("b") - 1):
            brokers.append(response.take("i"))
            response.compact(), response.take("i"), response.compact(), response.take("b")
        claims.check("... and the brokers, itself among them", 1 in brokers, str(brokers))


def auto_creation(cluster, work, claims):
    wait_for("auto-creation", lambda: wire.leader(cluster.bootstrap, "raw-auto")[1])
    error, leader = wire.leader(cluster.bootstrap, "raw-auto")
    response = wire.produce(leader, "raw-auto", 0, -1, a_batch())
    claims.check("Metadata of an unknown topic creates it", (error, response) == (NONE, (NONE, 0)),
                 f"error {error}, then produce {response}")
    cluster.create_topic("raw.clash", 1)
    error, leader = wire.leader(cluster.bootstrap, "raw_clash")
    claims.check("... but not of one whose name collides with another's", error == INVALID_TOPIC_EXCEPTION and leader is None,
                 f"error {error}")
    strict = Cluster(" ".join(cluster.command), work / "strict", free_port(cluster.port + 10),
                     ["auto.create.topics.enable=false"])
    try:
        strict.up()
        error, leader = wire.leader(strict.bootstrap, "raw-auto")
        claims.check("without auto.create.topics.enable it is UNKNOWN_TOPIC_OR_PARTITION",
                     error == UNKNOWN_TOPIC_OR_PARTITION and leader is None, f"error {error}")
        error, leader = wire.leader(strict.bootstrap, "raw-auto")
        claims.check("... and stays so", error == UNKNOWN_TOPIC_OR_PARTITION, f"error {error}")
        first_answers(strict, claims)
    finally:
        strict.down()
    undersized = Cluster(" ".join(cluster.command), work / "greedy", free_port(cluster.port + 10),
                     ["default.replication.factor=4"])
    try:
        undersized.up()
        error, leader = wire.leader(undersized.bootstrap, "raw-auto")
        claims.check("more replicas than there are brokers so far is UNKNOWN_TOPIC_OR_PARTITION",
                     error == UNKNOWN_TOPIC_OR_PARTITION and leader is None, f"error {error}")
    finally:
        undersized.down()
