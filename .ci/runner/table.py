"""Reads .ci/checks.toml, whose first lines explain its keys."""

import contextlib
import enum
import os
import re
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from . import machine
from .repository import RECORDED, ROOT, git

TABLE = ".ci/checks.toml"
DEFAULT_MINUTES = 45
KEYS = {"about", "run", "lane", "after", "paths", "needs", "minutes", "early"}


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
    ALONE = "alone"


@dataclass(frozen=True)
class Step:
    """A step is a check at the size of one tier, or it has no tier and prepares checks."""

    # The name of its entry in the table.
    check: str
    about: str
    run: str
    tier: Tier | None
    lane: Lane
    after: tuple[str, ...]
    # These are pathspecs of git.
    paths: tuple[str, ...]
    needs: tuple[str, ...]
    minutes: float
    # Whether .ci/run runs it, too, when its last result is stale.
    is_early: bool

    @property
    def name(self) -> str:
        return step_name(self.check, self.tier)


def step_name(check: str, tier: Tier | None) -> str:
    return f"{check}.{tier}" if tier else check


def minutes_of(entry: dict[str, Any]) -> float:
    variable = os.environ.get("STAGE_MINUTES")
    with contextlib.suppress(TypeError, ValueError):
        if (minutes := float(variable or entry.get("minutes", DEFAULT_MINUTES))) > 0:
            return minutes
    if variable:
        raise UsageError(f"STAGE_MINUTES must be a number above 0, and is '{variable}'")
    raise ValueError("'minutes' must be a number above 0")


def require_texts(key: str, texts: object) -> None:
    if not (texts and isinstance(texts, list) and all(isinstance(text, str) for text in texts)):
        raise ValueError(f"'{key}' must be a list of texts, and not empty")


def commands_at(commit: str, step: Step) -> str | None:
    """Returns the `run` of a check in the table of another commit, if that has the check."""
    try:
        commands: str = tomllib.loads(git("show", f"{commit}:{TABLE}") or "")[step.check][step.tier]["run"]
    except (KeyError, tomllib.TOMLDecodeError):
        return None
    return commands


class Table:
    def __init__(self) -> None:
        try:
            document = tomllib.loads((ROOT / TABLE).read_text())
        except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError) as error:
            raise UsageError(f"{TABLE}: {error}") from error
        self.path_sets: dict[str, list[str]] = document.pop("paths", {})
        self.steps: dict[str, Step] = {}
        for name, entry in document.items():
            try:
                self.add(name, entry)
            except ValueError as error:
                raise UsageError(f"{TABLE}, [{name}]: {error}") from error
        awaited = {name for step in self.steps.values() for name in step.after}
        for step in self.steps.values():
            if step.tier is None and step.name not in awaited:
                raise UsageError(f"{TABLE}, [{step.name}]: it would never run: put its 'run' into a tier, or name it in an 'after'")
        if not self.steps:
            raise UsageError(f"{TABLE} has no check")

    def add(self, check: str, entry: dict[str, Any]) -> None:
        if not isinstance(entry, dict):
            raise UsageError(f"{TABLE}: '{check}' must be a table of keys, as below a line [{check}]")
        shared = {key: value for key, value in entry.items() if key not in tuple(Tier)}
        tiers = [tier for tier in Tier if tier in entry]
        if not tiers:
            self.steps[check] = self.parse(check, None, shared)
        for tier in tiers:
            if "run" in shared or not isinstance(entry[tier], dict):
                raise ValueError(f"a check has its commands in a tier, such as '{tier}.run'")
            self.steps[step_name(check, tier)] = self.parse(check, tier, shared | entry[tier])

    def parse(self, check: str, tier: Tier | None, entry: dict[str, Any]) -> Step:
        if unknown := entry.keys() - KEYS:
            raise ValueError(f"there is no key '{unknown.pop()}'; the keys are {', '.join(sorted(KEYS))}")
        required = {"about", "run", "paths"} if tier else {"about", "run"}
        if missing := required - entry.keys():
            raise ValueError(f"'{missing.pop()}' is missing")
        for key in ("after", "paths", "needs"):
            require_texts(key, entry.get(key, [""]))
        if not (isinstance(entry["run"], str) and re.search(r"^\s*[^#\s]", entry["run"], re.MULTILINE)):
            raise ValueError("'run' must have a command")
        if entry.get("early", False) not in (True, False):
            raise ValueError("'early' must be true or false, without quotes")
        # A step can wait only for earlier ones, so the lanes never wait for each other in a circle.
        if later := set(entry.get("after", [])) - self.steps.keys():
            raise ValueError(f"'{later.pop()}' in 'after' is no step above this one")
        if alone := [name for name in entry.get("after", []) if self.steps[name].lane == Lane.ALONE]:
            raise ValueError(f"'{alone[0]}' in 'after' runs alone, which is after all other steps")
        if unknown := set(entry.get("needs", [])) - machine.NEEDS.keys():
            raise ValueError(f"'{unknown.pop()}' in 'needs' is none of {', '.join(machine.NEEDS)}")
        return Step(
            check=check,
            about=entry["about"],
            run=entry["run"],
            tier=tier,
            lane=Lane(entry.get("lane", Lane.MAIN)),
            after=tuple(entry.get("after", [])),
            paths=(*self.expanded(entry.get("paths", [])), *(f":!{path}" for path in RECORDED)),
            needs=tuple(entry.get("needs", [])),
            minutes=minutes_of(entry),
            is_early=entry.get("early", False),
        )

    def expanded(self, paths: list[str], within: tuple[str, ...] = ()) -> list[str]:
        """Replaces each `@name` by the set of paths with that name. `within` has the sets that have led here."""
        found: list[str] = []
        for path in paths:
            if not path.startswith("@"):
                found.append(path)
            elif path in within:
                raise ValueError(f"the set '{path[1:]}' in [paths] contains itself")
            elif path[1:] in self.path_sets:
                require_texts(path[1:], self.path_sets[path[1:]])
                found += self.expanded(self.path_sets[path[1:]], (*within, path))
            else:
                raise ValueError(f"[paths] has no set '{path[1:]}'")
        return found

    def checks(self, *tiers: Tier) -> list[Step]:
        """Returns the checks of these tiers, or of all tiers if none is named."""
        return [step for step in self.steps.values() if step.tier in (tiers or tuple(Tier))]

    def named(self, names: Iterable[str]) -> list[Step]:
        """The name of a check without a tier means its shortest size."""
        chosen = []
        for name in names:
            step = next((step for step in self.steps.values() if name in (step.name, step.check)), None)
            if step is None:
                raise UsageError(f"there is no check '{name}'; `.ci/long --list` shows them")
            chosen.append(step)
        return chosen

    def with_preparations(self, wanted: Iterable[Step]) -> list[Step]:
        """Returns these steps and their preparations, in the order of the table."""
        names = {step.name for step in wanted}
        for step in reversed(self.steps.values()):
            if step.name in names:
                names.update(name for name in step.after if self.steps[name].tier is None)
        return [step for step in self.steps.values() if step.name in names]
