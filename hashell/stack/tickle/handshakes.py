"""Reports the TCP connections that open on a local address, from the SYN segments that arrive for it."""

from __future__ import annotations

import errno
import socket
import struct
from contextlib import suppress

from hashell.stack.tickle.messages import Address, Connection
from hashell.system import socket_filter as bpf

_SO_RCVBUFFORCE, _SO_MEMINFO = 33, 55
_MEMORY_INFO = struct.Struct("=32xI")  # ends with the number of dropped packets
_RECEIVE_BUFFER = 4 << 20
_LONGEST_HEADERS = 64  # an IPv4 header with options, and the ports
_FLAGS_OFFSET, _SYN = 13, 0x02


class HandshakeWatcher:
    """A raw socket that gets a copy of each SYN and SYN-ACK for an address, after the firewall. Raises OSError."""

    def __init__(self, address: Address, interface: int) -> None:
        self._is_ipv4 = address.version == 4
        family, scope = (socket.AF_INET, ()) if self._is_ipv4 else (socket.AF_INET6, (0, interface))
        self._socket = socket.socket(family, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.IPPROTO_TCP)
        try:
            self._attach_filter()
            self._socket.bind((str(address), 0, *scope))
            with suppress(PermissionError):
                self._socket.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, _RECEIVE_BUFFER)
        except OSError:
            self.close()
            raise

    def close(self) -> None:
        self._socket.close()

    def read(self, most: int) -> list[Connection]:
        """Return the connections that may have opened since the last call.

        Raises OSError if there are more than `most`, or if the kernel has dropped some.
        """
        found: list[Connection] = []
        with suppress(BlockingIOError):
            while len(found) <= most:
                found.append(self._receive())
        (dropped,) = _MEMORY_INFO.unpack(self._socket.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, _MEMORY_INFO.size))
        if dropped or len(found) > most:
            raise OSError(errno.ENOBUFS, "too many connections have opened")
        return found

    def _receive(self) -> Connection:
        if self._is_ipv4:
            packet = self._socket.recv(_LONGEST_HEADERS)
            segment, client = packet[4 * (packet[0] & 0xF) :], packet[12:16]
        else:
            segment, sender = self._socket.recvfrom(_LONGEST_HEADERS)
            client = socket.inet_pton(socket.AF_INET6, sender[0].partition("%")[0])
        return segment[2:4] + segment[:2] + client

    def _attach_filter(self) -> None:
        """Have the kernel discard all other segments. Only an IPv4 socket sees the IP header."""
        instructions = (
            (bpf.LOAD_HEADER_LENGTH if self._is_ipv4 else bpf.LOAD_ZERO, 0, 0, 0),
            (bpf.LOAD_BYTE, 0, 0, _FLAGS_OFFSET),
            (bpf.TEST_BITS, 0, 1, _SYN),
            bpf.ACCEPT,
            bpf.DISCARD,
        )
        bpf.attach_filter(self._socket, instructions)
