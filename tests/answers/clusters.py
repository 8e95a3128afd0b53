"""Clusters of Apache Kafka and of kraft with the same configuration."""

import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time

from cases import written
from play import Play

sys.path.append(str(pathlib.Path(__file__).parents[1] / "interop"))
from common import KRAFT
from programs import java_libraries

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
USERS = ["nobody", "viewer", "owner"]
SETTINGS = {
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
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
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.login.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required "
    + " ".join(f'user_{it}="{it}"' for it in USERS) + ";",
}


def free_ports(count):
    """Below the range from which the kernel chooses, so that no connection takes one of them meanwhile."""
    ports, port = [], 20_000 + os.getpid() * 37 % 10_000
    while len(ports) < count:
        port += 1
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
                ports.append(port)
            except OSError:
                continue
    return ports


class Cluster:
    """Combined nodes. Broker `home` coordinates, and leads new topics."""

    def __init__(self, system, nodes, has_authorizer):
        self.system, self.has_authorizer, self.home, self.processes = system, has_authorizer, min(nodes, 2), []
        # Kafka's brokers report the offset of the last metadata record, kraft's the one after it.
        self.lag = int(system == "kafka")
        self.folder = tempfile.TemporaryDirectory(dir="/dev/shm" if os.path.isdir("/dev/shm") else None)
        self.directories = {node: f"{self.folder.name}/{node}/data" for node in range(1, nodes + 1)}
        ports = iter(free_ports(3 * nodes))
        self.ports = {node: {name: next(ports) for name in ["PLAINTEXT", "CONTROLLER", "LOGIN"]} for node in self.directories}

    def port(self, broker, user):
        return self.ports[broker]["LOGIN" if user else "PLAINTEXT"]

    def anonymous(self, text):
        return re.sub(r"(?<=127\.0\.0\.1:)\d+", "PORT", text.replace(self.folder.name, "DIR"))

    def configure(self, node):
        listeners = [it for it in self.ports[node].items() if it[0] != "LOGIN" or self.has_authorizer]
        own = {
            "node.id": node,
            "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in listeners),
            "controller.quorum.voters": ",".join(f"{it}@127.0.0.1:{ports['CONTROLLER']}" for it, ports in self.ports.items()),
            "log.dirs": self.directories[node],
        }
        file = pathlib.Path(self.directories[node]).with_name("server.properties")
        file.parent.mkdir()
        settings = {**SETTINGS, **own, **(AUTHORIZER if self.has_authorizer else {})}
        file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return file

    def start(self, file):
        if self.system == "kafka":
            java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx1g", "-cp", f"{java_libraries()}/*"]
            first, then = [*java, "kafka.tools.StorageTool", "format"], [*java, "kafka.Kafka", file]
        else:
            first, then = [KRAFT, "storage", "format"], [KRAFT, "node", "--config", file]
        with file.with_name("log").open("w") as log:
            subprocess.run([*first, "-t", CLUSTER_ID, "-c", file], stdout=log, stderr=log, check=True)
            self.processes.append(subprocess.Popen(then, stdout=log, stderr=log))

    def wait_for(self, node):
        while all(it.poll() is None for it in self.processes):
            try:
                return socket.create_connection(("127.0.0.1", self.port(node, None)), 1).close()
            except OSError:
                time.sleep(0.1)
        raise RuntimeError(f"a node of {self.system} has ended")

    def __enter__(self):
        try:
            for node in self.directories:
                self.start(self.configure(node))
            for node in self.directories:
                self.wait_for(node)
            wanted = {"three nodes": len(self.directories) > 1, "the authorizer": self.has_authorizer}
            for case in written("preparation.txt"):
                if wanted.get(case.title, True):
                    Play(self, 0, 0).play(case)
        except BaseException as error:
            self.__exit__(error)
            raise
        return self

    def __exit__(self, failure, *_):
        has_ended = any(it.poll() is not None for it in self.processes)
        for process in self.processes:
            process.kill()
            process.wait()
        logs = [it.read_text(errors="replace") for it in sorted(pathlib.Path(self.folder.name).glob("*/log"))]
        self.folder.cleanup()
        if failure or has_ended:
            print(*(log[-3000:] for log in logs), sep="\n----\n", file=sys.stderr)
        assert failure or not has_ended, f"a node of {self.system} has ended"
