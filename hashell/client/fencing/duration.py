"""The longest time from the failure of a node to the end of its fencing (docs/internals/timing.md)."""

from __future__ import annotations

from collections import Counter

from hashell.client.fencing.devices import NodeFencing, fencing_of_nodes
from hashell.lightclass import dataclass
from hashell.model.options.self_fencing import parse_option
from hashell.model.query import CibQuery
from hashell.model.query.attributes import Attributes
from hashell.model.query.fencing import WATCHDOG_AGENT, find_fence_primitives, is_fencing_enabled
from hashell.model.timing import formulas
from hashell.model.timing.checks import NodeTiming
from hashell.model.timing.dropout_tolerance import read_hold_tolerance
from hashell.model.values.durations import interval_ms
from hashell.model.values.fence_parameters import delay_base_seconds


@dataclass(frozen=True)
class FencingDuration:
    """The parts of the time to fence a node that the CIB determines, in seconds."""

    tolerance: float  #: `dropout-tolerance`, if the DC may hold fencing
    delays: float  #: those that cluster options set
    devices: float  #: the delays and timeouts of all devices of the slowest node
    watchdog_option: str  #: the value of `stonith-watchdog-timeout`, if watchdog fencing is in use

    def compute_total(self, node: NodeTiming) -> float:
        """Return the longest time to fence a node, given the timeouts that are configured outside the CIB."""
        hold = 0.0 if node.two_node else formulas.compute_fencing_hold(node.ring, self.tolerance)
        attempt = self.delays + self.devices
        if self.watchdog_option:
            watchdog = node.sbd_watchdog or 0.0
            option = parse_option(self.watchdog_option, round(1000 * watchdog)) / 1000
            attempt += formulas.compute_self_fencing_wait(option, watchdog, node.ring.detection)
        return formulas.compute_fencing_time(node.ring, hold, attempt)


def read_fencing_duration(query: CibQuery) -> FencingDuration | None:
    """Return the fencing delays and timeouts of a CIB, or None if the cluster fences no node."""
    nodes = [node for node in fencing_of_nodes(query.root) if node.can_be_fenced()]
    if not nodes or not is_fencing_enabled(query):
        return None
    has_watchdog = any(node.watchdog for node in nodes)
    return FencingDuration(
        tolerance=read_hold_tolerance(query),
        delays=_read_option(query, "transition-delay") + _read_option(query, "priority-fencing-delay"),
        devices=max(_measure_devices(query, node) for node in nodes),
        watchdog_option=query.options().get("stonith-watchdog-timeout", "") if has_watchdog else "",
    )


def _measure_devices(query: CibQuery, node: NodeFencing) -> float:
    """Return the seconds for trying each fence device of a node once, if every one uses up its timeout."""
    parameters = {each.get("id"): query.parameters(each) for each in find_fence_primitives(query)}
    level_sizes = Counter(device.level for device in node.devices if device.level)
    # Without a topology, each further device waits for the requested delay again.
    total = 0.0 if level_sizes else max(0, len(node.devices) - 1) * _read_option(query, "priority-fencing-delay")
    for device in node.devices:
        if device.missing or device.agent == WATCHDOG_AGENT:
            continue
        params = parameters[device.id]
        is_reboot = query.option("stonith-action") == "reboot" and level_sizes[device.level] < 2
        timeout = _read_longest(params, "pcmk_reboot_timeout" if is_reboot else "pcmk_off_timeout")
        timeout = timeout or _read_option(query, "stonith-timeout")
        # The fencer runs `off` if the agent cannot reboot, which the CIB does not show.
        total += max(timeout, _read_longest(params, "pcmk_off_timeout"))
        total += _measure_delay(params, node.node)
    return total


def _measure_delay(params: Attributes, target: str) -> float:
    """Return the longest delay of a fence device: the fencer's, which `pcmk_delay_max` caps, and the agent's own."""
    base = max((delay_base_seconds(text, target) for text in params.possible("pcmk_delay_base")), default=0)
    return (_read_longest(params, "pcmk_delay_max") or base) + _read_longest(params, "delay")


def _read_longest(values: Attributes, name: str) -> float:
    return max(map(interval_ms, values.possible(name)), default=0) / 1000


def _read_option(query: CibQuery, name: str) -> float:
    return max(interval_ms(query.option(name)) / 1000, _read_longest(query.options(), name))
