"""Runs steps. The steps of a lane run one after the other, and the lanes run beside each other.

Most checks wait for clusters and clients, and use little of a processor. The lane `compute` has the lowest priority, so its
compilers and searches get the time that is left, and delay no cluster. On a slow machine none may be left, so the time limits
of that lane count only while it runs alone. The lane `alone` measures speed, so it begins when the others have ended.
"""

import contextlib
import enum
import fcntl
import os
import signal
import subprocess
import time
from collections.abc import Generator
from dataclasses import dataclass
from pathlib import Path

from . import machine
from .repository import ROOT
from .table import Lane, Step, UsageError

LOGS = ROOT / "target/checks"
POLL_S = 0.1
# A step that is told to end has this time to end its clusters.
GRACE_S = 60
# The text of each pass begins with this word.
PASSED = "passed"
# A script prints this when it tries something again.
RETRY = "retry: "


class Status(enum.Enum):
    PASSED = enum.auto()
    FAILED = enum.auto()
    # The machine lacks something, which says nothing about the code.
    NOT_RUN = enum.auto()


@dataclass(frozen=True)
class Outcome:
    step: Step
    status: Status
    # Such as "failed with exit code 1".
    text: str
    seconds: float = 0


def log_of(step: Step) -> Path:
    return LOGS / f"{step.name}.txt"


class Running:
    """The shell of one step. It leads a process group, so that all which it starts can be ended."""

    def __init__(self, step: Step) -> None:
        self.step, self.began = step, time.monotonic()
        self.limit_s = 60 * step.minutes
        self.deadline = self.began + self.limit_s
        priority = ["nice", "-n", "19"] if step.lane == Lane.COMPUTE else []
        command = [*priority, "bash", "-euo", "pipefail", "-c", f". .ci/environment\n{step.run}"]
        with log_of(step).open("w") as log:
            self.shell = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0)
        # If the runner is killed, this process reads the end of its input, and ends the step.
        self.guard = subprocess.Popen(["bash", "-c", f"read -r; kill -TERM -- -{self.shell.pid}"], stdin=subprocess.PIPE, process_group=0)

    def outcome(self) -> Outcome | None:
        """Returns None while the step runs and has time left."""
        code, seconds = self.shell.poll(), time.monotonic() - self.began
        if code is None and time.monotonic() < self.deadline:
            return None
        self.end()
        if code == 0:
            lines = log_of(self.step).read_text(errors="replace").splitlines()
            retries = sum(line.startswith(RETRY) for line in lines)
            text = f"{PASSED} with {retries} {'retry' if retries == 1 else 'retries'}" if retries else PASSED
            return Outcome(self.step, Status.PASSED, text, seconds)
        text = f"failed: not finished in {self.limit_s / 60:g} minutes" if code is None else f"failed with exit code {code}"
        return Outcome(self.step, Status.FAILED, text, seconds)

    def end(self) -> None:
        """Asks all processes of the step to end, and kills those that are left after the grace time."""
        deadline = time.monotonic() + (GRACE_S if self.shell.poll() is None else 0)
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.shell.pid, signal.SIGTERM)
            while time.monotonic() < deadline:
                time.sleep(POLL_S)
                self.shell.poll()
                os.killpg(self.shell.pid, 0)
            os.killpg(self.shell.pid, signal.SIGKILL)
        self.guard.kill()
        self.guard.communicate()
        self.shell.wait()


def run(steps: list[Step]) -> Generator[Outcome, None, None]:
    """Yields the outcome of each step when it ends. Closing the generator ends the steps that still run."""
    LOGS.mkdir(parents=True, exist_ok=True)
    lock = (LOGS / "run.lock").open("w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise UsageError("other checks run in this clone, and share its builds and results: wait, or use another clone") from None
    waiting, running = list(steps), dict[Lane, Running]()
    ended: dict[str, Outcome] = {}
    try:
        while waiting or running:
            for lane in Lane:
                outcome = None
                if lane in running:
                    if outcome := running[lane].outcome():
                        del running[lane]
                elif lane == Lane.ALONE and (running or any(step.lane != lane for step in waiting)):
                    continue
                elif step := next_in(lane, waiting, {step.name for step in steps} - ended.keys()):
                    waiting.remove(step)
                    outcome = obstacle(step, ended)
                    if not outcome:
                        print(f"== {step.name} begins: {step.about}", flush=True)
                        running[lane] = Running(step)
                if outcome:
                    ended[outcome.step.name] = outcome
                    yield outcome
            paused = time.monotonic()
            time.sleep(POLL_S)
            if Lane.COMPUTE in running and len(running) > 1:
                running[Lane.COMPUTE].deadline += time.monotonic() - paused
    finally:
        for unfinished in running.values():
            unfinished.end()
        lock.close()


def next_in(lane: Lane, waiting: list[Step], unfinished: set[str]) -> Step | None:
    """Returns the first waiting step of the lane, unless it comes after one that is unfinished."""
    first = next((step for step in waiting if step.lane == lane), None)
    return first if first and unfinished.isdisjoint(first.after) else None


def obstacle(step: Step, ended: dict[str, Outcome]) -> Outcome | None:
    """Returns the outcome of a step that cannot run."""
    for name, earlier in ended.items():
        is_its_preparation = name in step.after and earlier.step.tier is None
        if is_its_preparation and earlier.status != Status.PASSED:
            log_of(step).write_text(f"{name}: {earlier.text}\n")
            text = f"failed in {name}" if earlier.status == Status.FAILED else earlier.text
            return Outcome(step, earlier.status, text)
    if lacks := machine.lacking(step.needs):
        return Outcome(step, Status.NOT_RUN, f"not run: this machine lacks {', '.join(lacks)}")
    return None
