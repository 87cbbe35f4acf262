"""A cluster under measurement, and `jackdaw bench` as its load."""

import contextlib
import dataclasses
import json
import os
import pathlib
import subprocess
import time
from collections.abc import Iterator

from lib import wire
from lib.cluster import Cluster, wait_for

BYTES = 600000 * 1024


@dataclasses.dataclass
class Subject:
    # Deleted topics free their space soon, and the scenario `snapshots` causes snapshots.
    SETTINGS = ("log.segment.delete.delay.ms=1000", "metadata.log.max.record.bytes.between.snapshots=200000")

    cluster: Cluster
    build: pathlib.Path
    scale: float
    seconds: int
    runs: list[subprocess.Popen[str]] = dataclasses.field(default_factory=list)

    def scaled(self, count: int) -> int:
        return max(1, round(count * self.scale))

    def records(self, size: int, share: float = 1) -> int:
        return self.scaled(round(BYTES * share / size))

    def pids(self) -> list[str]:
        return [node[2] for node in self.cluster.nodes()]

    def cpu_s(self) -> float:
        fields = (pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in self.pids())
        return sum(int(f[11]) + int(f[12]) for f in fields) / os.sysconf("SC_CLK_TCK")

    def resident_bytes(self) -> int:
        return sum(int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in self.pids()) * os.sysconf("SC_PAGESIZE")

    def address(self, node: str) -> str:
        return self.cluster.bootstrap.split(",")[int(node.split("-")[1]) - 1]

    def port(self, node: str) -> int:
        return int(self.address(node).rsplit(":", 1)[1])

    def leader(self, topic: str) -> str:
        """Of partition 0."""
        address = wire.leader(self.cluster.bootstrap, topic)[1]
        return f"broker-{self.cluster.bootstrap.split(',').index(address) + 1}"

    def command(self, *words: str) -> list[str]:
        return [str(self.build / "cli/jackdaw"), *words, "-b", self.cluster.bootstrap]

    @contextlib.contextmanager
    def topic(self, *configs: tuple[str, str]) -> Iterator[str]:
        name = f"scenario-{time.time_ns()}"
        self.cluster.create_topic(name, 6, configs=configs)
        wait_for("the topic has its leaders", self.cluster.is_in_sync)
        yield name
        subprocess.run(self.command("topics", "delete", name), check=True, stdout=subprocess.DEVNULL)

    def start_bench(self, options: str) -> subprocess.Popen[str]:
        pids = [word for pid in self.pids() for word in ("--pid", pid)]
        self.runs.append(subprocess.Popen(self.command("bench", "--json", *options.split(), *pids), stdout=subprocess.PIPE, text=True))
        return self.runs[-1]

    def finish(self, run: subprocess.Popen[str], may_fail: bool = False) -> dict:
        out = run.communicate()[0]
        self.runs.remove(run)
        if not out or (run.returncode != 0 and not may_fail):
            raise RuntimeError(f"jackdaw bench ended with status {run.returncode}")
        return json.loads(out)

    def bench(self, options: str) -> dict:
        return self.finish(self.start_bench(options))

    def close(self) -> None:
        for run in self.runs:
            run.kill()
            run.communicate()
        self.cluster.down()
