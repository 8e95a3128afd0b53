#!/usr/bin/env python3
"""Lists the branches of the machines that neither a state of the models nor a scenario test reaches.

The models are the quick ones, and the smaller ones of the full tier. The tests are those of the crate kraft-model.

A branch is each outcome of a condition (`if`, `while`, `let else`, a guard, an operand of `&&` and `||`), each arm of a
`match`, and each early return by `?`. A question for a named bug (`injects`) is none.

It also lists the public functions of all model/src that neither calls: each `pub fn`, and each method of the crate's own traits.

A branch or function that neither should reach is listed in a file of model/check/results/unreached, as it is printed here after its line, below a
comment with the reason. `trace/*.rs *: is never called` lists all functions of these files. The exit code is 1 if something is
neither reached nor listed, or if a model does not hold. With all models it is also 1 if something listed is reached or gone, or
if less than 95% of the branches are reached.

Needs LLVM's tools in the compiler's version: `rustup component add llvm-tools`, or conda-forge's `rust`.
"""

import argparse
import bisect
import collections
import fnmatch
import functools
import json
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import machines
from machines import ROOT, SOURCE

TARGET = ROOT / "target/reach"
LISTS = ROOT / "model/check/results/unreached"
LEAST_PERCENT = 95
MOST_SECONDS = 35
UNCALLED = ": is never called"

# Where a piece of code begins and ends, in bytes of its file.
Span = tuple[int, int]


class Branch(NamedTuple):
    file: str
    line: int
    # Without the line, so that lists stay right when code moves.
    name: str
    is_reached: bool


@functools.cache
def own_traits() -> set[bytes]:
    texts = (machines.shipped(name).encode() for name in machines.all_files(["*"]))
    return {trait for text in texts for trait in re.findall(rb"^pub trait (\w+)", text, re.MULTILINE)}


class Counts:
    """How often the pieces of one file have run, in all instances of its generic functions together."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.text = machines.shipped(name).encode()
        self.lines = [0, *(found.end() for found in re.finditer(b"\n", (ROOT / SOURCE / name).read_bytes()))]
        self.regions: collections.Counter[Span] = collections.Counter()
        self.outcomes: collections.Counter[tuple[Span, bool]] = collections.Counter()

    def span(self, entry: list[int]) -> Span:
        return self.lines[entry[0] - 1] + entry[1] - 1, self.lines[entry[2] - 1] + entry[3] - 1

    def add(self, function: dict[str, Any]) -> None:
        for region in function["regions"]:
            self.regions[self.span(region)] += region[4]
        for branch in function["branches"]:
            self.outcomes[self.span(branch), True] += branch[4]
            self.outcomes[self.span(branch), False] += branch[5]

    def line_at(self, at: int) -> int:
        return bisect.bisect_right(self.lines, at)

    def words(self, begin: int, end: int) -> str:
        return " ".join(self.text[begin:end].decode().split())[:80].strip()

    def line_before(self, at: int) -> str:
        return self.words(self.lines[self.line_at(at) - 1], at)

    def conditions(self) -> Iterator[tuple[int, str, int]]:
        for ((begin, end), outcome), count in self.outcomes.items():
            if b"injects(" not in self.text[begin:end]:
                yield begin, f"`{self.words(begin, end)}` is {str(outcome).lower()}", count

    def arms(self) -> Iterator[tuple[int, str, int]]:
        """An arm has run as often as the first region in it. With a guard it is the outcome of a condition."""
        regions, guards = sorted(self.regions), {end for (_, end), _ in self.outcomes}
        for arrow in re.finditer(rb"\s+=>\s", self.text):
            pattern, next_one = self.line_before(arrow.start()), bisect.bisect_left(regions, (arrow.end(), 0))
            if arrow.start() in guards or next_one == len(regions) or "//" in pattern:
                continue
            gap = self.text[arrow.end():regions[next_one][0]]
            subject = self.text[:arrow.start()].rpartition(b"match ")[2].partition(b"{")[0]
            is_bug = pattern in ("true", "false") and b"injects(" in subject
            if b"=>" not in gap and b"}" not in gap and not is_bug:
                yield arrow.start(), f"the arm `{pattern}`", self.regions[regions[next_one]]

    def returns(self) -> Iterator[tuple[int, str, int]]:
        for (begin, end), count in self.regions.items():
            if self.text[begin:end] == b"?":
                yield begin, f"`{self.line_before(begin)}?` returns", count

    def branches(self) -> Iterator[Branch]:
        seen: collections.Counter[str] = collections.Counter()
        for at, what, count in sorted([*self.conditions(), *self.arms(), *self.returns()]):
            if at < len(self.text):
                functions = re.findall(rb"\bfn (\w+)", self.text[:at]) or [b"-"]
                name = f"{self.name} {functions[-1].decode()}: {what}"
                seen[name] += 1
                yield Branch(self.name, self.line_at(at), name + (f" ({seen[name]})" if seen[name] > 1 else ""), count > 0)

    def is_in_own_trait(self, at: int) -> bool:
        """Whether this place is in a public trait of the crate, or in an implementation of one."""
        item = re.findall(rb"^\w.*", self.text[:at], re.MULTILINE)[-1:]
        return any(set(re.findall(rb"(?:^pub trait |\b(?=\w+(?:<.*>)? for ))(\w+)", line)) & own_traits() for line in item)

    def functions(self) -> Iterator[Branch]:
        """A function is called if the first region from its signature on has run."""
        seen: collections.Counter[str] = collections.Counter()
        regions = sorted(self.regions)
        for found in re.finditer(rb"^( *)(pub )?(?:const )?fn (\w+)(?:[^;{]|; \w+\])*\{", self.text, re.MULTILINE):
            if found[2] or (len(found[1]) == 4 and self.is_in_own_trait(found.start())):
                first = regions[bisect.bisect_left(regions, (found.start(), 0)):][:1]
                is_called = any(span[0] <= found.end() and self.regions[span] > 0 for span in first)
                name = f"{self.name} {found[3].decode()}"
                seen[name] += 1
                number = f" ({seen[name]})" if seen[name] > 1 else ""
                yield Branch(self.name, self.line_at(found.start()), name + number + UNCALLED, is_called)


def llvm(tool: str) -> str:
    libraries = subprocess.check_output(["rustc", "--print", "target-libdir"], text=True).strip()
    path = pathlib.Path(libraries).parent / "bin" / tool
    if not path.exists():
        sys.exit(f"{path} is missing: run 'rustup component add llvm-tools', or use conda-forge's rust")
    return str(path)


def instrumented() -> list[pathlib.Path]:
    """Builds the program that explores models, and then those of the tests.

    Counters are slow, so only kraft-model gets them. kraft-check needs the option for the generic code that it compiles.
    The compiler counts branches only with unstable options.
    """
    counted = ["-Cinstrument-coverage", "-Zcoverage-options=branch"]
    flags = {"kraft-model": counted,
             "kraft-check": [*counted, "-Zcrate-attr=feature(coverage_attribute)", "-Zcrate-attr=coverage(off)"]}
    options = [f"--config=profile.dev.package.{name}.rustflags={json.dumps(its)}" for name, its in flags.items()]
    options.append("-Zprofile-rustflags")
    return [machines.build(ROOT, TARGET, *options, RUSTC_BOOTSTRAP="1"),
            *machines.build_scenarios(ROOT, TARGET, *options, RUSTC_BOOTSTRAP="1")]


def smaller_full_models() -> list[str]:
    rows = (line.strip("| ").split(" | ") for line in machines.PAGE.read_text().splitlines())
    return [row[0].strip("`") for row in rows if row[1:2] == ["full"] and float(row[4]) < MOST_SECONDS]


def explore(program: pathlib.Path, patterns: list[str], profiles: pathlib.Path, jobs: int) -> bool:
    """Leaves a profile of each model that holds and has none yet. Returns whether all hold."""
    def run(*arguments: str, profile: str) -> subprocess.CompletedProcess[str]:
        variables = os.environ | {"LLVM_PROFILE_FILE": profile}
        return subprocess.run([program, *arguments], env=variables, stdout=subprocess.PIPE, text=True, check=False)

    def holds(model: str) -> bool:
        profile, unfinished = profiles / f"{model}.profraw", profiles / f"{model}.unfinished"
        if profile.exists():
            return True
        ran = run(model, profile=str(unfinished))
        print(ran.stdout, end="", file=sys.stderr)
        if ran.returncode == 0:
            unfinished.rename(profile)
        return ran.returncode == 0

    listed = run("--list", *patterns, profile=os.devnull)
    if listed.returncode != 0:
        sys.exit(listed.returncode)
    with ThreadPoolExecutor(jobs) as pool:
        return all(list(pool.map(holds, listed.stdout.split())))


def run_tests(program: pathlib.Path) -> pathlib.Path:
    """Returns their profile."""
    profile = TARGET / f"{program.name}.profraw"
    subprocess.run([program, "--quiet"], cwd=ROOT / "model", env=os.environ | {"LLVM_PROFILE_FILE": str(profile)},
                   stdout=sys.stderr, check=True)
    return profile


def measured(programs: list[pathlib.Path], profiles: list[pathlib.Path], files: list[str]) -> list[Counts]:
    merged = TARGET / "all.profdata"
    subprocess.run([llvm("llvm-profdata"), "merge", "-sparse", *profiles, "-o", merged], check=True)
    counts = {f"{SOURCE}/{name}": Counts(name) for name in files}
    command = [llvm("llvm-cov"), "export", "--skip-expansions", f"--instr-profile={merged}", *(f"--object={it}" for it in programs)]
    exported = subprocess.check_output([*command, "--sources", *(str(ROOT / path) for path in counts)])
    for function in json.loads(exported)["data"][0]["functions"]:
        if of_file := counts.get(os.path.relpath(ROOT / function["filenames"][0], ROOT)):
            of_file.add(function)
    return list(counts.values())


def entry_of(function: Branch, listed: dict[str, str]) -> str | None:
    """The line of the lists that names this function, or its file."""
    return next((entry for entry in listed if entry.endswith(UNCALLED) and fnmatch.fnmatchcase(function.name, entry)), None)


def table(branches: list[Branch], by_models: set[str], listed: dict[str, str]) -> str:
    rows = ["| machine | branches | reached by models | % | by models or tests | % | not reached, with a reason |", "|" + " --- |" * 7]
    parts = {machine: [it for it in branches if it.file.startswith(machine + "/")] for machine in machines.MACHINES}
    for name, part in {**parts, "all": branches}.items():
        if part:
            counts = [sum(it.name in by_models for it in part), sum(it.is_reached for it in part)]
            reached = " | ".join(f"{count:,} | {100 * count / len(part):.1f}" for count in counts)
            explained = sum(not it.is_reached and it.name in listed for it in part)
            rows.append(f"| {name} | {len(part):,} | {reached} | {explained} |")
    return "\n".join(rows)


def summary(functions: list[Branch], listed: dict[str, str]) -> str:
    called = sum(function.is_reached for function in functions)
    explained = sum(not function.is_reached and entry_of(function, listed) is not None for function in functions)
    return (f"Models or tests call {called:,} of the {len(functions):,} public functions in `model/src`, and {explained:,} others "
            "are listed with a reason.")


def faults_of_all(branches: list[Branch], functions: list[Branch], listed: dict[str, str]) -> Iterator[str]:
    """What only a run of all models over all files can show."""
    unreached = {it.name for it in branches if not it.is_reached}
    used = {entry_of(function, listed) for function in functions if not function.is_reached}
    for name in listed.keys() - unreached - used:
        yield f"reached or gone, so remove it from its list: {name}"
    if 100 * len(unreached) > (100 - LEAST_PERCENT) * len(branches):
        yield f"less than {LEAST_PERCENT}% of the branches are reached"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--models", nargs="+", default=["*"], help="such as 'group*' or consumers-late")
    parser.add_argument("--files", nargs="+", type=machines.file_pattern, default=["*"], help="in model/src, such as 'group/*'")
    parser.add_argument("--jobs", type=machines.positive, default=os.cpu_count(), help="models at once")
    parser.add_argument("--keep", action="store_true", help="models that have held with the same build count, and do not run again")
    parser.add_argument("--record", action="store_true", help="write the table into model/check/results/proof.md")
    asked = parser.parse_args()
    is_all = asked.models == ["*"] and asked.files == ["*"]
    files = machines.files(asked.files)
    if asked.record and not is_all:
        parser.error("--record needs all models and files")
    listed = machines.reasons(LISTS)
    llvm("llvm-cov")

    commit, (program, *tests) = machines.commit(), instrumented()
    profiles = TARGET / "profiles"
    profiles.mkdir(exist_ok=True)
    for profile in profiles.glob("*.profraw"):
        if not asked.keep or profile.stat().st_mtime < program.stat().st_mtime:
            profile.unlink()
    models = ["*", *smaller_full_models()] if asked.models == ["*"] else asked.models
    faults = [] if explore(program, models, profiles, asked.jobs) else ["a model does not hold"]
    of_models = list(profiles.glob("*.profraw"))
    by_models = {it.name for of_file in measured([program], of_models, files) for it in of_file.branches() if it.is_reached}
    counts = measured([program, *tests], [*of_models, *map(run_tests, tests)], machines.all_files(asked.files))
    branches = [branch for of_file in counts if of_file.name in files for branch in of_file.branches()]
    functions = [function for of_file in counts for function in of_file.functions()]

    missing = [it for it in branches if not it.is_reached and it.name not in listed]
    missing += [function for function in functions if not function.is_reached and not entry_of(function, listed)]
    for branch in missing:
        print(f"{branch.line:4} {branch.name}")
    results = f"{table(branches, by_models, listed)}\n\n{summary(functions, listed)}"
    print(results)
    if missing:
        faults.append(f"{len(missing)} branches or functions are not reached: extend a model or a test, or list them in {LISTS.relative_to(ROOT)}")
    if is_all:
        faults += sorted(faults_of_all(branches, functions, listed))
    if asked.record:
        machines.write_section("Branches that the models reach", f"`reach.py --record` has written this table for commit {commit}; "
                               f"[unreached](unreached) has the reasons.\n\n{results}")
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
