"""A member that keeps another version of the configuration fails the health check."""

from __future__ import annotations

from unittest.mock import AsyncMock

import pytest
from lxml import etree

from hashell.health import replication
from hashell.health.results import State
from hashell.stack.wire.cib.client import CibClient


@pytest.mark.parametrize(
    ("local", "remote", "fails"),
    [
        pytest.param([5, 5], [5], False, id="equal"),
        pytest.param([5, 7], [6], False, id="commits-during-the-check"),
        pytest.param([5, 5, 5, 5], [4, 5], False, id="repaired"),
        pytest.param([5, 5, 5, 5], [None, 5], False, id="slow"),
        pytest.param([5, 5, 5, 5], [None, None], True, id="silent"),
        pytest.param([5, 5, 5, 5], [4, 4], True, id="older"),
        pytest.param([5, 5, 5, 5], [9, 9], True, id="newer"),
    ],
)
def test_only_a_lasting_difference_between_cib_versions_is_a_problem(settle, monkeypatch, local, remote, fails) -> None:
    epochs = {None: iter(local), "node2": iter(remote)}

    async def call(_client, _op, *, options, host):
        epoch = next(epochs[host]) if host in epochs else local[0]
        if epoch is None:
            raise TimeoutError
        return etree.Element("cib", admin_epoch="0", epoch=str(epoch), num_updates=str(len(host or "")))

    monkeypatch.setattr(CibClient, "connect", AsyncMock())
    monkeypatch.setattr(CibClient, "call", call)
    monkeypatch.setattr(replication, "_REPAIR_SECONDS", 0)
    context = settle()
    context.is_live = True
    found = [(check.node, check.state) for check in replication.check_replication(context)]
    assert found == [("node2", State.PROBLEM if remote[-1] else State.UNKNOWN)] * fails
