"""Controller-specific effects: the I/O that the core requests from its daemon.

Durations are milliseconds if the field name ends in `_ms`, otherwise seconds. Each request with a `call_id` or `token`
is answered exactly once, through the input method named in its docstring.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.operation import Operation
from hashell.model.quorum.survivor_record import PeerReport
from hashell.ra.agent_types import AgentId
from hashell.stack.effects import Effect


@dataclass(frozen=True, slots=True)
class InvokeScheduler(Effect):
    """An instruction to have the scheduler compute a transition from `cib`.

    The daemon passes the result to `Controller.scheduler_reply`, together with the request id `reference`.
    """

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
    """An instruction to have the executor run a resource operation. `token` is the id of the request.

    The daemon passes results to `Controller.operation_result`. If the executor rejects the request, the daemon calls
    `Controller.operation_refused` with the id.
    """

    token: int
    operation: Operation


@dataclass(frozen=True, slots=True)
class CancelOperation(Effect):
    """An instruction to have the executor cancel a recurring operation or a `migrate_to`.

    The daemon reports the result to the controller's state machine by calling `operation_cancelled`. It passes back
    `token`, which identifies this request.
    """

    token: int
    resource: str
    action: str
    interval_ms: int


# The effects that an executor performs.
ExecutorEffect = RegisterResource | UnregisterResource | ExecuteOperation | CancelOperation


@dataclass(frozen=True, slots=True)
class OnRemote(Effect):
    """An instruction to send the request `order` to the executor on a connected Pacemaker Remote node.

    The daemon passes operation results to `Controller.remote_result`. It handles other replies like those of the local
    executor.
    """

    node: str
    order: ExecutorEffect


@dataclass(frozen=True, slots=True)
class ConnectRemote(Effect):
    """A request to connect to a Pacemaker Remote node, replacing any existing connection.

    The daemon reports the outcome by calling the controller's `remote_connected` or `remote_refused`. It calls
    `remote_lost` if the connection later breaks. Each call includes `number`, which identifies this attempt. A `port`
    of 0 selects the default from the settings.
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
    """An instruction to send the `stonith-watchdog-timeout` option to a Pacemaker Remote node.

    The cluster presumes that a lost node has reset itself after this time. The remote daemon therefore exits if its
    host has no watchdog. A negative `timeout` means twice the watchdog's own timeout.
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
    """A request to the membership daemon to enable or disable fencing leases.

    `alone` is true if the cluster options let a partition run resources without quorum.
    """

    wanted: bool
    alone: bool = False


@dataclass(frozen=True, slots=True)
class ReportAbsentPeer(Effect):
    """Pass the start-alone settings, and any evidence that the only peer has ended, to the membership daemon."""

    report: PeerReport


@dataclass(frozen=True, slots=True)
class BlockVirtualIps(Effect):
    """Block traffic from this node's virtual IPs, because the other nodes consider it fenced."""


@dataclass(frozen=True, slots=True)
class ResumeVirtualIps(Effect):
    """Unblock the virtual IPs of these resources, unless this node was excluded again in the last `age` seconds."""

    resources: tuple[str, ...]
    age: float


@dataclass(frozen=True, slots=True)
class QueryPowerState(Effect):
    """Ask the local fence devices whether the node `target` is on. Answered through `power_state(token, is_on)`."""

    token: int
    target: str
    timeout: float


@dataclass(frozen=True, slots=True)
class RequestFencing(Effect):
    """Effect: ask the fencer to fence the node `target`.

    `token` identifies the request. The daemon passes it, with the outcome, to the controller's `fencing_result` method.
    """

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

    By default, the request takes effect only if the local node is the elected attribute writer. Set `host` to the local
    node's name to force the rewrite, whichever node is the writer. Doing so also deletes the local node's stale values
    from the CIB.
    """

    host: str | None = None


@dataclass(frozen=True, slots=True)
class OpenIpc(Effect):
    """Start accepting local IPC clients."""
