#!/usr/bin/env python3
"""Compaction by kraft beside that by Apache Kafka: the same records, the same settings, alternating.

    tests/bench/cleaner.py [--runs 5] [--records 1500000]

Each run starts a fresh cluster of three nodes that are controller and broker at once. It writes records of 1 KiB with
100,000 keys into a partition that may not be compacted yet, allows the compaction, and measures:

* speed: the bytes of the log by the time until it is compacted, and by the processor time that the broker uses for it;
* latency: of 2,000 records a second with three replicas, without a compaction and during one.

Prints one JSON object with every run, the medians, and the median of the runs' ratios (kraft / Kafka).

Needs the Python package confluent-kafka, and release builds of `kraft` and `rdkafka-load`:
cargo build --release --workspace --features kraft-tests/interop
"""

import argparse
import json
import os
import pathlib
import threading
import time

from beside_kafka import LOAD, alternate, create
from confluent_kafka import Producer
from harness import KRAFT, run
from speed.meter import cpu_s

KEYS = 100_000
HOLD = "min.compaction.lag.ms=86400000"


def fill(system, topic, records):
    """A log that is compacted once its topic's `min.compaction.lag.ms` is removed."""
    run(KRAFT, "topics", "create", topic, "--partitions", "1", "--replication-factor", "1", "--config", HOLD,
        "--config", "cleanup.policy=compact", "--config", "segment.bytes=104857600",
        "--bootstrap-server", system.bootstrap)
    producer = Producer({"bootstrap.servers": system.bootstrap, "linger.ms": 20, "batch.size": 500_000,
                         "queue.buffering.max.messages": 1_000_000})
    value = os.urandom(1000)
    for number in range(records):
        key = str(number * 7919 % KEYS)
        while True:
            try:
                producer.produce(topic, value, key)
                break
            except BufferError:
                producer.poll(0.1)
        if number % 1000 == 0:
            producer.poll(0)
    assert producer.flush(120) == 0


class Log:
    """The directory of a partition, and the broker that has it open."""

    def __init__(self, directory, topic):
        [self.path] = directory.rglob(f"{topic}-0")
        self.process = next(process for process in pathlib.Path("/proc").glob("[0-9]*") if self.is_open_in(process))

    def is_open_in(self, process):
        try:
            return any(os.readlink(file).startswith(f"{self.path}/") for file in (process / "fd").iterdir())
        except OSError:
            return False

    def size(self):
        return sum(file.stat().st_size for file in self.path.glob("*.log"))

    def is_compacted(self):
        """Both systems write down how far a log is compacted."""
        try:
            own, shared = self.path / "clean-points", self.path.parent / "cleaner-offset-checkpoint"
            if own.exists():
                return len(own.read_text().splitlines()) > 2
            return any(line.startswith(self.path.name[:-2] + " 0 ") for line in shared.read_text().splitlines())
        except OSError:
            return False

    def processor_seconds(self):
        return cpu_s(int(self.process.name))


def compact(system, topic):
    log = Log(system.dir, topic)
    size, used, began = log.size(), log.processor_seconds(), time.monotonic()
    run(KRAFT, "configs", "alter", "topic", topic, "--delete", HOLD.split("=")[0],
        "--bootstrap-server", system.bootstrap)
    while not log.is_compacted():
        assert time.monotonic() - began < 300, f"{system.name} does not compact {log.path}"
        time.sleep(0.01)
    took, used = time.monotonic() - began, log.processor_seconds() - used
    return {"mb_per_s": round(size / took / 1e6), "mb_per_processor_s": round(size / used / 1e6), "seconds": took}


def latency(system):
    return json.loads(run(LOAD, "latency", "--bootstrap", system.bootstrap, "--topic", "latency", "--size", "1024",
                          "--rate", "2000", "--seconds", "2", "--config", "linger.ms=0"))


def latency_during(system, topic):
    """The median of the rounds that end before the compaction does."""
    compaction = threading.Thread(target=compact, args=(system, topic))
    compaction.start()
    rounds = []
    while True:
        measured = latency(system)
        if not compaction.is_alive() and rounds:
            return rounds
        rounds.append(measured)


def middle(rounds, key):
    return sorted(measured[key] for measured in rounds)[len(rounds) // 2]


def measure(system, records):
    with system:
        create(system.bootstrap, "latency")
        run(KRAFT, "configs", "alter", "broker", "", "--set", "log.cleaner.backoff.ms=100",
            "--bootstrap-server", system.bootstrap)
        for topic in ("warm-up", "speed", "loaded"):
            fill(system, topic, records)
        os.sync()
        compact(system, "warm-up")
        speed = compact(system, "speed")
        quiet = [latency(system) for _ in range(5)][2:]
        loaded = latency_during(system, "loaded")
        results = {key: speed[key] for key in ("mb_per_s", "mb_per_processor_s")}
        for key in ("p50_ms", "p99_ms"):
            results[f"quiet_{key}"] = middle(quiet, key)
            results[f"compacting_{key}"] = middle(loaded, key)
            results[f"growth_{key}"] = round(results[f"compacting_{key}"] / results[f"quiet_{key}"], 2)
        return results


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--records", type=int, default=1_500_000)
    options = parser.parse_args()
    alternate(options.runs, lambda system: measure(system, options.records))


if __name__ == "__main__":
    main()
