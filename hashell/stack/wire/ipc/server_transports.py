"""The server side of libqb's transports: datagram sockets and shared memory (docs/protocols/ipc.md 1.4, 1.5).

Both have the same interface: `handshake`, the queues `responses` and `events`, `take` for the next request,
`set_flow_control` and `close`.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
from collections.abc import Callable

from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.datagrams import Outbox, receive_datagram, widen_buffers
from hashell.stack.wire.ipc.frame import Handshake
from hashell.stack.wire.ipc.server_ring import RingSendQueue, ServerRing


class SocketServerTransport:
    """The server side of a libqb IPC connection that uses datagram sockets (QB_IPC_SOCKET).

    The callback `give(fd)` must grant the client access to the connection's control file. The callback `readable()` is
    called when requests arrive.
    """

    announced_on_setup = False

    def __init__(
        self,
        name: str,
        folder: str,
        max_message: int,
        give: Callable[[int], None],
        give_up: Callable[[str], None],
        readable: Callable[[], None],
    ) -> None:
        base = f"{folder}/qb-{name}"
        self._control = f"{folder}/qb-control-{name}"
        self._control_fd = os.open(self._control, os.O_CREAT | os.O_EXCL | os.O_RDWR | os.O_CLOEXEC, 0o600)
        self._requests = self._event_socket = None
        try:
            os.write(self._control_fd, bytes(qbframe.CONTROL_FILE_SIZE))
            give(self._control_fd)
            self._requests = _datagram_socket(f"{base}-request", max_message)
            self._requests.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
            self._event_socket = _datagram_socket(f"{base}-event-tx", max_message)
        except (OSError, ValueError):
            self._remove()
            raise
        self.handshake = Handshake(0, qbframe.SOCKET, max_message, 0, self._control, base)
        self.responses = Outbox(self._requests, f"{base}-response", give_up)
        self.events = Outbox(self._event_socket, f"{base}-event", give_up)
        self.event_fd = self._event_socket.fileno()
        self._readable = readable
        self.listen(True)

    def listen(self, wanted: bool) -> None:
        """Start or stop watching the client's socket for incoming requests."""
        assert self._requests is not None
        if wanted:
            asyncio.get_running_loop().add_reader(self._requests, self._readable)
        else:
            asyncio.get_running_loop().remove_reader(self._requests)

    def take(self, buffer: memoryview, uid: int, warn: Callable[[str], None]) -> bytes | None:
        """Return the client's next request, or None if no request is waiting. Raises OSError.

        A datagram from any user other than the client's `uid` is dropped with a warning, and the result is empty bytes.
        """
        assert self._requests is not None
        try:
            message, sender = receive_datagram(self._requests, buffer)
        except BlockingIOError:
            return None
        if sender not in (None, uid):
            warn(f"dropped an IPC datagram from unexpected uid {sender}")
            return b""
        self.responses.connect()
        return message

    def set_flow_control(self, value: int) -> None:
        os.pwrite(self._control_fd, value.to_bytes(4, "little"), qbframe.FLOW_CONTROL_OFFSET)

    def close(self) -> None:
        """Close the IPC connection's sockets and remove its flow control file."""
        if self._requests is not None:
            asyncio.get_running_loop().remove_reader(self._requests)
        self.responses.close()
        self.events.close()
        self._remove()

    def _remove(self) -> None:
        for sock in (self._requests, self._event_socket):
            if sock is not None:
                sock.close()
        os.close(self._control_fd)
        with contextlib.suppress(OSError):
            os.unlink(self._control)


class ShmServerTransport:
    """The server side of a QB_IPC_SHM connection. The `setup` socket carries wake-ups for requests and events."""

    announced_on_setup = True

    def __init__(
        self,
        name: str,
        folder: str,
        max_message: int,
        give: Callable[[int], None],
        give_up: Callable[[str], None],
        setup: socket.socket,
    ) -> None:
        self._max_message = max_message
        self._rings: list[ServerRing] = []
        try:
            for channel in ("request", "response", "event"):
                self._rings.append(ServerRing(f"{folder}/qb-{channel}-{name}", max_message, give))
        except OSError:
            for ring in self._rings:
                ring.close()
            raise
        self._requests, responses, events = self._rings
        self.handshake = Handshake(0, qbframe.SHM, max_message, 0, *(ring.base for ring in self._rings))
        self.responses = RingSendQueue(responses, give_up)
        self.events = RingSendQueue(events, give_up, setup)
        self.event_fd = setup.fileno()  #: carries one byte for each event

    def listen(self, wanted: bool) -> None:
        """Do nothing, because this transport has no socket of its own to poll for requests.

        The client signals each request on the socket through which it connected, and the server already polls that one.
        """

    def take(self, _buffer: memoryview, _uid: int, _warn: Callable[[str], None]) -> bytes | None:
        """Return the next request, or None. Raises OSError if the ring buffer is damaged."""
        return self._requests.read(self._max_message)

    def set_flow_control(self, value: int) -> None:
        self._requests.set_flow_control(value)

    def close(self) -> None:
        """Close the ring buffers and remove their files."""
        self.responses.close()
        self.events.close()
        for ring in self._rings:
            ring.close()


def _datagram_socket(name: str, max_message: int) -> socket.socket:
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    try:
        widen_buffers(sock, max_message)
        sock.bind(qbframe.abstract_address(name))
    except (OSError, ValueError):
        sock.close()
        raise
    return sock
