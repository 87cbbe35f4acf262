"""services.py -- sets up the schema registry, dead letters and a quota, and checks them after each step."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence

import registry_http
from history import Row, Write
from letters import LETTERS, REJECTING_GROUP, Letter
from load import Load
from rates import LIMITED, LIMITED_USER, RATE
from registry_wire import avro
from sites import PASSWORD, SHORT_RETENTION_S, Site, wait

TYPED = "app.typed"
UNTRIMMED = ("_schemas", LETTERS, TYPED)  # These topics keep all records of a run. The letters alone add about 2 KB a second.
UNKNOWN_ID = "\0\0\x7f\x7f\x7f"  # Counted IDs are lower, and random ones higher.
HEADER = "__dlq.errors."


def set_up(site: Site) -> None:
    schema = site.properties("broker-1").parents[2] / "typed.avsc"
    schema.write_text(avro("typed"))
    site.insist("schemas", "register", f"{TYPED}-value", schema)
    site.create_topic(TYPED, "confluent.value.schema.validation=true")

    site.create_topic(LETTERS, "errors.deadletterqueue.group.enable=true")
    site.insist("configs", "set", "group", REJECTING_GROUP, "share.auto.offset.reset=earliest", f"errors.deadletterqueue.topic.name={LETTERS}",
                "errors.deadletterqueue.copy.record.enable=true")

    site.run("users", "set", LIMITED_USER, text=PASSWORD)
    site.insist("quotas", "set", "--user", LIMITED_USER, "--produce", RATE)
    site.insist("acls", "allow", "--principal", LIMITED_USER, "--operation", "Write", "--topic", LIMITED)
    site.create_topic(LIMITED, f"retention.ms={SHORT_RETENTION_S * 1000}", partitions=len(site.brokers))


# ---- The registry.

def await_registrar(load: Load) -> set[int]:
    """It registers and reads something from now on. Returns the acknowledged IDs."""
    ids = load.schema_ids
    load.collect()
    count, reads = len(ids.names), ids.reads
    wait("schemas are registered and read", lambda: load.collect() and len(ids.names) > count and ids.reads > reads)
    return set(ids.names)


def audit_schemas(site: Site, load: Load, wanted: set[int]) -> None:
    """A mirror may be behind, but no answer may be untrue."""
    def problems() -> list[str]:
        listed = registry_http.listed(site.http_port("broker-1"))
        if listed is None:
            return ["it does not answer"]
        untrue = list(load.schema_ids.untrue(listed))
        assert not untrue, f"{site.name}: {untrue[:10]}"
        return list(load.schema_ids.missing(listed, wanted))

    wait(f"the registry of {site.name} has all schemas", lambda: not problems(), lambda: problems()[:5])


def check_validation(site: Site) -> None:
    def is_refused() -> bool:
        done = site.run("produce", TYPED, "--timeout", 30, text=f"{UNKNOWN_ID}\n", check=False)
        assert done.returncode != 0, f"{TYPED} has taken an ID without a schema"
        return bool(re.search("(?i)validate record|invalid.record", done.stderr))

    wait(f"{TYPED} takes a valid record", lambda: site.run("produce", TYPED, "--encode", "--timeout", 30, text="{}\n", check=False).returncode == 0,
         lambda: site.last)
    wait(f"{TYPED} refuses an invalid record", is_refused, lambda: site.last)


# ---- Dead letters.

def read_letters(site: Site) -> list[Letter]:
    letters = []
    for line in site.insist("consume", LETTERS, "--exit-at-end", "--json", "--timeout", 30).splitlines():
        record = json.loads(line)
        headers = {header["name"].removeprefix(HEADER): header["value"] for header in record["headers"]}
        letters.append(Letter(Row(headers["topic"], int(headers["partition"]), int(headers["offset"]), "", record["value"]), headers["message"]))
    return letters


def audit_letters(site: Site, load: Load, wanted: Sequence[Write]) -> None:
    def missing() -> list[str]:
        letters = read_letters(site)
        untrue = list(load.letters.untrue(letters, load.collect()))
        assert not untrue, f"{site.name}: {untrue[:10]}"
        return load.letters.missing(letters)

    load.letters.expect(wanted, load.history.era)
    wait(f"{site.name} has the dead letters", lambda: not missing(), lambda: missing()[:5])


# ---- The quota.

def await_throttles(site: Site, load: Load, before: dict[int, int]) -> None:
    """Each leader of the user's topic has stored a further record, and has paused the user."""
    def silent() -> set[int]:
        load.collect()
        return {row["leader"] for row in site.describe(LIMITED).values() if load.rates.throttled[row["leader"]] <= before.get(row["leader"], 0)}

    wait("the user with the quota goes on, and is throttled", lambda: not silent(), lambda: f"not on the brokers {silent()}")


def check(main: Site, standby: Site, load: Load, wanted: Sequence[Write]) -> None:
    load.collect()
    throttled = dict(load.rates.throttled)
    ids = await_registrar(load)
    for site in (main, standby):
        audit_schemas(site, load, ids)
        audit_letters(site, load, wanted)
    load.schema_ids.safe |= ids - load.schema_ids.excused
    check_validation(main)
    await_throttles(main, load, throttled)
