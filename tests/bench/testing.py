#!/usr/bin/env python3
"""The time to load a fixture over that to produce it, and the throughput with `--report` over that without.

    tests/bench/testing.py [--runs 7] [fixture] [report]

Each run has a new cluster of three combined nodes. The two sides alternate, and a row has the median of their ratios.
"""

import argparse
import functools
import os
import statistics
import tempfile
import time
from pathlib import Path

from harness import KraftUp, run_main


def seconds(cluster, *command):
    began = time.monotonic()
    cluster.kraft(*command)
    return time.monotonic() - began


def compare(name, runs, one, other, unit="s"):
    pairs = [(one(), other()) if run % 2 else (other(), one())[::-1] for run in range(runs)]
    ratios = sorted(first / second for first, second in pairs)
    times = f" {unit} over ".join(f"{statistics.median(side):.2f}" for side in zip(*pairs, strict=True))
    print(f"{name}: {statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f}), {times} {unit}", flush=True)


def produce(lines, partitions, file=None):
    with KraftUp("--combined=3") as cluster:
        took = seconds(cluster, "topics", "create", "t", "-p", partitions) + seconds(cluster, "produce", "t", "--file", lines)
        if file:
            cluster.kraft("fixture", "save", file)
        return took


def load(file):
    with KraftUp("--combined=3") as cluster:
        return seconds(cluster, "fixture", "load", file)


def traffic(options, *commands):
    """With the time in which the report catches up."""
    with KraftUp("--combined=3", *options) as cluster:
        cluster.kraft("topics", "create", "t", "-p", 3)
        took = sum(seconds(cluster, "bench", *command, "t") for command in commands)
        return took + (seconds(cluster, "report") if options else 0)


FULL = ["produce", "--records=300000", "--size=1000"]
SINGLE = ["produce", "--records=30000", "--size=100", "--batch-bytes=1", "--linger-ms=0"]
TRAFFIC = {
    "full batches": [FULL],
    "one record in each batch": [SINGLE],
    "the same without idempotence": [[*SINGLE, "--no-idempotence"]],
    "produce and consume": [FULL, ["consume", "--records=300000"]],
}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=["fixture", "report"])
    parser.add_argument("--runs", type=int, default=7)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        lines, file = Path(directory, "lines"), Path(directory, "fixture.tar")
        lines.write_text("".join(os.urandom(500).hex() + "\n" for _ in range(100_000)))
        for partitions in [1, 12] * ("fixture" in options.parts):
            produce(lines, partitions, file)
            sides = functools.partial(load, file), functools.partial(produce, lines, partitions)
            compare(f"load over produce, 100 MB, partitions: {partitions}", options.runs, *sides)
    for name, commands in TRAFFIC.items() if "report" in options.parts else []:
        sides = (functools.partial(traffic, it, *commands) for it in [[], ["--report"]])
        compare(f"throughput with the report, {name}", options.runs, *sides)


if __name__ == "__main__":
    run_main(main)
