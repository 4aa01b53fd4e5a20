"""Determines which nodes may use each fence device. No I/O.

A node may use any enabled device that is not banned from it, even if the device's resource is not started there. See
docs/protocols/daemons.md 5.1.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource, WorkingSet


def users_of_devices(cib: etree._Element, wall: float) -> dict[str, set[str]]:
    """Map each fence device to the nodes that may use it. Modifies `cib`.

    Rules are evaluated at the time `wall`, in epoch seconds.
    """
    ws, leaves = locate_devices(cib, wall)
    users: dict[str, set[str]] = {}
    for leaf in leaves:
        able = (node.name for node in ws.nodes if find_allowed_node(leaf, node.name) is not None)
        users.setdefault(device_id(leaf), set()).update(able)
    return users


def locate_devices(cib: etree._Element, wall: float) -> tuple[WorkingSet, list[Resource]]:
    """Evaluate location constraints to find the nodes on which each fence device is allowed. Modifies `cib`.

    Return the scheduler's working set and the device resources. Date rules are evaluated at `wall`, in epoch seconds.
    """
    # Imported late: the scheduler is most of this daemon's memory, and is not needed without fence devices.
    from hashell.stack.pengine import new_working_set, run, upgrade

    upgrade(cib)
    ws = new_working_set(cib, now=from_epoch(int(wall)))
    ws.location_only = True
    run(ws)
    return ws, [leaf for top in ws.resources for leaf in top.leaves() if leaf.fence_device]


def find_allowed_node(rsc: Resource, name: str) -> Node | None:
    """Return the named node if it may use the device, or None if the device is disabled or banned there."""
    if (rsc.meta.get("target-role") or "").lower() == "stopped":
        return None
    if rsc.parent is not None and rsc.parent.group is not None:
        # A ban of a group is applied to its first member only.
        candidates = rsc.parent.allowed_nodes.values()
        if any(c.score < 0 and c.node.name.lower() == name.lower() for c in candidates):
            return None
    allowed = next((c for c in rsc.allowed_nodes.values() if c.node.name.lower() == name.lower()), None)
    return None if allowed is None or allowed.score < 0 else allowed.node


def device_id(rsc: Resource) -> str:
    """Return a resource's fence device id, which all instances of a clone share."""
    return base_name(rsc.id)
