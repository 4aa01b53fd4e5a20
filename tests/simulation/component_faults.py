"""Faults of a single resource, agent, daemon or CIB copy. The rest is healthy, so recovery must be fast."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.cib.version import CibVersion
from hashell.stack.wire.stonithd.operation import FenceOp
from tests.simulation.choices import step
from tests.simulation.node import Node
from tests.simulation.scenario_steps import ScenarioSteps
from tests.simulation.script import DAEMONS


class ComponentFaults(ScenarioSteps):
    """Each method is one scenario."""

    @step("node resource")
    def dead_service(self) -> None:
        """Make a resource fail. Its monitor detects that, and it is restarted."""
        name = self._pick.choice("resource", self._resources)
        holder = self._holder(name) or self._other()
        self._note(f"{name} dies on {holder.name}")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(holder.id)
        holder.machine.ends(name)
        self._expect(20.0, lambda: self._holder(name), f"{name} does not run again")

    @step("node resource")
    def stop_of_a_busy_service(self) -> None:
        """Put a node in standby during a monitor that takes seconds."""
        holder = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        executor = holder.processes["lrmd"]
        self._cluster.slow = 1.0
        self._cluster.judge.touch(holder.id)
        self._net.run_until(lambda: any(name in self._resources for name in executor.runs.values()), 15.0)  # type: ignore[attr-defined]
        self._note(f"{holder.name} goes to standby")
        self._cluster.set_standby(holder, True)
        self._expect(60.0, lambda: not holder.machine.active, f"{holder.name} does not put down what runs there")

    @step("node")
    def refused_change(self) -> None:
        """Modify an element that does not exist, and expect a reply."""
        node = self._other()
        self._note(f"a change through {node.name} that has to fail")
        user = self._cluster.configure(node.id, "constraints", '<rsc_location id="no-such-thing" score="1"/>', 0)
        self._expect(10.0, lambda: user.answers, f"the user at {node.name} gets no answer")

    @step("node")
    def failing_start(self) -> None:
        """Lose the virtual IP's node, and make the first start on each other node fail."""
        holder = self._holder(self._address) or self._other()
        self._note(f"{holder.name} is lost, and {self._address} fails elsewhere")
        self._cluster.judge.touch(*self._net.members)
        for node in self._cluster.nodes.values():
            node.machine.broken[self._address, "start"] = 1
        self._power_off(holder)
        self._net.run(6.0)

    @step("node resource")
    def failing_stop(self) -> None:
        """Put a node in standby and make a stop fail. The node is fenced exactly once."""
        name = self._uncovered()
        holder = self._holder(name) or self._other()
        self._note(f"{name} cannot be stopped on {holder.name}, which goes to standby")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(holder.id)
        holder.machine.broken[name, "stop"] = 1
        self._cluster.set_standby(holder, True)
        self._expect(20.0, lambda: self._holder(name) not in (None, holder), f"{name} does not run elsewhere")
        self._is_fenced_once(holder)

    @step("busy daemon freeze node")
    def dead_daemon(self) -> None:
        """Kill a daemon while another is busy and fencing fails. The node must recover soon."""
        node = self._other()
        name = self._pick.draw("daemon", lambda random: random.choice(("membership", random.choice(DAEMONS))))
        busy = self._pick.choice("busy", DAEMONS)
        self._note(f"{name} of {node.name} dies, and {busy} is busy")
        node.processes[busy].freeze(self._pick.choice("freeze", (0.1, 2.0)))
        self._cluster.judge.touch(node.id)
        self._cluster.power.failing = 1.0
        node.kill(name)
        self._net.run(0.1)

        def serves() -> bool:
            return all(name in node.processes and node.processes[name].ready for name in DAEMONS)

        self._expect(20.0, serves, f"{node.name} does not serve again")
        self._cluster.power.failing = 0.0

    @step("node other resource wait")
    def dead_fencer(self) -> None:
        """Kill a fencer while a lost node is being fenced. Its resources must still fail over soon."""
        self._cluster.power.delay = 2.0
        name, lost = self._lose_permanently()
        self._die(self._other(lost), "stonithd")
        self._is_taken_over(name, lost)

    @step("fails node resource wait")
    def dead_controller(self) -> None:
        """Kill the DC's controller while a lost node is being fenced. The next DC must learn the result, which may be a
        failure.
        """
        in_vain = self._pick.chance("fails", 0.5)
        self._cluster.power.failing, self._cluster.power.delay = float(in_vain), 4.0
        name, lost = self._lose_permanently()
        self._die(self._dc(), "crmd")
        self._net.run_until(lambda: any(op.outcome for op in self._fencings()), 30.0)
        self._cluster.power.failing = self._cluster.power.delay = 0.0
        self._is_taken_over(name, lost)

    def _is_taken_over(self, name: str, lost: Node) -> None:
        self._expect(40.0, lambda: self._holder(name), f"{name} is not taken over from {lost.name}")

    def _lose_permanently(self) -> tuple[str, Node]:
        """Lose a node permanently, and wait until it is being fenced. Its resource must wait for that."""
        name = self._uncovered()
        lost = self._holder(name) or self._other()
        self._note(f"{lost.name} loses its power for good")
        self._cluster.slow = 0.0
        self._cluster.power.wrecks.append(lost)
        self._power_off(lost)
        self._net.run_until(lambda: any(op.pending for op in self._fencings()), 10.0)
        self._net.run(self._pick.uniform("wait", 0.0, 0.3))
        return name, lost

    def _fencings(self) -> Iterator[FenceOp]:
        """Yield the fencing operations that any fencer knows."""
        for node in self._cluster.nodes.values():
            fencer = node.processes.get("stonithd")
            yield from fencer.core.history.ops.values() if fencer is not None and fencer.ready else ()

    def _die(self, node: Node, daemon: str) -> None:
        self._note(f"{daemon} of {node.name} dies")
        self._cluster.judge.touch(node.id)
        node.kill(daemon)

    @step("node resource")
    def loss_at_a_start(self) -> None:
        """Lose a node during a start that takes seconds. The DC must not wait for the result."""
        name = self._uncovered()
        holder = self._holder(name) or self._other()
        self._note(f"{holder.name} goes to standby")
        self._cluster.judge.touch(holder.id)
        self._cluster.set_standby(holder, True)
        self._net.run_until(lambda: name not in holder.machine.active, 30.0)
        self._cluster.slow = 1.0
        heir = self._begins_elsewhere(name, holder, 10.0)
        self._cluster.slow = 0.0
        if heir is not None:
            self._note(f"{heir.name} loses its power at once")
            self._cluster.power.wrecks.append(heir)
            self._power_off(heir)
            if len(self._cluster.nodes) == 2:  # no third node could take over
                self._cluster.set_standby(holder, False, holder.id)
            self._expect(20.0, lambda: self._holder(name), f"{name} is not taken over from {heir.name}")

    @step("node")
    def loss_without_a_device(self) -> None:
        """Power off the virtual IP's node while the fence device fails. The lease suffices for failover."""
        holder = self._holder(self._address) or self._other()
        self._note(f"{holder.name} loses its power, and the device refuses")
        self._cluster.slow = 0.0
        self._cluster.power.failing = 1.0
        self._power_off(holder)
        self._address_is_taken_over()
        self._cluster.power.failing = 0.0

    def _address_is_taken_over(self) -> None:
        """Expect a prompt failover of the virtual IP if a lease covers it."""
        if self._address in self._cluster.judge.covered:
            self._expect(10.0, lambda: self._holder(self._address), f"{self._address} is not taken over")

    @step("node resource")
    def orderly_stop(self) -> None:
        """Shut a node down cleanly. It must not be fenced."""
        node = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        self._note(f"{node.name} is to stop")
        self._cluster.slow = 0.0
        self._cluster.judge.touch(node.id)
        self._cluster.judge.leaving = node
        node.stop()
        self._expect(30.0, lambda: not node.up, f"{node.name} does not stop")
        self._net.run(3.0)
        self._cluster.judge.leaving = None

    @step("moment node resource")
    def stop_that_loses_its_controller(self) -> None:
        """Kill a node's controller during shutdown. The node must still stop, with no resource active."""
        node = self._holder(self._pick.choice("resource", self._resources)) or self._other()
        self._cluster.judge.touch(*self._net.members)
        self._note(f"{node.name} stops")
        self._cluster.slow = 0.0
        node.stop()
        self._wait_a_moment()
        self._die(node, "crmd")
        self._expect(40.0, lambda: not node.up and not node.machine.active, f"{node.name} does not stop")

    @step("freeze_crmd kill_dc node resource wait")
    def stop_that_is_cut_short(self) -> None:
        """Isolate a node during its shutdown, and perhaps kill the DC that knew of it. Fencing fails, so its remaining
        resources must not start elsewhere.
        """
        node, dc = self._holder(self._uncovered()) or self._other(), self._dc()
        self._note(f"{node.name} is to stop, and is cut off")
        self._cluster.judge.touch(*self._net.members)
        self._cluster.slow = 1.0
        self._cluster.power.failing = 1.0
        node.stop()
        self._net.run(self._pick.uniform("wait", 0.02, 0.3))
        self._cut_off(node)
        self._maybe_freeze_controller(node)
        if self._pick.chance("kill_dc", 0.5):
            dc.kill("crmd")
        self._net.run(6.0)
        self._cluster.power.failing = 0.0

    @step("node seconds")
    def blocked_address(self) -> None:
        """Isolate a node whose virtual IP no lease covers, so that it cannot fail over. When the node returns, the
        address must transmit again at once, not only after its next monitor.
        """
        addresses = [name for node in self._cluster.nodes.values() for name in node.machine.filter.addresses]
        name = next((name for name in addresses if name not in self._cluster.judge.covered), self._address)
        holder = self._holder(name) or self._other()
        self._cluster.slow = 0.0
        self._cluster.power.failing = 1.0
        self._cut_off(holder)
        seconds = self._pick.uniform("seconds", 2.5, 6.0)
        holder.processes["crmd"].freeze(seconds)  # or it would stop what runs there without quorum
        self._net.run(seconds)
        self._net.heal()

        def is_reachable() -> bool:
            return any(node.machine.filter.speaks(name) for node in self._cluster.nodes.values())

        self._expect(5.0, is_reachable, f"{name} is not heard again")
        self._cluster.power.failing = 0.0

    @step("node other")
    def differing_copy(self) -> None:
        """Make a node's CIB miss a change. It must be synchronised from the other nodes."""
        node = self._other()
        manager = node.processes["cib"]
        old = manager.core.snapshot()
        self._cluster.change(self._other(node).id)
        self._net.run(1.0)
        self._note(f"the CIB of {node.name} has missed that")
        manager.core.document, manager.version = old, CibVersion.of(old)  # type: ignore[attr-defined]
        self._net.run(12.0)
        if len({other.processes["cib"].core.digest() for other in self._cluster.nodes.values()}) > 1:
            self._cluster.violated(f"the CIB of {node.name} stays another one")

    @step("node other")
    def end_of_leases(self) -> None:
        """Fail over the virtual IP of a blocked node that cannot be fenced. It must stay on the new node when leases
        are disabled and when the fence device recovers.
        """
        holder = self._holder(self._address) or self._other()
        self._cluster.slow = 0.0
        self._cluster.power.failing = 1.0
        self._cut_off(holder)
        heir = self._begins_elsewhere(self._address, holder, 10.0) or self._other(holder)
        self._net.run(2.0)
        for use in ("no", "auto"):
            self._note(f"fencing-lease={use}")
            self._cluster.set_option(heir.id, "fencing-lease", use)
            self._net.run(2.0)
            self._cluster.power.failing = 0.0
            self._net.run(4.0)
