#!/usr/bin/env python3
"""The time and the memory of `kraft durability`, and how often its stories lose their record on real processes.

    tests/bench/durability.py [--runs 3] [--demonstrations 10]

It fails if fewer than nine of ten demonstrations of a story lose the record. Environment: KRAFT (the binary).
"""

import argparse
import json
import os
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from harness import KRAFT, KraftUp, run_main

THREE = "--replication-factor 3"
UNCLEAN = "unclean.leader.election.enable=true"
QUESTIONS = [f"{THREE} --set min.insync.replicas=2{more}" for more in ("", " --set log.flush=before-ack")]
STORIES = [f"{THREE} --set min.insync.replicas=2 --acks 1", f"{THREE} --set min.insync.replicas=1", f"{THREE} --set {UNCLEAN}"]
# All five have three replicas, which is the most work.
SETTINGS = [[f"min.insync.replicas={count}"] for count in (1, 2, 3)] + [[f"min.insync.replicas={count}", UNCLEAN] for count in (1, 2)]


def measure(name: str, arguments: list[str], answers: int, runs: int) -> None:
    seconds, processor_seconds, megabytes = [], [], []
    for _ in range(runs):
        began = time.monotonic()
        process = subprocess.Popen([KRAFT, "durability", "--output=json", *arguments], stdout=subprocess.PIPE)
        assert process.stdout
        found = json.load(process.stdout)["answers"]
        _, status, used = os.wait4(process.pid, 0)
        assert status == 0 and [answer["fewest_faults"] for answer in found] == [3] * answers, found
        seconds.append(time.monotonic() - began)
        processor_seconds.append(used.ru_utime + used.ru_stime)
        megabytes.append(used.ru_maxrss // 1000)
    print(f"{name}: {statistics.median(seconds):.1f} s, {statistics.median(processor_seconds):.1f} s of processor time, "
          f"{max(megabytes)} MB", flush=True)


def measure_cluster(runs: int) -> None:
    with KraftUp() as cluster:
        for number in range(1000):
            configs = (f"--config={pair}" for pair in SETTINGS[number % len(SETTINGS)])
            cluster.kraft("topics", "create", f"topic-{number}", "--replication-factor=3", *configs)
        cluster.kraft("wait")
        measure("1,000 topics of five settings", ["-b", cluster.bootstrap], len(SETTINGS), runs)


def loses(story: str) -> bool:
    played = subprocess.run([KRAFT, "durability", "--demonstrate", "--output=json", *story.split()], capture_output=True, check=False)
    if played.returncode != 0:
        print(played.stderr.decode(), flush=True)
        return False
    return bool(json.loads(played.stdout)["answers"][0]["demonstration"]["lost"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--demonstrations", type=int, default=10)
    options = parser.parse_args()
    if options.runs:
        for question in QUESTIONS:
            measure(question, question.split(), 1, options.runs)
        measure_cluster(options.runs)
    for story in STORIES:
        with ThreadPoolExecutor(3) as pool:
            lost = sum(pool.map(loses, [story] * options.demonstrations))
        print(f"{story}: the record is lost in {lost} of {options.demonstrations} demonstrations", flush=True)
        assert 10 * lost >= 9 * options.demonstrations


if __name__ == "__main__":
    run_main(main)
