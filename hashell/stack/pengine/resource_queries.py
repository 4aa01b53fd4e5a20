"""Queries for the role, location and activity of primitives, groups, clones and bundles.

See docs/protocols/scheduler-actions.md 10.4, 21.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.enums import Role, Variant

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource

ACTIVE = 1
ASSIGNED = 2
PENDING = 4


def instances_of(rsc: Resource) -> list[Resource]:
    """Return a clone's instances or a bundle's containers."""
    if rsc.variant == Variant.BUNDLE:
        return [replica.container for replica in rsc.bundle.replicas]
    return rsc.children


def instance_number(rsc: Resource) -> int:
    """Return the number after the last colon (or else the last dash) in an instance's id, or 0."""
    for separator in ":-":
        head, found, tail = rsc.id.rpartition(separator)
        if found:
            digits = tail if tail.isdigit() else "0"
            return int(digits)
    return 0


def role_of(rsc: Resource, current: bool) -> int:
    """Return a resource's current or next role.

    A group or clone has the highest role of its children. A bundle's role is UNKNOWN.
    """
    if rsc.variant == Variant.PRIMITIVE:
        return rsc.orig_role if current else rsc.next_role
    if rsc.variant == Variant.BUNDLE:
        return Role.UNKNOWN
    return max((role_of(child, current) for child in rsc.children), default=Role.UNKNOWN)


def location_nodes(rsc: Resource, which: int) -> list[Node]:
    """Return the distinct nodes on which a resource's primitives are active, assigned or pending.

    `which` selects the states that count: ACTIVE, ASSIGNED or PENDING.
    """
    found: dict[str, Node] = {}
    _collect_nodes(rsc, which, found)
    return list(found.values())


def _collect_nodes(rsc: Resource, which: int, found: dict[str, Node]) -> None:
    if rsc.children:
        for child in rsc.children:
            _collect_nodes(child, which, found)
        return
    if which & ACTIVE:
        for node in rsc.active_nodes:
            found.setdefault(node.id, node)
    if which & PENDING and rsc.pending_node is not None:
        found.setdefault(rsc.pending_node.id, rsc.pending_node)
    if which & ASSIGNED and rsc.assigned_node is not None:
        found.setdefault(rsc.assigned_node.node.id, rsc.assigned_node.node)


def single_location(rsc: Resource, which: int) -> Node | None:
    """Return the one node that a resource runs on or is assigned to, or None if there are none or several.

    `which` selects the states that count: ACTIVE, ASSIGNED or PENDING.
    """
    if rsc.variant == Variant.PRIMITIVE and which == ASSIGNED:
        return rsc.next_node
    nodes = location_nodes(rsc, which)
    return nodes[0] if len(nodes) == 1 else None


def is_active(rsc: Resource, all_parts: bool = False) -> bool:
    """Return whether any of the resource's primitives is active, or with `all_parts`, all of them.

    A managed primitive does not count as active on a node that is cleanly offline.
    """
    if rsc.variant == Variant.PRIMITIVE:
        return any(node.unclean or node.online or not rsc.managed for node in rsc.active_nodes)
    if rsc.variant == Variant.BUNDLE:
        return _bundle_active(rsc, all_parts)
    active = (is_active(child, all_parts) for child in rsc.children)
    return all(active) if all_parts else any(active)


def _bundle_active(rsc: Resource, all_parts: bool) -> bool:
    for replica in rsc.bundle.replicas:
        for part in (replica.ip, replica.child, replica.container, replica.remote):
            if part is not None and is_active(part, all_parts) != all_parts:
                return not all_parts
    return all_parts


def active_node(rsc: Resource) -> tuple[Node | None, int, int]:
    """Return a resource's current node and two counts of the nodes on which it is active.

    The first count includes all such nodes, the second only those that are online and need no fencing.
    """
    if rsc.variant == Variant.BUNDLE:
        return _select_current_node(rsc, _bundle_nodes(rsc))
    return _select_current_node(rsc, rsc.active_nodes)


def _bundle_nodes(rsc: Resource) -> list[Node]:
    containers = [r.container for r in rsc.bundle.replicas if is_active(r.container)]
    if len(containers) == 1:
        return containers[0].active_nodes
    found: dict[str, Node] = {}
    for container in containers:
        for node in container.active_nodes:
            found.setdefault(node.id, node)
    return list(found.values())


def _select_current_node(rsc: Resource, nodes: list[Node]) -> tuple[Node | None, int, int]:
    if not nodes:
        return None, 0, 0
    clean = [node for node in nodes if node.online and not node.unclean]
    chosen = nodes[0]
    if rsc.partial_migration_source is not None:
        if rsc.partial_migration_source in nodes:
            chosen = rsc.partial_migration_source
    elif not rsc.needs_fencing and clean:
        chosen = clean[0]
    return chosen, len(nodes), len(clean)


def current_node(rsc: Resource) -> Node | None:
    return active_node(rsc)[0]


def has_flag_recursive(rsc: Resource, name: str) -> bool:
    """Return whether the flag `name` is set on the resource or any descendant."""
    return bool(getattr(rsc, name)) or any(has_flag_recursive(child, name) for child in rsc.children)


def is_multiply_active(rsc: Resource) -> bool:
    _, total, clean = active_node(rsc)
    return (total if rsc.needs_fencing else clean) > 1


def is_known_on(rsc: Resource, node: Node) -> bool:
    """Return whether any of the resource's primitives has been probed on the node."""
    if rsc.children and rsc.variant != Variant.PRIMITIVE:
        return any(is_known_on(child, node) for child in rsc.children)
    return node.id in rsc.probed_nodes


def node_attribute(node: Node, name: str, target: str | None, assigned: bool = False) -> str | None:
    """Return a node attribute's value, or None if it is unset.

    `target` is the value of `container-attribute-target`. If it is "host", a guest node's attribute is read from the
    node that hosts the guest. `assigned` selects the scheduled host instead of the current one. See
    docs/protocols/scheduler-model.md 7.6.
    """
    if target is None or target.lower() != "host" or (launcher := node.guest_launcher()) is None:
        return node.attrs.get(name)
    host = launcher.next_node if assigned else next(iter(launcher.active_nodes), None)
    return host.attrs.get(name) if host is not None else None
