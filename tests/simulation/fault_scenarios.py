"""Timed fault scenarios, each of which begins in a stable cluster.

In this module a second fault occurs while the cluster handles the first. `component_faults.py` has faults of a single
component, `interference.py` faults during a decision, and `switchovers.py` faults of a replicated database.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator
from random import Random

from tests.simulation.choices import Choices, step
from tests.simulation.cluster import Cluster
from tests.simulation.consistency import find_attribute_difference
from tests.simulation.durability import DurabilityScenarios
from tests.simulation.interference import Interference
from tests.simulation.layout_scenarios import LayoutScenarios
from tests.simulation.migrations import Migrations
from tests.simulation.sites import GUEST, REPLICATED
from tests.simulation.switchovers import Switchovers

_SOON = 15.0  #: seconds within which all services of one lost node run elsewhere, if agents are quick


class FaultScenarios(Interference, Switchovers, Migrations, LayoutScenarios, DurabilityScenarios):
    """The `story` steps of scripts, and their weights in generated runs."""

    def __init__(self, cluster: Cluster, resources: tuple[str, ...], address: str, choices: Choices) -> None:
        super().__init__(cluster, resources, address, choices)
        self._kinds: tuple[tuple[int, Callable[[], None]], ...] = (
            (3, self.plain_loss),
            (5, self.moving_cut),
            (2, self.refusing_device),
            (4, self.loss_after_a_move),
            (2, self.loss_after_a_change),
            (2, self.loss_beside_a_broken_node),
            (2, self.loss_without_lease),
            (3, self.loss_during_a_loss),
            (2, self.short_absence),
            (2, self.loss_at_a_return),
            (1, self.blackout),
            (1, self.dead_service),
            (1, self.failing_start),
            (1, self.failing_stop),
            (1, self.dead_daemon),
            (1, self.dead_fencer),
            (1, self.orderly_stop),
            (1, self.stop_that_is_cut_short),
            (1, self.stop_that_loses_its_controller),
            (1, self.pause_at_a_start),
            (1, self.differing_copy),
            (1, self.end_of_leases),
            (1, self.stop_of_a_busy_service),
            (1, self.refused_change),
            (1, self.dead_controller),
            (1, self.loss_at_a_start),
            (1, self.loss_without_a_device),
            (1, self.blocked_address),
            (1, self.change_at_a_loss),
            (1, self.change_during_a_decision),
            (1, self.stop_at_a_start),
            (1, self.loss_in_a_busy_cluster),
            (1, self.loss_before_the_answer),
            (1, self.loss_of_the_fencing_node),
            (1, self.own_value),
            (1, self.fencing_by_a_user),
            (1, self.return_before_the_next_try),
            (1, self.resumed_after_fencing),
            (3, self.loss_behind_a_slow_action),
            (1, self.revocation_during_isolation),
            (1, self.isolation_after_reboot),
            (1, self.reboots_beside_ticket_holder),
            (1, self.reboots_after_revocation),
            (1, self.edits_without_quorum),
            (1, self.power_cut_with_slow_disks),
            (1, self.power_cut_with_full_disks),
            (1, self.edits_on_node_that_missed_a_write),
            (3, self.commits_across_changing_partitions),
        )
        if REPLICATED in cluster.judge.copied:
            self._kinds += ((12, self.fault_during_role_change), (6, self.forgotten_primary))
        if GUEST in resources:
            self._kinds += ((20, self.fault_during_migration), (6, self.loss_of_a_migration_target))
        self._kinds += self._list_layout_scenarios()

    def numbers(self, name: str) -> Iterator[int]:
        """Return the numbers for which `choose` returns this scenario."""
        place = [kind.__name__ for _, kind in self._kinds].index(name)
        return itertools.count(place, len(self._kinds))

    def choose(self, generator: Random, number: int | None = None) -> str:
        """Return the name of a random scenario, or of the one that the number selects."""
        names = [kind.__name__ for _, kind in self._kinds]
        if number is not None:
            return names[number % len(names)]
        return generator.choices(names, [weight for weight, _ in self._kinds])[0]

    # -- scenarios-------------------------------------------------------------------------------------------

    @step("node other")
    def resumed_after_fencing(self) -> None:
        """An administrator resumes a guest that was fenced while suspended. It is idle, so that nothing runs twice."""
        cluster, guest = self._cluster, self._other()
        if len(self._net.members) == 2:  # The guest has quorum, and may fence its peer first.
            cluster.judge.touch(*self._net.members)
        cluster.judge.touch(guest.id)
        cluster.set_standby(guest, True)
        self._expect(60.0, lambda: not guest.machine.active and cluster.is_idle(), f"{guest.name} is not evacuated")
        boot = guest.started
        cluster.power.spared.append(guest)
        guest.freeze(30.0)
        self._net.run(30.0)
        cluster.power.spared.clear()
        self._expect(8.0, lambda: not guest.up or guest.started != boot, f"{guest.name} is not fenced again")
        cluster.end_standby()

    @step("attribute node other resource")
    def plain_loss(self) -> None:
        """Power off one node. Its resources must fail over soon."""
        lost = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        self._cluster.slow = 0.0
        if self._pick.chance("attribute", 0.5):  # each change makes standing orders void for a while
            self._cluster.set_attribute(self._other(lost), lost)
            self._net.run(0.5)
        self._note(f"only {lost.name} loses its power")
        self._power_off(lost)

        def taken_over() -> bool:
            leaders = [core.ctx.name for core in self._cluster.controllers(self._cluster.up()) if core.ctx.is_dc]
            if len(leaders) > 1:
                self._cluster.violated(f"{leaders} are DC at once")
            return all(self._holder(resource) for resource in self._resources)

        self._expect(_SOON, taken_over, f"what {lost.name} had is not taken over")
        self._net.run(2.0)
        if not lost.up:
            for _ in range(2):
                self._cluster.set_attribute(self._other(lost), self._other(lost))
            self._net.run(1.0)
            if not lost.up and (difference := find_attribute_difference(self._cluster)):
                self._cluster.violated(difference)
        self._is_fenced_once(lost)

    @step("failing hit_heir moment node resource wait")
    def moving_cut(self) -> None:
        """Isolate a node until its resource starts elsewhere, reconnect it, and perhaps isolate the other node.

        The fence device is slow or fails, so that the node can return.
        """
        resource = self._pick.choice("resource", (self._address, *self._resources))
        holder = self._holder(resource) or self._other()
        self._cluster.power.failing = self._pick.choice("failing", (0.0, 0.7, 1.0))
        self._cut_off(holder)
        heir = self._begins_elsewhere(resource, holder, 5.0)
        self._wait_a_moment()
        if heir is not None and self._pick.chance("hit_heir", 0.5):
            self._cut_off(heir)
            self._wait_a_moment()
            self._net.run(1.0)
        self._net.heal()
        self._cluster.power.failing = 0.0
        self._net.run(self._pick.choice("wait", (1.0, 4.0)))

    @step("freeze_crmd node resource wait")
    def refusing_device(self) -> None:
        """Isolate a node that cannot be fenced. Resources that no lease covers must not start elsewhere."""
        resource = self._uncovered()
        self._cluster.power.failing = 1.0
        holder = self._holder(resource) or self._other()
        self._cut_off(holder)
        self._maybe_freeze_controller(holder)
        self._net.run(self._pick.choice("wait", (3.0, 8.0)))
        self._cluster.power.failing = 0.0

    @step("daemon freeze hit hit_heir moment node resource wait")
    def loss_after_a_move(self) -> None:
        """Put a node in standby, and fail the source or target node as soon as a resource starts there."""
        resource = self._pick.choice("resource", (self._address, *self._resources))
        holder = self._holder(resource) or self._other()
        self._note(f"{holder.name} goes to standby")
        self._cluster.judge.touch(holder.id)
        self._cluster.set_standby(holder, True)
        heir = self._begins_elsewhere(resource, holder, 15.0)
        self._wait_a_moment()
        victim = heir if heir is not None and self._pick.chance("hit_heir", 0.5) else holder
        fault = self._choose_hit(self._power_off, self._power_off, self._cut_off, self._kill_one, self._freeze)
        self._note(f"{victim.name} is hit by {fault.__name__[1:]}")
        fault(victim)
        self._net.run(self._pick.choice("wait", (0.5, 3.0)))

    @step("node other")
    def loss_after_a_change(self) -> None:
        """Put a node in standby, then lose another. The earlier failover plan must not be used."""
        holder = self._holder(self._address) or self._other()
        spared = self._other(holder)
        self._note(f"{spared.name} goes to standby, and {holder.name} is lost")
        self._cluster.judge.touch(holder.id, spared.id)
        self._cluster.set_standby(spared, True)
        self._net.run(0.4)
        self._cluster.judge.spared = spared
        self._power_off(holder)
        self._net.run(4.0)
        self._cluster.judge.spared = None

    @step("node other wait")
    def loss_beside_a_broken_node(self) -> None:
        """Kill one node's controller repeatedly while its resources run, and lose another node meanwhile.

        The first node's resources must wait for fencing, which fails, regardless of the second node's state.
        """
        broken = self._holder(self._address) or self._other()
        lost, until = self._other(broken), self._net.now + 8.0
        self._note(f"the controller of {broken.name} dies again and again, and {lost.name} will lose its power")
        self._cluster.judge.touch(*self._net.members)

        def again() -> None:
            if self._net.now < until:
                broken.kill("crmd")
                self._net.at(0.1, again)

        again()
        self._cluster.power.failing = 1.0
        self._net.run(self._pick.uniform("wait", 2.0, 5.0))
        self._power_off(lost)
        self._net.run(4.0)
        self._cluster.power.failing = 0.0

    @step("node wait")
    def loss_without_lease(self) -> None:
        """Isolate a node whose kernel has no lease filter. It transmits until the device powers it off."""
        holder = self._holder(self._address) or self._other()
        self._note(f"{holder.name} will have no lease")
        ring = holder.processes.get("membership")
        if ring is not None and ring.ready:
            ring.refuse("the kernel has no filter")  # type: ignore[attr-defined]
        self._net.run(self._pick.uniform("wait", 2.0, 4.0))
        self._cut_off(holder)
        self._net.run(3.0)

    @step("daemon freeze hit moment node other resource")
    def loss_during_a_loss(self) -> None:
        """Fail two nodes in succession, and bring the first back at once."""
        first = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        second = self._other(first)
        self._note(f"{first.name} and {second.name} are hit")
        self._choose_hit(self._power_off, self._cut_off)(first)
        self._wait_a_moment()
        self._choose_hit(self._power_off, self._kill_one, self._freeze)(second)
        self._wait_a_moment()
        self._net.heal()
        first.boot()
        self._net.run(3.0)

    @step("node resource wait")
    def short_absence(self) -> None:
        """Reboot a node before the others notice its absence."""
        node = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        self._note(f"{node.name} starts anew at once")
        self._power_off(node)
        self._net.run(self._pick.uniform("wait", 0.0, 0.4))
        node.boot()
        self._net.run(3.0)

    @step("node other wait")
    def loss_at_a_return(self) -> None:
        """Isolate a node just as the return of another triggers a new membership."""
        back = self._other()
        lost = self._other(back)
        self._power_off(back)
        self._net.run(self._pick.uniform("wait", 1.0, 6.0))
        back.boot()
        self._cut_off(lost)
        self._net.run(self._pick.choice("wait", (0.3, 3.0)))

    @step("node")
    def blackout(self) -> None:
        """Power off all nodes at once. A change made a second earlier must be on disk."""
        self._cluster.change(self._other().id)
        self._net.run(1.0)
        self._cluster.kept = self._cluster.changes
        for node in self._cluster.nodes.values():
            self._power_off(node)
