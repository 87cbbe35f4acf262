"""A client that sends built batches again and again to some partitions of one leader, and reads them back.

It neither compresses nor decompresses. It fails unless each acknowledged batch is consumed at its offset with the same bytes, and nothing
else is. To need no memory for each batch, it compares two sums of (offset + 1) * checksum."""

import collections
import dataclasses
import multiprocessing
import multiprocessing.connection
import operator
import select
import signal
import ssl
import struct
import time
from collections.abc import Callable

from kafka_wire import FETCH, PRODUCE, array, octets, string
from replay.link import Link, frame
from scenario_subject import SIGNALS

IN_FLIGHT = 5  # The Java producer's default.
STALL_S = 60
FETCH_WAIT_MS, FETCH_MIN_BYTES, PARTITION_FETCH_BYTES = 50, 1 << 16, 1 << 20
SPARE_BYTES = 1 << 16
BATCH_HEAD = struct.Struct(">qi5xI")  # The base offset, the length and the checksum.
LENGTH_END, MAGIC_AT = 12, 16  # A broker changes only what precedes the magic byte.
FETCHED = struct.Struct(">ihq16xii")  # The partition, the error, the high watermark, the aborted transactions and the bytes of records.


@dataclasses.dataclass
class Job:
    port: int
    context: ssl.SSLContext | None
    topic: str
    batches: list[dict[int, bytes]]  # The request of each connection, by partition. All have the same partitions.
    count: int  # Of the records in a batch.
    seconds: float
    requests_max: float
    lag_max_bytes: int  # In each partition. The producer then waits for the consumer, so that retention deletes no unread record.
    earlier: int = 0  # The records that each partition has already.


@dataclasses.dataclass
class Result:
    records: int
    size_bytes: int
    began: float  # Of time.monotonic().
    ended: float


def checksum(batch: bytes) -> int:
    return BATCH_HEAD.unpack_from(batch)[2]


class Producer(Link):
    def __init__(self, poll: select.epoll, job: Job, batches: dict[int, bytes]) -> None:
        super().__init__(poll, job.port, job.context, SPARE_BYTES)
        parts = array(struct.pack(">i", partition) + octets(batch) for partition, batch in batches.items())
        self.request = frame(PRODUCE, 7, string(None) + struct.pack(">hi", -1, 30000) + array([string(job.topic) + parts]))
        self.response = struct.Struct(f">{14 + len(job.topic)}x" + "ihq16x" * len(batches))  # The partition, the error and the offset.
        self.checksums = {partition: checksum(batch) for partition, batch in batches.items()}
        self.checksum_sum = sum(self.checksums.values())
        self.size_bytes = sum(map(len, batches.values()))


class Client:
    def __init__(self, job: Job) -> None:
        self.job, self.poll = job, select.epoll()
        self.offsets = dict.fromkeys(job.batches[0], job.earlier)
        self.known = {p: {checksum(batches[p]): batches[p][MAGIC_AT:] for batches in job.batches} for p in self.offsets}
        self.lag_max = max(1, job.lag_max_bytes // max(len(batch) for batches in job.batches for batch in batches.values()))
        self.consumer = Link(self.poll, job.port, job.context, len(self.offsets) * PARTITION_FETCH_BYTES + SPARE_BYTES)
        producers = [Producer(self.poll, job, batches) for batches in job.batches]
        self.links = {link.socket.fileno(): link for link in (self.consumer, *producers)}
        self.idle = collections.deque(producers * IN_FLIGHT)  # An entry for each request that may be sent.
        self.sent = self.acknowledged = self.consumed = 0  # Requests. Each has one batch for each partition.
        self.acknowledged_sum = self.consumed_sum = self.size_bytes = 0
        self.is_producing = True
        self.is_draining = False  # The outstanding fetch was sent after the last acknowledgement.
        self.is_done = False

    def produce(self) -> None:
        while self.idle and self.is_producing and self.sent - self.consumed < self.lag_max:
            producer = self.idle.popleft()
            producer.send(producer.request)
            self.sent += 1
            self.is_producing = self.sent < self.job.requests_max

    def on_produced(self, producer: Producer, at: int) -> None:
        values = producer.response.unpack_from(producer.room, at)
        if any(values[1::3]):
            raise RuntimeError(f"the broker has refused a batch with error {next(filter(None, values[1::3]))}")
        self.acknowledged_sum += producer.checksum_sum + sum(map(operator.mul, values[2::3], map(producer.checksums.get, values[::3])))
        self.acknowledged += 1
        self.size_bytes += producer.size_bytes
        self.idle.append(producer)

    def fetch(self) -> None:
        self.is_draining = not self.is_producing and self.acknowledged == self.sent
        limits = (FETCH_WAIT_MS, 1 if self.is_draining else FETCH_MIN_BYTES, len(self.offsets) * PARTITION_FETCH_BYTES)
        parts = array(struct.pack(">iiqqi", p, -1, offset, -1, PARTITION_FETCH_BYTES) for p, offset in self.offsets.items())
        head = struct.pack(">iiiibii", -1, *limits, 0, 0, -1)
        self.consumer.send(frame(FETCH, 10, head + array([string(self.job.topic) + parts]) + array([])))

    def check_batches(self, partition: int, at: int, stop: int) -> None:
        room, known, offset, count, total = self.consumer.room, self.known[partition], self.offsets[partition], self.job.count, 0
        unpack, last = BATCH_HEAD.unpack_from, stop - BATCH_HEAD.size
        while at <= last:
            base, length, crc = unpack(room, at)
            start, at = at + MAGIC_AT, at + LENGTH_END + length
            if at > stop:  # Apache Kafka may send a part of the last batch.
                break
            if base != offset:
                raise RuntimeError(f"partition {partition} has offset {base} in place of {offset}")
            body = known.get(crc)
            if body is None or len(body) != at - start or not room.startswith(body, start):
                raise RuntimeError(f"partition {partition} has a batch at offset {base} that was not sent")
            total += (base + 1) * crc
            offset += count
        self.offsets[partition] = offset
        self.consumed_sum += total

    def on_fetched(self, at: int) -> None:
        room = self.consumer.room
        error, = struct.unpack_from(">h", room, at + 8)
        if error:
            raise RuntimeError(f"a fetch has failed with error {error}")
        at += 24 + len(self.job.topic)
        at_end = 0
        for _ in range(struct.unpack_from(">i", room, at - 4)[0]):
            partition, error, watermark, aborted, size = FETCHED.unpack_from(room, at)
            if error or aborted > 0:
                raise RuntimeError(f"the fetch of partition {partition} has error {error} and {max(aborted, 0)} aborted transactions")
            start, at = at + FETCHED.size, at + FETCHED.size + max(size, 0)
            self.check_batches(partition, start, at)
            at_end += self.offsets[partition] >= watermark
        self.consumed = (min(self.offsets.values()) - self.job.earlier) // self.job.count
        is_complete = not self.is_producing and self.consumed == self.acknowledged == self.sent
        self.is_done = is_complete or (self.is_draining and at_end == len(self.offsets))
        if not self.is_done:
            self.fetch()

    def step(self) -> None:
        for descriptor, events in self.poll.poll(1):
            link = self.links[descriptor]
            if events & select.EPOLLOUT:
                link.flush()
            for at in link.responses() if events & ~select.EPOLLOUT else ():
                if link is self.consumer:
                    self.on_fetched(at)
                else:
                    self.on_produced(link, at)

    def run(self) -> Result:
        began = progress_at = time.monotonic()
        progress = 0
        self.produce()
        self.fetch()
        while not self.is_done:
            self.step()
            now = time.monotonic()
            if progress < self.acknowledged + self.consumed:
                progress, progress_at = self.acknowledged + self.consumed, now
            if now - progress_at > STALL_S:
                raise TimeoutError(f"no progress for {STALL_S} s: of {self.sent} requests, {self.acknowledged} were acknowledged and "
                                   f"{self.consumed} consumed")
            self.is_producing &= now - began < self.job.seconds
            self.produce()

        each = self.acknowledged * self.job.count
        for partition, offset in self.offsets.items():
            if offset - self.job.earlier != each:
                raise RuntimeError(f"partition {partition}: {each} records were acknowledged, but {offset - self.job.earlier} consumed")
        if self.consumed_sum != self.acknowledged_sum:
            raise RuntimeError("batches were consumed at other offsets than their acknowledgements named")
        return Result(each * len(self.offsets), self.size_bytes, began, time.monotonic())


def run_child(job: Job, pipe: multiprocessing.connection.Connection) -> None:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, SIGNALS)
    try:
        pipe.send(Client(job).run())
    except (OSError, RuntimeError) as error:
        pipe.send(str(error) or type(error).__name__)


def run_all(jobs: list[Job], watch: Callable[[], None]) -> Result:
    """Runs each job in a process of its own. It calls `watch` once a second, which may raise an exception to end them."""
    context, pipes, processes, results = multiprocessing.get_context("fork"), [], [], list[Result]()
    try:
        for job in jobs:
            ours, theirs = context.Pipe(duplex=False)
            process = context.Process(target=run_child, args=(job, theirs), daemon=True)
            signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)  # Python discards an exception that a signal raises in its hooks of a fork.
            try:
                process.start()
                processes.append(process)
            finally:
                signal.pthread_sigmask(signal.SIG_UNBLOCK, SIGNALS)
            theirs.close()
            pipes.append(ours)
        while pipes:
            watch()
            for pipe in multiprocessing.connection.wait(pipes, 1):
                pipes.remove(pipe)
                result = pipe.recv()
                if isinstance(result, str):
                    raise RuntimeError(result)
                results.append(result)
    except EOFError:
        raise RuntimeError("a client has crashed") from None
    finally:
        for process in processes:
            process.kill()
            process.join()  # Only then does os.times() count it.
    return Result(sum(r.records for r in results), sum(r.size_bytes for r in results), min(r.began for r in results),
                  max(r.ended for r in results))
