"""When a demotion vouches for its server's data. No attribute manager runs, so it can confirm no standby."""

from __future__ import annotations

import pytest

from hashell.model.operation import OperationResult
from hashell.model.replica_state import Answer, State, parse_verdict
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.settings import NodeSettings
from hashell.stack.lrmd import replica_watch

PARAMS = {"CRM_meta_on_node": "node1", "CRM_meta_promoted_max": "1"}


@pytest.mark.parametrize(
    ("agent", "monitor", "position", "verdict"),
    [
        ("redis", OcfCode.PROMOTED, 10, {"node2": False}),
        ("redis", OcfCode.PROMOTED, 3, {}),  # restarted with older data
        ("redis", OcfCode.PROMOTED, None, {"node2": False}),
        ("redis", OcfCode.OK, 10, {}),
        ("redis", OcfCode.FAILED_PROMOTED, 10, {}),
        ("pgsqlms", OcfCode.PROMOTED, 10, {}),
        ("pgsql", OcfCode.PROMOTED, 10, {"node2": False}),
        ("pgsql sync", OcfCode.PROMOTED, None, {}),  # its standby has every acknowledged commit
    ],
)
async def test_only_an_intact_primary_condemns_its_standbys(monkeypatch, tmp_path, agent, monitor, position, verdict):
    agent, _, mode = agent.partition(" ")

    async def ask(*_):
        return Answer(State.DISCONNECTED, position=position)

    async def run(action: str, rc: int) -> OperationResult:
        async def run_agent(_job):
            return OperationResult(rc, ExecStatus.DONE)

        return await watch.run(AgentJob(AgentId.parse(agent), "db", action, params=PARAMS), run_agent)

    monkeypatch.setattr(replica_watch, "ask_server", ask)
    monkeypatch.setattr(replica_watch, "_OUTAGE", 0.5)
    watch = replica_watch.ReplicaWatch(NodeSettings(ipc_prefix=f"{tmp_path.name}-absent-"), lambda _: True)
    try:
        await run("monitor", monitor)
        answer = Answer(State.CURRENT, is_primary=True, position=10, is_synchronous=mode == "sync")
        watch._instances["db"].review.judge(answer, {}, 0.0)
        result = await run("demote", OcfCode.OK)
    finally:
        await watch.close()
    assert (result.rc, parse_verdict(result.reason, ["node1", "node2"])) == (OcfCode.OK, verdict)
