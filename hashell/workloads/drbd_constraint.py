"""The constraint that bans a stale DRBD replica from promotion, as DRBD's fence-peer handler writes it. No I/O.

It has the same id and meaning as that of drbd-utils' handler, so each handler respects the other's constraint.
docs/internals/drbd.md gives the rules, and tests/spin/drbd.pml checks them.
"""

from __future__ import annotations

from lxml import etree

from hashell.lightclass import dataclass
from hashell.model.fencing_lease_policy.required_settings import has_unmanaged_setting
from hashell.model.fencing_lease_policy.unclean_nodes import has_controller, is_member, is_safely_down
from hashell.model.operation.possibly_active import may_be_active
from hashell.model.query import CibQuery
from hashell.model.query.agent import read_agent
from hashell.model.text.xml_format import xpath_literal
from hashell.model.workloads import profile_of
from hashell.model.workloads.drbd import DRBD

_DEFAULTS = "configuration/rsc_defaults"


@dataclass(frozen=True)
class Constraint:
    """The place of one DRBD resource's constraint in the CIB, as seen from one node."""

    id: str
    clone: str
    node: str
    attributes: dict[str, str]  #: of `node`; drbd-utils' handler can identify its node by any of them

    def read_token(self, tree: etree._Element) -> str:
        """Return a text that changes whenever the constraint is written, or "" if a CIB or section lacks it."""
        return next((each.get("id", "") for each in self._list_expressions(tree)), "")

    def is_own(self, tree: etree._Element) -> bool:
        """Return whether a CIB or section has the constraint, and it allows promotion on this node."""
        expressions = self._list_expressions(tree)
        return any(self.attributes.get(each.get("attribute", "")) == each.get("value", "") for each in expressions)

    def build(self, token: str) -> etree._Element:
        """Build the constraint that bans promotion on all other nodes. `token` must never have been used before."""
        element = etree.Element("rsc_location", id=self.id, rsc=self.clone)
        rule = etree.SubElement(element, "rule", id=f"{self.id}-rule", role="Promoted", score="-INFINITY")
        etree.SubElement(
            rule, "expression", id=f"{self.id}-{token}", attribute="#uname", operation="ne", value=self.node
        )
        return element

    def build_xpath(self, token: str) -> str:
        """Return an XPath that matches the constraint only until it is written again."""
        condition = f"[@id={xpath_literal(self.id)}][rule/expression/@id={xpath_literal(token)}]"
        return f"/cib/configuration/constraints/rsc_location{condition}"

    def _list_expressions(self, tree: etree._Element) -> list[etree._Element]:
        owners = [each for each in tree.iter("rsc_location") if each.get("id") == self.id]
        return [expression for each in owners for expression in each.iter("expression")]


def find_constraint(cib: etree._Element, resource: str, node: str) -> Constraint | None:
    """Return the constraint for a DRBD resource, whether or not it exists, or None if no clone manages the resource."""
    query = CibQuery(cib)
    attributes = query.node_attributes(node)
    for primitive in query.primitives():
        if profile_of(query.agent(primitive)) is not DRBD:
            continue
        clone = next(primitive.iterancestors("clone", "master"), None)
        if clone is not None and query.parameters(primitive, attributes).get("drbd_resource") == resource:
            name = clone.get("id", "")
            return Constraint(f"drbd-fence-by-handler-{resource}-{name}", name, node, attributes)
    return None


def classify_peers(cib: etree._Element, node: str) -> tuple[list[str], list[str]]:
    """Return the other cluster nodes that are members, and those that are lost. Nodes that are safely down are omitted.

    All cluster nodes count, because DRBD's host names need not match theirs, and any of them may become the DC.
    A node that has just returned counts as a member, because its join may be waiting for the caller's promotion.
    """
    members, lost = [], []
    for name, state in _list_peers(cib, node):
        if state is not None and _has_stopped_drbd(cib, state):
            continue
        if state is not None and (is_member(state) or has_controller(state)):
            members.append(name)
        else:
            lost.append(name)
    return members, lost


def list_down_peers(cib: etree._Element, node: str) -> list[str]:
    """Return the other cluster nodes that are safely down."""
    return [name for name, state in _list_peers(cib, node) if state is not None and _has_stopped_drbd(cib, state)]


def _list_peers(cib: etree._Element, node: str) -> list[tuple[str, etree._Element | None]]:
    """Return the name and the `<node_state>` of each other cluster node."""
    states = {state.get("id"): state for state in cib.iterfind("status/node_state")}
    entries = (entry for entry in cib.iterfind("configuration/nodes/node") if entry.get("type") != "remote")
    return [(entry.get("uname", ""), states.get(entry.get("id"))) for entry in entries if entry.get("uname") != node]


def _has_stopped_drbd(cib: etree._Element, state: etree._Element) -> bool:
    """Return whether a node is recorded as down, and does not have to be fenced for an active DRBD resource.

    Pacemaker records a node as down once it has requested shutdown. An unmanaged resource stays in the history after a
    completed shutdown, and no fencing would follow.
    """
    if not is_safely_down(state):
        return False
    histories = state.iterfind("lrm/lrm_resources/lrm_resource")
    if not any(profile_of(read_agent(history)) is DRBD and may_be_active(history) for history in histories):
        return True
    query = CibQuery(cib)
    drbds = (primitive for primitive in query.primitives() if profile_of(query.agent(primitive)) is DRBD)
    owners = [*cib.iterfind(f"configuration/nodes/node[@id='{state.get('id')}']"), *cib.iterfind(_DEFAULTS)]
    owners += (next(primitive.iterancestors("clone", "master"), primitive) for primitive in drbds)
    return query.is_enabled("maintenance-mode") or any(map(has_unmanaged_setting, owners))
