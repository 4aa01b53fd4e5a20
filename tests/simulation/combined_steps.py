"""Draws the steps of a combined run: operations, faults that are timed to events, and an administrator's reactions."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from hashell.operations.actions import DECLARATIONS
from tests.simulation.choices import Choices
from tests.simulation.cluster_scenario import PAUSES
from tests.simulation.expectations import list_outages
from tests.simulation.script import Step
from tests.simulation.sites import ELECTING, GUEST, REDIS, REPLICATED, TICKETED
from tests.simulation.waivers import Check
from tests.support.combinations import leave_some_out

if TYPE_CHECKING:
    from tests.simulation.combined_scenario import CombinedScenario

_MOMENTS = (0.0, 0.0, 0.005, 0.05, 0.3, 1.0)
_INSTANTS = (0.002, 0.005, 0.005, 0.01)
#: The share of the rounds whose faults may hit every node. In the others, some nodes stay healthy and can be checked.
_UNRESTRAINED = 0.25
_MOVES = ("standby", "restart_node", "move", "ban")
_LOSSES = ("power_loss", "dead_host", "isolation", "crash_loop", "frozen_node")
#: The faults that take effect at once, so that their moment matters most.
_SUDDEN = ("isolation", "isolation", "frozen_node", "power_loss", "dead_host")
_SUDDEN += ("killed_daemon", "killed_controller", "failing_agent")
#: The steps that take a whole host or its vote away. The first of them choose their own victims.
_UNAIMED = ("blackout", "loss_of_the_dc", "cut", "inbound_loss", "bad_network", "voter_fault", "bridge", "remove")
_HOST_STEPS = (*_UNAIMED, *_LOSSES, "flapping", "frozen_daemon", "killed_daemon", "killed_controller", "orderly_stop")
_HOST_STEPS += ("restart_node", "fence", "standby", "standby-until-reboot")
#: The steps that usually lead to an event, and the resource at whose node they aim.
_CAUSES = {
    **dict.fromkeys(("start", "stop"), ((*_MOVES, *_LOSSES, "dead_resource", "failing_agent"), "")),
    **dict.fromkeys(("promote", "demote", "notify"), ((*_MOVES, *_LOSSES, "dead_resource"), REPLICATED)),
    **dict.fromkeys(("migrate_to", "handover", "migrated"), (_MOVES, GUEST)),
    **dict.fromkeys(("fence_agent", "fenced"), ((*_LOSSES, "fence"), "")),
    "membership": ((*_LOSSES, "restart_node", "join", "remove"), ""),
    **dict.fromkeys(("boot", "joining"), (("restart_node", "power_loss", "fence"), "")),
    "shutdown": (("restart_node", "orderly_stop"), ""),
    "missed_write": (("ban", "standby", *("dead_host", "orderly_stop") * 2, *("broken_replication",) * 3), REPLICATED),
}
#: Seconds from a standby's fault to the end of its primary: before, while and after the cluster notices the fault.
_AROUND_THE_VERDICT = (0.0, 0.3, 1.0, 3.0, 6.0, 9.0, 17.0, 25.0, 25.0)
_REPLICA_FAULTS = ("broken_replication", "broken_replication", "crashed_server", "full_data_disk", "frozen_daemon")
_RISKY_EVENTS = ("migrate_to", "handover", "migrated", "promote", "fence_agent")
#: What an administrator does about a service that is down.
_REACTIONS = ("follow_advice", "follow_advice", "load_export", "load_export", "revert", "undo", "repaired_host")


class StepGenerator:
    """Draws and performs the rounds of one seed."""

    def __init__(self, scenario: CombinedScenario, choices: Choices, dice: Random) -> None:
        self._scenario, self._choices, self._dice = scenario, choices, dice
        self._cluster, self._site, self._trouble = scenario.cluster, scenario.site, scenario.trouble
        self._spares = False
        weights = self._trouble.list_kinds()
        self._faults = [name for name in leave_some_out(dice, list(weights), least=3) for _ in range(weights[name])]
        self._faults += [name for name in ("voter_fault", "remote_fault") if name in weights] * 3
        self._operations = leave_some_out(dice, self._list_operations(), least=3)

    def run_round(self) -> None:
        dice = self._dice
        self._spares = dice.random() >= _UNRESTRAINED
        if self._cluster.settings.fencing == "watchdog" and dice.random() < 0.2:
            self._draw_stop_in_maintenance()
        elif self._cluster.settings.replication == REDIS and dice.random() < 0.5:
            self._draw_lying_standby()
        elif self._cluster.settings.replication == ELECTING and dice.random() < 0.6:
            self._draw_disturbed_election()
        elif dice.random() < 0.25:
            self._draw_operations()
        elif REPLICATED in self._site.cloned and self._cluster.settings.fencing == "controller" and dice.random() < 0.4:
            self._draw_unfenceable_standby()
        elif REPLICATED in self._site.cloned and dice.random() < (0.4 if self._cluster.settings.replication else 0.1):
            self._draw_loss_of_data_holder()
        elif REPLICATED in self._site.cloned and not self._cluster.settings.replication and dice.random() < 0.3:
            self._draw_unstored_removal()
        elif GUEST in self._site.single and dice.random() < 0.1:
            self._draw_loss_during_migration()
        elif self._cluster.settings.fencing in ("hypervisor", "isolating") and dice.random() < 0.4:
            self._draw_long_stall()
        elif dice.random() < 0.06:
            self._draw_failure_beside_loop()
        elif not self._spares and dice.random() < (0.7 if len(self._cluster.nodes) == 2 else 0.3):
            self._draw_join_race()
        else:
            if self._trouble.can_race and dice.random() < (0.2 if self._spares else 0.5):
                self._draw_step("fence_race", PAUSES)
            self._draw_faults()
        self._scenario.perform(Step("serve"))
        self._spares = False
        self._draw_reactions()
        self._scenario.perform(Step("recover"))

    def _list_operations(self) -> list[str]:
        """Return the operations that can apply to this cluster. Procedures, and those that need a workload, repeat."""
        useless = {"ticket"} if TICKETED not in self._site.single else set()
        useless |= {"promote", "demote", "force-promote"} if REPLICATED not in self._site.cloned else set()
        names = [name for name in self._scenario.signatures["operation"] if name not in useless]
        rare = [name for name in names if name not in DECLARATIONS or name in ("ticket", "promote", "demote")]
        return names + rare * 2

    def _draw_operations(self) -> None:
        if GUEST in self._site.single and self._dice.random() < 0.2:
            self._draw_event("migrated")
        else:
            for _ in range(self._dice.choice((1, 1, 2))):
                self._draw_step(self._dice.choice(self._operations), _MOMENTS)

    def _draw_faults(self) -> None:
        """Run one to three faults, half of them timed to an event, and some operations between them."""
        dice = self._dice
        for left in reversed(range(dice.choice((1, 1, 2, 2, 3)))):
            if dice.random() < 0.4:
                self._draw_step(dice.choice(self._operations), PAUSES)
            fault = dice.choice(self._faults)
            if dice.random() < 0.5:
                fault = self._draw_timing(fault)
            pauses = PAUSES if left else (1.0, 8.0, 20.0, self._trouble.durations[-1])
            if self._scenario.operator.begun and dice.random() < 0.4:
                self._draw_step(fault, _MOMENTS)
                self._draw_step("undo", pauses)
            else:
                self._draw_step(fault, pauses)
            if self._cluster.power.wrecks and dice.random() < 0.3:
                self._draw_step("confirm", PAUSES)
            elif dice.random() < 0.2:
                self._draw_step(dice.choice(self._operations), PAUSES)

    def _draw_stop_in_maintenance(self) -> None:
        """Stop a node that keeps a resource running, hit it at that moment, and end the maintenance without it."""
        self._spares = False
        resource = self._dice.choice(self._site.single)
        holders = self._cluster.holders(resource)
        self._choices.focus = [resource]
        self._draw_step("maintenance-on", (4.0,))
        names = ["orderly_stop", self._dice.choice(("isolation", "isolation", "killed_daemon", "flapping"))]
        for name in self._dice.sample(names, 2):
            self._choices.focus = [*holders, "stonithd", self._trouble.durations[-1]]
            self._draw_step(name, _MOMENTS)
        self._draw_step("wait_for", PAUSES, event=["membership"])
        self._draw_step("undo", (20.0,))

    def _draw_loss_of_data_holder(self) -> None:
        """Let a replica miss a write, and then take the primary away."""
        self._spares = False
        self._draw_event("missed_write")
        self._choices.focus = [*self._choices.focus, "database", REPLICATED]
        self._draw_step(
            self._dice.choice((*_LOSSES, "ban", "dead_resource", *("dead_host", "orderly_stop") * 4)), PAUSES
        )

    def _draw_lying_standby(self) -> None:
        """Cut or pause the replication, and then switch the primary over or lose it. Some cuts follow the order."""
        dice, self._spares = self._dice, False
        primaries = [node.name for node in self._cluster.nodes.values() if node.machine.replica.primary]
        fault = dice.choice(("broken_replication", "broken_replication", "paused_replica"))
        end = dice.choice((*_MOVES, "orderly_stop") if dice.random() < 0.6 else (*_LOSSES, "dead_resource"))
        steps = [(fault, _AROUND_THE_VERDICT), (end, (20.0, 40.0))]
        if dice.random() < 0.2:
            steps = [(end, _MOMENTS), (fault, (20.0, 40.0))]
        for name, pauses in steps:
            self._choices.focus = [*primaries, "database", REPLICATED]  # A cut of the primary's link hits all standbys.
            self._draw_step(name, pauses)

    def _draw_disturbed_election(self) -> None:
        """Disturb a standby, take the primary away, and hit a node during the election or the repairs after it."""
        dice, self._spares = self._dice, False
        primaries = [node.name for node in self._cluster.nodes.values() if node.machine.replica.primary]
        if dice.random() < 0.6:
            self._draw_step(dice.choice(_REPLICA_FAULTS), _AROUND_THE_VERDICT[:7])
        if dice.random() < 0.3:
            self._choices.focus = [0.9, max(self._trouble.durations)]
            can_lie = self._cluster.settings.fencing in ("one_device", "two_levels", "controller")
            self._draw_step("lying_fence_device" if can_lie and dice.random() < 0.6 else "bad_fence_device", (0.0,))
        self._choices.focus = [*primaries, "database", REPLICATED, max(self._trouble.durations)]
        self._draw_step(dice.choice((*_LOSSES, *_LOSSES, *_MOVES, "crashed_server", "full_data_disk")), (0.0,))
        limit = round(15 + 2.2 * self._cluster.token_ms / 1000)
        self._draw_step("wait_for", (*_MOMENTS, 2.0, 12.0), event=["promote"], seconds=[limit])
        if dice.random() < 0.7:
            self._choices.focus = ["lrmd", *(self._trouble.event.nodes if self._trouble.event else ())]
            self._choices.focus = self._choices.focus[: dice.choice((0, 1, 2, 2))]
            self._draw_step(dice.choice((*_SUDDEN, *_REPLICA_FAULTS)), PAUSES)

    def _draw_unfenceable_standby(self) -> None:
        """Let a standby die with its only fence device and miss a write. It returns after the primary has gone."""
        self._spares = False
        primaries = [node.name for node in self._cluster.nodes.values() if node.machine.replica.primary]
        standbys = [name for name in self._cluster.holders(REPLICATED) if name not in primaries]
        self._choices.focus = standbys
        self._draw_step("dead_host", (0.0,))
        self._draw_step("wait_for", PAUSES, event=["missed_write"])
        self._choices.focus = [*primaries, "database", REPLICATED]
        self._draw_step(self._dice.choice(("standby", "ban", "dead_resource", *_LOSSES)), PAUSES)
        self._choices.focus = standbys
        self._draw_step("repaired_host", PAUSES)

    def _draw_unstored_removal(self) -> None:
        """Let a standby miss a write while the primary's disk has failed, and then restart the primary's host."""
        self._spares = False
        primaries = [node.name for node in self._cluster.nodes.values() if node.machine.replica.primary]
        standbys = [name for name in self._cluster.holders(REPLICATED) if name not in primaries]
        self._choices.focus = primaries
        self._draw_step(self._dice.choice(("full_disk", "hung_disk")), _MOMENTS)
        self._choices.focus = standbys
        self._draw_step("dead_host", (0.0,))
        self._draw_step("wait_for", PAUSES, event=["missed_write"])
        self._choices.focus = primaries
        self._draw_step("dead_host", PAUSES)
        self._choices.focus = standbys
        self._draw_step("repaired_host", _MOMENTS)
        if self._dice.random() < 0.5:
            self._choices.focus = primaries
            self._draw_step("repaired_host", _MOMENTS)

    def _draw_loss_during_migration(self) -> None:
        """Hit the source or the target before the guest has been handed over."""
        self._spares = False
        self._draw_event("migrate_to")
        sources = [node for node in self._cluster.nodes.values() if node.machine.hypervisor.transfer]
        if sources and self._dice.random() < 0.6:
            self._choices.focus = [sources[0].machine.hypervisor.target.name]
        self._draw_step(self._dice.choice(("power_loss", "dead_host", *_LOSSES)), PAUSES)

    def _draw_long_stall(self) -> None:
        """Freeze a node for so long that it is usually fenced while it still has its state."""
        longest = max(self._trouble.durations)
        self._choices.focus = [longest]
        self._draw_step("frozen_node", (longest,))

    def _draw_failure_beside_loop(self) -> None:
        """Let one resource fail for ever and another once, usually while few actions may run at a time."""
        if self._dice.random() < 0.8:
            self._draw_step("high_load", PAUSES)
        self._draw_step("restart_loop", (12.0,))
        self._choices.focus = [name for name in self._site.single if name not in self._trouble.doomed]
        self._draw_step("failed_restart", PAUSES)

    def _draw_join_race(self) -> None:
        """Give the DC an order and then a fault during a join, which takes milliseconds unless a daemon stalls."""
        self._draw_event("joining", _INSTANTS)
        dcs = [core.ctx.name for core in self._cluster.controllers(self._cluster.up()) if core.ctx.is_dc]
        long_durations = self._trouble.durations[-2:]
        if is_stalled := self._dice.random() < 0.5:
            self._choices.focus = [*dcs, "cib", *long_durations]
            self._draw_step("frozen_daemon", _INSTANTS)
        self._choices.focus = dcs
        order = self._dice.choice(("orderly_stop", "restart_node") * 2 + _MOVES)
        self._draw_step(order, _MOMENTS[2:] if is_stalled else _INSTANTS)
        self._choices.focus = [*dcs, *long_durations]
        self._draw_step(self._dice.choice(("isolation", "frozen_node") * 2 + _SUDDEN), (self._trouble.durations[-1],))

    def _draw_timing(self, fault: str) -> str:
        """Bring an event about, and return the fault that is to follow it, which may be the given one."""
        dice, resources = self._dice, self._site.single + self._site.cloned
        names = [name for name, (_, resource) in _CAUSES.items() if resource in ("", *resources)]
        name = dice.choice(names + [name for name in names if name in _RISKY_EVENTS] * 2)
        self._draw_event(name)
        return dice.choice(_SUDDEN) if dice.random() < 2 / 3 else fault

    def _draw_event(self, name: str, pauses: tuple[float, ...] = _MOMENTS) -> None:
        """Cause an event and wait for it. The next step usually aims at a node that the event concerns."""
        causes, resource = _CAUSES[name]
        resource = resource or self._dice.choice(self._site.single)
        holders = self._cluster.holders("b" if resource == REPLICATED else resource)
        if name == "missed_write":
            holders = [node for node in self._cluster.holders(REPLICATED) if node not in holders]
        self._choices.focus = [*holders, "database" if resource == REPLICATED else resource, resource]
        self._draw_step(self._dice.choice(causes), (0.0,))
        self._draw_step("wait_for", pauses, event=[name])
        if event := self._trouble.event:
            self._choices.focus = self._dice.choice((event.nodes[:1], event.nodes))

    def _draw_reactions(self) -> None:
        """Repair hosts until there is quorum, and sometimes react to an outage or tidy up. The rest stay off."""
        scenario, dice, cluster = self._scenario, self._dice, self._cluster
        count = len(scenario.script.steps)
        for _ in list(cluster.hosts):
            if scenario.explain_missing_quorum():
                replicas = [node.machine.replica for node in cluster.nodes.values()]
                self._choices.focus = [each.node.name for each in replicas if not cluster.writer.is_current(each)]
                is_enabled = bool(self._choices.focus) and dice.random() < 0.3
                self._draw_step("enabled_unit" if is_enabled else "repaired_host", PAUSES)
        down = list(list_outages(cluster, self._site))
        # An agent that refuses a promotion tempts the administrator to try one thing after another.
        is_refused = REPLICATED in down and cluster.settings.replication
        count_choices = (2, 3, 4) if is_refused else (0, 1, 2, 3) if down else (0, 0, 0, 1)
        for name in dice.sample(_REACTIONS if down else _REACTIONS[:-2], dice.choice(count_choices)):
            self._choices.focus = down
            self._draw_step(name, (1.0, 4.0, 12.0))
        if REPLICATED in down and dice.random() < 0.2:
            self._choices.focus = cluster.holders(REPLICATED)
            self._draw_step("force-promote", (1.0, 4.0, 12.0))
        if any(each.action == "migrate_to" for each in cluster.judge.disruptions) and dice.random() < 0.4:
            self._choices.focus = [GUEST, *cluster.holders(GUEST)]
            self._draw_step(dice.choice(("cleanup", "refresh")), PAUSES)
        if len(scenario.script.steps) > count:
            scenario.perform(Step("serve"))

    def _draw_step(self, name: str, pauses: tuple[float, ...], **arguments: list[object]) -> None:
        scenario = self._scenario
        if name in ("dead_resource", "failing_agent") and not self._choices.focus:
            tuned = filter(None, [scenario.script.settings.tuned] * 6)
            resource = self._dice.choice([*self._site.single, *self._site.cloned, *tuned])
            self._choices.focus = [resource, *self._cluster.holders(resource)]
        kind = "fault" if name in scenario.signatures["fault"] else "operation"
        self._choices.spared = self._list_spared() if self._spares and name in _HOST_STEPS else ()
        if not self._is_unable_to_spare(name):
            scenario.perform(Step(kind, name, arguments), self._dice, pauses)
        self._choices.focus = self._choices.spared = ()

    def _list_spared(self) -> list[str]:
        """Return the healthy nodes, if they cannot lose another and still be a majority that runs something."""
        cluster, judge = self._cluster, self._cluster.judge
        healthy = [node for n, node in cluster.nodes.items() if n not in judge.hit]
        busy = [
            node
            for node in healthy
            if judge.waivers.count_checked(Check.KEEPS_RUNNING, [(node.name, name) for name in node.machine.active])
        ]
        if judge.hit and 2 * (len(judge.hit) + 1) >= len(cluster.hosts):
            return [node.name for node in healthy]
        return [node.name for node in busy] if len(busy) == 1 else []

    def _is_unable_to_spare(self, name: str) -> bool:
        """Return whether a step could only hit a spared node. It first waits a while for another one to return."""
        spared, nodes = self._choices.spared, self._cluster.nodes.values()
        if spared and name in _UNAIMED:
            return True
        if spared and all(node.name in spared for node in nodes if node.up):
            self._scenario.perform(Step("fault", "wait_for", {"event": ["boot"]}), self._dice, PAUSES)
        return bool(spared) and all(node.name in spared for node in nodes if node.up)
