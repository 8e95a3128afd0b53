#!/usr/bin/env python3
"""Runs applications of the JVM on kraft while nodes are killed, and judges their results (README.md)."""

import argparse
import os
import shutil
import signal
import sys
import time
import traceback

import connect
import frameworks
import group_types
import mirror
import tools
import wire
from jvm import WORK

RECIPES = {
    "wire": wire.answers,
    "moved-partition": frameworks.moved_partition,
    "tools": tools.command_lines,
    "admin": tools.admin,
    "replica-verification": tools.replica_verification,
    "old-clients": frameworks.old_clients,
    "connect": connect.files,
    "debezium": connect.debezium,
    "mirror-maker": mirror.both_ways,
    "streams": frameworks.streams,
    "streams-protocol": group_types.streams_protocol,
    "queues": group_types.queues,
    "flink": lambda: frameworks.flink("2.2.0", "5.0.0-2.2", "INCREMENTING"),
    "flink-pooling": lambda: frameworks.flink("2.2.0", "5.0.0-2.2", "POOLING"),
    "flink-2.0": lambda: frameworks.flink("2.0.0", "4.0.1-2.0", "INCREMENTING"),
    "spark": frameworks.spark,
    "spring": frameworks.spring,
    # They show that these recipes expect what Apache Kafka does.
    "wire-on-kafka": lambda: wire.answers(on_kafka=True),
    "tools-on-kafka": lambda: tools.command_lines(on_kafka=True),
    "admin-on-kafka": lambda: tools.admin(on_kafka=True),
    "streams-protocol-on-kafka": lambda: group_types.streams_protocol(on_kafka=True),
    "queues-on-kafka": lambda: group_types.queues(on_kafka=True),
}


def passes(name):
    folder, began = WORK / name, time.monotonic()
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    os.chdir(folder)
    print(name)
    try:
        RECIPES[name]()
    except (Exception, SystemExit):  # noqa: BLE001 (the other recipes still run)
        traceback.print_exc(file=sys.stdout)
        print(f"{name} FAILED; its logs are in {folder}")
        return False
    print(f"{name} passed in {time.monotonic() - began:.0f} s")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("recipes", nargs="*", metavar="RECIPE", help=f"default: all of {', '.join(RECIPES)}")
    names = parser.parse_args().recipes or list(RECIPES)
    if unknown := [name for name in names if name not in RECIPES]:
        parser.error(f"there is no recipe {unknown[0]}")
    sys.stdout.reconfigure(line_buffering=True)
    # As after Ctrl-C, the processes of the current recipe are ended.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if failed := [name for name in names if not passes(name)]:
        sys.exit(f"failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
