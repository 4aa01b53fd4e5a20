"""A daemon process in virtual time: its core, its timers and its local clients.

Input to a frozen process is queued in order until it is thawed.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.stack.effects import (
    AckClient,
    CancelTimer,
    Effect,
    Exit,
    LogLine,
    ReplyClient,
    SendAlert,
    SendEvent,
    SetTimer,
)

if TYPE_CHECKING:
    from tests.simulation.node import Node

Action = Callable[[], None]
_NEXT = 1e-6  #: seconds between two things that one sender says
_TOLD = ("warning", "error", "critical")


def nothing(_effect: Effect) -> None:
    """Ignore an effect."""


class Timers:
    """Implements SetTimer and CancelTimer for one core, using its node's clock."""

    def __init__(self, node: Node, fire: Callable[[str], None]) -> None:
        self._node, self._fire = node, fire
        self._marks: dict[str, int] = {}
        self._mark = 0

    def set(self, asked: SetTimer) -> None:
        self._mark += 1
        self._marks[asked.name] = self._mark
        self._node.after(asked.seconds, partial(self._expire, asked.name, self._mark))

    def cancel(self, asked: CancelTimer) -> None:
        self._marks.pop(asked.name, None)

    def cancel_all(self) -> None:
        self._marks.clear()

    def _expire(self, name: str, mark: int) -> None:
        if self._marks.get(name) == mark:
            del self._marks[name]
            self._fire(name)


class Client(Protocol):
    """A client of a daemon."""

    def answer(self, element: etree._Element) -> None: ...

    def server_gone(self) -> None: ...


class Process:
    """A daemon process. `now` returns the time as its core sees it."""

    name: ClassVar[str] = ""
    on_ring: ClassVar[bool] = True

    def __init__(self, node: Node) -> None:
        self.node, self.world = node, node.world
        self.number = self.world.number()  #: its pid, and what it is called as a client
        self.alive, self.ready = True, False
        self.frozen_until = 0.0
        self.timers = Timers(node, lambda name: self.take(lambda: self.timer(name)))
        self.clients: dict[str, Client] = {}
        self.servers: list[Connection] = []  #: where it is a client itself
        self._heard: dict[object, float] = {}
        self._waiting: deque[Action] = deque()
        self.core: Any = None
        self.actions: dict[type[Effect], Callable[[Any], object]] = {
            SetTimer: self.timers.set,
            CancelTimer: self.timers.cancel,
            LogLine: self._log,
            ReplyClient: lambda effect: self._tell(effect.client_id, effect.element),
            SendEvent: lambda effect: self._tell(effect.client_id, effect.element),
            AckClient: lambda effect: self._tell(effect.client_id, etree.Element("ack", status=str(effect.status))),
            Exit: lambda effect: self.end(int(effect.code)),
            SendAlert: nothing,
        }

    # -- what a daemon says of itself ------------------------------------------------------------------------

    def start(self) -> None:
        """Connect and begin to serve."""
        self.ready = True

    def shutdown(self) -> None:
        """Handle SIGTERM."""
        self.end(0)

    def now(self) -> Any:
        return self.node.epoch

    def request(self, client: Connection, element: etree._Element) -> None:
        """Handle a client request."""
        self.perform(self.core.client_request(client.id, self.world.number(), element, self.now()))

    def opened(self, client: Connection) -> None:
        """Handle a new client."""

    def closed(self, client: Connection) -> None:
        """Handle a client's disconnect."""
        self.perform(self.core.client_closed(client.id, self.now()))

    def node_list_changed(self) -> None:
        """Handle a reload of corosync.conf that has added or removed nodes."""
        if link := getattr(self, "link", None):
            link.apply_node_list()

    def timer(self, name: str) -> None:
        self.perform(self.core.timer(name, self.now()))

    # -- life ------------------------------------------------------------------------------------------------

    def take(self, action: Action) -> None:
        """Run the action as soon as this process is not frozen."""
        if not self.alive:
            return
        if self._waiting or self.world.net.now < self.frozen_until:
            self._waiting.append(action)
        else:
            action()

    def freeze(self, seconds: float) -> None:
        """Freeze the process for so many seconds."""
        self.frozen_until = max(self.frozen_until, self.world.net.now + seconds)
        self.world.net.when(self.frozen_until, self._thaw)

    def _thaw(self) -> None:
        if self.world.net.now < self.frozen_until:
            return
        while self._waiting and self.alive:
            self._waiting.popleft()()

    def perform(self, effects: Iterable[Effect]) -> None:
        """Carry out effects in their order."""
        for effect in effects:
            if not self.alive:
                return
            self.actions[type(effect)](effect)

    def end(self, code: int) -> None:
        """End the process and notify its clients and servers."""
        if not self.alive:
            return
        self.alive = self.ready = False
        self.timers.cancel_all()
        self._waiting.clear()
        for client in list(self.clients.values()):
            client.server_gone()
        for server in self.servers:
            server.client_gone()
        self.node.ended(self, code)

    def _log(self, line: LogLine) -> None:
        if line.fault is not None:
            self.world.faults[line.fault.id] = line.fault
        if line.level in _TOLD or self.world.verbose:
            self.world.note(f"{self.node.name} {self.name}: {line.text}")

    # -- local sockets ---------------------------------------------------------------------------------------

    def receive(self, sender: object, action: Action) -> None:
        """Run the action after a delay, preserving the order per sender."""
        net = self.world.net
        when = max(self._heard.get(sender, 0.0) + _NEXT, net.now + self.world.latency())
        self._heard[sender] = when
        net.when(when, partial(self.take, action))

    def _tell(self, client_id: str, element: etree._Element) -> None:
        client = self.clients.get(client_id)
        if client is not None:
            client.answer(copy_tree(element))


class Connection:
    """A connection to a local daemon. `heard` receives replies and events, and `lost` the disconnect."""

    def __init__(self, client: Process, server: Process, heard: Callable[[etree._Element], None], lost: Action) -> None:
        self.client, self.server = client, server
        self.id = f"{client.name}-{client.world.number()}"
        self.open = True
        self._heard, self._lost = heard, lost
        server.clients[self.id] = self
        client.servers.append(self)
        server.opened(self)

    def send(self, element: etree._Element) -> None:
        if self.open:
            self.server.receive(self.id, lambda: self.server.request(self, element))

    def answer(self, element: etree._Element) -> None:
        self.client.receive(self.server.number, lambda: self._heard(element) if self.open else None)

    def server_gone(self) -> None:
        def lost() -> None:
            if self.open:
                self.open = False
                self._lost()

        self.client.receive(self.server.number, lost)

    def client_gone(self) -> None:
        self.open = False
        self.server.receive(self.id, self._closed)

    def _closed(self) -> None:
        if self.server.clients.pop(self.id, None) is not None:
            self.server.closed(self)


def connect(
    client: Process,
    name: str,
    heard: Callable[[etree._Element], None],
    lost: Action,
    connected: Callable[[Connection], None],
    again: float = 0.02,
) -> None:
    """Connect to the daemon of that name on the same node as soon as it serves."""

    def attempt() -> None:
        server = client.node.processes.get(name)
        if server is None or not server.ready:
            client.node.after(again, lambda: client.take(attempt))
            return
        connected(Connection(client, server, heard, lost))

    attempt()
