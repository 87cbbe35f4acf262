"""reboots.py -- reboots after a stop, and power failures. Each node has a host of its own. None of them may lose a record or report a loss."""

from __future__ import annotations

import contextlib
import re
import shutil
import subprocess
import uuid
from collections.abc import Iterator, Sequence
from pathlib import Path

import boot_shim
import levels
import loop_disks
import manual
from bulk import BULK
from scene import SPARE_DISK_MB, SPARED, Scene
from sites import Site, wait

LOSSES = {"lost-records", "possible-loss"}
OF_THE_MACHINE = ("shared-host", "volatile-storage")  # The nodes that have not rebooted yet share a boot ID.
DOUBT = re.compile(r"^.*(?:no replica is known|may be incomplete|may have lost|that only they have).*", re.MULTILINE)
POWER_FAILURES_MAX = 5  # Until one has lost something.


def boot(s: Scene, nodes: Sequence[str]) -> None:
    """Starts them with new boot IDs. The other nodes keep theirs, at first that of the machine."""
    site, boots = s.main, s.directory / "boots"
    if not site.preload:
        site.preload = boot_shim.compiled(s.directory)
        for node in site.nodes:
            shutil.copyfile("/proc/sys/kernel/random/boot_id", boots / node)
    ids = {node: str(uuid.uuid4()) for node in nodes}
    for node in nodes:
        (boots / node).write_text(f"{ids[node]}\n")
    site.start(*nodes)
    site.await_health()
    for node in set(nodes) & set(site.brokers):
        assert ids[node] in (site.data(node) / ".jackdaw-boot-mark").read_text(), f"{node} has not seen its new boot ID"


def findings(site: Site) -> dict[str, object]:
    return {finding["check"]: finding for finding in site.shown("doctor")["findings"] if finding["check"] not in OF_THE_MACHINE}


@contextlib.contextmanager
def no_loss(s: Scene) -> Iterator[None]:
    """The losses of earlier steps are accepted first, so that they cannot cover a new one."""
    site = s.main
    wait("no loss is pending", lambda: not LOSSES & set(findings(site)) or not site.follow(manual.ACCEPT_LOSS, check=False), lambda: site.last)
    yield
    s.await_writes()
    assert not LOSSES & set(findings(site)), site.last


@contextlib.contextmanager
def no_alarm(s: Scene) -> Iterator[None]:
    """`doctor` may show the event for a while, but then has no new kind of finding. No node doubts a log."""
    site = s.main
    with no_loss(s):
        before, sizes = set(findings(site)), {node: len(site.log(node)) for node in site.nodes}
        yield
    wait("doctor has no new finding", lambda: set(findings(site)) <= before, lambda: [f for check, f in findings(site).items() if check not in before])
    doubts = [f"{node}: {line}" for node in site.nodes for line in DOUBT.findall(site.log(node)[sizes[node]:])]
    assert not doubts, doubts[:5]


def reboot_broker(s: Scene) -> None:
    nodes = s.victims()
    with no_alarm(s):
        s.main.stop(*nodes)
        boot(s, nodes)


def reboot_all(s: Scene) -> None:
    with no_alarm(s):
        s.main.stop(*s.main.brokers)
        s.main.stop(*s.main.controllers)
        boot(s, s.draw.sample(s.main.nodes, len(s.main.nodes)))


# ---- Power failures.

@contextlib.contextmanager
def on_own_disks(s: Scene, nodes: Sequence[str]) -> Iterator[dict[str, loop_disks.Disk]]:
    """The nodes move to loop devices and back, one at a time."""
    site, disks = s.main, {}
    for node in nodes:
        site.stop(node)
        disk = disks[node] = loop_disks.Disk(s.directory, s.new_name("power"), (levels.disk_use(site.data(node)) >> 20) + SPARE_DISK_MB)
        s.callback(disk.umount)
        site.data(node).symlink_to(shutil.move(site.data(node), disk.path))
        subprocess.run(["sync", "--file-system", disk.path], check=True)
        site.start(node)
        site.await_health()
    yield disks
    for node, disk in disks.items():
        site.stop(node)
        site.data(node).unlink()
        shutil.move(Path(disk.path, "data"), site.data(node))
        disk.umount()
        Path(disk.image).unlink()
        site.start(node)
        site.await_health()


def cut_power(s: Scene, disks: dict[str, loop_disks.Disk]) -> int:
    """The file systems shut down without writing their caches or journals. Returns the bytes that the logs have lost."""
    def size() -> int:
        return sum(path.stat().st_size for disk in disks.values() for path in Path(disk.path).rglob("*.log"))

    s.main.kill(*disks)
    before = size()
    for disk in disks.values():
        disk.die()
    for disk in disks.values():
        disk.umount()
        disk.mount()
    lost = before - size()
    print(f"        without power: {', '.join(disks)}; the logs are {lost} bytes shorter", flush=True)
    boot(s, list(disks))
    return lost


def broker_loses_power(s: Scene) -> None:
    """It is one with a replica of the large records, so that it has something to lose."""
    replicas = {f"broker-{number}" for row in s.main.describe(BULK).values() for number in row["replicas"]}
    with no_loss(s), on_own_disks(s, [s.draw.choice(sorted(replicas - set(SPARED)))]) as disks:
        for _ in range(POWER_FAILURES_MAX):
            s.await_writes()
            if cut_power(s, disks) > 0:
                return
        raise AssertionError("no power failure has lost any bytes, so nothing was tested")


def controllers_lose_power(s: Scene) -> None:
    """All at once, just after they have acknowledged a change."""
    with no_loss(s), on_own_disks(s, s.main.controllers) as disks:
        topic = s.new_name("before-power-failure")
        s.main.create_topic(topic)
        cut_power(s, disks)
        wait(f"{topic} has survived", lambda: topic in s.main.insist("topics", "list"))
        s.main.insist("topics", "delete", topic)
