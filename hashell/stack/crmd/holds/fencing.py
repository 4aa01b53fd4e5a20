"""Holds back the fencing of a lost member for up to `dropout-tolerance`, so that a stall costs no power cycle.

The node stays unclean meanwhile, so nothing that it may run starts elsewhere unless its fencing lease covers it.
docs/internals/timing.md has the safety argument.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.events import EventId
from hashell.model.fencing_lease_policy.chains import Chains, find_reachable
from hashell.model.fencing_lease_policy.unclean_nodes import is_due_for_fencing
from hashell.model.operation.history import was_active
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.timing.formulas import compute_fencing_hold
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, HoldEnd, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.effects import QueryPowerState
from hashell.stack.crmd.graph.in_flight import FencingRequest, InFlightTable
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.holds.fencing_loops import is_releasing_ticket
from hashell.stack.crmd.holds.postponed_stops import find_failed_resources
from hashell.stack.crmd.holds.rule import Hold, HoldRule
from hashell.stack.crmd.membership.peers import Peer
from hashell.stack.effects import CancelTimer, SetTimer

TIMER = "fencing-hold"
# Seconds between a fence device's answer "on" and the next query.
_QUERY_PAUSE = 1.0
# Seconds. While the power state is unknown, the pause doubles up to this limit.
_LONGEST_PAUSE = 16.0
# Seconds. A timer that fires a moment early is set again for at least this long.
_SHORTEST_TIMER = 0.001
_END_TEXTS = {
    HoldEnd.RETURNED: "the node returned in time",
    HoldEnd.EXPIRED: "the node has used up dropout-tolerance",
    HoldEnd.POWERED_OFF: "a fence device reports that the node is off",
    HoldEnd.FAILURE: "a failure on the node requires fencing",
    HoldEnd.REQUESTED: "its fencing was requested",
    HoldEnd.TICKET: "this site must give up a ticket",
    HoldEnd.SHUTDOWN: "another node is shutting down",
    HoldEnd.CANCELLED: "quorum or the configuration has changed",
}


@dataclass(slots=True)
class _HeldNode:
    """A lost node whose fencing is being held."""

    peer: Peer
    actions: list[Action] = field(default_factory=list)  # those held in the latest transition
    query: int = 0  # token of the last power query, or 0 if another is to follow
    next_query: float = 0.0  # when it is due, or when the last one was sent
    error_pause: float = _QUERY_PAUSE
    is_off: bool = False


class FencingHold(HoldRule):
    """The DC's holds on the fencing of lost nodes.

    `release(actions)` lets held actions of the running transition proceed, or requests a new transition.
    """

    def __init__(self, context: Context, in_flight: InFlightTable, release: Callable[[list[Action]], None]) -> None:
        super().__init__(context)
        self._requests = in_flight[FencingRequest]
        self._release = release
        self._held: dict[str, _HeldNode] = {}
        self._candidates: dict[str, set[str]] = {}  # by node that may get a hold, the resources tied to its own
        self._deferred: dict[str, set[str]] = {}  # the same for nodes that are back, but have deferred their join
        self._joins: list[Hold] = []
        self._failed: set[tuple[str, str]] = set()
        self._held_otherwise: frozenset[int] = frozenset()

    @property
    def is_active(self) -> bool:
        """Whether the fencing of any node is being held."""
        return bool(self._held)

    @property
    def nodes(self) -> Collection[str]:
        """The nodes whose fencing is being held."""
        return self._held.keys()

    def list_holds(self) -> Iterator[Hold]:
        for name, held in self._held.items():
            period = Period(held.peer.away.since or 0.0, self._compute_deadline(held.peer))
            yield Hold(WaitReason.FENCING_HOLD, Expiry.FENCE, period, name, held.actions)
        yield from self._joins

    def read(self, cib: etree._Element) -> None:
        """Find the lost nodes whose fencing may be held according to a scheduler input, and end the other holds."""
        self._candidates = {}
        for peer in filter(self._has_time_left, self._ctx.peers.all()):
            if reason := self._find_obstacle(peer, cib):
                self._end(peer, reason)
            else:
                self._candidates[peer.name] = _find_tied_resources(cib, peer.node_id)
        deferring = (peer for peer in self._ctx.peers.active() if peer.has_deferred_join)
        # The returned node may have won the election, and has no record of its own absence.
        returned = (peer for peer in deferring if peer.away.was_harmless or peer.name == self._ctx.name)
        covered = self._ctx.input_preparer.covered
        self._deferred = {peer.name: _find_tied_resources(cib, peer.node_id) - covered for peer in returned}
        self._failed = find_failed_resources(cib) if self._candidates or self._deferred else set()

    def _compute_deadline(self, peer: Peer) -> float:
        return peer.away.compute_deadline(self._ctx.options.dropout_tolerance)

    def _has_time_left(self, peer: Peer) -> bool:
        return not peer.away.is_decided and self._ctx.now < self._compute_deadline(peer)

    def list_overdue(self) -> frozenset[int]:
        """Return the ids of the lost nodes that have no quorum, no lease, and no time left to return unfenced."""
        lost = (peer for peer in self._ctx.peers.all() if peer.away.since is not None and self._ctx.has_third_vote)
        return self._ctx.expired_lease_node_ids & {peer.node_id for peer in lost if not self._has_time_left(peer)}

    @property
    def frees_election(self) -> bool:
        """Whether a hold has ended since the last scheduler input, so that an election need not await the fencing."""
        preparer = self._ctx.input_preparer
        return bool(preparer.self_protecting) and not self.list_overdue() <= preparer.released

    def _find_obstacle(self, peer: Peer, cib: etree._Element) -> HoldEnd | None:
        """Return why a lost node's fencing must not wait, or None if it may."""
        ctx = self._ctx
        # The lost node may have quorum too, or act without it.
        may_act = not ctx.has_third_vote or ctx.options.no_quorum_policy == "ignore"
        if may_act or not ctx.have_quorum or uses_dlm(CibQuery(cib)):
            return HoldEnd.CANCELLED
        if any(request.node == peer.name for request in self._requests.values()):
            return HoldEnd.REQUESTED
        if is_due_for_fencing(cib, peer.node_id):
            return HoldEnd.FAILURE
        if is_releasing_ticket(cib):
            return HoldEnd.TICKET
        return HoldEnd.SHUTDOWN if any(other.leaving for other in ctx.peers.active()) else None

    def apply(self, graph: Transition, second: Transition | None) -> None:
        """Hold back a new transition's fencing of lost members, and the actions that only prepare their recovery."""
        self._joins = [self._hold_for_join(graph, name, tied) for name, tied in self._deferred.items()]
        self._held_otherwise = frozenset(graph.held)
        fencings = {a.node: a for a in graph.actions.values() if a.removes_node and a.id not in graph.held}
        for name, held in list(self._held.items()):
            if self._ctx.now >= self._compute_deadline(held.peer):
                self._end(held.peer, HoldEnd.EXPIRED)
            elif name not in fencings or name not in self._candidates:
                self._end(held.peer, HoldEnd.CANCELLED)
        self._log_exhausted(fencings)
        for name in self._candidates:
            peer = self._ctx.peers.get(name)
            if name in fencings and name not in self._held and peer is not None and self._has_time_left(peer):
                self._begin(peer)
        for name, held in self._held.items():
            fencing = fencings[name]
            held.actions = [fencing, *_find_preparations(graph, [fencing.id], self._candidates[name], self._failed)]
            graph.held.update(action.id for action in held.actions)
        self._query_devices()

    def _hold_for_join(self, graph: Transition, name: str, tied: Collection[str]) -> Hold:
        """Hold back what would disturb the dependents of a returned node that is still stopping its virtual IPs.

        The scheduler considers the node unavailable until it has joined, although its other resources keep running.
        """
        actions = _find_preparations(graph, graph.held, tied, self._failed)
        graph.held.update(action.id for action in actions)
        since = next((hold.period.since for hold in self._joins if hold.node == name), self._ctx.now)
        period = Period(since, since + self._ctx.options.dc_deadtime)
        return Hold(WaitReason.PENDING_NODE, Expiry.ALERT, period, name, actions)

    def _log_exhausted(self, targets: Collection[str]) -> None:
        """Log the fencing targets that get no hold because they have no tolerance left."""
        ctx = self._ctx
        has_holds = ctx.has_third_vote and compute_fencing_hold(ctx.ring, ctx.options.dropout_tolerance)
        for peer in ctx.peers.all() if has_holds else ():
            is_new = peer.name in targets and peer.away.since is not None and not peer.away.is_decided
            if is_new and not self._has_time_left(peer):
                ctx.log("notice", f"not holding the fencing of {peer.name}: {_END_TEXTS[HoldEnd.EXPIRED]}")

    def _begin(self, peer: Peer) -> None:
        self._held[peer.name] = _HeldNode(peer)
        seconds = self._compute_deadline(peer) - self._ctx.now
        self._ctx.log(
            "notice",
            f"holding the fencing of {peer.name} for up to {seconds:.1f} s, in case the node has only stalled",
            EventId.FENCING_HELD.create(node=peer.name, remaining_ms=round(seconds * 1000)),
        )

    def _end(self, peer: Peer, reason: HoldEnd) -> list[Action]:
        """End the hold for a node, if it has one, and return the actions that no longer have to wait."""
        peer.away.is_decided |= reason not in (HoldEnd.RETURNED, HoldEnd.CANCELLED)
        held = self._held.pop(peer.name, None)
        if held is None:
            return []
        self._ctx.log(
            "notice",
            f"no longer holding the fencing of {peer.name}: {_END_TEXTS[reason]}",
            EventId.FENCING_HOLD_ENDED.create(node=peer.name, reason=reason.value),
        )
        self._set_timer()
        waiting = self._held_otherwise.union(action.id for other in self._held.values() for action in other.actions)
        return [action for action in held.actions if action.id not in waiting]

    def handle_return(self, peer: Peer) -> None:
        """End the hold for a node whose controller is back. Its join leads to a new transition."""
        self._candidates.pop(peer.name, None)
        self._end(peer, HoldEnd.RETURNED)

    def handle_fencing(self, node: str) -> None:
        """End the hold for a node that is being fenced or has been fenced, and allow no other for this absence."""
        peer = self._ctx.peers.get(node)
        if peer is not None and peer.away.since is not None:
            self._end(peer, HoldEnd.REQUESTED)

    def handle_power_state(self, token: int, is_on: bool | None) -> None:
        """Fence a node that its devices report as off. Otherwise ask again later."""
        held = next((held for held in self._held.values() if held.query == token), None)
        if held is None:
            return
        if is_on is False:
            held.is_off = True
            self.check()
            return
        pause = _QUERY_PAUSE if is_on else held.error_pause
        took = self._ctx.now - held.next_query
        if self._ctx.now + pause + took >= self._compute_deadline(held.peer):
            return  # Fencing would interrupt the next query, which can leave the device's only session open.
        held.query, held.next_query = 0, self._ctx.now + pause
        held.error_pause = _QUERY_PAUSE if is_on else min(2 * pause, _LONGEST_PAUSE)
        self._set_timer()

    def check(self) -> None:
        """Fence the nodes that are off or have been away for too long, and repeat the power queries that are due."""
        # After a pause of this process, the node's return or a loss of quorum may still be queued.
        self._ctx.run_when_confirmed(self._check)

    def _check(self) -> None:
        for held in list(self._held.values()):
            if held.is_off or self._ctx.now >= self._compute_deadline(held.peer):
                self._release(self._end(held.peer, HoldEnd.POWERED_OFF if held.is_off else HoldEnd.EXPIRED))
        self._query_devices()

    def _query_devices(self) -> None:
        for name, held in self._held.items():
            if not held.query and held.next_query <= self._ctx.now:
                held.query, held.next_query = self._ctx.next_token(), self._ctx.now
                self._ctx.emit(QueryPowerState(held.query, name, self._ctx.options.stonith_timeout))
        self._set_timer()

    def _set_timer(self) -> None:
        times = [self._compute_deadline(held.peer) for held in self._held.values()]
        times += (held.next_query for held in self._held.values() if not held.query)
        if times:
            self._ctx.emit(SetTimer(TIMER, max(_SHORTEST_TIMER, min(times) - self._ctx.now)))
        elif TIMER in self._ctx.timers:
            self._ctx.emit(CancelTimer(TIMER))

    def stop(self) -> None:
        """End all holds without fencing, because this node has lost quorum or is no longer the DC."""
        self._candidates, self._deferred, self._joins = {}, {}, []
        for held in list(self._held.values()):
            self._end(held.peer, HoldEnd.CANCELLED)


def _find_tied_resources(cib: etree._Element, lost: int) -> set[str]:
    """Return the resources that groups and mandatory constraints tie to one that is active on the lost node."""
    configuration = cib.find("configuration")
    histories = cib.iterfind(f"status/node_state[@id='{lost}']/lrm/lrm_resources/lrm_resource")
    active = [base_name(history.get("id", "")) for history in histories if was_active(history)]
    return set() if configuration is None else Chains(configuration).find_connected(active)


def _find_preparations(
    graph: Transition, held: Collection[int], tied: Collection[str], failed: Collection[tuple[str, str]]
) -> list[Action]:
    """Return the actions on surviving nodes that are needless if an absent node returns, given the `held` ids.

    These are the stops, demotions and notifications that precede the recovery of its resources, and the move of its
    fence devices. The stops of `tied` resources count too, because a resource that is unmanaged or has nowhere to go
    gets no recovery. An action is left out if a failed resource, a start that needs no fencing or an unrelated stop
    waits for it.
    """
    inputs = {action.id: synapse.inputs for synapse in graph.synapses for action in synapse.actions}
    late = find_reachable(held, graph.followers())
    earlier = find_reachable(late, inputs)
    candidates, urgent = [], []
    for action in graph.actions.values():
        # A notification after an action follows that action, whether it is held or not.
        follows = action.task == "monitor" or action.attributes.get("CRM_meta_notify_type") == "post"
        if action.id in late or action.kind == "pseudo_event" or follows:
            continue
        is_healthy = action.kind == "rsc_op" and (action.node, action.resource_id) not in failed
        if action.task in ("start", "promote"):
            can_wait = is_healthy and action.is_fence_device
        else:
            can_wait = is_healthy and (action.id in earlier or base_name(action.resource_id) in tied)
        if can_wait:
            candidates.append(action)
        else:
            urgent.append(action.id)
    needed = find_reachable(urgent, inputs)
    return [action for action in candidates if action.id not in needed]
