"""The node attributes section of a status display, including ping connectivity warnings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.query import CibQuery
from hashell.model.query.agent import read_agent
from hashell.model.secrets import redact_value
from hashell.model.values.scalars import integer
from hashell.model.values.scores import INFINITY
from hashell.status.listing.node_list import node_title

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource, WorkingSet
    from hashell.status.listing.display import Display
    from hashell.status.listing.outline import Outline

_HIDDEN = frozenset({"shutdown", "terminate", "standby"})
_HIDDEN_PREFIXES = ("#", "fail-count", "last-failure")


def shown_attributes(node: Node) -> dict[str, str]:
    """Return a node's attributes for display: sorted by name, without internal ones, and with secrets redacted."""
    return {
        name: redact_value(name, value)
        for name, value in sorted(node.attrs.items())
        if name not in _HIDDEN and not name.startswith(_HIDDEN_PREFIXES)
    }


def expected_value(ws: WorkingSet, node: Node, name: str) -> int | None:
    """Return the value that a node's ping attribute has when all ping targets are reachable.

    Return None if no ping resource on the node sets the named attribute.
    """
    return next((found for rsc in node.running_rsc if (found := _expected(rsc, name)) is not None), None)


def _expected(rsc: Resource, name: str) -> int | None:
    if read_agent(rsc.xml).type not in ("ping", "pingd"):
        return None
    params = CibQuery(rsc.xml).parameters(rsc.xml)
    if params.get("name", "pingd") != name:
        return None
    hosts = params.get("host_list", "").split()
    return len(hosts) * integer(params.get("multiplier"), 1)


def write_attributes(ws: WorkingSet, out: Outline, display: Display) -> None:
    """Write the attributes of every online node."""
    start = out.begin_optional_list("Node Attributes", blank=True)
    for node in ws.nodes:
        shown = shown_attributes(node)
        if not node.online or not shown or node.name in display.hidden_nodes:
            continue
        title = node_title(node, display)
        out.begin(f"Node: {title}", html=f"{title}:")
        for name, value in shown.items():
            _write_one(out, name, value, expected_value(ws, node, name))
        out.end()
    out.end_optional_list(start)


def _write_one(out: Outline, name: str, value: str, expected: int | None) -> None:
    text = f"{name:<32}\t: {value:<10}"
    if expected is None:
        out.item(text if not out.is_page else f"{name}: {value}")
        return
    number = min(integer(value), INFINITY)
    spans = [("", f"{name}: {value}")]
    if number <= 0:
        text += "\t: Connectivity is lost"
        spans.append(("bold", "(connectivity is lost)"))
    elif number < expected:
        text += f"\t: Connectivity is degraded (Expected={expected})"
        spans.append(("bold", f"(connectivity is degraded -- expected {expected})"))
    out.item(text, spans=spans)
