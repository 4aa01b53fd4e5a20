"""The faults that combined runs add to the random ones, and the wait for an event to which a fault is timed."""

from __future__ import annotations

from collections.abc import Callable

from hashell.stack.crmd.transition.throttle import Mode
from tests.simulation.choices import Choices, step
from tests.simulation.cluster import Cluster, Event
from tests.simulation.fence_setups import FAVOURITE, Devices
from tests.simulation.node import Node
from tests.simulation.random_faults import RandomFaults
from tests.simulation.script import COMBINED, EVENTS
from tests.simulation.sites import ELECTING, GUEST, REDIS, REPLICATED
from tests.simulation.waivers import Check

_MAINTENANCE = "configuration//nvpair[starts-with(@name, 'maintenance') or @name='is-managed']"
_AROUND_THE_HOLD = (3.0, 4.5, 7.0)
_EVENT_SECONDS = {"missed_write": 110}  #: pgsql waits 100 s for a standby that has lost power
_JOB_LIMIT = 4
_RESTART_SECONDS = 30.0


class CombinedFaults(RandomFaults):
    def __init__(self, cluster: Cluster, resources: tuple[str, ...], choices: Choices, devices: Devices) -> None:
        super().__init__(cluster, resources, choices)
        self._devices = devices
        self.event: Event | None = None  #: the one that ended the last wait
        self.doomed: set[str] = set()  #: the resources that fail for ever
        self._is_loaded = False
        detection = round(2.2 * cluster.token_ms / 1000, 1)
        self.durations += (*_AROUND_THE_HOLD * 2, detection / 2, detection + 1, detection + 4)
        self._kinds = (
            *((weight, kind) for weight, kind in self._kinds if kind != self.changed_corosync_conf),
            (6, self.isolation),
            (3, self.dead_host),
            (2, self.killed_controller),
            (2, self.flapping),
            (4, self.crash_loop),
            (2, self.hung_disk),
            (5, self.failing_agent),
            (4, self.dead_resource),
            (3, self.bad_fence_device),
            (2, self.failed_restart),
            (2, self.restart_loop),
            (1, self.high_load),
        )
        if REPLICATED in resources:
            self._kinds += ((3, self.broken_replication), (1, self.enabled_unit))
        if cluster.settings.replication == REDIS:
            self._kinds += ((3, self.paused_replica),)
        if cluster.settings.replication == ELECTING:
            self._kinds += ((6, self.crashed_server), (4, self.full_data_disk), (3, self.blackout))
        if cluster.settings.libvirt:
            self._kinds += ((2, self.stalled_migration),)

    def list_kinds(self) -> dict[str, int]:
        """Return the weight of each fault that applies to this cluster. A later entry replaces an inherited one."""
        return {kind.__name__: weight for weight, kind in self._kinds}

    def end_passing_faults(self) -> None:
        """Clear all faults but those that last until a repair: dead hosts, hung disks, restart loops and load."""
        wrecks = list(self._devices.wrecks)
        self._end_passing_faults()
        self._devices.wrecks += wrecks
        self._cluster.repeat_missed_reloads()

    def _end_passing_faults(self) -> None:
        super()._end_passing_faults()
        for node in self._cluster.nodes.values():
            node.machine.replica.is_link_broken = node.machine.hypervisor.is_stalled = False
            node.machine.replica.is_paused = node.machine.replica.is_disk_full = False

    def _repair_device(self) -> None:
        self._devices.failing = self._devices.hanging = 0.0
        self._devices.is_lying = False

    def end(self) -> None:
        super().end()
        self._devices.repair()
        self._devices.unplugged.clear()
        self.doomed.clear()
        if self._is_loaded:
            self._set_load(Mode.NONE)

    def _list_actions(self, resource: str) -> tuple[str, ...]:
        return (*super()._list_actions(resource), *(("migrate_to", "migrate_from") if resource == GUEST else ()))

    def _hit_daemon(self, node: Node, daemon: str, text: str) -> None:
        """Allow the node to be fenced. Until then it keeps its resources, unless the daemon runs or guards them."""
        if daemon in ("lrmd", "membership"):
            self._hit(node, text)
            return
        self._note(text)
        self._cluster.judge.endanger(node.id)
        self._cluster.judge.waivers.grant(Check.NOT_FENCED, text, nodes=[node.name])

    def _repeat(self, times: int, seconds: float, action: Callable[[], None]) -> None:
        """Run the action now, and then at this interval, unless the faults end first."""
        ended = self._ended
        for index in range(times):
            self._net.at(index * seconds, lambda: action() if self._ended == ended else None)

    def _isolate(self, node: Node, seconds: float) -> None:
        self._cluster.judge.endanger(node.id)
        self._net.partition(tuple(n for n in self._net.members if n != node.id))
        ended = self._ended  # the end of the faults heals it, and a later partition must last
        self._net.at(seconds, lambda: self._net.heal() if self._ended == ended else None)

    @step("node", site=COMBINED)
    def killed_controller(self) -> None:
        if node := self._some_node():
            self._hit_daemon(node, "crmd", f"the controller of {node.name} is killed")
            node.kill("crmd")

    @step("node seconds", site=COMBINED)
    def isolation(self) -> None:
        if node := self._some_node():
            seconds = self._pick.choice("seconds", self.durations)
            self._note(f"{node.name} is cut off for {seconds}")
            self._isolate(node, seconds)

    @property
    def can_race(self) -> bool:
        """Whether the cluster is a calm pair, one of whose nodes is meant to win a fence race."""
        is_calm = not (self._cluster.judge.hit or self._cluster.judge.waivers.granted)
        return self._devices.has_favourite and set(self._net.members) == {1, 2} and is_calm

    @step(site=COMBINED)
    def fence_race(self) -> None:
        """Cut a pair apart until the devices have acted. Exactly one node must be fenced, and not the favourite."""
        if not self.can_race:
            return
        judge = self._cluster.judge
        self._note("the two nodes race to fence each other")
        judge.endanger(1, 2)
        judge.favourite = FAVOURITE
        self._net.partition()
        self._net.run_until(lambda: judge.fencings.total() > 0 and not self._devices.acting, 90 + self.durations[-1])
        judge.favourite = ""
        if judge.fencings[FAVOURITE] or not judge.fencings.total():
            self._cluster.violated(f"the fence race ends with these nodes fenced: {sorted(judge.fencings)}")
        self._net.heal()

    @step("gap hits node seconds", site=COMBINED)
    def flapping(self) -> None:
        if node := self._some_node():
            seconds = self._pick.choice("seconds", (0.5, 1.5, 3.0, self.durations[-2]))
            gap = self._pick.choice("gap", (0.5, 1.5, 9.0))
            self._note(f"{node.name} is cut off for {seconds}, again and again after {gap}")
            self._repeat(self._pick.choice("hits", (3, 8)), seconds + gap, lambda: self._isolate(node, seconds))

    @step("daemon gap hits node", site=COMBINED)
    def crash_loop(self) -> None:
        """Kill a daemon whenever it has run for `gap` seconds."""
        if node := self._some_node():
            daemon = self._pick.choice("daemon", ("crmd",) * 4 + tuple(node.processes))
            gap, hits = self._pick.choice("gap", (0.0, 0.3, 2.0)), self._pick.choice("hits", (3, 6, 10))
            self._hit(node, f"{daemon} of {node.name} crashes {hits} times")
            self._crash(node, daemon, gap, hits, self._ended)

    def _crash(self, node: Node, daemon: str, gap: float, hits: int, ended: int, former: object = None) -> None:
        process = node.processes.get(daemon)
        if ended != self._ended or not hits or not node.up:
            return
        if process is None or process is former:
            self._net.at(0.1, lambda: self._crash(node, daemon, gap, hits, ended, former))
            return
        self._net.at(gap if former else 0.0, lambda: node.kill(daemon) if ended == self._ended else None)
        self._net.at(gap + 0.01, lambda: self._crash(node, daemon, gap, hits - 1, ended, process))

    @step("node", site=COMBINED)
    def dead_host(self) -> None:
        """Cut a host's power for the rest of the round, and that of its management controller."""
        if node := self._some_node():
            self._hit(node, f"{node.name} loses its power for good")
            self._devices.wrecks.append(node)
            self._devices.unplugged.add(node.name)
            node.power_off()

    @step("node", site=COMBINED)
    def hung_disk(self) -> None:
        if (node := self._some_node()) and node.machine.disk.blocked is None:
            self._note(f"the disk of {node.name} hangs")
            node.machine.disk.blocked = []

    @step("node", site=COMBINED)
    def repaired_host(self) -> None:
        """Start a host that is off, even a dead one."""
        hosts = [host for host in self._cluster.hosts.values() if not host.up and self._devices.has_power(host.name)]
        if host := self._pick.node("node", hosts):
            self._devices.wrecks[:] = [wreck for wreck in self._devices.wrecks if wreck is not host]
            self._devices.unplugged.discard(host.name)
            host.boot()

    @step("node", site=COMBINED)
    def enabled_unit(self) -> None:
        """Repair a host, whose replica starts as a primary if it is outdated and no administrator is in charge."""
        cluster, settings = self._cluster, self._cluster.settings
        down = [node for node in cluster.nodes.values() if not node.up]
        self.repaired_host()
        replicas = [node.machine.replica for node in down if node.up and REPLICATED not in node.machine.active]
        copies = (node.machine.disk.document for node in cluster.nodes.values())
        is_resting = any(cib is not None and cib.xpath(_MAINTENANCE) for cib in copies)
        if is_resting or settings.replication or "meta.track-replicas" in dict(settings.options):
            return
        for replica in (each for each in replicas if not cluster.writer.is_current(each)):
            self._hit(replica.node, f"the replica on {replica.node.name} starts as a primary")
            replica.start_as_primary()
            if not self._net.run_until(lambda each=replica: not each.is_self_promoted, 60.0):
                replica.node.machine.ends(REPLICATED)  # before an administrator can declare it current

    @step("resource", site=COMBINED)
    def restart_loop(self) -> None:
        """Make a resource fail its monitors on every node, for the rest of the round."""
        name = self._pick.choice("resource", self._resources)
        self._note(f"{name} fails for ever")
        self.doomed.add(name)
        for node in self._cluster.nodes.values():
            node.machine.doomed = self.doomed

    @step("resource", site=COMBINED)
    def failed_restart(self) -> None:
        """Crash one instance of a resource, and wait until its next start there has failed."""
        name = self._pick.choice("resource", self._resources)
        if node := next((node for node in self._cluster.nodes.values() if name in node.machine.active), None):
            self._note(f"{name} dies on {node.name}, and its next start will fail")
            self._cluster.judge.record_failure(node, name, "monitor")
            node.machine.crash(name)
            node.machine.broken[name, "start"] = 1
            self._net.run_until(lambda: not node.machine.broken.get((name, "start")), _RESTART_SECONDS)

    @step(site=COMBINED)
    def high_load(self) -> None:
        """Have the controllers report a load that limits the number of actions, for the rest of the round."""
        self._note("all nodes have a high load")
        self._set_load(Mode.HIGH)

    def _set_load(self, mode: Mode) -> None:
        self._is_loaded = mode is not Mode.NONE
        for node in self._cluster.nodes.values():
            if (controller := node.processes.get("crmd")) and controller.ready:
                controller.take(lambda each=controller: each.perform(each.core.load(mode, _JOB_LIMIT, each.now())))

    @step("node", site=COMBINED)
    def broken_replication(self) -> None:
        """Cut a replica off from the others, while the cluster's network works."""
        if node := self._some_node():
            self._note(f"the replication link of {node.name} fails")
            node.machine.replica.is_link_broken = True

    @step("node", site=COMBINED, replication=REDIS)
    def paused_replica(self) -> None:
        """Keep a standby from applying writes, until its next stop or promotion."""
        replicas = (node.machine.replica for node in self._cluster.nodes.values())
        if node := self._pick.node("node", [each.node for each in replicas if each.is_running and not each.primary]):
            self._note(f"the replica on {node.name} is paused")
            node.machine.replica.is_paused = True

    @step("gap hits node", site=COMBINED, replication=ELECTING)
    def crashed_server(self) -> None:
        """Kill a database server, once or several times."""
        if node := self._some_node():
            hits, gap = self._pick.choice("hits", (1, 1, 2, 4)), self._pick.choice("gap", (0.3, 2.0, 9.0))
            self._note(f"the server on {node.name} crashes {hits} times")
            self._cluster.judge.record_failure(node, REPLICATED, "monitor")
            self._repeat(hits, gap, node.machine.replica.end_processes)

    @step("node", site=COMBINED, replication=ELECTING)
    def full_data_disk(self) -> None:
        """Fill the disk of a database. Its server ends with the next write, and does not start."""
        if node := self._some_node():
            self._note(f"the database's disk on {node.name} is full")
            self._cluster.judge.record_failure(node, REPLICATED, "monitor")
            node.machine.replica.is_disk_full = True

    @step(site=COMBINED, replication=ELECTING)
    def lying_fence_device(self) -> None:
        """Have the fence devices report success without acting, until the faults end."""
        self._note("the fence devices only pretend to act")
        self._devices.is_lying = True

    @step("gap", site=COMBINED, replication=ELECTING)
    def blackout(self) -> None:
        """Cut the power of all nodes. Each one starts `gap` seconds later, unless it is dead."""
        for node in self._cluster.nodes.values():
            self._hit(node, f"{node.name} loses its power")
            node.power_off()
            gap = self._pick.choice("gap", (1.0, 1.0, 5.0, 20.0, 60.0))
            if node not in self._devices.wrecks and self._devices.has_power(node.name):
                node.boot_later(gap)

    @step(site=COMBINED, libvirt=True)
    def stalled_migration(self) -> None:
        self._note("migrations make no progress")
        for node in self._cluster.nodes.values():
            node.machine.hypervisor.is_stalled = True

    @step("event seconds", site=COMBINED)
    def wait_for(self) -> None:
        """Wait until the event happens, but no longer than so many seconds."""
        name, events = self._pick.choice("event", EVENTS), self._cluster.events
        limit = self._pick.choice("seconds", (_EVENT_SECONDS.get(name, 20) + self.durations[-1],))
        events[:] = [event for event in events if event.time == self._net.now]  # The last step may have caused it.
        self.event = None

        def has_happened() -> bool:
            while events and self.event is None:
                self.event = event if (event := events.pop(0)).name == name else None
            return self.event is not None

        self._net.run_until(has_happened, limit)
        self._note(f"after {self.event}" if self.event else f"there was no {name}")
