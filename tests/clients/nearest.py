"""nearest.py -- consumers in rack b read from the follower in that rack (KIP-392) while it is killed, lags and is reassigned. Each client
reads a topic of its own, so that the brokers' counters show from where."""
import concurrent.futures
import contextlib
import functools
import re
import subprocess
import threading
import time
import urllib.request

from lib import wire
from lib.cluster import wait_for

UP = ["--brokers", "4", "--controllers", "1", "--racks", "a,b,c,b"]
SETTINGS = ["balancer.mode=off", "replica.fetch.max.bytes=1024",  # A throttled follower cannot catch up in one fetch.
            "replica.hang.time.max.ms=4000", "broker.session.timeout.ms=20000"]  # A slow machine changes no ISR and no leader.
LEADER, NEAR, FAR, SUCCESSOR = 1, 2, 3, 4
HTTP_PORTS = 300  # Above the first broker's port.
BATCH_RECORDS = 20
RATE = "leader.replication.throttled.rate"


class Nearest:
    def __init__(self, cluster, agents, work, claims):
        self.cluster, self.agents, self.work, self.claims = cluster, agents, work, claims
        self.topics = list(agents)
        self.written = 0  # Records in each topic. A record's value is its offset.
        self.stops_writing = threading.Event()
        self.tasks = []

    def write(self):
        address = self.cluster.bootstrap.split(",")[0]
        while not self.stops_writing.wait(0.02):
            batch = wire.batch([str(self.written + i).encode() for i in range(BATCH_RECORDS)], int(time.time() * 1000))
            for topic in self.topics:
                result = wire.produce(address, topic, 0, -1, batch)
                assert result == (0, self.written), f"{topic}: (error, offset) is {result}"
            self.written += BATCH_RECORDS

    def lines(self, topic):
        return (self.work / f"{topic}.read").read_text().splitlines()

    def metric(self, broker, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.cluster.port + HTTP_PORTS + broker}/metrics", timeout=30) as response:
            found = re.search(rf"^jackdaw_broker_{re.escape(name)} (\d+)$", response.read().decode(), re.M)
        return int(found[1]) if found else 0

    def sent(self, broker, topic):
        return self.metric(broker, f'topic_consumed_bytes_total{{topic="{topic}"}}')

    def wait_for(self, what, condition):
        def holds():
            for task in self.tasks:
                if task.done():
                    task.result()  # Raises the error of the producer or a consumer.
            return condition()

        wait_for(what, holds)

    def expect_source(self, when, broker, topics):
        """The consumers read records that are written from now on, and this broker sends them some."""
        start, before = self.written + BATCH_RECORDS, {topic: self.sent(broker, topic) for topic in topics}
        for topic in topics:
            claim = f"{when}, {topic} reads from broker {broker}"
            self.wait_for(claim, lambda t=topic: len(self.lines(t)) > start and self.sent(broker, t) > before[t])
            self.claims.check(claim, True)

    def move(self, *brokers):
        self.cluster.do("partitions", "move", *(f"{topic}-0" for topic in self.topics), "--to", ",".join(map(str, brokers)), "--wait")

    def kill(self):
        self.cluster.kill(f"broker-{NEAR}")
        self.expect_source("while the follower is down", LEADER, self.topics)
        self.cluster.start(f"broker-{NEAR}")
        self.expect_source("after its restart", NEAR, self.topics)

    def lag(self):
        self.cluster.do("configs", "set", "broker", str(LEADER), f"{RATE}=1")
        self.cluster.kill(f"broker-{NEAR}", "STOP")
        try:
            end = self.written + 50 * BATCH_RECORDS
            self.wait_for("the follower falls behind", lambda: self.written > end)
        finally:
            self.cluster.kill(f"broker-{NEAR}", "CONT")
        self.expect_source("while the follower lags", LEADER, self.topics)
        self.claims.check("it has stayed out of the ISR", not wire.is_in_sync(self.cluster.bootstrap.split(",")[0]))
        self.cluster.do("configs", "delete", "broker", str(LEADER), RATE)
        self.expect_source("after it has caught up", NEAR, self.topics)

    def faults(self):
        self.expect_source("at first", NEAR, self.topics)
        self.claims.equal("no byte comes from another rack", 0, sum(self.sent(b, t) for b in (LEADER, FAR) for t in self.topics))
        self.kill()
        self.lag()
        self.move(LEADER, SUCCESSOR, FAR)
        self.expect_source("after the reassignment", SUCCESSOR, self.topics)

    def command_line(self):
        """No other consumer reads from the third rack."""
        topic = self.topics[0]
        read = self.cluster.do("consume", topic, "--exit-at-end", "-X", "client.rack=c")
        self.claims.check("jackdaw consume reads everything", read.split() == [str(i) for i in range(self.written)])
        wait_for("jackdaw consume reads from its rack", lambda: self.metric(FAR, "follower_consumed_bytes_total") > 0)
        self.claims.equal("the leader counts no read as a follower's", 0, self.metric(LEADER, "follower_consumed_bytes_total"))

    def quick_move(self):
        """The follower loses its replicas while the leader stays. jackdaw consume uses the system's librdkafka. Version 2.0 sends no
        leader epoch, and stays with a follower after an error."""
        topic, busy, idle = "moved", 0, 1
        self.cluster.do("topics", "create", topic, "--assignment", f"{LEADER}:{FAR},{LEADER}:{FAR}")
        address, out = self.cluster.bootstrap.split(",")[0], self.work / f"{topic}.read"
        written = []

        def write(partition):
            error, offset = wire.produce(address, topic, partition, -1, wire.batch([b"x"], int(time.time() * 1000)))
            if error == 0:
                written.append(f"{partition} {offset}")
            return error == 0

        def is_from_follower(partition):
            before = self.sent(FAR, topic)
            wait_for("the leader takes a record", lambda: write(partition))
            wait_for("the record is read", lambda: written[-1] in self.lines(topic))
            return self.sent(FAR, topic) > before

        words = ["consume", "--dir", str(self.cluster.directory), topic, "-X", "client.rack=c", "-f", "%p %o\\n"]
        with out.open("w") as file, subprocess.Popen([*self.cluster.command, *words], stdout=file, stderr=subprocess.DEVNULL) as consumer:
            try:
                for partition in (busy, idle):
                    wait_for("jackdaw consume reads from the follower", functools.partial(is_from_follower, partition))
                with concurrent.futures.ThreadPoolExecutor(1) as pool:
                    move = pool.submit(self.cluster.do, "partitions", "move", f"{topic}-{busy}", f"{topic}-{idle}",
                                       "--to", f"{LEADER},{NEAR}", "--wait")
                    wait_for("the move ends", lambda: write(busy) and move.done())
                    move.result()
                for partition in (busy, idle):
                    wait_for("the leader takes a record", functools.partial(write, partition))
                claim = "jackdaw consume returns to the leader when its follower is moved away"
                self.claims.check(claim, wait_for(claim, lambda: set(written) <= set(self.lines(topic))))
            finally:
                consumer.terminate()

    def transactions(self):
        """With read_committed, librdkafka gets neither aborted nor open transactions from a follower."""
        topic = "transactions"
        self.cluster.do("topics", "create", topic, "--assignment", f"{LEADER}:{FAR}:{SUCCESSOR}")
        words = ["produce", "--dir", str(self.cluster.directory), topic, "--transaction"]

        def read(level):
            return self.cluster.do("consume", topic, "--exit-at-end", "--isolation-level", level, "-X", "client.rack=c").split()

        @contextlib.contextmanager
        def transaction(value):
            """The end of the input commits it."""
            with subprocess.Popen([*self.cluster.command, *words], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL, text=True) as producer:
                print(value, file=producer.stdin, flush=True)
                wait_for(f"the record {value} is replicated", lambda: value in read("read_uncommitted"))
                yield producer

        def expect(claim, values):
            def is_from_follower():
                before = self.sent(LEADER, topic), self.sent(FAR, topic)
                found = read("read_committed")
                assert found == values[:len(found)], f"{claim}: it has read {found}"
                return found == values and self.sent(LEADER, topic) == before[0] and self.sent(FAR, topic) > before[1]

            self.claims.check(claim, wait_for(claim, is_from_follower))

        with transaction("aborted") as producer:
            producer.terminate()
            producer.wait()
        with transaction("committed"):
            pass
        with transaction("open"):
            expect("a follower hides aborted and open transactions", ["committed"])
        expect("it shows a transaction after its commit", ["committed", "open"])

    def everything(self):
        for topic in self.topics:
            self.cluster.do("topics", "create", topic, "--assignment", f"{LEADER}:{NEAR}:{FAR}",
                            "--config", "leader.replication.throttled.replicas=*")
            (self.work / f"{topic}.read").touch()
        until = self.work / "nearest.until"
        with concurrent.futures.ThreadPoolExecutor(len(self.topics) + 1) as pool:
            try:
                writer = pool.submit(self.write)
                self.tasks.append(writer)
                self.wait_for("the followers fetch", lambda: self.written > 0)
                self.tasks += [pool.submit(agent.ask, 600, op="tail", topic=topic, rack="b", out=str(self.work / f"{topic}.read"),
                                           until=str(until)) for topic, agent in self.agents.items()]
                self.faults()
                self.stops_writing.set()
                writer.result()
                self.wait_for("all records are read", lambda: all(len(self.lines(t)) >= self.written for t in self.topics))
            finally:
                self.stops_writing.set()
                until.touch()
        for topic in self.topics:
            self.claims.check(f"{topic} skips and repeats nothing", self.lines(topic) == [f"{i} {i}" for i in range(self.written)])
        self.command_line()
        self.quick_move()
        self.transactions()
