"""TCP connections between the addresses of the fixture `network`."""

from __future__ import annotations

import socket
import struct
from contextlib import ExitStack
from ipaddress import ip_address

ADDRESSES = {4: ip_address("192.0.2.10"), 6: ip_address("2001:db8::10")}
CLIENTS = {4: ip_address("192.0.2.1"), 6: ip_address("2001:db8::1")}
_TIMEOUT = 10


class Network:
    def __init__(self, sockets: ExitStack) -> None:
        self._sockets = sockets

    def listen(self, family: int = socket.AF_INET6) -> socket.socket:
        """Return a listener on all addresses. An IPv6 socket also serves IPv4."""
        is_dual = family == socket.AF_INET6
        return self._sockets.enter_context(socket.create_server(("", 0), family=family, dualstack_ipv6=is_dual))

    def connect(self, listener: socket.socket, version: int) -> tuple[socket.socket, bytes]:
        """Return a client's socket, and the entry that its connection has in a list."""
        port = listener.getsockname()[1]
        client = socket.create_connection((str(ADDRESSES[version]), port), _TIMEOUT, (str(CLIENTS[version]), 0))
        self._sockets.enter_context(client)
        return client, struct.pack("!HH", port, client.getsockname()[1]) + CLIENTS[version].packed

    def accept(self, listener: socket.socket) -> socket.socket:
        server = self._sockets.enter_context(listener.accept()[0])
        server.settimeout(_TIMEOUT)
        return server
