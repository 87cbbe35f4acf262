"""upgrades.py -- queries about feature levels, for `upgrade` and `storage_formats`."""

import json
import socket
import struct

from txn_wire import TRANSACTION, Client

COORDINATOR_NOT_AVAILABLE = 15


def levels(cluster, *names):
    """(metadata.version, *names). The default is transaction.version."""
    found = {row["feature"]: row["level"] for row in json.loads(cluster.run("features", "--json").stdout)["features"]}
    return tuple(found[name] for name in ("metadata.version", *(names or ["transaction.version"])))


def refusal(cluster):
    """The message with which broker 1 refuses a transactional client. The error must be retriable."""
    with Client.of(cluster) as client:
        response = client.ask_at(client.any(), "FindCoordinator", 1, key="id", key_type=TRANSACTION)
    assert response["error_code"] == COORDINATOR_NOT_AVAILABLE, response
    return response["error_message"]


def call(cluster, api, version, body, flexible=False):
    """Sends a request to broker 1. Returns the body of the response."""
    frame = struct.pack(">hhih", api, version, 1, -1) + b"\0" * flexible + body
    with socket.create_connection(("127.0.0.1", cluster.client_port("broker-1")), 30) as connection, connection.makefile("rb") as stream:
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        return stream.read(struct.unpack(">i", stream.read(4))[0])[4 + flexible:]


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def set_quota(cluster, user, rate):
    """AlterClientQuotas for producer_byte_rate. Returns (error, message)."""
    one = struct.pack(">i", 1)
    response = call(cluster, 49, 0, one + one + string("user") + string(user) + one + string("producer_byte_rate") + struct.pack(">d??", rate, False, False))
    error, size = struct.unpack_from(">hh", response, 8)
    return error, response[12:12 + max(size, 0)].decode()


def quota_of(cluster, user):
    """DescribeClientQuotas. Returns the user's producer_byte_rate, or None."""
    response = call(cluster, 48, 0, struct.pack(">i", 1) + string("user") + b"\0" + string(user) + b"\1")
    _, key, rest = response.partition(string("producer_byte_rate"))
    return struct.unpack_from(">d", rest)[0] if key else None
