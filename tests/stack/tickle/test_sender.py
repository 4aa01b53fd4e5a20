"""The effect of tickles on clients in the real kernel."""

from __future__ import annotations

import asyncio
import select
import socket
from ipaddress import ip_address

import pytest

from hashell.stack.tickle import sender
from hashell.stack.tickle.sender import ACK, SYN_ACK, TickleSender, send_tickles
from tests.stack.tickle.network import ADDRESSES, Network
from tests.support.patience import until

_TCP_REPAIR = 19


def lose(server: socket.socket) -> None:
    """Close a socket without sending anything, as a power loss does."""
    server.setsockopt(socket.IPPROTO_TCP, _TCP_REPAIR, 1)
    server.close()


@pytest.mark.parametrize("flags", [ACK, SYN_ACK])
@pytest.mark.parametrize("version", [4, 6])
def test_tickle_resets_a_dead_connection_but_not_a_live_one(network: Network, version: int, flags: int) -> None:
    listener = network.listen()
    (dead, dead_entry), (live, live_entry) = (network.connect(listener, version) for _ in range(2))
    lose(network.accept(listener))
    assert not select.select([dead], [], [], 0)[0]
    send_tickles(ADDRESSES[version], 1, [live_entry, dead_entry], flags)
    with pytest.raises(ConnectionResetError):
        dead.recv(1)
    network.accept(listener).send(b"x")
    assert live.recv(1) == b"x"


@pytest.mark.parametrize("address", ["192.0.2.99", "2001:db8::99"])
def test_nothing_is_sent_from_an_address_that_is_not_assigned(network: Network, address: str) -> None:
    with pytest.raises(OSError):
        send_tickles(ip_address(address), 1, [], ACK)


async def test_rounds_repeat_after_an_error_and_skip_connections_with_a_socket(
    network: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    listener = network.listen()
    (_, dead), (_, live) = (network.connect(listener, 4) for _ in range(2))
    lose(network.accept(listener))
    rounds = []

    def record_and_fail(_address: object, _interface: int, connections: list[bytes], flags: int) -> None:
        rounds.append((connections, flags))
        raise PermissionError

    monkeypatch.setattr(sender, "send_tickles", record_and_fail)
    monkeypatch.setattr(sender, "ROUNDS", ((0, ACK), (0, SYN_ACK)))
    TickleSender(ADDRESSES[4], 1, asyncio.Lock()).begin([dead, live])
    await until(lambda: len(rounds) == 2)
    assert rounds == [([dead], ACK), ([dead], SYN_ACK)]


async def test_connections_beyond_the_limit_of_series_are_tickled_later(monkeypatch: pytest.MonkeyPatch) -> None:
    sent: list[bytes] = []
    monkeypatch.setattr(
        sender, "send_tickles", lambda _address, _interface, connections, _flags: sent.extend(connections)
    )
    monkeypatch.setattr(sender.sockets, "list_connections", lambda addresses: dict.fromkeys(addresses, ()))
    monkeypatch.setattr(sender, "ROUNDS", ((0, ACK),))
    monkeypatch.setattr(sender, "_SERIES_LIMIT", 2)
    tickler, connections = TickleSender(ADDRESSES[4], 1, asyncio.Lock()), [bytes([number]) * 8 for number in range(5)]
    for connection in connections:
        tickler.begin([connection])
    await until(lambda: sent == connections)
