"""The command lines of .ci/run and .ci/long: which checks they choose, and what they say at the end."""

import argparse
import contextlib
import signal
import time
from collections.abc import Callable
from types import FrameType

from . import repository, results, schedule
from .repository import RECORDED, RESULTS, ROOT
from .schedule import Outcome, Status, log_of
from .table import TABLE, Step, Table, Tier, UsageError

PASSED, FAILED, USAGE, INCOMPLETE, INTERRUPTED = 0, 1, 2, 3, 130
# So many lines of a failed step's output are printed by .ci/long.
TAIL = 30

RUN = f"""Runs what every commit must pass: the checks of the tier `commit` in {TABLE}, or the named ones.

It adds the checks that are marked `early`, unless {RESULTS} has a pass for them and none of their files has changed since.

It needs Rust, a C compiler, Python 3.11, Node.js, Java, Maven and Go. It stops at the first failure, and records nothing."""

LONG = f"""Runs the checks of {TABLE} that are too long for every commit, and records their results in {RESULTS}.

  .ci/long gate       says whether this commit can be released. Run it again to continue after an interruption or a failure
  .ci/long changed    runs the checks outside the gate whose last result is stale or has failed
  .ci/long status     renews the column `stale` of {RESULTS}, and prints the page
  .ci/long CHECK...   runs these checks: `models` at its shortest size, `models.changed` at that of the tier `changed`

A failure does not stop the other checks. The output of each is in target/checks. STAGE_MINUTES replaces their time limits.
The exit code is 0 if all have passed, 1 if one has failed, and 3 if none has failed but this machine could not run one."""


def run(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(".ci/run", description=RUN, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checks", nargs="*", metavar="CHECK", help="`.ci/long --list` shows them")
    table = Table()
    wanted = table.named(parser.parse_args(arguments).checks) or of_this_commit(table)

    def goes_on(outcome: Outcome) -> bool:
        if outcome.status != Status.NOT_RUN:
            print(log_of(outcome.step).read_text(errors="replace"), flush=True)
        return outcome.status == Status.PASSED

    return execute(table.with_preparations(wanted), goes_on)


def of_this_commit(table: Table) -> list[Step]:
    wanted, last = table.checks(Tier.COMMIT), results.read()
    if not wanted:
        raise UsageError(f"{TABLE} has no check in the tier `commit`")
    for check in table.checks(Tier.GATE, Tier.CHANGED):
        if check.is_early and results.is_due(check, last.get(check.name)):
            wanted.append(check)
        elif check.is_early:
            print(f"== {check.name} is left out: none of its files has changed since it passed on {last[check.name].commit}")
    return wanted


def long(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(".ci/long", description=LONG, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="gate | changed | status | CHECK")
    parser.add_argument("--list", action="store_true", help="show the checks that would run, or all, and run none")
    options, table = parser.parse_args(arguments), Table()
    match options.words:
        case [] if options.list:
            wanted = table.checks()
        case []:
            parser.print_help()
            return USAGE
        case ["status"] if not options.list:
            results.write(table, {})
            print((ROOT / RESULTS).read_text(), end="")
            return PASSED
        case ["gate"]:
            wanted = left_of_gate(table)
        case ["changed"]:
            wanted = stale_or_failed(table)
        case names:
            wanted = table.named(names)
    if options.list:
        for step in wanted:
            needs = f" (needs {', '.join(step.needs)})" if step.needs else ""
            print(f"{step.name:30}{step.about}{needs}")
        return PASSED
    return gate(table, wanted) if options.words == ["gate"] else run_and_record(table, wanted)


def left_of_gate(table: Table) -> list[Step]:
    """Returns the checks of the gate that have not yet passed on this commit."""
    last = results.read()
    passed = {name for name, result in last.items() if result.has_passed() and result.is_of_this_tree()}
    return [check for check in table.checks(Tier.COMMIT, Tier.GATE) if check.name not in passed]


def stale_or_failed(table: Table) -> list[Step]:
    last = results.read()
    return [check for check in table.checks(Tier.CHANGED) if results.is_due(check, last.get(check.name))]


def gate(table: Table, left: list[Step]) -> int:
    commit = repository.head()
    if commit is None:
        raise UsageError("the gate judges a commit, and this folder is no clone of git")
    if changed := repository.differences(commit):
        raise UsageError(f"the gate judges a commit, and {changed[0]} differs from {commit}: commit it, or run the gate in another clone")
    total = len(table.checks(Tier.COMMIT, Tier.GATE))
    if total == 0:
        raise UsageError(f"{TABLE} has no check in the tiers `commit` and `gate`")
    print(f"{total - len(left)} of the gate's {total} checks have passed on {commit} already", flush=True)
    code = run_and_record(table, left)
    if code == INTERRUPTED:
        print("The gate is not finished. `.ci/long gate` continues it.")
        return code
    if changed := repository.differences(commit):
        print(f"Cannot tell whether {commit} can be released: {changed[0]} has changed during the gate.")
        return INCOMPLETE

    last = results.read()
    # A search that has found a fault counts until it has passed again, also if it is not part of the gate.
    failed = [check.name for check in table.checks() if check.name in last and not last[check.name].has_passed()]
    if failed:
        print(f"{commit} cannot be released: {', '.join(failed)} failed.")
        return FAILED
    if not_run := left_of_gate(table):
        print(f"Cannot tell whether {commit} can be released: {', '.join(check.name for check in not_run)} did not run.")
        return INCOMPLETE
    print(f"{commit} can be released: the gate's {total} checks have passed.")
    if flaky := [name for name, result in last.items() if result.has_ever_failed() and result.is_of_this_tree()]:
        print(f"These failed on it at first, so find out why: {', '.join(flaky)}.")
    for check in table.checks(Tier.COMMIT, Tier.GATE):
        if (text := last[check.name].text.removesuffix(results.AFTER_A_FAILURE)) != schedule.PASSED:
            print(f"{check.name} has {text}: {log_of(check).relative_to(ROOT)} has each one.")
    if stale := stale_or_failed(table):
        print(f"Outside the gate, {len(stale)} results are stale: `.ci/long changed` renews them.")
    return PASSED


def run_and_record(table: Table, wanted: list[Step]) -> int:
    commit, began = repository.head() or "unknown", time.time()

    def is_committed(check: Step) -> bool:
        # The checks outside the gate write figures into some pages, which is no change for them.
        excused = RECORDED if check.tier == Tier.CHANGED else (RESULTS,)
        return repository.changed_files(commit, [".", *(f":!{path}" for path in excused)]) == []

    began_committed = {check.name for check in wanted if is_committed(check)}
    # A page that cannot be read is refused now, and not after the first check.
    results.read()

    def goes_on(outcome: Outcome) -> bool:
        if outcome.status == Status.FAILED:
            lines = log_of(outcome.step).read_text(errors="replace").splitlines()
            print(*lines[-TAIL:], f"(all of it is in {log_of(outcome.step).relative_to(ROOT)})", sep="\n", flush=True)
        # What a machine lacks says nothing against the result on another one.
        if outcome.step.tier and outcome.status != Status.NOT_RUN:
            is_of_commit = outcome.step.name in began_committed and is_committed(outcome.step)
            # A build may have an edit that has been undone since.
            if is_of_commit and (written := repository.written_since(began)):
                print(f"{written[0]} was written during this run, so the result of {outcome.step.name} is not that of {commit}")
                is_of_commit = False
            results.record(table, outcome, commit if is_of_commit else commit + results.UNCOMMITTED)
        return True

    return execute(table.with_preparations(wanted), goes_on)


def interrupt(_number: int, _frame: FrameType | None) -> None:
    """A second signal must not interrupt the runner while it ends its steps."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def execute(steps: list[Step], goes_on: Callable[[Outcome], bool]) -> int:
    """Runs the steps until `goes_on` says no, prints a table of their times, and returns the exit code."""
    signal.signal(signal.SIGINT, interrupt)
    signal.signal(signal.SIGTERM, interrupt)
    # Under `nohup` this signal is ignored, and the run outlives its terminal.
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, interrupt)
    began, outcomes, is_interrupted = time.monotonic(), list[Outcome](), False
    try:
        with contextlib.closing(schedule.run(steps)) as ending:
            for outcome in ending:
                outcomes.append(outcome)
                print(f"== {outcome.step.name}: {outcome.text} ({outcome.seconds:.0f} s)", flush=True)
                if not goes_on(outcome):
                    break
    except KeyboardInterrupt:
        is_interrupted = True
    print()
    for outcome in outcomes:
        print(f"{outcome.seconds:6.0f} s  {outcome.step.name:30}{outcome.step.lane:9}{outcome.text}")
    seconds = time.monotonic() - began
    print(f"{seconds:6.0f} s  in all, or {seconds / 60:.0f} minutes; {len(outcomes)} of {len(steps)} steps have ended")
    statuses = {outcome.status for outcome in outcomes}
    if is_interrupted:
        return INTERRUPTED
    if Status.FAILED in statuses:
        return FAILED
    return INCOMPLETE if Status.NOT_RUN in statuses else PASSED
