"""upgrades.py -- queries about feature levels, for `upgrade` and `storage_formats`."""

import json

from txn_wire import TRANSACTION, Client

COORDINATOR_NOT_AVAILABLE = 15


def levels(cluster):
    """(metadata.version, transaction.version)"""
    found = {row["feature"]: row["level"] for row in json.loads(cluster.run("features", "--json").stdout)["features"]}
    return found["metadata.version"], found["transaction.version"]


def refusal(cluster):
    """The message with which broker 1 refuses a transactional client. The error must be retriable."""
    with Client.of(cluster) as client:
        response = client.ask_at(client.any(), "FindCoordinator", 1, key="id", key_type=TRANSACTION)
    assert response["error_code"] == COORDINATOR_NOT_AVAILABLE, response
    return response["error_message"]
