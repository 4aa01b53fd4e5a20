"""A minimal rtnetlink client: lists interfaces, addresses and routes, and changes addresses and neighbours.

pyroute2 is avoided because it takes 0.5 s to import and 13 MB of memory.

All calls take the kernel's RTNL lock, which a resetting driver or a container engine can hold for seconds. Never call
from an event loop; use `KernelCalls`.
"""

from __future__ import annotations

import errno
import os
import socket
import struct
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Self

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network

#: flags of an address
NO_PREFIX_ROUTE, NO_DAD, OPTIMISTIC, DAD_FAILED, TENTATIVE = 0x200, 0x02, 0x04, 0x08, 0x40
FOREVER = 0xFFFFFFFF
KERNEL_ROUTE = 2  # protocol of the route that the kernel adds with an address
_LINK_SCOPE = 253

_NEW_LINK, _GET_LINK, NEW_ADDRESS, DELETE_ADDRESS, _GET_ADDRESS = 16, 18, 20, 21, 22
_NEW_ROUTE, _GET_ROUTE, _NEW_LABEL, _DELETE_LABEL = 24, 26, 72, 73
_NEW_NEIGHBOUR, _DELETE_NEIGHBOUR, _GET_NEIGHBOUR = 28, 29, 30
_NEIGHBOUR = struct.Struct("=BxxxiHBB")  # family, interface, state, flags, type
_INCOMPLETE = 0x01  # state of a neighbour whose link-layer address is being resolved
_REQUEST, _ACKNOWLEDGE, DUMP, _DUMP_BROKEN, EXCLUSIVE, CREATE = 0x1, 0x4, 0x300, 0x10, 0x200, 0x400
_ERROR, _DONE = 2, 3
_MESSAGE = struct.Struct("=IHH")  # length, type, flags
_BATCH = 32  # requests whose replies fit into the receive buffer together
_SOL_NETLINK, _STRICT = 270, 12
_MAIN_TABLE = 254
_UP, _LOOPBACK, _RUNNING, _NO_ARP = 0x1, 0x8, 0x40, 0x80
ETHERNET, LOOPBACK = 1, 772  # interface hardware types
_SKIP_STATISTICS = 8
_BRIDGES = ("bridge", "openvswitch")
# A dump that changes while it is read may omit entries, so it is retried.
_TRIES = 10
# Seconds until a reply counts as lost. The kernel normally replies during the send call.
_LOST = 5.0
# A router may have a million routes. Reading them would stall everything else, so the agent takes over.
_MANY = 2000


@dataclass(frozen=True, slots=True)
class NetworkInterface:
    index: int
    name: str
    hardware: bytes  # MAC address
    ready: bool  #: up, with a carrier, and Ethernet
    kind: int = ETHERNET  #: its hardware type
    answers: bool = True  # answers ARP and neighbour solicitations
    bridged: bool = False  # a bridge port, which forwards other hosts' traffic; set only by `list_interfaces`


@dataclass(frozen=True, slots=True)
class AssignedAddress:
    """An address assigned to an interface, with its prefix length and attributes."""

    interface: int
    address: Address
    prefix: int
    broadcast: Address | None = None
    label: str = ""
    flags: int = 0
    metric: int = 0
    preferred: int = FOREVER  # IPv6 preferred lifetime, in seconds


@dataclass(frozen=True, slots=True)
class Route:
    """A directly connected route in the main table. `source` is the interface's address in that network."""

    to: Network
    interface: int
    source: Address | None
    protocol: int
    metric: int


class Netlink:
    """A netlink socket, used as a context manager. Its methods raise OSError.

    With another `protocol` than rtnetlink, only `ask`, `ask_each`, `change` and `dump` apply.
    """

    def __init__(self, protocol: int = socket.NETLINK_ROUTE) -> None:
        self._protocol = protocol

    def __enter__(self) -> Self:
        self._socket = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_CLOEXEC, self._protocol)
        self._socket.settimeout(_LOST)
        with suppress(OSError):  # Let the kernel filter dumps. Older kernels return everything.
            self._socket.setsockopt(_SOL_NETLINK, _STRICT, 1)
        return self

    def __exit__(self, *_exception: object) -> None:
        self._socket.close()

    def get_interface(self, which: str | int) -> NetworkInterface:
        """Return an interface by name or index."""
        name = which if isinstance(which, str) else ""
        index = 0 if isinstance(which, str) else which
        body = struct.pack("=BxHiII", 0, 0, index, 0, 0) + (attribute(3, name.encode() + b"\0") if name else b"")
        for kind, answer in self.ask(_GET_LINK, 0, body):
            if kind == _NEW_LINK:
                return _parse_interface(answer)
        raise OSError(errno.ENODEV, os.strerror(errno.ENODEV))

    def list_interfaces(self) -> list[NetworkInterface]:
        """Return all interfaces of this network namespace."""
        body = bytes(16) + attribute(29, struct.pack("=I", _SKIP_STATISTICS))
        answers = [answer for kind, answer in self.dump(_GET_LINK, body) if kind == _NEW_LINK]
        found = {interface.index: interface for interface in map(_parse_interface, answers)}
        parts = {index: _parse_master(answer) for index, answer in zip(found, answers)}

        def bridged(index: int) -> bool:
            whole, kind = parts.get(index, (0, ""))
            return kind in _BRIDGES or (whole != 0 and bridged(whole))

        return [replace(interface, bridged=bridged(interface.index)) for interface in found.values()]

    def addresses(self, version: int, interface: int = 0) -> list[AssignedAddress]:
        """Return the IPv4 or IPv6 addresses of one interface, or of all."""
        body = struct.pack("=BBBBI", _family(version), 0, 0, 0, interface)
        found = [parse_address(answer) for kind, answer in self.dump(_GET_ADDRESS, body) if kind == NEW_ADDRESS]
        return [one for one in found if one and one.address.version == version and interface in (0, one.interface)]

    def routes(self, version: int) -> list[Route]:
        """Return the routes to directly connected networks."""
        body = struct.pack("=BBBBBBBBI", _family(version), 0, 0, 0, _MAIN_TABLE, 0, 0, 0, 0)
        found = []
        try:
            for kind, answer in self.dump(_GET_ROUTE, body, _MANY):
                if kind == _NEW_ROUTE and (route := _parse_route(answer)):
                    found.append(route)
        except OSError as error:
            if error.errno != errno.ENOENT:  # no table yet: no routes
                raise
        return found

    def add(self, wanted: AssignedAddress) -> None:
        self.change(NEW_ADDRESS, CREATE | EXCLUSIVE, _address_message(wanted))

    def delete(self, placed: AssignedAddress) -> None:
        bare = AssignedAddress(placed.interface, placed.address, placed.prefix)
        self.change(DELETE_ADDRESS, 0, _address_message(bare))

    def add_source_label(self, address: Address, label: int) -> None:
        """Add an IPv6 address label, so that `address` is not chosen as a default source address (RFC 6724)."""
        self.change(_NEW_LABEL, CREATE, _label_message(address, label))

    def delete_source_label(self, address: Address, label: int) -> None:
        self.change(_DELETE_LABEL, 0, _label_message(address, label))

    def drop_unresolved_neighbours(self, interfaces: Collection[int]) -> None:
        """Delete the neighbour entries of these interfaces that still await an ARP or neighbour discovery reply.

        The kernel repeats its request only once a second. Without the entry, the next packet causes a new one at once.
        """
        for kind, answer in self.dump(_GET_NEIGHBOUR, _NEIGHBOUR.pack(socket.AF_UNSPEC, 0, 0, 0, 0)):
            family, interface, state, _, _ = _NEIGHBOUR.unpack_from(answer)
            address = attributes(answer[_NEIGHBOUR.size :]).get(1)
            if kind == _NEW_NEIGHBOUR and interface in interfaces and state == _INCOMPLETE and address:
                with suppress(FileNotFoundError):
                    self.change(
                        _DELETE_NEIGHBOUR, 0, _NEIGHBOUR.pack(family, interface, 0, 0, 0) + attribute(1, address)
                    )

    def change(self, kind: int, flags: int, body: bytes) -> None:
        """Send a request and wait for its acknowledgement."""
        for _ in self.ask(kind, flags | _ACKNOWLEDGE, body):
            pass

    def dump(self, kind: int, body: bytes, most: int = 0) -> list[tuple[int, bytes]]:
        """Return a consistent netlink dump of a kernel table, such as the addresses or routes.

        Raises OSError if it has more entries than the optional limit `most`.
        """
        for _ in range(_TRIES - 1):
            with suppress(BlockingIOError):
                return self._dump_once(kind, body, most)
        return self._dump_once(kind, body, most)

    def _dump_once(self, kind: int, body: bytes, most: int) -> list[tuple[int, bytes]]:
        found = []
        for answer in self.ask(kind, DUMP, body):
            found.append(answer)
            if most and len(found) > most:
                raise OSError(errno.E2BIG, "the netlink dump has too many entries")
        return found

    def ask(self, kind: int, flags: int, body: bytes) -> Iterator[tuple[int, bytes]]:
        """Send a netlink request and yield the type and body of each reply.

        Raises BlockingIOError if a kernel table changed while it was being listed, and OSError if the kernel reports an
        error.
        """
        self._socket.send(struct.pack("=IHHII", 16 + len(body), kind, flags | _REQUEST, 1, 0) + body)
        broken = False
        while True:
            for answer, marks, content in messages(self._socket.recv(1 << 16)):
                broken |= bool(marks & _DUMP_BROKEN)
                if answer in (_ERROR, _DONE):
                    if code := -struct.unpack_from("=i", content)[0]:
                        raise OSError(code, os.strerror(code))
                    if broken:
                        raise OSError(errno.EAGAIN, "the network configuration changed while it was being read")
                    return
                yield answer, content
                if not flags & (DUMP | _ACKNOWLEDGE):
                    return

    def ask_each(self, kind: int, bodies: Sequence[bytes]) -> Iterator[bytes]:
        """Send requests for single objects in batches, and yield the body of the reply for each object that exists."""
        for start in range(0, len(bodies), _BATCH):
            batch = bodies[start : start + _BATCH]
            self._socket.send(b"".join(struct.pack("=IHHII", 16 + len(b), kind, _REQUEST, 1, 0) + b for b in batch))
            for _ in batch:
                reply = self._socket.recv(1 << 12)
                if _MESSAGE.unpack_from(reply)[1] != _ERROR:
                    yield reply[16:]
                elif (code := -struct.unpack_from("=i", reply, 16)[0]) != errno.ENOENT:
                    raise OSError(code, os.strerror(code))


def messages(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yield the type, flags and body of each netlink message in a datagram."""
    start, last = 0, len(data) - 16
    while start <= last:
        length, kind, marks = _MESSAGE.unpack_from(data, start)
        yield kind, marks, data[start + 16 : start + length]
        start += (length + 3) & ~3


def _family(version: int) -> int:
    return socket.AF_INET if version == 4 else socket.AF_INET6


def attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("=HH", 4 + len(value), kind) + value + b"\0" * (-len(value) % 4)


def attributes(data: bytes) -> dict[int, bytes]:
    found, at = {}, 0
    while at + 4 <= len(data):
        length, kind = struct.unpack_from("=HH", data, at)
        if length < 4:
            break
        found[kind & 0x3FFF] = data[at + 4 : at + length]
        at += (length + 3) & ~3
    return found


def _text(value: bytes) -> str:
    return value.split(b"\0", 1)[0].decode("utf-8", "replace")


def _number(value: bytes | None) -> int:
    return int(struct.unpack("=I", value)[0]) if value else 0


def _parse_interface(data: bytes) -> NetworkInterface:
    _, kind, index, flags, _ = struct.unpack_from("=BxHiII", data)
    ready = flags & _UP and flags & _RUNNING and not flags & _LOOPBACK and kind == ETHERNET
    found = attributes(data[16:])
    answers = kind == ETHERNET and not flags & (_LOOPBACK | _NO_ARP)
    return NetworkInterface(index, _text(found[3]), found.get(1, b""), bool(ready), kind, answers)


def _parse_master(data: bytes) -> tuple[int, str]:
    """Return the index and kind (bridge, bond, …) of an interface's master."""
    found = attributes(data[16:])
    return _number(found.get(10)), _text(attributes(found.get(18, b"")).get(4, b""))


def parse_address(data: bytes) -> AssignedAddress | None:
    """Parse an address message; return None unless it is IPv4 or IPv6."""
    family, prefix, flags, _, interface = struct.unpack_from("=BBBBI", data)
    if family not in (socket.AF_INET, socket.AF_INET6):
        return None
    found = attributes(data[8:])
    return AssignedAddress(
        interface,
        ip_address(found.get(2) or found[1]),
        prefix,
        ip_address(found[4]) if 4 in found else None,
        _text(found.get(3, b"")),
        _number(found[8]) if 8 in found else flags,
        _number(found.get(9)),
    )


def _parse_route(data: bytes) -> Route | None:
    """Parse a route message; return None unless the route is directly connected."""
    family, length, _, _, table, protocol, scope, kind, _ = struct.unpack_from("=BBBBBBBBI", data)
    found = attributes(data[12:])
    direct = 1 in found and 4 in found and 5 not in found and (scope == _LINK_SCOPE or family == socket.AF_INET6)
    if table != _MAIN_TABLE or kind != 1 or not direct:
        return None
    source = ip_address(found[7]) if 7 in found else None
    return Route(ip_network((found[1], length)), _number(found[4]), source, protocol, _number(found.get(6)))


def _address_message(wanted: AssignedAddress) -> bytes:
    raw = wanted.address.packed
    body = struct.pack("=BBBBI", _family(wanted.address.version), wanted.prefix, 0, 0, wanted.interface)
    body += attribute(2, raw) + attribute(1, raw)
    if wanted.broadcast:
        body += attribute(4, wanted.broadcast.packed)
    if wanted.label:
        body += attribute(3, wanted.label.encode() + b"\0")
    if wanted.flags:
        body += attribute(8, struct.pack("=I", wanted.flags))
    if wanted.metric:
        body += attribute(9, struct.pack("=I", wanted.metric))
    if wanted.preferred != FOREVER:
        body += attribute(6, struct.pack("=IIII", wanted.preferred, FOREVER, 0, 0))
    return body


def _label_message(address: Address, label: int) -> bytes:
    body = struct.pack("=BBBBII", socket.AF_INET6, 0, 128, 0, 0, 0)
    return body + attribute(1, address.packed) + attribute(2, struct.pack("=I", label))
