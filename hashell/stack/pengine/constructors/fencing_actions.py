"""Creation of fencing and unfencing actions, and the check whether a node can be fenced.

See docs/protocols/scheduler-model.md 10.6, 10.7.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.cluster_actions import singleton
from hashell.stack.pengine.constructors.orderings import relate
from hashell.stack.pengine.diagnostics import config_warning
from hashell.stack.pengine.enums import Act, DigestResult, NodeVariant, QuorumPolicy
from hashell.stack.pengine.hash_order import iteration_order
from hashell.stack.pengine.operations.digests import fencing_digest

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.operations.digests import DigestData
    from hashell.stack.pengine.working_set import WorkingSet


def can_fence(ws: WorkingSet, node: Node | None, within: tuple[Node, ...] = ()) -> bool:
    """Return whether the node can be fenced or, if no node is given, whether fencing is possible at all.

    A guest node can be fenced if each of its hosts is online or can be fenced. `within` lists the guest nodes that this
    recursive check has already visited. A guest node that turns out to be its own host cannot be fenced. See
    docs/protocols/scheduler-model.md 10.6.
    """
    if node is not None and (launcher := node.guest_launcher()) is not None:
        if node in within:
            return False
        return all(host.online or can_fence(ws, host, (*within, node)) for host in launcher.active_nodes)
    if not ws.fencing_enabled or not ws.have_fencing:
        return False
    if ws.quorate or ws.no_quorum_policy == QuorumPolicy.IGNORE:
        return True
    if node is None or not node.online:
        return False
    if node.remote is None or ws.fence_remote_without_quorum:
        return True
    # A host in another partition may have taken over the connection.
    return all(entry.node.online for entry in node.remote.allowed_nodes.values())


def fence_node(ws: WorkingSet, node: Node, reason: str, priority_delay: bool = False) -> None:
    """Mark a node for fencing. A guest node is fenced by restarting its container or virtual machine."""
    connection = node.remote
    if (launcher := node.guest_launcher()) is not None:
        if not launcher.failed and launcher.managed:
            config_warning(ws, "fencing", id=node.id, name=node.name, value=reason)
            node.remote_reset = True
            launcher.fail()
        elif not launcher.managed:
            config_warning(ws, "failed", id=launcher.id, name="unmanaged launcher", value=node.name)
    elif connection is not None and connection.removed_launched and node.variant == NodeVariant.REMOTE:
        connection.fail()
    elif node.variant == NodeVariant.REMOTE:
        if (connection is None or connection.managed) and not node.remote_reset:
            node.remote_reset = True
        node.unclean = True
        fencing_op(ws, node, reason=reason)
    elif not node.unclean:
        node.unclean = True
        fencing_op(ws, node, reason=reason, priority_delay=priority_delay)


def fencing_op(
    ws: WorkingSet,
    node: Node,
    action: str | None = None,
    *,
    optional: bool = True,
    reason: str | None = None,
    priority_delay: bool = False,
) -> Action:
    """Find or create the node's fencing action ("on" unfences). It stays optional if the node cannot be fenced."""
    name = action or ws.fence_action
    key = f"stonith-{node.name}-{name}"
    op = ws.singletons.get(key.lower())
    if op is None:
        op = singleton(ws, key, "stonith", node, True)
        op.meta["on_node"] = node.name
        op.meta["on_node_uuid"] = node.id
        op.meta["stonith_action"] = name
        if ws.enable_unfencing and _add_device_digests(ws, op, node):
            optional = False
    if ws.priority_fencing_ms > 0 and (priority_delay or "priority-fencing-delay" in op.meta):
        op.meta["priority-fencing-delay"] = str(_priority_delay(ws, node))
    if not optional and can_fence(ws, node):
        op.flags &= ~Act.OPTIONAL
    if reason and op.reason is None:
        op.reason = reason
    return op


def _add_device_digests(ws: WorkingSet, op: Action, node: Node) -> bool:
    """Add the parameter digests of all unfencing devices to a node's fencing action.

    Return whether any device's parameters changed since the node was unfenced.
    """
    changed = False
    digests_all = digests_secure = ""
    for device in reversed(unfencing_devices(ws)):
        agent = device.meta.get("type", "")
        data = fencing_digest(ws, device, agent, node)
        changed = _has_device_changed(ws, device, agent, node, data) or changed
        digests_all += f"{device.id}:{agent}:{data.digest_all},"
        digests_secure += f"{device.id}:{agent}:{data.digest_secure},"
    op.meta["digests-all"] = digests_all
    op.meta["digests-secure"] = digests_secure
    return changed


def _has_device_changed(ws: WorkingSet, device: Resource, agent: str, node: Node, data: DigestData) -> bool:
    """Return whether a fence device's definition changed since it unfenced the node.

    For a CIB whose secrets were removed, this may also add a note to the scheduler's output.
    """
    if data.result == DigestResult.MISMATCH:
        if ws.sanitized:
            wanted = f"{device.id}:{agent}:{data.digest_secure}"
            ws.notes.append(f"Parameters to {device.id} for unfencing {node.name} changed, try '{wanted}'")
            ws.notes.append(f"notice: Unfencing node {node.name} because the definition of {device.id} changed")
        return True
    if data.secure_only and ws.sanitized:
        ws.notes.append(f"Only 'private' parameters to {device.id} for unfencing {node.name} changed")
    return False


def unfencing_devices(ws: WorkingSet) -> list[Resource]:
    """Return the fence devices that provide or require unfencing, depth first in configuration order."""
    found = []
    for top in ws.resources:
        for rsc in top.leaves():
            if rsc.fence_device and (rsc.needs_unfencing or rsc.meta.get("provides", "").lower() == "unfencing"):
                found.append(rsc)
    return found


def _priority_delay(ws: WorkingSet, node: Node) -> int:
    """Return the `priority-fencing-delay` for fencing this node, in seconds.

    Only fencing of a highest-priority node is delayed, so that it wins the fencing race in a split cluster. See
    docs/protocols/scheduler-model.md 10.7.
    """
    if node.is_pacemaker_remote() or node.online:
        return 0
    members = [other for other in ws.nodes if not other.is_pacemaker_remote()]
    online = sum(1 for other in members if other.online)
    if online > len(members) // 2:
        return 0
    priorities = [other.priority for other in members]
    top = max(priorities, default=0)
    if all(value == top for value in priorities) or node.priority < top:
        return 0
    quotient, rest = divmod(ws.priority_fencing_ms, 1000)
    return quotient + (1 if rest >= 500 or not quotient else 0)


def trigger_unfencing(ws: WorkingSet, rsc: Resource | None, node: Node | None, reason: str) -> None:
    """Schedule the unfencing of `node`, if the cluster uses unfencing.

    If `node` is None, or is offline, unclean or shutting down, unfence every available node on which the fence device
    `rsc` is allowed instead.
    """
    if not ws.enable_unfencing or (rsc is not None and not rsc.fence_device):
        return
    if node is not None and node.online and not node.unclean and not node.shutdown:
        fencing_op(ws, node, "on", optional=False, reason=reason)
    elif rsc is not None:
        for id in iteration_order(rsc.allowed_nodes):
            other = rsc.allowed_nodes[id].node
            if other.online and not other.unclean and not other.shutdown:
                trigger_unfencing(ws, rsc, other, reason)


def order_vs_unfencing(ws: WorkingSet, rsc: Resource, node: Node | None, action: Action, flags: int) -> None:
    """Order the action after its node's unfencing, and require the unfencing if it has not happened yet."""
    if node is None or not ((rsc.fence_device and ws.enable_unfencing) or rsc.needs_unfencing):
        return
    unfence = fencing_op(ws, node, "on")
    relate(unfence, action, flags)
    if node.attrs.get("#node-unfenced", "0") in ("", "0"):
        trigger_unfencing(ws, None, node, f"required by {rsc.id} {action.task}")
