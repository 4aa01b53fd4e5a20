"""Descriptions of the colocations that tie a resource to another or keep them apart."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from hashell.model.hints import Remedy
from hashell.model.secrets import redact_value
from hashell.stack.pengine import Role
from hashell.stack.pengine.decision_log import Kind
from hashell.why.explanation import Cause

if TYPE_CHECKING:
    from hashell.stack.pengine import Colocation, Node, Resource
    from hashell.stack.pengine.decision_log import Entry
    from hashell.why.decisions import SchedulerDecisions

#: The roles that a colocation may demand of the other resource.
_ROLES = {Role.PROMOTED: "promoted", Role.UNPROMOTED: "unpromoted"}


class ColocationPartner:
    """The other resource in a colocation, as described when `why` explains a resource's placement.

    If `web` is colocated with `db`, the partner of `web` is `db`. `words` is then "it must run with db", and `place`
    names the nodes to which `db` is assigned.
    """

    def __init__(
        self, case: SchedulerDecisions, rsc: Resource, entry: Entry, other: Resource, coloc: Colocation
    ) -> None:
        group = rsc.parent if entry.id == "#group-members" else None
        role = coloc.primary_role if other is coloc.primary else coloc.dependent_role
        self.other, self.role = other, role if role in _ROLES else Role.UNKNOWN
        self._attribute = "" if coloc.node_attribute == "#uname" else coloc.node_attribute
        self._hosts = [each for each in case.ws.nodes if any(is_on(leaf, each, self.role) for leaf in other.leaves())]
        self.id = group.id if group is not None else ("" if entry.id.startswith("#") else entry.id)
        self.lift = constraint_remedy(case, self.id, rsc)
        self.wanted = coloc.score >= 0
        self.place = assigned_node_names(other, self.role)
        verb = "must run" if self.wanted else "must not run"
        verb += f" where {other.id} is {_ROLES[self.role]}" if self.role else f" with {other.id}"
        self.words = f"as a member of {self.id} it {verb}" if group is not None else f"it {verb}"
        if self._attribute:
            self.words += f" (where {self._attribute} is the same)"

    def locate(self, node: Node) -> str:
        """Return where the partner has the required role, such as `is promoted on n1`, with the attribute's values."""
        role = f"{_ROLES[self.role]} " if self.role else ""
        if not self.place:
            return f"is {role}on no node" if role else "is stopped"
        return f"is {role}on {self.place}{self._compare(node)}"

    def _compare(self, node: Node) -> str:
        nodes = dict.fromkeys((*self._hosts, node))
        values = (
            f"{redact_value(self._attribute, each.attrs.get(self._attribute, 'unset'))} on {each.name}"
            for each in nodes
        )
        return f"; {self._attribute} is {', '.join(values)}" if self._attribute else ""

    def cause(self, node: Node, **more: Any) -> Cause:
        text = f"{self.words}, which is on {self.place}{self._compare(node)}" if self.place else self.words
        return Cause(kind=Kind.COLOCATION, id=self.id, node=node.name, text=text, **more)


def find_colocation_partner(case: SchedulerDecisions, rsc: Resource, entry: Entry) -> ColocationPartner | None:
    """Return the other resource and the colocation constraint behind a placement decision for `rsc`.

    `entry` is that decision's record in the scheduler's decision log. Return None if no colocation caused it.
    """
    if entry.other is None or (coloc := case.colocation(entry.id, rsc, entry.other)) is None:
        return None
    return ColocationPartner(case, rsc, entry, entry.other, coloc)


def locate_partner(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node) -> str:
    """Return where the other resource of a colocation is, as seen from a node that the colocation scores."""
    if partner := find_colocation_partner(case, rsc, entry):
        return partner.locate(node)
    place = assigned_node_names(entry.other) if entry.other is not None else ""
    return f"is on {place}" if place else "is stopped"


def constraint_remedy(case: SchedulerDecisions, id: str, rsc: Resource) -> str:
    """Return the command that removes a constraint, or "" if `id` names something else, such as a group.

    A data record gets no command either, because removing it can lose data.
    """
    element = case.elements.get(id)
    if element is None or element.tag not in ("rsc_location", "rsc_colocation", "rsc_order") or case.find_record(id):
        return ""
    if id.startswith(("cli-ban-", "cli-prefer-")):
        return Remedy("resource clear", element.get("rsc") or rsc.top(include_bundle=True).id)
    return Remedy("configure delete", id)


def assigned_node_names(rsc: Resource, role: int = Role.UNKNOWN) -> str:
    """Return the comma-separated nodes that the resource is assigned to in `role` (UNKNOWN for any)."""
    names = [
        leaf.assigned_node.node.name
        for leaf in rsc.leaves()
        if leaf.assigned_node is not None and role in (Role.UNKNOWN, leaf.next_role)
    ]
    return ", ".join(dict.fromkeys(names))


def is_on(leaf: Resource, node: Node, role: int) -> bool:
    """Return whether a resource is assigned to the node, or to a guest on it, in `role` (UNKNOWN for any)."""
    if leaf.assigned_node is None or role not in (Role.UNKNOWN, leaf.next_role):
        return False
    place = leaf.assigned_node.node
    launcher = place.remote.launcher if place.is_guest() and place.remote is not None else None
    return place is node or (launcher is not None and is_on(launcher, node, Role.UNKNOWN))
