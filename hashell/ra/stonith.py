"""The class `stonith`: fence agents as resources.

The fencer executes their actions, so the executor supplies a runner. Discovery and metadata need no fencer.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from hashell.model.agent_result_codes import ExecStatus, OcfCode
from hashell.model.operation import OperationResult
from hashell.ra.agent import AgentId, AgentJob, file_stamp
from hashell.ra.fence import FenceAgents

FenceRunner = Callable[[AgentJob], Awaitable[OperationResult]]


class StonithClass:
    """Fence agents as an agent class. `runner` executes start, stop and monitor; it is None without a fencer."""

    name = "stonith"

    def __init__(self, agents: FenceAgents, runner: FenceRunner | None = None) -> None:
        self.agents = agents
        self.runner = runner

    def providers(self) -> list[str]:
        return []

    def types(self, provider: str) -> list[str]:
        return self.agents.types()

    def installed(self, agent: AgentId) -> bool:
        return self.agents.path(agent.type) is not None

    def places(self, agent: AgentId) -> tuple[str, ...]:
        return self.agents.places()

    def stamp(self, agent: AgentId) -> object:
        return file_stamp(self.agents.path(agent.type))

    async def metadata(self, agent: AgentId) -> str:
        return await self.agents.metadata(agent.type)

    async def run(self, job: AgentJob) -> OperationResult:
        if self.runner is None:
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.NOT_CONNECTED, "No connection to the fencer")
        return await self.runner(job)
