#!/usr/bin/env python3
"""Asks kraft's authorizer and Apache Kafka's own class the same random questions about random ACLs.

    tests/interop/acls.py                     # 100,000 questions

Build the workspace first (`cargo build --workspace --features kraft-tests/tools`). Needs Java and Maven.
"""

import argparse
import subprocess

from harness import ROOT, compiled

SOURCE = ROOT / "tests/interop/java/KafkaAcls.java"
COMPARER = ROOT / "target/debug/kafka-acls"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--questions", type=int, default=100_000)
    arguments = parser.parse_args()
    if not COMPARER.exists():
        raise SystemExit(f"{COMPARER} is not there: run `cargo build --workspace --features kraft-tests/tools` first")
    command = [COMPARER, arguments.questions, *compiled(SOURCE)]
    raise SystemExit(subprocess.run([str(part) for part in command], check=False).returncode)


if __name__ == "__main__":
    main()
