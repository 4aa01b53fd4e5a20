"""Sends tickles: TCP segments with a wrong sequence number, which a client answers with a valid ACK.

This node's kernel has no socket for that ACK, and replies with the one reset that the client accepts. A connection that
is alive on both ends ignores a tickle.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import struct
import time
from collections.abc import Container, Iterable, Sequence
from contextlib import suppress

from hashell.ra.virtual_ip.announcer import compute_checksum
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.tickle import sockets
from hashell.stack.tickle.messages import PORTS_SIZE, Address, Connection

# Linux's connection tracking finds the ACK invalid, but lets the SYN-ACK pass as a late retransmission.
ACK, SYN_ACK = 0x10, 0x12
# Each round's seconds since the previous one, and its flags. The first waits for the address's announcement, because an
# answer to the old node is lost. Linux answers such segments only once in 0.5 s (`tcp_invalid_ratelimit`).
ROUNDS = ((0.05, ACK), (0.55, SYN_ACK), (0.55, ACK), (0.55, SYN_ACK), (1, ACK), (2, SYN_ACK), (4, ACK), (8, SYN_ACK))
# Small bursts leave room for the cluster's own packets in the queues of the network.
_BURST, _BURST_PAUSE_SECONDS = 200, 0.005
_SERIES_LIMIT = 200  # per address
_SCAN_REUSE_SECONDS = 0.1
_HEADER = struct.Struct("!4sIIBBHHH")  # ports, sequence and acknowledgement numbers, length, flags, window, checksum, …
_WINDOW = 1024
# Packets for a neighbour that does not answer occupy the buffer for seconds, and must not hold up the others.
_SO_SNDBUFFORCE, _SEND_BUFFER = 32, 32 << 20

log = logging.getLogger("tickle")


def build_segment(address: bytes, connection: Connection, flags: int) -> bytes:
    """Return the TCP header of a tickle from a packed local address."""
    header = _HEADER.pack(connection[:PORTS_SIZE], 0, 0, _HEADER.size << 2, flags, _WINDOW, 0, 0)
    # The pseudo-headers of IPv4 and IPv6 differ only in order and padding, which do not affect the sum.
    pseudo_header = address + connection[PORTS_SIZE:] + struct.pack("!HH", socket.IPPROTO_TCP, _HEADER.size)
    return header[:16] + struct.pack("!H", compute_checksum(pseudo_header + header)) + header[18:]


def send_tickles(address: Address, interface: int, connections: Iterable[Connection], flags: int) -> None:
    """Send one tickle for each connection. Raises OSError if the address is not usable here, or without CAP_NET_RAW."""
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    scope = () if address.version == 4 else (0, interface)  # the kernel uses it only for link-local addresses
    with socket.socket(family, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.IPPROTO_TCP) as raw:
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 0)  # it would collect copies of incoming segments
        with suppress(PermissionError):
            raw.setsockopt(socket.SOL_SOCKET, _SO_SNDBUFFORCE, _SEND_BUFFER)
        raw.bind((str(address), 0, *scope))
        for connection in connections:
            client = socket.inet_ntop(family, connection[PORTS_SIZE:])
            with suppress(OSError):  # no route to this client, or a full queue
                raw.sendto(build_segment(address.packed, connection, flags), (client, 0, *scope))


class TickleSender:
    """Tickles the earlier clients of one active virtual IP in several rounds.

    `interface` is the index of the address's interface. All senders share `turn`, which limits their total rate.
    """

    def __init__(self, address: Address, interface: int, turn: asyncio.Lock) -> None:
        self._address, self._interface, self._turn = address, interface, turn
        self._tasks = BackgroundTasks(vital=True)
        self._running: list[asyncio.Task[None]] = []
        self._waiting: dict[Connection, None] = {}
        self._live: Container[Connection] = ()
        self._scanned = -_SCAN_REUSE_SECONDS

    def begin(self, connections: Sequence[Connection]) -> None:
        """Start the rounds for some connections. If too many series are running, they wait for one to end."""
        self._waiting |= dict.fromkeys(connections)
        self._running = [task for task in self._running if not task.done()]
        if self._waiting and len(self._running) < _SERIES_LIMIT:
            task = self._tasks.start(self._repeat(list(self._waiting)))
            task.add_done_callback(self._begin_waiting)
            self._running.append(task)
            self._waiting.clear()

    def _begin_waiting(self, ended: asyncio.Task[None]) -> None:
        if not ended.cancelled():
            self.begin(())

    def cancel(self) -> None:
        self._waiting.clear()
        for task in self._running:
            task.cancel()

    async def _repeat(self, connections: Sequence[Connection]) -> None:
        began, is_logged = time.monotonic(), False
        for pause, flags in ROUNDS:
            await asyncio.sleep(began + pause - time.monotonic())
            began = time.monotonic()
            # A client may have reconnected from the same port, as NFS clients do.
            live = self._list_live()
            connections = [each for each in connections if each not in live]
            if not connections:
                return
            if not is_logged:
                log.info("releasing the clients of %d earlier connections to %s", len(connections), self._address)
                is_logged = True
            try:
                await self._send_round(connections, flags)
            except OSError as error:
                log.warning("cannot send TCP tickles from %s: %s; its clients may hang", self._address, error.strerror)

    async def _send_round(self, connections: Sequence[Connection], flags: int) -> None:
        for start in range(0, len(connections), _BURST):
            async with self._turn:
                send_tickles(self._address, self._interface, connections[start : start + _BURST], flags)
                await asyncio.sleep(_BURST_PAUSE_SECONDS)

    def _list_live(self) -> Container[Connection]:
        """Return the connections that have a socket on this node, or none if that is unknown."""
        if time.monotonic() - self._scanned >= _SCAN_REUSE_SECONDS:
            try:
                self._live = sockets.list_connections([self._address])[self._address]
            except OSError:
                self._live = ()
            self._scanned = time.monotonic()
        return self._live
