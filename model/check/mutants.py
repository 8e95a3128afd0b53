#!/usr/bin/env python3
"""Judges a random sample of mechanical mutants by the models, and then by the scenario tests of the crate kraft-model.

cargo-mutants lists the mutants. Each part of the machines has its own sample. All samples are compiled into one program,
in which a variable chooses one of them, so that there is one build and not one for each. Functions that return
`impl Trait` cannot have two bodies, and are left out. A count of states that changes finds no mutant.

A survivor is listed in a file of model/check/results/survivors, as it is printed here, below a comment with the reason. If
the reason begins with "Invisible:", no client and no log can see the change, and the mutant does not count. The exit code is
1 if a survivor has no reason, or if less than 85% of a sample are found.
"""

import argparse
import collections
import functools
import hashlib
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import machines
from machines import ROOT, SOURCE, Verdict

TARGET = ROOT / "target/mutants"
TREE = TARGET / "tree"
LISTS = ROOT / "model/check/results/survivors"
VERSION = "27.1.0"
LEAST_PERCENT = 85
# The scenario tests of a part take a few.
SCENARIO_SECONDS = 30
TITLE = "Mechanical mutants"
HEAD = ("| part | seed | mutants | invisible | found | % | by an invariant | by a condition never met | by an assertion | endless step "
        "| only by a scenario |")


class Part(NamedTuple):
    files: list[str]
    # The families of quick models that judge it.
    models: tuple[str, ...]
    # The modules of scenario tests that judge what these leave.
    scenarios: tuple[str, ...]
    sample: int


# A survivor costs the time of all models that run its function, so the parts with large models have small samples.
PARTS = {
    "coordinators": Part(["group/*", "transaction/*", "cleaner/*"],
                         ("group", "consumers", "migration", "transactions", "cleaner", "share", "streams"),
                         ("group::", "transaction::"), 200),
    "metadata": Part(["metadata/*"], ("metadata", "controller", "balancer", "levels", "outages", "cluster", "damage"), ("metadata::", "controller::"), 60),
    "raft": Part(["raft/*"], ("quorum",), ("raft::", "quorum::"), 60),
    "replica": Part(["replica/*"], ("replica", "damage", "cluster", "mirror", "transactions"), ("replica::",), 60),
    "schemas": Part(["schemas/*"], ("schemas",), ("schemas::",), 60),
    "share": Part(["share/*"], ("share",), ("share::",), 120),
}

# Without a mutant, the program prints those whose functions run. Only models that run one can find it.
SWITCH = """
#[inline]
pub fn is_mutant(id: usize) -> bool {
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    static CHOSEN: std::sync::LazyLock<Option<usize>> = std::sync::LazyLock::new(|| std::env::var("MUTANT").ok()?.parse().ok());
    static HAS_RUN: [AtomicBool; 1 << 16] = [const { AtomicBool::new(false) }; 1 << 16];
    if CHOSEN.is_none() && !HAS_RUN[id].load(Relaxed) {
        HAS_RUN[id].store(true, Relaxed);
        eprintln!("runs {id}");
    }
    *CHOSEN == Some(id)
}
"""


class Mutant(NamedTuple):
    id: int
    # Without the line, so that lists and samples stay the same when code moves.
    name: str
    file: str
    # Where the body of its function begins, and the changed body.
    at: int
    body: str


class Run(NamedTuple):
    """What a model does without a mutant."""

    verdict: Verdict
    mutants: set[int]


def listed_by_tool() -> list[dict[str, Any]]:
    tool = shutil.which("cargo-mutants") or str(TARGET / "bin/cargo-mutants")
    if not os.path.exists(tool):
        install = ["cargo", "install", "--quiet", "--debug", "--locked", f"--root={TARGET}", f"cargo-mutants@{VERSION}"]
        subprocess.run(install, env=machines.cargo_environment(), check=True)
    return list(json.loads(subprocess.check_output([tool, "mutants", "--list", "--json", "-p", "kraft-model"], cwd=ROOT)))


def mutants(files: list[str]) -> Iterator[Mutant]:
    texts = {name: (ROOT / SOURCE / name).read_text() for name in files}
    seen: collections.Counter[str] = collections.Counter()
    for number, entry in enumerate(listed_by_tool()):
        file = os.path.relpath(entry["file"], SOURCE)
        if file not in texts or not entry["function"] or "impl " in entry["function"]["return_type"]:
            continue
        text = texts[file]
        starts = [0, *(found.end() for found in re.finditer("\n", text))]
        begin, end, first, last = (starts[span[side]["line"] - 1] + span[side]["column"] - 1
                                   for span in (entry["span"], entry["function"]["span"]) for side in ("start", "end"))
        at = text.index("{\n", text.index("fn ", first)) + 1
        name = f"{file}: {entry['name'].split(': ', 1)[1]}"
        if entry["genre"] != "FnValue":
            name += f": `{text.splitlines()[entry['span']['start']['line'] - 1].strip()}`"
        seen[name] += 1
        body = text[at:begin] + entry["replacement"] + text[end:last - 1]
        yield Mutant(number, name + (f" ({seen[name]})" if seen[name] > 1 else ""), file, at, body)


def copy_source() -> None:
    for name in subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, text=True).splitlines():
        if name.endswith((".rs", ".toml", "Cargo.lock", ".txt", "docs/configuration.md")) and (ROOT / name).exists():
            (TREE / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, TREE / name)
    with (TREE / SOURCE / "lib.rs").open("a") as library:
        library.write(SWITCH)


def plant(chosen: list[Mutant], files: list[str]) -> dict[tuple[str, int], Mutant]:
    """Writes the mutants into the copy. Returns the mutant of each line that is one's."""
    owners: dict[tuple[str, int], Mutant] = {}
    for file in files:
        text, written, done = (ROOT / SOURCE / file).read_text(), "", 0
        for mutant in sorted((it for it in chosen if it.file == file), key=lambda it: it.at):
            written += text[done:mutant.at] + "\n"
            first, done = written.count("\n") + 1, mutant.at
            written += f"if crate::is_mutant({mutant.id}) {{ return {{{mutant.body}}}; }}"
            owners |= {(f"{SOURCE}/{file}", line): mutant for line in range(first, written.count("\n") + 2)}
        (TREE / SOURCE / file).write_text(written + text[done:])
    return owners


def compiling(candidates: list[Mutant], files: list[str]) -> list[Mutant]:
    """Takes out what the compiler refuses, until it refuses nothing."""
    command = ["cargo", "check", "--quiet", "-p", "kraft-model", "--message-format=short", f"--target-dir={TARGET}"]
    while True:
        owners = plant(candidates, files)
        checked = subprocess.run(command, cwd=TREE, env=machines.cargo_environment(RUSTFLAGS="--cap-lints=allow"),
                                 capture_output=True, text=True, check=False)
        if checked.returncode == 0:
            return candidates
        errors = re.findall(r"^(\S+\.rs):(\d+):\d+: error", checked.stderr, re.MULTILINE)
        refused = {owners.get((file, int(line))) for file, line in errors} - {None}
        if not refused:
            sys.exit(f"{checked.stderr}\nno mutant explains these errors in {TREE}")
        candidates = [it for it in candidates if it not in refused]


def unchanged(program: pathlib.Path, model: str) -> Run:
    ran = subprocess.run([program, model], capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        sys.exit(f"{model} does not hold without a mutant: {ran.stdout}")
    return Run(Verdict.of(ran.stdout), {int(it) for it in re.findall(r"^runs (\d+)$", ran.stderr, re.MULTILINE)})


def judged(program: pathlib.Path, mutant: Mutant, normal: Verdict) -> str | None:
    """How one model finds the mutant. It may have endlessly many states, which does not count."""
    command = [str(program), "--states", str(3 * normal.steps + 10_000), normal.model]
    with subprocess.Popen(command, env=os.environ | {"MUTANT": str(mutant.id), "RUST_BACKTRACE": "0"},
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        seconds = int(20 * normal.seconds) + 10
        resource.prlimit(process.pid, resource.RLIMIT_CPU, (seconds, seconds + 1))
        resource.prlimit(process.pid, resource.RLIMIT_AS, (6 << 30, 6 << 30))
        output, errors = process.communicate()
    if output:
        said = Verdict.of(output).said
        return None if said in ("holds", "incomplete") else said
    if process.returncode == -signal.SIGXCPU or re.search("memory allocation|overflowed its stack", errors):
        return "endless: a step does not end"
    if "panicked at" not in errors:
        sys.exit(f"{normal.model} has ended with {process.returncode} and no verdict on {mutant.name}\n{errors}")
    return "panic: " + " ".join(errors.split())[:160]


def failed_test(tests: pathlib.Path, modules: tuple[str, ...], mutant: Mutant | None) -> str | None:
    variables = os.environ | {"RUST_BACKTRACE": "0"} | ({"MUTANT": str(mutant.id)} if mutant else {})
    with subprocess.Popen([tests, "--test-threads=1", *modules], cwd=TREE / "model", env=variables, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True) as process:
        resource.prlimit(process.pid, resource.RLIMIT_CPU, (SCENARIO_SECONDS, SCENARIO_SECONDS + 1))
        resource.prlimit(process.pid, resource.RLIMIT_AS, (6 << 30, 6 << 30))
        output, _ = process.communicate()
    # A test that has ended its process has no result.
    failed = re.search(r"^test (\S+) \.\.\. (FAILED|$)", output, re.MULTILINE)
    if process.returncode != 0 and not failed:
        sys.exit(f"the scenario tests have ended with {process.returncode}, and none has failed\n{output}")
    return f"scenario: {failed[1]}" if failed else None


def failed_scenario(programs: list[pathlib.Path], modules: tuple[str, ...], mutant: Mutant | None) -> str | None:
    return next(filter(None, (failed_test(tests, modules, mutant) for tests in programs)), None)


def finder(program: pathlib.Path, tests: list[pathlib.Path], part: Part, mutant: Mutant, runs: list[Run]) -> str | None:
    for run in runs:
        if mutant.id in run.mutants and (said := judged(program, mutant, run.verdict)):
            sys.stderr.write(f"{mutant.name}\n    {run.verdict.model}: {said}\n")
            return said
    said = failed_scenario(tests, part.scenarios, mutant)
    sys.stderr.write(f"{mutant.name}\n    {said or 'survives'}\n")
    return said


def row(part: str, results: dict[Mutant, str | None], reasons: dict[str, str], seed: int) -> tuple[str, list[str]]:
    """The row of a part in the page of results, and what is wrong."""
    kinds = collections.Counter(said.partition(":")[0] for said in results.values() if said)
    survivors = sorted(mutant.name for mutant, said in results.items() if not said)
    invisible = sum(reasons.get(name, "").startswith("Invisible:") for name in survivors)
    percent = 100 * kinds.total() // max(len(results) - invisible, 1)
    ways = [kinds[way] for way in ("violated", "never met", "panic", "endless", "scenario")]
    cells = [part, seed, len(results), invisible, kinds.total(), f"**{percent}**", *ways]
    faults = [f"{name}\n    survives: add an invariant or a scenario test, or list it in {LISTS.relative_to(ROOT)}"
              for name in survivors if name not in reasons]
    faults += [f"less than {LEAST_PERCENT}% of {part} are found"] * (percent < LEAST_PERCENT)
    for name in sorted(mutant.name for mutant, said in results.items() if said and mutant.name in reasons):
        print(f"found, so remove it from its list: {name}", file=sys.stderr)
    return f"| {' | '.join(map(str, cells))} |", faults


def record(rows: dict[str, str]) -> None:
    """Keeps the rows of the other parts."""
    section = machines.PAGE.read_text().partition(f"## {TITLE}\n")[2].partition("\n## ")[0]
    rows = {line.split()[1]: line for line in section.splitlines() if line.startswith("| ")} | rows
    machines.write_section(TITLE, "\n".join([
        "`mutants.py --record` writes this table; [survivors](survivors) has the reasons. Invisible mutants do not count.\n",
        HEAD, "|" + " --- |" * 11, *(rows[part] for part in PARTS if part in rows)]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="default: all")
    parser.add_argument("--files", nargs="+", type=machines.file_pattern, default=["*"], help="only these, in model/src")
    parser.add_argument("--sample", type=machines.positive, help="how many mutants of each part")
    parser.add_argument("--seed", type=int, default=1, help="chooses the samples")
    parser.add_argument("--jobs", type=machines.positive, default=os.cpu_count(), help="mutants at once")
    parser.add_argument("--record", action="store_true", help="write the result into model/check/results/proof.md")
    asked = parser.parse_args()
    if asked.record and (asked.files != ["*"] or asked.sample):
        parser.error("--record needs whole parts, and their own samples")
    files_of = {part: [it for it in machines.files(PARTS[part].files) if machines.matches(it, asked.files)]
                for part in asked.parts}
    files, reasons = sorted(it for own in files_of.values() for it in own), machines.reasons(LISTS)

    shuffled = sorted(mutants(files), key=lambda it: hashlib.sha256(f"{asked.seed} {it.name}".encode()).digest())

    def first(candidates: list[Mutant], factor: int) -> dict[str, list[Mutant]]:
        return {part: [it for it in candidates if it.file in own][:factor * (asked.sample or PARTS[part].sample)]
                for part, own in files_of.items()}

    copy_source()
    # Between a third and a half of the mutants do not compile.
    viable = compiling([it for own in first(shuffled, 3).values() for it in own], files)
    samples = {part: own for part, own in first(viable, 1).items() if own}
    if not samples:
        sys.exit("no mutant of the sample compiles: choose more files, or a larger --sample")
    plant([it for own in samples.values() for it in own], files)
    program = machines.build(TREE, TARGET, RUSTFLAGS="--cap-lints=allow")
    tests = machines.build_scenarios(TREE, TARGET, RUSTFLAGS="--cap-lints=allow")

    quick, faults = subprocess.check_output([program, "--list"], text=True).split(), []
    baseline = functools.cache(functools.partial(unchanged, program))
    print(HEAD)
    for part, sample in samples.items():
        if failed := failed_scenario(tests, PARTS[part].scenarios, None):
            sys.exit(f"{failed} fails without a mutant")
        with ThreadPoolExecutor(asked.jobs) as pool:
            runs = pool.map(baseline, [it for it in quick if it.startswith(PARTS[part].models)])
            find = functools.partial(finder, program, tests, PARTS[part], runs=sorted(runs, key=lambda run: run.verdict.seconds))
            results = dict(zip(sample, pool.map(find, sample), strict=True))
        text, wrong = row(part, results, reasons, asked.seed)
        print(text, flush=True)
        faults += wrong
        if asked.record:
            record({part: text})
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
