"""Tracking of the nodes where a resource is active, and the `on-fail` response to its failures.

See docs/protocols/scheduler-model.md 11.5.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.fencing_actions import fence_node
from hashell.stack.pengine.constructors.resource_actions import rsc_op
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import INF, Act, MultiplyActive, OnFail, Role, Variant
from hashell.stack.pengine.resource_queries import is_multiply_active
from hashell.stack.pengine.unpack.location_scores import ban_everywhere, resource_location
from hashell.stack.pengine.unpack.resources.lookup import set_history_id

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def process_state(ws: WorkingSet, rsc: Resource, node: Node, on_fail: int) -> None:
    """Record the resource's state on the node after reading its history, and apply the `on_fail` response."""
    if rsc.orig_role != Role.UNKNOWN:
        _remember_probed(rsc, node)
    active = rsc.orig_role > Role.STOPPED
    if active and not node.online and not node.maintenance and rsc.managed:
        fence_for_resource(ws, rsc, node)
    saved = on_fail
    if node.unclean:
        on_fail = OnFail.IGNORE
    _recover(ws, rsc, node, on_fail, active)
    if rsc.failed and rsc.is_remote_connection:
        remote = ws.find_node(rsc.id)
        if remote is not None and remote.unclean:
            remote.seen = True
    if active:
        add_running(ws, rsc, node, failed=saved != OnFail.IGNORE)
        if on_fail in (OnFail.DEMOTE, OnFail.BLOCK):
            rsc.failed = True
        elif on_fail != OnFail.IGNORE:
            rsc.fail()
    elif rsc.history_id is not None and ":" in rsc.history_id:
        set_history_id(ws, rsc, None)
    elif rsc.actions:
        for action in rsc.actions_by_key.get(f"{rsc.id}_stop_0".lower(), ()):
            if action.node is None or action.node is node:
                action.flags |= Act.OPTIONAL
    if (
        rsc.orig_role == Role.STOPPED
        and rsc.active_nodes
        and rsc.partial_migration_target is not None
        and rsc.partial_migration_source is node
    ):
        rsc.orig_role = Role.STARTED


def _remember_probed(rsc: Resource, node: Node) -> None:
    each: Resource | None = rsc
    while each is not None:
        if node.id not in each.probed_nodes:
            each.probed_nodes[node.id] = node.copy()
        if each.unique:
            return
        each = each.parent


def fence_for_resource(ws: WorkingSet, rsc: Resource, node: Node) -> None:
    """Request the fencing of an offline node on which the resource may be active."""
    reason = f"{rsc.id} is thought to be active there"
    if node.is_guest():
        rsc.fail()
    elif not ws.fencing_enabled:
        return
    elif node.is_remote() and node.remote is not None and not node.remote.failed:
        node.seen = False
        reason = (
            f"{rsc.id} is active there (fencing will be revoked if remote connection can be re-established elsewhere)"
        )
    fence_node(ws, node, reason)


def _recover(ws: WorkingSet, rsc: Resource, node: Node, on_fail: int, active: bool) -> None:
    if on_fail == OnFail.DEMOTE:
        rsc.failed = True
        rsc_op(ws, rsc, "demote", node, False)
    elif on_fail == OnFail.FENCE_NODE:
        fence_node(ws, node, f"{rsc.id} failed there")
    elif on_fail == OnFail.STANDBY_NODE:
        node.standby = True
        node.fail_standby = True
    elif on_fail == OnFail.BLOCK:
        if ws.ledger is not None:
            ws.ledger.add(Kind.ON_FAIL_BLOCK, rsc, node)
        rsc.managed = False
        rsc.blocked = True
    elif on_fail == OnFail.BAN:
        resource_location(ws, rsc, node, -INF, cause=Kind.FAILURE_BAN)
    elif on_fail == OnFail.STOP:
        if ws.ledger is not None:
            ws.ledger.add(Kind.ON_FAIL_STOP, rsc, node)
        rsc.next_role = Role.STOPPED
    elif on_fail == OnFail.RESTART:
        if active:
            rsc.fail()
            rsc_op(ws, rsc, "stop", node, False)
    elif on_fail == OnFail.RESTART_CONTAINER:
        rsc.fail()
        if rsc.launcher is not None and rsc.is_bundled():
            ws.stop_needed.append(rsc.launcher)
        elif rsc.launcher is not None:
            rsc_op(ws, rsc.launcher, "stop", node, False)
        elif active:
            rsc_op(ws, rsc, "stop", node, False)
    elif on_fail == OnFail.RESET_REMOTE:
        _reset_remote(ws, rsc, node, active)


def _reset_remote(ws: WorkingSet, rsc: Resource, node: Node, active: bool) -> None:
    rsc.fail()
    if ws.fencing_enabled:
        remote = ws.find_node(rsc.id) if rsc.is_remote_connection else None
        if remote is not None and remote.is_remote() and not remote.remote_fenced:
            fence_node(ws, remote, "remote connection is unrecoverable")
    if active:
        rsc_op(ws, rsc, "stop", node, False)
    if rsc.remote_reconnect_ms > 0:
        rsc.next_role = Role.STOPPED


def add_running(ws: WorkingSet, rsc: Resource, node: Node, *, failed: bool) -> None:
    """Mark the resource and its ancestors as active on the node, and apply the multiple-active policy."""
    if node in rsc.active_nodes:
        return
    rsc.active_nodes.append(node)
    if rsc.variant == Variant.PRIMITIVE:
        node.running_rsc.append(rsc)
        _add_priority(rsc, node, failed)
        if node.maintenance:
            if ws.ledger is not None:
                ws.ledger.add(Kind.NODE_MAINTENANCE, rsc, node)
            rsc.managed = False
            rsc.maintenance = True
    if not rsc.managed:
        resource_location(ws, rsc, node, INF, cause=Kind.UNMANAGED_HERE)
        ancestor = rsc.parent
        while ancestor is not None:
            ancestor.active_nodes.append(node)
            ancestor = ancestor.parent
        return
    if rsc.variant == Variant.PRIMITIVE and is_multiply_active(rsc):
        if ws.ledger is not None:
            ws.ledger.add(Kind.MULTIPLE, rsc)
        if rsc.multiply_active_policy == MultiplyActive.STOP:
            ban_everywhere(ws, rsc)
        elif rsc.multiply_active_policy == MultiplyActive.BLOCK:
            _block(rsc)
    if rsc.parent is not None:
        add_running(ws, rsc.parent, node, failed=False)


def _block(rsc: Resource) -> None:
    blocked = [rsc]
    parent = rsc.parent
    if (
        parent is not None
        and parent.variant in (Variant.GROUP, Variant.BUNDLE)
        and parent.multiply_active_policy == MultiplyActive.BLOCK
    ):
        blocked += parent.children
    for each in blocked:
        each.managed = False
        each.blocked = True


def _add_priority(rsc: Resource, node: Node, failed: bool) -> None:
    if failed or rsc.priority == 0:
        return
    priority = rsc.priority + (1 if rsc.orig_role == Role.PROMOTED else 0)
    node.priority += priority
    if (launcher := node.guest_launcher()) is not None:
        for host in launcher.active_nodes:
            host.priority += priority
