"""One connection to a remote node as the resource that it is: what is done with it, one thing after the other.

Rules: docs/reference/remote.md 5.1 (actions) and 5.4 (another node takes the connection over). A connection that ends
unasked ends everything that waits for it at once, for nobody else would say that it is over.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto
from typing import Protocol

from hashell.model.agentcodes import ExecStatus, OcfCode
from hashell.model.nodekinds import address_in
from hashell.model.operation import Operation
from hashell.model.values import integer
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import (
    CancelOperation,
    ConnectRemote,
    DisconnectRemote,
    ExecuteOperation,
    LookForRemote,
    PokeRemote,
)
from hashell.stack.crmd.executor.history import CONTAINER
from hashell.stack.effects import CancelTimer, SetTimer

#: Prefix of the timers of connections. The node's name follows, and what is to be done.
TIMER = "remote:"
_AGAIN, _LEFT, _LOOK = "again", "left", "look"
#: Seconds that one attempt to connect may take, until the next one, and that must remain for another.
_ATTEMPT, _PAUSE, _WORTH_IT = 10.0, 1.0, 3.0
#: Seconds until it is looked again whether a node is there that could not be reached: at first, and at most.
_LOOKS = 2.0, 30.0
#: Seconds after which a remote node has told that another cluster node has connected.
_TAKEN_OVER = 5.0
_INACTIVE = "Remote connection inactive"
_LOST = "Lost connection to remote executor"
_SILENT = "Remote executor did not respond"


class Phase(Enum):
    """What there is of a connection; MOVED is one that another cluster node has taken over."""

    DOWN = auto()
    CONNECTING = auto()
    UP = auto()
    MOVED = auto()


class Trace(Enum):
    """What the CIB knows of the connection to a node."""

    NONE = auto()
    HISTORY = auto()  #: it is not configured any more, but was not cleaned up after
    CONFIGURED = auto()


class Home(Protocol):
    """Whoever has the connection."""

    def done(self, op: Operation, rc: int, status: int, reason: str, began: float) -> None:
        """An operation on the connection has ended, or a recurring one has another result than before."""

    def came(self, connection: Connection, uptime: float, start_state: str, *, moved: bool) -> None:
        """It is up; `ready()` is to be called when the cluster knows. `moved`: what runs there is known."""

    def went(self, connection: Connection, place: str) -> None:
        """It was ended by order, and nobody else has it. `place`: where it was up until then, '' for nowhere."""

    def look_for_services(self, name: str, found: Callable[[bool], None]) -> None:
        """Find out whether anything is known to run on the node, though nobody is connected."""

    def try_again(self) -> None:
        """Have the cluster decide anew, though all is as it was ordered."""

    def dismiss(self, connection: Connection) -> None:
        """Have all services leave the node, and the connection closed then."""

    def no_machine(self, connection: Connection) -> None:
        """There is no machine of its own behind it."""

    def look_for(self, name: str, found: Callable[[Trace], None]) -> None:
        """Find out what there is of another node, which seems to be where this one is looked for."""

    def follows(self, connection: Connection, name: str) -> None:
        """It cannot be made before the other node, which is not configured any more, is gone."""

    def failed(self, connection: Connection, reason: str) -> None:
        """It has ended unasked, and nothing that was ordered has failed by that."""

    def answers_again(self, connection: Connection) -> None:
        """It was away, and can be reached now."""

    def let_go(self, connection: Connection) -> bool:
        """Whether it may end unasked, as the cluster is to touch nothing there."""

    def put_down(self, connection: Connection) -> None:
        """It has ended so: have it stopped, which is no failure."""

    def dropped(self, connection: Connection) -> None:
        """Nothing that was asked for over it will be answered."""


@dataclass(slots=True)
class _Monitor:
    asked: ExecuteOperation
    began: float
    awaited: bool = True  #: the node was poked and has not answered


class Connection:
    """See the module."""

    def __init__(self, context: Context, name: str, home: Home) -> None:
        self.ctx = context
        self.name = name
        self.phase = Phase.DOWN
        self.since = 0.0  #: when it came up, here or where it was taken over from
        self.is_guest = False  #: its machine is a resource itself
        self._home = home
        self._address, self._port = "", 0
        self._wanted = "", 0  #: address and port by the last order
        self._number = 0  #: of the last attempt to connect: news of an earlier one mean nothing
        self._queue: deque[ExecuteOperation] = deque()
        self._current: ExecuteOperation | None = None
        self._began = 0.0
        self._monitors: dict[int, _Monitor] = {}
        self._may_move = False  #: another cluster node is about to connect
        self.leaves = False  #: the node itself wants to stop
        self._pause = 0.0  #: until it is looked again whether the node is there; 0 while nobody has found it absent
        self._former = False  #: it leads to the machine that had the node's name before, until its services have left

    # -- what is ordered -------------------------------------------------------------------------------------

    def execute(self, asked: ExecuteOperation) -> None:
        """Do it when all that was asked for before is done."""
        self._queue.append(asked)
        self._advance()

    def cancel(self, asked: CancelOperation) -> None:
        """End a recurring monitor, also one whose turn has not come."""

        def meant(other: ExecuteOperation) -> bool:
            return (other.operation.action, other.operation.interval_ms) == (asked.action, asked.interval_ms)

        self._queue = deque(other for other in self._queue if not meant(other))
        for token in [token for token, monitor in self._monitors.items() if meant(monitor.asked)]:
            self._end_monitor(token)
        self._advance()

    def forget_monitors(self) -> None:
        """The history of the resource was cleaned up. The connection stays, and the next probe finds it."""
        for token in list(self._monitors):
            self._end_monitor(token)
        if self.phase is Phase.DOWN:
            self._number += 1  # nobody waits for the node any more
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
        if op.action in ("start", "migrate_from"):
            if self.phase is Phase.UP:
                self.ctx.emit(DisconnectRemote(self.name))
                self._home.dropped(self)
            self._address, self._port = self._wanted = _place_of(op, self.name)
            self.is_guest = CONTAINER in op.parameters
            self.leaves, self._pause = False, 0.0
            self._choose_machine(op)
        elif op.action == "monitor" and self.phase is Phase.UP:
            self._monitors[asked.token] = monitor = _Monitor(asked, self.ctx.now)
            self._poke(monitor)
        elif op.action == "monitor" and op.interval_ms and op.target_rc != OcfCode.NOT_RUNNING:
            # It was ordered while the connection was up. That it is not running would pass for an orderly end.
            self._end(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, _LOST)
        elif op.action == "monitor":
            self._end(OcfCode.NOT_RUNNING, reason=_INACTIVE)
        elif op.action == "stop" and self.phase is Phase.UP and self._may_move:
            # Whoever connects there is told to us by the node itself, and that may still be on its way.
            self.ctx.emit(SetTimer(self._timer(_LEFT), min(op.timeout_ms / 2000, _TAKEN_OVER)))
        elif op.action == "stop":
            self._leave()
        elif op.action in ("migrate_to", "reload", "reload-agent"):
            self._may_move = op.action == "migrate_to" or self._may_move
            self._end(OcfCode.OK)
        else:
            self._end(OcfCode.UNIMPLEMENTED, ExecStatus.NOT_SUPPORTED)

    def _end(self, rc: int, status: int = ExecStatus.DONE, reason: str = "") -> None:
        """What is being done has ended."""
        asked, self._current = self._current, None
        if asked is not None:
            self._home.done(asked.operation, rc, status, reason, self._began)

    def _rest(self) -> float:
        """Seconds that are left for what is being done."""
        assert self._current is not None
        return self._began + self._current.operation.timeout_ms / 1000 - self.ctx.now

    # -- beginning and end -----------------------------------------------------------------------------------

    @property
    def place(self) -> str:
        """Where the node is looked for; port 0 is the usual one."""
        return f"{self._address} port {self._port}"

    def _choose_machine(self, op: Operation) -> None:
        """Connect to where the node was last, when it has another address now and its services did not leave before.

        Nobody would look after them there any more, and they would be started a second time at the new address. The
        machine of a guest is a resource itself, and has ended.
        """
        known = self.ctx.remote(self.name)
        last, self._former = known.place if known is not None else "", False
        if last in ("", self.place) or self.is_guest:
            self._connect()
            return
        self._number += 1
        self.phase, number = Phase.CONNECTING, self._number

        def go(busy: bool) -> None:
            if number != self._number or self.phase is not Phase.CONNECTING or self._current is None:
                return
            if busy or op.action == "migrate_from":
                self.ctx.log(
                    "warning", f"{self.name} has services at {last}: these are stopped before it is {self.place}"
                )
                self._former = True
                address, _, port = last.rpartition(" port ")
                self._address, self._port = address, integer(port)
            self._connect()

        self._home.look_for_services(self.name, go)

    def _connect(self) -> None:
        """Connect, unless what follows from that would harm another node."""
        self._number += 1
        self.phase = Phase.CONNECTING
        if self.ctx.peers.get(self.name) is not None:
            self._object("a member of the cluster has the same name")
            return
        number, other = self._number, self.ctx.remotes.at(self.place)
        if other and other.lower() != self.name.lower():
            self._home.look_for(other, lambda trace: self._meet(number, other, trace))
        else:
            self._open()

    def _object(self, reason: str) -> None:
        self.ctx.log("error", f"{self.name} is not connected: {reason}")
        self.phase = Phase.DOWN
        self._home.no_machine(self)
        self._end(OcfCode.INVALID_PARAM, ExecStatus.ERROR, reason)

    def _meet(self, number: int, other: str, trace: Trace) -> None:
        """There is, or was, another node at the same place."""
        if number != self._number or self.phase is not Phase.CONNECTING or self._current is None:
            return
        if trace is Trace.NONE or self.ctx.remotes.at(self.place) != other:
            self._open()
        else:
            if trace is Trace.HISTORY:
                self._home.follows(self, other)
            self._object(f"{other} has the same address and port")
            self._advance()

    def _open(self) -> None:
        seconds = max(_PAUSE, min(_ATTEMPT, self._rest()))
        self.ctx.emit(ConnectRemote(self.name, self._number, self._address, self._port, seconds))

    def connected(self, number: int, uptime: float, start_state: str) -> None:
        """The remote node has taken us."""
        if number != self._number or self.phase is not Phase.CONNECTING or self._current is None:
            return
        known, taken_over = self.ctx.remote(self.name), self._current.operation.action == "migrate_from"
        self.phase, self._may_move = Phase.UP, False
        self.since = known.came if taken_over and known is not None else self.ctx.now
        moved = self._former or taken_over
        self._home.came(self, uptime, start_state, moved=moved)

    def ready(self) -> None:
        """All that a new connection has to bring about is ordered."""
        if self.phase is Phase.UP:
            self._end(OcfCode.OK)
            if self._former:
                self._look()
            self._advance()

    def refused(self, number: int, reason: str, *, hopeless: bool) -> None:
        """An attempt to connect has failed; another would too if it is `hopeless`."""
        if number != self._number or self.phase is not Phase.CONNECTING:
            return
        if not hopeless and self._rest() > _WORTH_IT:
            self.ctx.emit(SetTimer(self._timer(_AGAIN), _PAUSE))
            return
        self.phase = Phase.DOWN
        if hopeless:
            self._end(OcfCode.INVALID_PARAM, ExecStatus.ERROR, reason)
        else:
            self._end(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, reason)
            if not self.is_guest:  # whose machine is started anew
                self._look()
        self._advance()

    @property
    def _waits(self) -> bool:
        """Whether somebody has to come before the connection can be made where it is to be."""
        return self.phase is Phase.DOWN or (self.phase is Phase.UP and self._former)

    def _look(self) -> None:
        address, port = self._wanted if self.phase is Phase.UP else (self._address, self._port)
        self.ctx.emit(LookForRemote(self.name, self._number, address, port))

    def listens(self, number: int, listens: bool) -> None:
        """Whether anybody is there, after the node has left or could not be reached.

        Nothing else would have the cluster try again. Who is there all the time has refused us, and would do so again;
        but one that has left takes nobody before it has begun anew.
        """
        if number != self._number or not self._waits:
            return
        if not listens:
            first, last = _LOOKS
            self._pause = min(2 * self._pause, last) or first
            self.ctx.emit(SetTimer(self._timer(_LOOK), self._pause))
        elif self.phase is Phase.UP:
            self._home.dismiss(self)
        elif self._pause or self.leaves:
            self._home.answers_again(self)

    def _leave(self) -> None:
        """Stop: nothing that was asked for counts any more."""
        moved = self.phase is Phase.MOVED
        # Services go on at the former machine while it cannot be reached. Once it was, it has had its time.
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
            self._home.went(self, place)
        if self._former:
            self._home.try_again()
        if self.leaves:
            self._look()
        self._end(OcfCode.OK)

    def taken_over(self) -> None:
        """The remote node says that somebody else has connected."""
        if self.phase is not Phase.UP:
            return
        if not self._may_move:
            self.break_off("somebody else has connected to it")
            return
        self.phase = Phase.MOVED
        if self._current is not None and self._current.operation.action == "stop":
            self.ctx.emit(CancelTimer(self._timer(_LEFT)))
            self._leave()
            self._advance()

    def lost(self, number: int, reason: str) -> None:
        """The connection has ended unasked."""
        if number == self._number and self.phase in (Phase.UP, Phase.MOVED):
            self._break(reason)

    def break_off(self, reason: str, *, told: bool = False) -> None:
        """End the connection, as it is of no use any more; `told` when a monitor has failed for that already."""
        if self.phase is Phase.UP:
            self.ctx.emit(DisconnectRemote(self.name))
            self._break(reason, told=told)

    def _break(self, reason: str, *, told: bool = False) -> None:
        begun = self._current.operation.action if self._current is not None else ""
        says_so = begun in ("start", "migrate_from", "stop")  # whoever waits for that hears of the end by its result
        if self.phase is Phase.UP and not says_so and self._home.let_go(self):
            self._go(reason)
            return
        # Without a failure the scheduler would go on as if the node were there.
        told = told or self.phase is not Phase.UP or says_so
        if self.phase is Phase.UP:
            self.ctx.log("warning", f"lost the connection to {self.name}: {reason}")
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
            self._leave()
        else:
            self._end(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, _LOST)
        self._advance()

    def _go(self, reason: str) -> None:
        """The connection has ended, and nobody minds."""
        self.ctx.log("notice", f"{self.name} is disconnected in maintenance mode: {reason}")
        self.phase = Phase.DOWN
        asked = self._current
        for token in list(self._monitors):
            self._end_monitor(token)
        if asked is not None:
            self._current = asked  # a transition may wait for it
            self._end(OcfCode.OK if asked.operation.interval_ms else OcfCode.NOT_RUNNING)
        self._home.put_down(self)
        self._advance()

    # -- monitoring ------------------------------------------------------------------------------------------

    def _poke(self, monitor: _Monitor) -> None:
        monitor.awaited, monitor.began = True, self.ctx.now
        seconds = monitor.asked.operation.timeout_ms / 1000 or _ATTEMPT
        self.ctx.emit(SetTimer(self._timer(str(monitor.asked.token)), seconds))
        self.ctx.emit(PokeRemote(self.name))

    def poked(self) -> None:
        """The node has answered."""
        for token, monitor in list(self._monitors.items()):
            if not monitor.awaited:
                continue
            monitor.awaited = False
            interval = monitor.asked.operation.interval_ms
            if interval:
                # Counted from the question: each slow answer would make the next monitor late.
                taken = min(self.ctx.now - monitor.began, interval / 2000)
                self.ctx.emit(SetTimer(self._timer(str(token)), interval / 1000 - taken))
            else:
                del self._monitors[token]
                self.ctx.emit(CancelTimer(self._timer(str(token))))
            if self._current is not None and self._current.token == token:
                self._end(OcfCode.OK)  # of a recurring one only the first good result is told
        self._advance()

    # -- time ------------------------------------------------------------------------------------------------

    def timer(self, what: str) -> None:
        """A timer of this connection has run out."""
        if what == _AGAIN:
            if self._current is not None and self.phase is Phase.CONNECTING:
                self._connect()
            return
        if what == _LOOK:
            if self._waits:
                self._look()
            return
        if what == _LEFT:
            self._leave()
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
        self._home.done(op, OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, _SILENT, monitor.began)
        self.break_off("it did not answer", told=op.interval_ms > 0)


def _place_of(op: Operation, name: str) -> tuple[str, int]:
    """Address and port of a node in the parameters of its connection; without an address its name is one."""
    given = op.parameters
    return address_in(given) or name, max(0, integer(given.get("port")))
