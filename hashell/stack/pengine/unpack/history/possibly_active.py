"""Finds the resources that may be active on a node although the history that was parsed does not show them there.

Counting them as active would restart a healthy instance elsewhere. Where possible, their node is probed instead, or
fenced if it is offline.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.operation.possibly_active import list_erased, list_possibly_active, list_unreported
from hashell.model.values.ids import base_name
from hashell.stack.pengine.enums import Variant
from hashell.stack.pengine.unpack.history.handovers import unpack_record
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
    # Without fencing, the history of a disconnected remote node is not parsed. Pacemaker then ignores it.
    is_overlooked = not node.unpacked and ws.has_hashell_dc()
    ids = list_possibly_active(state) if is_overlooked else [*list_erased(state), *unreported]
    for id in dict.fromkeys(ids):
        instances = _list_instances(ws, id)
        if instances and id in unreported and unpack_record(ws, instances[0], node):
            continue
        if not instances or any(node in rsc.active_nodes for rsc in instances):
            continue
        (node.unreported_rsc if id in unreported else node.erased_rsc).append(instances)
        idle = next((rsc for rsc in instances if not rsc.active_nodes), None)
        if _is_out_of_reach(ws, node):
            if idle is not None:
                set_active(idle)
                add_running(ws, idle, node, failed=False)
        elif not (node.online or node.is_guest()) and instances[0].managed:
            fence_for_resource(ws, instances[0], node)


def _is_out_of_reach(ws: WorkingSet, node: Node) -> bool:
    """Return whether a node can be neither probed nor fenced, so that its resources must count as active."""
    if node.online:
        return node.pending and not ws.fencing_enabled
    return node.maintenance and node.unpacked and not node.is_guest()


def _list_instances(ws: WorkingSet, id: str) -> list[Resource]:
    """Return the configured primitive with a history id, or all its instances in an anonymous clone."""
    rsc = find_resource(ws, id) or find_resource(ws, f"{base_name(id)}:0")
    if rsc is None or rsc.variant != Variant.PRIMITIVE or rsc.removed:
        return []
    return [rsc] if rsc.unique else [each for each in rsc.top().leaves() if base_name(each.id) == base_name(id)]
