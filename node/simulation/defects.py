#!/usr/bin/env python3
"""Puts defects back that were fixed, and looks how soon the simulator finds each one.

usage: defects.py [--only NAME,NAME] [--minutes 4] [--built DIR] [--crashes]

Each defects/NAME.patch brings one defect back if the variable KRAFT_DEFECT has its name, so one build has all of them.
The crash tests come first, if they run the patched code. If they find nothing, the simulator runs seeds until one fails that succeeds without the
defect, but not with --crashes. Prints the rows of node/simulation/defects/README.md, and fails if a defect is not found.
Read each reason: a defect also changes the timing of a run, which can uncover another defect.
--minutes are those of two idle cores: the script counts processor time, so other work on the machine changes little.
Builds what is in git's index: "git add" your changes first. --built: a directory of cargo that has such a build already.
"""
import argparse
import itertools
import os
import re

import shutil
import subprocess
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
# Three times as many clusters as with the profile for tests.
PROFILE = "simulation"
# The crash tests, by the beginnings of their names. The others leave something out of the code themselves.
CRASHES = ["faults::a_broker", "faults::files", "no_crash_breaks", "faults::jobs", "faults::a_f", "no_crash_during", "journal::a_disk"]
# The code that they run.
STORAGE = ["node/storage/", "node/src/supervisor/identity"]


def build(target):
    """A copy of the source with all patches, compiled in its own directory."""
    copy, before = target / "source", target / "before"
    subprocess.run(["rm", "-rf", before], check=True)
    if copy.exists():
        copy.rename(before)
    subprocess.run(["git", "checkout-index", "-a", f"--prefix={copy}/"], cwd=ROOT, check=True)
    for patch in sorted((HERE / "defects").glob("*.patch")):
        subprocess.run(["patch", "-p1", "-s", "--fuzz=0", "--no-backup-if-mismatch", "-i", patch], cwd=copy, check=True)
    keep_times(copy, before)
    environment = os.environ | {"CARGO_TARGET_DIR": str(target)}
    # The program is built with the tests of its package.
    command = ["cargo", "test", "--no-run", "--test", "crash", "-p", "kraft-simulation", "--profile", PROFILE]
    subprocess.run(command, cwd=copy, env=environment, check=True)


def keep_times(copy, before):
    """Cargo compiles what is newer than its last build, so files that are the same stay as old as they were."""
    for path in copy.rglob("*"):
        old = before / path.relative_to(copy)
        if path.is_file() and old.is_file() and old.read_bytes() == path.read_bytes():
            shutil.copystat(old, path)


def run(program, defect, *args):
    """Whether it succeeds, and all that it writes."""
    environment = os.environ | {"KRAFT_DEFECT": defect}
    done = subprocess.run([program, *args], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode == 0, done.stdout


def clock():
    """The seconds that two cores need for all programs that have ended."""
    times = os.times()
    return (times.children_user + times.children_system) / 2


def simulate(program, defect, seconds):
    """The first seed that fails because of the defect, and its output."""
    # It finds the defect at once, unless a change has given the seeds other runs.
    recorded = re.findall(rf"`{defect}` \| simulator, seed (\d+)", (HERE / "defects/README.md").read_text())
    end, seeds = clock() + seconds, itertools.chain(map(int, recorded), itertools.count())
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        begin = lambda: (lambda seed: pool.submit(lambda: (seed, run(program, defect, "--seed", str(seed)))))(next(seeds))
        running = {begin() for _ in range(os.cpu_count())}
        while running:
            done, running = wait(running, return_when=FIRST_COMPLETED)
            for seed, (succeeds, output) in (future.result() for future in done):
                if not succeeds and run(program, "", "--seed", str(seed))[0]:
                    again = run(program, defect, "--seed", str(seed))[1]
                    return seed, output, again == output
                if clock() < end:
                    running.add(begin())
    return next(seeds), None, None


def first_line(output):
    lines = [line.strip() for line in output.decode(errors="replace").splitlines() if line.strip()]
    # A crash test ends with a panic, and the simulator ends with the broken promise.
    panics = [after for line, after in zip(lines, lines[1:]) if " panicked at " in line]
    found = panics[-1] if lines[-1].startswith("test result") else lines[-1]
    return found[:160].replace("|", "\\|")


def judge(patch, simulation, crash, seconds):
    """The judge that finds the defect, and its reason."""
    name = patch.stem
    if any(f"+++ b/{path}" in patch.read_text() for path in STORAGE):
        for tests in CRASHES:
            succeeds, output = run(crash, name, tests)
            if not succeeds:
                return "crash tests", first_line(output)
    seed, output, repeats = simulate(simulation, name, seconds) if seconds else (0, None, None)
    if output is None:
        return "not found", f"{seed} seeds"
    return f"simulator, seed {seed}" + ("" if repeats else ", which does not repeat"), first_line(output)


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--only", default="")
    options.add_argument("--minutes", type=float, default=4)
    options.add_argument("--built", type=Path)
    options.add_argument("--crashes", action="store_true")
    options = options.parse_args()
    target = options.built or ROOT / "target" / "defects"
    if not options.built:
        build(target)
    crash = max((target / PROFILE / "deps").glob("crash-*[0-9a-f]"), key=lambda path: path.stat().st_mtime)
    succeeds, output = run(crash, "", *CRASHES)
    if not succeeds:
        raise SystemExit(f"the crash tests fail without a defect:\n{output.decode(errors='replace')}")
    patches = [patch for patch in sorted((HERE / "defects").glob("*.patch")) if not patch.stem.startswith("0-")]
    seconds = 0 if options.crashes else options.minutes * 60
    wanted = [name for name in options.only.split(",") if name]
    if unknown := set(wanted) - {patch.stem for patch in patches}:
        raise SystemExit(f"there is no patch for {', '.join(sorted(unknown))} in {HERE / 'defects'}")
    missed = []
    for patch in patches:
        if not wanted or patch.stem in wanted:
            began, what = clock(), patch.read_text().splitlines()[0].lstrip("# ")
            found_by, reason = judge(patch, target / PROFILE / "kraft-simulation", crash, seconds)
            print(f"| {what} `{patch.stem}` | {found_by} | {clock() - began:.0f} | {reason} |", flush=True)
            missed += [patch.stem] * (found_by == "not found")
    if missed and not options.crashes:
        raise SystemExit(f"not found: {', '.join(missed)}")


if __name__ == "__main__":
    main()
