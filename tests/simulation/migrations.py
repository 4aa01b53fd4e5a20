"""Faults during the live migration of a guest."""

from __future__ import annotations

from tests.simulation.choices import step
from tests.simulation.scenario_steps import ScenarioSteps
from tests.simulation.sites import GUEST

# Seconds within which a lost target must be fenced and its resources recovered. The migration would hang for longer.
_RECOVERY = 60.0


class Migrations(ScenarioSteps):
    @step("after_handover daemon earlier end_standby fails freeze hit hits moment node seconds victim wait", guest=True)
    def fault_during_migration(self) -> None:
        """Put the guest's node in standby, and hit the target, the source or the DC before or after the handover."""
        cluster, pick = self._cluster, self._pick
        cluster.judge.touch(*self._net.members)
        cluster.slow = 0.0
        for _ in range(pick.choice("earlier", (0, 0, 1, 2))):  # earlier migrations leave entries in the history
            cluster.set_standby(self._holder(GUEST) or self._other(), True)
            self._net.run(4.0)
            cluster.end_standby()
            self._net.run(2.0)
        source = self._holder(GUEST) or self._other()
        machine = source.machine
        machine.takes[GUEST, "migrate_to"] = pick.choice("seconds", (0.3, 3.0, 10.0))
        machine.broken[GUEST, "migrate_to"] = int(pick.chance("fails", 0.2))
        machine.hypervisor.target = None
        cluster.set_standby(source, True)
        self._net.run_until(lambda: machine.hypervisor.target is not None, 10.0)
        del machine.takes[GUEST, "migrate_to"]
        if (target := machine.hypervisor.target) is None:
            return
        if pick.chance("after_handover", 0.6):
            self._net.run_until(lambda: GUEST not in machine.active, 10.0)
        if pick.chance("end_standby", 0.5):
            cluster.end_standby()
        faults = (self._cut_off, self._cut_off, self._freeze, self._kill_one, self._kill_controller, self._power_off)
        for _ in range(pick.choice("hits", (1, 1, 2))):
            roles = {"target": target, "source": source, "dc": self._dc()}
            victim = roles[pick.choice("victim", ("target", "target", "source", "dc"))]
            fault = self._choose_hit(*faults)
            self._note(f"{victim.name} is hit by {fault.__name__[1:]} during {source.name} -> {target.name}")
            fault(victim)
            self._wait_a_moment()
        self._net.run(pick.choice("wait", (1.0, 4.0, 8.0)))
        self._net.heal()
        self._net.run(5.0)

    @step("end_standby moment node", guest=True)
    def loss_of_a_migration_target(self) -> None:
        """Power off the target of a migration that then hangs. The node's fencing and recovery must not wait for it."""
        cluster = self._cluster
        cluster.judge.touch(*self._net.members)
        cluster.slow = 0.0
        source = self._holder(GUEST) or self._other()
        machine = source.machine
        self._set_migration_timeout(source.id, "600s")
        machine.takes[GUEST, "migrate_to"] = 590.0
        machine.hypervisor.target = None
        cluster.set_standby(source, True, through=source.id)
        self._net.run_until(lambda: machine.hypervisor.target is not None, 10.0)
        del machine.takes[GUEST, "migrate_to"]
        if (target := machine.hypervisor.target) is not None:
            self._wait_a_moment()
            if self._pick.chance("end_standby", 0.5):
                cluster.end_standby()
            self._note(f"{target.name} loses its power during {source.name} -> {target.name}")
            self._power_off(target)
            self._expect(_RECOVERY, lambda: cluster.judge.fencings[target.name], f"{target.name} is not fenced")
            self._expect(_RECOVERY, lambda: machine.changing.get(GUEST) != "migrate_to", "the migration does not end")
            if cluster.judge.fencings[source.name]:
                cluster.violated(f"{source.name} is fenced because its migration was cancelled")
        self._set_migration_timeout(source.id, "20s")

    def _set_migration_timeout(self, through: int, timeout: str) -> None:
        operation = f'<op id="{GUEST}-migrate" name="migrate_to" interval="0" timeout="{timeout}"/>'
        guest = f'<primitive id="{GUEST}"><operations>{operation}</operations></primitive>'
        self._cluster.configure(through, "resources", f"<resources>{guest}</resources>")
