"""One resource as a line of a status display (docs/protocols/scheduler-actions.md 18.2)."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING

from hashell.model.query.agent import read_agent
from hashell.model.result_codes import describe_exit_code
from hashell.model.secrets import mask_attribute
from hashell.model.values.scalars import is_true
from hashell.stack.pengine import Entry, Role, Variant, current_node, parse_role
from hashell.status.listing.display import Display

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource, WorkingSet

_KEY = re.compile(r"(.+)_[^_]+_\d+")
_PENDING = {
    "start": "Starting",
    "stop": "Stopping",
    "migrate_to": "Migrating",
    "migrate_from": "Migrating",
    "promote": "Promoting",
    "demote": "Demoting",
}


def failed_probe(ws: WorkingSet, rsc: Resource, node_name: str | None) -> str | None:
    """Return the exit status text of a probe that found the resource's agent unusable on a node, or None.

    Without a node name, all nodes are searched.
    """
    top = rsc.top()
    wanted: str | None = rsc.id
    if top.variant == Variant.CLONE:
        wanted = top.clone.child_xml.get("id") if top.clone.child_xml is not None else None
    for xml in ws.failed:
        if node_name is not None and xml.get("uname") != node_name:
            continue
        entry = Entry(xml)
        if not entry.is_masked_probe():
            continue
        match = _KEY.fullmatch(entry.key)
        if match is not None and match[1] == wanted:
            return describe_exit_code(entry.xml_rc)
    return None


def shown_role(rsc: Resource) -> int:
    """Return the role to display. In a promotable clone, Started becomes Unpromoted."""
    if rsc.orig_role == Role.STARTED and rsc.top().promotable:
        return Role.UNPROMOTED
    return rsc.orig_role


def is_lost(rsc: Resource) -> bool:
    """Return whether the resource is recorded as active only on offline nodes, so that its state is unknown."""
    return bool(rsc.active_nodes) and not any(node.online for node in rsc.active_nodes)


def resource_class(rsc: Resource) -> str:
    """Return the CSS class for a resource in HTML output."""
    if not rsc.managed:
        return "rsc-managed"
    if rsc.failed:
        return "rsc-failed"
    if rsc.variant == Variant.PRIMITIVE and not rsc.active_nodes:
        return "rsc-failed"
    if len(rsc.active_nodes) > 1:
        return "rsc-multiple"
    return "rsc-failure-ignored" if rsc.ignore_failure else "rsc-ok"


def pending_word(rsc: Resource) -> str:
    """Return the transitional state for a pending operation, such as Starting, or ""."""
    return _PENDING.get(rsc.pending_action or "", "")


def _flags(rsc: Resource, node: Node | None, pending: bool) -> list[str]:
    flags = []
    if node is not None and not node.online and node.unclean:
        flags.append("UNCLEAN")
    if node is not None and node is rsc.lock_node:
        flags.append("LOCKED")
    if pending and rsc.pending_action == "monitor":
        flags.append("Monitoring")
    target = rsc.meta.get("target-role")
    role = parse_role(target)
    if role == Role.STOPPED:
        flags.append("disabled")
    elif role == Role.UNPROMOTED and rsc.top().promotable:
        flags.append(f"target-role:{target}")
    if rsc.blocked:
        flags.append("blocked")
    elif rsc.maintenance:
        flags.append("maintenance")
    elif not rsc.managed:
        flags.append("unmanaged")
    if rsc.ignore_failure:
        flags.append("failure ignored")
    return flags


def primitive_line(
    ws: WorkingSet, rsc: Resource, *, name: str | None = None, node: Node | None = None, display: Display
) -> str:
    """Format the line that shows a primitive resource in a status report.

    `name` and `node` override the displayed name and location. They are used for a bundle replica, which is shown on
    the node that runs its container.
    """
    pending = display.pending
    several = len(rsc.active_nodes) > 1
    if name is None:
        name = rsc.display_id()
        node = current_node(rsc) or rsc.pending_node
    node = None if several or display.by_node or "locations" in display.omitted else node or rsc.lock_node
    role = shown_role(rsc)
    text = f"{name}\t({read_agent(rsc.xml).spec}):\t"
    if rsc.removed and rsc.id not in display.unknown:
        text += " ORPHANED"
    if rsc.failed:
        text += " FAILED" + (f" {Role.TEXT[role]}" if role > Role.UNPROMOTED else "")
    elif pending and rsc.pending_action in _PENDING:
        text += f" {_PENDING[rsc.pending_action]}"
    elif display.lost and is_lost(rsc):
        text += " Lost"
    elif rsc.id in display.unknown:
        text += f" Unknown ({display.unknown[rsc.id]})"
    else:
        text += f" {Role.TEXT[role]}"
    if node is not None:
        text += f" {node.name}"
    if role == Role.STOPPED:
        probe = failed_probe(ws, rsc, node.name if node is not None else None)
        if probe is not None:
            text += f" ({probe}) "
    flags = _flags(rsc, node, pending)
    if flags:
        text += f" ({', '.join(flags)})"
    if several or display.by_node or display.detail or display.description:
        description = mask_attribute(rsc.xml, "description")
        if description:
            text += f" ({description})"
    if several and not display.by_node:
        text += f" [ {' '.join(each.name for each in rsc.active_nodes)} ]"
    return text


def list_shown(resources: Iterable[Resource | None], display: Display) -> list[Resource]:
    """Return the resources that exist and that the display's node and resource filters let through."""
    return [rsc for rsc in resources if rsc is not None and rsc.id not in display.hidden_resources]


def is_hidden(rsc: Resource) -> bool:
    """Return whether status listings hide a resource because it is implicit, like a guest node's connection."""
    return is_true(rsc.meta.get("internal_rsc"))
