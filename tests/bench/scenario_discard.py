"""A consumer that reads only the headers of batches. Like one on another host, it takes little of this host's CPU."""

import contextlib
import math
import socket
import struct
import time

from kafka_wire import Connection
from scenario_subject import Subject

FETCH_BYTES = 1 << 20  # The default of max.partition.fetch.bytes.
WAIT_MS = 500  # The default of fetch.max.wait.ms.
BATCH_HEAD = struct.Struct(">qi11xi")  # The base offset, the length and the last offset delta.
BEFORE_LENGTH_END = 12
UNUSED = bytearray(FETCH_BYTES)


def take(c: Connection, layout: struct.Struct) -> tuple[int, ...]:
    data = b""
    while len(data) < layout.size:
        more = c.socket.recv(layout.size - len(data))
        assert more, "the broker has closed the connection"
        data += more
    return layout.unpack(data)


def discard(c: Connection, size: int) -> None:
    """With MSG_TRUNC, TCP drops the bytes without a copy (tcp(7))."""
    while size > 0:
        count = c.socket.recv_into(UNUSED, min(size, FETCH_BYTES), socket.MSG_TRUNC)
        assert count > 0, "the broker has closed the connection"
        size -= count


def fetch(c: Connection, topic: str, partition: int, offset: int) -> tuple[int, int]:
    """Returns the next offset, and the bytes of the complete batches."""
    c.send_fetch(topic, [partition], offset, max_bytes=FETCH_BYTES, wait_ms=WAIT_MS)
    c.waiting.clear()
    error, aborted, left = take(c, struct.Struct(f">{24 + len(topic) + 8}xh24xi4xi"))
    assert error == 0 and aborted <= 0, f"the fetch has failed with error {error}"
    size = 0
    while left >= BATCH_HEAD.size:
        base, length, last_delta = take(c, BATCH_HEAD)
        batch_bytes = BEFORE_LENGTH_END + length
        discard(c, min(batch_bytes, left) - BATCH_HEAD.size)
        if batch_bytes <= left:  # Apache Kafka may send a part of the last batch.
            offset, size = base + last_delta + 1, size + batch_bytes
        left -= batch_bytes
    discard(c, left)
    return offset, size


def read_all(s: Subject, topic: str, bytes_per_s: float = math.inf) -> int:
    """Fetches from the partitions in turn, until all are at their end. Returns the bytes."""
    total, began = 0, time.monotonic()
    with contextlib.ExitStack() as stack:
        brokers = {n: stack.enter_context(Connection(s.port(f"broker-{n}"))) for n in (1, 2, 3)}
        pending = [(brokers[leader], number, 0) for number, _, leader, *_ in brokers[1].metadata(topic)[1]]
        ends = {number: c.end_offset(topic, number)[1] for c, number, _ in pending}
        while pending:
            c, number, offset = pending.pop(0)
            offset, size = fetch(c, topic, number, offset)
            total += size
            time.sleep(max(0, began + total / bytes_per_s - time.monotonic()))
            if offset < ends[number]:
                pending.append((c, number, offset))
    return total
