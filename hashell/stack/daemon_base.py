"""The base class that connects a daemon's sans-I/O core to clients, peers and timers.

A core's input methods return effects, which `Daemon` executes in order. It also tracks clients and their pending
requests, holds the peer link, and handles shutdown. A subclass creates its core and registers an action for each of its
own effects.
"""

from __future__ import annotations

import asyncio
import logging
import resource
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from contextlib import AsyncExitStack
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, ClassVar, Generic, Protocol, TypeVar, cast

from lxml import etree

from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.core_inbox import Core, CoreInbox, Input, Started
from hashell.stack.effects import (
    AckClient,
    CancelTimer,
    Effect,
    Exit,
    LogLine,
    ReplyClient,
    SendEvent,
    SendPeer,
    SetTimer,
)
from hashell.stack.internal_errors import guard_core
from hashell.stack.process_setup import log_level
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request, refuse_with_ack
from hashell.stack.wire.pacemaker.unix_accounts import create_user_quotas

if TYPE_CHECKING:
    from hashell.stack.wire.cib.client import CibClient
    from hashell.stack.wire.peers.cpg_connection import ClusterLink
    from hashell.stack.wire.peers.peer_cache import Peer


class Part(Protocol):
    """A component that a daemon must close when it exits."""

    def close(self) -> Coroutine[Any, Any, None]: ...


# Connection timeout for a CIB manager that is starting, and the pause before a retry.
_CIB_SECONDS, _CIB_AGAIN_SECONDS = 10.0, 1.0

Owned = TypeVar("Owned", bound=Part)


class TimerTable:
    """Runs the named timers of a daemon's state machine on the asyncio loop, calling `fire(name)` on expiry."""

    def __init__(self, fire: Callable[[str], None]) -> None:
        self._fire = fire
        self._handles: dict[str, asyncio.TimerHandle] = {}

    def set(self, name: str, seconds: float) -> None:
        self.cancel(name)
        self._handles[name] = asyncio.get_running_loop().call_later(seconds, self._expire, name)

    def cancel(self, name: str) -> None:
        handle = self._handles.pop(name, None)
        if handle:
            handle.cancel()

    def cancel_all(self) -> None:
        for name in list(self._handles):
            self.cancel(name)

    def _expire(self, name: str) -> None:
        self._handles.pop(name, None)
        self._fire(name)


class Daemon(Generic[Core]):
    """Base class of the daemons, which connects an I/O-free state machine (core) to peers, clients and timers.

    In `__init__`, a subclass calls `join` for a process group, `serve` for IPC services and `own` for components to
    close on exit. It adds a handler to `actions` for each kind of I/O that its core requests. `run` then runs the
    daemon.

    Start-up has two steps. `start_core` opens the connections that the core needs and starts it. `start_serving` then
    accepts clients. Events reach the core only through `deliver`, which holds them during the first step.

    The methods `timer`, `message`, `request` and `closed` deliver events, and may be overridden. `clock()` supplies the
    time of each event.
    """

    # Extra attributes of every acknowledgement.
    acknowledgement: ClassVar[Mapping[str, str]] = MappingProxyType({})
    # Exit code if a stop is requested before startup has finished.
    stopped_early: ClassVar[int] = ExitCode.OK

    def __init__(
        self, settings: NodeSettings, stop: asyncio.Event, name: str, clock: Callable[[], Any] = time.time
    ) -> None:
        self.settings = settings
        self.stop = stop
        self.log = logging.getLogger(name)
        self.now = clock
        self.ended: asyncio.Future[int] = asyncio.get_running_loop().create_future()  # resolves to the exit code
        self.timers = TimerTable(self.timer)
        self.tasks = BackgroundTasks(lambda: self.end(ExitCode.SOFTWARE), vital=True)
        self.clients: dict[str, Client] = {}
        self.servers: list[PacemakerServer] = []
        self.cib: CibClient | None = None  #: while `keep_cib` is connected
        self.actions: dict[type[Effect], Callable[[Any], object]] = {
            SetTimer: lambda effect: self.timers.set(effect.name, effect.seconds),
            CancelTimer: lambda effect: self.timers.cancel(effect.name),
            LogLine: lambda effect: self.log.log(log_level(effect.level), "%s", effect.text, extra=effect.extra),
            ReplyClient: self._reply,
            AckClient: self._acknowledge,
            SendEvent: self._send_event,
            Exit: lambda effect: self.end(effect.code),
        }
        self._inbox: CoreInbox[Core] = CoreInbox(self.perform)
        self._waiting: dict[str, dict[int, Request]] = {}  #: requests without an answer, by client
        self._parts = AsyncExitStack()
        self._closing = False

    # -- subclass interface ----------------------------------------------------------------------------------

    async def start_core(self) -> Started[Core] | None:
        """Open the connections that the core needs, then create and start it. Raises HashellError.

        Return None if the daemon has no core, or has called `end`.
        """
        return None

    async def start_serving(self) -> None:
        """Start serving clients and running background tasks, after the core has started. Raises HashellError."""
        await self.listen()

    def shutdown(self) -> None:
        """Handle a request to stop the daemon by exiting. A subclass may override this to finish its work first."""
        self.end(ExitCode.OK)

    def own(self, part: Owned) -> Owned:
        """Register a component to be closed when the daemon exits, and return it.

        Components are closed in reverse order of registration.
        """
        self._parts.push_async_callback(part.close)
        return part

    def join(self, group: str, **options: Any) -> ClusterLink:
        """Return a link to the daemon's peers in a process group, which the subclass's `start_core` must connect.

        The options are passed to `ClusterLink`.
        """
        from hashell.stack.wire.peers.cpg_connection import ClusterLink  # a remote node has no peers

        link = ClusterLink(
            self.settings, group, on_message=self.message, on_peers=self.peers, on_lost=self.link_lost, **options
        )
        self.actions[SendPeer] = lambda effect: link.send(effect.element, to=effect.to, to_daemon=effect.to_daemon)
        return self.own(link)

    def serve(self, *services: str, gate: Gate) -> None:
        """Create an IPC server for each service name; `listen` opens them."""
        guests = create_user_quotas(self.settings)
        for service in services:
            server = PacemakerServer(
                self.settings,
                service,
                on_request=self._requested,
                on_connect=self._opened,
                on_close=self._closed,
                on_refused=self._refused,
                gate=gate,
                guests=guests,
            )
            self.servers.append(self.own(server))

    # -- lifecycle -------------------------------------------------------------------------------------------

    async def run(self) -> int:
        """Serve until stopped, close everything, and return the exit code. Raises HashellError."""
        starting, stopping = asyncio.ensure_future(self.start()), asyncio.ensure_future(self.stop.wait())
        ends: list[asyncio.Future[Any]] = [stopping, self.ended]
        try:
            await asyncio.wait([starting, *ends], return_when=asyncio.FIRST_COMPLETED)
            if starting.done():
                await starting
                await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
                if not self.ended.done():
                    self.shutdown()
            else:
                self.end(self.stopped_early)
            return await self.ended
        finally:
            for task in (starting, stopping):
                task.cancel()
            await asyncio.gather(starting, stopping, return_exceptions=True)
            await self.close()

    async def start(self) -> None:
        """Start the core, pass it the events that arrived meanwhile, and begin to serve. Raises HashellError."""
        if (started := await self.start_core()) is not None:
            core, effects = started
            self._inbox.open(guard_core(core), effects)
        if not self.ended.done():
            await self.start_serving()

    async def listen(self) -> None:
        """Start accepting clients. Raises HashellError if an IPC name is in use."""
        for server in self.servers:
            await server.start()

    def end(self, code: int) -> None:
        """Make the daemon exit with the given code, unless an exit code is already set."""
        if not self.ended.done():
            self.ended.set_result(int(code))

    async def close(self) -> None:
        """Cancel timers and tasks and close all components. Later effects are ignored."""
        self._closing = True
        self.timers.cancel_all()
        await self.tasks.cancel()
        await self._parts.aclose()

    async def keep_cib(
        self,
        name: str,
        connected: Callable[[], None],
        lost: Callable[[], None],
        on_diff: Callable[[etree._Element | None], None] | None = None,
    ) -> None:
        """Stay connected to the CIB manager as client `name`, reconnecting when it restarts.

        With `on_diff`, the client keeps a copy of the CIB without operation history.
        """
        from hashell.stack.wire.cib.client import CibClient, CibError  # a remote node has no CIB manager

        while True:
            gone = asyncio.Event()
            client = CibClient(self.settings, name, with_history=False, on_diff=on_diff, on_lost=gone.set)
            try:
                await client.connect(_CIB_SECONDS)
                self.cib = client
                connected()
                await gone.wait()
                lost()
            except (IpcError, CibError, TimeoutError) as error:
                self.log.info("waiting for the CIB manager: %s", error)
                await asyncio.sleep(_CIB_AGAIN_SECONDS)
            finally:
                self.cib = None
                await client.close()

    # -- the core --------------------------------------------------------------------------------------------

    @property
    def core(self) -> Core | None:
        """The daemon's I/O-free state machine once it has started, for reading its state."""
        return self._inbox.core

    def deliver(self, event: Input[Core]) -> None:
        """Pass an event to the core and perform its effects. An exception in the core is a fatal internal error.

        During start-up, `event` is called later. It must therefore not read state that the next event changes.
        """
        self._inbox.deliver(event)

    def perform(self, effects: Iterable[Effect]) -> None:
        """Execute, in order, the I/O requests (effects) that the daemon's state machine returned."""
        if self._closing:
            return
        for effect in effects:
            self.actions[type(effect)](effect)

    def timer(self, name: str) -> None:
        self.deliver(lambda core: cast(Any, core).timer(name, self.now()))

    # -- peers -----------------------------------------------------------------------------------------------

    def message(self, sender: Peer, element: etree._Element) -> None:
        """Pass a cluster message from a peer daemon, or from this daemon itself, to the daemon's state machine."""
        name = sender.name
        self.deliver(lambda core: cast(Any, core).peer_message(name, element, self.now()))

    def peers(self, members: list[Peer], joined: list[Peer], left: list[Peer]) -> None:
        """Handle peer daemons joining or leaving the process group, or a peer's node name becoming known."""

    def link_lost(self) -> None:
        """Exit because the membership daemon has gone or this daemon was dropped from its group."""
        if not self.stop.is_set():
            self.log.error("lost the connection to the membership daemon; exiting")
        self.end(ExitCode.OK if self.stop.is_set() else ExitCode.DISCONNECT)

    # -- clients ---------------------------------------------------------------------------------------------

    def opened(self, client: Client) -> None:
        """Handle a new client connection."""

    def closed(self, client: Client) -> None:
        """Notify the daemon's state machine that a client has disconnected."""
        self.deliver(lambda core: cast(Any, core).client_closed(client.id, self.now()))

    def request(self, client: Client, request: Request) -> Awaitable[None] | None:
        """Pass an authorized client request to the daemon's state machine, unless the client has disconnected."""
        if client.id in self.clients:
            self.deliver(
                lambda core: cast(Any, core).client_request(client.id, request.id, request.element, self.now())
            )
        return None

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        """Send a client the error reply for an unauthorized or invalid IPC request.

        This default acknowledges only requests that have a `crm_task` attribute. A daemon with another message format
        must override it.
        """
        refuse_with_ack(client, request, verdict)

    def _opened(self, client: Client) -> None:
        self.clients[client.id], self._waiting[client.id] = client, {}
        self.opened(client)

    def _closed(self, client: Client) -> None:
        del self.clients[client.id], self._waiting[client.id]
        self.closed(client)

    def _requested(self, client: Client, request: Request) -> Awaitable[None] | None:
        self._remember(client, request)
        return self.request(client, request)

    def _refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        self._remember(client, request)
        self.refused(client, request, verdict)

    def _remember(self, client: Client, request: Request) -> None:
        if request.wants_response and client.id in self._waiting:
            self._waiting[client.id][request.id] = request

    def _answered(self, client_id: str, request_id: int) -> tuple[Client | None, Request | None]:
        """Remove a client request from the list of unanswered ones, and return the client and the request.

        Either is None if it no longer exists.
        """
        client = self.clients.get(client_id)
        return client, self._waiting[client_id].pop(request_id, None) if client else None

    def _reply(self, effect: ReplyClient) -> None:
        client, request = self._answered(effect.client_id, effect.request_id)
        if client and request and effect.sync:
            client.respond(request, effect.element)
        elif client:
            client.event(effect.element)

    def _acknowledge(self, effect: AckClient) -> None:
        client, request = self._answered(effect.client_id, effect.request_id)
        if client and request:
            client.ack(request, effect.status, **self.acknowledgement)

    def _send_event(self, effect: SendEvent) -> None:
        client = self.clients.get(effect.client_id)
        if client:
            client.event(effect.element)


def cpu_time() -> tuple[int, int]:
    """Return this process's user CPU time as (seconds, microseconds)."""
    used = resource.getrusage(resource.RUSAGE_SELF).ru_utime
    return int(used), int(used % 1 * 1_000_000)
