"""Faults between a decision and its execution: a configuration change, a node that stops or pauses, or a late fencing
result.
"""

from __future__ import annotations

from hashell.stack.wire.pacemaker import envelope
from tests.simulation.choices import step
from tests.simulation.component_faults import ComponentFaults
from tests.simulation.consistency import MARK
from tests.simulation.node import Node


class Interference(ComponentFaults):
    """Each method is one scenario."""

    @step("node")
    def change_at_a_loss(self) -> None:
        """Put a node in standby as it starts a resource from a failover plan, while its CIB manager is too busy to
        record the start. The resource must stop there before it starts elsewhere.
        """
        holder = self._holder(self._address) or self._other()
        self._cluster.slow = 1.0
        self._power_off(holder)
        heir = self._begins_elsewhere(self._address, holder, 3.0)
        if heir is not None:
            self._note(f"{holder.name} was lost, and its heir {heir.name} goes to standby")
            self._cluster.judge.touch(heir.id)
            heir.processes["cib"].freeze(0.3)
            self._cluster.set_standby(heir, True)
        self._net.run(4.0)

    def _wait_for_the_loss(self, lost: Node, teller: Node) -> None:
        """Wait until another node's membership daemon reports the loss."""
        self._net.run_until(lambda: not self._is_with(teller, lost), 5.0)

    def _is_with(self, teller: Node, other: Node) -> bool:
        """Return whether `teller` has a running membership daemon that lists the other node."""
        ring = self._net.hosts[teller.id].node
        return teller.up and ring is not None and other.id in ring.members

    @step("node other resource")
    def change_during_a_decision(self) -> None:
        """Put a node in standby while the scheduler computes a start there. The result must be discarded, even if the
        CIB manager is slow to answer the next query.
        """
        dc, holder = self._dc(), self._holder(self._pick.choice("resource", self._resources)) or self._other()
        spared = self._other(holder)
        self._note(f"{holder.name} goes to standby, and during the decision {spared.name}")
        self._cluster.judge.touch(holder.id, spared.id)
        self._cluster.set_standby(holder, True, dc.id)
        self._net.run_until(lambda: self._decides(dc), 5.0)
        self._cluster.set_standby(spared, True, dc.id)
        manager = dc.processes["cib"]
        path = f"configuration/nodes/node[@id='{spared.id}']//nvpair[@value='on']"
        self._net.run_until(lambda: manager.core.document.find(path) is not None, 5.0)
        self._net.run(0.003)
        manager.freeze(0.1)
        self._net.run(0.01)
        self._cluster.judge.spared = spared
        self._net.run(4.0)
        self._cluster.judge.spared = None

    def _decides(self, dc: Node) -> bool:
        asked = dc.processes["schedulerd"].asked.values()  # type: ignore[attr-defined]
        return any(not question.get(envelope.UNHURRIED) for question in asked)

    @step("node other resource wait")
    def stop_at_a_start(self) -> None:
        """Shut a node down just as the DC orders a start there. The node must not start anything."""
        name = self._pick.choice("resource", (self._address, *self._resources))
        holder = self._holder(name) or self._other()
        heir = self._other(holder)
        self._note(f"{name} is to move from {holder.name} to {heir.name}, which is to stop")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(*self._net.members)
        for node in self._cluster.nodes.values():
            if node is not heir:
                self._cluster.set_standby(node, True)
        self._net.run_until(lambda: name not in holder.machine.active, 15.0)
        self._net.run(self._pick.uniform("wait", 0.0, 0.008))
        heir.stop()
        self._net.run(0.005)
        self._cluster.judge.spared = heir
        self._net.run(3.0)
        self._cluster.judge.spared = None

    @step("node other whole_node")
    def pause_at_a_start(self) -> None:
        """Pause the DC or its membership daemon as it orders a start. Meanwhile a user reverts the change, so the
        virtual IP must stay where it was.
        """
        dc = self._dc()
        holder = self._holder(self._address) or self._other(dc)
        others = [node for node in self._cluster.nodes.values() if node not in (holder, dc)]
        self._note(f"{holder.name} goes to standby, and {dc.name} pauses")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(*self._net.members)
        for node in (dc, holder):
            self._cluster.set_standby(node, True)
        orders, wanted = dc.processes["crmd"].core.te, f"{self._address}_start_0"
        self._net.run_until(lambda: any(action.key == wanted for action in orders.graph.pending()), 15.0)
        self._cluster.power.failing = 1.0
        (dc if self._pick.chance("whole_node", 0.3) else dc.processes["membership"]).freeze(5.0)
        if holder is not dc:
            self._cluster.set_standby(holder, False, holder.id)
            for node in others:
                self._cluster.set_standby(node, True, holder.id)
        self._net.run(10.0)
        self._cluster.power.failing = 0.0

    @step("node other")
    def loss_in_a_busy_cluster(self) -> None:
        """Lose the virtual IP's node while constant attribute changes prevent failover plans. The fence device hangs,
        and the DC learns late that the lost node is blocked.
        """
        holder, dc = self._holder(self._address) or self._other(), self._dc()
        teller = self._other(holder) if dc is holder else dc
        self._note(f"{holder.name} loses its power, and the device hangs")
        self._cluster.slow = 0.0
        self._cluster.power.hanging = 1.0

        def again() -> None:
            if self._is_with(teller, holder):
                self._cluster.set_attribute(teller, teller)
                self._net.at(0.05, again)

        again()
        self._net.run(0.2)
        self._power_off(holder)
        self._wait_for_the_loss(holder, teller)
        teller.processes["membership"].freeze(0.05)
        self._address_is_taken_over()
        self._cluster.power.hanging = 0.0

    @step("daemon freeze hit hit_dc node other slow wait")
    def loss_behind_a_slow_action(self) -> None:
        """Fail the virtual IP's node while the DC waits for an action on another node and no failover plan is valid. A
        second fault may follow while the DC computes new plans.
        """
        holder = self._holder(self._address) or self._other()
        busy = next((node for name in self._resources if (node := self._holder(name)) not in (None, holder)), None)
        if busy is None:
            return
        self._note(f"{busy.name} goes to standby slowly, and {holder.name} is hit meanwhile")
        self._cluster.slow = 1.0
        self._cluster.judge.touch(busy.id)
        self._cluster.set_standby(busy, True)
        self._net.run_until(lambda: bool(busy.machine.changing), 3.0)
        self._cluster.slow = self._pick.choice("slow", (0.0, 1.0))
        self._choose_hit(self._power_off, self._cut_off, self._freeze)(holder)
        self._wait_for_the_loss(holder, busy)
        self._net.run(self._pick.uniform("wait", 0.0, 0.2))
        fault = self._choose_hit(self._spare, self._kill_one, self._freeze)
        if fault != self._spare:
            dc, other = self._dc(), self._other(holder)
            fault(dc if self._pick.choice("hit_dc", (True, False)) else other)
        self._net.run(3.0)

    @step("isolate node resource wait")
    def loss_before_the_answer(self) -> None:
        """Report a fencing only after the node has returned, started a resource and perhaps been isolated again. That
        resource must keep running or wait for another fencing, which is refused.
        """
        lost, guarded = self._holder(self._uncovered()) or self._other(), self._all_uncovered()
        self._note(f"{lost.name} loses its power, and nobody says when it was fenced")
        self._cluster.slow = 0.0
        self._cluster.power.untold = []
        self._power_off(lost)
        self._net.run_until(lambda: any(name in lost.machine.active for name in guarded), 25.0)
        self._cluster.slow = 1.0
        self._cluster.power.failing = 1.0
        if self._pick.chance("isolate", 0.7):
            self._cut_off(lost)
            self._net.run(self._pick.uniform("wait", 1.0, 3.0))
        self._note("now the device says it")
        self._cluster.power.release_results()
        self._net.run(4.0)
        self._cluster.power.failing = 0.0

    @step("late node other resource")
    def fencing_by_a_user(self) -> None:
        """Fence a node manually and delay the result. The DC sees the loss first and must not fence it again."""
        victim = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        self._cluster.slow = 0.0
        self._cluster.judge.touch(victim.id)
        links = [node.processes["crmd"].fencer for node in self._cluster.nodes.values()]  # type: ignore[attr-defined]
        for link in links:
            link.late = self._pick.uniform("late", 0.0, 1.0)
        self._cluster.fence(victim, self._other(victim))
        self._is_fenced_once(victim)
        for link in links:
            link.late = 0.0

    @step("node")
    def return_before_the_next_try(self) -> None:
        """Hang the fence device, and bring the lost node back long before another node retries."""
        node, power = self._other(), self._cluster.power
        self._note(f"{node.name} loses its power, and the device hangs")
        power.hanging = 1.0
        self._power_off(node)
        self._net.run_until(lambda: any(op.pending for op in self._fencings()), 10.0)
        self._net.run(1.0)
        power.hanging = 0.0
        node.boot()
        self._net.run(90.0)
        if self._cluster.judge.fencings[node.name] > 0:
            self._cluster.violated(f"{node.name} is fenced, which was back for long")

    @step("node resource wait")
    def loss_of_the_fencing_node(self) -> None:
        """Lose the DC permanently while it fences another node. The rest continue if they have quorum."""
        self._cluster.power.delay = 2.0
        name, lost = self._lose_permanently()
        dc = self._dc()
        self._note(f"{dc.name} loses its power for good, too")
        self._cluster.power.wrecks.append(dc)
        self._power_off(dc)
        if 2 * (len(self._net.members) - 2) > len(self._net.members):
            self._expect(60.0, lambda: self._holder(name), f"{name} is not taken over from {lost.name}")

    @step("node other")
    def own_value(self) -> None:
        """Set an attribute of an isolated node both locally and from another node. The local value wins."""
        node = self._other()
        self._cluster.power.failing = 1.0
        self._cut_off(node)
        self._net.run(2.5)
        other = self._other(node)
        if self._net.cells[other.id] != self._net.cells[node.id]:  # the end of an earlier trouble heals everything
            self._cluster.set_attribute(other, node)
        self._cluster.set_attribute(node, node)
        own = str(self._cluster.changes)
        self._net.run(0.5)
        self._net.heal()

        def is_right() -> bool:
            if not node.up:
                return True  # the end of an earlier trouble has mended the device, and the value went with the node
            managers = [each.processes.get("attrd") for each in self._cluster.nodes.values()]
            tables = [manager.core.table.get(MARK) for manager in managers if manager is not None and manager.ready]
            return len(tables) == len(managers) and all(found and found.text(node.name) == own for found in tables)

        self._expect(20.0, is_right, f"what {node.name} has said of itself is not believed")
        self._cluster.power.failing = 0.0
