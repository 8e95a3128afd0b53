"""The chart: the time of one whole test with each client, on kraft, on a fake and on Apache Kafka. SVG."""

import math
from collections.abc import Mapping, Sequence
from html import escape

from results import Results
from rows import Row
from systems import FAKE, KAFKA, KRAFT
from tables import duration

WIDTH, LEFT, RIGHT, TOP, ROW_HEIGHT, BOTTOM = 760, 110, 690, 76, 64, 34
INK, FAINT, GRID = "#1f2328", "#59636e", "#d8dee4"
# Each system's label, colour, and distance from the middle of its row.
SERIES = {KRAFT: ("kraft", "#0969da", -15), FAKE: ("a fake", "#6e7781", 0), KAFKA: ("Apache Kafka", "#bc4c00", 15)}
TITLE = "One whole test, from the start of three brokers to their end (logarithmic; less is better)"


def text(x: float, y: float, content: str, colour: str = INK, anchor: str = "start", size: int = 12) -> str:
    """`y` is its middle."""
    style = f'fill="{colour}" text-anchor="{anchor}" font-size="{size}"'
    return f'<text x="{x:.1f}" y="{y + size * 0.35:.1f}" {style}>{escape(content)}</text>'


def line(x1: float, y1: float, x2: float, y2: float, colour: str, width: float = 1) -> str:
    return f'<line x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}" stroke="{colour}" stroke-width="{width}"/>'


class Axis:
    """Of seconds, with a tick at each power of ten."""

    def __init__(self, values: Sequence[float]) -> None:
        self.low, self.high = math.ceil(math.log10(min(values))) - 1, math.ceil(math.log10(max(values)))

    def x(self, seconds: float) -> float:
        return LEFT + (RIGHT - LEFT) * (math.log10(seconds) - self.low) / (self.high - self.low)

    def grid(self, bottom: float) -> list[str]:
        shapes = []
        for tick in (10.0**power for power in range(self.low, self.high + 1)):
            shapes.append(line(self.x(tick), TOP, self.x(tick), bottom, GRID))
            shapes.append(text(self.x(tick), bottom + 14, f"{tick:g} s", FAINT, "middle"))
        return shapes


def legend() -> list[str]:
    shapes, x, y = [], float(LEFT), TOP - 22
    for label, colour, _ in SERIES.values():
        shapes += [line(x, y, x + 18, y, colour, 10), text(x + 24, y, label)]
        x += 50 + 7 * len(label)
    return shapes


def bars(results: Results, row: Row, axis: Axis, middle: float) -> list[str]:
    shapes = []
    for system, (_, colour, shift) in SERIES.items():
        if seconds := results.median(row, system):
            x, y = axis.x(seconds), middle + shift
            shapes += [line(LEFT, y, x, y, colour, 11), text(x + 5, y, duration(seconds), colour, size=11)]
    return shapes


def chart(results: Results, rows: Mapping[str, Row]) -> str:
    """`rows` are by their labels."""
    axis = Axis([seconds for row in rows.values() for system in SERIES if (seconds := results.median(row, system))])
    bottom = TOP + ROW_HEIGHT * len(rows)
    shapes = [f'<rect width="{WIDTH}" height="{bottom + BOTTOM}" fill="white"/>', text(16, 22, TITLE, size=15), *legend(),
              *axis.grid(bottom)]
    for index, (label, row) in enumerate(rows.items()):
        middle = TOP + ROW_HEIGHT * (index + 0.5)
        shapes += [text(LEFT - 12, middle, label, anchor="end"), *bars(results, row, axis, middle)]
    size = f'width="{WIDTH}" height="{bottom + BOTTOM}" viewBox="0 0 {WIDTH} {bottom + BOTTOM}"'
    opening = f'<svg xmlns="http://www.w3.org/2000/svg" {size} role="img" font-family="Helvetica, Arial, sans-serif">'
    return "\n".join([opening, f"<title>{escape(TITLE)}</title>", *shapes, "</svg>", ""])
