"""The chart on the benchmarks page, drawn from the saved table of the client outage benchmark."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

TABLE = Path(__file__).resolve().parents[2] / "tests/benchmarks/figures/client_outage.txt"

#: Row of the table -> heading in the chart.
_FAULTS = {
    "stall": "The active node stalls for 2 s",
    "dropout": "All nodes lose contact with each other for 2 s",
    "power loss": "The active node loses power",
}
_STACKS = ("hashell", "Pacemaker", "keepalived")
_WIDTH, _BARS_LEFT, _BARS_WIDTH, _CYCLES_CENTER = 740, 120, 440, 675
_TOP, _HEADING, _ROW, _BAR, _GROUP_GAP = 40, 26, 26, 20, 12
_STYLE = """<style>
  svg { --paper: #ffffff; --ink: #1b1f23; --line: #d0d7de; --hashell: #1f6fd0; --peer: #8c959f }
  @media (prefers-color-scheme: dark) {
    svg { --paper: #1a1c1e; --ink: #e8eaed; --line: #41464b; --hashell: #6cb0ff; --peer: #7d858d }
  }
  text { font: 14px system-ui, "DejaVu Sans", sans-serif; fill: var(--ink) }
  .bold { font-weight: 600 } .middle { text-anchor: middle } path { stroke: var(--line) }
  .paper { fill: var(--paper) } .hashell { fill: var(--hashell) } .peer { fill: var(--peer) }
</style>"""


@dataclass(frozen=True)
class Bar:
    """One stack's result for one fault."""

    stack: str
    seconds: float
    power_cycles: int
    is_lower_bound: bool = False


def read_bars(table: str, fault: str) -> list[Bar]:
    """Return each stack's median outage after a fault, and its power cycles per run, rounded up."""
    bars = []
    for stack in _STACKS:
        row = re.search(rf"^{fault}, {stack}  +(.*)$", table, re.MULTILINE)
        if not row:
            remedy = "python -m tests.benchmarks --only client_outage"
            raise ValueError(f"{TABLE.name} has no row '{fault}, {stack}'; run: {remedy}")
        gap, _best, _worst, runs, fenced, _restarts = row[1].split()
        bars.append(Bar(stack, float(gap.lstrip(">")), math.ceil(int(fenced) / int(runs)), gap.startswith(">")))
    return bars


def draw(table: str) -> str:
    """Return an SVG image with a group of bars for each fault, all on one linear scale."""
    groups = {heading: read_bars(table, fault) for fault, heading in _FAULTS.items()}
    scale = _BARS_WIDTH / math.ceil(max(bar.seconds for bars in groups.values() for bar in bars))
    shapes, top = [], _TOP
    for heading, bars in groups.items():
        shapes += _draw_group(heading, bars, top, scale)
        top += _HEADING + len(bars) * _ROW + _GROUP_GAP
    size = f'width="{_WIDTH}" height="{top}"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {_WIDTH} {top}" role="img">',
        "<title>Client outage and power cycles after a stall, a dropout and a power loss</title>",
        _STYLE,
        f'<rect class="paper" {size}/>',
        f'<text x="{_BARS_LEFT}" y="26">Client outage at a virtual IP (shorter is better)</text>',
        f'<text x="{_CYCLES_CENTER}" y="26" class="middle">Power cycles</text>',
    ]
    return "\n".join([*lines, *shapes, "</svg>\n"])


def _draw_group(heading: str, bars: list[Bar], top: int, scale: float) -> Iterator[str]:
    yield f'<path d="M16 {top}H{_WIDTH - 16}"/><text x="16" y="{top + 20}" class="bold">{heading}</text>'
    for index, bar in enumerate(bars):
        y = top + _HEADING + index * _ROW + (_ROW - _BAR)
        baseline, width = y + 15, max(1, round(bar.seconds * scale))
        style = "hashell" if bar.stack == "hashell" else "peer"
        prefix = "over " if bar.is_lower_bound else ""
        yield (
            f'<text x="16" y="{baseline}">{bar.stack}</text>'
            f'<rect x="{_BARS_LEFT}" y="{y}" width="{width}" height="{_BAR}" class="{style}"/>'
            f'<text x="{_BARS_LEFT + width + 8}" y="{baseline}">{prefix}{bar.seconds:.2f} s</text>'
            f'<text x="{_CYCLES_CENTER}" y="{baseline}" class="middle">{bar.power_cycles}</text>'
        )


def page() -> str:
    return draw(TABLE.read_text(encoding="utf-8"))
