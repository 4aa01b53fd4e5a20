"""The IPC messages of Corosync's cfg service (docs/protocols/ipc.md 4.6)."""

from __future__ import annotations

from collections.abc import Iterable
from ipaddress import ip_address
from typing import NamedTuple, Self

from hashell.stack.wire.corosync.binary_codec import (
    CS_NAME,
    U8,
    U32,
    Array,
    Codec,
    Event,
    Kind,
    Record,
    Request,
    Response,
    Slots,
    Text,
    at,
)

SHUTDOWN_REQUEST, SHUTDOWN_REGARDLESS, SHUTDOWN_IMMEDIATE = 0, 1, 2
NODE_STATUS_VERSION = 1
_INET, _INET6 = 2, 10  #: as on Linux, the only system with these services


class RingStatusGet(Request):
    ID, ANSWER = 0, 0


class RingStatusReply(Response):
    """The reply to a ring status request: the name and status text of up to 16 Corosync links.

    A name consists of the link number and address, such as "0 10.0.0.1".
    """

    ID = 0
    names: tuple[str, ...] = at(24, Slots(Text(128), 16))
    states: tuple[str, ...] = at(2080, Slots(Text(512), 16, counted=False))


class RingReenable(Request):
    ID, ANSWER = 1, 1


class KillNode(Request):
    ID, ANSWER = 2, 8
    nodeid: int = at(16, U32)
    reason: bytes = at(24, CS_NAME)


class TryShutdown(Request):
    ID, ANSWER = 3, 9
    flags: int = at(16, U32)


class ReplyToShutdown(Request):
    ID, ANSWER = 4, 13
    answer: int = at(16, U32)  #: 0 no, 1 yes


class GetNodeAddrs(Request):
    ID, ANSWER = 5, 11
    nodeid: int = at(16, U32)


class NodeAddrsReply(Response):
    """The reply of Corosync's cfg service to a request for a node's IP addresses.

    The addresses are either all IPv4 or all IPv6. Each item of `slots` is one binary address, padded to 16 bytes.
    """

    ID = 11
    family: int = at(24, U32)
    slots: tuple[bytes, ...] = at(28, Array(Kind("16s")))

    @classmethod
    def of(cls, addresses: Iterable[str]) -> Self:
        packed = tuple(ip_address(address).packed for address in addresses)
        family = _INET6 if any(len(address) == 16 for address in packed) else _INET
        return cls(family, tuple(address.ljust(16, b"\0") for address in packed))

    @property
    def addresses(self) -> tuple[str, ...]:
        """The IP addresses of the queried node as text, such as "10.0.0.1"."""
        size = 4 if self.family == _INET else 16
        return tuple(str(ip_address(slot[:size])) for slot in self.slots)


class LocalGet(Request):
    ID, ANSWER = 6, 12


class LocalReply(Response):
    ID = 12
    nodeid: int = at(24, U32)


class ReloadConfig(Request):
    ID, ANSWER = 7, 14


class ReopenLog(Request):
    ID, ANSWER = 8, 15


class NodeStatusGet(Request):
    ID, ANSWER = 9, 16
    nodeid: int = at(16, U32)
    version: int = at(24, U32, default=NODE_STATUS_VERSION)


class LinkStatus(NamedTuple):
    enabled: int = 0
    connected: int = 0
    dynconnected: int = 0
    mtu: int = 0  #: bytes
    source: str = ""
    destination: str = ""


class NodeStatusReply(Response):
    ID = 16
    nodeid: int = at(28, U32, default=0)
    reachable: int = at(32, U8, default=0)
    remote: int = at(33, U8, default=0)
    external: int = at(34, U8, default=0)
    onwire_min: int = at(35, U8, default=0)
    onwire_max: int = at(36, U8, default=0)
    onwire_ver: int = at(37, U8, default=0)
    links: tuple[LinkStatus, ...] = at(
        40, Slots(Record(LinkStatus, U8, U8, Kind("Bx"), U32, Text(256), Text(256)), 8, counted=False), default=()
    )
    version: int = at(24, U32, default=NODE_STATUS_VERSION)


class NodeStatusRefusal(Response):
    """The error reply to a NodeStatusGet with an unsupported version."""

    ID = 16
    version: int = at(24, U32, default=0)


class TrackStart(Request):
    ID, ANSWER = 10, 2
    flags: int = at(16, U8, default=0)


class TrackStop(Request):
    ID, ANSWER = 11, 3


class TestShutdown(Event):
    """The event that asks a subscribed client whether Corosync may shut down; answered by ReplyToShutdown."""

    ID = 10
    flags: int = at(24, U32)


CODEC = Codec(
    "cfg",
    *(RingStatusGet, RingReenable, KillNode, TryShutdown, ReplyToShutdown, GetNodeAddrs, LocalGet, ReloadConfig),
    *(ReopenLog, NodeStatusGet, TrackStart, TrackStop, TestShutdown),
)
