"""Measures three combined nodes of kraft and of Apache Kafka in turns, for cleaner.py.

Environment: KRAFT and RDKAFKA_LOAD (the programs), INTEROP_CACHE (downloads, by default target/interop).
"""

import json
import os
import pathlib
import statistics
import subprocess
import sys
import time

from harness import KRAFT, ROOT, KraftUp, ProductionKafka

LOAD = pathlib.Path(os.environ.get("RDKAFKA_LOAD", ROOT / "target/release/rdkafka-load")).resolve()


def systems():
    yield KraftUp("--combined", 3)
    yield ProductionKafka(controllers=[1, 2, 3], brokers=[1, 2, 3])


def create(bootstrap, topic):
    """Creates the topic with kraft's command line, which works with both systems, and waits until it is there."""
    deadline = time.monotonic() + 60
    while True:
        done = subprocess.run(
            [str(KRAFT), "topics", "create", topic, "--partitions", "3", "--replication-factor", "3", "--config",
             "min.insync.replicas=2", "--bootstrap-server", bootstrap], capture_output=True, check=False)
        if done.returncode == 0 or b"already exists" in done.stderr:
            return
        if time.monotonic() > deadline:
            raise SystemExit(f"topic {topic}: {done.stderr.decode(errors='replace')}")
        time.sleep(0.5)


def alternate(runs, measure):
    """Measures the systems in turn, and prints all runs, the medians and the median of the ratios."""
    done = []
    for number in range(runs):
        busy = os.getloadavg()[0]
        run = {system.name: measure(system) for system in systems()}
        run["ratio"] = {key: round(run["kraft"][key] / run["kafka"][key], 3) for key in run["kraft"]}
        run["load_average_before"] = busy
        done.append(run)
        print(f"run {number + 1}: {json.dumps(run)}", file=sys.stderr, flush=True)
    median = {name: {key: round(statistics.median(run[name][key] for run in done), 3) for key in done[0][name]}
              for name in ("kraft", "kafka", "ratio")}
    print(json.dumps({"runs": done, "median": median}, indent=1))
