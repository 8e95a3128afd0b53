"""A cluster for one recipe, in the current directory: three nodes of kraft, or one of Apache Kafka."""

import contextlib
import json
import os
import pathlib
import socket
import subprocess
import time

import jvm
from jvm import KRAFT, run

SETTINGS = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}
OPEN_AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def write_properties(name, properties):
    pathlib.Path(name).write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    return name


def eventually(what, condition, seconds=300):
    """The first result of `condition` that is true."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"not after {seconds} s: {what}"
        time.sleep(1)
    return result


def numbers(first, last):
    return [str(number) for number in range(first, last + 1)]


class Cluster:
    """`client` has the properties of applications, `target` the options of kraft's commands, `broker` is a broker's id."""

    def __init__(self, client, target, brokers, controller, data):
        self.client, self.target, self.brokers, self.controller, self.data = client, target, brokers, controller, data
        self.bootstrap, self.broker, self.replicas = client["bootstrap.servers"], brokers[0], len(brokers)
        self.is_kraft = "--dir" in target

    def kraft(self, *arguments, **options):
        return run(KRAFT, *arguments, *self.target, **options).decode()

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
def kraft(secure=False, authorizer=False):
    """If it is `secure`, applications encrypt, and log in with SCRAM as a user who has ACLs."""
    directory = pathlib.Path("cluster").resolve()
    settings = [f"--set={key}={value}" for key, value in {**SETTINGS, **(OPEN_AUTHORIZER if authorizer else {})}.items()]
    options = ["--detach", "--no-ui", "--port=0", "--combined=3", "--output=json", *settings, *["--secure"] * secure]
    try:
        started = json.loads(run(KRAFT, "up", "--dir", directory, *options))
        client = {"bootstrap.servers": ",".join(started["bootstrap"])}
        if secure:
            client = dict(line.split("=", 1) for line in (directory / "secure/app.properties").read_text().splitlines())
        # For Recipe.java.
        write_properties("client.properties", client)
        os.environ.update(KRAFT=str(KRAFT), KRAFT_DIR=str(directory))
        cluster = Cluster(client, ["--dir", directory], [1, 2, 3], started["controllers"][0], directory / "node-1/data")
        yield cluster
        cluster.kraft("status", "--verify")
    finally:
        subprocess.run([KRAFT, "down", "--force", "--dir", directory], check=False, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def kafka():
    """It has the authorizer."""
    broker, controller, data = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}", pathlib.Path("kafka").resolve()
    single = ["offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
              "share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
              "share.coordinator.state.topic.num.partitions", "node.id"]
    file = write_properties("kafka.properties", {
        **SETTINGS, **OPEN_AUTHORIZER, **dict.fromkeys(single, 1),
        "process.roles": "broker,controller",
        "listeners": f"PLAINTEXT://{broker},CONTROLLER://{controller}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": controller,
        "log.dirs": data,
        "log.cleaner.dedupe.buffer.size": 1 << 24,
    })
    cluster_id = "MkU3OEVBNTcwNTJENDM2Qg"
    run(*jvm.java(jvm.kafka(), "kafka.tools.StorageTool", "format", "--standalone", "-t", cluster_id, "-c", file))
    with jvm.running("kafka", jvm.java(jvm.kafka(), "kafka.Kafka", file)):
        eventually("Kafka starts", lambda: "Kafka Server started" in pathlib.Path("kafka.log").read_text())
        yield Cluster({"bootstrap.servers": broker}, ["--bootstrap-server", broker], [1], controller, data)
