"""How long a request waits for a broker's event loop, from the histograms of turns.c."""

import array
import contextlib
import os
import pathlib
import tempfile
import time
from collections.abc import Iterator

BUCKET_MS = 0.02


@contextlib.contextmanager
def preloaded(build: pathlib.Path) -> Iterator[None]:
    """Brokers of Jackdaw that start meanwhile record their turns. The files are in memory, so no turn waits for their write-back."""
    library = (build / "tests/bench/turns.so").resolve(strict=True)
    with tempfile.TemporaryDirectory(prefix="jackdaw-turns-", dir="/dev/shm") as directory:
        os.environ.update(LD_PRELOAD=str(library), TURNS_DIR=directory)
        try:
            yield
        finally:
            del os.environ["LD_PRELOAD"], os.environ["TURNS_DIR"]


def histograms(pids: list[str]) -> list[list[int]]:
    if "TURNS_DIR" not in os.environ:
        return []
    paths = [pathlib.Path(os.environ["TURNS_DIR"], pid) for pid in pids]
    return [list(array.array("Q", path.read_bytes())) for path in paths if path.exists()]


def wait_ms(counts: list[int], period_ms: float, share: float) -> float:
    """Of the requests that arrive at random moments, this share waits longer for the end of a turn."""
    longer_count, longer_ms = 0, 0.0
    for i in reversed(range(len(counts))):
        longer_count += counts[i]
        longer_ms += longer_count * BUCKET_MS
        if longer_ms > share * period_ms:
            return (i + 1) * BUCKET_MS
    return 0


@contextlib.contextmanager
def measured(pids: list[str]) -> Iterator[dict[str, float]]:
    """Yields the figures of the worst broker; none if the brokers record nothing."""
    figures: dict[str, float] = {}
    before, began = histograms(pids), time.monotonic()
    yield figures
    after, period_ms = histograms(pids), 1000 * (time.monotonic() - began)
    brokers = [[b - a for a, b in zip(old, new, strict=True)] for old, new in zip(before, after, strict=True)]
    if brokers:
        figures["p99 of the wait for a turn, ms"] = max(wait_ms(counts, period_ms, 0.01) for counts in brokers)
        figures["longest turn, ms"] = max(wait_ms(counts, period_ms, 0) for counts in brokers)
