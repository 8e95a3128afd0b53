#!/usr/bin/env python3
"""Compares kraft's group coordinator with Apache Kafka's own classes, in thousands of random sequences.

    tests/interop/groups.py                 # 6,000 sequences
    tests/interop/groups.py --seed 7        # one of them

Build the workspace first (`cargo build --workspace --features kraft-tests/tools`). Needs Java and Maven.
"""

import argparse
import subprocess

from harness import ROOT, compiled

SOURCE = ROOT / "tests/interop/java/KafkaGroups.java"
COMPARER = ROOT / "target/debug/kafka-groups"


def kafka():
    """The command that starts Kafka's coordinator."""
    # The other settings are Kafka's defaults, as in kraft.
    settings = ["group.initial.rebalance.delay.ms=0", "group.consumer.assignment.interval.ms=0"]
    return [*compiled(SOURCE), *settings]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=6_000, help="how many sequences, from seed 0 on")
    parser.add_argument("--seed", type=int, help="only this sequence")
    arguments = parser.parse_args()
    if not COMPARER.exists():
        raise SystemExit(f"{COMPARER} is not there: run `cargo build --workspace --features kraft-tests/tools` first")
    seeds = [0, arguments.seeds] if arguments.seed is None else [arguments.seed, 1]
    command = [COMPARER, *seeds, *kafka()]
    raise SystemExit(subprocess.run([str(part) for part in command], check=False).returncode)


if __name__ == "__main__":
    main()
