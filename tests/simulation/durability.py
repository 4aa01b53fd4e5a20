"""Scenarios that try to lose an acknowledged commit or ticket. Each begins in a calm cluster; `ledger.py` judges."""

from __future__ import annotations

from tests.simulation.choices import step
from tests.simulation.disk import BROKEN, FULL
from tests.simulation.ledger import Write
from tests.simulation.node import Node
from tests.simulation.scenario_steps import ScenarioSteps

#: Long enough for an isolated node to elect itself DC and probe its resources.
_ISOLATION_SECONDS = 8.0


class DurabilityScenarios(ScenarioSteps):
    @step("node other wait")
    def revocation_during_isolation(self) -> None:
        """The majority revokes a ticket while a node that cannot be fenced counts more updates."""
        isolated, other = self._choose_nodes()
        self._await_acknowledgement(self._cluster.ledger.set_ticket(other, "T", granted="true"))
        self._cluster.power.failing = 1.0
        self._cut_off(isolated)
        self._net.run(self._pick.choice("wait", (0.0, 1.0, 4.0)))
        self._await_acknowledgement(self._cluster.ledger.set_ticket(other, "T", granted="false"))
        self._net.run(3.0)
        for _ in range(60):
            self._cluster.set_attribute(isolated, isolated)
            self._net.run(0.05)
        self._reunite()

    @step("node other")
    def reboots_beside_ticket_holder(self) -> None:
        """All nodes reboot except an isolated one, which alone has the ticket then."""
        self._reboot_all_but_one(revokes=False)

    @step("node other")
    def reboots_after_revocation(self) -> None:
        """All nodes that have revoked a ticket reboot, and then meet an isolated one that still has it."""
        self._reboot_all_but_one(revokes=True)

    def _reboot_all_but_one(self, *, revokes: bool) -> None:
        isolated, other = self._choose_nodes()
        self._await_acknowledgement(self._cluster.ledger.set_ticket(other, "T", granted="true"))
        self._cluster.power.failing = 1.0
        self._cut_off(isolated)
        self._net.run(4.0)
        if revokes:
            self._await_acknowledgement(self._cluster.ledger.set_ticket(other, "T", granted="false"))
        for node in self._cluster.nodes.values():
            if node is not isolated:
                self._power_off(node)
        self._reunite()

    @step("node other")
    def isolation_after_reboot(self) -> None:
        """A node boots without its network, so it has lost the tickets, and counts updates of its own."""
        isolated, other = self._choose_nodes()
        self._await_acknowledgement(self._cluster.ledger.set_ticket(other, "T", granted="true"))
        self._await_acknowledgement(self._cluster.ledger.commit(other))  # resets num_updates
        self._net.run(0.5)
        self._reboot_isolated(isolated)
        for _ in range(60):
            self._cluster.set_attribute(isolated, isolated)
            self._net.run(0.05)
        self._reunite()

    @step("node other")
    def edits_without_quorum(self) -> None:
        """An isolated node makes more commits than the quorate partition."""
        isolated, other = self._choose_nodes()
        self._reboot_isolated(isolated)
        self._await_acknowledgement(self._cluster.ledger.commit(other))
        edits = self._edit_repeatedly(isolated)
        self._reunite()
        copies = (other.processes["cib"].core.document, *isolated.machine.disk.discarded)
        if any(edit.rc == 0 and all(cib.find(edit.xpath) is None for cib in copies) for edit in edits):
            self._cluster.violated(f"{isolated.name} has not kept the configuration that lost the merge")

    @step("disk_seconds node other")
    def power_cut_with_slow_disks(self) -> None:
        """All nodes lose power at the moment of an acknowledgement."""
        node, _ = self._choose_nodes()
        for each in self._cluster.nodes.values():
            each.machine.disk.seconds = self._pick.uniform("disk_seconds", 0.5, 3.0)
        self._await_acknowledgement(self._cluster.ledger.commit(node))
        self._cut_all_power()

    @step("node other")
    def power_cut_with_full_disks(self) -> None:
        """No node can store a commit."""
        node, _ = self._choose_nodes()
        for each in self._cluster.nodes.values():
            each.machine.disk.error = FULL
        write = self._cluster.ledger.commit(node)
        self._expect(5.0, lambda: write.rc is not None, "a commit on full disks is not answered")
        self._cut_all_power()

    @step("node other")
    def edits_on_node_that_missed_a_write(self) -> None:
        """One disk fails to store a commit. After a power cut that node starts first, and is edited."""
        stale, other = self._choose_nodes()
        stale.machine.disk.error = BROKEN
        write = self._cluster.ledger.commit(other)
        self._expect(10.0, lambda: write.rc is not None, "a commit beside a broken disk is not answered")
        self._cut_all_power()
        stale.boot()
        self._net.run(2.0)
        self._edit_repeatedly(stale)

    @step("blackout cut disk_full disk_seconds node other through wait")
    def commits_across_changing_partitions(self) -> None:
        """Users commit on all nodes while the partitions change and disks misbehave."""
        self._choose_nodes()
        self._cluster.power.failing = 1.0
        for _ in range(4):
            disk = self._other().machine.disk
            disk.seconds = self._pick.choice("disk_seconds", (0.01, 0.3, 2.0))
            disk.error = FULL if self._pick.choice("disk_full", (False, False, True)) else ""
            self._cut_off(self._other(argument="cut"))
            for _ in range(3):
                self._cluster.ledger.commit(self._other(argument="through"))
                self._net.run(self._pick.choice("wait", (0.005, 0.3, 1.0, 2.5)))
        if self._pick.chance("blackout", 0.5):
            self._cut_all_power()

    def _choose_nodes(self) -> tuple[Node, Node]:
        self._cluster.judge.touch(*self._net.members)
        first = self._other()
        return first, self._other(first)

    def _await_acknowledgement(self, write: Write) -> None:
        self._expect(20.0, lambda: write.is_acknowledged, f"{write.xpath} is not acknowledged")

    def _reboot_isolated(self, node: Node) -> None:
        self._power_off(node)
        self._cut_off(node)
        self._net.run(6.0)
        node.boot()
        self._net.run(_ISOLATION_SECONDS)

    def _edit_repeatedly(self, node: Node) -> list[Write]:
        edits = [self._cluster.ledger.commit(node) for _ in range(3)]
        self._net.run(1.5)
        return edits

    def _cut_all_power(self) -> None:
        for node in self._cluster.nodes.values():
            self._power_off(node)
            node.machine.disk.repair()

    def _reunite(self) -> None:
        """Heal the network and check the writes."""
        self._net.heal()
        nodes = self._cluster.nodes
        for _ in range(120):
            for node in nodes.values():
                node.boot()
            self._net.run(1.0)
            if self._cluster.settled(list(nodes)):
                self._cluster.ledger.check(nodes[1])
                return
        self._cluster.violated(f"the nodes do not rejoin: {self._cluster.report()}")
