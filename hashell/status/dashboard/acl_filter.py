"""Detection of a CIB that ACLs partly hide, so that the status does not misreport hidden resources."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace

if TYPE_CHECKING:
    from lxml import etree

    from hashell.status.dashboard.board import ResourceView

# Attributes present in every CIB that ACLs have not filtered.
_ALWAYS = frozenset({"epoch", "validate-with"})


def is_partial(cib: etree._Element) -> bool:
    """Return whether ACLs have hidden part of the CIB from the reader."""
    return not _ALWAYS & set(cib.attrib)


def has_history(cib: etree._Element) -> bool:
    """Return whether the CIB contains any resource operation history.

    If ACLs hide all of it, running resources appear stopped.
    """
    return cib.find("status//lrm_rsc_op") is not None


def mark_hidden(view: ResourceView) -> ResourceView:
    """Return a resource's status with its orphan flag replaced by a "hidden by ACLs" flag.

    A resource looks like an orphan if ACLs let the user read its history but not its configuration. Its role is then
    shown as Unknown. The status of any other resource is returned unchanged.
    """
    if not view.orphan:
        return view
    return replace(view, role="Unknown", orphan=False, hidden_by_acl=True, failed=False, blocked=False, managed=True)
