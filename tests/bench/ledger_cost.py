#!/usr/bin/env python3
"""The cost of a local cluster's ledger of acknowledgements: the same program and load with and without it, alternating.

Each half of a pair is a new cluster of three nodes, and a topic with three replicas. Prints for each load the medians of
the nodes' processor time with the ledger over that without it, and of the producer's elapsed time.

Build first: cargo build --release -p kraft. Environment: PYTHONPATH=tests, and KRAFT (the binary). Needs Linux.
"""

import argparse
import os
import shutil
import statistics
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from harness import KraftUp

#: The arguments of `kraft bench`. With single records, nearly each record needs its own write to the ledger.
LOADS = {
    "full batches": "produce cost --partitions 3 --records 3000000",
    "single records, pipelined": "produce cost --partitions 1 --records 50000 --batch-bytes 1 --linger-ms 0",
    "single records, 2,000 a second": "latency cost --partitions 1 --rate 2000 --seconds 2 --warmup 0 --linger-ms 0",
    "100 partitions": "produce cost --partitions 100 --records 300000 --batch-bytes 1000 --linger-ms 0",
}


@dataclass(frozen=True)
class Cost:
    processor_ns: int
    seconds: float


def processor_ns(pids: list[int]) -> int:
    return sum(int(thread.read_text().split()[0]) for pid in pids for thread in Path(f"/proc/{pid}/task").glob("*/schedstat"))


def measure(load: str, has_ledger: bool) -> Cost:
    with tempfile.TemporaryDirectory(prefix="kraft-ledger-cost-") as home:
        directory = Path(home, "cluster")
        with KraftUp("--combined=3", directory=directory) as cluster:
            cluster.kraft("down")
        ledger = directory / "acknowledged"
        shutil.rmtree(ledger)
        if not has_ledger:
            # With a file in its place, `kraft up` begins no ledger.
            ledger.touch()
        with KraftUp(directory=directory) as cluster:
            bench = ["bench", *load.split(), "--replication-factor=3"]
            cluster.kraft(*bench)
            pids = [node["pid"] for node in cluster.status()["nodes"]]
            used, began = processor_ns(pids), time.monotonic()
            cluster.kraft(*bench)
            cost = Cost(processor_ns(pids) - used, time.monotonic() - began)
        assert any(ledger.glob("*")) == has_ledger
    # What one half has left to be written would be the other half's to pay.
    os.sync()
    return cost


def summary(ratios: list[float]) -> str:
    return f"{statistics.median(ratios):.3f} ({min(ratios):.2f} to {max(ratios):.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pairs", type=int, default=9)
    pairs = parser.parse_args().pairs
    for name, load in LOADS.items():
        processor: list[float] = []
        elapsed: list[float] = []
        for number in range(pairs):
            order = (True, False) if number % 2 else (False, True)
            costs = {has_ledger: measure(load, has_ledger) for has_ledger in order}
            processor.append(costs[True].processor_ns / costs[False].processor_ns)
            elapsed.append(costs[True].seconds / costs[False].seconds)
        print(f"{name}: processor time {summary(processor)}, elapsed time {summary(elapsed)}", flush=True)


if __name__ == "__main__":
    main()
