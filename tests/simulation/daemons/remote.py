"""A simulated controller's TCP connection to the remote node, in place of `crmd/connections/remotes.py`."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.controller import Controller
from hashell.stack.effects import Effect
from tests.simulation.daemons.process import nothing

if TYPE_CHECKING:
    from tests.simulation.daemons.process import Action, Process

Event = Callable[[Controller, float], list[Effect]]

_REPLY_TIMEOUT = 10.0
_FIRST_RETRANSMISSION, _LONGEST_RETRANSMISSION = 0.2, 3.2


class RemoteSocket:
    """One connection. Segments that a partition holds up arrive in order, at the first retransmission after it."""

    def __init__(self, process: Process, asked: fx.ConnectRemote) -> None:
        assert process.world.remote is not None
        self._process, self.node, self._remote = process, process.node, process.world.remote
        self._number = asked.number
        self._is_closed = self._is_accepted = self._was_open_at_exit = False
        self._segments: deque[Action] = deque()
        self._transmit(self._connect)
        self.node.after(asked.seconds, self._time_out_connect)

    @property
    def is_open(self) -> bool:
        return self._process.alive and not self._is_closed

    @property
    def is_left_behind(self) -> bool:
        """Whether its node is down after an orderly stop that did not stop the connection."""
        return self._was_open_at_exit and not self.node.up and self.node.has_completed_stop

    def _connect(self) -> None:
        if self.is_open:
            self._is_accepted = True
            self._remote.accept(self)
            uptime = self.node.world.now - self._remote.started
            self._deliver(lambda core, now: core.remote_connected(self._remote.name, self._number, uptime, "", now))

    def _time_out_connect(self) -> None:
        if not self._is_accepted:
            self._fail(lambda core, now: core.remote_refused(self._remote.name, self._number, "timeout", False, now))

    def poke(self) -> None:
        self._send(lambda: self.reply(lambda core, now: core.remote_poked(self._remote.name, now)))

    def request(self, order: fx.ExecutorEffect) -> None:
        segment = self._send(lambda: self._remote.execute(self, order))
        self.node.after(_REPLY_TIMEOUT, lambda: self._lose() if segment in self._segments else None)

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._was_open_at_exit = not self._process.alive
            self._send(lambda: self._remote.disconnect(self))

    def reply(self, event: Event) -> None:
        self._transmit(lambda: self._deliver(event))

    def reset(self) -> None:
        self._transmit(self._lose)

    def retransmit(self) -> None:
        """Send the delayed segments now, as the next retransmission would."""
        self._flush(_FIRST_RETRANSMISSION)

    def time_out(self) -> None:
        """End the connection now, as the timeout of an unanswered request does."""
        self._lose()

    def _lose(self) -> None:
        self._fail(lambda core, now: core.remote_lost(self._remote.name, self._number, "connection reset", now))

    def _fail(self, event: Event) -> None:
        def close_and_report(core: Controller, now: float) -> list[Effect]:
            self.close()
            return event(core, now)

        self._deliver(close_and_report)

    def _deliver(self, event: Event) -> None:
        process = self._process
        process.receive("remote", lambda: process.perform(event(process.core, process.now())) if self.is_open else None)

    def _send(self, action: Action) -> Action:
        booted = self.node.started

        def segment() -> None:
            if self not in self._remote.sockets:
                self.reset()
            elif self.node.up and self.node.started == booted:
                action()

        self._transmit(segment)
        return segment

    def _transmit(self, segment: Action) -> None:
        self._segments.append(segment)
        if len(self._segments) == 1:
            self.node.after(self.node.world.latency(), lambda: self._flush(_FIRST_RETRANSMISSION))

    def _flush(self, backoff: float) -> None:
        if not self._remote.is_reachable_from(self.node):
            self.node.after(backoff, lambda: self._flush(min(2 * backoff, _LONGEST_RETRANSMISSION)))
            return
        while self._segments:
            self._segments[0]()
            self._segments.popleft()


class RemoteLink:
    """Performs one controller process's effects on the remote node."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self.socket: RemoteSocket | None = None
        process.actions |= {
            fx.ConnectRemote: self._connect,
            fx.DisconnectRemote: lambda _asked: self.close(),
            fx.PokeRemote: lambda _asked: self.socket and self.socket.poke(),
            fx.OnRemote: lambda asked: self.socket and self.socket.request(asked.order),
            fx.CheckRemotePort: self._check_port,
            fx.SendWatchdogTimeout: nothing,
        }

    def _connect(self, asked: fx.ConnectRemote) -> None:
        self.close()
        self.socket = RemoteSocket(self._process, asked)

    def close(self) -> None:
        if self.socket is not None:
            self.socket.close()
        self.socket = None

    def _check_port(self, asked: fx.CheckRemotePort) -> None:
        process = self._process
        listens = process.world.remote.is_reachable_from(process.node)
        process.receive(
            "remote",
            lambda: process.perform(process.core.remote_listens(asked.node, asked.number, listens, process.now())),
        )
