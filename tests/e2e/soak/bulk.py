"""bulk.py -- the large records, and their check. A record's bytes follow from its name, so only the offsets are kept. It does no I/O."""

from __future__ import annotations

import base64
import random
import zlib
from collections.abc import Iterable, Iterator, Sequence

from history import PARTITIONS

BULK = "bulk"
RECORD_BYTES, BATCH_RECORDS = 32 << 10, 32  # A batch is a MiB.
POOL = base64.b64encode(random.Random(0).randbytes(1 << 20))


def value_of(name: bytes) -> bytes:
    start = zlib.crc32(name) % (len(POOL) - RECORD_BYTES)
    return name + b" " + POOL[start:start + RECORD_BYTES - len(name) - 1]


def records_of(batch: str) -> list[tuple[int, bytes]]:
    """The partition and the name of each."""
    return [(index % PARTITIONS, f"{batch}/{index}".encode()) for index in range(BATCH_RECORDS)]


class Bulk:
    def __init__(self) -> None:
        self.names: dict[tuple[int, int], bytes] = {}  # By partition and offset.
        self.batches = 0
        self.problems: list[str] = []

    def stored(self, batch: str, offsets: Sequence[int]) -> None:
        self.batches += 1
        for (partition, name), offset in zip(records_of(batch), offsets, strict=True):
            if self.names.setdefault((partition, offset), name) != name:
                self.problems.append(f"{BULK}-{partition} offset {offset} was acknowledged twice")

    def wrong(self, rows: Iterable[tuple[int, int, bytes]]) -> Iterator[str]:
        """`rows` is the whole topic. A record that was not acknowledged may be there, and must be intact, too."""
        ends = dict.fromkeys(range(PARTITIONS), 0)
        for partition, offset, value in rows:
            name, where = value[:100].partition(b" ")[0], f"{BULK}-{partition} offset {offset}"
            if offset != ends[partition]:
                yield f"{where} comes in place of offset {ends[partition]}"
            if value != value_of(name):
                yield f"{where} has other bytes than were written"
            elif self.names.get((partition, offset), name) != name:
                yield f"{where} has {name!r}, but {self.names[partition, offset]!r} was acknowledged"
            ends[partition] = offset + 1
        for partition, end in ends.items():
            if lost := sum(p == partition and offset >= end for p, offset in self.names):
                yield f"{BULK}-{partition} ends at offset {end}, and {lost} later records are lost"
