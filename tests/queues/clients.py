#!/usr/bin/env python3
"""The share consumers of confluent-kafka, franz-go and `kraft consume`. tests/applications has Java's.

Needs Go and the Python package confluent-kafka; for --kafka also Java and Maven. Environment: KRAFT.
"""

import argparse
import collections
import os

from common import configure, described, member, one_node, write
from confluent_kafka import AcknowledgeType
from harness import ROOT, eventually, run, run_main

GO = ROOT / "tests/interop/readers/franz-go"
# Each value says what its consumer does with it. These are its delivery counts then.
COUNTS = {"accept": [1], "reject": [1], "release once": [1, 2], "release": [1, 2, 3]}


def confluent_kafka(cluster, name):
    counts = collections.defaultdict(list)
    with member(cluster.bootstrap, name, name) as consumer:
        def work():
            for message in consumer.poll(0.2):
                value, count = message.value().decode(), message.delivery_count()
                counts[value].append(count)
                verdict = "accept" if (value, count) == ("release once", 2) else value.split()[0]
                consumer.acknowledge(message, AcknowledgeType[verdict.upper()])
            assert not any(consumer.commit_sync().values())
            return sum(map(len, counts.values())) >= sum(map(len, COUNTS.values()))
        eventually("all deliveries", work, pause_s=0)
    assert counts == COUNTS, counts


def franz_go(cluster, name):
    guess, *lines = run("go", "run", "./sharer", cluster.bootstrap, name, cwd=GO, timeout=600).decode().splitlines()
    assert sorted(lines) == sorted(f"{value}: {count}" for value, counts in COUNTS.items() for count in counts), lines
    print(f"  franz-go takes {cluster.name} for: {guess}")


def kraft_consume(cluster, name):
    """One record at a time, more often than the delivery limit: the others must not be touched."""
    assert [cluster.kraft("consume", name, "--share", name, "-n", 1).strip() for _ in COUNTS] == list(COUNTS)
    cluster.kraft("groups", "reset-offsets", name, "--to-offset=2")
    assert cluster.kraft("consume", name, "--share", name, "--exit-at-end").splitlines() == list(COUNTS)[2:]


def own_tests_of_franz_go(cluster):
    tests = ["TestShareGroupETL", "TestShareGroupAckOnClose", "TestShareGroupOffsetsAdmin"]
    environment = os.environ | {"KGO_SEEDS": cluster.bootstrap, "KGO_TEST_RF": "1", "KGO_TEST_RECORDS": "20000"}
    output = run("go", "test", "-count=1", "-v", "-run", f"^({'|'.join(tests)})$", "github.com/twmb/franz-go/pkg/kgo",
                 cwd=GO, env=environment, timeout=900).decode()
    assert all(f"--- PASS: {it} " in output for it in tests), output[-3000:]
    print(f"ok: {', '.join(tests)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kafka", action="store_true", help="on Apache Kafka")
    parser.add_argument("--suite", action="store_true", help="also franz-go's own tests of share groups")
    arguments = parser.parse_args()
    with one_node(arguments.kafka) as cluster:
        for client in confluent_kafka, franz_go, kraft_consume:
            name = client.__name__
            cluster.kraft("topics", "create", name)
            configure(cluster, name, {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": 3})
            write(cluster, name, COUNTS)
            client(cluster, name)
            eventually("the group has no lag", lambda name=name: described(cluster, name)["partitions"][0]["lag"] == 0)
            print(f"ok: {name}")
        if arguments.suite:
            own_tests_of_franz_go(cluster)


if __name__ == "__main__":
    run_main(main)
