"""Finds the resources that may be active on a node although the history that was parsed does not show them there.

They do not count as active, because that would restart a healthy instance elsewhere. Instead, their node is probed, or
fenced if it is offline.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.operation.possibly_active import list_erased, list_possibly_active, list_unreported
from hashell.model.values.ids import base_name
from hashell.stack.pengine.enums import Variant
from hashell.stack.pengine.unpack.history.operation_results import set_active
from hashell.stack.pengine.unpack.history.resource_state import add_running, fence_for_resource
from hashell.stack.pengine.unpack.resources.lookup import find_resource

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def unpack_possibly_active(ws: WorkingSet, node: Node, state: _Element) -> None:
    """Note which resources must be probed on a node, and request its fencing if it is offline."""
    unreported = list_unreported(state)
    # Without fencing, the history of a disconnected remote node is not parsed at all.
    ids = [*list_erased(state), *unreported] if node.unpacked else list_possibly_active(state)
    for id in dict.fromkeys(ids):
        instances = _list_instances(ws, id)
        if not instances or any(node in rsc.active_nodes for rsc in instances):
            continue
        (node.unreported_rsc if id in unreported else node.erased_rsc).append(instances)
        if node.online or node.is_guest():
            continue
        if not node.maintenance and instances[0].managed:
            fence_for_resource(ws, instances[0], node)
        elif node.maintenance and node.unpacked and (idle := [rsc for rsc in instances if not rsc.active_nodes]):
            # A node in maintenance is not fenced for its resources, so they stay there.
            set_active(idle[0])
            add_running(ws, idle[0], node, failed=False)


def _list_instances(ws: WorkingSet, id: str) -> list[Resource]:
    """Return the configured primitive with a history id, or all its instances in an anonymous clone."""
    rsc = find_resource(ws, id) or find_resource(ws, f"{base_name(id)}:0")
    if rsc is None or rsc.variant != Variant.PRIMITIVE or rsc.removed:
        return []
    return [rsc] if rsc.unique else [each for each in rsc.top().leaves() if base_name(each.id) == base_name(id)]
