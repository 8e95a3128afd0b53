#!/usr/bin/env python3
"""How long do the writes of librdkafka and of Java stop, when one of three brokers is broken and stays so?

    target/interop/venv/bin/python tests/hosts/outages.py [--kafka] [FAULT...]

Each fault gets a new cluster of one controller and three brokers, each in a network namespace. The topic has three partitions,
three replicas and min.insync.replicas=2. Both producers are idempotent, and otherwise have their defaults. The time is the
longest one in which some partition has no acknowledgement. The run fails if kraft has not resumed all writes by the end.

It needs root, loop devices, mkfs.ext4, fsfreeze and iproute2. Environment: KRAFT (the binary).
"""

import argparse
import contextlib
import itertools
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

from confluent_kafka import KafkaError, Message, Producer
from harness import Kraft, NewestKafka, Nodes, eventually, java, run, run_main, write_properties
from network import CLIENTS, Network, name, on

CONTROLLER, VICTIM, OTHERS = 1, 2, (3, 4)
BROKERS = (VICTIM, *OTHERS)
PORTS = {"PLAINTEXT": 9092, "CONTROLLER": 9093}
TOPIC = "orders"
PARTITIONS = range(3)
# Some faults stop no write until the broker's session ends.
LEAST_WATCH_S = 15
# Longer than each timeout of the clients.
LONGEST_WATCH_S = 75
# A partition with an acknowledgement so recently takes writes.
RECENT_S = 1
CRAWLING_LINK = ("tbf", "rate", "8kbit", "burst", "1600", "latency", "4s")
IN_NAMESPACES = "KRAFT_TEST_ISOLATED"


class OnHosts(Nodes):
    def address(self, node: int, listener: str) -> str:
        return f"{name(node)}:{PORTS[listener]}"

    def start(self, node: int, **environment: str) -> None:
        with (self.dir / f"{node}.log").open("a") as log:
            self.processes[node] = subprocess.Popen([*on(node), *self.command(node)], stdout=log, stderr=log)

    def listens(self, broker: int) -> bool:
        assert not self.ended(), f"{self.name}: the nodes {self.ended()} have ended"
        return f":{PORTS['PLAINTEXT']}".encode() in run(*on(broker), "ss", "--listening", "--tcp", "--numeric")

    def open(self) -> None:
        """The victim's logs are on a file system of their own."""
        image = self.dir / "disk.img"
        self.disk = self.data(VICTIM).parent
        self.disk.mkdir()
        run("mkfs.ext4", "-q", image, "1G")
        run("mount", "-o", "loop", image, self.disk)
        super().open()

    def close(self) -> None:
        if self.disk.is_mount():
            # A process that waits for a frozen file system does not end.
            subprocess.run(["fsfreeze", "--unfreeze", self.disk], capture_output=True, check=False)
        for node in list(self.processes):
            self.kill(node)
        subprocess.run(["umount", self.disk], capture_output=True, check=False)
        super().close()


class KraftOnHosts(OnHosts, Kraft):
    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {"allow.plaintext": "true"}


class KafkaOnHosts(OnHosts, NewestKafka):
    pass


def cut(network: Network, *hosts: int) -> None:
    network.cut([VICTIM], hosts)
    network.cut(hosts, [VICTIM])


FAULTS: dict[str, Callable[[OnHosts, Network], object]] = {
    "none": lambda cluster, network: None,
    "kill": lambda cluster, network: cluster.kill(VICTIM),
    "pause": lambda cluster, network: cluster.signal(VICTIM, signal.SIGSTOP),
    "host-vanishes": lambda cluster, network: cut(network, CLIENTS, CONTROLLER, *OTHERS),
    "cut-from-all-nodes": lambda cluster, network: cut(network, CONTROLLER, *OTHERS),
    "cut-from-controllers": lambda cluster, network: cut(network, CONTROLLER),
    "cut-from-brokers": lambda cluster, network: cut(network, *OTHERS),
    "cut-from-one-broker": lambda cluster, network: cut(network, OTHERS[0]),
    "cut-one-way": lambda cluster, network: network.cut([VICTIM], OTHERS),
    "slow-network": lambda cluster, network: run(*on(VICTIM), "tc", "qdisc", "add", "dev", "eth0", "root", *CRAWLING_LINK),
    "frozen-disk": lambda cluster, network: run("fsfreeze", "--freeze", cluster.disk),
}


class Acknowledgements:
    """When a producer got them, by partition."""

    def __init__(self) -> None:
        self.times: list[list[float]] = [[] for _ in PARTITIONS]

    def add(self, partition: int) -> None:
        self.times[partition].append(time.monotonic())

    def flow(self) -> bool:
        return all(times and time.monotonic() - times[-1] < RECENT_S for times in self.times)

    def longest_wait(self, since: float) -> str:
        now = time.monotonic()
        waits = (later - earlier for times in self.times for earlier, later in itertools.pairwise([*times, now]) if later > since)
        return f"{'' if self.flow() else '> '}{max(waits):.1f} s"


@contextlib.contextmanager
def librdkafka(cluster: Nodes) -> Iterator[Acknowledgements]:
    acknowledgements, stopped = Acknowledgements(), threading.Event()
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "log_level": 0})

    def delivered(error: KafkaError | None, record: Message) -> None:
        if error is None:
            acknowledgements.add(record.partition())

    def write() -> None:
        while not stopped.wait(0.05):
            for partition in PARTITIONS:
                producer.produce(TOPIC, b"x", partition=partition, on_delivery=delivered)
            producer.poll(0)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield acknowledgements
    finally:
        stopped.set()
        writer.join()
        producer.purge()


@contextlib.contextmanager
def java_client(cluster: Nodes) -> Iterator[Acknowledgements]:
    acknowledgements = Acknowledgements()
    # The tool itself sets retries=0.
    config = write_properties(cluster.dir / "producer.properties", {"retries": 2**31 - 1, "enable.idempotence": "true"})
    command = java("org.apache.kafka.tools.VerifiableProducer", "--bootstrap-server", cluster.bootstrap, "--topic", TOPIC,
                   "--command-config", config, "--throughput", 100, "--repeating-keys", 12, version=NewestKafka.version)
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)

    def read() -> None:
        for line in process.stdout or []:
            if '"producer_send_success"' in line and line.endswith("\n"):
                acknowledgements.add(json.loads(line)["partition"])

    threading.Thread(target=read).start()
    try:
        yield acknowledgements
    finally:
        process.kill()
        process.wait()


def measure(cluster: OnHosts, network: Network, fault: str) -> bool:
    """Prints the row of this fault, and returns whether the writes of both clients go on."""
    cluster.kraft("topics", "create", TOPIC, "--partitions", len(PARTITIONS), "--replication-factor", len(BROKERS),
                  "--config", "min.insync.replicas=2")
    with librdkafka(cluster) as first, java_client(cluster) as second:
        def both_flow() -> bool:
            return first.flow() and second.flow()

        eventually("both producers write", both_flow)
        time.sleep(3)
        began = time.monotonic()
        FAULTS[fault](cluster, network)
        time.sleep(LEAST_WATCH_S)
        while not both_flow() and time.monotonic() - began < LONGEST_WATCH_S:
            time.sleep(0.2)
        print(f"{fault:22}{first.longest_wait(began):>12}{second.longest_wait(began):>12}", flush=True)
        return both_flow()


def isolate() -> None:
    """Runs this script again in namespaces of its own. It stays root, as loop devices require."""
    if IN_NAMESPACES not in os.environ:
        environment = os.environ | {IN_NAMESPACES: "1", "PATH": os.environ["PATH"] + ":/usr/sbin"}
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.argv], environment)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kafka", action="store_true", help=f"measures Apache Kafka {NewestKafka.version} instead")
    parser.add_argument("faults", nargs="*", default=list(FAULTS))
    options = parser.parse_args()
    # Downloads the jars while there is a network.
    java(version=NewestKafka.version)
    isolate()
    network = Network([CONTROLLER, *BROKERS])
    kind = KafkaOnHosts if options.kafka else KraftOnHosts
    print(f"{'fault':22}{'librdkafka':>12}{'Java':>12}")
    lasting = []
    for fault in options.faults:
        with kind(controllers=[CONTROLLER], brokers=BROKERS) as cluster:
            if not measure(cluster, network, fault):
                lasting.append(fault)
        network.heal()
        subprocess.run([*on(VICTIM), "tc", "qdisc", "delete", "dev", "eth0", "root"], capture_output=True, check=False)
    assert options.kafka or not lasting, f"writes have not resumed: {lasting}"


if __name__ == "__main__":
    run_main(main)
