#!/usr/bin/env python3
"""A producer's latency while `kraft balance` copies 450 MB at its default throttle, over that in a quiet cluster.

tests/bench/balance.py [--runs 5]. Environment: KRAFT.
"""

import argparse
import concurrent.futures
import json
import statistics

from harness import KraftUp, run_main


def latency_ms(kafka):
    """The 99th percentile at 1,000 records a second. The producer's own partitions move, too."""
    measured = kafka.kraft("bench", "latency", "live", "--seconds=8", "--warmup=0")
    return json.loads(measured)["latency_ms"]["p99"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=5)
    runs, ratios = parser.parse_args().runs, []
    with KraftUp("--combined=3", "--topic=live:12") as kafka, concurrent.futures.ThreadPoolExecutor() as pool:
        kafka.kraft("bench", "produce", "bulk", "--partitions=24", "--records=60000", "--size=10000")
        kafka.kraft("add", "broker")
        for _ in range(runs):
            kafka.kraft("brokers", "drain", 4, "--throttle=none")
            quiet = latency_ms(kafka)
            balance = pool.submit(kafka.kraft, "balance")
            busy = latency_ms(kafka)
            ratios.append(busy / quiet)
            print(f"{quiet} ms, and {busy} ms while", "; ".join(balance.result().splitlines()[-2:]), flush=True)
    print(f"median ratio {statistics.median(ratios):.2f}")


if __name__ == "__main__":
    run_main(main)
