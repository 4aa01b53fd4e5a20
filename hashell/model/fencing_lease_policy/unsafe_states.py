"""Cluster states in which resources must wait for fencing although the configuration lets the lease cover them."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.possibly_active import list_possibly_active
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true

if TYPE_CHECKING:
    from lxml.etree import _Element

_USES_UNFENCING = etree.XPath(
    "boolean((configuration | self::configuration)//nvpair[@name='provides' or @name='requires']"
    "[translate(@value, 'UNFECIG', 'unfecig')='unfencing'])"
)
_IS_UNFENCED = etree.XPath("boolean(transient_attributes//nvpair[@name='#node-unfenced'][@value!='0' and @value!=''])")


def find_remote_node_ids(cib: _Element) -> set[str]:
    """Return the ids of the remote, guest and bundle nodes that have a node entry or a status."""
    states = (state for state in cib.iterfind("status/node_state") if is_true(state.get("remote_node")))
    return {each.get("id", "") for each in (*states, *cib.iterfind("configuration/nodes/node[@type='remote']"))}


def find_active_without_lease(cib: _Element, expired: Collection[str]) -> dict[str, str]:
    """Map the resources that may be active where no lease can block them to the name of that node.

    That is a remote node, or an absent cluster node whose id is not in `expired`, such as one that was shut down in
    maintenance. The scheduler may decide to fence either, and these resources must then wait for it.
    """
    remote = find_remote_node_ids(cib)
    return {
        base_name(id): state.get("uname", "")
        for state in cib.iterfind("status/node_state")
        if state.get("id") in remote or not (is_member(state) or state.get("id") in expired)
        for id in list_possibly_active(state)
    }


def uses_unfencing(cib: _Element) -> bool:
    """Return whether any resource of a CIB or configuration section provides or requires unfencing."""
    return bool(_USES_UNFENCING(cib))


def find_member_to_unfence(cib: _Element) -> str:
    """Return the name of a cluster member that has not been unfenced, or "".

    A start that skips the wait for fencing also skips the wait for unfencing, so it must not land on such a node.
    """
    members = (state for state in cib.iterfind("status/node_state") if is_member(state))
    waiting = (state for state in members if not is_true(state.get("remote_node")) and not _IS_UNFENCED(state))
    return next((state.get("uname", "") for state in waiting), "")
