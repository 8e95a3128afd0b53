#!/usr/bin/env python3
"""Clients of Kafka 2 and 3 against a broker with legacy.clients.enable.

    tests/interop/legacy_clients.py [--kafka]     # with --kafka against Apache Kafka 3.9
"""

import os
import subprocess
import sys

import programs
from harness import ApacheKafka3, Kraft, Nodes, eventually, run_main
from run import install_kcat

SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "listener.name.login.scram-sha-512.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "legacy.clients.enable": "true",
}
# sarama's own default, and an older one, with which it sends versions that Kafka 4 has removed.
SARAMA_VERSIONS = ["default", "0.11.0.0"]


def sarama(cluster: Nodes) -> None:
    for version in SARAMA_VERSIONS:
        print(f"sarama for Kafka {version}", flush=True)
        os.environ["SARAMA_KAFKA_VERSION"] = version
        programs.program("sarama", cluster.bootstrap, "classic")


def scram_of_old_librdkafka(cluster: Nodes) -> None:
    """Debian's kcat has a librdkafka before 2.6.1."""
    install_kcat()
    password = cluster.dir / "password"
    password.write_text("pencil")
    cluster.kraft("users", "add", "ann", "--password-file", password)
    login = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=ann", "sasl.password=pencil"]
    command = ["kcat", "-L", "-b", cluster.address(1, "LOGIN"), *(f"-X{setting}" for setting in login)]
    eventually("kcat logs in by SCRAM", lambda: subprocess.run(command, capture_output=True, check=False).returncode == 0)
    print("ok: kcat logs in by SCRAM")


def main() -> None:
    system = ApacheKafka3 if "--kafka" in sys.argv else Kraft
    with system(SETTINGS, brokers=[1, 2, 3], listeners=["PLAINTEXT", "CONTROLLER", "LOGIN"]) as cluster:
        sarama(cluster)
        scram_of_old_librdkafka(cluster)


if __name__ == "__main__":
    run_main(main)
