"""Holds back the fencing of a node that an earlier fencing request has probably just rebooted."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from lxml import etree

from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.operation.history import may_be_promoted, was_active
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.graph.in_flight import FencingRequest, InFlightTable
from hashell.stack.crmd.graph.transition import Transition
from hashell.stack.crmd.holds.rule import Hold, HoldRule
from hashell.stack.crmd.membership.peers import Peer

# Seconds by which a device may report a power cycle before it takes effect.
_DEVICE_LAG = 5.0
# A node that was absent for more seconds was probably switched off, not booting.
_LONGEST_BOOT = 300.0
# Seconds by which a boot may take longer than the previous one.
_BOOT_MARGIN = 10.0


class RebootHold(HoldRule):
    """Makes fencing wait while its target is probably booting after an earlier fencing.

    The target stays unclean meanwhile, so its resources are recovered only once it has rejoined or been fenced.
    Nothing waits while this site gives up a ticket, because another site acquires it regardless.
    """

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        super().__init__(context)
        self._in_flight = in_flight
        self._is_releasing_ticket = False

    def read(self, cib: etree._Element) -> None:
        self._is_releasing_ticket = is_releasing_ticket(cib)

    def apply(self, graph: Transition, second: Transition | None) -> None:
        self._current = []
        if self._is_releasing_ticket:
            return
        requests = [request for request in self._in_flight[FencingRequest].values() if request.task == "reboot"]
        for action in graph.actions.values():
            if action.removes_node and action.fencing == "reboot" and (peer := self._ctx.peers.get(action.node)):
                pending = (request.period.since for request in requests if request.node == action.node)
                deadline = estimate_return(peer, pending, self._ctx.loss_detection)
                if deadline > self._ctx.now:
                    period = Period(peer.left, deadline)
                    self._current.append(Hold(WaitReason.REBOOT, Expiry.FENCE, period, peer.name, [action]))
                    self._hold(graph, [action], "the node to return from an earlier fencing")

    def list_deadlines(self) -> list[float]:
        return [hold.period.deadline for hold in self._current]


def estimate_return(peer: Peer, pending: Iterable[float], detection: float) -> float:
    """Return the time by which a lost node should be back if a late reboot caused its loss, or 0 if none can have.

    A node that boots faster than its fence device acts rejoins first and is then rebooted. Fencing it for that loss
    would repeat the sequence indefinitely. `pending` holds the times of the unanswered requests to reboot the node.
    `detection` is the time that the membership needs to report a loss.
    """
    is_recent = peer.left < peer.reboot_confirmed + _DEVICE_LAG + detection
    confirmed = peer.reboot_requested if is_recent and peer.boot.predates(peer.reboot_confirmed) else 0.0
    requested = max((confirmed, *pending))
    if peer.online or not requested or peer.boot.predates(requested):
        return 0.0
    # The boot began before the request if that was itself held back, or followed a failed attempt.
    boot = max(peer.boot.since - requested, min(peer.absence, _LONGEST_BOOT))
    return peer.left + boot + _BOOT_MARGIN


def is_releasing_ticket(cib: etree._Element) -> bool:
    """Return whether a resource may still be active or promoted although its ticket is revoked or in standby."""
    states = cib.iterfind("status/tickets/ticket_state")
    held = {state.get("id") for state in states if is_true(state.get("granted")) and not is_true(state.get("standby"))}
    lost = [each for each in cib.iterfind("configuration/constraints/rsc_ticket") if each.get("ticket") not in held]
    configuration = cib.find("configuration")
    if not lost or configuration is None:
        return False
    chains = Chains(configuration)
    dependents = {pair for constraint in lost for pair in _list_dependents(chains, constraint)}
    for history in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        name = base_name(history.get("id", ""))
        # A bundle's containers are named BUNDLE-RUNTIME-NUMBER.
        for resource in chains.named(name) or chains.named(name.rsplit("-", 2)[0]):
            if (resource, False) in dependents and was_active(history):
                return True
            if (resource, True) in dependents and may_be_promoted(history):
                return True
    return False


def _list_dependents(chains: Chains, constraint: etree._Element) -> Iterator[tuple[str, bool]]:
    """Yield each resource that must give up a lost ticket, and whether it may keep running unpromoted."""
    policy = constraint.get("loss-policy", "").lower()
    if policy == "freeze":
        return
    members = [(constraint.get("rsc"), constraint.get("rsc-role", ""))]
    for resource_set in chains.query.resource_sets(constraint):
        members += [(member.get("id"), resource_set.get("role", "")) for member in resource_set.iter("resource_ref")]
    for name, role in members:
        may_stay = role.lower() in ("promoted", "master") and policy != "stop"
        yield from ((resource, may_stay) for resource in chains.named(name))
