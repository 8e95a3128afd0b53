"""The language of the cases. README.md describes it."""

import dataclasses
import json
import pathlib
import re

from harness.protocol import APIS, versions

REQUEST = re.compile(r"(! )?(?:&(\d) |until (\S+) )?(~?)(\w+) (\S+) (\{.*})(?: -> (.*))?")


@dataclasses.dataclass
class Case:
    title: str
    lines: list
    version: int = 0

    @property
    def key(self):
        return f"{self.title} v{self.version}"

    @property
    def is_alone(self):
        return "alone" in self.lines


def selected(api, text):
    """The versions that `3`, `3-8`, `3-`, `*` or `max` stands for. `old` and `old:0-1` stand for those that Kafka 4 has removed."""
    known = versions(APIS[api]["versions"])
    if text.startswith("old"):
        known, text = versions(APIS[api]["legacy"]["versions"]), text.partition(":")[2] or "*"
    text = {"*": "0-", "max": str(known[-1])}.get(text, text)
    return [it for it in versions(text + "99" * text.endswith("-")) if it in known]


def parse(text):
    """JSON with single quotes, and names without any."""
    def strict(found):
        return json.dumps(json.loads('"' + found[1].replace('"', '\\"') + '"')) if found[2] is None else f'"{found[2]}":'
    return json.loads(re.sub(r"'([^']*)'|(\w+):", strict, text))


def show(value):
    """The inverse of `parse`."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{key}:{show(it)}" for key, it in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(show, value)) + "]"
    return "'" + json.dumps(value)[1:-1].replace('\\"', '"') + "'" if isinstance(value, str) else json.dumps(value)


def sections(name):
    """The titles in a file, each with its lines."""
    found = []
    for line in pathlib.Path(__file__).with_name("cases").joinpath(name).read_text().splitlines():
        if line.startswith("== "):
            found.append((line[3:], []))
        elif line.strip() and not line.startswith("#"):
            found[-1][1].append(line.strip())
    return found


def written(*names):
    for title, lines in (section for name in names for section in sections(name)):
        title, _, repeated = title.partition(" | ")
        for version in selected(*repeated.split()) if repeated else [0]:
            yield Case(title, lines, version)
