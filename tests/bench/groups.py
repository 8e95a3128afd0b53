#!/usr/bin/env python3
"""Consumer groups of kraft beside those of Apache Kafka: the same client, the same topology, alternating.

    tests/bench/groups.py [--runs 5] [--seconds 5]

Each run starts a fresh cluster of three nodes that are controller and broker at once, and measures with librdkafka:

* commits: offsets that 8 clients commit in a second, each one after the other and waiting for the response;
* first record: from `subscribe()` of the only member of a new group to its first record; the median of 5 groups.

Prints one JSON object with every run, the medians, and the median of the runs' ratios (kraft / Kafka).

Needs the Python package confluent-kafka, and a release build: cargo build --release -p kraft
Environment: as compare.py.
"""

import argparse
import multiprocessing
import statistics
import time

from compare import alternate, create
from confluent_kafka import Consumer, Producer, TopicPartition

CLIENTS = 8
GROUPS = 5


def commit(bootstrap, number, seconds, committed):
    """Commits one offset after the other, and reports how many were acknowledged in the time."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": f"committer-{number}"})
    partition = TopicPartition("t", 0, 0)
    consumer.commit(offsets=[partition], asynchronous=False)
    end, count = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        partition.offset = count
        consumer.commit(offsets=[partition], asynchronous=False)
        count += 1
    consumer.close()
    committed.put(count)


def commits_per_s(bootstrap, seconds):
    committed = multiprocessing.Queue()
    clients = [multiprocessing.Process(target=commit, args=(bootstrap, number, seconds, committed))
               for number in range(CLIENTS)]
    for client in clients:
        client.start()
    total = sum(committed.get(timeout=120) for _ in clients)
    for client in clients:
        client.join()
    return round(total / seconds)


def first_record_ms(bootstrap, group):
    began = time.monotonic()
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe(["t"])
    message = consumer.poll(60)
    took = time.monotonic() - began
    assert message and not message.error(), message
    consumer.close()
    return took * 1000


def measure(system, seconds):
    with system:
        create(system.bootstrap, "t")
        producer = Producer({"bootstrap.servers": system.bootstrap})
        producer.produce("t", b"first", partition=0)
        assert producer.flush(60) == 0
        first_record_ms(system.bootstrap, "warm-up")
        commits_per_s(system.bootstrap, seconds)
        return {
            "commits_per_s": commits_per_s(system.bootstrap, seconds),
            "first_record_ms": round(statistics.median(
                first_record_ms(system.bootstrap, f"reader-{number}") for number in range(GROUPS)), 1),
        }


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5)
    options = parser.parse_args()
    alternate(options.runs, lambda system: measure(system, options.seconds))


if __name__ == "__main__":
    main()
