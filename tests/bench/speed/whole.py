"""One whole test, from the start of a cluster of three to its end, by the programs in `clients`."""

import functools
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import admin
from harness import CACHE, ROOT, java, kafka_libraries, run
from meter import Meter
from programs import FOLDER
from sizes import Sizes
from systems import BEFORE, FAKE, KAFKA, KRAFT, KafkaNodes, System
from workload import ONLY, Sample, Samples, Trial, Workload

CLIENTS = Path(__file__).parent / "clients"
TOPIC, PARTITIONS = "orders", 4
# On a busy machine, a runtime's start can take longer than a whole test did.
LEAST_S = 0.001
Command = Sequence[object]


@functools.cache
def librdkafka() -> Command:
    venv, requirements = CACHE / "venv", ROOT / "tests/interop/clients/confluent-kafka/requirements.txt"
    if not (venv / "bin/python").exists():
        run(sys.executable, "-m", "venv", venv)
    run(venv / "bin/pip", "install", "--quiet", "--requirement", requirements)
    return [venv / "bin/python", CLIENTS / "librdkafka.py"]


@functools.cache
def java_client() -> Command:
    # The manifests of Kafka's jars name others that are not there, hence `-path`.
    run("javac", "-Xlint:all,-path", "-Werror", "-d", FOLDER / "classes", "-cp", f"{kafka_libraries()}/*",
        CLIENTS / "WholeTest.java")
    return java("WholeTest", classes=FOLDER / "classes")


@functools.cache
def franz_go() -> Command:
    run("go", "build", "-o", FOLDER / "whole-test-go", ".", cwd=CLIENTS / "franz-go", timeout=600)
    return [FOLDER / "whole-test-go"]


def elapsed_s(*command: object) -> float:
    began = time.monotonic()
    run(*command)
    return time.monotonic() - began


def runtime_start_s(program: Command) -> float:
    return statistics.median(elapsed_s(*program, "nothing") for _ in range(3))


def on_kafka_s(client: Command) -> float:
    with KafkaNodes(3) as cluster:
        admin.create_topic(cluster, TOPIC, PARTITIONS, is_spread=True)
        run(*client, "cluster", env=os.environ | {"KAFKA_BOOTSTRAP_SERVERS": cluster.bootstrap})
    return cluster.age_s()


@dataclass(eq=False)
class WholeTest(Workload):
    """The elapsed seconds, without those in which the client's runtime starts and ends."""

    client: Callable[[], Command]
    # The program that has the fake, if the client has none of its own.
    host: Callable[[], Command] | None = None

    systems = (KRAFT, BEFORE, FAKE, KAFKA)
    shares_cluster = False
    starts_kafka_in_each_run = True

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        client = self.client()

        def with_runtime_s(meter: Meter) -> float:
            if system.name == KAFKA:
                return on_kafka_s(client)
            if system.name == FAKE and self.host:
                return elapsed_s(*self.host(), "fake", *client, "cluster") - runtime_start_s(self.host())
            if system.name == FAKE:
                return elapsed_s(*client, "fake")
            options = ["--topic", f"{TOPIC}:{PARTITIONS}", "--set", "group.initial.rebalance.delay.ms=0"]
            return elapsed_s(*meter.prefix(), system.program, "run", *options, "--", *client, "cluster")

        def run_once(meter: Meter) -> Samples:
            return {ONLY: Sample(max(with_runtime_s(meter) - runtime_start_s(client), LEAST_S))}

        # The first run brings the programs into the page cache. For Kafka, the formatting does that.
        yield Trial(run_once, warm=None if system.name == KAFKA else run_once)
