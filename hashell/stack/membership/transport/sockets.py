"""UDP socket helpers shared by the transports."""

from __future__ import annotations

import errno
import logging
import socket
import struct
from collections.abc import Iterator
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode

MAX_DATAGRAM = 65536
BURST = 64  # datagrams read before yielding to the event loop
BUFFER = 8 << 20  #: bytes; a whole token rotation of large frames must fit

_REASONS = {
    errno.EADDRINUSE: "it is in use by another process",
    errno.EADDRNOTAVAIL: "the address is not configured on this machine",
    errno.EACCES: "permission denied",
}
# Linux's numbers (asm-generic/socket.h, linux/in.h, linux/in6.h), which the socket module does not name.
_SO_SNDBUFFORCE, _SO_RCVBUFFORCE = 32, 33
_IP_MTU_DISCOVER, _IPV6_MTU_DISCOVER, _PMTUDISC_PROBE = 10, 23, 3
_IP_RECVERR, _IPV6_RECVERR = 11, 25
_IP_FREEBIND = 15  # also for IPv6 sockets
_ERRNO = struct.Struct("=I")  #: the first field of struct sock_extended_err

log = logging.getLogger(__name__)


class PortInUse(Diagnostic):
    code: ClassVar[str] = "H407"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE

    address: str
    port: int
    reason: str
    says = "cannot use the ring address {address} port {port}: {reason}"
    helps = "stop the other Corosync or hashell instance, or change ring0_addr or totem.interface.mcastport"


def is_address_missing(address: str) -> bool:
    """Return whether no interface of this host has the IP address."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.bind((address, 0))
    except OSError as error:
        return error.errno == errno.EADDRNOTAVAIL
    return False


def bind_udp_socket(address: str, port: int, *, may_be_missing: bool = False) -> socket.socket:
    """Return a non-blocking UDP socket bound to the address and port. Raises HashellError(PortInUse).

    With `may_be_missing`, the host need not have the address yet. The socket works as soon as it does.
    """
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    sock = socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    try:
        enlarge_buffers(sock)
        if may_be_missing:
            sock.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)
        sock.bind((address, port))
    except OSError as error:
        sock.close()
        reason = _REASONS.get(error.errno or 0, error.strerror or str(error))
        raise HashellError(PortInUse(address=address, port=port, reason=reason)) from None
    return sock


def read_datagrams(sock: socket.socket) -> Iterator[tuple[bytes, tuple[str, int]]]:
    """Yield up to BURST pending datagrams with their senders. Stops early if the socket is closed."""
    for _ in range(BURST):
        if sock.fileno() < 0:
            return
        try:
            data, source = sock.recvfrom(MAX_DATAGRAM)
        except BlockingIOError:
            return
        except OSError as error:
            log.debug("ring socket: %s", error)
            continue
        yield data, source[:2]


def enable_error_queue(sock: socket.socket) -> None:
    """Enable the socket's ICMP error queue, which `read_unreachable_addresses` reads."""
    if sock.family == socket.AF_INET6:
        sock.setsockopt(socket.IPPROTO_IPV6, _IPV6_RECVERR, 1)
    else:
        sock.setsockopt(socket.IPPROTO_IP, _IP_RECVERR, 1)


def read_unreachable_addresses(sock: socket.socket) -> list[str]:
    """Return the addresses that answered with ICMP port unreachable since the last call."""
    found: list[str] = []
    while True:
        try:
            _data, notes, _flags, target = sock.recvmsg(0, 512, socket.MSG_ERRQUEUE)
        except OSError:
            return found
        if any(_ERRNO.unpack_from(note)[0] == errno.ECONNREFUSED for *_, note in notes if len(note) >= _ERRNO.size):
            found.append(str(target[0]))


def drain(sock: socket.socket) -> int:
    """Discard all pending datagrams and return their number."""
    count = 0
    while True:
        try:
            sock.recv(MAX_DATAGRAM)
        except OSError:
            return count
        count += 1


class SendErrorLog:
    """Logs send errors once per destination and errno. The packets are treated as lost."""

    def __init__(self) -> None:
        self._said: set[tuple[object, int | None]] = set()

    def log_once(self, target: tuple[str, int], error: OSError) -> None:
        if (target, error.errno) not in self._said:
            self._said.add((target, error.errno))
            log.warning("cannot send to %s port %d: %s (logged once)", *target, error.strerror)


def disable_fragmentation(sock: socket.socket) -> None:
    """Disable IP fragmentation.

    Datagrams above the interface MTU then fail with EMSGSIZE, and those above the path MTU are lost.
    """
    if sock.family == socket.AF_INET6:
        sock.setsockopt(socket.IPPROTO_IPV6, _IPV6_MTU_DISCOVER, _PMTUDISC_PROBE)
    else:
        sock.setsockopt(socket.IPPROTO_IP, _IP_MTU_DISCOVER, _PMTUDISC_PROBE)


def enlarge_buffers(sock: socket.socket) -> None:
    """Enlarge the socket buffers to BUFFER, exceeding net.core.rmem_max and wmem_max if privileges allow."""
    for forced, plain in ((_SO_RCVBUFFORCE, socket.SO_RCVBUF), (_SO_SNDBUFFORCE, socket.SO_SNDBUF)):
        try:
            sock.setsockopt(socket.SOL_SOCKET, forced, BUFFER)
        except OSError:
            sock.setsockopt(socket.SOL_SOCKET, plain, BUFFER)
