"""The server end of Pacemaker's IPC on asyncio: clients and their requests (docs/protocols/ipc.md 2)."""

from __future__ import annotations

import asyncio
import errno
import functools
import inspect
import itertools
import logging
import os
import uuid
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from lxml import etree

from hashell.model.cib.limits import MESSAGE_LEVELS, is_too_deep
from hashell.model.exit_codes import ExitCode
from hashell.model.text.untrusted_xml import (
    PRIVILEGED_XML_LIMITS,
    UNPRIVILEGED_XML_LIMITS,
    TextLimits,
    UntrustedXmlError,
    parse_untrusted,
)
from hashell.settings import NodeSettings
from hashell.stack.internal_errors import SENDER, internal_error, is_refused, is_user_refused
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.ipc.connection_files import fallback_ipc_dir, offered_kind
from hashell.stack.wire.ipc.frame import Credentials
from hashell.stack.wire.ipc.quotas import Account, UserQuotas
from hashell.stack.wire.ipc.send_queue import DeferredMessage
from hashell.stack.wire.ipc.server import Connection, IpcServer
from hashell.stack.wire.pacemaker import frame as pcmkframe
from hashell.stack.wire.pacemaker.frame import Format, text_of
from hashell.stack.wire.pacemaker.multipart import Reassembler, split
from hashell.stack.wire.pacemaker.unix_accounts import cluster_ids, create_user_quotas, groups_of, user_name

# Request bytes charged as one second of a user's time quota, on top of the local CPU time, because every node must
# apply a change.
_BYTES_A_SECOND = 4 * 1024 * 1024

# The user, besides root, who is exempt from ACLs.
CLUSTER_USER = "hacluster"
# The maximum number of one client's requests queued behind ACL checks.
_MAX_HELD_REQUESTS = 500

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Request:
    """A parsed client request with the id and flags from its header."""

    id: int
    flags: int
    element: etree._Element

    @property
    def wants_response(self) -> bool:
        """Whether the client expects exactly one message on the response channel."""
        return bool(self.flags & pcmkframe.CLIENT_RESPONSE)


class _RequestBuffer:
    """Reassembles one client's requests, and charges incomplete ones to the memory allowance of its user."""

    def __init__(self, connection: Connection, limits: TextLimits) -> None:
        self._connection = connection
        self._parts = Reassembler(limits)
        self._charged = 0

    def feed(self, message: bytes) -> pcmkframe.Frame | None:
        """Add a received part of a client's request, and return the request once complete. Raises FrameError."""
        try:
            return self._parts.feed(message)
        finally:
            self._update_account()

    def release(self) -> None:
        """Discard the incomplete request of a client that has disconnected."""
        self._parts.clear()
        self._update_account()

    def give_up(self, reason: str) -> None:
        """Disconnect an IPC client during a multipart request, because too much data is buffered for its Unix user."""
        self._connection.warn(f"disconnected the client during a multipart IPC request: {reason}")
        self._connection.close()

    def _update_account(self) -> None:
        change, self._charged = self._parts.buffered - self._charged, self._parts.buffered
        if change:
            self._connection.account.record_queued_bytes(self, change)


class Client:
    """A client of a PacemakerServer. The daemon may store its own state in `data`."""

    def __init__(self, server: PacemakerServer, connection: Connection) -> None:
        self.id = str(uuid.uuid4())
        self.name = str(connection.pid)  # the name that the client announces; initially its pid
        self.pid, self.uid, self.gid = connection.pid, connection.uid, connection.gid
        self.user = user_name(connection.uid)
        self.privileged = server.is_privileged(connection.uid)
        self.service = server.service
        self.data: object = None
        self._server = server
        self._connection = connection
        self._limits = PRIVILEGED_XML_LIMITS if self.privileged else UNPRIVILEGED_XML_LIMITS
        self._requests = _RequestBuffer(connection, self._limits)
        self._format = Format.LEGACY  #: that of the client's latest request
        self._proxied = False
        self._answered: int | None = None
        self._held: list[asyncio.Task[None]] = []  # requests awaiting an ACL check, and those queued behind them

    def __repr__(self) -> str:
        return f"{self.service} client {self.name}[{self.pid}]"

    @property
    def connected(self) -> bool:
        return not self._connection.closed

    @property
    def acl_user(self) -> str:
        """The user name under which this client's requests are checked against the CIB's ACLs.

        A privileged client other than root is treated as the cluster user. This is needed for an embedded cluster,
        whose daemons run as the ordinary user who started them.
        """
        return CLUSTER_USER if self.privileged and self.uid else self.user

    def respond(self, request: Request, element: etree._Element | str) -> None:
        """Send the response to a request, unless the client expects none or has already received it."""
        if not request.wants_response or self._answered == request.id:
            return
        self._answered = request.id
        flags = pcmkframe.SERVER_FREE | (request.flags & (pcmkframe.PROXIED | pcmkframe.CLIENT_RESPONSE))
        if self._proxied:
            self._event(element, flags | pcmkframe.SERVER_EVENT | pcmkframe.PROXIED_RELAY_RESPONSE)
        else:
            for part in self._encode(request.id, flags, element):
                self._connection.respond(part)

    def event(self, element: etree._Element | str, *, notification: bool = False) -> None:
        """Send the client an asynchronous event.

        Set `notification` for a broadcast from the CIB manager (docs/protocols/ipc.md 2.2).
        """
        self._event(element, pcmkframe.SERVER_EVENT | (0 if notification else pcmkframe.SERVER_FREE))

    def ack(
        self, request: Request, status: int, *, tag: str = "ack", function: str = "hashell", **attributes: str
    ) -> None:
        """Respond to a request with an `<ack>` whose status is an exit code (docs/protocols/ipc.md 2.4).

        Keyword arguments become XML attributes, with underscores replaced by hyphens.
        """
        element = etree.Element(tag, function=function, line="0", status=str(int(status)))
        for name, value in attributes.items():
            element.set(name.replace("_", "-"), str(value))
        self.respond(request, element)

    @property
    def account(self) -> Account:
        """The quota account shared by all connections of this client's user."""
        return self._connection.account

    def close(self) -> None:
        self._connection.close()

    def keep(self) -> None:
        """Defer closing the connection while a request is in progress, even if the client disconnects.

        Pair each call with `let_go()`.
        """
        self._connection.keep()

    def let_go(self) -> None:
        """Mark a request as finished, so that it no longer keeps a disconnected IPC client's connection open.

        Call this once for each call of `keep()`.
        """
        self._connection.let_go()

    def _event(self, element: etree._Element | str, flags: int) -> None:
        for part in self._encode(self._server.next_event_id(), flags, element):
            self._connection.event(part)

    def _encode(self, ident: int, flags: int, element: etree._Element | str) -> Sequence[bytes | DeferredMessage]:
        if self._format is Format.MULTIPART:
            return split(ident, flags, text_of(element))
        return [self._server.frame(ident, flags, text_of(element))]


class PacemakerServer:
    """The IPC server for one Pacemaker service, such as `cib_rw`.

    Each client's requests are passed sequentially to `on_request(client, request)`, which may be async.
    `on_connect(client)` and `on_close(client)` must not be async.

    `gate` is the authorization check. A denied request goes to `on_refused(client, request, verdict)`, which replies in
    the service's own format. `guests` holds the per-user quotas, which all servers of a daemon share.
    """

    def __init__(
        self,
        settings: NodeSettings,
        service: str,
        *,
        on_request: Callable[[Client, Request], Awaitable[None] | None],
        on_close: Callable[[Client], None] | None = None,
        on_connect: Callable[[Client], None] | None = None,
        guests: UserQuotas | None = None,
        on_refused: Callable[[Client, Request, Verdict], None] | None = None,
        gate: Gate | None = None,
    ) -> None:
        self.service = service
        self.clients: dict[str, Client] = {}
        self.refusal = 0  # errno for refusing new clients, for example during shutdown; 0 accepts them
        self._settings = settings
        self._on_request = on_request
        self._on_close = on_close
        self._on_connect = on_connect
        self._on_refused = on_refused or refuse_with_ack
        self._gate = gate
        self._events = itertools.count(1)
        self._long: pcmkframe.SharedPayload | None = None  # the current large payload, shared by its recipients
        self._tasks: set[asyncio.Task[None]] = set()
        group = cluster_ids(settings)[1]
        self._ipc = IpcServer(
            settings.ipc_name(service),
            on_connect=self._connected,
            on_message=self._message,
            on_close=self._closed,
            authorise=self._authorise,
            max_message=pcmkframe.DEFAULT_BUFFER,
            kind=offered_kind(settings),
            share_gid=-1 if group is None else group,
            guests=guests or create_user_quotas(settings),
            held=settings.listeners.get(service, -1),
            own_place=str(fallback_ipc_dir(settings)),
        )

    async def start(self) -> None:
        """Start listening for IPC clients. Raises HashellError if the socket name is in use."""
        await self._ipc.start()

    async def close(self) -> None:
        await self._ipc.close()

    def next_event_id(self) -> int:
        return next(self._events)

    def frame(self, ident: int, flags: int, text: bytes) -> bytes | DeferredMessage:
        """Encode an outgoing IPC message with Pacemaker's header.

        For a long message, return a DeferredMessage that is encoded later in a worker thread. If the same text is
        broadcast to several clients, it is compressed only once.
        """
        if len(text) < pcmkframe.DEFAULT_BUFFER // 2:
            return pcmkframe.encode(ident, flags, text)
        if self._long is None or self._long.text != text:
            self._long = pcmkframe.SharedPayload(text)
            asyncio.get_running_loop().call_soon(self._forget)
        return DeferredMessage(functools.partial(self._long.frame, ident, flags))

    def _forget(self) -> None:
        self._long = None

    def is_privileged(self, uid: int) -> bool:
        """Return whether `uid` is root, the cluster user or the daemon's own user (docs/protocols/ipc.md 2.6)."""
        return uid in (0, os.getuid()) or uid == cluster_ids(self._settings)[0]

    def _authorise(self, who: Credentials) -> int:
        if self.refusal:
            return self.refusal
        if self.is_privileged(who.uid):
            return 0
        gid = cluster_ids(self._settings)[1]
        return 0 if gid is not None and gid in groups_of(who) else errno.EACCES

    def _connected(self, connection: Connection) -> None:
        client = Client(self, connection)
        connection.data = client
        self.clients[client.id] = client
        if self._on_connect:
            self._on_connect(client)

    def _closed(self, connection: Connection) -> None:
        client = connection.data
        if not isinstance(client, Client):
            return
        client._requests.release()
        self.clients.pop(client.id, None)
        if self._on_close:
            self._on_close(client)

    def _message(self, connection: Connection, message: bytes) -> None:
        client = connection.data
        assert isinstance(client, Client)
        client._format = pcmkframe.identify_format(message)
        try:
            frame = client._requests.feed(message)
        except pcmkframe.FrameError as error:
            self._refuse(client, error.ident, error.flags, str(error))
            return
        if frame is not None:
            self._dispatch(client, frame)

    def _dispatch(self, client: Client, frame: pcmkframe.Frame) -> None:
        if frame.flags & pcmkframe.PROXIED:
            client._proxied = True
        try:
            request = Request(frame.ident, frame.flags, parse_untrusted(frame.text, client._limits))
        except (UntrustedXmlError, etree.XMLSyntaxError) as error:
            self._refuse(client, frame.ident, frame.flags, str(error))
            return
        if not client.privileged:
            request.element.set(SENDER, client.user)
        if is_refused(self._settings, request.element) or is_user_refused(self._settings, client.user):
            self._refuse(client, frame.ident, frame.flags, "this request or user has crashed the daemon before")
            return
        # The CIB manager checks the nesting depth itself and reports its own error.
        if not self.service.startswith("cib_") and is_too_deep(request.element, MESSAGE_LEVELS):
            self._refuse(client, frame.ident, frame.flags, f"it has more than {MESSAGE_LEVELS} levels")
            return
        client._answered = None
        client.account.charge_time(len(frame.text) / _BYTES_A_SECOND, asyncio.get_running_loop().time())
        verdict = Verdict.GRANTED
        if self._gate is not None:
            verdict = self._gate.judge(request.element, privileged=client.privileged)
        if verdict is not Verdict.ASK and not client._held:
            self._carry_out(client, request, verdict)
        elif len(client._held) < _MAX_HELD_REQUESTS:
            task = self._start(
                self._handle_in_order(list(client._held[-1:]), client, request, verdict), client, request
            )
            client._held.append(task)
            client.keep()
            client.account.begin()  # an ACL check reads the whole CIB: one at a time per unprivileged user
            task.add_done_callback(
                functools.partial(self._finish_held_request, client, asyncio.get_running_loop().time())
            )
        else:
            log.warning("%r: too many IPC requests at once; disconnected the client", client)
            client.close()

    @staticmethod
    def _finish_held_request(client: Client, began: float, task: asyncio.Task[None]) -> None:
        client._held.remove(task)
        now = asyncio.get_running_loop().time()
        client.account.end()
        client.account.charge_time(now - began, now)
        client.let_go()

    async def _handle_in_order(
        self, before: list[asyncio.Task[None]], client: Client, request: Request, verdict: Verdict
    ) -> None:
        """Process an IPC request once the same client's earlier requests (`before`) have finished.

        `verdict` specifies whether the request is allowed, is refused, or first needs an ACL check.
        """
        assert self._gate is not None
        if verdict is Verdict.ASK:
            verdict = await self._gate.ask(client.user, request.element)
        if before:
            await asyncio.wait(before)
        if client.connected:
            self._carry_out(client, request, verdict)

    def _carry_out(self, client: Client, request: Request, verdict: Verdict) -> None:
        if verdict is not Verdict.GRANTED:
            if verdict is Verdict.DENIED:
                client._connection.warn(f"request denied: user {client.user} lacks permission")
            self._on_refused(client, request, verdict)
            return
        try:
            result = self._on_request(client, request)
        except Exception as error:
            internal_error(error, f"{client!r}: an IPC request could not be handled", request.element)
            client.close()
            return
        if inspect.isawaitable(result):
            self._start(result, client, request)

    def _start(self, work: Awaitable[None], client: Client, request: Request) -> asyncio.Task[None]:
        task = asyncio.ensure_future(_finish(work, client, request.element))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def _refuse(self, client: Client, ident: int, flags: int, reason: str) -> None:
        client._connection.warn(f"refused an unreadable IPC request: {reason}")
        client._answered = None
        tag = "nack" if self.service.startswith("cib_") or self.service == "stonith-ng" else "ack"
        client.ack(Request(ident, flags, etree.Element("unreadable")), ExitCode.PROTOCOL, tag=tag)


def refuse_with_ack(client: Client, request: Request, verdict: Verdict) -> None:
    """Refuse a client's request by replying with an `<ack>` that carries an error code.

    A malformed request that names no command (`crm_task`) is ignored, as it would be if it were permitted.
    """
    if request.element.get("crm_task"):
        client.ack(request, ExitCode.INSUFFICIENT_PRIV if verdict is Verdict.DENIED else ExitCode.INVALID_PARAM)


async def _finish(work: Awaitable[None], client: Client, element: etree._Element) -> None:
    try:
        await work
    except Exception as error:
        internal_error(error, f"{client!r}: an IPC request could not be handled", element)
        client.close()
