"""Builds the fencer's reply to a query for usable fence devices (docs/reference/ipc.md 3.5). No I/O."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence

from lxml import etree

from hashell.model.text.xml_format import replace_invalid_xml
from hashell.stack.stonithd.device import FENCING_ACTIONS, Device
from hashell.stack.wire.stonithd.messages import TYPE


def device_list(
    devices: Sequence[Device], action: str, target: str, permitted: Callable[[Device, str], bool]
) -> etree._Element:
    """Build the XML list of fence devices for the reply to a device query.

    If the query names no target node, the list includes each device's parameters. If it names a target, each action for
    which `permitted(device, action)` returns False is marked as disallowed. For a reboot, the `off` and `on` steps are
    checked separately too.
    """
    element = etree.Element("stonith_query_capable_device_cb")
    if target:
        element.set("st_target", target)
    element.set("st-available-devices", str(len(devices)))
    for device in devices:
        item = etree.SubElement(element, "st_device_id", id=device.id, namespace=TYPE, agent=device.agent)
        item.set("st_monitor_verified", str(int(device.verified)))
        item.set("st_device_support_flags", str(int(device.support)))
        if action in FENCING_ACTIONS:
            _action_details(item, device, device.effective_action(action), target)
            _mark(item, not target or permitted(device, action))
            if action == "reboot":
                for other in ("off", "on"):
                    child = etree.SubElement(item, "st_device_action", id=other)
                    _action_details(child, device, other, target)
                    _mark(child, not target or permitted(device, other))
        if not target:
            attributes = etree.SubElement(item, "attributes")
            for name, value in device.params.items():
                with contextlib.suppress(ValueError):  # skip names that are not valid XML attribute names
                    attributes.set(name, replace_invalid_xml(value))
    return element


def _mark(element: etree._Element, allowed: bool) -> None:
    if not allowed:
        element.set("st_action_disallowed", "true")


def _action_details(element: etree._Element, device: Device, action: str, target: str) -> None:
    timeout = device.timeout(action)
    if timeout is not None:
        element.set("st_action_timeout", str(timeout))
    base, largest = device.delays(action, target)
    if largest > base:
        element.set("st_delay_max", str(largest))
    if base:
        element.set("st_delay_base", str(base))
    if action == "on" and device.unfences:
        element.set("st_required", "1")
