"""Holds back transition actions that are unsafe while a node is joining the DC, or needless if it is about to return.

An action may have to wait for the join itself, or for an operation that the node began before it joined. The transition
stays open meanwhile, so the cluster does not appear idle. A newer transition can replace the open one without waiting.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.dropout_tolerance import find_tolerant_resources
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.operation.possibly_active import list_erased
from hashell.model.operation.timeouts import Timeouts
from hashell.model.operation.unfinished import find_unfinished_operations
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.graph.in_flight import FencingRequest, InFlightTable, InheritedOperation, SentAction
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.holds.dependent_actions import (
    build_input_without,
    find_missing_actions,
    find_possible_dependents,
)
from hashell.stack.crmd.holds.dropout import find_postponable_actions
from hashell.stack.crmd.holds.fencing_loops import estimate_return, is_releasing_ticket
from hashell.stack.crmd.holds.overlap import Conflicts
from hashell.stack.crmd.holds.postponed_stops import find_failed_resources, find_premature_stops
from hashell.stack.crmd.holds.promotion_guard import (
    PendingNode,
    fence_first,
    find_pending_nodes,
    find_unsafe_actions,
    probe_before_stops,
    probe_first,
)
from hashell.stack.crmd.holds.remote_guard import (
    fence_host_before_reconnecting,
    find_connection_hosts,
    migrate_guests_before_connections,
    probe_before_remote_fencing,
)


class Hold(NamedTuple):
    """A group of transition actions that the DC is delaying, with the reason and the node it is waiting for."""

    reason: WaitReason
    expiry: Expiry
    period: Period
    node: str
    actions: list[Action]
    operation: str = ""


class Interlocks:
    """Determines which actions of a transition must be held back because of joining nodes.

    An action may have to wait for a node that has not finished joining, or for an operation that was already running
    when its node joined. After a loss of quorum, stops wait for the lost nodes to rejoin. Fencing waits for a node that
    an earlier request has probably just rebooted.
    """

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        self._ctx = context
        self._in_flight = in_flight
        self.current: list[Hold] = []
        self.quorate = True  #: when the last scheduler input was read
        self._cib: etree._Element | None = None  # that input, if it has inherited operations
        self._pending_nodes: list[PendingNode] = []
        self._node_count = 0
        self._connection_hosts: set[tuple[str, str]] = set()
        self._erased: set[tuple[str, str]] = set()  # (node, resource) pairs that a restarted controller has forgotten
        self._configuration: etree._Element | None = None
        self._failed: set[tuple[str, str]] = set()
        self._tolerant: frozenset[str] = frozenset()  # resources that may keep running during the present dropout
        self._is_releasing_ticket = False

    def read(self, cib: etree._Element) -> None:
        """Read from the scheduler input the facts that decide which actions of the transition must wait.

        These are the operations that were already running when their node joined the DC, the nodes that have not joined
        yet, and the failed resources. An operation that is already being tracked keeps its original deadline.
        """
        unfinished = (op for op in find_unfinished_operations(cib) if not op.is_reported_stopped)
        found = dict.fromkeys((op.node, op.resource, op.task) for op in unfinished)
        self._in_flight.remove(InheritedOperation, lambda row: (row.node, row.resource, row.task) not in found)
        if found:
            now, timeouts = self._ctx.now, Timeouts(cib, from_epoch(int(self._ctx.epoch)))
            for node, resource, task in found:
                name = base_name(resource)
                timeout_ms = timeouts.of(name, task) if name in timeouts else DEFAULT_TIMEOUT_MS
                row = InheritedOperation(node, resource, task, Period(now, now + timeout_ms / 1000))
                self._in_flight[InheritedOperation].setdefault((node, resource, task), row)
        self.quorate = self._ctx.have_quorum
        self._cib = copy_tree(cib) if found else None
        self._pending_nodes = find_pending_nodes(cib, has_fencing=self._ctx.options.stonith_enabled)
        self._connection_hosts = find_connection_hosts(cib, self._ctx.peers.active_names())
        self._node_count = len(cib.findall("status/node_state"))
        states = (state for state in cib.iterfind("status/node_state") if state.get("remote_node") is None)
        self._erased = {(state.get("uname", ""), id) for state in states for id in list_erased(state)}
        self._configuration = cib.find("configuration")
        configuration = self._configuration if self._is_in_dropout() else None
        self._tolerant = frozenset() if configuration is None else find_tolerant_resources(configuration)
        self._failed = find_failed_resources(cib) if self._pending_nodes or found or self._tolerant else set()
        self._is_releasing_ticket = is_releasing_ticket(cib)

    def _is_in_dropout(self) -> bool:
        """Return whether quorum was lost within `dropout-tolerance`, and not just because nodes were shut down."""
        grace = self._ctx.quorum_grace
        lost = [peer for peer in self._ctx.peers.all() if peer.node_id in grace.members and not peer.member]
        return grace.is_tolerating(self._ctx.now) and not (lost and all(peer.expected == "down" for peer in lost))

    @property
    def dropout_deadline(self) -> float | None:
        """When the stops that are held back for a network dropout are due, or None if there are none."""
        return next((hold.period.deadline for hold in self.current if hold.reason is WaitReason.DROPOUT), None)

    def list_deadlines(self) -> list[float]:
        """Return the times at which held actions are released without a further event."""
        timed = (hold for hold in self.current if hold.reason in (WaitReason.DROPOUT, WaitReason.REBOOT))
        return [*(hold.period.deadline for hold in timed), *(row.period.deadline for row in self.list_inherited())]

    def list_inherited(self) -> list[InheritedOperation]:
        """Return the unfinished operations that were already running when their node joined this DC.

        Actions that depend on them must wait. An operation that has exceeded its timeout is presumed lost and is left
        out.
        """
        return [row for row in self._in_flight[InheritedOperation].values() if row.is_expected(self._ctx.now)]

    def dependency_input(self, graph: Transition) -> etree._Element | None:
        """Build a scheduler input for finding the actions in `graph` that depend on a busy resource.

        A resource is busy if an operation on it was already running when its node joined the DC. The input shows busy
        resources as stopped or demoted. Any action that the scheduler then omits depends on one of them and must wait.

        Return None if no action could depend on a busy resource.
        """
        busy = dict.fromkeys((row.node, row.resource) for row in self.list_inherited())
        if self._cib is None or not busy or not find_possible_dependents(self._cib, graph, busy):
            return None
        return build_input_without(self._cib, graph, busy)

    def _find_conflicts(self, graph: Transition, second: Transition) -> list[Action]:
        """Return the actions in `graph` that must wait for operations that nodes were running when they joined.

        An action waits if it is for the busy resource on the same node, or depends on that resource. `second` is the
        transition computed as if the busy resources were stopped or demoted. Dependent actions are recognized by their
        absence from it.
        """
        busy = dict.fromkeys((row.node, row.resource) for row in self.list_inherited())
        if self._cib is None or not busy:
            return []
        own = [a for a in graph.actions.values() if (a.node, a.resource_id) in busy and a.may_outlive_transition]
        # A probe on a migration's target could miss the resource just before it arrives, and a stop could end it.
        migrating = {row.resource for row in self.list_inherited() if row.task == "migrate_to"}
        own += [a for a in graph.actions.values() if (a.is_probe or a.task == "stop") and a.resource_id in migrating]
        return own + find_missing_actions(second, find_possible_dependents(self._cib, graph, busy))

    def add_orderings(self, graph: Transition) -> None:
        """Order actions after the probes and fencing that show whether they are safe and needed."""
        fence_first(graph, self._pending_nodes)
        probe_first(graph)
        probe_before_remote_fencing(graph)
        migrate_guests_before_connections(graph)
        fence_host_before_reconnecting(graph, self._connection_hosts)
        if self._configuration is not None:
            probe_before_stops(graph, self._erased, self._configuration)

    def of(
        self, graph: Transition, second: Transition | None, running: Sequence[SentAction] = ()
    ) -> list[tuple[Action, str]]:
        """Return (action, reason) for each action in a transition that must wait because of a joining node.

        Promotions wait for nodes that have not finished joining. Other actions wait for operations that a node was
        already running when it joined. The causes are also stored in `self.current`.

        `second` is the same transition computed as if those operations' resources were stopped or demoted. It reveals
        which actions depend on them. If it is None, all possible dependents wait.

        `running` holds the unfinished actions of superseded transitions. Whatever conflicts with them waits too.
        """
        inherited = self._find_conflicts(graph, second or Transition.empty())
        self.current = [self._hold_for_node(graph, node) for node in self._pending_nodes]
        for row in self.list_inherited():
            key = f"{row.resource}_{row.task}_0"
            self.current.append(Hold(WaitReason.INHERITED_ACTION, Expiry.PROCEED, row.period, row.node, inherited, key))
        held = [(action, "an action from before a join") for action in inherited]
        names = " and ".join(node.name for node in self._pending_nodes)
        joining = f"{names} to join or leave the cluster, as the resource may be active or promoted there"
        held += [(action, joining) for action in find_unsafe_actions(graph, self._pending_nodes, self._node_count)]
        ends = find_premature_stops(graph, [action for action, _ in held], self._failed) if held else ()
        held += [(action, "the held start or promotion that replaces it") for action in ends]
        if dropout := self._hold_for_dropout(graph):
            self.current.append(dropout)
            held += [(action, "quorum to return within dropout-tolerance") for action in dropout.actions]
        for reboot in self._hold_for_reboots(graph):
            self.current.append(reboot)
            held += [(action, "the node to return from an earlier fencing") for action in reboot.actions]
        for hold in self._hold_for_running(graph, running):
            self.current.append(hold)
            held += [(action, f"{hold.operation} on {hold.node}") for action in hold.actions]
        return held

    def _hold_for_running(self, graph: Transition, running: Sequence[SentAction]) -> Iterator[Hold]:
        """Yield the actions that wait for each running action of a superseded transition."""
        if running and self._configuration is not None:
            conflicts = Conflicts(self._configuration)
            for sent in running:
                actions = conflicts.find(graph, sent.action)
                yield Hold(WaitReason.ACTION, Expiry.FAIL, sent.period, sent.node, actions, sent.action.key)

    def _hold_for_reboots(self, graph: Transition) -> Iterator[Hold]:
        """Yield the fencing actions that wait because their target is probably booting after an earlier fencing.

        The target stays unclean meanwhile, so its resources are recovered only once it has rejoined or been fenced.
        Nothing waits while this site gives up a ticket, because another site acquires it regardless.
        """
        if self._is_releasing_ticket:
            return
        requests = [request for request in self._in_flight[FencingRequest].values() if request.task == "reboot"]
        for action in graph.actions.values():
            if action.removes_node and action.fencing == "reboot" and (peer := self._ctx.peers.get(action.node)):
                pending = (request.period.since for request in requests if request.node == action.node)
                deadline = estimate_return(peer, pending, self._ctx.loss_detection)
                if deadline > self._ctx.now:
                    yield Hold(WaitReason.REBOOT, Expiry.FENCE, Period(peer.left, deadline), peer.name, [action])

    def _hold_for_dropout(self, graph: Transition) -> Hold | None:
        """Return the actions that wait for quorum to return, or None if there are none.

        Nodes that lost quorum before this one, and nodes that are shutting down, stop their resources at once.
        """
        if not self._tolerant:
            return None
        grace = self._ctx.quorum_grace
        nodes = [peer.name for peer in self._ctx.peers.active() if peer.node_id in grace.members and not peer.leaving]
        actions = find_postponable_actions(graph, self._tolerant, nodes, self._failed)
        period = Period(grace.changed_at, grace.stop_deadline)
        return Hold(WaitReason.DROPOUT, Expiry.PROCEED, period, "", actions) if actions else None

    def _hold_for_node(self, graph: Transition, node: PendingNode) -> Hold:
        """Return which actions in a transition must wait for a pending node to join, and the deadline.

        At the deadline, the node is fenced if `node-pending-timeout` is set and fencing is possible. Otherwise, an
        alert is due after `dc-deadtime`.
        """
        ctx, reason = self._ctx, WaitReason.PENDING_NODE
        earlier = (hold.period.since for hold in self.current if (hold.reason, hold.node) == (reason, node.name))
        since, peer = next(earlier, ctx.now), ctx.peers.get(node.name)
        until_fenced = node.member_since + ctx.options.node_pending_timeout - ctx.epoch
        can_fence = ctx.options.stonith_enabled and ctx.have_quorum and not (peer and peer.online)
        if can_fence and ctx.options.node_pending_timeout and ctx.options.recheck_interval and until_fenced > 0:
            expiry, deadline = Expiry.FENCE, ctx.now + until_fenced
        else:
            expiry, deadline = Expiry.ALERT, since + ctx.options.dc_deadtime
        actions = find_unsafe_actions(graph, [node], self._node_count)
        return Hold(reason, expiry, Period(since, deadline), node.name, actions)
