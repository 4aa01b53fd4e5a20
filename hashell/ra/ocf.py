"""The class `ocf`: agents below OCF_ROOT/resource.d/PROVIDER/TYPE and the bundled ones.

See docs/protocols/daemons.md 6.2.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.model.diagnostics import HashellError
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.workloads import profile_of
from hashell.ra import bundled_agents
from hashell.ra.agent_types import AgentId, AgentJob, file_stamp
from hashell.ra.diagnostics import AgentNotInstalled, MetadataFailed
from hashell.ra.environment import ocf_environment
from hashell.ra.exec_errors import explain_exec_error, is_script
from hashell.ra.exit_status import not_installed, process_outcome, start_failure
from hashell.settings import NodeSettings

if TYPE_CHECKING:
    from hashell.ra.orphans import AgentRecord
    from hashell.ra.subprocess_runner import RunningProcess
    from hashell.ra.virtual_ip.dispatcher import AddressDispatcher

METADATA_TIMEOUT = 30.0
_METADATA_LIMIT = 4 * 1024 * 1024


class OcfClass:
    """Finds and runs OCF agents.

    `env` is the agents' base environment, from `environment.daemon_environment`. `record` tracks the running agent
    processes. `with_bundled` includes the agents shipped with hashell; it is false for a Pacemaker cluster, which
    cannot run them. hashell's executor sets the `addresses` attribute to a dispatcher that manages virtual IPs
    in-process.
    """

    name = "ocf"
    addresses: AddressDispatcher | None = None
    #: Runs the actions of the bundled agents that elect their primary. Only a cluster node's executor sets this.
    electing: Callable[[AgentJob], Awaitable[OperationResult]] | None = None

    def __init__(
        self,
        settings: NodeSettings,
        env: Mapping[str, str],
        python: str,
        cwd: Path,
        record: AgentRecord | None = None,
        *,
        with_bundled: bool = True,
    ) -> None:
        self._with_bundled = with_bundled
        self._root = settings.ocf_root
        self._folders = settings.ocf_folders
        self._own = Path(settings.own_agents or "/dev/null")
        self._embedded = settings.embedded
        self._record = record
        self._env = env
        self._python = python
        self._cwd = cwd

    def providers(self) -> list[str]:
        found = {bundled_agents.PROVIDER, *bundled_agents.FALLBACK_AGENTS} if self._with_bundled else set()
        for folder in self._folders:
            if folder.is_dir():
                found.update(p.name for p in folder.iterdir() if p.is_dir() and not p.name.startswith("."))
        return sorted(found)

    def types(self, provider: str) -> list[str]:
        found = set(bundled_agents.ocf_types(provider) if self._with_bundled else ())
        for folder in [folder / provider for folder in self._folders if provider]:
            if folder.is_dir():
                found.update(p.name for p in folder.iterdir() if self._is_listed(p))
        return sorted(found)

    def _is_listed(self, path: Path) -> bool:
        """Return whether to list a file as an agent. The user's own scripts count even if not executable."""
        if path.name.startswith(".") or path.name.endswith("~"):
            return False
        return bundled_agents.is_runnable(path) or (self._own in path.parents and is_script(path))

    def path(self, agent: AgentId) -> Path | None:
        """Return the agent's path, or None. The user's agents come first, then the system's, then bundled ones."""
        if not _is_plain_name(agent.provider) or not _is_plain_name(agent.type):
            return None
        ours = bundled_agents.ocf_path(agent.provider, agent.type) if self._with_bundled else None
        for folder in self._folders:
            if (found := folder / agent.provider / agent.type).is_file():
                stands_back = (
                    self._embedded and folder != self._own and str(agent) in bundled_agents.FIRST_WHEN_EMBEDDED
                )
                return ours if ours and stands_back else found
        return ours

    def installed(self, agent: AgentId) -> bool:
        return self.path(agent) is not None

    def places(self, agent: AgentId) -> tuple[str, ...]:
        return tuple(str(folder / (agent.provider or "PROVIDER")) for folder in self._folders)

    def stamp(self, agent: AgentId) -> object:
        return file_stamp(self.path(agent))

    async def metadata(self, agent: AgentId) -> str:
        path = self.path(agent)
        if path is None:
            raise HashellError(AgentNotInstalled(agent=str(agent), searched=self.places(agent)))
        job = AgentJob(agent, agent.type, "meta-data", METADATA_TIMEOUT)
        try:
            process = await self._start(path, job, _METADATA_LIMIT)
        except OSError as error:
            problem, remedy = explain_exec_error(path, error)
            raise HashellError(MetadataFailed(agent=str(agent), problem=problem, advice=remedy)) from None
        except ValueError as error:
            raise HashellError(MetadataFailed(agent=str(agent), problem=str(error))) from None
        result = await process.wait(METADATA_TIMEOUT)
        outcome = process_outcome(result, METADATA_TIMEOUT)
        if outcome.status != ExecStatus.DONE or outcome.rc != 0 or process.stdout.dropped:
            last = result.stderr.strip().rpartition("\n")[2][:200]
            problem = outcome.reason or f"it returned {outcome.rc}" + (f" and printed: {last}" if last else "")
            if process.stdout.dropped:
                problem = "it printed more than 4 MiB"
            raise HashellError(MetadataFailed(agent=str(agent), problem=problem, path=str(path)))
        return result.stdout

    async def run(self, job: AgentJob) -> OperationResult:
        path = self.path(job.agent)
        if path is None:
            return not_installed(job.agent)
        is_electing = job.agent.provider == bundled_agents.PROVIDER and profile_of(job.agent).keeps_election
        if self.electing and is_electing and job.action not in ("meta-data", "validate-all"):
            return await self.electing(job)
        if self.addresses is None:
            return await self._run(path, job)
        # A user's own agent is always executed, even if it is named IPaddr2.
        known = None if self._own in path.parents else bundled_agents.implied_parameters(path)
        return await self.addresses.run(job, lambda job: self._run(path, job), known)

    async def _run(self, path: Path, job: AgentJob) -> OperationResult:
        from hashell.ra.systemd_agent_stops import releasing_stops

        try:
            process = await self._start(path, job)
        except OSError as error:
            return start_failure(error, job.agent, path)
        except ValueError as error:
            return OperationResult(OcfCode.INVALID_PARAM, ExecStatus.ERROR, f"A parameter cannot be passed: {error}")
        if job.action in ("stop", "demote") and not self._embedded:
            async with releasing_stops(process.pid):
                return process_outcome(await process.wait(job.timeout), job.timeout)
        # virsh aborts its migration on SIGINT. After SIGKILL, libvirt would carry on and refuse to shut the guest down.
        ended = await process.wait(job.timeout, interrupt=job.action == "migrate_to")
        return process_outcome(ended, job.timeout)

    async def _start(self, path: Path, job: AgentJob, limit: int = 65536) -> RunningProcess:
        from hashell.ra.subprocess_runner import RunningProcess

        env = ocf_environment(self._env, job, str(self._root))
        argv = [*bundled_agents.command(path, self._python), job.action]
        return await RunningProcess.begin(argv, env=env, cwd=self._cwd, limit=limit, record=self._record)


def _is_plain_name(name: str) -> bool:
    """Return whether `name` is a single path component, which prevents path traversal from the CIB."""
    return bool(name) and "/" not in name and "\0" not in name and name not in (".", "..")
