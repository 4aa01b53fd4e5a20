"""Faults for simulated clusters. Each method injects one kind and tells the judge the affected nodes."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from tests.simulation.choices import Choices, step
from tests.simulation.cluster import SLOW, Cluster
from tests.simulation.disk import FULL
from tests.simulation.node import Node
from tests.simulation.script import COMBINED
from tests.simulation.sites import REPLICATED

_SHORT = (0.05, 0.2, 0.5, 1.0)
_LONG = (2.0, 8.0, 40.0)


class RandomFaults:
    """The `fault` steps of scripts, and their weights in generated runs."""

    def __init__(self, cluster: Cluster, resources: tuple[str, ...], choices: Choices) -> None:
        self._ended = 0  #: how often
        self._cluster, self._net, self._pick = cluster, cluster.net, choices
        self._resources = resources
        self.durations: tuple[float, ...] = _SHORT + _LONG  #: of the faults, in seconds
        self._kinds: tuple[tuple[int, Callable[[], None]], ...] = (
            (3, self.power_loss),
            (2, self.loss_of_the_dc),
            (2, self.boot),
            (4, self.cut),
            (2, self.inbound_loss),
            (1, self.bad_network),
            (4, self.frozen_node),
            (3, self.frozen_daemon),
            (5, self.killed_daemon),
            (2, self.orderly_stop),
            (2, self.dead_resource),
            (2, self.failing_agent),
            (1, self.bad_fence_device),
            (1, self.clock_jump),
            (1, self.changed_cib),
            (2, self.changed_attribute),
            (1, self.changed_corosync_conf),
        )
        if cluster.voters:
            self._kinds += ((5, self.voter_fault),)
        if cluster.voters and cluster.settings.is_combined:
            self._kinds += ((4, self.bridge), (4, self.full_disk))
        if cluster.remote:
            self._kinds += ((6, self.remote_fault),)

    def choose(self, generator: Random) -> str:
        """Return the name of a random fault."""
        weights = [weight for weight, _ in self._kinds]
        return generator.choices([kind.__name__ for _, kind in self._kinds], weights)[0]

    def end(self) -> None:
        """Clear all faults of the network, the fence device, the agents and the disks."""
        self._end_passing_faults()
        for node in self._cluster.nodes.values():
            node.machine.disk.repair()

    def _end_passing_faults(self) -> None:
        self._ended += 1
        self._repair_network()
        self._repair_device()
        self._cluster.slow = SLOW
        for node in self._cluster.nodes.values():
            node.machine.broken.clear()
            ring = node.processes.get("membership")
            if ring is not None and ring.ready:
                ring.refuse("")  # type: ignore[attr-defined]

    def _repair_network(self) -> None:
        self._net.heal()
        self._net.delay = (0.0002, 0.001)

    def _repair_device(self) -> None:
        self._cluster.power.repair()

    def _some_node(self, argument: str = "node", *, up: bool = True) -> Node | None:
        nodes = [node for node in self._cluster.nodes.values() if node.up is up]
        return self._pick.node(argument, nodes)

    def _note(self, text: str) -> None:
        self._cluster.note(f"TROUBLE {text}")

    def _hit(self, node: Node, text: str) -> None:
        """Log a fault for which a node may be fenced."""
        self._note(text)
        self._cluster.judge.touch(node.id, reason=text)

    def _hit_daemon(self, node: Node, daemon: str, text: str) -> None:
        """Log that a daemon is killed or frozen once."""
        self._hit(node, text)

    def _later(self, undo: Callable[[], None]) -> None:
        self._net.at(self._pick.choice("seconds", self.durations), undo)

    # -- nodes -----------------------------------------------------------------------------------------------

    @step("node")
    def power_loss(self) -> None:
        if node := self._some_node():
            self._hit(node, f"{node.name} loses its power")
            node.power_off()

    @step()
    def loss_of_the_dc(self) -> None:
        for core in self._cluster.controllers(self._cluster.up()):
            if core.ctx.is_dc:
                node = self._cluster.nodes[core.ctx.node_id]
                self._hit(node, f"{node.name}, the DC, loses its power")
                node.power_off()
                return

    @step("node")
    def boot(self) -> None:
        if node := self._some_node(up=False):
            node.boot()

    @step("node seconds")
    def frozen_node(self) -> None:
        if node := self._some_node():
            seconds = self._pick.choice("seconds", self.durations)
            self._hit(node, f"{node.name} is frozen for {seconds}")
            node.freeze(seconds)

    @step("node")
    def orderly_stop(self) -> None:
        if node := self._some_node():
            self._note(f"{node.name} is to stop")
            self._cluster.judge.allow_shutdown(node)
            node.stop()

    @step("node shift")
    def clock_jump(self) -> None:
        if node := self._some_node():
            node.machine.clock_shift = self._pick.choice("shift", (-3600.0, 0.0, 3600.0))
            self._note(f"time of day of {node.name} {node.machine.clock_shift:+.0f}")

    @step("seconds voter voter_hit", voters=1)
    def voter_fault(self) -> None:
        voter = self._pick.node("voter", list(self._cluster.voters.values()))
        fault = getattr(voter, self._pick.choice("voter_hit", ("power_off", "stop")))
        self._note(f"{fault.__name__} of the voter {voter.name}")
        self._cluster.judge.endanger(voter.id)
        fault()
        voter.boot_later(self._pick.choice("seconds", self.durations))

    @step("node", site=COMBINED)
    def full_disk(self) -> None:
        """Fill a node's disk, and commit a change that it can only keep in memory."""
        if node := self._some_node():
            self._note(f"the disk of {node.name} is full")
            node.machine.disk.error = FULL
            self._cluster.change(node.id)

    @step("node", site=COMBINED, voters=1)
    def bridge(self) -> None:
        """Reboot a node without its links to the other nodes, and later restart the voter, which reaches all.

        If nothing else has failed, a node must regain quorum before the links are repaired.
        """
        cluster, net, victim = self._cluster, self._net, self._some_node()
        if victim is None:
            return
        hosts, seconds = list(cluster.hosts.values()), 10 + 5 * cluster.token_ms / 1000
        is_calm = not cluster.judge.hit and all(host.up for host in hosts)
        self._note(f"{victim.name} reboots and reaches only the voter, which restarts")
        cluster.judge.touch(*net.members, reason="bridge")
        victim.power_off()
        victim.boot_later(seconds)
        for peer in cluster.nodes.keys() - {victim.id}:
            net.deaf[victim.id, peer] = net.deaf[peer, victim.id] = None
        net.run(2 * seconds)
        for voter in cluster.voters.values():
            voter.power_off()
            voter.boot_later(seconds)
        net.run(seconds + 1)
        has_quorum = net.run_until(
            lambda: any(node.ring_is_up and net.node(node.id).quorate for node in cluster.nodes.values()), 6 * seconds
        )
        if is_calm and not has_quorum and all(host.up for host in hosts):
            cluster.violated("no node has quorum, although the voter reaches all of them")
        net.heal()

    @step("remote_hit", remote=True)
    def remote_fault(self) -> None:
        remote = self._cluster.remote
        fault = getattr(remote, self._pick.choice("remote_hit", ("power_off", "restart_executor", "crash_job")))
        self._note(f"{fault.__name__} on {remote.name}")
        fault()

    # -- network ---------------------------------------------------------------------------------------------

    def _draw_side(self, generator: Random) -> str:
        names = [host.name for host in self._cluster.hosts.values()]
        generator.shuffle(names)
        return "+".join(sorted(names[: generator.randrange(1, len(names))]))

    @step("seconds side")
    def cut(self) -> None:
        names = self._pick.draw("side", self._draw_side).split("+")
        side = [n for n, host in self._cluster.hosts.items() if host.name in names]
        rest = [n for n in self._net.members if n not in side]
        cells = sorted((side, rest), key=len)
        self._note(f"cut into {cells}")
        self._cluster.judge.endanger(*cells[0], *(cells[1] if len(side) == len(rest) else ()))
        self._net.partition(*(tuple(cell) for cell in cells))
        self._later(self._net.heal)

    @step("link seconds")
    def inbound_loss(self) -> None:
        names = [host.name for host in self._cluster.hosts.values()]
        link = self._pick.draw("link", lambda random: ">".join(random.sample(names, 2)))
        source, target = (int(name[1:]) for name in link.split(">"))
        self._note(f"n{target} does not hear n{source}")
        self._cluster.judge.endanger(*self._net.members)
        self._net.deaf[source, target] = None
        self._later(self._net.heal)

    @step("delay loss seconds")
    def bad_network(self) -> None:
        self._net.loss = self._pick.choice("loss", (0.0, 0.02, 0.1, 0.3))
        self._net.delay = (0.0002, self._pick.choice("delay", (0.001, 0.02, 0.1)))
        self._note(f"network loses {self._net.loss} and takes {self._net.delay[1]} s")
        self._cluster.judge.endanger(*self._net.members)
        self._later(self._repair_network)

    # -- daemons ---------------------------------------------------------------------------------------------

    @step("daemon node seconds")
    def frozen_daemon(self) -> None:
        node = self._some_node()
        if node and node.processes:
            name = self._pick.choice("daemon", list(node.processes))
            seconds = self._pick.choice("seconds", self.durations)
            self._hit_daemon(node, name, f"{name} of {node.name} is frozen for {seconds}")
            if process := node.processes.get(name):
                process.freeze(seconds)

    @step("daemon node")
    def killed_daemon(self) -> None:
        node = self._some_node()
        if node and node.processes:
            name = self._pick.choice("daemon", list(node.processes))
            self._hit_daemon(node, name, f"{name} of {node.name} is killed")
            node.kill(name)

    # -- resources and devices -------------------------------------------------------------------------------

    @step("node resource")
    def dead_resource(self) -> None:
        node = self._some_node()
        if node and node.machine.active:
            name = self._pick.choice("resource", list(node.machine.active))
            if name not in node.machine.active:
                self._cluster.note(f"SCRIPT resource={name} does not apply now")
                return
            self._note(f"{name} dies on {node.name}")
            self._cluster.judge.record_failure(node, name, "monitor")
            node.machine.crash(name)

    @step("action node resource")
    def failing_agent(self) -> None:
        if node := self._some_node():
            name = self._pick.choice("resource", self._resources)
            action = self._pick.choice("action", self._list_actions(name))
            self._note(f"{action} of {name} will fail on {node.name}")
            node.machine.broken[name, action] = 1

    def _list_actions(self, resource: str) -> tuple[str, ...]:
        return ("start", "stop", "monitor", *(("promote", "demote") if resource == REPLICATED else ()))

    @step("failing hanging seconds")
    def bad_fence_device(self) -> None:
        power = self._cluster.power
        power.failing = self._pick.choice("failing", (0.5, 0.0, 0.9))
        power.hanging = self._pick.draw("hanging", lambda _: 0.0 if power.failing else 0.5)
        self._note(f"the fence device fails {power.failing} and hangs {power.hanging}")
        ended = self._ended
        # In a later round it would mend what a story has broken.
        self._later(lambda: self._repair_device() if self._ended == ended else None)

    # -- users -----------------------------------------------------------------------------------------------

    @step("node")
    def changed_cib(self) -> None:
        if node := self._some_node():
            self._cluster.change(node.id)

    @step("node through")
    def changed_attribute(self) -> None:
        node, other = self._some_node("through"), self._some_node()
        if node and other:
            self._cluster.set_attribute(node, other)

    @step("node token")
    def changed_corosync_conf(self) -> None:
        node = self._some_node()
        if node and node.ring_is_up:
            token = self._pick.choice("token", (300, 500, 1000))
            self._note(f"token: {token}, told through {node.name}")
            self._cluster.reload(node.id, token)
