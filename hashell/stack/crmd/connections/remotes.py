"""The controller's network connections to Pacemaker Remote nodes (docs/protocols/remote.md 2).

Each has its own request queue, so none blocks another or the controller. A connection is closed if a request times out,
because the request's outcome is then unknown.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import os
from collections.abc import Callable
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.operation import Operation
from hashell.model.values.durations import milliseconds
from hashell.model.values.scalars import integer, integer_of
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections.executor import send_to_executor
from hashell.stack.crmd.connections.remote_relay import RemoteRelay
from hashell.stack.crmd.connections.request_queue import Worker
from hashell.stack.wire.lrmd.client import ExecutorCalls, LrmdError
from hashell.stack.wire.lrmd.messages import command, read_result, registration
from hashell.stack.wire.remote.connection import CONNECT_ERRORS, PORT, RemoteStream, RemoteUnreachable
from hashell.stack.wire.remote.credentials import read_credentials
from hashell.stack.wire.remote.messages import PROXY, REPLY, REQUEST, kind_of, number_of, to_remote, with_remote_header

log = logging.getLogger(__name__)

# Reply timeout in seconds. A remote node acknowledges requests at once and reports results later.
_REPLY_TIMEOUT = 10.0


@dataclass(frozen=True)
class RemoteCallbacks:
    """The callbacks that notify the controller of events on its connections to Pacemaker Remote nodes.

    The first argument is the remote node's name. For `order_refused` and `order_cancelled`, it is the number that
    identifies the executor request.
    """

    connected: Callable[[str, int, float, str], None]
    refused: Callable[[str, int, str, bool], None]
    listens: Callable[[str, int, bool], None]
    lost: Callable[[str, int, str], None]
    poked: Callable[[str], None]
    taken_over: Callable[[str], None]
    wants_to_stop: Callable[[str], None]
    result: Callable[[str, Operation], None]
    order_refused: Callable[[int, int, str], None]
    order_cancelled: Callable[[int, int], None]


@dataclass(frozen=True)
class _Shared:
    """The settings, callbacks and request id counter shared by the controller's Pacemaker Remote connections."""

    settings: NodeSettings
    news: RemoteCallbacks
    token: Callable[[], float]
    numbers: itertools.count[int] = field(default_factory=lambda: itertools.count(1))
    tasks: BackgroundTasks = field(default_factory=lambda: BackgroundTasks(vital=True))

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, **self.settings.env}

    def port(self, given: int) -> int:
        """Return the TCP port for a Pacemaker Remote connection: `given`, else PCMK_remote_port, else the default."""
        return given or integer(self.environment.get("PCMK_remote_port")) or PORT


class _Link(ExecutorCalls):
    """The controller's TLS connection to the executor of one Pacemaker Remote node.

    `number` is passed to the callbacks, to distinguish this connection from earlier attempts to reach the same node.
    """

    def __init__(self, shared: _Shared, node: str, number: int) -> None:
        self.node, self.number = node, number
        self.worker = Worker()
        self.relay = RemoteRelay(shared.settings, node, self.send)
        self._shared, self._news = shared, shared.news
        self._stream: RemoteStream | None = None
        self._answers: dict[int, asyncio.Future[etree._Element]] = {}
        self._registered = self._ended = False

    async def open(self, asked: fx.ConnectRemote) -> None:
        """Connect and register with the remote node, and report the outcome through the callbacks."""
        port = self._shared.port(asked.port)
        try:
            async with asyncio.timeout(asked.seconds):
                credentials = read_credentials(self._shared.environment)
                self._stream = await RemoteStream.connect(
                    asked.address,
                    port,
                    credentials,
                    timeout=asked.seconds,
                    on_message=self._handle_message,
                    on_closed=self._closed,
                )
                hello = registration(f"pacemaker-remote-{asked.address}:{port}")
                hello.set("lrmd_is_ipc_provider", "true")
                answer = await self.request(hello)
        except HashellError as error:
            fault = error.diagnostics[0]
            self._refuse(f"{fault.text()}; {fault.remedy()}", hopeless=not isinstance(fault, RemoteUnreachable))
        except TimeoutError:
            self._refuse(f"{asked.address} port {port} does not answer", hopeless=False)
        except LrmdError as error:
            self._refuse(str(error), hopeless=False)
        else:
            if integer_of(answer, "lrmd_rc") or not answer.get("lrmd_clientid"):
                self._refuse(f"{asked.address} port {port} is not a compatible remote node", hopeless=True)
            elif not self._ended:
                self._registered = True
                start_state = answer.get("node_start_state") or ""
                self._news.connected(self.node, self.number, integer_of(answer, "uptime", -1), start_state)

    def _refuse(self, reason: str, *, hopeless: bool) -> None:
        if not self._ended:
            self.close()
            self._news.refused(self.node, self.number, reason, hopeless)

    def close(self) -> None:
        """Close the connection to the remote node, and cancel the requests that await its reply.

        Programs on that node that reach the cluster's daemons through this connection are disconnected.
        """
        if not self._ended:
            self._shared.tasks.start(self.relay.close())
        self._ended = True
        self.worker.stop()
        if self._stream is not None:
            self._stream.close()
        for waiting in self._answers.values():
            waiting.cancel()
        self._answers.clear()

    def _closed(self, reason: str) -> None:
        if not self._registered:
            self._refuse(reason, hopeless=False)
        elif not self._ended:
            self.close()
            self._news.lost(self.node, self.number, reason)

    # -- requests ----------------------------------------------------------------------------------------------

    def send(self, element: etree._Element) -> int:
        """Send a request to the remote node and return the request id."""
        number = next(self._shared.numbers)
        if self._stream is not None:
            self._stream.send(with_remote_header(element, REQUEST, number))
        return number

    async def request(self, element: etree._Element) -> etree._Element:
        waiting: asyncio.Future[etree._Element] = asyncio.get_running_loop().create_future()
        number = self.send(element)
        self._answers[number] = waiting
        seconds = _REPLY_TIMEOUT + self._shared.token()
        try:
            async with asyncio.timeout(seconds):
                return await waiting
        except TimeoutError:
            self._closed(f"no answer to a request within {seconds:g} s")
            raise
        finally:
            self._answers.pop(number, None)

    def poke(self) -> None:
        """Send a keepalive to the remote node immediately, without waiting for queued requests."""
        self.send(command("lrmd_rsc_poke", 0, "lrmd_rsc")[0])

    # -- incoming messages -------------------------------------------------------------------------------------

    def _handle_message(self, element: etree._Element) -> None:
        op = element.get("lrmd_op")
        if kind_of(element) == REPLY:
            waiting = self._answers.get(number_of(element))
            if waiting is not None and not waiting.done():
                waiting.set_result(element)
        elif element.tag == PROXY:
            if element.get("lrmd_ipc_op") == "shutdown_req":
                self._news.wants_to_stop(self.node)
            else:
                self.relay.heard(element)
        elif op == "lrmd_rsc_poke":
            self._news.poked(self.node)
        elif op == "lrmd_rsc_new_client":
            self._news.taken_over(self.node)
        elif (done := read_result(element)) is not None:
            self._news.result(self.node, done)


class RemoteConnections:
    """Manages the controller's connections to Pacemaker Remote nodes, and sends requests over them.

    `token()` returns the token timeout in seconds. A remote node may pause for that long, like a cluster node.
    """

    def __init__(self, settings: NodeSettings, news: RemoteCallbacks, token: Callable[[], float] = lambda: 0.0) -> None:
        self._shared = _Shared(settings, news, token)
        self._links: dict[str, _Link] = {}

    def connect(self, effect: fx.ConnectRemote) -> None:
        self.disconnect(fx.DisconnectRemote(effect.node))
        link = self._links[effect.node] = _Link(self._shared, effect.node, effect.number)
        self._shared.tasks.start(link.open(effect))

    def disconnect(self, effect: fx.DisconnectRemote) -> None:
        if link := self._links.pop(effect.node, None):
            link.close()

    def poke(self, effect: fx.PokeRemote) -> None:
        if link := self._links.get(effect.node):
            link.poke()

    def look(self, effect: fx.CheckRemotePort) -> None:
        self._shared.tasks.start(self._look(effect))

    async def _look(self, effect: fx.CheckRemotePort) -> None:
        """Check whether a remote node's TCP port is open, and report the result through the callbacks.

        The check does not authenticate, because the remote node would then drop its current cluster connection.
        """
        try:
            async with asyncio.timeout(_REPLY_TIMEOUT):
                _, writer = await asyncio.open_connection(effect.address, self._shared.port(effect.port))
            writer.close()
            listens = True
        except CONNECT_ERRORS:
            listens = False
        self._shared.news.listens(effect.node, effect.number, listens)

    def send_watchdog_timeout(self, effect: fx.SendWatchdogTimeout) -> None:
        if link := self._links.get(effect.node):
            own = milliseconds(self._shared.environment.get("SBD_WATCHDOG_TIMEOUT")) or 0
            timeout = f"{2 * own}ms" if effect.timeout.startswith("-") else effect.timeout
            link.send(command("lrmd_check", 0, "lrmd_op", lrmd_watchdog=timeout)[0])

    def answer_stop(self, effect: fx.AnswerRemoteStop) -> None:
        if link := self._links.get(effect.node):
            link.send(to_remote("shutdown_ack" if effect.wait else "shutdown_nack"))

    def do(self, effect: fx.OnRemote) -> None:
        """Queue a request for a remote node's executor, or drop it if the node is not connected.

        The controller's state machine handles lost connections separately.
        """
        if link := self._links.get(effect.node):
            news = self._shared.news
            link.worker.put(lambda: send_to_executor(link, effect.order, news.order_refused, news.order_cancelled))

    async def close(self) -> None:
        for link in self._links.values():
            link.close()
            await link.relay.close()
        await self._shared.tasks.cancel()
