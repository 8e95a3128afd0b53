"""The chart: for each workload under load, the processor time of kraft and of Kafka as multiples of the floor's. SVG."""

import math
from collections.abc import Sequence
from html import escape

from results import Results
from rows import Row
from systems import FLOOR, KAFKA, KRAFT
from tables import COLD, number

WIDTH, LEFT, RIGHT, TOP, ROW_HEIGHT, BOTTOM = 900, 400, 850, 76, 34, 34
INK, FAINT, GRID = "#1f2328", "#59636e", "#d8dee4"
# Each system's label, colour, and distance from the middle of its row.
SERIES = {KRAFT: ("kraft", "#0969da", -7), KAFKA: ("Apache Kafka", "#bc4c00", 7)}
TITLE = "Processor time of the servers, as a multiple of the floor's (logarithmic; less is better)"
TICKS = [digit * 10.0**power for power in range(-2, 5) for digit in (1, 2, 5)]


def text(x: float, y: float, content: str, colour: str = INK, anchor: str = "start", size: int = 12) -> str:
    """`y` is its middle."""
    style = f'fill="{colour}" text-anchor="{anchor}" font-size="{size}"'
    return f'<text x="{x:.1f}" y="{y + size * 0.35:.1f}" {style}>{escape(content)}</text>'


def line(x1: float, y1: float, x2: float, y2: float, colour: str, width: float = 1) -> str:
    return f'<line x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}" stroke="{colour}" stroke-width="{width}"/>'


class Axis:
    """Logarithmic, and includes the floor."""

    def __init__(self, values: Sequence[float]) -> None:
        low = max(tick for tick in TICKS if tick <= min(1, *values))
        high = min(tick for tick in TICKS if tick >= max(2, *values))
        self.ticks = [tick for tick in TICKS if low <= tick <= high]

    def x(self, value: float) -> float:
        low, high = self.ticks[0], self.ticks[-1]
        return LEFT + (RIGHT - LEFT) * math.log(value / low) / math.log(high / low)

    def grid(self, bottom: float) -> list[str]:
        shapes = []
        for tick in self.ticks:
            shapes.append(line(self.x(tick), TOP, self.x(tick), bottom, FAINT if tick == 1 else GRID))
            shapes.append(text(self.x(tick), bottom + 14, "floor" if tick == 1 else f"{tick:g}", FAINT, "middle"))
        return shapes


def legend() -> list[str]:
    shapes, x, y = [], float(LEFT), TOP - 22
    for label, colour, _ in SERIES.values():
        shapes += [line(x, y, x + 18, y, colour, 10), text(x + 24, y, label)]
        x += 50 + 7 * len(label)
    return [*shapes, line(x, y - 7, x, y + 7, INK, 2), text(x + 8, y, "kraft's target")]


def bars(results: Results, row: Row, axis: Axis, middle: float) -> list[str]:
    shapes = [text(LEFT - 12, middle, row.title, anchor="end")]
    for system, (_, colour, shift) in SERIES.items():
        if (ratio := results.ratio(row, system, FLOOR)) is None:
            continue
        y, label_x = middle + shift, axis.x(max(ratio, 1)) + 5
        shapes.append(line(axis.x(1), y, axis.x(ratio), y, colour, 10))
        if system == KRAFT and row.target:
            target_x = axis.x(row.target.most)
            shapes.append(line(target_x, y - 7, target_x, y + 7, INK, 2))
            label_x = max(label_x, target_x + 5)
        mark = COLD if system == KAFKA and results.is_kafka_cold(row) else ""
        shapes.append(text(label_x, y, number(ratio) + mark, colour, size=11))
    return shapes


def chart(results: Results, all_rows: Sequence[Row]) -> str:
    rows = [row for row in all_rows if results.ratio(row, KRAFT, FLOOR)]
    ratios = [ratio for row in rows for system in SERIES if (ratio := results.ratio(row, system, FLOOR))]
    axis = Axis([*ratios, *(row.target.most for row in rows if row.target)])
    bottom = TOP + ROW_HEIGHT * len(rows)
    shapes = [f'<rect width="{WIDTH}" height="{bottom + BOTTOM}" fill="white"/>', text(16, 22, TITLE, size=15), *legend(),
              *axis.grid(bottom)]
    for index, row in enumerate(rows):
        shapes += bars(results, row, axis, TOP + ROW_HEIGHT * (index + 0.5))
    size = f'width="{WIDTH}" height="{bottom + BOTTOM}" viewBox="0 0 {WIDTH} {bottom + BOTTOM}"'
    opening = f'<svg xmlns="http://www.w3.org/2000/svg" {size} role="img" font-family="Helvetica, Arial, sans-serif">'
    return "\n".join([opening, f"<title>{escape(TITLE)}</title>", *shapes, "</svg>", ""])
