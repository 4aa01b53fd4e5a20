"""Runs a bundled agent as a real process."""

from __future__ import annotations

import socket

from hashell.model.operation import OperationResult
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.registry import AgentRegistry
from hashell.settings import NodeSettings


def free_port() -> int:
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        return int(sock.getsockname()[1])


class Bench:
    """One resource of one agent, with parameters that let it start on the test host."""

    def __init__(self, settings: NodeSettings, kind: str, **params: str) -> None:
        self.registry = AgentRegistry.of(settings)
        self.agent = AgentId("ocf", "hashell", kind)
        self.params = {
            "webserver": {"server": "python", "port": str(free_port())},
            "IPaddr2": {"ip": "127.0.0.100"},
        }.get(kind, {}) | params

    async def __call__(self, action: str, **params: str) -> OperationResult:
        job = AgentJob(self.agent, "r1", action, 20, params={"CRM_meta_timeout": "20000", **self.params, **params})
        return await self.registry.run(job)
