#!/usr/bin/env python3
"""Fails if this build of kraft is slower than another one, or needs more memory when idle.

    compare.py target/releases/COMMIT/kraft            all rows, against a build of tests/releases/build.sh
    compare.py OTHER 'write-*' --rounds 40             some rows, for a narrower interval
    compare.py "$KRAFT" --slowed                       must fail: it shows that this machine can tell a fifth

In each round, both builds get new processes and take turns. A row runs until its ratios decide. It passes if their median is
within its limit and their interval is narrow enough, and it is slower if the whole interval is above the limit.

Needs Linux 5.11, a C compiler and an idle machine. Environment: PYTHONPATH=tests, and KRAFT (by default target/release/kraft).
Exit code: 1 if a row is slower or a measurement has failed, 2 for wrong arguments, 3 if the noise leaves a row undecided,
130 after a signal.
"""

import argparse
import fnmatch
import re
import shlex
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field, replace
from pathlib import Path

import harness
from commands import Check, ProduceAndConsume
from programs import built
from results import Origin, Results
from rows import MICROSECONDS, Row, all_rows
from schedule import Schedule, progress
from sizes import QUICK
from systems import BEFORE, KRAFT, System
from verdicts import Estimate, Verdict, judged_rounds

SIZES = replace(QUICK, runs=2, run_s=0.25)
SHARED_ROWS = ("run-true", "start", "idle-memory", "consume-10", "tail-wide", "share-1", "write-single", "write-50",
               "write-pipelined", "commit", "transaction", "batch-16k", "batch-1m")
LIMIT = 1.05
# The commands are compiled for a short install, and not for speed.
OWN_LIMITS = {"produce": 1.2, "consume": 1.2}
FEWEST_ROUNDS = 9
FAILED, UNDECIDED, INTERRUPTED = 1, 3, 130


@dataclass
class Comparison:
    row: Row
    # For each round, the cost of this build and that of the other one.
    costs: list[tuple[float, float]] = field(default_factory=list)

    @property
    def limit(self) -> float:
        return OWN_LIMITS.get(self.row.name, LIMIT)

    def estimate(self) -> Estimate:
        return Estimate.of([own / other for own, other in self.costs])

    def verdict(self) -> Verdict:
        return self.estimate().verdict(self.limit)

    def line(self) -> str:
        estimate, unit = self.estimate(), self.row.unit
        own, other = (f"{statistics.median(costs) * unit.factor:.4g} {unit.name}" for costs in zip(*self.costs, strict=True))
        return (f"{self.row.name:18}{own:>13}{other:>13}{estimate.median:7.2f}  {estimate.low:.2f} to {estimate.high:.2f}"
                f"{self.limit:7.2f}{len(self.costs):8}  {self.verdict()}")


def compared_rows() -> list[Row]:
    records = ProduceAndConsume()
    checker = Check(("quorum", "replica", "controller", "group", "transactions"), states=20_000)
    return [
        *(row for row in all_rows(SIZES) if row.name in SHARED_ROWS),
        Row("produce", "a record of `kraft produce`", records, MICROSECONDS, BEFORE, key="produce"),
        Row("consume", "a record of `kraft consume`", records, MICROSECONDS, BEFORE, key="consume"),
        Row("check", "a state of `kraft check`", checker, MICROSECONDS, BEFORE),
    ]


def fault_of(program: Path) -> str | None:
    """A program that does nothing would be the fastest in some rows."""
    try:
        done = subprocess.run([program.resolve(), "run", "--", "printenv", "KAFKA_BOOTSTRAP_SERVERS"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False)
    except OSError as error:
        return error.strerror
    if done.returncode:
        return f"it ends with {done.returncode} {done.stderr.strip()}".rstrip()
    return None if re.search(r":\d+$", done.stdout.strip()) else "it gives its command no bootstrap servers"


def copy_of(program: Path, folder: Path) -> Path:
    """How a file came into the page cache changes the time of a start, and the memory that a process is charged."""
    folder.mkdir()
    return Path(shutil.copy(program, folder / "kraft"))


def slowed(program: Path) -> Path:
    script = program.with_name("slowed")
    script.write_text(f'#!/bin/sh\nLD_PRELOAD={shlex.quote(str(built("slower.so")))} exec {shlex.quote(str(program))} "$@"\n')
    script.chmod(0o755)
    return script


def measure_round(systems: list[System], comparisons: list[Comparison], origin: Origin) -> None:
    schedule = Schedule(systems, SIZES, Results(SIZES.name), origin, is_quiet=True)
    schedule.measure([comparison.row for comparison in comparisons])
    if schedule.failures:
        sys.exit("\n".join(schedule.failures))
    for comparison in comparisons:
        own, other = (schedule.results.median(comparison.row, name) for name in (KRAFT, BEFORE))
        assert own and other, f"{comparison.row.name} has no cost"
        comparison.costs.append((own, other))


def measure(own: Path, other: Path, comparisons: list[Comparison], fewest_rounds: int) -> None:
    builds, origin, left = [(KRAFT, own), (BEFORE, other)], Origin.now(own, 0), comparisons
    judged = judged_rounds(fewest_rounds)
    for number in range(1, judged[-1] + 1):
        measure_round([System(name, program, {"log.flush": "page-cache"}) for name, program in builds], left, origin)
        # Neither build is always the first.
        builds.reverse()
        if number in judged:
            left = [comparison for comparison in left if comparison.verdict() == Verdict.UNDECIDED]
        if not left:
            return
        progress(f"after round {number}, {len(left)} of {len(comparisons)} rows go on")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    rows = {row.name: row for row in compared_rows()}
    parser.add_argument("other", type=Path, metavar="PROGRAM", help="the other build")
    parser.add_argument("patterns", nargs="*", default=[], metavar="ROW", help=f"names or patterns (default: {', '.join(rows)})")
    parser.add_argument("--rounds", type=int, default=FEWEST_ROUNDS, metavar="N", help="at least (default: %(default)s)")
    parser.add_argument("--slowed", action="store_true", help="let this build waste a fifth more processor time")
    options = parser.parse_intermixed_args()
    for program in (harness.KRAFT, options.other):
        if fault := fault_of(program):
            parser.error(f"`{program} run` fails ({fault}): build it with `cargo build --release` or tests/releases/build.sh")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if unknown := [pattern for pattern in options.patterns if not fnmatch.filter(rows, pattern)]:
        parser.error(f"no row matches '{unknown[0]}': there are {', '.join(rows)}")
    patterns = options.patterns or ["*"]
    comparisons = [Comparison(row) for name, row in rows.items() if any(fnmatch.fnmatch(name, pattern) for pattern in patterns)]

    with tempfile.TemporaryDirectory(prefix="speed-") as folder:
        own, other = copy_of(harness.KRAFT, Path(folder, "a")), copy_of(options.other, Path(folder, "b"))
        measure(slowed(own) if options.slowed else own, other, comparisons, options.rounds)
    print(f"{'row':18}{'this build':>13}{'the other':>13}{'ratio':>7}  {'95 % within':12}{'limit':>7}{'rounds':>8}")
    print(*(comparison.line() for comparison in comparisons), sep="\n")
    verdicts = {comparison.verdict() for comparison in comparisons}
    if Verdict.UNDECIDED in verdicts:
        progress("A row is undecided: it is close to its limit, or the machine is busy. Run it again with more --rounds.")
    sys.exit(FAILED if Verdict.SLOWER in verdicts else UNDECIDED if Verdict.UNDECIDED in verdicts else 0)


if __name__ == "__main__":
    for ending in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, signal.default_int_handler)
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
