"""Decides how long fencing waits for a node that an earlier fencing request has probably just rebooted."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from lxml import etree

from hashell.model.fencing_lease_policy.resource_dependency_chains import Chains
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.stack.crmd.membership.peers import Peer
from hashell.stack.crmd.transition.graph import Transition

# Seconds by which a device may report a power cycle before it takes effect.
_DEVICE_LAG = 5.0
# A node that was absent for more seconds was probably switched off, not booting.
_LONGEST_BOOT = 300.0
# Seconds by which a boot may take longer than the previous one.
_BOOT_MARGIN = 10.0


def estimate_return(peer: Peer, pending: Iterable[float], detection: float) -> float:
    """Return the time by which a lost node should be back if a late reboot caused its loss, or 0 if none can have.

    A node that boots faster than its fence device acts rejoins first and is then rebooted. Fencing it for that loss
    would repeat the sequence indefinitely. `pending` holds the times of the unanswered requests to reboot the node.
    `detection` is the time that the membership needs to report a loss.
    """
    is_recent = peer.left < peer.reboot_confirmed + _DEVICE_LAG + detection
    confirmed = peer.reboot_requested if is_recent and peer.came < peer.reboot_confirmed else 0.0
    requested = max((confirmed, *pending))
    has_booted = 0 < requested <= peer.came and (not peer.mark or peer.mark != peer.former_mark)
    if peer.online or not has_booted:
        return 0.0
    # The boot began before the request if that was itself held back, or followed a failed attempt.
    boot = max(peer.came - requested, min(peer.absence, _LONGEST_BOOT))
    return peer.left + boot + _BOOT_MARGIN


def find_ticket_releases(cib: etree._Element) -> frozenset[tuple[str, str]]:
    """Return the (resource, task) pairs that must complete because a ticket is revoked or in standby.

    A constraint on the promoted role leaves replicas running, unless it has `loss-policy=stop`.
    """
    states = cib.iterfind("status/tickets/ticket_state")
    held = {state.get("id") for state in states if is_true(state.get("granted")) and not is_true(state.get("standby"))}
    lost = [each for each in cib.iterfind("configuration/constraints/rsc_ticket") if each.get("ticket") not in held]
    configuration = cib.find("configuration")
    if not lost or configuration is None:
        return frozenset()
    chains, releases = Chains(configuration), set[tuple[str, str]]()
    for constraint in lost:
        roles = [each.get("role") for each in constraint.iterchildren("resource_set")] or [constraint.get("rsc-role")]
        is_promoted = all((role or "").lower() in ("promoted", "master") for role in roles)
        task = "demote" if is_promoted and constraint.get("loss-policy", "").lower() != "stop" else "stop"
        for name in (constraint.get("rsc"), *chains.query.set_members(constraint)):
            releases.update((resource, task) for resource in chains.named(name))
    return frozenset(releases)


def releases_ticket(graph: Transition, releases: Collection[tuple[str, str]]) -> bool:
    """Return whether a transition has one of the actions in `releases`, including those that fencing implies."""
    return bool(releases) and any(
        (base_name(action.key.removesuffix(f"_{action.task}_0")), action.task) in releases
        for action in graph.actions.values()
    )
