"""An asyncio libqb IPC server for libqb's and hashell's clients (docs/protocols/ipc.md 1.3 to 1.5, 1.7)."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import fcntl
import logging
import mmap
import os
import socket
import termios
import time
from collections.abc import Callable
from dataclasses import replace

from hashell.model.faults import RECURRING
from hashell.stack.internal_errors import internal_error
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.connection_files import grant_file_access, make_connection_dir, shared_ipc_dir
from hashell.stack.wire.ipc.frame import Credentials, Handshake
from hashell.stack.wire.ipc.listener import Listener, send_handshake
from hashell.stack.wire.ipc.quotas import UserQuotas
from hashell.stack.wire.ipc.send_queue import DeferredMessage
from hashell.stack.wire.ipc.server_ring import usable as rings_usable
from hashell.stack.wire.ipc.server_transports import ShmServerTransport, SocketServerTransport

_BURST = 50
_FULL = (errno.ENOSPC, errno.EDQUOT)
_PARTING_MESSAGES = 100_000

log = logging.getLogger(__name__)


class Connection:
    """An accepted client connection. The application may store its own state in `data`."""

    def __init__(self, server: IpcServer, setup: socket.socket, who: Credentials, max_message: int) -> None:
        self.pid, self.uid, self.gid = who.pid, who.uid, who.gid
        self.credentials = who
        self.max_message = max_message
        self.queue_limit = 500  #: messages waiting before a client that does not read is disconnected
        self.data: object = None
        self.closed = False
        self._server = server
        self._setup = setup
        self._folder = ""
        self._end: SocketServerTransport | ShmServerTransport | None = None
        self._rest: asyncio.Handle | None = None
        self.account = server.guests.account(who.uid)
        self._paused = False
        self._parted = False  # the client has disconnected; its pending requests are still handled
        self._kept = 0
        self._warned = False

    def __repr__(self) -> str:
        return f"client pid {self.pid} uid {self.uid} of {self._server.name}"

    # -- for the owner ------------------------------------------------------------------------------------

    def respond(self, message: bytes | DeferredMessage) -> None:
        """Send the IPC client a response, queuing it in order if the client is slow to read."""
        if self._end and not self.closed and not self._parted:
            self._end.responses.send(message, self.queue_limit)

    def event(self, message: bytes | DeferredMessage) -> None:
        """Send the IPC client an asynchronous event, queuing it in order if the client is slow to read."""
        if self._end and not self.closed and not self._parted:
            self._end.events.send(message, self.queue_limit)

    @property
    def backlog(self) -> int:
        """The number of events queued for the client."""
        return self._end.events.backlog if self._end else 0

    def has_unread_events(self) -> bool:
        """Return whether an event is still queued here, or has been sent but not yet read by the client."""
        if self._end is None or self.closed:
            return False
        return bool(self.backlog) or any(fcntl.ioctl(self._end.event_fd, termios.TIOCOUTQ, bytes(4)))

    def set_flow_control(self, value: int) -> None:
        """Set the libqb flow control level: 0 lets the client send, and 1 or 2 asks it to pause its requests.

        See docs/protocols/ipc.md 1.4.
        """
        if self._end and not self.closed:
            try:
                self._end.set_flow_control(value)
            except OSError as error:  # any user can fill /dev/shm
                self._server._drop(self, f"its control file cannot be written: {error.strerror}")

    @property
    def announced_on_setup(self) -> bool:
        """Whether the client signals each request with a byte on the handshake socket, as in shared-memory IPC."""
        return self._end is not None and self._end.announced_on_setup

    def close(self) -> None:
        """End the connection; the client sees a hang-up. `on_close` is called once."""
        self._server._drop(self, "closed by the server")

    def keep(self) -> None:
        """Defer closing the connection while a request is in progress, even if the client disconnects.

        Pair each call with `let_go()`.
        """
        self._kept += 1

    def let_go(self) -> None:
        """Signal the end of a request for which `keep()` deferred closing this IPC connection.

        If the client has disconnected meanwhile, closing now proceeds.
        """
        self._kept -= 1
        if self._parted and not self.closed:
            self._drain_and_close()

    # -- transport ----------------------------------------------------------------------------------------

    def _open(self, name: str, kind: int) -> Handshake:
        self.account.connections += 1
        self.account.buffers += self.max_message
        try:
            self._open_in(shared_ipc_dir(), name, kind)
        except OSError as error:
            if error.errno not in _FULL or not self._server.own_place:
                raise
            self._remove_folder()
            self._open_in(self._server.own_place, name, qbframe.SOCKET)
        assert self._end is not None
        self._end.responses.share(self.account)
        self._end.events.share(self.account)
        return replace(self._end.handshake, handle=self._setup.fileno())

    def _open_in(self, parent: str, name: str, kind: int) -> None:
        self._folder = make_connection_dir(parent, self._setup.fileno(), self.pid)
        place = name, self._folder, self.max_message, self._give, self._evict
        if kind == qbframe.SHM:
            try:
                self._end = ShmServerTransport(*place, self._setup)
                return
            except OSError as error:
                log.info("%r: cannot set up shared-memory IPC, using sockets instead: %s", self, error)
        self._end = SocketServerTransport(*place, self._readable)

    def _remove_folder(self) -> None:
        if self._folder:
            with contextlib.suppress(OSError):
                os.rmdir(self._folder)

    def _give(self, fd: int) -> None:
        grant_file_access(fd, self.credentials, self._server.share_gid)

    def _readable(self, at_once: int = _BURST) -> None:
        end = self._end
        for _ in range(at_once):
            if self.closed or end is None or self._pause():
                return
            try:
                message = end.take(self._server.buffer(self.max_message), self.uid, self.warn)
            except OSError as error:
                self._server._drop(self, f"its requests cannot be read: {error.strerror}")
                return
            if message is None:
                return
            fault = qbframe.check_size(message)
            if fault:
                self.warn(f"dropped an IPC request: {fault}")
                continue
            if qbframe.message_id(message) == qbframe.DISCONNECT:
                self._hang_up()
                return
            self._server._deliver(self, message)
        if end is not None and end.announced_on_setup and self._rest is None:
            # The wake-up bytes for the remaining requests have already been consumed.
            self._rest = asyncio.get_running_loop().call_soon(self._read_rest)

    def _read_rest(self) -> None:
        self._rest = None
        self._readable()

    def _pause(self) -> bool:
        """Stop reading requests while the user exceeds its CPU time quota. Return whether reading is paused."""
        if self._paused:
            return True
        loop = asyncio.get_running_loop()
        seconds = self.account.pause(loop.time())
        if seconds and self._end is not None:
            self._paused = True
            self._end.listen(False)
            loop.call_later(seconds, self._resume_reading)
        return self._paused

    def _resume_reading(self) -> None:
        self._paused = False
        if self._end is None or self.closed:
            return
        if self._parted:
            self._drain_and_close()
            return
        self._end.listen(True)
        self._readable()

    def _drain_and_close(self) -> None:
        """Handle a client's disconnect, first processing the requests that it had already sent."""
        self._parted = True
        asyncio.get_running_loop().remove_reader(self._setup)
        self._readable(_PARTING_MESSAGES)
        if not self._paused:
            self._hang_up()

    def _hang_up(self) -> None:
        """Handle an IPC client's disconnect. Cleanup is postponed while one of its requests is being processed."""
        self._parted = True
        if not self._kept:
            self._server._drop(self, "")

    def warn(self, text: str) -> None:
        """Log this client's first error as a warning and the rest at debug level, so that it cannot flood the log."""
        log.log(logging.DEBUG if self._warned else logging.WARNING, "%r: %s", self, text)
        self._warned = True

    def _evict(self, reason: str) -> None:
        self._server._drop(self, reason)

    def _shut(self) -> None:
        self.closed = True
        self.account.connections -= 1
        self.account.buffers -= self.max_message
        if self._end:
            self._end.close()
        asyncio.get_running_loop().remove_reader(self._setup)
        self._setup.close()
        self._remove_folder()


class IpcServer:
    """A libqb IPC server on the abstract socket name `name`.

    `authorise(credentials)` returns 0, or an errno to refuse the client. `on_connect(connection)`,
    `on_message(connection, bytes)` (a whole message with its header) and `on_close(connection)` are plain functions
    called on the event loop.

    `max_message` is the smallest buffer granted, in bytes. `kind` is the connection type for clients without a
    preference: SHM where available, or SOCKET. `guests` holds the per-user quotas, shared by all servers of a daemon.
    `share_gid` is the group given access to connection files if per-user access cannot be set. `held` is the descriptor
    of a socket already bound to the name. `own_place` is the directory for connection files when the shared one is
    full.
    """

    def __init__(
        self,
        name: str,
        *,
        on_connect: Callable[[Connection], None],
        on_message: Callable[[Connection, bytes], None],
        on_close: Callable[[Connection], None],
        authorise: Callable[[Credentials], int],
        max_message: int = 131072,
        kind: int = qbframe.SHM,
        share_gid: int = -1,
        guests: UserQuotas | None = None,
        held: int = -1,
        own_place: str = "",
    ) -> None:
        self.name = name
        self.guests = guests or UserQuotas((0, os.geteuid()))
        self.share_gid = share_gid
        self.own_place = own_place
        self._kind = kind if rings_usable() else qbframe.SOCKET
        self.connections: list[Connection] = []
        self._on_connect = on_connect
        self._on_message = on_message
        self._on_close = on_close
        self._listener = Listener(name, self.guests, authorise, self._admit, held)
        self._max_message = max_message
        self._buffer = memoryview(b"")

    async def start(self) -> None:
        """Start listening for IPC clients. Raises HashellError if the socket name is in use."""
        self._listener.open()

    async def close(self) -> None:
        """Stop listening and disconnect every client; clients see a hang-up."""
        self._listener.close()
        for connection in list(self.connections):
            self._drop(connection, "")

    def buffer(self, size: int) -> memoryview:
        """Return the receive buffer shared by all connections, grown to at least `size` bytes."""
        if len(self._buffer) < size:
            # Mapped, because a bytearray would write zeros to every page.
            self._buffer = memoryview(mmap.mmap(-1, size, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS))
        return self._buffer

    # -- connecting ---------------------------------------------------------------------------------------

    def _admit(self, setup: socket.socket, who: Credentials, asked: int, wish: int | None) -> None:
        wanted = min(max(asked, self._max_message), qbframe.BUFFER_LIMIT)
        size = self.guests.account(who.uid).buffer(wanted, max(self._max_message, qbframe.CONNECT_RESPONSE.size))
        connection = Connection(self, setup, who, size)
        try:
            greeting = connection._open(self.name, self._kind if wish is None else wish)
        except (OSError, ValueError) as error:
            log.error(
                "%s: cannot set up the IPC connection of %r: %s", self.name, connection, error, extra=RECURRING.extra
            )
            greeting = Handshake(-(getattr(error, "errno", None) or errno.ENAMETOOLONG))
        if not send_handshake(setup, greeting) or greeting.error:
            connection._shut()
            return
        asyncio.get_running_loop().add_reader(setup, self._read_setup_socket, connection)
        self.connections.append(connection)
        self._on_connect(connection)

    # -- connected ----------------------------------------------------------------------------------------

    def _read_setup_socket(self, connection: Connection) -> None:
        try:
            data = connection._setup.recv(4096)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        if data and not connection.announced_on_setup:
            connection.warn("ignored unexpected data on the IPC setup socket")
            return
        if data:
            connection._readable()
            return
        connection._drain_and_close()

    def _deliver(self, connection: Connection, message: bytes) -> None:
        began = time.thread_time()
        try:
            self._on_message(connection, message)
        except Exception as error:
            internal_error(error, f"{connection!r}: an IPC request could not be handled", message)
            self._drop(connection, "")
        connection.account.charge_time(time.thread_time() - began, asyncio.get_running_loop().time())

    def _drop(self, connection: Connection, reason: str) -> None:
        if connection.closed:
            return
        if reason:
            log.info("%r: disconnected: %s", connection, reason)
        connection._shut()
        if connection in self.connections:
            self.connections.remove(connection)
            self._on_close(connection)
