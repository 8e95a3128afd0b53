#!/usr/bin/env python3
"""Writes the reference in docs/commands.md from the program's --help: cli/reference.py [--compare]

With --compare nothing is written, and the exit code is 1 if the page differs. KRAFT is the program, by default that of the
last debug build. It also fails if a command, an option or an argument has no description, in Kafka's tools too."""

import argparse
import difflib
import os
import pathlib
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/commands.md"
BEGIN, END = "<!-- reference -->\n", "<!-- end of reference -->"

# An option that so many commands have, with the same description, is described once.
SHARED_FROM = 6


@dataclass(frozen=True)
class Option:
    """An option, an argument or a subcommand: its spelling, and its description."""

    form: str
    text: str

    def name(self) -> str:
        return next(word for word in self.form.split() if word.startswith("--"))


@dataclass
class Command:
    words: list[str]
    about: list[str]
    usage: str
    options: list[Option]
    has_subcommands: bool


def help_of(words: list[str]) -> str:
    # The help shows the values of kraft's variables, and the name by which the program was called.
    environment = {key: value for key, value in os.environ.items() if not key.startswith("KRAFT")}
    program = os.environ.get("KRAFT", ROOT / "target/debug/kraft")
    return subprocess.check_output(["kraft", *words, "--help"], executable=program, env=environment, text=True)


def sections(text: str) -> dict[str, list[Option]]:
    """The entries below each heading of a help, whether their descriptions are beside or below them."""
    found = {}
    for heading, body in re.findall(r"^(\S.*):\n((?: .*\n|\n)+)", text, re.MULTILINE):
        entries = (entry.strip() for entry in re.split(r"^ {2,6}(?=\S)", body, flags=re.MULTILINE))
        parts = (re.split(r"\s{2,}", entry) for entry in entries if entry)
        found[heading] = [Option(form, joined(lines)) for form, *lines in parts]
    return found


def joined(paragraphs: list[str]) -> str:
    text = ""
    for paragraph in paragraphs:
        text += (" " if not text or text.endswith((".", ":")) or paragraph.startswith("[") else ". ") + paragraph.removeprefix("- ")
    return re.sub(r"(\[env: \w+)=\]", r"\1]", text.strip())


def commands(words: list[str]) -> Iterator[Command]:
    """This command, and all below it."""
    about, rest = re.split(r"Usage: (?:kraft )?", help_of(words), maxsplit=1)
    usage, rest = rest.split("\n\n", 1)
    entries = sections(rest)
    below = [entry.form for entry in entries.pop("Commands", []) if entry.form != "help"]
    options = [it for section in entries.values() for it in section if it.form != "-h, --help"]
    paragraphs = [" ".join(paragraph.replace("\\\n", "").split()) for paragraph in about.split("\n\n") if paragraph.strip()]
    subcommands = [command for name in below for command in commands([*words, name])]
    # An option that the subcommands have, too, is described there.
    own = [option for option in options if not any(option in command.options for command in subcommands)]
    yield Command(words, paragraphs, " ".join(usage.split()), own, bool(below))
    yield from subcommands


def escaped(text: str) -> str:
    return re.sub(r"[\\|<*]|(?<=\])\(", r"\\\g<0>", text)


def table(options: list[Option]) -> str:
    forms = (option.form.replace("|", r"\|") for option in options)
    rows = (f"| `{form}` | {escaped(option.text)} |" for form, option in zip(forms, options, strict=True))
    return "\n".join(["| option | meaning |", "|---|---|", *rows])


def section(command: Command, shared: list[Option]) -> Iterator[str]:
    yield f"{'#' * (len(command.words) + 2)} kraft {' '.join(command.words)}"
    yield from map(escaped, command.about)
    if command.has_subcommands and not command.options:
        return
    names = " ".join(option.name() for option in command.options if option in shared)
    yield f"Usage: `{command.usage}`" + (f". Shared options: `{names}`" if names else "")
    own = [it for it in command.options if it not in shared]
    if own:
        yield table(own)


def tools() -> list[Command]:
    """Kafka's tools, which the overview does not list. kafka-run-class has no options of its own."""
    names = set(re.findall(r"^\| `(kafka-[a-z-]+)` \|", (ROOT / "docs/kafka-tools.md").read_text(), re.MULTILINE))
    if not names:
        sys.exit("docs/kafka-tools.md has no table of the tools")
    return [command for name in sorted(names - {"kafka-run-class"}) for command in commands([name])]


def undescribed(every: list[Command]) -> Iterator[str]:
    """A default or a list of values alone is no description."""
    for command in every:
        name = " ".join(["kraft", *command.words])
        if not command.about:
            yield name
        yield from (f"{name} {it.form}" for it in command.options if re.match(r"$|\[|Possible values", it.text))


def reference() -> str:
    subjects = sections(help_of([]))
    every = [command for entries in subjects.values() for entry in entries for command in commands([entry.form])]
    if missing := list(undescribed(every + tools())):
        sys.exit("\n".join(["these have no description in --help; give each a doc comment:", *missing]))
    leaves = (command for command in every if not command.has_subcommands)
    counts = Counter(option for command in leaves for option in command.options if option.form.startswith("-"))
    # Of the descriptions of one name only the most frequent is shared, so that the name is unambiguous.
    by_name = {option.name(): option for option, count in reversed(counts.most_common()) if count >= SHARED_FROM}
    shared = [by_name[name] for name in sorted(by_name)]
    index = (
        f"* {subject}: " + ", ".join(f"[{entry.form}](#kraft-{entry.form})" for entry in entries)
        for subject, entries in subjects.items()
    )
    blocks = ["\n".join(index), "### Shared options", table(shared)]
    return "\n\n".join(blocks + [block for command in every for block in section(command, shared)]) + "\n\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--compare", action="store_true", help="write nothing, and fail if the page differs")
    compare = parser.parse_args().compare
    old = PAGE.read_text()
    new = old.split(BEGIN)[0] + BEGIN + reference() + END + old.split(END)[1]
    if not compare:
        PAGE.write_text(new)
    elif new != old:
        sys.stdout.writelines(difflib.unified_diff(old.splitlines(True), new.splitlines(True), "page", "--help", n=0))
        sys.exit("docs/commands.md differs from the program's --help: run cli/reference.py")


main()
