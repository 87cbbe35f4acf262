"""faults.py -- the upgrade, ordinary faults and long absences. None of them may lose a record."""

from __future__ import annotations

import signal
import time
from pathlib import Path

import manual
from history import JOBS, TOPICS
from load import BULK_WRITER, WRITERS
from scene import SPARED, SWEEP, Scene
from sites import ABSENCE_S, LONG_ABSENCE_S, Site, number_of, wait

HOLDS_S = (0.2, 1, 2.5, 4, 7)  # Below and above the timeouts of brokers, groups and healing.


# ---- The upgrade.

def roll(s: Scene, site: Site, build: Path, nodes: list[str]) -> None:
    for node in nodes:
        site.stop(node)
        site.start(node, build=build)
        site.await_health()
        assert Path(f"/proc/{site.pid(node)}/exe").resolve().is_relative_to((build / node.split("-")[0]).resolve()), f"{node} runs another release"


def roll_forward(s: Scene) -> None:
    for site in (s.standby, s.main):
        roll(s, site, s.build, site.controllers + site.brokers)
    s.main.follow(manual.ELECT, check=False)


def upgrade(s: Scene) -> None:
    """Node by node. Then a replica moves, so that the new release stores what it does for a move."""
    roll_forward(s)
    replicas = s.main.describe(JOBS)[JOBS, 0]["replicas"]
    other = next(number for number in map(number_of, s.main.brokers) if int(number) not in replicas)
    s.main.insist("partitions", "move", f"{JOBS}-0", "--to", ",".join(map(str, [other, *replicas[1:]])), "--wait")


def roll_back(s: Scene) -> None:
    for site in (s.main, s.standby):
        roll(s, site, s.previous, site.brokers + site.controllers)


def finalize(s: Scene) -> None:
    """The second upgrade. Only this command raises the level, so the rollback was possible."""
    roll_forward(s)
    for site in (s.standby, s.main):
        before = {row["feature"]: row["level"] for row in site.shown("features")["features"]}
        site.insist(*site.spell(manual.FEATURES_UPGRADE))
        wait("all features are at their highest levels", lambda: all(row["level"] == row["max_level"] for row in site.shown("features")["features"]))
        raised = {row["feature"]: row["level"] for row in site.shown("features")["features"] if row["level"] > before[row["feature"]]}
        print(f"        {site.name}: finalized {', '.join(f'{name} from {before[name]} to {level}' for name, level in raised.items()) or 'nothing'}")
        assert "metadata.version" in raised or s.previous == s.build, f"the upgrade of {site.name} has not raised metadata.version: {before}"
    if SWEEP in s.main.settings:  # The files only seed a new cluster, and the previous release may not know the key.
        s.main.insist("configs", "set", "cluster", SWEEP)


# ---- Ordinary faults.

def kill(s: Scene, nodes: list[str], hold_s: float) -> None:
    print(f"        killed for {hold_s} s: {', '.join(nodes)}", flush=True)
    s.main.kill(*nodes)
    time.sleep(hold_s)
    s.main.start(*nodes)


def freeze(site: Site, nodes: list[str], hold_s: float) -> None:
    print(f"        frozen for {hold_s} s: {', '.join(nodes)} of {site.name}", flush=True)
    site.freeze(*nodes)
    time.sleep(hold_s)
    site.thaw(*nodes)


def kill_brokers(s: Scene) -> None:
    kill(s, s.victims(s.draw.choice((1, 1, 2, 3))), s.draw.choice(HOLDS_S))


def freeze_broker(s: Scene) -> None:
    freeze(s.main, [s.draw.choice(s.main.brokers)], s.draw.choice(HOLDS_S))


def fail_controller(s: Scene) -> None:
    """The active one, and perhaps a broker with it."""
    active, brokers, hold_s = s.main.active_controller(), s.victims(s.draw.randrange(2)), s.draw.choice(HOLDS_S)
    if active in SPARED:
        freeze(s.main, [active, *brokers], hold_s)
    else:
        kill(s, [active, *brokers], hold_s)


def kill_all(s: Scene) -> None:
    kill(s, s.main.nodes, s.draw.choice(HOLDS_S))


def kill_client(s: Scene) -> None:
    s.load.processes[s.draw.choice(s.load.roles)].kill()


# ---- Long absences.

def absence_s(s: Scene) -> int:
    return s.draw.choice((ABSENCE_S, LONG_ABSENCE_S))


def broker_away(s: Scene) -> None:
    """It returns when the balancer has rebuilt its replicas elsewhere."""
    (node,) = s.victims()
    s.main.kill(node)
    time.sleep(absence_s(s))
    wait(f"{node} is healed", lambda: not any(int(number_of(node)) in row["replicas"] for row in s.main.describe(*TOPICS).values()),
         lambda: s.main.run("balance", check=False).stdout)
    s.await_writes()
    s.main.start(node)


def rack_away(s: Scene) -> None:
    kill(s, ["broker-1", "broker-4"], absence_s(s))


def mirror_away(s: Scene) -> None:
    freeze(s.standby, s.standby.nodes, absence_s(s) + 8)  # Retention also waits for the end of a segment.


def bucket_away(s: Scene) -> None:
    is_killed = s.draw.random() < 0.5
    (s.s3.kill if is_killed else s.s3.freeze)()
    time.sleep(absence_s(s))
    s.await_writes()
    (s.s3.start if is_killed else s.s3.thaw)()


def consumers_away(s: Scene) -> None:
    processes = [process for role, process in s.load.processes.items() if role not in (*WRITERS, BULK_WRITER)]
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    time.sleep(absence_s(s))
    for process in processes:
        process.send_signal(signal.SIGCONT)
