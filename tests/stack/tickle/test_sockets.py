"""Listing and aborting sockets in the real kernel."""

from __future__ import annotations

import errno
import socket
from ipaddress import ip_address

import pytest

from hashell.stack.tickle.sockets import abort_sockets, find_connections, list_connections, list_sockets, read_counters
from tests.stack.tickle.network import ADDRESSES, Network

KINDS = pytest.mark.parametrize(
    ("family", "version"), [(socket.AF_INET, 4), (socket.AF_INET6, 4), (socket.AF_INET6, 6)]
)


@KINDS
def test_accepted_and_queued_connections_are_listed(network: Network, family: int, version: int) -> None:
    listener = network.listen(family)
    entries = [network.connect(listener, version)[1] for _ in range(2)]
    network.accept(listener)
    addresses = [ip_address("192.0.2.99"), *ADDRESSES.values(), ip_address("2001:db8::99")]
    found = {address: set(connections) for address, connections in list_connections(addresses).items() if connections}
    assert found == {ADDRESSES[version]: set(entries)}
    assert len(list_sockets(addresses)) == 2  # the kernel has left out the clients' own sockets


@KINDS
def test_lookup_finds_only_the_open_connections(network: Network, family: int, version: int) -> None:
    listener = network.listen(family)
    clients, entries = zip(*(network.connect(listener, version) for _ in range(100)))
    network.accept(listener).close()  # enters TIME_WAIT
    clients[0].close()
    clients[1].close()  # the server has not closed it yet
    to_listener, to_closed_port = entries[2][:2] + b"\0\1" + entries[2][4:], b"\0\1" + entries[2][2:]
    found = find_connections(ADDRESSES[version], 1, [to_listener, to_closed_port, *entries])
    assert tuple(found) == entries[1:]
    assert found == list_connections([ADDRESSES[version]])[ADDRESSES[version]]


def test_counters_change_only_when_a_connection_opens_or_closes(network: Network) -> None:
    listener, empty = network.listen(), read_counters()
    client, _ = network.connect(listener, 6)
    server, connected = network.accept(listener), read_counters()
    client.send(b"x")
    server.recv(1)
    assert empty != connected == read_counters()
    server.close()
    assert read_counters() != connected


@KINDS
def test_abort_ends_only_the_listed_sockets(network: Network, family: int, version: int) -> None:
    listener = network.listen(family)
    network.connect(listener, version)
    server, stale = network.accept(listener), list_sockets([ADDRESSES[version]])
    _, later = network.connect(listener, version)
    try:
        abort_sockets(stale * 2)
    except OSError as error:
        if error.errno == errno.EOPNOTSUPP:
            pytest.skip("the kernel lacks CONFIG_INET_DIAG_DESTROY")
        raise
    with pytest.raises(ConnectionAbortedError):
        server.recv(1)
    assert list(list_connections([ADDRESSES[version]])[ADDRESSES[version]]) == [later]
