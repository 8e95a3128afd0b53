"""The systems that are compared, and their clusters: kraft, Apache Kafka, the floor and the fakes."""

import itertools
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import admin
from harness import Cluster, Kraft, Nodes, ProductionKafka, eventually, free_port
from programs import built

# The names of systems. BEFORE and RELEASE are other builds of kraft. FAKE is the fastest fake for a client.
KRAFT, KAFKA, FLOOR, FAKE, BEFORE, RELEASE = "kraft", "kafka", "floor", "fake", "before", "release"
RELEASE_COMMIT = "8d7d7986"
NUMBERS = itertools.count()


def new_name() -> str:
    """For a topic or a group."""
    return f"speed{next(NUMBERS)}"


def settings_for(brokers: int) -> dict[str, object]:
    replicas = min(brokers, 3)
    return {
        "min.insync.replicas": min(replicas, 2),
        "offsets.topic.replication.factor": replicas,
        "offsets.topic.num.partitions": 10,
        "transaction.state.log.replication.factor": replicas,
        "transaction.state.log.min.isr": min(replicas, 2),
        "transaction.state.log.num.partitions": 10,
        "group.initial.rebalance.delay.ms": 0,
        "auto.create.topics.enable": "false",
    }


def layout(brokers: int, is_combined: bool) -> tuple[range, range]:
    """The ids of the controllers and of the brokers. If they are combined, the first three brokers are the controllers."""
    ids = range(1, brokers + 1)
    return ids[:3] if is_combined else range(101, 104), ids


class KraftNodes(Kraft):
    """Of any build."""

    def __init__(self, program: Path, brokers: int, *, is_combined: bool = True) -> None:
        controllers, ids = layout(brokers, is_combined)
        super().__init__(settings_for(brokers), controllers=controllers, brokers=ids)
        self.program = program
        self.environment: Mapping[str, str] = {}

    def start(self, node: int, **environment: str) -> None:
        super().start(node, **self.environment, **environment)

    def storage_tool(self) -> list[str]:
        return [str(self.program), "storage"]

    def command(self, node: int) -> list[str]:
        return [str(self.program), "node", "--config", str(self.config(node))]

    def open(self) -> None:
        super().open()
        admin.await_brokers(self)


class KafkaNodes(ProductionKafka):
    def __init__(self, brokers: int, *, is_combined: bool = True) -> None:
        controllers, ids = layout(brokers, is_combined)
        # Deleted topics must not stay for a minute. The delay is also the period of a task, so it is not 0.
        deletion = {"log.segment.delete.delay.ms": 1000, "log.initial.task.delay.ms": 1000}
        shares = {f"share.coordinator.state.topic.{key}": 1 for key in ("replication.factor", "min.isr")}
        super().__init__(settings_for(brokers) | deletion | shares, controllers=controllers, brokers=ids)
        self.began = 0.0

    def start(self, node: int, **environment: str) -> None:
        self.began = self.began or time.monotonic()
        super().start(node, **environment)

    def age_s(self) -> float:
        """Since the start of the first node, so without the formatting."""
        return time.monotonic() - self.began

    def jvm(self) -> list[str]:
        """The compilers' threads stay, so that their processor time can be told from the rest."""
        return [*super().jvm(), "-XX:-UseDynamicNumberOfCompilerThreads"]

    def open(self) -> None:
        super().open()
        admin.await_brokers(self)


class Floor(Cluster):
    """Processes of c/floor.c. Node 1 leads."""

    name = FLOOR

    def __init__(self, nodes: int) -> None:
        self.ports = {node: free_port() for node in range(1, nodes + 1)}
        self.dir = Path(tempfile.mkdtemp(prefix="floor-"))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, node: int, role: str, *follower_ports: int) -> None:
        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.ports[node])) == 0

        data = self.dir / str(node)
        data.mkdir()
        command = [str(word) for word in (built("floor"), role, self.ports[node], *follower_ports)]
        with (self.dir / f"{node}.log").open("w") as log:
            self.processes[node] = subprocess.Popen(command, cwd=data, stdout=log, stderr=log)
        eventually(f"node {node} of the floor listens", listens, pause_s=0.01)

    def open(self) -> None:
        leader, *followers = self.ports
        for node in followers:
            self.start(node, "follower")
        self.start(leader, "leader", *(self.ports[node] for node in followers))

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
        shutil.rmtree(self.dir)

    def logs(self) -> list[Path]:
        return sorted(self.dir.glob("*.log"))


Servers = Nodes | Floor


def leader_port(servers: Servers) -> int:
    return servers.ports[1] if isinstance(servers, Floor) else admin.port_of(servers)


def pids_of(servers: Servers) -> list[int]:
    return [process.pid for process in servers.processes.values()]


def new_topic(servers: Servers, partitions: int) -> str:
    topic = new_name()
    if isinstance(servers, Nodes):
        admin.create_topic(servers, topic, partitions)
    return topic


def delete_topic(servers: Servers, topic: str) -> None:
    if isinstance(servers, Nodes):
        admin.delete_topic(servers, topic)
        return
    # The floor keeps its files open.
    for file in servers.dir.glob(f"*/{topic}-*.log"):
        os.truncate(file, 0)


@dataclass
class System:
    """Keeps one cluster from workload to workload, so that a JVM stays warm."""

    name: str
    # Of a build of kraft.
    program: Path | None = None
    # Neither Kafka nor the floor syncs, and Kafka ignores this key. durable.py measures kraft's default.
    settings: Mapping[str, object] = field(default_factory=lambda: {"log.flush": "page-cache"})
    # Of kraft's processes.
    environment: Mapping[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.stack = ExitStack()
        self.kept: Servers | None = None

    def new_nodes(self, brokers: int) -> Nodes:
        nodes = KraftNodes(self.program, brokers) if self.program else KafkaNodes(brokers)
        nodes.settings |= self.settings
        if isinstance(nodes, KraftNodes):
            nodes.environment = self.environment
        return nodes

    def shared(self, nodes: int) -> Servers:
        if not self.kept or len(self.kept.ports) != nodes:
            self.close()
            servers: Servers = Floor(nodes) if self.name == FLOOR else self.new_nodes(nodes)
            self.stack.enter_context(servers)
            self.kept = servers
        return self.kept

    def close(self, failure: BaseException | None = None) -> None:
        """After a failure, the cluster prints its logs."""
        self.kept = None
        self.stack.__exit__(type(failure) if failure else None, failure, None)
