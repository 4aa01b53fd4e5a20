"""Forecasts with given actions, built without running the scheduler."""

from __future__ import annotations

from hashell.prediction.forecast import Forecast
from hashell.prediction.plan import Plan
from hashell.prediction.summary import NodeAction
from hashell.stack.pengine.transition_summary import ResourceChange


def predict(*changes: str, fenced: tuple[str, ...] = ()) -> Forecast:
    """Return a forecast with changes on node n1, each written like `Stop db` or `Stop db (blocked)`."""
    nodes = [NodeAction("Fence (reboot)", node, "lost") for node in fenced]
    resources = [
        ResourceChange(kind, name, "n1", " ".join(blocked), "n1", "n1", bool(blocked))
        for kind, name, *blocked in map(str.split, changes)
    ]
    return Forecast(Plan(tuple(nodes), tuple(resources)))
