#!/usr/bin/env python3
"""The speed of kraft beside that of Apache Kafka, the floor and fake brokers, and how its costs grow.

The floor (c/floor.c) makes only the system calls that no broker can avoid. The systems take turns, and get the same
requests. Prints the medians of the servers' processor time, of throughput and of latency as ratios, with each row's target.

    run.py                                            everything: hours, and 11 GB in TMPDIR
    run.py --quick --systems kraft,floor              all rows at small sizes, in a few minutes
    run.py 'write-*' --systems kraft --before OLD     did a change help?
    run.py tail-wide --systems kraft --perf FOLDER    where does the time go? Then: perf report -i FOLDER/tail-wide.data
    run.py 'batch-*' --results FILE                   measures some rows, and keeps them with those in FILE
    run.py --page --warm 30 --record                  measures the rows of docs/measured.md, and writes that page
    run.py --results FILE --no-run --record           writes all rows of FILE into tests/bench/README.md

Needs Linux 5.11, glibc 2.35, a C compiler and an idle machine. Kafka needs Java, and Maven, which downloads it. The rows
`whole-*` need these, Go, and Python's venv.
Environment: KRAFT (by default target/release/kraft), INTEROP_CACHE (Kafka's jars), TMPDIR (the logs), CC, CFLAGS.
Exit code: 1 if a measurement has failed, 2 for wrong arguments, 3 if a target is missed and --check is given.
"""

import argparse
import fnmatch
import resource
import shutil
import sys
from dataclasses import replace
from pathlib import Path

import harness
from page import ALL_ROWS_PAGE, LINES, PAGE, record_all_rows, record_page
from results import Origin, Results
from rows import Row, all_rows
from schedule import Schedule, progress
from sizes import FULL, QUICK, Sizes
from systems import BEFORE, FAKE, FLOOR, KAFKA, KRAFT, RELEASE, RELEASE_COMMIT, System
from tables import Tables

SYSTEMS = [KRAFT, KAFKA, FLOOR, FAKE]
RELEASE_BUILD = harness.ROOT / f"target/releases/{RELEASE_COMMIT}/kraft"
FAILED, MISSED = 1, 3


class WrongArguments(Exception):
    """With what to do instead."""


def command_line() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("patterns", nargs="*", metavar="ROW", help="names of rows, or patterns such as 'tail-*' (default: all)")
    add("--page", action="store_true", help="choose the rows of docs/measured.md")
    add("--list", action="store_true", help="print the rows and the systems that run them")
    add("--systems", default=",".join(SYSTEMS), metavar="NAMES", help="some of %(default)s (default: all)")
    add("--before", type=Path, metavar="PROGRAM", help="another build of kraft, which runs all rows, too")
    add("--release", type=Path, metavar="PROGRAM", default=RELEASE_BUILD if RELEASE_BUILD.exists() else None,
        help=f"for the rows over {RELEASE_COMMIT} (default: what `tests/releases/build.sh {RELEASE_COMMIT}` has built, if any)")
    add("--quick", action="store_true", help="small sizes and short runs, for which the targets are only a hint")
    add("--runs", type=int, metavar="N", help=f"for each median (default: {FULL.runs}, with --quick {QUICK.runs})")
    add("--warm", type=float, default=120, metavar="SECONDS",
        help="the longest warm-up of Kafka for a row; it ends when the JVM's compilers are quiet (default: %(default)s)")
    add("--perf", type=Path, metavar="FOLDER",
        help="profile kraft in one more run of each row; for names of functions, build with CARGO_PROFILE_RELEASE_STRIP=none")
    add("--check", action="store_true", help="fail if a ratio that was measured misses its target")
    add("--results", type=Path, metavar="FILE", help="keep all samples in this JSON file; rows that do not run now stay in it")
    add("--no-run", action="store_true", help="measure nothing, and use what --results has")
    add("--record", action="store_true",
        help="for the build of `cargo install`: replace the tables of tests/bench/README.md with all rows of this run and of "
             "--results, and the figures of docs/measured.md if one run has measured all of them")
    return parser


def chosen_rows(patterns: list[str], sizes: Sizes) -> list[Row]:
    rows = all_rows(sizes)
    for pattern in patterns:
        if not fnmatch.filter([row.name for row in rows], pattern):
            raise WrongArguments(f"no row matches '{pattern}': --list prints them")
    return [row for row in rows if any(fnmatch.fnmatch(row.name, pattern) for pattern in patterns or ["*"])]


def chosen_systems(options: argparse.Namespace) -> list[System]:
    names = options.systems.split(",")
    if unknown := [name for name in names if name not in SYSTEMS]:
        raise WrongArguments(f"there is no system '{unknown[0]}': choose from {', '.join(SYSTEMS)}, or use --before")
    if KAFKA in names and not shutil.which("java"):
        raise WrongArguments("Kafka needs Java: install it, or use --systems kraft,floor")
    systems = [System(name, harness.KRAFT if name == KRAFT else None) for name in dict.fromkeys(names)]
    others = {BEFORE: options.before, RELEASE: options.release}
    systems += [System(name, program.resolve()) for name, program in others.items() if program]
    for system in systems:
        if system.program and not shutil.which(system.program):
            hint = "run `cargo build --release`, or set KRAFT" if system.name == KRAFT else f"correct --{system.name}"
            raise WrongArguments(f"{system.program} is no program: {hint}")
    return systems


def earlier_results(file: Path | None, sizes: Sizes) -> Results:
    if not file or not file.exists():
        return Results(sizes.name)
    try:
        results = Results.read(file)
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise WrongArguments(f"{file} has no results of this benchmark ({error}): name another file") from error
    if results.scale != sizes.name:
        raise WrongArguments(f"{file} has results at {results.scale} size, and these are {sizes.name}: name another file")
    return results


def check_options(options: argparse.Namespace) -> None:
    if options.runs is not None and options.runs < 1:
        raise WrongArguments("--runs must be at least 1")
    if options.record and options.quick:
        raise WrongArguments("--record is for figures at full size: leave out --quick")
    if options.no_run and not (options.results and options.results.exists()):
        raise WrongArguments("--no-run needs --results with the file of an earlier run")
    if options.results and not options.results.parent.is_dir():
        raise WrongArguments(f"the folder of --results, {options.results.parent}, does not exist: create it")
    if options.perf and not shutil.which("perf"):
        raise WrongArguments("--perf needs Linux's perf: install it")


def measure(schedule: Schedule, rows: list[Row]) -> None:
    # Groups have a connection for each member, and Kafka has descriptors for each partition.
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    if schedule.profiles:
        schedule.profiles.mkdir(parents=True, exist_ok=True)
    schedule.measure(rows)


def benchmark(options: argparse.Namespace) -> int:
    check_options(options)
    sizes = QUICK if options.quick else FULL
    sizes = replace(sizes, runs=options.runs or sizes.runs)
    rows = chosen_rows([*options.patterns, *(LINES if options.page else [])], sizes)
    if options.list:
        for row in rows:
            print(f"{row.name:20} {row.title} ({', '.join(it for it in row.workload.systems if it != BEFORE)})")
        return 0
    results = earlier_results(options.results, sizes)
    failures: list[str] = []
    if not options.no_run:
        systems = chosen_systems(options)
        origin = Origin.now(next((it.program for it in systems if it.name == KRAFT), None), options.warm)
        measure(Schedule(systems, sizes, results, origin, options.perf, options.results, failures), rows)
    print(Tables(results, rows).text())
    if missed := [row.name for row in rows if results.is_missed(row)]:
        print(f"\nTargets missed: {', '.join(missed)}")
    if unjudged := [row.name for row in rows if row.target and results.verdict(row).ratio is None]:
        print(f"\nNo ratio, because a system has not run: {', '.join(unjudged)}")
    for failure in failures:
        progress(f"failed: {failure}")
    if options.record and failures:
        progress("nothing is recorded, because a measurement has failed")
    elif options.record:
        record_all_rows(results, all_rows(sizes))
        progress(f"wrote {ALL_ROWS_PAGE}")
        is_written = record_page(results, all_rows(sizes))
        progress(f"wrote {PAGE}" if is_written else f"{PAGE} is unchanged, because its rows are not all of one run: use --page")
    return FAILED if failures else MISSED if missed and options.check else 0


def main() -> None:
    parser = command_line()
    try:
        sys.exit(benchmark(parser.parse_args()))
    except WrongArguments as error:
        parser.error(str(error))


if __name__ == "__main__":
    harness.run_main(main)
