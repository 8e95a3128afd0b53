#!/usr/bin/env python3
"""`kraft export` of Apache Kafka, applied to an empty kraft cluster and back, gives no difference. `apply` also moves Kafka's replicas."""

import json
import subprocess
from pathlib import Path

from harness import KRAFT, ApacheKafka, Cluster, Kraft, java, run, run_main

WITH_ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
EXACTLY = "--delete=topics,settings,acls,quotas"


def apply(cluster: Cluster, text: str, *options: str) -> int:
    """Returns the number of changes."""
    return len(json.loads(cluster.kraft("apply", "-", "--yes", "-o", "json", *options, input=text.encode()))["changes"])


def round_trip(kafka: Cluster) -> None:
    """`kafka` is empty, and has the content of declared.yaml afterwards."""
    declared = Path(__file__).with_name("declared.yaml").read_text()
    with Kraft(WITH_ACLS) as kraft:
        empty = kafka.kraft("export")
        assert apply(kafka, declared, "--dry-run") == apply(kafka, declared) > 0
        assert apply(kafka, declared) == 0
        described = run(*java("org.apache.kafka.tools.TopicCommand"), "--bootstrap-server", kafka.bootstrap, "--describe")
        assert b"retention.bytes=1073741824" in described, described

        of_kafka = kafka.kraft("export")
        assert apply(kraft, of_kafka) > 0
        of_kraft = kraft.kraft("export")
        assert of_kraft == of_kafka, of_kraft
        assert apply(kafka, of_kraft, "--check", EXACTLY) == 0

        assert apply(kafka, empty, EXACTLY) > 0
        assert kafka.kraft("export") == empty
        apply(kafka, of_kraft)
        assert kafka.kraft("export") == of_kafka
    print("the round trip gives no difference")


def replication_factors() -> None:
    with ApacheKafka({"delete.topic.enable": "false"}, brokers=[1, 2, 3]) as kafka:
        for factor, min_isr in [(1, 1), (3, 3), (2, 2), (1, 1)]:
            topic = {"name": "orders", "partitions": 3, "replication_factor": factor, "config": {"min.insync.replicas": min_isr}}
            declared = json.dumps({"topics": [topic]})
            assert apply(kafka, declared) > 0
            assert apply(kafka, declared, "--delete=settings", "--check") == 0
            kafka.kraft("produce", "orders", input=f"{factor}\n".encode())
        assert sorted(kafka.kraft("consume", "orders", "--from-beginning", "--exit-at-end").split()) == ["1", "1", "2", "3"]

        before = kafka.kraft("export")
        refused = subprocess.run([KRAFT, "apply", "-", "--delete=topics", *kafka.target], input="topics: [{name: other}]",
                                 capture_output=True, text=True, check=False)
        assert refused.returncode == 1 and "delete.topic.enable=false" in refused.stderr, refused
        assert kafka.kraft("export") == before
    print("replication factors change, and a refused deletion changes nothing")


def main() -> None:
    with ApacheKafka(WITH_ACLS) as kafka:
        round_trip(kafka)
        system = json.loads(kafka.kraft("health", "-o", "json"))["system"]
        assert system == {"vendor": "apache-kafka", "has_zookeeper": False, "caps_min_isr": True, "has_elr": True, "shows_isr": True}
    replication_factors()


if __name__ == "__main__":
    run_main(main)
