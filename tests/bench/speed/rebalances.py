"""The processor time of a rebalance in a large group, and in a small one. Each member gets two partitions."""

import abc
import selectors
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import NamedTuple

import admin
from harness import Nodes
from meter import Meter, Usage
from sizes import Sizes
from systems import BEFORE, KAFKA, KRAFT, System, delete_topic, new_name, new_topic, pids_of
from wire import (
    TIMEOUT_S,
    Api,
    Connection,
    Response,
    array,
    blob,
    compact_array,
    compact_string,
    int_array,
    pack,
    request,
    require_success,
    string,
)
from workload import ONLY, Sample, Samples, Trial, Workload

PARTITIONS_PER_MEMBER = 2
SESSION_TIMEOUT_MS, REBALANCE_TIMEOUT_MS = 45_000, 60_000
MEMBER_ID_REQUIRED = 79
# In flexible versions.
NULL = NO_TAGS = b"\0"


class Joined(NamedTuple):
    error: int
    generation: int
    leader: str
    member: str
    # Only the leader is told.
    members: int


def joined(response: Response) -> Joined:
    _throttle_ms, error, generation = response.numbers("ihi")
    _protocol = response.string()
    return Joined(error, generation, response.string(), response.string(), response.number("i"))


class ClassicGroup:
    """Each member has a connection, because the coordinator holds its JoinGroup."""

    def __init__(self, name: str, topic: str) -> None:
        self.name, self.topic = name, topic
        self.members: dict[str, Connection] = {}
        self.rebalances = 0

    def join_request(self, member: str) -> bytes:
        # Only a changed subscription makes any member's JoinGroup begin a rebalance.
        subscription = pack("h", 0) + array([string(self.topic)]) + blob(pack("i", self.rebalances))
        return request(Api.JOIN_GROUP, 4, string(self.name), pack("ii", SESSION_TIMEOUT_MS, REBALANCE_TIMEOUT_MS),
                       string(member), string("consumer"), array([string("range") + blob(subscription)]))

    def add(self, connection: Connection) -> None:
        answer = joined(connection.call(self.join_request("")))
        assert answer.error == MEMBER_ID_REQUIRED, f"the first JoinGroup has got the error code {answer.error}"
        self.members[answer.member] = connection

    def join_all(self) -> Joined:
        """The leader's answer in the first generation with all members. Those of an earlier one join again."""
        generations: dict[str, int] = {}
        incomplete: set[int] = set()
        complete = None
        with selectors.DefaultSelector() as selector:
            for member, connection in self.members.items():
                selector.register(connection.socket, selectors.EVENT_READ, connection)
                connection.send(self.join_request(member))
            while not complete or len(generations) < len(self.members):
                ready = selector.select(TIMEOUT_S)
                assert ready, f"no answer to JoinGroup within {TIMEOUT_S} s"
                for key, _ in ready:
                    answer = joined(key.data.receive())
                    require_success(Api.JOIN_GROUP, answer.error)
                    generations[answer.member] = answer.generation
                    if answer.members == len(self.members):
                        complete = answer
                    elif answer.member == answer.leader:
                        incomplete.add(answer.generation)
                for member in [member for member, generation in generations.items() if generation in incomplete]:
                    del generations[member]
                    self.members[member].send(self.join_request(member))
        return complete

    def assignment(self, index: int) -> bytes:
        partitions = range(index * PARTITIONS_PER_MEMBER, (index + 1) * PARTITIONS_PER_MEMBER)
        return pack("h", 0) + array([string(self.topic) + int_array(partitions)]) + blob(b"")

    def rebalance(self) -> None:
        self.rebalances += 1
        answer = self.join_all()
        plan = [string(member) + blob(self.assignment(index)) for index, member in enumerate(self.members)]
        for member, connection in self.members.items():
            connection.send(request(Api.SYNC_GROUP, 2, string(self.name), pack("i", answer.generation), string(member),
                                    array(plan if member == answer.leader else [])))
        for connection in self.members.values():
            require_success(Api.SYNC_GROUP, connection.receive().numbers("ih")[1])

    def leave(self) -> None:
        everyone = array(string(member) + string(None) for member in self.members)
        response = next(iter(self.members.values())).call(request(Api.LEAVE_GROUP, 3, string(self.name), everyone))
        require_success(Api.LEAVE_GROUP, response.numbers("ih")[1])


@dataclass
class Member:
    id: str
    epoch: int = 0
    partitions: tuple[int, ...] = ()
    # The assignment that the next heartbeat confirms, as it is encoded.
    unconfirmed: bytes = NULL


class ConsumerGroup:
    """The consumer protocol (KIP-848). All members share one connection."""

    JOIN, LEAVE = 0, -1
    # A coordinator may put off the next assignment. Asking more often would only measure more heartbeats.
    PAUSE_S = 1

    def __init__(self, name: str, topic: str, size: int, connection: Connection) -> None:
        self.name, self.topic, self.connection = name, topic, connection
        self.members = [Member(f"member-{index:015}") for index in range(size)]

    def heartbeat(self, member: Member) -> bool:
        """Whether it has changed anything."""
        if member.epoch == self.JOIN:
            timeout_ms, topics, owned = REBALANCE_TIMEOUT_MS, compact_array([compact_string(self.topic)]), compact_array([])
        else:
            timeout_ms, topics, owned = -1, NULL, member.unconfirmed
        instance = rack = pattern = assignor = NULL
        response = self.connection.call(request(
            Api.CONSUMER_GROUP_HEARTBEAT, 1, NO_TAGS, compact_string(self.name), compact_string(member.id),
            pack("i", member.epoch), instance, rack, pack("i", timeout_ms), topics, pattern, assignor, owned, NO_TAGS))
        _tags, _throttle_ms, error = response.numbers("bih")
        require_success(Api.CONSUMER_GROUP_HEARTBEAT, error, response.compact_string())
        _member_id = response.compact_string()
        epoch, _interval_ms, has_assignment = response.numbers("iib")
        before = (member.epoch, member.partitions)
        member.epoch, member.unconfirmed = epoch, NULL
        if has_assignment > 0:
            start = response.position
            member.partitions = ()
            for _ in range(response.compact_length()):
                _topic_id = response.raw(16)
                member.partitions = response.numbers(f"{response.compact_length()}i")
                response.raw(len(NO_TAGS))
            member.unconfirmed = response.data[start:response.position]
        return owned != NULL or before != (member.epoch, member.partitions)

    def is_stable(self) -> bool:
        epoch = self.members[0].epoch
        return all(it.epoch == epoch and it.unconfirmed == NULL and len(it.partitions) == PARTITIONS_PER_MEMBER
                   for it in self.members)

    def form(self) -> None:
        end = time.monotonic() + admin.PATIENCE_S
        while not self.is_stable():
            assert time.monotonic() < end, f"the group is not stable after {admin.PATIENCE_S} s"
            changes = sum(self.heartbeat(member) for member in self.members)
            if not changes:
                time.sleep(self.PAUSE_S)

    def leave(self) -> None:
        for member in self.members:
            member.epoch = self.LEAVE
            self.heartbeat(member)


class Rebalance(Workload):
    """One node. Each run has new groups, whose members leave afterwards: later runs must not pay for their expiry."""

    systems = (KRAFT, BEFORE, KAFKA)

    @abc.abstractmethod
    def measure(self, cluster: Nodes, topic: str, size: int, meter: Meter) -> Usage:
        """One rebalance of a group of this size."""

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        cluster = system.shared(1)
        assert isinstance(cluster, Nodes)
        topics = {size: new_topic(cluster, PARTITIONS_PER_MEMBER * size) for size in sizes.members}

        def run(meter: Meter) -> Samples:
            small, large = (self.measure(cluster, topics[size], size, meter) for size in sizes.members)
            return {ONLY: Sample(large.cpu_s, base=small.cpu_s, compiling=large.compiling_share)}

        yield Trial(run, warm=run)
        for topic in topics.values():
            delete_topic(cluster, topic)


class ClassicRebalance(Rebalance):
    """All members of a stable group join again, and get their assignments."""

    def measure(self, cluster: Nodes, topic: str, size: int, meter: Meter) -> Usage:
        group = ClassicGroup(new_name(), topic)
        port = admin.group_coordinator_port(cluster, group.name)
        with ExitStack() as connections:
            for _ in range(size):
                group.add(connections.enter_context(Connection(port)))
            group.rebalance()
            with meter.span(pids_of(cluster), str(size)) as usage:
                group.rebalance()
            group.leave()
        return usage


class ConsumerRebalance(Rebalance):
    """The members join one after the other, and send heartbeats in rounds until each has its share."""

    def measure(self, cluster: Nodes, topic: str, size: int, meter: Meter) -> Usage:
        name = new_name()
        with Connection(admin.group_coordinator_port(cluster, name)) as connection:
            group = ConsumerGroup(name, topic, size, connection)
            with meter.span(pids_of(cluster), str(size)) as usage:
                group.form()
            group.leave()
        return usage
