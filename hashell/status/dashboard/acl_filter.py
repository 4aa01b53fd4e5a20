"""Detection of a CIB that ACLs partly hide, so that the status does not misreport hidden resources."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.cib.hidden_parts import Hidden, read_hidden

if TYPE_CHECKING:
    from lxml import etree

    from hashell.status.dashboard.board import Board, ResourceView

# Attributes present in every CIB that ACLs have not filtered.
_ALWAYS = frozenset({"epoch", "validate-with"})


def is_partial(cib: etree._Element) -> bool:
    """Return whether ACLs have hidden part of the CIB from the reader, other than passwords."""
    return not _ALWAYS & set(cib.attrib) or read_hidden(cib) >= Hidden.SETTINGS


def mark_absences_unknown(board: Board) -> Board:
    """Return a status in which offline nodes and inactive resources are unknown, because their state may be hidden."""
    nodes = (
        replace(node, state="unknown", lost=False) if node.state in ("offline", "UNCLEAN") else node
        for node in board.nodes
    )
    resources = (
        view
        if view.nodes and not view.lost
        else replace(
            view, role="Unknown", hidden_by_acl=True, nodes=(), lost=False, inactive=False, unseen=False, next_action=""
        )
        for view in board.resources
    )
    return replace(board, nodes=tuple(nodes), resources=tuple(resources))


def mark_hidden(view: ResourceView) -> ResourceView:
    """Return a resource's status with its orphan flag replaced by a "hidden by ACLs" flag.

    A resource looks like an orphan if ACLs let the user read its history but not its configuration. Its role is then
    shown as Unknown. The status of any other resource is returned unchanged.
    """
    if not view.orphan:
        return view
    return replace(view, role="Unknown", orphan=False, hidden_by_acl=True, failed=False, blocked=False, managed=True)
