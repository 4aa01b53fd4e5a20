"""Troubles that fall between a decision and what follows from it: a user changes his mind, a node stops or pauses, or a
fence device says late what it has done."""

from __future__ import annotations

from hashell.stack.wire.pacemaker import envelope
from tests.simulation.agreement import MARK
from tests.simulation.mishaps import Mishaps
from tests.simulation.node import Node


class Interference(Mishaps):
    """Each method is one story."""

    def change_at_a_loss(self) -> None:
        """The node that begins to start something by standing order is to be spared from now on, and its CIB manager is
        too busy to tell what was begun. It begins nowhere else before it was stopped there."""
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
        """Until the ring daemon of another node tells it."""
        self._net.run_until(lambda: not self._is_with(teller, lost), 5.0)

    def _is_with(self, teller: Node, other: Node) -> bool:
        """Whether its ring daemon, which other trouble may have ended, counts the other one."""
        ring = self._net.hosts[teller.id].node
        return teller.up and ring is not None and other.id in ring.members

    def change_during_a_decision(self) -> None:
        """A node is to be spared while the DC has it computed what to start there. Whatever comes of that is void, also
        when the CIB manager needs a moment for the next question."""
        dc, holder = self._dc(), self._holder(self._pick.choice(self._resources)) or self._other()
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

    def stop_at_a_start(self) -> None:
        """A node is to stop just as the DC has it start something. It begins nothing any more."""
        name = self._pick.choice((self._address, *self._resources))
        holder = self._holder(name) or self._other()
        heir = self._other(holder)
        self._note(f"{name} is to move from {holder.name} to {heir.name}, which is to stop")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(*self._net.members)
        for node in self._cluster.nodes.values():
            if node is not heir:
                self._cluster.set_standby(node, True)
        self._net.run_until(lambda: name not in holder.machine.active, 15.0)
        self._net.run(self._pick.random() * 0.008)
        heir.stop()
        self._net.run(0.005)
        self._cluster.judge.spared = heir
        self._net.run(3.0)
        self._cluster.judge.spared = None

    def pause_at_a_start(self) -> None:
        """The DC, or only its ring daemon, does not run for a while just as it orders a start. Meanwhile a user changes
        his mind: the address is to stay where it was."""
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
        (dc if self._pick.random() < 0.3 else dc.processes["membership"]).freeze(5.0)
        if holder is not dc:
            self._cluster.set_standby(holder, False, holder.id)
            for node in others:
                self._cluster.set_standby(node, True, holder.id)
        self._net.run(10.0)
        self._cluster.power.failing = 0.0

    def loss_in_a_busy_cluster(self) -> None:
        """Attributes change all the time, so that there are no standing orders. The node with the address is lost, the
        device hangs, and the DC's ring daemon says only after a moment that the lost one is silent."""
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

    def loss_behind_a_slow_action(self) -> None:
        """The node with the address is hit while the DC waits for another one, and no standing orders hold. As the
        DC makes others, something more may happen."""
        holder = self._holder(self._address) or self._other()
        busy = next((node for name in self._resources if (node := self._holder(name)) not in (None, holder)), None)
        if busy is None:
            return
        self._note(f"{busy.name} goes to standby slowly, and {holder.name} is hit meanwhile")
        self._cluster.slow = 1.0
        self._cluster.judge.touch(busy.id)
        self._cluster.set_standby(busy, True)
        self._net.run_until(lambda: bool(busy.machine.changing), 3.0)
        self._cluster.slow = self._pick.choice((0.0, 1.0))
        self._pick.choice((self._power_off, self._cut_off, self._freeze))(holder)
        self._wait_for_the_loss(holder, busy)
        self._net.run(self._pick.uniform(0.0, 0.2))
        if blow := self._pick.choice((None, self._kill_one, self._freeze)):
            blow(self._pick.choice((self._dc(), self._other(holder))))
        self._net.run(3.0)

    def loss_before_the_answer(self) -> None:
        """The device says that it has fenced a node when that is back, has started something and perhaps is cut off
        once more. What runs there now goes on, or has to wait for another fencing, which is refused."""
        lost, guarded = self._holder(self._uncovered()) or self._other(), self._all_uncovered()
        self._note(f"{lost.name} loses its power, and nobody says when it was fenced")
        self._cluster.slow = 0.0
        self._cluster.power.untold = []
        self._power_off(lost)
        self._net.run_until(lambda: any(name in lost.machine.active for name in guarded), 25.0)
        self._cluster.slow = 1.0
        self._cluster.power.failing = 1.0
        if self._pick.random() < 0.7:
            self._cut_off(lost)
            self._net.run(self._pick.uniform(1.0, 3.0))
        self._note("now the device says it")
        self._cluster.power.tell()
        self._net.run(4.0)
        self._cluster.power.failing = 0.0

    def fencing_by_a_user(self) -> None:
        """A user has a node fenced, and the controllers read late that it has succeeded. The DC misses the node
        meanwhile, and must not have that done once more."""
        victim = self._holder(self._pick.choice(self._resources)) or self._other()
        self._cluster.slow = 0.0
        self._cluster.judge.touch(victim.id)
        links = [node.processes["crmd"].fencer for node in self._cluster.nodes.values()]  # type: ignore[attr-defined]
        for link in links:
            link.late = self._pick.uniform(0.0, 1.0)
        self._cluster.fence(victim, self._other(victim))
        self._is_fenced_once(victim)
        for link in links:
            link.late = 0.0

    def return_before_the_next_try(self) -> None:
        """The fence device hangs, and the lost node is back long before another one is told to try it."""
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

    def loss_of_the_fencing_node(self) -> None:
        """While the DC has a lost node fenced, it is lost as well, both for good. If enough are left, they go on."""
        self._cluster.power.delay = 2.0
        name, lost = self._lose_for_good()
        dc = self._dc()
        self._note(f"{dc.name} loses its power for good, too")
        self._cluster.power.wrecks.append(dc)
        self._power_off(dc)
        if 2 * (len(self._net.members) - 2) > len(self._net.members):
            self._expect(60.0, lambda: self._holder(name), f"{name} is not taken over from {lost.name}")

    def own_value(self) -> None:
        """A node that is cut off sets one of its attributes, and somebody else sets the same one. The node is right."""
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
