#!/usr/bin/env python3
"""A cluster under load beside 20 busy loops, whose nodes are stopped together now and then, suspects nobody and moves no leader.

    tests/bench/busy_machine.py [--minutes 30]

Environment: KRAFT (the binary).
"""

import argparse
import json
import random
import re
import signal
import subprocess
import sys
import time
from typing import Any

from harness import KRAFT, Kraft, eventually, run_main

BUSY_LOOPS = 20
STOP_S = 20
BETWEEN_STOPS_S = (40, 160)
TOPIC = "load"
ALARM = re.compile("is fenced|is suspected|sends its clients")


def leaders(cluster: Kraft) -> list[Any]:
    [topic] = json.loads(cluster.kraft("topics", "describe", TOPIC, "--output", "json"))
    return [(partition["leader"], partition["leader_epoch"], sorted(partition["isr"])) for partition in topic["partitions"]]


def write(producer: "subprocess.Popen[bytes]", seconds: float) -> int:
    """Returns the number of records."""
    assert producer.stdin
    end, count = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        producer.stdin.writelines(b"%d:%s\n" % (key, b"x" * 100) for key in range(20))
        producer.stdin.flush()
        count += 20
        time.sleep(0.02)
    return count


def stop_together(cluster: Kraft) -> None:
    for node in cluster.ids:
        cluster.signal(node, signal.SIGSTOP)
    time.sleep(STOP_S)
    for node in cluster.ids:
        cluster.signal(node, signal.SIGCONT)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=30)
    options = parser.parse_args()
    with Kraft(controllers=[1, 2, 3], brokers=[4, 5, 6]) as cluster:
        cluster.kraft("topics", "create", TOPIC, "--partitions", 12, "--replication-factor", 3)
        eventually("the topic is in sync", lambda: all(len(isr) == 3 for _, _, isr in leaders(cluster)))
        before = leaders(cluster)
        started = {node: len(cluster.log(node)) for node in cluster.ids}
        command = [KRAFT, "produce", TOPIC, "--key-separator", ":", "--timeout-ms", "120000", *cluster.target]
        producer = subprocess.Popen([*map(str, command)], stdin=subprocess.PIPE)
        loops = [subprocess.Popen([sys.executable, "-c", "while True: pass"]) for _ in range(BUSY_LOOPS)]
        end, records, stops = time.monotonic() + 60 * options.minutes, 0, 0
        try:
            while time.monotonic() < end:
                records += write(producer, random.uniform(*BETWEEN_STOPS_S))
                stop_together(cluster)
                stops += 1
            records += write(producer, STOP_S)
            producer.communicate()
        finally:
            for process in [producer, *loops]:
                process.kill()
        lines = [line for node in cluster.ids for line in cluster.log(node)[started[node]:].splitlines()]
        alarms = list(filter(ALARM.search, lines))
        assert not alarms, "\n".join(alarms)
        assert leaders(cluster) == before, "leaders or ISRs have changed"
        assert producer.returncode == 0, "the producer has failed"
        print(f"{records:,} records and {stops} stops: nobody was fenced or suspected, and no leader has moved")


run_main(main)
