"""Clusters of Apache Kafka and of kraft with the same configuration."""

import contextlib
import os
import pathlib
import re
import tempfile

from cases import written
from harness import ApacheKafka, ApacheKafka3, Kraft
from play import Play

USERS = ["nobody", "viewer", "owner"]
SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "log.retention.check.interval.ms": 500,
    "log.initial.task.delay.ms": 500,
    "log.cleaner.backoff.ms": 500,
    "log.cleaner.dedupe.buffer.size": 16777216,
    # Kafka would compute assignments at most once a second.
    "group.consumer.assignment.interval.ms": 0,
    # A busy machine must not cause elections.
    "broker.session.timeout.ms": 60000,
    "controller.quorum.fetch.timeout.ms": 10000,
}
QUEUES = {
    **{f"share.coordinator.state.topic.{key}": 1 for key in ["num.partitions", "replication.factor", "min.isr"]},
    "group.share.assignment.interval.ms": 0,
    "group.streams.assignment.interval.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
}
# The stand-ins for Kafka 3 have these. Kafka 3.9 ignores the first, and has the second as its default.
LEGACY = {"legacy.clients.enable": "true", "log.message.timestamp.after.max.ms": 2 ** 63 - 1}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.login.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required "
    + " ".join(f'user_{it}="{it}"' for it in USERS) + ";",
}


class Addresses:
    """Where a case finds things among the combined `nodes` of the harness. Broker `home` coordinates, and leads new topics."""

    def __init__(self, nodes):
        self.nodes, self.home = nodes, min(len(nodes.ids), 2)
        # Kafka's brokers report the offset of the last metadata record, kraft's the one after it.
        self.lag = int(nodes.name == "kafka")
        self.directories = {node: str(nodes.data(node)) for node in nodes.ids}

    def port(self, broker, user):
        return self.nodes.ports[broker]["LOGIN" if user else "PLAINTEXT"]

    def anonymous(self, text):
        return re.sub(r"(?<=127\.0\.0\.1:)\d+", "PORT", text.replace(str(self.nodes.dir), "DIR"))


@contextlib.contextmanager
def prepared(system, count, has_authorizer, more=()):
    """A running cluster of "kraft" or "kafka", after the cases of preparation.txt."""
    kafka = ApacheKafka3 if more == LEGACY else ApacheKafka
    kind, ids = {"kraft": Kraft, "kafka": kafka}[system], range(1, count + 1)
    settings = SETTINGS | dict(more) | (AUTHORIZER if has_authorizer else {})
    listeners = ["PLAINTEXT", "CONTROLLER", *["LOGIN"] * has_authorizer]
    with (tempfile.TemporaryDirectory(dir="/dev/shm" if os.path.isdir("/dev/shm") else None) as folder,
          kind(settings, controllers=ids, brokers=ids, listeners=listeners, directory=pathlib.Path(folder)) as nodes):
        cluster = Addresses(nodes)
        wanted = {"three nodes": count > 1, "the authorizer": has_authorizer}
        for case in written("preparation.txt"):
            if wanted.get(case.title, True):
                Play(cluster, 0, 0).play(case)
        yield cluster
