#!/usr/bin/env python3
"""test_transcript.py WALKER -- runs the cases of tests/e2e/security/acl_answers through security/acl alone, and compares the results with the
transcript of Apache Kafka.

A model replaces the handlers. It ignores ACLs and reports success. So the comparison includes each refusal with all its fields, the
authorized operations, and which entries are served or listed, but not the error codes of served entries."""

import os
import re
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "e2e/support"))
import acl_scene  # noqa: E402
import transcript  # noqa: E402
from acl_cases import CASES  # noqa: E402
from acl_wire import APIS, NO_ID, Codec  # noqa: E402
from kafka_wire import octets  # noqa: E402
from rig import Tally  # noqa: E402

ALL_OPERATIONS, NOT_REQUESTED = 0xFFF8, -(2**31)
GROUP_ID_NOT_FOUND = 69
BY_HANDLER = "DescribeEvents: of a topic, by some"  # The controller's history checks the topic.


class Walker:
    """The program of walker.c."""

    def __init__(self, program):
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        for acl in acl_scene.ACLS:
            numbers = bytes(acl[key] for key in ("resource_type", "resource_pattern_type", "operation", "permission_type"))
            self.send(b"A" + numbers, *(acl[key].encode() for key in ("resource_name", "principal", "host")))

    def send(self, head, *texts):
        self.process.stdin.write(octets(head + b"".join(map(octets, texts))))
        self.process.stdin.flush()

    def receive(self):
        return self.process.stdout.read(struct.unpack(">i", self.process.stdout.read(4))[0])

    def exchange(self, user, codec, request, handler):
        """`handler(codec, request, success)` returns the response. All messages are encoded."""
        self.send(b"Q" + struct.pack(">hh", codec.api.key, codec.version), f"User:{user}".encode(), request)
        if self.receive() == b"H":
            self.send(b"H", handler(codec, self.receive(), self.receive()))
            assert self.receive() == b"R"
        return self.receive()


class Model:
    """A method has the name of an API, and changes the response `r`, which has an entry for each entry of the request `q`."""

    def __init__(self, ids):
        self.ids = ids

    def handle(self, codec, request, success):
        if not hasattr(self, codec.api.name):
            return success
        q, r = codec.decode(codec.api.request, request), codec.decode(codec.api.response, success)
        getattr(self, codec.api.name)(q, r, codec.version)
        return codec.encode(codec.api.response, r)

    @staticmethod
    def operations(is_requested):
        return ALL_OPERATIONS if is_requested else NOT_REQUESTED

    @staticmethod
    def topic(name, operations):
        return dict(name=name, partitions=[{}] if name in "abc" else [], topic_authorized_operations=operations)

    def Metadata(self, q, r, version):
        by_id = {topic_id: name for name, topic_id in self.ids.items()}
        is_all = q["topics"] is None or (version == 0 and not q["topics"])
        names = "abc" if is_all else [t["name"] if t.get("topic_id", NO_ID) == NO_ID else by_id[t["topic_id"]] for t in q["topics"]]
        r["topics"] = [self.topic(name, self.operations(q.get("include_topic_authorized_operations"))) for name in names]
        r["cluster_authorized_operations"] = self.operations(q.get("include_cluster_authorized_operations"))

    def DescribeTopicPartitions(self, q, r, _):
        names = sorted(t["name"] for t in q["topics"]) or list("abc")
        if q["cursor"]:
            names = names[names.index(q["cursor"]["topic_name"]) :]
        limit = q["response_partition_limit"]
        r["topics"] = [self.topic(name, ALL_OPERATIONS) for name in names[:limit]]
        r["next_cursor"] = dict(topic_name=names[limit]) if names[limit:] else None

    def DescribeCluster(self, q, r, _):
        r["cluster_authorized_operations"] = self.operations(q["include_cluster_authorized_operations"])

    def ListGroups(self, _, r, __):
        r["groups"] = [dict(group_id=name) for name in "ghk"]

    def DescribeGroups(self, q, r, _):
        for group in r["groups"]:
            group["authorized_operations"] = self.operations(q.get("include_authorized_operations"))

    def ConsumerGroupDescribe(self, q, r, version):
        self.DescribeGroups(q, r, version)
        for group in r["groups"]:
            group["members"] = [dict(assignment=dict(topic_partitions=[dict(topic_name="a")]), target_assignment=dict(topic_partitions=[dict(topic_name="b")]))]

    def ShareGroupDescribe(self, q, r, version):
        self.DescribeGroups(q, r, version)
        for group in r["groups"]:
            group["members"] = [dict(assignment=dict(topic_partitions=[dict(topic_name=name)])) for name in "ab"]

    def DescribeShareGroupOffsets(self, q, r, _):
        for asked, result in zip(q["groups"], r["groups"]):
            if asked["topics"] is None:
                result["topics"] = [dict(topic_name=name, partitions=[{}]) for name in "ab"]

    def DescribeShares(self, _, r, __):
        r["groups"] = [dict(group_id="s", partitions=[dict(topic="a")])]

    def ListTransactions(self, _, r, __):
        r["transaction_states"] = [dict(transactional_id=name) for name in "tu"]

    def DescribeTransactions(self, _, r, __):
        for state in r["transaction_states"]:
            state["topics"] = [dict(topic=name) for name in "ab"]

    def OffsetFetch(self, q, r, version):
        for asked, result in zip(q["groups"], r["groups"]) if version >= 8 else [(q, r)]:
            if asked["topics"] is None:
                result["topics"] = [dict(name=name, partitions=[{}], **(dict(topic_id=self.ids[name]) if version >= 8 else {})) for name in "ab"]

    def OffsetDelete(self, q, r, _):
        if q["group_id"] == "x":
            r.update(error_code=GROUP_ID_NOT_FOUND, topics=[])

    def CreateTopics(self, _, r, __):
        for topic in r["topics"]:
            topic.update(dict(error_code=36) if topic["name"] == "a" else dict(num_partitions=1, replication_factor=1, configs=[dict(name="k")]))

    def DeleteTopics(self, _, r, __):
        for topic in r["responses"]:
            if topic["name"] is None and topic["topic_id"] == self.ids.get("v"):
                topic["name"] = "v"

    def DescribeDelegationToken(self, _, r, __):
        r["tokens"] = [dict(principal_type="User", principal_name="owner", token_id="id")]

    def DescribeUserScramCredentials(self, q, r, _):
        r["results"] = [dict(user=user["name"]) for user in q["users"]]

    def DescribeQuorum(self, q, r, _):
        r["topics"] = q["topics"]


class Client:
    def __init__(self, walker, handler, user):
        self.walker, self.handler, self.user = walker, handler, user

    def ask(self, api, version, /, **values):
        codec = Codec(api, version)
        return codec.decode(codec.api.response, self.walker.exchange(self.user, codec, codec.encode(codec.api.request, values), self.handler))


class Scene(acl_scene.Scene):
    def __init__(self, walker):
        super().__init__(lambda user: Client(walker, model.handle, user))
        self.walker, model = walker, Model(self.ids)

    def share_group(self):
        return "s"

    fetching_group = share_group

    def create(self, names):
        for name in set(names) - self.ids.keys():
            self.ids[name] = name.encode() * 16
            self.walker.send(b"T" + self.ids[name], name.encode())
        return names


def without_served_codes(responses):
    def result(text):
        path, code, notes = re.fullmatch(r"(.*?)=(\d+)(\[.*\])?", text).groups("")
        if int(code) in acl_scene.REFUSALS:
            return text
        return path + notes if path.strip("-") or notes else None

    return {title: {version: sorted(filter(None, map(result, line.split("; ")))) for version, line in rows.items()} for title, rows in responses.items()}


def main(program):
    tally, walker = Tally(), Walker(program)
    scene = Scene(walker)
    scene.create("abc")
    responses = scene.play(CASES)
    walker.process.stdin.close()
    tally.equal("the walker exits", walker.process.wait(), 0)
    tally.equal("APIs without a case", APIS.keys() - {case.api for case in CASES}, acl_scene.WITHOUT_CASE)
    wanted = {title: rows for title, rows in acl_scene.expected().items() if title != acl_scene.EXPRESSION}
    del wanted[BY_HANDLER], responses[BY_HANDLER]
    transcript.compare(tally, without_served_codes(responses), without_served_codes(wanted), {})
    return tally.end()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
