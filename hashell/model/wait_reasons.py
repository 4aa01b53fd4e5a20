"""The reasons for which the DC delays work, as it publishes them in its reply to a ping."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum

from lxml import etree

from hashell.lightclass import dataclass
from hashell.model.values.scalars import integer_of, is_true

#: The attribute of a ping that requests the waits, and the element of the reply that lists them.
WAITS = "waits"


class WaitReason(StrEnum):
    """The event that the DC is waiting for."""

    ACTION = "action"
    ATTRIBUTES = "attributes"
    BACKOFF = "backoff"
    CIB = "cib"
    CONTROLLER_RESTART = "controller-restart"
    DROPOUT = "dropout"
    FAIL_COUNTS = "fail-counts"
    FENCING = "fencing"
    FENCING_HOLD = "fencing-hold"
    FENCING_RETRY = "fencing-retry"
    INHERITED_ACTION = "inherited-action"
    JOIN = "join"
    LEASE = "lease"
    MEMBERSHIP = "membership"
    PENDING_NODE = "pending-node"
    QUORUM_GRACE = "quorum-grace"
    REBOOT = "reboot"
    REFUSAL = "refusal"
    REMOTE_CONNECTION = "remote-connection"
    SCHEDULER = "scheduler"
    SHUTDOWN_REQUEST = "shutdown-request"
    TRANSITION_DELAY = "transition-delay"


class HoldEnd(StrEnum):
    """The reason why the DC stopped holding back the fencing of a lost node."""

    RETURNED = "returned"  #: the node rejoined in time, and is not fenced
    EXPIRED = "expired"  #: the node has used up `dropout-tolerance`
    POWERED_OFF = "powered-off"  #: a fence device reports that the node is off
    FAILURE = "failure"  #: the node has a failure that requires fencing, such as a failed stop
    REQUESTED = "requested"  #: a user or another client had the node fenced, or confirmed that it is down
    TICKET = "ticket"  #: the site must give up a ticket
    SHUTDOWN = "shutdown"  #: another node is shutting down, after which quorum may be lost
    CANCELLED = "cancelled"  #: the DC lost quorum, or the configuration no longer calls for the hold or the fencing


class Expiry(StrEnum):
    """The action that the DC takes when it times out waiting for an event."""

    PROCEED = "proceed"
    RETRY = "retry"
    FAIL = "fail"  #: the action is recorded as timed out
    FENCE = "fence"
    ALERT = "alert"  #: proceeding would be unsafe, so the wait continues and is reported as a problem


@dataclass(frozen=True)
class Wait:
    """An event that the DC is waiting for, with its deadline and the resources that it delays.

    `reason` names the event, and `expiry` names the action that the DC takes at the deadline. Both are plain strings
    rather than enums, because a newer DC may send unknown values. Times are seconds relative to the DC's reply, so the
    nodes' clocks need not agree.
    """

    reason: str
    expiry: str
    elapsed: float
    remaining: float  #: negative after the deadline
    nodes: tuple[str, ...] = ()
    operation: str = ""  #: the key of the awaited operation, such as `db_stop_0`
    resources: tuple[str, ...] = ()  #: the resources whose actions are held back
    blocks_all: bool = False  #: no new transition can start meanwhile


def encode_waits(waits: Iterable[Wait]) -> etree._Element:
    """Serialize the DC's reasons for delaying work as the `<waits>` element of its ping reply."""
    root = etree.Element(WAITS)
    for wait in waits:
        element = etree.SubElement(root, "wait", reason=wait.reason, expiry=wait.expiry, operation=wait.operation)
        element.set("elapsed-ms", str(round(wait.elapsed * 1000)))
        element.set("remaining-ms", str(round(wait.remaining * 1000)))
        element.set("blocks-all", str(wait.blocks_all).lower())
        element.extend(etree.Element("node", name=name) for name in wait.nodes)
        element.extend(etree.Element("resource", id=id) for id in wait.resources)
    return root


def decode_waits(reply: etree._Element) -> tuple[Wait, ...]:
    """Parse the DC's reasons for delaying work from its ping reply. Pacemaker sends none."""
    return tuple(
        Wait(
            element.get("reason", ""),
            element.get("expiry", ""),
            integer_of(element, "elapsed-ms") / 1000,
            integer_of(element, "remaining-ms") / 1000,
            tuple(node.get("name", "") for node in element.iterchildren("node")),
            element.get("operation", ""),
            tuple(resource.get("id", "") for resource in element.iterchildren("resource")),
            is_true(element.get("blocks-all")),
        )
        for element in reply.iter("wait")
    )
