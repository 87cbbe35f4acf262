"""workload.py -- draws operations, lets client processes execute them, and records the history.

An agent is a client process. It reads one JSON command per line, and returns {"result": ...} or {"error": TEXT}. The history is
recorded here, so it is complete even if an agent is killed."""

import collections
import contextlib
import itertools
import json
import random
import signal
import subprocess
import threading
import time

from checker import FINAL
from fault_kinds import PARTITIONS
from rig import until

TOPIC = "history"
TIMEOUT_MS = 5000  # Of transactions and client calls. The longest faults outlast it.
PROGRESS_TIMEOUT_S = 180  # For progress without faults.
BURST_S = 0.02
REWIND = 200  # A seek goes back by at most this many offsets.


class Failed(Exception):
    """A command failed, or the agent has exited."""


class Workload:
    """What the workers of a run share."""

    def __init__(self, commands, bootstrap, directory, pause_s):
        self.commands, self.bootstrap, self.directory, self.pause_s = commands, bootstrap, directory, pause_s
        self.path = directory / "history.jsonl"
        self.file, self.lock = open(self.path, "w"), threading.Lock()
        self.values, self.workers, self.groups, self.counts = itertools.count(1), [], [], collections.Counter()
        self.wake, self.burst_end, self.began = threading.Condition(), 0, time.monotonic()

    def record(self, **operation):
        with self.lock:
            print(json.dumps(dict(time=round(time.monotonic() - self.began, 3), **operation)), file=self.file, flush=True)
            self.counts.update([operation["outcome"], *(step[0] for step in operation["steps"])])

    def pause(self, draw):
        with self.wake:
            if time.monotonic() > self.burst_end:
                self.wake.wait(draw.uniform(0, 2 * self.pause_s))

    def burst(self):
        """Returns while all workers run at full speed, so that a fault hits requests in flight even at a low rate."""
        with self.wake:
            self.burst_end = time.monotonic() + BURST_S
            self.wake.notify_all()
        time.sleep(random.uniform(0, BURST_S / 2))

    def stop(self):
        for worker in self.workers:
            worker.kill()


class Worker(threading.Thread):
    """One agent, with a producer and a consumer. Without a transactional ID, the producer is idempotent."""

    def __init__(self, workload, client, transactional_id="", seed=0, positions=(0,) * PARTITIONS):
        super().__init__(name=f"{client}-{len(workload.workers)}", daemon=True)
        self.workload, self.client, self.transactional_id, self.draw = workload, client, transactional_id, random.Random(seed)
        self.positions, self.steps, self.outcome = list(positions), [], "plain"
        self.has_producer = self.has_consumer = self.is_zombie = self.has_finished = False
        self.successes = self.aborts = self.polled = 0
        with open(workload.directory / f"{self.name}.log", "w") as log:
            self.agent = subprocess.Popen([*workload.commands[client], workload.bootstrap, TOPIC], stdin=subprocess.PIPE,
                                          stdout=subprocess.PIPE, stderr=log, text=True)
        workload.workers.append(self)

    def successor(self):
        worker = Worker(self.workload, self.client, self.transactional_id, self.draw.random(), self.positions)
        worker.start()
        return worker

    def kill(self):
        self.agent.kill()
        self.agent.wait()
        if self.is_alive():
            self.workload.burst()
            self.join()
        self.agent.stdout.close()
        with contextlib.suppress(BrokenPipeError):
            self.agent.stdin.close()

    @property
    def has_crashed(self):
        """Valid after kill(). SIGALRM is the agent's watchdog."""
        return self.agent.returncode not in (-signal.SIGKILL, -signal.SIGALRM) or (self.ident is not None and not self.has_finished)

    def call(self, command, **arguments):
        with contextlib.suppress(BrokenPipeError):
            print(json.dumps(dict(arguments, command=command)), file=self.agent.stdin, flush=True)
        line = self.agent.stdout.readline()
        response = json.loads(line) if line.endswith("\n") else {"error": f"exit status {self.agent.wait()}"}
        if "error" in response:
            self.steps.append(["error", command, response["error"]])
            raise Failed
        return response["result"]

    # ---- Steps.

    def send(self, partitions):
        steps = [["send", partition, None, next(self.workload.values)] for partition in partitions]
        self.steps += steps
        offsets = self.call("send", records=[[partition, value] for _, partition, _, value in steps])
        for step, offset in zip(steps, offsets, strict=True):
            step[2] = offset
        if None in offsets:
            raise Failed

    def send_some(self):
        self.send(self.draw.choices(range(PARTITIONS), k=self.draw.randint(1, 4)))

    def commit_offset(self):
        """Each offset has its own group, so that no later one hides it."""
        group = f"group-{next(self.workload.values)}"
        self.workload.groups.append(group)
        self.steps.append(["offset", group])
        self.call("offset", group=group)

    def poll(self):
        try:
            if not self.has_consumer:
                self.steps += [["seek", *place] for place in enumerate(self.positions)]
                self.call("seek", offsets=self.positions)
            records, self.has_consumer = self.call("poll"), True
        except Failed:
            records, self.has_consumer = [], False
        for partition, offset, value in records:
            self.steps.append(["poll", partition, offset, value])
            self.positions[partition] = offset + 1
        self.polled += len(records)
        return records

    # ---- Operations.

    def transaction(self):
        self.outcome = "aborted"  # Until a commit is requested.
        self.call("begin")
        commit, pauses_inside = self.draw.random() < 0.75, self.draw.random() < 0.6
        try:
            self.send_some()
            if pauses_inside:
                self.workload.pause(self.draw)
            self.poll()
            if self.draw.random() < 0.2:
                self.commit_offset()
            if self.draw.random() < 0.4:
                self.send_some()
        except Failed:
            commit = False
        if commit:
            self.outcome = "unknown"
        self.call("end", commit=commit)
        if commit:
            self.outcome = "committed"
        self.successes += commit
        self.aborts += not commit
        if not pauses_inside:
            self.workload.pause(self.draw)

    def plain(self):
        self.poll()
        self.send_some()
        self.successes += 1
        self.workload.pause(self.draw)

    def attempt(self, operation):
        """Records the operation. After a failure, the next one gets a new producer."""
        self.steps, self.outcome = [], "plain"
        try:
            if not self.has_producer:
                self.call("init", transactional_id=self.transactional_id, timeout_ms=TIMEOUT_MS)
            operation()
            self.has_producer = True
        except Failed:
            self.has_producer = False
        self.workload.record(process=self.name, outcome=self.outcome, steps=self.steps)
        return self.has_producer

    def run(self):
        while self.agent.poll() is None:
            if self.draw.random() < min(0.02, self.workload.pause_s / 10):  # At most one seek in about 10 s.
                self.positions, self.has_consumer = [max(0, offset - self.draw.randrange(REWIND)) for offset in self.positions], False
            if not self.attempt(self.transaction if self.transactional_id else self.plain):
                if self.is_zombie:
                    break
                time.sleep(0.1)
        self.has_finished = True

    def read_everything(self):
        """Appends a record to each partition, and reads up to it. That needs all earlier transactions to end."""

        def has_all():
            last.difference_update(value for _, _, value in self.poll())
            return not last

        until("the last records are written", lambda: self.attempt(lambda: self.send(range(PARTITIONS))), PROGRESS_TIMEOUT_S)
        last, self.steps = {step[3] for step in self.steps}, []
        until(f"{self.name} reads to the end: no transaction hangs", has_all, PROGRESS_TIMEOUT_S)
        self.workload.record(process=self.name, outcome=FINAL, steps=self.steps)
