"""Waiting for the removal of an IP address, through the kernel's rtnetlink notifications."""

from __future__ import annotations

import asyncio
import socket

from hashell.ra.virtual_ip.netlink import DELETE_ADDRESS, Address, messages, parse_address

_ADDRESS_GROUPS = 0x10 | 0x100  # RTMGRP_IPV4_IFADDR and RTMGRP_IPV6_IFADDR


class AddressRemovals:
    """One subscription for all addresses, which is open only while a caller waits. It never takes the RTNL lock."""

    def __init__(self) -> None:
        self._socket: socket.socket | None = None
        self._waiting: dict[asyncio.Event, Address] = {}

    async def wait(self, address: Address) -> None:
        """Return when the address is removed from an interface. Raises OSError."""
        loop, removed = asyncio.get_running_loop(), asyncio.Event()
        if self._socket is None:
            self._socket = _subscribe()
            loop.add_reader(self._socket, self._receive, self._socket)
        self._waiting[removed] = address
        try:
            await removed.wait()
        finally:
            del self._waiting[removed]
            if not self._waiting:
                loop.remove_reader(self._socket)
                self._socket.close()
                self._socket = None

    def _receive(self, source: socket.socket) -> None:
        try:
            data = source.recv(1 << 16)
        except OSError:
            return  # If the queue has overflowed, the periodic monitor finds a removal that was lost.
        deleted = (parse_address(body) for kind, _flags, body in messages(data) if kind == DELETE_ADDRESS)
        gone = {assigned.address for assigned in deleted if assigned}
        for removed, address in self._waiting.items():
            if address in gone:
                removed.set()


def _subscribe() -> socket.socket:
    source = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.NETLINK_ROUTE)
    try:
        source.bind((0, _ADDRESS_GROUPS))
    except OSError:
        source.close()
        raise
    return source
