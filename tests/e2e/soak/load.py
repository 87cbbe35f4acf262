"""load.py -- runs the clients, starts those again that exit, and feeds their events to the history."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any, NamedTuple

from bulk import Bulk
from history import COPIES, ORDERS, STREAMS_GROUP, History
from letters import Letters
from rates import Rates
from schema_ids import SchemaIds
from sites import PASSWORD, USER, Site

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "clients"))
from lib import install  # noqa: E402

WRITERS, READERS, COPIER = ("transactions", "idempotent"), ("consumer", "worker"), "copier"
BULK_WRITER, SERVICE_CLIENTS = "bulk", ("registrar", "rejecter", "greedy")
ENVIRONMENT = dict(os.environ)  # Without a wrong clock.


class Programs(NamedTuple):
    python: str
    java: list[str] | None
    why_no_java: str = ""


class Plan(NamedTuple):
    mebibytes: int  # Of large records.
    seconds: float  # Over which they are spread.
    has_services: bool  # The schema registry, dead letters and a quota.


def installed(build: Path, has_streams: bool) -> Programs:
    """Raises install.Missing without librdkafka's client."""
    python = install.python("confluent")(build / "clients")[0]
    if not has_streams:
        return Programs(python, None)
    try:
        return Programs(python, install.compiled(build / "clients/streams", install.HERE / "pipelines/streams.pom.xml", [HERE / "Copier.java"]))
    except install.Missing as reason:
        return Programs(python, None, str(reason))


class Load:
    def __init__(self, programs: Programs, directory: Path, seed: int, plan: Plan, main: Site) -> None:
        self.programs, self.directory, self.seed, self.plan = programs, directory, seed, plan
        self.main = main  # The large records and the quota are only there.
        self.began = time.monotonic()
        self.history, self.letters = History(), Letters()
        self.bulk, self.schema_ids, self.rates = Bulk(), SchemaIds(), Rates()
        self.roles = [*WRITERS, *READERS, *[COPIER] * (programs.java is not None), BULK_WRITER, *SERVICE_CLIENTS * plan.has_services]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.positions = dict.fromkeys(self.roles, 0)
        self.starts = 0
        self.stopping = threading.Event()
        self.supervisor: threading.Thread | None = None

    def bulk_plan(self) -> str:
        written = (self.directory / BULK_WRITER).read_bytes().count(b"\n")
        return json.dumps([self.began, self.plan.seconds / self.plan.mebibytes, written, self.plan.mebibytes])

    def command(self, role: str, site: Site) -> list[str]:
        name, python = f"{role[0]}{self.seed}-{self.starts}", [self.programs.python, "-B"]
        if role == "registrar":
            return [*python, str(HERE / "registrar.py"), name, *(str(site.http_port(node)) for node in site.brokers)]
        if role == "greedy":
            return [*python, str(HERE / "greedy.py"), name, self.main.authority, *(str(self.main.client_port(node)) for node in self.main.brokers)]
        site, more = (self.main, [self.bulk_plan()]) if role == BULK_WRITER else (site, [])
        common = {"bootstrap.servers": site.bootstrap, "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512"}
        if role != COPIER:
            settings = {**common, "sasl.username": USER, "sasl.password": PASSWORD, "ssl.ca.location": site.authority}
            return [*python, str(HERE / "agent.py"), role, name, json.dumps(settings), *more]
        properties = {
            **common, "ssl.truststore.type": "PEM", "ssl.truststore.location": site.authority, "application.id": STREAMS_GROUP,
            "sasl.jaas.config": f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{USER}" password="{PASSWORD}";',
            "group.protocol": "streams", "processing.guarantee": "exactly_once_v2", "commit.interval.ms": 2000, "poll.ms": 1000, "fetch.max.wait.ms": 1000,
            "state.dir": self.directory / "state", "request.timeout.ms": 5000, "metadata.max.age.ms": 5000, "enable.metrics.push": "false"}
        path = self.directory / "copier.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        return [*(self.programs.java or []), "Copier", str(path), ORDERS, COPIES]

    def revive(self, site: Site) -> None:
        for role in self.roles:
            if role not in self.processes or self.processes[role].poll() is not None:
                self.starts += 1
                with open(self.directory / role, "a") as out, open(self.directory / f"{role}.err", "a") as err:
                    self.processes[role] = subprocess.Popen(self.command(role, site), stdout=out, stderr=err, env=ENVIRONMENT)

    def start(self, site: Site) -> None:
        def supervise() -> None:
            while not self.stopping.wait(2):
                self.revive(site)

        self.stopping.clear()
        self.revive(site)
        self.supervisor = threading.Thread(target=supervise, daemon=True)
        self.supervisor.start()

    def stop(self, grace_s: float = 5) -> None:
        self.stopping.set()
        if self.supervisor is not None:
            self.supervisor.join()
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(grace_s)
            process.kill()
            process.wait()

    def events(self, role: str) -> list[Any]:
        with open(self.directory / role, "rb") as file:
            file.seek(self.positions[role])
            lines = file.read().split(b"\n")[:-1]
        self.positions[role] += sum(len(line) + 1 for line in lines)
        return [json.loads(line) for line in lines]

    def collect(self) -> History:
        """A write is printed before it can be read. So the readers' files are read first, and applied last."""
        reads = [event for role in READERS for event in self.events(role)]
        for event in [event for role in WRITERS for event in self.events(role)] + reads:
            self.history.apply(event)
        checkers = {BULK_WRITER: self.bulk, "registrar": self.schema_ids, "greedy": self.rates}
        for role in checkers.keys() & set(self.roles):
            for method, *arguments in self.events(role):
                getattr(checkers[role], method)(*arguments)
        problems = [problem for checker in (self.history, *checkers.values()) for problem in checker.problems]
        assert not problems, problems[:10]
        return self.history

    def print_errors(self) -> None:
        for path in sorted(self.directory.glob("*.err")):
            print(f"-- the end of {path.name}", *[line[:300] for line in path.read_text(errors="replace").splitlines()[-8:]], sep="\n")
