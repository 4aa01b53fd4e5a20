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

from hashell.stack.crmd.failover.plans import LOSS_WINDOW, PlannedStart
from hashell.stack.crmd.failover.scheduler_input import find_active_nodes, mark_started
from hashell.stack.crmd.shared_controller_state import Context, Period
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.crmd.transition.in_flight_actions import InFlight, InFlightTable

# Seconds for which a new DC presumes a start. The node reports it by then, unless it joins late.
_JOINING = 5.0


@dataclass(slots=True)
class PresumedStart(InFlight):
    """A resource start that a node may have begun from a failover plan, but that the CIB does not show yet.

    `lost` is the id of the node whose loss the plan handles. There is at most one such record per resource. The records
    expire on other nodes, but not on the DC.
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
        """Return whether an action scheduled by the DC supersedes this resource start from a failover plan.

        If this start was included in the scheduler's input, it is superseded by any action that changes the resource's
        state on the same node. If it was not included, it is superseded by a start of the resource on any node.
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
        """Record that the resource starts in a lost node's failover plan may have begun.

        `due` means that the node's fencing lease has expired.
        """
        period = Period(self.ctx.now, inf if self.ctx.is_dc else self.ctx.now + _JOINING)
        for order in orders:
            self._starts[order.resource] = PresumedStart(order.node, order.resource, "start", period, order, lost, due)

    def look(self) -> None:
        """Update the tracked resource starts from failover plans after a membership or fencing lease change.

        A start becomes due when the lost node's fencing lease expires. It is forgotten if that node returned before its
        lease expired, because the plan then never ran.
        """
        members = {peer.node_id for peer in self.ctx.peers.all() if peer.member}
        for resource, start in list(self._starts.items()):
            start.due |= start.lost in self.ctx.silent
            if not start.due and start.lost in members and self.ctx.now - start.period.since > LOSS_WINDOW:
                del self._starts[resource]

    def joined(self) -> None:
        """Set an expiry time on the tracked resource starts from failover plans, after this node has joined the DC.

        From then on, the DC is responsible for tracking them. On the DC itself, this does nothing.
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
        """Add the starts that failover plans may have triggered to the scheduler input, as pending operations.

        A start is left out while the lost node's fencing lease may still be valid. The scheduler would order a pending
        start without delay, although the resource may still be serving clients on the lost node.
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
        """Return the seconds to delay a transition that disagrees with a failover plan on where a resource starts.

        The result is 0 if there is no such conflict. The plan runs only if the lost node's fencing lease expires soon
        after the loss, so the DC waits to see whether that happens. If the DC has seen no expiry by the end of the
        delay, no other node has run the plan. This holds because the nodes see an expiry at most one Totem token hold
        time apart.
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
        """Record which actions of a new transition supersede resource starts from failover plans.

        The starts stay tracked until those actions are executed, because the transition may be aborted first.

        Returns the nodes on which the scheduler assumed a start but scheduled no action for the resource, as happens in
        maintenance mode. These nodes must rejoin to report their real state. Otherwise the resource might run nowhere,
        or twice.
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
