"""Writes the tables and the chart into docs/measured.md, between two marks."""

from collections.abc import Sequence
from pathlib import Path

from chart import TITLE, chart
from harness import ROOT
from results import Results
from rows import Row
from systems import BEFORE, FLOOR, KRAFT
from tables import Tables

PAGE = ROOT / "docs/measured.md"
BEGIN, END = "<!-- tests/bench/speed/run.py --record writes from here -->\n", "<!-- to here -->\n"
CHART = "speed.svg"


def record(results: Results, rows: Sequence[Row], page: Path = PAGE) -> None:
    head, begin, rest = page.read_text().partition(BEGIN)
    _, end, tail = rest.partition(END)
    if not (begin and end):
        raise ValueError(f"{page} needs the lines {BEGIN.strip()} and {END.strip()}")
    # The page is about one build.
    shown = Results(results.scale, {row: {system: runs for system, runs in systems.items() if system != BEFORE}
                                    for row, systems in results.samples.items()})
    parts = [Tables(shown, rows).text()]
    if any(shown.ratio(row, KRAFT, FLOOR) for row in rows):
        page.with_name(CHART).write_text(chart(shown, rows))
        parts.insert(0, f"![{TITLE}]({CHART})")
    page.write_text(head + BEGIN + "".join(f"\n{part}\n" for part in parts) + "\n" + END + tail)
