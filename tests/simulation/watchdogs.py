"""Clusters without a fence device: a watchdog resets each node that hangs or is without the majority.

It is fed by the rules of `hashell.stack.watchdog.feed_policy`, and `stonith-watchdog-timeout` is ten seconds.
"""

from __future__ import annotations

import re

from hashell.stack.watchdog.feed_policy import FeedPolicy
from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.judge import Disruption
from tests.simulation.node import Node

SECONDS = 5
_REBOOT = 5.0


class Watchdog:
    """The watchdog of one node. It is still fed for `lag` seconds after the last good check, as diskless sbd does."""

    def __init__(self, node: Node, lag: float) -> None:
        self._node, self._world, self._lag = node, node.world, lag
        self._keeper, self._fed, self._booted = FeedPolicy(SECONDS), 0.0, node.started
        self.armed_boot = -1.0  #: when the last boot began in which it was armed
        node.read_watchdog = self._read_timeout
        self._turn()

    def _read_timeout(self) -> int:
        return SECONDS * 1000 if self._keeper.armed and self._node.started == self._booted else 0

    def _turn(self) -> None:
        node, now = self._node, self._world.net.now
        controller = node.processes.get("crmd")
        # After any other end of the daemons, the watchdog stays armed, because resources may still run.
        if not node.machine.has_power or node.has_completed_stop or node.started != self._booted:
            self._keeper, self._booted = FeedPolicy(SECONDS), node.started
        elif now >= node.frozen_until:
            well = controller is not None and controller.ready and self._has_majority()
            if self._keeper.record_check(well=well, asked=node.monotonic, now=node.monotonic):
                self._fed = now
            if self._keeper.armed:
                self.armed_boot = node.started
            self._tell()
        if self._keeper.armed and now >= self._fed + self._lag + SECONDS:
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
