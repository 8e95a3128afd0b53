#!/usr/bin/env python3
"""Fails if a public item of a release's crates is gone or has another signature: tests/releases/crates.py COMMIT...

Compares rustdoc's JSON for each commit with that for the checkout. Additions are allowed: items, variants, fields and
methods of traits. An item may move, also to another crate of the workspace, if its old path re-exports it. Types in
signatures are compared by their names, and a renamed one by the name under which it is still re-exported.
A line `crate PATH` in exceptions.txt excuses an item.

One rustdoc writes both sides, so most changes of its unstable format do not matter here.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TARGET = ROOT / "target/releases/rustdoc"
# Programs do not depend on these.
TOOLS = {"kraft-tests", "kraft-fuzz", "kraft-simulation"}
# The libraries of the command line that ARCHITECTURE.md calls internal, and those for schemas, whose descriptions do.
INTERNAL = {
    "kraft-admin", "kraft-commands", "kraft-crash", "kraft-docker", "kraft-durability", "kraft-formats", "kraft-local",
    "kraft-output", "kraft-page", "kraft-tools", "kraft-verdict", "kraft-schemas", "kraft-isolation", "kraft-shell",
    "kraft-rare-apis", "kraft-transfer",
}
# They differ between builds, or no caller depends on them.
IGNORED = {"id", "has_body", "is_const", "const", "value", "expr", "is_literal", "default_unstable"}

Json = dict[str, Any]
# The path of an item with its kind, and its signature.
Entry = tuple[str, str]


def documented(checkout: Path) -> dict[str, Json]:
    """rustdoc's JSON of the libraries in a workspace, by their names."""
    flags = {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": "-Zunstable-options --output-format=json --cap-lints=allow"}
    environment = os.environ | flags | {"CARGO_TARGET_DIR": str(TARGET), "RUSTC_WORKSPACE_WRAPPER": ""}

    def cargo(*arguments: str) -> bytes:
        return subprocess.check_output(["cargo", *arguments, "--locked"], cwd=checkout, env=environment)

    packages = json.loads(cargo("metadata", "--no-deps", "--format-version=1"))["packages"]
    libraries = {
        package["name"]: target["name"]
        for package in packages
        for target in package["targets"]
        if "lib" in target["kind"] and package["name"] not in TOOLS | INTERNAL
    }
    chosen = [f"--package={name}" for name in libraries]
    # Checkouts share the dependencies. Cargo would also take the crates of one for those of the other.
    cargo("clean", "--quiet", *chosen)
    cargo("doc", "--quiet", "--no-deps", "--lib", *chosen)
    return {name: json.loads((TARGET / f"doc/{name}.json").read_text()) for name in libraries.values()}


def rendered(value: Any) -> str:
    """A type or a signature as text, without the modules of types and the names of parameters."""
    if isinstance(value, list):
        return ", ".join(rendered(part) for part in value)
    if not isinstance(value, dict):
        return str(value)
    if "path" in value and "id" in value:
        arguments = rendered(value["args"] or "")
        return str(value["path"].split("::")[-1]) + (f"<{arguments}>" if arguments else "")
    if "is_c_variadic" in value:
        inputs = rendered([kind for _name, kind in value["inputs"]])
        return f"({inputs}) -> {rendered(value['output'] or '()')}"
    parts = []
    for key, part in value.items():
        if key in IGNORED or not part or not (text := rendered(part)):
            continue
        # The name of an `impl Trait` parameter is its source text. Its bounds say the same.
        if key == "name" and text.startswith("impl "):
            continue
        is_wrapper = key in {"resolved_path", "primitive", "generic", "type", "angle_bracketed", "args", "sig"}
        parts.append(text if is_wrapper else key if part is True else f"{key}({text})")
    return " ".join(parts)


class Workspace:
    """The public items of all libraries, by each path that leads to them."""

    def __init__(self, checkout: Path) -> None:
        self.crates = documented(checkout)
        self.old_names: dict[str, str] = {}
        self.definitions = {
            (tuple(summary["path"]), summary["kind"]): (crate, crate["index"][number])
            for crate in self.crates.values()
            for number, summary in crate["paths"].items()
            if summary["crate_id"] == 0 and number in crate["index"]
        }

    def items(self) -> dict[str, str]:
        roots = [(crate, crate["index"][str(crate["root"])], name) for name, crate in self.crates.items()]
        entries = [entry for root in roots for entry in self.entries(*root, ())]
        return {self.with_old_names(path): self.with_old_names(signature) for path, signature in entries}

    def with_old_names(self, text: str) -> str:
        return re.sub(r"\w+", lambda word: self.old_names.get(word[0], word[0]), text)

    def entries(self, crate: Json, item: Json, path: str, above: tuple[int, ...]) -> Iterator[Entry]:
        """The item under this path, and everything in it. Modules may re-export each other: `above` ends that."""
        ((kind, inner),) = item["inner"].items()
        if id(item) in above:
            return
        has_members = kind in {"module", "struct", "enum", "union", "trait", "variant", "macro"}
        if has_members:
            signature = {key: inner.get(key) for key in ("generics", "bounds")} if isinstance(inner, dict) else {}
            yield f"{path} ({kind})", rendered(signature)
            yield from self.members(crate, item, path, (*above, id(item)))
        else:
            yield f"{path} ({kind})", rendered(inner)

    def members(self, crate: Json, item: Json, path: str, above: tuple[int, ...]) -> Iterator[Entry]:
        ((_kind, inner),) = item["inner"].items()
        for member in (crate["index"].get(str(number)) for number in member_numbers(inner)):
            if member is None:
                continue
            if "use" in member["inner"]:
                yield from self.reexported(crate, member["inner"]["use"], path, above)
            elif (block := member["inner"].get("impl")) is None:
                yield from self.entries(crate, member, f"{path}::{member['name']}", above)
            elif block["trait"] is None:
                yield from self.members(crate, member, path, above)
            elif is_of_another_type(crate, block, item):
                continue
            elif block["blanket_impl"] is None and not block["is_negative"] and is_stable(block):
                yield f"{path} (impl {rendered(block['trait'])} for {rendered(block['for'])})", ""

    def reexported(self, crate: Json, use: Json, path: str, above: tuple[int, ...]) -> Iterator[Entry]:
        number = str(use["id"])
        summary = crate["paths"].get(number, {"path": [], "kind": "item"})
        found = (crate, crate["index"][number]) if number in crate["index"] else None
        found = found or self.definitions.get((tuple(summary["path"]), summary["kind"]))
        if found is None:
            yield f"{path}::{use['name']} ({summary['kind']})", "of another project"
        elif not use["is_glob"]:
            if found[1]["name"] != use["name"] and {"struct", "enum"} & found[1]["inner"].keys():
                self.old_names[found[1]["name"]] = use["name"]
            yield from self.entries(*found, f"{path}::{use['name']}", above)
        elif id(found[1]) not in above:
            yield from self.members(*found, path, (*above, id(found[1])))


def is_of_another_type(crate: Json, block: Json, item: Json) -> bool:
    """rustdoc lists `impl From<A> for B` under B, and also under A as long as both are in one crate."""
    number = block["for"].get("resolved_path", {}).get("id")
    return number != item["id"] and str(number) in crate["index"]


def is_stable(block: Json) -> bool:
    """Of the traits that the compiler implements, programs rely on these two."""
    return not block["is_synthetic"] or rendered(block["trait"]) in {"Send", "Sync"}


def member_numbers(inner: Any) -> Iterator[int]:
    """The items of a module, a trait or an impl block; the variants, fields and impl blocks of a type."""
    if isinstance(inner, dict):
        for key in ("items", "variants", "fields", "tuple", "impls"):
            yield from (number for number in inner.get(key, []) if number is not None)
        for key in ("kind", "plain", "struct"):
            yield from member_numbers(inner.get(key))


def items_of(commit: str) -> dict[str, str]:
    with tempfile.TemporaryDirectory() as checkout:
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x", "-C", checkout], input=archive, check=True)
        return Workspace(Path(checkout)).items()


def broken(released: dict[str, str], present: dict[str, str]) -> Iterator[str]:
    exceptions = (HERE / "exceptions.txt").read_text().splitlines()
    for item, signature in sorted(released.items()):
        if f"crate {item}" in exceptions:
            continue
        if item not in present:
            yield f"gone: {item}"
        elif present[item] != signature:
            yield f"changed: {item}\n    was {signature}\n    is  {present[item]}"


def main(commits: list[str]) -> int:
    if not commits or commits[0].startswith("-"):
        print(__doc__, file=sys.stderr)
        return 2
    present, failures = Workspace(ROOT).items(), 0
    for commit in commits:
        released = items_of(commit)
        if not released:
            sys.exit(f"{commit} seems to have no public item: has rustdoc's format changed?")
        problems = list(broken(released, present))
        print(*problems, f"{commit}: {len(released)} public items, {len(problems)} gone or changed", sep="\n")
        failures += len(problems)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
