"""The table of what a cluster survives, as text, JSON and XML."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from hashell.status.jsontoxml import xml_of
from hashell.status.simulation.survive import PROMOTED

if TYPE_CHECKING:
    from hashell.status.simulation.survive import Outcome, Survival

_TAGS = {
    "places": "resource",
    "resource": "node",
    "cases": "case",
    "doubts": "doubt",
    "doubted": "node",
    "nodes": "node",
    "moved": "move",
    "down": "resource",
    "restarted": "resource",
    "fewer": "resource",
}
_SHOWN = 6  #: names in a cell before the rest is counted


def written(survival: Survival, ranked: list[Outcome], form: str) -> str:
    """The table in the form asked for: text, json or xml."""
    if form == "json":
        return json.dumps(table_data(survival, ranked), indent=2, ensure_ascii=False)
    if form == "xml":
        return xml_of("survival", table_data(survival, ranked), _TAGS)
    return "\n".join(table_lines(survival, ranked))


def table_lines(survival: Survival, ranked: list[Outcome], width: int = 0) -> list[str]:
    """Ranked outcomes as aligned columns, cases without harm in one line, and the worst case in words.

    width: where the columns are wider than so many cells, each case has lines of its own; 0 = never.
    """
    harmful = [outcome for outcome in ranked if outcome.harmful()]
    harmless = len(ranked) - len(harmful)
    already = [unit for unit, nodes in survival.places.items() if not nodes and not unit.endswith(PROMOTED)]
    lines = [_summary(ranked, "nothing else" if already else "nothing")]
    if already:
        lines.append(f"Not running even without a loss: {_names(already)}")
    lines += [f"But {doubt}." for doubt in survival.doubts()]
    if harmful:
        rows = [("", "case", "down", "moved", "restarted", "fewer instances"), *(_row(outcome) for outcome in harmful)]
        table = _aligned(rows)
        lines += ["", *(_listed(rows) if width and max(map(len, table)) > width else table)]
    if harmless:
        others = "In the other case" if harmless == 1 else f"In the other {harmless} cases"
        nothing = f"{others} nothing" if harmful else "Nothing"
        lines += ["", f"{nothing} has to move: at most what failed is restarted where it is."]
    if harmful:
        lines += ["", f"Worst: {_words(ranked[-1])}"]
    return lines


def _aligned(rows: list[tuple[str, ...]]) -> list[str]:
    """Rows in columns, without those that have nothing below their heading."""
    columns = [column for column in range(len(rows[0])) if column < 2 or any(row[column] != "-" for row in rows[1:])]
    widths = {column: max(len(row[column]) for row in rows) for column in columns}
    return ["  ".join(row[column].ljust(widths[column]) for column in columns).rstrip() for row in rows]


def _listed(rows: list[tuple[str, ...]]) -> list[str]:
    """One case after the other, with what it has below the headings."""
    heads, *cases = rows
    lines = []
    for mark, case, *cells in cases:
        lines.append(f"{mark} {case}".strip())
        lines += [f"    {head}: {cell}" for head, cell in zip(heads[2:], cells) if cell != "-"]
    return lines


def _summary(ranked: list[Outcome], nothing: str) -> str:
    lost = sum(1 for outcome in ranked if outcome.loss.nodes)
    most = max((len(outcome.loss.nodes) for outcome in ranked), default=0)
    down = sum(1 for outcome in ranked if outcome.down)
    nodes = f"losses of up to {most} nodes" if most > 1 else "loss of a node" if lost == 1 else "losses of one node"
    verdict = f"in {down} of them something is down" if down else f"{nothing} is down in any of them"
    failures = len(ranked) - lost
    resources = "failure of a resource" if failures == 1 else "failures of one resource each"
    more = f" and {failures} {resources}" if failures else ""
    return f"{lost} {nodes}{more}: {verdict}."


def _row(outcome: Outcome) -> tuple[str, ...]:
    moved = [f"{unit} {old} -> {new}" for unit, old, new in outcome.moved]
    fewer = [f"{unit} {now}/{before}" for unit, now, before in outcome.fewer]
    fencing = " (not fenced)" if outcome.unfenced else " (if fenced)" * bool(outcome.doubted)
    case = outcome.loss.text() + (fencing if outcome.quorum else " (no quorum)")
    mark = ">" if outcome.worst else ""
    return (mark, case, _names(outcome.down), _names(moved), _names(outcome.restarted), _names(fewer))


def _names(names: list[str]) -> str:
    if not names:
        return "-"
    more = f" and {len(names) - _SHOWN} more" if len(names) > _SHOWN else ""
    return ", ".join(names[:_SHOWN]) + more


def _words(outcome: Outcome) -> str:
    parts = []
    if outcome.down:
        parts.append(f"{_names(outcome.down)} would be down")
    if outcome.moved:
        parts.append(f"{len(outcome.moved)} would move")
    if outcome.restarted:
        parts.append(f"{len(outcome.restarted)} would be restarted")
    if outcome.fewer:
        parts.append(f"{_names([unit for unit, _, _ in outcome.fewer])} would have fewer instances")
    if not parts and outcome.unfenced:
        return f"{outcome.loss.text()}: nothing fences {_names(outcome.unfenced)}."
    why = f", because nothing fences {_names(outcome.unfenced)}" if outcome.unfenced else ""
    why = why if outcome.quorum else ", because quorum is lost"
    return f"{outcome.loss.text()}: {'; '.join(parts)}{why}."


def table_data(survival: Survival, ranked: list[Outcome]) -> dict[str, Any]:
    """What the JSON and XML forms hold: where each resource usually runs, every case, and what is in doubt."""
    usual = {unit: list(nodes) for unit, nodes in survival.places.items()}
    return {"places": usual, "cases": [outcome.as_json() for outcome in ranked], "doubts": survival.doubts()}
