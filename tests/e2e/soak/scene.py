"""scene.py -- the two clusters, the bucket and the load of a run, and the checks that follow each step."""

from __future__ import annotations

import base64
import contextlib
import json
import random
import re
import shutil
import time
from collections.abc import Callable
from pathlib import Path

import manual
import services
from azurite import Azurite
from bulk import BULK
from history import COPIES, JOBS, ORDERS, SHARE_GROUP, SHORT, TABLE, TOPICS, History, Place, Write
from load import COPIER, Load, Plan, Programs
from rig import PORT_FIRST, PORTS, list_paths
from s3_server import S3Server
from sites import PASSWORD, SHORT_RETENTION_S, USER, Site, wait

TIERED = ("remote.storage.enable=true", "local.retention.ms=2000")
DAY = "retention.ms=86400000"  # Only a wrong clock gets there.
# Most steps only freeze these nodes of the main cluster, and those of the standby, so that a leak has time to show.
SPARED = ("broker-2", "controller-3")
TRIM_INTERVAL_S = 30
SWEEP = "remote.delete.delay.ms=20000"  # With the default of a day, the bucket cannot level off. The short form does not check that.
# Each partition of the large records keeps about 160 MiB on the brokers' disks.
LARGE = ("remote.storage.enable=true", f"local.retention.bytes={128 << 20}", f"segment.bytes={32 << 20}", "segment.ms=3600000")
SPARE_DISK_MB = 1024  # On a loop device: for the replicas that grow or arrive meanwhile.


class Scene(contextlib.ExitStack):
    def __init__(self, build: Path, previous: Path, programs: Programs, seed: int, shards: int, store: str, plan: Plan) -> None:
        super().__init__()
        self.build, self.previous, self.shards = build, previous, shards
        self.draw = random.Random(seed)
        self.s3 = Azurite() if store == "azurite" else S3Server(store)
        self.bucket_settings = [*self.s3.settings(), "remote.backup.secret=secret-of-the-test-0123456789abcdef"]
        settings = [f"num.shards={shards}", "min.insync.replicas=2", *self.bucket_settings, *[SWEEP] * plan.has_services]
        self.main = Site("main", previous, PORT_FIRST, settings, 4, 3)
        self.standby = Site("standby", previous, PORT_FIRST + 5 * PORTS, [f"num.shards={shards}"], 1, 1)
        self.directory = Path(self.main.parent, "work")
        self.directory.mkdir()
        self.load = Load(programs, self.directory, seed, plan, self.main)
        for site in (self.main, self.standby):
            site.mirrored += ",_schemas" * plan.has_services
        self.trimmed: dict[Place, int] = {}
        self.next_trim: dict[Place, int] = {}
        self.trim_time = time.monotonic()
        self.names = 0

    def open(self) -> None:
        self.enter_context(self.s3)
        for site in (self.main, self.standby):
            self.enter_context(site)
            site.jackdaw = str(self.build / "cli/jackdaw")
            site.run("users", "set", USER, text=PASSWORD)
        self.callback(self.load.stop, 0)
        self.main.insist("acls", "allow", "--principal", USER, "--operation", "All", "--prefixed", "--topic", "app.", "--group", "app-",
                         "--transactional-id", "app-")
        for topic, *settings in ((ORDERS, DAY, *TIERED), (TABLE, "cleanup.policy=compact"), (JOBS, DAY), (COPIES, DAY),
                                 (SHORT, f"retention.ms={SHORT_RETENTION_S * 1000}")):
            self.main.create_topic(topic, *settings)
        self.main.insist("configs", "set", "group", SHARE_GROUP, "share.auto.offset.reset=earliest", "share.isolation.level=read_committed")
        self.main.create_topic(BULK, DAY, *LARGE)
        self.main.insist("acls", "allow", "--principal", USER, "--operation", "Write", "--topic", BULK)
        if self.load.plan.has_services:
            services.set_up(self.main)
        self.load.start(self.main)
        self.standby.follow(manual.MIRROR_CREATE, {"main-1:9092": self.main.bootstrap}, *self.main.as_source)

    # ---- For the steps.

    def victims(self, count: int = 1) -> list[str]:
        return self.draw.sample([node for node in self.main.brokers if node not in SPARED], count)

    def new_name(self, prefix: str) -> str:
        self.names += 1
        return f"{prefix}{self.names}"

    def lose(self, site: Site) -> None:
        """Its nodes stop responding at once."""
        site.freeze(*site.nodes)
        site.kill(*[node for node in site.nodes if node not in SPARED])

    def after_loss(self) -> None:
        self.load.history.begin_era()
        self.load.schema_ids.after_loss()
        self.load.letters.allow_repeats(self.load.history)
        self.next_trim = {}

    def bulk_id(self) -> str:
        """The keys of its objects have it."""
        return base64.urlsafe_b64decode(self.main.describe(BULK)[BULK, 0]["topic_id"] + "==").hex()

    # ---- Checks.

    def await_writes(self) -> None:
        """Both producers commit something that they begin from now on."""
        count = len(self.load.collect().writes)
        wait("the producers go on", lambda: {ORDERS, JOBS} <= {w.topic for w in self.load.collect().writes[count:] if w.must_exist})

    def await_readers(self) -> list[Write]:
        """The groups get all that is committed by now, which it returns."""
        self.await_writes()
        wanted = self.load.history.committed(*TOPICS)
        duties = [(reader, topic, [w for w in wanted if w.topic == topic]) for reader in ("consumer", "worker") for topic in (ORDERS, JOBS)]
        if COPIER in self.load.roles:
            duties.append(("consumer", COPIES, [w for w in wanted if w.topic == ORDERS and w.era == self.load.history.era]))

        def lacking() -> list[str]:
            history = self.load.collect()
            return [f"the {reader} lacks {len(rest)} records in {topic}, from {rest[0]} to {rest[-1]}"
                    for reader, topic, writes in duties if (rest := history.undelivered(reader, topic, writes))]

        wait("the groups have all records", lambda: not lacking(), lacking)
        return wanted

    def problems(self, site: Site, wanted: list[Write], history: Callable[[], History]) -> list[str]:
        """Reads the topics from their starts. Fails at once for an untrue record or a gap; returns what a copy that is behind would also show."""
        rows = site.read(*TOPICS)
        starts = self.trimmed | site.start_offsets(SHORT)
        known, ends = history(), {row[:2]: row.offset for row in rows}
        passed = [w for w in wanted if w.offset is not None and w.offset < ends.get((w.topic, w.partition), 0)]
        untrue = [*known.untrue_rows(rows), *known.missing(rows, passed, starts)]
        assert not untrue, f"{site.name}: {untrue[:10]}"
        return [*known.missing(rows, wanted, starts), *known.wrong_keys(rows, wanted)]

    def audit(self, site: Site, wanted: list[Write]) -> None:
        """A new leader's last stable offset can be behind for a moment. What is lost stays lost, so it may read again."""
        found: list[str] = []

        def is_complete() -> bool:
            found[:] = self.problems(site, wanted, self.load.collect)
            return not found

        wait(f"{site.name} has the history", is_complete, lambda: f"{len(found)} problems: {found[:5]}")

    def await_mirror(self, site: Site, name: str, may_rewind: bool = False) -> None:
        """Only the topic with a short retention may have a gap, and only a loss at the source may stop a topic."""
        def is_equal() -> bool:
            if site.run(*site.spell(manual.MIRROR_VERIFY, {"old": name}), check=False).returncode == 0:
                return True
            verdict = site.last
            for row in site.shown("mirror", "describe", name).get("topics", []):
                names = {"NAME": name, "TOPIC": row["topic"]}
                if row["state"] == "stopped":
                    assert may_rewind, f"the mirror has stopped: {row}"
                    site.follow(manual.REWIND, names, check=False)
                elif row["skipped_offsets"]:
                    assert row["topic"] == SHORT, f"the mirror has a gap: {row}"
                    site.follow(manual.ACCEPT_GAPS, names, check=False)
            site.last = verdict
            return False

        wait(f"the mirror {name} is verified", is_equal, lambda: site.last + site.run("mirror", "describe", name, check=False).stdout)

    def check(self) -> None:
        for site in (self.main, self.standby):
            site.await_health()
        wanted = self.await_readers()
        self.audit(self.main, wanted)
        self.await_mirror(self.standby, "dr")
        self.audit(self.standby, wanted)
        if self.load.plan.has_services:
            services.check(self.main, self.standby, self.load, wanted)
        wait("no upload fails", lambda: not self.main.upload_faults(), self.main.upload_faults)
        reports = self.main.reports() + self.standby.reports()
        assert not reports, "\n".join(reports)
        self.trim(wanted)

    def try_trim(self, plan: Path) -> bool:
        """An entry may be in doubt, for example if it is corrupt and of an earlier history. The operator drops it, as the command advises."""
        done = self.main.run("topics", "trim", "--from-file", plan, check=False)
        for entry in re.findall(r"may still have trimmed records.*quarantine drop (\S+)`", done.stderr):
            print(f"        {self.main.name}: the trim may have missed quarantine entry {entry}", flush=True)
            self.main.run("quarantine", "drop", entry, "--yes", check=False)
        return bool(done.returncode == 0)

    def trim_to(self, offsets: dict[Place, int]) -> None:
        plan = self.directory / "trim.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": partition, "offset": offset}
                                                                 for (topic, partition), offset in offsets.items()]}))
        wait("the trim succeeds", lambda: self.try_trim(plan), lambda: self.main.last)

    def trim(self, wanted: list[Write]) -> None:
        """Deletes what an earlier check has covered, so that disk use and the cost of a check level off."""
        if time.monotonic() - self.trim_time < TRIM_INTERVAL_S:
            return
        if self.next_trim:
            self.trim_to(self.next_trim)
            self.trimmed |= self.next_trim
            self.load.history.forget(self.trimmed)
        history = self.load.history
        recent = [w for w in wanted if w.era == history.era and w.offset is not None]
        self.next_trim = {(w.topic, w.partition): w.offset or 0 for w in recent if w.topic in (ORDERS, JOBS)}
        copies = history.delivered.get(("consumer", COPIES), {})
        self.next_trim |= {(COPIES, copies[w.value][0]): copies[w.value][1] for w in recent if w.value is not None and w.value in copies}
        self.trim_time = time.monotonic()
        for site in (self.main, self.standby):  # The manual leaves these to the operator.
            for path in list_paths(site.dir, "broker-*/data/quarantine/app.*"):
                shutil.rmtree(path, ignore_errors=True)
