#!/usr/bin/env python3
"""checker.py FILE -- prints the anomalies of a history, and exits with status 1 if there are any.

README.md describes the format and the anomalies. A history of n steps takes O(n log n) time."""

import bisect
import collections
import json
import sys

FINAL = "final"  # The outcome of a read of everything, after all writers have stopped.
SHOWN = 5  # Anomalies of each kind.

Send = collections.namedtuple("Send", "operation partition is_acknowledged")


class History:
    """Operations, and indexes over them. An operation is identified by its position."""

    def __init__(self, operations):
        self.operations = operations
        self.sends, self.groups = {}, {}  # By value; the operation that wrote each group's offset.
        self.places, self.values = collections.defaultdict(set), collections.defaultdict(set)  # A place is (partition, offset).
        self.polled, self.fetched = set(), set()  # Values and groups that anybody saw.
        for number, kind, arguments in self.steps("send", "poll", "offset", "fetch"):
            if kind == "offset":
                self.groups[arguments[0]] = number
            elif kind == "fetch":
                self.fetched.add(arguments[0])
            else:
                self.add_record(number, kind, *arguments)
        # The offsets that every reader must get: of records that were read, or whose commit was acknowledged.
        visible = {place for value, places in self.places.items() if self.is_visible(value) for place in places}
        self.logs = collections.defaultdict(list)
        for partition, offset in sorted(visible):
            self.logs[partition].append(offset)

    def add_record(self, number, kind, partition, offset, value):
        if kind == "poll":
            self.polled.add(value)
        elif value in self.sends:
            raise ValueError(f"value {value} is sent twice")
        else:
            self.sends[value] = Send(number, partition, offset is not None)
        if offset is not None and offset >= 0:
            self.places[value].add((partition, offset))
            self.values[partition, offset].add(value)

    def steps(self, *kinds):
        for number, operation in enumerate(self.operations):
            for kind, *arguments in operation["steps"]:
                if kind in kinds:
                    yield number, kind, arguments

    def outcome(self, number):
        return self.operations[number]["outcome"]

    def process(self, number):
        return self.operations[number]["process"]

    def name(self, number):
        return f"line {number + 1} ({self.process(number)}, {self.outcome(number)})"

    def is_visible(self, value):
        send = self.sends.get(value)
        if send is None or self.outcome(send.operation) == "aborted":
            return False
        outcome = self.outcome(send.operation)
        return value in self.polled or outcome == "committed" or (outcome == "plain" and send.is_acknowledged)


def invalid_reads(h):
    for number, _, (partition, offset, value) in h.steps("poll"):
        send = h.sends.get(value)
        if send is None or send.partition != partition:
            yield "unwritten read", f"{h.name(number)} read {value} at {partition}@{offset}, which nobody sent there"
        elif h.outcome(send.operation) == "aborted":
            yield "aborted read", f"{h.name(number)} read {value} of {h.name(send.operation)} at {partition}@{offset}"
    for group, number in h.groups.items():
        if group in h.fetched and h.outcome(number) == "aborted":
            yield "aborted read", f"group {group} has the offset of {h.name(number)}"


def lost_writes(h):
    finals = [number for number in range(len(h.operations)) if h.outcome(number) == FINAL]
    if not finals:
        yield "no final read", "lost writes cannot be found without one"
    for final in finals:
        found = {step[3] for step in h.operations[final]["steps"] if step[0] == "poll"}
        for value, send in h.sends.items():
            if value not in found and h.is_visible(value):
                yield "lost write", f"{value} of {h.name(send.operation)} is missing in {h.name(final)}"
    for group, number in h.groups.items():
        if finals and group not in h.fetched and h.outcome(number) == "committed":
            yield "lost write", f"group {group} is missing the offset of {h.name(number)}"


def conflicting_places(h):
    for value, places in h.places.items():
        if len(places) > 1:
            yield "duplicate", f"{value} is at {sorted(places)}"
    for (partition, offset), values in h.values.items():
        if len(values) > 1:
            yield "inconsistent offset", f"{partition}@{offset} has the values {sorted(values)}"


def torn_transactions(h):
    seen, unseen = collections.defaultdict(list), collections.defaultdict(list)
    for value, send in h.sends.items():
        (seen if value in h.polled else unseen)[send.operation].append(value)
    for group, number in h.groups.items():
        (seen if group in h.fetched else unseen)[number].append(group)
    for number in seen:
        if number in unseen and h.outcome(number) != "plain":
            yield "torn transaction", f"{h.name(number)}: {seen[number]} took effect, {unseen[number]} did not"


def poll_order(h):
    positions = collections.defaultdict(int)
    for number, kind, (partition, offset, *_) in h.steps("seek", "poll"):
        key, log = (h.process(number), partition), h.logs[partition]
        position, positions[key] = positions[key], offset + (kind == "poll")
        if kind == "seek":
            continue
        if offset < position:
            yield "non-monotonic poll", f"{h.name(number)} read {partition}@{offset} at position {position}"
        elif (due := bisect.bisect_left(log, position)) < len(log) and log[due] < offset:
            yield "skipped poll", f"{h.name(number)} read {partition}@{offset} without {partition}@{log[due]}"


def send_order(h):
    """A send that was not acknowledged may arrive at any later time."""
    latest = {}
    for value, send in h.sends.items():
        if send.is_acknowledged and value in h.places:
            key, (_, offset) = (h.process(send.operation), send.partition), min(h.places[value])
            if offset < latest.get(key, -1):
                yield "non-monotonic send", f"{h.name(send.operation)} wrote {send.partition}@{offset} after offset {latest[key]}"
            latest[key] = offset


def dependencies(h):
    """Edges (earlier, later). An operation stands for its commit request, and a place for the time at which it became readable."""
    previous = {}
    for number in range(len(h.operations)):
        if h.process(number) in previous:
            yield previous[h.process(number)], number
        previous[h.process(number)] = number
    for partition, log in h.logs.items():
        yield from (((partition, earlier), (partition, later)) for earlier, later in zip(log, log[1:]))
    for value, places in h.places.items():
        if h.is_visible(value):
            yield from ((h.sends[value].operation, place) for place in places)
    for number, _, (partition, offset, _) in h.steps("poll"):
        yield (partition, offset), number


def cycles(h):
    """Depth-first search, without recursion. Reports the first cycle."""
    successors, finished = collections.defaultdict(list), set()
    for earlier, later in dependencies(h):
        successors[earlier].append(later)
    for root in range(len(h.operations)):
        path, depths = [root], {root: 0}
        while path:
            if not successors[path[-1]]:
                finished.add(path.pop())
            elif (node := successors[path[-1]].pop()) not in finished:
                if node in depths:
                    yield "cycle", " -> ".join(h.name(n) for n in path[depths[node]:] if isinstance(n, int)) + " -> back"
                    return
                depths[node] = len(path)
                path.append(node)


def check(operations):
    """{kind of anomaly: [description]}."""
    history, found = History(operations), {}
    for rule in (invalid_reads, lost_writes, conflicting_places, torn_transactions, poll_order, send_order, cycles):
        for kind, text in rule(history):
            found.setdefault(kind, []).append(text)
    return found


def check_file(path):
    with open(path) as file:
        return check([json.loads(line) for line in file])


def report(found):
    return "\n".join("\n    ".join([f"{kind}: {len(texts)}", *texts[:SHOWN]]) for kind, texts in found.items())


def main():
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    try:
        found = check_file(sys.argv[1])
    except (OSError, ValueError, LookupError, TypeError) as error:
        sys.exit(f"cannot read the history {sys.argv[1]}: {error}")
    print(report(found) or "no anomalies")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
