"""Checks whether the changes of a CIB patchset are present in a CIB. No I/O.

The CIB manager uses this to decide when it may confirm a change to the client.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib_requests.xml_operations import find_matching_child, matches_of

_TICKETS = "/cib/status/tickets"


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
