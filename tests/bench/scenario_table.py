"""The scenarios of `scenarios`. Each is a function of a Subject that returns figures: {"measure, unit": value}."""

import contextlib
import os
import pathlib
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from kafka_wire import API_VERSIONS, Connection, batch
from lib import wire
from lib.cluster import wait_for
from scenario_subject import Subject

Figures = dict[str, float]
Scenario = Callable[[Subject], Figures]
ONE_BY_ONE = "--linger-ms 0 --consumers 1"


def rates(result: dict, flow: str = "produce") -> Figures:
    return {"throughput, MB/s": result[flow]["mb_per_s"], "CPU, s/GB": result["cluster"]["cpu_s_per_gb"],
            "memory, MB": result["cluster"]["resident_max_bytes"] / 1e6}


def throughput(options: str = "", size: int = 1024, share: float = 1) -> Scenario:
    return lambda s: rates(s.bench(f"--records {s.records(size, share)} --size {size} {options}"))


def steady(s: Subject, rate: int = 1000, options: str = "") -> Figures:
    ms = s.bench(f"--rate {rate} --seconds {s.seconds} {ONE_BY_ONE} {options}")["consume"]["latency_ms"]
    return {f"{name}, ms": ms[name] for name in ("p50", "p99", "p99.9")}


def same_rate(partitions: int) -> Scenario:
    """Keys spread each linger's records over all partitions."""
    options = f"--rate 20000 --keys 1000000 --partitions {partitions}"
    return lambda s: {"CPU, s/GB": s.bench(f"{options} --seconds {s.seconds}")["cluster"]["cpu_s_per_gb"]}


@contextlib.contextmanager
def backlog(s: Subject, is_cold: bool) -> Iterator[str]:
    with s.topic() as topic:
        s.bench(f"--topic {topic} --records {s.records(1024)}")
        os.sync()
        for path in s.cluster.directory.rglob(f"{topic}-*/*.log") if is_cold else ():
            with path.open("rb") as f:
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        yield topic


def consume(s: Subject) -> Figures:
    with backlog(s, is_cold=False) as topic:
        return rates(s.bench(f"--topic {topic} --producers 0"), "consume")


def idle(s: Subject) -> Figures:
    before, began = s.cpu_s(), time.monotonic()
    time.sleep(s.seconds)
    return {"CPU, % of a core": 100 * (s.cpu_s() - before) / (time.monotonic() - began), "memory, MB": s.resident_bytes() / 1e6}


def after_burst(s: Subject) -> Figures:
    with s.topic() as topic:
        s.bench(f"--topic {topic} --records {s.records(1024, 8.14)}")  # 5 GB by default.
        return steady(s, options="--warm-up 0")


def leader_killed(s: Subject) -> Figures:
    with s.topic() as topic:
        run = s.start_bench(f"--topic {topic} --records {s.records(1024)} --consumers 1 --idempotent --timeout 120")
        leader = s.leader(topic)
        wait_for("a third is written", lambda: wire.log_end(s.address(leader), topic) > s.records(1024) // 18)
        s.cluster.kill(leader)
        result = s.finish(run, may_fail=True)
        s.cluster.start(leader)
        wait_for("all replicas are in sync", s.cluster.is_in_sync, 300)
    return {"longest gap, ms": result["produce"]["longest_gap_ms"], "lost, records": result["consume"]["missing"]}


# ---- Disturbances: each is a context in which the steady load is measured, and yields further figures.


@contextlib.contextmanager
def repeating(action: Callable[[], object], pause_s: float) -> Iterator[Figures]:
    stop, errors = threading.Event(), list[Exception]()

    def loop() -> None:
        try:
            while not stop.wait(pause_s):
                action()
        except Exception as error:
            errors.append(error)

    thread = threading.Thread(target=loop)
    thread.start()
    try:
        yield {}
    finally:
        stop.set()
        thread.join()
    if errors:
        raise errors[0]


def connect(s: Subject, count: int, stack: contextlib.ExitStack) -> None:
    for number in range(count):
        stack.enter_context(Connection(s.port(f"broker-{number % 3 + 1}"))).call(API_VERSIONS, 0, b"")


@contextlib.contextmanager
def idle_connections(s: Subject) -> Iterator[Figures]:
    count, before = s.scaled(10000), s.resident_bytes()
    with contextlib.ExitStack() as stack:
        connect(s, count, stack)
        yield {"memory per connection, KiB": (s.resident_bytes() - before) / count / 1024}


@contextlib.contextmanager
def idle_groups(s: Subject) -> Iterator[Figures]:
    words = [s.build / "tests/bench/members", "--bootstrap", s.address("broker-1"), "--groups", s.scaled(1000), "--members", 1,
             "--seconds", 3600]
    with subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, text=True) as members:
        try:
            assert members.stdout and members.stdout.readline().strip() == "steady", "the groups did not become stable"
            yield {}
        finally:
            members.kill()


@contextlib.contextmanager
def cold_reader(s: Subject) -> Iterator[Figures]:
    with backlog(s, is_cold=True) as topic:
        figures: Figures = {}
        run = s.start_bench(f"--topic {topic} --producers 0")
        yield figures
        figures["backlog throughput, MB/s"] = s.finish(run)["consume"]["mb_per_s"]


@contextlib.contextmanager
def slow_reader(s: Subject) -> Iterator[Figures]:
    """Requests much, and reads 400 KB/s."""
    with backlog(s, is_cold=False) as topic, Connection(s.port(s.leader(topic))) as c:
        for _ in range(5):
            c.send_fetch(topic, [0])
        with repeating(lambda: c.socket.recv(4096, socket.MSG_DONTWAIT), 0.01) as figures:
            yield figures


@contextlib.contextmanager
def huge_requests(s: Subject) -> Iterator[Figures]:
    """One batch of 16 MB each second."""
    records = batch([bytes(s.scaled(16_000_000))])
    with s.topic(("max.message.bytes", "20000000")) as topic, Connection(s.port(s.leader(topic))) as c:
        def send() -> None:
            assert c.produce(topic, 0, records)[0] == 0

        with repeating(send, 1) as figures:
            yield figures


def connection_bursts(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    """1,000 new connections each second."""
    def burst() -> None:
        with contextlib.ExitStack() as stack:
            connect(s, s.scaled(1000), stack)

    return repeating(burst, 1)


@contextlib.contextmanager
def compaction(s: Subject) -> Iterator[Figures]:
    """The topic becomes compacted, and the measurement starts when the cleaner has begun."""
    with s.topic(("segment.bytes", str(4 << 20))) as topic, Connection(s.port("broker-1")) as c:
        s.bench(f"--topic {topic} --records {max(s.records(1024), 100000)} --keys 10000")

        def segments() -> set[pathlib.Path]:
            return set(s.cluster.directory.rglob(f"{topic}-*/*.log*"))

        before = segments()
        assert c.alter_configs(2, topic, [("cleanup.policy", "compact")]) == 0
        wait_for("the cleaner begins", lambda: segments() != before, 120)
        yield {}


@contextlib.contextmanager
def snapshots(s: Subject) -> Iterator[Figures]:
    """Changes of a configuration fill the metadata log, which causes snapshots (Subject.SETTINGS)."""
    with s.topic() as topic, Connection(s.port("broker-1")) as c:
        def change() -> None:
            replicas = ",".join(f"{n}:{time.time_ns() % 1000}" for n in range(300))
            assert c.alter_configs(2, topic, [("leader.replication.throttled.replicas", replicas)]) == 0

        with repeating(change, 0.02) as figures:
            yield figures


def beside(disturbance: Callable[[Subject], contextlib.AbstractContextManager[Figures]]) -> Scenario:
    def run(s: Subject) -> Figures:
        alone = steady(s)
        with disturbance(s) as more:
            disturbed = steady(s, options="--warm-up 0")
        return {"p99 alone, ms": alone["p99, ms"], "p99 beside it, ms": disturbed["p99, ms"], **more}

    return run


SCENARIOS: dict[str, Scenario] = {
    "idle": idle,
    **{f"acks-{acks}": throughput(f"--acks {acks}") for acks in ("0", "1", "all")},
    **{f"partitions-{n}": throughput(f"--partitions {n}") for n in (1, 100, 1000)},
    **{f"same-rate-partitions-{n}": same_rate(n) for n in (6, 1000)},
    **{f"producers-{n}": throughput(f"--producers {n}") for n in (10, 50)},
    "records-100-bytes": throughput(size=100, share=0.25),
    "records-100-kib": throughput(size=102400),
    "keyed": throughput("--keys 1000000"),
    "flush": throughput("--config flush.messages=1", share=0.5),
    "client-compression": throughput("--compression lz4"),
    "broker-compression": throughput("--config compression.type=lz4"),
    "transactions": throughput("--producers 10 --transaction-records 100", share=0.05),
    "consume": consume,
    "tail-reader": throughput("--consumers 1"),
    "fan-out-10": throughput("--groups 10", share=0.25),
    **{f"one-by-one-{rate}": lambda s, rate=rate: steady(s, rate) for rate in (1000, 10000)},
    "after-burst": after_burst,
    "leader-killed": leader_killed,
    **{f.__name__.replace("_", "-"): beside(f)
       for f in (idle_connections, idle_groups, cold_reader, slow_reader, huge_requests, connection_bursts, compaction, snapshots)},
}
