#!/usr/bin/env python3
"""Plays stories of `kraft durability` against Apache Kafka, which must lose each record: tests/interop/durability.py

kraft reads each topic's settings and rules from that cluster. A cut is a SIGSTOP here. A power failure is a SIGKILL, after which
the topic's segments are emptied. After each step, the leader, the ISR and the logs must be those of the story. Needs kcat.
"""

import json
import os
import signal
import time
from typing import Any

from harness import KRAFT, NewestKafka, eventually, java, run, run_main

REPLICAS = [1, 2, 3]
# This node is the controller, and a broker without replicas that shows the metadata.
BYSTANDER = 4
SETTINGS = {"broker.heartbeat.interval.ms": 500, "auto.leader.rebalance.enable": "false"}


def kraft(kafka: NewestKafka, *arguments: object, broker: int = BYSTANDER, **options: Any) -> bytes:
    return run(KRAFT, *arguments, "--bootstrap-server", kafka.address(broker, "PLAINTEXT"), **options)


class Play:
    def __init__(self, kafka: NewestKafka, topic: str, acks: str) -> None:
        self.kafka, self.topic, self.acks = kafka, topic, acks
        self.cut: set[int] = set()

    def log_of(self, broker: int) -> str:
        content = b"".join(file.read_bytes() for file in self.kafka.data(broker).glob(f"{self.topic}-0/*.log"))
        return "".join(name for name in "AB" if f"record-{name}".encode() in content)

    def look(self) -> dict[str, object]:
        metadata = json.loads(run("kcat", "-LJ", "-m", 30, "-b", self.kafka.address(BYSTANDER, "PLAINTEXT")))
        partitions = [topic["partitions"][0] for topic in metadata["topics"] if topic["topic"] == self.topic]
        return {
            "leader": next((partition["leader"] for partition in partitions if partition["leader"] >= 0), None),
            "isr": sorted(member["id"] for partition in partitions for member in partition["isrs"]),
            "fenced": sorted(set(REPLICAS) - {broker["id"] for broker in metadata["brokers"]}),
            "logs": [self.log_of(broker) for broker in REPLICAS],
        }

    def wait_for(self, **expected: object) -> None:
        try:
            eventually(f"{self.topic} has {expected}", lambda: expected.items() <= self.look().items(), 180, 0.5)
        finally:
            print("    Kafka:", self.look(), flush=True)

    def write(self, broker: int, record: str) -> None:
        """A broker that is cut off runs for this moment, while all others stand still."""
        others = set(self.kafka.processes) - self.cut if broker in self.cut else set()
        for node in others:
            self.kafka.signal(node, signal.SIGSTOP)
        self.kafka.signal(broker, signal.SIGCONT)
        # The broker answers the fetches that have waited for it, before it has the record.
        time.sleep(1.5)
        kraft(self.kafka, "produce", self.topic, "--acks", self.acks, "--no-idempotence", broker=broker,
              input=f"record-{record}\n".encode())
        if others:
            self.kafka.signal(broker, signal.SIGSTOP)
        for node in others:
            self.kafka.signal(node, signal.SIGCONT)

    def bring_back(self, broker: int) -> None:
        self.cut.discard(broker)
        if broker in self.kafka.processes:
            self.kafka.signal(broker, signal.SIGCONT)
        else:
            self.kafka.start(broker)

    def take(self, step: dict[str, Any]) -> None:
        print(" ", step["text"], flush=True)
        (broker,) = step["brokers"]
        match step["action"]:
            case "write":
                self.write(broker, step["record"])
            case "cut":
                self.cut.add(broker)
                self.kafka.signal(broker, signal.SIGSTOP)
            case "crash":
                self.kafka.kill(broker)
            case "power_failure":
                self.kafka.kill(broker)
                for segment in self.kafka.data(broker).glob(f"{self.topic}-0/*.log"):
                    os.truncate(segment, 0)
            case "return":
                self.bring_back(broker)
            case other:
                raise SystemExit(f"this script cannot play '{other}'")
        self.wait_for(**{key: step[key] for key in ("leader", "isr", "fenced", "logs")})


def loses_its_record(kafka: NewestKafka, rules: str, topic: str, acks: str, *configs: str) -> None:
    kraft(kafka, "kafka-topics", "--create", "--topic", topic, "--replica-assignment", "1:2:3", *(f"--config={pair}" for pair in configs))
    print(f"{topic}:")
    play = Play(kafka, topic, acks)
    play.wait_for(leader=1, isr=REPLICAS)
    (answer,) = json.loads(kraft(kafka, "durability", topic, "--acks", acks, "--output", "json"))["answers"]
    assert answer["rules"] == rules, answer
    story = answer["data_loss"]["loss"]
    for step in story["steps"]:
        play.take(step)
    for broker in REPLICAS:
        play.bring_back(broker)
    play.wait_for(isr=REPLICAS)
    read = kraft(kafka, "consume", topic, "--from-beginning", "--exit-at-end").decode().split()
    assert f"record-{story['record']}" not in read, read
    print(f"  lost: a consumer reads {read}", flush=True)


def main() -> None:
    with NewestKafka(SETTINGS, controllers=[BYSTANDER], brokers=[*REPLICAS, BYSTANDER]) as kafka:
        Play(kafka, "none", "all").wait_for(fenced=[])
        loses_its_record(kafka, "kafka", "acks-1", "1", "min.insync.replicas=2")
        loses_its_record(kafka, "kafka", "unclean", "all", "min.insync.replicas=2", "unclean.leader.election.enable=true")
        loses_its_record(kafka, "kafka", "min-isr-1", "all", "min.insync.replicas=1")
        loses_its_record(kafka, "kafka", "min-isr-2", "all", "min.insync.replicas=2")
        run(*java("org.apache.kafka.tools.FeatureCommand", version=kafka.version), *kafka.target,
            "disable", "--feature", "eligible.leader.replicas.version")
        loses_its_record(kafka, "kafka-without-elr", "last-replica-standing", "all", "min.insync.replicas=2")


if __name__ == "__main__":
    run_main(main)
