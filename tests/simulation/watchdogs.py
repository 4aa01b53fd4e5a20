"""Clusters without a fence device: a watchdog resets each node that hangs or is without the majority.

It is fed by the rules of `hashell.stack.watchdog.feed_policy`, and `stonith-watchdog-timeout` is ten seconds.
"""

from __future__ import annotations

import re
from typing import Any

from hashell.model.operation.possibly_active import list_possibly_active
from hashell.stack.supervisor.state_machine import StopCheck
from hashell.stack.watchdog.feed_policy import FeedPolicy
from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.judge import Disruption
from tests.simulation.node import Node

SECONDS = 5
_REBOOT = 5.0
_ANSWER_SECONDS = {StopCheck.BEGIN: 10.0, StopCheck.DISARM: 60.0}
_UNMANAGED = (
    "configuration//nvpair[((@name='maintenance-mode' or @name='maintenance') and @value!='false')"
    " or (@name='is-managed' and @value!='true')]"
)
_FIRST_PAUSE, _LONGEST_PAUSE = 0.02, 1.0


class StopChecks:
    """Asks the fencer whether a stop may continue, as the pacemakerd service does."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._answered = 0.0

    def follow(self) -> None:
        node = self._node
        if check := node.supervisor.check:
            self._answered, supervisor = node.world.now, node.supervisor
            node.after(0.001, lambda: self._ask(supervisor, check, _FIRST_PAUSE))

    def _ask(self, supervisor: object, check: StopCheck, pause: float) -> None:
        node = self._node
        if not node.up or node.supervisor is not supervisor or node.supervisor.check is not check:
            return
        if node.world.now < node.frozen_until:
            self._answered = node.world.now
        elif (reason := self._find_obstacle(check)) == "":
            node.end_check(check, has_passed=True)
        elif reason is not None:
            self._answered = node.world.now
        elif node.world.now > self._answered + _ANSWER_SECONDS[check]:
            node.end_check(check, has_passed=check is StopCheck.BEGIN)
        node.after(pause, lambda: self._ask(supervisor, check, min(2 * pause, _LONGEST_PAUSE)))

    def _find_obstacle(self, check: StopCheck) -> str | None:
        node = self._node
        manager, fencer = (self._find_daemon(name) for name in ("cib", "stonithd"))
        states = manager.core.document.iterfind(f"status/node_state[@id='{node.id}']") if manager else None
        if states is not None and not any(map(list_possibly_active, states)):
            return ""
        if fencer is None:
            return None
        survey, withdrawal = fencer.survey_stop(is_complete=check is StopCheck.DISARM), fencer.core.withdrawal
        if check is StopCheck.BEGIN:
            return withdrawal.find_obstacle(survey)
        fencer.perform(withdrawal.withdraw(survey))
        return withdrawal.find_missing(survey)

    def _find_daemon(self, name: str) -> Any:
        process = self._node.processes.get(name)
        return process if process and process.ready and self._node.world.now >= process.frozen_until else None


class Watchdog:
    """The watchdog of one node. It is still fed for `lag` seconds after the last good check, as diskless sbd does."""

    def __init__(self, node: Node, lag: float) -> None:
        self._node, self._world, self._lag = node, node.world, lag
        self._keeper, self._booted = FeedPolicy(SECONDS), node.started
        self._boot_id = node.boot_id
        self._fed: float | None = None  # None while the device is disarmed
        self._stop_checks = StopChecks(node)
        self.armed_boot = -1.0  #: when the last boot began in which it was armed
        node.read_watchdog, node.on_state = self._read_timeout, self._follow_state
        self._turn()

    def _read_timeout(self) -> int:
        return SECONDS * 1000 if self._keeper.armed and self._node.started == self._booted else 0

    def _follow_state(self) -> None:
        if self._node.has_completed_stop:
            self._fed = None
            self._record_stop()
        self._stop_checks.follow()

    def _record_stop(self) -> None:
        """Record which nodes must meet again before they may rely on each other's watchdog."""
        node = self._node
        manager = node.processes.get("cib")
        is_maintenance = manager is not None and manager.ready and manager.core.document.xpath(_UNMANAGED)
        for peer in self._world.nodes.values():
            if peer is not node and node.has_left_resources:
                peer.unmet.add(node.id)
            if peer is not node and is_maintenance:
                node.unmet.add(peer.id)

    def _meet_peers(self) -> None:
        """Take over the doubts of the running fencers in the ring, and end those about their own nodes."""
        node, nodes = self._node, self._world.nodes
        if not node.ring_is_up or not any(peer.unmet for peer in nodes.values()):
            return
        members = [nodes[number] for number in self._world.net.node(node.id).members if number in nodes]
        met = [peer for peer in members if "stonithd" in peer.processes and not peer.has_completed_stop]
        if node in met:
            node.unmet = set().union(*(peer.unmet for peer in met)) - {peer.id for peer in met}

    def _turn(self) -> None:
        node, now = self._node, self._world.net.now
        controller = node.processes.get("crmd")
        # After any other end of the daemons, the device stays armed, also if they are started again.
        if not node.machine.has_power or node.boot_id != self._boot_id:
            self._keeper, self._fed, self._boot_id = FeedPolicy(SECONDS), None, node.boot_id
        elif node.started != self._booted:
            self._keeper, self._booted = FeedPolicy(SECONDS), node.started
        elif node.up and not node.has_completed_stop and now >= node.frozen_until:
            is_controlled = (controller is not None and controller.ready) or node.supervisor.check is StopCheck.DISARM
            well = (is_controlled and self._has_majority()) or (self._keeper.armed and node.informed.is_proved)
            if self._keeper.record_check(well=well, asked=node.monotonic, now=node.monotonic):
                self._fed = now
            if self._keeper.armed:
                self.armed_boot = node.started
            self._tell()
            self._meet_peers()
        if self._fed is not None and now >= self._fed + self._lag + SECONDS:
            self._world.note(f"the watchdog resets {node.name}")
            self._world.judge.touch(node.id, reason="its watchdog has reset it")
            self._world.judge.disruptions.append(Disruption("fence", "", node.name))
            node.power_off()
            node.boot_later(_REBOOT)
        self._world.at(self._keeper.check_interval, self._turn)

    def _has_majority(self) -> bool:
        ring = self._node.processes.get("membership")
        hears = ring is not None and self._world.net.now >= ring.frozen_until
        return hears and self._node.ring_is_up and self._world.net.node(self._node.id).quorate

    def _tell(self) -> None:
        """Report the watchdog's state to the node's daemons."""
        guarded = self._keeper.armed
        fencer, controller = (self._node.processes.get(name) for name in ("stonithd", "crmd"))
        if fencer is not None and fencer.ready:
            resets_in = self._read_timeout()
            core, now = fencer.core, fencer.now
            fencer.receive("watchdog", lambda: fencer.perform(core.watchdog(resets_in, now(), guarded=guarded)))
            votes = dict.fromkeys(map(str, self._world.hosts), 1)
            fencer.receive("watchdog", lambda: fencer.perform(core.withdrawal.set_votes(votes)))
        if controller is not None and controller.ready:
            core_, now_ = controller.core, controller.now
            controller.receive("watchdog", lambda: controller.perform(core_.watchdog(guarded, now_())))


class WatchdogScenario(ClusterScenario):
    """The same faults as with a fence device, without the scenarios that assume a fast device."""

    told = 0.0

    def __init__(
        self, seed: int, rounds: int = 4, *, token_ms: int = 0, lag: float = 0.0, verbose: bool = False
    ) -> None:
        super().__init__(seed, rounds, verbose=verbose)
        if token_ms:
            self.cluster.token_ms, self.stretch = token_ms, max(1.0, token_ms / 2000)
        self.watchdogs = [Watchdog(node, lag) for node in self.cluster.nodes.values()]

    def configuration(self) -> tuple[tuple[str, str], ...]:
        """Return the configuration with `stonith-watchdog-timeout` instead of the device."""
        end = "</cluster_property_set>"
        option = f'<nvpair id="options-resets" name="stonith-watchdog-timeout" value="10s"/>{end}'
        sections = [(name, text.replace(end, option)) for name, text in super().configuration()]
        return tuple((name, re.sub(r'<primitive id="power".*?</primitive>', "", text)) for name, text in sections)
