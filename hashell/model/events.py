"""Cluster events: their stable ids and fields, and their encoding in a log line.

Ids and field names are a public interface (docs/reference/events.md). Messages are not, so readers never parse them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from enum import StrEnum

from hashell.lightclass import dataclass, field
from hashell.model.text.control_characters import strip_controls

#: Separates the message of a log line from its event.
MARKER = " | event="
_BARE = r"[\w.:/@+-]+"
_FIELD = rf' (\w+)=({_BARE}|"(?:[^"\\]|\\.)*")'


class EventId(StrEnum):
    """The type of an event, with its category, its field names and its description."""

    kind: str
    field_names: tuple[str, ...]
    description: str

    def __new__(cls, value: str, kind: str = "", names: str = "", description: str = "") -> EventId:
        member = str.__new__(cls, value)
        member._value_ = value
        member.kind, member.field_names, member.description = kind, tuple(names.split()), description
        return member

    TOKEN_LOST = "membership.token-lost", "cluster", "elapsed_ms", "The token timed out, or a peer is known to be down"
    MEMBERSHIP_FORMED = "membership.formed", "cluster", "ring joined left", "A new membership was formed"
    MEMBERS_FAILED = "membership.failed", "cluster", "node_ids", "Nodes left that membership without a leave message"
    SYNCHRONIZED = "membership.synchronized", "cluster", "", "The new membership is ready for use"
    LEASE_EXPIRED = "lease.expired", "cluster", "node_ids", "The fencing leases of lost nodes have expired"
    LEASE_RESUMED = "lease.resumed", "node", "node resources", "A returning node's virtual IPs transmit again"
    QUORUM_GAINED = "quorum.gained", "cluster", "", "The partition gained quorum"
    QUORUM_LOST = "quorum.lost", "cluster", "", "The partition lost quorum"
    STARTED_ALONE = "quorum.started-alone", "cluster", "evidence", "A node of two fenced its peer and started by itself"
    DC_ELECTED = "dc.elected", "cluster", "node", "A node became the DC"
    DC_IDLE = "dc.idle", "cluster", "", "The DC has no further actions to run"
    TRANSITION_CALCULATED = "transition.calculated", "cluster", "input", "The scheduler calculated a transition"
    TRANSITION_STARTED = "transition.started", "cluster", "transition actions input", "The DC began a transition"
    TRANSITION_ENDED = "transition.ended", "cluster", "transition input", "A transition completed or was aborted"
    FAILOVER_STARTED = "failover.started", "node", "node resources", "The precomputed plan for a lost node is run"
    OPERATION_RESULT = (
        "operation.result",
        "resource",
        "resource action interval_ms node outcome result rc status reason",
        "An operation ended, or the result of a recurring one changed",
    )
    OPERATION_FAILED = (
        "operation.failed",
        "failure",
        "resource action interval_ms node result rc status duration_ms reason output",
        "A failure was recorded in the CIB. Every node logs it",
    )
    ACTIVE_TWICE = "resource.active-twice", "failure", "resource nodes", "The DC found a resource active on these nodes"
    MONITOR_TRIGGERED = "monitor.triggered", "resource", "resource node reason", "An event brought a monitor forward"
    AGENT_OUTPUT = "agent.output", "resource", "resource action", "The message is a line of an agent's output"
    FOUND_OFF = "fencing.found-off", "fencing", "node devices", "These devices report that a silent member is off"
    FENCING_HELD = "fencing.held", "fencing", "node remaining_ms", "The DC waits for a lost node before it fences it"
    FENCING_HOLD_ENDED = "fencing.hold-ended", "fencing", "node reason", "The DC no longer waits for that node"
    FENCING_REQUESTED = "fencing.requested", "fencing", "node action", "Fencing of a node was requested"
    FENCING_DELAY_ENDED = (
        "fencing.delay-ended",
        "fencing",
        "node devices remaining_ms",
        "The rest of a fencing delay is skipped, because these devices report that the node is off",
    )
    FENCING_SUCCEEDED = "fencing.succeeded", "fencing", "node action executor client", "A device completed the action"
    FENCING_CONFIRMED = "fencing.confirmed", "fencing", "node action client", "A user confirmed that the node is down"
    FENCING_FAILED = "fencing.failed", "fencing", "node action executor client reason", "No device completed the action"
    FENCING_CANCELLED = "fencing.cancelled", "fencing", "node", "The node returned before it was fenced"
    FENCE_AGENT_FAILED = (
        "fence-agent.failed",
        "failure",
        "resource action node rc reason output",
        "One call of a fence agent failed",
    )
    DAEMON_EXITED = "daemon.exited", "cluster", "daemon code", "A daemon exited; a negative code is a signal"
    SHUTDOWN_UNPROBED = "shutdown.unprobed", "failure", "node resources", "A node shut down with unprobed resources"

    # No daemon logs the following events: readers derive them.
    NODE_STARTED = "node.started", "node", "node", "The cluster was started on a node"
    NODE_LEFT = "node.left", "node", "node", "A node left gracefully"
    NODE_LOST = "node.lost", "node", "node", "A node stopped responding"
    NODE_ISOLATED = "node.isolated", "node", "node", "A lost node kept running without quorum"
    NODE_CHANGED = "node.changed", "node", "node state", "A node was added, was removed or changed its state"
    RESOURCE_CHANGED = "resource.changed", "resource", "resource", "A resource changed its role, node or flags"
    DC_LOST = "dc.lost", "cluster", "", "The partition has no DC"
    MAINTENANCE_STARTED = "maintenance.started", "cluster", "", "Maintenance mode was enabled"
    MAINTENANCE_ENDED = "maintenance.ended", "cluster", "", "Maintenance mode was disabled"
    TICKET_CHANGED = "ticket.changed", "cluster", "ticket status", "A ticket is now granted, revoked or in standby"
    CONFIGURATION_CHANGED = "configuration.changed", "cluster", "version", "The configuration was changed"

    def create(self, text: str = "", *, when: float = 0.0, bad: bool = False, **values: object) -> Event:
        """Create a cluster event of this type, omitting empty fields. Raises TypeError for an undeclared field."""
        if unknown := values.keys() - self.field_names:
            raise TypeError(f"event {self} has no field {min(unknown)}")
        fields = {name: str(value) for name, value in values.items() if value not in (None, "")}
        return Event(self, fields, text, when, bad)


@dataclass(frozen=True)
class Event:
    """One event, from a daemon, a log or the comparison of two cluster states."""

    id: EventId
    fields: Mapping[str, str] = field(compare=False)
    text: str = ""  #: the message for display
    when: float = 0.0  #: epoch seconds; daemons leave the time to the log
    bad: bool = False
    original_time: float = 0.0  #: set if `when` was adjusted to keep events in order

    def __getitem__(self, name: str) -> str:
        """Return the value of one of this event's fields, or "" if it is not set."""
        return self.fields.get(name, "")

    @property
    def kind(self) -> str:
        """The event's category: cluster, node, resource, failure or fencing."""
        return self.id.kind

    @property
    def subject(self) -> str:
        """The name of the resource or node that this event is about, or ""."""
        return self["resource"] or self["node"]

    def as_json(self) -> dict[str, object]:
        return {"id": self.id.value, "time": round(self.when, 3), "text": self.text, "fields": dict(self.fields)}


def encode_line(message: str, event: Event | None) -> str:
    """Append a machine-readable event to a log message.

    An event separator already in the message is altered, so that quoted text cannot forge an event.
    """
    message = message.replace(MARKER, " | event =")
    if event is None:
        return message
    fields = "".join(
        f" {name}={value if re.fullmatch(_BARE, value) else json.dumps(value)}" for name, value in event.fields.items()
    )
    return f"{' '.join(message.splitlines())}{MARKER}{event.id}{fields}"


def decode_line(line: str) -> tuple[str, Event | None]:
    """Split a log line into message and event. The event is None if it is absent, damaged or of an unknown type."""
    message, _, encoded = line.partition(MARKER)
    found = re.fullmatch(rf"(\S+)((?:{_FIELD})*)", encoded) if encoded else None
    if found is None:
        return line, None
    try:
        fields = {name: _decode_string(text) if text[0] == '"' else text for name, text in re.findall(_FIELD, found[2])}
        return message, Event(EventId(found[1]), fields)
    except ValueError:
        return line, None


def _decode_string(quoted: str) -> str:
    """Decode a JSON string for display: without control characters and lone surrogates."""
    return strip_controls(json.loads(quoted).encode(errors="replace").decode())
