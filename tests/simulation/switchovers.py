"""Faults of a replicated database while the cluster is unsure which node is promoted."""

from __future__ import annotations

from tests.simulation.choices import step
from tests.simulation.node import Node
from tests.simulation.scenario_steps import ScenarioSteps
from tests.simulation.sites import REPLICATED


class Switchovers(ScenarioSteps):
    """Each method is one scenario."""

    def _primary(self) -> Node:
        primaries = (node for node in self._cluster.nodes.values() if node.machine.replica.primary)
        return next(primaries, None) or self._other()

    def _doing(self, action: str) -> Node | None:
        return next((n for n in self._cluster.nodes.values() if n.machine.changing.get(REPLICATED) == action), None)

    @step("change daemon freeze hit hit_dc node standby standby_busy wait", site="database")
    def fault_during_role_change(self) -> None:
        """Lose the primary or put it in standby. During the slow demotion or promotion, fail that node or the DC, and
        perhaps put the chosen node in standby.
        """
        primary, action = self._primary(), self._pick.choice("change", ("promote", "promote", "demote"))
        self._cluster.judge.touch(*self._net.members)
        self._cluster.slow = 1.0
        if action == "demote" or self._pick.chance("standby", 0.5):
            self._note(f"{primary.name}, the primary, goes to standby")
            self._cluster.set_standby(primary, True)
        else:
            self._choose_hit(self._power_off, self._cut_off)(primary)
        self._net.run_until(lambda: self._doing(action) is not None, 20.0)
        if (busy := self._doing(action)) is None:
            return
        dc = self._dc()
        victim = dc if self._pick.choice("hit_dc", (False, True)) else busy
        fault = self._choose_hit(self._kill_controller, self._kill_controller, self._kill_one, self._cut_off)
        self._note(f"{victim.name} is hit by {fault.__name__[1:]} during the {action} on {busy.name}")
        fault(victim)
        if self._pick.chance("standby_busy", 0.5):
            self._cluster.set_standby(busy, True)
        self._net.run(self._pick.choice("wait", (0.5, 1.5)))
        self._net.heal()
        self._net.run(5.0)

    @step("daemon freeze hit node standby wait", site="database")
    def forgotten_primary(self) -> None:
        """Make the primary's node lose its state, or isolate it without fencing, and perhaps put it in standby."""
        primary = self._primary()
        self._cluster.judge.touch(*self._net.members)
        self._cluster.power.failing = 1.0
        self._note(f"{primary.name}, the primary, is not heard of for a moment")
        self._choose_hit(self._kill_controller, self._cut_off, self._freeze)(primary)
        if self._pick.chance("standby", 0.5):
            self._cluster.set_standby(primary, True)
        self._net.run(self._pick.uniform("wait", 0.2, 2.0))
        self._net.heal()
        self._net.run(5.0)
        self._cluster.power.failing = 0.0
