"""Standing orders as data: taken from a transition graph, sent as a message, read from it. Pure."""

from __future__ import annotations

import zlib
from collections import deque
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.operation import TransitionKey
from hashell.model.operation.history import STANDING
from hashell.model.values import integer, integer_of
from hashell.stack.crmd.membership.peers import PeerTable
from hashell.stack.crmd.transition.graph import Action, Transition

#: Seconds within which all news of one loss come; what comes later belongs to something else.
TOGETHER = 1.0


@dataclass(frozen=True, slots=True)
class Order:
    """One start: the node that does it, the orders (by id) that it waits for, and the action of the graph."""

    id: int
    node: str
    after: frozenset[int]
    action: etree._Element
    version: str = ""  #: of the CIB for which it was made

    @property
    def resource(self) -> str:
        return next((child.get("id", "") for child in self.action.iterchildren("primitive")), "")

    @property
    def request(self) -> etree._Element:
        """The request to the node's executor, under a transition key that is no transition's.

        Nor is it that of an order for an earlier loss, whose record may still be there. The scheduler orders records by
        the number of their transition, so that of the action tells them apart.
        """
        request = etree.fromstring(etree.tostring(self.action))
        number = zlib.crc32(f"{self.version} {self.id}".encode()) >> 1
        request.set("transition-key", str(TransitionKey(number, 0, 0, STANDING)))
        return request


@dataclass(frozen=True, slots=True)
class Plan:
    """What to do when one node is lost. After `until`, epoch seconds, a rule or a failure may count differently; 0 =
    never."""

    orders: tuple[Order, ...]
    until: int = 0


@dataclass(frozen=True, slots=True)
class Basis:
    """For what orders are made: a version of the CIB, the members of the ring, and those whose controller is there."""

    version: str
    ring: frozenset[int]
    controllers: frozenset[int]

    @classmethod
    def of(cls, peers: PeerTable, version: str) -> Basis:
        """With the nodes as they are now."""
        ring = frozenset(peer.node_id for peer in peers.all() if peer.member)
        return cls(version, ring, frozenset(peer.node_id for peer in peers.active()))


@dataclass(frozen=True, slots=True)
class StandingOrders:
    """The orders for the loss of nodes, by their ids."""

    basis: Basis
    losses: Mapping[int, Plan]
    belated: bool = False  #: made after the loss, and to be carried out at once
    ring_id: str = ""  #: of belated ones: a frozen DC is heard in a later ring, which may have the same members

    def added_to(self, former: StandingOrders | None) -> StandingOrders:
        """These, with what was told before on the same basis: each node has a message of its own."""
        if former is None or former.basis != self.basis:
            return self
        return StandingOrders(self.basis, {**former.losses, **self.losses})

    def element(self) -> etree._Element:
        """What is sent."""
        root = etree.Element("standing_orders", version=self.basis.version)
        if self.belated:
            root.set("belated", "1")
            root.set("ring-id", self.ring_id)
        root.set("ring", _listed(self.basis.ring))
        root.set("controllers", _listed(self.basis.controllers))
        for lost, plan in self.losses.items():
            loss = etree.SubElement(root, "loss", node=str(lost), until=str(plan.until))
            for order in plan.orders:
                element = etree.SubElement(loss, "order", id=str(order.id), node=order.node, after=_listed(order.after))
                element.append(etree.fromstring(etree.tostring(order.action)))
        return root

    @classmethod
    def read(cls, root: etree._Element) -> StandingOrders:
        """What was received."""
        basis = Basis(root.get("version", ""), _numbers(root, "ring"), _numbers(root, "controllers"))
        losses = {integer_of(loss, "node"): _plan(loss, basis.version) for loss in root.iterchildren("loss")}
        return cls(basis, losses, root.get("belated") == "1", root.get("ring-id", ""))


def is_over(until: int, epoch: float) -> bool:
    """True when the time of day may have changed an answer that held until then (0: for ever)."""
    return bool(until) and epoch >= until


def _plan(loss: etree._Element, version: str) -> Plan:
    orders = tuple(
        Order(integer_of(order, "id"), order.get("node", ""), _numbers(order, "after"), order[0], version)
        for order in loss.iterchildren("order")
        if len(order)
    )
    return Plan(orders, integer_of(loss, "until"))


def _listed(numbers: Collection[int]) -> str:
    return " ".join(str(number) for number in sorted(numbers))


def _numbers(element: etree._Element, name: str) -> frozenset[int]:
    return frozenset(integer(word) for word in element.get(name, "").split())


@dataclass(frozen=True, slots=True)
class _Reach:
    """What an action waits for, if that is nothing but orders of one node ('' = not even that)."""

    node: str = ""
    after: frozenset[int] = frozenset()


def orders_of(
    graph: Transition, resources: Collection[str], barred: Collection[tuple[str, str]] = ()
) -> tuple[Order, ...]:
    """The starts of these resources that their nodes can do without anybody else, in an order in which they may begin.

    All that such a start waits for, pseudo actions aside, is another one on the same node. `barred` are nodes, each
    with a resource that is not to start there.
    """
    missing = {place: len(synapse.inputs) for place, synapse in enumerate(graph.synapses)}
    waiting: dict[int, list[int]] = {}
    for place, synapse in enumerate(graph.synapses):
        for number in synapse.inputs:
            waiting.setdefault(number, []).append(place)
    free: dict[int, _Reach] = {}
    found: list[Order] = []
    ready = deque(place for place, count in missing.items() if not count)
    while ready:
        synapse = graph.synapses[ready.popleft()]
        reach = _together([free[number] for number in synapse.inputs])
        for action in synapse.actions:
            if reach is None or not _possible(action, reach, resources) or (action.node, action.resource_id) in barred:
                continue
            free[action.id] = reach
            if action.kind == "rsc_op":
                found.append(Order(action.id, action.node, reach.after, action.element))
                free[action.id] = _Reach(action.node, frozenset((action.id,)))
            for place in waiting.get(action.id, ()):
                missing[place] -= 1
                if not missing[place]:
                    ready.append(place)
    return tuple(found)


def _together(inputs: list[_Reach]) -> _Reach | None:
    """What several inputs mean together; None when they are of several nodes."""
    nodes = {reach.node for reach in inputs if reach.node}
    if len(nodes) > 1:
        return None
    return _Reach(next(iter(nodes), ""), frozenset().union(*(reach.after for reach in inputs)))


def _possible(action: Action, reach: _Reach, resources: Collection[str]) -> bool:
    if action.kind == "pseudo_event":
        return True
    own = action.kind == "rsc_op" and not action.router and reach.node in ("", action.node)
    return own and action.task == "start" and action.resource_id in resources
