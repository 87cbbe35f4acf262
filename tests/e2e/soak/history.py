"""history.py -- what the clients wrote and read, and the checks of it. It does no I/O.

A batch is a transaction, or the records of one flush. A value is `BATCH/INDEX`, so it names its write."""

from __future__ import annotations

import dataclasses
import enum
import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

ORDERS, TABLE, JOBS, SHORT, COPIES = TOPICS = ("app.orders", "app.table", "app.jobs", "app.short", "app.copies")
GROUP, SHARE_GROUP, STREAMS_GROUP = GROUPS = ("app-readers", "app-workers", "app-copier")
PARTITIONS = 2

Place = tuple[str, int]  # A topic and a partition.


class Outcome(enum.Enum):
    ABORTED = enum.auto()  # No commit was requested, so far.
    UNKNOWN = enum.auto()
    COMMITTED = enum.auto()


@dataclasses.dataclass
class Batch:
    outcome: Outcome = Outcome.ABORTED
    is_atomic: bool = False
    writes: list[Write] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(eq=False)
class Write:
    batch: Batch = dataclasses.field(repr=False)
    topic: str
    partition: int
    key: str
    value: str | None  # None: a tombstone.
    era: int  # The number of losses before it.
    offset: int | None = None
    is_excused: bool = False  # A command has reported its loss, or has asked for it.
    was_read: bool = False

    @property
    def must_exist(self) -> bool:
        return not self.is_excused and (self.was_read or self.batch.outcome is Outcome.COMMITTED)

    def __str__(self) -> str:
        return f"{self.value or 'the tombstone of ' + self.key} at {self.topic}-{self.partition} offset {self.offset}"


class Row(NamedTuple):
    """A record as a consumer with read_committed got it."""

    topic: str
    partition: int
    offset: int
    key: str
    value: str | None


class History:
    def __init__(self) -> None:
        self.batches: dict[str, Batch] = {}
        self.writes: list[Write] = []
        self.by_value: dict[str, Write] = {}
        self.delivered: dict[tuple[str, str], dict[str, tuple[int, int]]] = {}  # By reader and topic: the place of each value.
        self.era = 0
        self.problems: list[str] = []

    # ---- Events.

    def apply(self, event: Sequence[Any]) -> None:
        kind, name, *rest = event
        if kind == "begin":
            batch = self.batches[name] = Batch()
            batch.writes = [Write(batch, topic, partition, sys.intern(key), value, self.era) for topic, partition, key, value in rest[0]]
            self.writes += batch.writes
            self.by_value |= {write.value: write for write in batch.writes if write.value is not None}
        elif kind == "offsets":
            for write, offset in zip(self.batches[name].writes, rest[0]):
                write.offset = offset
        elif kind in ("sending", "committing"):
            self.batches[name].outcome, self.batches[name].is_atomic = Outcome.UNKNOWN, kind == "committing"
        elif kind == "committed":
            self.batches[name].outcome = Outcome.COMMITTED
        else:
            topic, partition, offset, value = rest
            self.deliver(name, Row(topic, partition, offset, "", value))

    def deliver(self, reader: str, row: Row) -> None:
        assert row.value is not None
        if problem := self.untrue(row):
            self.problems.append(f"{reader}: {problem}")
            return
        write, places = self.by_value[row.value], self.delivered.setdefault((reader, row.topic), {})
        if write.era == self.era and places.setdefault(row.value, (row.partition, row.offset)) != (row.partition, row.offset):
            self.problems.append(f"{reader}: {row.value} is twice in {row.topic}: at {places[row.value]} and at {row[1:3]}")
        places[row.value] = (row.partition, row.offset)
        if row.topic != COPIES and not write.is_excused:
            write.offset, write.was_read = row.offset, True
            if write.batch.is_atomic:
                write.batch.outcome = Outcome.COMMITTED

    def excuse(self, place: Place, first: int, last: int | None = None) -> int:
        """A command has reported that these offsets are lost. Later writes may get them again. Returns the number of committed records."""
        count = 0
        for write in self.writes:
            if (write.topic, write.partition) == place and (write.offset is None or first <= write.offset and (last is None or write.offset <= last)):
                count += write.must_exist
                write.is_excused = True
        return count

    def forget(self, starts: dict[Place, int]) -> None:
        """Records below these offsets need not exist any more. They must still be true if they are read."""
        self.writes = [write for write in self.writes if write.offset is None or write.offset >= starts.get((write.topic, write.partition), 0)]

    def begin_era(self) -> None:
        """After a loss, groups and their output need not match what was written before it."""
        self.era += 1

    # ---- Checks.

    def committed(self, *topics: str) -> list[Write]:
        return [write for write in self.writes if write.topic in topics and write.must_exist]

    def untrue(self, row: Row) -> str | None:
        """Why no consumer may get this record."""
        assert row.value is not None
        write, where = self.by_value.get(row.value), f"{row.topic}-{row.partition} offset {row.offset}"
        if write is None:
            return f"{where} has {row.value}, which nobody wrote"
        if write.batch.outcome is Outcome.ABORTED:
            return f"{where} has the aborted record {row.value}"
        if row.topic != COPIES and ((row.topic, row.partition) != (write.topic, write.partition) or write.offset not in (None, row.offset)):
            return f"{where} has the record that was acknowledged as {write}"
        return None

    def undelivered(self, reader: str, topic: str, writes: Iterable[Write]) -> list[Write]:
        places = self.delivered.get((reader, topic), {})
        return [write for write in writes if write.value not in places and not write.is_excused]

    def untrue_rows(self, rows: Iterable[Row]) -> Iterator[str]:
        ends: dict[Place, int] = {}
        values: set[tuple[str, str]] = set()
        for row in rows:
            if row.offset < ends.get(row[:2], 0):
                yield f"{row.topic}-{row.partition} goes back to offset {row.offset}"
            ends[row[:2]] = row.offset + 1
            if row.value is not None and (problem := self.untrue(row)):
                yield problem
            elif row.value is not None and (row.topic, row.value) in values and row.topic != COPIES:
                yield f"{row.value} is twice in {row.topic}"
            values.add((row.topic, row.value or ""))

    def missing(self, rows: Iterable[Row], wanted: Iterable[Write], starts: dict[Place, int]) -> Iterator[str]:
        """`wanted` was committed before the read. Retention or a trim may have deleted what is below `starts`."""
        found = {(row.topic, row.value) for row in rows}
        for write in wanted:
            start = starts.get((write.topic, write.partition), 0)
            is_kept = start == 0 if write.offset is None else write.offset >= start
            if write.topic != TABLE and is_kept and not write.is_excused and (write.topic, write.value) not in found:
                yield f"{write} is lost, and no command has said so"

    def wrong_keys(self, rows: Iterable[Row], wanted: Iterable[Write]) -> Iterator[str]:
        """A key has its last committed value, or that of a later write. A key that was written during the read is not judged."""
        before = set(wanted)
        found = {row.key: row.value for row in rows if row.topic == TABLE}
        allowed: dict[str, set[str | None]] = {}
        busy = set()
        for write in self.writes:
            if write.topic != TABLE or write.batch.outcome is Outcome.ABORTED:
                continue
            if write.must_exist and write in before:
                allowed[write.key] = {write.value}
            elif write.must_exist:
                busy.add(write.key)
            else:
                allowed.setdefault(write.key, {None}).add(write.value)
        for key, values in allowed.items():
            if key not in busy and found.get(key) not in values:
                yield f"the deleted key {key} is back" if values == {None} else f"the key {key} has {found.get(key)}, not one of {values}"
