"""trial.py -- one run: a cluster of hosts, five clients, faults from a seed, a final read, and the checker."""

import contextlib
import itertools
import random
import resource
import shutil
import signal
import time

import checker
import fault_kinds as kinds
from hosts import Hosts
from rig import Tally, until
from txn_wire import Client, Producer, errors
from workload import PROGRESS_TIMEOUT_S, TOPIC, Worker, Workload

# (client, transactional ID). A run without transactions ignores the IDs.
WORKERS = [("franz", "a"), ("librdkafka", "b"), ("franz", "c"), ("librdkafka", "d"), ("franz", "")]
SEGMENT_BYTES = 1 << 20
SETTINGS = [f"offsets.topic.num.partitions={kinds.PARTITIONS}", f"transaction.state.log.num.partitions={kinds.PARTITIONS}",
            f"offsets.topic.segment.bytes={SEGMENT_BYTES}", f"transaction.state.log.segment.bytes={SEGMENT_BYTES}"]
HOLDS_S = (0.2, 1, 2.5, 2.5, 4, 7)  # Below and above the timeouts of brokers, requests and transactions.


class Network(Hosts):
    def address(self, node):
        return f"{self.net}.254" if node == "clients" else super().address(node)


class Strike(kinds.Strike):
    """A fault that begins during a burst of requests."""

    def __init__(self, trial):
        super().__init__(trial.cluster, random.Random(trial.draw.random()), trial.topics)
        self.burst, self.workers = trial.workload.burst, trial.workers

    def kill(self, *nodes):
        self.burst()
        return super().kill(*nodes)

    def pause(self, *nodes):
        self.burst()
        return super().pause(*nodes)

    def cut(self, node, others, both=True):
        self.burst()
        return super().cut(node, others, both)


def drop_responses(s):
    return s.cut(s.leader(), ["clients"], both=False)


def kill_client(s, index):
    worker = s.workers[index]
    worker.kill()
    s.workers[index] = worker.successor()
    return f"killed: {worker.name}"


def pause_client(s, index):
    worker = s.workers[index]
    worker.agent.send_signal(signal.SIGSTOP)
    s.undo.append(lambda: worker.agent.send_signal(signal.SIGCONT))
    return f"frozen: {worker.name}"


def replace_client(s, index):
    """The old process wakes up as a zombie."""
    text = pause_client(s, index)
    s.workers[index].is_zombie = True
    s.workers[index] = s.workers[index].successor()
    return f"replaced while {text}"


# Rounds take turns among these families.
FAMILIES = (
    (kinds.kill_leader, kinds.kill_leader, kinds.kill_leader_and_active, kinds.kill_all),
    (kinds.pause_leader, kinds.pause_leader, kinds.pause_broker, kinds.pause_active),
    (kinds.isolate_leader, kinds.isolate_leader, kinds.cut_brokers, kinds.cut_brokers_one_way, kinds.cut_from_controllers,
     kinds.isolate_active, drop_responses, drop_responses),
)
CLIENT_FAULTS = (kill_client, replace_client, pause_client, None, None)


class Trial:
    def __init__(self, cluster, workload, seed, has_transactions):
        self.cluster, self.workload, self.has_transactions = cluster, workload, has_transactions
        self.draw, self.tally = random.Random(seed), Tally()
        self.topics = [TOPIC, "__transaction_state"] if has_transactions else [TOPIC]
        self.workers = [Worker(workload, client, name if has_transactions else "", self.draw.random()) for client, name in WORKERS]

    def wait_for_progress(self):
        before = {worker: (worker.successes, worker.polled) for worker in self.workers}

        def has_advanced(index):
            worker = self.workers[index]
            if not worker.is_alive():
                kill_client(self, index)
                assert not worker.has_crashed, f"{worker.name} has crashed"
            successes, polled = before.get(worker, (0, 0))
            return worker.successes > successes and worker.polled > polled

        for index, worker in enumerate(self.workers):
            until(f"{worker.name} writes and reads", lambda: has_advanced(index), PROGRESS_TIMEOUT_S)

    def check_protocols(self):
        """Only protocol 2 raises the epoch in each transaction."""
        with Client(self.cluster.bootstrap) as client:
            for worker in self.workers[:2]:
                until(f"{worker.name} commits and aborts", lambda: worker.successes >= 3 and worker.aborts, PROGRESS_TIMEOUT_S)
                epoch = lambda: Producer(client, worker.transactional_id).describe()["producer_epoch"]
                if worker.client == "franz":
                    self.tally.ok("franz-go uses protocol 2", worker.successes <= epoch())
                else:
                    until("librdkafka uses protocol 1", lambda: epoch() < worker.successes, PROGRESS_TIMEOUT_S)

    def leader_epochs(self):
        return sum(row[3] for topic in self.topics for row in until(f"{topic} exists", lambda: self.cluster.partitions(topic)))

    def round(self, family, client_fault):
        strike, hold_s = Strike(self), self.draw.choice(HOLDS_S)
        texts = [self.draw.choice(family)(strike)]
        if client_fault:
            texts.append(client_fault(strike, self.draw.randrange(len(self.workers))))
        self.workload.record(process="faults", outcome="fault", steps=[], text=f"{'; '.join(texts)}; for {hold_s} s")
        time.sleep(hold_s)
        strike.end()
        self.wait_for_progress()
        assert all(self.cluster.pid(node) for node in self.cluster.nodes), "a node has exited"
        self.cluster.wait_until_healthy()
        for worker in self.workload.workers:
            if worker.is_zombie:
                worker.kill()

    def read_everything(self):
        """The clients are killed, so their open transactions must time out."""
        self.workload.stop()
        self.tally.equal("no client has crashed", [worker.name for worker in self.workload.workers if worker.has_crashed], [])
        Worker(self.workload, "franz").read_everything()
        steps = []
        with Client(self.cluster.bootstrap) as client:
            for group in self.workload.groups:
                row = until(f"{group} has no pending offset", lambda: not errors(row := client.committed_offset(group, TOPIC, 0)) and row)
                if row["committed_offset"] >= 0:
                    steps.append(["fetch", group])
        self.workload.record(process="offsets", outcome="plain", steps=steps)

    def play(self, seconds):
        for worker in self.workers:
            worker.start()
        self.wait_for_progress()
        if self.has_transactions:
            self.check_protocols()
        epochs, end = self.leader_epochs(), time.monotonic() + seconds
        for number, (family, client_fault) in enumerate(zip(itertools.cycle(FAMILIES), itertools.cycle(CLIENT_FAULTS))):
            if number >= len(FAMILIES) and time.monotonic() > end:
                break
            self.round(family, client_fault)
        changes = self.leader_epochs() - epochs
        self.tally.ok(f"all clients make progress after each of {number} faults, with {changes} new leader epochs", changes > 0)
        self.read_everything()

    def check(self):
        found = checker.check_file(self.workload.path)
        counts = ", ".join(f"{kind} {count}" for kind, count in sorted(self.workload.counts.items()))
        self.tally.ok(f"no anomalies ({counts})", not found, "\n" + checker.report(found))


def run(args, commands, directory):
    """Leaves the history and the clients' logs in `directory`; after a failure, also the nodes' logs and data."""
    with Network(args.build, SETTINGS + args.set, disk_mebibytes=0) as cluster:
        cluster.create(TOPIC, kinds.PARTITIONS, segment_ms=10000)
        with Client(cluster.bootstrap) as client:
            client.committed_offset("first", TOPIC, 0)  # Creates __consumer_offsets, as the consumers of an application would.
        workload = Workload(commands, cluster.bootstrap, directory, len(WORKERS) / args.rate)
        trial = Trial(cluster, workload, args.seed, args.mode == "transactions")
        try:
            trial.play(args.seconds)
        except (AssertionError, OSError) as error:
            trial.tally.ok("the run reaches its end", False, error)
        finally:
            workload.stop()
        trial.check()
        if trial.tally.failed:
            with contextlib.suppress(shutil.Error):  # Running nodes may delete files.
                shutil.copytree(cluster.home(""), directory / "nodes")
    cpu_s = sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    print(f"        {cpu_s:.1f} s of CPU in {time.monotonic() - workload.began:.0f} s")
    return 1 if trial.tally.failed else 0
