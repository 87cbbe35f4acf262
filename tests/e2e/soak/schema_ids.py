"""schema_ids.py -- the IDs that the registry has acknowledged, and the checks of what they mean later. It does no I/O."""

from __future__ import annotations

from collections.abc import Iterable, Iterator


class SchemaIds:
    """A schema is known by its name, which no other has."""

    def __init__(self) -> None:
        self.names: dict[int, str] = {}
        self.excused: set[int] = set()  # They may be unknown, but never mean another schema.
        self.safe: set[int] = set()  # Both clusters have had them.
        self.reads = 0
        self.problems: list[str] = []

    def registered(self, number: int, name: str) -> None:
        if self.names.setdefault(number, name) != name:
            self.problems.append(f"schema ID {number} was given to {self.names[number]}, and then to {name}")

    def read(self, number: int, name: str | None) -> None:
        """None: the registry does not know the ID."""
        self.reads += 1
        self.problems += [*self.untrue({number: name} if name else {}), *self.missing([number] if name else [], [number])]

    def after_loss(self) -> None:
        self.excused = set(self.names) - self.safe

    def untrue(self, listed: dict[int, str]) -> Iterator[str]:
        for number, name in listed.items():
            if self.names.get(number, name) != name:
                yield f"schema ID {number} was given to {self.names[number]}, and now means {name}"

    def missing(self, listed: Iterable[int], wanted: Iterable[int]) -> Iterator[str]:
        for number in sorted(set(wanted) - set(listed) - self.excused):
            yield f"schema ID {number} of {self.names[number]} is lost"
