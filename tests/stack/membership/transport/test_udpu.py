"""The plain transport on real sockets: what a machine answers when nobody listens there any more."""

from __future__ import annotations

import asyncio
import errno
import socket
from collections.abc import AsyncIterator

import pytest

from hashell.stack.membership.transport import udpu
from hashell.stack.membership.transport.udpu import UdpuTransport

ADDRESSES = {1: "127.0.7.1", 2: "127.0.7.2", 3: "127.0.7.3"}
PORT = 15405


class End:
    """One node's transport and what came to it."""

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


async def test_a_node_that_does_not_listen_is_told_of_and_the_next_packet_goes_out(ends: dict[int, End]) -> None:
    """The kernel hands the answer to the first packet to whoever sends the next one."""
    async with asyncio.timeout(10):
        for count in range(3):
            ends[1].transport.send(3, b"gone")
            ends[1].transport.send(2, b"%d" % count)
            assert await ends[2].packets.get() == b"%d" % count
        assert await ends[1].refused.get() == 3
    assert ends[2].refused.empty()


async def test_a_node_that_refuses_for_a_moment_gets_the_packet_again(ends: dict[int, End]) -> None:
    ends[1].transport.send(3, b"token")
    ends[3] = End(3)
    async with asyncio.timeout(10):
        assert await ends[3].packets.get() == b"token"
    assert ends[1].refused.empty()


async def test_a_node_that_listens_is_never_taken_for_gone(ends: dict[int, End]) -> None:
    async with asyncio.timeout(10):
        ends[1].transport.send(2, b"hello")
        assert await ends[2].packets.get() == b"hello"
        ends[2].transport.send(1, b"too")
        assert await ends[1].packets.get() == b"too"
    assert ends[1].refused.empty()


class Reproachful(socket.socket):
    """As the kernel does when a machine that has no power did not answer: it says so to whoever sends next."""

    blamed = False

    def sendto(self, *given: object) -> int:
        if not self.blamed:
            self.blamed = True
            raise OSError(errno.EHOSTUNREACH, "No route to host")
        return super().sendto(*given)  # type: ignore[call-overload, no-any-return]


async def test_a_machine_without_power_costs_no_packet_to_another_node(monkeypatch: pytest.MonkeyPatch) -> None:
    def bound(address: str, port: int) -> socket.socket:
        found = Reproachful(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        found.bind((address, port))
        return found

    healthy = End(2)
    monkeypatch.setattr(udpu, "bind_udp_socket", bound)
    end = End(1)
    try:
        async with asyncio.timeout(60):
            end.transport.send(2, b"token")
            assert await healthy.packets.get() == b"token"
    finally:
        end.transport.close()
        healthy.transport.close()
