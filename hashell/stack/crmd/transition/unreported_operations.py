"""Keeps the CIB's records of operations that can activate a resource without an entry in its node's history.

`migrate_to` runs on the source but activates a guest on the target, and a start outlives the controller that requested
it. The scheduler probes or fences the node before it starts such a resource elsewhere.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.fencing_lease_policy.unclean_nodes import has_lost_controller, is_joining, is_member
from hashell.model.operation import possibly_active
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.context import CibCallback, Context
from hashell.stack.crmd.transition.graph import Action, Transition

_MIGRATING = "status/node_state[@remote_node]/lrm/*/*/lrm_rsc_op[@operation='migrate_to'][@op-status='-1']/.."


class UnreportedOperations:
    """Writes a record for each such operation, and deletes it once its node has reported the resource's state."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._open: set[tuple[str, str]] = set()  # (node id, resource) of the records that this transition can end

    def read(self, cib: etree._Element) -> None:
        """Find the records in a scheduler input, except those whose migration may still be running."""
        states = cib.findall("status/node_state")
        self._open = {(state.get("id", ""), id) for state in states for id in possibly_active.list_unreported(state)}
        if self._open:
            # The interlocks hold the probe for a migration from a joined cluster node, but cannot see these.
            busy = {history.get("id", "") for history in cib.iterfind(_MIGRATING)}
            for state in states:
                stays_unfenced = not is_member(state) and not self._ctx.have_quorum
                if stays_unfenced or is_joining(state) or has_lost_controller(state):
                    busy.update(possibly_active.list_possibly_active(state))
            self._open = {(node_id, id) for node_id, id in self._open if id not in busy}

    def record(self, node_id: str, resource: str, done: CibCallback | None = None) -> None:
        """Write to the CIB that a resource may be active on a node."""
        self._open.add((node_id, resource))
        update = possibly_active.build_unreported(node_id, resource)
        self._ctx.cib("cib_modify", "status", update, CallOption.CAN_CREATE, done)

    def restore(self, diff: etree._Element) -> None:
        """Rewrite the records that a merge has removed, except those of nodes that are known to be down."""
        for node_id, resource in possibly_active.find_deleted_unreported(diff):
            peer, remote = self._ctx.peers.by_id(node_id), self._ctx.remote(node_id)
            if (peer and (peer.member or peer.expected != "down")) or (remote and remote.here):
                self.record(node_id, resource)

    def resolve(self, action: Action, result: etree._Element, graph: Transition) -> None:
        """Delete a record if the successful action has put the resource's true state into the node's history."""
        key = (action.node_id, action.resource_id)
        if key not in self._open or not (action.is_probe or action.task in ("stop", "migrate_from")):
            return
        if any(a.is_probe and not a.confirmed and (a.node_id, a.resource_id) == key for a in graph.actions.values()):
            return  # unlike a stop, the probe is ordered after the fencing of the migration's source
        self._open.remove(key)
        state, id = f"/cib/status/node_state[@id={xpath_literal(action.node_id)}]", xpath_literal(action.resource_id)
        paths = [f"{state}/{possibly_active.UNREPORTED}[@id={id}]"]
        if action.is_probe:
            # The probe has overwritten the stop that showed these entries of an earlier stay to be obsolete.
            earlier = f"[@id=@operation_key][@operation!='migrate_from'][@call-id<{integer_of(result, 'call-id')}]"
            paths.append(f"{state}/lrm/lrm_resources/lrm_resource[@id={id}]/lrm_rsc_op{earlier}")
        self._ctx.cib("cib_delete", " | ".join(paths), None, CallOption.XPATH | CallOption.MULTIPLE)
