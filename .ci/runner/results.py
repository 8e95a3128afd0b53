"""Keeps .ci/results.md, which has the last result of each check. It is all that the gate needs to continue."""

import datetime
import fcntl
import math
import re
from dataclasses import dataclass
from pathlib import Path

from . import repository
from .repository import RESULTS, ROOT
from .schedule import LOGS, PASSED, Outcome, Status
from .table import Step, Table, Tier, UsageError, commands_at, step_name

# A result with this behind its commit is of a working tree that nobody can check out again.
UNCOMMITTED = " and changes"
# A check with this behind its pass is flaky, or something outside the clone has changed.
AFTER_A_FAILURE = " after a failure on this commit"
# Each line has a step and a result that it has had on a commit in this clone. Git can remove a failure from the page, but not from here.
HISTORY = LOGS / "history.txt"
COLUMNS = ["check", *Tier, "stale"]
# A check has this in a tier for which it has no size.
NO_SIZE = "-"
PASS = rf"{PASSED}(?: with \d+ retr(?:y|ies))?(?:{AFTER_A_FAILURE})?"
CELL = re.compile(rf"({PASS}|failed.*), (\d+) min, ([\d-]+), ((?:[0-9a-f]{{7,}}|unknown)(?:{UNCOMMITTED})?)")
INTRODUCTION = """# The last result of each check

`.ci/long` writes this page. A check has a size for one or more tiers, and each cell has the result, the minutes, the date and the commit.
Minutes are those of two shared cores, beside the checks of other lanes. A result is *stale* if a file that it concerns has changed
since. That column is of commit {commit}, and `.ci/long status` renews it.
"""


@dataclass(frozen=True)
class Result:
    text: str
    minutes: str
    date: str
    commit: str

    def cell(self) -> str:
        return f"{self.text}, {self.minutes} min, {self.date}, {self.commit}"

    def has_passed(self) -> bool:
        return self.text.startswith(PASSED)

    def has_ever_failed(self) -> bool:
        return not self.has_passed() or self.text.endswith(AFTER_A_FAILURE)

    def is_of_this_tree(self) -> bool:
        """Committing the page of results makes another commit, but not another tree for this purpose."""
        return repository.differences(self.commit) == []


def lines_of(file: Path) -> list[str]:
    return file.read_text(errors="replace").splitlines() if file.exists() else []


def history() -> list[tuple[str, Result]]:
    """Returns the results of this clone with the names of their steps, the oldest first."""
    entries = []
    for line in lines_of(HISTORY):
        name, _, text = line.partition(" ")
        if not (cell := CELL.fullmatch(text)):
            raise UsageError(f"{HISTORY.relative_to(ROOT)} has a line that is no result; mend or delete it: {line}")
        entries.append((name, Result(*cell.groups())))
    return entries


def read() -> dict[str, Result]:
    """Returns the results by the names of their steps. A failure in this clone counts until its step has passed here."""
    latest = dict(history())
    return read_page() | {name: result for name, result in latest.items() if not result.has_passed()}


def read_page() -> dict[str, Result]:
    lines = lines_of(ROOT / RESULTS)
    # A row that is overlooked could be a failure, so each line of the table must be understood.
    start = next((index + 1 for index, line in enumerate(lines) if line.startswith("| --- |")), 0)
    names, results = set[str](), dict[str, Result]()
    for line in filter(str.strip, lines[start:]):
        cells = [cell.strip() for cell in line.strip().strip("|").split("|")]
        written = {tier: CELL.fullmatch(cell) for tier, cell in zip(Tier, cells[1:]) if cell not in ("", NO_SIZE)}
        if len(cells) != len(COLUMNS) or cells[0] in names or not all(written.values()):
            raise UsageError(f"{RESULTS} has a line that is no row, or repeats one; mend or delete it: {line}")
        names.add(cells[0])
        results |= {step_name(cells[0], tier): Result(*cell.groups()) for tier, cell in written.items() if cell}
    return results


def staleness(check: Step, result: Result | None) -> str | None:
    """Says why the result tells nothing about the working tree. It returns None if the result still holds."""
    if result is None:
        return "it has not run"
    if result.commit.endswith(UNCOMMITTED):
        return "it ran with uncommitted changes"
    changed = repository.changed_files(result.commit, check.paths)
    if changed is None:
        return "its commit is not in this clone"
    if len(changed) > 1:
        return f"{changed[0]} and {len(changed) - 1} more"
    if changed:
        return changed[0]
    return None if commands_at(result.commit, check) == check.run else "its commands have changed"


def is_due(check: Step, result: Result | None) -> bool:
    """Tells whether the check must run before anybody may rely on it."""
    return result is None or not result.has_passed() or staleness(check, result) is not None


def has_failed_on_this_tree(name: str) -> bool:
    return any(step == name and not result.has_passed() and result.is_of_this_tree() for step, result in history())


def record(table: Table, outcome: Outcome, commit: str) -> None:
    name, text, is_committed = outcome.step.name, outcome.text, not commit.endswith(UNCOMMITTED)
    earlier = read().get(name)
    if outcome.status == Status.PASSED:
        if earlier and not earlier.has_passed() and not is_committed:
            # The cure may never be committed, so the failure stays.
            return
        if has_failed_on_this_tree(name) or (earlier and earlier.has_ever_failed() and earlier.is_of_this_tree()):
            text += AFTER_A_FAILURE
    today = datetime.datetime.now(datetime.UTC).date().isoformat()
    result = Result(text, str(math.ceil(outcome.seconds / 60)), today, commit)
    if is_committed:
        with HISTORY.open("a") as file:
            print(name, result.cell(), file=file)
    write(table, {name: result})


def row(sizes: list[Step], results: dict[str, Result]) -> list[str]:
    """Returns the cells of one check."""
    cells = {step.tier: results[step.name].cell() if step.name in results else "" for step in sizes}
    stale = [f"{step.tier}: {why}" for step in sizes if (why := staleness(step, results.get(step.name)))]
    return [sizes[0].check, *(cells.get(tier, NO_SIZE) for tier in Tier), "; ".join(stale) or "no"]


def write(table: Table, new: dict[str, Result]) -> None:
    """Writes the page again, with these results in the place of the earlier ones."""
    LOGS.mkdir(parents=True, exist_ok=True)
    with (LOGS / "results.lock").open("w") as lock:
        # Another run may record a result at the same time.
        fcntl.flock(lock, fcntl.LOCK_EX)
        results = read() | new
        rows = [COLUMNS, ["---"] * len(COLUMNS)]
        for name in dict.fromkeys(step.check for step in table.checks()):
            rows.append(row([step for step in table.checks() if step.check == name], results))
        lines = [INTRODUCTION.format(commit=repository.head() or "unknown"), *(f"| {' | '.join(cells)} |" for cells in rows)]
        # An interruption leaves the old page or the new one.
        draft = LOGS / "results.md"
        draft.write_text("\n".join(lines) + "\n")
        draft.replace(ROOT / RESULTS)
