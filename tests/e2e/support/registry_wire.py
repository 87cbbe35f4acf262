"""registry_wire.py -- a client of the schema registry that uses CallRegistry, and records of _schemas as another registry writes them."""

import collections
import json

from acl_wire import Client
from kafka_wire import Closed, Silence
from rig import until

TOPIC = "_schemas"
Response = collections.namedtuple("Response", "status body")


def avro(name, doc=""):
    """A schema in its stored form."""
    return json.dumps({"type": "record", "name": name, **({"doc": doc} if doc else {}), "fields": []}, separators=(",", ":"))


def stored(subject, schema_id):
    """The key and the value of version 1."""
    key = dict(keytype="SCHEMA", subject=subject, version=1, magic=1)
    return json.dumps(key).encode(), json.dumps(dict(subject=subject, version=1, id=schema_id, schema=avro(subject), deleted=False)).encode()


def send(client, method, target, body=None, **values):
    return client.ask("CallRegistry", method=method, target=target, body=b"" if body is None else json.dumps(body).encode(), **values)


class Registry:
    """`connect` takes the ID of a broker."""

    def __init__(self, cluster, connect=None):
        self.ids = range(1, len(cluster.brokers) + 1)
        self.connect = connect or (lambda broker: Client(f"127.0.0.1:{cluster.client_port(broker)}", timeout=10))
        self.broker = 1

    def attempt(self, method, target, body):
        try:
            with self.connect(self.broker) as client:
                r = send(client, method, target, body)
        except (OSError, Closed, Silence):
            r = dict(error_code=-1, leader_id=-1)
        if r["error_code"] == 0:
            return Response(r["status"], json.loads(r["body"]))
        self.broker = r["leader_id"] if r["leader_id"] in self.ids else self.broker % len(self.ids) + 1
        return None

    def ask(self, method, target, body=None):
        return until(f"the registry answers {method} {target}", lambda: self.attempt(method, target, body))

    def ok(self, method, target, body=None):
        response = self.ask(method, target, body)
        assert response.status == 200, f"{method} {target}: {response}"
        return response.body

    def try_register(self, subject, schema=None):
        return self.ask("POST", f"/subjects/{subject}/versions", dict(schema=schema or avro(subject.replace("-", "_"))))

    def register(self, subject, schema=None):
        """Returns the ID."""
        response = self.try_register(subject, schema)
        assert response.status == 200, f"{subject}: {response}"
        return response.body["id"]

    def id_of(self, subject):
        return self.ask("GET", f"/subjects/{subject}/versions/latest").body.get("id")

    def purge(self, subject):
        self.ok("DELETE", f"/subjects/{subject}")
        self.ok("DELETE", f"/subjects/{subject}?permanent=true")
