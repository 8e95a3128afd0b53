#!/usr/bin/env python3
"""The time and the memory of `kraft durability`, and how often its stories lose their record on real processes.

    tests/bench/durability.py [--runs 3] [--demonstrations 1]

It plays the story of each row in the table of docs/durability.md, and fails if one keeps its record.
Environment: KRAFT (the binary).
"""

import argparse
import json
import os
import pathlib
import re
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from harness import KRAFT, KraftUp, run_main

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/durability.md"
UNCLEAN = "unclean.leader.election.enable=true"
QUESTIONS = [f"--replication-factor {replicas} --set min.insync.replicas={rest}"
             for replicas, rest in ((3, "2"), (3, "3"), (4, f"2 --set {UNCLEAN}"), (6, "4 --racks east,west"), (10, "5"))]
# The options for the end of a row's first cell.
OPTIONS = {"": "", ", `acks=1`": "--acks 1", ", unclean elections": f"--set {UNCLEAN}",
           ", flushing": "--set log.flush=before-ack", ", two racks": "--racks east,west"}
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
        assert status == 0 and len(found) == answers, found
        assert all(None not in (answer["data_loss"]["fewest"], answer["fewest_faults"]) for answer in found), found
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


def rows() -> list[str]:
    found = re.findall(r"^\| replication factor (\d+), `(min.insync.replicas=\d+)`(.*?) \|", MANUAL.read_text(), re.MULTILINE)
    assert found, f"{MANUAL} has no table of settings"
    return [f"--replication-factor {replicas} --set {minimum} {OPTIONS[rest]}".strip()
            for replicas, minimum, rest in found]


def loses(story: str) -> bool:
    played = subprocess.run([KRAFT, "durability", "--demonstrate", "--output=json", *story.split()], capture_output=True, check=False)
    if played.returncode != 0:
        print(played.stderr.decode(), flush=True)
        return False
    return bool(json.loads(played.stdout)["answers"][0]["demonstration"]["lost"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--demonstrations", type=int, default=1)
    options = parser.parse_args()
    if options.runs:
        for question in QUESTIONS:
            measure(question, question.split(), 1, options.runs)
        measure_cluster(options.runs)
    stories = rows() * options.demonstrations
    with ThreadPoolExecutor(2) as pool:
        kept = [story for story, is_lost in zip(stories, pool.map(loses, stories), strict=True) if not is_lost]
    print(f"the record is lost in {len(stories) - len(kept)} of {len(stories)} demonstrations", flush=True)
    assert not kept, kept


if __name__ == "__main__":
    run_main(main)
