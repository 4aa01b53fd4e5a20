"""Holds back the actions that are unsafe while a node is joining the DC.

An action may have to wait for the join itself, or for an operation that the node began before it joined.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.operation.possibly_active import list_erased
from hashell.model.operation.timeouts import Timeouts
from hashell.model.operation.unfinished import find_unfinished_operations
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.graph.in_flight import InFlightTable, InheritedOperation
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.holds.dependent_actions import (
    build_input_without,
    find_missing_actions,
    find_possible_dependents,
)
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
from hashell.stack.crmd.holds.rule import Hold, HoldRule


class Interlocks(HoldRule):
    """Determines which actions of a transition must be held back because of joining nodes.

    An action may have to wait for a node that has not finished joining, or for an operation that was already running
    when its node joined.
    """

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        super().__init__(context)
        self._in_flight = in_flight
        self.quorate = True  #: when the last scheduler input was read
        self._cib: etree._Element | None = None  # that input, if it has inherited operations
        self._pending_nodes: list[PendingNode] = []
        self._node_count = 0
        self._connection_hosts: set[tuple[str, str]] = set()
        self._erased: set[tuple[str, str]] = set()  # (node, resource) pairs that a restarted controller has forgotten
        self._configuration: etree._Element | None = None
        self._failed: set[tuple[str, str]] = set()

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
        self._failed = find_failed_resources(cib) if self._pending_nodes or found else set()

    def list_deadlines(self) -> list[float]:
        return [row.period.deadline for row in self.list_inherited()]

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

    def apply(self, graph: Transition, second: Transition | None) -> None:
        """Hold back promotions for nodes that have not finished joining, and other actions for inherited operations.

        `second` is the same transition computed as if those operations' resources were stopped or demoted. It reveals
        which actions depend on them. If it is None, all possible dependents wait.
        """
        inherited = self._find_conflicts(graph, second or Transition.empty())
        self._current = [self._hold_for_node(graph, node) for node in self._pending_nodes]
        for row in self.list_inherited():
            key = f"{row.resource}_{row.task}_0"
            hold = Hold(WaitReason.INHERITED_ACTION, Expiry.PROCEED, row.period, row.node, inherited, key)
            self._current.append(hold)
        self._hold(graph, inherited, "an action from before a join")
        unsafe = find_unsafe_actions(graph, self._pending_nodes, self._node_count)
        names = " and ".join(node.name for node in self._pending_nodes)
        joining = f"{names} to join or leave the cluster, as the resource may be active or promoted there"
        self._hold(graph, unsafe, joining)
        if inherited or unsafe:
            stops = find_premature_stops(graph, inherited + unsafe, self._failed)
            self._hold(graph, stops, "the held start or promotion that replaces it")

    def _hold_for_node(self, graph: Transition, node: PendingNode) -> Hold:
        """Return which actions in a transition must wait for a pending node to join, and the deadline.

        At the deadline, the node is fenced if `node-pending-timeout` is set and fencing is possible. Otherwise, an
        alert is due after `dc-deadtime`.
        """
        ctx, reason = self._ctx, WaitReason.PENDING_NODE
        earlier = (hold.period.since for hold in self._current if (hold.reason, hold.node) == (reason, node.name))
        since, peer = next(earlier, ctx.now), ctx.peers.get(node.name)
        until_fenced = node.member_since + ctx.options.node_pending_timeout - ctx.epoch
        can_fence = ctx.options.stonith_enabled and ctx.have_quorum and not (peer and peer.online)
        if can_fence and ctx.options.node_pending_timeout and ctx.options.recheck_interval and until_fenced > 0:
            expiry, deadline = Expiry.FENCE, ctx.now + until_fenced
        else:
            expiry, deadline = Expiry.ALERT, since + ctx.options.dc_deadtime
        actions = find_unsafe_actions(graph, [node], self._node_count)
        return Hold(reason, expiry, Period(since, deadline), node.name, actions)
