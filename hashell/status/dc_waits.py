"""Descriptions of what the DC is waiting for, shared by `status` and `why`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from hashell.model.wait_reasons import Expiry, HoldEnd, Wait, WaitReason
from hashell.status.time_formats import format_span

#: Shorter waits, in seconds, are part of every transition.
_NOTICEABLE = 5.0
#: The waits that postpone the fencing of a lost node, and what may have happened to that node.
_POSTPONEMENTS: Final[Mapping[str, str]] = {
    WaitReason.FENCING_HOLD: "it may only have stalled",
    WaitReason.REBOOT: "it is probably booting",
}
_ABNORMAL = (WaitReason.DROPOUT, WaitReason.FENCING_RETRY, WaitReason.QUORUM_GRACE, *_POSTPONEMENTS)

_EVENTS: Final[Mapping[str, str]] = {
    WaitReason.ACTION: "{operation} to finish on {nodes}",
    WaitReason.ATTRIBUTES: "node attributes to be written to the CIB after a join",
    WaitReason.BACKOFF: "the pause after repeated failures to end",
    WaitReason.CIB: "the CIB manager to complete a request",
    WaitReason.CONTROLLER_RESTART: "the controller on {nodes} to restart",
    WaitReason.DROPOUT: "quorum to return within dropout-tolerance before it applies no-quorum-policy",
    WaitReason.FAIL_COUNTS: "fail counts to be updated",
    WaitReason.FENCING: "the fencing of {nodes}",
    WaitReason.FENCING_HOLD: "{nodes} to return within dropout-tolerance",
    WaitReason.FENCING_RETRY: "a working fence device, because {operation} failed for {nodes}",
    WaitReason.INHERITED_ACTION: "{operation}, which began before the last join, to finish on {nodes}",
    WaitReason.JOIN: "{nodes} to complete the join",
    WaitReason.LEASE: "the state of a lost node's fencing lease",
    WaitReason.MEMBERSHIP: "the membership to be confirmed after the controller was paused",
    WaitReason.PENDING_NODE: "the controller on {nodes} to join, as resources may be active or promoted there",
    WaitReason.QUORUM_GRACE: "the remaining nodes to return after a network outage",
    WaitReason.REBOOT: "{nodes} to boot, because an earlier fencing probably rebooted it after it had rejoined",
    WaitReason.REFUSAL: "{nodes} to accept {operation}, which its controller keeps refusing",
    WaitReason.REMOTE_CONNECTION: "the connection to remote node {nodes}, as resources may be active there",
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
_HOLD_ENDS: Final[Mapping[str, str]] = {
    HoldEnd.RETURNED: "the node returned",
    HoldEnd.EXPIRED: "the node had used up dropout-tolerance",
    HoldEnd.POWERED_OFF: "a fence device reported that the node was off",
    HoldEnd.FAILURE: "a failure on the node required fencing",
    HoldEnd.REQUESTED: "its fencing was requested or confirmed",
    HoldEnd.TICKET: "the site had to give up a ticket",
    HoldEnd.SHUTDOWN: "another node was shutting down",
    HoldEnd.CANCELLED: "quorum, the DC or the configuration changed",
}


def is_noticeable(wait: Wait) -> bool:
    """Return whether a wait is worth reporting: it is longer than usual, or does not occur in normal operation."""
    return wait.elapsed >= _NOTICEABLE or wait.reason in _ABNORMAL


def is_overdue(wait: Wait) -> bool:
    """Return whether the DC has waited so long for an event that the administrator should be alerted.

    Waits that the DC ends by itself at their deadline never count.
    """
    return wait.expiry == Expiry.ALERT and wait.remaining <= 0


def find_postponed_fencing(waits: Iterable[Wait]) -> dict[str, Wait]:
    """Map each lost node that the DC does not fence yet, because it may return, to the longest such wait."""
    postponing = sorted((wait for wait in waits if wait.reason in _POSTPONEMENTS), key=lambda wait: wait.remaining)
    return {node: wait for wait in postponing for node in wait.nodes}


def describe_postponement(wait: Wait) -> str:
    """Describe why a lost node is not fenced yet, and when it will be, given a wait from `find_postponed_fencing`."""
    return f"{_POSTPONEMENTS[wait.reason]}, and is fenced in {_format_remainder(wait)} unless it rejoins"


def describe_fencing_retries(waits: Iterable[Wait]) -> dict[str, str]:
    """Map each node whose fencing the DC retries slowly to a description of the next attempt."""
    retries = (wait for wait in waits if wait.reason == WaitReason.FENCING_RETRY)
    return {node: f"the DC retries in {_format_remainder(wait)}" for wait in retries for node in wait.nodes}


def describe_hold_end(reason: str) -> str:
    """Describe why a fencing hold ended. A reason from a newer release is returned unchanged."""
    return _HOLD_ENDS.get(reason, reason)


def _format_remainder(wait: Wait) -> str:
    return format_span(max(1.0, wait.remaining))


def describe_delay(resources: str, waits: Iterable[Wait]) -> str:
    """Describe the effect of the DC's waits on the named resources."""
    if all(wait.reason in _POSTPONEMENTS and wait.resources for wait in waits):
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
    condition = " unless it rejoins" if wait.reason in _POSTPONEMENTS else ""
    return f"the DC is waiting for {event} ({consequence} in {_format_remainder(wait)}{condition})"
