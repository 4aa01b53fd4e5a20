"""A controller in S_RECOVERY fails the health check, even if the DC does not report it."""

from __future__ import annotations

from unittest.mock import AsyncMock

import pytest

from hashell.health.controllers import check_controllers
from hashell.health.results import State
from hashell.stack.wire.crmd.client import ControllerState, CrmdClient
from tests.health.conftest import Settle


def test_only_a_controller_in_recovery_is_a_problem(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    async def ping(_client: CrmdClient, node: str, _timeout: float) -> ControllerState:
        if node == "node1":
            raise TimeoutError
        return ControllerState("crmd", "S_RECOVERY" if node == "node2" else "S_IDLE", node)

    monkeypatch.setattr(CrmdClient, "connect", AsyncMock())
    monkeypatch.setattr(CrmdClient, "ping", ping)
    context = settle()
    context.is_live = True
    assert [(check.node, check.state) for check in check_controllers(context)] == [
        ("node1", State.UNKNOWN),
        ("node2", State.PROBLEM),
    ]
