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


@pytest.fixture
def bursts(monkeypatch: pytest.MonkeyPatch) -> list[tuple[int, list[bytes]]]:
    """Record the flags and connections of each burst instead of sending it. A burst has two connections."""
    sent: list[tuple[int, list[bytes]]] = []
    monkeypatch.setattr(sender, "send_tickles", lambda _address, _interface, burst, flags: sent.append((flags, burst)))
    monkeypatch.setattr(sender.sockets, "list_connections", lambda addresses: dict.fromkeys(addresses, ()))
    monkeypatch.setattr(sender, "_BURST", 2)
    return sent


def list_tickled(bursts: list[tuple[int, list[bytes]]], flags: int) -> list[bytes]:
    return [connection for kind, burst in bursts if kind == flags for connection in burst]


async def test_first_tickles_keep_their_order_and_precede_all_repetitions(
    bursts: list[tuple[int, list[bytes]]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sender, "ROUNDS", ((0, ACK), (0, SYN_ACK)))
    tickler, connections = TickleSender(ADDRESSES[4], 1, asyncio.Lock()), [bytes([n]) * 8 for n in range(20)]
    tickler.begin(connections[:15])
    while not bursts:
        await asyncio.sleep(0)
    for connection in connections[15:]:
        tickler.begin([connection])
    await until(lambda: list_tickled(bursts, SYN_ACK) == connections)
    assert list_tickled(bursts[: len(bursts) // 2], ACK) == connections


async def test_new_connections_do_not_wait_for_the_next_round_of_others(
    bursts: list[tuple[int, list[bytes]]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sender, "ROUNDS", ((0, ACK), (3600, SYN_ACK)))
    tickler = TickleSender(ADDRESSES[4], 1, asyncio.Lock())
    for count in (1, 2):
        tickler.begin([bytes([count]) * 8])
        await until(lambda count=count: len(bursts) == count)
    tickler.cancel()
    assert not list_tickled(bursts, SYN_ACK)


async def test_long_list_does_not_hold_up_another_address(
    bursts: list[tuple[int, list[bytes]]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sender, "ROUNDS", ((0, ACK),))
    turn = asyncio.Lock()
    TickleSender(ADDRESSES[4], 1, turn).begin([bytes([number]) * 8 for number in range(10)])
    TickleSender(ADDRESSES[6], 1, turn).begin([bytes(20)])
    await until(lambda: len(bursts) == 6)
    assert bursts[1] == (ACK, [bytes(20)])
