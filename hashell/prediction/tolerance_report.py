"""Text, JSON and XML output for the fault tolerance analysis."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from hashell.prediction.fault_tolerance import PROMOTED, SELF_FENCING
from hashell.status.dashboard.problem import abbreviate_names
from hashell.status.xml_output import json_to_xml

if TYPE_CHECKING:
    from hashell.prediction.fault_tolerance import FaultSimulator, Outcome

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
_SHOWN = 6  # maximum number of names per cell


def render_fault_tolerance(
    survival: FaultSimulator, ranked: list[Outcome], form: str, unchecked: Sequence[str] = ()
) -> str:
    """Render the results of the fault tolerance analysis as text, JSON or XML."""
    if form == "json":
        return json.dumps(table_data(survival, ranked), indent=2, ensure_ascii=False)
    if form == "xml":
        return json_to_xml("survival", table_data(survival, ranked), _TAGS)
    return "\n".join(table_lines(survival, ranked, unchecked=unchecked))


def table_lines(
    survival: FaultSimulator, ranked: list[Outcome], width: int = 0, unchecked: Sequence[str] = ()
) -> list[str]:
    """Format the results of fault simulations as a table, then summarize the harmless cases and the worst one.

    If the table is wider than a nonzero `width`, the cases are listed vertically instead. `unchecked` has the nodes
    whose hosts should have been inspected, but were not.
    """
    harmful = [outcome for outcome in ranked if outcome.harmful()]
    harmless = len(ranked) - len(harmful)
    already = [unit for unit, nodes in survival.places.items() if not nodes and not unit.endswith(PROMOTED)]
    doubts = survival.list_device_warnings()
    conditions = ["fencing works"] if doubts else []
    if unchecked:
        conditions.append(f"the resources can start on {_names(list(unchecked))}")
    lines = [_summary(ranked, "nothing else" if already else "nothing", conditions)]
    if already:
        lines.append(f"Not running even without a loss: {_names(already)}")
    lines += [f"But {doubt}." for doubt in doubts]
    if harmful:
        rows = [("", "case", "down", "moved", "restarted", "fewer instances"), *(_row(outcome) for outcome in harmful)]
        table = _format_columns(rows)
        lines += ["", *(_format_vertical(rows) if width and max(map(len, table)) > width else table)]
    if harmless:
        others = "In the other case" if harmless == 1 else f"In the other {harmless} cases"
        nothing = f"{others} nothing" if harmful else "Nothing"
        lines += ["", f"{nothing} has to move: at most the failed resource restarts in place."]
    if harmful:
        lines += ["", f"Worst: {_describe_outcome(ranked[-1])}"]
    return lines


def _format_columns(rows: list[tuple[str, ...]]) -> list[str]:
    """Align rows in columns, omitting empty columns."""
    columns = [column for column in range(len(rows[0])) if column < 2 or any(row[column] != "-" for row in rows[1:])]
    widths = {column: max(len(row[column]) for row in rows) for column in columns}
    return ["  ".join(row[column].ljust(widths[column]) for column in columns).rstrip() for row in rows]


def _format_vertical(rows: list[tuple[str, ...]]) -> list[str]:
    """Format rows vertically, with one labelled line per non-empty cell."""
    heads, *cases = rows
    lines = []
    for mark, case, *cells in cases:
        lines.append(f"{mark} {case}".strip())
        lines += [f"    {head}: {cell}" for head, cell in zip(heads[2:], cells) if cell != "-"]
    return lines


def _summary(ranked: list[Outcome], nothing: str, conditions: list[str]) -> str:
    lost = sum(1 for outcome in ranked if outcome.loss.nodes)
    most = max((len(outcome.loss.nodes) for outcome in ranked), default=0)
    down = sum(1 for outcome in ranked if outcome.down)
    nodes = f"losses of up to {most} nodes" if most > 1 else "loss of a node" if lost == 1 else "losses of one node"
    verdict = f"in {down} of them something is down" if down else f"{nothing} is down in any of them"
    if conditions and not down:
        verdict += f", provided that {' and '.join(conditions)}"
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
    return abbreviate_names(names, _SHOWN, ", ") or "-"


def _describe_outcome(outcome: Outcome) -> str:
    parts = [SELF_FENCING] if outcome.is_fatal else []
    if outcome.down:
        parts.append(f"{_names(outcome.down)} would be down")
    if outcome.moved:
        parts.append(f"{len(outcome.moved)} would move")
    if outcome.restarted:
        parts.append(f"{len(outcome.restarted)} would be restarted")
    if outcome.fewer:
        parts.append(f"{_names([unit for unit, _, _ in outcome.fewer])} would have fewer instances")
    if not parts and outcome.unfenced:
        return f"{outcome.loss.text()}: {_names(outcome.unfenced)} cannot be fenced."
    why = f", because {_names(outcome.unfenced)} cannot be fenced" if outcome.unfenced else ""
    why = why if outcome.quorum else ", because quorum is lost"
    return f"{outcome.loss.text()}: {'; '.join(parts)}{why}."


def table_data(survival: FaultSimulator, ranked: list[Outcome]) -> dict[str, Any]:
    """Return the fault tolerance analysis as a dictionary for JSON and XML output.

    It holds the normal resource placement, each simulated fault's result, and fence device warnings.
    """
    usual = {unit: list(nodes) for unit, nodes in survival.places.items()}
    return {
        "places": usual,
        "cases": [outcome.as_json() for outcome in ranked],
        "doubts": survival.list_device_warnings(),
    }
