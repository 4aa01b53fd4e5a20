"""The live migration of a node's guest. It uses a network of its own, and needs no agent on the target.

With the setting `libvirt`, it has that hypervisor's flaws. The target holds a paused copy until the handover, which the
agent reports as running, and which outlives a lost source. A migration to a lost target hangs until that host is back.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.ra.agent_types import AgentJob
from tests.simulation.sites import GUEST

if TYPE_CHECKING:
    from tests.simulation.node import Node

_KEEPALIVE_SECONDS, _POLL_SECONDS = 30.0, 0.5


class Hypervisor:
    def __init__(self, node: Node) -> None:
        self._node, self._world = node, node.world
        self.target: Node | None = None  #: of the last `migrate_to`
        self.paused: AgentJob | None = None  #: the migration whose paused copy is on this node
        self.is_stalled = False  #: its migrations make no progress, as when the guest's memory changes too fast
        self.unconfirmed_source = ""  #: the node that has handed the guest over, until a DC or the agent knows that
        self.transfer: AgentJob | None = None  #: the `migrate_to` that has neither handed the guest over nor failed

    def migrate(self, job: AgentJob, seconds: float) -> None:
        """Begin a migration, which hands the guest over after so many seconds."""
        name = job.params["CRM_meta_migrate_target"]
        target = self.target = next((node for node in self._world.nodes.values() if node.name == name), None)
        if target is None or not target.machine.has_storage:
            return
        boot, is_libvirt = target.started, self._world.settings.libvirt
        if is_libvirt and not (target.machine.has_power and GUEST in self._node.machine.active):
            return
        self.transfer = job
        target.machine.hypervisor.paused = job if is_libvirt else None

        def advance() -> None:
            if job is not self.transfer:
                return
            if is_libvirt and (self.is_stalled or not target.machine.has_power):
                self._node.after(_POLL_SECONDS, advance)
                return
            is_received = target.machine.hypervisor.paused is job or not is_libvirt
            if is_received and job.resource in self._node.machine.active and target.up and target.started == boot:
                self._hand_over(job.resource, target)
            self.abort()

        self._node.after(seconds, advance)

    def _hand_over(self, guest: str, target: Node) -> None:
        self._world.note(f"{guest} migrates from {self._node.name} to {target.name}")
        del self._node.machine.active[guest]
        target.machine.active[guest] = None
        target.machine.hypervisor.unconfirmed_source = self._node.name
        self._world.judge.instances.add((target.name, guest))
        self._world.report_event("handover", target.name, self._node.name)

    def abort(self, delay: float = 0.0) -> None:
        """End the running transfer. The target discards its copy after the delay."""
        job, self.transfer = self.transfer, None
        if job is not None:
            remote = self.target.machine.hypervisor
            self._world.at(delay, lambda: remote.discard_copy() if remote.paused is job else None)

    def discard_copy(self) -> None:
        self.paused = None

    def lose_power(self) -> None:
        self.abort(_KEEPALIVE_SECONDS)
        self.discard_copy()
