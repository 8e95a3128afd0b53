"""The samples of all runs, their medians and ratios, and whether they meet the targets."""

import json
import os
import re
import statistics
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import NamedTuple

from harness import run
from rows import BASE, NEAR_FLOOR, OVER_KAFKA, OVER_KAFKA_NEAR_FLOOR, Row, Target
from systems import FLOOR, KAFKA, KRAFT
from workload import Sample

# A JVM counts as warm when its compilers take less than this share of its processor time.
WARM_COMPILING = 0.05
Figure = Callable[[Sample], float | None]


def cost(sample: Sample) -> float:
    return sample.cost


class Verdict(NamedTuple):
    """Of kraft. The ratio is None if one of its systems has not run."""

    ratio: float | None
    target: Target | None

    @property
    def is_missed(self) -> bool:
        return self.ratio is not None and self.target is not None and self.ratio > self.target.most


@dataclass(frozen=True)
class Origin:
    """One run of the benchmark."""

    commit: str
    # In UTC.
    began: str
    machine: str
    # The longest warm-up of a JVM for one workload.
    warm_s: float

    @staticmethod
    def now(program: Path | None, warm_s: float) -> "Origin":
        commit = re.search(r"^commit (\S+)", run(program, "version").decode() if program else "", re.MULTILINE)
        processor = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
        memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
        cores = f"{len(os.sched_getaffinity(0))} cores ({processor[1] if processor else os.uname().machine})"
        began = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime())
        return Origin(commit[1] if commit else "unknown", began, f"{cores} and {memory_gib:.0f} GiB of memory", warm_s)


@dataclass
class Results:
    # The name of the sizes.
    scale: str
    # By row and system.
    samples: dict[str, dict[str, list[Sample]]] = field(default_factory=dict)
    # By row.
    origins: dict[str, Origin] = field(default_factory=dict)

    @staticmethod
    def read(file: Path) -> "Results":
        stored = json.loads(file.read_text())
        samples = {row: {system: [Sample(**sample) for sample in runs] for system, runs in systems.items()}
                   for row, systems in stored["samples"].items()}
        return Results(stored["scale"], samples, {row: Origin(**origin) for row, origin in stored["origins"].items()})

    def write(self, file: Path) -> None:
        file.write_text(json.dumps(asdict(self), indent=1) + "\n")

    def of(self, row: Row, system: str) -> list[Sample]:
        return self.samples.get(row.name, {}).get(system, [])

    def median(self, row: Row, system: str, figure: Figure = cost) -> float | None:
        values = [value for value in map(figure, self.of(row, system)) if value is not None]
        return statistics.median(values) if values else None

    def ratio(self, row: Row, system: str, over: str, figure: Figure = cost) -> float | None:
        """Of the medians. `over` is another system, or BASE."""
        above = self.median(row, system, figure)
        below = self.median(row, system, lambda sample: sample.base) if over == BASE else self.median(row, over, figure)
        return above / below if above is not None and below else None

    def is_kafka_cold(self, row: Row) -> bool:
        return (self.median(row, KAFKA, lambda sample: sample.compiling) or 0) >= WARM_COMPILING

    def verdict(self, row: Row) -> Verdict:
        return Verdict(self.ratio(row, KRAFT, row.over), row.target)

    def verdict_over_kafka(self, row: Row) -> Verdict:
        ratio = self.ratio(row, KRAFT, KAFKA)
        if not row.is_cpu or ratio is None:
            return Verdict(ratio, None)
        floors = self.ratio(row, KAFKA, FLOOR)
        return Verdict(ratio, OVER_KAFKA_NEAR_FLOOR if floors is not None and floors <= NEAR_FLOOR else OVER_KAFKA)

    def is_missed(self, row: Row) -> bool:
        return self.verdict(row).is_missed or self.verdict_over_kafka(row).is_missed
