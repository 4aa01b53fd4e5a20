"""Asks for confirmation before a change ends maintenance mode with harmful effects.

Maintenance mode may be all that keeps the cluster from stopping resources or fencing a node. Stopping a remote node's
connection resource counts as such a change, because it ends that node's maintenance.
"""

from __future__ import annotations

from collections.abc import Callable
from copy import deepcopy

from lxml import etree

from hashell.grammar.edit.node_attributes_and_removal import set_transient
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.node_kinds import has_remote_node_in_maintenance
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.values.scalars import is_true
from hashell.shell.session import Session

# The options that make the cluster, a node or a resource unmanaged, with the value that does so.
_UNMANAGED_WHEN = {"maintenance-mode": True, "maintenance": True, "is-managed": False}


class _NeedsConfirmation(Exception):
    """Raised to interrupt a CIB edit that might end maintenance, so that the user can be asked first."""


def change_with_confirmation(session: Session, edit: Callable[[Cib], object]) -> tuple[etree._Element, Cib]:
    """Apply a CIB edit, asking first if it would end maintenance mode and thereby disrupt the cluster.

    Returns the CIB before and after the edit. Raises HashellError on failure or if the user declines. The check costs
    an extra CIB query only if maintenance mode may be holding back a recovery.
    """

    def undoubted(cib: Cib) -> None:
        if _may_suppress_recovery(cib.root):
            raise _NeedsConfirmation
        edit(cib)

    if not session.has_agreed and not session.is_file:
        try:
            return session.connection.change(undoubted)
        except _NeedsConfirmation:
            pass
        confirm_edit(session, session.cib().root, edit)
    return session.connection.change(edit)


def confirm_edit(session: Session, before: etree._Element, edit: Callable[[Cib], object]) -> None:
    """Ask for confirmation if a CIB edit would end maintenance mode and so disrupt resources or fence a node.

    Raises HashellError unless the user confirms.
    """
    if _may_suppress_recovery(before):
        after = Cib(deepcopy(before))
        edit(after)
        confirm_maintenance_end(session, before, after.root)


def confirm_transient_attribute(session: Session, node: str, attribute: str, value: str | None) -> None:
    """Ask for confirmation if setting a transient attribute would end maintenance mode and cause disruption.

    A value of None deletes the attribute. Raises HashellError.
    """
    if attribute == "maintenance" and not session.has_agreed and not session.is_file:
        confirm_edit(session, session.cib().root, lambda cib: set_transient(cib.root, node, attribute, value))


def confirm_commit(session: Session, *, replace: bool = False) -> None:
    """Ask for confirmation if a commit would end maintenance mode and so disrupt resources or fence a node.

    Only a user at a terminal is asked, not a script.
    """
    if session.terminal and not session.is_file:
        confirm_maintenance_end(session, session.workspace.present(), session.workspace.outcome(replace=replace))


def confirm_maintenance_end(session: Session, before: etree._Element, after: etree._Element) -> None:
    """Ask for confirmation if a CIB change ends maintenance mode with harmful effects.

    These are resources stopping or running twice, or a node being fenced. Raises HashellError unless the user confirms.
    """
    if session.has_agreed or not _may_suppress_recovery(before):
        return
    from hashell.status.simulation.outage_prediction import describe_disconnect_risk, predict_maintenance_end

    if harm := describe_disconnect_risk(before, after):
        session.confirm(f"{harm}. Continue anyway")
    freed = predict_maintenance_end(before, after)
    later = "" if before.get("have-quorum") != "0" else " once there is quorum"
    if freed.stopped and later:
        session.confirm("There is no quorum: services would stop when their maintenance ends. Continue anyway")
    elif fenced := freed.fenced:
        level = "cluster" if Cib(before).remote_node(fenced[0]) is None else "resource"
        session.confirm(
            f"{' '.join(fenced)} would be fenced{later}, as services were left running there during maintenance; "
            f"run `{level} start {fenced[0]}` first to avoid the fencing. Continue anyway"
        )
    elif freed.doubled:
        session.confirm(
            f"{' '.join(freed.doubled)} would be started{later}, and may still run on an absent node that has not "
            "been fenced; two running copies can corrupt data. Continue anyway"
        )


def _may_suppress_recovery(cib: etree._Element) -> bool:
    """Return whether maintenance mode may be keeping the cluster from recovering a resource or node.

    This is true if a remote node is in maintenance. It is also true if a node is offline or quorum is lost while any
    part of the cluster is unmanaged or in maintenance.
    """
    if has_remote_node_in_maintenance(cib):
        return True
    whole = all(is_member(state) and state.get("crmd") != "0" for state in cib.iterfind("status/node_state"))
    pairs = (pair for pair in cib.iter("nvpair") if pair.get("name") in _UNMANAGED_WHEN)
    left = any(is_true(pair.get("value")) is _UNMANAGED_WHEN[pair.get("name", "")] for pair in pairs)
    return left and not (whole and cib.get("have-quorum") != "0")
