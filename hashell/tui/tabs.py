"""The columns, rows and empty-table text of each tab other than the board."""

from __future__ import annotations

from collections.abc import Callable

from hashell.tui.constraintrows import constraint_rows
from hashell.tui.grid import Row
from hashell.tui.tabrows import (
    attribute_rows,
    event_rows,
    fencing_rows,
    operation_rows,
    problem_rows,
    ring_rows,
    ticket_rows,
)
from hashell.tui.view import ClusterView

COLUMNS: dict[str, tuple[tuple[str, ...], str]] = {
    "problems": (("About", "When", "Problem"), "no problem is known"),
    "events": (("When", "What", "Event"), "nothing has happened yet"),
    "fencing": (
        ("When", "Target", "Action", "Result", "By", "Asked by", "Reason"),
        "no fenced node is known: cut off by force, so that others can take over",
    ),
    "attributes": (
        ("Attribute", "Node", "Value", ""),
        "no node has attributes: values that agents and people give to it, for rules",
    ),
    "tickets": (
        ("Ticket", "State", "", "Last granted", "What needs it"),
        "no tickets: they say which of several sites may run a service",
    ),
    "constraints": (("Graph", "Constraint", ""), "no constraints: no rule says where something runs, or after what"),
    "ring": (("Ring", "State", "", ""), "the ring's services do not answer here"),
    "operations": (
        ("Agent", "Operation", "Runs", "Median", "Slowest", "Of the timeout", "Slowest was", "Newest runs"),
        "no call of an agent is known on this machine",
    ),
}


def rows_of(tab: str, view: ClusterView, now: float, called: Callable[[str], str]) -> list[Row]:
    """Return the rows of a tab. `called` formats suggested commands."""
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
