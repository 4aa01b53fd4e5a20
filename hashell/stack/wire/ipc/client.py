"""A libqb IPC client on asyncio for servers of both kinds, SOCKET and SHM (docs/protocols/ipc.md 1.3 to 1.6, 1.8)."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import fcntl
import logging
import os
import socket
import sys
import termios
from collections import deque
from collections.abc import Callable, Sequence

from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc import service_names
from hashell.stack.wire.ipc.client_ring import Ring
from hashell.stack.wire.ipc.datagrams import CREDENTIALS_SPACE, largest_datagram, sender_of, widen_buffers
from hashell.stack.wire.ipc.frame import Credentials, Handshake
from hashell.stack.wire.ipc.service_names import ServedByStranger
from hashell.stack.wire.ipc.wakeup_notifier import WakeBytes
from hashell.system.timeouts import running_timeout

_RETRY_SECONDS = 0.01
_CLOSE_SECONDS = 10.0
# Counted in polls rather than seconds, so that a stall of this process is not blamed on the server.
_CLOSE_IDLE_POLLS = 100
_FIRST_POLL_SECONDS = 0.0005
_LAST_POLL_SECONDS = 0.01
_CONNECT_RETRY_SECONDS = 0.1
# Messages read before yielding to the event loop. Each may take milliseconds, which delays timers.
_PEEK_SIZE = socket.MSG_PEEK | socket.MSG_TRUNC
_BURST = 10
# Events still read after the server has disconnected.
_FINAL_EVENTS = 100
_RETRYABLE_ERRNOS = (errno.ECONNREFUSED, errno.EAGAIN, errno.ENOENT, errno.ENOTCONN, errno.ECONNRESET, errno.EPIPE)

_BIND_RETRIES = 200  # retries with fresh socket names when another process binds ours first

log = logging.getLogger(__name__)


class IpcError(OSError):
    """The service is unreachable, refused the connection or disconnected; see `errno`."""


class UntrustedServerError(IpcError):
    """An untrusted user's process holds the service's socket name. `diagnostic` identifies it."""

    def __init__(self, diagnostic: ServedByStranger) -> None:
        super().__init__(errno.EPERM, f"{diagnostic.text()}; {diagnostic.remedy()}")
        self.diagnostic = diagnostic


class _SocketTransport:
    def __init__(self, handshake: Handshake) -> None:
        base = handshake.response
        self.messages = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.events = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        try:
            for sock, own, peer in (
                (self.messages, f"{base}-response", f"{base}-request"),
                (self.events, f"{base}-event", f"{base}-event-tx"),
            ):
                widen_buffers(sock, handshake.max_message)
                # Between bind() and connect(), any process can send to it, so senders must be checked.
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
                sock.bind(qbframe.abstract_address(own))
                sock.connect(qbframe.abstract_address(peer))
            self._control_fd = os.open(handshake.request, os.O_RDWR | os.O_CLOEXEC)
        except (OSError, ValueError):
            self.messages.close()
            self.events.close()
            raise
        self.largest = min(handshake.max_message, largest_datagram(self.messages))

    def flow_control(self) -> int:
        try:
            return int.from_bytes(os.pread(self._control_fd, 4, qbframe.FLOW_CONTROL_OFFSET), "little")
        except OSError:
            return 0

    def close(self) -> None:
        self.messages.close()
        self.events.close()
        os.close(self._control_fd)


class _ShmTransport:
    def __init__(self, handshake: Handshake, setup: socket.socket) -> None:
        self._rings: list[Ring] = []
        self.wake = WakeBytes(setup)
        try:
            for base, user in ((handshake.request, True), (handshake.response, False), (handshake.event, False)):
                path = base if base.startswith("/") else f"/dev/shm/qb-{base}"
                self._rings.append(Ring(path, with_user_data=user))
        except OSError:
            self.close()
            raise
        self.requests, self.responses, self.events = self._rings
        self.largest = handshake.max_message

    def close(self) -> None:
        self.wake.close()
        for ring in self._rings:
            ring.close()


class IpcClient:
    """A libqb IPC connection to the service with the abstract socket name `name`.

    `on_event(bytes)` receives every event, and `on_lost()` is called once if the server disconnects. `max_message` is
    the requested buffer size in bytes.

    The client pauses its requests while the server's flow control level is between 1 and `flow_control_max`
    (docs/protocols/ipc.md 1.4). Unsent messages are queued in order.

    `wish` is the preferred transport, which only a hashell server takes into account. With SOCKET, a response wakes the
    event loop. With SHM, the client has to poll for it.

    `servers` holds the ids of the users that are trusted to run the server. The default is root and the current user.
    """

    def __init__(
        self,
        name: str,
        *,
        on_event: Callable[[bytes], None] | None = None,
        on_lost: Callable[[], None] | None = None,
        max_message: int = 12328,
        flow_control_max: int = 1,
        wish: int | None = qbframe.SOCKET,
        servers: frozenset[int] | None = None,
    ) -> None:
        self.name = name
        self.connected = False
        self.max_message = max_message
        self.server = Credentials(0, 0, 0)
        self.server_is_hashell = False
        self._on_event = on_event or (lambda _message: None)
        self._on_lost = on_lost
        self._fc_max = flow_control_max
        self._wish = wish
        self._servers = frozenset((0, os.geteuid())) if servers is None else servers
        self._setup: socket.socket | None = None
        self._transport: _SocketTransport | _ShmTransport | None = None
        self._queue: deque[bytes] = deque()
        self._waiting: asyncio.TimerHandle | None = None
        self._writing = False
        self._lock = asyncio.Lock()
        self._waiter: asyncio.Future[bytes] | None = None
        self._accept: Callable[[bytes], bool] = lambda _message: True
        self._stale = 0
        self._discarding: asyncio.TimerHandle | None = None

    @property
    def largest(self) -> int:
        """The maximum message size on this connection, in bytes."""
        return self._transport.largest if self._transport else 0

    @property
    def backlog(self) -> int:
        return len(self._queue)

    # -- connecting ---------------------------------------------------------------------------------------

    async def connect(self, wait: float = 0.0, patience: float | None = None) -> None:
        """Connect, retrying for `wait` seconds while the server is absent or not ready.

        Raises IpcError, specifically UntrustedServerError if an untrusted process holds the socket name. Raises
        TimeoutError if the handshake takes more than `patience` seconds. Without that limit a hung server blocks the
        call indefinitely, because the kernel still accepts connections for it.
        """
        loop = asyncio.get_running_loop()
        deadline = loop.time() + wait
        snatched = 0
        while True:
            try:
                async with running_timeout(patience):
                    return await self._connect_once()
            except (TimeoutError, UntrustedServerError):
                raise
            except OSError as error:
                if error.errno == errno.EADDRINUSE and snatched < _BIND_RETRIES:
                    # A process that watches the kernel's socket list bound one of our names first.
                    snatched += 1
                    continue
                if error.errno not in _RETRYABLE_ERRNOS or loop.time() >= deadline:
                    raise IpcError(error.errno, f"{self.name}: {error.strerror}") from None
            except ValueError as error:
                raise IpcError(errno.EPROTO, f"{self.name}: {error}") from None
            await asyncio.sleep(_CONNECT_RETRY_SECONDS)

    async def _connect_once(self) -> None:
        loop = asyncio.get_running_loop()
        setup = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        try:
            setup.connect(qbframe.abstract_address(self.name))
            self.server = service_names.peer_of(setup)
            if self.server.uid not in self._servers:
                raise UntrustedServerError(service_names.diagnose_untrusted_server(self.name, self.server))
            await loop.sock_sendall(setup, qbframe.encode_connect_request(self.max_message, self._wish))
            received = b""
            while len(received) < qbframe.CONNECT_RESPONSE.size:
                data = await loop.sock_recv(setup, qbframe.CONNECT_RESPONSE.size - len(received))
                if not data:
                    raise OSError(errno.ENOTCONN, os.strerror(errno.ENOTCONN))
                received += data
            handshake = qbframe.decode_handshake(received)
            if handshake.error:
                raise OSError(-handshake.error, os.strerror(abs(handshake.error)))
            if handshake.kind not in (qbframe.SOCKET, qbframe.SHM):
                raise OSError(errno.ENOTSUP, f"the IPC handshake has an unknown connection type {handshake.kind}")
            rings = handshake.kind == qbframe.SHM
            self._transport = _ShmTransport(handshake, setup) if rings else _SocketTransport(handshake)
        except BaseException:
            setup.close()
            raise
        self._setup = setup
        self.max_message = handshake.max_message
        self.server_is_hashell = handshake.is_from_hashell
        self.connected = True
        self._stale = 0
        loop.add_reader(setup, self._setup_readable)
        if isinstance(self._transport, _SocketTransport):
            loop.add_reader(self._transport.messages, self._response_readable)
            loop.add_reader(self._transport.events, self._event_readable)

    async def close(self) -> None:
        """Disconnect once the server has read all requests. `on_lost` is not called.

        The remaining requests are dropped if the server reads none for a second, or after ten seconds in total.
        """
        try:
            with contextlib.suppress(TimeoutError):
                async with running_timeout(_CLOSE_SECONDS):
                    await self._wait_while_server_reads()
        finally:
            if self._queue:
                log.warning("%s: dropped %d unsent IPC requests: the server is too slow", self.name, self.backlog)
            self._tear_down()

    async def _wait_while_server_reads(self) -> None:
        idle_polls = 0
        while any(unread := self._measure_unread()) and idle_polls < _CLOSE_IDLE_POLLS:
            await asyncio.sleep(_RETRY_SECONDS)
            idle_polls = 0 if self._measure_unread() < unread else idle_polls + 1

    def _measure_unread(self) -> tuple[int, int]:
        """Return the number of queued requests, and the bytes in the socket that the server has yet to read.

        If the client closed now, the server would lose those bytes on its next attempt to reply.
        """
        if not isinstance(self._transport, _SocketTransport):
            return self.backlog, 0
        in_socket = fcntl.ioctl(self._transport.messages, termios.TIOCOUTQ, bytes(4))
        return self.backlog, int.from_bytes(in_socket, sys.byteorder)

    def _tear_down(self) -> None:
        if not self.connected or self._setup is None:
            return
        self.connected = False
        loop = asyncio.get_running_loop()
        self._stop_waiting()
        self._stop_discarding()
        loop.remove_reader(self._setup)
        if isinstance(self._transport, _ShmTransport):
            self._transport.wake.close()
        with contextlib.suppress(OSError):
            self._setup.shutdown(socket.SHUT_RDWR)
        self._setup.close()
        if isinstance(self._transport, _SocketTransport):
            loop.remove_reader(self._transport.messages)
            loop.remove_reader(self._transport.events)
        if self._transport:
            self._transport.close()
        self._transport = None
        self._queue.clear()
        if self._waiter and not self._waiter.done():
            self._waiter.set_exception(IpcError(errno.ENOTCONN, f"{self.name}: the server closed the connection"))

    def _handle_disconnect(self) -> None:
        if self.connected:
            self._tear_down()
            if self._on_lost:
                self._on_lost()

    # -- sending ------------------------------------------------------------------------------------------

    def send(self, message: bytes) -> None:
        """Queue an encoded IPC message, including its header, for sending to the server.

        Raises IpcError if not connected (ENOTCONN) or the message is too long (EMSGSIZE).
        """
        if not self.connected:
            raise IpcError(errno.ENOTCONN, f"{self.name}: the IPC connection is not open")
        if len(message) > self.largest:
            raise IpcError(errno.EMSGSIZE, f"{self.name}: an IPC message of {len(message)} bytes is too long")
        self._queue.append(message)
        if len(self._queue) == 1:
            self._flush()

    async def request(
        self, message: bytes | Sequence[bytes], timeout: float | None, accept: Callable[[bytes], bool] | None = None
    ) -> bytes:
        """Send a request to the IPC server and return its response. Raises IpcError or TimeoutError.

        Concurrent calls run one after another. If `message` is a sequence, its items are sent as the parts of one
        request.

        The optional callback `accept` receives each incoming response, and returns True for the one that completes this
        request. Without it, the client skips late responses to earlier requests that timed out or were cancelled.
        """
        async with self._lock:
            self._waiter = asyncio.get_running_loop().create_future()
            self._accept = accept or self._count
            self._drain_responses()
            try:
                for part in [message] if isinstance(message, bytes) else message:
                    self.send(part)
                # Not wait_for: before Python 3.12 it loses a cancellation that coincides with the reply.
                async with running_timeout(timeout):
                    if isinstance(self._transport, _ShmTransport):
                        return await self._poll(self._waiter)
                    return await self._waiter
            except (TimeoutError, asyncio.CancelledError):
                self._stale += 1
                self._schedule_discarding()
                raise
            finally:
                self._waiter = None

    def _count(self, _message: bytes) -> bool:
        if self._stale:
            self._stale -= 1
            return False
        return True

    def _flush(self) -> None:
        self._stop_waiting()
        transport = self._transport
        while self._queue and transport:
            try:
                sent = self._write(transport, self._queue[0])
            except OSError as error:
                log.debug("%s: sending failed: %s", self.name, error)
                self._handle_disconnect()
                return
            if not sent:
                return
            if self._queue:
                self._queue.popleft()

    def _write(self, transport: _SocketTransport | _ShmTransport, message: bytes) -> bool:
        """Write one message. Return False, with a retry scheduled, if the server cannot accept it yet."""
        loop = asyncio.get_running_loop()
        if isinstance(transport, _ShmTransport):
            self._drain_responses()
            if not transport.requests.connected:
                raise OSError(errno.ENOTCONN, "the server closed the IPC ring buffer")
            if 0 < transport.requests.flow_control <= self._fc_max or not transport.requests.write(message):
                self._waiting = loop.call_later(_RETRY_SECONDS, self._flush)
                return False
            transport.wake.announce()
            return True
        if 0 < transport.flow_control() <= self._fc_max:
            self._waiting = loop.call_later(_RETRY_SECONDS, self._flush)
            return False
        try:
            transport.messages.send(message)
        except BlockingIOError:
            loop.add_writer(transport.messages, self._flush)
            self._writing = True
            return False
        except OSError as error:
            if error.errno not in (errno.ENOBUFS, errno.ENOMEM):
                raise
            self._waiting = loop.call_later(_RETRY_SECONDS, self._flush)
            return False
        return True

    def _stop_waiting(self) -> None:
        if self._waiting:
            self._waiting.cancel()
            self._waiting = None
        if self._writing and isinstance(self._transport, _SocketTransport):
            asyncio.get_running_loop().remove_writer(self._transport.messages)
        self._writing = False

    # -- receiving ----------------------------------------------------------------------------------------

    async def _poll(self, waiter: asyncio.Future[bytes]) -> bytes:
        # The response ring has a semaphore but no file descriptor, so it must be polled.
        pause = _FIRST_POLL_SECONDS
        while not waiter.done():
            if self._drain_responses():
                pause = _FIRST_POLL_SECONDS
            if waiter.done():
                break
            await asyncio.sleep(pause)
            pause = min(pause * 1.5, _LAST_POLL_SECONDS)
        self._stop_discarding()
        return waiter.result()

    def _schedule_discarding(self) -> None:
        """Start a timer that reads and discards late responses to a request that timed out or was cancelled.

        Discarding continues until a later request is answered. Unread responses could otherwise fill the shared-memory
        ring buffer. Pacemaker 3.0.1 serves no other client while it waits for space in that buffer.
        """
        self._stop_discarding()
        if isinstance(self._transport, _ShmTransport):
            self._discarding = asyncio.get_running_loop().call_later(_LAST_POLL_SECONDS, self._discard_late_responses)

    def _discard_late_responses(self) -> None:
        self._drain_responses()
        self._schedule_discarding()

    def _stop_discarding(self) -> None:
        if self._discarding:
            self._discarding.cancel()
            self._discarding = None

    def _drain_responses(self) -> bool:
        """Process the server's responses waiting in the shared-memory ring buffer; return whether there were any."""
        if not isinstance(self._transport, _ShmTransport):
            return False
        received = False
        try:
            while (message := self._transport.responses.read()) is not None:
                received = True
                self._response(message)
        except OSError as error:
            log.error("%s: %s", self.name, error)
            self._handle_disconnect()
        return received

    def _response(self, message: bytes) -> None:
        waiter = self._waiter
        if waiter is None:
            self._stale = max(0, self._stale - 1)
        elif not waiter.done() and self._accept(message):
            waiter.set_result(message)

    def _receive(self, sock: socket.socket) -> bytes | None:
        try:
            # Ask for the size first: a buffer of the maximum size would be mapped and unmapped for every call.
            size = min(sock.recv_into(bytearray(1), 1, _PEEK_SIZE), self.max_message)
            message, ancillary, _flags, _address = sock.recvmsg(size, CREDENTIALS_SPACE)
        except BlockingIOError:
            return None
        except OSError:
            self._handle_disconnect()
            return None
        sender, fault = sender_of(ancillary), qbframe.check_size(message)
        if sender is not None and sender not in self._servers:
            fault = f"it is from user id {sender}"
        if fault:
            log.warning("%s: dropped a received IPC message: %s", self.name, fault)
            return b""
        return message

    def _response_readable(self) -> None:
        for _ in range(_BURST):
            if not isinstance(self._transport, _SocketTransport):
                return
            message = self._receive(self._transport.messages)
            if message is None:
                return
            if message:
                self._response(message)

    def _event_readable(self, at_once: int = _BURST) -> None:
        for _ in range(at_once):
            if not isinstance(self._transport, _SocketTransport):
                return
            message = self._receive(self._transport.events)
            if message is None:
                return
            if message:
                self._on_event(message)

    def _setup_readable(self) -> None:
        assert self._setup is not None
        if isinstance(self._transport, _ShmTransport):
            try:
                message = self._transport.events.read()
            except OSError as error:
                log.error("%s: %s", self.name, error)
                self._handle_disconnect()
                return
            if message is not None:
                self._take_wakeup()
                self._on_event(message)
                return
        if not self._take_wakeup():
            self._event_readable(_FINAL_EVENTS)
            self._handle_disconnect()

    def _take_wakeup(self) -> bool:
        """Read the socket byte with which the IPC server signals a new event in shared memory.

        Return False if the server has disconnected.
        """
        if self._setup is None:
            return False
        try:
            return bool(self._setup.recv(1))
        except BlockingIOError:
            return True
        except OSError:
            return False
