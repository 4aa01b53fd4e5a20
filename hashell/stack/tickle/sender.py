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
from dataclasses import dataclass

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
_BURST, _BURST_SECONDS = 200, 0.005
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


@dataclass(slots=True, eq=False)
class _Series:
    """The connections that go through the rounds together."""

    connections: list[Connection]
    due: float  #: when the current round may begin
    round: int = 0
    sent: int = 0  #: in the current round
    began: float = 0.0


class TickleSender:
    """Tickles the earlier clients of one active virtual IP in several rounds.

    The earliest round that is due goes first, so that repetitions never delay a client's first tickle. `interface` is
    the index of the address's interface. All senders share `turn`, which limits their total rate.
    """

    def __init__(self, address: Address, interface: int, turn: asyncio.Lock) -> None:
        self._address, self._interface, self._turn = address, interface, turn
        self._tasks = BackgroundTasks(vital=True)
        self._task: asyncio.Task[None] | None = None
        self._series: list[_Series] = []  # oldest first
        self._has_new_series = asyncio.Event()
        self._live: Container[Connection] = ()
        self._scanned = -_SCAN_REUSE_SECONDS

    def begin(self, connections: Sequence[Connection]) -> None:
        """Start the rounds for some connections. They join those whose first round has not begun."""
        if self._series and not self._series[-1].round and not self._series[-1].sent:
            self._series[-1].connections += connections
            return
        self._series.append(_Series(list(connections), time.monotonic() + ROUNDS[0][0]))
        self._has_new_series.set()
        if self._task is None or self._task.done():
            self._task = self._tasks.start(self._send_all())

    def cancel(self) -> None:
        self._series.clear()
        if self._task is not None:
            self._task.cancel()

    async def _send_all(self) -> None:
        while self._series:
            self._has_new_series.clear()
            now = time.monotonic()
            if due := [each for each in self._series if each.due <= now]:
                async with self._turn:
                    began = time.monotonic()
                    self._send_burst(min(due, key=lambda each: each.round))
                    await asyncio.sleep(began + _BURST_SECONDS - time.monotonic())
            else:
                with suppress(TimeoutError):
                    async with asyncio.timeout(min(each.due for each in self._series) - now):
                        await self._has_new_series.wait()

    def _send_burst(self, series: _Series) -> None:
        if not series.sent:
            self._begin_round(series)
        burst = series.connections[series.sent : series.sent + _BURST]
        series.sent += len(burst)
        try:
            if burst:
                send_tickles(self._address, self._interface, burst, ROUNDS[series.round][1])
        except OSError as error:
            log.warning("cannot send TCP tickles from %s: %s; its clients may hang", self._address, error.strerror)
            series.sent = len(series.connections)
        if series.sent == len(series.connections):
            self._end_round(series)

    def _begin_round(self, series: _Series) -> None:
        series.began = time.monotonic()
        # A client may have reconnected from the same port, as NFS clients do.
        live = self._list_live()
        series.connections = [each for each in series.connections if each not in live]
        if series.connections and not series.round:
            log.info("releasing the clients of %d earlier connections to %s", len(series.connections), self._address)

    def _end_round(self, series: _Series) -> None:
        series.round, series.sent = series.round + 1, 0
        if series.connections and series.round < len(ROUNDS):
            series.due = series.began + ROUNDS[series.round][0]
        else:
            self._series.remove(series)

    def _list_live(self) -> Container[Connection]:
        """Return the connections that have a socket on this node, or none if that is unknown."""
        if time.monotonic() - self._scanned >= _SCAN_REUSE_SECONDS:
            try:
                self._live = sockets.list_connections([self._address])[self._address]
            except OSError:
                self._live = ()
            self._scanned = time.monotonic()
        return self._live
