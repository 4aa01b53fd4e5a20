"""Online nodes that `node-health-strategy` bans resources from."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.hints import Remedy
from hashell.stack.pengine import INF, health_score

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, WorkingSet


def is_banned_by_health(ws: WorkingSet, node: Node) -> bool:
    """Return whether the node's health score bans all resources that require a healthy node."""
    return ws.health_strategy != "none" and health_score(ws, node) <= -INF


def worst_health(node: Node) -> str:
    """Return the name of the node's first red health attribute, else its first health attribute, else ""."""
    values = {name: value for name, value in node.attrs.items() if name.startswith("#health")}
    return next((name for name, value in values.items() if value.lower() == "red"), next(iter(values), ""))


def describe_health(ws: WorkingSet, node: Node) -> tuple[str, Remedy]:
    """Return the node's health attributes as text, and the command that deletes the worst one, if any."""
    values = {name: value for name, value in node.attrs.items() if name.startswith("#health")}
    worst, remedy = worst_health(node), Remedy()
    for place, level in (("configuration/nodes/node", "attribute"), ("status/node_state", "status-attr")):
        for element in ws.cib.iterfind(place) if worst else ():
            if element.get("uname") == node.name and any(pair.get("name") == worst for pair in element.iter("nvpair")):
                remedy = Remedy(f"node {level}", node.name, "delete", worst)
    return ", ".join(f"{name}={value}" for name, value in values.items()), remedy
