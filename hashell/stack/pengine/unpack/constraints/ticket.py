"""Parsing and enforcement of ticket constraints (`rsc_ticket`).

See docs/protocols/scheduler-model.md 14.5, docs/protocols/scheduler-actions.md 20.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.fencing_actions import fence_node
from hashell.stack.pengine.data_model import Resource, Ticket, TicketConstraint
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.diagnostics import constraint_error, constraint_fallback
from hashell.stack.pengine.enums import INF, Role, TicketLoss
from hashell.stack.pengine.unpack.constraints.references import (
    Side,
    constraint_role,
    expand_tags,
    require_resource,
    resource_sets,
)
from hashell.stack.pengine.unpack.location_scores import resource_location

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet

_SIDES = (Side("rsc", "rsc-role", "role"),)


def unpack_ticket(ws: WorkingSet, element: _Element) -> None:
    """Parse an `rsc_ticket` element, and enforce it immediately if the ticket is not granted or is in standby."""
    id = element.get("ticket")
    if not id:
        constraint_error(ws, element, "the rsc_ticket element names no ticket")
        return
    ticket = ws.tickets.setdefault(id, Ticket(id))
    expanded = expand_tags(ws, element, _SIDES)
    if expanded is None:
        return
    if expanded.find("resource_set") is not None:
        for resource_set in resource_sets(ws, expanded):
            for ref in resource_set.iterchildren("resource_ref"):
                rsc = require_resource(ws, element, ref.get("id"))
                if rsc is None:
                    return
                _add_ticket_constraint(ws, element, resource_set.get("id") or "", ticket, rsc, resource_set.get("role"))
        return
    found = require_resource(ws, element, expanded.get("rsc"))
    if found is None:
        return
    _add_ticket_constraint(ws, element, element.get("id") or "", ticket, found, expanded.get("rsc-role"))


def _add_ticket_constraint(
    ws: WorkingSet, element: _Element, id: str, ticket: Ticket, rsc: Resource, role_text: str | None
) -> None:
    role = constraint_role(ws, element, role_text)
    if role is None:
        return
    policy = _policy(ws, element, role)
    constraint = TicketConstraint(id, rsc, ticket, role, policy)
    rsc.ticket_constraints.append(constraint)
    if not ticket.granted or ticket.standby:
        for leaf in rsc.leaves():
            _apply(ws, leaf, constraint)


def _policy(ws: WorkingSet, element: _Element, role: int) -> str:
    text = (element.get("loss-policy") or "").lower()
    if text == TicketLoss.FENCE and not ws.fencing_enabled:
        constraint_fallback(
            ws, element, "loss-policy=fence needs fencing, which is disabled", "loss-policy=stop", is_error=True
        )
        return TicketLoss.STOP
    if text in (TicketLoss.STOP, TicketLoss.DEMOTE, TicketLoss.FENCE, TicketLoss.FREEZE):
        return text
    return TicketLoss.DEMOTE if role == Role.PROMOTED else TicketLoss.STOP


def _apply(ws: WorkingSet, leaf: Resource, constraint: TicketConstraint) -> None:
    ticket, role, policy = constraint.ticket, constraint.role, constraint.loss_policy
    if ticket.granted or not leaf.active_nodes:
        if role != Role.PROMOTED or policy == TicketLoss.STOP:
            resource_location(ws, leaf, None, -INF, cause=Kind.TICKET, id=constraint.id)
        return
    role_matches = role in (Role.UNKNOWN, leaf.orig_role)
    if policy == TicketLoss.STOP or (policy == TicketLoss.DEMOTE and role != Role.PROMOTED):
        resource_location(ws, leaf, None, -INF, cause=Kind.TICKET, id=constraint.id)
    elif policy == TicketLoss.FENCE and role_matches:
        resource_location(ws, leaf, None, -INF, cause=Kind.TICKET, id=constraint.id)
        for node in leaf.active_nodes:
            fence_node(ws, node, "deadman ticket was lost")
    elif policy == TicketLoss.FREEZE and role_matches:
        if ws.ledger is not None:
            ws.ledger.add(Kind.TICKET_FREEZE, leaf, None, None, constraint.id)
        leaf.managed = False
        leaf.blocked = True
