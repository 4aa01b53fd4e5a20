"""State that outlives a node's daemons: its disk, its wall clock, its resources and their agents."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from hashell.model.operation import OperationResult
from hashell.model.operation.history import MIGRATIONS
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.ra.virtual_ip.address_guard import ORDERED_AT, SILENCED
from tests.simulation.address_filter import Filter
from tests.simulation.disk import Disk
from tests.simulation.judge import Disruption
from tests.simulation.replica import Replica
from tests.simulation.sites import GUEST, REPLICATED

if TYPE_CHECKING:
    from lxml.etree import _Element

    from tests.simulation.node import Node

_ADDRESS = "IPaddr2"
Done = Callable[[OperationResult], None]


class Machine:
    """`active` holds each resource from the beginning of its start to the end of its stop."""

    def __init__(self, node: Node) -> None:
        self._node, self._world = node, node.world
        self.disk = Disk()
        self.watchdogs: Mapping[str, int | None] = {}  #: as announced by the fencers and stored on disk
        self.power_ons: _Element | None = None  #: the fencer's unfinished reboots
        #: Called when a change of the survivor record is "requested", and when it is "stored".
        self.on_record_operation: Callable[[str], None] = lambda _step: None
        self.clock_shift = 0.0  #: by how much the time of day was set forward, seconds
        self.active: dict[str, None] = {}
        self.filter = Filter(node)
        self.replica = Replica(node)
        self.broken: dict[tuple[str, str], int] = {}  #: (resource, action) to how often it still fails
        self.takes: dict[tuple[str, str], float] = {}  #: (resource, action) to seconds, if not by chance
        self.failed: set[str] = set()  #: the resources whose last start was in vain
        self._agents = 0  #: counts up when all that run are ended
        self.changing: dict[str, str] = {}  #: what is being done to a resource
        self.migration_target: Node | None = None  #: of the last `migrate_to`
        self._migration: AgentJob | None = None  #: the last `migrate_to`, unless it was interrupted
        self.awaits_migrate_from = False
        self.has_storage = True  #: false from a fabric fencing to the next unfencing

    def run(self, job: AgentJob, done: Done) -> None:
        """Run an agent, and kill it at its timeout."""
        seconds = self._world.operation_time(job.action, recurring=bool(job.interval))
        seconds = self.takes.get((job.resource, job.action), seconds)
        late = job.timeout and seconds > job.timeout
        self._report(job)
        if job.action == "start" and self.has_storage:
            again = job.resource in self.active
            self.active[job.resource] = None
            self._world.judge.started(job.resource, self._node, again=again)
            if job.agent.type == _ADDRESS:
                self.filter.put(job.resource, int(job.params[ORDERED_AT]))
        elif job.action == "stop" and job.resource in self.active:
            self._world.judge.stopping(job.resource, self._node)
        if job.resource == REPLICATED:
            self.replica.record_start(job.action)
        agents = self._agents
        if job.action == "migrate_to":
            self._migration = job
            self._migrate(job, seconds / 2)
        elif job.resource == GUEST and job.action in ("start", "migrate_from"):
            self.awaits_migrate_from = False
        if not job.interval:
            self.changing[job.resource] = job.action

        def end() -> None:
            if agents != self._agents or (job.action == "migrate_to" and job is not self._migration):
                return
            if self._world.net.now < self._node.frozen_until:
                self._world.net.when(self._node.frozen_until, end)
                return
            if not job.interval:
                self.changing.pop(job.resource, None)
            if late:
                done(OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, "too slow"))
                return
            if job.action == "migrate_to" and self.migration_target:
                self._world.report_event("migrated", self.migration_target.name, self._node.name)
            is_blocked = self.filter.is_silenced(job.resource)
            code = self._outcome(job)
            reason = SILENCED if is_blocked and code == OcfCode.NOT_RUNNING else ""
            if job.resource == REPLICATED:
                code = self.replica.ended(job.action, code)
            done(OperationResult(code, ExecStatus.DONE, reason))

        self._node.after(min(seconds, job.timeout or seconds), end)

    def interrupt(self, resource: str) -> None:
        """End a resource's running `migrate_to`, as the agent's exit does."""
        if self.changing.get(resource) == "migrate_to":
            del self.changing[resource]
            self._migration = None

    def _report(self, job: AgentJob) -> None:
        node, action = self._node, job.action
        if action in ("start", "stop", "promote", "demote", "notify", "migrate_to"):
            self._world.report_event(action, node.name)
        is_disruptive = self.replica.primary if action == "demote" else action in ("stop", "migrate_to")
        if is_disruptive and job.resource in self.active:
            self._world.judge.disruptions.append(Disruption(action, job.resource, node.name))

    def _migrate(self, job: AgentJob, seconds: float) -> None:
        """Hand a guest over after this time, as a hypervisor does: over its own network, and with no agent there."""
        name, agents = job.params["CRM_meta_migrate_target"], self._agents
        target = self.migration_target = next((node for node in self._world.nodes.values() if node.name == name), None)
        if target is None or not target.machine.has_storage:
            return
        boot = target.started

        def hand_over() -> None:
            if job is not self._migration:
                return
            if agents == self._agents and job.resource in self.active and target.up and target.started == boot:
                self._world.note(f"{job.resource} migrates from {self._node.name} to {name}")
                del self.active[job.resource]
                target.machine.active[job.resource] = None
                target.machine.awaits_migrate_from = True
                self._world.report_event("handover", name, self._node.name)

        self._node.after(seconds, hand_over)

    def _outcome(self, job: AgentJob) -> int:
        key = (job.resource, job.action)
        if job.action == "start" and job.resource not in self.active and not self.has_storage:
            return OcfCode.UNKNOWN_ERROR
        if self.broken.get(key, 0) > 0:
            self.broken[key] -= 1
            if job.action == "start":
                self.failed.add(job.resource)
            if job.action == "monitor" and not job.interval:  # it seems to run here, too, and all of it is restarted
                others = self._world.nodes.values()
                self._world.judge.touch(*(node.id for node in others if job.resource in node.machine.active))
            return OcfCode.UNKNOWN_ERROR
        if not job.interval:  # also a probe: without a history, the agent's result is all that is known
            self.failed.discard(job.resource)
        if job.action == "monitor":
            silenced = self.filter.is_silenced(job.resource)
            if silenced and not job.interval:
                self.active.pop(job.resource, None)
                self.filter.drop(job.resource)
            return OcfCode.OK if job.resource in self.active and not silenced else OcfCode.NOT_RUNNING
        if job.action in MIGRATIONS and (job.resource in self.active) != (job.action == "migrate_from"):
            return OcfCode.UNKNOWN_ERROR
        if job.action == "stop":
            self.active.pop(job.resource, None)
            self.filter.drop(job.resource)
        return OcfCode.OK

    def ends(self, resource: str) -> None:
        """Make a resource fail. A virtual IP disappears from its interface."""
        self.active.pop(resource, None)
        self.filter.vanish(resource)
        self.replica.primary &= resource != REPLICATED

    def executor_gone(self) -> None:
        """Kill the running agents, and leave their resources as they are."""
        self._agents += 1
        self.changing.clear()

    def power_lost(self) -> None:
        self.executor_gone()
        self.active.clear()
        self.filter, self.replica = Filter(self._node), Replica(self._node)
        self.broken.clear()
        self.failed.clear()
        self.disk.resume()
