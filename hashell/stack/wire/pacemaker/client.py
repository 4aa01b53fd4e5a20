"""The client end of Pacemaker's IPC on asyncio (docs/protocols/ipc.md 2)."""

from __future__ import annotations

import asyncio
import errno
import itertools
import logging
from collections.abc import Callable

from lxml import etree

from hashell.model.text.xml_format import parse
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from hashell.stack.wire.ipc.service_names import trusted_servers
from hashell.stack.wire.pacemaker import frame as pcmkframe
from hashell.stack.wire.pacemaker.frame import Format, text_of
from hashell.stack.wire.pacemaker.multipart import Reassembler, split

_REQUEST_SECONDS = 30.0

_QUERY = (
    b'<cib_command t="cib" cib_op="cib_query" cib_section="crm_config" cib_callid="1" cib_callopt="0"'
    b' cib_clientname="hashell"/>'
)
_PING = (
    b'<message t="crmd" subt="request" reference="format-probe" crm_task="ping" crm_sys_to="pacemakerd"'
    b' crm_sys_from="hashell"/>'
)
#: Requests that change nothing, need no privileges and are answered with an event.
_PROBES = {"cib_ro": _QUERY, "cib_rw": _QUERY, "cib_shm": _QUERY, "pacemakerd": _PING}


log = logging.getLogger(__name__)


class Denied(IpcError):
    """A daemon denied a request because the user lacks permission."""

    def __init__(self, service: str) -> None:
        super().__init__(errno.EACCES, f"{service} denied the request for this user")


class PacemakerClient:
    """An IPC connection to one Pacemaker service, whether hashell or Pacemaker serves it.

    `on_event(element)` receives every event, and `on_lost()` is called once if the server disconnects.

    Set `is_sibling` if the client and the server were forked by the same hashell supervisor. Both then run the same
    release, so the client can split long messages into parts. Splitting is much cheaper than compressing them.
    """

    def __init__(
        self,
        settings: NodeSettings,
        service: str,
        *,
        on_event: Callable[[etree._Element], None] | None = None,
        on_lost: Callable[[], None] | None = None,
        is_sibling: bool = False,
    ) -> None:
        self.service = service
        self._is_sibling = is_sibling
        self._on_event = on_event
        self._on_lost = on_lost
        self._settings = settings
        self._format: Format | None = None  #: None until `connect` has succeeded
        self._events = Reassembler()
        self._ids = itertools.count(1)
        self._ipc = IpcClient(
            settings.ipc_name(service),
            on_event=self._event,
            on_lost=self._report_loss,
            max_message=pcmkframe.CLIENT_BUFFERS.get(service, pcmkframe.DEFAULT_BUFFER),
            servers=trusted_servers(settings, service),
        )

    @property
    def connected(self) -> bool:
        return self._ipc.connected and self._format is not None

    async def connect(self, wait: float = 0.0, patience: float | None = None) -> None:
        """Connect to a Pacemaker daemon's IPC socket. Raises IpcError or TimeoutError.

        `wait` is how many seconds to keep retrying if the daemon is not listening yet. `patience` is how many seconds a
        listening daemon may take to accept the connection.
        """
        self._format = None
        self._events.clear()
        await self._ipc.connect(wait, patience)
        if self._ipc.server_is_hashell:
            self._format = Format.MULTIPART if self._is_sibling else Format.LEGACY  # every release accepts LEGACY
            return
        try:
            async with asyncio.timeout(_REQUEST_SECONDS if patience is None else patience):
                self._format = await _detect_format(self._settings, self.service)
        except BaseException:
            await self._ipc.close()
            raise
        if not self._ipc.connected:
            raise IpcError(errno.ENOTCONN, f"{self.service}: the server closed the connection")

    async def request(self, element: etree._Element | str, timeout: float = _REQUEST_SECONDS) -> etree._Element:
        """Send a request and return its response. Raises IpcError, or TimeoutError after `timeout` seconds."""
        ident = next(self._ids)
        response = _Response(ident)
        await self._ipc.request(self._encode(ident, pcmkframe.CLIENT_RESPONSE, element), timeout, response.feed)
        try:
            return response.parse()
        except (pcmkframe.FrameError, etree.XMLSyntaxError) as error:
            raise IpcError(errno.EPROTO, f"{self.service} sent an unreadable reply: {error}") from None

    def send(self, element: etree._Element | str) -> None:
        """Send a message without waiting. Any reply arrives as an event. Raises IpcError."""
        for part in self._encode(next(self._ids), 0, element):
            self._ipc.send(part)

    async def close(self) -> None:
        await self._ipc.close()

    def _encode(self, ident: int, flags: int, element: etree._Element | str) -> list[bytes]:
        if self._format is None:
            raise IpcError(errno.ENOTCONN, f"{self._ipc.name}: the IPC connection is not open")
        if self._format is Format.MULTIPART:
            return split(ident, flags, text_of(element))
        return [pcmkframe.encode(ident, flags, text_of(element), self._ipc.largest)]

    def _report_loss(self) -> None:
        # During format detection, `connect` reports the loss by raising.
        if self._on_lost and self._format is not None:
            self._on_lost()

    def _event(self, message: bytes) -> None:
        try:
            frame = self._events.feed(message)
            if frame is None:
                return
            element = parse(frame.text)
        except (pcmkframe.FrameError, etree.XMLSyntaxError) as error:
            log.warning("%s sent an unreadable IPC event: %s", self.service, error)
            return
        if self._on_event:
            self._on_event(element)


class _Response:
    """Collects the response to one request and ignores late responses to earlier ones."""

    def __init__(self, ident: int) -> None:
        self._ident = ident
        self._parts = Reassembler()
        self._result: pcmkframe.Frame | pcmkframe.FrameError | None = None

    def feed(self, message: bytes) -> bool:
        """Collect one part of an IPC response, and return True once the response is complete or proves malformed.

        Messages that belong to other requests are ignored.
        """
        if _ident(message) == self._ident:
            try:
                self._result = self._parts.feed(message)
            except pcmkframe.FrameError as error:
                self._result = error
        return self._result is not None

    def parse(self) -> etree._Element:
        """Return the XML of the complete response. Raises FrameError, XMLSyntaxError."""
        assert self._result is not None
        if isinstance(self._result, pcmkframe.FrameError):
            raise self._result
        return parse(self._result.text)


def _ident(message: bytes) -> int:
    return int.from_bytes(message[:4], "little", signed=True)


async def _detect_format(settings: NodeSettings, service: str) -> Format:
    """Return the IPC header format that a local Pacemaker daemon uses.

    The handshake does not reveal the format, and a daemon misreads flags sent in the wrong one. A short request without
    flags means the same in both, so one is sent and the reply's header is examined (docs/protocols/ipc.md 2.1).

    Raises IpcError. The caller must apply a timeout.
    """
    if service in _PROBES:
        return await _probe(settings, service)
    try:
        # Not every daemon answers a request without flags, but all daemons of a node come from one release.
        return await _probe(settings, "cib_ro")
    except IpcError as error:
        if error.errno != errno.ECONNREFUSED:
            raise
        # A stand-alone daemon, such as an executor under test, has no CIB manager to probe.
        return Format.LEGACY


async def _probe(settings: NodeSettings, service: str) -> Format:
    """Detect which IPC header format a Pacemaker daemon uses, by sending it a test request.

    The test has its own connection, because the daemon takes a client's name from that client's first request.
    """
    replies: asyncio.Queue[bytes | None] = asyncio.Queue()
    client = IpcClient(
        settings.ipc_name(service),
        on_event=replies.put_nowait,
        on_lost=lambda: replies.put_nowait(None),
        servers=trusted_servers(settings, service),
    )
    await client.connect()
    try:
        client.send(pcmkframe.encode(1, 0, _PROBES[service]))
        reply = await replies.get()
    finally:
        await client.close()
    if reply is None:
        raise IpcError(errno.ENOTCONN, f"{service}: the server closed the connection")
    return pcmkframe.identify_format(reply)
