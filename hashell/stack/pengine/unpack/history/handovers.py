"""Finds the live migrations that an aborted transition has left unfinished, if the DC runs hashell.

Pacemaker counts such a guest as active on both nodes, and restarts it unless both are online and it is still assigned
to the target. Here, a successful `migrate_to` puts the guest on its target alone, and placement starts from there.
`actions/handovers.py` adds the steps that remain. See "Live migration" in docs/internals/controller.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.migration_records import SOURCE, Outcome, judge_outcome
from hashell.model.operation.possibly_active import UNREPORTED
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.text.xml_format import xpath_literal
from hashell.stack.pengine.data_model import Handover
from hashell.stack.pengine.enums import QuorumPolicy, Role
from hashell.stack.pengine.unpack.history.entry import Entry, compare_entries, sorted_entries
from hashell.stack.pengine.unpack.history.resource_state import add_running

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def _is_guest(ws: WorkingSet, rsc: Resource) -> bool:
    """Return whether these rules apply. Remote connections have their own, and anonymous instances have no identity."""
    return ws.has_hashell_dc() and rsc.unique and not rsc.is_remote_connection


def _find_in_state(ws: WorkingSet, node: Node, path: str, rsc: Resource) -> _Element | None:
    return ws.cib.find(f"status/node_state[@uname={xpath_literal(node.name)}]/{path}[@id={xpath_literal(rsc.id)}]")


def _list_operations(ws: WorkingSet, rsc: Resource, node: Node) -> list[Entry]:
    """Return a resource's non-recurring operations on a node, oldest first, without pending probes."""
    history = _find_in_state(ws, node, "lrm/lrm_resources/lrm_resource", rsc)
    entries = sorted_entries(history) if history is not None else []
    return [entry for entry in entries if not entry.interval and not (entry.is_probe() and _is_pending(entry))]


def _is_pending(entry: Entry) -> bool:
    return entry.xml_status == ExecStatus.PENDING


def unpack_departure(ws: WorkingSet, rsc: Resource, source: Node, entry: Entry) -> bool:
    """Handle a successful `migrate_to`. Return False to leave it to Pacemaker's rules."""
    target = ws.find_node(entry.xml.get("migrate_target"))
    if target is None or target is source or not _is_guest(ws, rsc):
        return False
    later = [other for other in _list_operations(ws, rsc, source) if compare_entries(other, entry) > 0]
    if all(other.task == "stop" and _is_pending(other) for other in later):
        rsc.orig_role = Role.STOPPED
        ws.handovers.append(Handover(rsc, source.name, target, entry.xml, leftover=source))
        return True
    # The migration is over. It matters only if another DC began it, and nothing else shows that the guest has arrived.
    results = _list_operations(ws, rsc, target)
    is_found = bool(results) and results[-1].is_probe() and results[-1].xml_rc == OcfCode.OK
    is_recorded = _find_in_state(ws, target, UNREPORTED, rsc) is not None
    return is_recorded or is_found or _has_result_since(results, entry)


def _has_result_since(results: list[Entry], departure: Entry) -> bool:
    """Return whether the target's operations include one that followed a `migrate_to`. Times are whole seconds."""
    return any(
        entry.last_change >= departure.last_change + (entry.task != "migrate_from")
        for entry in results
        if not _is_pending(entry)
    )


def place_departed(ws: WorkingSet) -> None:
    """Count each guest that has left its source as active on its target, once the target's history has been parsed."""
    for handover in ws.handovers:
        rsc, target, departure = handover.rsc, handover.target, handover.departure
        if departure is None or handover.is_placed or not target.unpacked:
            continue
        handover.is_placed = True
        results = _list_operations(ws, rsc, target)
        if target in rsc.active_nodes:
            handover.needs_migrate_from = _awaits_migrate_from(results)
        elif target.online and (_is_arriving(results) or not _has_result_since(results, Entry(departure))):
            handover.needs_migrate_from = True
            rsc.orig_role = max(rsc.orig_role, Role.STARTED)
            add_running(ws, rsc, target, failed=False)


def _is_arriving(results: list[Entry]) -> bool:
    return bool(results) and results[-1].task == "migrate_from" and _is_pending(results[-1])


def _awaits_migrate_from(results: list[Entry]) -> bool:
    """Return whether only a monitor has shown that a guest is active on its target."""
    if not results or results[-1].is_probe() or _is_arriving(results):
        return True
    last = results[-1]
    return last.task in ("stop", "migrate_to") and (last.xml_status, last.xml_rc) == (ExecStatus.DONE, OcfCode.OK)


def is_recorded_on(ws: WorkingSet, rsc: Resource, target: Node) -> bool:
    """Return whether a node has the record of a migration to it, which then decides about the stop there."""
    record = _find_in_state(ws, target, UNREPORTED, rsc) if _is_guest(ws, rsc) else None
    return record is not None and bool(record.get(SOURCE))


def unpack_record(ws: WorkingSet, rsc: Resource, target: Node) -> bool:
    """Handle the record of a migration whose `migrate_to` is not in the history as a success.

    Return whether the guest is to be stopped on the target instead of being probed there.
    """
    record = _find_in_state(ws, target, UNREPORTED, rsc)
    if record is None or not record.get(SOURCE) or not (_is_guest(ws, rsc) and target.online):
        return False
    if any(each.rsc is rsc and each.target is target for each in ws.handovers):
        return False
    name, outcome = record.get(SOURCE, ""), judge_outcome(record)
    if outcome is Outcome.ARRIVED:
        if rsc.active_nodes == [target] and _awaits_migrate_from(_list_operations(ws, rsc, target)):
            ws.handovers.append(Handover(rsc, name, target, needs_migrate_from=True))
        return False
    source = ws.find_node(name)
    is_lost = source is None or source.unclean or not source.online
    if target.maintenance or not (is_lost or outcome is Outcome.INTERRUPTED):
        return False
    # In these cases the guest can start nowhere, and the source may yet report a success.
    is_rejoining = source is not None and source.pending and source in rsc.active_nodes and not source.unclean
    is_frozen = not ws.quorate and ws.no_quorum_policy == QuorumPolicy.FREEZE
    if not (is_rejoining or is_frozen):
        ws.handovers.append(Handover(rsc, name, target, leftover=target))
    return True
