"""The controller reads from cmap which lost nodes are blocked."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest

from hashell.settings import NodeSettings
from hashell.stack.crmd.connections.lease import LeaseConnection
from tests.stack.wire.fakering import FakeRing
from tests.support.patience import until

U8, STRING = 2, 11
Told = list[tuple[str, frozenset[int]]]


@pytest.fixture
async def ring() -> AsyncIterator[FakeRing]:
    ring = FakeRing()
    await ring.start()
    yield ring
    await ring.close()


async def test_reader_reports_blocked_nodes_and_later_changes(ring: FakeRing) -> None:
    told: Told = []
    link = LeaseConnection(ring.settings, lambda state, silent: told.append((state, silent)))
    ring.put("runtime.lease.state", STRING, "held")
    ring.put("runtime.lease.silent.1", U8, 1)
    ring.put("runtime.lease.silent.3", U8, 1)
    link.read([1, 4])
    await until(lambda: told, timeout=60)
    assert told == [("held", frozenset({1}))]  # node 3 is a member again: its key may be an old one
    ring.put("runtime.lease.silent.4", U8, 1)
    ring.changed("runtime.lease.silent.4")
    await until(lambda: told[-1] == ("held", frozenset({1, 4})), timeout=60)
    await link.close()


async def test_the_ring_is_told_whether_leases_are_wanted(ring: FakeRing) -> None:
    link = LeaseConnection(ring.settings, lambda state, silent: None)
    ring.put("runtime.lease.state", STRING, "none")
    for wanted in (True, False):
        link.set_enabled(wanted)
        await until(lambda wanted=wanted: ring.keys.get(b"lease.wanted") == (U8, bytes([wanted])), timeout=60)
    await link.close()


@pytest.mark.parametrize("wanted", [True, False])
async def test_own_fencing_reaches_the_ring_although_the_controller_exits_at_once(ring: FakeRing, wanted: bool) -> None:
    """Without leases, as in maintenance, nothing would restart a blocked address."""
    told: Told = []
    link = LeaseConnection(ring.settings, lambda state, silent: told.append((state, silent)))
    ring.put("runtime.lease.state", STRING, "held")
    link.set_enabled(wanted)
    await until(lambda: told, timeout=60)
    link.block_virtual_ips()
    await link.close()
    assert (b"lease.fenced" in ring.keys) == wanted


async def test_no_node_is_blocked_if_the_ring_has_no_leases(ring: FakeRing) -> None:
    told: Told = []
    link = LeaseConnection(ring.settings, lambda state, silent: told.append((state, silent)))
    link.read([1])
    await until(lambda: told, timeout=60)
    assert told == [("", frozenset())]
    await link.close()


async def test_unreadable_cmap_is_read_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise an excluded node would never learn of it, and would keep an unreachable service."""
    monkeypatch.setattr("hashell.stack.crmd.connections.lease._RETRY_DELAY", 0.01)
    told: Told = []
    ring = FakeRing()
    link = LeaseConnection(ring.settings, lambda state, silent: told.append((state, silent)))
    link.read([])
    await until(lambda: told, timeout=60)
    ring.put("runtime.lease.state", STRING, "muted")
    await ring.start()
    await until(lambda: told[-1] == ("muted", frozenset()), timeout=60)
    await link.close()
    await ring.close()


async def test_no_node_is_blocked_if_cmap_is_unreadable() -> None:
    told: Told = []
    settings = NodeSettings(ipc_prefix="nobody-there-", user="", name="n1")
    link = LeaseConnection(settings, lambda state, silent: told.append((state, silent)))
    link.read([1])
    await until(lambda: told, timeout=60)
    assert told == [("", frozenset())]
    await link.close()


async def test_a_timeout_is_logged_with_a_cause(
    ring: FakeRing, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("hashell.stack.crmd.connections.lease._CMAP_TIMEOUT", 0)
    told: Told = []
    link = LeaseConnection(ring.settings, lambda state, silent: told.append((state, silent)))
    link.read([])
    await until(lambda: told, timeout=60)
    await link.close()
    assert "no answer in time" in caplog.text
