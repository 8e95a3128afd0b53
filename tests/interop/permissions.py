#!/usr/bin/env python3
"""Apache Kafka and kraft get the same requests from users with one permission each, and must answer alike.

    tests/interop/permissions.py        # two minutes

acls.py compares only the authorizers. This finds out what each request needs, and which error the client sees.
Environment: KRAFT. Needs Java and Maven.
"""

import pathlib

from harness import ApacheKafka, Kraft, compiled, run
from logins import PLAIN

SOURCE = pathlib.Path(__file__).parent / "java/KafkaPermissions.java"
USERS = ["admin", *range(40)]
# Each with the reason.
KNOWN = {
    "delete missing topic": "kraft does not tell who may not delete it that it is missing",
}
PASSWORDS = " ".join(f'user_{name}="p"' for name in USERS)
SETTINGS = {
    "listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name": "CLIENTS",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.clients.plain.sasl.jaas.config": f'{PLAIN} required username="admin" password="p" {PASSWORDS};',
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    # Kafka's broker is ANONYMOUS for its controller.
    "super.users": "User:admin;User:ANONYMOUS",
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 5,
    "transaction.state.log.num.partitions": 5,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "group.initial.rebalance.delay.ms": 0,
}


def answers(system, client):
    """The result of each step, by its name and the user's permission."""
    with system(SETTINGS, listeners=["CLIENTS", "CONTROLLER"]) as cluster:
        lines = run(*client, cluster.bootstrap, timeout=400).decode().splitlines()
    return dict(line.split(" = ") for line in lines)


def main():
    client = compiled(SOURCE, heap="1g")
    kafka, kraft = answers(ApacheKafka, client), answers(Kraft, client)
    assert len(kafka) > 1000 and kafka.keys() == kraft.keys(), (len(kafka), len(kraft))
    different = [step for step in kafka if kafka[step] != kraft[step]]
    unknown = [step for step in different if not any(step.startswith(known) for known in KNOWN)]
    for step in unknown:
        print(f"{step}: Kafka answers {kafka[step]}, kraft {kraft[step]}")
    print(f"{len(unknown)} of {len(kafka)} answers differ, and {len(different) - len(unknown)} for known reasons")
    raise SystemExit(bool(unknown))


if __name__ == "__main__":
    main()
