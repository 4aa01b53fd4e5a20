"""Runs ocf:hashell:postgresql inside the executor: the actions of each instance, and its steps between them."""

from __future__ import annotations

import asyncio
import contextlib
import hmac
import logging
import os
import time
from collections.abc import AsyncIterator
from pathlib import Path

from hashell.model.election import CLIENT, Standing
from hashell.model.faults import Fault, FaultId
from hashell.model.operation import OperationResult
from hashell.model.replica_state import Answer, State
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.model.workloads.postgresql_settings import VERSIONS, list_conflicts, read_settings
from hashell.ra.agent_types import AgentJob
from hashell.ra.orphans import AgentRecord
from hashell.ra.postgresql.files import Memory
from hashell.ra.postgresql.interfaces import StepError
from hashell.ra.postgresql.postmaster import Postmaster
from hashell.ra.postgresql.programs import Programs
from hashell.ra.postgresql.server import STOP_SECONDS, LocalServer
from hashell.ra.postgresql.state_machine import Instance, Role
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.lrmd.election_link import ElectionLink
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.cib.client import CibClient
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_config_text
from hashell.system.timeouts import running_timeout

log = logging.getLogger(__name__)

#: The parameters that identify a server. A change of any other needs no restart.
_PLACES = ("bindir", "datadir", "pgport", "pghost", "system_user", "logfile")
#: Seconds of a stop's timeout that are kept for ending the server by force.
_RESERVE = 25.0
_REFUSED, _NO_RESPONSE = 1, 2  # pg_isready's exit codes


class _Unusable(Exception):
    """The instance cannot run on this node."""


class PostgresqlAgent:
    """The instances on this node. Their servers keep running when the executor ends."""

    def __init__(self, settings: NodeSettings, record: AgentRecord) -> None:
        self._settings, self._record = settings, record
        self._tasks = BackgroundTasks(vital=True)
        self._instances: dict[str, _Host] = {}

    async def close(self) -> None:
        await self._tasks.cancel()
        for host in self._instances.values():
            await host.close()

    def explain(self, resource: str, answer: Answer) -> Answer:
        """Add what only the agent knows to a server's answer."""
        host = self._instances.get(resource)
        return answer if host is None else host.explain(answer)

    async def run(self, job: AgentJob) -> OperationResult:
        try:
            async with running_timeout(job.timeout or None):
                return await (await self._find(job)).run(job)
        except _Unusable as error:
            code = {"stop": OcfCode.OK, "monitor": OcfCode.NOT_RUNNING}.get(job.action, OcfCode.NOT_INSTALLED)
            return OperationResult(code, ExecStatus.DONE, str(error) if code is OcfCode.NOT_INSTALLED else "")
        except (StepError, OSError) as error:
            if isinstance(error, TimeoutError):
                return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, "The server did not answer in time")
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, str(error))

    async def _find(self, job: AgentJob) -> _Host:
        """Return a job's instance. One that has started keeps its paths until it has stopped."""
        name = base_name(job.resource)
        host = self._instances.get(name)
        if host is not None and host.instance.role is Role.STOPPED and host.places != _list_places(job):
            await self._instances.pop(name).close()
        if name not in self._instances:
            self._instances[name] = _Host(self._settings, job, self._record, self._tasks)
        return self._instances[name]


def _list_places(job: AgentJob) -> list[str | None]:
    return [job.params.get(name) for name in _PLACES]


class _Host:
    """One instance, with its connections and the task that takes its steps."""

    def __init__(self, settings: NodeSettings, job: AgentJob, record: AgentRecord, tasks: BackgroundTasks) -> None:
        self._settings, self._tasks, self.places = settings, tasks, _list_places(job)
        self._name, self._node = base_name(job.resource), job.params.get("CRM_meta_on_node", settings.name)
        files = settings.agent_dir / f"postgresql-{self._name}"
        try:
            self._programs = programs = Programs(job.params, files, record)
        except KeyError:
            raise _Unusable("The account that system_user names does not exist; install PostgreSQL") from None
        self._logfile = job.params.get("logfile") or f"/var/log/postgresql/hashell-{self._name}.log"
        self._postmaster = Postmaster(programs, job.resource, self._logfile)
        memory = Memory(settings.state_dir / "postgresql" / f"{self._name}.json", programs.datadir)
        self._server = LocalServer(self._node, programs, self._postmaster, memory)
        cib = CibClient(settings, CLIENT, with_history=False, on_diff=lambda _: self._link.handle_change())
        self._link: ElectionLink = ElectionLink(self._name, self._node, cib, AttrdClient(settings, "lrmd", timeout=5.0))
        self.instance = Instance(self._node, Standing((), 0), self._server, self._link)
        self._role_file = files / "role"
        self._stored = self.instance.role = Role(self._role_file.read_text() if self._role_file.exists() else "stopped")
        self._stepping: asyncio.Task[None] | None = None
        self._conflicts: list[str] = []
        self._server.on_promotion = self._store_role

    async def close(self) -> None:
        await self._pause()
        await self._server.close()
        await self._link.close()

    def explain(self, answer: Answer) -> Answer:
        if note := self.instance.standing.note:
            if answer.state is State.CURRENT:
                answer = answer._replace(defects=(*answer.defects, note))
            else:
                answer = answer._replace(cause=note)
        refusals = [self._server.refusal] if self._server.refusal else []
        return answer._replace(defects=(*answer.defects, *refusals, *self._conflicts))

    async def run(self, job: AgentJob) -> OperationResult:
        if job.action == "start":
            await self._validate(job)
        if job.action != "stop" and (job.action == "start" or self.instance.role is not Role.STOPPED):
            self._configure(job)
        match job.action:
            case "monitor":
                return await self._monitor((job.timeout or 20.0) / 2)
            case "start" | "stop" | "promote" | "demote":
                async with self._acting(job.timeout or STOP_SECONDS):
                    await self._act(job.action)
            case "reload-agent" | "notify":
                self._link.wake()
            case _:
                return OperationResult(OcfCode.UNIMPLEMENTED, ExecStatus.DONE)
        return OperationResult(OcfCode.OK, ExecStatus.DONE)

    async def _act(self, action: str) -> None:
        instance = self.instance
        if not self._postmaster.is_running:
            with contextlib.suppress(StepError):
                await self._postmaster.inspect()
        if self._server.is_foreign:
            with contextlib.suppress(StepError):
                await self._server.set_lineage("")  # it may have taken writes, which must not be rewound
            await self._server.stop()
        if action == "promote" and instance.role is Role.STOPPED:
            raise StepError("The instance has not been started")
        if action != "demote" or instance.role is not Role.STOPPED:
            await getattr(instance, action)()

    async def _validate(self, job: AgentJob) -> None:
        programs = self._programs
        if integer(job.params.get("CRM_meta_promoted_max")) != 1:
            raise _Unusable("The resource must be a promotable clone with promoted-max=1")
        if not all(path.startswith("/") for path in (programs.bindir, programs.datadir, programs.sockets)):
            raise _Unusable("bindir, datadir and pghost must be absolute paths")
        if not os.access(f"{programs.bindir}/postgres", os.X_OK):
            raise _Unusable(f"{programs.bindir} has no program postgres; install PostgreSQL, or correct bindir")
        script = 'postgres -V | cut -d " " -f 3; cat "$0/PG_VERSION" 2>/dev/null || true'
        program, *data = (integer(word.partition(".")[0]) for word in (await programs.run_script(script)).split())
        if program not in VERSIONS:
            raise _Unusable(f"PostgreSQL {program} is not supported; use {VERSIONS[0]} to {VERSIONS[-1]}")
        if data not in ([], [program]):
            raise _Unusable(f"{programs.datadir} is of PostgreSQL {data[0]}, but bindir has {program}")

    def _configure(self, job: AgentJob) -> None:
        """Take over the parameters that may change while the server runs."""
        params, server = job.params, self._server
        server.settings = read_settings(params)
        self._conflicts = [f"{name} is ignored, because {cause}" for name, cause in list_conflicts(params)]
        try:
            conf = CorosyncText(read_config_text(self._settings.corosync_conf))
            key = Path(conf.value("totem.keyfile") or self._settings.authkey).read_bytes()
        except OSError as error:
            if job.action == "start":
                text = f"The nodes derive their replication password from {error.filename}: {error.strerror}"
                raise _Unusable(text) from None
            return
        server.password = hmac.digest(key, b"postgresql replication", "sha256").hex()
        own = next((node for node, name in zip(conf.nodes(), conf.names()) if name == self._node), {})
        links = [value for name, value in sorted(own.items()) if name.startswith("ring") and name.endswith("_addr")]
        hosts = params.get("address", "").replace(",", " ").split() or links or [self._node]
        self.instance.address = Standing(tuple(hosts), integer(self._programs.port))

    async def _monitor(self, seconds: float) -> OperationResult:
        instance, is_primary = self.instance, self.instance.role is Role.PRIMARY
        if not self._postmaster.is_running and (instance.role is Role.STOPPED or self._stepping is None):
            with contextlib.suppress(StepError):
                await self._postmaster.inspect()
        if self._server.is_foreign:
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, "The server was started outside the cluster")
        if instance.role is Role.STOPPED:
            code = OcfCode.UNKNOWN_ERROR if self._postmaster.is_running else OcfCode.NOT_RUNNING
            return OperationResult(code, ExecStatus.DONE)
        self._resume()
        self._link.wake()
        if self._server.is_stalled:
            instance.failure = "the server cannot write its log, as on a hung disk"
        deadline = time.monotonic() + seconds
        while not instance.failure and not await self._responds(is_primary):
            if time.monotonic() > deadline and not await self._responds(is_primary):  # again, after a pause of the host
                instance.failure = "the server does not answer"
            await asyncio.sleep(0.05)
        if instance.failure:
            code = OcfCode.FAILED_PROMOTED if is_primary else OcfCode.UNKNOWN_ERROR
            return OperationResult(code, ExecStatus.DONE, instance.failure.capitalize())
        return OperationResult(OcfCode.PROMOTED if is_primary else OcfCode.OK, ExecStatus.DONE)

    async def _responds(self, is_primary: bool) -> bool:
        """Return whether the postmaster answers, if only with a refusal. The steps restart a standby that has ended."""
        if not self._postmaster.is_running:
            return not is_primary
        programs = self._programs
        options = ("-q", "-h", programs.sockets, "-p", programs.port, "-d", "postgres", "-t", "2")
        result = await (await programs.begin(f"{programs.bindir}/pg_isready", *options)).wait()
        if result.returncode == _REFUSED and programs.has_session:
            with contextlib.suppress(StepError):
                await self._postmaster.hasten_shutdown()
        return result.returncode != _NO_RESPONSE

    @contextlib.asynccontextmanager
    async def _acting(self, timeout: float) -> AsyncIterator[None]:
        try:
            await self._pause()
            self._server.stop_seconds = max(timeout - _RESERVE, timeout / 3)
            yield
        finally:
            self._server.stop_seconds = STOP_SECONDS
            self._store_role()
            self._resume()

    def _store_role(self) -> None:
        if self._stored is not self.instance.role:
            self._role_file.parent.mkdir(parents=True, exist_ok=True)
            write_atomically(self._role_file, self.instance.role, durable=False)
            self._stored = self.instance.role

    async def _pause(self) -> None:
        stepping, self._stepping = self._stepping, None
        if stepping is not None and stepping.cancel():
            await asyncio.wait([stepping])

    def _resume(self) -> None:
        if self._stepping is None or self._stepping.done():
            self._stepping = self._tasks.start(self._step())

    async def _step(self) -> None:
        while self.instance.is_needed:
            seconds = await self.instance.step()
            incident, self.instance.incident = self.instance.incident, ""
            if incident:
                fault = Fault(FaultId.SERVER_CRASH, self._name)
                log.warning("%s: %s; see %s", self._name, incident, self._logfile, extra=fault.extra)
            await self._link.wait(seconds)
        await self._link.close()
