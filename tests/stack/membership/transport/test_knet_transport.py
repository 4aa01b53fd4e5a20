"""The knet transport on real sockets."""

from __future__ import annotations

from contextlib import ExitStack, closing

import pytest

from hashell.model.diagnostics import HashellError
from hashell.stack.membership.transport.knet.config import KnetConfig, LinkConfig
from hashell.stack.membership.transport.knet.transport import KnetTransport
from tests.support.patience import until

PORT = 15415
MISSING = "203.0.113.77"


def create(node: int, *addresses: str) -> KnetTransport:
    """Return the transport of node 1 or 2 with these local addresses. Its peer is on the loopback interface."""
    peer = 3 - node
    links = tuple(
        LinkConfig(number, address, {peer: f"127.0.8.{peer}"}, PORT + number, ping_interval=0.02)
        for number, address in enumerate(addresses)
    )
    return KnetTransport(KnetConfig(node, links), lambda *_: None, lambda *_: None)


@pytest.mark.parametrize("addresses", [("127.0.8.1", MISSING), (MISSING, "127.0.8.1")])
async def test_node_starts_with_the_address_of_only_one_link(addresses: tuple[str, str]) -> None:
    with ExitStack() as stack:
        one = stack.enter_context(closing(create(1, *addresses)))
        one.open()
        stack.enter_context(closing(two := create(2, "127.0.8.2", "127.0.8.2")))
        two.open()
        await until(lambda: one.core.reachable(2))
        assert [link.connected for link in one.links(2)] == [address != MISSING for address in addresses]


@pytest.mark.parametrize("addresses", [(MISSING,), (MISSING, "203.0.113.78")])
async def test_node_without_any_of_its_addresses_does_not_start(addresses: tuple[str, ...]) -> None:
    with closing(create(1, *addresses)) as transport, pytest.raises(HashellError) as raised:
        transport.open()
    assert raised.value.diagnostics[0].code == "H407"
