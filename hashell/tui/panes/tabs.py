"""The columns, rows and empty-table text of each monitor tab other than the main status table."""

from __future__ import annotations

from collections.abc import Callable

from hashell.tui.cluster_view import ClusterView
from hashell.tui.table_rows.constraints import constraint_rows
from hashell.tui.table_rows.tabs import (
    attribute_rows,
    event_rows,
    fencing_rows,
    operation_rows,
    problem_rows,
    ring_rows,
    ticket_rows,
)
from hashell.tui.widgets.grid import Row

COLUMNS: dict[str, tuple[tuple[str, ...], str]] = {
    "problems": (("About", "When", "Problem"), "no known problems"),
    "events": (("When", "What", "Event"), "no events yet"),
    "fencing": (
        ("When", "Target", "Action", "Result", "By", "Asked by", "Reason"),
        "no fencing history: no node is known to have been powered off or isolated",
    ),
    "attributes": (
        ("Attribute", "Node", "Value", ""),
        "no node attributes: values set by agents or users, for use in rules",
    ),
    "tickets": (
        ("Ticket", "State", "", "Last granted", "Required by"),
        "no tickets: they control which of several sites may run a service",
    ),
    "constraints": (("Graph", "Constraint", ""), "no constraints: rules for where resources run, and in which order"),
    "ring": (("Ring", "State", "", ""), "no membership information is available"),
    "operations": (
        ("Agent", "Operation", "Runs", "Median", "Slowest", "Of the timeout", "Slowest run", "Newest runs"),
        "no agent operations are recorded on this node",
    ),
}


def rows_of(tab: str, view: ClusterView, now: float, called: Callable[[str], str]) -> list[Row]:
    """Return the table rows of a monitor tab. The `called` callback formats suggested commands."""
    shot = view.shown
    match tab:
        case "problems":
            return problem_rows(view.findings(), now, called)
        case "events":
            return event_rows(view.events())
        case "fencing":
            return fencing_rows(shot.board)
        case "attributes":
            return attribute_rows(shot)
        case "tickets":
            return ticket_rows(shot)
        case "constraints":
            return constraint_rows(shot.cib)
        case "ring":
            return ring_rows(shot.ring)
        case _:
            return operation_rows(view.operation_log())
