"""Workloads that keep servers busy: writes, reads, commits and transactions. Costs are processor seconds for a unit of work."""

import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

import admin
from harness import Nodes, eventually
from harness.batches import Producer
from harness.protocol import Connection, Message, frame, require_success
from load import Consumers, Outcome, Writers, drive
from meter import Meter
from sizes import MB, Sizes
from systems import Floor, Servers, System, delete_topic, leader_port, new_name, new_topic, pids_of
from workload import ONLY, Sample, Samples, Trial, Workload
from writes import ONE_SMALL_RECORD, PRODUCE, Shape, batch, produce, require_written

# A topic that holds more is replaced after the run, so that the kernel does not begin to write it to the disk.
MAX_TOPIC_BYTES = 200 * MB
BATCH_16_KB = Shape(16, 1000)
BATCH_1_MB = Shape(960, 1000)


def sample_of(outcome: Outcome, units: float) -> Samples:
    return {ONLY: Sample(outcome.usage.cpu_s / units, per_second=units / outcome.seconds, p50_ms=outcome.p50_ms,
                         p99_ms=outcome.p99_ms, sessions=outcome.sessions, compiling=outcome.usage.compiling_share)}


def to_each_partition(topic: str, partitions: int, data: bytes) -> list[bytes]:
    return [produce(topic, [partition], data) for partition in range(partitions)]


def fill(servers: Servers, topic: str, partitions: int, data: bytes, batches: int) -> None:
    """Writes so many batches in all."""
    writers = Writers(to_each_partition(topic, partitions, data), in_flight=5, max_requests=batches)
    written = drive(servers, Meter(), admin.PATIENCE_S, writers).writes
    assert written == batches, f"only {written} of {batches} batches were written in {admin.PATIENCE_S} s"


@dataclass(eq=False)
class Produce(Workload):
    """Three nodes. The unit is a request, or a byte of values."""

    shape: Shape
    partitions: int = 1
    connections: int = 1
    in_flight: int = 1
    counts_bytes: bool = False
    # Each request has a batch for every partition.
    is_wide: bool = False

    def disk_bytes(self, sizes: Sizes) -> int:
        return 3 * 2 * sizes.run_bytes

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        servers, data = system.shared(3), batch(self.shape)

        def used_topic() -> str:
            """A partition's first write opens its files."""
            name = new_topic(servers, self.partitions)
            fill(servers, name, self.partitions, data, self.partitions)
            return name

        topic, stored_bytes = used_topic(), 0

        def run(meter: Meter) -> Samples:
            nonlocal topic, stored_bytes
            if self.is_wide:
                requests = [produce(topic, range(self.partitions), data)]
            else:
                requests = to_each_partition(topic, self.partitions, data)
            request_bytes = len(data) * self.partitions // len(requests)
            writers = Writers(requests, self.connections, self.in_flight, max_requests=sizes.run_bytes // request_bytes)
            outcome = drive(servers, meter, sizes.run_s, writers)
            stored_bytes += outcome.writes * request_bytes
            if stored_bytes > MAX_TOPIC_BYTES:
                delete_topic(servers, topic)
                topic, stored_bytes = used_topic(), 0
            return sample_of(outcome, outcome.writes * (self.shape.payload_bytes if self.counts_bytes else 1))

        yield Trial(run, warm=run)
        delete_topic(servers, topic)


@dataclass(eq=False)
class Consume(Workload):
    """One node, whose consumers read four partitions from the page cache again and again. The unit is a byte."""

    consumers: int

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        servers, data, partitions = system.shared(1), batch(BATCH_16_KB), 4
        topic = new_topic(servers, partitions)
        fill(servers, topic, partitions, data, sizes.cached_bytes // len(data))

        def run(meter: Meter) -> Samples:
            outcome = drive(servers, meter, sizes.run_s, consumers=Consumers(topic, partitions, self.consumers, replays=True))
            return sample_of(outcome, outcome.fetched_bytes)

        yield Trial(run, warm=run)
        delete_topic(servers, topic)


@dataclass(eq=False)
class Tail(Workload):
    """One node, whose consumers wait at the end of all partitions. The unit is a record for partition 0, with its write."""

    consumers: int
    partitions: int
    per_second: int
    wants_session: bool = True

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        servers = system.shared(1)
        topic = new_topic(servers, self.partitions)
        requests = [produce(topic, [0], batch(ONE_SMALL_RECORD))]
        end_offset = 0

        def run(meter: Meter, writers: Writers) -> Samples:
            nonlocal end_offset
            consumers = Consumers(topic, self.partitions, self.consumers, end_offset, self.wants_session)
            outcome = drive(servers, meter, sizes.run_s, writers, consumers)
            end_offset += outcome.writes
            # The rate is given, so it says nothing.
            return {ONLY: replace(sample_of(outcome, outcome.writes)[ONLY], per_second=None)}

        paced, unpaced = Writers(requests, in_flight=5, per_second=self.per_second), Writers(requests)
        yield Trial(lambda meter: run(meter, paced), warm=lambda meter: run(meter, unpaced))
        delete_topic(servers, topic)


@dataclass(eq=False)
class Commit(Workload):
    """Three nodes. The unit is an OffsetCommit for one partition, whose floor is a replicated write."""

    connections: int

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        servers = system.shared(3)
        if isinstance(servers, Floor):
            with Produce(ONE_SMALL_RECORD, connections=self.connections).prepare(system, sizes) as trial:
                yield trial
            return
        topic, group = new_topic(servers, 1), new_name()
        port = admin.group_coordinator_port(servers, group)
        offsets = [{"name": topic, "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}]
        writers = Writers([frame("OffsetCommit", 7, {"groupId": group, "topics": offsets})], self.connections)

        def run(meter: Meter) -> Samples:
            outcome = drive(servers, meter, sizes.run_s, writers, port=port)
            return sample_of(outcome, outcome.writes)

        yield Trial(run, warm=run)
        delete_topic(servers, topic)


class TransactionalProducer:
    """Speaks transaction version 1, to one partition."""

    # COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR (before it loads), CONCURRENT_TRANSACTIONS
    RETRIABLE = (14, 15, 16, 51)
    BACKOFF_S = 0.002

    def __init__(self, transactional_id: str, topic: str, leader: Connection, coordinator: Connection) -> None:
        self.transactional_id, self.topic, self.leader, self.coordinator = transactional_id, topic, leader, coordinator
        init = frame("InitProducerId", 1, {"transactionalId": transactional_id, "transactionTimeoutMs": 60_000})
        answer = self.call("InitProducerId", init)
        self.id, self.epoch = answer["producerId"], answer["producerEpoch"]
        self.add_request = frame("AddPartitionsToTxn", 1, {
            "v3AndBelowTransactionalId": transactional_id, "v3AndBelowProducerId": self.id, "v3AndBelowProducerEpoch": self.epoch,
            "v3AndBelowTopics": [{"name": topic, "partitions": [0]}],
        })
        self.end_request = frame("EndTxn", 1, {"transactionalId": transactional_id, "producerId": self.id,
                                               "producerEpoch": self.epoch, "committed": True})

    def call(self, name: str, request: bytes) -> Message:
        is_adding = name == "AddPartitionsToTxn"
        code = "partitionErrorCode" if is_adding else "errorCode"

        def attempt() -> Message:
            """The part of the response with the error code, or nothing if it is worth another try."""
            response = self.coordinator.call(name, 1, request)
            part = response["resultsByTopicV3AndBelow"][0]["resultsByPartition"][0] if is_adding else response
            return {} if part[code] in self.RETRIABLE else part

        return require_success(name, eventually(f"the coordinator accepts {name}", attempt, pause_s=self.BACKOFF_S), code)

    def write_request(self, shape: Shape, number: int) -> bytes:
        data = batch(shape, Producer(self.id, self.epoch, number * shape.records))
        return produce(self.topic, [0], data, self.transactional_id)

    def commit(self, write_request: bytes) -> None:
        self.call("AddPartitionsToTxn", self.add_request)
        require_written(self.leader.call(*PRODUCE, write_request))
        self.call("EndTxn", self.end_request)


class Transaction(Workload):
    """Three nodes. The unit is a transaction of ten records of 100 bytes."""

    SHAPE = Shape(10, 100)
    # The partition is added, the records, the decision, the marker, the completion.
    WRITES = 5
    # Requests are encoded before the run, which ends early if a server takes more.
    MAX_PER_SECOND = 1000

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        servers = system.shared(3)
        if isinstance(servers, Floor):
            with Produce(self.SHAPE).prepare(system, sizes) as writes:
                yield Trial(lambda meter: {ONLY: Sample(self.WRITES * writes.run(meter)[ONLY].cost)}, writes.warm)
            return
        topic, transactional_id = new_topic(servers, 1), new_name()
        port = admin.coordinator_port(servers, transactional_id, admin.TRANSACTION)

        def run(meter: Meter) -> Samples:
            with admin.connect(leader_port(servers)) as leader, admin.connect(port) as coordinator:
                producer = TransactionalProducer(transactional_id, topic, leader, coordinator)
                return {ONLY: self.measure(servers, producer, meter, sizes.run_s)}

        yield Trial(run, warm=run)
        delete_topic(servers, topic)

    def measure(self, servers: Nodes, producer: TransactionalProducer, meter: Meter, seconds: float) -> Sample:
        requests = [producer.write_request(self.SHAPE, number) for number in range(int(self.MAX_PER_SECOND * seconds))]
        latencies_ms = []
        with meter.span(pids_of(servers)) as usage:
            end = time.monotonic() + seconds
            for write_request in requests:
                began = time.monotonic()
                producer.commit(write_request)
                latencies_ms.append(1000 * (time.monotonic() - began))
                if time.monotonic() >= end:
                    break
        count = len(latencies_ms)
        return Sample(usage.cpu_s / count, per_second=count / usage.seconds, p50_ms=statistics.median(latencies_ms),
                      p99_ms=sorted(latencies_ms)[count * 99 // 100], compiling=usage.compiling_share)
