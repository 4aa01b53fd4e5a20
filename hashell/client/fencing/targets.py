"""Works out from the CIB which server each fence device would switch for each node. Pure.

The rules follow the library of ClusterLabs/fence-agents. Host names are not resolved.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from hashell.client.fencing.devices import read_topology
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.node_kinds import NodeKind, remote_nodes
from hashell.model.query.fencing import find_fence_primitives
from hashell.model.secrets import HIDDEN, PLACEHOLDER
from hashell.model.values.scalars import is_true
from hashell.ra.catalogue import known_metadata
from hashell.stack.stonithd.agent_arguments import agent_arguments
from hashell.stack.stonithd.device import Device, HostCheck

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.grammar.agent_metadata import AgentDirectory

_SYNONYMS = {"ipaddr": "ip", "port": "plug", "udpport": "ipport"}
#: Agents that cannot list their plugs, but have several.
_UNLISTED_PLUGS = ("fence_powerman", "fence_vmware")
#: The parameters that tell two devices at one address, or two parts of a cloud, apart.
_SCOPES = (
    "auth_url", "channel_address", "cloud", "crn", "devices", "instance", "ipport", "kubeconfig", "managed",
    "multicast_address", "namespace", "openrc", "project", "project_name", "pve_node", "redfish_uri", "region",
    "resourceGroup", "serial_device", "session_url", "suborg", "subscriptionId", "switch", "target",
    "vmware_datacenter", "vsock", "zone",
)  # fmt: skip


class Server(NamedTuple):
    """What a call of a fence agent switches."""

    device: str  #: its address, or the agent's name if it has none
    scope: tuple[tuple[str, str], ...]  #: those of `_SCOPES` that differ from the agent's default
    plug: str = ""
    system: str = ""  #: Redfish's `systems_uri`; without it, the agent picks one of the controller's systems

    def may_be(self, other: Server) -> bool:
        """Return whether both can be the same server. A host name without a domain may have any domain."""
        names = {self.device, other.device}
        is_same_device = len(names) == 1 or any(name.partition(".")[0] in names - {name} for name in names)
        is_same_system = self.system == other.system or not (self.system and other.system)
        return is_same_device and is_same_system and (self.scope, self.plug) == (other.scope, other.plug)

    def __str__(self) -> str:
        return f"plug {self.plug} of {self.device}" if self.plug else f"the server at {self.device}"


class Target(NamedTuple):
    """The server that a device would switch when the cluster fences a node."""

    node: str  #: empty if the device accepts any node, and the CIB has none yet
    device: str
    server: Server
    is_listed: bool  #: the device's host list or host map names the node


class _Agent(NamedTuple):
    defaults: Mapping[str, str]
    is_single_host: bool


def list_targets(cib: Cib, agents: AgentDirectory | None = None) -> Iterator[Target]:
    """Yield what each device, even a stopped one, would switch for each node that it may be asked to fence.

    `agents` supplies the metadata of those that the catalogue lacks. Without it, they are taken to have plugs.
    """
    primitives = find_fence_primitives(cib.query)
    if not primitives:
        return
    guests = {node.name for node in remote_nodes(cib.configuration) if node.kind is not NodeKind.REMOTE}
    nodes = [name for name in cib.node_names() if name not in guests]
    topology = read_topology(cib)
    levels = {node: [id for ids in topology.levels_for(node).values() for id in ids] for node in nodes}
    for primitive in primitives:
        id, name = primitive.get("id", ""), cib.query.agent(primitive).type
        for params in _list_parameters(cib, primitive, topology.attributes):
            device, agent = Device(id, name, params), _read_agent(name, params, agents)
            is_listed = device.host_check() == HostCheck.STATIC
            for node in _list_accepted(device, nodes):
                if not levels.get(node) or id in levels[node]:
                    yield from (Target(node, id, each, is_listed) for each in _list_servers(device, agent, node))


def _list_parameters(cib: Cib, primitive: _Element, nodes: Mapping[str, Mapping[str, str]]) -> list[dict[str, str]]:
    """Return a device's parameters: one set or, if they depend on rules, the set of each node that may use it."""
    params = cib.query.parameters(primitive)
    if not params.conditional_names() or not cib.member_names():
        return [dict(params)]
    users = ({**nodes.get(name.lower(), {}), "#uname": name} for name in cib.member_names())
    return [dict(cib.query.parameters(primitive, attributes)) for attributes in users]


def _read_agent(name: str, params: Mapping[str, str], agents: AgentDirectory | None) -> _Agent:
    if not name.startswith("fence_"):  # A plugin of cluster-glue for one server has a parameter for its node.
        return _Agent({}, "hostname" in params)
    if (metadata := known_metadata("stonith", "", name)) is not None:
        defaults = {each.name: each.default or "" for each in metadata.parameters}
        return _Agent(
            defaults, "port_as_ip" in defaults and not metadata.supports("list") and name not in _UNLISTED_PLUGS
        )
    info = agents.info("stonith", "", name) if agents and params.keys() & {"ip", "ipaddr"} else None
    if info is None or not info.actions:
        return _Agent({}, False)
    has_plugs = "port_as_ip" not in info.parameters and bool(info.parameters.keys() & {"plug", "port"})
    defaults = {each.name: each.default for each in info.parameters.values()}
    return _Agent(defaults, info.action("list") is None and not has_plugs)


def _list_accepted(device: Device, nodes: list[str]) -> list[str]:
    """Return the nodes that a device may accept as targets. If the CIB has none, its host list stands in for them."""
    if device.host_check() == HostCheck.STATIC:
        listed = [*device.aliases, *(each for each in device.targets if each not in device.aliases.values())]
        hosts = {name.partition(".")[0].lower(): name for name in listed if not name.replace(".", "").isdigit()}
        return [node for node in nodes or hosts.values() if device.names(node)]
    if not device.agent.startswith("fence_") and (host := device.params.get("hostname", "").lower()):
        return [node for node in nodes or [host] if node.lower() == host]
    return nodes or [""]


def _list_servers(device: Device, agent: _Agent, node: str) -> Iterator[Server]:
    """Yield the servers that the agent's arguments for a node name, unless a secret hides them."""
    is_plugin = not device.agent.startswith("fence_")
    arguments = agent_arguments(device.params, () if is_plugin else ("port", "plug"), "off", node, "")
    given = {_SYNONYMS.get(name, name).replace("-", "_"): value.strip() for name, value in arguments if value}
    plug = "" if is_plugin else given.get("uuid") or given.get("plug", "")
    address = given.get("ip", "")
    if agent.is_single_host and is_true(given.get("port_as_ip")):
        address = plug
    if {address, plug} & {PLACEHOLDER, HIDDEN} or not (address if agent.is_single_host else plug):
        return
    values = ((name, _normalize(given.get(name, ""))) for name in _SCOPES)
    scope = tuple(
        (name, value) for name, value in values if value not in ("", _normalize(agent.defaults.get(name, "")))
    )
    place = normalize_address(address) or device.agent
    if agent.is_single_host:
        yield Server(place, scope, system=given.get("systems_uri", "").strip("/"))
    else:
        yield from (Server(place, scope, _normalize(each)) for each in plug.split(given.get("plug_separator", ",")))


def _normalize(value: str) -> str:
    """Return one spelling for all that a number or a path can have."""
    if re.fullmatch(r"0x[0-9a-f]{1,8}", value, re.I):
        return str(int(value, 16))
    return value.lstrip("0") or "0" if value.isdecimal() else value.strip(" /")


def normalize_address(text: str) -> str:
    """Return one spelling for all that a host name or an IP address can have."""
    name = text.strip("[] ").removesuffix(".").lower()
    if re.fullmatch(r"[0-9]+(\.[0-9]+){3}", name):
        return ".".join(map(_normalize, name.split(".")))
    with suppress(ValueError):
        address = ipaddress.IPv6Address(name)
        return str(address.ipv4_mapped or address)
    return name
