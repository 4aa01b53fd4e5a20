"""Descriptions of what the DC is waiting for, shared by `status` and `why`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from hashell.model.dc_wait_reasons import Expiry, Wait, WaitReason
from hashell.status.time_formats import format_span

#: Shorter waits, in seconds, are part of every transition.
_NOTICEABLE = 5.0
_ABNORMAL = (WaitReason.DROPOUT, WaitReason.QUORUM_GRACE, WaitReason.REBOOT)

FENCING_POSTPONED = "its fencing is postponed, as it is probably booting"

_EVENTS: Final[Mapping[str, str]] = {
    WaitReason.ACTION: "{operation} to finish on {nodes}",
    WaitReason.ATTRIBUTES: "node attributes to be written to the CIB after a join",
    WaitReason.BACKOFF: "the pause after repeated failures to end",
    WaitReason.CIB: "the CIB manager to complete a request",
    WaitReason.CONTROLLER_RESTART: "the controller on {nodes} to restart",
    WaitReason.DROPOUT: "quorum to return within dropout-tolerance before it applies no-quorum-policy",
    WaitReason.FAIL_COUNTS: "fail counts to be updated",
    WaitReason.FENCING: "the fencing of {nodes}",
    WaitReason.INHERITED_ACTION: "{operation}, which began before the last join, to finish on {nodes}",
    WaitReason.JOIN: "{nodes} to complete the join",
    WaitReason.LEASE: "the state of a lost node's fencing lease",
    WaitReason.MEMBERSHIP: "the membership to be confirmed after the controller was paused",
    WaitReason.PENDING_NODE: "the controller on {nodes} to join, as resources may be active or promoted there",
    WaitReason.QUORUM_GRACE: "the remaining nodes to return after a network outage",
    WaitReason.REBOOT: "{nodes} to boot, because an earlier fencing probably rebooted it after it had rejoined",
    WaitReason.SCHEDULER: "the scheduler to compute a transition",
    WaitReason.SHUTDOWN_REQUEST: "its own shutdown request to reach the CIB",
    WaitReason.TRANSITION_DELAY: "the delay between transitions to end",
}
_CONSEQUENCES: Final[Mapping[str, str]] = {
    Expiry.PROCEED: "it proceeds",
    Expiry.RETRY: "it retries",
    Expiry.FAIL: "the action counts as failed",
    Expiry.FENCE: "the node is fenced",
    Expiry.ALERT: "this is reported as a problem",
}


def is_noticeable(wait: Wait) -> bool:
    """Return whether a wait is worth reporting: it is longer than usual, or does not occur in normal operation."""
    return wait.elapsed >= _NOTICEABLE or wait.reason in _ABNORMAL


def is_overdue(wait: Wait) -> bool:
    """Return whether the DC has waited so long for an event that the administrator should be alerted.

    Waits that the DC ends by itself at their deadline never count.
    """
    return wait.expiry == Expiry.ALERT and wait.remaining <= 0


def find_rebooting_nodes(waits: Iterable[Wait]) -> set[str]:
    """Return the lost nodes whose fencing the DC postpones because they are probably booting."""
    return {node for wait in waits if wait.reason == WaitReason.REBOOT for node in wait.nodes}


def describe_delay(resources: str, waits: Iterable[Wait]) -> str:
    """Describe the effect of the DC's waits on the named resources."""
    if all(wait.reason == WaitReason.REBOOT and wait.resources for wait in waits):
        return f"recovery of {resources} is postponed"
    return f"pending actions for {resources} are delayed"


def describe_wait(wait: Wait) -> str:
    """Describe which event the DC is waiting for, and what happens when the deadline passes."""
    template = _EVENTS.get(wait.reason, "{reason}")
    event = template.format(
        reason=wait.reason, nodes=", ".join(wait.nodes) or "a node", operation=wait.operation or "an action"
    )
    if is_overdue(wait):
        return f"the DC is still waiting for {event}"
    consequence = _CONSEQUENCES.get(wait.expiry, "the wait expires")
    condition = " unless it rejoins" if wait.reason == WaitReason.REBOOT else ""
    return f"the DC is waiting for {event} ({consequence} in {format_span(max(1.0, wait.remaining))}{condition})"
