#!/usr/bin/env python3
"""Sends requests to kraft, and compares the responses with those of Apache Kafka (README.md)."""

import argparse
import collections
import concurrent.futures
import json
import lzma
import pathlib
import re
import signal
import sys

from harness import enter_venv

HERE = pathlib.Path(__file__).resolve().parent
enter_venv("answers", "-r", HERE / "requirements.txt")

import generated
import keys
from cases import written
from clusters import LEGACY, QUEUES, prepared
from compare import Reasons, differences
from play import Play

# The number of nodes, whether they have the authorizer, and the cases.
SETUPS = {
    "written": (1, False, lambda: written("topics.txt", "records.txt", "configs.txt", "groups.txt", "transactions.txt")),
    "queues": (1, False, lambda: written("shares.txt", "streams.txt")),
    "generated": (1, False, generated.on_one_node),
    "keys": (1, False, keys.cases),
    "three": (3, False, lambda: [*written("three.txt"), *generated.on_three_nodes()]),
    "authorizer": (1, True, generated.with_the_authorizer),
    "legacy": (1, False, lambda: [*written("legacy.txt"), *keys.legacy_cases(), *generated.on_one_node(generated.legacy_templates)]),
    "legacy-authorizer": (1, True, lambda: [*written("legacy-acls.txt"), *generated.with_the_authorizer(generated.legacy_templates)]),
}
MORE_SETTINGS = {"queues": QUEUES, "legacy": LEGACY, "legacy-authorizer": LEGACY}
THREADS = 6


def ask(system, setup, only):
    """The responses of each case."""
    nodes, has_authorizer, make = SETUPS[setup]
    more = MORE_SETTINGS.get(setup, {})
    with prepared(system, nodes, has_authorizer, more) as cluster, concurrent.futures.ThreadPoolExecutor(THREADS) as threads:
        if (system, setup) == ("kafka", "keys"):
            keys.record(cluster)
        cases = [it for it in enumerate(make(), 1) if re.search(only, it[1].title)]
        assert len({case.key for _, case in cases}) == len(cases), "two cases have the same title"

        def play(numbered):
            number, case = numbered
            return case.key, Play(cluster, number, case.version).play(case)
        answers = dict(threads.map(play, [it for it in cases if not it[1].is_alone]))
        return answers | dict(map(play, [it for it in cases if it[1].is_alone]))


def recording(setup):
    return HERE / f"recorded/{setup}.json.xz"


def judge(setup, expected, found, reasons, counts):
    """Prints each difference without a reason."""
    report, requests = collections.defaultdict(list), set()
    for key, responses in found.items():
        title = key.rpartition(" v")[0]
        if [it[:2] for it in responses] != [it[:2] for it in expected.get(key, [])]:
            sys.exit(f"'{key}' has changed since it was recorded: run {sys.argv[0]} --record {setup}")
        for (line, version, kafka), (_, _, kraft) in zip(expected[key], responses, strict=True):
            line = re.sub(r" \d+-\d+ \{", " {", line) if line.startswith("~") else line
            rows, rest = reasons.of(title, line, differences(kafka, kraft))
            requests.add((title, line))
            counts.update(["responses", "unexplained" if rest else "documented" if rows else "equal"])
            counts.update(f"  {row}" for row in rows)
            if rest:
                report[title, line, tuple(rest)].append(version)
    counts["requests"] += len(requests)
    for (title, line, lines), versions in report.items():
        print(f"== {setup}: {title}\n  {line[:400]}  v{versions}", *(f"      {it[:400]}" for it in lines[:12]), sep="\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("setups", nargs="*", default=list(SETUPS), help=", ".join(SETUPS))
    parser.add_argument("--only", default="", metavar="REGEX", help="the cases with such a title")
    parser.add_argument("--record", action="store_true", help="store Kafka's responses, and compare nothing")
    parser.add_argument("--ask-kafka", action="store_true", help="compare with a running Kafka instead of the recording")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    reasons, counts = Reasons(), collections.Counter()
    for setup in args.setups:
        is_new = args.record and not args.only
        expected = {} if is_new else json.loads(lzma.decompress(recording(setup).read_bytes()))
        if args.record or args.ask_kafka:
            expected |= ask("kafka", setup, args.only)
        if args.record:
            recording(setup).write_bytes(lzma.compress(json.dumps(dict(sorted(expected.items()))).encode()))
        else:
            judge(setup, expected, ask("kraft", setup, args.only), reasons, counts)
    faults = [] if args.record else list(reasons.faults(len(args.setups) == len(SETUPS) and not args.only))
    print(*faults, *(f"{count:7} {what}" for what, count in sorted(counts.items(), reverse=True)), sep="\n")
    sys.exit(bool(faults or counts["unexplained"]))


if __name__ == "__main__":
    main()
