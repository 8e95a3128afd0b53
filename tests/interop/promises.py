#!/usr/bin/env python3
"""Sequences of requests in which the coordinator of Apache Kafka 4.3.1 breaks a promise, on real brokers.

    tests/interop/promises.py

Each sequence runs on a broker of kraft and on one of Apache Kafka. kraft must keep the promise, and Kafka must break it,
so that the sequence is known to test it. `groups.py` runs the same sequences on the classes of both, and one more that
needs a coordinator that starts slowly.

Needs the Python package confluent-kafka, Java and Maven.
"""

import copy
import itertools
import pathlib
import struct
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "bench"))

from compare import ApacheKafka, Kraft, running
from confluent_kafka import Consumer, KafkaException, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from wire import Connection, array, text

HEARTBEAT, COMMIT = (68, 1), (8, 9)
RETRIABLE = {14, 15, 16}


class Group:
    """A group of the consumer protocol, and the epochs of its members. All partitions are those of one topic."""

    def __init__(self, system, name, partitions):
        self.name, self.topic_name, self.admin, self.bootstrap = name, name, system.admin, system.bootstrap
        self.admin.create_topics([NewTopic(name, partitions, 1)])[name].result()
        # Connections have an order: the first one is the oldest.
        self.connections = [Connection(system.bootstrap, 60) for _ in range(2)]
        self.epochs = {}
        while self.admin.list_topics(name, 10).topics[name].error:
            time.sleep(0.1)
        self.topic = self.uuid(self.admin.describe_topics(TopicCollection([name]))[name].result().topic_id)
        self.committed(0)  # creates the coordinator's topic
        self.await_topic(partitions)

    def await_topic(self, partitions):
        """Waits until the coordinator knows the topic. In Apache Kafka that is later than the broker's metadata has it."""
        probe = copy.copy(self)
        deadline = time.monotonic() + 60
        for attempt in itertools.count():
            probe.name, probe.epochs = f"{self.name}-probe-{attempt}", {}
            if probe.beat("probe", []) == list(range(partitions)):
                return
            if time.monotonic() > deadline:
                raise SystemExit(f"{self.name}: the coordinator does not assign the topic")
            time.sleep(0.1)

    @staticmethod
    def uuid(topic_id):
        halves = topic_id.get_most_significant_bits(), topic_id.get_least_significant_bits()
        return struct.pack(">qq", *halves)

    def beat(self, member, owned=None, old=False, joins=False):
        """A heartbeat with the member's last epoch. Returns the partitions in the response, or None."""
        joins = joins or member not in self.epochs
        if owned is not None:
            partitions = [struct.pack(">i", partition) for partition in owned]
            owned = [self.topic + array(partitions) + b"\0"] if partitions else []
        body = b"".join([
            text(self.name), text(member), struct.pack(">i", 0 if joins else self.epochs[member]), text(None), text(None),
            struct.pack(">i", 300_000 if joins else -1), array([text(self.topic_name)] if joins else None),
            text(None), text(None), array(owned),
        ])
        deadline = time.monotonic() + 60
        while True:
            answer = self.connections[0 if old else 1].call(HEARTBEAT, body)
            answer.number("i")
            error, why = answer.number("h"), answer.text()
            if old or error not in RETRIABLE or time.monotonic() > deadline:
                break
            time.sleep(0.1)
        if error:
            return f"error {error}: {why.decode()}"
        answer.text()
        epoch = answer.number("i")
        if not old:
            self.epochs[member] = epoch
        answer.number("i")
        if answer.number("b") < 0:
            return None

        def topic():
            answer.at += 16
            partitions = answer.array(lambda: answer.number("i"))
            answer.varint()
            return partitions

        return [partition for partitions in answer.array(topic) for partition in partitions]

    def commit(self, member, epoch, partition, offset):
        partition = struct.pack(">iqi", partition, offset, -1) + text("") + b"\0"
        topic = text(self.topic_name) + array([partition]) + b"\0"
        self.connections[1].call(COMMIT, text(self.name) + struct.pack(">i", epoch) + text(member) + text(None) +
                                 array([topic]))

    def committed(self, partition):
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": self.name})
        deadline = time.monotonic() + 60
        while True:
            try:
                [found] = consumer.committed([TopicPartition(self.topic_name, partition)], 10)
                break
            except KafkaException:  # the coordinator is starting
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)
        consumer.close()
        return found.offset


def has_two_owners(partitions):
    """Whether a member gets partitions that another one still reads."""
    return isinstance(partitions, list) and bool(partitions)


def late_join(system):
    """two members read a partition, after a late request to join (N4)"""
    group = Group(system, "late-join", 2)
    group.beat("a", [])
    group.beat("a", [0, 1])
    group.beat("b", [])
    group.beat("a")
    group.beat("a", [], old=True, joins=True)
    return has_two_owners(group.beat("b"))


def late_heartbeat(system):
    """two members read a partition, after a late heartbeat (N4)"""
    group = Group(system, "late-heartbeat", 4)
    group.beat("a", [])
    group.beat("a", [0, 1, 2, 3])
    group.beat("b", [])
    group.beat("a")
    group.beat("a", [0, 1])
    got = group.beat("b")
    group.beat("b", got)
    group.beat("c", [])
    group.beat("d", [])
    group.beat("b")
    group.beat("b", [], old=True)
    return has_two_owners(group.beat("c")) or has_two_owners(group.beat("d"))


def slow_callback(system):
    """two members read a partition, after a slow callback (N13)"""
    group = Group(system, "slow-callback", 2)
    group.beat("a", [])
    group.beat("b", [])
    group.beat("a", [])
    return has_two_owners(group.beat("b"))


def two_revocations(system):
    """a committed offset goes back, after two rebalances (N14)"""
    group = Group(system, "two-revocations", 3)
    group.beat("a", [])
    group.beat("a", [0, 1, 2])
    group.beat("b", [])
    group.beat("a")
    group.beat("c", [])
    late = group.epochs["a"]
    group.beat("a", [0, 1])
    [moved] = group.beat("b") or [None]
    if moved is None:
        raise SystemExit(f"{system.name}: b has no partition")
    group.commit("b", group.epochs["b"], moved, 100)
    group.commit("a", late, moved, 50)
    return group.committed(moved) != 100


def run(system):
    with running(system):
        system.admin = AdminClient({"bootstrap.servers": system.bootstrap, "log_level": 0})
        return [sequence(system) for sequence in SEQUENCES]


SEQUENCES = [late_join, late_heartbeat, slow_callback, two_revocations]


def judge(sequences, kraft, kafka):
    """Prints whether each sequence has broken its promise, and ends: kraft keeps all, Apache Kafka breaks all."""
    for sequence, of_kraft, of_kafka in zip(sequences, kraft, kafka):
        print(f"kraft {'yes' if of_kraft else 'no ':3}  Apache Kafka {'yes' if of_kafka else 'no ':3}  {sequence.__doc__}")
    raise SystemExit(any(kraft) or not all(kafka))


def main():
    # All groups have the same coordinator, for `await_topic`.
    both = ["offsets.topic.num.partitions=1"]
    settings = [*both, "group.consumer.assignment.interval.ms=0", "offsets.topic.replication.factor=1"]
    kraft, kafka = run(Kraft(nodes=1, settings=both)), run(ApacheKafka(nodes=1, settings=settings))
    judge(SEQUENCES, kraft, kafka)


if __name__ == "__main__":
    main()
