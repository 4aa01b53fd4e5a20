"""Checks of fence devices, watchdog fencing and the fencing topology."""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.agent_metadata import AgentInfo
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckError, CheckWarning
from hashell.grammar.editable_cib import object_id
from hashell.grammar.syntax_tree import keyword_of
from hashell.model.diagnostics import Diagnostic
from hashell.model.options.self_fencing import read_watchdog_option_ms
from hashell.model.query.fencing import (
    WATCHDOG_DEVICE,
    FenceDevice,
    find_fence_devices,
    has_fencing_method,
    has_watchdog_fencing,
    is_fencing_enabled,
)
from hashell.model.text.node_names import suggest_node
from hashell.model.values.fence_parameters import parse_host_list, parse_host_map
from hashell.model.values.scalars import boolean, is_true

# The device address parameter, and the flag that uses the target's port name as the address instead.
_WHERE, _ITSELF = "ip", "port_as_ip"
# Parameters that list the nodes a device can fence.
_HOST_PARAMETERS = ("pcmk_host_list", "pcmk_host_map")


def check_device_addresses(config: Configuration, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about fence devices that have no network address, because they set neither `ip` nor `port_as_ip`.

    The general check for required parameters misses this, because fence agents declare both parameters as optional.
    """
    for device, info in _devices(config, elements):
        address = info.parameters.get(_WHERE)
        if address is None or address.required:
            continue  # missing required parameters are reported elsewhere
        if not device.params.keys() & {_WHERE, address.former} and not is_true(device.params.get(_ITSELF)):
            message = "the fencing resource has no ip parameter, so it cannot reach a device or fence any node"
            yield CheckWarning(owner=device.id, message=message, hint=f"add params {_WHERE}=…")


def check_target_spelling(config: Configuration, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about likely misspelt node names in the host lists of fence devices.

    An unknown name is reported if it resembles a node that no device covers. Others are accepted, because those nodes
    may be added later.
    """
    hosts = {device.id: _hosts(device) for device in find_fence_devices(config.query)}
    changed = [name for element in elements if hosts.get(name := object_id(element))]
    nodes = config.node_names() if changed else []
    known, named = {node.lower() for node in nodes}, {host.lower() for each in hosts.values() for host in each}
    left = [node for node in nodes if node.lower() not in named]
    for name in changed:
        for host in hosts[name]:
            if host.lower() not in known and (question := suggest_node(host, left)):
                yield CheckWarning(
                    owner=name,
                    message=f"the device's fencing target {host} is not a node of the cluster",
                    hint=question,
                )


def _hosts(device: FenceDevice) -> list[str]:
    return [
        *parse_host_list(device.params.get(_HOST_PARAMETERS[0], "")),
        *parse_host_map(device.params.get(_HOST_PARAMETERS[1], "")),
    ]


def _devices(config: Configuration, elements: list[Element]) -> Iterator[tuple[FenceDevice, AgentInfo]]:
    """Yield each fence device being validated with its agent's metadata, skipping unknown agents."""
    names = {object_id(element) for element in elements}
    for device in find_fence_devices(config.query):
        info = config.agents.info("stonith", "", device.agent) if device.id in names else None
        if info is not None:
            yield device, info


def check_watchdog_fencing(config: Configuration, elements: list[Element]) -> Iterator[Diagnostic]:
    """Report a problem if stonith-watchdog-timeout is set although the cluster has no watchdog.

    With this property set, Pacemaker shuts down on every node where sbd is not running. The problem is an error, or
    only a warning if the DC runs hashell.
    """
    sets = (each for each in elements if keyword_of(each) == "property")
    setting = next((each for each in sets if read_watchdog_option_ms(config.query.children(each, "nvpair"))), None)
    if setting is None or boolean(config.query.options().get("have-watchdog")) is not False:
        return
    if "hashell" in (config.query.options().get("dc-version") or ""):
        yield _warning(
            setting,
            "with stonith-watchdog-timeout each node needs a watchdog, and is reset when it loses quorum",
            "see `help Fencing`; a Pacemaker node without sbd would shut down immediately",
        )
    else:
        yield _error(
            setting,
            "stonith-watchdog-timeout would shut down Pacemaker on every node immediately, because sbd is not running",
            "start sbd on all nodes first",
        )


def check_topology(config: Configuration, element: Element) -> Iterator[Diagnostic]:
    """Warn about fencing levels that refer to unknown nodes or devices."""
    nodes = config.node_names()
    for level in element.findall("fencing-level"):
        target = level.get("target")
        if target is not None and target not in nodes:
            yield _warning(element, f"target {target} not a node")
        for device in level.get("devices", "").split(","):
            resource = config.find(device)
            if resource is None and device == WATCHDOG_DEVICE:
                if not has_watchdog_fencing(config.query):
                    yield _warning(element, f"device {device} does not exist", "set stonith-watchdog-timeout")
            elif resource is None:
                yield _warning(element, f"resource {device} does not exist")
            elif not config.query.is_fence_device(resource):
                yield _warning(element, f"{device} not a stonith resource")


def check_fencing_available(config: Configuration) -> Iterator[Diagnostic]:
    """Yield errors if fencing is enabled without a device, or disabled although a ticket constraint needs it."""
    fencing = is_fencing_enabled(config.query)
    if fencing and not has_fencing_method(config.query):
        yield CheckError(
            message="fencing is enabled (stonith-enabled) and there is no fencing device, so no resource "
            "would be started",
            hint="`help Fencing` explains how to define one or disable fencing",
        )
    if not fencing:
        for ticket in config.configuration.findall("constraints/rsc_ticket"):
            if ticket.get("loss-policy") == "fence":
                yield _error(
                    ticket,
                    "loss-policy=fence needs fencing, which is disabled",
                    "`configure property stonith-enabled=true`",
                )


def _error(element: Element, message: str, hint: str) -> CheckError:
    return CheckError(owner=object_id(element), message=message, hint=hint)


def _warning(element: Element, message: str, hint: str = "") -> CheckWarning:
    return CheckWarning(owner=object_id(element), message=message, hint=hint)
