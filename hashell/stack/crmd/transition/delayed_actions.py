"""Delays actions that are unsafe until a node has joined, or an operation begun before its join has ended.

The transition stays open meanwhile, so the cluster does not appear idle, but a newer transition replaces it at once.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.dc_wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.crmd.transition.inherited_operations import InheritedOperations
from hashell.stack.crmd.transition.premature_stops import find_failed_resources, find_premature_stops
from hashell.stack.crmd.transition.promotion_safety import (
    PendingNode,
    fence_first,
    find_pending_nodes,
    probe_first,
    unsafe_promotions,
)


class Hold(NamedTuple):
    """One cause for holding back actions of the current transition."""

    reason: WaitReason
    expiry: Expiry
    period: Period
    node: str
    actions: list[Action]
    operation: str = ""


class Interlocks:
    """Determines from the scheduler input which actions of the resulting graph must wait."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self.current: list[Hold] = []
        self.inherited = InheritedOperations(context)
        self._pending_nodes: list[PendingNode] = []
        self._failed: set[tuple[str, str]] = set()

    def read(self, cib: etree._Element) -> None:
        """Read unfinished operations, nodes that have not joined, and failed resources from the scheduler input."""
        self.inherited.read(cib)
        self._pending_nodes = find_pending_nodes(cib)
        self._failed = find_failed_resources(cib) if self._pending_nodes or self.inherited.found else set()

    def order_promotions(self, graph: Transition) -> None:
        """Order promotions after the probes and fencing that rule out another promoted instance."""
        fence_first(graph, self._pending_nodes)
        probe_first(graph)

    def of(self, graph: Transition, second: Transition | None) -> list[tuple[Action, str]]:
        """Return the actions of a transition that must wait, each with a description of what it waits for.

        The causes are also stored in `current`. `second` is the scheduler's result for
        `InheritedOperations.dependency_input`.
        """
        inherited = self.inherited.hold(graph, second)
        self.current = [self._hold_for_node(graph, node) for node in self._pending_nodes]
        for (node, resource), (task, period) in self.inherited.operations.items():
            if period.deadline > self._ctx.now:
                key = f"{resource}_{task}_0"
                self.current.append(Hold(WaitReason.INHERITED_ACTION, Expiry.PROCEED, period, node, inherited, key))
        held = [(action, "an action from before a join") for action in inherited]
        names = " and ".join(node.name for node in self._pending_nodes)
        joining = f"{names} to join or leave the cluster, as the resource may be promoted there"
        held += [(action, joining) for action in unsafe_promotions(graph, self._pending_nodes)]
        ends = find_premature_stops(graph, [action for action, _ in held], self._failed) if held else ()
        return held + [(action, "the held start or promotion that replaces it") for action in ends]

    def _hold_for_node(self, graph: Transition, node: PendingNode) -> Hold:
        """Return a record of the promotions that must wait for a node to join, and of the wait's deadline.

        The wait ends in fencing if `node-pending-timeout` applies.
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
        return Hold(reason, expiry, Period(since, deadline), node.name, unsafe_promotions(graph, [node]))
