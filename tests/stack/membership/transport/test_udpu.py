"""The udpu transport on real sockets, and its handling of ICMP errors."""

from __future__ import annotations

import asyncio
import errno
import socket
from collections.abc import AsyncIterator

import pytest

from hashell.stack.membership.transport import udpu
from hashell.stack.membership.transport.udpu import UdpuTransport
from tests.support.patience import DEADLINE

ADDRESSES = {1: "127.0.7.1", 2: "127.0.7.2", 3: "127.0.7.3"}
PORT = 15405


class End:
    """One node's transport, with queues of the packets and refusals that it received."""

    def __init__(self, node: int) -> None:
        self.packets: asyncio.Queue[bytes] = asyncio.Queue()
        self.refused: asyncio.Queue[int] = asyncio.Queue()
        self.transport = UdpuTransport(
            node,
            ADDRESSES,
            PORT,
            lambda data, _source: self.packets.put_nowait(data),
            lambda *_: None,
            self.refused.put_nowait,
            block_unlisted=False,
        )
        self.transport.open()


@pytest.fixture
async def ends() -> AsyncIterator[dict[int, End]]:
    found = {node: End(node) for node in (1, 2)}
    yield found
    for end in found.values():
        end.transport.close()


async def test_refused_packet_is_reported_and_the_next_packet_is_sent(ends: dict[int, End]) -> None:
    """The kernel reports the ICMP error for the first packet on the next send, whatever its destination."""
    async with asyncio.timeout(DEADLINE):
        for count in range(3):
            ends[1].transport.send(3, b"gone")
            ends[1].transport.send(2, b"%d" % count)
            assert await ends[2].packets.get() == b"%d" % count
        assert await ends[1].refused.get() == 3
    assert ends[2].refused.empty()


async def test_a_node_that_refuses_for_a_moment_gets_the_packet_again(ends: dict[int, End]) -> None:
    ends[1].transport.send(3, b"token")
    ends[3] = End(3)
    async with asyncio.timeout(DEADLINE):
        assert await ends[3].packets.get() == b"token"
    assert ends[1].refused.empty()


async def test_listening_node_is_never_reported_as_refusing(ends: dict[int, End]) -> None:
    async with asyncio.timeout(DEADLINE):
        ends[1].transport.send(2, b"hello")
        assert await ends[2].packets.get() == b"hello"
        ends[2].transport.send(1, b"too")
        assert await ends[1].packets.get() == b"too"
    assert ends[1].refused.empty()


class Reproachful(socket.socket):
    """A socket whose first send fails with EHOSTUNREACH, as after a packet to a powered-off host."""

    blamed = False

    def sendto(self, *given: object) -> int:
        if not self.blamed:
            self.blamed = True
            raise OSError(errno.EHOSTUNREACH, "No route to host")
        return super().sendto(*given)  # type: ignore[call-overload, no-any-return]


async def test_unreachable_host_does_not_cause_packet_loss_to_another_node(monkeypatch: pytest.MonkeyPatch) -> None:
    def bound(address: str, port: int) -> socket.socket:
        found = Reproachful(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        found.bind((address, port))
        return found

    healthy = End(2)
    monkeypatch.setattr(udpu, "bind_udp_socket", bound)
    end = End(1)
    try:
        async with asyncio.timeout(DEADLINE):
            end.transport.send(2, b"token")
            assert await healthy.packets.get() == b"token"
    finally:
        end.transport.close()
        healthy.transport.close()
