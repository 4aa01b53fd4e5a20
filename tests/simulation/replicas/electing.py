"""ocf:hashell:postgresql: the real core, its real link to the CIB and attrd, and the executor's real serialization.

Only the server (`postgres.py`), the sockets, the clock and the tokens are simulated. The executor's `ReplicaWatch` does
not run, because it only reports about this agent.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from types import SimpleNamespace
from typing import TYPE_CHECKING

from hashell.model.election import CLIENT, Standing
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.ra.postgresql.state_machine import Instance, Role
from hashell.settings import NodeSettings
from hashell.stack.lrmd import election_link, postgresql_agent
from hashell.stack.wire.cib.client import CibClient
from tests.simulation.daemons.replica_watch import ExecutorLoop, SimulatedAttrdClient
from tests.simulation.programs import attach_client
from tests.simulation.replicas.postgres import Postgres, SimulatedServer, State
from tests.simulation.sites import REPLICATED

if TYPE_CHECKING:
    from tests.simulation.daemons.process import Process
    from tests.simulation.node import Node

_SUCCESSES = (OcfCode.OK, OcfCode.NOT_RUNNING, OcfCode.PROMOTED)


def _open_link(executor: Process, loop: ExecutorLoop) -> election_link.ElectionLink:
    cib = CibClient(NodeSettings(), CLIENT, with_history=False, on_diff=lambda _: link.wake())
    attach_client(cib, executor.node, executor, loop)
    link = election_link.ElectionLink(REPLICATED, executor.node.name, cib, SimulatedAttrdClient(executor, 5.0))
    return link


class _Host(postgresql_agent._Host):
    """The instance of one executor process, without the product's files and programs."""

    def __init__(self, replica: ElectingReplica, executor: Process, job: AgentJob) -> None:
        node, world = replica.node, executor.world
        clock = SimpleNamespace(monotonic=lambda: node.monotonic)

        def note(text: str, *values: object, **_options: object) -> None:
            world.note(f"{node.name} lrmd: {text % values}")

        log = SimpleNamespace(info=note, warning=note)
        patches = (
            (postgresql_agent, "time", clock),
            (postgresql_agent, "log", log),
            (election_link, "time", clock),
            (election_link, "log", log),
            (election_link, "os", SimpleNamespace(urandom=lambda size: world.number().to_bytes(size))),
        )
        self.executor, self.loop, self._replica = executor, ExecutorLoop(executor, patches), replica
        self.places = postgresql_agent._list_places(job)
        self._name, self._node, self._logfile = REPLICATED, node.name, "its log"
        self._tasks = SimpleNamespace(start=self.spawn)
        self._server = self._postmaster = SimulatedServer(replica, self.spawn)
        self._link = replica.open_link(executor, self.loop)
        self.instance = Instance(node.name, Standing((node.name,), 5432), self._server, self._link)
        self.instance.role = replica.stored_role
        self._stepping, self._conflicts = None, []
        self._server.on_promotion = self._store_role

    def spawn(self, work: Coroutine) -> asyncio.Task:
        """Start a task. If its process ends, it is kept, so that the garbage collector runs no `finally` block."""
        task = self.loop.spawn(work)
        self._replica.tasks.add(task)
        task.add_done_callback(self._replica.tasks.discard)
        return task

    async def _validate(self, job: AgentJob) -> None:
        """Accept every configuration."""

    def _configure(self, job: AgentJob) -> None:
        """Do nothing, because the simulated server has no settings."""

    async def _responds(self, is_primary: bool) -> bool:
        await asyncio.sleep(0.005)
        return self._server.is_running or not is_primary

    def _store_role(self) -> None:
        self._replica.stored_role = self.instance.role

    def _resume(self) -> None:
        if asyncio._get_running_loop() is self.loop:  # The garbage collector also calls this, after the run.
            super()._resume()


class ElectingReplica(Postgres):
    """`Machine.active` has it while its role is not `stopped`, whatever the server does."""

    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self.stored_role = Role.STOPPED  #: in the run directory
        self.tasks: set[asyncio.Task] = set()
        self.host: _Host | None = None
        self.open_link = _open_link
        self._action: asyncio.Task | None = None

    def crash(self) -> None:
        """End the server, because its host has lost its power or its storage."""
        self.end_processes()
        self.primary = self.is_paused = False
        if not self.node.machine.has_power:
            self.stored_role = Role.STOPPED

    def record_start(self, action: str) -> None:
        if action == "promote":
            self._world.judge.promoting(self.node)
            self._world.writer.candidates.add(self.node.name)
            self.primary = True
        elif action == "demote" and self.primary:
            self._world.judge.stopping(REPLICATED, self.node, "demoted")

    def finish(self, job: AgentJob, code: int, seconds: float, done: Callable[[int | None], None]) -> None:
        if code == OcfCode.UNKNOWN_ERROR:  # an injected failure
            self.primary &= self.stored_role is Role.PRIMARY
            done(code)
            return
        executor = self.node.processes.get("lrmd")
        if executor is None or not executor.ready:
            return
        if self.host is None or self.host.executor is not executor:
            self.host = _Host(self, executor, job)
        if job.action == "stop" and self.stored_role is not Role.STOPPED:
            self.node.machine.active[REPLICATED] = None  # until the agent has stopped it
        self._action = self.host.spawn(self._run(self.host, job, done))

    async def _run(self, host: _Host, job: AgentJob, done: Callable[[int | None], None]) -> None:
        agent = postgresql_agent.PostgresqlAgent(NodeSettings(), None)
        agent._instances[REPLICATED] = host
        result = await agent.run(job)
        machine, role = self.node.machine, host.instance.role
        self.primary = role is Role.PRIMARY and machine.has_storage
        if role is Role.STOPPED and job.action == "stop":
            machine.active.pop(REPLICATED, None)
        elif role is not Role.STOPPED and machine.has_storage:
            machine.active[REPLICATED] = None
        if result.rc not in _SUCCESSES:
            text = f"the {job.action} of {REPLICATED} on {self.node.name} returns {result.rc}: {result.reason}"
            self._world.note(text)
            if job.action == "stop" and result.status is not ExecStatus.TIMEOUT:
                self._world.violated(text)
            self._world.judge.coverage["agent failures"] += 1
            self._world.judge.record_failure(self.node, REPLICATED, job.action)
        done(None if result.status is ExecStatus.TIMEOUT else result.rc)

    def kill_agent(self) -> None:
        if self._action is not None and self.host.executor.alive:
            self._action.cancel()
        self.primary &= self.is_writable or self.stored_role is Role.PRIMARY

    # -- what the checks need to know ------------------------------------------------------------------------

    @property
    def note(self) -> str:
        """What the agent reports about its instance."""
        return self.host.instance.standing.note if self.host else ""

    def is_cut_off(self, peers: list[Postgres]) -> bool:
        """Return whether its own replication has failed. A fault of the primary's host is no reason for doubt."""
        has_broken_link = self.is_link_broken or any(peer.is_link_broken and peer.primary for peer in peers)
        return self.state not in (State.STANDBY, State.PRIMARY) or self.is_disk_full or has_broken_link

    @property
    def is_waiting(self) -> bool:
        return False
