"""The cluster node's side of the IPC proxy, through which clients on a remote node reach the cluster daemons.

Each client connection becomes a session with the corresponding local daemon, which may be the controller itself.
Requests run sequentially so that replies match them. See docs/protocols/remote.md 3.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from lxml import etree

from hashell.model.values.scalars import integer
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.frame import CLIENT_RESPONSE
from hashell.stack.wire.remote.messages import content_of, to_remote

_SERVICES = ("cib_ro", "cib_rw", "attrd", "stonith-ng", "crmd")
# Seconds to wait for a restarting daemon, and for a reply (manually requested fencing can take long).
_CONNECT, _ANSWER = 5.0, 3600.0
# Maximum number of queued requests per client.
_MAX_QUEUED = 500

log = logging.getLogger(__name__)

Send = Callable[[etree._Element], object]


class _Session:
    """Relays IPC messages between one client on a Pacemaker Remote node and a daemon on this cluster node."""

    def __init__(self, settings: NodeSettings, service: str, ident: str, send: Send) -> None:
        self.service = service
        self.ident = ident
        self.ended = False  # either side has closed the session
        self.requests: asyncio.Queue[etree._Element | None] = asyncio.Queue(_MAX_QUEUED)
        self._send = send
        self._client = PacemakerClient(settings, service, on_event=self._event, on_lost=self.end)

    def end(self) -> None:
        """Close this proxied IPC session, and ask the Pacemaker Remote node to disconnect its client.

        Called when the connection to the local daemon is lost, or the client has queued too many requests.
        """
        if not self.ended:
            self.ended = True
            self._send(to_remote("destroy", self.ident))

    async def run(self) -> None:
        """Forward the client's requests until it has disconnected and its queue is empty."""
        try:
            await self._client.connect(_CONNECT)
            while (message := await self.requests.get()) is not None:
                await self._pass_on(message)
        except (IpcError, TimeoutError) as error:
            log.info("closing the proxied connection of a client on a remote node: %s", error)
            self.end()
        finally:
            await self._client.close()

    async def _pass_on(self, message: etree._Element) -> None:
        content = content_of(message)
        if content is None:
            return
        if not integer(message.get("lrmd_ipc_msg_flags")) & CLIENT_RESPONSE:
            self._client.send(content)
            return
        answer = await self._client.request(content, _ANSWER)
        if not self.ended:
            self._send(to_remote("response", self.ident, answer, msg_id=message.get("lrmd_ipc_msg_id") or "0"))

    def _event(self, element: etree._Element) -> None:
        if not self.ended:
            self._send(to_remote("event", self.ident, element))


class RemoteRelay:
    """The proxied IPC sessions of one remote node. `send(request)` transmits to that node."""

    def __init__(self, settings: NodeSettings, node: str, send: Send) -> None:
        self._settings = settings
        self._node = node
        self._send = send
        self._sessions: dict[str, _Session] = {}
        self._tasks = BackgroundTasks(vital=True)

    def heard(self, notification: etree._Element) -> None:
        """Handle a remote node's `lrmd_ipc_proxy` message: open or close a client session, or queue its request."""
        op, ident = notification.get("lrmd_ipc_op"), notification.get("lrmd_ipc_session") or ""
        if op == "new":
            self._open(ident, notification.get("lrmd_ipc_server") or "")
            return
        session = self._sessions.get(ident)
        if session is None:
            return
        if op == "request":
            self._enqueue(session, notification)
        elif op == "destroy":
            session.ended = True
            self._forget(session)

    async def close(self) -> None:
        """Close all IPC sessions proxied for a remote node's programs, after the connection to that node has ended."""
        for session in self._sessions.values():
            session.ended = True
        self._sessions.clear()
        await self._tasks.cancel()

    def _open(self, ident: str, service: str) -> None:
        if service not in _SERVICES or ident in self._sessions:
            self._send(to_remote("destroy", ident))
            return
        session = self._sessions[ident] = _Session(self._settings, service, ident, self._send)
        self._tasks.start(session.run()).add_done_callback(lambda _done: self._sessions.pop(ident, None))

    def _enqueue(self, session: _Session, notification: etree._Element) -> None:
        content = content_of(notification)
        if content is not None:
            add_node_identity(self._node, session.service, content)
        try:
            session.requests.put_nowait(notification)
        except asyncio.QueueFull:
            session.end()
            self._forget(session)

    def _forget(self, session: _Session) -> None:
        del self._sessions[session.ident]
        if session.requests.full():
            session.requests.get_nowait()
        session.requests.put_nowait(None)


def add_node_identity(node: str, service: str, message: etree._Element) -> None:
    """Add a Pacemaker Remote node's name to an IPC request that is relayed from one of its clients.

    Controller and attribute requests need this because the client does not know its node name. In a CIB request, the
    node name becomes the ACL user, regardless of which user runs the client.
    """
    if service in ("cib_ro", "cib_rw"):
        message.set("cib_user", node)
    elif service == "crmd" and message.get("crm_task") == "node-info":
        if not message.get("id") and not message.get("uname"):
            message.set("uname", node)
    elif service == "attrd":
        _name_host(node, message)


def _name_host(node: str, message: etree._Element) -> None:
    """Insert the remote node's name into an attribute request from a client on that node.

    The name replaces `localhost`, and is added to updates that name no node. Requests that concern the remote node are
    also flagged with `attr_is_remote`.
    """
    updates = (message.get("task") or "").startswith("update")
    for part in list(message.iterchildren("op")) or [message]:
        host = part.get("attr_host", message.get("attr_host"))
        if host == "localhost" or (host is None and updates):
            host = node
            part.set("attr_host", node)
        if host == node:
            part.set("attr_is_remote", "1")
