"""What all workloads have: they are prepared once for each system, and then run in turns."""

import abc
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass

from meter import Meter
from sizes import Sizes
from systems import BEFORE, FLOOR, KAFKA, KRAFT, System


@dataclass(frozen=True)
class Sample:
    """One run of one row on one system."""

    # In the row's unit. Less is better.
    cost: float
    # In a row of growth: what the cost is divided by.
    base: float | None = None
    # Of the row's units of work.
    per_second: float | None = None
    p50_ms: float | None = None
    p99_ms: float | None = None
    # The consumers that had a fetch session.
    sessions: int = 0
    # The compilers' share in the processor time of a JVM.
    compiling: float = 0


# The key of a workload's only sample.
ONLY = ""
Samples = Mapping[str, Sample]


@dataclass(frozen=True)
class Trial:
    """A workload that is ready on one system."""

    run: Callable[[Meter], Samples]
    # Runs the same code often enough for a JVM to compile it. Without it, there is no warm-up.
    warm: Callable[[Meter], Samples] | None = None


class Workload(abc.ABC):
    """Rows that name the same object share its runs."""

    systems: tuple[str, ...] = (KRAFT, BEFORE, KAFKA, FLOOR)
    # Otherwise it starts its own clusters, and the systems' shared ones end.
    shares_cluster = True
    # That is slow, so Apache Kafka gets fewer runs.
    starts_kafka_in_each_run = False

    @abc.abstractmethod
    def prepare(self, system: System, sizes: Sizes) -> AbstractContextManager[Trial]:
        """What it has created ends with the block."""

    def runs(self, system: System, sizes: Sizes) -> int:
        return min(sizes.runs, sizes.kafka_starts) if system.name == KAFKA and self.starts_kafka_in_each_run else sizes.runs

    def disk_bytes(self, sizes: Sizes) -> int:
        """The free space that it needs for one system, if that is much."""
        return 0
