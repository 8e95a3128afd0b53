#!/usr/bin/env python3
"""kraft beside Apache Kafka: the same load, the same client, the same topology, alternating.

    tests/bench/compare.py [--runs 5] [--records 300000] [--seconds 8] [--rounds 8] [--flush page-cache|before-ack]

Each run starts a fresh cluster of three nodes that are controller and broker at once (first kraft, then
Apache Kafka from Maven Central), warms it up, and measures with `rdkafka-load`:

* throughput: 1 KiB records, three partitions, replication 3, acks=all, min.insync.replicas 2, with librdkafka's
  defaults and with large batches;
* latency at 2,000 records/s, linger 0, open loop, in rounds: a JVM that is not warm for this load yet falls seconds
  behind. Of each system the best round counts, by its p99.

Prints one JSON object with every run, the medians, and the median of the runs' ratios (kraft / Kafka; a
throughput ratio above 1 and a latency ratio below 1 favour kraft). On a machine that does other work as well
the figures mean little: each run says how busy it was before (the load average of a minute).

Build first: cargo build --release -p kraft && cargo build --release -p kraft-tests --features interop
Environment: KRAFT, RDKAFKA_LOAD (binaries), INTEROP_CACHE (jars, default target/interop).
"""

import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time

from harness import KRAFT, ROOT, KraftUp, ProductionKafka, run

LOAD = pathlib.Path(os.environ.get("RDKAFKA_LOAD", ROOT / "target/release/rdkafka-load")).resolve()
LARGE = ["--config", "linger.ms=50", "--config", "batch.size=1000000", "--config", "batch.num.messages=100000",
         "--config", "queue.buffering.max.kbytes=262144"]


def systems(flush):
    yield KraftUp("--combined", 3, settings={"log.flush": flush})
    settings = {"log.flush.interval.messages": 1} if flush == "before-ack" else {}
    yield ProductionKafka(settings, controllers=[1, 2, 3], brokers=[1, 2, 3])


def create(bootstrap, topic):
    """Creates the topic with kraft's command line, which works with both systems, and waits until it is there."""
    deadline = time.monotonic() + 60
    while True:
        done = subprocess.run(
            [str(KRAFT), "topics", "create", topic, "--partitions", "3", "--replication-factor", "3", "--config",
             "min.insync.replicas=2", "--bootstrap-server", bootstrap], capture_output=True)
        if done.returncode == 0 or b"already exists" in done.stderr:
            return
        if time.monotonic() > deadline:
            raise SystemExit(f"topic {topic}: {done.stderr.decode(errors='replace')}")
        time.sleep(0.5)


def measure(system, options):
    with system:

        def load(mode, topic, *more):
            return json.loads(run(LOAD, mode, "--bootstrap", system.bootstrap, "--topic", topic, "--size", "1024", *more))

        create(system.bootstrap, "bench")
        warm = ["--records", str(options.records)]
        for _ in range(2):
            load("produce", "bench", *warm)
        results = {
            "default_records_per_s": load("produce", "bench", "--records", str(options.records))["records_per_s"],
            "large_records_per_s": load("produce", "bench", "--records", str(options.records), *LARGE)["records_per_s"],
        }
        os.sync()  # what the throughput phase left to be written would disturb this one
        create(system.bootstrap, "latency")
        rounds = [load("latency", "latency", "--rate", "2000", "--seconds", str(options.seconds), "--config", "linger.ms=0")
                  for _ in range(options.rounds)]
        print(f"{system.name}: p99 by round {[latency['p99_ms'] for latency in rounds]}", file=sys.stderr, flush=True)
        best = min(rounds, key=lambda latency: latency["p99_ms"])
        results.update({key: best[key] for key in ("p50_ms", "p99_ms", "p999_ms")})
        return results


def alternate(runs, measure, flush="page-cache"):
    """Measures the systems in turn, and prints all runs, the medians and the median of the ratios."""
    done = []
    for number in range(runs):
        busy = os.getloadavg()[0]
        run = {system.name: measure(system) for system in systems(flush)}
        run["ratio"] = {key: round(run["kraft"][key] / run["kafka"][key], 3) for key in run["kraft"]}
        run["load_average_before"] = busy
        done.append(run)
        print(f"run {number + 1}: {json.dumps(run)}", file=sys.stderr, flush=True)
    median = {name: {key: round(statistics.median(run[name][key] for run in done), 3) for key in done[0][name]}
              for name in ("kraft", "kafka", "ratio")}
    print(json.dumps({"runs": done, "median": median}, indent=1))


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--records", type=int, default=300_000)
    parser.add_argument("--seconds", type=int, default=8)
    parser.add_argument("--rounds", type=int, default=8)
    parser.add_argument("--flush", choices=["page-cache", "before-ack"], default="page-cache")
    options = parser.parse_args()
    alternate(options.runs, lambda system: measure(system, options), options.flush)


if __name__ == "__main__":
    main()
