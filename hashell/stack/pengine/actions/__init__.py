"""The scheduler stage that creates actions: probes, operations, notifications, fencing and shutdown.

See docs/protocols/scheduler-actions.md 10 and 13 to 15.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.actions.collectives import create_resource_actions
from hashell.stack.pengine.actions.fencing import schedule_fencing_and_shutdowns
from hashell.stack.pengine.actions.probes import probe_possibly_active, schedule_probes
from hashell.stack.pengine.actions.remote import order_remote_connections
from hashell.stack.pengine.unpack.history.config_changes import clear_orphan_failcounts

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet


def create_actions(ws: WorkingSet) -> None:
    """Create all actions of a scheduler run, required or optional: probes, operations, fencing and shutdowns."""
    for check in ws.deferred_checks:
        check()
    if ws.probe_resources:
        schedule_probes(ws)
    probe_possibly_active(ws)
    if ws.stop_removed_resources:
        clear_orphan_failcounts(ws)
    for rsc in ws.resources:
        create_resource_actions(ws, rsc)
    order_remote_connections(ws)
    schedule_fencing_and_shutdowns(ws)
