"""Lists, looks up and aborts this host's TCP sockets on given addresses, through the kernel's sock_diag interface."""

from __future__ import annotations

import errno
import socket
import struct
from collections.abc import Collection, Iterable
from itertools import islice

from hashell.ra.virtual_ip.netlink import DUMP, Netlink, attribute
from hashell.stack.tickle.messages import PORTS_SIZE, Address, Connection

_SOCK_DIAG = 4
# Unlike its successor, TCPDIAG_GETSOCK returns both address families from one pass over the kernel's hash table.
_GET_SOCKETS, _GET_SOCKET, _DESTROY = 18, 20, 21
# The states in which a client may still wait: ESTABLISHED, SYN_RECV, FIN_WAIT1, CLOSE_WAIT, LAST_ACK and CLOSING.
_STATES = sum(1 << state for state in (1, 3, 4, 8, 9, 11))
_ID_SIZE = 48  # struct inet_diag_sockid: two ports, two addresses, an interface and a cookie
_FILTER_ATTRIBUTE, _JUMP, _LOCAL_ADDRESS = 1, 1, 7
_INSTRUCTION = struct.Struct("=BBH")  # code, and how far to jump on a match and otherwise
_MAPPED = bytes(10) + b"\xff\xff"
_ANY_COOKIE = b"\xff" * 8
_MOST_SOCKETS = 200_000
_COUNTERS = (b"ActiveOpens", b"PassiveOpens", b"CurrEstab")


def read_counters() -> tuple[bytes, ...]:
    """Return the kernel's TCP counters that change whenever a connection opens or closes. Raises OSError."""
    with open("/proc/net/snmp", "rb", buffering=0) as file:
        names, values = (line.split() for line in file.read().splitlines() if line.startswith(b"Tcp:"))
    return tuple(values[names.index(name)] for name in _COUNTERS)


def list_connections(addresses: Collection[Address]) -> dict[Address, dict[Connection, None]]:
    """Return the connections of each local address. Raises OSError.

    This includes the kernel's own sockets, connections that are not accepted yet, and IPv4 clients of IPv6 sockets.
    """
    return _group_by_address(list_sockets(addresses), addresses)


def find_connections(address: Address, interface: int, candidates: Iterable[Connection]) -> dict[Connection, None]:
    """Return those candidates that `list_connections` would find, without a pass over all sockets. Raises OSError."""
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    head = struct.pack("=BBxxI", family, socket.IPPROTO_TCP, _STATES)
    local, tail = address.packed.ljust(16, b"\0"), struct.pack("=I", interface) + _ANY_COOKIE
    requests = [head + each[:PORTS_SIZE] + local + each[PORTS_SIZE:].ljust(16, b"\0") + tail for each in candidates]
    with Netlink(_SOCK_DIAG) as kernel:
        # A lookup ignores the states, and returns the listener if the connection is gone.
        entries = [entry for entry in kernel.ask_each(_GET_SOCKET, requests) if _STATES >> entry[1] & 1]
    return _group_by_address(entries, [address])[address]


def _group_by_address(
    entries: Iterable[bytes], addresses: Collection[Address]
) -> dict[Address, dict[Connection, None]]:
    found: dict[bytes, dict[Connection, None]] = {address.packed: {} for address in addresses}
    for entry in entries:
        if entry[0] == socket.AF_INET:
            local, client = entry[8:12], entry[24:28]
        elif entry[8:20] == _MAPPED:
            local, client = entry[20:24], entry[36:40]
        else:
            local, client = entry[8:24], entry[24:40]
        if local != client and local in found:
            found[local][entry[4:8] + client] = None
    return {address: found[address.packed] for address in addresses}


def list_sockets(addresses: Collection[Address]) -> list[bytes]:
    """Return the start of the kernel's `inet_diag_msg` for each connected socket of the addresses. Raises OSError."""
    if not addresses:
        return []
    request = bytes(4 + _ID_SIZE) + struct.pack("=II", _STATES, 0) + attribute(_FILTER_ATTRIBUTE, _compile(addresses))
    with Netlink(_SOCK_DIAG) as kernel:
        return [entry[: 4 + _ID_SIZE] for _, entry in islice(kernel.ask(_GET_SOCKETS, DUMP, request), _MOST_SOCKETS)]


def abort_sockets(entries: Iterable[bytes]) -> None:
    """Abort sockets that `list_sockets` has returned, so that their owners get ECONNABORTED. Raises OSError.

    An entry has its socket's cookie, so it never matches a later connection with the same ports.
    """
    with Netlink(_SOCK_DIAG) as kernel:
        for entry in entries:
            try:
                kernel.change(_DESTROY, 0, struct.pack("=BBxxI", entry[0], socket.IPPROTO_TCP, _STATES) + entry[4:])
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ESTALE):  # closed meanwhile
                    raise


def _compile(addresses: Iterable[Address]) -> bytes:
    """Return the sock_diag bytecode that accepts a socket with any of these local addresses.

    A program accepts by reaching its end, and rejects by jumping beyond it. IPv4-mapped addresses match too.
    """
    program = b""
    for address in addresses:
        family = socket.AF_INET if address.version == 4 else socket.AF_INET6
        condition = struct.pack("=BBxxi", family, address.max_prefixlen, -1) + address.packed
        size = _INSTRUCTION.size + len(condition)
        accept = _INSTRUCTION.pack(_JUMP, _INSTRUCTION.size, _INSTRUCTION.size + len(program)) if program else b""
        program = _INSTRUCTION.pack(_LOCAL_ADDRESS, size, size + _INSTRUCTION.size) + condition + accept + program
    return program
