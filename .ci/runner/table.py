"""Reads .ci/checks.toml, whose first lines explain its keys."""

import enum
import os
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from . import machine
from .repository import RECORDED, ROOT, git

TABLE = ".ci/checks.toml"
DEFAULT_MINUTES = 45
KEYS = {"about", "run", "tier", "lane", "after", "paths", "needs", "minutes"}


class UsageError(Exception):
    """The command line or the table is wrong, so nothing has run."""


class Tier(enum.StrEnum):
    COMMIT = "commit"
    GATE = "gate"
    CHANGED = "changed"


class Lane(enum.StrEnum):
    MAIN = "main"
    SIDE = "side"
    COMPUTE = "compute"


@dataclass(frozen=True)
class Step:
    """A step is a check, or it has no tier and prepares checks."""

    name: str
    about: str
    run: str
    tier: Tier | None
    lane: Lane
    after: tuple[str, ...]
    # These are pathspecs of git.
    paths: tuple[str, ...]
    needs: tuple[str, ...]
    minutes: float


def commands_at(commit: str, name: str) -> str | None:
    """Returns the `run` of a step in the table of another commit, if that has the step."""
    try:
        commands: str = tomllib.loads(git("show", f"{commit}:{TABLE}") or "")[name]["run"]
    except (KeyError, tomllib.TOMLDecodeError):
        return None
    return commands


class Table:
    def __init__(self) -> None:
        try:
            document = tomllib.loads((ROOT / TABLE).read_text())
        except (OSError, tomllib.TOMLDecodeError) as error:
            raise UsageError(f"{TABLE}: {error}") from error
        self.path_sets: dict[str, list[str]] = document.pop("paths", {})
        self.steps: dict[str, Step] = {}
        for name, entry in document.items():
            try:
                self.steps[name] = self.parse(name, entry)
            except ValueError as error:
                raise UsageError(f"{TABLE}, [{name}]: {error}") from error
        awaited = {name for step in self.steps.values() for name in step.after}
        for step in self.steps.values():
            if step.tier is None and step.name not in awaited:
                raise UsageError(f"{TABLE}, [{step.name}]: it would never run: give it a tier, or name it in another step's 'after'")
        if not self.steps:
            raise UsageError(f"{TABLE} has no check")

    def parse(self, name: str, entry: dict[str, Any]) -> Step:
        if unknown := entry.keys() - KEYS:
            raise ValueError(f"there is no key '{unknown.pop()}'; the keys are {', '.join(sorted(KEYS))}")
        required = {"about", "run", "paths"} if "tier" in entry else {"about", "run"}
        if missing := required - entry.keys():
            raise ValueError(f"'{missing.pop()}' is missing")
        for key in ("after", "paths", "needs"):
            if not isinstance(entry.get(key, []), list) or entry.get(key) == []:
                raise ValueError(f"'{key}' must be a list of texts, and not empty")
        # A step can wait only for earlier ones, so the lanes never wait for each other in a circle.
        if later := set(entry.get("after", [])) - self.steps.keys():
            raise ValueError(f"'{later.pop()}' in 'after' is no step above this one")
        if unknown := set(entry.get("needs", [])) - machine.NEEDS.keys():
            raise ValueError(f"'{unknown.pop()}' in 'needs' is none of {', '.join(machine.NEEDS)}")
        return Step(
            name=name,
            about=entry["about"],
            run=entry["run"],
            tier=Tier(entry["tier"]) if "tier" in entry else None,
            lane=Lane(entry.get("lane", Lane.MAIN)),
            after=tuple(entry.get("after", [])),
            paths=(*self.expanded(entry.get("paths", [])), *(f":!{path}" for path in RECORDED)),
            needs=tuple(entry.get("needs", [])),
            minutes=float(os.environ.get("STAGE_MINUTES") or entry.get("minutes", DEFAULT_MINUTES)),
        )

    def expanded(self, paths: list[str]) -> list[str]:
        """Replaces each `@name` by the set of paths with that name."""
        found: list[str] = []
        for path in paths:
            if not path.startswith("@"):
                found.append(path)
            elif path[1:] in self.path_sets:
                found += self.expanded(self.path_sets[path[1:]])
            else:
                raise ValueError(f"[paths] has no set '{path[1:]}'")
        return found

    def checks(self, *tiers: Tier) -> list[Step]:
        """Returns the checks of these tiers, or of all tiers if none is named."""
        return [step for step in self.steps.values() if step.tier in (tiers or tuple(Tier))]

    def named(self, names: Iterable[str]) -> list[Step]:
        for name in names:
            if name not in self.steps:
                raise UsageError(f"there is no check '{name}'; `.ci/long --list` shows them")
        return [self.steps[name] for name in names]

    def with_preparations(self, wanted: Iterable[Step]) -> list[Step]:
        """Returns these steps and their preparations, in the order of the table."""
        names = {step.name for step in wanted}
        for step in reversed(self.steps.values()):
            if step.name in names:
                names.update(name for name in step.after if self.steps[name].tier is None)
        return [step for step in self.steps.values() if step.name in names]
