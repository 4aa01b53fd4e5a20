"""Keeps the CIB of a restarted node from replacing one that has tickets. No I/O.

A CIB loaded from disk has its former term but no tickets. If the node returns before the others have raised the term,
any change could make that CIB the newest. Both sides recognize this case from their greetings, and treat the loaded
CIB as outdated. See docs/internals/commits.md.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.version import CibVersion, counter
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

    def build_greeting(self, version: CibVersion, cib: etree._Element) -> etree._Element:
        """Build a greeting that also states whether the CIB has tickets, or may have lost them."""
        greeting = messages.greeting(version)
        if self._loaded is not None:
            greeting.set(_LOADED_EPOCH, str(self._loaded.epoch))
        elif cib.find("status/tickets/*") is not None:
            greeting.set(_HAS_TICKETS, "true")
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
