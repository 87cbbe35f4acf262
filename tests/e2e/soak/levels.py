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
# Noise: of the whole rise, and of each of its two steps. A peak leaves free memory in the heap, and a step leaves files for a while.
SLACK = {"memory": (4 << 20, 2 << 20), "disk": (4 << 20, 2 << 20), "descriptors": (10, 0), "threads": (1, 0)}
# A broker starts a thread for the bucket whenever all are busy, and keeps it. So its two pools can grow at any time, up to their sizes.
POOL_THREADS_MAX = 10 + 10  # remote.log.reader.threads and remote.log.manager.copier.thread.pool.size
POOL_THREAD_DESCRIPTORS = 2  # libcurl's eventfd and the connection.


def medians(series: Sequence[float]) -> list[float]:
    """Of the last three quarters."""
    size = len(series) // 4
    return [statistics.median_low(series[i * size:(i + 1) * size]) for i in (1, 2, 3)]


def grows(series: Sequence[float], slack: float, step_slack: float) -> bool:
    """Both steps between the medians must rise. So a warm-up, a peak or a single step is no growth."""
    a, b, c = medians(series)
    return c - a > slack and min(b - a, c - b) > max(step_slack, (c - a) / 8)


def disk_use(directory: Path, left_out: Sequence[str] = ()) -> int:
    """Without the directories whose names have one of those words."""
    total = 0
    for parent, children, names in os.walk(directory):
        children[:] = [child for child in children if not any(word in child for word in left_out)]
        for name in names:
            with contextlib.suppress(OSError):
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total


def without_pools(thread_names: Sequence[str], descriptors: int) -> dict[str, int]:
    pooled = min(sum(name.startswith("store-") for name in thread_names), POOL_THREADS_MAX)
    return {"threads": len(thread_names) - pooled, "descriptors": descriptors - POOL_THREAD_DESCRIPTORS * pooled}


def process_use(pid: int) -> dict[str, int]:
    home = Path(f"/proc/{pid}")
    status = dict(re.findall(r"^(RssAnon):\s*(\d+)", (home / "status").read_text(), re.MULTILINE))
    names = [(task / "comm").read_text() for task in (home / "task").iterdir()]
    return {"memory": int(status["RssAnon"]) << 10, **without_pools(names, len(os.listdir(home / "fd")))}


class Sampler(threading.Thread):
    """A series for each life of a process, and for each directory."""

    def __init__(self, processes: Callable[[], dict[str, int]], directories: dict[str, Path], left_out: Sequence[str]) -> None:
        super().__init__(daemon=True)
        self.processes, self.directories, self.left_out = processes, directories, left_out
        self.series: dict[tuple[str, str], list[float]] = {}
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(INTERVAL_S):
            for name, pid in self.processes().items():
                with contextlib.suppress(OSError, KeyError):  # It has exited.
                    for kind, value in process_use(pid).items():
                        self.series.setdefault((f"{name} (process {pid})", kind), []).append(value)
            for name, directory in self.directories.items():
                self.series.setdefault((name, "disk"), []).append(disk_use(directory, self.left_out))

    def verdicts(self, memory_factor: int) -> Iterator[tuple[str, bool]]:
        """A claim and whether it holds, for the series that cover half of the run or more."""
        self.stopping.set()
        self.join()
        enough = max(SAMPLES_MIN, max(map(len, self.series.values()), default=0) // 2)
        for (name, kind), series in self.series.items():
            if len(series) >= enough:
                slacks = (slack * (memory_factor if kind == "memory" else 1) for slack in SLACK[kind])
                yield f"{name} levels off in {kind}: the medians are {medians(series)} in {len(series)} samples", not grows(series, *slacks)
