"""State that outlives a node's daemons: its disk, its wall clock, its resources and their agents."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING

from hashell.model.operation import OperationResult
from hashell.model.operation.history import MIGRATIONS
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.ra.virtual_ip.address_guard import ORDERED_AT, SILENCED
from tests.simulation.address_filter import Filter
from tests.simulation.disk import Disk
from tests.simulation.hypervisor import Hypervisor
from tests.simulation.judge import Disruption
from tests.simulation.programs import VirtualLoop
from tests.simulation.replicas.drbd import DrbdReplica
from tests.simulation.replicas.electing import ElectingReplica
from tests.simulation.replicas.pgsql import PgsqlReplica
from tests.simulation.replicas.plain import Replica
from tests.simulation.replicas.redis import RedisReplica
from tests.simulation.sites import ELECTING, GUEST, REDIS, REPLICATED, list_related

if TYPE_CHECKING:
    from lxml.etree import _Element

    from tests.simulation.node import Node

_ADDRESS = "IPaddr2"
_REPLICAS = {"": Replica, "pgsql": PgsqlReplica, "drbd": DrbdReplica, REDIS: RedisReplica, ELECTING: ElectingReplica}
_POLL_SECONDS = 0.5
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
        self.loop = VirtualLoop(node)
        self.replica = _REPLICAS[node.world.settings.replication](node)
        self.hypervisor = Hypervisor(node)
        self.broken: dict[tuple[str, str], int] = {}  #: (resource, action) to how often it still fails
        self.takes: dict[tuple[str, str], float] = {}  #: (resource, action) to seconds, if not by chance
        self.failed: set[str] = set()  #: the resources whose last start was in vain
        self._agents = 0  #: counts up when all that run are ended
        self.changing: dict[str, str] = {}  #: what is being done to a resource
        self._jobs: dict[str, AgentJob] = {}  #: the last job of each resource, unless its agent was killed
        self._stranded: set[str] = set()  #: the resources whose blocked virtual IP has been stopped
        self.doomed: set[str] = set()  #: the resources that start, but fail every recurring monitor
        self.has_power = True
        self.has_storage = True  #: false from a fabric fencing to the next unfencing

    def run(self, job: AgentJob, done: Done) -> None:
        """Run an agent, and kill it at its timeout."""
        seconds = self._world.operation_time(job.action, recurring=bool(job.interval))
        seconds = self.takes.get((job.resource, job.action), seconds)
        deadline = self._node.monotonic + (job.timeout or math.inf)
        late = job.timeout and seconds > job.timeout
        self._report(job)
        if job.action == "start" and self._can_start(job.resource) and not self._is_paused(job.resource):
            again = job.resource in self.active
            self._stranded.difference_update(list_related(job.resource))
            self.active[job.resource] = None
            self._world.judge.started(job.resource, self._node, again=again)
            if job.agent.type == _ADDRESS:
                self.filter.put(job.resource, int(job.params[ORDERED_AT]))
        elif job.action == "stop" and job.resource in self.active:
            self._world.judge.stopping(job.resource, self._node)
        if job.resource == REPLICATED:
            self.replica.record_start(job.action)
        agents = self._agents
        self._jobs[job.resource] = job
        if job.action == "migrate_to":
            self.hypervisor.migrate(job, seconds / 2)
        elif job.resource == GUEST and job.action in ("start", "migrate_from"):
            self.hypervisor.unconfirmed_source = ""
        if not job.interval:
            self.changing[job.resource] = job.action

        def end() -> None:
            if agents != self._agents or job is not self._jobs.get(job.resource):
                return
            if self._world.net.now < self._node.frozen_until:
                self._world.net.when(self._node.frozen_until, end)
                return
            is_hanging = self.hypervisor.transfer is job
            if is_hanging and not late and self._node.monotonic < deadline:
                self._node.after(_POLL_SECONDS, end)
            elif late or is_hanging:
                self.interrupt(job.resource)
                self._exit(job, done, None)
            else:
                self._finish(job, done, job.timeout - seconds)

        self._node.after(min(seconds, job.timeout or seconds), end)

    def _finish(self, job: AgentJob, done: Done, seconds_left: float) -> None:
        if job.action == "migrate_to" and self.hypervisor.target:
            self._world.report_event("migrated", self.hypervisor.target.name, self._node.name)
        is_blocked = self.filter.is_silenced(job.resource)
        code = self._outcome(job)
        if job.resource == REPLICATED:
            self.replica.finish(job, code, seconds_left, partial(self._exit, job, done))
        else:
            self._exit(job, done, code, SILENCED if is_blocked and code == OcfCode.NOT_RUNNING else "")

    def _exit(self, job: AgentJob, done: Done, code: int | None, reason: str = "") -> None:
        """Report an agent's exit code, or with None its timeout."""
        if not job.interval:
            self.changing.pop(job.resource, None)
        if code is None:
            done(OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, "too slow"))
        else:
            done(OperationResult(code, ExecStatus.DONE, reason))

    def interrupt(self, resource: str) -> None:
        """Kill a resource's agent, which ends a migration or a wait for the cluster."""
        if self.changing.get(resource) == "migrate_to":
            del self.changing[resource], self._jobs[resource]
            self.hypervisor.abort()
        elif resource == REPLICATED:
            self.replica.kill_agent()

    def is_blocked(self, resource: str) -> bool:
        """Return whether an expired lease keeps clients from reaching a resource through its virtual IP."""
        return self.filter.mute or resource in self._stranded

    def _is_paused(self, resource: str) -> bool:
        return resource == GUEST and self.hypervisor.paused is not None and GUEST not in self.active

    def _report(self, job: AgentJob) -> None:
        node, action = self._node, job.action
        if action in ("start", "stop", "promote", "demote", "notify", "migrate_to"):
            self._world.report_event(action, node.name)
        is_disruptive = self.replica.primary if action == "demote" else action in ("stop", "migrate_to")
        if is_disruptive and job.resource in self.active:
            self._world.judge.disruptions.append(Disruption(action, job.resource, node.name))

    def _can_start(self, resource: str) -> bool:
        """Return whether a resource has the storage that it needs. One that does not wait for unfencing needs none."""
        return self.has_storage or resource in self._world.judge.unprotected

    def _outcome(self, job: AgentJob) -> int:
        key = (job.resource, job.action)
        if job.action == "start" and job.resource not in self.active and not self._can_start(job.resource):
            return OcfCode.UNKNOWN_ERROR
        if self.broken.get(key, 0) > 0:
            self.broken[key] -= 1
            if job.action == "start":
                self.failed.add(job.resource)
            is_probe = job.action == "monitor" and not job.interval
            self._world.judge.record_failure(self._node, job.resource, "probe" if is_probe else job.action)
            return OcfCode.UNKNOWN_ERROR
        if job.interval and job.resource in self.doomed:
            self._world.judge.record_failure(self._node, job.resource, "monitor")
            return OcfCode.UNKNOWN_ERROR
        if self._is_paused(job.resource):
            if job.action == "stop":
                self.hypervisor.discard_copy()
            elif job.interval or job.action == "migrate_from":
                self._world.violated(f"the paused copy on {self._node.name} counts as started")
            return OcfCode.OK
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
            if job.resource in self.filter.stale:
                self._stranded.update(list_related(job.resource))
            self.active.pop(job.resource, None)
            self.filter.drop(job.resource)
        return OcfCode.OK

    def ends(self, resource: str) -> None:
        """Make a resource fail. A virtual IP disappears from its interface."""
        self.active.pop(resource, None)
        self.filter.vanish(resource)
        if resource == REPLICATED:
            self.replica.crash()

    def crash(self, resource: str) -> None:
        """Kill a resource's processes. An agent that restarts its server keeps the instance active."""
        if resource == REPLICATED and isinstance(self.replica, ElectingReplica):
            self.replica.end_processes()
        else:
            self.ends(resource)

    def executor_gone(self) -> None:
        """Kill the running agents, and leave their resources as they are."""
        self._agents += 1
        self.changing.clear()
        self.hypervisor.abort()
        self.replica.kill_agent()

    def power_lost(self) -> None:
        self.has_power = False
        self.hypervisor.lose_power()
        self.executor_gone()
        self.active.clear()
        self.filter = Filter(self._node)
        self.replica.crash()
        self.broken.clear()
        self.failed.clear()
        self.disk.resume()
