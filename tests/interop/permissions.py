#!/usr/bin/env python3
"""Apache Kafka and kraft get the same requests from users with one permission each, and must answer alike.

    tests/interop/permissions.py        # two minutes

acls.py compares only the authorizers. This finds out what each request needs, and which error the client sees.
Environment: KRAFT. Needs Java and Maven.
"""

import pathlib
import subprocess
import tempfile

import programs
from common import CACHE, KRAFT, run
from logins import PLAIN, free_port

SOURCE = pathlib.Path(__file__).parent / "java/KafkaPermissions.java"
USERS = ["admin", *range(40)]
# Each with the reason.
KNOWN = {
    "delete missing topic": "kraft does not tell who may not delete it that it is missing",
}


def answers(directory, is_kafka):
    """The result of each step, by its name and the user's permission."""
    directory.mkdir()
    clients, controllers = free_port(), free_port()
    users = " ".join(f'user_{name}="p"' for name in USERS)
    config = directory / "server.properties"
    # Kafka's broker is ANONYMOUS for its controller.
    config.write_text(f"""process.roles=broker,controller
node.id=1
log.dirs={directory}/data
listeners=CLIENTS://localhost:{clients},CONTROLLER://localhost:{controllers}
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:{controllers}
inter.broker.listener.name=CLIENTS
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.clients.plain.sasl.jaas.config={PLAIN} required username="admin" password="p" {users};
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:ANONYMOUS
offsets.topic.replication.factor=1
offsets.topic.num.partitions=5
transaction.state.log.num.partitions=5
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
""")
    java = ["java", "-Xmx1g", "-cp", f"{CACHE}/kafka-permissions:{programs.java_libraries()}/*"]
    formats, serves = (
        ([*java, "kafka.tools.StorageTool"], [*java, "kafka.Kafka", config]) if is_kafka
        else ([KRAFT, "storage"], [KRAFT, "node", "--config", config])
    )
    run(*formats, "format", "-t", run(KRAFT, "storage", "random-uuid").decode().strip(), "-c", config)
    with (directory / "server.log").open("w") as log:
        server = subprocess.Popen([str(word) for word in serves], stdout=log, stderr=log)
    try:
        lines = run(*java, "KafkaPermissions", f"localhost:{clients}", timeout=400).decode().splitlines()
    finally:
        server.kill()
        server.wait()
    return dict(line.split(" = ") for line in lines)


def main():
    CACHE.mkdir(parents=True, exist_ok=True)
    run("javac", "-d", CACHE / "kafka-permissions", "-cp", f"{programs.java_libraries()}/*", SOURCE)
    with tempfile.TemporaryDirectory(prefix="kraft-permissions-") as directory:
        kafka, kraft = (answers(pathlib.Path(directory) / str(is_kafka), is_kafka) for is_kafka in [True, False])
    assert len(kafka) > 1000 and kafka.keys() == kraft.keys(), (len(kafka), len(kraft))
    different = [step for step in kafka if kafka[step] != kraft[step]]
    unknown = [step for step in different if not any(step.startswith(known) for known in KNOWN)]
    for step in unknown:
        print(f"{step}: Kafka answers {kafka[step]}, kraft {kraft[step]}")
    print(f"{len(unknown)} of {len(kafka)} answers differ, and {len(different) - len(unknown)} for known reasons")
    raise SystemExit(bool(unknown))


if __name__ == "__main__":
    main()
