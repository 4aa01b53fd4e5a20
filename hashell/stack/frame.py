"""The frame of a daemon: what stands around its core, the same for all.

A core's inputs return effects, and the frame carries them out in their order. It brings timers back to the core, knows
the clients and which of their requests wait for an answer, holds the link to the peers, and ends the daemon. A daemon
derives from `Daemon`, makes its core, and has an action for each effect of its own.
"""

from __future__ import annotations

import asyncio
import logging
import resource
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from contextlib import AsyncExitStack
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, ClassVar, Generic, Protocol, TypeVar

from lxml import etree

from hashell.model.commandcodes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.background import BackgroundTasks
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
from hashell.stack.faults import guarded
from hashell.stack.runtime import log_level
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.verdicts import Verdict
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.server import Client, PacemakerServer, Request
from hashell.stack.wire.pacemaker.users import cluster_guests

if TYPE_CHECKING:
    from hashell.stack.wire.cib.client import CibClient
    from hashell.stack.wire.peers.cache import Peer
    from hashell.stack.wire.peers.link import ClusterLink


class Part(Protocol):
    """What a daemon has of its own and must close."""

    def close(self) -> Coroutine[Any, Any, None]: ...


#: How long a CIB manager that is just being started is waited for, and after what pause again.
_CIB_SECONDS, _CIB_AGAIN_SECONDS = 10.0, 1.0

Core = TypeVar("Core")
Owned = TypeVar("Owned", bound=Part)


class TimerTable:
    """Fulfils SetTimer and CancelTimer of one core on the running loop."""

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
    """One run of a daemon. `clock()` gives what its core takes for the time.

    In `__init__` a daemon says what it has: `join` a group of peers, `serve` clients, `own` parts that must be closed,
    and `actions` for its own effects. `run` does the rest. What comes in reaches the core as `timer`, `peer_message`,
    `client_request` and `client_closed`; a daemon that has more to do for one of them overrides the method here.
    """

    #: Attributes that every acknowledgement of the daemon has.
    acknowledgement: ClassVar[Mapping[str, str]] = MappingProxyType({})
    #: Its exit code when it is told to stop before it has started.
    stopped_early: ClassVar[int] = ExitCode.OK

    def __init__(
        self, settings: NodeSettings, stop: asyncio.Event, name: str, clock: Callable[[], Any] = time.time
    ) -> None:
        self.settings = settings
        self.stop = stop
        self.log = logging.getLogger(name)
        self.now = clock
        self.ended: asyncio.Future[int] = asyncio.get_running_loop().create_future()  #: with the exit code
        self.timers = TimerTable(self.timer)
        self.tasks = BackgroundTasks(lambda: self.end(ExitCode.SOFTWARE), vital=True)
        self.clients: dict[str, Client] = {}
        self.servers: list[PacemakerServer] = []
        self.link: ClusterLink  #: after `join`
        self.cib: CibClient  #: the connection of `keep_cib`
        self.actions: dict[type[Effect], Callable[[Any], object]] = {
            SetTimer: lambda effect: self.timers.set(effect.name, effect.seconds),
            CancelTimer: lambda effect: self.timers.cancel(effect.name),
            LogLine: lambda effect: self.log.log(
                log_level(effect.level), "%s", effect.text, extra={"event": effect.event}
            ),
            SendPeer: lambda effect: self.link.send(effect.element, to=effect.to, to_daemon=effect.to_daemon),
            ReplyClient: self._reply,
            AckClient: self._acknowledge,
            SendEvent: self._send_event,
            Exit: lambda effect: self.end(effect.code),
        }
        self._made: Core | None = None
        self._waiting: dict[str, dict[int, Request]] = {}  #: requests without an answer, by client
        self._parts = AsyncExitStack()
        self._closing = False

    # -- what a daemon says of itself ------------------------------------------------------------------------

    def make_core(self) -> Core:
        """The core; called when the first input comes, and our name is known then if there are peers."""
        raise NotImplementedError

    async def start(self) -> None:
        """Connect and begin to serve. Raises HashellError."""
        await self.listen()

    def shutdown(self) -> None:
        """Told to stop: `end` at once, or when the core has nothing left to do."""
        self.end(ExitCode.OK)

    def own(self, part: Owned) -> Owned:
        """Have the part closed at the end: the last one first."""
        self._parts.push_async_callback(part.close)
        return part

    def join(self, group: str, **options: Any) -> None:
        """Have a link to the peers in this group, with the options of `ClusterLink`; `start` connects it."""
        from hashell.stack.wire.peers.link import ClusterLink  # a remote node has no peers

        self.link = self.own(
            ClusterLink(
                self.settings, group, on_message=self.message, on_peers=self.peers, on_lost=self.link_lost, **options
            )
        )

    def serve(self, *services: str, gate: Gate) -> None:
        """Have servers with these names; `listen` opens them."""
        guests = cluster_guests(self.settings)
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

    # -- life ------------------------------------------------------------------------------------------------

    async def run(self) -> int:
        """Serve until the end is decided, then close everything; the exit code. Raises HashellError."""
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

    async def listen(self) -> None:
        """Let clients come. Raises HashellError when a name is taken."""
        for server in self.servers:
            await server.start()

    def end(self, code: int) -> None:
        """End with this exit code, unless another was decided before."""
        if not self.ended.done():
            self.ended.set_result(int(code))

    async def close(self) -> None:
        """Give up everything; what the core still asks for is not done."""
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
        """Stay connected to the CIB manager, which may be restarted under us; `name` is what we are called there."""
        from hashell.stack.wire.cib.client import CibClient, CibError  # nor a CIB manager

        while True:
            gone = asyncio.Event()
            self.cib = CibClient(self.settings, name, on_diff=on_diff, on_lost=gone.set)
            try:
                await self.cib.connect(_CIB_SECONDS)
                connected()
                await gone.wait()
                lost()
            except (IpcError, CibError, TimeoutError) as error:
                self.log.info("waiting for the CIB manager: %s", error)
                await asyncio.sleep(_CIB_AGAIN_SECONDS)
            finally:
                await self.cib.close()

    # -- the core --------------------------------------------------------------------------------------------

    @property
    def core(self) -> Core:
        """The core; an exception in it is the daemon's internal error."""
        if self._made is None:
            self._made = guarded(self.make_core())
        return self._made

    def perform(self, effects: Iterable[Effect]) -> None:
        """Carry out effects in their order."""
        if self._closing:
            return
        for effect in effects:
            self.actions[type(effect)](effect)

    def timer(self, name: str) -> None:
        core: Any = self.core
        self.perform(core.timer(name, self.now()))

    # -- peers -----------------------------------------------------------------------------------------------

    def message(self, sender: Peer, element: etree._Element) -> None:
        """A message of the group, our own ones included."""
        core: Any = self.core
        self.perform(core.peer_message(sender.name, element, self.now()))

    def peers(self, members: list[Peer], joined: list[Peer], left: list[Peer]) -> None:
        """The group has changed, or the name of a member has become known."""

    def link_lost(self) -> None:
        """The membership daemon has gone, or the group has us no more."""
        if not self.stop.is_set():
            self.log.error("lost the connection to the membership daemon: ending")
        self.end(ExitCode.OK if self.stop.is_set() else ExitCode.DISCONNECT)

    # -- clients ---------------------------------------------------------------------------------------------

    def opened(self, client: Client) -> None:
        """A client has come."""

    def closed(self, client: Client) -> None:
        """A client has gone."""
        core: Any = self.core
        self.perform(core.client_closed(client.id, self.now()))

    def request(self, client: Client, request: Request) -> Awaitable[None] | None:
        """A client's request that may be carried out; one whose client has gone meanwhile is dropped."""
        core: Any = self.core
        if client.id in self.clients:
            self.perform(core.client_request(client.id, request.id, request.element, self.now()))
        return None

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        """A request that may not, to be answered in the words of the service."""
        if request.element.get("crm_task"):
            client.ack(request, ExitCode.INSUFFICIENT_PRIV if verdict is Verdict.DENIED else ExitCode.INVALID_PARAM)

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
        """The client, if it is there, and its request, if it waits for an answer."""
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
    """The CPU time that this process has used: whole seconds and microseconds."""
    used = resource.getrusage(resource.RUSAGE_SELF).ru_utime
    return int(used), int(used % 1 * 1_000_000)
