"""Holds back the stops of a DC without quorum, so that resources survive a network dropout."""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.timing.dropout_tolerance import find_tolerant_resources
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.holds.postponed_stops import find_failed_resources
from hashell.stack.crmd.holds.rule import Hold, HoldRule


class DropoutHold(HoldRule):
    """After a loss of quorum, makes stops wait for the lost nodes to rejoin within `dropout-tolerance`."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._tolerant: frozenset[str] = frozenset()  # resources that may keep running during the present dropout
        self._failed: set[tuple[str, str]] = set()

    @property
    def is_active(self) -> bool:
        """Whether the latest transition has stops that wait for quorum to return."""
        return bool(self._current)

    def read(self, cib: etree._Element) -> None:
        configuration = cib.find("configuration") if self._is_in_dropout() else None
        self._tolerant = frozenset() if configuration is None else find_tolerant_resources(configuration)
        self._failed = find_failed_resources(cib) if self._tolerant else set()

    def _is_in_dropout(self) -> bool:
        """Return whether quorum was lost within `dropout-tolerance`, and not just because nodes were shut down."""
        grace = self._ctx.quorum_grace
        lost = [peer for peer in self._ctx.peers.all() if peer.node_id in grace.members and not peer.member]
        return grace.is_tolerating(self._ctx.now) and not (lost and all(peer.expected == "down" for peer in lost))

    def apply(self, graph: Transition, second: Transition | None) -> None:
        """Hold back the actions that would disturb a tolerant resource.

        Nodes that lost quorum before this one, and nodes that are shutting down, stop their resources at once.
        """
        self._current = []
        if not self._tolerant:
            return
        grace = self._ctx.quorum_grace
        nodes = [peer.name for peer in self._ctx.peers.active() if peer.node_id in grace.members and not peer.leaving]
        if actions := find_postponable_actions(graph, self._tolerant, nodes, self._failed):
            period = Period(grace.changed_at, grace.stop_deadline)
            self._current = [Hold(WaitReason.DROPOUT, Expiry.PROCEED, period, "", actions)]
            self._hold(graph, actions, "quorum to return within dropout-tolerance")

    def list_deadlines(self) -> list[float]:
        return [hold.period.deadline for hold in self._current]


def find_postponable_actions(
    graph: Transition, tolerant: Collection[str], nodes: Collection[str], failed: Collection[tuple[str, str]]
) -> list[Action]:
    """Return the actions that would disturb one of the `tolerant` resources on one of the `nodes`.

    Monitors and probes are never included. Neither is any action of a resource that has to stop first so that another
    stop, a fencing or a shutdown can proceed. `failed` lists the (node, resource) pairs that need recovery now.
    """
    candidates: dict[str, list[Action]] = {}
    urgent: list[Action] = []
    for action in graph.actions.values():
        if action.kind == "pseudo_event" or action.task == "monitor":
            continue
        name = base_name(action.resource_id)
        is_healthy = (action.node, action.resource_id) not in failed
        if action.kind == "rsc_op" and name in tolerant and action.node in nodes and is_healthy:
            candidates.setdefault(name, []).append(action)
        elif action.task in ("stop", "demote", "stonith", "do_shutdown"):
            urgent.append(action)

    inputs = {action.id: synapse.inputs for synapse in graph.synapses for action in synapse.actions}
    while urgent:
        needed = find_reachable((action.id for action in urgent), inputs)
        released = [name for name, actions in candidates.items() if any(action.id in needed for action in actions)]
        urgent = [action for name in released for action in candidates.pop(name)]
    return [action for actions in candidates.values() for action in actions]
