"""Scenarios that need two nodes, a voter or a remote node. Each begins in a calm cluster.

The expectations for two nodes and voters are those of docs/operate/quorum.md.
"""

from __future__ import annotations

from collections.abc import Callable

from tests.simulation.choices import step
from tests.simulation.node import Node
from tests.simulation.scenario_steps import ScenarioSteps
from tests.simulation.sites import JOB


class LayoutScenarios(ScenarioSteps):
    def _list_layout_scenarios(self) -> tuple[tuple[int, Callable[[], None]], ...]:
        """Return the scenarios that apply to this cluster, with their weights."""
        if self._cluster.remote:
            return (14, self.return_of_connection_host), (8, self.loss_of_connection_host), (6, self.loss_of_remote)
        if self._cluster.voters:
            return (5, self.loss_of_voter), (5, self.loss_of_voter_and_node), (5, self.commits_in_turn)
        if len(self._cluster.nodes) == 2:
            return (5, self.loss_of_peer), (5, self.return_of_one_node), (5, self.commits_on_both_sides)
        return ()

    # -- two nodes -------------------------------------------------------------------------------------------

    @step("node", nodes=2, voters=0)
    def loss_of_peer(self) -> None:
        """The survivor takes over, and stops nothing."""
        lost = self._other()
        self._note(f"{lost.name} loses its power, and its peer must be unaffected")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(lost.id)
        lost.power_off()
        self._expect(15.0, lambda: all(map(self._holder, self._resources)), f"{lost.name} is not taken over")
        self._is_fenced_once(lost)

    @step("node other", nodes=2, voters=0)
    def return_of_one_node(self) -> None:
        """After a power cut, `wait_for_all` keeps a single node from fencing and from starting resources."""
        node = self._other()
        self._note(f"both nodes lose power, and only {node.name} returns")
        peer = self._other(node)
        for each in (node, peer):
            self._power_off(each)
        node.boot()
        if self._net.run_until(lambda: bool(node.machine.active) or self._cluster.judge.fencings[peer.name] > 0, 15.0):
            self._cluster.violated(f"{node.name} acts before it has seen its peer")

    @step("node through", nodes=2, voters=0)
    def commits_on_both_sides(self) -> None:
        """Fencing fails, so both sides of a partition keep quorum. One or both accept a commit."""
        self._cluster.power.failing = 1.0
        self._cut_off(self._other())
        self._net.run(4.0)
        for _ in range(2):
            self._cluster.ledger.commit(self._other(argument="through"))
        self._net.run(2.0)

    # -- voters ----------------------------------------------------------------------------------------------

    @step("daemon freeze hit", voters=1)
    def loss_of_voter(self) -> None:
        """Losing the third vote has no effect, which the judge checks."""
        self._note("the voter is hit")
        for voter in self._cluster.voters.values():
            self._choose_hit(self._power_off, self._cut_off, self._freeze)(voter)
        self._net.run(6.0)

    @step("node other", nodes=2, voters=1)
    def loss_of_voter_and_node(self) -> None:
        """The remaining node has no quorum, so it starts nothing."""
        lost = self._other()
        machine = self._other(lost).machine
        self._note(f"the voter and {lost.name} lose power")
        before = set(machine.active)
        for node in (lost, *self._cluster.voters.values()):
            self._power_off(node)
        if self._net.run_until(lambda: not before.issuperset(machine.active), 10.0):
            self._cluster.violated("a resource is started without quorum")

    @step("commit node other", nodes=2, voters=1)
    def commits_in_turn(self) -> None:
        """Each node has quorum with the voter in turn, without meeting the other, and may accept a commit."""
        self._cluster.power.failing = 1.0
        first = self._other()
        for node in (first, self._other(first)):
            self._cut_off(self._other(node))
            self._net.run(5.0)
            if self._pick.chance("commit", 0.7):
                self._cluster.ledger.commit(node)
            self._net.run(1.0)

    # -- remote nodes ----------------------------------------------------------------------------------------

    def _find_connection_host(self) -> Node:
        return next(socket.node for socket in self._cluster.remote.sockets if socket.is_open)

    @step("freeze_crmd seconds shares_network", remote=True)
    def return_of_connection_host(self) -> None:
        """The connection host is cut off and returns unfenced, while or after another node reconnects."""
        host = self._find_connection_host()
        self._cluster.remote.shares_network = self._pick.chance("shares_network", 0.7)
        self._cluster.power.failing = 1.0
        self._cut_off(host)
        seconds = self._pick.uniform("seconds", 0.5, 8.0)
        if self._pick.chance("freeze_crmd", 0.5):
            host.processes["crmd"].freeze(seconds)
        self._net.run(seconds)
        self._net.heal()
        self._net.run(2.0)
        self._cluster.power.failing = 0.0
        self._net.run(4.0)

    @step("daemon freeze hit moment standby", remote=True)
    def loss_of_connection_host(self) -> None:
        """The connection host fails, perhaps while the connection migrates away from it."""
        host = self._find_connection_host()
        self._cluster.judge.touch(host.id)
        if self._pick.chance("standby", 0.5):
            self._note(f"{host.name} goes to standby")
            self._cluster.set_standby(host, True)
            self._wait_a_moment()
        fault = self._choose_hit(self._power_off, self._cut_off, self._kill_one, self._freeze)
        self._note(f"the connection host {host.name} is hit by {fault.__name__[1:]}")
        fault(host)
        self._net.run(5.0)

    @step(remote=True)
    def loss_of_remote(self) -> None:
        """The remote node loses power for good, and a cluster node takes over its job."""
        self._note("the remote node loses its power")
        self._cluster.slow = 0.0
        self._cluster.power.wrecks.append(self._cluster.remote)
        self._cluster.remote.power_off()
        self._expect(60.0, lambda: self._holder(JOB), f"{JOB} is not taken over")
