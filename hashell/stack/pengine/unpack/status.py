"""Parsing of the CIB status section: which nodes are online or need fencing, and their resource history.

See docs/protocols/scheduler-model.md 10.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.operation.possibly_active import list_erased, list_possibly_active, list_unreported
from hashell.model.values.durations import ms_to_s
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import boolean, integer, is_true, scan_integer
from hashell.stack.pengine.constructors.fencing_actions import fence_node
from hashell.stack.pengine.constructors.resource_actions import rsc_op
from hashell.stack.pengine.data_model import Node, Ticket
from hashell.stack.pengine.diagnostics import config_warning
from hashell.stack.pengine.enums import INF, NodeVariant, QuorumPolicy, Role, Variant
from hashell.stack.pengine.resource_queries import current_node
from hashell.stack.pengine.unpack.history.handovers import place_departed, unpack_record
from hashell.stack.pengine.unpack.history.node_history import unpack_node_history
from hashell.stack.pengine.unpack.history.operation_results import set_active
from hashell.stack.pengine.unpack.history.resource_state import add_running, fence_for_resource
from hashell.stack.pengine.unpack.nodes import add_attributes
from hashell.stack.pengine.unpack.resources.lookup import find_resource

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Resource
    from hashell.stack.pengine.working_set import WorkingSet

# The value of `in_ccm` for a node that stayed a member when its controller exited.
_CONTROLLER_EXITED = "1"


def unpack_status(ws: WorkingSet, status: _Element) -> None:
    """Parse the ticket states, node states and operation history in the status section."""
    for element in status.iterchildren("*"):
        if element.tag == "tickets":
            for state in element.iterchildren("ticket_state"):
                _unpack_ticket(ws, state)
        elif element.tag == "node_state":
            _unpack_node_state(ws, element)
    while _history_pass(ws, status, False):
        pass
    _history_pass(ws, status, ws.fencing_enabled)
    for rsc in reversed(ws.stop_needed):
        node = current_node(rsc)
        if node is not None:
            rsc_op(ws, rsc, "stop", node, False)
    for node in ws.nodes:
        if node.variant != NodeVariant.REMOTE:
            continue
        if node.shutdown and node.remote is not None:
            node.remote.next_role = Role.STOPPED
        if not node.unpacked:
            _determine_remote_online_status(node)
    for state in status.iterchildren("node_state"):
        node = ws.find_node_any(state.get("id"), state.get("uname"))
        if node is not None and not _is_duplicate_state(node, state):
            unpack_possibly_active(ws, node, state)


def _unpack_ticket(ws: WorkingSet, element: _Element) -> None:
    id = element.get("id")
    if not id:
        return
    ticket = ws.tickets.setdefault(id, Ticket(id))
    for name, value in element.items():
        if name != "id":
            ticket.state[str(name)] = str(value)
    ticket.granted = is_true(ticket.state.get("granted"))
    last = ticket.state.get("last-granted")
    if last is not None:
        ticket.last_granted = integer(last)
    ticket.standby = is_true(ticket.state.get("standby"))


def _unpack_node_state(ws: WorkingSet, state: _Element) -> None:
    node = ws.find_node_any(state.get("id"), state.get("uname")) if state.get("id") else None
    if node is None or _is_duplicate_state(node, state):
        return
    if node.variant == NodeVariant.REMOTE:
        node.remote_fenced = integer(state.get("node_fenced")) != 0
        return
    add_attributes(ws, state.find("transient_attributes"), node, overwrite=True)
    if is_true(node.attrs.get("standby")):
        node.standby = True
    if is_true(node.attrs.get("maintenance")):
        node.maintenance = True
    if boolean(node.attrs.get("resource-discovery-enabled")) is False:
        config_warning(ws, "discovery", state, id=node.name)
    node.unclean = False
    node.seen = True
    _determine_online_status(ws, node, state)
    if not ws.quorate and node.online and ws.no_quorum_policy == QuorumPolicy.FENCE:
        fence_node(ws, node, "cluster does not have quorum")


def _is_duplicate_state(node: Node, state: _Element) -> bool:
    """Return whether a `<node_state>` entry is a stale duplicate of a node's real entry.

    It is a duplicate if its id is not the node's id, and another entry does have the node's id. The controller updates
    only the entry with the correct id, so reading the duplicate could hide the loss of the node.
    """
    own = node.id.lower()
    if (state.get("id") or "").lower() == own:
        return False
    status = state.getparent()
    return status is not None and any((s.get("id") or "").lower() == own for s in status.iterchildren("node_state"))


def _determine_online_status(ws: WorkingSet, node: Node, state: _Element) -> None:
    shutdown = node.attrs.get("shutdown")
    node.shutdown = shutdown is not None and shutdown != "0"
    if not node.shutdown and (state.get("expected") or "").lower() == "member":
        node.expected_up = True
    member, crmd = _member_since(ws, state), _controller_online_since(state)
    if ws.fencing_enabled:
        online = _online_with_fencing(ws, node, state, member, crmd)
    else:
        online = _online_without_fencing(ws, node, state, member, crmd)
    if online:
        node.online = True
    else:
        node.score = -INF
    if online and node.shutdown:
        node.score = -INF


def _member_since(ws: WorkingSet, state: _Element) -> int:
    """Return when the node became a member, in epoch seconds: 0 if it is not a member, -1 if unknown."""
    text = state.get("in_ccm")
    member = boolean(text)
    if member is not None:
        return ws.now_s() if member else 0
    value, _ = scan_integer(text)
    return value if value is not None and value >= 0 else -1


def _controller_online_since(state: _Element) -> int:
    """Return when the node's controller came online, in epoch seconds: 0 if offline, 1 if no time is recorded."""
    text = (state.get("crmd") or "offline").lower()
    if text in ("offline", "online"):
        return int(text == "online")
    value, _ = scan_integer(text)
    return value if value is not None and value >= 0 else 0


def _online_without_fencing(ws: WorkingSet, node: Node, state: _Element, member: int, crmd: int) -> bool:
    if member <= 0:
        return False
    if crmd > 0:
        return (state.get("join") or "").lower() == "member"
    has_crashed = state.get("in_ccm") == _CONTROLLER_EXITED and state.get("expected") not in (None, "down")
    if has_crashed and ws.has_hashell_dc():
        node.pending = True  # hashell's DC leaves its resources where they are, and Pacemaker's does not
        return True
    if node.expected_up:
        fence_node(ws, node, "peer is unexpectedly down")
    return False


def _online_with_fencing(ws: WorkingSet, node: Node, state: _Element, member: int, crmd: int) -> bool:
    if node.shutdown:
        return crmd > 0
    if member < 0:
        fence_node(ws, node, "peer has not been seen by the cluster")
        return False
    join, expected = state.get("join"), state.get("expected")
    if join == "banned":
        fence_node(ws, node, "peer failed Pacemaker membership criteria")
    elif _is_termination_requested(node):
        if member <= 0 and crmd <= 0 and join == "down":
            return False
        fence_node(ws, node, "fencing was requested")
    elif expected is None or expected == "down":
        _unexpected_peer(ws, node, member, crmd)
    elif member <= 0:
        fence_node(ws, node, "peer is no longer part of the cluster", True)
    elif crmd <= 0:
        fence_node(ws, node, "peer process is no longer available")
    elif join in ("pending", "down"):
        node.standby = True
        node.pending = True
    elif join != "member":
        fence_node(ws, node, "peer was in an unknown state")
    return member > 0


def _is_termination_requested(node: Node) -> bool:
    text = node.attrs.get("terminate")
    value = boolean(text)
    return value if value is not None else integer(text) > 0


def _unexpected_peer(ws: WorkingSet, node: Node, member: int, crmd: int) -> None:
    if ws.node_pending_ms > 0 and member > 0 and crmd <= 0:
        deadline = member + ms_to_s(ws.node_pending_ms)
        if ws.now_s() >= deadline:
            fence_node(ws, node, "peer pending timed out on joining the process group")
            return
        ws.note_change(deadline)
    if member > 0 or crmd > 0:
        node.standby = True
        node.pending = True


def _remote_attributes(ws: WorkingSet, node: Node, state: _Element) -> None:
    node.remote_maint = integer(state.get("node_in_maintenance")) != 0
    if not node.remote_reset:
        node.unclean = False
        node.seen = True
    add_attributes(ws, state.find("transient_attributes"), node, overwrite=True)
    if is_true(node.attrs.get("shutdown")) or integer(node.attrs.get("shutdown")) != 0:
        node.shutdown = True
    if is_true(node.attrs.get("standby")):
        node.standby = True
    if is_true(node.attrs.get("maintenance")) or (node.remote is not None and not node.remote.managed):
        node.maintenance = True
    if boolean(node.attrs.get("resource-discovery-enabled")) is False:
        if node.is_remote() and not ws.fencing_enabled:
            config_warning(ws, "discovery", state, id=node.name)
        else:
            node.probes_allowed = False


def _determine_remote_online_status(node: Node) -> None:
    connection = node.remote
    if connection is None:
        node.online = False
        return
    launcher = connection.launcher
    if connection.orig_role == Role.STARTED:
        node.online = True
        if connection.next_role == Role.STOPPED:
            node.shutdown = True
    if launcher is not None and launcher.failed:
        node.online = False
        node.remote_reset = True
    elif connection.failed:
        node.online = False
    elif connection.orig_role == Role.STOPPED or (launcher is not None and launcher.orig_role == Role.STOPPED):
        node.online = False
        node.remote_reset = False
    elif launcher is not None and len(connection.active_nodes) == 1:
        host = connection.active_nodes[0]
        if not host.online and host.unclean:
            node.online = False
            node.remote_reset = True


def _history_pass(ws: WorkingSet, status: _Element, fence: bool) -> bool:
    """Parse the operation history of each node that is ready, and return whether any history was parsed.

    Some nodes must wait for a later pass, such as a remote node whose connection state is still unknown. `fence` is
    meant for the final pass. If it is true, the histories of those nodes are parsed too.
    """
    unpacked = False
    for state in status.iterchildren("node_state"):
        id, name = state.get("id"), state.get("uname")
        if not id or not name:
            continue
        node = ws.find_node_any(id, name)
        if (
            node is None
            or node.unpacked
            or _is_duplicate_state(node, state)
            or not (fence or _is_history_ready(ws, node))
        ):
            continue
        if node.variant == NodeVariant.REMOTE:
            _determine_remote_online_status(node)
            _remote_attributes(ws, node, state)
        node.unpacked = True
        unpack_node_history(ws, node, state)
        place_departed(ws)
        unpacked = True
    return unpacked


def _is_history_ready(ws: WorkingSet, node: Node) -> bool:
    """Return whether the scheduler can parse a node's operation history in this pass over the status section.

    A remote node is ready once its connection is known to be started, and a guest node once its container is too. A
    cluster node is ready if it is online or fencing is enabled. With `shutdown-lock`, remote and cluster nodes need not
    wait. The final pass skips this check.
    """
    connection = node.remote
    if node.is_guest():
        assert connection is not None and connection.launcher is not None
        return connection.orig_role == Role.STARTED and connection.launcher.orig_role == Role.STARTED
    if node.variant == NodeVariant.REMOTE:
        return connection is not None and (ws.shutdown_lock or connection.orig_role == Role.STARTED)
    return ws.fencing_enabled or ws.shutdown_lock or node.online


def unpack_possibly_active(ws: WorkingSet, node: Node, state: _Element) -> None:
    """Note which resources must be probed on a node, and request its fencing if it is offline.

    Counting them as active would restart a healthy instance elsewhere. Where possible, their node is probed instead, or
    fenced if it is offline.
    """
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
