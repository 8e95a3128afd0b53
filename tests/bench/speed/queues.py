"""Share groups on one node: the time until the first record, and the processor time for an accepted one."""

import selectors
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace

import admin
from batches import batch
from harness import Nodes
from meter import Meter
from sizes import Sizes
from systems import BEFORE, KAFKA, KRAFT, System, delete_topic, new_name, new_topic, pids_of
from traffic import BATCH_16_KB, fill
from wire import TIMEOUT_S, Api, Connection, Response, compact_array, compact_string, pack, request, require_success
from workload import ONLY, Sample, Samples, Trial, Workload

NULL = NO_TAGS = b"\0"
ACCEPT, GROUP_RESOURCE = 1, 32
PARTITIONS = 2
# Java's defaults.
MAX_WAIT_MS, MAX_BYTES = 500, 50 << 20


class Member:
    """It accepts its records with its next ShareFetch, as Java's consumer does."""

    def __init__(self, connection: Connection, group: str, topic_id: bytes, partitions: list[int]) -> None:
        self.connection, self.topic_id, self.names = connection, topic_id, compact_string(group) + compact_string(new_name())
        self.held: dict[int, list[tuple[int, ...]]] = {partition: [] for partition in partitions}
        self.epoch = 0

    def fetch(self, max_records: int) -> None:
        accepted = compact_array([pack("b", ACCEPT)]) + NO_TAGS
        partitions = (pack("i", index) + compact_array(pack("qq", *it) + accepted for it in ranges) + NO_TAGS
                      for index, ranges in self.held.items())
        limits = pack("iiiiiibb", self.epoch, MAX_WAIT_MS, 1, MAX_BYTES, max_records, max_records, 0, 0)
        topics = compact_array([self.topic_id + compact_array(partitions) + NO_TAGS])
        self.connection.send(request(Api.SHARE_FETCH, 2, NO_TAGS, self.names, limits, topics, compact_array([]), NO_TAGS))
        self.epoch += 1

    def receive(self) -> int:
        """Returns the number of records whose acceptance the response confirms."""
        response = checked(Api.SHARE_FETCH, self.connection.receive())
        confirmed = sum(last - first + 1 for ranges in self.held.values() for first, last in ranges)
        self.held, _lock_ms = {partition: [] for partition in self.held}, response.number("i")
        for _ in range(response.compact_length()):
            response.raw(len(self.topic_id))
            for _ in range(response.compact_length()):
                index = response.number("i")
                for _fetch_and_acknowledgement in range(2):
                    require_success(Api.SHARE_FETCH, response.number("h"), response.compact_string())
                _leader, _records = response.numbers("iib"), response.raw(response.compact_length())
                self.held[index] = [response.numbers("qqhb")[:2] for _ in range(response.compact_length())]
                response.raw(len(NO_TAGS))
        return confirmed


def checked(api: Api, response: Response) -> Response:
    _tags, _throttle_ms, error = response.numbers("bih")
    require_success(api, error, response.compact_string())
    return response


def new_group(connection: Connection, window: int) -> str:
    group, values = new_name(), {"share.auto.offset.reset": "earliest", "share.partition.max.record.locks": str(window)}
    configs = compact_array(compact_string(key) + pack("b", 0) + compact_string(it) + NO_TAGS for key, it in values.items())
    resources = compact_array([pack("b", GROUP_RESOURCE) + compact_string(group) + configs + NO_TAGS])
    response = connection.call(request(Api.INCREMENTAL_ALTER_CONFIGS, 1, NO_TAGS, resources, pack("?", False), NO_TAGS))
    require_success(Api.INCREMENTAL_ALTER_CONFIGS, response.numbers("bibh")[-1])
    return group


def join(connection: Connection, group: str, topic: str, *, is_patient: bool) -> bytes:
    """Sends heartbeats until one brings partitions; if it `is_patient`, at the broker's interval. Returns the topic's id."""
    epoch, names, topics = 0, compact_string(group) + compact_string("first"), compact_array([compact_string(topic)])
    while True:
        frame = request(Api.SHARE_GROUP_HEARTBEAT, 1, NO_TAGS, names, pack("i", epoch), NULL, topics, NO_TAGS)
        response = checked(Api.SHARE_GROUP_HEARTBEAT, connection.call(frame))
        _member, (epoch, interval_ms, has_assignment) = response.compact_string(), response.numbers("iib")
        if has_assignment > 0 and response.compact_length():
            return response.raw(16)
        time.sleep(interval_ms / 1000 if is_patient else 0.02)


@dataclass(frozen=True)
class Load:
    consumers: int
    max_records: int = 500
    window: int = 2000


class Backlog:
    """A topic that one new group after the other reads from its start."""

    def __init__(self, system: System, sizes: Sizes) -> None:
        cluster, data = system.shared(1), batch(BATCH_16_KB)
        assert isinstance(cluster, Nodes)
        self.cluster, self.topic, self.run_s = cluster, new_topic(cluster, PARTITIONS), sizes.run_s
        fill(cluster, self.topic, PARTITIONS, data, sizes.cached_bytes // len(data))
        self.port = admin.group_coordinator_port(cluster, self.topic)
        self.records = sum(admin.end_offsets(self.port, self.topic, PARTITIONS).values())

    def first_record(self) -> Sample:
        with Connection(self.port) as connection:
            group, began = new_group(connection, Load.window), time.monotonic()
            member = Member(connection, group, join(connection, group, self.topic, is_patient=True), [0])
            while not member.held[0]:
                member.fetch(Load.max_records)
                member.receive()
            return Sample(time.monotonic() - began)

    def work(self, load: Load, meter: Meter) -> Sample:
        with ExitStack() as stack:
            connections = [stack.enter_context(Connection(self.port)) for _ in range(load.consumers)]
            group, ready = new_group(connections[0], load.window), stack.enter_context(selectors.DefaultSelector())
            topic_id, accepted = join(connections[0], group, self.topic, is_patient=False), 0
            with meter.span(pids_of(self.cluster), f"{load.consumers}-{load.window}") as usage:
                for number, connection in enumerate(connections):
                    member = Member(connection, group, topic_id, list(range(number % PARTITIONS, PARTITIONS, load.consumers)))
                    ready.register(connection.socket, selectors.EVENT_READ, member)
                    member.fetch(load.max_records)
                end = time.monotonic() + self.run_s
                while not accepted or (time.monotonic() < end and accepted < 0.9 * self.records):
                    for key, _ in ready.select(TIMEOUT_S):
                        accepted += key.data.receive()
                        key.data.fetch(load.max_records)
        return Sample(usage.cpu_s / accepted, per_second=accepted / usage.seconds, compiling=usage.compiling_share)


@dataclass(eq=False)
class Queue(Workload):
    """Without a `load`: the elapsed time from the first heartbeat of a group to its first record."""

    load: Load | None = None
    base: Load | None = None
    systems = (KRAFT, BEFORE, KAFKA)

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        backlog = Backlog(system, sizes)

        def work(meter: Meter) -> Samples:
            base = backlog.work(self.base, meter).cost if self.base else None
            return {ONLY: replace(backlog.work(self.load or Load(1), meter), base=base)}

        yield Trial(work if self.load else lambda _: {ONLY: backlog.first_record()}, warm=work)
        delete_topic(backlog.cluster, backlog.topic)
