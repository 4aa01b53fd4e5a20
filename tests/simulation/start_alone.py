"""Outages of a two-node cluster under each value of `start-alone`, with a replica counter on each node.

Besides the judge's rules, no run may have two binding records, or a `last-survivor` start behind the peer's counter.
After each outage, the node that boots must start or wait as its disk and the mode prescribe.
"""

from __future__ import annotations

from functools import partial

from hashell.model.cib.version import CibVersion
from hashell.model.events import EventId
from hashell.model.quorum.survivor_record import MAX_STARTS, Evidence, Mode, SurvivorRecord
from hashell.stack.effects import Effect, LogLine
from hashell.stack.membership.effects import QuorumChanged
from hashell.stack.membership.survivor import decode_record
from tests.simulation.cluster_scenario import PAIR, ClusterScenario
from tests.simulation.disk import BROKEN
from tests.simulation.network import converged
from tests.simulation.node import Node
from tests.simulation.sites import Site, pairs

SERVICE = "a"
DELAY = 5.0
_MONITOR = '<operations><op id="service-monitor" name="monitor" interval="10s"/></operations>'
_PRIMITIVE = f'<primitive id="{SERVICE}" class="ocf" provider="heartbeat" type="Dummy">{_MONITOR}</primitive>'
_SITE = Site(_PRIMITIVE, "", (SERVICE,), (), frozenset())
_START_LIMIT = DELAY + 2.0 + 30.0  # the fence device takes up to 2 s
_PAUSES = (0.01, 0.3, 2.0, 5.0, 9.0)
_WRITE_PERIOD = 0.25


def choose_mode(seed: int) -> Mode:
    """Return the mode of a seed. Three in five have `last-survivor`."""
    return {0: Mode.NEVER, 1: Mode.ANY_NODE}.get(seed % 5, Mode.LAST_SURVIVOR)


class OutageScenario(ClusterScenario):
    """A pair that `begin` starts once, and into which `run_faults` injects the faults of one seed."""

    def __init__(self, mode: Mode) -> None:
        super().__init__(1, drift=0.0, site=_SITE, layout=PAIR)
        self.mode = mode
        self.counters = dict.fromkeys(self.cluster.nodes, 0)
        self.automatic_starts = 0
        self._crash_at = ""  # the step of a record operation at which its node loses power next
        self.cluster.slow = 0.0
        self._forward, self.net.on_effect = self.net.on_effect, self._observe
        for node in self.cluster.nodes.values():
            node.machine.on_record_operation = partial(self._handle_record_operation, node)

    def configuration(self) -> tuple[tuple[str, str], ...]:
        options = pairs("alone", start_alone=self.mode, start_alone_delay=f"{DELAY:.0f}s")
        text = f'<crm_config><cluster_property_set id="options">{options}</cluster_property_set></crm_config>'
        return (*super().configuration(), ("crm_config", text))

    def run_faults(self, seed: int) -> None:
        self.cluster.seed = seed
        self.random.seed(seed)
        self.cluster.judge.touch(*self.cluster.nodes)
        self._write()
        if self.random.random() < 0.7:
            self._fail_over()
        for _ in range(self.random.choice((1, 1, 2))):
            for _ in range(self.random.choice((0, 3, 5, 7))):
                self._strike(self._choose_node())
                self.net.run(self.random.choice(_PAUSES))
            self._boot_one_after_outage()

    def read_record(self, node: Node) -> SurvivorRecord:
        """Return the record that the node would find on its disk at a start."""
        host = self.net.hosts[node.id]
        data = host.survivor_record
        return SurvivorRecord() if data is None else decode_record(data, node.id, (1, 2), host.ring_seq)

    # -- faults ----------------------------------------------------------------------------------------------

    def _choose_node(self) -> Node:
        return self.cluster.nodes[self.random.choice((1, 2))]

    def _find_peer(self, node: Node) -> Node:
        return self.cluster.nodes[3 - node.id]

    def _fail_over(self) -> None:
        """Stop one node or cut its power. Without any other fault, the survivor must record that."""
        lost = self._choose_node()
        survivor = self._find_peer(lost)
        self.cluster.power.wrecks.append(lost)
        self.random.choice((lost.power_off, lost.stop))()
        if not self.net.run_until(lambda: self.read_record(survivor).ran_last, 30.0):
            self.cluster.violated(f"{survivor.name} has no record of the end of {lost.name}")
        self.cluster.power.wrecks.clear()
        self.net.run(3.0)

    def _strike(self, node: Node) -> None:
        power, disk, pick = self.cluster.power, node.machine.disk, self.random.choice
        faults = {
            "power loss": node.power_off,
            "boot": lambda: [each.boot() for each in self.cluster.nodes.values()],
            "reset": lambda: (node.power_off(), node.boot()),
            "stop": node.stop,
            "daemon crash": lambda: node.kill(pick(("membership", "crmd", "stonithd"))),
            "cut": self.net.partition,
            "one-way cut": lambda: self.net.deaf.setdefault((node.id, 3 - node.id)),
            "heal": self.net.heal,
            "dead device": lambda: setattr(power, "failing", 1.0),
            "late fencing result": lambda: setattr(power, "untold", power.untold or []),
            "device repair": power.repair,
            "slow disk": lambda: setattr(disk, "seconds", pick((0.5, 3.0, 20.0))),
            "broken disk": lambda: setattr(disk, "error", BROKEN),
            "crash at a record operation": lambda: setattr(self, "_crash_at", pick(("requested", "stored"))),
        }
        name = pick([*faults, "boot", "boot", "power loss", "crash at a record operation"])
        self.cluster.note(f"{name}: {node.name}")
        faults[name]()

    def _boot_one_after_outage(self) -> None:
        cluster, self._crash_at = self.cluster, ""
        for node in cluster.nodes.values():
            node.power_off()
            node.machine.disk.repair()
        cluster.power.wrecks += cluster.nodes.values()
        self.net.run(2.5)  # a fence device completes the actions that it has begun
        cluster.power.repair()
        self.net.heal()
        node = self._choose_node()
        cluster.power.wrecks.append(self._find_peer(node))
        must_start = self._must_start(node)
        node.boot()
        has_started = self.net.run_until(lambda: SERVICE in node.machine.active, _START_LIMIT if must_start else 15.0)
        if has_started != must_start:
            cluster.violated(f"{node.name} {'waits' if must_start else 'starts'} with {self.read_record(node)}")
        cluster.power.wrecks.clear()
        self.net.run(1.0)

    def _must_start(self, node: Node) -> bool:
        """Return what the manual's table prescribes for a node whose peer is off."""
        record, version = self.read_record(node), CibVersion.of(node.machine.disk.document)
        is_outdated = record.evidence is Evidence.INVALID or version[:2] < (record.admin_epoch, record.epoch)
        if self.mode is Mode.NEVER or is_outdated or record.starts >= MAX_STARTS:
            return False
        return record.is_binding or self.mode is Mode.ANY_NODE

    # -- checks ----------------------------------------------------------------------------------------------

    def _handle_record_operation(self, node: Node, step: str) -> None:
        if all(self.read_record(each).is_binding for each in self.cluster.nodes.values()):
            self.cluster.violated("both nodes have a binding record")
        if step == self._crash_at:
            self._crash_at = ""
            self.cluster.at(0.0, node.power_off)

    def _is_quorate(self, node_id: int) -> bool:
        ring = self.net.hosts[node_id].node
        return ring is not None and ring.quorate

    def _write(self) -> None:
        """Count a write on the active node. Replication suspends writes while a lost peer may still have quorum."""
        for node in self.cluster.nodes.values():
            if SERVICE in node.machine.active and self._is_quorate(node.id):
                if converged(self.net, [1, 2]):
                    self.counters = dict.fromkeys(self.counters, self.counters[node.id] + 1)
                elif not self._is_quorate(3 - node.id):
                    self.counters[node.id] += 1
        self.cluster.at(_WRITE_PERIOD, self._write)

    def _observe(self, node_id: int, effect: Effect) -> None:
        if isinstance(effect, LogLine) and effect.event is not None and effect.event.id is EventId.STARTED_ALONE:
            self.automatic_starts += 1
            if self.mode is not Mode.ANY_NODE and self.counters[node_id] < self.counters[3 - node_id]:
                self.cluster.violated(f"n{node_id} starts alone behind its peer: {self.counters}")
        elif isinstance(effect, QuorumChanged) and effect.quorate and self._is_quorate(3 - node_id):
            self.counters[node_id] = max(self.counters.values())  # the replicas have met
        self._forward(node_id, effect)
