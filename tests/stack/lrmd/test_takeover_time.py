"""A monitor that a new connection host requests again must sort after the start that the former host recorded."""

from __future__ import annotations

import pytest

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentId
from hashell.stack.lrmd.operation import QueuedOperation
from hashell.stack.lrmd.queues import Queues, Resource


@pytest.mark.parametrize(("client", "change_time"), [("node1", 100), ("node2", 200)])
def test_only_another_clients_request_renews_the_time_of_the_last_change(client: str, change_time: int) -> None:
    old, new = (QueuedOperation(resource="db", action="monitor", interval_ms=10, client=c) for c in ("node1", client))
    running = OperationResult(OcfCode.OK, ExecStatus.DONE)
    old.result = OperationResult(OcfCode.OK, ExecStatus.DONE, change_time=100)
    Queues(lambda *_: [])._merge(Resource("db", AgentId.parse("Dummy"), 0), old, new, 0.0)
    for wall in (200, 300):
        old.ended(running, 0.0, wall)
        assert old.result.change_time == change_time
