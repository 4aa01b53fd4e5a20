"""The encoding of connection lists, and the handling of what a peer must not send."""

from __future__ import annotations

import struct
from contextlib import suppress
from ipaddress import ip_address
from random import Random

import pytest

from hashell.stack.membership.ipc.cpg import DAEMONS_GROUPS
from hashell.stack.tickle.messages import GROUP, Update, decode, encode

V4, V6 = ip_address("192.0.2.10"), ip_address("2001:db8::10")


def connection(client: str, client_port: int = 40000, local_port: int = 80) -> bytes:
    return struct.pack("!HH", local_port, client_port) + ip_address(client).packed


UPDATES = [
    Update(V4, 7, True, (connection("192.0.2.1"),), (connection("192.0.2.2"),)),
    Update(V6, 2**64 - 1, False, (connection("fe80::1"), connection("64:ff9b::1"))),
    Update(V4, 8, True),
]


def test_layout_is_that_of_the_reference() -> None:
    expected = "01 01 0000000000000007 0001 0001 c000020a 0050 9c40 c0000201 0050 9c40 c0000202"
    assert encode(UPDATES[:1]) == bytes.fromhex(expected)


def test_updates_of_both_families_survive_the_encoding() -> None:
    assert decode(encode(UPDATES)) == UPDATES


def test_message_of_another_version_is_skipped() -> None:
    assert decode(b"\x02" + encode(UPDATES)[1:]) == []


def test_truncated_or_oversized_message_is_refused() -> None:
    data = encode(UPDATES[:1])
    oversized = encode([Update(V4, 1, True, (connection("192.0.2.1"),) * 3000)])
    for bad in [oversized, *(data[:end] for end in range(2, len(data)))]:
        with pytest.raises(ValueError):
            decode(bad)


@pytest.mark.parametrize(
    "bad",
    [
        *map(connection, ("0.0.0.0", "127.0.0.1", "224.0.0.1", "255.255.255.255")),
        *map(connection, ("::", "::1", "::ffff:192.0.2.1", "ff02::1")),
        connection("192.0.2.1", client_port=0),
        connection("192.0.2.1", local_port=0),
    ],
)
def test_connection_without_a_unicast_client_is_left_out(bad: bytes) -> None:
    address = V4 if len(bad) == 8 else V6
    assert decode(encode([Update(address, 1, True, (bad,))])) == [Update(address, 1, True)]


def test_corrupt_message_gives_connections_of_the_right_size_or_is_refused() -> None:
    random = Random(1)
    for _ in range(500):
        data = bytearray(encode(UPDATES))
        data[random.randrange(len(data))] = random.randrange(256)
        with suppress(ValueError):
            for update in decode(bytes(data)):
                assert {len(each) for each in update.added + update.removed} <= {4 + len(update.address.packed)}


def test_only_cluster_daemons_may_join_the_group() -> None:
    assert GROUP in DAEMONS_GROUPS
