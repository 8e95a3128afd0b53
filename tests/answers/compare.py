"""Compares responses, and finds the documented reason for a difference."""

import pathlib
import re
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
ERRORS = dict(re.findall(r'= (-?\d+), "(\w+)";', (ROOT / "model/src/error.rs").read_text())) | {"0": "NONE"}


def differences(kafka, kraft):
    """A line for each field that differs, and one for an element that only one side has."""
    lines, lacking = [], []
    for path in kafka | kraft:
        values = [it.get(path, "-") for it in (kafka, kraft)]
        is_error = path.endswith("rrorCode")
        if values[0] == values[1] or (path.startswith(tuple(lacking)) and not is_error):
            continue
        # One side has an error, whose text is not compared.
        if path.endswith("rrorMessage") and "-" in values:
            continue
        lacking += [path] * (path.endswith("]") and "-" in values)
        one, two = (ERRORS.get(it, it) if is_error else it for it in values)
        lines.append(f"{path}: Kafka {one}, kraft {two}")
    return lines


class Reasons:
    """The entries of differences.toml. Each belongs to a row of docs/compatibility.md."""

    def __init__(self):
        self.entries = tomllib.loads(pathlib.Path(__file__).with_name("differences.toml").read_text()).get("difference", [])
        self.used = set()

    def of(self, title, line, lines):
        """The rows that explain the differing fields, and the fields that none explains."""
        rows, rest = set(), []
        entries = [(at, it) for at, it in enumerate(self.entries)
                   if re.search(it.get("case", ""), title) and re.search(it.get("request", ""), line)]
        entries = [(at, it) for at, it in entries if any(re.search(it.get("if_any", ""), text) for text in lines)]
        for text in lines:
            found = next(((at, it) for at, it in entries if re.search(it.get("field", ""), text)), None)
            if found:
                self.used.add(found[0])
                rows.add(found[1]["row"])
            else:
                rest.append(text)
        return rows, rest

    def faults(self, all_have_run):
        page = (ROOT / "docs/compatibility.md").read_text()
        for at, entry in enumerate(self.entries):
            if f"| {entry['row']} |" not in page:
                yield f"docs/compatibility.md has no row '{entry['row']}'"
            if all_have_run and at not in self.used and not entry.get("is_race"):
                yield f"differences.toml has an entry that explains nothing: {entry}"
