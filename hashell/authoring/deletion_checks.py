"""Checks for deleting objects that are in use: running resources and active nodes."""

from __future__ import annotations

from collections.abc import Collection

from lxml.etree import _Element as Element

from hashell.client.diagnostics import failed
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.values.scalars import is_true

_CLONE_TAGS = ("clone", "master")


def deleted_resources(before: Element, after: Element) -> list[str]:
    """Return the ids of the resources that a change deletes and thereby stops, children first.

    Deleting only a group does not stop its members; nor does deleting a clone whose members join another clone.
    """
    left = {e.get("id", ""): e for e in resources_of(after)}
    gone = []
    for element in resources_of(before):
        ident = element.get("id", "")
        if ident in left or element.tag == "group":
            continue
        if element.tag in _CLONE_TAGS and all(
            _is_cloned(left.get(member.get("id", ""))) for member in element.iter("primitive")
        ):
            continue
        gone.append(ident)
    return gone[::-1]


def refuse_deleting_active_nodes(cib: Element, names: Collection[str]) -> None:
    """Raise HashellError if `names` includes an active member node, whose services would keep running untracked."""
    for state in cib.iterfind("status/node_state"):
        name = state.get("uname", "")
        if name in names and is_member(state) and not is_true(state.get("remote_node")):
            raise failed(
                f"cannot delete node {name}: it is an active cluster member",
                f"`cluster remove {name}` stops the node and removes it",
                reason="node-active",
            )


def resources_of(cib: Element) -> list[Element]:
    """Return all resource elements of a CIB, both containers and their members."""
    return [e for e in cib.iterfind("configuration/resources//*") if e.tag in RESOURCES]


def list_services(cib: Element) -> set[str]:
    """Return the ids of a CIB's primitives and bundles."""
    sections = cib.iterfind("configuration/resources")
    return {each.get("id", "") for section in sections for each in section.iter("primitive", "bundle")}


def _is_cloned(element: Element | None) -> bool:
    return element is not None and next(element.iterancestors(*_CLONE_TAGS), None) is not None
