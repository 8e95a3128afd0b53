"""A cluster for one recipe, in the current directory: three nodes of kraft, or one of Apache Kafka."""

import contextlib
import json
import os
import pathlib

import harness
import jvm
from harness import KRAFT, ApacheKafka, KraftUp, write_properties

SETTINGS = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}
LOSS_OR_DUPLICATION = {"lost-records", "duplicate-records", "reordered-records", "skipped-by-reset", "skipped-by-commit",
                       "rewound-offsets", "read-again-uncommitted", "aborted-read", "weak-acks", "no-idempotence",
                       "commit-ahead", "commit-one-short", "incomplete"}
OPEN_AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


def eventually(what, condition, seconds=300):
    """Asks rarely, because most conditions start a process."""
    return harness.eventually(what, condition, seconds, pause_s=1)


def numbers(first, last):
    return [str(number) for number in range(first, last + 1)]


class Deployment:
    """A `running` cluster of the harness, as a recipe sees it.

    `client` has the properties of applications, and `broker` is a broker's id.
    """

    def __init__(self, running, client, brokers, controller, data):
        self.kraft, self.client, self.brokers, self.controller, self.data = running.kraft, client, brokers, controller, data
        self.bootstrap, self.broker, self.replicas = client["bootstrap.servers"], brokers[0], len(brokers)
        self.is_kraft = running.name == "kraft"

    def create(self, topic, partitions):
        self.kraft("topics", "create", topic, "--partitions", partitions, "--replication-factor", self.replicas)

    def has(self, topic):
        return topic in self.kraft("topics", "list").split()

    def write(self, topic, partition, values):
        self.kraft("produce", topic, "--partition", partition, input="".join(f"{it}\n" for it in values).encode())

    def read(self, topic):
        """The values that are committed."""
        if not self.has(topic):
            return []
        return self.kraft("consume", topic, "--from-beginning", "--exit-at-end", "--isolation-level=read_committed").splitlines()

    def kill(self, *which):
        """Kills a node of a cluster that is whole. It is started again at once."""
        self.kraft("wait")
        self.kraft("kill", *which)


@contextlib.contextmanager
def kraft(secure=False, authorizer=False, exactly_once=False):
    """If it is `secure`, applications encrypt, and log in with SCRAM as a user who has ACLs."""
    directory = pathlib.Path("cluster").resolve()
    settings = SETTINGS | (OPEN_AUTHORIZER if authorizer else {})
    options = ["--combined=3", *["--secure"] * secure, *["--report"] * exactly_once]
    with KraftUp(*options, settings=settings, directory=directory) as running:
        client = {"bootstrap.servers": running.bootstrap}
        if secure:
            client = dict(line.split("=", 1) for line in (directory / "secure/app.properties").read_text().splitlines())
        # For Recipe.java.
        write_properties("client.properties", client)
        os.environ.update(KRAFT=str(KRAFT), KRAFT_DIR=str(directory))
        yield Deployment(running, client, [1, 2, 3], running.started["controllers"][0], directory / "node-1/data")
        running.kraft("status", "--verify")
        if exactly_once:
            check_report(running)


def check_report(running):
    report = json.loads(running.kraft("report", "--output=json", "--report-json=report.json"))
    assert any(client["produced"] for client in report["clients"] if client["client"] != "kraft"), report
    wrong = [it for it in report["findings"] if it["kind"] in LOSS_OR_DUPLICATION]
    assert not wrong, wrong
    print(f"  ok: no finding of loss or duplication; others: {sorted({it['kind'] for it in report['findings']})}")


class StandaloneKafka(ApacheKafka):
    """Its quorum is dynamic, and it logs."""

    format_options = ("--standalone",)

    def jvm(self):
        return jvm.java(jvm.kafka())

    def properties(self, node):
        quorum = {"controller.quorum.voters": None, "controller.quorum.bootstrap.servers": self.address(node, "CONTROLLER")}
        return super().properties(node) | quorum


@contextlib.contextmanager
def kafka():
    """It has the authorizer."""
    single = ["offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
              "share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
              "share.coordinator.state.topic.num.partitions"]
    settings = {**SETTINGS, **OPEN_AUTHORIZER, **dict.fromkeys(single, 1), "log.cleaner.dedupe.buffer.size": 1 << 24}
    with StandaloneKafka(settings, directory=pathlib.Path("kafka").resolve()) as running:
        eventually("Kafka starts", lambda: "Kafka Server started" in running.log(1))
        yield Deployment(running, {"bootstrap.servers": running.bootstrap}, [1], running.address(1, "CONTROLLER"), running.data(1))
