"""Failover plans: the resource starts that the DC precomputes for the loss of a node. No I/O.

This module extracts the plans from transition graphs and encodes them as XML.
"""

from __future__ import annotations

import zlib
from collections import deque
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.operation import TransitionKey
from hashell.model.operation.history import FAILOVER_PLAN_UUID
from hashell.model.values.scalars import integer, integer_of
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.membership.peers import PeerTable

# Seconds within which all notifications of one node loss arrive. Later ones belong to another event.
LOSS_WINDOW = 1.0


@dataclass(frozen=True, slots=True)
class PlannedStart:
    """A resource start in a failover plan: its node, its prerequisite starts and its transition graph action."""

    id: int
    node: str
    after: frozenset[int]
    action: etree._Element
    version: str = ""  # the CIB version it was computed for

    @property
    def resource(self) -> str:
        return next((child.get("id", "") for child in self.action.iterchildren("primitive")), "")

    @property
    def request(self) -> etree._Element:
        """The executor request that starts a resource from a failover plan.

        The request needs a unique transition key. A reserved UUID distinguishes it from real transitions. A hashed
        action number distinguishes it from earlier plans, whose entries may still be in the history. The transition
        number is always 0, because the scheduler uses that number to sort history entries.
        """
        request = etree.fromstring(etree.tostring(self.action))
        number = zlib.crc32(f"{self.version} {self.id}".encode()) >> 1
        request.set("transition-key", str(TransitionKey(number, 0, 0, FAILOVER_PLAN_UUID)))
        return request


@dataclass(frozen=True, slots=True)
class Plan:
    """A failover plan: the resources to start when a particular node is lost.

    The plan expires at `until` (epoch seconds, 0 for never), when a rule or failure timeout may change the result.
    """

    orders: tuple[PlannedStart, ...]
    until: int = 0


@dataclass(frozen=True, slots=True)
class Basis:
    """The state that a failover plan is valid for: CIB version, cluster members and active controllers."""

    version: str
    ring: frozenset[int]
    controllers: frozenset[int]

    @classmethod
    def of(cls, peers: PeerTable, version: str) -> Basis:
        """Capture the CIB version and the current membership, for detecting later that a failover plan is stale."""
        ring = frozenset(peer.node_id for peer in peers.all() if peer.member)
        return cls(version, ring, frozenset(peer.node_id for peer in peers.active()))


@dataclass(frozen=True, slots=True)
class FailoverPlans:
    """A set of failover plans, keyed by the id of the lost node."""

    basis: Basis
    losses: Mapping[int, Plan]
    belated: bool = False  #: made after the loss, and to be carried out at once
    ring_id: str = ""  # for late plans: a frozen DC's message may arrive in a later ring with the same members

    def added_to(self, former: FailoverPlans | None) -> FailoverPlans:
        """Return these failover plans combined with the ones received earlier (`former`).

        The DC sends each plan in a separate message. The earlier plans are discarded if they were computed for another
        CIB version or membership.
        """
        if former is None or former.basis != self.basis:
            return self
        return FailoverPlans(self.basis, {**former.losses, **self.losses})

    def element(self) -> etree._Element:
        """Serialize the DC's precomputed failover plans as a `<standing_orders>` element to send to other nodes."""
        root = etree.Element("standing_orders", version=self.basis.version)
        if self.belated:
            root.set("belated", "1")
            root.set("ring-id", self.ring_id)
        root.set("ring", _format_ids(self.basis.ring))
        root.set("controllers", _format_ids(self.basis.controllers))
        for lost, plan in self.losses.items():
            loss = etree.SubElement(root, "loss", node=str(lost), until=str(plan.until))
            for order in plan.orders:
                element = etree.SubElement(
                    loss, "order", id=str(order.id), node=order.node, after=_format_ids(order.after)
                )
                element.append(etree.fromstring(etree.tostring(order.action)))
        return root

    @classmethod
    def read(cls, root: etree._Element) -> FailoverPlans:
        """Parse precomputed failover plans from their wire format, a `<standing_orders>` element."""
        basis = Basis(root.get("version", ""), _parse_ids(root, "ring"), _parse_ids(root, "controllers"))
        losses = {integer_of(loss, "node"): _parse_plan(loss, basis.version) for loss in root.iterchildren("loss")}
        return cls(basis, losses, root.get("belated") == "1", root.get("ring-id", ""))


def has_expired(until: int, epoch: float) -> bool:
    """Return whether a failover plan's wall-clock expiry time has passed. An expiry of 0 means never."""
    return bool(until) and epoch >= until


def _parse_plan(loss: etree._Element, version: str) -> Plan:
    orders = tuple(
        PlannedStart(integer_of(order, "id"), order.get("node", ""), _parse_ids(order, "after"), order[0], version)
        for order in loss.iterchildren("order")
        if len(order)
    )
    return Plan(orders, integer_of(loss, "until"))


def _format_ids(numbers: Collection[int]) -> str:
    return " ".join(str(number) for number in sorted(numbers))


def _parse_ids(element: etree._Element, name: str) -> frozenset[int]:
    return frozenset(integer(word) for word in element.get(name, "").split())


@dataclass(frozen=True, slots=True)
class _Prerequisites:
    """The resource starts that an action in a precomputed failover plan must wait for.

    All of these starts run on `node`, which is '' if the action waits for none.
    """

    node: str = ""
    after: frozenset[int] = frozenset()


def extract_planned_starts(
    graph: Transition, resources: Collection[str], barred: Collection[tuple[str, str]] = ()
) -> tuple[PlannedStart, ...]:
    """Extract from a transition graph the resource starts that do not depend on any other node.

    A start qualifies if it waits only for pseudo-actions and for qualifying starts on the same node. Only the given
    resources are considered, and the (node, resource) pairs in `barred` are excluded. The starts are returned in
    dependency order.
    """
    missing = {place: len(synapse.inputs) for place, synapse in enumerate(graph.synapses)}
    waiting: dict[int, list[int]] = {}
    for place, synapse in enumerate(graph.synapses):
        for number in synapse.inputs:
            waiting.setdefault(number, []).append(place)
    free: dict[int, _Prerequisites] = {}
    found: list[PlannedStart] = []
    ready = deque(place for place, count in missing.items() if not count)
    while ready:
        synapse = graph.synapses[ready.popleft()]
        reach = _merge_prerequisites([free[number] for number in synapse.inputs])
        for action in synapse.actions:
            if (
                reach is None
                or not _can_run_independently(action, reach, resources)
                or (action.node, action.resource_id) in barred
            ):
                continue
            free[action.id] = reach
            if action.kind == "rsc_op":
                found.append(PlannedStart(action.id, action.node, reach.after, action.element))
                free[action.id] = _Prerequisites(action.node, frozenset((action.id,)))
            for place in waiting.get(action.id, ()):
                missing[place] -= 1
                if not missing[place]:
                    ready.append(place)
    return tuple(found)


def _merge_prerequisites(inputs: list[_Prerequisites]) -> _Prerequisites | None:
    """Merge the sets of resource starts that must precede an action in a precomputed failover plan.

    Return None if the starts are on different nodes, because each node runs its part of a plan independently.
    """
    nodes = {reach.node for reach in inputs if reach.node}
    if len(nodes) > 1:
        return None
    return _Prerequisites(next(iter(nodes), ""), frozenset().union(*(reach.after for reach in inputs)))


def _can_run_independently(action: Action, reach: _Prerequisites, resources: Collection[str]) -> bool:
    if action.kind == "pseudo_event":
        return True
    own = action.kind == "rsc_op" and not action.router and reach.node in ("", action.node)
    return own and action.task == "start" and action.resource_id in resources
