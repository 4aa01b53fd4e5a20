"""The starts that other nodes may have begun by order, for as long as the CIB may know nothing of them.

Each node hears of a loss and of the silence at its own moment, and acts by what it knows. So whoever decides goes by
the least that they all agree on, the version of the CIB: an order for that version may have been carried out, whether
or not its conditions hold here. Where it was not, the scheduler orders it, or stops what never ran.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from lxml import etree

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.failover.plans import TOGETHER, Order
from hashell.stack.crmd.failover.scheduler_input import holders, mark_started
from hashell.stack.crmd.transition.graph import Action, Transition

#: Seconds for which a start is expected by a new DC, to whom its node tells of it unless it joins late.
_JOINING = 5.0


@dataclass(slots=True)
class _Start:
    order: Order
    lost: int
    at: float
    lasts: bool  #: we have been DC since
    due: bool = False  #: the lost node was silent
    marked: bool = False  #: in the last question
    guessed: bool = False  #: there, without a record in the CIB
    follow: list[Action] | None = None  #: the actions of the last transition that do away with the doubt

    @property
    def is_settled(self) -> bool:
        """Its node has heard from the DC what to do with it, or the CIB had all that there is to know."""
        return self.follow is not None and (not self.follow or any(action.executed for action in self.follow))

    def is_answered_by(self, action: Action) -> bool:
        """Whether its node hears by this what to do; where the question had no mark, whether this takes its place."""
        return action.is_change and (action.node == self.order.node if self.marked else action.task == "start")


class PresumedStarts:
    """Kept by every node, since any may be the next DC."""

    def __init__(self, context: Context) -> None:
        self.ctx = context
        self._starts: dict[str, _Start] = {}  #: by resource

    def add(self, lost: int, orders: Iterable[Order], *, due: bool = False) -> None:
        """These are for the loss of that node. `due`: somebody knows that it is silent."""
        for order in orders:
            self._starts[order.resource] = _Start(order, lost, self.ctx.now, self.ctx.is_dc, due)

    def look(self) -> None:
        """Something was told of the members. A node that is back was never silent, or has been so for a while."""
        members = {peer.node_id for peer in self.ctx.peers.all() if peer.member}
        for resource, start in list(self._starts.items()):
            start.due |= start.lost in self.ctx.silent
            if not start.due and start.lost in members and self.ctx.now - start.at > TOGETHER:
                del self._starts[resource]

    def joined(self) -> None:
        """This node joins a DC. Where that is another one, the starts are for it to see to."""
        for start in self._starts.values():
            start.lasts &= self.ctx.is_dc

    def told_by(self, node: str) -> None:
        """That node has joined us: its history has all that it has begun, and it begins no more by itself."""
        self._starts = {id: start for id, start in self._starts.items() if start.order.node.lower() != node.lower()}

    def _open(self) -> list[_Start]:
        """Those of the nodes that are here."""
        for resource, start in list(self._starts.items()):
            if start.is_settled or (not start.lasts and self.ctx.now - start.at > _JOINING):
                del self._starts[resource]
        here = {name.lower() for name in self.ctx.peers.active_names()}
        return [start for start in self._starts.values() if start.order.node.lower() in here]

    def barred(self) -> set[tuple[str, str]]:
        """Nodes, each with a resource that may be starting on another one."""
        names = self.ctx.peers.active_names()
        return {(name, start.order.resource) for start in self._open() for name in names if name != start.order.node}

    def mark(self, cib: etree._Element) -> None:
        """Write them into the next question. Not while the lost node may still speak: they would not wait for it."""
        starts = self._open()
        for start in self._starts.values():
            start.marked = False
        where = holders(cib, {start.order.resource for start in starts}) if starts else {}
        for start in starts:
            heir, lost = self.ctx.peers.get(start.order.node), self.ctx.peers.by_id(str(start.lost))
            nodes = where[start.order.resource]
            if heir is None or nodes - {start.lost, heir.node_id}:  # a DC has started it: that would be twice
                del self._starts[start.order.resource]
            elif start.due or (start.lost not in nodes and not (lost and lost.member)):
                start.guessed = mark_started(cib, heir.node_id, heir.name, start.order.request)
                start.marked = True

    def put_off(self, transition: Transition) -> float:
        """Seconds for which a transition that has one of them elsewhere waits for news of the silence; mostly 0.

        What the ring has not told us by then it has told nobody in time: the daemons differ by a hold of the token.
        """
        unmarked = {start.order.resource: start for start in self._open() if not start.marked}
        against = (
            start
            for action in (transition.actions.values() if unmarked else ())
            if action.task == "start" and (start := unmarked.get(action.resource_id))
            if action.node != start.order.node
        )
        return max((0.0, *(start.at + TOGETHER - self.ctx.now for start in against)))

    def decided(self, transition: Transition) -> set[str]:
        """This was made from the last question. It may be broken off before it comes to them.

        Returns the nodes that have to be asked what they do: the transition rests on a guess and has nothing for them,
        as in maintenance. The service might run nowhere for as long as the guess is kept, and twice without it.
        """
        follow: dict[str, list[Action]] = {resource: [] for resource in self._starts}
        for action in transition.actions.values() if follow else ():
            start = self._starts.get(action.resource_id)
            if start is not None and start.is_answered_by(action):
                follow[action.resource_id].append(action)
        for resource, start in self._starts.items():
            recorded = start.marked and not start.guessed
            start.follow = follow[resource] if follow[resource] or recorded else None
        return {start.order.node for start in self._starts.values() if start.marked and start.follow is None}
