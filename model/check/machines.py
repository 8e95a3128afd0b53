"""What reach.py and mutants.py share: the files of the machines, and the program that explores models."""

import argparse
import fnmatch
import json
import os
import pathlib
import re
import subprocess
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCE = pathlib.Path("model/src")
PAGE = ROOT / "model/check/results/proof.md"

MACHINES = ["raft", "metadata", "broker", "replica", "coordinator", "group", "share", "transaction", "cleaner", "schemas",
            "repair"]

TESTS = ["*/tests.rs", "*/tests/*"]

# Files in the machines' folders that decide nothing in a step of a machine.
NO_DECISIONS = [
    *TESTS,
    # The checker's own view of a machine.
    "*/checked.rs", "*/projected.rs", "raft/packed/*", "replica/small_log.rs",
    # The forms of events in traces, and of records in logs. Tests with stored bytes and fuzz targets cover them.
    "*/traced.rs", "metadata/conceal.rs", "*/codec/*",
    # The tables and parsers of configuration keys, which are compared with Kafka's.
    "metadata/config/*",
]


class Verdict(NamedTuple):
    """A line of the example `explore`."""

    model: str
    said: str
    states: int
    steps: int
    seconds: float

    @staticmethod
    def of(line: str) -> "Verdict":
        model, said, states, steps, seconds = line.rstrip("\n").split("\t")
        return Verdict(model, said, int(states), int(steps), float(seconds))


def matches(name: str, patterns: list[str]) -> bool:
    return any(fnmatch.fnmatch(name, pattern) for pattern in patterns)


def files(patterns: list[str]) -> list[str]:
    """The files of the machines that match a pattern, relative to model/src."""
    found = (path for machine in MACHINES for path in (ROOT / SOURCE / machine).rglob("*.rs"))
    names = (str(path.relative_to(ROOT / SOURCE)) for path in found)
    return sorted(name for name in names if matches(name, patterns) and not matches(name, NO_DECISIONS))


def all_files(patterns: list[str]) -> list[str]:
    """As `files`, but of all model/src. Only its tests are left out."""
    names = (str(path.relative_to(ROOT / SOURCE)) for path in (ROOT / SOURCE).rglob("*.rs"))
    return sorted(name for name in names if matches(name, patterns) and not matches(name, TESTS))


def commit() -> str:
    """The commit of the code of the machines and the models."""
    def git(*arguments: str) -> str:
        return subprocess.check_output(["git", *arguments, "--", SOURCE, "model/check/src"], cwd=ROOT, text=True).strip()

    return git("log", "-1", "--format=%h", "--abbrev=8") + (" with uncommitted changes" if git("status", "--porcelain") else "")


def file_pattern(argument: str) -> str:
    if not files([argument]):
        raise argparse.ArgumentTypeError(f"no file of a machine in {SOURCE} matches '{argument}'; try one like 'group/*'")
    return argument


def positive(argument: str) -> int:
    if not argument.isdecimal() or int(argument) == 0:
        raise argparse.ArgumentTypeError(f"expected a number from 1 on, not '{argument}'")
    return int(argument)


def shipped(name: str) -> str:
    """The text of a file without its unit tests."""
    return re.split(r"^#\[cfg\(test\)\]\nmod \w+ \{", (ROOT / SOURCE / name).read_text(), flags=re.MULTILINE)[0]


def cargo_environment(**more: str) -> dict[str, str]:
    """Without Clippy, which has seen the original source."""
    return {name: value for name, value in os.environ.items() if name != "RUSTC_WORKSPACE_WRAPPER"} | more


def build(tree: pathlib.Path, target: pathlib.Path, *options: str, **variables: str) -> pathlib.Path:
    """Builds the example `explore` from the source in `tree`."""
    command = ["cargo", "build", "--quiet", "-p", "kraft-check", "--example", "explore", "--target-dir", str(target)]
    if subprocess.run([*command, *options], cwd=tree, env=cargo_environment(**variables), check=False).returncode != 0:
        raise SystemExit(f"cargo cannot build the models in {tree}")
    return target / "debug/examples/explore"


def build_scenarios(tree: pathlib.Path, target: pathlib.Path, *options: str, **variables: str) -> list[pathlib.Path]:
    """Builds the unit tests of model/src and the tests in model/tests/machines, from the source in `tree`."""
    command = ["cargo", "test", "--quiet", "--no-run", "-p", "kraft-model", "--lib", "--test=machines", "--features=check",
               "--message-format=json", f"--target-dir={target}", *options]
    messages = subprocess.check_output(command, cwd=tree, env=cargo_environment(**variables), text=True)
    return sorted(pathlib.Path(found) for line in messages.splitlines() if (found := json.loads(line).get("executable")))


def write_section(title: str, text: str) -> None:
    """Replaces a section of the page of results. A new one stands before the mutations."""
    page, section = PAGE.read_text(), f"## {title}\n\n{text}\n\n"
    old = re.search(rf"^## {title}$.*?(?=^## |\Z)", page, re.MULTILINE | re.DOTALL)
    PAGE.write_text(page.replace(old[0], section) if old else page.replace("## Mutations\n", section + "## Mutations\n"))


def reasons(folder: pathlib.Path) -> dict[str, str]:
    """Reads lists in which a comment gives the reason for the lines below it, up to the next empty line or comment."""
    found: dict[str, str] = {}
    for path in sorted(folder.glob("*.txt")):
        reason, previous = "", ""
        for number, line in enumerate(map(str.strip, path.read_text(errors="replace").splitlines()), 1):
            if not line:
                reason = ""
            elif line.startswith("#"):
                begun = reason if previous.startswith("#") else ""
                reason = f"{begun} {line.lstrip('# ')}".strip()
            elif not re.match(r"\S+\.rs:? ", line):
                raise SystemExit(f"{path}:{number}: '{line}' must begin with '#', or with a file such as group/join.rs")
            elif not reason:
                raise SystemExit(f"{path}:{number}: '{line}' needs a comment with its reason above it")
            elif line in found:
                raise SystemExit(f"{path}:{number}: '{line}' is listed twice")
            else:
                found[line] = reason
            previous = line
    return found
