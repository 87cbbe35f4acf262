"""groups.py -- consumer group tests for each client. A group processes every record, and resumes at its committed offsets. Members of one
client or of all clients share the partitions. A member that crashes or hangs is replaced."""
import json
import os
import signal
import subprocess

from lib.agent import pack, unpack
from lib.cluster import wait_for

PARTITIONS = 12
TIMEOUT_MS = 30000
TIMEOUT_S = 120  # A leave request may reach a coordinator that has just moved. The session must then expire.


def sent(agent, topic, first, count):
    """Produces `count` records with distinct values. The client chooses the partitions."""
    records = [{"p": n % PARTITIONS, "k": pack(b"k"), "v": pack(f"v{n}".encode()), "h": [], "t": None}
               for n in range(first, first + count)]
    agent.ask(op="produce", topic=topic, acks="all", codec="none", records=records)
    return [unpack(r["v"]) for r in records]


def read(agent, group, topic, count, **protocol):
    response = agent.ask(op="group", group=group, topic=topic, count=count, timeout_ms=TIMEOUT_MS, **protocol)
    return sorted(unpack(v) for v in response["values"])


def everything(client, agent, cluster, claims):
    topic, group = f"groups-{client.name}", f"group-{client.name}"
    cluster.create_topic(topic, PARTITIONS)
    first = sent(agent, topic, 0, 60)
    got = read(agent, group, topic, len(first))
    claims.check("a group reads every record once", got == sorted(first), f"{len(got)} of {len(first)}")
    second = sent(agent, topic, len(first), 12)
    got = read(agent, group, topic, len(second))
    claims.check("it resumes at its committed offsets", got == sorted(second), str(got))
    if "consumer protocol" in client.has:
        other_protocol(agent, group, topic, len(first) + len(second), claims)


def other_protocol(agent, group, topic, count, claims):
    """The same group, now empty, resumes with the consumer protocol, and then with the classic protocol."""
    third = sent(agent, topic, count, 24)
    got = read(agent, group, topic, len(third), protocol="consumer")
    claims.check("it resumes with the consumer protocol", got == sorted(third), str(got))
    fourth = sent(agent, topic, count + len(third), 12)
    got = read(agent, group, topic, len(fourth))
    claims.check("it resumes with the classic protocol again", got == sorted(fourth), str(got))


class Speaker(list):
    """The command of an agent whose member uses the consumer protocol (KIP-848) instead of the classic one."""
    says = {"protocol": "consumer"}


class Cooperator(list):
    """The command of an agent whose member rebalances cooperatively (KIP-429) instead of by range."""
    says = {"strategy": "cooperative"}


class Member:
    """An agent that is only a group member. It writes the records that it has processed to a file."""

    def __init__(self, command, cluster, directory, name, group, topic):
        self.out, self.until = directory / f"{name}.handled", directory / f"{name}.until"
        self.name = name
        self.out.touch()
        self.log = open(directory / f"{name}.log", "ab")
        self.process = subprocess.Popen([*command, cluster.bootstrap], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                        stderr=self.log, env=cluster.environment(), text=True, start_new_session=True)
        self.process.stdin.write(json.dumps({"op": "member", "group": group, "topic": topic, "out": str(self.out),
                                             "until": str(self.until), **getattr(command, "says", {})}) + "\n")
        self.process.stdin.close()

    def handled(self):
        """[(partition, value)]; a line that is being written does not count yet."""
        lines = self.out.read_bytes().split(b"\n")[:-1]
        return [(int(line.split()[0]), line.split()[2].decode()) for line in lines]

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def leave(self):
        self.until.touch()
        self.process.wait(timeout=TIMEOUT_S)

    def close(self):
        if self.process.poll() is None:
            self.signal(signal.SIGCONT)
            self.signal(signal.SIGKILL)
            self.process.wait()
        self.log.close()


class Sharing:
    """A group, its input records, and its members."""

    def __init__(self, name, agent, cluster, directory, claims):
        self.name, self.agent, self.cluster, self.directory, self.claims = name, agent, cluster, directory, claims
        self.topic, self.members, self.count, self.values = f"shared-{name}", [], 0, set()
        cluster.create_topic(self.topic, PARTITIONS)

    def join(self, command):
        name = f"{self.name}-{len(self.members)}"
        self.members.append(Member(command, self.cluster, self.directory, name, f"sharing-{self.name}", self.topic))
        return self.members[-1]

    def round(self, each):
        """Sends records to each partition and waits until they are processed. Returns {partition: [members]}."""
        new = {v.decode() for v in sent(self.agent, self.topic, self.count, each * PARTITIONS)}
        self.count += each * PARTITIONS
        self.values |= new
        wait_for(f"{len(new)} records to be handled", lambda: new <= {v for m in self.members for _, v in m.handled()}, TIMEOUT_S)
        owners = {}
        for m in self.members:
            for partition, value in m.handled():
                if value in new and m.name not in owners.setdefault(partition, []):
                    owners[partition].append(m.name)
        return owners

    def steady(self, members):
        """Waits until each partition has one owner and each member has a partition. The assignment must then stay stable."""
        wanted = sorted(m.name for m in members)

        def is_shared(owners):
            return all(len(o) == 1 for o in owners.values()) and sorted({o[0] for o in owners.values()}) == wanted

        wait_for(f"{len(wanted)} members to share", lambda: is_shared(self.round(1)), TIMEOUT_S)
        owners = self.round(3)
        self.claims.check(f"{len(wanted)} members share {PARTITIONS} partitions, each with one owner", is_shared(owners), str(owners))

    def close(self):
        for m in self.members:
            m.close()


def share(name, commands, agent, cluster, directory, claims):
    """Runs members of these clients: one is killed, one hangs and resumes, one leaves, and one joins."""
    group = Sharing(name, agent, cluster, directory, claims)
    try:
        for command in commands:
            group.join(command)
        group.steady(group.members)
        killed, hung = group.members[0], group.members[1]
        killed.signal(signal.SIGKILL)
        group.steady(group.members[1:])
        claims.check("the others take over from a killed member", True)
        hung.signal(signal.SIGSTOP)
        group.steady(group.members[2:])
        claims.check("the others take over from a hung member", True)
        hung.signal(signal.SIGCONT)
        group.steady(group.members[1:])
        claims.check("the hung member gets partitions again when it resumes", True)
        hung.leave()
        new = group.join(commands[0])
        group.steady([*group.members[2:-1], new])
        claims.check("a new member replaces one that leaves", True)
        for m in group.members[2:-1]:
            m.leave()
        group.steady([new])  # A member that leaves during a rebalance may be unable to commit.
        new.leave()
        late = group.join(commands[-1])
        group.round(1)
        late.leave()
        handled = {v for m in group.members for _, v in m.handled()}
        claims.check("every record is handled", handled == group.values, f"{len(handled)} of {len(group.values)}")
        claims.check("only a few records are processed twice, at changes of owner", len(late.handled()) <= 2 * PARTITIONS, str(len(late.handled())))
    finally:
        group.close()
