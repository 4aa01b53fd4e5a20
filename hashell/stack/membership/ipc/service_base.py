"""The base class of the five Corosync IPC services: connections, replies, errors (docs/protocols/ipc.md 4.1)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hashell.stack.effects import Effect
from hashell.stack.internal_errors import is_refused
from hashell.stack.membership.effects import Refused
from hashell.stack.membership.ipc.callers import Callers, PrivilegeLevel
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.wire.access.permission_rules import Verdict, decide_access
from hashell.stack.wire.access.permission_table import find_access_entry
from hashell.stack.wire.corosync.binary_codec import Codec, CodecError, CsError, Message, Request, plain_response
from hashell.stack.wire.ipc.connection_files import fallback_ipc_dir, offered_kind
from hashell.stack.wire.ipc.server import Connection, IpcServer

BUFFER = 1 << 20
CLIENT_QUEUE = 5000


class Service:
    """Base class of the IPC servers that offer a Corosync service, such as cpg or cmap, to local clients.

    A subclass sets `codec` to its message format, and `effects` to the types of membership events that its clients
    receive. It implements `handle` for requests, `effect` for those events and `closed` for disconnects.
    """

    codec: Codec
    effects: tuple[type[Effect], ...] = ()

    def __init__(self, host: RingHost, callers: Callers) -> None:
        self.host = host
        self.callers = callers
        self.node = host.node
        self.connections: dict[int, Connection] = {}
        self._ranks: dict[int, PrivilegeLevel] = {}
        self.server = IpcServer(
            host.settings.ipc_name(self.codec.service),
            on_connect=self._connect,
            on_message=self._message,
            on_close=self._close,
            authorise=callers.authorise,
            max_message=BUFFER,
            kind=offered_kind(host.settings),
            guests=callers.guests,
            held=host.settings.listeners.get(self.codec.service, -1),
            own_place=str(fallback_ipc_dir(host.settings)),
        )

    async def start(self) -> None:
        """Start accepting connections. Raises HashellError."""
        await self.server.start()

    async def close(self) -> None:
        await self.server.close()

    def handle(self, client: int, connection: Connection, request: Any) -> None:
        """Answer one IPC request. Raises Refused to send the client an error code instead."""
        raise NotImplementedError

    def opened(self, client: int) -> None:
        """Handle a new client connection."""

    def closed(self, client: int) -> None:
        """Release the state of a disconnected client."""

    def effect(self, effect: Effect) -> None:
        """Forward an event from the membership state machine to the IPC clients that it concerns."""

    def reply(self, connection: Connection, message: Message) -> None:
        connection.respond(message.encode())

    def tell(self, clients: Sequence[int], event: Message) -> None:
        """Send one event to many clients; it is encoded once."""
        data = event.encode()
        for client in clients:
            connection = self.connections.get(client)
            if connection is not None:
                connection.event(data)

    def _connect(self, connection: Connection) -> None:
        client = self.callers.number()
        connection.data = client
        connection.queue_limit = CLIENT_QUEUE
        self.connections[client] = connection
        self.callers.connected += 1
        self._ranks[client] = self.callers.rank(connection.credentials)
        self.opened(client)

    def _message(self, connection: Connection, data: bytes) -> None:
        client = connection.data
        assert isinstance(client, int)
        try:
            if is_refused(self.host.settings, data):
                raise CodecError("refused a Corosync IPC request because the same request crashed this daemon before")
            request = self.codec.requests.decode(data)
        except CodecError as error:
            connection.warn(str(error))
            connection.respond(plain_response(0, CsError.INVALID_PARAM))
            return
        try:
            if not self._is_allowed(client, request):
                connection.warn(f"Corosync IPC request denied: user id {connection.uid} lacks permission")
                raise Refused(CsError.ACCESS)
            self.handle(client, connection, request)
        except Refused as refused:
            self.refuse(connection, request, refused.code)

    def named(self, request: Any) -> str:
        """Return the type name of a Corosync IPC request, for looking up which users may send it.

        By default, this is the request's class name.
        """
        return type(request).__name__

    def _is_allowed(self, client: int, request: Any) -> bool:
        rank = self._ranks[client]
        known = find_access_entry(self.codec.service, self.named(request))
        verdict = decide_access(
            known, privileged=rank is PrivilegeLevel.CLUSTER, admitted=rank is PrivilegeLevel.ADMITTED
        )
        return verdict is Verdict.GRANTED

    def refuse(self, connection: Connection, request: Request, code: int) -> None:
        connection.respond(request.ack(code))

    def _close(self, connection: Connection) -> None:
        client = connection.data
        assert isinstance(client, int)
        self.connections.pop(client, None)
        self._ranks.pop(client, None)
        self.callers.connected -= 1
        self.callers.gone += 1
        self.closed(client)
