"""Adds new fence devices to the fencing topology. The fencer uses no device outside a node's levels."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from lxml import etree

from hashell.client.fencing.devices import read_topology
from hashell.grammar.editable_cib import Cib
from hashell.model.query.fencing import SBD_AGENTS, WATCHDOG_AGENT, WATCHDOG_DEVICE, find_fence_devices
from hashell.stack.stonithd.device import Device, HostCheck

Levels = list[list[str]]


def plan_levels(cib: Cib, devices: Mapping[str, str], added: Collection[str]) -> dict[str, Levels]:
    """Return the new levels of the nodes whose devices are `added`. `devices` has the device of every node.

    A node without levels imitates a peer, as far as the peer's other devices can fence it. Otherwise, its device comes
    before the first level that waits for the node to reset itself.
    """
    topology, known = read_topology(cib), find_fence_devices(cib.query)
    resets = {WATCHDOG_DEVICE, *(each.id for each in known if each.agent in (WATCHDOG_AGENT, *SBD_AGENTS))}
    others = [Device(each.id, each.agent, each.params) for each in known]
    models = {name: [*topology.levels_for(name).values()] for name in devices}
    planned = {}
    for node, device in ((node, device) for node, device in devices.items() if device in added):
        usable = {each.id for each in others if each.host_check() != HostCheck.STATIC or each.names(node)}
        peer = node if models[node] else next((name for name in models if models[name]), node)
        levels = [[device if name == devices[peer] else name for name in level] for level in models[peer]]
        if peer != node:
            levels = [level for level in levels if {*level} <= {*usable, device, WATCHDOG_DEVICE}]
        if levels and not any(device in level for level in levels):
            levels.insert(next((at for at, level in enumerate(levels) if {*level} <= resets), len(levels)), [device])
        if levels != models[node]:
            planned[node] = levels
    return planned


def write_levels(cib: Cib, node: str, levels: Levels) -> None:
    """Replace the levels that name a node. They take precedence over those of a pattern or an attribute."""
    section = cib.section("fencing-topology")
    for level in [level for level in section if level.get("target") == node]:
        section.remove(level)
    for index, devices in enumerate(levels, 1):
        attributes = {"target": node, "index": str(index), "devices": ",".join(devices)}
        etree.SubElement(section, "fencing-level", attributes, id=cib.ids().new(f"fencing-{node}-{index}"))
