"""SBD status across the cluster, including problems that would prevent fencing."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from lxml import etree

from hashell.client.diagnostics import Warned
from hashell.client.host import Host, map_hosts
from hashell.deploy.sbd import host_operations
from hashell.deploy.sbd.fence_resources import fencing_devices
from hashell.deploy.sbd.host_operations import Disk
from hashell.deploy.sbd.node_name import find_wrong_name
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.stack.watchdog.sbd_config import Variables

# Prints one status value per line.
_ASK = """
systemctl is-active sbd.service
systemctl is-enabled sbd.service
systemctl show -p ActiveEnterTimestamp --value sbd.service
device={device}
test -e $device || device=
echo "$device"
name=$(basename "$(readlink -f "$device")")
test "$name" != watchdog || name=watchdog0
cat "/sys/class/watchdog/$name/identity" 2>/dev/null || echo
cat "/sys/class/watchdog/$name/timeout" 2>/dev/null || echo
"""


@dataclass(frozen=True)
class Node:
    """The state of sbd on one node, as reported by systemd and the kernel."""

    name: str
    reached: bool = True
    active: bool = False
    enabled: bool = False
    since: str = ""
    watchdog: tuple[str, ...] = ("", "", "")  #: its device, driver and timeout
    wrong_name: str = ""  #: why sbd would miss the node's messages


@dataclass(frozen=True)
class State:
    nodes: Sequence[Node]
    disks: Sequence[Disk]  # readable disks
    devices: dict[str, str]  #: the disks of each fencing device
    problems: Sequence[Warned]


def collect_status(hosts: Sequence[Host], settings: Variables, cib: etree._Element) -> State:
    """Collect the SBD status of all nodes and disks. `hosts[0]` must be the local host."""
    question = _ASK.format(device=shlex.quote(settings.get("SBD_WATCHDOG_DEV", host_operations.WATCHDOG)))
    nodes = map_hosts(hosts, lambda host: _node(host, question))
    devices = fencing_devices(cib)
    lost: list[Warned] = []
    disks = [disk for path in settings.devices if (disk := _disk(hosts[0], path, lost)) is not None]
    again = f"cluster init sbd -s '{';'.join(settings.devices)}' sets it up again"
    problems = [*_node_problems(nodes, disks), *_device_problems(devices)]
    return State(
        nodes,
        [disk for disk in disks if disk.header is not None],
        {device.get("id", ""): CibQuery(device).parameters(device).get("devices", "") for device in devices},
        [*lost, *(Warned(message=problem, hint=again) for problem in problems)],
    )


def _node(host: Host, question: str) -> Node:
    try:
        said = host.run(question).stdout.decode("utf-8", "replace").split("\n")
        wrong_name = find_wrong_name(host)
    except HashellError:
        return Node(host.name, reached=False)
    return Node(host.name, True, said[0] == "active", said[1] == "enabled", said[2], tuple(said[3:6]), wrong_name)


def _disk(host: Host, path: str, lost: list[Warned]) -> Disk | None:
    """Inspect an SBD disk on a host, or return None if it is missing.

    A warning for a missing or uninitialized disk is appended to the caller's list.
    """
    try:
        disk = host_operations.inspect_disk(host, path)
    except HashellError as error:
        lost.append(
            Warned(
                message=error.diagnostics[0].text(), hint=f"if the disk is permanently lost: sbd device remove {path}"
            )
        )
        return None
    if disk.header is None:
        lost.append(
            Warned(
                message=f"{host.name}: {path} is not initialised for sbd, or cannot be read",
                hint=f"sbd device remove {path}, then sbd device add {path}",
            )
        )
    return disk


def _node_problems(nodes: Sequence[Node], disks: Sequence[Disk]) -> list[str]:
    return [
        *(
            f"{node.name}: sbd is not running, so fencing through the disk would not reset the node"
            for node in nodes
            if node.reached and not node.active
        ),
        *(node.wrong_name for node in nodes if node.wrong_name),
        *(f"{node.name} is unreachable" for node in nodes if not node.reached),
        *(
            f"{disk.path} has no slot for {node.name}"
            for disk in disks
            for node in nodes
            if node.active and disk.slots and node.name.lower() not in map(str.lower, disk.slots)
        ),
    ]


def _device_problems(devices: Sequence[etree._Element]) -> list[str]:
    if not devices:
        return ["no fencing device uses the disks"]
    return [
        f"{device.get('id')} is stopped and cannot fence any node"
        for device in devices
        if CibQuery(device).is_stopped(device)
    ]
