"""Checks whether a CIB patchset changes tickets, and whether its changes are present in a CIB. No I/O.

The CIB manager uses them to decide when it may confirm a change to the client.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib_requests.xml_operations import find_matching_child, matches_of
from hashell.model.values.scalars import is_true

_TICKETS = "/cib/status/tickets"


def touches_tickets(patch: etree._Element) -> bool:
    """Whether the patchset creates, changes or deletes the state of a ticket."""
    return any(map(_is_ticket_change, patch.iterchildren("change")))


def may_revoke_ticket(patch: etree._Element) -> bool:
    """Whether the patchset changes a ticket in any other way than by granting or activating it."""
    return not all(_is_grant(change) for change in patch.iterchildren("change") if _is_ticket_change(change))


def _is_grant(change: etree._Element) -> bool:
    states = list(change.iter("ticket_state"))
    return bool(states) and all(is_true(each.get("granted")) and not is_true(each.get("standby")) for each in states)


def is_in_effect(patch: etree._Element, cib: etree._Element) -> bool:
    """Whether `cib` has all changes that the patchset made to the configuration and the tickets."""
    return all(
        _has_change(cib, change)
        for change in patch.iterchildren("change")
        if change.get("path", "").startswith("/cib/configuration") or _is_ticket_change(change)
    )


def _is_ticket_change(change: etree._Element) -> bool:
    return change.get("path", "").startswith(_TICKETS) or change.find("tickets") is not None


def _has_change(cib: etree._Element, change: etree._Element) -> bool:
    target = next(iter(matches_of(cib, change.get("path", ""))), None)
    operation = change.get("operation")
    if target is None or operation == "delete":
        return target is None and operation == "delete"
    if operation == "create":
        return _has_children(target, change)
    if operation == "move":
        return str(len(list(target.itersiblings(preceding=True)))) == change.get("position")
    return all(target.get(each.get("name", "")) == each.get("value") for each in change.iterfind("change-list/*"))


def _has_children(parent: etree._Element, wanted: etree._Element) -> bool:
    for child in wanted.iterchildren(etree.Element):
        found = find_matching_child(parent, child)
        if found is None or not set(child.items()) <= set(found.items()) or not _has_children(found, child):
            return False
    return True
