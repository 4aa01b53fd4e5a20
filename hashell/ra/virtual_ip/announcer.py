"""Announcement of a moved address: gratuitous ARP for IPv4, neighbour advertisements for IPv6.

The first is sent immediately, because clients are waiting. Repeats are for neighbours and switches that missed it.
"""

from __future__ import annotations

import asyncio
import socket
import struct
from collections.abc import Awaitable, Callable

from hashell.ra.virtual_ip.netlink import Address, NetworkInterface

# Times of the repeats, in seconds after the first announcement.
REPEATED = (0.02, 0.1, 0.5, 1.0, 2.0)
_ARP, _IPV6 = 0x0806, 0x86DD


def frames(address: Address, hardware: bytes) -> list[tuple[int, bytes]]:
    """Build the gratuitous ARP or IPv6 neighbour advertisement frames for an address, with their EtherTypes."""
    ip = address.packed
    if address.version == 4:
        start = b"\xff" * 6 + hardware + struct.pack("!HHHBB", _ARP, 1, 0x0800, 6, 4)
        request = start + struct.pack("!H", 1) + hardware + ip + bytes(6) + ip
        reply = start + struct.pack("!H", 2) + hardware + ip + hardware + ip
        return [(_ARP, request), (_ARP, reply)]
    all_nodes = bytes.fromhex("ff02000000000000 0000000000000001")
    # Neighbour advertisement with the override flag and the "target link-layer address" option (RFC 4861).
    advert = struct.pack("!BBHI", 136, 0, 0, 0x20000000) + ip + b"\x02\x01" + hardware
    pseudo_header = ip + all_nodes + struct.pack("!II", len(advert), socket.IPPROTO_ICMPV6)
    advert = advert[:2] + struct.pack("!H", compute_checksum(pseudo_header + advert)) + advert[4:]
    header = struct.pack("!IHBB", 6 << 28, len(advert), socket.IPPROTO_ICMPV6, 255) + ip + all_nodes
    return [(_IPV6, bytes.fromhex("333300000001") + hardware + struct.pack("!H", _IPV6) + header + advert)]


def compute_checksum(data: bytes) -> int:
    """Return the Internet checksum (RFC 1071) of an even number of bytes."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


class Announcer:
    """Sends and repeats gratuitous ARP and IPv6 neighbour advertisements for virtual IPs over a raw socket."""

    def __init__(self) -> None:
        self._socket: socket.socket | None = None
        self._repeating: dict[Address, asyncio.Task[None]] = {}

    def prepare(self) -> None:
        """Open the raw socket for announcing virtual IPs. Raises OSError without the required privilege."""
        # The socket stays open, because closing it takes up to 20 ms.
        self._socket = self._socket or socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK, 0)

    def close(self) -> None:
        for address in list(self._repeating):
            self.end(address)
        if self._socket:
            self._socket.close()

    def begin(self, address: Address, interface: NetworkInterface, still_there: Callable[[], Awaitable[bool]]) -> None:
        """Announce a virtual IP to its network now, and schedule repeats, which end early if it is removed."""
        self.end(address)
        self._send(address, interface)
        self._repeating[address] = asyncio.create_task(self._repeat(address, interface, still_there))

    def end(self, address: Address) -> None:
        if repeating := self._repeating.pop(address, None):
            repeating.cancel()

    async def _repeat(
        self, address: Address, interface: NetworkInterface, still_there: Callable[[], Awaitable[bool]]
    ) -> None:
        before = 0.0
        for after in REPEATED:
            await asyncio.sleep(after - before)
            if not await still_there():
                break
            self._send(address, interface)
            before = after

    def _send(self, address: Address, interface: NetworkInterface) -> None:
        for protocol, frame in frames(address, interface.hardware):
            try:
                assert self._socket
                self._socket.sendto(frame, (interface.name, protocol))
            except OSError:
                pass  # full queue or no carrier; a repeat follows soon
