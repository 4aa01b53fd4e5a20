"""The fence devices of a configuration, and whether the cluster has any way to fence."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.options.self_fencing import parse_option, read_watchdog_option_ms
from hashell.model.values.fence_parameters import parse_host_list

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.query.cib_query import CibQuery

WATCHDOG_AGENT = "fence_watchdog"
#: The device that the fencer registers by itself when watchdog fencing is on.
WATCHDOG_DEVICE = "watchdog"
#: The agents that fence through an SBD disk, each with the parameter that names the disks.
SBD_AGENTS = MappingProxyType({"fence_sbd": "devices", "external/sbd": "sbd_device"})


@dataclass(frozen=True)
class FenceDevice:
    """A configured fence device with its effective parameters."""

    id: str
    agent: str
    params: dict[str, str]
    stopped: bool  #: disabled by `target-role`, so the fencer does not use it


def find_fence_primitives(query: CibQuery) -> list[_Element]:
    """Return the primitives that are fence devices, in document order."""
    return list(filter(query.is_fence_device, query.primitives()))


def find_fence_devices(query: CibQuery) -> list[FenceDevice]:
    """Return the fence devices in document order, including stopped ones."""
    return [
        FenceDevice(each.get("id", ""), query.agent(each).type, dict(query.parameters(each)), query.is_stopped(each))
        for each in find_fence_primitives(query)
    ]


def has_fence_device(query: CibQuery) -> bool:
    """Return whether any fence device is configured."""
    return any(map(query.is_fence_device, query.primitives()))


def is_fencing_enabled(query: CibQuery) -> bool:
    """Return whether the cluster fences lost nodes before it recovers their resources."""
    return query.is_enabled("stonith-enabled")


def has_watchdog_fencing(query: CibQuery) -> bool:
    """Return whether the cluster options rely on lost nodes being reset by their watchdogs."""
    return read_watchdog_option_ms(query.options().sources()) > 0


def relies_on_reset(query: CibQuery) -> bool:
    """Return whether a node can count as fenced without any confirmation, by its watchdog or through an SBD disk."""
    return has_watchdog_fencing(query) or any(device.agent in SBD_AGENTS for device in find_fence_devices(query))


def find_watchdog_targets(query: CibQuery) -> frozenset[str] | None:
    """Return the lower-case node names to which a fence_watchdog device limits watchdog fencing, or None for all."""
    devices = [device for device in find_fence_devices(query) if device.agent == WATCHDOG_AGENT]
    names = parse_host_list(devices[-1].params.get("pcmk_host_list", "")) if devices else []
    return frozenset(map(str.lower, names)) or None


def has_fencing_method(query: CibQuery) -> bool:
    """Return whether a fence device or watchdog fencing is configured."""
    return parse_option(query.option("stonith-watchdog-timeout")) > 0 or has_fence_device(query)
