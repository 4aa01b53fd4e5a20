"""Detection of configuration changes since an operation ran, and the resulting cancel, reload or restart.

See docs/protocols/scheduler-actions.md 10.6.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from hashell.model.values.durations import readable_interval
from hashell.stack.pengine.constructors.fencing_actions import trigger_unfencing
from hashell.stack.pengine.constructors.orderings import new_ordering, order_tasks
from hashell.stack.pengine.constructors.resource_actions import (
    clear_failcount_op,
    new_action,
    new_cancel,
    op_key,
    rsc_op,
    set_reason,
)
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import Act, DigestResult, Rel, Variant
from hashell.stack.pengine.node_ranking import is_node_available
from hashell.stack.pengine.operations.digests import DigestData, operation_digests, uses_container_host_address
from hashell.stack.pengine.operations.op_config import find_op
from hashell.stack.pengine.unpack.history.entry import Entry, active_range, sorted_entries
from hashell.stack.pengine.unpack.history.failcounts import failcount

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Handover, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_AS_START = ("migrate_from", "promote")
_RESTART_REASON = "resource definition change"


def check_definitions(ws: WorkingSet) -> None:
    """Compare each node's operation history with the current configuration, and schedule actions for any changes."""
    states: dict[str, list[_Element]] = {}
    for state in ws.cib.iter("node_state"):
        states.setdefault(state.get("uname") or "", []).append(state)
    by_id: dict[str, list[Resource]] = {}
    for top in ws.resources:
        for rsc in top.walk():
            by_id.setdefault(rsc.id, []).append(rsc)
            if rsc.history_id is not None and rsc.history_id != rsc.id:
                by_id.setdefault(rsc.history_id, []).append(rsc)
    for node in ws.nodes:
        if not node.maintenance and not is_node_available(node):
            continue
        for state in states.get(node.name, ()):
            for history in state.iter("lrm_resource"):
                if not len(history):
                    continue
                agent = _agent(history)
                for rsc in reversed(by_id.get(history.get("id") or "", ())):
                    if rsc.variant == Variant.PRIMITIVE:
                        _check_history(ws, rsc, node, history, agent)
    for handover in ws.handovers:
        _check_departure(ws, handover)


def _check_departure(ws: WorkingSet, handover: Handover) -> None:
    """Apply a change of parameters since a guest left its source. Its `migrate_from` would record the new ones."""
    rsc, source = handover.rsc, ws.find_node(handover.source)
    if not handover.needs_migrate_from or handover.departure is None or source is None or rsc.removed:
        return
    entry = Entry(handover.departure)
    if _compare_digests(ws, rsc, entry, source).result != DigestResult.MATCH:
        _definition_changed(ws, rsc, handover.target, entry)


def _check_history(ws: WorkingSet, rsc: Resource, node: Node, history: _Element, agent: tuple[str | None, ...]) -> None:
    if rsc.removed:
        if not rsc.top().is_anonymous_clone():
            _schedule_cleanup(ws, rsc, node)
        return
    active = node in rsc.active_nodes
    if _agent_changed(ws, rsc, node, agent, active):
        _schedule_cleanup(ws, rsc, node)
    is_arriving = any(each.rsc is rsc and each.target is node and each.needs_migrate_from for each in ws.handovers)
    if not active or is_arriving:
        return
    entries = sorted_entries(history)
    start, stop = active_range(entries)
    if start < stop:
        return
    for entry in entries[max(start, 0) :]:
        if entry.interval > 0 and (rsc.maintenance or node.maintenance):
            _schedule_cancel(ws, rsc, entry, node)
        elif entry.interval > 0 or entry.task in ("monitor", "start", *_AS_START):
            if uses_container_host_address(ws, rsc):
                ws.deferred_checks.insert(0, partial(_check_entry, ws, rsc, node, entry))
            else:
                _check_entry(ws, rsc, node, entry)


def _check_entry(ws: WorkingSet, rsc: Resource, node: Node, entry: Entry) -> None:
    if _definition_changed(ws, rsc, node, entry) and failcount(ws, node, rsc)[0] != 0:
        clear_failcount_op(ws, rsc, node)


def _agent(element: _Element) -> tuple[str | None, ...]:
    return element.get("type"), element.get("class"), element.get("provider")


def _agent_changed(ws: WorkingSet, rsc: Resource, node: Node, recorded: tuple[str | None, ...], active: bool) -> bool:
    agent = rsc.scratch.get("agent")
    if agent is None:
        agent = rsc.scratch["agent"] = _agent(rsc.xml)
    if agent == recorded:
        return False
    for wanted, found in zip(agent, recorded):
        if wanted != found:
            trigger_unfencing(ws, rsc, node, "Device definition changed")
    if active:
        rsc_op(ws, rsc, "stop", node, False)
        rsc.start_pending = True
    return True


def _schedule_cleanup(ws: WorkingSet, rsc: Resource, node: Node) -> None:
    """Schedule deletion of a resource's operation history on a node, after it stops and before it restarts."""
    if rsc.failed or node.unclean or not node.online:
        return
    rsc_op(ws, rsc, "delete", node, False)
    order_tasks(ws, rsc, "stop", rsc, "delete", Rel.ORDERED)
    order_tasks(ws, rsc, "delete", rsc, "start", Rel.ORDERED)


def _schedule_cancel(ws: WorkingSet, rsc: Resource, entry: Entry, node: Node) -> None:
    """Cancel a recurring operation found in the history."""
    cancel = new_cancel(ws, rsc, entry.task, entry.interval, node)
    call_id = entry.xml.get("call-id")
    if call_id is not None:
        cancel.meta["call-id"] = call_id
    new_ordering(ws, (rsc, "stop"), cancel, Rel.ORDERED)


def _compare_digests(ws: WorkingSet, rsc: Resource, entry: Entry, node: Node) -> DigestData:
    """Compare a history entry's parameter digests with those of the current configuration."""
    data = operation_digests(ws, rsc, entry.task, entry.interval, node, entry.xml)
    recorded = entry.xml.get("op-digest")
    restart = entry.xml.get("op-restart-digest")
    if restart is not None and data.digest_restart is not None and restart != data.digest_restart:
        data.result = DigestResult.RESTART
    elif recorded is None:
        data.result = DigestResult.UNKNOWN
    elif recorded != data.digest_all:
        mismatch = DigestResult.MISMATCH
        data.result = DigestResult.RESTART if not entry.interval and data.preset == DigestResult.RESTART else mismatch
    else:
        data.result = DigestResult.MATCH
    return data


def _definition_changed(ws: WorkingSet, rsc: Resource, node: Node, entry: Entry) -> bool:
    """Return whether the operation's definition changed since it ran, and if so schedule the required actions."""
    if entry.interval > 0 and find_op(rsc, entry.task, entry.interval, include_disabled=False) is None:
        if ws.cancel_removed_actions:
            _schedule_cancel(ws, rsc, entry, node)
        return True
    data = _compare_digests(ws, rsc, entry, node)
    if (
        ws.sanitized
        and data.result != DigestResult.MATCH
        and data.digest_secure is not None
        and data.digest_secure == entry.xml.get("op-secure-digest")
    ):
        task = "start" if entry.task in _AS_START else entry.task
        ws.notes.append(
            f"Only 'private' parameters to {readable_interval(entry.interval)}-interval {task} for {rsc.id} on "
            f"{node.name} changed: {entry.xml.get('transition-magic')}"
        )
        return False
    if data.result == DigestResult.RESTART:
        _force_restart(ws, rsc, entry, node)
        return True
    if data.result not in (DigestResult.UNKNOWN, DigestResult.MISMATCH):
        return False
    if entry.interval > 0:
        trigger_unfencing(ws, rsc, node, "Device parameters changed (reschedule)")
        op = new_action(ws, rsc, op_key(rsc, entry.task, entry.interval), entry.task, node, True)
        op.flags |= Act.RESCHEDULE
    elif entry.xml.get("op-restart-digest") is not None:
        trigger_unfencing(ws, rsc, node, "Device parameters changed (reload)")
        _schedule_reload(ws, rsc, node)
    else:
        _force_restart(ws, rsc, entry, node)
    return True


def _force_restart(ws: WorkingSet, rsc: Resource, entry: Entry, node: Node) -> None:
    task = "start" if entry.is_probe() or entry.task in (*_AS_START, "migrate_to") else entry.task
    required = new_action(ws, rsc, op_key(rsc, task, entry.interval), task, None, False)
    set_reason(required, _RESTART_REASON, overwrite=True)
    if ws.ledger is not None:
        ws.ledger.add(Kind.PARAMETERS, rsc, node, None, entry.id)
    trigger_unfencing(ws, rsc, node, "Device parameters changed")


def _schedule_reload(ws: WorkingSet, rsc: Resource, node: Node) -> None:
    """Schedule `reload-agent` to apply new parameters without a restart."""
    if not rsc.managed or rsc.failed:
        return
    if rsc.start_pending:
        rsc_op(ws, rsc, "stop", node, False)
        return
    rsc.reload = True
    if ws.ledger is not None:
        ws.ledger.add(Kind.PARAMETERS, rsc, node)
    reload = rsc_op(ws, rsc, "reload-agent", node, False)
    set_reason(reload, _RESTART_REASON)
    flags = Rel.ORDERED | Rel.THEN_CANCELS_FIRST
    for task in ("stop", "demote"):
        new_ordering(ws, reload, (rsc, task), flags)


def parameters_changed(ws: WorkingSet, rsc: Resource, node: Node, entry: Entry) -> bool:
    """Return whether the recorded digests show that the operation's parameters have changed since it ran."""
    return _compare_digests(ws, rsc, entry, node).result not in (DigestResult.UNKNOWN, DigestResult.MATCH)


def clear_failcount_if_changed(ws: WorkingSet, rsc: Resource, node: Node, entry: Entry) -> None:
    """Schedule clearing of the resource's fail count on the node if the operation's parameters have changed."""
    if parameters_changed(ws, rsc, node, entry):
        clear_failcount_op(ws, rsc, node)


def clear_orphan_failcounts(ws: WorkingSet) -> None:
    """Schedule clearing of orphaned resources' fail counts before they stop."""
    for rsc in ws.resources:
        if not rsc.removed:
            continue
        for node in ws.nodes:
            if node.online and failcount(ws, node, rsc)[0] != 0:
                clear = clear_failcount_op(ws, rsc, node)
                new_ordering(ws, clear, (rsc, "stop"), Rel.ORDERED)
