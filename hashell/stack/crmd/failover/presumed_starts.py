"""Tracks resource starts that nodes may have begun from a failover plan, but that the CIB may not show yet.

Nodes learn of a node loss and of its fencing lease expiry at different times, and each decides on its own whether to
run the plan. They agree only on the CIB version at the time of the loss. The DC therefore assumes that the plan for
that version has run, even if the DC itself would not have run it. A wrong assumption is harmless: the scheduler then
orders either the start or a redundant stop.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf

from lxml import etree

from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.failover.plans import LOSS_WINDOW, PlannedStart
from hashell.stack.crmd.failover.scheduler_input import find_active_nodes, mark_started
from hashell.stack.crmd.graph.in_flight import InFlight, InFlightTable
from hashell.stack.crmd.graph.transition import Action, Transition

# Seconds for which a new DC presumes a start. The node reports it by then, unless it joins late.
_JOINING = 5.0


@dataclass(slots=True)
class PresumedStart(InFlight):
    """A resource start that a node may have begun on its own after a node loss, but that is not yet in the CIB.

    Such starts come from a failover plan that the DC distributed. `lost` is the id of the lost node. There is at most
    one record per resource. Only nodes other than the DC discard records that have timed out.
    """

    order: PlannedStart
    lost: int
    due: bool = False  # the lost node's lease expired
    marked: bool = False  # shown as started in the last scheduler input
    guessed: bool = False  # marked although the CIB has no entry for it
    follow: list[Action] | None = None  # actions of the last transition that resolve the uncertainty

    def is_expected(self, now: float) -> bool:
        """Return whether the DC must still assume that this resource start from a failover plan may be under way.

        The assumption ends when the CIB shows the start, when the DC executes an action that supersedes it, or when
        this record expires.
        """
        settled = self.follow is not None and (not self.follow or any(action.executed for action in self.follow))
        return not settled and now <= self.period.deadline

    def is_answered_by(self, action: Action) -> bool:
        """Return whether the DC's `action` settles a resource start that a node may have run from a failover plan.

        If the scheduler knew of the possible start, any change to the resource's state on that node settles it.
        Otherwise it takes a scheduled start, on any node.
        """
        return action.is_change and (action.node == self.node if self.marked else action.task == "start")


class PresumedStarts:
    """Tracks the starts that a failover plan may have triggered but that the CIB does not show yet.

    Every node does so, because any node may become the next DC.
    """

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        self.ctx = context
        self._in_flight = in_flight
        self._starts = in_flight[PresumedStart]

    def add(self, lost: int, orders: Iterable[PlannedStart], *, due: bool = False) -> None:
        """Record that surviving nodes may already be starting the resources of the node with the id `lost`.

        `orders` are the start operations in the precomputed failover plan. Set `due` if the lost node's fencing lease
        has expired.
        """
        period = Period(self.ctx.now, inf if self.ctx.is_dc else self.ctx.now + _JOINING)
        for order in orders:
            self._starts[order.resource] = PresumedStart(order.node, order.resource, "start", period, order, lost, due)

    def look(self) -> None:
        """Update which resource starts from failover plans to expect, after a membership or fencing lease change.

        A plan's starts are expected once the lost node's lease has expired. If the node returns before then, the plan
        never ran, so its starts are no longer tracked.
        """
        members = {peer.node_id for peer in self.ctx.peers.all() if peer.member}
        for resource, start in list(self._starts.items()):
            start.due |= start.lost in self.ctx.expired_leases
            if not start.due and start.lost in members and self.ctx.now - start.period.since > LOSS_WINDOW:
                del self._starts[resource]

    def joined(self) -> None:
        """Let this node's records of unconfirmed failover starts expire, now that it has joined the DC.

        The records list resources that nodes may have started from a precomputed failover plan. The DC tracks those
        from now on, so its own records are left unchanged.
        """
        for start in () if self.ctx.is_dc else self._starts.values():
            start.period = Period(start.period.since, start.period.since + _JOINING)

    def forget_node(self, node: str) -> None:
        """Stop tracking a failover plan's resource starts on a node, once it has reported its operation history."""
        self._in_flight.remove(PresumedStart, lambda start: start.node.lower() == node.lower())

    def _open(self) -> list[PresumedStart]:
        """Return the resource starts that failover plans may have begun on active nodes but the CIB does not show.

        Resolved and expired entries are dropped first.
        """
        self._in_flight.remove(PresumedStart, lambda start: not start.is_expected(self.ctx.now))
        here = {name.lower() for name in self.ctx.peers.active_names()}
        return [start for start in self._starts.values() if start.node.lower() in here]

    def mark(self, cib: etree._Element) -> None:
        """Add pending starts to the scheduler input for resources that nodes may be taking over on their own.

        After a node loss, the survivors start resources from a precomputed failover plan without waiting for the DC.
        Such a start is not added while the lost node's fencing lease may still be valid. The scheduler would otherwise
        request the start at once, although the lost node may still be serving clients.
        """
        starts = self._open()
        for start in self._starts.values():
            start.marked = False
        where = find_active_nodes(cib, {start.resource for start in starts}) if starts else {}
        for start in starts:
            heir, lost = self.ctx.peers.get(start.node), self.ctx.peers.by_id(str(start.lost))
            nodes = where[start.resource]
            if heir is None or nodes - {start.lost, heir.node_id}:  # a DC has already started it elsewhere
                del self._starts[start.resource]
            elif start.due or (start.lost not in nodes and not (lost and lost.member)):
                start.guessed = mark_started(cib, heir.node_id, heir.name, start.order.request)
                start.marked = True

    def compute_transition_delay(self, transition: Transition) -> float:
        """Return the seconds for which the DC must delay a transition to avoid starting a resource twice, or 0.

        After a node loss, a peer may start the resource from a precomputed failover plan, while the transition would
        start it elsewhere. Peers run the plan only if the lost node's fencing lease expires soon after the loss, so the
        DC waits out that period.

        All nodes see an expiry at most one Totem token hold time apart. If the DC has seen none by the end of the
        delay, no peer has run the plan.
        """
        unmarked = {start.resource: start for start in self._open() if not start.marked}
        against = (
            start
            for action in (transition.actions.values() if unmarked else ())
            if action.task == "start" and (start := unmarked.get(action.resource_id))
            if action.node != start.node
        )
        return max((0.0, *(start.period.since + LOSS_WINDOW - self.ctx.now for start in against)))

    def reconcile_with_transition(self, transition: Transition) -> set[str]:
        """Match a new transition against unconfirmed failover starts, and return the nodes that must rejoin the DC.

        An unconfirmed start is one that a precomputed failover plan may have run, but that the CIB does not show yet.
        If the transition has actions that supersede such a start, it stays tracked until they run, because the
        transition may be aborted.

        A node must rejoin if the scheduler assumed a start there but scheduled no action for the resource, as in
        maintenance mode. Rejoining reports the real state. Without it, the resource might run nowhere, or twice.
        """
        follow: dict[str, list[Action]] = {start.resource: [] for start in self._starts.values()}
        for action in transition.actions.values() if follow else ():
            start = self._starts.get(action.resource_id)
            if start is not None and start.is_answered_by(action):
                follow[action.resource_id].append(action)
        for start in self._starts.values():
            recorded = start.marked and not start.guessed
            start.follow = follow[start.resource] if follow[start.resource] or recorded else None
        return {start.node for start in self._starts.values() if start.marked and start.follow is None}
