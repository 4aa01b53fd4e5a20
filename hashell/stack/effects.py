"""Effects that every sans-I/O core may ask for; each daemon adds its own beside its core.

A core's input methods return a list of effects in the order they must be carried out. Time and ids come in as
arguments; timers go out as effects and come back through the core's `timer(name, now)`.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.alerts import AlertEvent
from hashell.model.events import Event
from hashell.ra.agent import AgentId, AgentJob


@dataclass(frozen=True, slots=True)
class Effect:
    """Base of all effects."""


@dataclass(frozen=True, slots=True)
class SetTimer(Effect):
    """Call `timer(name, now)` once in `seconds`; setting a running timer restarts it."""

    name: str
    seconds: float


@dataclass(frozen=True, slots=True)
class CancelTimer(Effect):
    """Forget the timer; one that is not running is not an error."""

    name: str


@dataclass(frozen=True, slots=True)
class LogLine(Effect):
    """A line for the log. `level` is one of debug, info, notice, warning, error, critical."""

    level: str
    text: str
    event: Event | None = None


@dataclass(frozen=True, slots=True)
class SendPeer(Effect):
    """A message for the node named `to`, or for all with None; both come back to us if we are meant.

    `to_daemon` is the daemon there that it is for; None is our own kind.
    """

    element: etree._Element
    to: str | None = None
    to_daemon: str | None = None


@dataclass(frozen=True, slots=True)
class ReplyClient(Effect):
    """The answer to a client's request: where the client waits for it with `sync`, else as an event."""

    client_id: str
    request_id: int
    element: etree._Element
    sync: bool = True


@dataclass(frozen=True, slots=True)
class AckClient(Effect):
    """Tell a client that waits with its request that it was heard; `status` is an exit code."""

    client_id: str
    request_id: int
    status: int


@dataclass(frozen=True, slots=True)
class SendEvent(Effect):
    """An event for one client."""

    client_id: str
    element: etree._Element


@dataclass(frozen=True, slots=True)
class AskCib(Effect):
    """A request to the CIB manager, answered through `cib_reply(call_id, rc, output, now)`.

    `options` are the `cib_callopt` bits; `section` an XPath when bit 2 is set; `user` is whose access rules count.
    """

    call_id: int
    op: str
    section: str | None
    element: etree._Element | None
    options: int
    host: str | None = None
    user: str = "hacluster"


@dataclass(frozen=True, slots=True)
class RunAgent(Effect):
    """Run an agent; its end comes back as `agent_ended(run, result, …)`."""

    run: int
    job: AgentJob


@dataclass(frozen=True, slots=True)
class KillRun(Effect):
    """End the run now; `agent_ended` still comes for it."""

    run: int


@dataclass(frozen=True, slots=True)
class FetchMetadata(Effect):
    """Get an agent's metadata; comes back as `metadata(agent, metadata or None, …)`."""

    agent: AgentId


@dataclass(frozen=True, slots=True)
class TellAlerts(Effect):
    """Something happened that alert agents may want to hear of."""

    event: AlertEvent


@dataclass(frozen=True, slots=True)
class Exit(Effect):
    """End the daemon with this exit code."""

    code: int
