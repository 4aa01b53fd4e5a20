"""The fencing devices of a configuration, which of them are stopped on purpose, and whether fencing is on."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.grammar.cib import Cib, property_value
from hashell.grammar.stopped import is_stopped
from hashell.lightclass import dataclass
from hashell.model.durations import milliseconds
from hashell.model.fencehosts import parse_host_map
from hashell.model.parameters import agent_element, parameters
from hashell.model.values import is_true

_DELAYS = ("pcmk_delay_base", "pcmk_delay_max", "delay")
#: With these no node switches another one off.
_NO_SWITCH = ("fence_watchdog", "fence_lease", "fence_kdump", "fence_scsi", "fence_mpath")


@dataclass(frozen=True)
class ConfiguredDevice:
    id: str
    agent: str
    params: dict[str, str]
    stopped: bool  #: on purpose, so that it fences nobody


def is_fencing_on(cib: Cib) -> bool:
    """Whether lost nodes are to be fenced at all."""
    return is_true(property_value(cib, "stonith-enabled") or "true")


#: What is said where `fence_at_once`, and what helps.
RACE = (
    "no fencing device has a delay: two nodes that lose each other may switch each other off",
    "`resource param DEVICE set pcmk_delay_base 10s` lets the node survive that DEVICE is for",
)


def fence_at_once(cib: Cib) -> bool:
    """Whether devices are at work of which none waits: two nodes that lose each other then switch each other off."""
    devices = [device for device in configured_devices(cib) if not device.stopped and device.agent not in _NO_SWITCH]
    delays = [device.params.get(name, "") for device in devices for name in _DELAYS]
    delays.append(property_value(cib, "priority-fencing-delay") or "")
    spans = (span for delay in delays for span in parse_host_map(delay).values() or [delay])
    return is_fencing_on(cib) and bool(devices) and not any(map(milliseconds, spans))


def configured_devices(cib: Cib) -> Iterator[ConfiguredDevice]:
    """In the order of the configuration; what a device does not say itself is that of its template."""
    for element in cib.section("resources").iter("primitive"):
        agent = agent_element(element)
        if agent.get("class") == "stonith":
            stopped = is_stopped(cib, element)
            yield ConfiguredDevice(element.get("id", ""), agent.get("type", ""), parameters(element), stopped)
