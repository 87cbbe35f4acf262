"""scenario.py -- what the pipelines share: their processes, their input and output (through kcat), and the faults."""
import contextlib
import functools
import itertools
import json
import random
import subprocess
import threading
import time

from lib import install, wire
from lib.cluster import wait_for

TIMEOUT_S = 180


class Program:
    """A process with a log file. `command` is a function, because a restart may need other arguments."""

    def __init__(self, command, log, **streams):
        self.command, self.log, self.streams = command, log, streams
        self.start()

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command(), **{"stdout": log, "stderr": log, **self.streams})
        self.was_stopped = False

    def kill(self):
        self.was_stopped = True
        self.process.kill()
        self.process.wait()

    def restart(self):
        self.raise_if_failed()
        self.kill()
        self.start()

    def stop(self):
        self.raise_if_failed()
        self.was_stopped = True
        self.process.terminate()
        self.process.wait(TIMEOUT_S)

    def has_ended(self):
        ended = self.process.poll() is not None
        self.raise_if_failed()
        return ended

    def output(self):
        return self.log.read_text(errors="replace")

    def raise_if_failed(self):
        if self.process.poll() and not self.was_stopped:
            raise RuntimeError(f"{self.log.stem} exited with status {self.process.returncode}: {self.output()[-1500:]}")


class Scenario(contextlib.ExitStack):
    """One run of a pipeline. Leaving it kills its programs."""

    def __init__(self, cluster, work, claims, seed):
        super().__init__()
        self.cluster, self.work, self.claims = cluster, work, claims
        self.random = random.Random(seed)
        self.programs = []
        self.kcat = [install.need("kcat", "kcat"), "-b", cluster.bootstrap, "-q", "-E", "-m", "60"]

    def start(self, name, command, kind=Program, **streams):
        program = kind(command if callable(command) else lambda: command, self.work / f"{name}.log", **streams)
        self.programs.append(program)
        self.callback(program.kill)
        return program

    def wait_for(self, what, condition, seconds=TIMEOUT_S):
        """Fails as soon as a program does."""
        def poll():
            for program in self.programs:
                program.raise_if_failed()
            return condition()

        return wait_for(what, poll, seconds)

    def properties(self, name, settings):
        path = self.work / f"{name}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in {"bootstrap.servers": self.cluster.bootstrap, **settings}.items()))
        return str(path)

    def private_tmp(self, java):
        """A killed JVM leaves its temporary files behind."""
        return [java[0], f"-Djava.io.tmpdir={self.work}", *java[1:]]

    # ---- Input and output.

    @contextlib.contextmanager
    def producer(self, topic, *options):
        """Yields a file whose lines become records. They are all acknowledged when the block ends."""
        program = self.start(f"{topic}-producer", [*self.kcat, "-P", "-t", topic, "-X", "enable.idempotence=true", *options],
                             stdin=subprocess.PIPE, text=True)
        with program.process.stdin as file:
            yield file
        self.wait_for("the input is acknowledged", program.has_ended)

    def consumer(self, topic, isolation):
        return [*self.kcat, "-C", "-t", topic, "-o", "beginning", "-X", f"isolation.level={isolation}", "-X", "fetch.wait.max.ms=100"]

    def read(self, topic, *options, isolation="read_committed"):
        return subprocess.run([*self.consumer(topic, isolation), "-e", *options], text=True, capture_output=True, check=True,
                              timeout=TIMEOUT_S).stdout.splitlines()

    def is_stable(self, topic, partition):
        _, leader = wire.leader(self.cluster.bootstrap, topic, partition)
        return leader and wire.log_end(leader, topic, partition, committed=True) == wire.log_end(leader, topic, partition) >= 0

    def wait_until_stable(self, topic, partitions):
        """An open transaction would hide the records behind it from read()."""
        self.wait_for(f"no transaction is open in {topic}", lambda: all(self.is_stable(topic, p) for p in range(partitions)))

    def check_same(self, claim, expected, found):
        pairs = enumerate(itertools.zip_longest(expected, found))
        difference = next((f"record {i} is {b!r}, not {a!r}" for i, (a, b) in pairs if a != b), None)
        self.claims.check(f"{claim} ({len(expected)} records)", expected and not difference, f"{len(found)} records; {difference}")

    # ---- Faults.

    def raise_if_node_crashed(self):
        if down := [name for name, state, _, _ in self.cluster.nodes() if state != "up"]:
            raise RuntimeError(f"not running: {', '.join(down)}")

    def kill_nodes(self, nodes, progress):
        self.raise_if_node_crashed()
        names = [self.active_controller() if node == "controller" else node for node in nodes]
        for name in names:
            self.cluster.kill(name)
        progress(f"while {' and '.join(names)} {'are' if names[1:] else 'is'} down")
        for name in names:
            self.cluster.start(name)
        self.wait_for("all replicas are in sync", self.cluster.is_in_sync)

    def kill_in_transaction(self, program, topic):
        """Returns a fault that restarts the program when the topic has an open transaction."""
        def fault():
            self.wait_for(f"a transaction is open in {topic}", lambda: not self.is_stable(topic, 0))
            program.restart()

        return fault

    def active_controller(self):
        def leaders():
            return [voter["address"] for voter in json.loads(self.cluster.do("quorum", "--json")) if voter["role"] == "leader"]

        address = self.wait_for("an active controller", leaders)[0]
        return next(name for name, _, _, where in self.cluster.nodes() if where == address)

    def run_faults(self, progress, *more):
        """Kills each broker, one of them together with the active controller, and calls `more`, all in random order.

        progress(when) must return only after new output is committed. So every fault falls inside the pipeline's work.
        """
        victims = [[f"broker-{number}"] for number in (1, 2, 3)]
        self.random.choice(victims).append("controller")
        faults = [*(functools.partial(self.kill_nodes, nodes, progress) for nodes in victims), *more]
        self.random.shuffle(faults)
        for number, fault in enumerate(faults, 1):
            progress(f"before fault {number}")
            fault()
        progress("after the last fault")


class Output:
    """Follows the committed records of a topic."""

    def __init__(self, scenario, topic, clock_shift_ms=0):
        """clock_shift_ms: how far in the past the input's timestamps are."""
        self.scenario, self.topic, self.clock_shift_ms = scenario, topic, clock_shift_ms
        self.count = self.newest_ms = 0
        consumer = scenario.start(f"{topic}-consumer", [*scenario.consumer(topic, "read_committed"), "-u", "-f", "%T\\n"],
                                  stdout=subprocess.PIPE)
        threading.Thread(target=self.follow, args=[consumer.process.stdout], daemon=True).start()

    def follow(self, timestamps):
        for timestamp in timestamps:
            self.count += 1
            self.newest_ms = max(self.newest_ms, int(timestamp) + self.clock_shift_ms)

    def progress(self, when):
        """Waits for a record that does not exist yet."""
        now_ms = time.time() * 1000
        self.scenario.wait_for(f"new output {when}", lambda: self.newest_ms > now_ms)
        self.scenario.claims.check(f"output is committed {when}", True)

    def wait_for_count(self, count):
        self.scenario.wait_for(f"{count} committed records in {self.topic}", lambda: self.count >= count)


@contextlib.contextmanager
def feeding(file, line_of):
    """Writes about 100 lines a second until the block ends. Yields the list of the lines."""
    lines, done = [], threading.Event()

    def feed():
        while not done.wait(0.01):
            lines.append(line_of(len(lines)))
            print(lines[-1], file=file, flush=True)

    thread = threading.Thread(target=feed, daemon=True)
    thread.start()
    try:
        yield lines
    finally:
        done.set()
        thread.join(TIMEOUT_S)
