"""Extracts this node's fence devices, the fencing levels, and node attributes and ids from a CIB. No I/O."""

from __future__ import annotations

import re
from copy import deepcopy
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.fencing_lease_policy.overrides import Overrides
from hashell.model.fencing_lease_policy.unsafe_states import uses_unfencing
from hashell.model.options.self_fencing import read_watchdog_option_ms
from hashell.model.query import CibQuery
from hashell.model.query.fencing import (
    SBD_AGENTS,
    find_fence_primitives,
    find_watchdog_targets,
    has_fence_device,
    has_watchdog_fencing,
)
from hashell.model.timing.dropout_tolerance import fences_before_recovery, has_fabric_fencing
from hashell.model.values.dates import from_epoch
from hashell.model.values.scalars import integer, is_true
from hashell.model.values.scores import score
from hashell.stack.stonithd.agent_arguments import agent_action
from hashell.stack.stonithd.device_placement import device_id, find_allowed_node, locate_devices
from hashell.stack.stonithd.device_registry import DeviceSpec
from hashell.stack.stonithd.self_fencing import AGENT
from hashell.stack.stonithd.topology import LevelKey, read_level

if TYPE_CHECKING:
    from hashell.stack.pengine import Resource, WorkingSet

_RELEVANT = re.compile(
    r"/cib/configuration/(resources|constraints|rsc_defaults|nodes|fencing-topology|tags|crm_config)\b"
)
_WHOLE = ("/cib", "/cib/configuration")


@dataclass
class FencingConfiguration:
    """The fence devices, topology levels and watchdog options that one node's fencer reads from the CIB.

    `stay_off` names the devices that power a node off when asked to reboot it, including devices that this node may not
    use. Node names are lower-cased in all fields except `levels` and `nodeids`.
    """

    devices: list[DeviceSpec] = field(default_factory=list)
    stay_off: frozenset[str] = frozenset()
    uses_unfencing: bool = False  # whichever node may use the device
    levels: list[tuple[LevelKey, int, list[str]]] = field(default_factory=list)
    attributes: dict[str, dict[str, str]] = field(default_factory=dict)
    nodeids: dict[str, str] = field(default_factory=dict)
    waiting_ms: int = 0  # time to wait for watchdog self-fencing
    have_watchdog: bool = False
    has_sbd_disk: bool = False  # a fence device writes to one, whichever node may use it
    self_fencing: frozenset[str] | None = None  # nodes that self-fence; None for all
    allows_power_watch: bool = False  # a silent node that is off may be excluded ahead of the token timeout


def concerns_fencing(notification: etree._Element) -> bool:
    """Return whether a CIB change notification may affect the fencing configuration."""
    for change in notification.iter("change"):
        path = change.get("path") or ""
        if change.get("operation") == "move":
            continue
        if _RELEVANT.match(path):
            return True
        if path in _WHOLE and change.get("operation") in ("create", "delete", "replace"):
            return True
    return False


def list_returned_remotes(notification: etree._Element) -> list[str]:
    """Return the remote nodes that come online with a CIB change. No membership change shows that to a fencer."""
    returned = []
    for change in notification.iter("change"):
        state = change.find("change-result/node_state")
        if state is None or change.find("change-list/change-attr[@name='in_ccm']") is None:
            continue
        since = state.get("in_ccm", "")
        if is_true(state.get("remote_node", "")) and (is_true(since) or integer(since, 0) > 0):
            returned.append(state.get("id", ""))
    return returned


def read_configuration(cib: etree._Element, local: str, wall: float) -> FencingConfiguration:
    """Read one node's fencing configuration from the CIB, without modifying the CIB.

    Rules are evaluated at the time `wall`, in epoch seconds.
    """
    copy = deepcopy(cib)
    status = copy.find("status")
    if status is not None:
        status.clear()
    found = FencingConfiguration(uses_unfencing=uses_unfencing(copy))
    query = CibQuery(copy, from_epoch(int(wall)))
    _read_nodes(query, found)
    _read_self_fencing(query, found)
    for element in copy.iterfind("configuration/fencing-topology/fencing-level"):
        if (level := read_level(element)) is not None:
            found.levels.append(level)
    if has_fence_device(query):
        found.allows_power_watch = not found.has_sbd_disk and _allows_power_watch(query)
        _read_devices(copy, local, wall, found)
    return found


def _read_nodes(query: CibQuery, found: FencingConfiguration) -> None:
    for node in query.root.iterfind("configuration/nodes/node"):
        name = node.get("uname")
        if not name:
            continue
        found.nodeids[name] = node.get("id") or ""
        found.attributes[name.lower()] = dict(query.attributes(node, "instance_attributes"))


def _read_self_fencing(query: CibQuery, found: FencingConfiguration) -> None:
    found.waiting_ms = read_watchdog_option_ms(query.options().sources())
    found.have_watchdog = query.options().flag("have-watchdog")
    found.has_sbd_disk = any(query.agent(device).type in SBD_AGENTS for device in find_fence_primitives(query))
    found.self_fencing = find_watchdog_targets(query)


def _allows_power_watch(query: CibQuery) -> bool:
    """Return whether every recovery waits for a power fencing, so that a node may be excluded at any time.

    A node that is excluded early may believe for long that it has quorum, so nothing may rely on that time.
    """
    has_sbd = any(map(is_true, query.options().possible("have-watchdog")))
    if has_sbd or has_watchdog_fencing(query) or has_fabric_fencing(query) or not fences_before_recovery(query):
        return False
    overrides = Overrides(query.root)
    services = (resource for resource in query.primitives() if not query.is_fence_device(resource))
    return all(overrides.requires(resource) <= {"fencing"} for resource in services)


def _read_devices(cib: etree._Element, local: str, wall: float, found: FencingConfiguration) -> None:
    from hashell.stack.pengine import parameters

    ws, leaves = locate_devices(cib, wall)
    specs = [_device(ws, leaf, local) for leaf in leaves]
    found.devices = list({s.id: s for s in reversed(specs) if s is not None and s.agent != AGENT}.values())
    found.devices.reverse()
    found.stay_off = frozenset(
        device_id(leaf)
        for leaf in leaves
        if any(agent_action(parameters(ws, leaf, node), "reboot") == "off" for node in ws.nodes)
    )


def _device(ws: WorkingSet, rsc: Resource, local: str) -> DeviceSpec | None:
    """Return a fence device's agent and parameters for the local node, or None if the node may not use it."""
    if (node := find_allowed_node(rsc, local)) is None:
        return None
    from hashell.stack.pengine import parameters

    params = dict(parameters(ws, rsc, node))
    agent = rsc.xml.get("type") or ""
    unfences = rsc.meta.get("provides", "").lower() == "unfencing"
    return DeviceSpec(device_id(rsc), agent, params, score(rsc.meta.get("priority")), unfences) if agent else None
