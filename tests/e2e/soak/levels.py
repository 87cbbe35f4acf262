"""levels.py -- samples memory, descriptors, threads and disk use, and tells whether they level off."""

from __future__ import annotations

import contextlib
import os
import re
import statistics
import threading
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

INTERVAL_S = 3
SAMPLES_MIN = 60  # A shorter life says nothing.
SLACK = {"memory": 4 << 20, "descriptors": 10, "threads": 2, "disk": 4 << 20}  # Growth below this, or below a tenth, is noise.


def growth(series: Sequence[float], slack: float) -> list[float] | None:
    """The medians of the last three quarters, if both steps between them rise. So a warm-up, a peak or a single step is no growth."""
    size = len(series) // 4
    a, b, c = (statistics.median_low(series[i * size:(i + 1) * size]) for i in (1, 2, 3))
    limit = max(slack, a / 10)
    return [a, b, c] if c - a > limit and min(b - a, c - b) > max(limit / 2, (c - a) / 8) else None


def disk_use(directory: Path) -> int:
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(OSError):
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total


def process_use(pid: int) -> dict[str, int]:
    status = dict(re.findall(r"^(RssAnon|Threads):\s*(\d+)", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE))
    return {"memory": int(status["RssAnon"]) << 10, "threads": int(status["Threads"]), "descriptors": len(os.listdir(f"/proc/{pid}/fd"))}


class Sampler(threading.Thread):
    """A series for each life of a process, and for each directory."""

    def __init__(self, processes: Callable[[], dict[str, int]], directories: dict[str, Path]) -> None:
        super().__init__(daemon=True)
        self.processes, self.directories = processes, directories
        self.series: dict[tuple[str, str], list[float]] = {}
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(INTERVAL_S):
            for name, pid in self.processes().items():
                with contextlib.suppress(OSError, KeyError):  # It has exited.
                    for kind, value in process_use(pid).items():
                        self.series.setdefault((f"{name} (process {pid})", kind), []).append(value)
            for name, directory in self.directories.items():
                self.series.setdefault((name, "disk"), []).append(disk_use(directory))

    def verdicts(self, memory_factor: int) -> Iterator[tuple[str, list[float] | None]]:
        """A claim and the growth, for the series that cover half of the run or more."""
        self.stopping.set()
        self.join()
        enough = max(SAMPLES_MIN, max(map(len, self.series.values()), default=0) // 2)
        for (name, kind), series in self.series.items():
            if len(series) >= enough:
                slack = SLACK[kind] * (memory_factor if kind == "memory" else 1)
                yield f"{name} levels off in {kind}: {series[len(series) // 4]:.0f} to {series[-1]:.0f} in {len(series)} samples", growth(series, slack)
