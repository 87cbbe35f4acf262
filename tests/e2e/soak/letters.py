"""letters.py -- which jobs a share group rejects, and the checks of their dead letters. It does no I/O."""

from __future__ import annotations

import collections
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from history import JOBS, History, Row, Write

LETTERS, REJECTING_GROUP = "app.letters", "app-rejecters"
REJECTED = "Offset rejected by client."


def is_bad(value: str) -> bool:
    """The first job of every fifth batch."""
    return value.endswith(("0/0", "5/0"))


class Letter(NamedTuple):
    record: Row  # Its place is from the headers. Without a value, it was deleted before the letter was written.
    cause: str


class Letters:
    def __init__(self) -> None:
        self.due: set[str] = set()
        self.repeatable: set[str] = set()

    def expect(self, writes: Iterable[Write], era: int) -> None:
        """After a loss, the group need not get the jobs that were written before it. The letters of earlier checks stay due."""
        self.due |= {w.value for w in writes if w.topic == JOBS and w.era == era and w.value is not None and is_bad(w.value)}

    def allow_repeats(self, history: History) -> None:
        """The group has gone back: a mirror copies only its start offsets, and older files have an older state."""
        self.repeatable = set(history.by_value)

    def untrue(self, letters: Sequence[Letter], history: History) -> Iterator[str]:
        copies = [letter for letter in letters if letter.record.value is not None]
        for record, cause in copies:
            if problem := history.untrue(record):
                yield f"a dead letter says that {problem}"
            elif cause == REJECTED and not is_bad(record.value or ""):
                yield f"{record.value} has a dead letter, but nobody has rejected it"
        for value, count in collections.Counter(letter.record.value for letter in copies).items():
            if count > 1 and value not in self.repeatable:
                yield f"{value} has {count} dead letters"

    def missing(self, letters: Iterable[Letter]) -> list[str]:
        return [f"{value} has no dead letter" for value in sorted(self.due - {letter.record.value for letter in letters})]
