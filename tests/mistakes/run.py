#!/usr/bin/env python3
"""Checks that `kraft run --chaos --strict` finds the mistake of each application, and accuses no corrected twin.

Environment: KRAFT (the program, by default target/release/kraft), INTEROP_CACHE (downloads, by default target/interop).
"""

import argparse
import json
import math
import random
import subprocess
import sys
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import CACHE, KRAFT, ROOT, run, run_main
from harness.paths import existing

HERE = Path(__file__).resolve().parent
OUTPUT = ROOT / "target/mistakes"
# An application that is so much over its time hangs.
GRACE_S = 70
PYTHON = [CACHE / "venv/bin/python", "-u"]
# Where each library is in the cache, and the command of its applications.
LIBRARIES = {
    "confluent-kafka": ("venv/lib/*/site-packages/confluent_kafka", [*PYTHON, HERE / "with_confluent.py"]),
    "aiokafka": ("venv/lib/*/site-packages/aiokafka", [*PYTHON, HERE / "with_aiokafka.py"]),
    "kafkajs": ("kafkajs/node_modules/kafkajs",
                ["env", f"NODE_PATH={CACHE}/kafkajs/node_modules", "node", HERE / "with_kafkajs.js"]),
}

# One of the kinds must be found, with these words in its cure.
Mistake = namedtuple("Mistake", "library kinds cure")
MISTAKES = {
    "acks-one": Mistake("confluent-kafka", ["lost-records"], "acks=all"),
    "slow-poll": Mistake("confluent-kafka", ["slow-member", "poll-interval"], "max.poll.records"),
    "no-close": Mistake("confluent-kafka", ["no-leave"], "close the consumer"),
    "no-abort": Mistake("confluent-kafka", ["open-transaction"], "abort on every path"),
    "read-uncommitted": Mistake("confluent-kafka", ["aborted-read"], "isolation.level=read_committed"),
    "misspelt-topic": Mistake("confluent-kafka", ["accidental-topic"], "check the name"),
    "reset-latest": Mistake("aiokafka", ["skipped-by-reset"], "auto.offset.reset=earliest"),
    "seek-to-end": Mistake("aiokafka", ["skipped-by-commit"], "do not seek"),
    "never-commit": Mistake("aiokafka", ["read-again-uncommitted"], "commit offsets"),
    "producer-per-record": Mistake("aiokafka", ["connection-per-record"], "one producer"),
    "no-idempotence": Mistake("kafkajs", ["duplicate-records"], "enable.idempotence=true"),
    "commit-same-offset": Mistake("kafkajs", ["commit-one-short"], "plus one"),
}

# This one makes its mistake every 8 s, and a fault of the coordinator in that time hides it. So it runs twice as long.
SLOW = "slow-poll"

Outcome = namedtuple("Outcome", "name variant is_expected is_accused has_failed faults")


def attempt(name, variant, seed, seconds):
    """Runs one application. Its output and report are kept if the outcome is unexpected."""
    library, kinds, cure = MISTAKES[name]
    seconds *= 2 if name == SLOW else 1
    log, report = (OUTPUT / f"{name}-{variant}-{seed}.{ending}" for ending in ["log", "json"])
    report.unlink(missing_ok=True)
    command = [KRAFT, "run", "--chaos", "--strict", "--seed", seed, "--report-json", report, "--topic", "orders:3", "--",
               "timeout", seconds + GRACE_S, *LIBRARIES[library][1], name, variant, seconds]
    with log.open("w") as file:
        code = subprocess.call([*map(str, command)], stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    written = json.loads(report.read_text()) if report.exists() else {"findings": [], "chaos": {"faults": 0}}
    findings, faults = written["findings"], written["chaos"]["faults"]
    accusations = [it["kind"] for it in findings if it["level"] != "note"]
    has_failed = code != (3 if accusations else 0) or not report.exists()
    is_found = any(it["kind"] in kinds and cure in it["cure"] for it in findings)
    is_expected = not (has_failed or accusations) if variant == "fixed" else code == 3 and is_found
    if is_expected and faults:
        log.unlink()
        report.unlink()
    else:
        print(f"{log}: exit code {code}, {faults} faults, {', '.join(accusations) or 'nothing found'}", file=sys.stderr)
    return Outcome(name, variant, is_expected, bool(accusations), has_failed, faults)


def attempts(name, variant, seed, options):
    """Chaos may miss a mistake. A twin gets no second try."""
    for retry in range(options.retries + 1):
        outcome = attempt(name, variant, seed + retry * 1_000_000, options.seconds)
        if outcome.is_expected or variant == "fixed":
            break
    return outcome


def judge(name, outcomes):
    """The row of one application, and whether it has passed."""
    faulty, twins = ([it for it in outcomes if (it.name, it.variant) == (name, variant)] for variant in ["faulty", "fixed"])
    found, faults = sum(it.is_expected for it in faulty), [it.faults for it in faulty + twins]
    allowed_misses = math.ceil(len(faulty) / 10) if len(faulty) >= 10 else 0
    row = [name, MISTAKES[name].library, f"{found}/{len(faulty)}", f"{sum(it.is_accused for it in twins)}/{len(twins)}",
           str(sum(it.has_failed for it in twins)), f"{min(faults)} to {max(faults)}"]
    return row, len(faulty) - found <= allowed_misses and all(it.is_expected for it in twins) and all(faults)


def print_table(rows):
    rows = [["application", "library", "found", "twins accused", "twins failed", "faults per run"], *rows]
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        print("  ".join(map(str.ljust, row, widths)).rstrip())


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(MISTAKES))
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="of each faulty application (default 1)")
    parser.add_argument("--twin-runs", type=int, default=1, metavar="N", help="of each corrected twin (default 1)")
    parser.add_argument("--retries", type=int, default=0, metavar="N", help="of a run that misses its mistake (default 0)")
    parser.add_argument("--seconds", type=int, default=20, metavar="S", help="of one run (default 20)")
    parser.add_argument("--jobs", type=int, default=4, metavar="J", help="runs at once (default 4)")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), metavar="N",
                        help="of the first run; the others count up (default: a random one)")
    options = parser.parse_args()
    if unknown := set(options.names) - set(MISTAKES):
        parser.error(f"no application {unknown.pop()}: there are {', '.join(MISTAKES)}")
    if min(options.runs, options.twin_runs) < 0 or min(options.runs + options.twin_runs, options.seconds, options.jobs) < 1:
        parser.error("at least one run, one second and one job are needed")
    return options


def main():
    options = parse()
    names = list(dict.fromkeys(options.names or MISTAKES))
    existing(KRAFT)
    for library in {MISTAKES[name].library for name in names}:
        if not any(CACHE.glob(LIBRARIES[library][0])):
            run(ROOT / "tests/interop/run.py", "--install", library)
    OUTPUT.mkdir(parents=True, exist_ok=True)
    runs = [(name, variant) for variant in ["faulty"] * options.runs + ["fixed"] * options.twin_runs for name in names]
    seeds = range(options.seed, options.seed + len(runs))
    with ThreadPoolExecutor(options.jobs) as pool:
        outcomes = list(pool.map(lambda what, seed: attempts(*what, seed, options), runs, seeds))
    rows, passes = zip(*(judge(name, outcomes) for name in names))
    print_table(rows)
    print(f"{sum(passes)} passed, {len(passes) - sum(passes)} failed")
    sys.exit(0 if all(passes) else 1)


if __name__ == "__main__":
    run_main(main)
