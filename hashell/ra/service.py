"""The class `service`: an init script where there is one of that name, else a systemd unit.

See docs/protocols/daemons.md 6.4.
"""

from __future__ import annotations

from hashell.lightclass import replace
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.lsb import LsbClass
from hashell.ra.systemd import SystemdClass


class ServiceClass:
    """The `service` agent class, which delegates to `lsb` or `systemd`."""

    name = "service"

    def __init__(self, lsb: LsbClass, systemd: SystemdClass) -> None:
        self._lsb = lsb
        self._systemd = systemd

    def resolve(self, agent: AgentId) -> tuple[LsbClass | SystemdClass, AgentId]:
        """Return the class that runs a service, and the service's agent in that class."""
        lsb = replace(agent, klass=self._lsb.name)
        return (self._lsb, lsb) if self._lsb.installed(lsb) else (self._systemd, replace(agent, klass="systemd"))

    def providers(self) -> list[str]:
        return []

    def types(self, provider: str) -> list[str]:
        return sorted({*self._lsb.types(provider), *self._systemd.types(provider)})

    def installed(self, agent: AgentId) -> bool:
        home, own = self.resolve(agent)
        return home.installed(own)

    def places(self, agent: AgentId) -> tuple[str, ...]:
        return (*self._lsb.places(agent), *self._systemd.places(agent))

    def stamp(self, agent: AgentId) -> object:
        home, own = self.resolve(agent)
        return home.stamp(own)

    async def metadata(self, agent: AgentId) -> str:
        home, own = self.resolve(agent)
        return await home.metadata(own)

    async def run(self, job: AgentJob) -> OperationResult:
        home, own = self.resolve(job.agent)
        if not home.installed(own):
            reason = f"There is neither an init script nor a systemd unit {job.agent.type}"
            # A service that is not installed counts as stopped, as it does for the init system.
            if job.action == "stop":
                return OperationResult(OcfCode.OK, ExecStatus.DONE)
            return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, reason)
        return await home.run(replace(job, agent=own))
