"""The agents of one node, of all classes: discovery, metadata with a cache, execution."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from hashell.lightclass import replace
from hashell.model.agent_metadata import AgentMetadata, BadAgentMetadata, parse_metadata
from hashell.model.diagnostics import HashellError
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.secrets import PLACEHOLDER
from hashell.ra.agent_class import AgentClass
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.diagnostics import MetadataFailed, UnknownAgentClass
from hashell.ra.environment import daemon_environment
from hashell.ra.fence_agents import FenceAgents
from hashell.ra.lsb import LsbClass
from hashell.ra.ocf import OcfClass
from hashell.ra.secrets import SecretMissing, resolve, secrets_folder
from hashell.ra.service import ServiceClass
from hashell.ra.stonith import StonithClass
from hashell.ra.systemd import SystemdClass
from hashell.settings import NodeSettings

if TYPE_CHECKING:
    from hashell.ra.orphans import AgentRecord

#: Agents run here. Pacemaker uses /var/lib/pacemaker/cores, but that directory disappears with Pacemaker's packages. No
#: agent could be started after that, not even to stop a resource or to fence a node.
AGENT_WORKING_DIRECTORY = Path("/")


def standard_classes(
    settings: NodeSettings,
    *,
    inherited: Mapping[str, str] | None = None,
    python: str = sys.executable,
    record: AgentRecord | None = None,
    with_bundled: bool = True,
) -> list[AgentClass]:
    """Return the agent classes supported on this node.

    `inherited` is the agents' base environment, and defaults to `os.environ`. `record` tracks the running agent
    processes. `with_bundled` includes the agents shipped with hashell; it is false for a Pacemaker cluster, which
    cannot run them.
    """
    env = daemon_environment(settings, os.environ if inherited is None else inherited, python)
    cwd = AGENT_WORKING_DIRECTORY
    stonith = StonithClass(FenceAgents(env, python, cwd, with_bundled=with_bundled))
    classes: list[AgentClass] = [OcfClass(settings, env, python, cwd, record, with_bundled=with_bundled), stonith]
    if not settings.embedded:
        # Embedded nodes share a host, so a system service would appear active on all of them.
        lsb, systemd = LsbClass(env, cwd, record=record), SystemdClass()
        classes += [lsb, systemd, ServiceClass(lsb, systemd)]
    return classes


class MetadataCache(Protocol):
    """A cache of agent metadata XML. Each entry has a fingerprint of the agent, to detect stale entries."""

    def get(self, agent: AgentId, /) -> tuple[object, str] | None: ...

    def __setitem__(self, agent: AgentId, said: tuple[object, str], /) -> None: ...


class AgentRegistry:
    """Lists, describes and runs the agents of all classes on one node (docs/protocols/daemons.md 6.2).

    `secrets` is the directory of CIB secrets, whose values replace `lrm://` in an action's parameters. An agent's
    metadata XML is cached until the agent's file changes. Pass `texts` to supply that cache, for example one that
    persists across processes.
    """

    def __init__(
        self, classes: Sequence[AgentClass], secrets: Path | None = None, texts: MetadataCache | None = None
    ) -> None:
        self._classes = {c.name: c for c in classes}
        self._secrets = secrets
        self._texts: MetadataCache = {} if texts is None else texts

    @classmethod
    def of(
        cls, settings: NodeSettings, *, with_bundled: bool = True, texts: MetadataCache | None = None
    ) -> AgentRegistry:
        return cls(standard_classes(settings, with_bundled=with_bundled), secrets_folder(settings.state_dir), texts)

    def class_names(self) -> list[str]:
        return sorted(self._classes)

    def get(self, klass: str) -> AgentClass:
        """Return the agent class named `klass`. Raises HashellError (UnknownAgentClass)."""
        found = self._classes.get(klass)
        if found is None:
            raise HashellError(UnknownAgentClass(klass=klass, known=tuple(self.class_names())))
        return found

    def providers(self, klass: str) -> list[str]:
        return self.get(klass).providers()

    def types(self, klass: str, provider: str = "") -> list[str]:
        return self.get(klass).types(provider)

    def installed(self, agent: AgentId) -> bool:
        return agent.klass in self._classes and self._classes[agent.klass].installed(agent)

    def stamp(self, agent: AgentId) -> object:
        """Return a value that changes when the installed agent does, or None if it is not installed."""
        return self._classes[agent.klass].stamp(agent) if agent.klass in self._classes else None

    async def metadata_text(self, agent: AgentId, *, fresh: bool = False) -> str:
        """Return the agent's metadata XML, from the cache unless `fresh`. Raises HashellError."""
        klass = self.get(agent.klass)
        try:
            if not fresh and (known := self._known(agent)):
                return known
            stamp = klass.stamp(agent)
            text = await klass.metadata(agent)
        except OSError as error:  # for example, an invalid file name
            raise HashellError(MetadataFailed(agent=str(agent), problem=error.strerror or str(error))) from None
        self._texts[agent] = (stamp, text)
        return text

    async def metadata(self, agent: AgentId, *, fresh: bool = False) -> AgentMetadata:
        """Return the agent's parsed metadata. Raises HashellError if it is unavailable or invalid."""
        return self._parse(agent, await self.metadata_text(agent, fresh=fresh))

    def known_metadata(self, agent: AgentId) -> AgentMetadata | None:
        """Return a resource agent's parsed metadata if it is cached, or else None. The agent is never run.

        Raises HashellError, for example if the metadata is invalid.
        """
        with suppress(OSError):
            if text := self._known(agent):
                return self._parse(agent, text)
        return None

    def _known(self, agent: AgentId) -> str:
        """Return the cached metadata XML, or '' if it is missing or stale. Raises OSError and HashellError."""
        stamp, text = self._texts.get(agent) or (None, "")
        return text if text and stamp == self.get(agent.klass).stamp(agent) else ""

    def _parse(self, agent: AgentId, text: str) -> AgentMetadata:
        klass = self.get(agent.klass)
        try:
            return parse_metadata(text, str(agent))
        except HashellError as error:
            path = klass.path(agent) if isinstance(klass, OcfClass) else None
            raise HashellError(
                *(
                    one.copy_with(path=str(path)) if path and isinstance(one, BadAgentMetadata) else one
                    for one in error.diagnostics
                )
            ) from None

    def read_secrets(self, job: AgentJob) -> list[str]:
        """Return the locally stored secret values for an action's `lrm://` parameters, omitting missing ones."""
        values: list[str] = []
        for name, value in job.params.items():
            if value == PLACEHOLDER and self._secrets is not None:
                with suppress(SecretMissing):
                    values += resolve({name: value}, job.resource, self._secrets).values()
        return values

    async def run(self, job: AgentJob) -> OperationResult:
        """Execute one action. An unsupported class gives a `not installed` result, not an exception."""
        klass = self._classes.get(job.agent.klass)
        if klass is None:
            text = UnknownAgentClass(klass=job.agent.klass, known=tuple(self.class_names())).text()
            return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, text)
        if self._secrets is not None and klass.name != "stonith":  # the fencer resolves its devices' secrets
            try:
                job = replace(job, params=resolve(job.params, job.resource, self._secrets))
            except SecretMissing as error:
                # A resource must be stoppable on a node that has lost the secret.
                if job.action != "stop":
                    return OperationResult(OcfCode.NOT_CONFIGURED, ExecStatus.NO_SECRETS, str(error))
        return await klass.run(job)
