#!/usr/bin/env python3
"""Sequences of requests in which the coordinator of Apache Kafka 4.3.1 breaks a promise, on real brokers.

    tests/interop/promises.py [--ask-kafka]

kraft must keep each promise. With --ask-kafka the sequences also run on Apache Kafka, which must break it, so that the
sequence is known to test it. `groups.py` runs the same sequences on the classes of both, and one more that needs a
coordinator that starts slowly.

Needs the Python package confluent-kafka, and for Apache Kafka Java and Maven.
"""

import argparse
import copy
import itertools
import struct
import time
import uuid

from confluent_kafka import Consumer, KafkaException, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from harness import KraftUp, NewestKafka
from harness.protocol import Connection

HEARTBEAT, COMMIT = ("ConsumerGroupHeartbeat", 1), ("OffsetCommit", 9)
RETRIABLE = {14, 15, 16}


class Group:
    """A group of the consumer protocol, and the epochs of its members. All partitions are those of one topic."""

    def __init__(self, system, name, partitions):
        self.name, self.topic_name, self.admin, self.bootstrap = name, name, system.admin, system.bootstrap
        self.admin.create_topics([NewTopic(name, partitions, 1)])[name].result()
        # Connections have an order: the first one is the oldest.
        self.connections = [Connection(system.bootstrap, 60, client_id=None) for _ in range(2)]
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
        return uuid.UUID(bytes=struct.pack(">qq", *halves))

    def beat(self, member, owned=None, old=False, joins=False):
        """A heartbeat with the member's last epoch. Returns the partitions in the response, or None."""
        joins = joins or member not in self.epochs
        if owned:
            owned = [{"topicId": self.topic, "partitions": owned}]
        request = {"groupId": self.name, "memberId": member, "memberEpoch": 0 if joins else self.epochs[member],
                   "topicPartitions": owned}
        if joins:
            request |= {"rebalanceTimeoutMs": 300_000, "subscribedTopicNames": [self.topic_name]}
        deadline = time.monotonic() + 60
        while True:
            answer = self.connections[0 if old else 1].call(*HEARTBEAT, request)
            error = answer["errorCode"]
            if old or error not in RETRIABLE or time.monotonic() > deadline:
                break
            time.sleep(0.1)
        if error:
            return f"error {error}: {answer['errorMessage'] or ''}"
        if not old:
            self.epochs[member] = answer["memberEpoch"]
        if answer["assignment"] is None:
            return None
        return [partition for topic in answer["assignment"]["topicPartitions"] for partition in topic["partitions"]]

    def commit(self, member, epoch, partition, offset):
        topic = {"name": self.topic_name, "partitions": [{"partitionIndex": partition, "committedOffset": offset}]}
        self.connections[1].call(*COMMIT, {"groupId": self.name, "generationIdOrMemberEpoch": epoch, "memberId": member,
                                           "topics": [topic]})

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
    with system:
        system.admin = AdminClient({"bootstrap.servers": system.bootstrap, "log_level": 0})
        return [sequence(system) for sequence in SEQUENCES]


SEQUENCES = [late_join, late_heartbeat, slow_callback, two_revocations]


def judge(sequences, kraft, kafka=None):
    """Prints whether each sequence has broken its promise, and ends: kraft keeps all, Apache Kafka breaks all."""
    for number, sequence in enumerate(sequences):
        of_kafka = f"Apache Kafka {'yes' if kafka[number] else 'no ':3}  " if kafka else ""
        print(f"kraft {'yes' if kraft[number] else 'no ':3}  {of_kafka}{sequence.__doc__}")
    raise SystemExit(any(kraft) or not all(kafka or []))


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--ask-kafka", action="store_true")
    asks_kafka = parser.parse_args().ask_kafka
    # All groups have the same coordinator, for `await_topic`.
    both = {"offsets.topic.num.partitions": 1}
    results = [run(KraftUp("--combined", 1, settings=both))]
    if asks_kafka:
        results.append(run(NewestKafka(both | {"group.consumer.assignment.interval.ms": 0, "offsets.topic.replication.factor": 1})))
    judge(SEQUENCES, *results)


if __name__ == "__main__":
    main()
