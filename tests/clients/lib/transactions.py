"""transactions.py -- one client's transactions: commit, abort, isolation levels, fencing, and offsets in a transaction."""
import re

from lib import wire
from lib.cluster import wait_for

FENCED = re.compile(r"fenced|fences the current one|old epoch|Invalid_?Producer_?Epoch", re.IGNORECASE)  # Each client has its own wording.
BUSY = re.compile(r"concurrent operation|due to request failures")


def init(agent, id):
    """sarama and franz-go can give up while the coordinator loads, or aborts an earlier transaction."""
    def attempt():
        try:
            return agent.ask(op="init", id=id) is not None
        except RuntimeError as error:
            if BUSY.search(str(error)):
                return False
            raise

    wait_for(f"a producer id for {id}", attempt)


class Transactions:
    """Two agents of the same client. Every transaction writes to two topics."""

    def __init__(self, name, first, second, cluster, claims):
        self.name, self.first, self.second, self.cluster, self.claims = name, first, second, cluster, claims
        self.topics = [f"{name}-a", f"{name}-b"]

    def everything(self, protocols):
        for topic in self.topics:
            self.cluster.create_topic(topic, 1)
        self.isolation()
        self.fencing()
        for protocol in protocols:
            self.offsets(protocol)

    def write(self, agent, values, end=None, topics=None):
        agent.ask(op="begin")
        for value in values:
            for topic in topics or self.topics:
                agent.ask(op="send", topic=topic, value=value)
        if end:
            agent.ask(op=end)

    def reads(self, claim, topic, expected, isolation="read_committed"):
        self.claims.equal(claim, expected, self.first.ask(op="read", topic=topic, isolation=isolation, count=len(expected))["values"])

    def is_fenced(self, claim, agent, **request):
        try:
            result = str(agent.ask(**request))
        except RuntimeError as error:
            result = str(error)
        self.claims.check(claim, FENCED.search(result), result)

    def isolation(self):
        """Leaves a transaction of the first agent open."""
        init(self.first, self.name)
        self.write(self.first, ["one", "two"], "commit")
        self.write(self.first, ["aborted"], "abort")
        self.write(self.first, ["three"], "commit")
        self.write(self.first, ["open"])
        init(self.second, f"{self.name}-other")
        self.write(self.second, ["behind"], "commit")
        self.reads("read_committed skips an aborted transaction and stops at an open one", self.topics[0], ["one", "two", "three"])
        self.reads("read_uncommitted returns all records and no markers", self.topics[0],
                   ["one", "two", "aborted", "three", "open", "behind"], "read_uncommitted")

    def fencing(self):
        init(self.second, self.name)
        self.write(self.second, ["four"], "commit")
        self.write(self.second, ["open again"])
        self.is_fenced("a fenced producer cannot commit", self.first, op="commit")
        init(self.first, self.name)
        self.write(self.first, ["five"], "commit")
        self.is_fenced("a fenced producer cannot write", self.second, op="send", topic=self.topics[0], value="zombie")
        for topic in self.topics:
            self.reads(f"a new producer aborts its predecessor's transaction in {topic}", topic,
                       ["one", "two", "three", "behind", "four", "five"])

    def offsets(self, protocol):
        group = f"{self.name}-{protocol}"
        source, target = f"{group}-in", f"{group}-out"
        for topic in (source, target):
            self.cluster.create_topic(topic, 1)

        def copy(claim, expected, commit):
            init(self.second, group)
            response = self.second.ask(op="copy", group=group, protocol=protocol, topic=source, to=target,
                                     count=len(expected), commit=commit)
            self.claims.equal(f"{protocol} protocol: {claim}", expected, response["values"])
            # Old clients fetch offsets without require_stable, so they could overtake the marker.
            wait_for("the offsets are stable", lambda: wire.has_stable_offset(self.cluster.bootstrap, group, source))

        init(self.first, source)
        self.write(self.first, ["a", "b"], "commit", [source])
        copy("a group starts at the first record", ["a", "b"], commit=True)
        self.write(self.first, ["c", "d"], "commit", [source])
        copy("it resumes at the offset of a committed transaction", ["c", "d"], commit=False)
        copy("it ignores the offset of an aborted transaction", ["c", "d"], commit=True)
        self.reads(f"{protocol} protocol: each record is copied once", target, ["a", "b", "c", "d"])
