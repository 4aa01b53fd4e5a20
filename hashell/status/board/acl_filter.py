"""Status for users whose ACLs hide part of the CIB."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace

if TYPE_CHECKING:
    from lxml import etree

    from hashell.status.board.views import ResourceView

# Attributes present in every CIB that ACLs have not filtered.
_ALWAYS = frozenset({"epoch", "validate-with"})


def is_partial(cib: etree._Element) -> bool:
    """Return whether ACLs have hidden part of the CIB from the reader."""
    return not _ALWAYS & set(cib.attrib)


def has_history(cib: etree._Element) -> bool:
    """Return whether the CIB records any operation. If ACLs hide them all, running resources look stopped."""
    return cib.find("status//lrm_rsc_op") is not None


def mark_hidden(view: ResourceView) -> ResourceView:
    """Mark a resource that looks orphaned as hidden by ACLs instead.

    Without its configuration, its role and parent are unknown.
    """
    if not view.orphan:
        return view
    return replace(view, role="Unknown", orphan=False, veiled=True, failed=False, blocked=False, managed=True)
