"""What the controller core asks of its daemon, beside the effects every core may ask for.

Durations are milliseconds where the field name ends in `_ms`, seconds otherwise. Each request with a `call_id` or
`token` is answered exactly once through the input method named in its docstring.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.operation import Operation
from hashell.ra.agent import AgentId
from hashell.stack.effects import Effect


@dataclass(frozen=True, slots=True)
class InvokeScheduler(Effect):
    """Have a transition computed; answered through `scheduler_reply(reference, graph, input_file, now)`."""

    reference: str
    cib: etree._Element
    unhurried: bool = False  #: nothing depends on it yet: whatever else is asked comes first, and no input is kept


@dataclass(frozen=True, slots=True)
class RegisterResource(Effect):
    """Make the resource known to the executor (again)."""

    resource: str
    agent: AgentId


@dataclass(frozen=True, slots=True)
class UnregisterResource(Effect):
    """Make the executor forget the resource and its recurring operations."""

    resource: str


@dataclass(frozen=True, slots=True)
class ExecuteOperation(Effect):
    """Run an operation; its results come through `operation_result`, a refusal through `operation_refused(token)`."""

    token: int
    operation: Operation


@dataclass(frozen=True, slots=True)
class CancelOperation(Effect):
    """Stop a recurring operation; answered through `operation_cancelled(token, rc, now)`."""

    token: int
    resource: str
    action: str
    interval_ms: int


#: What an executor does.
ExecutorEffect = RegisterResource | UnregisterResource | ExecuteOperation | CancelOperation


@dataclass(frozen=True, slots=True)
class OnRemote(Effect):
    """Have the executor of a remote node do something, over the connection that this controller holds.

    Results come through `remote_result(node, operation)`, the other answers as those of the own executor.
    """

    node: str
    order: ExecutorEffect


@dataclass(frozen=True, slots=True)
class ConnectRemote(Effect):
    """Connect to a remote node, in place of the connection that there may be.

    Answered through `remote_connected(node, number, uptime, start_state)` or `remote_refused(node, number, reason,
    hopeless)`. The end of a connection that was made comes through `remote_lost(node, number, reason)`, unless it was
    ordered. `port` 0 is that of the settings.
    """

    node: str
    number: int
    address: str
    port: int
    seconds: float


@dataclass(frozen=True, slots=True)
class DisconnectRemote(Effect):
    """End the connection to a remote node, or the attempt to make one."""

    node: str


@dataclass(frozen=True, slots=True)
class PokeRemote(Effect):
    """See whether a remote node answers; if so, `remote_poked(node)` says it."""

    node: str


@dataclass(frozen=True, slots=True)
class AnswerRemoteStop(Effect):
    """Tell a remote node that wants to stop: wait until all has been moved away, or (not `wait`) end at once."""

    node: str
    wait: bool


@dataclass(frozen=True, slots=True)
class TellWatchdogTimeout(Effect):
    """Tell a remote node that it will be taken for dead so long after it is lost. One without a watchdog ends then.

    `timeout` is the cluster's option; below 0 it is the double of the watchdog's own.
    """

    node: str
    timeout: str


@dataclass(frozen=True, slots=True)
class LookForRemote(Effect):
    """See whether anybody listens at an address, without connecting as a cluster node would.

    Answered through `remote_listens(node, number, listens)`. `port` 0 is that of the settings.
    """

    node: str
    number: int
    address: str
    port: int


@dataclass(frozen=True, slots=True)
class WantLease(Effect):
    """Tell the ring whether this cluster has a use for leases, and whether a part of it goes on without quorum."""

    wanted: bool
    alone: bool = False


@dataclass(frozen=True, slots=True)
class FallSilent(Effect):
    """Have the ring silence the floating addresses of this node: the others take it for fenced."""


@dataclass(frozen=True, slots=True)
class RequestFencing(Effect):
    """Have a node fenced; answered through `fencing_result(token, ok, has_device, now)`."""

    token: int
    target: str
    action: str
    timeout: float
    delay: int


@dataclass(frozen=True, slots=True)
class AttrdUpdate(Effect):
    """Set transient attributes of node `host` in one request; value None deletes."""

    host: str
    values: tuple[tuple[str, str | None], ...]
    remote: bool = False  #: it is a remote node


@dataclass(frozen=True, slots=True)
class AttrdClearFailures(Effect):
    """Remove fail counts and failure times; empty `operation` means all operations."""

    host: str
    resource: str
    operation: str = ""
    interval_ms: int = 0
    remote: bool = False  #: `host` is a remote node


@dataclass(frozen=True, slots=True)
class AttrdPurge(Effect):
    """Make the attribute manager forget a node that was removed from the cluster, or what a remote node had."""

    host: str


@dataclass(frozen=True, slots=True)
class AttrdRefresh(Effect):
    """Have the attribute manager write all that it knows into the CIB again, if it is the one that writes.

    With `host`, which is this node, it has the writer do so wherever that is, and deletes the values of this node
    that it does not know.
    """

    host: str | None = None


@dataclass(frozen=True, slots=True)
class OpenIpc(Effect):
    """Start accepting local IPC clients."""
