"""Writes results between the two marks of a page: some for users into docs/measured.md, and all into tests/bench/README.md."""

import textwrap
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from chart import TITLE, chart
from harness import ROOT
from results import Origin, Results
from rows import Row
from sizes import FULL
from systems import BEFORE, FAKE, KAFKA, KRAFT
from tables import COLD, Column, Tables, duration, number, table

PAGE, ALL_ROWS_PAGE = ROOT / "docs/measured.md", ROOT / "tests/bench/README.md"
BEGIN, END = "<!-- tests/bench/speed/run.py --record writes from here -->\n", "<!-- to here -->\n"
CHART = "speed.svg"
# Empty if the system has not run the row.
Cell = Callable[[Results, Row, str], str]


def elapsed(results: Results, row: Row, system: str) -> str:
    seconds = results.median(row, system)
    return duration(seconds) if seconds else ""


def elapsed_and_alone(results: Results, row: Row, system: str) -> str:
    alone = results.median(row, system, lambda sample: sample.base)
    return f"{elapsed(results, row, system)} (alone: {duration(alone)})" if alone else ""


def amount(results: Results, row: Row, system: str) -> str:
    value = results.median(row, system)
    return number(value * row.unit.factor, row.unit.name) if value else ""


def rate(results: Results, row: Row, system: str) -> str:
    value = results.median(row, system, lambda sample: sample.per_second)
    mark = COLD if system == KAFKA and results.is_kafka_cold(row) else ""
    return number(value * row.unit.rate_factor, row.unit.rate_name).replace(" /", "/") + mark if value else ""


class Line(NamedTuple):
    title: str
    cell: Cell


# The rows of the chart, by their labels.
CLIENTS = {"librdkafka": "whole-librdkafka", "Java": "whole-java", "franz-go": "whole-franz-go"}
# What the page for users shows of a row, by the row's name.
LINES = {
    **{name: Line(f"one whole test with {client}", elapsed) for client, name in CLIENTS.items()},
    "run-true": Line("three nodes start and end: `kraft run -- true`", elapsed),
    "side-by-side-all": Line(f"{FULL.clusters} clusters start at once", elapsed),
    "side-by-side-last": Line(f"a cluster starts while {FULL.clusters - 1} others run", elapsed_and_alone),
    "start": Line("six nodes are ready", elapsed),
    "idle-memory": Line("memory of six idle nodes", amount),
    "failover": Line("writes resume after `kill -9` of a leader", elapsed),
    "consume-10": Line("reads of ten consumers", rate),
}


def write(page: Path, parts: Iterable[str]) -> None:
    head, begin, rest = page.read_text().partition(BEGIN)
    _, end, tail = rest.partition(END)
    if not (begin and end):
        raise ValueError(f"{page} needs the lines {BEGIN.strip()} and {END.strip()}")
    page.write_text(head + BEGIN + "".join(f"\n{part}\n" for part in parts) + "\n" + END + tail)


def paragraph(text: str) -> str:
    return textwrap.fill(text, 140, break_on_hyphens=False)


def names(rows: Iterable[Row]) -> str:
    return ", ".join(f"`{row.name}`" for row in rows)


def record_all_rows(results: Results, rows: Sequence[Row], page: Path = ALL_ROWS_PAGE) -> None:
    # The page is about one build.
    shown = Results(results.scale, {row: {system: runs for system, runs in systems.items() if system != BEFORE}
                                    for row, systems in results.samples.items()})
    tables, parts = Tables(shown, rows), []
    for origin in dict.fromkeys(results.origins[row.name] for row in tables.rows):
        its_rows = [row for row in tables.rows if results.origins[row.name] == origin]
        has_kafka = any(shown.of(row, KAFKA) for row in its_rows)
        warm = f", with `--warm {origin.warm_s:g}`" if has_kafka else ""
        parts.append(f"The run of commit {origin.commit} at {origin.began} UTC, on {origin.machine}{warm}: {names(its_rows)}.")
    if absent := [row for row in rows if row not in tables.rows]:
        parts.append(f"These rows have not run: {names(absent)}.")
    write(page, [*parts, tables.text()])


def conditions(results: Results, rows: Sequence[Row], origin: Origin) -> str:
    runs = len(results.of(rows[0], KRAFT))
    text = (f"All figures are from one run of the benchmark on {origin.began.split()[0]}, with commit {origin.commit} as "
            f"`cargo install` builds it. Servers and clients share one machine with {origin.machine}. "
            f"Each figure is the median of {runs} repetitions, in which the systems take turns.")
    if kafka_runs := len(results.of(rows[0], KAFKA)):
        text += (f" Apache Kafka has {kafka_runs} repetitions where each needs a new cluster. Before each row of throughput it "
                 f"runs that load until its compilers are quiet, but for at most {origin.warm_s:g} s.")
    return paragraph(text)


def record_page(results: Results, all_rows: Sequence[Row], page: Path = PAGE) -> bool:
    """Writes nothing unless one run has measured kraft in all rows of the page."""
    by_name = {row.name: row for row in all_rows}
    rows = [by_name[name] for name in LINES]
    if not all(results.of(row, KRAFT) for row in rows) or len({results.origins[name] for name in LINES}) > 1:
        return False

    def column(title: str, system: str) -> Column:
        return Column(title, lambda row: LINES[row.name].cell(results, row, system))

    titles = Column("", lambda row: LINES[row.name].title)
    parts = [f"![{TITLE}]({CHART})",
             table(rows, [titles, column("kraft", KRAFT), column("a fake", FAKE), column("Apache Kafka", KAFKA)])]
    if any(map(results.is_kafka_cold, rows)):
        parts.append(f"{COLD} Kafka's JVM was still compiling, so a longer warm-up may improve this figure.")
    write(page, [*parts, conditions(results, rows, results.origins[rows[0].name])])
    page.with_name(CHART).write_text(chart(results, {client: by_name[name] for client, name in CLIENTS.items()}))
    return True
