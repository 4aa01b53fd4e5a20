"""The fence device of a simulated cluster: a power controller on a network of its own.

It may fail, be slow or hang. Unless it lies, a node that it reports as fenced is off. Like the real agents, it waits in
vain for a wreck to come on, unless it only cycles the power, and prints whether an `off` found the node on.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentJob, FenceResult
from tests.simulation.remote_node import RemoteNode

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster
    from tests.simulation.node import Node

_DONE = FenceResult(0, ExecStatus.DONE)
_POWERED_OFF = FenceResult(0, ExecStatus.DONE, stdout="Success: Powered OFF\n")
_ALREADY_OFF = FenceResult(0, ExecStatus.DONE, stdout="Success: Already OFF\n")


class Power:
    """`failing` is the fraction of actions that fail, and `hanging` the fraction that never end."""

    def __init__(self, world: Cluster) -> None:
        self._world = world
        self.failing = self.hanging = 0.0
        self.spared: list[Node] = []  #: guests whose state survives every action while they are frozen
        self.is_lying = False  #: it reports success, but does nothing
        self.lied_about: set[Node] = set()  #: the nodes that it has left running in this way
        self.acting = 0  #: orders that the device has accepted and not yet carried out
        self.reports_state = True
        self.reports_off = False  #: `status` answers "off" for every node
        self.delay = 0.0  #: seconds before a power switch is turned, or refuses
        self.boot_time = (2.0, 15.0)  #: the shortest and the longest, in seconds
        self._hung: list[tuple[float, str]] = []  #: until when an agent hangs, and whom it was to fence
        self._aborted: list[AgentJob] = []
        self.wrecks: list[Node | RemoteNode] = []  #: machines that do not come up by themselves
        self.untold: list[Callable[[], None]] | None = None  #: if the device does not say yet what it has done: that

    def run(self, by: Node, job: AgentJob, done: Callable[[FenceResult], None]) -> None:
        """Run the device's agent on that node."""
        chance, world = self._world.random.random(), self._world
        if job.action == "status" and job.params.get("plug"):
            by.after(0.05, lambda: done(self._report_state(by, job)))
            return
        if job.action not in ("off", "reboot", "on"):
            by.after(0.05, lambda: done(_DONE))
            return
        world.report_event("fence_agent", job.params["plug"], by.name)
        victim = next((n for n in (*world.nodes.values(), world.remote) if n and n.name == job.params["plug"]), None)
        if chance < self.hanging:
            self._hung.append((world.net.now + job.timeout, job.params["plug"]))
            by.after(job.timeout, lambda: done(FenceResult(1, ExecStatus.TIMEOUT, "no answer of the device")))
        elif chance < self.hanging + self.failing or (victim is None and not world.settings.is_combined):
            by.after(0.3 + self.delay, lambda: done(FenceResult(1, ExecStatus.ERROR, "the device refuses")))
        elif victim is None:  # A removed host is off, but its node can still be in the CIB.
            by.after(0.3, lambda: done(_DONE))
        else:
            self.acting += 1
            world.at(self._draw_seconds(), lambda: self._switch(by, victim, job, done))

    def abort(self, job: AgentJob | None) -> None:
        """Kill an agent. If it was to switch a node on, the device does not get that order."""
        if job is not None and job.action == "on":
            self._aborted.append(job)

    def list_unfenceable(self) -> list[Node]:
        """Return the nodes that no device can fence until their hardware is repaired."""
        return []

    def _waits_for_power(self, job: AgentJob) -> bool:
        return job.params["action"] != "off" and job.params.get("method") == "onoff"

    def _draw_seconds(self) -> float:
        """Return the time until the device acts."""
        return self.delay + self._world.random.uniform(0.1, 1.5)

    def _report_state(self, by: Node, job: AgentJob) -> FenceResult:
        if not self.reports_state:
            return FenceResult(1, ExecStatus.ERROR, "the device has no power state")
        return FenceResult(2, ExecStatus.ERROR, "off") if self.reports_off or self._is_off(by, job) else _DONE

    def _is_off(self, by: Node, job: AgentJob) -> bool:
        return any(node.name == job.params["plug"] and not node.up for node in self._world.nodes.values())

    def _finds_on(self, victim: Node | RemoteNode) -> bool:
        """Return whether the agent's own check before an `off` finds the node on."""
        return victim.up

    def _act(self, victim: Node | RemoteNode, job: AgentJob) -> None:
        action = job.params["action"]
        if victim in self.spared and victim.frozen_until > self._world.now:
            return
        if action != "on":
            self._check_fencing(victim)
            victim.power_off()
        if action != "off" and victim not in self.wrecks:
            victim.boot_later(self._world.random.uniform(*self.boot_time))

    def _check_fencing(self, victim: Node | RemoteNode) -> None:
        if isinstance(victim, RemoteNode):
            victim.check_fencing()
        else:
            self._world.judge.fencing(victim)

    def _switch(self, by: Node, victim: Node | RemoteNode, job: AgentJob, done: Callable[[FenceResult], None]) -> None:
        world = self._world
        self.acting -= 1
        if any(job is aborted for aborted in self._aborted):
            return
        world.note(f"{job.params['action']} of {victim.name} by {by.name}")
        result = _DONE if job.params["action"] != "off" else _POWERED_OFF if self._finds_on(victim) else _ALREADY_OFF
        if self.is_lying and victim.up and not isinstance(victim, RemoteNode):
            self._lie(victim)
        else:
            self._act(victim, job)
        world.report_event("fenced", victim.name, by.name)
        if victim in self.wrecks and self._waits_for_power(job):
            by.after(job.timeout, lambda: done(FenceResult(1, ExecStatus.TIMEOUT, "the node does not come on")))
        elif self.untold is None:
            world.at(world.random.uniform(0.1, 0.5), lambda: done(result))
        else:
            self.untold.append(lambda: done(result))

    def _lie(self, victim: Node) -> None:
        """Leave a node running. Nothing but an election can then keep its resources from running twice."""
        judge = self._world.judge
        judge.fencing(victim)
        judge.misreported(victim)
        judge.unprotected |= set(victim.machine.active)
        self.lied_about.add(victim)

    @property
    def remaining_hang_seconds(self) -> float:
        """Return for how many seconds a hanging agent may still block the next one."""
        now = self._world.net.now
        return max([now, *(until for until, _ in self._hung)]) - now

    def overdue(self) -> list[str]:
        """Return the targets of hanging agents, which another fencer retries afterwards."""
        return [name for until, name in self._hung if until > self._world.net.now]

    def release_results(self) -> None:
        """Deliver the withheld results, and stop withholding."""
        untold, self.untold = self.untold or [], None
        for answer in untold:
            answer()

    def repair(self) -> None:
        """Clear all faults of the device."""
        self.failing = self.hanging = self.delay = 0.0
        self.is_lying = False
        self.wrecks.clear()
        self.release_results()
