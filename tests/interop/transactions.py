#!/usr/bin/env python3
"""Sequences of events in which Apache Kafka 4.3.1 breaks a promise of its transactions or of its idempotent producer.

    tests/interop/transactions.py [--ask-kafka] [--all | SEQUENCE...]

The SLOW sequences run only with --all or by their names.

Each sequence runs on a controller and three brokers, and kraft must keep the promise. With --ask-kafka it also runs on
Apache Kafka with the same configuration, which must break it, so that the sequence is known to test it.

Needs the Python package confluent-kafka, and for Apache Kafka Java and Maven. Environment: KRAFT.
"""

import signal
import sys
import time

from confluent_kafka import Producer as Writer

from harness import Kraft, NewestKafka, until
from promises import judge
from transaction_cluster import BROKERS, END_TXN, LIMIT_S, Producer, play

WRITE_TXN_MARKERS = ("WriteTxnMarkers", 1)
PRODUCER_FENCED = 90


def fenced(system):
    """a producer that was replaced aborts the transaction of its successor (T7)"""
    system.create("fenced", [[1]])
    old, new = Producer(system, "fenced"), Producer(system, "fenced")
    new.produce(1, "fenced")
    old.init()
    return new.commit() != 0


def late_commit(system):
    """a commit after the timeout gets an error that ends applications with Kafka Streams (T11)"""
    system.create("late-commit", [[1]])
    producer = Producer(system, "late-commit", timeout_ms=1_000)
    producer.produce(1, "late-commit")
    assert until(lambda: producer.state() == "CompleteAbort"), f"{system.name}: {producer.state()}"
    return producer.commit() != PRODUCER_FENCED


def by_hand(system):
    """a marker by hand aborts the first part of a transaction, and the producer commits the rest (T19)"""
    system.create("by-hand", [[1]])
    producer = Producer(system, "by-hand")
    producer.produce(1, "by-hand")
    marker = {"producerId": producer.id, "producerEpoch": producer.epoch, "transactionResult": False,
              "topics": [{"name": "by-hand", "partitionIndexes": [0]}], "coordinatorEpoch": 0}
    assert system.call(1, WRITE_TXN_MARKERS, {"markers": [marker]}), f"{system.name}: no response to the marker"
    assert producer.produce(1, "by-hand", sequence=1)[0] == 0 and producer.commit() == 0, f"{system.name}: no commit"
    assert until(lambda: producer.state() == "CompleteCommit"), f"{system.name}: {producer.state()}"
    return system.read("by-hand", 1) != [2]


def old_records(system):
    """a record with an old timestamp is written twice, if the producer sends it again (I2)"""
    system.create("old-records", [[1]])
    producer = Producer(system)
    two_days_ago = int(time.time() * 1000) - 2 * 86_400_000
    assert producer.produce(1, "old-records", timestamp=two_days_ago) == (0, 0)
    # Meanwhile the broker checks several times which producers are idle.
    return until(lambda: producer.produce(1, "old-records", timestamp=two_days_ago) == (0, 1), 5)


def restart(system):
    """records are written twice, if the producer sends them again after an orderly restart (I1)"""
    system.create("restart", [[1]])
    producer = Producer(system)
    sent = [producer.produce(1, "restart", sequence=number) for number in range(5)]
    system.nodes.signal(1, signal.SIGTERM)
    system.nodes.start(1)
    if producer.produce(1, "restart") != sent[0]:
        # Kafka's Java client then sends all records again with a new epoch.
        producer.epoch += 1
        for number in range(5):
            producer.produce(1, "restart", sequence=number)
    return system.read("restart", 1) != [len(sent)]


def half(system):
    """a transaction is committed in one partition and aborted in another (T14)"""
    assert until(lambda: len(system.coordinator()) == len(BROKERS)), f"{system.name}: not all brokers are in sync"
    first, second, third = system.coordinator()
    system.create("half", [[second], [first]])
    system.create("other", [[first, third]])
    plain, producer = Producer(system), Producer(system, "half", timeout_ms=8_000)
    producer.produce(second, "half", partition=0)
    producer.produce(first, "half", partition=1)
    plain.produce(first, "other")
    system.nodes.signal(third, signal.SIGSTOP)
    # This answers the third coordinator's last fetch request to Apache Kafka, so it does not get the outcome of the
    # transaction. From kraft it gets the outcome, and reads it when it continues.
    plain.produce(first, "other", sequence=1, acks=1)
    log = "__transaction_state-0"
    before = system.size(first, log)
    system.connect(first).send(*END_TXN, producer.end_request())
    assert until(lambda: before < system.size(first, log) == system.size(second, log)), f"{system.name}: no outcome"
    before = system.size(second, "half-0")
    system.nodes.signal(first, signal.SIGTERM)
    # The second coordinator must not write a marker yet. Longer than this, the third one would lose its session.
    is_early = until(lambda: system.size(second, "half-0") > before, 5)
    system.nodes.signal(second, signal.SIGKILL)
    system.nodes.signal(third, signal.SIGCONT)
    assert until(lambda: system.coordinator()[:1] == [third]), f"{system.name}: there is no third coordinator"
    system.nodes.start(first)
    system.nodes.start(second)
    assert until(lambda: (producer.state() or "").startswith("Complete")), f"{system.name}: {producer.state()}"
    found = system.read("half", 2)
    assert is_early == (found == [1, 0]), f"{system.name}: {found}, and the marker was early: {is_early}"
    return is_early


def deleted_key(system):
    """a deleted key returns with a replica that was down during the compaction (C12)"""
    topic, log = "deleted-key", "deleted-key-0"
    assert until(lambda: len(system.coordinator()) == len(BROKERS)), f"{system.name}: not all brokers are in sync"
    system.create(topic, [[1, 2]], {"cleanup.policy": "compact", "delete.retention.ms": "100", "segment.ms": "100",
                                    "min.cleanable.dirty.ratio": "0", "min.insync.replicas": "1"})
    writer = Writer({"bootstrap.servers": system.bootstrap, "log_level": 0})

    def write(key, value):
        writer.produce(topic, value, key)
        assert writer.flush(LIMIT_S) == 0, f"{system.name}: a record is not written"

    def is_removed(part):
        write(b"other", b"ends the segment")
        return part not in system.stored(1, log)

    write(b"the key", b"the value")
    assert b"the value" in system.stored(2, log), f"{system.name}: the follower lacks the record"
    system.nodes.stop(2)
    write(b"the key", None)
    assert until(lambda: is_removed(b"the value")), f"{system.name}: the log is not compacted"
    until(lambda: is_removed(b"the key"), 10)  # kraft keeps the tombstone
    system.nodes.start(2)
    system.await_isr(topic, [1, 2])
    system.nodes.stop(1)
    [records] = system.records(topic, 1)
    system.nodes.start(1)
    return dict(records).get(b"the key") is not None


def lost_marker(system):
    """a committed transaction stays open after an unclean election has lost its marker (T34)"""
    topic = "lost-marker"
    assert until(lambda: len(system.coordinator()) == len(BROKERS)), f"{system.name}: not all brokers are in sync"
    system.create(topic, [[1, 2]], {"unclean.leader.election.enable": "true", "min.insync.replicas": "1"})
    producer = Producer(system, topic)
    producer.produce(1, topic)
    system.nodes.stop(2)
    assert producer.commit() == 0, f"{system.name}: no commit"
    assert until(lambda: producer.state() == "CompleteCommit"), f"{system.name}: {producer.state()}"
    system.nodes.stop(1)
    system.nodes.start(2)
    system.await_isr(topic, [2])
    system.nodes.start(1)
    before = system.size(2, f"{topic}-0")
    until(lambda: system.size(2, f"{topic}-0") > before, 40)
    return not until(lambda: system.read(topic, 1) == [1], 2)


SEQUENCES = [fenced, late_commit, by_hand, old_records, restart, half]
SLOW = [deleted_key, lost_marker]


def main():
    sequences = [it for it in SEQUENCES + SLOW if {it.__name__, "--all"} & set(sys.argv[1:])] or SEQUENCES
    kinds = [Kraft, NewestKafka] if "--ask-kafka" in sys.argv else [Kraft]
    judge(sequences, *(play(kind, sequences) for kind in kinds))


if __name__ == "__main__":
    main()
