"""The results as Markdown tables, aligned for a terminal. A column without any figure is left out."""

import math
from collections.abc import Callable, Sequence
from typing import NamedTuple

from results import Figure, Results, Verdict, cost
from rows import BASE, Row, Target
from systems import BEFORE, FLOOR, KAFKA, KRAFT

COLD = "†"
SYSTEM_TITLES = {FLOOR: "floor", KAFKA: "Kafka", BEFORE: "before"}


class Column(NamedTuple):
    title: str
    cell: Callable[[Row], str]


def number(value: float | None, unit: str = "") -> str:
    """Three significant digits."""
    if value is None:
        return ""
    decimals = 2 - math.floor(math.log10(value)) if value else 0
    return f"{round(value, decimals):,.{max(decimals, 0)}f} {unit}".strip()


def duration(seconds: float) -> str:
    return number(seconds, "s") if seconds >= 1 else number(1000 * seconds, "ms")


def target_text(target: Target | None) -> str:
    if not target:
        return ""
    return f"{target.most:g}" if target.aim is None else f"{target.most:g} ({target.aim:g})"


def verdict_text(verdict: Verdict) -> str:
    return f"**{number(verdict.ratio)}**" if verdict.is_missed else number(verdict.ratio)


def table(rows: Sequence[Row], columns: Sequence[Column]) -> str:
    return aligned([[column.title, *map(column.cell, rows)] for column in columns])


def aligned(cells: Sequence[Sequence[str]]) -> str:
    """The table with these columns, of which each begins with its title."""
    filled = [column for column in cells if any(column[1:])]
    widths = [max(map(len, column)) for column in filled]
    lines = ["| " + " | ".join(map(str.ljust, line, widths)) + " |" for line in zip(*filled, strict=True)]
    return "\n".join([lines[0], "|" + "|".join("-" * (width + 2) for width in widths) + "|", *lines[1:]])


class Tables:
    def __init__(self, results: Results, rows: Sequence[Row]) -> None:
        self.results = results
        self.rows = [row for row in rows if results.samples.get(row.name)]

    def cost_of(self, system: str, title: str, figure: Figure = cost) -> Column:
        def cell(row: Row) -> str:
            value = self.results.median(row, system, figure)
            return "" if value is None else number(value * row.unit.factor, row.unit.name)

        return Column(title, cell)

    def over(self, system: str, figure: Figure = cost) -> Column:
        return Column(f"over {SYSTEM_TITLES[system]}", lambda row: number(self.results.ratio(row, KRAFT, system, figure)))

    def costs(self, rows: Sequence[Row], ratio_title: str, *others: Column) -> str:
        def over_kafka(row: Row) -> str:
            text = verdict_text(self.results.verdict_over_kafka(row))
            return text + COLD if text and self.results.is_kafka_cold(row) else text

        return table(rows, [
            Column("row", lambda row: row.name),
            Column("workload", lambda row: row.title),
            self.cost_of(KRAFT, "kraft"),
            *others,
            Column(ratio_title, lambda row: verdict_text(self.results.verdict(row))),
            Column("at most (aim)", lambda row: target_text(row.target)),
            self.cost_of(KAFKA, "Kafka"),
            Column("over Kafka", over_kafka),
            Column("at most (aim)", lambda row: target_text(self.results.verdict_over_kafka(row).target)),
            self.over(BEFORE),
        ])

    def speeds(self, rows: Sequence[Row]) -> str:
        def rate(row: Row) -> str:
            value = self.results.median(row, KRAFT, lambda sample: sample.per_second)
            return "" if value is None else number(value * row.unit.rate_factor, row.unit.rate_name)

        def latency(title: str, figure: Figure) -> list[Column]:
            own = Column(title, lambda row: number(self.results.median(row, KRAFT, figure), "ms"))
            return [own, *(self.over(system, figure) for system in SYSTEM_TITLES)]

        return table(rows, [
            Column("row", lambda row: row.name),
            Column("throughput", rate),
            *(self.over(system, lambda sample: sample.per_second) for system in SYSTEM_TITLES),
            *latency("median latency", lambda sample: sample.p50_ms),
            *latency("99th percentile", lambda sample: sample.p99_ms),
        ])

    def legend(self) -> str:
        runs = {row.name: max(map(len, self.results.samples[row.name].values())) for row in self.rows}
        usual = max(runs.values())
        exceptions = "".join(f"; {name}: {count}" for name, count in runs.items() if count != usual)
        text = f"Runs for each median: {usual}{exceptions}. Ratios are kraft's figure over the other. **Bold** misses its target."
        of_kafka = {row.name: len(self.results.of(row, KAFKA)) for row in self.rows}
        if fewer := [f"{name}: {count}" for name, count in of_kafka.items() if 0 < count < runs[name]]:
            text += f"\nKafka has fewer runs in {'; '.join(fewer)}."
        if any(map(self.results.is_kafka_cold, self.rows)):
            text += f"\n{COLD} Kafka's JVM was still compiling, so the ratio flatters kraft."
        return text

    def text(self) -> str:
        if not self.rows:
            return "Nothing was measured."
        loads, others = [row for row in self.rows if row.over == FLOOR], [row for row in self.rows if row.over != FLOOR]
        parts = [self.legend()]
        if loads:
            parts += ["Processor time of all servers:", self.costs(loads, "over floor", self.cost_of(FLOOR, "floor"))]
        if any(self.results.of(row, KRAFT) for row in loads):
            parts += ["Throughput and latency of kraft in the same runs:", self.speeds(loads)]
        if others:
            parts += ["Local clusters, groups and growth, in processor time unless the row says otherwise:",
                      self.costs(others, "ratio", Column("base", self.base))]
        return "\n\n".join(parts)

    def base(self, row: Row) -> str:
        column = self.cost_of(KRAFT, "", lambda sample: sample.base) if row.over == BASE else self.cost_of(row.over, "")
        return column.cell(row)
