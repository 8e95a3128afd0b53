#!/usr/bin/env python3
"""Administers two brokers of Apache Kafka 3.9 with ZooKeeper through each of them. Only one is the controller.

Needs Java and Maven. Environment: KRAFT (the program, by default target/release/kraft).
"""

import json
import subprocess

from applications import jvm
from harness import KRAFT, Nodes, eventually, free_port, run, run_main

ZOOKEEPER = 0


class OldKafka(Nodes):
    """Its node 0 is ZooKeeper."""

    name = "kafka-3"

    def __init__(self, version="3.9.1", settings=None, listeners=("PLAINTEXT",)):
        super().__init__(settings, controllers=[ZOOKEEPER], brokers=[1, 2], listeners=listeners)
        self.path = ":".join(map(str, jvm.jars(f"zookeeper-{version}", f"org.apache.kafka:kafka_2.13:{version}", jvm.LOGGER)))
        self.port = free_port()

    def properties(self, node):
        if node == ZOOKEEPER:
            return {"dataDir": self.data(node), "clientPortAddress": "127.0.0.1", "clientPort": self.port, "admin.enableServer": "false"}
        listeners = ",".join(f"{name}://{self.address(node, name)}" for name in self.listeners)
        return {"broker.id": node, "log.dirs": self.data(node), "listeners": listeners,
                "zookeeper.connect": f"127.0.0.1:{self.port}", "zookeeper.connection.timeout.ms": 90_000, "log.cleaner.enable": "false",
                "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
                **self.settings}

    def storage_tool(self):
        return ["true"]

    def command(self, node):
        main = "org.apache.zookeeper.server.ZooKeeperServerMain" if node == ZOOKEEPER else "kafka.Kafka"
        return ["java", *jvm.SMALL, "-Xmx256m", "-cp", self.path, main, str(self.config(node))]


def main():
    with OldKafka() as cluster:
        eventually("two brokers", lambda: subprocess.run([KRAFT, "topics", "create", "both", "-r2", *cluster.target],
                                                         capture_output=True, check=False).returncode == 0)
        system = json.loads(cluster.kraft("health", "--waive", "unchecked-quorum", "-o", "json"))["system"]
        assert (system["vendor"], system["has_zookeeper"], system["caps_min_isr"]) == ("apache-kafka", True, True), system
        for broker in cluster.brokers:
            def kraft(line, broker=broker, **options):
                return run(KRAFT, *line.split(), "-b", cluster.address(broker, "PLAINTEXT"), **options)
            topic = f"through-{broker}"
            kraft(f"topics create {topic} -p2 -r1")
            kraft(f"produce {topic} -p0", input=b"a\nb\n")
            assert kraft(f"consume {topic} -g {topic} --from-beginning -e") == b"a\nb\n"
            for line in [f"topics alter {topic} -r2", f"partitions move {topic}/0 --to 2,1", f"topics alter {topic} -p3", "health --waive unchecked-quorum",
                         "partitions elect", "balance --dry-run", "groups describe", f"groups reset-offsets {topic} --to-earliest"]:
                kraft(line)
            kraft(f"users add user-{broker}", input=b"password\n")
            saved = json.loads(kraft(f"fixture save {cluster.dir}/saved.tar --topic {topic} -o json"))
            assert (saved["topics"][0]["records"], saved["groups"]) == (2, [topic])
            kraft(f"topics delete {topic}")
    print("2 passed, 0 failed")


if __name__ == "__main__":
    run_main(main)
