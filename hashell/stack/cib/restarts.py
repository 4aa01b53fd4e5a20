"""Keeps the CIB of a restarted node from replacing one that has tickets. No I/O.

A CIB loaded from disk has its former term but no tickets. If the node returns before the others have raised the term,
any change could make that CIB the newest. Both sides recognize this case from their greetings, and treat the loaded
CIB as outdated. See docs/internals/commits.md.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.cib.version import CibVersion, counter
from hashell.stack.cib.admin_epoch import LEAD
from hashell.stack.wire.cib import messages

_LOADED_EPOCH = "loaded-epoch"
_HAS_TICKETS = "has-tickets"


class Restart:
    """Remembers the version of the CIB that was loaded from disk, until the node has the cluster's status."""

    def __init__(self, loaded: CibVersion) -> None:
        self._loaded: CibVersion | None = loaded

    def finish(self) -> None:
        """Record that the local CIB now ranks by its version alone."""
        self._loaded = None

    def build_greeting(self, version: CibVersion, cib: etree._Element, nodes: int) -> etree._Element:
        """Build a greeting that also states whether the CIB has tickets, or may have lost them.

        In a cluster of two `nodes`, it includes the tickets.
        """
        greeting = messages.greeting(version)
        if self._loaded is not None:
            greeting.set(_LOADED_EPOCH, str(self._loaded.epoch))
        elif cib.find("status/tickets/*") is not None:
            greeting.set(_HAS_TICKETS, "true")
            if nodes == 2:
                greeting.extend(map(copy_tree, cib.iterfind("status/tickets")))
        return greeting


def must_yield(greeting: etree._Element, other: etree._Element) -> bool:
    """Return whether the sender of `greeting` has restarted, and must adopt the CIB of the sender of `other`.

    The tickets of an earlier term may have been revoked. A CIB that is older than the loaded one may lack a commit,
    because the term does not advance while the majority depends on Pacemaker nodes.
    """
    if _LOADED_EPOCH not in greeting.attrib or _HAS_TICKETS not in other.attrib:
        return False
    restarted, holder = CibVersion.of(greeting), CibVersion.of(other)
    least_epoch = max(counter(greeting, _LOADED_EPOCH), 1)  # yielding takes a lower epoch than the holder's
    return restarted.admin_epoch == holder.admin_epoch and least_epoch <= holder.epoch


def find_lost_tickets(greeting: etree._Element, other: etree._Element) -> etree._Element | None:
    """Return the tickets in `other` if the sender of `greeting` has restarted, and is at most one term ahead.

    Two nodes that are cut apart both advance the term by one. The one that is fenced can thus return with the newer
    configuration, which may hold a commit or an agent's record about data and must not be discarded. A commit puts it
    one term ahead of its peer. The caller must ignore the result if that node had revoked a ticket alone.
    """
    lead = CibVersion.of(greeting).admin_epoch - CibVersion.of(other).admin_epoch
    return other.find("tickets") if 0 <= lead < LEAD and _LOADED_EPOCH in greeting.attrib else None
