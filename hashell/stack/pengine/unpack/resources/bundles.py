"""Expansion of a bundle into an implicit clone and each replica's container, IP address and remote connection.

See docs/protocols/scheduler-model.md 8.7.
"""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, NamedTuple

from lxml import etree

from hashell.model.values.scalars import boolean, min_integer
from hashell.stack.pengine.data_model import BundleData, Replica, Resource, ScoredNode
from hashell.stack.pengine.diagnostics import config_error, config_warning
from hashell.stack.pengine.enums import INF, ProbeMode
from hashell.stack.pengine.unpack.nodes import create_node
from hashell.stack.pengine.unpack.resources.clones import bounded_instances
from hashell.stack.pengine.unpack.resources.lookup import find_resource
from hashell.stack.pengine.unpack.resources.remote_connections import (
    DEFAULT_PORT,
    add_operation,
    add_pairs,
    build_primitive,
    connection_xml,
)

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.unpack.resources.groups import Unpack
    from hashell.stack.pengine.working_set import WorkingSet

_BUNDLE_NODE_SCORE = 500
_REPLICAS = 100  # replica limit; each replica adds a container, an IP address, a connection and a node


class Port(NamedTuple):
    source: str
    target: str


class Mount(NamedTuple):
    source: str
    target: str
    options: str | None = None
    subdir: bool = False  # each container gets its own subdirectory of the source


class ContainerSettings:
    """The container, network and storage settings of one bundle."""

    def __init__(self, prefix: str, agent: str) -> None:
        self.prefix = prefix  # the bundle's id, which prefixes all generated ids
        self.agent = agent  #: docker or podman
        self.promoted_max = 0
        self.ip_range_start: str | None = None
        self.ip_last: str | None = None
        self.host_network: str | None = None
        self.host_netmask: str | None = None
        self.control_port: str | None = None
        self.add_host = True
        self.container_network: str | None = None
        self.launcher_options: str | None = None
        self.container_command: str | None = None
        self.container_host_options = ""
        self.ports: list[Port] = []
        self.mounts: list[Mount] = []


def unpack_bundle(ws: WorkingSet, rsc: Resource, unpack: Unpack) -> bool:
    """Create a bundle's implicit resources and nodes. Return False if the bundle is invalid."""
    container = next((c for tag in ("docker", "podman") if (c := rsc.xml.find(tag)) is not None), None)
    if container is None:
        return False
    rsc.bundle = BundleData(container.get("image"))
    launch = ContainerSettings(rsc.id, str(container.tag))
    _unpack_container(ws, rsc, launch, container)
    _unpack_network(ws, rsc, launch, rsc.xml.find("network"))
    needs_log = _unpack_storage(launch, rsc.xml.find("storage"))
    primitive = rsc.xml.find("primitive")
    if primitive is not None:
        if not _implicit_clone(ws, rsc, launch, primitive, unpack):
            return False
        _implicit_mounts(launch, needs_log)
    else:
        for offset in range(rsc.bundle.nreplicas):
            rsc.bundle.replicas.append(_new_replica(launch, offset, None))
    for replica in rsc.bundle.replicas:
        if not _unpack_replica(ws, rsc, launch, replica, unpack):
            return False
    if rsc.bundle.child is not None:
        rsc.children.append(rsc.bundle.child)
    return True


def _unpack_container(ws: WorkingSet, rsc: Resource, launch: ContainerSettings, container: _Element) -> None:
    launch.promoted_max = min_integer(container.get("promoted-max"), 0)
    replicas = container.get("replicas")
    if replicas is None and launch.promoted_max > 0:
        rsc.bundle.nreplicas = launch.promoted_max
    else:
        rsc.bundle.nreplicas = min_integer(replicas, 1)
    rsc.bundle.nreplicas = bounded_instances(ws, rsc, rsc.bundle.nreplicas, _REPLICAS)
    rsc.bundle.nreplicas_per_host = min_integer(container.get("replicas-per-host"), 1)
    if rsc.bundle.nreplicas_per_host == 1:
        rsc.unique = False
    launch.container_command = container.get("run-command")
    launch.launcher_options = container.get("options")
    launch.container_network = container.get("network")


def _unpack_network(ws: WorkingSet, rsc: Resource, launch: ContainerSettings, network: _Element | None) -> None:
    if network is None:
        return
    launch.ip_range_start = network.get("ip-range-start")
    launch.host_netmask = network.get("host-netmask")
    launch.host_network = network.get("host-interface")
    launch.control_port = network.get("control-port")
    launch.add_host = boolean(network.get("add-host")) is not False
    for mapping in network.iterchildren("port-mapping"):
        source = mapping.get("port")
        target = mapping.get("internal-port") if source is not None else None
        if source is None:
            source = mapping.get("range")
        if source:
            launch.ports.append(Port(source, target or source))
        else:
            config_error(
                ws, "bundle-setting", mapping, id=rsc.id, value="ignoring a port-mapping with no port or range"
            )


def _unpack_storage(launch: ContainerSettings, storage: _Element | None) -> bool:
    """Parse a bundle's storage mappings, and return whether the default /var/log mount is still needed."""
    needs_log = True
    if storage is None:
        return needs_log
    for mapping in storage.iterchildren("storage-mapping"):
        source, subdir = mapping.get("source-dir"), False
        if source is None:
            source, subdir = mapping.get("source-dir-root"), True
        target = mapping.get("target-dir")
        if source and target:
            launch.mounts.append(Mount(source, target, mapping.get("options"), subdir))
            if target == "/var/log":
                needs_log = False
    return needs_log


def _implicit_clone(
    ws: WorkingSet, rsc: Resource, launch: ContainerSettings, primitive: _Element, unpack: Unpack
) -> bool:
    if launch.ip_range_start is None:
        if launch.control_port is None:
            return False
        if rsc.bundle.nreplicas_per_host > 1:
            config_error(
                ws,
                "bundle-setting",
                rsc.xml,
                id=rsc.id,
                value="replicas-per-host above 1 needs ip-range-start; using 1 instead",
            )
            rsc.bundle.nreplicas_per_host = 1
    suffix = "master" if launch.promoted_max > 0 else "clone"
    xml = etree.Element("clone", id=f"{launch.prefix}-{suffix}")
    pairs: list[tuple[str, str | None]] = [
        ("ordered", "true"),
        ("clone-max", str(rsc.bundle.nreplicas)),
        ("clone-node-max", str(rsc.bundle.nreplicas_per_host)),
        ("globally-unique", "true" if rsc.bundle.nreplicas_per_host > 1 else "false"),
    ]
    if launch.promoted_max > 0:
        pairs += [("promotable", "true"), ("promoted-max", str(launch.promoted_max))]
    add_pairs(xml, "meta_attributes", f"{launch.prefix}-clone-meta", pairs)
    xml.append(deepcopy(primitive))
    clone = unpack(ws, xml, rsc)
    if clone is None:
        return False
    rsc.bundle.child = clone
    for offset, child in enumerate(clone.children):
        child.exclusive_probes = True
        if child.notify:
            clone.notify = True
        rsc.bundle.replicas.append(_new_replica(launch, offset, child))
    if clone.children:
        target = clone.children[-1].meta.get("container-attribute-target")
        if target is not None:
            rsc.meta["container-attribute-target"] = clone.meta["container-attribute-target"] = target
    return True


def _implicit_mounts(launch: ContainerSettings, needs_log: bool) -> None:
    launch.mounts.append(Mount("/etc/pacemaker/authkey", "/etc/pacemaker/authkey"))
    if needs_log:
        launch.mounts.append(Mount("/var/log/pacemaker/bundles", "/var/log", None, True))
    port = launch.control_port or DEFAULT_PORT
    launch.ports.append(Port(port, port))


def _new_replica(launch: ContainerSettings, offset: int, child: Resource | None) -> Replica:
    """Create a bundle replica with the next address from the bundle's IP range, if it has one.

    The address is also added to the containers' /etc/hosts entries.
    """
    replica = Replica(offset, child)
    if launch.ip_range_start is not None:
        address = launch.ip_range_start if launch.ip_last is None else _next_ip(launch.ip_last)
        if address is not None:
            launch.ip_last = replica.ipaddr = address
            if launch.add_host:
                launch.container_host_options += f" --add-host={launch.prefix}-{offset}:{address}"
            else:
                launch.container_host_options += f" --hosts-entry={address}={launch.prefix}-{offset}"
    return replica


def _next_ip(last: str) -> str | None:
    parts = last.split(".")
    if len(parts) != 4 or not all(part.isdigit() for part in parts):
        return None
    first, second, third, fourth = (int(part) for part in parts)
    if third > 253:
        return None
    if fourth > 253:
        return f"{first}.{second}.{third + 1}.1"
    return f"{first}.{second}.{third}.{fourth + 1}"


def _sanitize_id(id: str) -> str:
    return id.replace(":", ".").replace("#", ".")


def _unpack_replica(ws: WorkingSet, rsc: Resource, launch: ContainerSettings, replica: Replica, unpack: Unpack) -> bool:
    container = unpack(ws, _container_xml(launch, replica, rsc.bundle.image), rsc)
    if container is None:
        return False
    container.replica_container = True
    replica.container = container
    rsc.children.append(container)
    if launch.ip_range_start is not None and replica.ipaddr is not None:
        replica.ip = unpack(ws, _ip_xml(launch, replica), rsc)
        if replica.ip is None:
            return False
        rsc.children.append(replica.ip)
    child = replica.child
    if child is not None:
        if not _create_connection(ws, rsc, launch, replica, child, unpack):
            return False
        if replica.ipaddr is not None:
            child.meta["external-ip"] = replica.ipaddr
        child.utilization, container.utilization = container.utilization, child.utilization
    return True


def _ip_xml(launch: ContainerSettings, replica: Replica) -> _Element:
    id = _sanitize_id(f"{launch.prefix}-ip-{replica.ipaddr}")
    xml = build_primitive(id, "heartbeat", "IPaddr2")
    pairs: list[tuple[str, str | None]] = [
        ("ip", replica.ipaddr),
        ("nic", launch.host_network),
        ("cidr_netmask", launch.host_netmask or "32"),
    ]
    add_pairs(xml, "instance_attributes", f"{launch.prefix}-attributes-{replica.offset}", pairs)
    add_operation(etree.SubElement(xml, "operations"), id, "monitor", "60s", None)
    return xml


def _container_xml(launch: ContainerSettings, replica: Replica, image: str | None) -> _Element:
    id = _sanitize_id(f"{launch.prefix}-{launch.agent}-{replica.offset}")
    xml = build_primitive(id, "heartbeat", launch.agent)
    command = launch.container_command
    if replica.child is not None:
        command = command or "/usr/sbin/pacemaker-remoted"
    host = f"{launch.prefix}-{replica.offset}"
    pairs: list[tuple[str, str | None]] = [
        ("image", image),
        ("allow_pull", "true"),
        ("force_kill", "false"),
        ("reuse", "false"),
        ("run_opts", _run_options(launch, replica, host)),
        ("mount_points", ",".join(f"{m.source}/{host}" for m in launch.mounts if m.subdir)),
        ("run_cmd", command),
        ("monitor_cmd", "/bin/true"),
    ]
    add_pairs(xml, "instance_attributes", f"{launch.prefix}-attributes-{replica.offset}", pairs)
    add_operation(etree.SubElement(xml, "operations"), id, "monitor", "60s", None)
    return xml


def _run_options(launch: ContainerSettings, replica: Replica, host: str) -> str:
    text = " --restart=no" if launch.agent == "docker" else ""
    if launch.ip_range_start is not None:
        text += f" -h {host}"
    text += " -e PCMK_stderr=1"
    if launch.container_network is not None:
        text += f" --net={launch.container_network}"
    text += f" -e PCMK_remote_port={launch.control_port or DEFAULT_PORT}"
    for mount in launch.mounts:
        source = f"{mount.source}/{host}" if mount.subdir else mount.source
        text += f" -v {source}:{mount.target}" + (f":{mount.options}" if mount.options else "")
    for port in launch.ports:
        if replica.ipaddr is not None:
            text += f" -p {replica.ipaddr}:{port.source}:{port.target}"
        elif launch.container_network != "host":
            text += f" -p {port.source}:{port.target}"
    if launch.launcher_options is not None:
        text += f" {launch.launcher_options}"
    return f"{text} {launch.container_host_options}"


def _create_connection(
    ws: WorkingSet, rsc: Resource, launch: ContainerSettings, replica: Replica, child: Resource, unpack: Unpack
) -> bool:
    """Create a replica's remote connection and bundle node. Return False on failure."""
    id = f"{launch.prefix}-{replica.offset}"
    if find_resource(ws, id) is not None:
        id = f"pcmk-internal-{child.id}-remote-{replica.offset}"
    container = replica.container
    port = launch.control_port or DEFAULT_PORT
    xml = connection_xml(id, container.id, server=replica.ipaddr or "#uname", port=port)
    node = ws.find_node(id)
    if node is None:
        node = create_node(ws, id, id, "remote", -INF)
        assert node is not None
    else:
        if not node.is_pacemaker_remote():  # a remote node entry is fine: it may hold the attributes
            config_warning(ws, "node-twice", rsc.xml, id=id)
        node.score = -INF
    node.probe_mode = ProbeMode.NEVER
    for top in ws.resources:
        for each in top.walk():
            _ban(each, node.id)
    replica.node = ScoredNode(node, _BUNDLE_NODE_SCORE, ProbeMode.EXCLUSIVE)
    child.allowed_nodes = {node.id: replica.node.copy()}
    if rsc.bundle.child is not None:
        rsc.bundle.child.allowed_nodes[node.id] = ScoredNode(node, -INF, ProbeMode.NEVER)
    connection = unpack(ws, xml, rsc)
    if connection is None:
        return False
    for entry in connection.allowed_nodes.values():
        if entry.node.is_pacemaker_remote():
            entry.score = -INF
    node.remote = connection
    connection.launcher = container
    container.launched.append(connection)
    node.attrs["#kind"] = "container"
    connection.remote_nesting_allowed = True
    replica.remote = connection
    rsc.children.append(connection)
    return True


def _ban(rsc: Resource, node_id: str) -> None:
    entry = rsc.allowed_nodes.get(node_id)
    if entry is not None:
        entry.score = -INF
        entry.probe_mode = ProbeMode.NEVER
