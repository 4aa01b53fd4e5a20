"""The I/O layer of the executor, shared by cluster nodes and remote nodes: clients, agents and timers."""

from __future__ import annotations

import asyncio
import logging
import os
import time
from functools import partial

from hashell.model.diagnostics import HashellError
from hashell.model.operation import OperationResult
from hashell.ra.agent_class import AgentClass
from hashell.ra.agent_types import AgentId
from hashell.ra.orphans import AgentRecord
from hashell.ra.registry import AgentRegistry, standard_classes
from hashell.ra.secrets import secrets_folder
from hashell.ra.systemd_shutdown_order import is_cluster_service, order_shutdown
from hashell.settings import NodeSettings
from hashell.stack.core_inbox import Started
from hashell.stack.daemon_base import Daemon
from hashell.stack.effects import FetchMetadata, KillRun, RunAgent
from hashell.stack.lrmd.effects import RunAlert
from hashell.stack.lrmd.failure_watch import FailureWatch
from hashell.stack.lrmd.held_stops import run_or_hold
from hashell.stack.lrmd.replica_watch import ReplicaWatch
from hashell.stack.lrmd.running_agents import AgentRuns
from hashell.stack.lrmd.state_machine import Executor
from hashell.stack.lrmd.tool_activation import serve_tools
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.pacemaker.ipc_server import Client, Request

log = logging.getLogger(__name__)

# The node's configured initial state, online or standby (docs/protocols/daemons.md 7).
_START_STATE = "PCMK_node_start_state"


class ExecutorBase(Daemon[Executor]):
    """Base class of the daemons that run resource agents: the local executor and the Pacemaker Remote daemon."""

    def __init__(self, settings: NodeSettings, stop: asyncio.Event, name: str) -> None:
        super().__init__(settings, stop, name, clock=time.monotonic)
        self._began = self.now()
        self._record = AgentRecord(settings.run_dir / "agents-lrmd")
        classes = self.choose_classes(standard_classes(settings, record=self._record))
        self._registry = AgentRegistry(classes, secrets_folder(settings.state_dir))
        watch = self.own(FailureWatch(settings, self._registry, self._suspect_failure))
        self.replicas = self.own(ReplicaWatch(settings, lambda id: self.core is not None and id in self.core.resources))
        run_agent = self._registry.run if settings.embedded else partial(run_or_hold, run_agent=self._registry.run)
        run_job = partial(self.replicas.run, run_agent=run_agent)
        self._runs = self.own(AgentRuns(settings, self._registry, watch, run_job, self._finished))
        self.serve("lrmd", gate=Gate("lrmd"))
        self.actions |= {
            RunAgent: self.run_agent,
            RunAlert: self._runs.start_alert,
            KillRun: self._runs.kill,
            FetchMetadata: lambda asked: self.tasks.start(self._fetch(asked.agent)),
        }

    def choose_classes(self, classes: list[AgentClass]) -> list[AgentClass]:
        """Return the agent classes, such as ocf or systemd, that this executor supports.

        By default, these are all of `classes`. An executor subclass may override this to omit or configure some.
        """
        return classes

    def run_agent(self, asked: RunAgent) -> None:
        self._runs.start(asked)

    async def start_core(self) -> Started[Executor]:
        self.settings.agent_dir.mkdir(parents=True, exist_ok=True)
        await self._record.kill_orphans()
        return Executor(self._began, os.environ.get(_START_STATE, "")), []

    async def start_serving(self) -> None:
        await self.listen()
        self.tasks.start(serve_tools(self.settings))
        if not self.settings.embedded and is_cluster_service():
            self.tasks.start(order_shutdown())

    def opened(self, client: Client) -> None:
        self.deliver(lambda core: core.connected(client.id, privileged=client.privileged))

    def request(self, client: Client, request: Request) -> None:
        if request.wants_response:
            super().request(client, request)
        else:
            log.warning(
                "dropped an executor request from %r: the request lacks the required IPC flag that asks for a response",
                client,
            )

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        self.deliver(lambda core: core.refuse(client.id, request.id, denied=verdict is Verdict.DENIED))

    def _finished(self, run: int, result: OperationResult) -> None:
        self.deliver(lambda core: core.agent_ended(run, result, self.now(), time.time()))

    def _suspect_failure(self, resource: str, cause: str) -> None:
        self.deliver(lambda core: core.failure_suspected(resource, cause, self.now()))

    async def _fetch(self, agent: AgentId) -> None:
        text, reason = None, ""
        try:
            text = await self._registry.metadata_text(agent)
        except HashellError as error:
            reason = error.diagnostics[0].text()
        except Exception as error:  # a broken agent or invalid name must not crash the executor
            log.exception("cannot get the metadata of agent %s", agent)
            reason = f"Internal error of the executor: {error}"
        self.deliver(lambda core: core.metadata(agent, text, reason))
