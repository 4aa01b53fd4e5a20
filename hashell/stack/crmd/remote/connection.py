"""The `ocf:pacemaker:remote` resource: starting, monitoring, migrating and stopping one connection.

See docs/protocols/remote.md 5.1 (actions) and 5.4 (migration). An unexpected disconnect fails all pending operations at
once, because their results would never arrive.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from hashell.model.cib.node_kinds import address_in
from hashell.model.operation import Operation
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.scalars import integer
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import (
    CancelOperation,
    CheckRemotePort,
    ConnectRemote,
    DisconnectRemote,
    ExecuteOperation,
    PokeRemote,
)
from hashell.stack.crmd.executor.history import CONTAINER
from hashell.stack.crmd.remote.host import CibPresence, ConnectionHost
from hashell.stack.effects import CancelTimer, SetTimer

# Prefix of connection timer names, followed by the node name and the purpose.
TIMER = "remote:"
_AGAIN, _LEFT, _LOOK = "again", "left", "look"
# Seconds: timeout of a connection attempt, delay before the next, and minimum time left to make another.
_ATTEMPT, _PAUSE, _MIN_TIME_FOR_RETRY = 10.0, 1.0, 3.0
# Initial and maximum seconds between port checks of an unreachable node.
_PORT_CHECK_DELAYS = 2.0, 30.0
# Seconds within which a remote node reports that another cluster node has connected.
_TAKEN_OVER = 5.0
_STARTS = ("start", "migrate_from")
_INACTIVE = "Remote connection inactive"
_LOST = "Lost connection to remote executor"
_NO_RESPONSE = "Remote executor did not respond"


class KeepaliveTracker:
    """The unanswered keepalives of one connection, which was established at the time `connected_at`.

    A remote node reports a takeover on the same stream as its replies. A reply that arrives before any such report
    therefore proves that no other host had connected when the request was sent. Replies carry no id, but keep their
    order.
    """

    def __init__(self, connected_at: float = 0.0) -> None:
        self.verified_at = connected_at  #: when the last answered keepalive was sent
        self._sent: deque[float] = deque()
        self._awaited: tuple[float, Callable[[], None]] | None = None

    @property
    def is_awaited(self) -> bool:
        return self._awaited is not None

    def has_request_since(self, time: float) -> bool:
        return bool(self._sent) and self._sent[-1] >= time

    def record_request(self, now: float) -> None:
        self._sent.append(now)

    def await_reply(self, since: float, then: Callable[[], None]) -> None:
        """Call `then`, instead of any earlier callback, at the first reply to a keepalive sent since `since`."""
        self._awaited = since, then

    def record_reply(self) -> None:
        if self._sent:  # a remote node also sends its replies to other hosts' keepalives
            self.verified_at = self._sent.popleft()
        if self._awaited is not None and self.verified_at >= self._awaited[0]:
            (_, then), self._awaited = self._awaited, None
            then()


class Phase(Enum):
    """The state of a connection to a remote node; MOVED means that another cluster node has taken it over."""

    DOWN = auto()
    CONNECTING = auto()
    UP = auto()
    MOVED = auto()


@dataclass(slots=True)
class _Monitor:
    asked: ExecuteOperation
    began: float
    awaited: bool = True  # a keepalive is unanswered


class Connection:
    """The state machine of one remote connection resource, which runs its operations sequentially."""

    def __init__(self, context: Context, name: str, home: ConnectionHost[Connection]) -> None:
        self.ctx = context
        self.name = name
        self.phase = Phase.DOWN
        self.since = 0.0  # when it connected, here or on the node it migrated from
        self.executor_started = 0.0  # the latest time at which the remote node's executor can have started
        self.is_migrated = False  # it was taken over from another cluster node
        self.is_guest = False  # the node is a virtual machine or container resource
        self._home = home
        self._address, self._port = "", 0
        self._wanted = "", 0  # address and port in the last start request
        self._number = 0  # of the last connection attempt; events of earlier ones are ignored
        self._queue: deque[ExecuteOperation] = deque()
        self._current: ExecuteOperation | None = None
        self._began = 0.0
        self._monitors: dict[int, _Monitor] = {}
        self._may_move = False  #: another cluster node is about to connect
        self.displaced = False  #: another client connected to the node since the last start, outside a migration
        self.known_starts: frozenset[str] | None = None  #: transition keys of its starts in the CIB when it connected
        self.keepalives = KeepaliveTracker()
        self.leaves = False  # the remote node requested shutdown
        self._pause = 0.0  # seconds until the next port check; 0 until a check has failed
        self._former = False  # uses the node's previous address until the resources there have stopped

    # -- requests --------------------------------------------------------------------------------------------

    def execute(self, asked: ExecuteOperation) -> None:
        """Queue an operation on the remote connection resource, to run after all earlier ones."""
        self._queue.append(asked)
        self._advance()

    def cancel(self, asked: CancelOperation) -> None:
        """Cancel a recurring monitor, whether active or still queued."""

        def meant(other: ExecuteOperation) -> bool:
            return (other.operation.action, other.operation.interval_ms) == (asked.action, asked.interval_ms)

        self._queue = deque(other for other in self._queue if not meant(other))
        for token in [token for token, monitor in self._monitors.items() if meant(monitor.asked)]:
            self._end_monitor(token)
        self._advance()

    def forget_monitors(self) -> None:
        """Cancel a remote connection's monitors after a resource cleanup.

        The connection stays up, and the next probe finds it.
        """
        for token in list(self._monitors):
            self._end_monitor(token)
        if self.phase is Phase.DOWN:
            self._number += 1  # stop polling the node's port
        self._advance()

    def _end_monitor(self, token: int) -> None:
        del self._monitors[token]
        self.ctx.emit(CancelTimer(self._timer(str(token))))
        if self._current is not None and self._current.token == token:
            self._current = None

    def _timer(self, what: str) -> str:
        return f"{TIMER}{self.name}:{what}"

    def _advance(self) -> None:
        while self._current is None and self._queue:
            self._current, self._began = self._queue.popleft(), self.ctx.now
            self._begin(self._current)

    def _begin(self, asked: ExecuteOperation) -> None:
        op = asked.operation
        if op.action in _STARTS:
            if self.phase is Phase.UP:
                self.ctx.emit(DisconnectRemote(self.name))
                self._home.dropped(self)
            self._address, self._port = self._wanted = _read_address(op, self.name)
            self.is_guest = CONTAINER in op.parameters
            self.leaves, self.displaced, self._pause = False, False, 0.0
            self._choose_address(op)
        elif op.action == "monitor" and self.phase is Phase.UP:
            self._monitors[asked.token] = monitor = _Monitor(asked, self.ctx.now)
            self._poke(monitor)
        elif op.action == "monitor" and op.interval_ms and op.target_rc != OcfCode.NOT_RUNNING:
            # Requested while the connection was up. "Not running" would look like a graceful stop.
            self._end(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, _LOST)
        elif op.action == "monitor":
            self._end(OcfCode.NOT_RUNNING, reason=_INACTIVE)
        elif op.action == "stop" and self.phase is Phase.UP and self._may_move:
            # The remote node's notification of the new connection may still be in transit.
            self.ctx.emit(SetTimer(self._timer(_LEFT), min(op.timeout_ms / 2000, _TAKEN_OVER)))
        elif op.action == "stop":
            self._stop()
        elif op.action == "migrate_to":
            self._may_move = True
            self._home.prepare_migration(self)
            self._end(OcfCode.OK)
        elif op.action in ("reload", "reload-agent"):
            self._end(OcfCode.OK)
        else:
            self._end(OcfCode.UNIMPLEMENTED, ExecStatus.NOT_SUPPORTED)

    def _end(self, rc: int, status: int = ExecStatus.DONE, reason: str = "") -> None:
        """Finish the running operation of the remote connection resource, and report its result."""
        asked, self._current = self._current, None
        if asked is not None:
            self._home.done(asked.operation, rc, status, reason, self._began)

    def _remaining_seconds(self) -> float:
        """Return the seconds until the current operation times out."""
        assert self._current is not None
        return self._began + self._current.operation.timeout_ms / 1000 - self.ctx.now

    # -- connecting and disconnecting ------------------------------------------------------------------------

    @property
    def place(self) -> str:
        """The node's address and port as text; port 0 means the default."""
        return f"{self._address} port {self._port}"

    def _choose_address(self, op: Operation) -> None:
        """Choose between a remote node's configured address and its previous address, then connect to it.

        The previous address is used if resources are still active there, or if the connection is migrating to this
        node. Otherwise those resources would keep running unmanaged and would also be started at the new address. A
        guest node always uses the configured address, because its container or virtual machine has been stopped.
        """
        known = self.ctx.remote(self.name)
        last, self._former = known.place if known is not None else "", False
        if last in ("", self.place) or self.is_guest:
            self._connect()
            return
        self._number += 1
        self.phase, number = Phase.CONNECTING, self._number

        def go(busy: bool) -> None:
            if not self._is_attempting(number):
                return
            if busy or op.action == "migrate_from":
                self.ctx.log(
                    "warning",
                    f"remote node {self.name} has a new address, but may still run resources at {last}; "
                    f"stopping those resources before connecting to {self.place}",
                )
                self._former = True
                address, _, port = last.rpartition(" port ")
                self._address, self._port = address, integer(port)
            self._connect()

        self._home.look_for_services(self.name, go)

    def _connect(self) -> None:
        """Connect to the remote node, unless its configured name or address belongs to another node."""
        self._number += 1
        self.phase = Phase.CONNECTING
        if self.ctx.peers.get(self.name) is not None:
            self._reject_duplicate("a member of the cluster has the same name")
            return
        number, other = self._number, self.ctx.remotes.at(self.place)
        if other and other.lower() != self.name.lower():
            self._home.look_for(other, lambda trace: self._resolve_address_conflict(number, other, trace))
        else:
            self._open()

    def _reject_duplicate(self, reason: str) -> None:
        self.ctx.log("error", f"cannot connect to remote node {self.name}: {reason}")
        self.phase = Phase.DOWN
        self._home.report_node_conflict(self)
        self._end(OcfCode.INVALID_PARAM, ExecStatus.ERROR, reason)

    def _resolve_address_conflict(self, number: int, other: str, trace: CibPresence) -> None:
        """Connect to this remote node, or fail the start if remote node `other` still has the same address.

        Addresses are compared including the port. `trace` is what a CIB query found of `other`. If only its operation
        history remains, the start is retried after that has been removed.
        """
        if not self._is_attempting(number):
            return
        if trace is CibPresence.NONE or self.ctx.remotes.at(self.place) != other:
            self._open()
        else:
            if trace is CibPresence.HISTORY:
                self._home.retry_after_removal(self, other)
            self._reject_duplicate(f"{other} has the same address and port")
            self._advance()

    def _open(self) -> None:
        """Begin a connection attempt, but not while this node may have been excluded during a pause."""
        number = self._number

        def connect() -> None:
            if self._is_attempting(number):
                seconds = max(_PAUSE, min(_ATTEMPT, self._remaining_seconds()))
                self.ctx.emit(ConnectRemote(self.name, number, self._address, self._port, seconds))

        self.ctx.run_when_confirmed(connect)

    def _is_attempting(self, number: int) -> bool:
        return number == self._number and self.phase is Phase.CONNECTING and self._current is not None

    def withdraw_starts(self) -> None:
        """Give up connecting, because the partition that requested the connection may no longer be in charge.

        A remote node accepts any new connection, and doing so breaks the one that the other partition has made.
        """
        if self.phase is not Phase.CONNECTING or self._current is None:
            return
        starts = [asked for asked in (self._current, *self._queue) if asked.operation.action in _STARTS]
        self._queue = deque(asked for asked in self._queue if asked.operation.action not in _STARTS)
        self.phase, self._current = Phase.DOWN, None
        self.ctx.emit(DisconnectRemote(self.name))
        self._home.withdrawn(starts)
        self._advance()

    def connected(self, number: int, uptime: float, start_state: str) -> None:
        """Mark the connection to the remote node as established, unless this attempt has been superseded."""
        if not self._is_attempting(number) or self._current is None:
            return
        known, self.is_migrated = self.ctx.remote(self.name), self._current.operation.action == "migrate_from"
        self.phase, self._may_move, self.keepalives = Phase.UP, False, KeepaliveTracker(self.ctx.now)
        self.since = known.connected_at if self.is_migrated and known is not None else self.ctx.now
        self.executor_started = self.ctx.now - max(0.0, uptime)
        self._home.came(self, uptime, start_state, moved=self._former or self.is_migrated)

    def ready(self) -> None:
        """Report a remote connection's start as successful, once the cluster knows that the node is connected."""
        if self.phase is Phase.UP:
            self._end(OcfCode.OK)
            if self._former:
                self._look()
            self._advance()

    def refused(self, number: int, reason: str, *, hopeless: bool) -> None:
        """Handle the failure of attempt `number` to connect to the remote node, normally by scheduling a retry.

        The connection resource's operation fails instead if its timeout is nearly over, or if `hopeless` indicates that
        a retry cannot succeed.
        """
        if number != self._number or self.phase is not Phase.CONNECTING:
            return
        if not hopeless and self._remaining_seconds() > _MIN_TIME_FOR_RETRY:
            self.ctx.emit(SetTimer(self._timer(_AGAIN), _PAUSE))
            return
        self.phase = Phase.DOWN
        if hopeless:
            self._end(OcfCode.INVALID_PARAM, ExecStatus.ERROR, reason)
        else:
            self._end(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, reason)
            if not self.is_guest:  # a guest is restarted instead
                self._look()
        self._advance()

    @property
    def _waits(self) -> bool:
        """Whether this node is waiting for the remote node to start listening at its configured address."""
        return self.phase is Phase.DOWN or (self.phase is Phase.UP and self._former)

    def _look(self) -> None:
        address, port = self._wanted if self.phase is Phase.UP else (self._address, self._port)
        self.ctx.emit(CheckRemotePort(self.name, self._number, address, port))

    def handle_port_check(self, number: int, listens: bool) -> None:
        """Act on a check of a remote node's port, so that the cluster reconnects once the node is listening.

        A closed port is checked again later. When it opens, the cluster is prompted to reconnect, because nothing else
        would make it retry. If an old connection is still up, a shutdown of the remote node is requested instead.

        A port that was open from the first check prompts a retry only if the node had announced a shutdown. Otherwise
        the node has rejected the connection and would do so again.
        """
        if number != self._number or not self._waits:
            return
        if not listens:
            first, last = _PORT_CHECK_DELAYS
            self._pause = min(2 * self._pause, last) or first
            self.ctx.emit(SetTimer(self._timer(_LOOK), self._pause))
        elif self.phase is Phase.UP:
            self._home.dismiss(self)
        elif self._pause or self.leaves:
            self._home.report_reachable(self)

    def _stop(self) -> None:
        """Stop the connection, cancelling its monitors and failing pending requests."""
        moved = self.phase is Phase.MOVED
        # Remember a previous address while it is unreachable, as resources may still run there. Once reached, forget
        # it.
        stays = (
            self.phase is Phase.DOWN and self.ctx.options.stonith_enabled if self._former else self.phase is Phase.UP
        )
        place = self.place if stays else ""
        if self.phase is not Phase.DOWN:
            self.ctx.emit(DisconnectRemote(self.name))
        self.phase, self._may_move = Phase.DOWN, False
        for token in list(self._monitors):
            self._end_monitor(token)
        self._home.dropped(self)
        if not moved:
            self._home.report_stopped(self, place)
        if self._former:
            self._home.try_again()
        if self.leaves:
            self._look()
        self._end(OcfCode.OK)

    @property
    def is_established(self) -> bool:
        """Whether the connection is up, and neither starting, stopping nor migrating."""
        is_changing = self._current is not None and self._current.operation.action != "monitor"
        return self.phase is Phase.UP and not self._may_move and not is_changing

    def abandon(self) -> None:
        """Close this connection to a remote node, because another cluster node has taken the connection over.

        No failure is reported, and the remote node is not marked as offline.
        """
        if self.phase is Phase.UP:
            self.ctx.emit(DisconnectRemote(self.name))
            self.phase = Phase.DOWN
            if self._current is not None:
                self._end(OcfCode.NOT_RUNNING, reason=_INACTIVE)
            self.forget_monitors()

    def taken_over(self) -> None:
        """Handle the notice that another client has connected to the remote node.

        This is expected while the connection migrates to another cluster node, and is a failure otherwise.
        """
        if self.phase is not Phase.UP:
            return
        if not self._may_move:
            self.displaced = True
            self.break_off("another client has connected to it")
            return
        self.phase = Phase.MOVED
        if self._current is not None and self._current.operation.action == "stop":
            self.ctx.emit(CancelTimer(self._timer(_LEFT)))
            self._stop()
            self._advance()

    def lost(self, number: int, reason: str) -> None:
        """Handle the unexpected loss of the connection to the remote node."""
        if number == self._number and self.phase in (Phase.UP, Phase.MOVED):
            self._handle_disconnect(reason)

    def break_off(self, reason: str, *, told: bool = False) -> None:
        """Close an unusable connection to a remote node, and handle it as a lost connection.

        Set `told` if a monitor has already reported the failure, so that no separate failure is recorded.
        """
        if self.phase is Phase.UP:
            self.ctx.emit(DisconnectRemote(self.name))
            self._handle_disconnect(reason, told=told)

    def _handle_disconnect(self, reason: str, *, told: bool = False) -> None:
        begun = self._current.operation.action if self._current is not None else ""
        says_so = begun in (*_STARTS, "stop")  # its result will report the disconnect
        if self.phase is Phase.UP and not says_so and self._home.let_go(self):
            self._disconnect_in_maintenance(reason)
            return
        # Without a failure the scheduler would go on as if the node were there.
        told = told or self.phase is not Phase.UP or says_so
        if self.phase is Phase.UP:
            self.ctx.log("warning", f"lost the connection to remote node {self.name}: {reason}")
        self.phase = Phase.DOWN
        for token, monitor in list(self._monitors.items()):
            self._end_monitor(token)
            op = monitor.asked.operation
            self._home.done(op, OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, _LOST, self.ctx.now)
            told = told or op.interval_ms > 0
        if not told:
            self._home.failed(self, _LOST)
        self._home.dropped(self)
        if self._current is not None and self._current.operation.action == "stop":
            self.ctx.emit(CancelTimer(self._timer(_LEFT)))
            self._stop()
        else:
            self._end(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, _LOST)
        self._advance()

    def _disconnect_in_maintenance(self, reason: str) -> None:
        """Treat a remote node's connection as stopped rather than failed, because it dropped in maintenance mode."""
        self.ctx.log(
            "notice",
            f"remote node {self.name} is disconnected in maintenance mode, so no failure is recorded: {reason}",
        )
        self.phase = Phase.DOWN
        asked = self._current
        for token in list(self._monitors):
            self._end_monitor(token)
        if asked is not None:
            self._current = asked  # a transition may wait for it
            self._end(OcfCode.OK if asked.operation.interval_ms else OcfCode.NOT_RUNNING)
        self._home.stop_without_dc(self)
        self._advance()

    # -- monitoring ------------------------------------------------------------------------------------------

    def _poke(self, monitor: _Monitor) -> None:
        monitor.awaited, monitor.began = True, self.ctx.now
        seconds = monitor.asked.operation.timeout_ms / 1000 or _ATTEMPT
        self.ctx.emit(SetTimer(self._timer(str(monitor.asked.token)), seconds))
        self._send_keepalive()

    def _send_keepalive(self) -> None:
        self.keepalives.record_request(self.ctx.now)
        self.ctx.emit(PokeRemote(self.name))

    def verify(self, since: float, then: Callable[[], None]) -> None:
        """Call `then` once a keepalive shows that no other host had connected to the remote node at time `since`."""
        self.keepalives.await_reply(since, then)
        if not self.keepalives.has_request_since(since):
            self._send_keepalive()

    def handle_keepalive_reply(self) -> None:
        """Handle a remote node's keepalive reply by completing the monitor operations that were waiting for it."""
        for token, monitor in list(self._monitors.items()):
            if not monitor.awaited:
                continue
            monitor.awaited = False
            interval = monitor.asked.operation.interval_ms
            if interval:
                # Count from the request, so that slow replies do not delay the next monitor.
                taken = min(self.ctx.now - monitor.began, interval / 2000)
                self.ctx.emit(SetTimer(self._timer(str(token)), interval / 1000 - taken))
            else:
                del self._monitors[token]
                self.ctx.emit(CancelTimer(self._timer(str(token))))
            if self._current is not None and self._current.token == token:
                self._end(OcfCode.OK)  # a recurring monitor reports only its first success
        self._advance()
        self.keepalives.record_reply()

    # -- time ------------------------------------------------------------------------------------------------

    def timer(self, what: str) -> None:
        """Handle the expiry of one of this connection's timers."""
        if what == _AGAIN:
            if self._current is not None and self.phase is Phase.CONNECTING:
                self._connect()
            return
        if what == _LOOK:
            if self._waits:
                self._look()
            return
        if what == _LEFT:
            self._stop()
            self._advance()
            return
        monitor = self._monitors.get(integer(what))
        if monitor is None:
            return
        if not monitor.awaited:
            self._poke(monitor)
            return
        if self._home.let_go(self):
            self.break_off("it did not answer")
            return
        self._end_monitor(monitor.asked.token)
        op = monitor.asked.operation
        self._home.done(op, OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, _NO_RESPONSE, monitor.began)
        self.break_off("it did not answer", told=op.interval_ms > 0)


def _read_address(op: Operation, name: str) -> tuple[str, int]:
    """Return the address and port in a connection's parameters. The address defaults to the node name."""
    given = op.parameters
    return address_in(given) or name, max(0, integer(given.get("port")))
