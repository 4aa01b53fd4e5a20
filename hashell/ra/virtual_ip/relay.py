"""Passes the TCP connections that begin while an IPv4 address moves on to its new node.

Their SYN segments still reach the old node, which discards them, so each client would wait a second for its next try.
"""

from __future__ import annotations

import asyncio
import socket
import struct
from contextlib import suppress

from hashell.ra.virtual_ip.announcer import compute_checksum
from hashell.system import socket_filter as bpf

#: For how long after an address's stop its segments are kept, and how many of them.
_SECONDS, _MOST_SEGMENTS = 10.0, 1000
_ALL, _IPV4, _ARP = 0x0003, 0x0800, 0x0806
_ETHER_TYPE, _SYN, _LONGEST_HEADERS = 0xFFFFF000, 0x02, 120
_FILTER = (
    (bpf.LOAD_HALF, 0, 0, _ETHER_TYPE),
    (bpf.TEST_EQUAL, 7, 0, _ARP),
    (bpf.TEST_EQUAL, 0, 7, _IPV4),
    (bpf.LOAD_ZERO, 0, 0, 0),
    (bpf.LOAD_BYTE, 0, 0, 9),
    (bpf.TEST_EQUAL, 0, 4, socket.IPPROTO_TCP),
    (bpf.LOAD_HEADER_LENGTH, 0, 0, 0),
    (bpf.LOAD_BYTE, 0, 0, 13),
    (bpf.TEST_BITS, 0, 1, _SYN),
    bpf.ACCEPT,
    bpf.DISCARD,
)


class SynRelay:
    """Keeps the SYN segments for one address until another host announces it. Raises OSError without CAP_NET_RAW."""

    def __init__(self, address: bytes, interface: str) -> None:
        self._address, self._interface = address, interface
        self._packets: dict[bytes, bytes] = {}  # by the client's address and the ports
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, 0)
        try:
            bpf.attach_filter(self._socket, _FILTER)
            self._socket.bind((interface, _ALL))
        except OSError:
            self._socket.close()
            raise

    async def run(self) -> None:
        try:
            with suppress(OSError):  # also the timeout; the clients then retry by themselves
                async with asyncio.timeout(_SECONDS):
                    hardware = await self._collect()
                for packet in self._packets.values():
                    self._socket.sendto(packet, (self._interface, _IPV4, 0, 0, hardware))
        finally:
            await asyncio.to_thread(self._socket.close)  # takes up to 20 ms

    async def _collect(self) -> bytes:
        """Return the hardware address of the address's new host."""
        loop = asyncio.get_running_loop()
        while True:
            packet, (_, protocol, kind, _, hardware) = await loop.sock_recvfrom(self._socket, _LONGEST_HEADERS)
            if protocol == _ARP and kind != socket.PACKET_OUTGOING and packet[14:18] == self._address:
                return bytes(hardware)
            if protocol == _IPV4 and kind == socket.PACKET_HOST and packet[16:20] == self._address:
                self._keep(packet)
            await asyncio.sleep(0)  # a flood must not starve the executor

    def _keep(self, packet: bytes) -> None:
        start, length = 4 * (packet[0] & 0xF), int.from_bytes(packet[2:4])
        segment = packet[start:length]  # without the frame's padding
        is_plain = len(segment) >= 20 and length == start + len(segment) == start + 4 * (segment[12] >> 4)
        if is_plain and len(self._packets) < _MOST_SEGMENTS:
            # The checksum can be unfinished if the client is a guest of this host's hypervisor.
            pseudo_header = packet[12:20] + struct.pack("!HH", socket.IPPROTO_TCP, len(segment))
            checksum = compute_checksum(pseudo_header + segment[:16] + segment[18:]).to_bytes(2)
            self._packets[packet[12:16] + segment[:4]] = packet[:start] + segment[:16] + checksum + segment[18:]
