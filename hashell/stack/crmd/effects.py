"""Controller-specific effects: the I/O that the core requests from its daemon.

Durations are milliseconds if the field name ends in `_ms`, otherwise seconds. Each request with a `call_id` or `token`
is answered exactly once, through the input method named in its docstring.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.operation import Operation
from hashell.ra.agent import AgentId
from hashell.stack.effects import Effect


@dataclass(frozen=True, slots=True)
class InvokeScheduler(Effect):
    """Compute a transition; answered through `scheduler_reply(reference, graph, input_file, now)`."""

    reference: str
    cib: etree._Element
    unhurried: bool = False  # background request: runs at low priority, and its input is not saved


@dataclass(frozen=True, slots=True)
class RegisterResource(Effect):
    """Register or re-register a resource with the executor."""

    resource: str
    agent: AgentId


@dataclass(frozen=True, slots=True)
class UnregisterResource(Effect):
    """Remove a resource and its recurring operations from the executor."""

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


# The effects that an executor performs.
ExecutorEffect = RegisterResource | UnregisterResource | ExecuteOperation | CancelOperation


@dataclass(frozen=True, slots=True)
class OnRemote(Effect):
    """Send a request to the executor of a remote node that this controller is connected to.

    Results arrive through `remote_result(node, operation)`, other replies as for the local executor.
    """

    node: str
    order: ExecutorEffect


@dataclass(frozen=True, slots=True)
class ConnectRemote(Effect):
    """Connect to a remote node, replacing any existing connection.

    Answered through `remote_connected(node, number, uptime, start_state)` or `remote_refused(node, number, reason,
    hopeless)`. An unexpected disconnect arrives through `remote_lost(node, number, reason)`. A `port` of 0 selects the
    default from the settings.
    """

    node: str
    number: int
    address: str
    port: int
    seconds: float


@dataclass(frozen=True, slots=True)
class DisconnectRemote(Effect):
    """Close the connection to a remote node, or cancel the connection attempt."""

    node: str


@dataclass(frozen=True, slots=True)
class PokeRemote(Effect):
    """Send a keepalive to a remote node; its reply arrives through `remote_poked(node)`."""

    node: str


@dataclass(frozen=True, slots=True)
class AnswerRemoteStop(Effect):
    """Answer a remote node's shutdown request.

    If `wait` is true, the remote node must wait until the cluster has moved its resources away. Otherwise it may exit
    at once.
    """

    node: str
    wait: bool


@dataclass(frozen=True, slots=True)
class SendWatchdogTimeout(Effect):
    """Send `stonith-watchdog-timeout` to a remote node, which exits if it has no watchdog.

    A lost node is presumed dead after this time. A negative `timeout` means twice the watchdog's own timeout.
    """

    node: str
    timeout: str


@dataclass(frozen=True, slots=True)
class CheckRemotePort(Effect):
    """Check whether a remote node's port is open, without starting a cluster session.

    Answered through `remote_listens(node, number, listens)`. A `port` of 0 selects the default from the settings.
    """

    node: str
    number: int
    address: str
    port: int


@dataclass(frozen=True, slots=True)
class WantLease(Effect):
    """A request to enable or disable fencing leases in the membership daemon.

    `alone` means that partitions keep running without quorum.
    """

    wanted: bool
    alone: bool = False


@dataclass(frozen=True, slots=True)
class BlockVirtualIps(Effect):
    """Block traffic from this node's virtual IPs, because the other nodes consider it fenced."""


@dataclass(frozen=True, slots=True)
class RequestFencing(Effect):
    """Fence a node; answered through `fencing_result(token, ok, has_device, now)`."""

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
    remote: bool = False  # `host` is a remote node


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
    """Purge the attributes of a remote node, or of a node that was removed from the cluster."""

    host: str


@dataclass(frozen=True, slots=True)
class AttrdRefresh(Effect):
    """A request to have the attribute manager rewrite all node attributes to the CIB.

    One elected node writes the attributes for the whole cluster. Without `host`, the request has an effect only if that
    is the local node. If `host` is the local node's name, the attributes are rewritten whichever node is elected, and
    the local node's stale values are deleted from the CIB.
    """

    host: str | None = None


@dataclass(frozen=True, slots=True)
class OpenIpc(Effect):
    """Start accepting local IPC clients."""
