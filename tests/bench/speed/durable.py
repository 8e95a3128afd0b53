#!/usr/bin/env python3
"""Durable writes: kraft with its default settings, beside Apache Kafka without and with fsync.

The systems take turns, each with three combined nodes, three replicas and acks=all. One more kraft has 5 ms added to each
sync, as on a slower disk. Prints the medians of the rates and of the 99th percentiles, and kraft's rate over Kafka's.

    durable.py                                 all rows and systems: a quarter of an hour
    durable.py 'small-*' --systems kraft       did a change help?

Needs what run.py needs. Environment: PYTHONPATH=tests, KRAFT, INTEROP_CACHE, TMPDIR (the logs).
Exit code: 3 if a target is missed and --check is given.
"""

import argparse
import fnmatch
import os
import resource
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import harness
from meter import Meter
from programs import built
from results import Origin
from schedule import progress
from sizes import FULL, MB
from systems import KAFKA, KRAFT, System
from tables import aligned, number
from traffic import BATCH_1_MB, BATCH_16_KB, Commit, Produce, Transaction
from workload import ONLY, Sample, Workload
from writes import ONE_SMALL_RECORD, Shape

KAFKA_SYNCING, KRAFT_SLOW = "kafka-syncing", "kraft-slow-disk"
TITLES = {KRAFT: "kraft", KAFKA: "Kafka without fsync", KAFKA_SYNCING: "Kafka with `flush.messages=1`",
          KRAFT_SLOW: "kraft with 5 ms for each sync"}
REPLICAS, MISSED = 3, 3
# A row of large batches also meets its target with this share of what the disk takes.
SHARE_OF_DISK = 0.8


@dataclass(frozen=True)
class Row:
    name: str
    title: str
    workload: Workload
    # The least rate of kraft over that of Kafka without fsync.
    target: float | None = None
    # The rate is in bytes, and a replica can sync so many at once.
    bytes_in_flight: int = 0


ROWS = [
    Row("small-1", "100 B, one at a time", Produce(ONE_SMALL_RECORD), 1),
    Row("small-50", "100 B, 50 connections, 10 partitions", Produce(ONE_SMALL_RECORD, 10, 50), 2),
    Row("small-200", "100 B, 200 connections, 1,000 partitions", Produce(ONE_SMALL_RECORD, 1000, 200), 2),
    Row("wide", "requests with 1 kB for each of 100 partitions", Produce(Shape(1, 1000), 100, is_wide=True), 4),
    Row("batch-16k", "batches of 16 kB, 10 connections, 10 partitions", Produce(BATCH_16_KB, 10, 10, counts_bytes=True), 1.5,
        10 * BATCH_16_KB.payload_bytes),
    Row("batch-1m", "batches of 1 MB", Produce(BATCH_1_MB, in_flight=5, counts_bytes=True), None,
        5 * BATCH_1_MB.payload_bytes),
    Row("commit", "offset commits, 50 connections", Commit(50)),
    Row("transaction", "transactions of 10 records, one at a time", Transaction()),
]


def new_system(name: str) -> System:
    if name == KRAFT_SLOW:
        return System(name, harness.KRAFT, {}, {"LD_PRELOAD": str(built("slow_syncs.so"))})
    if name == KAFKA_SYNCING:
        return System(name, None, {"log.flush.interval.messages": 1})
    return System(name, harness.KRAFT if name == KRAFT else None, {})


def disk_rate(chunk_bytes: int) -> float:
    """The bytes a second that each of three threads appends to a file of its own, with a sync after each chunk."""
    chunk = os.urandom(chunk_bytes)

    def append(path: Path) -> float:
        written, began = 0, time.monotonic()
        with path.open("wb", buffering=0) as file:
            while written < FULL.run_bytes and time.monotonic() < began + FULL.run_s:
                written += file.write(chunk)
                os.fdatasync(file.fileno())
        return written / (time.monotonic() - began)

    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(REPLICAS) as threads:
        return statistics.mean(threads.map(append, (Path(folder, str(replica)) for replica in range(REPLICAS))))


@dataclass
class Result:
    row: Row
    runs: dict[str, list[Sample]]
    disk_rates: list[float]

    def rate(self, system: str) -> float | None:
        return statistics.median(it.per_second or 0 for it in self.runs[system]) if system in self.runs else None

    def cell(self, system: str) -> str:
        if (rate := self.rate(system)) is None:
            return ""
        p99 = number(statistics.median(it.p99_ms or 0 for it in self.runs[system]), "ms")
        return f"{number(rate / MB, 'MB/s') if self.row.bytes_in_flight else number(rate) + '/s'}, {p99}"

    def over_kafka(self) -> float | None:
        own, other = self.rate(KRAFT), self.rate(KAFKA)
        return own / other if own and other else None

    def over_disk(self) -> float | None:
        own = self.rate(KRAFT)
        return own / statistics.median(self.disk_rates) if own and self.disk_rates else None

    def is_missed(self) -> bool:
        pairs = [(self.over_kafka(), self.row.target), (self.over_disk(), SHARE_OF_DISK)]
        verdicts = [ratio >= target for ratio, target in pairs if ratio and target]
        return bool(verdicts) and not any(verdicts)


def measure(row: Row, systems: list[System], runs: int, warm_s: float) -> Result:
    result = Result(row, {system.name: [] for system in systems}, [])
    with ExitStack() as stack:
        trials = {system.name: stack.enter_context(row.workload.prepare(system, FULL)) for system in systems}
        for system in systems:
            end = time.monotonic() + (0 if system.program else warm_s)
            trials[system.name].run(Meter())
            while time.monotonic() < end:
                trials[system.name].run(Meter())
        for turn in range(runs):
            # No system always runs after the same other one.
            for name in reversed(trials) if turn % 2 else trials:
                # What Kafka has left in the page cache would otherwise be written during the next system's turn.
                os.sync()
                result.runs[name].append(trials[name].run(Meter())[ONLY])
            if row.bytes_in_flight:
                os.sync()
                result.disk_rates.append(disk_rate(row.bytes_in_flight))
    progress(f"{row.name}: {', '.join(f'{name} {result.cell(name)}' for name in trials)}")
    return result


def table(results: list[Result]) -> str:
    def ratio(result: Result, value: float | None) -> str:
        return f"**{number(value)}**" if value and result.is_missed() else number(value)

    return aligned([
        ["writes", *(it.row.title for it in results)],
        *([title, *(it.cell(system) for it in results)] for system, title in TITLES.items()),
        ["over Kafka without fsync", *(ratio(it, it.over_kafka()) for it in results)],
        ["target", *(f"{it.row.target:g}" if it.row.target else "" for it in results)],
        [f"over the disk (target {SHARE_OF_DISK})", *(ratio(it, it.over_disk()) for it in results)],
    ])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("patterns", nargs="*", metavar="ROW", help=f"some of {', '.join(row.name for row in ROWS)}, or patterns (default: all)")
    add("--systems", nargs="+", choices=TITLES, default=list(TITLES))
    add("--runs", type=int, default=FULL.runs, metavar="N", help="for each median (default: %(default)s)")
    add("--warm", type=float, default=120, metavar="SECONDS", help="of each Kafka, spread over the rows (default: %(default)s)")
    add("--check", action="store_true", help="fail if a ratio that was measured misses its target")
    options = parser.parse_args()
    rows = [row for row in ROWS if any(fnmatch.fnmatch(row.name, pattern) for pattern in options.patterns or ["*"])]
    if not rows or options.runs < 1:
        parser.error("choose at least one row and one run")
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    origin, systems = Origin.now(harness.KRAFT, options.warm), [new_system(name) for name in options.systems]
    with ExitStack() as stack:
        for system in systems:
            stack.callback(system.close)
            # The first row must not meet a JVM that has only just started.
            if not system.program:
                measure(ROWS[1], [system], 1, options.warm / 2)
        results = [measure(row, systems, options.runs, options.warm / 2 / len(rows)) for row in rows]
    print(f"{table(results)}\n\nCommit {origin.commit}, on {origin.machine}.")
    sys.exit(MISSED if options.check and any(result.is_missed() for result in results) else 0)


if __name__ == "__main__":
    harness.run_main(main)
