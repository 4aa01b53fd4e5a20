"""The messages of the process group `hashell-tickle`. No I/O; see docs/protocols/daemons.md 1.6."""

from __future__ import annotations

import struct
from collections.abc import Iterable
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address

GROUP = "hashell-tickle"
#: The most connections in one message.
MESSAGE_CONNECTIONS = 1000
#: What an update counts towards that limit, apart from its connections.
UPDATE_WEIGHT = 4

Address = IPv4Address | IPv6Address
#: A TCP connection of a virtual IP: the local port, the client's port and the client's address, in network byte order.
Connection = bytes
PORTS_SIZE = 4

_VERSION = b"\x01"
_HEADER = struct.Struct("!BQHH")  # flags, list id, added, removed
_HELD, _IPV6 = 1, 2
_LONGEST = (MESSAGE_CONNECTIONS + UPDATE_WEIGHT) * (PORTS_SIZE + 16)


@dataclass(frozen=True, slots=True)
class Update:
    """A change to a connection list. Each start of a virtual IP begins a list with a new, random id."""

    address: Address
    list_id: int
    is_held: bool  #: the list is the sender's own, and the address is still active there
    added: tuple[Connection, ...] = ()
    removed: tuple[Connection, ...] = ()


def encode(updates: Iterable[Update]) -> bytes:
    parts = [_VERSION]
    for update in updates:
        flags = (_HELD if update.is_held else 0) | (_IPV6 if update.address.version == 6 else 0)
        header = _HEADER.pack(flags, update.list_id, len(update.added), len(update.removed))
        parts += [header, update.address.packed, *update.added, *update.removed]
    return b"".join(parts)


def decode(data: bytes) -> list[Update]:
    """Parse a peer's message. Raises ValueError if it is malformed.

    A message of another version gives no updates. Connections to which no packet may be sent are left out.
    """
    if data[:1] != _VERSION:
        return []
    if len(data) > _LONGEST:
        raise ValueError("it is too long")
    updates, offset = [], len(_VERSION)
    while offset < len(data):
        update, offset = _decode_update(data, offset)
        updates.append(update)
    return updates


def _decode_update(data: bytes, offset: int) -> tuple[Update, int]:
    """Return the update at an offset, and the offset of the next one."""
    if offset + _HEADER.size > len(data):
        raise ValueError("it is truncated")
    flags, list_id, added, removed = _HEADER.unpack_from(data, offset)
    address_size = 16 if flags & _IPV6 else 4
    size = PORTS_SIZE + address_size
    first = offset + _HEADER.size + address_size
    end = first + (added + removed) * size
    if end > len(data):
        raise ValueError("it is truncated")
    connections = [data[start : start + size] for start in range(first, end, size)]
    address = ip_address(data[first - address_size : first])
    valid = tuple(filter(_has_unicast_client, connections[:added]))
    return Update(address, list_id, bool(flags & _HELD), valid, tuple(connections[added:])), end


def _has_unicast_client(connection: Connection) -> bool:
    """Return whether a connection has two ports, and a client address that is not loopback, multicast or reserved."""
    local_port, client_port, client = connection[:2], connection[2:PORTS_SIZE], connection[PORTS_SIZE:]
    if not any(local_port) or not any(client_port):
        return False
    if len(client) == 4:
        return 0 < client[0] < 224 and client[0] != 127
    return client[0] != 0xFF and any(client[:10])
