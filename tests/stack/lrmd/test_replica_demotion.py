"""What the executor reports about a server that its agent has stopped in order to demote it."""

from __future__ import annotations

import asyncio
import json
from unittest.mock import AsyncMock

import pytest

from hashell.model.operation import OperationResult
from hashell.model.replica_state import REPORT_PREFIX, Answer, Report, State
from hashell.model.text.typed_json import from_json
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.settings import NodeSettings
from hashell.stack.lrmd import replica_watch


@pytest.mark.parametrize(("action", "state"), [("demote", State.CONNECTING), ("monitor", State.UNKNOWN)])
async def test_missing_answer_is_no_problem_right_after_a_demotion(
    action: str, state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    updates: asyncio.Queue[tuple[str, str]] = asyncio.Queue()
    attrd = AsyncMock()
    attrd.query.return_value = None
    attrd.update.side_effect = lambda name, value, private: updates.put_nowait((name, value))
    monkeypatch.setattr(replica_watch, "AttrdClient", lambda *_args, **_options: attrd)
    monkeypatch.setattr(replica_watch, "ask_server", AsyncMock(return_value=Answer(State.UNKNOWN)))
    params = {"CRM_meta_on_node": "node1", "CRM_meta_promoted_max": "1"}
    job = AgentJob(AgentId("ocf", "heartbeat", "pgsql"), "db", action, params=params)
    watch = replica_watch.ReplicaWatch(NodeSettings(), lambda _name: True)
    try:
        await watch.run(job, AsyncMock(return_value=OperationResult(0, 0)))
        name, value = await asyncio.wait_for(updates.get(), 10)
    finally:
        await watch.close()
    assert name == REPORT_PREFIX + "db"
    assert from_json(Report, json.loads(value)).answer.state is state
