"""large_logs.py -- the topic with the large records: its move under a fault, and the reading of all of it."""

from __future__ import annotations

import itertools
import subprocess
from collections.abc import Iterator

import faults
from bulk import BULK, RECORD_BYTES
from history import PARTITIONS
from scene import Scene
from sites import PATIENCE_S, Site, number_of, wait


def move_large_log(s: Scene) -> None:
    """A broker is killed while a replica moves."""
    partition = s.draw.randrange(PARTITIONS)
    replicas = s.main.describe(BULK)[BULK, partition]["replicas"][:3]
    other = next(number for number in map(number_of, s.main.brokers) if int(number) not in replicas)
    words = ["partitions", "move", f"{BULK}-{partition}", "--to", ",".join(map(str, [other, *replicas[1:]]))]
    s.main.insist(*words)
    faults.kill(s, s.victims(), s.draw.choice(faults.HOLDS_S))
    s.main.insist(*words, "--wait")


def rows(site: Site) -> Iterator[tuple[int, int, bytes]]:
    words = ["consume", BULK, "--exit-at-end", "--format", r"%p %o %s\n", "--timeout", str(PATIENCE_S), "-X", "check.crcs=true"]
    with subprocess.Popen([site.jackdaw, *words, *site.where], stdout=subprocess.PIPE, bufsize=1 << 20) as reader:
        for line in reader.stdout or ():
            partition, offset, value = line[:-1].split(b" ", 2)
            yield int(partition), int(offset), value
    assert reader.returncode == 0, f"the reader of {BULK} has exited with status {reader.returncode}"


def await_all(s: Scene) -> None:
    """The writer may be behind its plan on a slow machine."""
    bulk = s.load.bulk
    while s.load.collect() and (count := bulk.batches) < s.load.plan.mebibytes:
        wait("the large records go on", lambda: s.load.collect() and bulk.batches > count)


def verdict(s: Scene) -> tuple[str, list[str]]:
    """A claim, and what speaks against it."""
    count = len(s.load.bulk.names)
    return f"{count} large records with {count * RECORD_BYTES / 1e6:.0f} MB are intact", list(itertools.islice(s.load.bulk.wrong(rows(s.main)), 10))
