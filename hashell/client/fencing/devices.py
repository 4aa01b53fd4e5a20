"""Fencing coverage according to the CIB: each node's devices, their topology levels and their monitor results."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from lxml.etree import _Element as Element

from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass
from hashell.model.agent_metadata import AgentMetadata
from hashell.model.cib.node_kinds import NodeKind
from hashell.model.fence_device_kinds import DeviceKind
from hashell.model.query import CibQuery
from hashell.model.query.fencing import (
    WATCHDOG_AGENT,
    WATCHDOG_DEVICE,
    find_fence_devices,
    find_fence_primitives,
    find_watchdog_targets,
    has_watchdog_fencing,
)
from hashell.model.release import HASHELL_MARKER
from hashell.model.result_codes import ExecStatus
from hashell.model.values.scalars import boolean, integer_of
from hashell.stack.stonithd.device import Device, HostCheck
from hashell.stack.stonithd.topology import Topology, list_power_levels, read_level


@dataclass(frozen=True)
class FenceDevice:
    """A fence device that is configured to fence a particular node.

    `level` is the device's level in that node's fencing topology, or 0 if there is no topology. `named` is true if the
    device's configuration lists the node, and false if the device reports its targets only at run time.
    """

    id: str
    agent: str
    level: int = 0
    named: bool = True
    missing: bool = False  #: a level names it, and it does not exist (no agent) or does not cover the node


@dataclass(frozen=True)
class NodeFencing:
    """The ways to fence one node.

    inside: the container resource of a guest or bundle node. Stopping it fences the node, so no device is needed.
    """

    node: str
    devices: tuple[FenceDevice, ...] = ()
    inside: str = ""
    watchdog: bool = False  #: watchdog fencing covers the node; the fencer falls back on it after all levels

    @property
    def is_safe(self) -> bool:
        return bool(self.inside) or self.can_be_fenced()

    def can_be_fenced(self, without: Collection[FenceDevice] = ()) -> bool:
        """Return whether the node can still be fenced if the given devices are unavailable.

        A fencing topology level works only if all of its devices do.
        """
        if self.watchdog:
            return True
        useless = [device for device in self.devices if device.missing or device in without]
        spoilt = {device.level for device in useless}
        return any(device.level not in spoilt if device.level else device not in useless for device in self.devices)


@dataclass(frozen=True)
class DeviceResult:
    """The latest start or monitor result of a fence device."""

    good: bool
    since: int  #: epoch seconds
    node: str


def fencing_of_nodes(root: Element, *, switched_off: bool = False) -> list[NodeFencing]:
    """Return the ways in which each node in a CIB can be fenced.

    Fence devices that are configured as stopped are included only if `switched_off` is true.
    """
    cib = Cib(root)
    devices = {device.id: device for device in _devices(cib, switched_off=switched_off)}
    topology = read_topology(cib)
    has_watchdog, targets = has_watchdog_fencing(cib.query), find_watchdog_targets(cib.query)
    covers_remotes = HASHELL_MARKER not in cib.query.option("dc-version")  # hashell never assumes that they reset
    found = []
    for name in cib.node_names():
        remote = cib.remote_node(name)
        if remote is not None and remote.kind is not NodeKind.REMOTE:
            found.append(NodeFencing(name, inside=remote.resource))
        else:
            watchdog = has_watchdog and (targets is None or name.lower() in targets)
            watchdog &= remote is None or covers_remotes
            own = _devices_for_node(name, devices, topology.levels_for(name), watchdog=watchdog)
            found.append(NodeFencing(name, own, watchdog=watchdog))
    return found


def _devices_for_node(
    node: str, devices: Mapping[str, Device], levels: Mapping[int, list[str]], *, watchdog: bool
) -> tuple[FenceDevice, ...]:
    def describe(name: str, level: int = 0) -> FenceDevice:
        device = devices.get(name)
        if device is None:
            implicit = watchdog and name == WATCHDOG_DEVICE
            return FenceDevice(name, WATCHDOG_AGENT if implicit else "", level, missing=not implicit)
        named = _lists_node(device, node)
        covers = watchdog if device.agent == WATCHDOG_AGENT else named or _is_dynamic(device)
        return FenceDevice(name, device.agent, level, named, missing=not covers)

    if levels:
        return tuple(describe(name, number) for number, names in levels.items() for name in names)
    return tuple(device for device in map(describe, devices) if not device.missing)


def _lists_node(device: Device, node: str) -> bool:
    return device.host_check() == HostCheck.STATIC and device.names(node)


def find_unfenceable_nodes(root: Element) -> dict[str, str]:
    """Map each unfenceable node to a stopped device that would cover it, or to "" if there is none.

    The result is empty if no devices are configured at all, which is reported separately.
    """
    cib = Cib(root)
    every = _devices(cib, switched_off=True)
    # Fast path: this runs on every change of the cluster's status.
    if not every or (
        any(map(_is_dynamic, _devices(cib))) and cib.configuration.find("fencing-topology/fencing-level") is None
    ):
        return {}
    bare = {node.node for node in fencing_of_nodes(root) if not node.is_safe}
    stopped = {device.id for device in find_fence_devices(cib.query) if device.stopped}
    return {
        node.node: next((device.id for device in node.devices if device.id in stopped and node.is_safe), "")
        for node in (fencing_of_nodes(root, switched_off=True) if bare else ())
        if node.node in bare
    }


def _is_dynamic(device: Device) -> bool:
    """Return whether the device's targets are known only at run time, so that it may cover any node."""
    return device.agent != WATCHDOG_AGENT and device.host_check() != HostCheck.STATIC


# Device parameters that are node-specific even if their value looks like a boolean.
_OF_ONE_NODE = ("port", "plug")


def suggest_device_command(root: Element, node: str) -> str:
    """Suggest a command that creates a fence device for a node, modelled on another node's, with placeholders."""
    models = [device for device in _devices(Cib(root), switched_off=True) if device.host_check() == HostCheck.STATIC]
    model = next((device for device in models if len(set(device.aliases) or set(device.targets)) == 1), None)
    if model is None:
        return f"configure edit {models[0].id}" if models else "help Fencing"
    own = [
        f"{name}={_value_or_placeholder(name, value)}"
        for name, value in model.params.items()
        if not name.startswith("pcmk_")
    ]
    return f"configure primitive power-{node} stonith:{model.agent} params {' '.join([f'pcmk_host_list={node}', *own])}"


def _value_or_placeholder(name: str, value: str) -> str:
    """Return the value to show for a fence device parameter in a suggested command.

    Only booleans are copied. Other values become placeholders, because they may be secret or node-specific.
    """
    return value if boolean(value) is not None and name not in _OF_ONE_NODE else name.upper()


def fencers_of(root: Element, nodes: Collection[str]) -> dict[str, tuple[str, ...]]:
    """Return the ids of the enabled devices that can fence each of the nodes."""
    return {
        each.node: tuple(dict.fromkeys(device.id for device in each.devices if not device.missing))
        for each in fencing_of_nodes(root)
        if each.node in nodes
    }


def targets_of(root: Element, device: str) -> list[str]:
    """Return the nodes that a device is configured to fence."""
    return [each.node for each in fencing_of_nodes(root) if any(one.id == device for one in each.devices)]


def find_power_levels(
    root: Element,
    asker: str,
    target: str,
    users: Mapping[str, Collection[str]],
    metadata: Mapping[str, AgentMetadata] | None = None,
) -> list[list[Device]]:
    """Return the sets of devices from which the fencer of `asker` can learn that `target` is off.

    `users` has the nodes that may use each restricted device. An agent that is not in `metadata` is assumed to have a
    `status` action, and to declare itself a power device if hashell does not know it.
    """
    cib = Cib(root)
    devices = {device.id: device for device in _devices(cib) if asker in users.get(device.id, (asker,))}
    for primitive in find_fence_primitives(cib.query):
        if device := devices.get(primitive.get("id", "")):
            device.meta = (metadata or {}).get(device.agent)
            device.provides_unfencing = cib.query.meta(primitive).get("provides", "").lower() == "unfencing"
    levels = list_power_levels(read_topology(cib).levels_for(target), devices, target)
    return [level.devices for level in levels if level.is_proof]


def find_agent_delays(root: Element) -> list[str]:
    """Return the enabled power devices whose agent has a `delay` of its own."""
    return [device.id for device in _devices(Cib(root)) if device.kind.may_switch_power and device.has_agent_delay]


def find_unknown_devices(root: Element, read_metadata: Callable[[str], AgentMetadata | None]) -> list[str]:
    """Return the enabled devices that leave a node off after a reboot, because their kind is unknown."""
    cib, found = Cib(root), []
    for device in _devices(cib):
        if device.kind is DeviceKind.UNKNOWN:
            device.meta = read_metadata(device.agent)
            if device.kind is DeviceKind.UNKNOWN and any(map(device.splits_reboot, cib.node_names())):
                found.append(device.id)
    return found


def _devices(cib: Cib, *, switched_off: bool = False) -> list[Device]:
    found = find_fence_devices(cib.query)
    return [Device(each.id, each.agent, each.params) for each in found if switched_off or not each.stopped]


def read_topology(cib: Cib) -> Topology:
    """Return a CIB's fencing levels, with the node attributes that select them."""
    topology = Topology()
    levels = [read_level(element) for element in cib.configuration.iterfind("fencing-topology/fencing-level")]
    topology.replace_cib([level for level in levels if level is not None])
    topology.attributes = {
        (node.get("uname") or "").lower(): dict(cib.query.attributes(node, "instance_attributes"))
        for node in cib.configuration.iterfind("nodes/node")
    }
    return topology


def latest_device_result(root: Element, device: str) -> DeviceResult | None:
    """Return a fence device's latest start or monitor result, or None if it has none.

    If the device is running without failure on some node, that result is preferred over newer failures on other nodes.
    The CIB does not record repeated successful monitors, so a success may be more recent than its timestamp shows.
    """
    found: list[tuple[bool, DeviceResult]] = []
    for state in root.iterfind("status/node_state"):
        for record in state.iterfind("lrm/lrm_resources/lrm_resource"):
            if (record.get("id") or "").partition(":")[0] != device:
                continue
            ended = (op for op in record.iterfind("lrm_rsc_op") if integer_of(op, "op-status") != ExecStatus.PENDING)
            ops = sorted(ended, key=lambda op: (integer_of(op, "call-id"), _has_failed(op)))
            if looks := [op for op in ops if op.get("operation") in ("monitor", "start") and op.get("rc-code") != "7"]:
                last = looks[-1]
                known = DeviceResult(
                    not _has_failed(last), integer_of(last, "last-rc-change"), state.get("uname") or ""
                )
                found.append((known.good and last is ops[-1], known))
    return max(found, key=lambda one: (one[0], one[1].since))[1] if found else None


def _has_failed(op: Element) -> bool:
    return op.get("rc-code") != "0"


def find_nodes_with_failed_fencing(root: Element) -> dict[str, str]:
    """Map each node that cannot be fenced because of failed fence devices to the id of one such device."""
    results = {device.id: latest_device_result(root, device.id) for device in find_fence_devices(CibQuery(root))}
    failed = {name for name, known in results.items() if known is not None and not known.good}
    if not failed:
        return {}
    found = {}
    for node in fencing_of_nodes(root):
        useless = [device for device in node.devices if device.id in failed]
        if node.can_be_fenced() and not node.can_be_fenced(useless):
            found[node.node] = useless[0].id
    return found
