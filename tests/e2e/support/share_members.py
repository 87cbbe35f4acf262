"""share_members.py -- raw requests for the coordinator of a share group, and for its share coordinators. On acl_wire.py."""

import time

from acl_wire import APIS, SCHEMAS, Client
from kafka_wire import Closed
from rig import TIMEOUT_S, until
from txn_wire import errors

GROUP, SHARE = 0, 2  # Key types of FindCoordinator.
RETRIED = {6, 14, 15, 16}  # The leader or the coordinator loads or moves.


class Brokers:
    """Sends each request until its response has no error that depends on timing."""

    def __init__(self, addresses):
        self.addresses = list(addresses)

    @classmethod
    def of(cls, cluster):
        return cls(f"127.0.0.1:{cluster.client_port(node)}" for node in cluster.brokers)

    def send(self, route, api, version=None, /, **values):
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                with Client(route()) as client:
                    outcome = client.ask(api, version, **values)
                if not errors(outcome) & RETRIED:
                    return outcome
            except (ConnectionError, Closed) as error:
                outcome = error
                self.addresses.append(self.addresses.pop(0))
            assert time.monotonic() < deadline, f"{api} keeps failing: {outcome}"
            time.sleep(0.02)

    def ask(self, api, version=None, /, **values):
        return self.send(lambda: self.addresses[0], api, version, **values)

    def find(self, key, key_type=GROUP):
        return self.ask("FindCoordinator", key_type=key_type, coordinator_keys=[key])["coordinators"][0]

    def ask_coordinator(self, key, key_type, api, version=None, /, **values):
        return self.send(lambda: "{host}:{port}".format(**self.find(key, key_type)), api, version, **values)


class ShareGroup:
    def __init__(self, brokers, name):
        self.brokers, self.name, self.epochs, self.assigned = brokers, name, {}, {}

    def ask(self, api, version=None, /, **values):
        if any(f.name == "group_id" for f in SCHEMAS[APIS[api].request]):
            values["group_id"] = self.name
        return self.brokers.ask_coordinator(self.name, GROUP, api, version, **values)

    def beat(self, member, topics=None, **more):
        """A new member joins. self.assigned[member] has its (topic ID, partition)."""
        response = self.ask("ShareGroupHeartbeat", **{"member_id": member, "member_epoch": self.epochs.get(member, 0), "subscribed_topic_names": topics, **more})
        if response["error_code"] == 0:
            self.epochs[member] = max(response["member_epoch"], 0)
        if response["assignment"]:
            self.assigned[member] = {(t["topic_id"], p) for t in response["assignment"]["topic_partitions"] for p in t["partitions"]}
        return response

    def wait_for(self, member, count):
        """Returns the member's partitions when there are so many."""
        until(f"{member} has {count} partitions", lambda: not errors(self.beat(member)) and len(self.assigned[member]) == count)
        return self.assigned[member]

    def leave(self, member):
        return self.beat(member, member_epoch=-1)

    def describe(self):
        return self.ask("ShareGroupDescribe", group_ids=[self.name])["groups"][0]

    def offsets(self, topics=None):
        """{(topic, partition): (start offset, lag)}. `topics` is {topic: partitions}."""
        rows = topics and [dict(topic_name=name, partitions=numbers) for name, numbers in topics.items()]
        response = self.ask("DescribeShareGroupOffsets", groups=[dict(group_id=self.name, topics=rows)])
        assert not errors(response), response
        return {(t["topic_name"], p["partition"]): (p["start_offset"], p["lag"]) for t in response["groups"][0]["topics"] for p in t["partitions"]}

    def alter(self, **topics):
        """Each topic has {partition: start offset}."""
        rows = [dict(topic_name=name, partitions=[dict(partition=p, start_offset=o) for p, o in offsets.items()]) for name, offsets in topics.items()]
        return self.ask("AlterShareGroupOffsets", topics=rows)

    def delete_offsets(self, *topics):
        return self.ask("DeleteShareGroupOffsets", topics=[dict(topic_name=name) for name in topics])

    def delete(self):
        return self.ask("DeleteGroups", groups_names=[self.name])["results"][0]["error_code"]
