"""Nodes of kraft or of Apache Kafka, each a process with a file of properties."""

import abc
import concurrent.futures
import itertools
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from .cluster import Cluster
from .jvm import java, kafka_libraries
from .paths import KRAFT, existing
from .processes import eventually, run

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
START_S, STOP_S = 180, 90
# Below the range from which the kernel chooses, so that no connection takes a port before its node binds it.
PORTS = range(20_000, 32_000)
# Scripts that run at the same time begin far from each other.
ATTEMPTS = itertools.count(os.getpid() * 397)


def free_port() -> int:
    """Another one for each call."""
    for attempt in itertools.islice(ATTEMPTS, len(PORTS)):
        port = PORTS[attempt % len(PORTS)]
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
    raise SystemExit(f"no port in {PORTS} is free")


def write_properties(file: Path | str, properties: Mapping[str, object]) -> Path | str:
    """Leaves out the keys whose value is None."""
    Path(file).write_text("".join(f"{key}={value}\n" for key, value in properties.items() if value is not None))
    return file


class Nodes(Cluster):
    """`controllers` and `brokers` are ids; one that is in both is a combined node. `settings` are for all nodes.

    Clients and kraft's commands use the first of the `listeners`. A `directory` is kept, a temporary one is not. If a node
    ends other than by `stop` or `kill`, and is not started again, the block fails.
    """

    format_options: Sequence[str] = ()

    def __init__(self, settings: Mapping[str, object] | None = None, *, controllers: Sequence[int] = (1,),
                 brokers: Sequence[int] = (1,), listeners: Sequence[str] = ("PLAINTEXT", "CONTROLLER"),
                 directory: Path | None = None) -> None:
        self.settings, self.controllers, self.brokers, self.listeners = dict(settings or {}), controllers, brokers, listeners
        self.ids = sorted({*controllers, *brokers})
        self.ports = {node: {listener: free_port() for listener in listeners} for node in self.ids}
        self.is_temporary = directory is None
        self.dir = directory or Path(tempfile.mkdtemp(prefix=f"{self.name}-"))
        self.dir.mkdir(parents=True, exist_ok=True)
        self.bootstrap = self.servers(listeners[0], brokers)
        self.target = ["--bootstrap-server", self.bootstrap]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    @abc.abstractmethod
    def storage_tool(self) -> list[str]:
        """The command that formats a directory."""

    @abc.abstractmethod
    def command(self, node: int) -> list[str]:
        """The command that runs a node."""

    def address(self, node: int, listener: str) -> str:
        return f"127.0.0.1:{self.ports[node][listener]}"

    def servers(self, listener: str, nodes: Sequence[int]) -> str:
        return ",".join(self.address(node, listener) for node in nodes)

    def config(self, node: int) -> Path:
        return self.dir / f"{node}.properties"

    def data(self, node: int) -> Path:
        return self.dir / f"{node}/data"

    def log(self, node: int) -> str:
        return (self.dir / f"{node}.log").read_text(errors="replace")

    def logs(self) -> list[Path]:
        return sorted(self.dir.glob("*.log"))

    def listeners_of(self, node: int) -> list[str]:
        return [it for it in self.listeners if node in (self.controllers if it == "CONTROLLER" else self.brokers)]

    def properties(self, node: int) -> dict[str, object]:
        return {
            "process.roles": ",".join(["broker"] * (node in self.brokers) + ["controller"] * (node in self.controllers)),
            "node.id": node,
            "log.dirs": self.data(node),
            "listeners": ",".join(f"{it}://{self.address(node, it)}" for it in self.listeners_of(node)),
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(f"{it}@{self.address(it, 'CONTROLLER')}" for it in self.controllers),
            **self.settings,
        }

    def format(self, node: int, *options: str) -> None:
        write_properties(self.config(node), self.properties(node))
        run(*self.storage_tool(), "format", "-t", CLUSTER_ID, "-c", self.config(node), *self.format_options, *options)

    def start(self, node: int, **environment: str) -> None:
        """Starts the node, as soon as its last process has ended."""
        if node in self.processes:
            self.processes[node].wait(STOP_S)
        with (self.dir / f"{node}.log").open("a") as log:
            self.processes[node] = subprocess.Popen(self.command(node), stdout=log, stderr=log, env=os.environ | environment)

    def signal(self, node: int, number: int) -> None:
        self.processes[node].send_signal(number)

    def stop(self, node: int) -> int:
        """Stops the node in order, and returns its exit code."""
        self.processes[node].terminate()
        self.processes[node].wait(STOP_S)
        return self.processes.pop(node).returncode

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes.pop(node).wait()

    def ended(self) -> list[int]:
        return [node for node, process in self.processes.items() if process.poll() is not None]

    def listens(self, broker: int) -> bool:
        assert not self.ended(), f"{self.name}: the nodes {self.ended()} have ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.ports[broker][self.listeners[0]])) == 0

    def open(self) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(self.format, self.ids))
        for node in self.ids:
            self.start(node)
        eventually(f"the brokers of {self.name} listen", lambda: all(map(self.listens, self.brokers)), START_S)

    def close(self) -> None:
        for node in list(self.processes):
            self.kill(node)
        if self.is_temporary:
            shutil.rmtree(self.dir)

    def __exit__(self, failure: object, *_: object) -> None:
        ended = self.ended()
        super().__exit__(failure or ended)
        assert failure or not ended, f"{self.name}: the nodes {ended} have ended"


class Kraft(Nodes):
    name = "kraft"

    def storage_tool(self) -> list[str]:
        return [str(existing(KRAFT)), "storage"]

    def command(self, node: int) -> list[str]:
        return [str(KRAFT), "node", "--config", str(self.config(node))]


class ApacheKafka(Nodes):
    name = "kafka"
    # By default the one that kraft answers like.
    version = ""

    def jvm(self) -> list[str]:
        """The command of a node's JVM, without the class."""
        return java(heap="1g", version=self.version)

    def storage_tool(self) -> list[str]:
        return java("kafka.tools.StorageTool", version=self.version)

    def command(self, node: int) -> list[str]:
        return [*self.jvm(), "kafka.Kafka", str(self.config(node))]

    def open(self) -> None:
        # Downloads the jars once, before the nodes are formatted in parallel.
        self.jvm()
        super().open()


class ApacheKafka3(ApacheKafka):
    """The last one with the request versions and the topic keys of `legacy.clients.enable`."""

    version = "3.9.2"


class NewestKafka(ApacheKafka):
    """The latest release, for claims about what Kafka loses and how fast it is."""

    version = "4.4.0"


class ProductionKafka(NewestKafka):
    """For benchmarks."""

    def jvm(self) -> list[str]:
        """With the options of Kafka's own script."""
        return ["java", "-Xmx1g", "-Xms1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
                "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent",
                "-Djava.awt.headless=true", "-cp", f"{kafka_libraries(self.version)}/*"]
