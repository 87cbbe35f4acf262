"""mistakes.py -- an operator's mistakes with one broker or with the bucket, each with its remedy. The load loses nothing in them.

Where a mistake needs a partition with few replicas, the step makes a topic of its own."""

from __future__ import annotations

import contextlib
import re
import shutil
import subprocess
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import clock_shim
import levels
import manual
from history import History
from hosts import Disk
from scene import SPARE_DISK_MB, TIERED, Scene
from sites import ABSENCE_S, Site, number_of, wait


class Scratch:
    """A topic with one partition and a history of its own."""

    def __init__(self, site: Site, topic: str) -> None:
        self.site, self.topic, self.history = site, topic, History()
        self.place, self.names = (topic, 0), {"orders-0": f"{topic}-0"}

    def state(self, key: str) -> object:
        return self.site.describe(self.topic)[self.place][key]

    def write(self, count: int = 20) -> None:
        batch = f"{self.topic}.{len(self.history.writes)}"
        values = [f"{batch}/{index}" for index in range(count)]
        done = self.site.run("produce", self.topic, "--acks", "all", "-X", "enable.idempotence=true", text="\n".join(values) + "\n")
        last = re.search(r"last offset (\d+)", done.stdout + done.stderr)
        assert last, self.site.last
        self.history.apply(("begin", batch, [(*self.place, "", value) for value in values]))
        self.history.apply(("offsets", batch, range(int(last[1]) + 1 - count, int(last[1]) + 1)))
        self.history.apply(("committed", batch))

    def problems(self) -> list[str]:
        rows = self.site.read(self.topic)
        untrue = list(self.history.untrue_rows(rows))
        assert not untrue, untrue[:5]
        return list(self.history.missing(rows, self.history.committed(self.topic), {}))


@contextlib.contextmanager
def scratch(s: Scene, replicas: Sequence[str], *settings: str) -> Iterator[Scratch]:
    """The balancer pauses, so that the replicas stay where they are."""
    s.main.insist(*s.main.spell(manual.BALANCE_PAUSE))
    topic = Scratch(s.main, s.new_name("scratch"))
    s.main.create_topic(topic.topic, "min.insync.replicas=1", *settings, replicas=replicas)
    topic.write()
    yield topic
    s.main.await_health()
    topic.write()
    wait(f"{topic.topic} has its history", lambda: not topic.problems(), lambda: topic.problems()[:5])
    s.main.insist("topics", "delete", topic.topic)
    s.main.insist(*s.main.spell(manual.BALANCE_RESUME))


def copy(source: Path | str, target: Path | str, check: bool = True) -> None:
    subprocess.run(["cp", "-a", source, target], check=check)


@contextlib.contextmanager
def misconfigured(s: Scene, node: str, right: str, wrong: str) -> Iterator[None]:
    path = s.main.properties(node)
    text = path.read_text()
    assert right in text
    s.main.stop(node)
    path.write_text(text.replace(right, wrong))
    s.main.start(node)
    s.main.await_health()
    yield
    s.main.stop(node)
    path.write_text(text)
    s.main.start(node)


def unmounted_disk(s: Scene) -> None:
    """The only replica of a partition starts empty and is moved. `partitions recover` takes the real one back."""
    node, other = s.victims(2)
    data, disk = s.main.data(node), s.directory / "unmounted"
    with scratch(s, [node]) as topic:
        s.main.stop(node)
        data.rename(disk)
        s.main.start(node)
        s.main.await_health()
        s.main.insist("partitions", "move", f"{topic.topic}-0", "--to", number_of(other), "--wait")
        old = list(topic.history.writes)
        topic.write(5)
        s.main.stop(node)
        shutil.rmtree(data)
        disk.rename(data)
        s.main.start(node)
        s.main.finding(rf"partitions recover {topic.topic}-0")
        plan = s.main.follow(manual.RECOVER_PLAN, topic.names).stdout
        risk = re.search(r"at risk: offsets (\d+) to (\d+)", plan)
        assert risk, plan
        s.main.follow(manual.RECOVER, topic.names)
        topic.history.excuse(topic.place, int(risk[1]), int(risk[2]))
        for write in old:  # They have the same offsets, but the plan has promised them.
            write.is_excused = False


def lost_leader(s: Scene) -> None:
    """The operator does not wait for the only complete replica, and elects one that is behind."""
    leader, follower = s.victims(2)
    with scratch(s, [leader, follower]) as topic:
        wait("both replicas are in sync", lambda: len(s.main.describe(topic.topic)[topic.place]["isr"]) == 2)
        s.main.kill(follower)
        wait("the follower is out of sync", lambda: topic.state("isr") == [int(number_of(leader))])
        topic.write()
        s.main.kill(leader)
        s.main.start(follower)
        plan = wait("the plan has the follower", lambda: re.search(
            r"online +\S+ +\d+ +(\d+) +none: would be elected", s.main.run(*s.main.spell(manual.RECOVER_PLAN, topic.names), check=False).stdout),
            lambda: s.main.last)
        s.main.follow(manual.RECOVER, topic.names)
        assert topic.history.excuse(topic.place, int(plan[1])) == 20, s.main.last
        s.main.start(leader)
        wait("why names the loss", lambda: topic.topic in {row["topic"] for row in s.main.shown("why", topic.topic).get("losses", [])}, lambda: s.main.last)


def old_disk(s: Scene) -> None:
    """A broker returns with its files of an earlier time, as the first of those that were killed."""
    node, other = s.victims(2)
    s.main.stop(node)
    copy(s.main.data(node), s.directory / "earlier")
    s.main.start(node)
    s.main.await_health()
    time.sleep(s.draw.choice((1, ABSENCE_S)))
    s.await_writes()
    s.main.kill(other, node)
    shutil.rmtree(s.main.data(node))
    (s.directory / "earlier").rename(s.main.data(node))
    s.main.start(node, other)


def wrong_directory(s: Scene) -> None:
    (node,) = s.victims()
    with misconfigured(s, node, f"log.dirs={s.main.data(node)}", f"log.dirs={s.directory}/wrong"):
        s.await_writes()
    shutil.rmtree(s.directory / "wrong")


def deleted_folders(s: Scene) -> None:
    (node,) = s.victims()
    s.draw.choice((s.main.kill, s.main.stop))(node)
    for path in s.main.data(node).glob("*-[0-9]"):
        if path.is_dir():
            shutil.rmtree(path)
    s.main.start(node)


def wrong_credentials(s: Scene) -> None:
    """On the broker that writes the backups."""
    right = next(line for line in s.bucket_settings if ".secret.access.key=" in line)
    with misconfigured(s, "broker-1", right, right.split("=")[0] + "=wrongkey"):  # Azure's keys are in base64.
        s.main.finding(r"\[store[-\w]*\] broker 1")
        time.sleep(ABSENCE_S / 2)
        s.await_writes()


def missing_object(s: Scene) -> None:
    """The operator puts it back, or trims the partition as `doctor` advises."""
    puts_back = s.draw.random() < 0.5
    with scratch(s, s.victims(2), *TIERED, "segment.ms=500") as topic:
        def is_only_in_bucket() -> bool:
            topic.write(1)
            return bool(s.main.describe(topic.topic)[topic.place]["tier"]["local_start_offset"] >= 20)

        wait("the first records are only in the bucket", is_only_in_bucket)
        first, large = f"{topic.topic}.0/0".encode(), s.bulk_id()
        key, body = next((key, body) for key in s.s3.objects() if "/data/" in key and large not in key and first in (body := s.s3.request("GET", key)[1]))
        s.s3.request("DELETE", key)
        offset = int(s.main.finding(rf"{topic.topic}-0.*delete all records below offset (\d+)")[1])
        if puts_back:
            s.s3.request("PUT", key, body)
        else:
            s.main.follow(manual.TRIM, {**topic.names, "1000": offset})
            topic.history.excuse(topic.place, 0, offset - 1)


def clock_ahead(s: Scene) -> None:
    """By 30 days, on a leader. The topics keep their records for a day."""
    (node,) = s.victims()
    s.main.stop(node)
    directory = s.directory / s.new_name("clock")
    directory.mkdir()
    with clock_shim.preloaded(directory) as jumped:
        s.main.start(node)
    s.main.await_health()
    with scratch(s, [node], "retention.ms=86400000", "segment.ms=500"):
        jumped.touch()
        s.main.finding(rf"\[clock\] broker {number_of(node)}")
        time.sleep(4)  # Some checks of retention.
        jumped.unlink()


def full_disk(s: Scene) -> None:
    """The disk of a move's target fills. The move ends when there is space."""
    node, other = s.victims(2)
    data = s.main.data(node)
    disk = Disk(str(s.directory), s.new_name("disk"), (levels.disk_use(data) >> 20) + SPARE_DISK_MB)
    s.callback(disk.close)
    s.main.stop(node)
    data.symlink_to(shutil.move(data, disk.path))
    s.main.start(node)
    s.main.await_health()
    with scratch(s, [other]) as topic:
        topic.write(20000)
        words = ["partitions", "move", f"{topic.topic}-0", "--to", number_of(node), "--wait"]
        move = subprocess.Popen([s.main.jackdaw, *words, "--throttle", "50KB", *s.main.where], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        s.callback(move.kill)
        wait("the move has begun", lambda: (data / f"{topic.topic}-0").exists())
        disk.fill()
        s.main.finding(rf"\[disk[-\w]*\] broker {number_of(node)}")
        time.sleep(s.draw.choice((1, ABSENCE_S)))
        disk.empty()
        if not s.main.pid(node):  # A broker stops if its last directory fails.
            s.main.start(node)
        wait("the move ends", lambda: move.poll() is not None, lambda: s.main.run("why", check=False).stdout)
        s.main.insist(*words)  # It may have got another target.
    s.main.stop(node)
    data.unlink()
    shutil.move(Path(disk.path, "data"), data)
    disk.close()
    Path(disk.image).unlink()
    s.main.start(node)
