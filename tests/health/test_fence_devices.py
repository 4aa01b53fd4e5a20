"""A fence device that reports an online node as off is at fault only while the ring works."""

from __future__ import annotations

from unittest.mock import AsyncMock, Mock

import pytest

from hashell.client.fencing.device_check import FenceTest
from hashell.client.sources import LiveSource
from hashell.health import fence_devices
from hashell.health.results import State
from hashell.status.dashboard.board import Board


@pytest.mark.parametrize(("is_stalled", "state"), [(False, State.PROBLEM), (True, State.UNKNOWN)])
async def test_device_that_reports_a_member_as_off_fails_only_while_the_ring_works(
    monkeypatch, is_stalled, state
) -> None:
    cluster = AsyncMock()
    cluster.ask_fence_device.return_value = FenceTest("power", "node3", False, "off", is_off=True)
    monkeypatch.setattr("hashell.client.factory.open_cluster", AsyncMock(return_value=cluster))
    monkeypatch.setattr(fence_devices, "is_ring_stalled", AsyncMock(return_value=is_stalled))
    found, reason = await fence_devices.query_device(LiveSource(Mock()), "power", "node3")
    assert found is state and "node3" in reason


def test_devices_are_not_queried_while_the_status_shows_a_stalled_ring() -> None:
    context = Mock(board=Board(stalled_since=0))
    assert [check.state for check in fence_devices.check_fence_devices(context)] == [State.UNKNOWN]
