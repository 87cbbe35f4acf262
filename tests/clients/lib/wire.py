"""wire.py -- the part of Kafka's protocol that the tests need. It is independent on purpose: topic creation must depend neither on a client
under test nor on broker code."""
import socket
import struct

PRODUCE, FETCH, LIST_OFFSETS, METADATA, FIND_COORDINATOR, CREATE_TOPICS, INIT_PRODUCER_ID = 0, 1, 2, 3, 10, 19, 22
DESCRIBE_CLIENT_QUOTAS, DESCRIBE_USER_SCRAM_CREDENTIALS, DESCRIBE_TRANSACTIONS, LIST_TRANSACTIONS = 48, 50, 65, 66
OFFSET_FETCH, DESCRIBE_CLUSTER, DESCRIBE_TOPIC_PARTITIONS = 9, 60, 75
TRANSACTIONAL = 0x10  # In the attributes of a batch.


class Refused(Exception):
    pass


def text(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


def compact(value):
    """A compact string of a flexible version."""
    data = value.encode()
    return bytes([len(data) + 1]) + data


def call(address, api, version, body, timeout=30, flexible=False):
    """Returns the response body. In flexible versions it begins with the header's empty tagged fields."""
    host, port = address.rsplit(":", 1)
    header = struct.pack(">hhi", api, version, 7) + text("tests") + (b"\0" if flexible else b"")
    with socket.create_connection((host, int(port)), timeout=timeout) as s:
        s.sendall(struct.pack(">i", len(header) + len(body)) + header + body)
        size, = struct.unpack(">i", exactly(s, 4))
        response = exactly(s, size)
    assert struct.unpack_from(">i", response)[0] == 7, "the response has the wrong correlation ID"
    return response[4:]


def exactly(s, size):
    data = b""
    while len(data) < size:
        more = s.recv(size - len(data))
        if not more:
            raise ConnectionError("the broker closed the connection")
        data += more
    return data


def create_topic(bootstrap, name, partitions, replicas=3, configs=()):
    body = struct.pack(">i", 1) + text(name) + struct.pack(">ihi", partitions, replicas, 0)
    body += struct.pack(">i", len(configs))
    for key, value in configs:
        body += text(key) + text(value)
    body += struct.pack(">ib", 20000, 0)
    response = call(bootstrap.split(",")[0], CREATE_TOPICS, 2, body)
    at = 4 + 4 + 2 + len(name.encode())  # throttle time, count, name
    error, = struct.unpack_from(">h", response, at)
    if error:
        raise Refused(f"create topic {name}: error {error}: {response[at + 4:]!r}")


class Reader:
    """Reads the fields of a response in order."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        form = ">" + form
        values = struct.unpack_from(form, self.data, self.at)
        self.at += struct.calcsize(form)
        return values if len(values) > 1 else values[0]

    def text(self):
        size = self.take("h")
        if size < 0:
            return None
        self.at += size
        return self.data[self.at - size:self.at].decode()

    def compact(self):
        """A compact string of a flexible version."""
        size = self.take("B") - 1
        if size < 0:
            return None
        self.at += size
        return self.data[self.at - size:self.at].decode()


CASTAGNOLI = []
for byte in range(256):
    for _ in range(8):
        byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
    CASTAGNOLI.append(byte)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CASTAGNOLI[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def varint(value):
    value = value << 1 if value >= 0 else (-value << 1) - 1
    out = b""
    while value > 127:
        out += bytes([value & 127 | 128])
        value >>= 7
    return out + bytes([value])


def batch(values, time_ms, count=None, keys=None, codec=0, transaction=None):
    """A batch of uncompressed records. The header has the given `count` and codec, even if they are wrong. transaction: (producer id,
    epoch)."""
    records = b""
    for i, value in enumerate(values):
        key = keys[i] if keys else None
        record = b"\0" + varint(0) + varint(i)
        record += varint(-1) if key is None else varint(len(key)) + key
        record += varint(len(value)) + value + varint(0)
        records += varint(len(record)) + record
    count = len(values) if count is None else count
    attributes, producer = (codec | TRANSACTIONAL, (*transaction, 0)) if transaction else (codec, (-1, -1, -1))
    body = struct.pack(">hiqqqhii", attributes, count - 1, time_ms, time_ms, *producer, count) + records
    return struct.pack(">qiibI", 0, 9 + len(body), -1, 2, crc32c(body)) + body


def produce_body(topic, partition, acks, records, version=3, transactional_id=None):
    body = b""
    if version >= 3:
        body = text(transactional_id) if transactional_id else struct.pack(">h", -1)
    body += struct.pack(">hii", acks, 10000, 1) + text(topic) + struct.pack(">ii", 1, partition)
    return body + struct.pack(">i", len(records)) + records


def produce(address, topic, partition, acks, records, version=7, transactional_id=None):
    """(error, base offset) from the response for one partition."""
    response = Reader(call(address, PRODUCE, version,
                       produce_body(topic, partition, acks, records, version, transactional_id)))
    response.take("i"), response.text(), response.take("i"), response.take("i")
    return response.take("hq")


def log_end(address, topic, partition=0, committed=False):
    """The high watermark or, if committed, the last stable offset."""
    body = struct.pack(">ibi", -1, committed, 1) + text(topic) + struct.pack(">iiq", 1, partition, -1)
    response = Reader(call(address, LIST_OFFSETS, 2, body))
    response.take("ii"), response.text(), response.take("i"), response.take("i")
    return response.take("hqq")[2]


def leader(bootstrap, topic, partition=0):
    """(error of the topic, address of the partition's leader or None). Creates the topic if auto-creation is enabled."""
    response = Reader(call(bootstrap.split(",")[0], METADATA, 1, struct.pack(">i", 1) + text(topic)))
    addresses = {}
    for _ in range(response.take("i")):
        node = response.take("i")
        host = response.text()
        addresses[node] = f"{host}:{response.take('i')}"
        response.text()
    response.take("ii")
    error = response.take("h")
    response.text(), response.take("b")
    found = None
    for _ in range(response.take("i")):
        _, number, node = response.take("hii")
        for _ in range(2):
            count = response.take("i")
            response.at += 4 * count
        if number == partition:
            found = addresses.get(node)
    return error, found


def is_in_sync(address):
    """Whether every partition has a leader and all its replicas in sync, according to this broker."""
    response = Reader(call(address, METADATA, 1, struct.pack(">i", -1)))
    for _ in range(response.take("i")):
        response.take("i"), response.text(), response.take("i"), response.text()
    response.take("i")
    healthy = True
    for _ in range(response.take("i")):
        healthy &= response.take("h") == 0
        response.text(), response.take("b")
        for _ in range(response.take("i")):
            error, _, leader = response.take("hii")
            sizes = []
            for _ in range(2):
                sizes.append(response.take("i"))
                response.at += 4 * sizes[-1]
            healthy &= error == 0 and leader > 0 and sizes[0] == sizes[1]
    return healthy


def has_stable_offset(bootstrap, group, topic):
    """Whether the group's coordinator answers OffsetFetch with require_stable for partition 0 without an error."""
    def is_stable_at(address):
        body = compact(group) + b"\2" + compact(topic) + b"\2" + struct.pack(">i", 0) + b"\0" + b"\1" + b"\0"
        response = Reader(call(address, OFFSET_FETCH, 7, body, flexible=True))
        if response.take("bib")[2] != 2:  # No topic: this broker is not the coordinator.
            return False
        response.compact(), response.take("biqi"), response.compact()
        return response.take("hbbh") == (0, 0, 0, 0)

    return any(map(is_stable_at, bootstrap.split(",")))
