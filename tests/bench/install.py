#!/usr/bin/env python3
"""Times the README's `cargo install` in a clean copy of a commit: its processor time, and its longest chain of crates.

    tests/bench/install.py [COMMIT] [--jobs 1] [--keep FOLDER]

The chain is the time for which a machine with enough cores would wait. A crate begins when the metadata of its dependencies
is there, and its codegen units compile at the same time. A program also waits for their code. The chain leaves out build
scripts that compile C, which run at the beginning and beside other crates.

To compare two commits, run the script for both at the same time, each with `--jobs 1`. It needs Linux.
"""

import argparse
import functools
import json
import os
import re
import resource
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
SHOWN_CRATES = 12


@dataclass(frozen=True)
class Call:
    """One call of the compiler, as timed_rustc.py has recorded it."""

    package: str
    # These are the endings of file names, by which cargo tells the builds of a crate apart.
    suffix: str
    dependencies: tuple[str, ...]
    is_library: bool
    seconds: float
    seconds_in_parallel: float
    seconds_until_metadata: float


@dataclass(frozen=True, order=True)
class Chain:
    seconds: float = 0
    packages: tuple[str, ...] = ()


def calls_in(times: Path) -> dict[str, Call]:
    calls = {}
    for entry in map(json.loads, times.read_text().splitlines()):
        line = " ".join(entry["command"])
        # Cargo and build scripts also ask the compiler questions.
        if suffix := re.search(r"extra-filename=-(\w+)", line):
            dependencies = tuple(re.findall(r"--extern \S+-(\w+)\.(?:rmeta|rlib|so)", line))
            calls[suffix[1]] = Call(entry["package"], suffix[1], dependencies, "--crate-type lib" in line, entry["seconds"],
                                    entry["seconds_in_parallel"], entry["seconds_until_metadata"])
    return calls


def longest_chain(calls: dict[str, Call]) -> Chain:
    @functools.cache
    def until_start(call: Call) -> Chain:
        until_usable = until_metadata if call.is_library else until_all_code
        return max((until_usable(calls[suffix]) for suffix in call.dependencies), default=Chain())

    def until(call: Call, seconds: float) -> Chain:
        start = until_start(call)
        return Chain(start.seconds + seconds, (*start.packages, call.package))

    def until_metadata(call: Call) -> Chain:
        return until(call, call.seconds_until_metadata if call.is_library else call.seconds_in_parallel)

    @functools.cache
    def until_all_code(call: Call) -> Chain:
        return max([until(call, call.seconds_in_parallel), *(until_all_code(calls[suffix]) for suffix in call.dependencies)])

    return max(map(until_all_code, calls.values()))


def install(commit: str, jobs: int, folder: Path) -> float:
    """Returns the processor time, without that of the wrapper which measures the compiler."""
    source, times = folder / "source", folder / "times.jsonl"
    source.mkdir(parents=True)
    archive = subprocess.run(["git", "archive", commit], cwd=HERE.parents[1], stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "--extract"], cwd=source, input=archive, check=True)
    subprocess.run(["cargo", "fetch", "--quiet", "--locked"], cwd=source, check=True)
    variables = {name: value for name, value in os.environ.items() if not re.match("RUSTC_|RUSTFLAGS|CARGO_(TARGET|PROFILE)", name)}
    variables |= {"RUSTC_WRAPPER": str(HERE / "timed_rustc.py"), "RUSTC_TIMES": str(times)}
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    command = ["cargo", "install", "--quiet", "--locked", "--path=cli", f"--jobs={jobs}", f"--root={folder}"]
    subprocess.run(command, cwd=source, env=variables, check=True)
    wrappers: float = sum(json.loads(line)["seconds_of_wrapper"] for line in times.read_text().splitlines())
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before - wrappers


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", nargs="?", default="HEAD")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), metavar="N", help="for cargo (default: %(default)s)")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="a new folder for the build, its times and bin/kraft")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="install-") as temporary:
        folder = (options.keep or Path(temporary)).resolve()
        seconds = install(options.commit, options.jobs, folder)
        calls, megabytes = calls_in(folder / "times.jsonl"), (folder / "bin/kraft").stat().st_size / 1e6
    chain = longest_chain(calls)
    print(f"{options.commit}: {seconds:.0f} s of processor time, for a program of {megabytes:.1f} MB")
    print(f"the longest chain takes {chain.seconds:.0f} s: {', '.join(chain.packages)}")
    for call in sorted(calls.values(), key=lambda call: -call.seconds)[:SHOWN_CRATES]:
        print(f"{call.seconds:6.0f} s  {call.package}")


if __name__ == "__main__":
    main()
