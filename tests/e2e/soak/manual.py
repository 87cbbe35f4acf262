"""manual.py -- the operator's commands, as the pages of docs/ print them. Site.follow() puts in the names of the run."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

DOCS = Path(__file__).resolve().parents[3] / "docs"


class Command(NamedTuple):
    page: str
    line: str


FEATURES_UPGRADE = Command("operations/upgrades", "jackdaw features upgrade")
ELECT = Command("operations", "jackdaw topics elect")
TRIM = Command("operations/deletion", "jackdaw topics trim orders-0 --before-offset 1000")
RECOVER_PLAN = Command("operations/partition-recovery", "jackdaw partitions recover orders-0")
RECOVER = Command("operations/partition-recovery", "jackdaw partitions recover orders-0 --yes")
ACCEPT_LOSS = Command("operations/partition-recovery", "jackdaw partitions accept-loss --all --yes")
QUORUM_RECOVER = Command("operations/lost-quorum", "jackdaw quorum recover /etc/jackdaw/controller.properties --from-broker /var/lib/jackdaw/broker --yes")
QUORUM_ADD = Command("operations/controllers", "jackdaw quorum add 104@host-4:9093 --from /var/lib/jackdaw/controller")
BALANCE_PAUSE = Command("balancing", "jackdaw balance pause")
BALANCE_RESUME = Command("balancing", "jackdaw balance resume")
RESTORE = Command("backup", "jackdaw restore --config broker.properties -b HOST:PORT")
TAKEOVER = Command("backup", "jackdaw takeover --keep bucket --yes")
MIRROR_CREATE = Command("moving", "jackdaw mirror create dr --from main-1:9092 --wait --profile standby")
MIRROR_VERIFY = Command("moving", "jackdaw mirror verify old")
MIRROR_SYNC = Command("moving", "jackdaw mirror sync old billing")
MIRROR_OVERWRITE = Command("mirrors", "jackdaw mirror sync old billing --overwrite")
FAILOVER = Command("mirrors", "jackdaw mirror failover dr --profile standby")
REVERSE = Command("mirrors", "jackdaw mirror create back --from standby-1:9092 --reverse --yes --wait --profile main")
PROMOTE_BACK = Command("mirrors", "jackdaw mirror promote back --profile main")
MIRROR_DELETE = Command("mirrors", "jackdaw mirror delete dr --profile standby")
REVERSE_AGAIN = Command("mirrors", "jackdaw mirror create dr --from main-1:9092 --reverse --yes --wait --profile standby")
REWIND = Command("mirrors", "jackdaw mirror resume NAME TOPIC --rewind --yes")
ACCEPT_GAPS = Command("mirrors", "jackdaw mirror resume NAME TOPIC --accept-gaps")


def unprinted() -> list[Command]:
    """The commands that their pages do not have."""
    commands = [value for value in globals().values() if isinstance(value, Command)]
    return [command for command in commands if command.line not in (DOCS / f"{command.page}.md").read_text()]
