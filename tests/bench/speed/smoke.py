#!/usr/bin/env python3
"""Checks that the benchmark works: each row once at a tiny size, on kraft, the floor and the fakes. It judges no speed.

Environment: KRAFT (by default target/release/kraft; a debug build will do).
"""

import copy
import re
import shutil
import tempfile
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import harness
from load import LoadFailed, Writers, drive
from meter import Meter
from page import ALL_ROWS_PAGE, BEGIN, CHART, CLIENTS, END, LINES, PAGE, record_all_rows, record_page
from results import Origin, Results
from rows import Row, all_rows
from schedule import Schedule
from sizes import TINY
from systems import FAKE, FLOOR, KAFKA, KRAFT, RELEASE, KraftNodes, System
from writes import ONE_SMALL_RECORD, batch, produce


def each_row_has_positive_figures(results: Results, rows: list[Row]) -> None:
    for row in rows:
        (sample,) = results.of(row, KRAFT)
        figures = [sample.cost, sample.base, sample.per_second, sample.p50_ms, sample.p99_ms]
        assert all(figure is None or figure > 0 for figure in figures), f"{row.name}: {sample}"
        assert row.over in (RELEASE, KAFKA) or results.verdict(row).ratio, f"{row.name} has no ratio over {row.over}"


def consumers_use_a_session_unless_the_row_has_none(results: Results) -> None:
    sessions = {name: results.samples[name][FLOOR][0].sessions for name in ("consume-10", "tail-wide", "tail-sessionless")}
    assert sessions == {"consume-10": 10, "tail-wide": 1, "tail-sessionless": 0}, sessions


def the_pages_get_their_rows_and_the_chart(results: Results, rows: list[Row], folder: Path) -> None:
    page, all_rows_page = (Path(shutil.copy(it, folder)) for it in (PAGE, ALL_ROWS_PAGE))
    results.write(folder / "results.json")
    stored = Results.read(folder / "results.json")
    record_all_rows(stored, rows, all_rows_page)
    for row in rows:
        assert f"| {row.name} " in written_part(all_rows_page), f"the tables lack {row.name}"
    assert record_page(stored, rows, page)
    for line in LINES.values():
        assert re.search(rf"\| {re.escape(line.title)} +\| \d", written_part(page)), f"the page lacks '{line.title}'"
    assert set(CLIENTS) <= set(ElementTree.parse(page.with_name(CHART)).getroot().itertext()), "the chart lacks a client"


def a_row_is_shown_only_with_the_run_that_has_measured_it(results: Results, rows: list[Row], folder: Path) -> None:
    page, all_rows_page = (Path(shutil.copy(it, folder)) for it in (PAGE, ALL_ROWS_PAGE))
    mixed = copy.deepcopy(results)
    mixed.origins["start"] = replace(mixed.origins["start"], commit="another")
    del mixed.samples["trickle"], mixed.origins["trickle"]
    assert not record_page(mixed, rows, page) and page.read_text() == PAGE.read_text()
    record_all_rows(mixed, rows, all_rows_page)
    text = written_part(all_rows_page)
    assert re.search(r"commit another .*: `start`\.", text) and "| trickle " not in text, text


def written_part(page: Path) -> str:
    return page.read_text().partition(BEGIN)[2].partition(END)[0]


def a_refused_request_fails_the_run() -> None:
    with KraftNodes(harness.KRAFT, 1) as cluster:
        try:
            drive(cluster, Meter(), TINY.run_s, Writers([produce("absent", [0], batch(ONE_SMALL_RECORD))]))
        except LoadFailed as failure:
            assert "Produce has failed with the error code 3" in str(failure), failure
        else:
            raise AssertionError("writes to a topic that does not exist were counted")


def main() -> None:
    rows, results = all_rows(TINY), Results(TINY.name)
    systems = [System(KRAFT, harness.KRAFT), System(FLOOR), System(FAKE)]
    schedule = Schedule(systems, TINY, results, Origin.now(harness.KRAFT, 0))
    schedule.measure(rows)
    assert not schedule.failures, "\n".join(schedule.failures)
    each_row_has_positive_figures(results, rows)
    consumers_use_a_session_unless_the_row_has_none(results)
    with tempfile.TemporaryDirectory() as folder:
        the_pages_get_their_rows_and_the_chart(results, rows, Path(folder))
        a_row_is_shown_only_with_the_run_that_has_measured_it(results, rows, Path(folder))
    a_refused_request_fails_the_run()
    print(f"all {len(rows)} rows have figures, and no request has failed")


if __name__ == "__main__":
    harness.run_main(main)
