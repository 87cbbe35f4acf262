"""The scenarios of `scenarios`. Each is a function of a Subject that returns figures: {"measure, unit": value}."""

import contextlib
import functools
import math
import mmap
import os
import random
import socket
import ssl
import statistics
import struct
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

import scenario_discard
import scenario_timer
import scenario_turns
from kafka_wire import API_VERSIONS, PRODUCE, Connection, array, batch, octets, string
from lib.cluster import wait_for
from scenario_subject import CIPHER, Subject

Figures = dict[str, float]
Scenario = Callable[[Subject], Figures]
Disturbance = Callable[[Subject], contextlib.AbstractContextManager[Figures]]
MADV_POPULATE_WRITE = 23
ONE_BY_ONE = "--linger-ms 0 --consumers 1"
SPREAD = "-X sticky.partitioning.linger.ms=0"  # Each record goes to a random partition, as with keys or with many producers.
# Kafka handles the requests of a connection one at a time. With this default of the Java client, batches grow instead of a queue.
FIVE_REQUESTS = "-X max.in.flight=5"
FOLLOWERS_START_S = 1.2  # A follower of Kafka may wait for a second before it fetches a new partition.


def rates(result: dict, flow: str = "produce") -> Figures:
    return {"throughput, MB/s": result[flow]["mb_per_s"], "CPU, s/GB": result["cluster"]["cpu_s_per_gb"],
            "memory, MB": result["cluster"]["resident_max_bytes"] / 1e6}


def throughput(options: str = "", size: int = 1024, share: float = 1) -> Scenario:
    return lambda s: rates(s.bench(f"--records {s.records(size, share)} --size {size} {options}"))


def acknowledged(s: Subject, options: str) -> Figures:
    """A load on 16 new partitions. Only `jackdaw` connects to the cluster, so it works with TLS."""
    topic = f"scenario-{time.time_ns()}"
    s.run("topics", "create", topic, "--partitions", "16", "--replication-factor", "3")
    time.sleep(FOLLOWERS_START_S)
    result = s.bench(f"--topic {topic} {options}")
    s.delete(topic)
    produced = result["produce"]
    return {**rates(result), "CPU per record, µs": 1e6 * result["cluster"]["cpu_s"] / produced["records"],
            "CPU of the client per record, µs": 1e6 * result["client"]["cpu_s"] / produced["records"],
            **{f"acknowledgement {name}, ms": produced["latency_ms"][name] for name in ("p50", "p99") if "--rate" in options}}


def full_speed(s: Subject) -> Figures:
    """It has no latencies: they would be the time in the client's queue."""
    return acknowledged(s, f"--records {s.records(1024)}")


def at_rate(rate: int, options: str) -> Scenario:
    return lambda s: least_stolen(s, lambda: acknowledged(s, f"--rate {rate} --seconds {s.seconds} --warm-up 2 {SPREAD} {options}"))


def new_connections(s: Subject, count: int = 0) -> Figures:
    """Each has one ApiVersions request, and with TLS a full handshake."""
    count = count or s.scaled(300)
    context = ssl.create_default_context(cafile=s.certificate) if s.certificate else None
    if context:
        context.set_ecdh_curve("X25519")  # As most clients do, whatever the host's openssl.cnf prefers.
    before = s.cpu_s()
    for _ in range(count):
        with Connection(s.port("broker-1")) as c:
            if context:
                c.socket = context.wrap_socket(c.socket, server_hostname="127.0.0.1")
                assert c.socket.cipher()[0] == CIPHER, f"the cipher is not {CIPHER}"
            c.call(API_VERSIONS, 0, b"")
    return {"CPU per connection, ms": 1000 * (s.cpu_s() - before) / count}


def mixed_loads(s: Subject) -> None:
    """A JVM compiles a method after thousands of calls, which large batches do not reach. It compiles the method again when another load
    takes a new branch. The low rate leaves CPU time to the compilers."""
    s.bench(f"--partitions 16 --records {s.records(1024, 0.25)} --consumers 1")
    s.bench(f"--partitions 16 --rate 50000 --seconds 2 --linger-ms 1 {SPREAD} {FIVE_REQUESTS}")
    s.bench(f"--partitions 16 --rate 1000 --seconds 12 --producers 4 {ONE_BY_ONE} {SPREAD} {FIVE_REQUESTS}")


def wait_until_replicated(s: Subject, topic: str, records: int) -> None:
    """With acks=0, records may be lost. Then it waits until a second passes without progress."""
    seen, end = None, time.monotonic() + 1
    while (count := s.committed(topic)) != records and time.monotonic() < end:
        if count != seen:
            seen, end = count, time.monotonic() + 1
        time.sleep(0.02)


def beside_floor(acks: str) -> Scenario:
    """The CPU time includes what the followers do after the last acknowledgement."""
    def run(s: Subject) -> Figures:
        records = s.records(1024)
        with s.topic() as topic:
            before = s.cpu_s()
            figures = rates(s.bench(f"--topic {topic} --records {records} --acks {acks}"))
            wait_until_replicated(s, topic, records)
            figures["CPU, s/GB"] = (s.cpu_s() - before) / (records * 1024 / 1e9)
        s.settle()
        # A virtual machine may pay for the first use of memory, which only a repetition avoids.
        floor = min(s.floor(f"--records {records}")["cpu_s_per_gb"] for _ in range(5))
        return {**figures, "CPU, floors": figures["CPU, s/GB"] / floor, "CPU of the floor, s/GB": floor}

    return run


def many_partitions(count: int) -> Scenario:
    return lambda s: rates(s.bench(f"--topic {s.kept_topic('load', count)} --records {s.records(1024)}"))


def same_rate(partitions: int, options: str) -> Scenario:
    """Keys spread each linger's records over all partitions. Without keys, the client fills one batch after the other."""
    def run(s: Subject) -> Figures:
        if not s.has_kept("load", partitions):
            s.delete_kept()
            s.settle()
        result = s.bench(f"--topic {s.kept_topic('load', partitions)} --rate 20000 --seconds {s.seconds} {options}")
        return {"CPU, s/GB": result["cluster"]["cpu_s_per_gb"]}

    return run


def steady(s: Subject, rate: int, warm_up_s: int) -> Figures:
    topic = s.kept_topic("steady")
    with scenario_timer.measured() as timer:
        result = s.bench(f"--topic {topic} --rate {rate} --seconds {s.seconds} --warm-up {warm_up_s} {ONE_BY_ONE}")
    return {f"{name}, ms": result["consume"]["latency_ms"][name] for name in ("p50", "p99", "p99.9")} | timer


def stolen_share(run: Callable[[], Figures]) -> tuple[float, Figures]:
    """The share of the CPUs' time that a hypervisor has given to others meanwhile: `steal` in proc(5)."""
    def ticks() -> list[int]:
        with open("/proc/stat") as f:
            return [int(word) for word in f.readline().split()[1:9]]

    before, figures = ticks(), run()
    passed = [b - a for a, b in zip(before, ticks(), strict=True)]
    return passed[-1] / max(1, sum(passed)), figures


def least_stolen(s: Subject, run: Callable[[], Figures]) -> Figures:
    """Repeats a run that has lost more than 1 % of the CPUs' time, which alone decides a p99. The figures do not affect the choice."""
    runs = [stolen_share(run)]
    while len(runs) < s.tries and runs[-1][0] > 0.01:
        runs.append(stolen_share(run))
    share, figures = min(runs, key=lambda pair: pair[0])
    return {**figures, "stolen CPU time, %": 100 * share}


def beside_echo(s: Subject, rate: int, warm_up_s: int) -> Figures:
    figures = steady(s, rate, warm_up_s)
    ms = s.floor(f"--rate {rate} --seconds {s.seconds} --hand-offs")["latency_ms"]
    return {**figures, **{f"{name} of the echo, ms": ms[name] for name in ("p50", "p99")}}


def backlog(s: Subject, is_cold: bool) -> str:
    topic = s.kept_topic("backlog", records=s.records(1024))
    for path in s.files(f"{topic}-*/*.log") if is_cold else ():
        with open(path, "rb") as f:
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    return topic


def consume(s: Subject) -> Figures:
    return rates(s.bench(f"--topic {backlog(s, is_cold=False)} --producers 0"), "consume")


def consume_after_write(s: Subject) -> Figures:
    """The pages of the records are still dirty."""
    with s.topic() as topic:
        s.bench(f"--topic {topic} --records {s.records(1024)}")
        return rates(s.bench(f"--topic {topic} --producers 0"), "consume")


def start(s: Subject) -> Figures:
    """Of a new cluster, including the formatting of its directories."""
    s.close()
    began = time.monotonic()
    s.cluster.up()
    return {"time, s": time.monotonic() - began}


def idle(s: Subject) -> Figures:
    if s.round == 0:
        time.sleep(2)  # For the work that follows a start or a load.
    before, began = s.cpu_s(), time.monotonic()
    time.sleep(s.seconds)
    return {"CPU, % of a core": 100 * (s.cpu_s() - before) / (time.monotonic() - began), "memory, MB": s.resident_bytes() / 1e6}


def after_burst(s: Subject) -> Figures:
    s.kept_topic("steady")
    with s.topic() as topic:
        burst = s.bench(f"--topic {topic} --records {max(1, round(s.burst_gb * 1e9 / 1024))}")
        return {**beside_echo(s, 1000, 0), "burst, MB/s": burst["produce"]["mb_per_s"]}


def leader_killed(s: Subject) -> Figures:
    """The load saturates the host, so it has gaps without a kill, too."""
    records = max(s.records(1024), 300000)  # The run must outlast the kill.
    options = f"--records {records} --consumers 1 --idempotent"
    undisturbed = s.bench(options)["produce"]
    s.settle()
    with s.topic() as topic:
        leader = s.leader(topic)
        run = s.start_bench(f"--topic {topic} {options}")
        wait_for("a third is written", lambda: (s.committed(topic) or 0) > records // 3, 300)
        assert s.committed(topic) != records, "the run has ended before the kill"
        s.cluster.kill(leader)
        result = s.finish(run, may_fail=True)
        s.cluster.start(leader)
        wait_for("all replicas are in sync", s.cluster.is_in_sync, 300)
    assert "leader_change_gap_ms" in result["produce"], "no new leader has acknowledged a record"
    return {"gap at the kill, ms": result["produce"]["leader_change_gap_ms"], "longest gap, ms": result["produce"]["longest_gap_ms"],
            "longest gap without a kill, ms": undisturbed["longest_gap_ms"], "lost, records": result["consume"]["missing"]}


# ---- Disturbances: each is a context in which the steady load is measured, and yields further figures.


@contextlib.contextmanager
def repeating(s: Subject, action: Callable[[], object], pause_s: float) -> Iterator[Figures]:
    stop, errors = threading.Event(), list[Exception]()

    def loop() -> None:
        try:
            s.become_disturbance()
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
    with contextlib.ExitStack() as stack:
        connect(s, s.scaled(10000), stack)
        yield {}


def connection_memory(s: Subject) -> Figures:
    """Each round has a new cluster: memory that anything else has freed would be reused."""
    if s.round > 0:
        s.close()
        s.cluster.up()
        time.sleep(s.seconds)  # As after `idle`, the start is over.
    before = s.resident_bytes()
    with idle_connections(s):
        return {"memory per connection, KiB": (s.resident_bytes() - before) / s.scaled(10000) / 1024}


@contextlib.contextmanager
def idle_groups(s: Subject) -> Iterator[Figures]:
    """New groups in each round, which need not wait for the dead members of the last."""
    words = [s.build / "tests/bench/members", "--bootstrap", s.address("broker-1"), "--groups", s.scaled(1000), "--members", 1,
             "--seconds", 3600, "--prefix", f"idle-{time.time_ns()}"]
    with subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, text=True) as members:
        try:
            s.become_disturbance(members.pid)
            assert members.stdout and members.stdout.readline().strip() == "steady", "the groups did not become stable"
            yield {}
        finally:
            members.kill()


@contextlib.contextmanager
def reading(s: Subject, read: Callable[[str], float], is_cold: bool) -> Iterator[Figures]:
    """Reads a backlog again and again. `read` returns MB/s."""
    rates_mb: list[float] = []
    backlog(s, is_cold=False)
    with repeating(s, lambda: rates_mb.append(read(backlog(s, is_cold))), 0.01) as figures:
        yield figures
    figures["backlog throughput, MB/s"] = statistics.median(rates_mb)


def read_with_librdkafka(s: Subject, topic: str) -> float:
    return float(s.bench(f"--topic {topic} --producers 0")["consume"]["mb_per_s"])


def read_and_discard(s: Subject, topic: str, bytes_per_s: float = math.inf) -> float:
    began = time.monotonic()
    return scenario_discard.read_all(s, topic, bytes_per_s) / 1e6 / (time.monotonic() - began)


def cold_reader(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    return reading(s, functools.partial(read_with_librdkafka, s), is_cold=True)


def cached_reader(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    return reading(s, functools.partial(read_with_librdkafka, s), is_cold=False)


def cold_reader_discarding(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    return reading(s, functools.partial(read_and_discard, s), is_cold=True)


def cold_reader_gigabit(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    return reading(s, functools.partial(read_and_discard, s, bytes_per_s=125e6), is_cold=True)


@contextlib.contextmanager
def slow_reader(s: Subject) -> Iterator[Figures]:
    """Requests much, and reads 400 KB/s."""
    topic = backlog(s, is_cold=False)
    with Connection(s.port(s.leader(topic))) as c:
        for _ in range(5):
            c.send_fetch(topic, [0])
        with repeating(s, lambda: c.socket.recv(4096, socket.MSG_DONTWAIT), 0.01) as figures:
            yield figures


@functools.cache
def huge_batch() -> bytes:
    return batch([bytes(16_000_000)])


@functools.cache
def text_batch() -> bytes:
    return batch([random.Random(n).randbytes(500).hex().encode() for n in range(900)])


@contextlib.contextmanager
def sending(s: Subject, records: bytes, config: tuple[str, str], pause_s: float) -> Iterator[Figures]:
    with s.topic(config) as topic, Connection(s.port(s.leader(topic))) as c:
        # The request is encoded once, because that takes longer than sending it.
        head = struct.pack(">hhi", PRODUCE, 8, 0) + string("wire") + string(None) + struct.pack(">hi", -1, 30000)
        frame = octets(head + array([string(topic) + array([struct.pack(">i", 0) + octets(records)])]))

        def send() -> None:
            c.waiting.append(0)
            c.send_bytes(frame)
            assert c.receive_produced()[0] == 0

        with repeating(s, send, pause_s) as figures:
            yield figures


def huge_requests(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    """One batch of 16 MB each second."""
    return sending(s, huge_batch(), ("max.message.bytes", "20000000"), 1)


def gzip_requests(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    """About four batches of 900 KB each second, which the broker compresses."""
    return sending(s, text_batch(), ("compression.type", "gzip"), 0.2)


def connection_bursts(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    """1,000 new connections each second."""
    def burst() -> None:
        with contextlib.ExitStack() as stack:
            connect(s, s.scaled(1000), stack)

    return repeating(s, burst, 1)


@contextlib.contextmanager
def updating(s: Subject, is_compacted: bool) -> Iterator[Figures]:
    """2,000 keys of a topic of 100 MB get new values each second."""
    with s.topic(("segment.bytes", str(1 << 20)), ("min.cleanable.dirty.ratio", "0.01")) as topic, Connection(s.port("broker-1")) as c:
        s.bench(f"--topic {topic} --records 100000 --keys 100000")

        def segments() -> set[str]:
            return s.files(f"{topic}-*/*.log*")

        before = segments()
        if is_compacted:
            assert c.alter_configs(2, topic, [("cleanup.policy", "compact")]) == 0
            wait_for("the cleaner begins", lambda: segments() != before, 120)
        options = f"--topic {topic} --rate 2000 --seconds {s.seconds + 2} --warm-up 0 --keys 100000 --linger-ms 50"
        with repeating(s, lambda: s.bench(options), 0.01) as figures:
            yield figures


def compaction(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    """The topic is compacted again and again."""
    return updating(s, is_compacted=True)


@contextlib.contextmanager
def compaction_of_backlog(s: Subject) -> Iterator[Figures]:
    """One pass over a topic that is not written meanwhile. Half of its records remain."""
    records = s.records(1024)
    with s.topic(("segment.bytes", str(max(1 << 20, records * 50)))) as topic, Connection(s.port("broker-1")) as c:
        s.bench(f"--topic {topic} --records {records} --keys {records * 5 // 8 + 1} --batch-bytes 100000")
        os.sync()
        assert c.alter_configs(2, topic, [("cleanup.policy", "compact")]) == 0
        yield {}


def updates_without_compaction(s: Subject) -> contextlib.AbstractContextManager[Figures]:
    return updating(s, is_compacted=False)


@contextlib.contextmanager
def snapshots(s: Subject) -> Iterator[Figures]:
    """Changes of a configuration fill the metadata log, which causes snapshots (Subject.SETTINGS)."""
    with s.topic() as topic, Connection(s.port("broker-1")) as c:
        def change() -> None:
            replicas = ",".join(f"{n}:{time.time_ns() % 1000}" for n in range(300))
            assert c.alter_configs(2, topic, [("leader.replication.throttled.replicas", replicas)]) == 0

        with repeating(s, change, 0.02) as figures:
            yield figures


def of_neighbour(disturbance: Disturbance) -> Disturbance:
    """The disturbance hits another cluster. This shows what sharing the host's cores and disk costs, which no broker can prevent."""
    @contextlib.contextmanager
    def run(s: Subject) -> Iterator[Figures]:
        with s.neighbour() as other, disturbance(other):
            yield {}

    return run


def touch_free_memory() -> None:
    """A virtual machine may pay for the first use of memory. The kernel allocates first what was freed last."""
    with mmap.mmap(-1, 512 << 20, flags=mmap.MAP_PRIVATE) as memory, contextlib.suppress(OSError):
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory.madvise(MADV_POPULATE_WRITE)


def beside(disturbance: Disturbance) -> Scenario:
    def run(s: Subject) -> Figures:
        s.kept_topic("steady")
        with disturbance(s) as more:
            touch_free_memory()
            with s.pinned(), scenario_turns.measured(s.pids()) as turns:
                disturbed = least_stolen(s, lambda: steady(s, 1000, 1))
        host = {name: disturbed[name] for name in ("stolen CPU time, %", scenario_timer.MEASURE) if name in disturbed}
        return {"p99 beside it, ms": disturbed["p99, ms"], **host, **turns, **more}

    return run


def same_rates(partitions: int) -> dict[str, Scenario]:
    return {f"same-rate-partitions-{partitions}": same_rate(partitions, "--keys 1000000"),
            f"same-rate-partitions-{partitions}-no-keys": same_rate(partitions, "")}


BASELINE = "undisturbed"
# The rounds of a group are interleaved, and share their kept topics. The last group leaves a broker that has just started.
GROUPS: list[dict[str, Scenario]] = [
    {"start": start},
    {"idle": idle},
    {"connection-memory": connection_memory},
    {"full-speed": full_speed},
    {f"acks-{acks}": beside_floor(acks) for acks in ("0", "1", "all")},
    {
        **{f"producers-{n}": throughput(f"--producers {n}") for n in (10, 50)},
        "records-100-bytes": throughput(size=100, share=0.25),
        "records-100-kib": throughput(size=102400),
        "keyed": throughput("--keys 1000000"),
        "flush": throughput("--config flush.messages=1", share=0.5),
        "client-compression": throughput("--compression lz4"),
        "broker-compression": throughput("--config compression.type=lz4"),
        "consume": consume,
        "consume-after-write": consume_after_write,
        "tail-reader": throughput("--consumers 1"),
        "fan-out-10": throughput("--groups 10", share=0.25),
        "partitions-1": throughput("--partitions 1"),
    },
    {"partitions-100": many_partitions(100)},
    {"partitions-1000": many_partitions(1000)},
    {**same_rates(6), **same_rates(1000)},
    {"rate-50000": at_rate(50000, "--linger-ms 1")},
    {"rate-50000-five-requests": at_rate(50000, f"--linger-ms 1 {FIVE_REQUESTS}")},
    {"rate-1000": at_rate(1000, "--producers 4 --linger-ms 0 -X batch.num.messages=1")},
    {f"one-by-one-{rate}": functools.partial(beside_echo, rate=rate, warm_up_s=1) for rate in (1000, 10000)},
    {"after-burst": after_burst},
    {"transactions": throughput("--producers 10 --transaction-records 100", share=0.05)},
    {
        BASELINE: beside(lambda _: contextlib.nullcontext({})),
        **{f.__name__.replace("_", "-"): beside(f)
           for f in (idle_connections, idle_groups, cold_reader, cached_reader, cold_reader_discarding, cold_reader_gigabit,
                     slow_reader, huge_requests, gzip_requests, connection_bursts, updates_without_compaction, compaction,
                     compaction_of_backlog, snapshots)},
        **{f.__name__.replace("_", "-") + "-of-neighbour": beside(of_neighbour(f))
           for f in (cold_reader, huge_requests, connection_bursts, compaction)},
    },
    {"idle-after-load": idle},
    {"new-connections": new_connections},
    {"leader-killed": leader_killed},
]
SCENARIOS = {name: scenario for group in GROUPS for name, scenario in group.items()}
WARM_UP = throughput()
BEFORE_WARM_UP = ("start", "idle", "connection-memory")
# Repeating these would not warm a JVM: they have no load, or start nodes.
WITHOUT_OWN_WARM_UP = (*BEFORE_WARM_UP, "idle-after-load", "leader-killed")
WITH_TLS = ("full-speed", "rate-50000", "rate-50000-five-requests", "rate-1000", "new-connections")
