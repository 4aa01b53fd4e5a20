"""Watching handshakes in the real kernel."""

from __future__ import annotations

import socket
import struct
from contextlib import closing

import pytest

from hashell.stack.tickle import handshakes
from hashell.stack.tickle.handshakes import HandshakeWatcher
from tests.stack.tickle.network import ADDRESSES, CLIENTS, Network

pytestmark = pytest.mark.parametrize("version", [4, 6])


def test_only_the_handshakes_of_the_address_are_reported(network: Network, version: int) -> None:
    listener = network.listen()
    with closing(HandshakeWatcher(ADDRESSES[version], 1)) as watcher:
        client, entry = network.connect(listener, version)
        client.send(b"x")
        assert network.accept(listener).recv(1) == b"x"
        client.close()
        network.connect(listener, 10 - version)
        assert watcher.read(1) == [entry]
        assert watcher.read(1) == []


def test_outgoing_connection_is_reported(network: Network, version: int) -> None:
    port = network.listen().getsockname()[1]
    with (
        closing(HandshakeWatcher(ADDRESSES[version], 1)) as watcher,
        socket.create_connection((str(CLIENTS[version]), port), 10, (str(ADDRESSES[version]), 0)) as local,
    ):
        assert watcher.read(1) == [struct.pack("!HH", local.getsockname()[1], port) + CLIENTS[version].packed]


@pytest.mark.parametrize(("buffer", "most"), [(1 << 20, 19), (0, 100)])
def test_missed_handshake_raises_an_error(
    network: Network, version: int, buffer: int, most: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(handshakes, "_RECEIVE_BUFFER", buffer)
    listener = network.listen()
    with closing(HandshakeWatcher(ADDRESSES[version], 1)) as watcher:
        for _ in range(20):
            network.connect(listener, version)
        with pytest.raises(OSError):
            watcher.read(most)
