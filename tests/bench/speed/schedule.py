"""Runs workloads on systems in turns, so that a change of the machine's speed affects all of them."""

import shutil
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from meter import Meter
from results import WARM_COMPILING, Origin, Results
from rows import Row
from sizes import GB, Sizes
from systems import KAFKA, KRAFT, System
from workload import Samples, Trial, Workload

# A JVM's compilers may pause before they are done: it takes so many quiet runs in a row.
QUIET_RUNS = 3


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


@dataclass
class Entrant:
    """One system in one workload."""

    system: System
    stack: ExitStack = field(default_factory=ExitStack)
    trial: Trial | None = None
    runs: list[Samples] = field(default_factory=list)
    failure: str | None = None

    @contextmanager
    def guarded(self) -> Iterator[None]:
        """A failure ends this system's clusters and its part in the workload. The other systems go on."""
        try:
            yield
        except (Exception, SystemExit) as error:  # noqa: BLE001 (the harness fails by SystemExit)
            self.failure = f"{type(error).__name__}: {error}"
            self.trial = None
            self.abandon(error)

    def abandon(self, error: BaseException) -> None:
        try:
            self.stack.__exit__(type(error), error, error.__traceback__)
        finally:
            self.system.close(error)


@dataclass
class Schedule:
    systems: Sequence[System]
    sizes: Sizes
    results: Results
    origin: Origin
    profiles: Path | None = None
    # Is written after each workload.
    results_file: Path | None = None
    failures: list[str] = field(default_factory=list)
    is_quiet: bool = False

    def measure(self, rows: Sequence[Row]) -> None:
        try:
            for workload in dict.fromkeys(row.workload for row in rows):
                self.measure_workload(workload, [row for row in rows if row.workload is workload])
        finally:
            self.end_shared_clusters()

    def end_shared_clusters(self) -> None:
        for system in self.systems:
            try:
                system.close()
            except AssertionError as error:
                # A node has ended by itself, after its last run.
                self.failures.append(f"{system.name}: {error}")

    def measure_workload(self, workload: Workload, rows: Sequence[Row]) -> None:
        names, began = ", ".join(row.name for row in rows), time.monotonic()
        entrants = [Entrant(system) for system in self.systems if system.name in workload.systems]
        if not entrants:
            return
        if not workload.shares_cluster:
            self.end_shared_clusters()
        with ExitStack() as stack:
            for entrant in entrants:
                stack.enter_context(entrant.stack)
            self.take_turns(workload, entrants, rows[0].name.removesuffix(f"-{rows[0].key}"))
        for row in rows:
            self.results.samples[row.name] = {it.system.name: [run[row.key] for run in it.runs]
                                              for it in entrants if not it.failure}
            self.results.origins[row.name] = self.origin
        if self.results_file:
            self.results.write(self.results_file)
        failures = [f"{names} on {it.system.name}: {it.failure}" for it in entrants if it.failure]
        self.failures += failures
        if not self.is_quiet:
            progress("\n".join([f"{time.monotonic() - began:6.1f} s  {names}", *(f"failed: {it}" for it in failures)]))

    def take_turns(self, workload: Workload, entrants: Sequence[Entrant], profile_name: str) -> None:
        for entrant in entrants:
            with entrant.guarded():
                require_space(workload.disk_bytes(self.sizes))
                entrant.trial = entrant.stack.enter_context(workload.prepare(entrant.system, self.sizes))
                self.warm_up(entrant.trial, entrant.system)
        for turn in range(self.sizes.runs):
            # No system always runs after the same other one.
            for entrant in reversed(entrants) if turn % 2 else entrants:
                if entrant.trial and turn < workload.runs(entrant.system, self.sizes):
                    with entrant.guarded():
                        entrant.runs.append(entrant.trial.run(Meter()))
        for entrant in entrants:
            with entrant.guarded():
                # Sampling costs processor time, so this run is no sample.
                if self.profiles and entrant.trial and entrant.system.name == KRAFT:
                    entrant.trial.run(Meter(self.profiles / profile_name))
                entrant.stack.close()

    def warm_up(self, trial: Trial, system: System) -> None:
        """One run, or for a JVM as many as its compilers need."""
        end, quiet_runs = time.monotonic() + self.origin.warm_s, 0
        while trial.warm:
            is_quiet = all(sample.compiling < WARM_COMPILING / 2 for sample in trial.warm(Meter()).values())
            quiet_runs = quiet_runs + 1 if is_quiet else 0
            if system.name != KAFKA or quiet_runs == QUIET_RUNS or time.monotonic() >= end:
                return


def require_space(needed_bytes: int) -> None:
    folder = tempfile.gettempdir()
    free_bytes = shutil.disk_usage(folder).free
    if free_bytes < needed_bytes:
        raise OSError(f"it needs {needed_bytes / GB:.1f} GB, and {folder} has {free_bytes / GB:.1f}: set TMPDIR, or use --quick")
