#!/usr/bin/env python3
"""Two builds of kraft under the same load without encryption: is the second one slower?

    tests/bench/builds.py BEFORE AFTER [--clusters 12] [--pairs 25] [--least 0.98]

Each build runs three nodes that are controller and broker at once. Both clusters are up at the same time and take turns
in short runs, so that a change of the machine's speed affects both. The client is always AFTER's: three partitions,
three replicas, acks=all, values of 1,000 bytes. The logs are in /dev/shm, because a disk writes during the other build's run.

Prints for each figure the median of the pairs' ratios with its 95 % confidence interval. Above 1, AFTER is better.
Fails if a whole interval is below --least.
"""

import argparse
import contextlib
import json
import math
import pathlib
import statistics
import sys
import tempfile

from harness import KraftUp, run

# The speed of a virtual machine changes within seconds, so many short runs say more than a few long ones.
RECORDS = 30_000
# Latency takes a second, and is measured in every fifth pair.
LATENCY_EVERY = 5


@contextlib.contextmanager
def cluster(program):
    """The status of a new cluster."""
    with (tempfile.TemporaryDirectory(prefix="kraft-builds-", dir="/dev/shm") as directory,
          KraftUp("--combined", 3, program=pathlib.Path(program).resolve(), directory=pathlib.Path(directory))):
        yield json.loads(run(program, "status", "--output", "json", "--dir", directory))


def processor_time(status):
    """Of all threads of the nodes, in nanoseconds."""
    threads = [path for node in status["nodes"] for path in pathlib.Path(f"/proc/{node['pid']}/task").glob("*/schedstat")]
    return sum(int(path.read_text().split()[0]) for path in threads)


def measure(client, status, number):
    """Figures that are better if they are higher."""
    def bench(kind, *arguments):
        return json.loads(run(client, "bench", kind, f"load-{number}", "--bootstrap-server", ",".join(status["bootstrap"]), *arguments))

    load, before = ["--size", 1000, "--partitions", 3, "--replication-factor", 3], processor_time(status)
    figures = {"produce": bench("produce", *load, "--records", RECORDS)["records_per_second"]}
    figures["consume"] = bench("consume")["records_per_second"]
    figures["processor_time"] = 1 / (processor_time(status) - before)
    if number % LATENCY_EVERY:
        return figures
    latency = bench("latency", *load, "--rate", 2000, "--seconds", 1, "--warmup", 0, "--linger-ms", 0)["latency_ms"]
    return figures | {"latency_p50": 1 / latency["p50"]}


def summary(ratios):
    ratios = sorted(ratios)
    rank = max(0, math.floor((len(ratios) - 1.96 * math.sqrt(len(ratios))) / 2))
    return {"median": round(statistics.median(ratios), 3), "interval": [round(ratios[rank], 3), round(ratios[-1 - rank], 3)]}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("before")
    parser.add_argument("after")
    parser.add_argument("--clusters", type=int, default=12)
    parser.add_argument("--pairs", type=int, default=25, help="in each two clusters")
    parser.add_argument("--least", type=float, default=0.98)
    options = parser.parse_args()
    pairs = []
    for _ in range(options.clusters):
        with cluster(options.before) as before, cluster(options.after) as after:
            for number in range(options.pairs):
                order = [0, 1] if len(pairs) % 2 else [1, 0]
                halves = {half: measure(options.after, [before, after][half], number) for half in order}
                pairs.append({figure: round(halves[1][figure] / halves[0][figure], 3) for figure in halves[0]})
                print(json.dumps(pairs[-1]), file=sys.stderr, flush=True)
    result = {figure: summary(pair[figure] for pair in pairs if figure in pair) for figure in pairs[0]}
    print(json.dumps(result))
    slower = [figure for figure, ratio in result.items() if ratio["interval"][1] < options.least]
    if slower:
        raise SystemExit(f"{options.after} is slower: {', '.join(slower)}")


if __name__ == "__main__":
    main()
